// SPDX-License-Identifier: BSD-2-Clause
#include "agent/show/trace.h"

#include <arpa/inet.h>
#include <stdlib.h>

#include "agent/show/family.h"
#include "agent/show/trace_floods.h"
#include "agent/show/trace_servers.h"
#include "lbtables/access.h"
#include "lbtables/ipv6/address6.h"
#include "lbtables/ipv6/lb_host6.h"
#include "lbtables/lb_reason_text.h"

enum { HEADROOM = 128, FRAME_MAX = 65536 };

static uint16_t checksum(const uint8_t *p, size_t length, uint64_t sum)
{
	for (size_t i = 0; i + 1 < length; i += 2)
		sum += lb_load16(p + i);
	if (length & 1)
		sum += p[length - 1];
	return (uint16_t)~lb_fold(sum);
}

/* Both return the header's length. */
static uint32_t write_ipv4(uint8_t *ip, const struct trace *t, uint32_t l4_length)
{
	ip[0] = 0x45;
	lb_store16(ip + 2, htons((uint16_t)(LB_IP_MIN + l4_length)));
	ip[6] = 0x40;
	ip[8] = 64;
	ip[9] = t->protocol;
	lb_store32(ip + 12, t->saddr_be);
	lb_store32(ip + 16, t->daddr_be);
	lb_store16(ip + 10, checksum(ip, LB_IP_MIN, 0));
	return LB_IP_MIN;
}

static uint32_t write_ipv6(uint8_t *ip, const struct trace *t, uint32_t l4_length)
{
	lb_write_ip6(ip, 0, (uint16_t)l4_length, t->protocol, 64, address6_pack(&t->saddr6), address6_pack(&t->daddr6));
	return LB_IP6_LEN;
}

uint32_t trace_frame(uint8_t *p, const struct trace *t)
{
	const bool udp = t->protocol == LB_PROTO_UDP;
	const uint32_t l4_length = (uint32_t)(udp ? LB_UDP_LEN : LB_TCP_MIN) + t->payload;
	const uint32_t header = (t->ipv6 ? write_ipv6 : write_ipv4)(p + LB_ETH_LEN, t, l4_length);
	const uint64_t addresses = t->ipv6 ? lb_addr6_sum(address6_pack(&t->saddr6)) + lb_addr6_sum(address6_pack(&t->daddr6))
					   : lb_sum32(t->saddr_be) + lb_sum32(t->daddr_be);
	const uint64_t pseudo = addresses + htons(t->protocol) + htons((uint16_t)l4_length);
	uint8_t *l4 = p + LB_ETH_LEN + header;
	uint16_t check;

	lb_store16(p + 12, t->ipv6 ? LB_ETHERTYPE_IPV6_BE : LB_ETHERTYPE_IPV4_BE);
	lb_store16(l4, t->sport_be);
	lb_store16(l4 + 2, t->dport_be);
	if (udp) {
		lb_store16(l4 + 4, htons((uint16_t)l4_length));
		check = checksum(l4, l4_length, pseudo);
		lb_store16(l4 + 6, check ? check : 0xffff);
	} else {
		l4[12] = 5 << 4;
		l4[13] = t->tcp_flags;
		lb_store16(l4 + 16, checksum(l4, l4_length, pseudo));
	}
	return LB_ETH_LEN + header + l4_length;
}

static struct ip_address source_of(const struct trace *t)
{
	return t->ipv6 ? ip_address_of6(t->saddr6) : ip_address_of4((struct in_addr){t->saddr_be});
}

static struct ip_address destination_of(const struct trace *t)
{
	return t->ipv6 ? ip_address_of6(t->daddr6) : ip_address_of4((struct in_addr){t->daddr_be});
}

struct ip_endpoint_text trace_network(const struct trace *t, uint32_t prefix, uint32_t prefix6)
{
	const struct ip_address network = t->ipv6 ? ip_address_of6(address6_unpack(lb_addr6_mask(address6_pack(&t->saddr6), prefix6)))
						  : ip_address_of4((struct in_addr){t->saddr_be & lb_prefix_mask_be(prefix)});
	struct ip_endpoint_text made;

