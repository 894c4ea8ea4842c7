// SPDX-License-Identifier: BSD-2-Clause
/* From a mesh to tables, attached tasks and next hops: the order in which things change. */
#include <bpf/bpf.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "dataplane/clock.h"
#include "dataplane/kernel/apply/inner_links.h"
#include "dataplane/kernel/apply/peers.h"
#include "dataplane/kernel/apply/services.h"
#include "dataplane/kernel/apply/tasks.h"
#include "dataplane/kernel/load/programs.h"
#include "dataplane/kernel/load/stages.h"
#include "dataplane/kernel/xdp.h"
#include "dataplane/mesh_parts.h"
#include "lbtables/packet/lb_encryption.h"

/* The node's part of the tables. */
static void make_config(const struct dataplane *dp, const struct dp_mesh *mesh,
			struct lb_config *c)
{
	/* A tick is 256 jiffies. */
	mesh_parts_config(mesh, dp->uplink.mtu, dp->hz * 60 / 256, c);
	if (dp->uplink.virtual_link)
		c->flags |= LB_CONFIG_TX_REDIRECT;
	if (dp->mode == XDP_ATTACH_NONE)
		c->flags |= LB_CONFIG_TC_ALONE;
	if (dp->others.count || dp->routing.rules)
		c->flags |= LB_CONFIG_ROUTES;
	if (dp->narrow)
		c->flags |= LB_CONFIG_PATHS;
	if (dp->ipsec.enforced)
		c->flags |= LB_CONFIG_IPSEC;
	if (dp->outgoing.any)
		c->flags |= LB_CONFIG_OUTGOING;
	c->flags |= dp->encryption.flags;
	c->uplink_ifindex = dp->uplink.ifindex;
}

/* A failure harms only those of the node's own connections that draw a published port, so it is
 * reported and holds up no task. The next apply tries again. */
static void reserve_published(struct dataplane *dp)
{
	uint64_t wanted[RESERVE_WORDS];

	reserve_published_ports(&dp->maps.tables, wanted);
	servers_reserve(&dp->maps.tables.director, wanted);
	dp->unreserved = (struct error){0};
	reserve_ports(dp->reserved, wanted, &dp->unreserved);
}

/* The uplink as it is now: it may have been made anew, or into a port of a bridge. */
static int follow_uplink(struct dataplane *dp, struct error *error)
{
	int err = uplink_follow(dp->uplink_name, &dp->uplink);

	if (err == -ENODEV)
		return error_set(error, err, "uplink %s is gone", dp->uplink_name);
	if (err)
		return error_set(error, err, "uplink %s: %s", dp->uplink_name, strerror(-err));
	if (dp->uplink.mtu < LB_MTU_MIN + LB_OUTER_LEN)
		return error_set(error, -EINVAL, "uplink %s has an MTU of %u; %u is the least",
				 dp->uplink.name, dp->uplink.mtu, LB_MTU_MIN + LB_OUTER_LEN);
	if (dp->uplink.ifindex == dp->attached)
		return 0;
	dp->followed = false; /* the one before may be there still */
	err = programs_attach_uplink(dp, error);
	dp->attached = err ? 0 : dp->uplink.ifindex;
	return err;
}

/* Without it datagrams that are too long for the tunnel are lost, and nothing else. */
static void follow_cutter(struct dataplane *dp)
{
	const uint32_t key = 0;
	struct cutter now = dp->cutter;

	(void)cutter_follow(&now);
	if (memcmp(&now, &dp->cutter, sizeof(now)))
		dp->followed = false;
	dp->cutter = now;
	bpf_map_update_elem(dp->maps.fd[XDP_MAP_CUTTERS], &key, &now, BPF_ANY);
}

/* GRO merges tunnelled segments only while a vxlan device has the port. Overlay networks need that, and so
 * do the frames that XDP hands over (bpf/handover.h). */
static void follow_tunnel_port(struct dataplane *dp, const struct dp_mesh *mesh)
{
	const bool external = mesh->overlay || dp->ipsec.needs_device;
	const bool needed = external || (dp->mode != XDP_ATTACH_NONE && mesh->peer_count);

	tunnel_port_follow(&dp->tunnel_port, needed ? mesh->vxlan_port : 0, external,
			   needed ? loader_program(dp, FL_PROGRAM_DROP) : -1);
}

