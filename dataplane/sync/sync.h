/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_SYNC_SYNC_H
#define FL_DATAPLANE_SYNC_SYNC_H
/* The driver's thread that copies flows. It maps the tables by itself, and so goes on during an apply or a growth. */
#include "dataplane/dataplane.h"
#include "dataplane/survival.h"
#include "dataplane/sync/board.h"
#include "dataplane/sync_status.h"

struct sync; /* all functions take NULL: the node copies no flows */

struct sync_setup {
	const char *pin_dir;
	int events; /* an epoll set that wakes for sync_work */
	struct sync_board *board;
	struct lb_events *flow_events; /* with a port for copies */
	bool has_forwarder;            /* fairlead-dpdk */
};

/* After an apply, with imports held. It starts, changes or ends *sync. */
int sync_apply(struct sync **sync, struct sync_setup setup, const struct dp_mesh *mesh, struct error *error);
/* Sends the youngest flows first, which takes 2 s at most. */
void sync_close(struct sync *sync);

/* An import may add a server, so the driver holds imports while it adds or frees one, and while flows change tables. */
void sync_hold_imports(struct sync *sync, bool holds);
/* After the programs have changed to other tables. */
void sync_follow_tables(struct sync *sync);
/* Copies wait for a crowded table to grow. After this call they take what room there is. */
void sync_note_failed_growth(struct sync *sync);
/* As of the last sync_work: the most entries that a peer has in use. This node needs as many to succeed it. */
uint64_t sync_entries_of_peers(const struct sync *sync);

/* Once a second, and after events. It reports the servers that imports have added. True: the node still awaits its peers' flows. */
bool sync_work(struct sync *sync, director_added *added, void *context);
/* As of that call. It is quicker than the tunnel's probes to notice a peer that has started. */
bool sync_has_peer(const struct sync *sync);
/* Likewise: its last peer has gone, and the next apply ends it. */
bool sync_is_idle(const struct sync *sync);
/* As sync_peers_judge, in the order of the mesh's directors. The entries beyond them have DP_SURVIVAL_NO_COPIES. */
void sync_judge(struct sync *sync, struct dp_successor successors[DP_SYNC_NODES_MAX - 1]);
#endif
