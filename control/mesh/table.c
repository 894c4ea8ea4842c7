/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * What changed, and when. Events mark services and nodes; build looks at the marked ones in the
 * store as it is then, so that nothing but "look at it" is remembered.
 */
#include "control/mesh/table.h"

#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "control/mesh/state.h"
#include "control/orchestrator/task.h"
#include "control/store/balancing.h"

/* -- life ------------------------------------------------------------------------------------- */

struct mesh_table *mesh_table_new(void)
{
	struct mesh_table *table = calloc(1, sizeof(*table));

	if (!table)
		return NULL;
	list_init(&table->changes);
	list_init(&table->dirty);
	table->leadership = UINT64_C(1) << MESH_CHANGE_BITS;
	table->change = 1;
	table->message_size = MESH_MESSAGE_SIZE;
	return table;
}

static void clear(struct mesh_table *table)
{
	mesh_items_clear(table);
	mesh_packed_clear(table);
	mesh_canaries_clear(table);
	mesh_ejections_clear(&table->ejections);
	store_view_release(table->view);
	free(table->ingress);
	json_decref(table->copiers);
	table->copiers = NULL;
	table->view = NULL;
	table->ingress = NULL;
}

void mesh_table_free(struct mesh_table *table)
{
	if (!table)
		return;
	clear(table);
	free(table);
}

/* -- what the store says ---------------------------------------------------------------------- */

static void take_encryption(struct mesh_table *table, const Fl__Cluster *cluster, const Fl__Network *ingress)
{
	const Fl__CAConfig *ca = cluster && cluster->spec ? cluster->spec->ca_config : NULL;
	const uint32_t vni = ingress && ingress->encrypted ? ingress->vni : 0;
	const uint64_t rotation = ca ? ca->force_rotate : 0;

	if (vni == table->encrypted_vni && rotation == table->rotation)
		return;
	table->encrypted_vni = vni;
	table->rotation = rotation;
	table->settings_changed = mesh_next_change(table);
}

/* Until then a change of a node's IPv6 addresses is no news to the others. */
static void follow_families(struct mesh_table *table, uint8_t families)
{
	if (table->uses_ipv6 || !(families & BALANCING_IPV6))
		return;
	table->uses_ipv6 = true;
	mesh_mark_all(table, MESH_NODE);
}

static void take_families(struct mesh_table *table, uint8_t families)
{
	follow_families(table, families);
	if (families == table->families)
		return;
	table->families = families;
	table->settings_changed = mesh_next_change(table);
}

static void take_limits(struct mesh_table *table, struct servers_limits limits)
{
	if (!memcmp(&limits, &table->limits, sizeof(limits)))
		return;
	table->limits = limits;
	table->settings_changed = mesh_next_change(table);
}

/* The cluster's part: key, VNI, port, and which network it is. */
static int take_settings(struct mesh_table *table)
{
	const Fl__Network *network, *ingress = NULL;
	const Fl__Cluster *cluster = store_cluster(table->view);
	uint8_t key[MESH_KEY_SIZE] = {0};
	uint32_t vni, port = MESH_VXLAN_PORT;
	struct store_iterator i;

	if (cluster && cluster->flow_key.len == MESH_KEY_SIZE)
		memcpy(key, cluster->flow_key.data, MESH_KEY_SIZE);
	if (cluster && cluster->data_path_port)
		port = cluster->data_path_port;
	store_iterate(table->view, STORE_NETWORK, &i);
	while (!ingress && (network = store_next(&i)))
		ingress = network->spec && network->spec->ingress ? network : NULL;
	vni = ingress ? ingress->vni : 0;

	if (!ingress != !table->ingress || (ingress && strcmp(ingress->id, table->ingress) != 0)) {
		free(table->ingress);
		table->ingress = ingress ? strdup(ingress->id) : NULL;
		if (ingress && !table->ingress)
			return -ENOMEM;
		mesh_mark_all(table, MESH_SERVICE);
		mesh_mark_all(table, MESH_OVERLAY);
	}
	if (memcmp(key, table->key, MESH_KEY_SIZE) != 0 || vni != table->vni ||
	    port != table->vxlan_port) {
		memcpy(table->key, key, MESH_KEY_SIZE);
		table->vni = vni;
		table->vxlan_port = port;
		table->settings_changed = mesh_next_change(table);
	}
	take_encryption(table, cluster, ingress);
	take_families(table, cluster_families(cluster));
	take_limits(table, servers_limits(cluster ? cluster->spec : NULL));
	table->settings_dirty = false;
	return 0;
}