	snprintf(made.text, sizeof(made.text), "%s/%u", ip_address_text(network).text, (uint8_t)(t->ipv6 ? prefix6 : prefix));
	return made;
}

static void say_backend(const struct show *s, const char *service, uint32_t index)
{
	const union lb_backend *b = &s->tables->backends[index];
	const struct names_backend *name = names_backend_of(s->names, service, b->t.inner_dst);
	uint32_t kind = lb_backend_kind(b);

	if (name)
		printf("task %s on %s, weight %u, %s%s%s", show_ip(name->address.s_addr), name->node,
		       name->weight, name->state, *name->canary ? ", of the canary " : "", name->canary);
	else
		printf("task %s", show_mac(b->t.inner_dst));
	if (kind == LB_BACKEND_LOCAL)
		printf(", on this node\n");
	else if (kind == LB_BACKEND_DOWN)
		printf(", gone: not asked\n");
	else
		printf(", VTEP %s%s\n", show_vtep(s, lb_load32(b->t.ip + 16)),
		       kind == LB_BACKEND_UNRESOLVED ? ", next hop not resolved yet" : "");
}

static void say_ring(const struct show *s, struct lb_env *env, const char *service,
		     const struct trace *t, struct lb_port port)
{
	const struct lb_config *c = s->tables->config;
	const struct lb_ip packet = {
	    .saddr_be = t->saddr_be, .daddr_be = t->daddr_be, .sport_be = t->sport_be, .dport_be = t->dport_be, .proto = t->protocol};
	const uint64_t hash = lb_slot_hash(env, c, port, t->saddr_be, lb_packet_hash(env, c, &packet));
	uint32_t depth = 0;

	for (uint32_t id = port.ring; id && id < s->tables->ring_count && depth < LB_GENERATIONS_MAX;
	     id = s->tables->rings[id].prev, depth++) {
		const struct lb_ring *r = &s->tables->rings[id];
		uint32_t backend = lb_ring_pick(env, r, hash);

		printf("  %s %u: %u slots, checksum %08x", depth ? "older generation" : "generation",
		       r->generation, r->size, r->checksum);
		if (backend == LB_NO_BACKEND || backend >= s->tables->backend_count) {
			printf("; no backend\n");
			continue;
		}
		printf(", slot %u:\n      ", lb_ring_slot(hash, r->size));
		say_backend(s, service, backend);
	}
}

static void say_options(const struct show *s, const char *service)
{
	char line[BALANCING_LINE_SIZE];

	balancing_format_line(names_options_of(s->names, service), line);
	if (*line)
		printf("  options: %s\n", line);
}

/* Which rule decides on the client. */
static void say_access(struct lb_env *env, const struct trace *t, struct lb_port port)
{
	const uint32_t value =
	    port.access ? lb_access_rule(env, port.access, t->saddr_be, t->daddr_be) : 0;
	const uint32_t rule = value & ~LB_ACCESS_DROP;
	const char *what = value & LB_ACCESS_DROP ? "kept out" : "let in";

	if (!port.access)
		printf("  access: open to everybody\n");
	else if (value == LB_ACCESS_ELSEWHERE)
		printf("  access: not published at %s, but at other addresses of this node\n",
		       ip_address_text(destination_of(t)).text);
	else if (value & LB_ACCESS_DROP &&
		 !lb_access_refuses(env, port.access, t->saddr_be, t->daddr_be))
		printf("  access: let in, as %s is a node of this mesh\n", ip_address_text(source_of(t)).text);
	else if (rule == LB_ACCESS_SERVICE)
		printf("  access: %s, %s on the service's list (" ACCESS_LABEL ")\n", what,
		       value & LB_ACCESS_DROP ? "not being" : "being");
	else if (rule == LB_ACCESS_NO_RULE)
		printf("  access: let in, as no rule is about such clients\n");
	else
		printf("  access: %s by line %u of this node's access rules\n", what, rule);
}

