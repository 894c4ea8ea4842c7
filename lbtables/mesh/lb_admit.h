/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_MESH_LB_ADMIT_H
#define FL_LBTABLES_MESH_LB_ADMIT_H
/* Updates or makes the flow of a packet that a task of this node is about to get. */
#include "lbtables/mesh/lb_ask.h"
#include "lbtables/mesh/lb_load.h"

lb_inline int lb_refuse_arrival(struct lb_arrival *a, int reason)
{
	a->reason = (uint8_t)reason;
	return LB_REFUSE;
}

lb_inline bool lb_task_drains(struct lb_env *env, uint32_t id)
{
	const struct lb_task *task = lb_env_task(env, id);

	return task && task->drains;
}

/*
 * For a SYN that has found an open flow: closes that flow if its task drains and has left it unanswered. A client that gives
 * up sends no packet, so the flow would lead each later connection from its port to that task. Returns whether it is closed.
 */
lb_cold int lb_flow_abandon(struct lb_env *env, struct lb_arrival *a)
{
	if (!env || !a || !a->opening || !lb_flow_waits(a->value) || !lb_task_drains(env, a->task) ||
	    lb_flow_age(a->value, lb_env_ticks(env)) <= LB_RECENT_TICKS ||
	    lb_flow_replace(env, a->key, a->value, lb_flow_ended(a->value, lb_env_ticks(env))))
		return 0;
	lb_load_add(env, a->port.ring, a->task, -1);
	return 1;
}

/* An IPv6 flow's value, and its way. Another client's flow has to go, because only an insertion writes the address. */
lb_inline uint64_t lb_admit6(struct lb_env *env, struct lb_packet6 *p6, struct lb_arrival *a, uint64_t value)
{
	if (a->value && !a->spilled && p6->collides && !lb_flow_erase(env, a->key, a->value))
		a->value = 0;
	lb_flow_is_next(p6);
	return p6->translated && a->proto == LB_PROTO_TCP ? value | LB_FLOW_TRANSLATED : value;
}

/* Writes a flow in this state at a->key, in place of a->value if there is one. */
lb_inline int lb_admit_anew(struct lb_env *env, struct lb_arrival *a, uint32_t state)
{
	struct lb_packet6 *p6 = lb_packet6(env);
	uint64_t value;
	int refusal;

	if (!a->via)
		return lb_refuse_arrival(a, LB_REASON_DROP_UNKNOWN_ENTRY);
	value = lb_flow_value(a->via, a->dport_be, lb_env_ticks(env), state | a->alias);
	if (p6)
		value = lb_admit6(env, p6, a, value);
	if (a->alias >> LB_FLOW_ALIAS_SHIFT)
		lb_mark(env, (struct lb_mark){a->task, 1ULL << (a->alias >> LB_FLOW_ALIAS_SHIFT)});
	if (a->value && !a->spilled)
		refusal = p6 && p6->collides ? LB_REASON_DROP_FLOW_RACE : lb_flow_replace(env, a->key, a->value, value);
	else
		refusal = lb_flow_insert(env, a->key, value);
	if (!refusal && a->spilled)
		lb_spill_remove(env, &(struct lb_spill_key){a->key, a->port.target_port_be});
	if (refusal)
		return lb_refuse_arrival(a, refusal);
	if (p6)
		a->value = value;
	lb_outcome_made(env, a->key, value, a->tcp_flags);
	if (lb_flow_is_active(a->key, value))
		lb_load_add(env, a->port.ring, a->task, 1);
	return LB_ADMIT;
}

/* The commonest new flow, in the fewest steps: a->absent holds for a->task. */
lb_inline int lb_admit_first(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_arrival *a)
{
	if (LB_ENV_IPV6(env))
		lb_family_choose(env, hook, a);
	a->value = 0;
	a->spilled = false;
	a->new_flow = true;
	return lb_admit_anew(env, a, 0);
}

