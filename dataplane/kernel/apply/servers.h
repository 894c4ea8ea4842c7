/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_APPLY_SERVERS_H
#define FL_DATAPLANE_KERNEL_APPLY_SERVERS_H
/* The driver's part of the director: pools, the egress filter and expiry. */
#include "dataplane/dataplane.h"
#include "dataplane/kernel/apply/old_frontends.h"
#include "dataplane/kernel/apply/old_ports.h"
#include "dataplane/kernel/apply/old_sources.h"
#include "dataplane/kernel/apply/route_marks.h"
#include "dataplane/kernel/apply/server_routes.h"
#include "dataplane/kernel/apply/survival.h"
#include "dataplane/kernel/apply/tickles.h"
#include "dataplane/machine/interfaces.h"
#include "dataplane/machine/reserve.h"

struct servers {
	uint64_t kept[LB_POOLS_MAX / 64];      /* the pools of this apply */
	uint64_t digests[LB_POOLS_MAX];        /* of each pool as it was last written */
	uint64_t lingering[LB_POOLS_MAX / 64]; /* pools of services that have gone over to tasks */
	struct server_routes routes;
	struct route_marks marks;
	struct old_frontends old_frontends;
	struct old_ports old_ports;
	struct old_sources old_sources;
	struct tickles tickles;
	struct survival survival;
	struct director_config config; /* as last applied */
	uint64_t swept_ms, inner_links_ms;
	uint32_t next_group;
	uint32_t unusable; /* servers that are failed, down or unreachable */
	bool has_peers;
	bool awaits_flows; /* of its peers, since the start */
	bool lacks_cells;  /* the last service has failed for that */
	bool filtered;     /* the egress filter is attached, to these besides the uplink: */
	struct interfaces others;
	uint32_t uplink;
};

/* dataplane_ops.set_servers */
bool servers_set_alone(struct dataplane *dp, const struct dp_service *services, uint32_t count);

/* In an apply, in this order. On a node without a director only servers_set has an effect: it fails. */
int servers_begin(struct dataplane *dp, const struct dp_mesh *mesh, struct error *error);
/* Returns the service's pool, or a negative errno. */
int servers_set(struct dataplane *dp, const struct dp_service *service, struct error *error);
bool servers_need_pool(struct dataplane *dp, const struct dp_service *s);
int servers_end(struct dataplane *dp, const struct dp_mesh *mesh, struct error *error);

/* In an apply. Does an open connection to a server take the hairpin? */
bool servers_use_hairpin(struct dataplane *dp);

/* Once a second, and after events. heard: of routes, neighbours or links. True: apply again. */
bool servers_work(struct dataplane *dp, bool heard);
void servers_follow_sync(struct dataplane *dp, bool addresses_changed);
/* As in struct dataplane_ops. */
int servers_open_flows(struct dataplane *dp, size_t imports, struct copies *copies);
void servers_close_flows(struct dataplane *dp);
/* Adds fullnat's source ports, where the kernel's own range leaves no room for them, and the old ones. */
void servers_reserve(const struct lb_director_tables *tables, uint64_t ports[RESERVE_WORDS]);
/* Before any program is attached: fills what the tables of an earlier release lack. */
void servers_adopt(struct dataplane *dp);
#endif
