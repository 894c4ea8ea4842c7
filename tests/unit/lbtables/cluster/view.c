// SPDX-License-Identifier: BSD-2-Clause
#include "tests/unit/lbtables/cluster/view.h"

#include <stdlib.h>

#include "lbtables/rules/ring.h"
#include "tests/unit/lbtables/packets.h"

void view_task_mac(uint32_t task, uint8_t mac[6])
{
	put16(mac, 0x0242);
	put32(mac + 2, task);
}

const struct view_node *view_find_node(const struct view *v, uint32_t vtep)
{
	for (uint32_t i = 0; i < NODES_MAX; i++)
		if (v->nodes[i].vtep == vtep)
			return &v->nodes[i];
	return NULL;
}

const struct view_backend *view_find_backend(const struct view_service *s, uint32_t task)
{
	for (uint32_t i = 0; i < s->backend_count; i++)
		if (s->backends[i].task == task)
			return &s->backends[i];
	return NULL;
}

uint32_t view_active_backends(const struct view_service *s)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < s->backend_count; i++)
		count += s->backends[i].weight && !s->backends[i].down;
	return count;
}

static void name_backends(const struct view_service *s, struct ring_backend *names)
{
	for (uint32_t i = 0; i < s->backend_count; i++) {
		uint8_t mac[6];

		view_task_mac(s->backends[i].task, mac);
		names[i].name = ring_name(mac, sizeof(mac));
		names[i].weight = s->backends[i].down ? 0 : s->backends[i].weight;
	}
}

/* The owners of previous as indexes into the backends of s. */
static void inherit_owners(const struct view_service *s, const struct view_service *previous, uint16_t *owners)
{
	uint16_t index[BACKENDS_MAX];

	for (uint32_t i = 0; i < previous->backend_count; i++) {
		const struct view_backend *b = view_find_backend(s, previous->backends[i].task);

		index[i] = b ? (uint16_t)(b - s->backends) : RING_NO_OWNER;
	}
	for (uint32_t slot = 0; slot < previous->ring_size; slot++)
		owners[slot] = index[previous->owners[slot]];
}

void view_plan_ring(struct view_service *s, const struct view_service *previous)
{
	const uint32_t old_size = previous->ring_size;
	struct ring_backend names[BACKENDS_MAX];
	uint16_t inherited[VIEW_RING_MAX];
	int64_t moved = 0;

	s->ring_size = 0;
	if (view_active_backends(s)) {
		name_backends(s, names);
		ring_weigh(names, s->backend_count, s->balancing.scheduler);
		inherit_owners(s, previous, inherited);
		s->ring_size = ring_size_fit(names, s->backend_count);
		if (s->ring_size < old_size)
			s->ring_size = old_size;
		if (s->ring_size > VIEW_RING_MAX)
			abort();
		moved = ring_build(names, s->backend_count, s->ring_size, old_size ? inherited : NULL, old_size, s->owners);
	}
	if (moved < 0)
		abort();
	s->generation = previous->generation + (moved || s->ring_size != old_size);
}

struct tables_given view_given_ring(const struct view_service *s)
{
	struct ring_backend names[BACKENDS_MAX];

	name_backends(s, names);
	return (struct tables_given){
	    .generation = s->generation,
	    .size = s->ring_size,
	    .owners = s->owners,
	    .checksum = s->ring_size ? ring_checksum(names, s->owners, s->ring_size) : 0,
	};
}
