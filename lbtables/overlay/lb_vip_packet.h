/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_OVERLAY_LB_VIP_PACKET_H
#define FL_LBTABLES_OVERLAY_LB_VIP_PACKET_H
/*
 * Translation of virtual IPs by packet, at the client's link: for all UDP, and for TCP that no socket of the task has
 * sent. The backend's node sees ordinary packets between two tasks.
 *
 *   lb_overlay_task gives LB_MISS          lb_vip_read, lb_vip_translate, lb_vip_send
 *   a verdict is LB_DELIVER_TRANSLATED     lb_vip_read, lb_vip_translate, lb_vip_receive
 *
 * These are three steps so that BPF need not have the packet's and the table's stack frames at once.
 *
 * Only the first fragment of a datagram has ports. It leaves its translation for the others, and the target holds
 * those that come before it (LB_REASON_FRAGMENT_HELD).
 */
#include "lbtables/overlay/lb_overlay.h"

enum { LB_VIP_FRAGMENT_AGE = 2 }; /* a record of an earlier datagram with the same ID is older */

lb_inline bool lb_vip_parse(const struct lb_frame *frame, struct lb_ip *p)
{
	return lb_parse_ip(p, frame->data + LB_ETH_LEN, frame->end, frame->length - LB_ETH_LEN) == LB_PARSED_OK;
}

/* Of a packet from a task. False: it goes to neither a task nor a virtual IP. */
lb_inline bool lb_vip_read_target(struct lb_env *env, uint32_t ifindex, uint32_t daddr_be, struct lb_vip_query *q)
{
	const struct lb_link *link = lb_env_link(env, ifindex);
	const struct lb_endpoint_key key = {link ? link->vni_be : 0, daddr_be};
	const struct lb_endpoint *to = lb_env_endpoint(env, &key);

	q->vni_be = key.vni_be;
	q->to_vip = to && to->kind == LB_ENDPOINT_VIP;
	return to && to->kind != LB_ENDPOINT_GONE;
}

lb_inline void lb_vip_read_flow(struct lb_env *env, const struct lb_ip *p, uint32_t ifindex, bool inbound, struct lb_vip_query *q)
{
	q->key.scope = ifindex << LB_VIP_SCOPE_SHIFT | (inbound ? LB_VIP_SCOPE_INBOUND : 0) |
		       (p->proto == LB_PROTO_UDP ? LB_VIP_SCOPE_UDP : 0);
	q->key.tuple = (struct lb_vip_tuple){p->saddr_be, p->daddr_be, p->sport_be, p->dport_be};
	q->to = q->key.tuple;
	/* The link stands for the client's address. */
	q->datagram = (struct lb_fragment_key){ifindex, inbound ? p->saddr_be : p->daddr_be, p->id_be, p->proto,
					       inbound ? LB_SIDE_VIP_INBOUND : LB_SIDE_VIP_OUTBOUND};
	q->now = lb_vip_now(env);
	q->is_valid = true;
	q->fragment_first = p->fragment_first;
	q->fragment_later = p->fragment_later;
	q->flags = (uint8_t)((p->tcp_flags & LB_TCP_ACK ? LB_VIP_ACK : 0) | (p->tcp_flags & LB_TCP_FIN ? LB_VIP_FIN : 0) |
			     (p->tcp_flags & LB_TCP_RST ? LB_VIP_RST : 0));
	q->opens = lb_is_opening(p);
	q->is_error = p->icmp;
}

/* Makes the query for a frame from the task behind that link, or for it. */
lb_inline void lb_vip_read(struct lb_env *env, const struct lb_frame *frame, uint32_t ifindex, bool inbound, struct lb_vip_query *q)
{
	struct lb_ip p;

	*q = (struct lb_vip_query){0};
	if (!lb_vip_parse(frame, &p) || (!inbound && !lb_vip_read_target(env, ifindex, p.daddr_be, q)))
		return;
	if (lb_parse_l4(&p, frame->end) == LB_PARSED_OK)
		lb_vip_read_flow(env, &p, ifindex, inbound, q);
}

lb_cold int lb_vip_first_fragment(struct lb_env *env, const struct lb_vip_query *q)
{
	struct lb_fragment_key key; /* a copy, as in lb_vip_lookup_own */

	if (!env || !q)
		return 0;
	key = q->datagram;
	lb_env_fragment_put(env, &key,
			    &(struct lb_fragment){.backend = q->key.scope & LB_VIP_SCOPE_INBOUND ? q->to.saddr_be : q->to.daddr_be,
						  .port_be = (uint16_t)q->now});
	return 0;
}

/* Returns enum lb_vip_result. */
lb_cold int lb_vip_later_fragment(struct lb_env *env, struct lb_vip_query *q)
{
	struct lb_fragment_key key;
	struct lb_fragment first;

	if (!env || !q || !(q->to_vip || q->key.scope & LB_VIP_SCOPE_INBOUND)) /* an alias changes nothing in it */
		return LB_VIP_UNCHANGED;
	key = q->datagram;
	if (lb_env_fragment_get(env, &key, &first) || (uint16_t)(q->now - first.port_be + 1) > LB_VIP_FRAGMENT_AGE + 1)
		return LB_VIP_EARLY;
	if (first.backend == q->datagram.daddr_be)
		return LB_VIP_UNCHANGED;
	if (!q->to_vip) {
		q->to.saddr_be = first.backend;
		return LB_VIP_TRANSLATED;
	}
	if (first.backend == q->to.saddr_be) /* hairpin */
		q->to.saddr_be = q->to.daddr_be;
	q->to.daddr_be = first.backend;
	return LB_VIP_TRANSLATED;
}

