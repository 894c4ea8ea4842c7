/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_MESH_LB_SCHEDULE_H
#define FL_LBTABLES_MESH_LB_SCHEDULE_H
/*
 * Places a new connection of a service with LB_SETTINGS_PLACES. The entry node hashes as always. The slot
 * owner's node, the origin, then goes through these stages, each at most once, until a task takes the packet:
 *
 *   stage                  step          the other node takes the packet if
 *   a cached binding       FOLLOW        it holds the client's binding
 *   an unknown client      TOUR_CLIENT   the same; the packet goes round the roster
 *   the second candidate   OFFER         its best task has less load than the origin's (word)
 *   the origin's best task
 *   all are full           TOUR_ROOM     it has a task with room; the packet goes round the roster
 *
 * A node that does not take it sends it back as DECLINED. With affinity it answers WILLING instead of taking it,
 * and the origin sends BIND, so that the origin decides between a client's concurrent connections.
 *
 * A node whose task has the flow already takes the packet at any step, and the steps depend on the flow alone, so a
 * repeated SYN finds its task. A SYN leaves no redirect, or a flood would empty that cache: the search
 * (lb_search.h) finds the task for the next packet by lb_hint_placed. In lb_search.asked the packet carries
 * LB_STAGE_*.
 */
#include "lbtables/mesh/lb_locals.h"
#include "lbtables/mesh/lb_walk.h"

enum {
	LB_STAGE_CLIENT = 1 << 0, /* these stages have begun */
	LB_STAGE_OFFER = 1 << 1,
	LB_STAGE_ROOM = 1 << 2,
	LB_STAGE_NO_TASK = 1 << 3, /* of an offer: the origin has no task with room */
	LB_STAGE_FULL = 1 << 4,    /* some task was at its limit */
};

/* Later fragments follow their first one, so that cannot go back and forth. */
lb_inline bool lb_may_be_scheduled(const struct lb_arrival *a)
{
	return (a->opening || a->proto == LB_PROTO_UDP) && !a->fragment_first && !a->icmp;
}

/* Has the packet come by a step of this file? */
lb_inline bool lb_is_scheduling(const struct lb_arrival *a)
{
	const uint32_t step = a->search.step & ~(uint32_t)LB_STEP_ASIDE;

	return step >= LB_STEP_OFFER && step <= LB_STEP_FULL && lb_may_be_scheduled(a);
}

/* The best local task gets the connection. */
lb_cold int lb_schedule_take(struct lb_env *env, struct lb_arrival *a)
{
	struct lb_settings *settings = env && a ? lb_env_settings(env, a->port.ring) : (struct lb_settings *)0;
	union lb_backend *entry = settings ? lb_local_at(env, a->choice.best) : (union lb_backend *)0;

	if (!entry)
		return a ? lb_refuse_arrival(a, LB_REASON_DROP_UNKNOWN_TASK) : LB_REFUSE;
	a->task = entry->local.task;
	a->absent = a->choice.absent;
	/* Turns of other schedulers would part the nodes' clocks before a change to round robin. */
	if (settings->measure == LB_MEASURE_TURN || (settings->measure && (settings->flags & LB_SETTINGS_ALONE)))
		lb_turn_take(settings, entry);
	if (a->choice.client)
		lb_binding_store(env, a->choice.client, LB_BINDING_HELD | a->task);
	return LB_OPEN;
}

/* Does this node hold the client's binding? Then its task is a->task. A binding ends when its task drains. */
lb_inline bool lb_schedule_holds(struct lb_env *env, struct lb_arrival *a)
{
	if (!(a->choice.binding & LB_BINDING_HELD))
		return false;
	if (!lb_local_serves(env, a, (uint32_t)a->choice.binding))
		a->choice.binding = 0;
	lb_binding_store(env, a->choice.client, a->choice.binding);
	return a->choice.binding != 0;
}

