/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_CONTROL_MESH_BED_H
#define FL_TESTS_UNIT_CONTROL_MESH_BED_H
/* A cluster whose leader keeps a mesh table, and nodes that are told of it. */
#include "agent/mesh/state.h"
#include "control/mesh/state.h"
#include "tests/unit/control/allocator/allocation.h"

struct mesh_bed {
	struct cluster c; /* first: its callbacks come with it alone */
	struct mesh_table *table;
};

static inline void bed_heard(struct cluster *c, const struct store_event *events, size_t count)
{
	struct mesh_bed *bed = (struct mesh_bed *)c;

	assert_int_equal(mesh_table_handle(bed->table, view(c), events, count), 0);
}

static inline void bed_open(struct mesh_bed *bed)
{
	cluster_open(&bed->c);
	bed->c.allocator = allocator_new();
	bed->table = mesh_table_new();
	assert_true(bed->c.allocator && bed->table);
	bed->c.heard = bed_heard;
	put_cluster(&bed->c, "10.0.0.0/8", 8);
	put_network(&bed->c, (struct test_network){.id = "in", .name = "ingress", .ingress = true});
	cluster_run(&bed->c);
	assert_int_equal(mesh_table_reset(bed->table, view(&bed->c), NULL), 0);
}

static inline void bed_close(struct mesh_bed *bed)
{
	mesh_table_free(bed->table);
	cluster_close(&bed->c);
}

static inline void put_node(struct cluster *c, const char *id, const char *address, bool down)
{
	Fl__Node node = FL__NODE__INIT;
	Fl__NodeDescription description = FL__NODE_DESCRIPTION__INIT;
	Fl__NodeStatus status = FL__NODE_STATUS__INIT;

	description.hostname = t(id);
	description.vtep = t(address);
	status.addr = t(address);
	status.has_state = true;
	status.state = down ? FL__NODE_STATUS__STATE__DOWN : FL__NODE_STATUS__STATE__READY;
	node.id = t(id);
	node.has_membership = true;
	node.membership = FL__NODE__MEMBERSHIP__ACCEPTED;
	node.description = &description;
	node.status = &status;
	cluster_put(c, &node.base);
}

/* A new task that the allocator has seen, on its node. */
static inline void place_task(struct cluster *c, const char *id, const char *service,
			      const char *node)
{
	Fl__Task task;

	put_new_task(c, id, service);
	cluster_run(c);
	task = *get_task(c, id);
	task.node_id = t(node);
	cluster_put(c, &task.base);
}

static inline void set_health(struct cluster *c, const char *id, bool healthy)
{
	Fl__Task task = *get_task(c, id);
	Fl__TaskStatus status = *task.status;

	status.has_healthy = true;
	status.healthy = healthy;
	task.status = &status;
	cluster_put(c, &task.base);
}

/* Services that a node has lost. */
struct bed_lost {
	char ids[64][32];
	size_t count;
};

static inline bool bed_knows(const struct mesh_state *node, const char *id)
{
	for (size_t i = 0; i < node->services.count; i++)
		if (strcmp(node->services.items[i].id, id) == 0)
			return true;
	return false;
}

/* Takes a message and notes what went with it. */
static inline void bed_update(struct mesh_state *node, const Fl__MeshUpdate *update,
			      struct bed_lost *lost)
{
	struct bed_lost before = {0};

	for (size_t i = 0; i < node->services.count && i < COUNT(before.ids); i++)
		snprintf(before.ids[before.count++], sizeof(before.ids[0]), "%s",
			 node->services.items[i].id);
	assert_int_equal(mesh_state_update(node, update), 0);
	for (size_t i = 0; lost && i < before.count; i++)
		if (!bed_knows(node, before.ids[i]) && lost->count < COUNT(lost->ids))
			strcpy(lost->ids[lost->count++], before.ids[i]);
}

/* All that a node lacks. Returns the bytes. Whatever comes in several messages, no service is gone
 * in between. */
static inline size_t tell(struct mesh_bed *bed, struct mesh_state *node)
{
	uint64_t base = node->version;
	struct bed_lost lost = {0};
	size_t size, total = 0;
	const void *bytes;

	assert_int_equal(mesh_table_build(bed->table), 0);
	while ((bytes = mesh_table_update(bed->table, &base, &size))) {
		Fl__MeshUpdate *update = fl__mesh_update__unpack(NULL, size, bytes);

		assert_non_null(update);
		bed_update(node, update, &lost);
		assert_int_equal(node->version, base);
		assert_int_equal(node->more, base != mesh_table_version(bed->table));
		fl__mesh_update__free_unpacked(update, NULL);
		total += size;
	}
	assert_int_equal(size, 0);
	assert_int_equal(node->version, mesh_table_version(bed->table));
	for (size_t i = 0; i < lost.count; i++)
		assert_false(bed_knows(node, lost.ids[i]));
	return total;
}

/* They know the same, whatever way it came. */
static inline void assert_same_mesh(struct mesh_state *a, struct mesh_state *b)
{
	Fl__MeshUpdate *messages[2];
	uint8_t *bytes[2];
	size_t sizes[2];

	for (int i = 0; i < 2; i++) {
		messages[i] = mesh_state_message(i ? b : a);
		assert_non_null(messages[i]);
		sizes[i] = fl__mesh_update__get_packed_size(messages[i]);
		bytes[i] = malloc(sizes[i]);
		assert_non_null(bytes[i]);
		fl__mesh_update__pack(messages[i], bytes[i]);
		free(messages[i]);
	}
	assert_int_equal(sizes[0], sizes[1]);
	assert_memory_equal(bytes[0], bytes[1], sizes[0]);
	free(bytes[0]);
	free(bytes[1]);
}

static inline const Fl__MeshService *service_of(const struct mesh_state *node, const char *id)
{
	for (size_t i = 0; i < node->services.count; i++)
		if (strcmp(node->services.items[i].id, id) == 0)
			return mesh_state_service(node, i);
	return NULL;
}
#endif