/* Fills in q->result and q->to. */
lb_inline void lb_vip_translate(struct lb_env *env, struct lb_vip_query *q, bool inbound)
{
	if (!q->is_valid)
		return;
	if (q->fragment_later)
		q->result = (uint8_t)lb_vip_later_fragment(env, q);
	else
		q->result = (uint8_t)(inbound ? lb_vip_inbound(env, q) : lb_vip_outbound(env, q));
	if (q->fragment_first && q->result <= LB_VIP_TRANSLATED)
		lb_vip_first_fragment(env, q);
}

/* The time to live stays, as between all tasks of a network. An ICMP error keeps a source that is not the flow's. */
lb_inline void lb_vip_rewrite(const struct lb_ip *p, const struct lb_vip_query *q, struct lb_verdict *v)
{
	const struct lb_vip_tuple *from = &q->key.tuple, *to = &q->to;
	uint64_t diff = lb_diff32(from->daddr_be, to->daddr_be);

	if (lb_load32(p->ip + LB_IP_SADDR) == from->saddr_be) {
		diff += lb_diff32(from->saddr_be, to->saddr_be);
		lb_store32(p->ip + LB_IP_SADDR, to->saddr_be);
	}
	lb_store32(p->ip + LB_IP_DADDR, to->daddr_be);
	lb_store16(p->ip + LB_IP_CHECK, lb_csum_apply(lb_load16(p->ip + LB_IP_CHECK), diff));
	if (p->icmp) { /* it quotes a packet of the other direction */
		lb_rewrite_quote(p, LB_IP_SADDR, LB_L4_SPORT, &(struct lb_rewrite){to->daddr_be, to->dport_be, to->sport_be});
		lb_rewrite_quote(p, LB_IP_DADDR, LB_L4_DPORT, &(struct lb_rewrite){to->saddr_be, to->sport_be, to->dport_be});
	}
	if (!p->l4 || !p->check)
		return;
	lb_rewrite_check(p, v, diff, lb_diff16(from->sport_be, to->sport_be) + lb_diff16(from->dport_be, to->dport_be));
	lb_store16(p->l4 + LB_L4_SPORT, to->sport_be);
	lb_store16(p->l4 + LB_L4_DPORT, to->dport_be);
}

lb_inline void lb_vip_refuse(const struct lb_frame *frame, struct lb_ip *p, int result, struct lb_verdict *v)
{
	if (result == LB_VIP_EARLY) {
		lb_refuse(v, LB_REASON_FRAGMENT_HELD);
	} else if (result == LB_VIP_FULL) {
		lb_refuse(v, LB_REASON_DROP_VIP_FULL);
	} else if (p->icmp) {
		lb_refuse(v, LB_REASON_DROP_ICMP_NO_FLOW);
	} else {
		lb_overlay_refuse(frame, p, v);
		v->reason = result == LB_VIP_NO_TASK ? LB_REASON_VIP_NO_TASK : LB_REASON_VIP_NO_FLOW;
	}
}

/* Decides on a frame from a task, with the verdicts of lb_overlay_task except LB_MISS. */
lb_inline void lb_vip_send(struct lb_env *env, const struct lb_frame *frame, const struct lb_vip_query *q, union lb_backend *outer,
			   struct lb_verdict *v)
{
	const struct lb_config *config = lb_env_config(env);
	const bool translated = q->result == LB_VIP_TRANSLATED;
	const struct lb_endpoint *to;
	struct lb_ip p;

	*v = (struct lb_verdict){.action = LB_PASS, .reason = LB_REASON_OVERLAY_OUT};
	if (!config || !lb_vip_parse(frame, &p))
		return;
	to = lb_env_endpoint(env, &(struct lb_endpoint_key){q->vni_be, translated ? q->to.daddr_be : p.daddr_be});
	if (q->is_valid && lb_parse_l4(&p, frame->end) != LB_PARSED_OK)
		return;
	if (q->result > LB_VIP_TRANSLATED ||
	    (translated && (!to || (to->kind != LB_ENDPOINT_HERE && to->kind != LB_ENDPOINT_ELSEWHERE)))) {
		lb_vip_refuse(frame, &p, q->result, v);
		return;
	}
	if (!to)
		return;
	/* Before the rewrite, so that an ICMP error quotes what the client has sent. */
	lb_overlay_forward(env, config, frame, &p, q->vni_be, to, outer, v);
	if (!translated || v->action == LB_DROP || v->action == LB_ICMP)
		return;
	lb_vip_rewrite(&p, q, v);
	lb_env_count(env, LB_REASON_VIP_REQUEST);
}

/* Translates a frame for a task back. The verdict becomes LB_DELIVER, or LB_DROP for a fragment that is to be held. */
lb_inline void lb_vip_receive(struct lb_env *env, const struct lb_frame *frame, const struct lb_vip_query *q, struct lb_verdict *v)
{
	struct lb_ip p;

	v->action = LB_DELIVER;
	if (q->result == LB_VIP_EARLY) {
		lb_refuse(v, LB_REASON_FRAGMENT_HELD);
		lb_env_count(env, LB_REASON_FRAGMENT_HELD);
	} else if (q->result == LB_VIP_TRANSLATED && lb_vip_parse(frame, &p) && lb_parse_l4(&p, frame->end) == LB_PARSED_OK) {
		lb_vip_rewrite(&p, q, v);
		lb_env_count(env, LB_REASON_VIP_ANSWER);
	}
}
#endif
