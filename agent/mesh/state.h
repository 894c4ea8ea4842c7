/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_MESH_STATE_H
#define FL_AGENT_MESH_STATE_H
/*
 * The mesh as the leader told it: takes MeshUpdates in and says what that makes. Pure.
 *
 * A service is always one that was told, whole and checked: its ring is one of its backends. When a
 * complete mesh comes in several messages, what it does not name stays until the last of them.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "control/proto/cluster.pb-c.h"

enum { MESH_STATE_KEY_SIZE = 16 };

/* A message, and its place among those that wait to be freed. */
struct mesh_state_kept {
	ProtobufCMessage *message; /* Fl__MeshNode, Fl__MeshService, Fl__OverlayService */
	struct mesh_state_kept *next;
};
/* Sorted by id. */
struct mesh_state_item {
	const char *id; /* the message's */
	struct mesh_state_kept *kept;
	uint32_t told; /* in which of the complete meshes */
};
struct mesh_state_list {
	struct mesh_state_item *items;
	size_t count;
};

struct mesh_state {
	uint64_t version;    /* 0: nothing is known, or not all */
	uint64_t store_index; /* of the last whole version that had one */
	bool more;           /* the rest of it is on its way */
	bool takes_starting; /* as the last message has it */
	bool tells_overlay;  /* as all of them have since it was told completely */
	uint32_t told;
	uint8_t key[MESH_STATE_KEY_SIZE];
	uint32_t vni, vxlan_port;
	uint8_t families; /* as dp_mesh's */
	uint32_t max_flows, max_slots, max_backends; /* as in dp_options */
	Fl__MeshEncryption encryption; /* all 0: no leader has told it */
	struct mesh_state_list nodes, services, overlay;
	bool lent;
	struct mesh_state_kept *gone; /* while it was lent */
};

void mesh_state_clear(struct mesh_state *state);
/*
 * -ESTALE: it changes another version; nothing has changed. -EBADMSG, -ENOMEM: some of it may have
 * been taken; what is here is good for use, but its version is 0, and all is to be told again.
 */
int mesh_state_update(struct mesh_state *state, const Fl__MeshUpdate *update);

const Fl__MeshNode *mesh_state_node(const struct mesh_state *state, const char *id);
static inline const Fl__MeshService *mesh_state_service(const struct mesh_state *state, size_t i)
{
	return (const Fl__MeshService *)state->services.items[i].kept->message;
}
static inline const Fl__OverlayService *mesh_state_overlay(const struct mesh_state *state, size_t i)
{
	return (const Fl__OverlayService *)state->overlay.items[i].kept->message;
}
static inline const Fl__MeshNode *mesh_state_node_at(const struct mesh_state *state, size_t i)
{
	return (const Fl__MeshNode *)state->nodes.items[i].kept->message;
}

/* Between the two, services' names and rings' owners stay where they are, also of services that
 * change or go: another thread reads them. */
void mesh_state_lend(struct mesh_state *state);
void mesh_state_take_back(struct mesh_state *state);

/* All of it as one message, which borrows from the state. free() gives it back. NULL: no memory. */
Fl__MeshUpdate *mesh_state_message(const struct mesh_state *state);
#endif