static int node_build(struct mesh_table *table, struct mesh_node *node, bool *listed)
{
	const bool was_down = node->down, was_there = node->vtep != 0;
	const uint16_t weight = node->weight;
	const int rc = mesh_node_build(node, table, listed);

	table->has_failing_tasks |= node->has_failing_tasks;
	if (rc < 0 || (node->down == was_down && (node->vtep != 0) == was_there && node->weight == weight))
		return rc;
	return mesh_mark_services_on(table, node->item.id) ? -ENOMEM : rc;
}

static bool is_up(const Fl__Task *task)
{
	return task && task_is_up(task);
}

static bool is_coming(const Fl__Task *task)
{
	return task && mesh_task_is_coming(task);
}

static const char *container_of(const Fl__Task *task)
{
	const Fl__ContainerStatus *container = task->status->container_status;

	return container && container->container_id ? container->container_id : "";
}

/* A container of no service (docker rename). */
static bool is_renamed(const Fl__Task *before, const Fl__Task *after)
{
	return task_is_attachment(before) && task_is_attachment(after) &&
	       strcmp(before->spec->network_attachment_spec->name,
		      after->spec->network_attachment_spec->name) != 0;
}

/* Of all that happens to a task, little is of interest here. */
static bool task_matters(const Fl__Task *before, const Fl__Task *after)
{
	if (!is_up(before) || !is_up(after))
		return is_up(before) || is_up(after);
	return task_desired(before) != task_desired(after) ||
	       task_takes_connections(before) != task_takes_connections(after) ||
	       strcmp(container_of(before), container_of(after)) != 0 || is_renamed(before, after);
}

/* A service may publish what another one has left. */
static void mark_left_ports(struct mesh_table *table)
{
	struct mesh_service *service;
	size_t slot = 0;

	while ((service = id_map_next(&table->services, &slot)))
		if (service->has_left_ports)
			mesh_item_mark(table, &service->item);
}

static int mark_service(struct mesh_table *table, const char *id)
{
	const int rc = mesh_canaries_follow(table, id) ?: mesh_mark(table, MESH_SERVICE, id);

	return rc ? rc : mesh_mark(table, MESH_OVERLAY, id);
}

static int handle_event(struct mesh_table *table, const struct store_event *event)
{
	const void *object = event->after ? event->after : event->before;

	table->pools_dirty |= event->table != STORE_TASK;
	switch (event->table) {
	case STORE_TASK: {
		const Fl__Task *task = object;

		if (task_matters(event->before, event->after))
			return mesh_mark_service_of(table, task);
		if (is_coming(event->before) != is_coming(event->after) &&
		    mesh_is_on_overlay(table, task))
			return mesh_mark(table, MESH_OVERLAY, task->service_id);
		return 0;
	}
	case STORE_SERVICE:
		mark_left_ports(table);
		return mark_service(table, ((const Fl__Service *)object)->id);
	case STORE_NODE:
		mesh_pools_mark(table, true);
		return mesh_mark(table, MESH_NODE, ((const Fl__Node *)object)->id);
	case STORE_NETWORK:
		table->settings_dirty = true;
		return mesh_overlay_mark_network(table, event->before, event->after);
	case STORE_CLUSTER:
		mesh_pools_mark(table, false);
		table->settings_dirty = true;
		return 0;
	default:
		return 0;
	}
}

int mesh_table_handle(struct mesh_table *table, const struct store_view *view,
		      const struct store_event *events, size_t count)
{
	int rc = 0;

	store_view_release(table->view);
	table->view = store_view_hold(view);
	for (size_t i = 0; !rc && i < count; i++)
		rc = handle_event(table, &events[i]);
	return rc;
}

int mesh_table_set_addresses(struct mesh_table *table, const char *node_id,
			     const uint32_t *addresses, size_t count)
{
	struct mesh_node *node = id_map_get(&table->nodes, node_id);

	if (!node)
		return 0;
	mesh_item_mark(table, &node->item);
	return mesh_node_set_own(node, addresses, count);
}

void mesh_table_set_addresses6(struct mesh_table *table, const char *node_id, ProtobufCBinaryData addresses)
{
	struct mesh_node *node = id_map_get(&table->nodes, node_id);

	if (node && address6_list_set(&node->own6, addresses.data, addresses.len))
		mesh_item_mark(table, &node->item);
}

void mesh_table_set_mtu(struct mesh_table *table, const char *node_id, uint32_t mtu)
{
	struct mesh_node *node = id_map_get(&table->nodes, node_id);

	if (!node || node->own_mtu == mtu)
		return;
	node->own_mtu = mtu;
	mesh_item_mark(table, &node->item);
}

