/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_MESH_LB_TASK_SIDE_H
#define FL_LBTABLES_MESH_LB_TASK_SIDE_H
/*
 * The task's side of the mesh: a packet has reached the node where its task runs, through the tunnel or
 * because this node took it in. One lookup finds an open flow, and the packet is rewritten and delivered.
 * After a miss the slow path decides (lb_search.h), and lb_task_side_end carries its outcome out.
 */
#include "lbtables/frontend/lb_index.h"
#include "lbtables/mesh/lb_search.h"
#include "lbtables/packet/lb_rewrite.h"
#include "lbtables/packet/lb_rewrite6.h"

enum lb_hit {
	LB_HIT,
	LB_HIT_UNSURE, /* the slow path has to look again */
	LB_HIT_NONE,   /* no flow in the bucket has the packet's key */
};

/* The search of lb_flow_hit; returns enum lb_hit. want: the upper half of the flow's value. */
lb_global_in_ipv6 int lb_flow_hit_in_bucket(struct lb_env *env, uint64_t key, uint32_t want, uint32_t ring, uint8_t tcp_flags)
{
	const struct lb_config *config = env ? lb_env_config(env) : (const struct lb_config *)0;
	struct lb_flow_bucket *bucket = config ? lb_flow_bucket_of(env, config, key) : (struct lb_flow_bucket *)0;
	const bool udp = lb_flow_is_udp(key);
	enum lb_hit miss = LB_HIT_NONE;
	struct lb_packet6 *p6;

	if (!bucket)
		return LB_HIT_UNSURE;
	p6 = lb_packet6(env);
	if (p6)
		lb_flow6_fetch(bucket, LB_WAYS);
#pragma GCC unroll 8
	for (uint32_t i = 0; i < LB_WAYS; i++) {
		const uint64_t value = lb_flow_read(p6, bucket, i, key);

		if (!value)
			continue;
		miss = LB_HIT_UNSURE;
		if ((uint32_t)(value >> 32) != want || (value & LB_FLOW_ALIASED) || !lb_flow_is_open(value) ||
		    lb_flow_collides(p6))
			continue;
		if (p6 && !udp)
			p6->translated = value & LB_FLOW_TRANSLATED;
		lb_flow_update_load(env, &bucket->way[i], key, value,
				    lb_flow_changed(value, lb_flow_next_ticks(env, value, tcp_flags),
						    lb_flow_next_state(lb_flow_state(value), udp, tcp_flags, false)),
				    ring, false);
		return LB_HIT;
	}
	return (int)miss;
}

/* The same for a packet that has entered at this node. Most come through the tunnel, and are spared the call. */
lb_global_in_xdp4 int lb_flow_hit_at_entry(struct lb_env *env, uint64_t key, uint32_t want, uint32_t ring, uint8_t tcp_flags)
{
	return lb_flow_hit_in_bucket(env, key, want, ring, tcp_flags);
}

/* Notes the packet in its flow, if that is open, not aliased, and has come in the same way before. */
lb_inline enum lb_hit lb_flow_hit(struct lb_env *env, const struct lb_ip *p, struct lb_port port, uint32_t task, uint32_t via,
				  bool tunnelled)
{
	const bool udp = p->proto == LB_PROTO_UDP;
	const uint64_t key = lb_flow_key(p->saddr_be, p->sport_be, task, udp);
	struct lb_packet6 *p6 = lb_packet6(env);

	if (!via || p->icmp || ((udp || p->tcp_flags & LB_TCP_SYN) && lb_task_drains(env, task)))
		return LB_HIT_UNSURE;
	if (p6 && udp && !lb_family_is_known(env, p6, task, true, port.target_port_be))
		return LB_HIT_UNSURE;
	if (!tunnelled)
		return (enum lb_hit)lb_flow_hit_at_entry(env, key, via << 16 | p->dport_be, port.ring, p->tcp_flags);
	return (enum lb_hit)lb_flow_hit_in_bucket(env, key, via << 16 | p->dport_be, port.ring, p->tcp_flags);
}

