/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_MESH_LB_SEARCH_H
#define FL_LBTABLES_MESH_LB_SEARCH_H
/*
 * The slow path at a backend's node: the addressed task has no open flow for a packet. A SYN opens one.
 * Any other packet may belong to another task, because rings change and nodes hear of that at different
 * times, so it searches:
 *
 *   origin --> its redirect --> owners in older rings --> TCP: a walk over all nodes --> reset
 *     ^         (REDIRECT)            (HINT)          `-> UDP: the newest owner (KEEP)
 *     `---- FOUND: the packet returns, the origin notes a redirect and sends it again
 *
 * Invariant: a client gets a reset for an unknown connection only after a walk has proved that no task
 * has it (lb_walk.h); lb_reply.h withholds every other such reset. Redirects and hints only save hops,
 * and may be wrong. Any other failure drops the packet, and TCP sends it again. UDP does not walk, because
 * the first datagram of each flow is a miss as well.
 *
 * A service's options may place a new connection on another task, and add hints for it (lb_schedule.h).
 */
#include "lbtables/mesh/lb_schedule.h"

/* Asks the slot's owners on this node, but for a->task. Returns whether one has the connection. */
lb_cold int lb_hint_here(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_arrival *a)
{
	uint32_t named;

	if (!env || !a)
		return 0;
	named = a->task;
	for (uint32_t depth = 0; depth < LB_GENERATIONS_MAX; depth++) {
		const uint32_t bit = lb_older_owner(env, a, depth, a->slot_hash);
		const union lb_backend *owner = lb_env_backend(env, a->backend);

		if (!bit)
			break;
		if (!owner || lb_backend_kind(owner) != LB_BACKEND_LOCAL)
			continue;
		a->search.asked |= (uint8_t)bit;
		a->task = owner->local.task;
		if (a->task != named && lb_ask_task(env, hook, a))
			return 1;
	}
	a->task = named;
	return 0;
}

/* To the newest of the slot's owners on other nodes that has not been asked. LB_GO_ON: none is left. */
lb_cold int lb_hint_elsewhere(struct lb_env *env, struct lb_arrival *a)
{
	if (!env || !a)
		return LB_REFUSE;
	for (uint32_t depth = 0; depth < LB_GENERATIONS_MAX; depth++) {
		const uint32_t bit = lb_older_owner(env, a, depth, a->slot_hash);
		const union lb_backend *owner = lb_env_backend(env, a->backend);

		if (!bit)
			break;
		if ((a->search.asked & bit) || !owner || !lb_may_hint(env, owner))
			continue;
		a->search.asked |= (uint8_t)bit;
		return lb_hop(env, a, LB_STEP_HINT, LB_REASON_TUNNEL_SECOND_CHANCE);
	}
	return LB_GO_ON;
}

/* Follows this node's redirect for the flow. LB_GO_ON: there is none, or it is wrong. */
lb_inline int lb_follow_redirect(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_arrival *a)
{
	const struct lb_redirect *redirect = lb_redirect_find(env, a);
	uint64_t vtep_task;
	uint32_t named;

	if (!redirect)
		return LB_GO_ON;
	vtep_task = lb_read_once(&redirect->vtep_task);
	if ((uint32_t)vtep_task != lb_own_vtep(env)) {
		/* Without calls, because each packet of a moved connection comes this way. */
		const uint32_t at = lb_roster_search(env, (uint32_t)vtep_task);
		const union lb_backend *node = lb_env_backend(env, at);

		if (!at || !node || (lb_roster_node(node)->flags & LB_NODE_SILENT))
			return LB_GO_ON;
		a->backend = at;
		a->search.word = (uint32_t)(vtep_task >> 32);
		return lb_hop_on(env, a, LB_STEP_REDIRECT, LB_REASON_SEARCH_REDIRECT);
	}
	named = a->task;
	a->task = (uint32_t)(vtep_task >> 32);
	if (lb_ask_task(env, hook, a))
		return a->search.step == LB_STEP_FIRST ? LB_HAS : LB_HAS_MOVED;
	a->task = named;
	return LB_GO_ON;
}