const char *trace_action(enum lb_action action)
{
	static const char *const actions[] = {
	    [LB_PASS] = "pass to the kernel",
	    [LB_DROP] = "drop",
	    [LB_ENCAP] = "encapsulate",
	    [LB_REENCAP] = "encapsulate again",
	    [LB_DELIVER] = "deliver",
	    [LB_RETURN] = "forward to the client",
	    [LB_ICMP] = "answer by ICMP",
	    [LB_REPLY] = "send to the client",
	    [LB_REPLY_TUNNEL] = "send to the entry node",
	    [LB_TURN] = "answer",
	    [LB_RESET] = "reset",
	    [LB_TUNNEL] = "encapsulate",
	    [LB_SYN_ACK] = "answer with a SYN cookie",
	    [LB_DELIVER_TRANSLATED] = "deliver",
	};

	return actions[action];
}

static void say_icmp6(const uint8_t *icmp)
{
	if (icmp[0] == LB_ICMP6_TOO_BIG)
		printf("  ICMPv6 type %u code 0 (packet too big, MTU %u)\n", icmp[0], ntohl(lb_load32(icmp + 4)));
	else
		printf("  ICMPv6 type %u code %u\n", icmp[0], icmp[LB_ICMP_CODE]);
}

static void say_verdict(const struct show *s, const struct lb_verdict *v, const uint8_t *out)
{
	const bool ipv6 = lb_load16(out + LB_ETH_TYPE) == LB_ETHERTYPE_IPV6_BE;
	const uint8_t *ip = out + LB_ETH_LEN, *l4 = ip + (ipv6 ? (int)LB_IP6_LEN : (int)LB_IP_MIN);
	char task[INET6_ADDRSTRLEN];

	printf("verdict: %s (%s: %s)\n", trace_action(v->action), lb_reason_name(v->reason),
	       lb_reason_help(v->reason));
	if (v->action == LB_ENCAP)
		printf("  outer: %s -> %s, next hop %s, UDP %u -> %u, VNI %u, inner MAC %s\n",
		       show_vtep(s, lb_load32(out + 26)), show_vtep(s, lb_load32(out + 30)), show_mac(out),
		       ntohs(lb_load16(out + 34)), ntohs(lb_load16(out + 36)),
		       ntohl(lb_load32(out + 46)) >> 8, show_mac(out + 50));
	if (v->action == LB_ENCAP && s->tables->config->flags & LB_CONFIG_ENCRYPTED_INGRESS)
		puts("  inside WireGuard; dropped as drop_no_key if this node has no key of that one");
	if (v->action == LB_DELIVER || v->action == LB_DELIVER_TRANSLATED)
		printf("  task %s port %u, interface %u, MAC %s\n",
		       ipv6 ? inet_ntop(AF_INET6, ip + LB_IP6_DADDR, task, sizeof(task)) : show_ip(lb_load32(ip + LB_IP_DADDR)),
		       ntohs(lb_load16(l4 + LB_L4_DPORT)), v->ifindex, show_mac(out));
	if (v->action == LB_ICMP && ipv6)
		say_icmp6(l4);
	else if (v->action == LB_ICMP)
		printf("  type %u code %u%s\n", v->icmp_type, v->icmp_code,
		       v->icmp_code == 4 ? " (fragmentation needed)" : "");
}

/* The address that the task sees of an IPv6 client. */
static void say_family(const struct show *s, const struct trace *t, struct lb_port port, const struct lb_verdict *v)
{
	const bool delivers = v->action == LB_DELIVER || v->action == LB_DELIVER_TRANSLATED;
	const bool known = delivers && family_of_task(s->tables, v->task, t->protocol == LB_PROTO_UDP, port.target_port_be);

	if (known && v->action == LB_DELIVER)
		printf("  family: IPv6; the task sees %s\n", ip_address_text(source_of(t)).text);
	else if (known)
		printf("  family: translated to IPv4; the task sees %s\n", show_ip(t->saddr_be));
	else if (delivers || v->action == LB_ENCAP || v->action == LB_REENCAP)
		printf("  family: IPv6 if the task listens on IPv6, else translated to IPv4 from %s\n", show_ip(t->saddr_be));
}

/* NULL: no memory, or the data plane is of a release without that table. */
static void *copy_of(const void *table, size_t bytes)
{
	void *copy = table ? aligned_alloc(64, (bytes + 63) / 64 * 64) : NULL;

	return copy ? memcpy(copy, table, bytes) : NULL;
}