/* Later fragments carry no ports: they go where their first fragment went. */
lb_inline struct lb_fragment_key lb_fragment_key_of(const struct lb_ip *p, enum lb_fragment_side side)
{
	return (struct lb_fragment_key){p->saddr_be, p->daddr_be, p->id_be, p->proto,
					(uint8_t)(p->ipv6 ? (int)side | LB_SIDE_IPV6 : (int)side)};
}

/* Notes where the later fragments of a first one go: to backend with that step, or to a task. */
lb_inline void lb_fragment_note(struct lb_env *env, const struct lb_ip *p, bool tunnel,
				uint32_t backend, uint32_t step_or_task)
{
	const struct lb_fragment_key key = lb_fragment_key_of(p, tunnel ? LB_SIDE_TUNNEL : LB_SIDE_LOCAL);
	const struct lb_fragment fragment = {
	    .backend = backend, .port_be = p->dport_be, .task = (uint16_t)step_or_task};

	lb_env_fragment_put(env, &key, &fragment);
}

/* To another node; through the tunnel header that is there, or with a new one. Where XDP knows no next
 * hop, tc decides again. */
lb_inline void lb_forward(struct lb_env *env, uint32_t backend, bool tunnel, uint8_t reason,
			  struct lb_verdict *v)
{
	const union lb_backend *owner = lb_env_backend(env, backend);
	uint32_t kind = owner ? lb_backend_kind(owner) : (uint32_t)LB_BACKEND_NONE;

	/* Asked again, because it may have changed since it was chosen. */
	v->backend = backend;
	v->template = owner;
	if (!owner) {
		lb_refuse(v, LB_REASON_DROP_INTERNAL);
	} else if (kind == LB_BACKEND_REMOTE || (LB_ENV_RESOLVES && kind == LB_BACKEND_UNRESOLVED)) {
		v->action = tunnel ? LB_REENCAP : LB_ENCAP;
		v->reason = reason;
	} else if (kind == LB_BACKEND_UNRESOLVED) {
		v->action = LB_PASS;
		v->reason = LB_REASON_ENTRY_UNRESOLVED;
		v->strip = 0;
	} else {
		lb_refuse(v, LB_REASON_DROP_NO_BACKEND);
	}
}

/* A first fragment that passes a node twice can leave notes that lead in a circle. It takes at most eight
 * hints, a redirect before each of them and one after, and KEEP. */
enum { LB_FRAGMENT_HOPS_MAX = 2 * 8 + 2 };

/* A later fragment follows its first one. True: it goes to another node; else *task gets it. */
lb_inline bool lb_fragment_moved(struct lb_env *env, const struct lb_ip *p, bool tunnel,
				 uint32_t *task, struct lb_verdict *v)
{
	const struct lb_fragment_key key = lb_fragment_key_of(p, tunnel ? LB_SIDE_TUNNEL : LB_SIDE_LOCAL);
	struct lb_fragment fragment = {0};

	if (lb_env_fragment_get(env, &key, &fragment))
		return false;
	if (fragment.backend == LB_NO_BACKEND) {
		struct lb_packet6 *p6 = lb_packet6(env);

		*task = fragment.task % LB_TASKS_MAX;
		if (p6)
			p6->translated = fragment.task & LB_TASK_TRANSLATED;
		return false;
	}
	if (v->search.asked >= LB_FRAGMENT_HOPS_MAX)
		return false;
	v->hash = p->id_be;
	/* A node's entry in the roster has no task's MAC to address. */
	v->search = (struct lb_search){
	    .step = fragment.step < LB_STEP_REDIRECT ? LB_STEP_HINT : LB_STEP_REDIRECT,
	    .asked = (uint8_t)(v->search.asked + 1)};
	lb_forward(env, fragment.backend, tunnel, LB_REASON_TUNNEL_SECOND_CHANCE, v);
	return true;
}

