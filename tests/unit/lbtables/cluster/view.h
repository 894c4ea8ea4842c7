/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_CLUSTER_VIEW_H
#define FL_TESTS_UNIT_LBTABLES_CLUSTER_VIEW_H
/*
 * The mesh as a leader publishes it or a mesh file states it: nodes, backends and, from a leader,
 * rings. Each change makes a new view, and each node applies views at its own pace. A view is a
 * plain value.
 */
#include <stdbool.h>
#include <stdint.h>

#include "lbtables/write/tables.h"

enum {
	NODES_MAX = 12,
	SERVICES = 2,
	BACKENDS_MAX = 14,    /* of a service */
	VIEW_RING_MAX = 8209, /* the size that the weights of history.c can need */
};

struct view_node {
	uint32_t vtep, address; /* vtep 0: unused */
	uint16_t mtu;           /* of packets inside tunnels to and from it */
	bool down;
};

struct view_backend {
	uint32_t task; /* serial */
	uint32_t vtep;
	uint16_t weight; /* 0: it drains */
	bool down;
};

struct view_service {
	struct view_backend backends[BACKENDS_MAX];
	uint32_t backend_count;
	struct balancing balancing;
	uint32_t generation, ring_size;
	uint16_t owners[VIEW_RING_MAX]; /* indexes into backends */
};

struct view {
	uint32_t version;
	uint32_t floating_vtep; /* the node that holds the floating address */
	struct view_node nodes[NODES_MAX];
	struct view_service services[SERVICES];
};

void view_task_mac(uint32_t task, uint8_t mac[6]);
/* NULL: not listed. */
const struct view_node *view_find_node(const struct view *v, uint32_t vtep);
const struct view_backend *view_find_backend(const struct view_service *s, uint32_t task);
uint32_t view_active_backends(const struct view_service *s);

/* Builds the ring of s from that of previous, as a leader does, and numbers it after previous. */
void view_plan_ring(struct view_service *s, const struct view_service *previous);
struct tables_given view_given_ring(const struct view_service *s);
#endif