/* Does the packet come straight from the entry node or from its origin's redirect? That has asked no
 * generation, or all of them after FOUND. */
lb_inline bool lb_search_is_addressed(const struct lb_search *s)
{
	return s->step == LB_STEP_FIRST || (s->step == LB_STEP_REDIRECT && (!s->asked || s->asked == LB_ASKED_ALL));
}

/* The addressed task, and this node's redirect. LB_GO_ON: neither leads to the connection. */
lb_inline int lb_search_addressed(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_arrival *a)
{
	/* Two redirects in a row could lead in a circle, and the origin has followed its own already. */
	const bool tried =
	    a->search.step == LB_STEP_REDIRECT || (a->search.step == LB_STEP_HINT && a->search.origin_be == lb_own_vtep(env));

	if (a->absent || !lb_ask_flows(env, hook, a)) {
		/* Before the sockets: a moved connection's packets all come this way. */
		const int outcome = tried ? LB_GO_ON : lb_follow_redirect(env, hook, a);

		if (outcome != LB_GO_ON || !lb_ask_sockets(env, hook, a))
			return outcome;
	}
	return lb_search_is_addressed(&a->search) ? LB_HAS : LB_HAS_MOVED;
}

/* To the newest owner, which is to keep the packet. LB_OPEN: that is a->task, of this node. */
lb_inline int lb_hand_on(struct lb_env *env, struct lb_arrival *a)
{
	if (a->search.step == LB_STEP_KEEP || lb_newest_owner(env, a) != LB_FORWARD)
		return LB_OPEN;
	a->search.asked = LB_ASKED_ALL;
	return lb_hop(env, a, LB_STEP_KEEP, LB_REASON_TUNNEL_SECOND_CHANCE);
}

/* A SYN for a->task, which takes flows. */
lb_inline int lb_open_here(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_arrival *a)
{
	const int outcome = lb_cookie_offer(env, hook, a);

	return outcome == LB_OPEN && a->absent ? lb_admit_first(env, hook, a) : outcome;
}

/* A node is the first to know that a task of its own drains, and hands SYNs for it to the newest owner. */
lb_cold int lb_open_elsewhere(struct lb_env *env, struct lb_arrival *a)
{
	int seen;

	if (!env || !a)
		return LB_REFUSE;
	seen = lb_task_runs(env, a->task) ? lb_flow_find(env, a) : LB_SEEK_NOTHING;
	if (seen == LB_SEEK_OPEN && !lb_flow_abandon(env, a)) /* a retransmission */
		return LB_OPEN;
	if (seen == LB_SEEK_CLOSED) /* it must not take the new connection's packets for late ones */
		lb_flow_replace(env, a->key, a->value, lb_flow_ended(a->value, lb_env_ticks(env)));
	/* The origin's ring may be old, and this task may have closed its listener: one more hop, and
	 * without an origin, so that it is the last. */
	if (a->search.step == LB_STEP_KEEP && a->search.origin_be) {
		a->search.step = LB_STEP_HINT;
		a->search.origin_be = 0;
	}
	return lb_hand_on(env, a);
}

/* A socket in TIME-WAIT, of an earlier connection, would answer with an ACK instead of a reset. */
lb_inline bool lb_task_would_reset(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_arrival *a)
{
	if (!lb_task_runs(env, a->task))
		return false;
	if (lb_flow_find(env, a) == LB_SEEK_NOTHING)
		lb_choose_port(env, hook, a);
	return lb_socket_state(env, hook, a->key, a->port.target_port_be) != LB_SOCKET_TIME_WAIT;
}

/*
 * A walk has proved that no task has the connection. The slot's newest owner gets the packet, because it
 * may complete a handshake by SYN cookie; else that task resets it. Without an owner the entry node's kernel
 * does.
 */
