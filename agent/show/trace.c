// SPDX-License-Identifier: BSD-2-Clause
#include "agent/show/trace.h"

#include <arpa/inet.h>
#include <stdlib.h>

#include "agent/show/family.h"
#include "agent/show/trace_floods.h"
#include "agent/show/trace_servers.h"
#include "control/base/cleanup.h"
#include "lbtables/rules/access.h"
#include "lbtables/write/address6.h"
#include "lbtables/lb_host6.h"
#include "lbtables/lb_reason_text.h"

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
		fprintf(s->out, "task %s on %s, weight %u, %s%s%s", ip_address_text(name->address).text, name->node, name->weight,
			name->state, *name->canary ? ", of the canary " : "", name->canary);
	else
		fprintf(s->out, "task %s", show_mac(b->t.inner_dst));
	if (kind == LB_BACKEND_LOCAL)
		fprintf(s->out, ", on this node\n");
	else if (kind == LB_BACKEND_DOWN)
		fprintf(s->out, ", gone: not asked\n");
	else
		fprintf(s->out, ", VTEP %s%s\n", show_vtep(s, lb_load32(b->t.ip + 16)),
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

		fprintf(s->out, "  %s %u: %u slots, checksum %08x", depth ? "older generation" : "generation", r->generation,
			r->size, r->checksum);
		if (backend == LB_NO_BACKEND || backend >= s->tables->backend_count) {
			fprintf(s->out, "; no backend\n");
			continue;
		}
		fprintf(s->out, ", slot %u:\n      ", lb_ring_slot(hash, r->size));
		say_backend(s, service, backend);
	}
}

static void say_options(const struct show *s, const char *service)
{
	char line[BALANCING_LINE_SIZE];

	balancing_format_line(names_options_of(s->names, service), line);
	if (*line)
		fprintf(s->out, "  options: %s\n", line);
}

