/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_MESH_LB_LOCALS_H
#define FL_LBTABLES_MESH_LB_LOCALS_H
/*
 * A service's tasks on this node, as candidates for a connection. The writer links their backend entries in a
 * circle (lb_backend.turn). Of more than LB_LOCALS_MAX, a packet meets those that follow its candidate.
 *
 * Round robin is start-time fair queueing (Goyal et al., 1996): each turn moves a task's pass on by its
 * stride, and the lowest pass is next. A task that has sat out joins at the clock, so it gets no burst.
 */
#include "lbtables/frontend/lb_affinity.h"
#include "lbtables/mesh/lb_hop.h"

enum {
	LB_DRAWS_MAX = 8, /* tries to draw a task of another node */
	LB_LOAD_MAX = 0x3fffffff,
	LB_LOAD_UNDRAWN = LB_LOAD_MAX + 1, /* added where only drawn tasks compete */
	LB_STRIDES_AHEAD_MAX = 64,         /* a pass seems further ahead only if it lags, modulo 2^32 */
};

lb_inline bool lb_task_takes_flows(struct lb_env *env, uint32_t id)
{
	return lb_task_runs(env, id) && !lb_task_drains(env, id);
}

/* NULL: that backend is no task of this node. */
lb_inline union lb_backend *lb_local_at(struct lb_env *env, uint32_t index)
{
	const union lb_backend *entry = lb_env_backend(env, index);

	return entry && lb_backend_kind(entry) == LB_BACKEND_LOCAL ? (union lb_backend *)entry : (union lb_backend *)0;
}

/* A backend by weight. Draw 0 is the slot's owner; the others depend on the flow alone. */
lb_cold uint32_t lb_draw(struct lb_env *env, const struct lb_arrival *a, uint32_t draw)
{
	const struct lb_config *config = env ? lb_env_config(env) : (const struct lb_config *)0;
	const struct lb_ring *ring = config && a ? lb_env_ring(env, a->port.ring) : (const struct lb_ring *)0;

	if (!ring || !a->port.ring)
		return LB_NO_BACKEND;
	return lb_ring_pick(env, ring, draw ? lb_flow_hash_words(config->key, a->hash, draw) : a->slot_hash);
}

/* The second candidate: the first drawn backend on another node that answers probes. 0: there is none. */
lb_cold uint32_t lb_second_candidate(struct lb_env *env, const struct lb_arrival *a)
{
	const struct lb_settings *settings = env && a ? lb_env_settings(env, a->port.ring) : (struct lb_settings *)0;

	for (uint32_t draw = 1; settings && draw <= LB_DRAWS_MAX; draw++) {
		const uint32_t index = lb_draw(env, a, draw);
		const union lb_backend *entry = lb_env_backend(env, index);

		if (entry && lb_is_elsewhere(lb_backend_kind(entry)) &&
		    !(lb_roster_flags(env, lb_backend_vtep(entry)) & LB_NODE_SILENT))
			return index;
		if (settings->measure == LB_MEASURE_TWO || (settings->flags & LB_SETTINGS_ALONE))
			break;
	}
	return 0;
}

/* Do only drawn tasks compete? */
lb_inline bool lb_measure_draws(uint32_t measure)
{
	return measure == LB_MEASURE_NONE || measure == LB_MEASURE_TWO;
}

/* Prepares a->choice for lb_local_next. Returns the number of local tasks. */
lb_cold uint32_t lb_locals_begin(struct lb_env *env, struct lb_arrival *a)
{
	const struct lb_settings *settings = env && a ? lb_env_settings(env, a->port.ring) : (struct lb_settings *)0;
	const struct lb_ring *ring = settings ? lb_env_ring(env, a->port.ring) : (const struct lb_ring *)0;
	struct lb_choice *c;
	bool is_ordered;

	if (!ring)
		return 0;
	c = &a->choice;
	c->region = ring->backends;
	c->next = ring->backends + settings->first_local;
	is_ordered = (settings->flags & LB_SETTINGS_ALONE) && settings->local_count <= LB_LOCALS_MAX;
	c->drawn[0] = !is_ordered || lb_measure_draws(settings->measure) ? lb_draw(env, a, 0) : 0;
	c->drawn[1] = !is_ordered || settings->measure == LB_MEASURE_TWO ? lb_draw(env, a, 1) : 0;
	/* Ties go to the first task: in the list's order where that gives an exact order, else to the slot's
	 * owner, whose packets need no redirect. */
	if (is_ordered)
		return settings->local_count;
	if (lb_local_at(env, c->drawn[0]))
		c->next = c->drawn[0];
	else if (lb_local_at(env, c->drawn[1]))
		c->next = c->drawn[1];
	return settings->local_count;
}

