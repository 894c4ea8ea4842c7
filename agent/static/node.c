/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/static/node.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "agent/static/field.h"
#include "lbtables/packet/vtep6.h"

enum { NODES_SHOWN_MAX = 8 };

static int read_node_state(const struct json_place *place, struct static_node *node)
{
	enum { UP, DRAIN, DOWN };
	static const char *const states[] = {[UP] = "up", [DRAIN] = "drain", [DOWN] = "down", NULL};
	unsigned int state = UP;
	const int rc = json_place_given(place) ? json_place_choice(place, states, &state) : 0;

	node->drained = state == DRAIN;
	node->down = state == DOWN;
	return rc;
}

static int read_vtep(const struct json_place *place, struct static_node *node)
{
	const char *text = json_string_value(place->value);
	int rc;

	if (text && strchr(text, ':')) {
		rc = mesh_field_address6(place, &node->vtep6);
		node->vtep = vtep_of(ip_address_of6(node->vtep6));
		return rc;
	}
	return mesh_field_address(place, &node->vtep);
}

static int read_node(const struct json_place *place, struct static_node *node)
{
	static const char *const keys[] = {"name", "vtep", "addresses", "mtu", "state", NULL};
	int rc = json_place_object(place, keys);
	const struct json_place name = json_place_member(place, "name");
	const struct json_place vtep = json_place_member(place, "vtep");
	const struct json_place addresses = json_place_member(place, "addresses");
	const struct json_place mtu = json_place_member(place, "mtu");
	const struct json_place state = json_place_member(place, "state");

	if (rc == 0)
		rc = mesh_field_name(&name, node->name);
	if (rc == 0)
		rc = read_vtep(&vtep, node);
	if (rc == 0 && json_place_given(&mtu))
		rc = mesh_field_mtu(&mtu, &node->mtu);
	if (rc == 0)
		rc = read_node_state(&state, node);
	if (rc < 0)
		return rc;
	if (json_place_given(&addresses))
		return mesh_field_any_addresses(&addresses, &node->addresses, &node->address_count, &node->addresses6);
	return mesh_node_default_addresses(node) ? json_place_error(place, -ENOMEM, "not enough memory to read it") : 0;
}

static int compare_nodes(const void *a, const void *b)
{
	const struct static_node *const *x = a, *const *y = b;

	return strcmp((*x)->name, (*y)->name);
}

static int compare_node_name(const void *name, const void *node)
{
	const struct static_node *const *x = node;

	return strcmp(name, (*x)->name);
}

int mesh_nodes_read(const struct json_place *place, struct mesh *mesh,
		    struct mesh_node_index *index)
{
	int rc = json_place_list(place, 1, MESH_NODES_MAX, sizeof(*mesh->nodes), &mesh->nodes, &mesh->node_count);

	for (size_t i = 0; i < mesh->node_count && rc == 0; i++) {
		const struct json_place item = json_place_item(place, i);
		rc = read_node(&item, &mesh->nodes[i]);
	}
	if (rc == 0)
		rc = json_place_room(place, mesh->node_count, sizeof(*index->by_name), &index->by_name);
	if (rc < 0)
		return rc;
	for (size_t i = 0; i < mesh->node_count; i++)
		index->by_name[i] = &mesh->nodes[i];
	qsort(index->by_name, mesh->node_count, sizeof(*index->by_name), compare_nodes);
	index->nodes = mesh->nodes;
	index->count = mesh->node_count;
	return 0;
}

void mesh_node_index_close(struct mesh_node_index *index)
{
	free(index->by_name);
}

int mesh_node_find(const struct mesh_node_index *index, const struct json_place *place,
		   const char *name, const char *origin, uint32_t *node)
{
	const struct static_node *const *found =
	    bsearch(name, index->by_name, index->count, sizeof(*found), compare_node_name);
	char list[NODES_SHOWN_MAX * 32] = "";
	size_t length = 0;

	if (found) {
		*node = (uint32_t)(*found - index->nodes);
		return 0;
	}
	for (uint32_t i = 0; i < index->count && i < NODES_SHOWN_MAX; i++)
		length += (size_t)snprintf(list + length, sizeof(list) - length, "%s%.28s",
					   i ? ", " : "", index->nodes[i].name);
	return json_place_error(place, -EINVAL, "no node is called \"%s\"%s%s; nodes are %s%s",
				json_shown(name).text, origin[0] ? " " : "", origin, list,
				index->count > NODES_SHOWN_MAX ? ", ..." : "");
}