/* The best local task's load, comparable between nodes modulo 2^32. */
lb_inline uint32_t lb_schedule_load(const struct lb_arrival *a, const struct lb_settings *settings)
{
	return (uint32_t)(a->choice.rank >> 32) + (settings->measure == LB_MEASURE_TURN ? settings->clock : 0);
}

/* Sends the packet on round the roster, at the cost of a walk's budget. LB_GO_ON: there is no other node, or no
 * budget. */
lb_cold int lb_schedule_tour(struct lb_env *env, struct lb_arrival *a, uint32_t step)
{
	const struct lb_settings *settings = env && a ? lb_env_settings(env, a->port.ring) : (struct lb_settings *)0;
	int outcome;

	if (!settings || !lb_budget_charge(env, a->saddr_be, 0))
		return LB_GO_ON;
	lb_budget_charge(env, a->saddr_be, 1U + (settings->local_count < LB_LOCALS_MAX ? settings->local_count : LB_LOCALS_MAX));
	a->search.step = (uint8_t)step;
	outcome = lb_walk_on(env, a);
	if (outcome == LB_FORWARD)
		a->reason = LB_REASON_SEARCH_SCHEDULER;
	return outcome;
}

/* WILLING or DECLINED, to the origin. */
lb_inline int lb_schedule_answer(struct lb_env *env, struct lb_arrival *a, uint32_t step)
{
	const uint32_t origin_be = a->search.origin_be;

	a->search.origin_be = lb_own_vtep(env);
	a->search.word = a->search.step;
	return lb_hop_to_node(env, a, origin_be, step, LB_REASON_SEARCH_SCHEDULER);
}

/* Is this node's best task better than the origin's? */
lb_inline bool lb_schedule_beats(struct lb_arrival *a, struct lb_settings *settings)
{
	const uint32_t lag_max = 1U << (settings->lag_bits & 31);

	if (a->search.asked & LB_STAGE_NO_TASK)
		return true;
	/* A node that has just got its first task must not take all connections until it has as many. */
	if (settings->measure == LB_MEASURE_TURN && (int32_t)(a->search.word - lag_max - settings->clock) > 0) {
		settings->clock = a->search.word - lag_max;
		return true;
	}
	return (int32_t)(lb_schedule_load(a, settings) - a->search.word) < 0;
}

/* At another node than the origin. */
lb_inline int lb_schedule_visit(struct lb_env *env, struct lb_arrival *a, struct lb_settings *settings)
{
	const uint32_t step = a->search.step, tour = step & ~(uint32_t)LB_STEP_ASIDE;
	const bool addressed = step == LB_STEP_FOLLOW || step == LB_STEP_BIND;
	bool willing = step == LB_STEP_BIND || step == LB_STEP_TOUR_ROOM;
	int outcome = LB_GO_ON;

	if (lb_schedule_holds(env, a))
		return addressed ? LB_OPEN : lb_schedule_answer(env, a, LB_STEP_WILLING);
	if (step == LB_STEP_OFFER)
		willing = a->choice.best && lb_schedule_beats(a, settings);
	if (willing && a->choice.best)
		return a->choice.client && !addressed ? lb_schedule_answer(env, a, LB_STEP_WILLING) : lb_schedule_take(env, a);
	if (tour == LB_STEP_TOUR_CLIENT || tour == LB_STEP_TOUR_ROOM)
		outcome = lb_schedule_tour(env, a, tour);
	return outcome == LB_GO_ON ? lb_schedule_answer(env, a, LB_STEP_DECLINED) : outcome;
}

/* Corrects the origin's cached binding by another node's answer. The first willing node wins. */
lb_inline void lb_schedule_learn(struct lb_env *env, struct lb_arrival *a)
{
	const uint64_t cached = a->choice.binding, sender = a->search.origin_be;

	if (a->search.step == LB_STEP_WILLING && !lb_binding_node(env, cached))
		a->choice.binding = LB_BINDING_NEW | sender;
	else if (a->search.step == LB_STEP_DECLINED && (uint32_t)cached == sender &&
		 (a->search.word == LB_STEP_BIND || (a->search.word == LB_STEP_FOLLOW && cached == sender)))
		a->choice.binding = 0;
	else
		return;
	lb_binding_store(env, a->choice.client, a->choice.binding);
}