lb_cold int lb_search_unknown(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_arrival *a)
{
	bool passed_on;
	int owner;

	if (!env || !a)
		return LB_REFUSE;
	if (a->icmp)
		return lb_refuse_arrival(a, LB_REASON_DROP_ICMP_NO_FLOW);
	if (a->tcp_flags & LB_TCP_RST)
		return lb_refuse_arrival(a, LB_REASON_SEARCH_UNKNOWN);
	passed_on = a->search.step == LB_STEP_UNKNOWN;
	owner = lb_newest_owner(env, a);
	if (owner == LB_ADMIT && lb_task_would_reset(env, hook, a)) {
		lb_env_count(env, LB_REASON_SEARCH_UNKNOWN);
		return LB_OPEN_SEARCHED;
	}
	if (owner == LB_FORWARD && !passed_on)
		return lb_hop(env, a, LB_STEP_UNKNOWN, LB_REASON_SEARCH_WALK);
	a->reason = LB_REASON_SEARCH_UNKNOWN;
	if (a->entry_vtep_be == lb_own_vtep(env))
		return LB_LEAVE;
	return lb_hop_to_node(env, a, a->entry_vtep_be, LB_STEP_UNKNOWN, LB_REASON_SEARCH_WALK);
}

/* The short cuts, up to the last hint. LB_GO_ON: they have not found the connection. */
lb_inline int lb_search_hints(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_arrival *a)
{
	int outcome;

	if (a->search.step == LB_STEP_KEEP) /* a redirect from here could come back as KEEP */
		return lb_ask_task(env, hook, a) ? LB_HAS_MOVED : LB_GO_ON;
	outcome = lb_search_addressed(env, hook, a);
	if (outcome != LB_GO_ON)
		return outcome;
	if (a->search.asked == LB_ASKED_ALL) /* found a moment ago, and gone */
		return a->proto == LB_PROTO_TCP ? lb_refuse_arrival(a, LB_REASON_DROP_SEARCH) : LB_GO_ON;
	if (lb_hint_here(env, hook, a))
		return LB_HAS_MOVED;
	outcome = lb_hint_placed(env, hook, a);
	return outcome == LB_GO_ON ? lb_hint_elsewhere(env, a) : outcome;
}

/* No hint is left. LB_GO_ON: this node has begun a walk, and there is no other node to ask. */
lb_inline int lb_search_after_hints(struct lb_env *env, struct lb_arrival *a)
{
	const uint32_t origin_be = a->search.origin_be;

	if (a->proto == LB_PROTO_UDP)
		return a->search.step == LB_STEP_FIRST && lb_task_takes_flows(env, a->task) ? LB_OPEN : lb_hand_on(env, a);
	/* A node of release 6699dbd has begun this search, and may end it its own way. */
	if (!origin_be && a->search.step != LB_STEP_WALK) {
		const int outcome = lb_hand_on(env, a);

		if (outcome != LB_OPEN)
			return outcome;
	}
	a->backend = origin_be == lb_own_vtep(env) ? 0 : lb_roster_find(env, origin_be);
	return a->backend ? lb_hop(env, a, LB_STEP_WALK, LB_REASON_SEARCH_WALK) : lb_walk_begin(env, a);
}

/* The packet has come back from the node that has its connection. */
lb_inline int lb_search_returned(struct lb_env *env, struct lb_arrival *a)
{
	const uint32_t finder_be = a->search.origin_be;

	lb_redirect_note(env, a, finder_be, a->search.word);
	a->search.origin_be = lb_own_vtep(env);
	a->search.asked = LB_ASKED_ALL;
	return lb_hop_to_node(env, a, finder_be, LB_STEP_REDIRECT, LB_REASON_SEARCH_REDIRECT);
}

