/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_MESH_TABLE_H
#define FL_CONTROL_MESH_TABLE_H
/*
 * What the data planes of all nodes are to hold, made by the leader from the store: nodes,
 * published ports, backends, and each service's ring. A ring depends on its history, so that a
 * change moves as few flows as it must; it is therefore sent as data.
 *
 *   task                                        backend
 *   running, and healthy if it has a check      ACTIVE, with a weight by its node and its share (shares.h)
 *   told to stop, unhealthy, or node suspect    DRAIN: keeps its connections
 *   ejected (ejections.c)                       DRAIN, marked
 *   over, or its node down                      none: nobody is sent there any more
 *
 * Services on overlay networks are told beside them, with their tasks' addresses there; the same
 * table says which of these take new connections.
 *
 * If a service has no backend left but on suspect nodes, those stay ACTIVE: a guess must not take
 * down what may well work. If it has none there either, its ports lead to its tasks on nodes that
 * are down and behind, but not suspect: their machines answer, and only their daemons are away.
 *
 * A node answers published ports on its data-path address, on the one that it is known by, and on
 * all others that it tells of. The latter are not in the store: a new leader goes on with what its
 * own node was told of them, until the nodes tell it anew.
 *
 * Each change of anything has a version, and the table remembers what changed at which: whoever has
 * version n is sent what changed since, be it after a minute's absence. Pure: no clock, no socket.
 */
#include "control/store/store.h"

#include "control/proto/cluster.pb-c.h"

struct mesh_table;

struct mesh_table *mesh_table_new(void); /* NULL: no memory */
void mesh_table_free(struct mesh_table *table);

/*
 * A new leader begins with the store and, if it has it, with what its own node was told last by the
 * leader before (complete; NULL: nothing), whose rings and generations then go on. -ENOMEM from any
 * call: reset.
 */
int mesh_table_reset(struct mesh_table *table, const struct store_view *view,
		     const Fl__MeshUpdate *inherited);
int mesh_table_handle(struct mesh_table *table, const struct store_view *view,
		      const struct store_event *events, size_t count);
/* A node may not forward any more, or does again. After a reset no node is suspect. */
int mesh_table_suspect(struct mesh_table *table, const char *node_id, bool suspect);
/* A node forwards by tables that no daemon updates, or is up to date again. Rings ignore this
 * unless the node is down. Overlay networks avoid its tasks, because it cannot answer tasks that
 * have started since. After a reset no node is behind. */
int mesh_table_behind(struct mesh_table *table, const char *node_id, bool behind);
/* What a node says of itself: its own IPv4 addresses, on which it answers as well; in network byte
 * order, good for the call. Two nodes may have the same one. -ENOMEM. */
int mesh_table_set_addresses(struct mesh_table *table, const char *node_id,
			     const uint32_t *addresses, size_t count);
/* The same for NodeAddresses.addresses6. */
void mesh_table_set_addresses6(struct mesh_table *table, const char *node_id, ProtobufCBinaryData addresses);
/* The MTU of the interface that its tunnel uses, as it says; 0: it does not. */
void mesh_table_set_mtu(struct mesh_table *table, const char *node_id, uint32_t mtu);
/* Rings of what changed since the last call; the version is another if anything is. */
int mesh_table_build(struct mesh_table *table);
/*
 * Each change of a ring moves connections, so tasks that start together are to be one change. A
 * patient table therefore keeps back a ring that would only grow while more tasks of its service
 * are starting, and says with mesh_table_gathers that it does.
 */
void mesh_table_be_patient(struct mesh_table *table, bool patient);
bool mesh_table_gathers(const struct mesh_table *table);
/* True: a ramp's next step or a copier's replacement is due, so build. The second says when that will be; 0: never. */
bool mesh_table_set_time(struct mesh_table *table, uint64_t now_ms);
uint64_t mesh_table_due_ms(const struct mesh_table *table);
uint64_t mesh_table_version(const struct mesh_table *table); /* never 0; differs between leaders */
enum { MESH_CHANGE_BITS = 40 }; /* of a version: what changed; above them, under which leader */
/* Whether who has version `has` has all that came with version `wanted`. */
static inline bool mesh_version_covers(uint64_t has, uint64_t wanted)
{
	return has >> MESH_CHANGE_BITS == wanted >> MESH_CHANGE_BITS && has >= wanted;
}

/*
 * Packs every change since version *base as a MeshUpdate; 0 or an unknown version gets the whole
 * table. Callers with the same base get the same bytes, which are good until the next call. A
 * message is bounded, and *base becomes the version that it brings: call again until that is
 * mesh_table_version. NULL: no change, or no memory (*size is then SIZE_MAX).
 */
const void *mesh_table_update(struct mesh_table *table, uint64_t *base, size_t *size);
#endif