/* Clients may come by any interface that has an address. A task's own link may have one, too. */
static int follow_others(struct dataplane *dp, const struct task_list *tasks, struct error *error)
{
	struct interfaces others = {0}, *now = &dp->listed;
	int err = interfaces_read(dp->uplink.ifindex, now);

	if (err)
		return error_set(error, err, "cannot list interfaces: %s", strerror(-err));
	/* tc on a VLAN's card takes over the frames that XDP marks there, whatever their tag. */
	if (dp->mode != XDP_ATTACH_NONE && dp->uplink.vlan_be)
		others.at[others.count++] = (struct interface){.ifindex = dp->uplink.card};
	for (uint32_t i = 0; i < now->count && others.count < INTERFACES_MAX; i++) {
		bool task = false;

		for (uint32_t t = 0; t < tasks->count && !task; t++)
			task = tasks->task[t].ifindex == now->at[i].ifindex;
		if (!task && now->at[i].ifindex != others.at[0].ifindex)
			others.at[others.count++] = now->at[i];
	}
	routing_add_links(dp, &others);
	if (dp->followed && !memcmp(&others, &dp->others, sizeof(others)))
		return 0;
	dp->others = others;
	err = programs_attach_others(dp, error);
	dp->followed = !err;
	return err;
}

static uint32_t count_hairpin_ports(const struct dp_mesh *mesh)
{
	uint32_t count = 0;

	for (const struct dp_service *s = mesh->services; s < mesh->services + mesh->service_count; s++)
		for (uint32_t i = 0; i < s->port_count; i++)
			count += s->ports[i].protocol == IPPROTO_UDP || (s->server_options.flags & LB_POOL_NEEDS_FLOWS);
	return count;
}

static bool needs_hairpin(struct dataplane *dp, const struct dp_mesh *mesh)
{
	return count_hairpin_ports(mesh) || (dp->hairpin != HAIRPIN_OFF && servers_use_hairpin(dp));
}

static int follow_hairpin(struct dataplane *dp, const struct dp_mesh *mesh, struct error *error)
{
	const bool wanted = needs_hairpin(dp, mesh);

	return hairpin_follow(&dp->hairpin, wanted, wanted ? loader_program(dp, FL_PROGRAM_LOOPBACK) : -1, error);
}

enum { HAIRPIN_VIAS_MAX = 256 };

/* The ways in for the node's own UDP (lb_hairpin.h): its VTEP, and the loopback addresses that ports name. */
static uint32_t hairpin_vias(const struct dp_mesh *mesh, struct lb_via *vias)
{
	uint32_t count = 0;

	vias[count++] = (struct lb_via){mesh->vtep.s_addr, mesh->vtep.s_addr};
	for (const struct dp_service *s = mesh->services; s < mesh->services + mesh->service_count; s++) {
		for (const struct dp_port *p = s->ports; p < s->ports + s->port_count; p++) {
			for (uint32_t i = 0; p->protocol == IPPROTO_UDP && i < p->at_count; i++) {
				uint32_t known = 0;

				while (known < count && vias[known].addr_be != p->at[i].s_addr)
					known++;
				if (known == count && count < HAIRPIN_VIAS_MAX && ntohl(p->at[i].s_addr) >> 24 == IN_LOOPBACKNET)
					vias[count++] = (struct lb_via){p->at[i].s_addr, mesh->vtep.s_addr};
			}
		}
	}
	return count;
}

/* The ways in for the nodes' own sockets, where the tunnel runs over IPv6 (tunnel6.h). */
static uint32_t alias_vias(const struct dp_mesh *mesh, struct lb_via *vias)
{
	uint32_t count = 0;

	vias[count++] = (struct lb_via){mesh->vtep.s_addr, mesh->vtep.s_addr};
	vias[count++] = (struct lb_via){LB_ENTRY_ADDRESS_BE, mesh->vtep.s_addr};
	for (uint32_t i = 0; i < mesh->peer_count; i++)
		vias[count++] = (struct lb_via){LB_ENTRY_ADDRESS_BE, mesh->peers[i].s_addr};
	return count;
}

