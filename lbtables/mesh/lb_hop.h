/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_MESH_LB_HOP_H
#define FL_LBTABLES_MESH_LB_HOP_H
/* One hop of a search: to another node, back to the origin, or into a task. */
#include "lbtables/mesh/lb_admit.h"
#include "lbtables/mesh/lb_redirect.h"
#include "lbtables/mesh/lb_roster.h"

lb_inline uint32_t lb_own_vtep(struct lb_env *env)
{
	const struct lb_config *config = lb_env_config(env);

	return config ? config->vtep_be : 0;
}

/* To a->backend. If the packet does not fit, the entry node tells the client what does. */
lb_inline int lb_hop_on(struct lb_env *env, struct lb_arrival *a, uint32_t step, uint32_t reason)
{
	const union lb_backend *next;
	const struct lb_config *config;
	uint32_t mtu;

	config = lb_env_config(env);
	next = a->backend ? lb_env_backend(env, a->backend) : (const union lb_backend *)0;
	if (!config || !next || !lb_is_elsewhere(lb_backend_kind(next)))
		return lb_refuse_arrival(a, LB_REASON_DROP_SEARCH);
	a->search.step = (uint8_t)step;
	a->reason = (uint8_t)reason;
	mtu = lb_backend_mtu(next) < config->inner_mtu ? lb_backend_mtu(next) : config->inner_mtu;
	if (a->length <= mtu)
		return LB_FORWARD;
	a->search.step = LB_STEP_TOO_BIG;
	a->search.word = mtu;
	if (a->entry_vtep_be == config->vtep_be)
		return LB_TOO_BIG;
	a->backend = lb_roster_find(env, a->entry_vtep_be);
	return a->backend ? LB_FORWARD : lb_refuse_arrival(a, LB_REASON_DROP_TOO_BIG);
}

lb_cold int lb_hop(struct lb_env *env, struct lb_arrival *a, uint32_t step, uint32_t reason)
{
	return env && a ? lb_hop_on(env, a, step, reason) : LB_REFUSE;
}

lb_inline int lb_hop_to_node(struct lb_env *env, struct lb_arrival *a, uint32_t vtep_be, uint32_t step, uint32_t reason)
{
	a->backend = lb_roster_find(env, vtep_be);
	return lb_hop(env, a, step, reason);
}

lb_inline bool lb_may_hint(struct lb_env *env, const union lb_backend *owner)
{
	return lb_is_elsewhere(lb_backend_kind(owner)) &&
	       (lb_roster_flags(env, lb_backend_vtep(owner)) & LB_NODE_LOST) != LB_NODE_LOST;
}

/*
 * a->task has the connection. XDP cannot send a second packet, so the packet itself goes back to tell the
 * origin, which notes a redirect and sends it here again. A fragment is delivered at once, because the
 * other fragments follow it, and so is a cookie's ACK, because later segments need its socket. LB_HAS: deliver it now.
 */
lb_cold int lb_hop_found(struct lb_env *env, struct lb_arrival *a)
{
	const union lb_backend *origin;
	uint32_t own_be, origin_be;

	if (!env || !a)
		return LB_REFUSE;
	own_be = lb_own_vtep(env);
	origin_be = a->search.origin_be;
	if (a->found == LB_FOUND_ASK_TC || a->found == LB_FOUND_COOKIE || a->fragment_first)
		return LB_HAS;
	if (origin_be == own_be)
		lb_redirect_note(env, a, own_be, a->task);
	a->backend = origin_be == own_be ? 0 : lb_roster_find(env, origin_be);
	origin = lb_env_backend(env, a->backend);
	/* An origin that ignores this node's probes may not know it yet, and would drop the packet. */
	if (!a->backend || !origin || (lb_roster_node(origin)->flags & LB_NODE_SILENT))
		return LB_HAS;
	a->search.origin_be = own_be;
	a->search.word = a->task;
	return lb_hop(env, a, LB_STEP_FOUND, LB_REASON_SEARCH_FOUND);
}

/* The owner of a hash in the ring at that depth of the history. Sets a->backend and returns the generation's
 * bit in lb_search.asked; 0: there is no such ring. */
lb_cold uint32_t lb_older_owner(struct lb_env *env, struct lb_arrival *a, uint32_t depth, uint64_t hash)
{
	const struct lb_ring *ring = (const struct lb_ring *)0;
	uint32_t id;

	if (!env || !a)
		return 0;
	id = a->port.ring;
	for (uint32_t i = 0; i <= depth && i < LB_GENERATIONS_MAX; i++) {
		ring = id ? lb_env_ring(env, id) : (const struct lb_ring *)0;
		if (!ring)
			return 0;
		id = LB_PEEK(ring->prev);
		/* Else clang 21 counts down from the lesser bound, and Linux 6.1 does not see that this reaches 0. */
		__asm__ __volatile__("" : "+r"(i));
	}
	if (!ring)
		return 0;
	a->backend = lb_ring_pick(env, ring, hash);
	return 1U << (ring->generation % 8);
}

/* The slot's owner in the newest ring: LB_ADMIT for a task of this node, by now a->task; LB_FORWARD for
 * a->backend on another node; LB_REFUSE if there is none. */
lb_cold int lb_newest_owner(struct lb_env *env, struct lb_arrival *a)
{
	const union lb_backend *owner;
	const struct lb_ring *newest;
	uint32_t kind;

	if (!env || !a)
		return LB_REFUSE;
	newest = lb_env_ring(env, a->port.ring);
	a->backend = newest && a->port.ring ? lb_ring_pick(env, newest, a->slot_hash) : LB_NO_BACKEND;
	owner = lb_env_backend(env, a->backend);
	kind = owner ? lb_backend_kind(owner) : (uint32_t)LB_BACKEND_NONE;
	if (!owner || kind != LB_BACKEND_LOCAL)
		return lb_is_elsewhere(kind) ? LB_FORWARD : LB_REFUSE;
	a->task = owner->local.task;
	return LB_ADMIT;
}
#endif
