/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_BPF_DIRECTOR_STATE_H
#define FL_TESTS_UNIT_BPF_DIRECTOR_STATE_H
/* Copies the director's tables between a history and the kernel's maps, whose clocks differ. */
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "dataplane/kernel/load/maps.h"
#include "tests/unit/lbtables/director/families.h"
#include "tests/unit/lbtables/director/history.h"

enum { QUARTER_SHIFT = LB_TICK_SHIFT - 2, MARGIN_NS = 20000000 };
enum { GROUPS = 32, LEASE_BUCKETS = LB_LEASE_PAGE_BUCKETS, CELLS = 4096, SERVERS = 512 };
enum { SERVICES = (int)HISTORY_SERVICES > FAMILIES_SERVICES ? (int)HISTORY_SERVICES : FAMILIES_SERVICES, POOLS = SERVICES + 2 };

/* All that the director reads or writes, as far as a history reaches. */
struct state {
	struct lb_director director;
	struct lb_director_state state;
	struct lb_pool pools[POOLS];
	uint16_t cells[CELLS];
	struct lb_server servers[SERVERS];
	uint64_t loads[SERVERS << LB_LINE_SHIFT], tags[GROUPS];
	struct lb_conn conns[GROUPS * LB_CONN_WAYS];
	struct lb_lease_bucket leases[LEASE_BUCKETS];
	struct lb_pool6 pools6[POOLS];
	struct lb_server6 servers6[SERVERS];
	struct lb_conn6 conns6[GROUPS * LB_CONN_WAYS];
};

static struct xdp_maps maps;

static inline void transfer(struct state *s, const struct lb_director_tables *t, bool to_tables)
{
#define TRANSFER(field, table) (to_tables ? memcpy(table, &(field), sizeof(field)) : memcpy(&(field), table, sizeof(field)))
	TRANSFER(s->director, t->director);
	TRANSFER(s->state, t->state);
	TRANSFER(s->pools, t->pools);
	TRANSFER(s->cells, t->cells);
	TRANSFER(s->servers, t->servers);
	TRANSFER(s->loads, t->loads);
	TRANSFER(s->tags, t->tags);
	TRANSFER(s->conns, t->conns);
	TRANSFER(s->leases, t->leases);
	if (maps.tables.director.ipv6.pools) {
		TRANSFER(s->pools6, t->ipv6.pools);
		TRANSFER(s->servers6, t->ipv6.servers);
		TRANSFER(s->conns6, t->ipv6.conns);
	}
#undef TRANSFER
}

/* The history's time is not the kernel's. */
static inline void shift(const struct lb_director_tables *t, uint32_t ticks)
{
	for (struct lb_conn *c = t->conns; c < t->conns + GROUPS * LB_CONN_WAYS; c++)
		c->word += c->word ? (uint64_t)ticks << 32 : 0;
	for (uint32_t i = 0; i < LEASE_BUCKETS * LB_LEASE_WAYS; i++) {
		const uint64_t mask = (LB_LEASE_TICKS - 1) << LB_LEASE_TICK_SHIFT;
		uint64_t *word = &t->leases[i / LB_LEASE_WAYS].way[i % LB_LEASE_WAYS].word;

		if (*word)
			*word = (*word & ~mask) | ((*word + (ticks << LB_LEASE_TICK_SHIFT)) & mask);
	}
	for (uint16_t *scarcity = t->state->scarcity; scarcity < t->state->scarcity + SERVERS; scarcity++)
		if (*scarcity)
			*scarcity = (uint16_t)(*scarcity + ticks * LB_SCARCITY_LEVELS);
	for (struct lb_state_line *line = t->state->lines; line < t->state->lines + LB_IP_ID_COUNTERS; line++)
		for (uint64_t *failure = line->failures; failure < line->failures + LB_FAILURES_IN_LINE; failure++)
			*failure += *failure ? (uint64_t)ticks << 32 : 0;
	for (struct lb_collision *c = t->state->collisions; c < t->state->collisions + LB_COLLISIONS; c++)
		c->tick += c->tag ? ticks : 0;
	for (struct lb_server *s = t->servers; s < t->servers + SERVERS; s++) {
		s->path_mtu_at += s->path_mtu ? ticks : 0;
		if (s->forward < LB_FORWARD_DR && s->refusal)
			s->refusal = (s->refusal & 0xffff0000) | (uint16_t)(s->refusal + ticks);
	}
}

/* The kernel's time in quarters of a tick, the finest that the director reads. */
static inline uint64_t kernel_quarter(uint64_t *into_ns)
{
	struct timespec now;
	uint64_t ns;

	clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
	ns = (uint64_t)now.tv_sec * BED_SECOND + (uint64_t)now.tv_nsec;
	if (into_ns)
		*into_ns = ns % (1U << QUARTER_SHIFT);
	return ns >> QUARTER_SHIFT;
}

/* Waits until any clock that BPF reads is in the same quarter of its tick as the history's. */
static inline uint64_t await_quarter(const struct lb_env *env)
{
	for (;; usleep(2000)) {
		uint64_t into_ns;
		const uint64_t quarter = kernel_quarter(&into_ns);

		if (into_ns > MARGIN_NS && quarter % 4 == (env->now_ns >> QUARTER_SHIFT) % 4)
			return quarter;
	}
}

/* Moves the history's time within its tick, to a quarter in which the kernel is, or soon will be. */
static inline void align(struct lb_env *env)
{
	uint64_t into_ns;
	const uint64_t quarter = kernel_quarter(&into_ns) + (into_ns > (1U << QUARTER_SHIFT) - MARGIN_NS);

	env->now_ns = (env->now_ns >> LB_TICK_SHIFT << 2 | quarter % 4) << QUARTER_SHIFT;
	env->now_ns += MARGIN_NS; /* as the kernel's, it is past LB_HANDOFF_NS */
}
#endif
