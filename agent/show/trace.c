// SPDX-License-Identifier: BSD-2-Clause
#include "agent/show/trace.h"

#include <arpa/inet.h>
#include <stdlib.h>

#include "agent/show/trace_floods.h"
#include "agent/show/trace_servers.h"
#include "lbtables/access.h"
#include "lbtables/lb_host.h"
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

uint32_t trace_frame(uint8_t *p, const struct trace *t)
{
	bool udp = t->protocol == LB_PROTO_UDP;
	uint32_t header = udp ? LB_UDP_LEN : LB_TCP_MIN, l4_length = header + t->payload;
	uint8_t *ip = p + LB_ETH_LEN, *l4 = ip + LB_IP_MIN;
	uint64_t pseudo = lb_sum32(t->saddr_be) + lb_sum32(t->daddr_be) +
			  htons(t->protocol) + htons((uint16_t)l4_length);

	lb_store16(p + 12, LB_ETHERTYPE_IPV4_BE);
	ip[0] = 0x45;
	lb_store16(ip + 2, htons((uint16_t)(LB_IP_MIN + l4_length)));
	ip[6] = 0x40;
	ip[8] = 64;
	ip[9] = t->protocol;
	lb_store32(ip + 12, t->saddr_be);
	lb_store32(ip + 16, t->daddr_be);
	lb_store16(ip + 10, checksum(ip, LB_IP_MIN, 0));
	lb_store16(l4, t->sport_be);
	lb_store16(l4 + 2, t->dport_be);
	if (udp) {
		lb_store16(l4 + 4, htons((uint16_t)l4_length));
		lb_store16(l4 + 6, checksum(l4, l4_length, pseudo));
	} else {
		l4[12] = 5 << 4;
		l4[13] = t->tcp_flags;
		lb_store16(l4 + 16, checksum(l4, l4_length, pseudo));
	}
	return LB_ETH_LEN + LB_IP_MIN + l4_length;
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
		printf(", VTEP %s%s\n", show_ip(lb_load32(b->t.ip + 16)),
		       kind == LB_BACKEND_UNRESOLVED ? ", next hop not resolved yet" : "");
}

static void say_ring(const struct show *s, struct lb_env *env, const char *service,
		     const struct trace *t, struct lb_port port)
{
	const struct lb_config *c = s->tables->config;
	const uint64_t hash =
	    lb_slot_hash(env, c, port, t->saddr_be,
			 lb_flow_hash(c->key, t->saddr_be, t->daddr_be, t->sport_be, t->dport_be, t->protocol));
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
		       show_ip(t->daddr_be));
	else if (value & LB_ACCESS_DROP &&
		 !lb_access_refuses(env, port.access, t->saddr_be, t->daddr_be))
		printf("  access: let in, as %s is a node of this mesh\n", show_ip(t->saddr_be));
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
	};

	return actions[action];
}

static void say_verdict(const struct show *s, const struct lb_verdict *v, const uint8_t *out)
{
	printf("verdict: %s (%s: %s)\n", trace_action(v->action), lb_reason_name(v->reason),
	       lb_reason_help(v->reason));
	if (v->action == LB_ENCAP)
		printf("  outer: %s -> %s, next hop %s, UDP %u -> %u, VNI %u, inner MAC %s\n",
		       show_ip(lb_load32(out + 26)), show_ip(lb_load32(out + 30)), show_mac(out),
		       ntohs(lb_load16(out + 34)), ntohs(lb_load16(out + 36)),
		       ntohl(lb_load32(out + 46)) >> 8, show_mac(out + 50));
	if (v->action == LB_ENCAP && s->tables->config->flags & LB_CONFIG_ENCRYPTED_INGRESS)
		puts("  inside WireGuard; dropped as drop_no_key if this node has no key of that one");
	if (v->action == LB_DELIVER)
		printf("  task %s port %u, interface %u, MAC %s\n", show_ip(lb_load32(out + 30)),
		       ntohs(lb_load16(out + LB_ETH_LEN + LB_IP_MIN + 2)), v->ifindex, show_mac(out));
	if (v->action == LB_ICMP)
		printf("  type %u code %u%s\n", v->icmp_type, v->icmp_code,
		       v->icmp_code == 4 ? " (fragmentation needed)" : "");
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
	trace_servers_end(&env->tables->director);
	free(env->floods);
	free(env);
}