static int set_vias(struct dataplane *dp, const struct dp_mesh *mesh)
{
	const uint32_t room = mesh->via_count * 2 + mesh->via6_count + mesh->peer_count * 2 + 2 + HAIRPIN_VIAS_MAX;
	struct lb_via *vias = calloc(room + 1, sizeof(*vias));
	uint32_t count;
	int err;

	if (!vias)
		return -ENOMEM;
	count = mesh_parts_vias(mesh, vias);
	if (dp->tunnel6.alias_be)
		count += alias_vias(mesh, vias + count);
	count += ipv6_vias(dp, mesh, vias + count);
	if (needs_hairpin(dp, mesh))
		count += hairpin_vias(mesh, vias + count);
	err = mesh_parts_set_vias(dp->tables, mesh, vias, count);
	free(vias);
	return err;
}

/* Longer than a daemon's restart, or a pause of a busy machine; then new addresses are the kernel's
 * alone. */
enum { FOLLOWS_S = 30 };

void xdp_set_follows(struct dataplane *dp)
{
	const uint32_t key = 0;
	struct timespec now;
	uint64_t until = 0;

	clock_gettime(CLOCK_MONOTONIC, &now);
	if (dp->follows)
		until = (uint64_t)(now.tv_sec + FOLLOWS_S) * 1000000000;
	bpf_map_update_elem(dp->maps.fd[XDP_MAP_FOLLOWS], &key, &until, BPF_ANY);
}

static int pool_of(void *dp, const struct dp_service *service, struct error *error)
{
	return servers_need_pool(dp, service) ? servers_set(dp, service, error) : 0;
}

static uint32_t task_of(const void *tasks, const struct dp_backend *backend)
{
	return tasks_find(tasks, backend->address.s_addr);
}

static bool is_dead(const void *dp, struct in_addr vtep)
{
	return liveness_is_dead(&((const struct dataplane *)dp)->liveness, vtep.s_addr);
}

static int set_services(struct dataplane *dp, const struct dp_mesh *mesh, const struct task_list *tasks,
			struct dp_applied *applied, struct error *error)
{
	uint64_t published = 0;
	const struct services_writer writer = {.tables = dp->tables,
					       .layout = &dp->maps.tables,
					       .seen = &dp->seen,
					       .compiled = &dp->compiled,
					       .published = &published,
					       .steer = dp->hooks.steer,
					       .pool_of = pool_of,
					       .is_dead = is_dead,
					       .driver = dp,
					       .task_of = task_of,
					       .tasks = tasks};
	int err;

	peers_find_dead(dp);
	err = services_set(&writer, mesh, applied, error);
	old_frontends_follow(&dp->servers.old_frontends, err ? 0 : published, dp_now_ms());
	return err;
}

static int apply(struct dataplane *dp, const struct dp_mesh *mesh, struct dp_applied *applied,
		 struct error *error)
{
	struct dp_applied done = {0};
	struct task_list tasks = {0};
	struct lb_config config;
	int err;

