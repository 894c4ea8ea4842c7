/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_MESH_LB_WALK_H
#define FL_LBTABLES_MESH_LB_WALK_H
/*
 * The walk: a TCP packet goes from its origin round the roster and back, and each node asks all of its
 * tasks. It depends on no ring and on no list of backends.
 *
 * A walk that returns proves that no task has the connection if
 *
 *   - it has counted as many witnesses as the origin lists: the other nodes that are not marked down;
 *   - each of them had the origin's digest, so they agree on which nodes those are, and on which down
 *     nodes still answer probes.
 *
 * Silent nodes are skipped, so that the walk finds connections behind them; the count then falls short
 * unless they are marked down. A node that is marked down but answers probes is asked as well, aside from
 * the proof, because its roster may be of any age. Each hop leads closer to the origin, whatever the
 * rosters say, so a walk ends. Half of all walks go down, in case a dead node is not known to be silent.
 */
#include "lbtables/mesh/lb_budget.h"
#include "lbtables/mesh/lb_hop.h"

/* Two nested loops cover LB_TASKS_MAX, and the verifier looks at few iterations of each. */
enum { LB_ASK_BATCH = 128, LB_ASK_BATCHES = LB_TASKS_MAX / LB_ASK_BATCH };

/* Makes the next task a->task, or 0 after the last one, and counts the lookups that it costs. */
lb_cold int lb_next_task(struct lb_env *env, struct lb_arrival *a)
{
	const struct lb_task *task;

	if (!env || !a)
		return 0;
	task = lb_env_task(env, a->task);
	a->task = task ? lb_read_once16(&task->next) : 0;
	a->lookups += 1 + (uint32_t)__builtin_popcountll(lb_marks(env, a->task));
	return (int)a->task;
}

/* Asks the tasks after a->task. 0: more are left. */
lb_cold int lb_ask_batch(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_arrival *a)
{
	for (int i = 0; i < LB_ASK_BATCH; i++)
		if (!lb_next_task(env, a) || lb_ask_task(env, hook, a))
			return 1;
	return 0;
}

/* Asks all tasks of this node, of whichever service: a task takes connections before its node has heard
 * that a service lists it. LB_GO_ON: none has the connection. */
lb_inline int lb_ask_all(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_arrival *a)
{
	const uint32_t named = a->task;

	if (!lb_budget_charge(env, a->saddr_be, 0))
		return lb_refuse_arrival(a, LB_REASON_DROP_SEARCH_BUDGET);
	a->task = 0;
	a->lookups = 0;
	a->found = LB_FOUND_NOT;
	for (int i = 0; i < LB_ASK_BATCHES; i++)
		if (lb_ask_batch(env, hook, a))
			break;
	lb_budget_charge(env, a->saddr_be, a->lookups);
	if (a->found)
		return LB_HAS_MOVED;
	a->task = named;
	return LB_GO_ON;
}

/* How far a walk has to go from one VTEP to another. To the same one: the whole circle. */
lb_inline uint32_t lb_walk_distance(uint32_t from_be, uint32_t to_be, bool down)
{
	const uint32_t up = LB_BE32(to_be) - LB_BE32(from_be);

	return (down ? 0 - up : up) - 1;
}

/* To the next node, or to the origin if that comes first. LB_GO_ON: this node is the origin, and no other
 * node is there to ask. */
lb_cold int lb_walk_on(struct lb_env *env, struct lb_arrival *a)
{
	const union lb_backend *own, *next;
	struct lb_roster roster;
	uint32_t own_be, step;
	bool down;

	if (!env || !a)
		return LB_REFUSE;
	roster = lb_roster_read(env);
	own = lb_env_backend(env, lb_roster_at(roster, roster.own));
	if (!roster.first || !own)
		return lb_refuse_arrival(a, LB_REASON_DROP_SEARCH);
	step = a->search.step & ~(uint32_t)LB_STEP_ASIDE;
	down = step == LB_STEP_WALK_DOWN;
	a->backend = lb_roster_at(roster, down ? lb_roster_node(own)->next[1] : lb_roster_node(own)->next[0]);
	next = lb_env_backend(env, a->backend);
	if (!next)
		return lb_refuse_arrival(a, LB_REASON_DROP_INTERNAL);
	own_be = lb_own_vtep(env);
	if (lb_walk_distance(own_be, lb_backend_vtep(next), down) < lb_walk_distance(own_be, a->search.origin_be, down)) {
		if (lb_roster_node(next)->flags & LB_NODE_DOWN)
			step |= LB_STEP_ASIDE;
	} else if (a->search.origin_be == own_be) {
		return LB_GO_ON;
	} else {
		a->backend = lb_roster_find(env, a->search.origin_be);
	}
	return lb_hop(env, a, step, LB_REASON_SEARCH_WALK);
}

/* NULL: there is no roster. */
lb_inline const struct lb_roster_head *lb_roster_head(struct lb_env *env)
{
	const uint32_t first = lb_roster_read(env).first;

	return first ? (const struct lb_roster_head *)(const void *)lb_env_backend(env, first) : (const struct lb_roster_head *)0;
}

/* This node becomes the origin of a walk. */
lb_inline int lb_walk_begin(struct lb_env *env, struct lb_arrival *a)
{
	const struct lb_roster_head *head = lb_roster_head(env);

	a->search.origin_be = lb_own_vtep(env);
	a->search.step = a->coin >> 31 ? LB_STEP_WALK_DOWN : LB_STEP_WALK_UP;
	a->search.word = head ? head->digest : 0;
	a->search.asked = 0;
	return lb_walk_on(env, a);
}

/* This node's part in a walk. LB_GO_ON: the walk has returned with its proof. */
lb_inline int lb_walk(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_arrival *a)
{
	const int outcome = lb_ask_all(env, hook, a);
	const struct lb_roster_head *head = lb_roster_head(env);
	const bool witness = !(a->search.step & LB_STEP_ASIDE);

	if (outcome != LB_GO_ON)
		return outcome;
	if (!head)
		return lb_refuse_arrival(a, LB_REASON_DROP_SEARCH);
	if (a->search.origin_be == lb_own_vtep(env))
		return a->search.word == head->digest && a->search.asked == (uint8_t)head->witnesses
			   ? LB_GO_ON
			   : lb_refuse_arrival(a, LB_REASON_DROP_SEARCH);
	if (witness && a->search.word != head->digest)
		a->search.word = 0;
	a->search.asked = (uint8_t)(a->search.asked + witness);
	return lb_walk_on(env, a);
}
#endif