/* Which rule decides on the client. */
static void say_access(const struct show *s, struct lb_env *env, const struct trace *t, struct lb_port port)
{
	const uint32_t value =
	    port.access ? lb_access_rule(env, port.access, t->saddr_be, t->daddr_be) : 0;
	const uint32_t rule = value & ~LB_ACCESS_DROP;
	const char *what = value & LB_ACCESS_DROP ? "kept out" : "let in";

	if (!port.access)
		fprintf(s->out, "  access: open to everybody\n");
	else if (value == LB_ACCESS_ELSEWHERE)
		fprintf(s->out, "  access: not published at %s, but at other addresses of this node\n",
			ip_address_text(destination_of(t)).text);
	else if (value & LB_ACCESS_DROP &&
		 !lb_access_refuses(env, port.access, t->saddr_be, t->daddr_be))
		fprintf(s->out, "  access: let in, as %s is a node of this mesh\n", ip_address_text(source_of(t)).text);
	else if (value == LB_ACCESS_SERVICE)
		fprintf(s->out, "  access: let in, being on the service's list of clients (\"allow\" less \"deny\")\n");
	else if (rule == LB_ACCESS_SERVICE)
		fprintf(s->out,
			"  access: kept out, not being on the service's list of clients: \"deny\" has it, or \"allow\" lacks it\n");
	else if (rule == LB_ACCESS_NO_RULE)
		fprintf(s->out, "  access: let in, as no rule is about such clients\n");
	else
		fprintf(s->out, "  access: %s by line %u of this node's access rules\n", what, rule);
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

static void say_icmp6(const struct show *s, const uint8_t *icmp)
{
	if (icmp[0] == LB_ICMP6_TOO_BIG)
		fprintf(s->out, "  ICMPv6 type %u code 0 (packet too big, MTU %u)\n", icmp[0], ntohl(lb_load32(icmp + 4)));
	else
		fprintf(s->out, "  ICMPv6 type %u code %u\n", icmp[0], icmp[LB_ICMP_CODE]);
}

static void say_verdict(const struct show *s, const struct lb_verdict *v, const uint8_t *out)
{
	const bool ipv6 = lb_load16(out + LB_ETH_TYPE) == LB_ETHERTYPE_IPV6_BE;
	const uint8_t *ip = out + LB_ETH_LEN, *l4 = ip + (ipv6 ? (int)LB_IP6_LEN : (int)LB_IP_MIN);
	char task[INET6_ADDRSTRLEN];

	fprintf(s->out, "verdict: %s (%s: %s)\n", trace_action(v->action), lb_reason_name(v->reason), lb_reason_help(v->reason));
	if (v->action == LB_ENCAP)
		fprintf(s->out, "  outer: %s -> %s, next hop %s, UDP %u -> %u, VNI %u, inner MAC %s\n",
			show_vtep(s, lb_load32(out + 26)), show_vtep(s, lb_load32(out + 30)), show_mac(out),
			ntohs(lb_load16(out + 34)), ntohs(lb_load16(out + 36)), ntohl(lb_load32(out + 46)) >> 8,
			show_mac(out + 50));
	if (v->action == LB_ENCAP && s->tables->config->flags & LB_CONFIG_ENCRYPTED_INGRESS)
		fputs("  inside WireGuard; dropped as drop_no_key if this node has no key of that one\n", s->out);
	if (v->action == LB_DELIVER || v->action == LB_DELIVER_TRANSLATED)
		fprintf(s->out, "  task %s port %u, interface %u, MAC %s\n",
			ipv6 ? inet_ntop(AF_INET6, ip + LB_IP6_DADDR, task, sizeof(task)) : show_ip(lb_load32(ip + LB_IP_DADDR)),
			ntohs(lb_load16(l4 + LB_L4_DPORT)), v->ifindex, show_mac(out));
	if (v->action == LB_ICMP && ipv6)
		say_icmp6(s, l4);
	else if (v->action == LB_ICMP)
		fprintf(s->out, "  type %u code %u%s\n", v->icmp_type, v->icmp_code,
			v->icmp_code == 4 ? " (fragmentation needed)" : "");
}

/* The address that the task sees of an IPv6 client. */
static void say_family(const struct show *s, const struct trace *t, struct lb_port port, const struct lb_verdict *v)
{
	const bool delivers = v->action == LB_DELIVER || v->action == LB_DELIVER_TRANSLATED;
	const bool known = delivers && family_of_task(s->tables, v->task, t->protocol == LB_PROTO_UDP, port.target_port_be);

	if (known && v->action == LB_DELIVER)
		fprintf(s->out, "  family: IPv6; the task sees %s\n", ip_address_text(source_of(t)).text);
	else if (known)
		fprintf(s->out, "  family: translated to IPv4; the task sees %s\n", show_ip(t->saddr_be));
	else if (delivers || v->action == LB_ENCAP || v->action == LB_REENCAP)
		fprintf(s->out, "  family: IPv6 if the task listens on IPv6, else translated to IPv4 from %s\n",
			show_ip(t->saddr_be));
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
		fprintf(s->out, "  hash: of the source %s alone\n",
			trace_network(t, settings->source_prefix, t->ipv6 ? s->tables->ipv6.settings[port.ring].source_prefix : 0)
			    .text);
	if (settings->flags & LB_SETTINGS_PLACES)
		fprintf(s->out, "  the node of the slot's owner schedules a new connection, and may choose another task\n");
	binding = settings->affinity_s
		      ? lb_binding_find(env, lb_binding_key(env, port.ring, ring, settings, t->saddr_be), settings->affinity_s)
		      : 0;
	if ((binding & LB_BINDING_HELD) && lb_task_runs(env, (uint32_t)binding))
		fprintf(s->out, "  affinity: bound to task %s on this node\n",
			show_ip(s->tables->tasks[(uint32_t)binding].addr_be));
	else if (binding && !(binding & LB_BINDING_HELD))
		fprintf(s->out, "  affinity: bound to a task at VTEP %s\n", show_vtep(s, (uint32_t)binding));
	ordinal = settings->first_local;
	for (uint32_t i = 0; (settings->flags & LB_SETTINGS_COUNTS) && i < settings->local_count; i++) {
		const union lb_backend *entry = lb_local_at(env, ring->backends + ordinal);

		if (!entry)
			return;
		fprintf(s->out, "  %u active connections: ", lb_load_of(env, entry->local.task));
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
		fprintf(s->out, "  port %u is published at other addresses only\n", ntohs(t->dport_be));
	else if (has_other)
		fprintf(s->out, "  port %u is published in %s only; see the option families\n", ntohs(t->dport_be),
			t->ipv6 ? "IPv4" : "IPv6");
	else
		fprintf(s->out, "  port %u is not published\n", ntohs(t->dport_be));
}

static struct frontend frontend_of(const struct trace *t, struct lb_port port)
{
	const uint32_t index = (t->ipv6 ? lb_port_index6 : lb_port_index)(t->dport_be, t->protocol == LB_PROTO_UDP);

	return (struct frontend){.index = index, .address_be = t->daddr_be, .port = port};
}

static void say_port(const struct show *s, struct lb_env *env, const struct trace *t, struct lb_port port)
{
	const struct frontend f = frontend_of(t, port);
	const char *service = names_service_of_frontend(s->names, s->tables, &f);
	const uint32_t pool = server_list_pool_of(s->tables, &f);

	fprintf(s->out, "  published port %u: service %s, target port %u%s\n", ntohs(t->dport_be), service ? service : "?",
		ntohs(port.target_port_be),
		pool                       ? ""
		: port.flags & LB_PORT_DSR ? ", return dsr"
					   : ", return symmetric");
	say_options(s, service);
	say_access(s, env, t, port);
	if (pool) {
		trace_servers_say(s, pool);
		return;
	}
	say_settings(s, env, service, t, port);
	say_ring(s, env, service, t, port);
}

static struct lb_port say_frontend(const struct show *s, struct dry_run *run, struct trace *t)
{
	const struct lb_port port = dry_run_find_port(run, t);
	struct lb_env *env = run->env;

	if (t->ipv6 == env->ipv6 && (t->ipv6 ? !env->packet6.own : !lb_is_own(env, s->tables->config, t->daddr_be)))
		fprintf(s->out, "  %s is not an address of this node, nor a virtual IP\n", ip_address_text(destination_of(t)).text);
	if (port.ring)
		say_port(s, env, t, port);
	else
		say_unpublished(s, env, t);
	env->ipv6 = false;
	return port;
}

static const char *kind_of(const struct trace *t)
{
	if (t->protocol == LB_PROTO_UDP)
		return "";
	return t->tcp_flags & LB_TCP_SYN ? ", SYN" : ", mid-flow";
}

static json_t *verdict_json(const struct show *s, const struct dry_run *run)
{
	if (run->direct != LB_DIRECT_SKIP)
		return trace_servers_verdict_json(s, run);
	return json_pack("{ss ss sn}", "action", trace_action(run->verdict.action), "counter", lb_reason_name(run->verdict.reason),
			 "server");
}

/* Prints the lines to s->out, and returns the main facts for --json. */
static json_t *say_all(const struct show *s, struct dry_run *run, struct trace *t)
{
	const struct ip_endpoint_text from = ip_endpoint_text(source_of(t), ntohs(t->sport_be));
	const struct ip_endpoint_text to = ip_endpoint_text(destination_of(t), ntohs(t->dport_be));
	const char *protocol = t->protocol == LB_PROTO_UDP ? "udp" : "tcp";
	const uint32_t bytes = run->frame.length - LB_ETH_LEN;
	struct frontend f;
	json_t *facts;

	fprintf(s->out, "packet: %s %s -> %s, %u bytes%s\n", protocol, from.text, to.text, bytes, kind_of(t));
	f = frontend_of(t, say_frontend(s, run, t));
	facts = json_pack("{ss ss ss si ss?}", "protocol", protocol, "source", from.text, "destination", to.text, "bytes",
			  (int)bytes, "service", f.port.ring ? names_service_of_frontend(s->names, s->tables, &f) : NULL);
	trace_servers_say_flow(s, run);
	dry_run_decide(run);
	if (run->direct != LB_DIRECT_SKIP) {
		trace_servers_say_verdict(s, run);
	} else {
		trace_floods_say(s, run->env, t, f.port);
		say_verdict(s, &run->verdict, run->frame.bytes + run->frame.head);
		if (t->ipv6)
			say_family(s, t, f.port, &run->verdict);
	}
	json_object_update_new(facts, verdict_json(s, run));
	return facts;
}

static json_t *split_lines(char *text)
{
	json_t *lines = json_array();

	for (const char *line = strsep(&text, "\n"); text; line = strsep(&text, "\n"))
		json_array_append_new(lines, json_string(line + strspn(line, " ")));
	return lines;
}

int trace_packet(const struct show *show, struct trace *t)
{
	AUTO_FREE char *text = NULL;
	struct show s = *show;
	json_t *facts = NULL;
	struct dry_run run;
	double tick;
	size_t size;

	if (!dry_run_begin(&run, s.tables, dp_view_floods(s.view), dp_view_ticks(s.view, &tick), t))
		s.out = open_memstream(&text, &size);
	if (s.out) {
		facts = say_all(&s, &run, t);
		fclose(s.out);
	}
	dry_run_end(&run);
	if (!text) {
		fputs("fairlead: out of memory\n", stderr);
		json_decref(facts);
		return 1;
	}
	if (s.json) {
		json_object_set_new(facts, "explanation", split_lines(text));
		return show_json(facts);
	}
	fputs(text, stdout);
	json_decref(facts);
	return 0;
}
