// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/apply/old_ports.h"

#include <sys/param.h>

#include "lbtables/director/entries.h"

enum { KERNELS_PORTS_MIN = 1024 }; /* at the top of its range. A rare collision is better than no port */

int old_ports_set_config(struct old_ports *old, struct lb_director_tables *t, const struct director_config *config)
{
	const struct lb_director *d = t->director;
	const uint32_t first = d->shared_first, count = d->shared_count;
	uint64_t *ports = t->state->node_ports.old;
	const int err = director_set_config(t, config);

	if (err || (first == d->shared_first && count == d->shared_count))
		return err;
	*old = (struct old_ports){0};
	for (uint32_t port = 0; port <= UINT16_MAX; port++) {
		const bool is_kernels = port >= config->local_first && port + KERNELS_PORTS_MIN <= config->local_last;
		const bool is_shared = port - d->shared_first < d->shared_count;

		if (!is_kernels || is_shared)
			ports[port / 64] &= ~(1ULL << port % 64);
		else if (port - first < count)
			ports[port / 64] |= 1ULL << port % 64;
	}
	return 0;
}

static bool has_any(const uint64_t *ports)
{
	for (uint32_t i = 0; i < RESERVE_WORDS; i++)
		if (ports[i])
			return true;
	return false;
}

static void note_held(struct old_ports *old, const struct lb_director_tables *t, uint32_t index)
{
	struct entry e;
	uint16_t port;

	if (!entry_read(t, index, &e) || (e.conn.word & (LB_CONN_LIVE | LB_CONN_RECORD)) != (LB_CONN_LIVE | LB_CONN_REPLY))
		return;
	port = lb_swap16((uint16_t)(e.conn.ports >> 16));
	if (lb_is_machines_address(t->state, (uint32_t)(e.conn.addrs >> 32)))
		old->held[port / 64] |= 1ULL << port % 64;
}

bool old_ports_work(struct old_ports *old, struct lb_director_tables *t, uint32_t groups)
{
	const uint32_t end = MIN(old->next_group + groups, t->groups);
	uint64_t *ports = t->state->node_ports.old, freed = 0;

	if (!has_any(ports))
		return false;
	for (uint32_t index = old->next_group * LB_CONN_WAYS; index < end * LB_CONN_WAYS; index++)
		note_held(old, t, index);
	old->next_group = end;
	if (end < t->groups)
		return false;
	for (uint32_t i = 0; i < RESERVE_WORDS; i++) {
		freed |= ports[i] & ~old->held[i];
		ports[i] &= old->held[i];
	}
	*old = (struct old_ports){0};
	return freed;
}