static void free_env(struct lb_env *env)
{
	free(env->tables->flows);
	free(env->tables->backends);
	free(env->tables->settings);
	free(env->tables->loads);
	free(env->tables->bindings);
	free(env->tables->ipv6.config);
	free(env->tables->ipv6.flows);
	trace_servers_end(&env->tables->director);
	free(env->floods);
	free(env);
}

/* The decision gets copies of the tables that it writes. */
static struct lb_env *private_env(const struct lb_tables *tables, bool ipv6, struct lb_tables *copy)
{
	struct lb_env *env = calloc(1, sizeof(*env));

	if (!env)
		return NULL;
	*copy = *tables;
	copy->flows = copy_of(tables->flows, tables->flow_buckets * sizeof(*tables->flows));
	copy->backends = copy_of(tables->backends, tables->backend_count * sizeof(*tables->backends));
	copy->settings = copy_of(tables->settings, tables->ring_count * sizeof(*tables->settings));
	copy->loads = copy_of(tables->loads, LB_TASKS_MAX * sizeof(*tables->loads));
	copy->bindings = copy_of(tables->bindings, tables->binding_buckets * sizeof(*tables->bindings));
	copy->ipv6.config = copy_of(tables->ipv6.config, sizeof(*tables->ipv6.config));
	copy->ipv6.flows = ipv6 ? copy_of(tables->ipv6.flows, tables->ipv6.flow_buckets * sizeof(*tables->ipv6.flows)) : NULL;
	env->now_ns = show_now_ns();
	env->tables = copy;
	if (trace_servers_begin(&copy->director) && copy->flows && copy->backends && !copy->settings == !tables->settings &&
	    !copy->loads == !tables->loads && !copy->bindings == !tables->bindings &&
	    !copy->ipv6.config == !tables->ipv6.config && (!ipv6 || !copy->ipv6.flows == !tables->ipv6.flows))
		return env;
	free_env(env);
	return NULL;
}

/* What the scheduler will compare on this node. */
static void say_settings(const struct show *s, struct lb_env *env, const char *service, const struct trace *t,
			 struct lb_port port)
{
	const struct lb_settings *settings = lb_env_settings(env, port.ring);
	const struct lb_ring *ring = lb_env_ring(env, port.ring);
	uint32_t ordinal;
	uint64_t binding;

	if (!settings || !ring)
		return;
	if (settings->source_prefix)
		printf("  hash: of the source %s alone\n",
		       trace_network(t, settings->source_prefix, t->ipv6 ? s->tables->ipv6.settings[port.ring].source_prefix : 0).text);
	if (settings->flags & LB_SETTINGS_PLACES)
		printf("  the node of the slot's owner schedules a new connection, and may choose another task\n");
	binding = settings->affinity_s
		      ? lb_binding_find(env, lb_binding_key(env, port.ring, ring, settings, t->saddr_be), settings->affinity_s)
		      : 0;
	if ((binding & LB_BINDING_HELD) && lb_task_runs(env, (uint32_t)binding))
		printf("  affinity: bound to task %s on this node\n", show_ip(s->tables->tasks[(uint32_t)binding].addr_be));
	else if (binding && !(binding & LB_BINDING_HELD))
		printf("  affinity: bound to a task at VTEP %s\n", show_vtep(s, (uint32_t)binding));
	ordinal = settings->first_local;
	for (uint32_t i = 0; (settings->flags & LB_SETTINGS_COUNTS) && i < settings->local_count; i++) {
		const union lb_backend *entry = lb_local_at(env, ring->backends + ordinal);

		if (!entry)
			return;
		printf("  %u active connections: ", lb_load_of(env, entry->local.task));
		say_backend(s, service, ring->backends + ordinal);
		ordinal = entry->turn.next;
	}
}

static void say_unpublished(const struct show *s, struct lb_env *env, const struct trace *t)
{
	const uint32_t index = lb_port_index(t->dport_be, t->protocol == LB_PROTO_UDP);
	struct frontend other = {.index = t->ipv6 ? index : LB_PORTS_MAX + index};
	const bool has_other = other.index < lb_tables_port_count(s->tables) && frontends_next_of_port(s->tables, &other);

	if (t->ipv6 == env->ipv6 && lb_port_word(env, index))
		printf("  port %u is published at other addresses only\n", ntohs(t->dport_be));
	else if (has_other)
		printf("  port %u is published in %s only; see the option families\n", ntohs(t->dport_be), t->ipv6 ? "IPv4" : "IPv6");
	else
		printf("  port %u is not published\n", ntohs(t->dport_be));
}

