/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_OVERLAY_LB_VIP6_H
#define FL_LBTABLES_OVERLAY_LB_VIP6_H
/*
 * lb_vip_packet.h for IPv6 packets. Both families share the flow table, as if a task had one set of ports for both.
 * No fragment is held: a request's come in order, and an answer's early one is delivered as it is.
 */
#include "lbtables/overlay/lb_overlay6.h"
#include "lbtables/overlay/lb_vip_packet.h"

/* As lb_vip_read. */
lb_inline void lb_vip6_read(struct lb_env *env, const struct lb_frame *frame, uint32_t ifindex, bool inbound,
			    struct lb_vip_query *q)
{
	const struct lb_packet6 *p6 = lb_packet6(env);
	struct lb_ip p;

	*q = (struct lb_vip_query){0};
	if (!p6 || !lb_overlay6_parse_frame(env, frame, &p) || (!inbound && !lb_vip_read_target(env, ifindex, p.daddr_be, q)) ||
	    !lb_addr6_equal(p6->client, lb_addr6_load(p.ip + LB_IP6_SADDR)) || /* an error about a third party's packet */
	    lb_parse_ports6(p6, &p, frame->end) != LB_PARSED_OK)
		return;
	lb_vip_read_flow(env, &p, ifindex, inbound, q);
	q->datagram.side |= LB_SIDE_IPV6;
}

/* As lb_vip_rewrite. */
lb_inline void lb_vip6_rewrite(struct lb_packet6 *p6, const struct lb_ip *p, const struct lb_vip_tuple *to, struct lb_verdict *v)
{
	const uint64_t addr_diff = lb_diff32(p->saddr_be, to->saddr_be) + lb_diff32(p->daddr_be, to->daddr_be);
	const uint64_t port_diff = lb_rewrite_ports(p, to->sport_be, to->dport_be);

	lb_store32(p->ip + LB_IP6_SADDR + LB_IP6_HOST, to->saddr_be);
	lb_store32(p->ip + LB_IP6_DADDR + LB_IP6_HOST, to->daddr_be);
	if (p->icmp) { /* its checksum covers the addresses in the pseudo-header and in the quote */
		lb_store32(p->icmp + LB_ICMP_LEN + LB_IP6_SADDR + LB_IP6_HOST, to->daddr_be);
		lb_store32(p->icmp + LB_ICMP_LEN + LB_IP6_DADDR + LB_IP6_HOST, to->saddr_be);
		lb_store16(p->icmp + LB_ICMP_CHECK, lb_csum_apply(lb_load16(p->icmp + LB_ICMP_CHECK), 2 * addr_diff + port_diff));
		return;
	}
	if (p->l4 && p->check)
		lb_rewrite_check(p, v, addr_diff, port_diff);
	p6->header_diff += lb_fold(addr_diff);
}

/* The first half of lb_vip_send. It comes before the rewrite, so that an ICMP error quotes what the client has sent. */
lb_inline void lb_vip6_send(struct lb_env *env, const struct lb_frame *frame, const struct lb_vip_query *q, union lb_backend *outer,
			    struct lb_verdict *v)
{
	const struct lb_config *config = lb_env_config(env);
	const bool translated = q->result == LB_VIP_TRANSLATED;
	const struct lb_endpoint *to;
	struct lb_ip p;

	*v = (struct lb_verdict){.action = LB_DROP, .reason = LB_REASON_OVERLAY_GONE};
	if (!config || !lb_overlay6_parse_frame(env, frame, &p))
		return;
	to = lb_env_endpoint(env, &(struct lb_endpoint_key){q->vni_be, translated ? q->to.daddr_be : p.daddr_be});
	if (q->result == LB_VIP_FULL) {
		v->reason = LB_REASON_DROP_VIP_FULL;
	} else if (q->result > LB_VIP_TRANSLATED ||
		   (translated && (!to || (to->kind != LB_ENDPOINT_HERE && to->kind != LB_ENDPOINT_ELSEWHERE)))) {
		lb_overlay6_refuse(env, frame, &p, v);
		v->reason = q->result == LB_VIP_NO_TASK ? LB_REASON_VIP_NO_TASK : LB_REASON_VIP_NO_FLOW;
	} else if (to) {
		lb_overlay6_forward(env, config, frame, &p, q->vni_be, to, outer, v);
	}
}

/* Rewrites a request or an answer that goes on to a task, if the query has found a translation. */
lb_inline void lb_vip6_apply(struct lb_env *env, const struct lb_frame *frame, const struct lb_vip_query *q, struct lb_verdict *v)
{
	struct lb_packet6 *p6 = lb_packet6(env);
	struct lb_ip p;

	if (!p6 || q->result != LB_VIP_TRANSLATED ||
	    (v->action != LB_TUNNEL && v->action != LB_DELIVER && v->action != LB_DELIVER_TRANSLATED) ||
	    !lb_overlay6_parse_frame(env, frame, &p) || lb_parse_ports6(p6, &p, frame->end) != LB_PARSED_OK)
		return;
	lb_vip6_rewrite(p6, &p, &q->to, v);
	lb_env_count(env, q->key.scope & LB_VIP_SCOPE_INBOUND ? LB_REASON_VIP_ANSWER : LB_REASON_VIP_REQUEST);
}
#endif
