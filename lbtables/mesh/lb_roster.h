/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_MESH_LB_ROSTER_H
#define FL_LBTABLES_MESH_LB_ROSTER_H
/* Lookups in the roster (struct lb_roster). Its entries are immutable but for next hop, MTU and heard. */
#include "lbtables/mesh/lb_backend.h"
#include "lbtables/lb_env.h"

lb_inline struct lb_roster lb_roster_read(struct lb_env *env)
{
	const union lb_backend *none = lb_env_backend(env, 0);
	const union {
		uint64_t word;
		struct lb_roster roster;
	} u = {.word = none ? lb_read_once(&none->word[0]) : 0};

	return u.roster;
}

/* The index of a node's entry among the backends. */
lb_inline uint32_t lb_roster_at(struct lb_roster roster, uint32_t position)
{
	return roster.first + 1 + position;
}

lb_inline struct lb_roster_node *lb_roster_node(const union lb_backend *entry)
{
	return (struct lb_roster_node *)(void *)(union lb_backend *)entry;
}

/* The index of the entry of the node with this VTEP; 0: it is not listed. */
lb_inline uint32_t lb_roster_search(struct lb_env *env, uint32_t vtep_be)
{
	const union lb_backend *entry;
	struct lb_roster roster;
	uint32_t at, count;

	roster = lb_roster_read(env);
	at = lb_roster_at(roster, 0);
	count = roster.count;
	for (int i = 0; i < LB_ROSTER_STEPS && count > 1; i++) {
		const uint32_t half = count / 2;
		uint64_t not_above;

		entry = lb_env_backend(env, at + half);
		if (!entry)
			return 0;
		/* Without a branch: the verifier would follow each value of at. */
		not_above = ((uint64_t)LB_BE32(lb_backend_vtep(entry)) - LB_BE32(vtep_be) - 1) >> 32;
		__asm__ __volatile__("" : "+r"(not_above));
		at += half & (uint32_t)not_above;
		count -= half;
	}
	entry = lb_env_backend(env, at);
	return count && entry && lb_backend_vtep(entry) == vtep_be ? at : 0;
}

lb_cold uint32_t lb_roster_find(struct lb_env *env, uint32_t vtep_be)
{
	return env ? lb_roster_search(env, vtep_be) : 0;
}

/* LB_NODE_* of the node with this VTEP; none if it is not listed. */
lb_inline uint32_t lb_roster_flags(struct lb_env *env, uint32_t vtep_be)
{
	const uint32_t at = lb_roster_find(env, vtep_be);
	const union lb_backend *entry = at ? lb_env_backend(env, at) : (const union lb_backend *)0;

	return entry ? lb_roster_node(entry)->flags : 0;
}
#endif