int mesh_table_suspect(struct mesh_table *table, const char *node_id, bool suspect)
{
	struct mesh_node *node = id_map_get(&table->nodes, node_id);

	if (!node || node->suspect == suspect)
		return 0;
	node->suspect = suspect;
	table->pools_dirty = true;
	return mesh_mark_services_on(table, node_id);
}

int mesh_table_behind(struct mesh_table *table, const char *node_id, bool behind)
{
	struct mesh_node *node = id_map_get(&table->nodes, node_id);

	if (!node || node->behind == behind)
		return 0;
	node->behind = behind;
	table->pools_dirty = true;
	return mesh_mark_services_on(table, node_id);
}

/* -- a new leader ----------------------------------------------------------------------------- */

static int inherit_node(struct mesh_table *table, const Fl__MeshNode *from)
{
	struct mesh_node *node;

	if (!from->id || id_map_get(&table->nodes, from->id))
		return 0;
	node = (struct mesh_node *)mesh_item_get(table, MESH_NODE, from->id);
	if (!node)
		return -ENOMEM;
	mesh_item_changed(table, &node->item);
	return mesh_node_inherit(node, from);
}

static int inherit_service(struct mesh_table *table, const Fl__MeshService *from)
{
	const struct balancing options = balancing_parse_line(from->balancing);
	struct mesh_service *service;

	if (!from->id || id_map_get(&table->services, from->id))
		return 0;
	service = (struct mesh_service *)mesh_item_get(table, MESH_SERVICE, from->id);
	if (!service)
		return -ENOMEM;
	mesh_item_changed(table, &service->item);
	follow_families(table, balancing_families(&options, 0));
	return mesh_service_inherit(service, table, from, table->change);
}

static int inherit_overlay(struct mesh_table *table, const Fl__OverlayService *from)
{
	struct mesh_overlay *overlay;

	if (!from->id || id_map_get(&table->overlays, from->id))
		return 0;
	overlay = (struct mesh_overlay *)mesh_item_get(table, MESH_OVERLAY, from->id);
	if (!overlay)
		return -ENOMEM;
	mesh_item_changed(table, &overlay->item);
	return mesh_overlay_inherit(overlay, from, table->change);
}

static int inherit(struct mesh_table *table, const Fl__MeshUpdate *from)
{
	int rc = 0;

	for (size_t i = 0; !rc && i < from->n_nodes; i++)
		rc = inherit_node(table, from->nodes[i]);
	for (size_t i = 0; !rc && i < from->n_services; i++)
		rc = inherit_service(table, from->services[i]);
	for (size_t i = 0; !rc && i < from->n_overlay_services; i++)
		rc = inherit_overlay(table, from->overlay_services[i]);
	if (from->key.len == MESH_KEY_SIZE)
		memcpy(table->key, from->key.data, MESH_KEY_SIZE);
	table->vni = from->vni;
	table->families = (uint8_t)from->families;
	table->limits = (struct servers_limits){from->max_flows, from->max_slots, from->max_backends};
	table->vxlan_port = from->vxlan_port;
	table->encrypted_vni = from->encryption ? from->encryption->ingress_vni : 0;
	table->rotation = from->encryption ? from->encryption->rotation : 0;
	table->settings_changed = table->change;
	/* Else nodes that have the same version may know of other overlay services. */
	table->inherited = from->tells_overlay ? from->version : 0;
	table->inherited_change = table->change;
	return rc;
}

static int mark_all(struct mesh_table *table)
{
	struct store_iterator i;
	const Fl__Service *service;
	const Fl__Node *node;
	const Fl__Task *task;
	int rc = 0;

	store_iterate(table->view, STORE_NODE, &i);
	while (!rc && (node = store_next(&i)))
		rc = mesh_mark(table, MESH_NODE, node->id);
	store_iterate(table->view, STORE_SERVICE, &i);
	while (!rc && (service = store_next(&i)))
		rc = mark_service(table, service->id);
	/* Of a service that was removed, tasks may be left. */
	store_iterate(table->view, STORE_TASK, &i);
	while (!rc && (task = store_next(&i)))
		if (task_is_up(task) || mesh_task_is_coming(task))
			rc = mesh_mark_service_of(table, task);
	/* Of what was inherited, some may be gone. */
	for (enum mesh_kind kind = 0; kind < MESH_KINDS; kind++)
		mesh_mark_all(table, kind);
	return rc;
}

/* Versions of two leaderships must not be taken for each other, whatever either knows of the
 * other: hence at random. */
static uint64_t new_leadership(uint64_t other)
{
	uint32_t number = 0;

	do
		if (getrandom(&number, sizeof(number), 0) != sizeof(number))
			number++;
	while (!(number >> 8) || number >> 8 == other >> MESH_CHANGE_BITS);
	return (uint64_t)(number >> 8) << MESH_CHANGE_BITS;
}