lb_inline void lb_address_task(uint8_t *eth, const struct lb_task *task)
{
	if (LB_ENV_WRITES_MACS)
		return;
	lb_copy_mac(eth, task->mac);
	lb_copy_mac(eth + LB_ETH_SOURCE, task->gateway_mac);
}

/* Does the task get the current packet by IPv4, although its client is an IPv6 one? */
lb_inline bool lb_is_translated(struct lb_env *env)
{
	const struct lb_packet6 *p6 = lb_packet6(env);

	return p6 && p6->translated;
}

/* Rewrites a packet for its task and says where it goes. */
lb_inline void lb_deliver(struct lb_env *env, const struct lb_ip *p, const uint8_t *end, uint32_t task_id,
			  uint16_t target_port_be, uint16_t client_port_be, struct lb_verdict *v)
{
	const struct lb_task *task = lb_env_task(env, task_id);
	struct lb_rewrite to;

	to.addr_be = task ? lb_read_once32(&task->addr_be) : 0;
	if (!task || !to.addr_be) {
		lb_refuse(v, LB_REASON_DROP_UNKNOWN_TASK);
		return;
	}
	to.port_be = target_port_be;
	to.client_port_be = client_port_be;
	if (!p->ipv6) {
		lb_rewrite_request(p, &to, v);
	} else if (!lb_rewrite_request6(env, p, end, task_id, &to, v)) {
		lb_refuse(v, LB_REASON_DROP_UNKNOWN_TASK);
		return;
	}
	lb_address_task(p->ip - LB_ETH_LEN, task);
	v->action = lb_is_translated(env) ? LB_DELIVER_TRANSLATED : LB_DELIVER;
	v->ifindex = task->ifindex;
	v->task = task_id;
}

/* Fills this CPU's arrival for lb_arrive. no_key: LB_HIT_NONE. */
lb_inline void lb_task_side_miss(struct lb_env *env, const struct lb_config *config,
				 const struct lb_frame *frame, const struct lb_ip *p,
				 struct lb_port port, uint32_t task, uint32_t via, bool no_key,
				 struct lb_verdict *v)
{
	const struct lb_frame inner = {p->ip - LB_ETH_LEN, frame->end, frame->length - v->strip};
	struct lb_arrival *a = lb_env_arrival(env);

	if (!a) {
		lb_refuse(v, LB_REASON_DROP_INTERNAL);
		return;
	}
	a->hash = lb_packet_hash(env, config, p);
	a->slot_hash = lb_slot_hash(env, config, port, p->saddr_be, a->hash);
	a->port = port;
	a->saddr_be = p->saddr_be;
	a->daddr_be = p->daddr_be;
	a->entry_vtep_be = v->vtep_be;
	a->via = via;
	a->length = lb_longest(LB_ENV_SEGMENT(env), &inner) - LB_ETH_LEN;
	a->sport_be = p->sport_be;
	a->dport_be = p->dport_be;
	a->proto = p->proto;
	a->tcp_flags = p->tcp_flags;
	a->opening = lb_is_opening(p);
	a->icmp = p->icmp != (uint8_t *)0;
	a->fragment_first = p->fragment_first;
	a->tunnel = v->strip;
	a->task = task;
	a->absent = no_key && !lb_flow_resizing(env, config);
	a->search = v->search;
	if (v->search.step == LB_STEP_FIRST)
		a->search.origin_be = config->vtep_be;
	a->new_flow = false;
	v->action = LB_MISS;
	if (a->opening)
		return;
	/* Some clients send no IP ID, and some no timestamps, which change the checksum. */
	a->coin = (uint32_t)lb_flow_hash_words(config->key, a->hash + p->id_be,
					       (uint64_t)(lb_env_ticks(env) & LB_FLOW_TICKS_MASK) << 16 |
						   (p->check ? lb_load16(p->check) : 0));
	if (p->l4 && p->l4 + LB_TCP_MIN <= frame->end) {
		a->seq = LB_BE32(lb_load32(p->l4 + LB_TCP_SEQ));
		a->ack_seq = LB_BE32(lb_load32(p->l4 + LB_TCP_ACK_SEQ));
	}
}