static void say_port(const struct show *s, struct lb_env *env, const struct trace *t, struct lb_port port)
{
	const uint32_t index = (t->ipv6 ? lb_port_index6 : lb_port_index)(t->dport_be, t->protocol == LB_PROTO_UDP);
	const struct frontend f = {.index = index, .address_be = t->daddr_be, .port = port};
	const char *service = names_service_of_frontend(s->names, s->tables, &f);
	const uint32_t pool = server_list_pool_of(s->tables, &f);

	printf("  published port %u: service %s, target port %u%s\n", ntohs(t->dport_be), service ? service : "?",
	       ntohs(port.target_port_be), pool ? "" : port.flags & LB_PORT_DSR ? ", return dsr" : ", return symmetric");
	say_options(s, service);
	say_access(env, t, port);
	if (pool) {
		trace_servers_say(s, pool);
		return;
	}
	say_settings(s, env, service, t, port);
	say_ring(s, env, service, t, port);
}

/* Looks the packet up as the decision will. A node without IPv6 tables has no IPv6 frontend. */
static struct lb_port say_frontend(const struct show *s, struct lb_env *env, struct trace *t, const struct lb_host_frame *frame)
{
	struct lb_frame bytes = lb_host_frame_of(frame);
	struct lb_port port = {0};

	env->ipv6 = t->ipv6 && s->tables->ipv6.config;
	if (env->ipv6 && lb_parse6(env, &bytes, LB_ETH_LEN, false)) {
		t->saddr_be = env->packet6.pseudo_be;
		t->daddr_be = env->packet6.handle_be;
	}
	if (t->ipv6 == env->ipv6) {
		if (t->ipv6 ? !env->packet6.own : !lb_is_own(env, s->tables->config, t->daddr_be))
			printf("  %s is not an address of this node, nor a virtual IP\n", ip_address_text(destination_of(t)).text);
		port = lb_port_read(env, lb_port_index(t->dport_be, t->protocol == LB_PROTO_UDP), t->daddr_be);
	}
	if (port.ring)
		say_port(s, env, t, port);
	else
		say_unpublished(s, env, t);
	env->ipv6 = false;
	return port;
}

int trace_packet(const struct show *s, struct trace *t)
{
	struct lb_host_frame frame = {.head = HEADROOM, .size = FRAME_MAX + HEADROOM};
	struct lb_tables copy;
	struct lb_env *env = private_env(s->tables, t->ipv6, &copy);
	struct lb_verdict verdict;
	struct lb_port port;
	double tick;

	frame.bytes = calloc(1, frame.size);
	if (!env || !frame.bytes) {
		fputs("fairlead: out of memory\n", stderr);
		return 1;
	}
	env->ticks = dp_view_ticks(s->view, &tick);
	if (copy.ipv6.config)
		family_renew_answers(copy.ipv6.config, env->ticks);
	trace_floods_begin(s, env);
	frame.length = trace_frame(frame.bytes + frame.head, t);
	printf("packet: %s %s -> %s, %u bytes%s\n", t->protocol == LB_PROTO_UDP ? "udp" : "tcp",
	       ip_endpoint_text(source_of(t), ntohs(t->sport_be)).text, ip_endpoint_text(destination_of(t), ntohs(t->dport_be)).text,
	       frame.length - LB_ETH_LEN,
	       t->protocol == LB_PROTO_UDP	      ? ""
	       : t->tcp_flags & LB_TCP_SYN ? ", SYN"
					   : ", mid-flow");
	port = say_frontend(s, env, t, &frame);
	if (!trace_servers_decide(s, env, &frame)) {
		lb_host_uplink_any(env, &frame, &verdict);
		trace_floods_say(env, t, port);
		say_verdict(s, &verdict, frame.bytes + frame.head);
		if (t->ipv6)
			say_family(s, t, port, &verdict);
	}
	free(frame.bytes);
	free_env(env);
	return 0;
}
