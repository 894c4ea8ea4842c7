/* SPDX-License-Identifier: BSD-2-Clause */
#include "tests/agent/rings.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "lbtables/rules/ring.h"

enum { SERVICES_MAX = 64, BACKENDS_MAX = 256 };

/* The last that was said of each. */
static Fl__MeshService *known[SERVICES_MAX];

static Fl__MeshService **place_of(const char *id)
{
	size_t i = 0;

	while (i < SERVICES_MAX - 1 && known[i] && strcmp(known[i]->id, id) != 0)
		i++;
	return &known[i];
}

/* The old ring's owners as ordinals of the new list. */
static uint16_t *translate(const Fl__MeshService *old, const Fl__MeshService *service)
{
	const uint16_t *owners = (const uint16_t *)(const void *)old->ring->owners.data;
	uint16_t *out = calloc(old->ring->size, sizeof(*out));

	for (uint32_t slot = 0; slot < old->ring->size; slot++) {
		const ProtobufCBinaryData *mac = &old->backends[owners[slot]]->mac;

		out[slot] = RING_NO_OWNER;
		for (size_t i = 0; i < service->n_backends; i++) {
			if (!memcmp(service->backends[i]->mac.data, mac->data, mac->len))
				out[slot] = (uint16_t)i;
		}
	}
	return out;
}

static void add_ring(Fl__MeshService *service, const Fl__MeshService *old)
{
	struct ring_backend names[BACKENDS_MAX] = {0};
	Fl__MeshRing *ring = malloc(sizeof(*ring));
	const uint32_t count = (uint32_t)service->n_backends;
	uint16_t *owners, *previous = old ? translate(old, service) : NULL;

	fl__mesh_ring__init(ring);
	for (uint32_t i = 0; i < count; i++) {
		const Fl__MeshBackend *backend = service->backends[i];

		names[i].name = ring_name(backend->mac.data, backend->mac.len);
		names[i].weight = backend->state == FL__MESH_BACKEND__STATE__ACTIVE;
	}
	ring->has_generation = ring->has_size = ring->has_owners = ring->has_checksum = true;
	ring->generation = old ? old->ring->generation + 1 : 1;
	ring->size = ring_size_fit(names, count);
	if (old && old->ring->size > ring->size)
		ring->size = old->ring->size;
	owners = calloc(ring->size, sizeof(*owners));
	if (ring_build(names, count, ring->size, previous, old ? old->ring->size : 0, owners) < 0)
		abort();
	ring->owners = (ProtobufCBinaryData){ring->size * sizeof(*owners), (uint8_t *)owners};
	ring->checksum = ring_checksum(names, owners, ring->size);
	service->ring = ring;
	free(previous);
}

void rings_add(Fl__MeshUpdate *update)
{
	for (size_t i = 0; i < update->n_services; i++) {
		Fl__MeshService *service = update->services[i], **old = place_of(service->id);
		const size_t size = fl__mesh_service__get_packed_size(service);
		uint8_t *bytes;

		if (!service->ring)
			add_ring(service, *old);
		bytes = malloc(size + service->ring->owners.len + 64);
		if (*old)
			fl__mesh_service__free_unpacked(*old, NULL);
		*old =
		    fl__mesh_service__unpack(NULL, fl__mesh_service__pack(service, bytes), bytes);
		free(bytes);
	}
}