/*
 * A packet for a task of this node; task 0: for none that is known here. port: its published port. via: its
 * frontend and entry node, if known. *v says how it came: reason, strip, vtep_be and search.
 */
lb_inline void lb_to_task(struct lb_env *env, const struct lb_config *config, const struct lb_frame *frame, const struct lb_ip *p,
			  struct lb_port port, uint32_t task, uint32_t via, bool tunnelled, struct lb_verdict *v)
{
	enum lb_hit hit = LB_HIT_UNSURE;

	if (p->fragment_later) {
		if (!lb_fragment_moved(env, p, v->strip, &task, v))
			lb_deliver(env, p, frame->end, task, 0, 0, v);
		return;
	}
	if (!via)
		via = lb_index_search(env, lb_via_key(p->daddr_be, v->vtep_be), LB_INDEX_VIA);
	/* Only a packet that its origin has addressed: the origin needs to hear of any other hit. */
	if (port.ring && !p->fragment_first && lb_search_is_addressed(&v->search))
		hit = lb_flow_hit(env, p, port, task, via, tunnelled);
	if (hit != LB_HIT) {
		lb_task_side_miss(env, config, frame, p, port, task, via, hit == LB_HIT_NONE, v);
		return;
	}
	lb_env_count_task(env, task, p->total, false, false);
	lb_deliver(env, p, frame->end, task, port.target_port_be, p->sport_be, v);
}

/* Turns the outcome of lb_arrive into a verdict. */
lb_inline void lb_task_side_end(struct lb_env *env, const struct lb_arrival *a, const struct lb_ip *p,
				const uint8_t *end, struct lb_verdict *v)
{
	v->strip = a->tunnel ? LB_OUTER_LEN : 0;
	v->tos = p->tos;
	v->reason = a->reason;
	if (a->outcome == LB_ADMIT) {
		if (p->fragment_first)
			lb_fragment_note(env, p, a->tunnel, LB_NO_BACKEND, lb_is_translated(env) ? a->task | LB_TASK_TRANSLATED : a->task);
		v->reason = a->tunnel ? LB_REASON_TUNNEL_DELIVER : LB_REASON_ENTRY_LOCAL;
		lb_env_count_task(env, a->task, p->total, false, a->new_flow);
		lb_deliver(env, p, end, a->task, a->port.target_port_be, lb_flow_client_port(a->key), v);
	} else if (a->outcome == LB_FORWARD) {
		if (p->fragment_first)
			lb_fragment_note(env, p, a->tunnel, a->backend, a->search.step);
		v->vtep_be = a->entry_vtep_be;
		v->search = a->search;
		v->hash = (uint32_t)a->hash;
		lb_forward(env, a->backend, a->tunnel, a->reason, v);
	} else if (a->outcome == LB_COOKIE) {
		lb_cookie_verdict(env, a, v);
	} else if (a->outcome == LB_TOO_BIG && LB_ENV_HAIRPIN(env)) {
		v->reason = LB_REASON_ENTRY_CUT;
		v->icmp_mtu = (uint16_t)a->search.word;
	} else if (a->outcome == LB_TOO_BIG) {
		lb_answer_too_big(p, (uint16_t)a->search.word, v);
	} else if (a->outcome == LB_FULL) {
		lb_answer(p, LB_ICMP_UNREACHABLE, LB_ICMP_PORT_UNREACHABLE, 0, LB_REASON_TASKS_FULL,
			  LB_REASON_TASKS_FULL, v);
	} else if (a->outcome != LB_LEAVE) {
		v->action = LB_DROP;
	}
}
#endif