/* The packet belongs to the connection that a->found tells of. */
lb_cold int lb_admit_found(struct lb_env *env, struct lb_arrival *a)
{
	uint32_t state;
	uint64_t value;

	if (!env || !a)
		return LB_REFUSE;
	if (a->found == LB_FOUND_ASK_TC) {
		a->reason = LB_REASON_NOT_OURS;
		return LB_LEAVE;
	}
	/* A closed flow keeps its time: late packets must not keep it recent for ever. */
	if (a->found == LB_FOUND_ENDED || a->icmp)
		return LB_ADMIT;
	if (a->found == LB_FOUND_COOKIE) {
		a->new_flow = true;
		lb_env_count(env, LB_REASON_SYN_COOKIE_ACCEPTED);
		lb_outcome_completed(env, a->task);
	}
	if (a->found == LB_FOUND_SOCKET || a->found == LB_FOUND_COOKIE)
		return lb_admit_anew(env, a, lb_flow_next_state(LB_FLOW_REPLIED, false, a->tcp_flags, false));
	state = lb_flow_next_state(lb_flow_state(a->value), a->proto == LB_PROTO_UDP, a->tcp_flags, false);
	/* Replies keep their old way while this node does not know the new one. */
	value = lb_flow_value(a->via ? a->via : lb_flow_via(a->value), a->dport_be, lb_flow_next_ticks(env, a->value, a->tcp_flags),
			      state);
	lb_flow_is_next(lb_packet6(env));
	if (a->spilled)
		lb_flow_unspill(env, a->key, a->port.target_port_be, value);
	else if (value != a->value && lb_flow_replace(env, a->key, a->value, value))
		return LB_ADMIT; /* the winner of the race is as right */
	if (lb_outcome_may_step(a->key, a->value, value))
		lb_outcome_task_step(env, a->key, a->value, value);
	if (lb_flow_deactivates(a->value, value))
		lb_load_release(env, a->port.ring, a->task);
	return LB_ADMIT;
}

/* The family in which a->task gets an admitted packet of an IPv6 client. */
lb_inline void lb_admit_family(struct lb_env *env, LB_ENV_HOOK *hook, const struct lb_arrival *a)
{
	struct lb_packet6 *p6 = lb_packet6(env);

	if (p6 && a->proto == LB_PROTO_UDP)
		lb_family_choose(env, hook, a);
	else if (p6)
		p6->translated = a->value & LB_FLOW_TRANSLATED;
}

/* Has lb_flow_seek found the ended flow of another IPv6 client with the same pseudo address? That client may still have a
 * socket, which a lookup by this client's address does not show. */
lb_inline bool lb_flow_may_hide_socket(struct lb_env *env, const struct lb_arrival *a, int seen)
{
	const struct lb_packet6 *p6 = lb_packet6(env);

	return p6 && seen == LB_SEEK_STALE && a->proto == LB_PROTO_TCP && !a->spilled && p6->collides;
}

/* Finds a port that no live connection of the client has at a->task. 0: all are taken. */
lb_cold int lb_choose_port(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_arrival *a)
{
	if (!env || !a)
		return 0;
	for (uint32_t index = 0; index <= lb_alias_max(env); index++) {
		const int seen = lb_alias_choose(env, a, index) ? lb_flow_seek(env, a) : LB_SEEK_TAKEN;
		const bool may_have_socket =
		    a->proto == LB_PROTO_TCP && (seen == LB_SEEK_STALE || lb_flow_may_be_evicted(env, a->key));

		if (lb_flow_may_hide_socket(env, a, seen))
			continue;
		/* After both FINs the task may still retransmit. TIME-WAIT holds no port: the task's
		 * kernel sorts that out with the client (RFC 9293 section 3.6.1). */
		if (seen < LB_SEEK_TAKEN &&
		    (!may_have_socket || lb_socket_state(env, hook, a->key, a->port.target_port_be) < LB_SOCKET_HANDSHAKE))
			return 1;
	}
	return 0;
}

/* Makes a flow in this state at a->task. LB_HAS: there is one already. */
lb_cold int lb_admit_new(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_arrival *a, uint32_t state)
{
	int seen, outcome;

	if (!env || !a)
		return LB_REFUSE;
	if (!a->port.ring)
		return lb_refuse_arrival(a, LB_REASON_DROP_NO_SERVICE);
	if (!lb_task_runs(env, a->task))
		return lb_refuse_arrival(a, LB_REASON_DROP_UNKNOWN_TASK);
	seen = lb_flow_find(env, a);
	if (seen == LB_SEEK_OPEN) {
		a->found = LB_FOUND_FLOW;
		return LB_HAS;
	}
	if (a->icmp)
		return lb_refuse_arrival(a, LB_REASON_DROP_ICMP_NO_FLOW);
	if (seen != LB_SEEK_CLOSED && !lb_choose_port(env, hook, a))
		return lb_refuse_arrival(a, LB_REASON_DROP_FLOW_CONFLICT);
	if (LB_ENV_IPV6(env))
		lb_family_choose(env, hook, a);
	outcome = lb_admit_anew(env, a, state);
	a->new_flow = state != LB_FLOW_SEARCHED;
	if (outcome == LB_ADMIT && a->alias && seen != LB_SEEK_CLOSED)
		lb_env_count(env, LB_REASON_FLOW_ALIASED);
	return outcome;
}
#endif