/* This node's part in a search, from whichever step on. */
lb_inline int lb_search(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_arrival *a)
{
	const uint32_t step = a->search.step;
	int outcome = LB_GO_ON;

	if (step == LB_STEP_FOUND)
		return lb_search_returned(env, a);
	if (step <= LB_STEP_REDIRECT)
		outcome = lb_search_hints(env, hook, a);
	if (outcome == LB_GO_ON && step <= LB_STEP_WALK)
		outcome = lb_search_after_hints(env, a);
	if (outcome == LB_GO_ON && lb_is_walking(a))
		outcome = lb_walk(env, hook, a);
	if (outcome != LB_GO_ON)
		return outcome;
	return lb_is_walking(a) || step == LB_STEP_UNKNOWN ? lb_search_unknown(env, hook, a)
							   : lb_refuse_arrival(a, LB_REASON_DROP_MALFORMED);
}

/* Is this the first node of a connection that the service's options place? UDP goes by the hash, except for
 * affinity. */
lb_inline bool lb_is_to_be_placed(struct lb_env *env, const struct lb_arrival *a)
{
	const struct lb_settings *settings = lb_may_be_scheduled(a) ? lb_env_settings(env, a->port.ring) : (struct lb_settings *)0;

	if (!settings || !(settings->flags & LB_SETTINGS_PLACES))
		return false;
	return a->opening ? a->search.step == LB_STEP_FIRST : settings->affinity_s != 0;
}

/* lb_schedule, and what happens if it finds no task. */
lb_inline int lb_place(struct lb_env *env, struct lb_arrival *a)
{
	const uint32_t named = a->task;
	int outcome;

	if (!lb_is_scheduling(a)) {
		a->search = (struct lb_search){.origin_be = lb_own_vtep(env)};
		lb_redirect_forget(env, a); /* of an earlier connection from this port */
	}
	outcome = lb_schedule(env, a);
	if (outcome != LB_GO_ON)
		return outcome;
	a->task = named;
	a->search = (struct lb_search){.origin_be = lb_own_vtep(env)};
	if (lb_task_takes_flows(env, named))
		return LB_OPEN;
	if (a->opening)
		return lb_open_elsewhere(env, a);
	/* A datagram that is handed on would be placed again. */
	return lb_newest_owner(env, a) == LB_ADMIT ? LB_OPEN : lb_refuse_arrival(a, LB_REASON_DROP_NO_BACKEND);
}

/* The slow path, between lb_uplink_begin and lb_uplink_end: decides on this CPU's arrival. */
lb_cold int lb_arrive(struct lb_env *env, LB_ENV_HOOK *hook)
{
	struct lb_arrival *a = env ? lb_env_arrival(env) : (struct lb_arrival *)0;
	bool placed;
	int outcome;

	if (!a)
		return 0;
	placed = lb_is_to_be_placed(env, a);
	lb_alias_choose(env, a, 0);
	a->absent = a->absent && !lb_flow_may_be_elsewhere(env, a->key);
	if (a->search.step == LB_STEP_TOO_BIG)
		outcome = LB_TOO_BIG;
	else if (lb_is_scheduling(a) || (placed && a->opening))
		outcome = LB_PLACE;
	else if (!a->opening)
		outcome = lb_search(env, hook, a);
	else if (!lb_task_takes_flows(env, a->task))
		outcome = lb_open_elsewhere(env, a);
	else
		outcome = lb_open_here(env, hook, a);
	if (outcome == LB_PLACE || (placed && outcome == LB_OPEN)) {
		a->absent = false; /* it held for the addressed task */
		outcome = lb_place(env, a);
		if (outcome == LB_OPEN && a->opening) {
			lb_alias_choose(env, a, 0);
			outcome = lb_open_here(env, hook, a);
		}
	}
	if (outcome == LB_OPEN || outcome == LB_OPEN_SEARCHED)
		outcome = lb_admit_new(env, hook, a, outcome == LB_OPEN ? 0 : LB_FLOW_SEARCHED);
	if (outcome == LB_HAS_MOVED)
		outcome = lb_hop_found(env, a);
	if (outcome == LB_HAS)
		outcome = lb_admit_found(env, a);
	if (outcome == LB_ADMIT)
		lb_admit_family(env, hook, a);
	a->outcome = (uint8_t)outcome;
	return 0;
}
#endif
