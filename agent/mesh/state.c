/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/mesh/state.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "agent/mesh/overlay_change.h"
#include "control/base/message_copy.h"
#include "lbtables/array.h"
#include "lbtables/rules/access.h"
#include "lbtables/rules/balancing.h"
#include "lbtables/rules/ring.h"

enum { MAC_SIZE = 6 };

/* -- lists ------------------------------------------------------------------------------------ */

/* Where the id is, or belongs. */
static size_t place_of(const struct mesh_state_list *list, const char *id, bool *found)
{
	size_t low = 0, high = list->count;

	*found = false;
	while (low < high) {
		const size_t middle = low + (high - low) / 2;
		const int order = strcmp(list->items[middle].id, id);

		if (order == 0) {
			*found = true;
			return middle;
		}
		if (order < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static ProtobufCMessage *find(const struct mesh_state_list *list, const char *id)
{
	bool found;
	const size_t at = place_of(list, id, &found);

	return found ? list->items[at].kept->message : NULL;
}

static void release(struct mesh_state_kept *kept)
{
	if (kept)
		protobuf_c_message_free_unpacked(kept->message, NULL);
	free(kept);
}

static void let_go(struct mesh_state *state, struct mesh_state_kept *kept)
{
	if (!state->lent) {
		release(kept);
		return;
	}
	kept->next = state->gone;
	state->gone = kept;
}

static void drop(struct mesh_state *state, struct mesh_state_list *list, size_t at)
{
	let_go(state, list->items[at].kept);
	list->count--;
	memmove(list->items + at, list->items + at + 1, (list->count - at) * sizeof(*list->items));
}

static void drop_id(struct mesh_state *state, struct mesh_state_list *list, const char *id)
{
	bool found;
	const size_t at = place_of(list, id, &found);

	if (found)
		drop(state, list, at);
}

static void drop_all(struct mesh_state *state, struct mesh_state_list *list)
{
	while (list->count)
		drop(state, list, list->count - 1);
	free(list->items);
	*list = (struct mesh_state_list){0};
}

static void drop_untold(struct mesh_state *state, struct mesh_state_list *list)
{
	for (size_t i = list->count; i-- > 0;)
		if (list->items[i].told != state->told)
			drop(state, list, i);
}

/* The message is its own from now on, also without memory. */
static struct mesh_state_kept *keep(ProtobufCMessage *message)
{
	struct mesh_state_kept *kept = message ? calloc(1, sizeof(*kept)) : NULL;

	if (kept)
		kept->message = message;
	else if (message)
		protobuf_c_message_free_unpacked(message, NULL);
	return kept;
}

/* It is the list's from now on, also without memory, which only new ones need. */
static int put(struct mesh_state *state, struct mesh_state_list *list, const char *id,
	       struct mesh_state_kept *kept)
{
	bool found;
	const size_t at = place_of(list, id, &found);

	if (found) {
		let_go(state, list->items[at].kept);
	} else {
		if (!ARRAY_ROOM(list->items, list->count)) {
			release(kept);
			return -ENOMEM;
		}
		memmove(list->items + at + 1, list->items + at,
			(list->count - at) * sizeof(*list->items));
		list->count++;
	}
	list->items[at] = (struct mesh_state_item){id, kept, state->told};
	return 0;
}

void mesh_state_lend(struct mesh_state *state)
{
	state->lent = true;
}

void mesh_state_take_back(struct mesh_state *state)
{
	state->lent = false;
	while (state->gone) {
		struct mesh_state_kept *next = state->gone->next;

		release(state->gone);
		state->gone = next;
	}
}

/* -- services --------------------------------------------------------------------------------- */

static bool is_backend_good(const Fl__MeshBackend *backend)
{
	return backend->mac.len == MAC_SIZE && backend->weight <= LB_WEIGHT_MAX &&
	       (backend->state == FL__MESH_BACKEND__STATE__DOWN ||
		(backend->task_id && backend->node_id && backend->address));
}

static bool are_ports_good(const Fl__MeshService *service)
{
	for (size_t i = 0; i < service->n_ports; i++) {
		const Fl__MeshPort *port = service->ports[i];

		if (port->published - 1 >= UINT16_MAX || port->target - 1 >= UINT16_MAX ||
		    port->protocol > FL__PORT_CONFIG__PROTOCOL__UDP)
			return false;
	}
	return service->n_ports > 0;
}

static int check(const Fl__MeshService *service)
{
	const Fl__MeshRing *ring = service->ring;
	struct ring_backend *names;
	int rc = -EBADMSG;

	if (!service->name || !are_ports_good(service) || !access_wire_is_valid(&ACCESS_WIRE_OF(service)) || !ring ||
	    service->n_backends >= LB_SERVICE_BACKENDS_MAX || ring->size > LB_RING_SIZE_MAX ||
	    ring->owners.len != ring->size * sizeof(uint16_t))
		return -EBADMSG;
	names = calloc(service->n_backends + 1, sizeof(*names));
	if (!names)
		return -ENOMEM;
	for (size_t i = 0; i < service->n_backends; i++) {
		if (!service->backends[i] || !is_backend_good(service->backends[i]))
			goto done;
		names[i].name = ring_name(service->backends[i]->mac.data, MAC_SIZE);
	}
	/* Owners lie as malloc gave them: aligned, and little-endian like all that tables hold. */
	if (ring_check(names, (uint32_t)service->n_backends, ring->size,
		       (const uint16_t *)(const void *)ring->owners.data, ring->checksum) == 0)
		rc = 0;
done:
	free(names);
	return rc;
}

/* A service's list in the making: what is not new is still the old one's. */
struct change {
	const Fl__MeshService *old;
	Fl__MeshService *next;
};

static void change_give_up(struct change *change)
{
	Fl__MeshService *next = change->next;

	for (size_t i = 0; i < next->n_backends; i++)
		if (i < change->old->n_backends && next->backends[i] == change->old->backends[i])
			next->backends[i] = NULL;
	fl__mesh_service__free_unpacked(next, NULL);
}

/* Nothing is shared any more: the old one keeps what was replaced, and goes with it. */
static void change_finish(struct change *change)
{
	Fl__MeshService *old = (Fl__MeshService *)(uintptr_t)change->old;

	for (size_t i = 0; i < old->n_backends; i++)
		if (i < change->next->n_backends && old->backends[i] == change->next->backends[i])
			old->backends[i] = NULL;
}

static int change_backends(struct change *change, const Fl__MeshService *from)
{
	const Fl__MeshService *old = change->old;
	Fl__MeshService *next = change->next;

	if (from->places >= LB_SERVICE_BACKENDS_MAX)
		return -EBADMSG;
	next->backends = calloc(from->places + 1, sizeof(Fl__MeshBackend *));
	if (!next->backends)
		return -ENOMEM;
	next->n_backends = from->places;
	for (size_t i = 0; i < next->n_backends && i < old->n_backends; i++)
		next->backends[i] = old->backends[i];
	for (size_t i = 0; i < from->n_backends; i++) {
		const uint32_t place = from->backends[i]->place;
		Fl__MeshBackend *backend;

		if (place >= next->n_backends ||
		    (next->backends[place] &&
		     (place >= old->n_backends || next->backends[place] != old->backends[place])))
			return -EBADMSG; /* out of the list, or twice */
		backend = message_copy(&from->backends[i]->base);
		if (!backend)
			return -ENOMEM;
		backend->has_place = false;
		backend->place = 0;
		next->backends[place] = backend;
	}
	return 0;
}

static int change_ring(struct change *change, const Fl__MeshRing *from)
{
	Fl__MeshRing *ring = change->next->ring;
	const Fl__MeshRing *old = change->old->ring;
	uint16_t *owners;

	if (from->has_owners)
		return 0; /* whole */
	if (from->size != old->size || from->n_moved % 2 != 0)
		return -EBADMSG;
	owners = malloc(old->owners.len + 1);
	if (!owners)
		return -ENOMEM;
	if (old->owners.len)
		memcpy(owners, old->owners.data, old->owners.len);
	ring->has_owners = true;
	ring->owners = (ProtobufCBinaryData){old->owners.len, (uint8_t *)owners};
	for (size_t i = 0; i < from->n_moved; i += 2) {
		if (from->moved[i] >= old->size || from->moved[i + 1] > UINT16_MAX)
			return -EBADMSG;
		owners[from->moved[i]] = (uint16_t)from->moved[i + 1];
	}
	free(ring->moved);
	ring->moved = NULL;
	ring->n_moved = 0;
	return 0;
}

static int take_change(struct mesh_state *state, const Fl__MeshService *from)
{
	/* Its backends are put where they belong; the rest comes as it is. */
	Fl__MeshService head = *from;
	struct change change = {.old = (const Fl__MeshService *)find(&state->services, from->id)};
	struct mesh_state_kept *kept;
	int rc;

	if (!change.old || !from->ring)
		return -EBADMSG;
	head.n_backends = 0;
	head.backends = NULL;
	change.next = message_copy(&head.base);
	if (!change.next)
		return -ENOMEM;
	change.next->has_change = change.next->has_places = false;
	change.next->change = false;
	change.next->places = 0;
	rc = change_backends(&change, from);
	if (!rc)
		rc = change_ring(&change, from->ring);
	if (!rc)
		rc = check(change.next);
	if (rc) {
		change_give_up(&change);
		return rc;
	}
	kept = calloc(1, sizeof(*kept));
	if (!kept) {
		change_give_up(&change);
		return -ENOMEM;
	}
	kept->message = &change.next->base;
	change_finish(&change);
	return put(state, &state->services, change.next->id, kept);
}

static int take_service(struct mesh_state *state, const Fl__MeshService *from)
{
	Fl__MeshService *service;
	struct mesh_state_kept *kept;
	int rc;

	if (!from->id)
		return -EBADMSG;
	if (from->change)
		return take_change(state, from);
	service = message_copy(&from->base);
	rc = service ? check(service) : -ENOMEM;
	if (rc) {
		if (service)
			fl__mesh_service__free_unpacked(service, NULL);
		return rc;
	}
	kept = keep(&service->base);
	return kept ? put(state, &state->services, service->id, kept) : -ENOMEM;
}

/* -- services on overlay networks ------------------------------------------------------------- */

static bool is_vni(uint32_t vni)
{
	return vni && vni < 1 << 24;
}

static bool is_task_good(const Fl__OverlayTask *task)
{
	if (!task->id || !task->node_id || task->state > FL__MESH_BACKEND__STATE__DOWN ||
	    task->weight > LB_WEIGHT_MAX)
		return false;
	for (size_t i = 0; i < task->n_endpoints; i++)
		if (!is_vni(task->endpoints[i]->vni) || !task->endpoints[i]->address)
			return false;
	return true;
}

static bool is_overlay_good(const Fl__OverlayService *service)
{
	for (size_t i = 0; i < service->n_networks; i++)
		if (!is_vni(service->networks[i]->vni))
			return false;
	for (size_t i = 0; i < service->n_tasks; i++)
		if (!is_task_good(service->tasks[i]))
			return false;
	return overlay_is_sorted(service);
}

static int take_overlay(struct mesh_state *state, const Fl__OverlayService *from)
{
	Fl__OverlayService *service, *before;
	struct mesh_state_kept *kept;

	if (!from->id || !is_overlay_good(from))
		return -EBADMSG;
	before = (Fl__OverlayService *)find(&state->overlay, from->id);
	if (from->change && !before)
		return -EBADMSG;
	service = message_copy(&from->base);
	kept = keep((ProtobufCMessage *)service);
	if (kept && from->change && overlay_change_apply(service, before)) {
		release(kept);
		return -ENOMEM;
	}
	return kept ? put(state, &state->overlay, service->id, kept) : -ENOMEM;
}

/* -- the whole -------------------------------------------------------------------------------- */

static int take_node(struct mesh_state *state, const Fl__MeshNode *from)
{
	Fl__MeshNode *node;
	struct mesh_state_kept *kept;

	if (!from->id || !from->vtep)
		return -EBADMSG;
	node = message_copy(&from->base);
	kept = keep((ProtobufCMessage *)node);
	return kept ? put(state, &state->nodes, node->id, kept) : -ENOMEM;
}

static int take_settings(struct mesh_state *state, const Fl__MeshUpdate *update)
{
	if (!update->has_key && !update->complete)
		return 0;
	if (update->key.len != MESH_STATE_KEY_SIZE || update->vni >= 1 << 24 ||
	    update->vxlan_port - 1 >= UINT16_MAX)
		return -EBADMSG;
	memcpy(state->key, update->key.data, MESH_STATE_KEY_SIZE);
	state->vni = update->vni;
	state->vxlan_port = update->vxlan_port;
	state->families = update->families & (BALANCING_IPV4 | BALANCING_IPV6);
	state->max_flows = update->max_flows;
	state->max_slots = update->max_slots;
	state->max_backends = update->max_backends;
	if (update->encryption) {
		fl__mesh_encryption__init(&state->encryption);
		state->encryption.has_ingress_vni = state->encryption.has_rotation = true;
		state->encryption.ingress_vni = update->encryption->ingress_vni;
		state->encryption.rotation = update->encryption->rotation;
	}
	return 0;
}

static int take(struct mesh_state *state, const Fl__MeshUpdate *update)
{
	int rc = take_settings(state, update);

	for (size_t i = 0; i < update->n_removed_nodes; i++)
		drop_id(state, &state->nodes, update->removed_nodes[i]);
	for (size_t i = 0; i < update->n_removed_services; i++)
		drop_id(state, &state->services, update->removed_services[i]);
	for (size_t i = 0; !rc && i < update->n_nodes; i++)
		rc = take_node(state, update->nodes[i]);
	for (size_t i = 0; i < update->n_removed_overlay_services; i++)
		drop_id(state, &state->overlay, update->removed_overlay_services[i]);
	for (size_t i = 0; !rc && i < update->n_services; i++)
		rc = take_service(state, update->services[i]);
	for (size_t i = 0; !rc && i < update->n_overlay_services; i++)
		rc = take_overlay(state, update->overlay_services[i]);
	return rc;
}

int mesh_state_update(struct mesh_state *state, const Fl__MeshUpdate *update)
{
	int rc;

	if (!update->version)
		return -EBADMSG;
	if (!update->complete && (!state->version || update->since != state->version))
		return -ESTALE;
	if (update->complete)
		state->told++;
	state->takes_starting = update->takes_starting;
	state->tells_overlay = update->tells_overlay && (update->complete || state->tells_overlay);
	rc = take(state, update);
	state->version = rc ? 0 : update->version;
	if (!rc && !update->more && update->has_store_index)
		state->store_index = update->store_index;
	state->more = !rc && update->more;
	if (!rc && !update->more) {
		drop_untold(state, &state->nodes);
		drop_untold(state, &state->services);
		drop_untold(state, &state->overlay);
	}
	return rc;
}

void mesh_state_clear(struct mesh_state *state)
{
	drop_all(state, &state->nodes);
	drop_all(state, &state->services);
	drop_all(state, &state->overlay);
	*state = (struct mesh_state){.lent = state->lent, .gone = state->gone};
}

const Fl__MeshNode *mesh_state_node(const struct mesh_state *state, const char *id)
{
	return (const Fl__MeshNode *)find(&state->nodes, id);
}

Fl__MeshUpdate *mesh_state_message(const struct mesh_state *state)
{
	const size_t count = state->nodes.count + state->services.count + state->overlay.count;
	Fl__MeshUpdate *update = malloc(sizeof(*update) + count * sizeof(void *));
	void **list = (void **)(update + 1);

	if (!update)
		return NULL;
	fl__mesh_update__init(update);
	update->has_version = update->has_complete = update->has_more = true;
	update->version = state->version;
	update->has_store_index = state->store_index != 0;
	update->store_index = state->store_index;
	update->complete = true;
	update->more = state->more;
	update->has_takes_starting = true;
	update->takes_starting = state->takes_starting;
	update->has_tells_overlay = true;
	update->tells_overlay = state->tells_overlay;
	update->has_key = update->has_vni = update->has_vxlan_port = true;
	update->key = (ProtobufCBinaryData){MESH_STATE_KEY_SIZE, (uint8_t *)(uintptr_t)state->key};
	update->vni = state->vni;
	update->vxlan_port = state->vxlan_port;
	update->has_families = state->families != 0;
	update->families = state->families;
	update->has_max_flows = state->max_flows != 0;
	update->max_flows = state->max_flows;
	update->has_max_slots = state->max_slots != 0;
	update->max_slots = state->max_slots;
	update->has_max_backends = state->max_backends != 0;
	update->max_backends = state->max_backends;
	if (state->encryption.has_rotation)
		update->encryption = (Fl__MeshEncryption *)(uintptr_t)&state->encryption;
	update->nodes = (Fl__MeshNode **)list;
	for (size_t i = 0; i < state->nodes.count; i++)
		list[update->n_nodes++] = state->nodes.items[i].kept->message;
	update->services = (Fl__MeshService **)(list + state->nodes.count);
	for (size_t i = 0; i < state->services.count; i++)
		update->services[update->n_services++] =
		    (Fl__MeshService *)state->services.items[i].kept->message;
	update->overlay_services =
	    (Fl__OverlayService **)(list + state->nodes.count + state->services.count);
	for (size_t i = 0; i < state->overlay.count; i++)
		update->overlay_services[update->n_overlay_services++] =
		    (Fl__OverlayService *)state->overlay.items[i].kept->message;
	return update;
}
