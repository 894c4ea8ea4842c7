/* SPDX-License-Identifier: BSD-2-Clause */
/* One service's ring: its generations, and which slots each of them moved. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/mesh/state.h"

void mesh_ring_forget(struct mesh_service *service, uint64_t change)
{
	while (service->steps) {
		struct mesh_step *step = service->steps;

		service->steps = step->older;
		free(step);
	}
	service->steps_since = change;
}

/* Keeps the newest steps, as long as they are less to send than the ring. */
static void trim_steps(struct mesh_service *service)
{
	struct mesh_step **end = &service->steps;

	for (uint32_t total = 0; *end; end = &(*end)->older) {
		total += (*end)->count;
		if (total > service->ring_size / 4)
			break;
	}
	while (*end) {
		struct mesh_step *step = *end;

		if (step->change > service->steps_since)
			service->steps_since = step->change;
		*end = step->older;
		free(step);
	}
}

static int add_step(struct mesh_service *service, const uint16_t *owners, uint32_t moved,
		    uint64_t change)
{
	struct mesh_step *step = malloc(sizeof(*step) + moved * sizeof(*step->slots));

	if (!step)
		return -ENOMEM;
	*step = (struct mesh_step){.older = service->steps, .change = change};
	for (uint32_t s = 0; s < service->ring_size && step->count < moved; s++)
		if (owners[s] != service->owners[s])
			step->slots[step->count++] = s;
	service->steps = step;
	trim_steps(service);
	return 0;
}

static uint32_t count_moved(const struct mesh_service *service, const uint16_t *owners)
{
	uint32_t moved = 0;

	for (uint32_t s = 0; s < service->ring_size; s++)
		moved += owners[s] != service->owners[s];
	return moved;
}

/* owners are the service's from now on, or freed. 1: a new generation. */
static int ring_take(struct mesh_service *service, const struct ring_backend *names,
		     uint16_t *owners, uint32_t size, uint64_t change)
{
	if (service->has_ring && size == service->ring_size) {
		const uint32_t moved = size ? count_moved(service, owners) : 0;
		const int rc = moved ? add_step(service, owners, moved, change) : 0;

		if (rc || !moved) {
			free(owners);
			return rc;
		}
	} else {
		mesh_ring_forget(service, change);
	}
	free(service->owners);
	service->owners = owners;
	service->ring_size = size;
	service->checksum = size ? ring_checksum(names, owners, size) : 0;
	service->generation++;
	service->has_ring = true;
	return 1;
}

/* *active: how many take connections. */
static struct ring_backend *name_places(const struct mesh_service *service, uint32_t *active)
{
	struct ring_backend *names = calloc(service->place_count + 1, sizeof(*names));

	*active = 0;
	for (uint32_t i = 0; names && i < service->place_count; i++) {
		const struct mesh_backend *backend = service->places[i];

		names[i].name = ring_name(backend->mac, MESH_MAC_SIZE);
		names[i].weight = backend->state == FL__MESH_BACKEND__STATE__ACTIVE ? backend->weight : 0;
		*active += names[i].weight != 0;
	}
	if (names)
		ring_weigh(names, service->place_count, service->balancing.scheduler);
	return names;
}

/* For all that are wanted, and not first for those that have started, because a ring that grows
 * is sent whole and moves more connections. */
static uint32_t choose_size(const struct mesh_service *service, const struct ring_backend *names)
{
	const uint32_t fit = ring_size_fit(names, service->place_count),
		       wanted = ring_size_fit_equal(service->wanted);
	const uint32_t size = fit > wanted ? fit : wanted;

	return size > service->ring_size ? size : service->ring_size;
}

/* -EINVAL: two have one MAC, which the allocator does not do. */
static int build(const struct mesh_service *service, const struct ring_backend *names,
		 uint16_t **owners, uint32_t *size)
{
	const uint16_t *previous = service->ring_size ? service->owners : NULL;
	int64_t moved;

	*size = choose_size(service, names);
	*owners = malloc(*size * sizeof(**owners));
	if (!*owners)
		return -ENOMEM;
	moved =
	    ring_build(names, service->place_count, *size, previous, service->ring_size, *owners);
	return moved < 0 ? (int)moved : 0;
}

int mesh_ring_build(struct mesh_service *service, uint64_t change)
{
	uint32_t active, size = 0;
	struct ring_backend *names = name_places(service, &active);
	uint16_t *owners = NULL;
	int rc = names ? 0 : -ENOMEM;

	if (!rc && active)
		rc = build(service, names, &owners, &size);
	if (rc == -EINVAL) { /* better nobody than anybody */
		size = 0;
		rc = 0;
	}
	if (rc)
		free(owners);
	else
		rc = ring_take(service, names, owners, size, change);
	free(names);
	for (uint32_t i = 0; i < service->place_count; i++)
		service->places[i]->owns = false;
	return rc;
}

int mesh_ring_inherit(struct mesh_service *service, const Fl__MeshRing *from)
{
	uint32_t active;
	struct ring_backend *names = name_places(service, &active);
	const uint32_t size = from->size;
	int rc = names ? 0 : -ENOMEM;

	if (!rc && size > 0 && size <= LB_RING_SIZE_MAX &&
	    from->owners.len == size * sizeof(uint16_t)) {
		service->owners = malloc(from->owners.len);
		rc = service->owners ? 0 : -ENOMEM;
		if (!rc)
			memcpy(service->owners, from->owners.data, from->owners.len);
		if (!rc && ring_check(names, service->place_count, size, service->owners,
				      from->checksum) == 0) {
			service->ring_size = size;
			service->checksum = from->checksum;
		}
	}
	service->has_ring = size == service->ring_size;
	free(names);
	service->generation = (uint32_t)from->generation;
	return rc;
}