/* The decision gets copies of the tables that it writes. */
static struct lb_env *private_env(const struct lb_tables *tables, struct lb_tables *copy)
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
	env->now_ns = show_now_ns();
	env->tables = copy;
	if (trace_servers_begin(&copy->director) && copy->flows && copy->backends && !copy->settings == !tables->settings &&
	    !copy->loads == !tables->loads && !copy->bindings == !tables->bindings)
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
		printf("  hash: of the source %s/%u alone\n",
		       show_ip(t->saddr_be & lb_prefix_mask_be(settings->source_prefix)), settings->source_prefix);
	if (settings->flags & LB_SETTINGS_PLACES)
		printf("  the node of the slot's owner schedules a new connection, and may choose another task\n");
	binding = settings->affinity_s
		      ? lb_binding_find(env, lb_binding_key(env, port.ring, ring, settings, t->saddr_be), settings->affinity_s)
		      : 0;
	if ((binding & LB_BINDING_HELD) && lb_task_runs(env, (uint32_t)binding))
		printf("  affinity: bound to task %s on this node\n", show_ip(s->tables->tasks[(uint32_t)binding].addr_be));
	else if (binding && !(binding & LB_BINDING_HELD))
		printf("  affinity: bound to a task at VTEP %s\n", show_ip((uint32_t)binding));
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

int trace_packet(const struct show *s, const struct trace *t)
{
	uint32_t index = lb_port_index(t->dport_be, t->protocol == LB_PROTO_UDP);
	const char *service = names_service_of_port(s->names, t->protocol, ntohs(t->dport_be), t->daddr_be);
	struct lb_host_frame frame = {.head = HEADROOM, .size = FRAME_MAX + HEADROOM};
	struct lb_tables copy;
	struct lb_env *env = private_env(s->tables, &copy);
	struct lb_verdict verdict;
	struct lb_port port;
	uint32_t pool;
	double tick;

	frame.bytes = calloc(1, frame.size);
	if (!env || !frame.bytes) {
		fputs("fairlead: out of memory\n", stderr);
		return 1;
	}
	env->ticks = dp_view_ticks(s->view, &tick);
	trace_floods_begin(s, env);
	frame.length = trace_frame(frame.bytes + frame.head, t);
	printf("packet: %s %s:%u -> %s:%u, %u bytes%s\n", t->protocol == LB_PROTO_UDP ? "udp" : "tcp",
	       show_ip(t->saddr_be), ntohs(t->sport_be), show_ip(t->daddr_be), ntohs(t->dport_be),
	       frame.length - LB_ETH_LEN,
	       t->protocol == LB_PROTO_UDP	      ? ""
	       : t->tcp_flags & LB_TCP_SYN ? ", SYN"
					   : ", mid-flow");
	if (!lb_is_own(env, s->tables->config, t->daddr_be))
		printf("  %s is not an address of this node, nor a virtual IP\n", show_ip(t->daddr_be));
	port = lb_port_read(env, index, t->daddr_be);
	pool = server_list_pool_of(s->tables, &(struct frontend){.port = port});
	if (pool) {
		printf("  published port %u: service %s, target port %u\n", ntohs(t->dport_be), service ? service : "?",
		       ntohs(port.target_port_be));
		say_options(s, service);
		say_access(env, t, port);
		trace_servers_say(s, pool);
	} else if (port.ring) {
		printf("  published port %u: service %s, target port %u, return %s\n",
		       ntohs(t->dport_be), service ? service : "?", ntohs(port.target_port_be),
		       port.flags & LB_PORT_DSR ? "dsr" : "symmetric");
		say_options(s, service);
		say_access(env, t, port);
		say_settings(s, env, service, t, port);
		say_ring(s, env, service, t, port);
	} else if (lb_port_word(env, index)) {
		printf("  port %u is published at other addresses only\n", ntohs(t->dport_be));
	} else {
		printf("  port %u is not published\n", ntohs(t->dport_be));
	}
	if (!trace_servers_decide(s, env, &frame)) {
		lb_host_uplink(env, &frame, &verdict);
		trace_floods_say(env, t, port);
		say_verdict(s, &verdict, frame.bytes + frame.head);
	}
	free(frame.bytes);
	free_env(env);
	return 0;
}
