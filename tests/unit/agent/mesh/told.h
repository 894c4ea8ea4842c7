/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_AGENT_MESH_TOLD_H
#define FL_TESTS_UNIT_AGENT_MESH_TOLD_H
/*
 * A mesh as a leader tells it, to be changed before it is taken in:
 *
 *	n1 192.0.2.1, also 198.51.100.1     n2 192.0.2.2, MTU 1400
 *	web 8000 -> 80/tcp    a on n1, 10.0.0.2    b on n2, 10.0.0.3, twice its weight
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <arpa/inet.h>
#include <cmocka.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "agent/mesh/plan.h"
#include "agent/mesh/tasks.h"
#include "lbtables/rules/ring.h"

enum { RING = 61 }; /* slots: a prime */

static struct mesh_state state;

static struct told {
	Fl__MeshUpdate update;
	Fl__MeshNode nodes[2], *node_list[2];
	Fl__MeshService service, *service_list[1];
	Fl__MeshPort port, *port_list[1];
	Fl__MeshBackend backends[2], *backend_list[2];
	Fl__MeshRing ring;
	uint32_t addresses[2][2];
	uint8_t macs[2][6], key[16];
	uint16_t owners[RING];
} told;

static inline char *text(const char *from)
{
	return (char *)(uintptr_t)from;
}

static inline void make_ring(void)
{
	struct ring_backend names[2];

	for (int i = 0; i < 2; i++)
		names[i] = (struct ring_backend){.name = ring_name(told.macs[i], 6),
						 .weight = (uint16_t)told.backends[i].weight};
	assert_true(ring_build(names, 2, RING, NULL, 0, told.owners) >= 0);
	told.ring.size = RING;
	told.ring.has_owners = true;
	told.ring.owners = (ProtobufCBinaryData){sizeof(told.owners), (uint8_t *)told.owners};
	told.ring.checksum = ring_checksum(names, told.owners, RING);
	told.ring.has_checksum = told.ring.has_size = told.ring.has_generation = true;
	told.ring.generation = 1;
}

static inline void make_nodes(void)
{
	for (int i = 0; i < 2; i++) {
		Fl__MeshNode *node = &told.nodes[i];

		fl__mesh_node__init(node);
		node->id = text(i ? "n2" : "n1");
		node->has_vtep = true;
		node->vtep = htonl(0xc0000201U + (uint32_t)i);
		told.addresses[i][0] = node->vtep;
		told.addresses[i][1] = htonl(0xc6336401U + (uint32_t)i);
		node->addresses = told.addresses[i];
		node->n_addresses = 2;
		node->has_mtu = i;
		node->mtu = i ? 1400 : 0;
		told.node_list[i] = node;
	}
	told.update.nodes = told.node_list;
	told.update.n_nodes = 2;
}

static inline void make_service(void)
{
	fl__mesh_service__init(&told.service);
	fl__mesh_port__init(&told.port);
	fl__mesh_ring__init(&told.ring);
	told.service.id = text("s1");
	told.service.name = text("web");
	told.port.has_published = told.port.has_target = told.port.has_protocol = true;
	told.port.published = 8000;
	told.port.target = 80;
	told.port.protocol = FL__PORT_CONFIG__PROTOCOL__TCP;
	told.port_list[0] = &told.port;
	told.service.ports = told.port_list;
	told.service.n_ports = 1;
	for (int i = 0; i < 2; i++) {
		Fl__MeshBackend *backend = &told.backends[i];

		fl__mesh_backend__init(backend);
		memcpy(told.macs[i], i ? "\x02\x42\x0a\0\0\x03" : "\x02\x42\x0a\0\0\x02", 6);
		backend->has_mac = backend->has_address = backend->has_weight = backend->has_state =
		    true;
		backend->mac = (ProtobufCBinaryData){6, told.macs[i]};
		backend->address = htonl(0x0a000002U + (uint32_t)i);
		backend->weight = 1 + (uint32_t)i;
		backend->task_id = text(i ? "b" : "a");
		backend->node_id = text(i ? "n2" : "n1");
		told.backend_list[i] = backend;
	}
	told.service.backends = told.backend_list;
	told.service.n_backends = 2;
	told.service.ring = &told.ring;
	make_ring();
	told.service_list[0] = &told.service;
	told.update.services = told.service_list;
	told.update.n_services = 1;
}

static inline int set_up(void **unused)
{
	(void)unused;
	memset(&told, 0, sizeof(told));
	fl__mesh_update__init(&told.update);
	told.update.has_version = told.update.has_complete = told.update.has_key = true;
	told.update.version = 1;
	told.update.complete = true;
	told.update.key = (ProtobufCBinaryData){16, told.key};
	told.update.has_vni = told.update.has_vxlan_port = true;
	told.update.vni = 4096;
	told.update.vxlan_port = 4789;
	make_nodes();
	make_service();
	return 0;
}

static inline int tear_down(void **unused)
{
	(void)unused;
	mesh_state_clear(&state);
	mesh_state_take_back(&state);
	return 0;
}

/* The next change, with no node and no service yet. */
static inline void next(void)
{
	told.update.complete = false;
	told.update.has_since = true;
	told.update.since = told.update.version++;
	told.update.n_nodes = told.update.n_services = 0;
}
#endif
