/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_XDP_H
#define FL_DATAPLANE_KERNEL_XDP_H
/* The xdp driver's own state, shared by xdp.c (its life) and apply.c (its changes). */
#include <bpf/libbpf.h>
#include <limits.h>
#include <net/if.h>

#include "dataplane/announce/announcer.h"
#include "dataplane/dataplane.h"
#include "dataplane/machine/cutter.h"
#include "dataplane/machine/interfaces.h"
#include "dataplane/machine/neighbours.h"
#include "dataplane/machine/orphans.h"
#include "dataplane/machine/reserve.h"
#include "dataplane/machine/uplink.h"
#include "dataplane/status.h"
#include "dataplane/sync/sync.h"
#include "dataplane/kernel/load/attach.h"
#include "dataplane/kernel/apply/compiled.h"
#include "dataplane/kernel/tunnel/encryption.h"
#include "dataplane/kernel/load/entries.h"
#include "dataplane/kernel/apply/flow_events.h"
#include "dataplane/kernel/apply/flow_room.h"
#include "dataplane/kernel/load/growth.h"
#include "dataplane/kernel/apply/hairpin.h"
#include "dataplane/kernel/tunnel/ipsec.h"
#include "dataplane/kernel/load/ipv6.h"
#include "dataplane/kernel/apply/liveness.h"
#include "dataplane/kernel/load/loader.h"
#include "dataplane/kernel/apply/namespaces.h"
#include "dataplane/kernel/overlay/networks.h"
#include "dataplane/kernel/apply/outgoing.h"
#include "dataplane/kernel/apply/routing.h"
#include "dataplane/kernel/apply/seen.h"
#include "dataplane/kernel/apply/sysctls.h"
#include "dataplane/kernel/apply/servers.h"
#include "dataplane/kernel/apply/sockets.h"
#include "dataplane/kernel/apply/recount.h"
#include "dataplane/kernel/apply/sweep.h"
#include "dataplane/kernel/tunnel/tunnel6.h"
#include "dataplane/kernel/tunnel/tunnel_port.h"

/* What a driver on top of this one asks for. */
struct xdp_hooks {
	/* The uplink gets fl_uplink_steer, which gives frames to the sockets of another forwarder. */
	bool steer;
	bool single_thread; /* for a forked child */
	void (*grace)(void *context); /* waits for further readers of the tables; may be NULL */
	/* A backend's entry is another now (tables_on_move); may be NULL. */
	void (*moved)(void *context, uint32_t from, uint32_t to);
	void (*server_added)(void *context, uint32_t id); /* its counters begin at 0; may be NULL */
	void *context;
};

struct dataplane {
	struct xdp_hooks hooks;
	struct uplink uplink;
	uint32_t attached; /* the interface that has the uplink's programs; 0: none, try again */
	char uplink_name[IF_NAMESIZE]; /* as it was named; uplink may be its bridge */
	struct interfaces others;      /* where clients come besides */
	struct cutter cutter;          /* has its program with them */
	struct interfaces listed;      /* all that the last apply found, tasks' links too */
	bool followed;                 /* others have their programs */
	enum dp_uplink_mode uplink_mode;
	char pin_dir[PATH_MAX / 2];
	char reason[512];     /* why tc is alone on the uplink */
	char cgroup[PATH_MAX]; /* as dp_options has it, if has_cgroup */
	bool has_cgroup;
	char no_sockets[512]; /* why ports do not answer at localhost; empty: they do */
	char description[1536];
	struct dp_status status, pinned_status;
	bool has_pinned_status; /* this process has written it */
	struct self_test self_test;
	bool tests_itself;
	struct loader loader;
	bool has_applied;
	bool is_new;          /* this process has made the tables, and not applied a mesh yet */
	bool sockets_are_due; /* the next apply attaches the socket hooks */
	enum xdp_mode mode;
	struct xdp_maps maps;
	struct tables *tables; /* NULL: xdp_reopen has failed */
	struct growth growth;
	struct flow_room flow_room;
	struct sweep sweep, sweep6;
	struct servers servers;
	struct routing routing;
	struct sysctls sysctls;
	struct recount recount;
	struct liveness liveness;
	struct neighbours *neighbours;
	struct ipsec ipsec;
	struct encryption encryption;
	struct seen seen;
	struct compiled compiled;
	struct in_addr *peers;
	uint32_t *peer_mtus; /* of their uplinks, 0: not known */
	struct in_addr *peer_hops; /* towards them, 0: not known */
	uint32_t peer_count;
	bool follows; /* dp_mesh.follows_addresses */
	bool narrow; /* the way to one of them carries less than the uplink */
	unsigned int hz;
	uint64_t reserved[RESERVE_WORDS]; /* local ports that are published */
	struct error unreserved;          /* why they are not reserved; code 0: they are */
	struct outgoing outgoing;
	struct orphans orphans;
	enum hairpin_state hairpin;
	struct namespaces namespaces;
	struct networks networks;
	struct tunnel_port tunnel_port;
	struct tunnel6 tunnel6;
	uint32_t missing; /* interfaces that the last apply did not find */

	/* From here on, all outlives xdp_reopen: the threads of the copies and of the election go on during a growth. */
	int events; /* epoll: those threads, and the netlink sockets of neighbours and ipsec */
	struct sync_board board;
	struct sync *sync;
	struct flow_events flow_events;
	struct announcer *announcer;
};

static inline struct announcing_node xdp_announcing_node(struct dataplane *dp)
{
	return (struct announcing_node){.is_alone = liveness_is_alone(&dp->liveness) && !sync_has_peer(dp->sync),
					.has_servers = dp->servers.survival.now.reason != DP_SURVIVAL_NO_SERVERS,
					.unusable_servers = dp->servers.unusable,
					.mtu = dp->uplink.mtu,
					.events = dp->events,
					.board = &dp->board,
					.neighbours = dp->neighbours};
}

/* hooks may be NULL. */
int xdp_open_with(const struct dp_options *options, const struct xdp_hooks *hooks,
		  struct dataplane **out, struct error *error);

/* Closes and opens it in place, with the same descriptor. An apply must follow. */
int xdp_reopen(struct dataplane *dp, struct error *error);

int xdp_apply(struct dataplane *dp, const struct dp_mesh *mesh, struct dp_applied *applied,
	      struct error *error);
/* Tells the programs that the daemon is there, for FOLLOWS_S from now. */
void xdp_set_follows(struct dataplane *dp);
/* Asks the kernel for the way to every other node, and writes it and what it carries into the tables. */
void xdp_set_next_hops(struct dataplane *dp);
/* Loads the socket hooks for the tables that the node has now, in place of those that run. */
int xdp_attach_sockets(struct dataplane *dp, struct error *error);
#endif
