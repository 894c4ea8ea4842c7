// SPDX-License-Identifier: BSD-2-Clause
/* fairlead_trace: a dry run, and its result in the terms of the last commit. */
#include <errno.h>

#include "dataplane/dry_run.h"
#include "dataplane/library/convert.h"
#include "dataplane/library/handle.h"
#include "lbtables/director/ends.h"
#include "lbtables/lb_reason_text.h"
#include "lbtables/rules/ring.h"

enum { PAYLOAD_MAX = UINT16_MAX - LB_IP_MIN - LB_TCP_MIN };

static int read_packet(const struct fairlead_packet *packet, struct trace *to)
{
	struct ip_address source, destination;
	struct fairlead_packet p;
	const int err = library_copy_in(&p, sizeof(p), packet, "packet");

	if (err)
		return err;
	if (!library_address_in(&p.source, &source) || !library_address_in(&p.destination, &destination) || !p.source.family ||
	    p.source.family != p.destination.family)
		return library_refuse(-EINVAL, "packet: needs a source and a destination of one family");
	if (p.protocol && p.protocol != IPPROTO_TCP && p.protocol != IPPROTO_UDP)
		return library_refuse(-EINVAL, "packet.protocol: %u is neither IPPROTO_TCP nor IPPROTO_UDP", p.protocol);
	if (p.flags & ~(uint32_t)FAIRLEAD_MID_FLOW)
		return library_refuse(-EINVAL, "packet.flags: %#x has a flag that this release does not know", p.flags);
	if (p.payload_bytes > PAYLOAD_MAX)
		return library_refuse(-EINVAL, "packet.payload_bytes: %u is out of range; use up to %d", p.payload_bytes,
				      PAYLOAD_MAX);
	*to = (struct trace){
	    .saddr_be = ip_address_to4(source).s_addr,
	    .daddr_be = ip_address_to4(destination).s_addr,
	    .sport_be = htons(p.source_port),
	    .dport_be = htons(p.destination_port),
	    .protocol = p.protocol == IPPROTO_UDP ? LB_PROTO_UDP : LB_PROTO_TCP,
	    .tcp_flags = p.flags & FAIRLEAD_MID_FLOW ? LB_TCP_ACK : LB_TCP_SYN,
	    .payload = (uint16_t)p.payload_bytes,
	    .ipv6 = p.source.family == FAIRLEAD_IPV6,
	    .saddr6 = ip_address_to6(source),
	    .daddr6 = ip_address_to6(destination),
	};
	return 0;
}

static const struct static_service *service_of(const struct mesh *mesh, const struct dry_run *run, const struct trace *t,
					       struct lb_port port)
{
	if (!port.ring || port.ring >= run->tables.ring_count ||
	    !(t->ipv6 ? run->env->packet6.own : lb_is_own(run->env, run->tables.config, t->daddr_be)))
		return NULL;
	for (const struct static_service *s = mesh->services; s < mesh->services + mesh->service_count; s++)
		if ((uint32_t)ring_name(s->name, strlen(s->name)) == run->tables.rings[port.ring].service)
			return s;
	return NULL;
}

static uint32_t decision_of(const struct dry_run *run)
{
	switch (run->direct) {
	case LB_DIRECT_SKIP:
		break;
	case LB_DIRECT_LEAVE:
		return FAIRLEAD_DECISION_PASS;
	case LB_DIRECT_DROP:
		return FAIRLEAD_DECISION_DROP;
	case LB_DIRECT_ICMP:
	case LB_DIRECT_RESET:
		return FAIRLEAD_DECISION_ANSWER;
	default:
		return FAIRLEAD_DECISION_FORWARD;
	}
	switch (run->verdict.action) {
	case LB_PASS:
		return FAIRLEAD_DECISION_PASS;
	case LB_DROP:
		return FAIRLEAD_DECISION_DROP;
	case LB_ICMP:
	case LB_TURN:
	case LB_RESET:
	case LB_SYN_ACK:
		return FAIRLEAD_DECISION_ANSWER;
	default:
		return FAIRLEAD_DECISION_FORWARD;
	}
}

static bool went_to(const struct fairlead *lb, const struct dry_run *run, const struct static_backend *b)
{
	const struct lb_verdict *v = &run->verdict;

	if (run->direct != LB_DIRECT_SKIP) {
		const struct lb_server *server = &run->tables.director.servers[lb_conn_server(run->directed.flow.conn.word)];

		return ip_address_equals(static_server_address(&lb->host, b), ip_address_of6(director_server_address(server))) &&
		       ntohs(server->port_be) == b->port;
	}
	if (v->action == LB_DELIVER || v->action == LB_DELIVER_TRANSLATED)
		return !memcmp(run->tables.tasks[v->task].mac, b->mac, ETH_ALEN);
	return (v->action == LB_ENCAP || v->action == LB_REENCAP) && !memcmp(v->template->t.inner_dst, b->mac, ETH_ALEN);
}

static struct fairlead_trace_result decide(const struct fairlead *lb, struct dry_run *run, struct trace *t)
{
	const struct lb_port port = dry_run_find_port(run, t);
	const struct static_service *s = service_of(library_in_force(lb, lb->committed), run, t, port);
	struct fairlead_trace_result result = {.service = s ? s->name : NULL, .backend = -1};

	dry_run_decide(run);
	result.decision = decision_of(run);
	result.reason = lb_reason_name(run->direct == LB_DIRECT_SKIP    ? run->verdict.reason
				       : run->direct == LB_DIRECT_LEAVE ? LB_REASON_NOT_OURS
									: run->directed.reason);
	for (uint32_t i = 0; s && result.decision == FAIRLEAD_DECISION_FORWARD && i < s->backend_count; i++)
		if (went_to(lb, run, &s->backends[i]))
			result.backend = (int32_t)s->backends[i].position;
	return result;
}

int fairlead_trace(struct fairlead *lb, const struct fairlead_packet *packet, struct fairlead_trace_result *result)
{
	LIBRARY_CALL(lb);
	const struct library_view_ops *ops = lb->view_ops;
	struct trace t = {0};
	struct dry_run run;
	struct error error;
	void *view;
	int err = read_packet(packet, &t) ?: library_check_out(result, "result") ?: library_check_attached(lb);

	if (err)
		return err;
	err = ops->open(lb->dp, &lb->dp_options, true, &view, &error);
	if (err)
		return library_refuse(err, "%s", error.message);
	library_enter(lb); /* the kernel's clock is read by a BPF program */
	err = dry_run_begin(&run, ops->tables(view), ops->floods(view), ops->ticks(view), &t);
	library_leave(lb);
	if (!err) {
		const struct fairlead_trace_result made = decide(lb, &run, &t);

		library_copy_out(result, 0, &made, sizeof(made));
	}
	dry_run_end(&run);
	ops->close(view);
	return err ? library_refuse(err, "no memory for a copy of the tables") : 0;
}