/* Makes the next local task a->task and a->backend. NULL: that one has just gone. */
lb_inline const union lb_backend *lb_local_next(struct lb_env *env, struct lb_arrival *a)
{
	const union lb_backend *entry = lb_env_backend(env, a->choice.next);

	if (!entry)
		return entry;
	a->backend = a->choice.next;
	a->choice.next = a->choice.region + lb_read_once32(&entry->turn.next);
	a->task = entry->local.task;
	return lb_backend_kind(entry) == LB_BACKEND_LOCAL ? entry : (const union lb_backend *)0;
}

lb_cold int lb_ask_next_local(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_arrival *a, uint32_t asked)
{
	return env && a && lb_local_next(env, a) && a->task != asked &&
	       (lb_ask_flows(env, hook, a) || lb_cookie_check(env, hook, a));
}

/* Asks the local tasks other than a->task by their flows and SYN cookies. Returns whether one has the connection. */
lb_inline bool lb_ask_locals(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_arrival *a)
{
	const uint32_t named = a->task, count = lb_locals_begin(env, a);

	for (uint32_t i = 0; i < count && i < LB_LOCALS_MAX; i++)
		if (lb_ask_next_local(env, hook, a, named))
			return true;
	a->task = named;
	return false;
}

/* How far a task's next turn lies after the clock. */
lb_inline uint32_t lb_turn_ahead(const struct lb_settings *settings, const union lb_backend *entry)
{
	const uint32_t ahead = lb_read_once32(&entry->turn.pass) - lb_read_once32(&settings->clock);

	return ahead / LB_STRIDES_AHEAD_MAX < entry->turn.stride ? ahead : 0;
}

lb_inline void lb_turn_take(struct lb_settings *settings, union lb_backend *entry)
{
	const uint32_t clock = lb_read_once32(&settings->clock), ahead = lb_turn_ahead(settings, entry);

	if (ahead) {
		settings->clock = clock + ahead;
		__sync_fetch_and_add(&entry->turn.pass, entry->turn.stride);
	} else {
		entry->turn.pass = clock + entry->turn.stride;
	}
}

/* The scheduler's figure for a->task, which has so many active connections. The lowest wins. */
lb_inline uint32_t lb_local_load(const struct lb_arrival *a, const struct lb_settings *settings, const union lb_backend *entry,
				 uint64_t active)
{
	const uint32_t measure = settings->measure;
	uint64_t load;

	if (measure == LB_MEASURE_TURN)
		return lb_turn_ahead(settings, entry);
	load = (active + (measure == LB_MEASURE_DELAY || (measure == LB_MEASURE_IDLE && active))) * entry->turn.stride;
	if (load > LB_LOAD_MAX)
		load = LB_LOAD_MAX;
	if (lb_measure_draws(measure) && a->backend != a->choice.drawn[0] &&
	    (measure == LB_MEASURE_NONE || a->backend != a->choice.drawn[1]))
		load += LB_LOAD_UNDRAWN;
	return (uint32_t)load;
}

/* Makes a->backend the choice if it takes connections, has room, and has the lowest load so far. */
lb_cold int lb_local_compete(struct lb_env *env, struct lb_arrival *a)
{
	const struct lb_settings *settings = env && a ? lb_env_settings(env, a->port.ring) : (struct lb_settings *)0;
	const union lb_backend *entry = settings ? lb_env_backend(env, a->backend) : (const union lb_backend *)0;
	uint32_t active;
	uint64_t rank;

	if (!entry || !entry->turn.stride || !lb_task_takes_flows(env, a->task))
		return 0;
	active = lb_load_of(env, a->task);
	if (settings->max_connections && active >= settings->max_connections && a->proto == LB_PROTO_TCP) {
		a->choice.full = true;
		return 0;
	}
	rank = (uint64_t)lb_local_load(a, settings, entry, active) << 32;
	if (settings->flags & LB_SETTINGS_ALONE) /* equal loads take turns */
		rank |= lb_turn_ahead(settings, entry);
	if (!a->choice.best || rank < a->choice.rank) {
		a->choice.best = a->backend;
		a->choice.rank = rank;
		a->choice.absent = a->absent;
	}
	return 0;
}