/* The origin's stages for affinity. LB_GO_ON: the client is bound nowhere. */
lb_cold int lb_schedule_client(struct lb_env *env, struct lb_arrival *a, uint32_t alone)
{
	if (!env || !a)
		return LB_REFUSE;
	if (lb_schedule_holds(env, a))
		return LB_OPEN;
	lb_schedule_learn(env, a);
	a->search.origin_be = lb_own_vtep(env);
	a->backend = lb_binding_node(env, a->choice.binding);
	if (a->backend) {
		/* For a second or two this packet may overtake the one that makes the binding. */
		if (lb_binding_find(env, a->choice.client, 1) & LB_BINDING_NEW)
			return lb_hop(env, a, LB_STEP_BIND, LB_REASON_SEARCH_SCHEDULER);
		lb_binding_store(env, a->choice.client, (uint32_t)a->choice.binding);
		return lb_hop(env, a, LB_STEP_FOLLOW, LB_REASON_SEARCH_SCHEDULER);
	}
	if (alone || (a->search.asked & LB_STAGE_CLIENT))
		return LB_GO_ON;
	a->search.asked |= LB_STAGE_CLIENT;
	return LB_TOUR;
}

/* The entry node answers as IPVS does, by ICMP. */
lb_inline int lb_schedule_refuse(struct lb_env *env, struct lb_arrival *a)
{
	if (a->entry_vtep_be == lb_own_vtep(env))
		return LB_FULL;
	return lb_hop_to_node(env, a, a->entry_vtep_be, LB_STEP_FULL, LB_REASON_SEARCH_SCHEDULER);
}

lb_inline int lb_schedule_origin(struct lb_env *env, struct lb_arrival *a, const struct lb_settings *settings)
{
	const bool alone = settings->flags & LB_SETTINGS_ALONE;
	int outcome = a->choice.client ? lb_schedule_client(env, a, alone) : LB_GO_ON;

	if (outcome == LB_TOUR)
		outcome = lb_schedule_tour(env, a, LB_STEP_TOUR_CLIENT);
	if (outcome != LB_GO_ON)
		return outcome;
	a->search.origin_be = lb_own_vtep(env);
	if (settings->measure && !(a->search.asked & LB_STAGE_OFFER)) {
		a->search.asked |= a->choice.best ? LB_STAGE_OFFER : LB_STAGE_OFFER | LB_STAGE_NO_TASK;
		a->search.word = lb_schedule_load(a, settings);
		a->backend = lb_second_candidate(env, a);
		if (a->backend)
			return lb_hop(env, a, LB_STEP_OFFER, LB_REASON_SEARCH_SCHEDULER);
	}
	if (a->choice.best)
		return lb_schedule_take(env, a);
	if (!alone && !(a->search.asked & LB_STAGE_ROOM)) {
		a->search.asked |= LB_STAGE_ROOM;
		outcome = lb_schedule_tour(env, a, LB_STEP_TOUR_ROOM);
	}
	return outcome == LB_GO_ON && (a->search.asked & LB_STAGE_FULL) ? lb_schedule_refuse(env, a) : outcome;
}

/* This node's part, from LB_STEP_FIRST or a step of this file. LB_GO_ON: no task takes connections, or this node
 * does not schedule the service. */