	dp->tunnel6.alias_be = lb_is_vtep_alias(mesh->vtep.s_addr) ? mesh->vtep.s_addr : 0;
	ipsec_begin(dp, mesh);
	err = programs_fit(dp, mesh, error);
	if (!err)
		err = follow_uplink(dp, error);
	if (!err)
		err = sysctls_set(dp, error);
	if (!err)
		err = encryption_begin(dp, mesh, error);
	if (err)
		return err;
	error_set(error, 0, "out of memory or room in the tables");
	err = tasks_collect(dp, mesh, &tasks);
	if (err) {
		error_set(error, err, "cannot list the tasks' interfaces: %s", strerror(-err));
	} else {
		follow_cutter(dp);
		routing_follow(dp);
		err = follow_others(dp, &tasks, error);
	}
	if (!err)
		err = tunnel6_follow(dp, mesh, error);
	if (!err) {
		programs_describe(dp);
		outgoing_begin(&dp->outgoing, dp->maps.fd[XDP_MAP_OUTGOING], mesh, dp->reserved);
		make_config(dp, mesh, &config);
		err = outgoing_is_full(&dp->outgoing) && dp->growth.sizes.halvings[FL_SIZE_OUTGOING] ? -ENOSPC
												     : tables_set_config(dp->tables, &config);
	}
	if (!err)
		err = seen_begin(&dp->seen, &config, mesh->service_count);
	if (!err)
		err = ipv6_begin(dp, mesh, error);
	if (!err)
		err = set_vias(dp, mesh);
	if (!err)
		err = compiled_begin(&dp->compiled, dp->tables, mesh);
	if (!err)
		err = tasks_set_with_old(dp, &tasks);
	if (!err)
		err = peers_set(dp, mesh);
	if (!err)
		err = liveness_set(&dp->liveness, dp->tables, mesh);
	if (!err)
		err = networks_apply(dp, mesh->overlay, error);
	if (!err)
		err = tasks_attach(dp, &tasks, error);
	if (!err) {
		follow_tunnel_port(dp, mesh);
		ipsec_attach(dp);
	}
	if (!err)
		err = follow_hairpin(dp, mesh, error);
	if (!err)
		err = servers_begin(dp, mesh, error);
	if (!err)
		err = set_services(dp, mesh, &tasks, &done, error);
	if (!err)
		err = servers_end(dp, mesh, error);
	if (!err)
		err = tables_set_tasks(dp->tables, tasks.task, tasks.count, tasks.id);
	tasks_free(&tasks);
	if (!err) {
		ipsec_end(dp, mesh);
		encryption_end(dp, mesh);
		reserve_published(dp);
		programs_describe(dp);
	}
	if (err) {
		seen_fail(&dp->seen);
		compiled_fail(&dp->compiled);
		if (error)
			error->code = err;
		return err;
	}
	seen_end(&dp->seen);
	recount_set(&dp->recount, mesh);
	if (!dp->has_applied) /* every filter is this start's by now */
		stages_prune(dp->pin_dir, dp->maps.fd[XDP_MAP_STAGES], 0);
	dp->has_applied = true;
	dp->follows = mesh->follows_addresses;
	xdp_set_follows(dp);
	*applied = done;
	return 0;
}

/* The tables forward an address before the node announces it. */
static int apply_and_announce(struct dataplane *dp, const struct dp_mesh *mesh, struct dp_applied *applied,
			      struct error *error)
{
	struct announce_list list;
	struct dp_mesh whole = *mesh;
	int err;

	old_sources_keep(&dp->servers.old_sources, &dp->maps.tables, dp->pin_dir, &whole);
	err = announce_list_make(&whole, &list);
	if (err)
		error_set(error, err, "out of memory");
	else
		err = apply(dp, &list.mesh, applied, error);
	list.director = dp->maps.tables.director.director ? &dp->maps.tables.director : NULL;
	list.awaits_flows = &dp->servers.awaits_flows;
	list.usable_pools = dp->servers.routes.usable_pools;
	if (!err)
		err = announcer_apply(&dp->announcer, dp->pin_dir, &list, xdp_announcing_node(dp), error);
	announce_list_free(&list);
	if (!err)
		inner_links_apply(dp, mesh);
	if (!err && dp->sockets_are_due) {
		err = xdp_attach_sockets(dp, error);
		programs_describe(dp);
	}
	return err;
}

static int apply_awake(struct dataplane *dp, const struct dp_mesh *mesh, struct dp_applied *applied, struct error *error)
{
	int err = xdp_maps_wake(&dp->maps);

	if (err)
		error_set(error, err, "cannot map the tables: %s", strerror(-err));
	else
		err = apply_and_announce(dp, mesh, applied, error);
	xdp_maps_rest(&dp->maps);
	recount_follow(&dp->recount, &dp->maps, &dp->flow_room);
	return err;
}

int xdp_apply(struct dataplane *dp, const struct dp_mesh *mesh, struct dp_applied *applied,
	      struct error *error)
{
	int err = dp->tables ? 0 : xdp_reopen(dp, error);

	announcer_expect_apply(dp->announcer);
	sync_hold_imports(dp->sync, true);
	while (!err) {
		int grown = growth_for_mesh(dp, mesh, error); /* a failed apply has used ids too */

		if (grown > 0) /* so have the imports during that growth */
			continue;
		err = grown;
		if (grown < 0)
			break;
		err = apply_awake(dp, mesh, applied, error);
		grown = err ? growth_for_failure(dp, err, error) : 0;
		if (!grown)
			break;
		err = grown < 0 ? grown : 0;
	}
	sync_hold_imports(dp->sync, !dp->tables);
	return err;
}