/* Sets a->absent for a->task. */
lb_inline bool lb_survey_is_absent(struct lb_env *env, struct lb_arrival *a)
{
	const struct lb_config *config = lb_env_config(env);
	const struct lb_flow_bucket *bucket;

	lb_alias_choose(env, a, 0);
	bucket = config ? lb_flow_bucket_of(env, config, a->key) : (const struct lb_flow_bucket *)0;
	a->absent = bucket && lb_flow_is_absent(env, config, bucket, a->key);
	return a->absent;
}

/* One task of lb_survey. */
lb_cold int lb_survey_next(struct lb_env *env, struct lb_arrival *a)
{
	int seen;

	if (!env || !a || !lb_local_next(env, a) || !lb_task_runs(env, a->task))
		return 0;
	seen = lb_survey_is_absent(env, a) ? LB_SEEK_NOTHING : lb_flow_find(env, a);
	if (seen == LB_SEEK_OPEN && !lb_flow_abandon(env, a))
		return 1;
	if (seen == LB_SEEK_CLOSED) /* it must not take the new connection's packets for late ones */
		lb_flow_replace(env, a->key, a->value, lb_flow_ended(a->value, lb_env_ticks(env)));
	return lb_local_compete(env, a);
}

/* Chooses the best local task for a new connection, in a->choice. True: a->task has the connection already. */
lb_inline bool lb_survey(struct lb_env *env, struct lb_arrival *a)
{
	const uint32_t count = lb_locals_begin(env, a);

	a->choice.best = 0;
	a->choice.rank = 0;
	a->choice.full = false;
	for (uint32_t i = 0; i < count && i < LB_LOCALS_MAX; i++)
		if (lb_survey_next(env, a))
			return true;
	a->absent = false;
	return false;
}

/* 1: the next local task is that one, and takes connections. -1: it is that one, and takes none. */
lb_cold int lb_next_local_is(struct lb_env *env, struct lb_arrival *a, uint32_t task)
{
	const union lb_backend *entry = env && a ? lb_local_next(env, a) : (const union lb_backend *)0;

	if (!entry || a->task != task)
		return 0;
	return entry->turn.stride && lb_task_takes_flows(env, task) ? 1 : -1;
}

/* Does that task take connections of this service? Then it is a->task. */
lb_cold int lb_local_serves(struct lb_env *env, struct lb_arrival *a, uint32_t task)
{
	const uint32_t count = lb_locals_begin(env, a);

	for (uint32_t i = 0; i < count && i < LB_BOUND_LOCALS_MAX; i++) {
		const int is = lb_next_local_is(env, a, task);

		if (is)
			return is > 0;
	}
	return 0;
}

/* The key of the packet's client in the affinity table; 0: the service has no affinity. */
lb_cold uint64_t lb_client_key(struct lb_env *env, const struct lb_arrival *a)
{
	const struct lb_settings *settings = env && a ? lb_env_settings(env, a->port.ring) : (struct lb_settings *)0;
	const struct lb_ring *ring = settings ? lb_env_ring(env, a->port.ring) : (const struct lb_ring *)0;

	return ring && settings->affinity_s ? lb_binding_key(env, a->port.ring, ring, settings, a->saddr_be) : 0;
}

/* Sets a->choice.client and a->choice.binding. */
lb_inline void lb_client_find(struct lb_env *env, struct lb_arrival *a, const struct lb_settings *settings)
{
	a->choice.client = lb_client_key(env, a);
	a->choice.binding = a->choice.client ? lb_binding_find(env, a->choice.client, settings->affinity_s) : 0;
}

/* The roster entry of the node that a cached binding names; 0: there is none, or that node is silent. */
lb_inline uint32_t lb_binding_node(struct lb_env *env, uint64_t binding)
{
	const uint32_t at = binding && !(binding & LB_BINDING_HELD) ? lb_roster_find(env, (uint32_t)binding) : 0;
	const union lb_backend *node = at ? lb_env_backend(env, at) : (const union lb_backend *)0;

	return node && !(lb_roster_node(node)->flags & LB_NODE_SILENT) ? at : 0;
}
#endif