lb_cold int lb_schedule(struct lb_env *env, struct lb_arrival *a)
{
	struct lb_settings *settings = env && a ? lb_env_settings(env, a->port.ring) : (struct lb_settings *)0;
	uint32_t step;

	if (!settings)
		return LB_GO_ON;
	step = a->search.step;
	if (step == LB_STEP_FULL)
		return LB_FULL;
	if (lb_survey(env, a)) {
		a->found = LB_FOUND_FLOW;
		return LB_HAS;
	}
	if (a->choice.full)
		a->search.asked |= LB_STAGE_FULL;
	lb_client_find(env, a, settings);
	if (step != LB_STEP_WILLING && step != LB_STEP_DECLINED && a->search.origin_be != lb_own_vtep(env))
		return lb_schedule_visit(env, a, settings);
	return settings->flags & LB_SETTINGS_PLACES ? lb_schedule_origin(env, a, settings) : LB_GO_ON;
}

/* To the slot's owner by the hash and the ring that the service had before. LB_GO_ON: that one has been asked. */
lb_inline int lb_hint_former(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_arrival *a, const struct lb_settings *settings)
{
	const struct lb_config *config = lb_env_config(env);
	const struct lb_ring *ring = lb_env_ring(env, a->port.ring);
	const union lb_backend *owner;
	uint32_t bit, named = a->task;

	if (!config || !ring)
		return LB_GO_ON;
	bit = 1U << ((ring->generation + 2) % 8); /* of no live generation */
	if (!lb_older_owner(env, a, settings->former_depth,
			    lb_ring_source_hash(env, config, a->port.ring, settings->former_prefix, a->saddr_be, a->hash)))
		return LB_GO_ON;
	owner = lb_env_backend(env, a->backend);
	if (!owner || (a->search.asked & bit))
		return LB_GO_ON;
	a->search.asked |= (uint8_t)bit;
	if (lb_backend_kind(owner) != LB_BACKEND_LOCAL)
		return lb_may_hint(env, owner) ? lb_hop(env, a, LB_STEP_HINT, LB_REASON_TUNNEL_SECOND_CHANCE) : LB_GO_ON;
	a->task = owner->local.task;
	if (a->task != named && lb_ask_flows(env, hook, a))
		return LB_HAS_MOVED;
	a->task = named;
	return LB_GO_ON;
}

/* From the origin to the node that the client is bound to, or else to the second candidate. */
lb_cold int lb_hint_candidate(struct lb_env *env, struct lb_arrival *a)
{
	const struct lb_settings *settings = env && a ? lb_env_settings(env, a->port.ring) : (struct lb_settings *)0;
	const struct lb_ring *ring = settings ? lb_env_ring(env, a->port.ring) : (const struct lb_ring *)0;
	uint32_t step = LB_STEP_REDIRECT; /* a roster entry names no task */

	if (!ring)
		return LB_GO_ON;
	lb_client_find(env, a, settings);
	a->backend = lb_binding_node(env, a->choice.binding);
	if (!a->backend && (settings->flags & LB_SETTINGS_HINT_SECOND) && a->proto == LB_PROTO_TCP) {
		a->backend = lb_second_candidate(env, a);
		step = LB_STEP_HINT;
	}
	if (!a->backend)
		return LB_GO_ON;
	a->search.word = 0;
	a->search.asked |= (uint8_t)(1U << ((ring->generation + 3) % 8)); /* a finder answers only a search that has asked */
	return lb_hop(env, a, step, LB_REASON_TUNNEL_SECOND_CHANCE);
}

/* A search looks where the service's options, or its former ones, place connections. LB_GO_ON: no such hint is
 * left. */
lb_inline int lb_hint_placed(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_arrival *a)
{
	const struct lb_settings *settings = lb_env_settings(env, a->port.ring);
	int outcome = LB_GO_ON;

	if (!settings || !(settings->flags & LB_SETTINGS_HINTS))
		return LB_GO_ON;
	if (settings->flags & LB_SETTINGS_HINT_LOCAL) {
		if (lb_ask_locals(env, hook, a))
			return LB_HAS_MOVED;
		if (a->search.step == LB_STEP_FIRST)
			outcome = lb_hint_candidate(env, a);
	}
	if (outcome == LB_GO_ON && (settings->flags & LB_SETTINGS_HINT_FORMER))
		outcome = lb_hint_former(env, hook, a, settings);
	return outcome;
}
#endif