int mesh_table_reset(struct mesh_table *table, const struct store_view *view,
		     const Fl__MeshUpdate *inherited)
{
	const uint64_t other = inherited ? inherited->version : table->leadership;
	int rc = 0;

	clear(table);
	*table = (struct mesh_table){
	    .view = store_view_hold(view),
	    .leadership = new_leadership(other),
	    .change = 1,
	    .store_index = store_view_index(view),
	    .pools_dirty = true,
	    .settings_dirty = true,
	    .message_size = table->message_size,
	};
	list_init(&table->changes);
	list_init(&table->dirty);
	mesh_sync_key_begin(table, inherited);
	if (inherited && inherited->complete && !inherited->more)
		rc = inherit(table, inherited);
	return rc ? rc : mark_all(table);
}

/* -- building --------------------------------------------------------------------------------- */

static int item_build(struct mesh_table *table, struct mesh_item *item)
{
	bool listed;
	int rc;

	if (item->kind == MESH_NODE)
		rc = node_build(table, (struct mesh_node *)item, &listed);
	else if (item->kind == MESH_SERVICE)
		rc = mesh_service_build((struct mesh_service *)item, table, table->change + 1,
					&listed);
	else
		rc = mesh_overlay_build((struct mesh_overlay *)item, table, table->change + 1,
					&listed);
	if (rc < 0)
		return rc;
	if (item->kind == MESH_SERVICE)
		table->had_canary_tasks |= ((struct mesh_service *)item)->has_canary_tasks;
	if (!listed)
		return mesh_item_remove(table, item);
	if (item->kind == MESH_SERVICE)
		follow_families(table, balancing_families(&((struct mesh_service *)item)->balancing, 0));
	mesh_ramp_note(table, item);
	if (rc || !item->changed)
		mesh_item_changed(table, item);
	return 0;
}

/* True: it is looked at again by the next build. */
static bool keep_back(struct mesh_table *table, struct mesh_item *item)
{
	const bool gathers = table->patient && item->kind == MESH_SERVICE &&
			     mesh_service_grows((struct mesh_service *)item, table);

	table->gathering += gathers;
	return gathers;
}

/* Nodes first, as what services are told with depends on them. */
static int build_dirty(struct mesh_table *table, bool nodes)
{
	struct list *next;
	int rc = 0;

	for (struct list *at = table->dirty.next; !rc && at != &table->dirty; at = next) {
		struct mesh_item *item = LIST_ENTRY(at, struct mesh_item, dirty);

		next = at->next;
		if ((item->kind == MESH_NODE) != nodes || (!nodes && keep_back(table, item)))
			continue;
		list_remove(at);
		rc = item_build(table, item);
	}
	return rc;
}

/* Where there are many nodes each is told with fewer addresses, so that all are found in the data
 * planes' index. */
static void share_addresses(struct mesh_table *table)
{
	size_t each = MESH_NODE_ADDRESSES_MAX, each6 = MESH_NODE_ADDRESSES_MAX;

	while (each > MESH_NODE_ADDRESSES_MIN && each * table->nodes.count > MESH_ADDRESSES_MAX)
		each /= 2;
	while (each6 > 1 && each6 * table->nodes.count > MESH_ADDRESSES6_MAX)
		each6 /= 2;
	if (each == table->node_addresses && each6 == table->node_addresses6)
		return;
	table->node_addresses = each;
	table->node_addresses6 = each6;
	mesh_mark_all(table, MESH_NODE);
}

int mesh_table_build(struct mesh_table *table)
{
	const bool has_news = !list_is_empty(&table->dirty);
	bool used_ipv6;
	int rc = 0;

	if (!table->view)
		return 0;
	table->gathering = 0;
	share_addresses(table);
	if (table->settings_dirty)
		rc = take_settings(table);
	if (!rc)
		rc = build_dirty(table, true);
	if (!rc && has_news)
		rc = mesh_ejections_follow(table);
	if (!rc && table->pools_dirty) {
		mesh_sync_key_follow(table);
		rc = mesh_copiers_follow(table);
	}
	table->pools_dirty = rc != 0;
	used_ipv6 = table->uses_ipv6;
	if (!rc)
		rc = build_dirty(table, false);
	return rc || used_ipv6 == table->uses_ipv6 ? rc : build_dirty(table, true);
}

void mesh_table_be_patient(struct mesh_table *table, bool patient)
{
	table->patient = patient;
}

bool mesh_table_gathers(const struct mesh_table *table)
{
	return table->gathering > 0;
}

uint64_t mesh_table_version(const struct mesh_table *table)
{
	return table->leadership | table->change;
}
