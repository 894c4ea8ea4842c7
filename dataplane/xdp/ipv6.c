// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/xdp/ipv6.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "bpf/ipv6/slots.h"
#include "dataplane/machine/routes6.h"
#include "dataplane/mesh_parts.h"
#include "dataplane/xdp/director6.h"
#include "dataplane/xdp/overlay6.h"
#include "dataplane/xdp/sizes.h"
#include "dataplane/xdp/xdp.h"

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wsign-conversion"
#include "bpf/tc6.skel.h"
#include "bpf/xdp6.skel.h"
#pragma GCC diagnostic pop

/* The IPv6 flow and spill tables are as large as the IPv4 ones. */
static int pin_own_maps(const struct dataplane *dp, struct fl_tc6 *tc)
{
	char path[PATH_MAX];
	int err = bpf_map__set_max_entries(tc->maps.fl_flows6, dp->maps.tables.flow_buckets);

	if (!err)
		err = bpf_map__set_max_entries(tc->maps.fl_spill6, xdp_maps_pinned_size(dp->pin_dir, XDP_MAP_SPILL));
	for (int i = 0; i < IPV6_MAP_COUNT && !err; i++) {
		snprintf(path, sizeof(path), "%s/maps/%s", dp->pin_dir, ipv6_map_names[i]);
		err = bpf_map__set_pin_path(bpf_object__find_map_by_name(tc->obj, ipv6_map_names[i]), path);
	}
	return err ?: sizes_prepare(tc->obj, dp->pin_dir);
}

static int fill_slot(int calls, uint32_t slot, const struct bpf_program *program)
{
	const int fd = bpf_program__fd(program);

	return bpf_map_update_elem(calls, &slot, &fd, BPF_ANY) ? -errno : 0;
}

int ipv6_fill_tc_slot(const struct dataplane *dp, uint32_t slot, const struct bpf_program *program)
{
	return fill_slot(loaded_map(&dp->tc.maps, "fl_ipv6_tc"), slot, program);
}

int ipv6_fill_xdp_slot(const struct dataplane *dp, uint32_t slot, const struct bpf_program *program)
{
	return fill_slot(loaded_map(&dp->xdp, "fl_ipv6_xdp"), slot, program);
}

static int keep_tc(struct ipv6 *ipv6, const struct fl_tc6 *tc)
{
	const int fd = loaded_take_program(tc->progs.fl_sweep);

	if (fd < 0)
		return fd;
	ipv6->sweeper = fd;
	return loaded_keep(&ipv6->tc, tc->obj);
}

static int load_tc(struct dataplane *dp, struct fl_tc6 *tc)
{
	struct bpf_program *const programs[] = {tc->progs.fl_uplink6_skb, tc->progs.fl_task6, tc->progs.fl_sweep};
	int err = loaded_share(&dp->tc.maps, tc->obj);

	tc->rodata->fl_icmp_per_s = PROGRAMS_ICMP_PER_S;
	tc->rodata->fl_reorders = true;
	loaded_choose(tc->obj, programs, sizeof(programs) / sizeof(programs[0]));
	if (!err)
		err = pin_own_maps(dp, tc);
	if (!err)
		err = fl_tc6__load(tc);
	if (!err)
		err = keep_tc(&dp->ipv6, tc);
	if (!err)
		err = xdp_maps_add_ipv6(&dp->maps, dp->pin_dir);
	if (err)
		return err;
	flow_room_begin6(&dp->flow_room, &dp->maps);
	err = dp->maps.tables.director.ipv6.pools ? director6_load_tc(dp) : 0;
	if (err)
		return err;
	err = ipv6_fill_tc_slot(dp, FL_IPV6_TASK, tc->progs.fl_task6);
	return err ? err : ipv6_fill_tc_slot(dp, FL_IPV6_UPLINK, tc->progs.fl_uplink6_skb);
}

int ipv6_start(struct dataplane *dp, struct error *error)
{
	struct fl_tc6 *tc;
	int err;

	if (dp->ipv6.tc.maps)
		return 0;
	tc = fl_tc6__open();
	err = tc ? load_tc(dp, tc) : -errno;
	fl_tc6__destroy(tc); /* the array holds the programs */
	if (err) {
		ipv6_close(&dp->ipv6);
		return error_set(error, err, "the kernel refuses the BPF programs for IPv6: %s", strerror(-err));
	}
	return 0;
}

void ipv6_close(struct ipv6 *ipv6)
{
	if (ipv6->sweeper)
		close(ipv6->sweeper);
	ipv6->sweeper = 0;
	loaded_close(&ipv6->tc);
	loaded_close(&ipv6->director);
}

static const char *calls_path(char path[PATH_MAX], const struct dataplane *dp, bool dispatched)
{
	snprintf(path, PATH_MAX, "%s/maps/%s", dp->pin_dir, dispatched ? IPV6_CALLS_DISPATCHED : IPV6_CALLS_ALONE);
	return path;
}

int ipv6_prepare_xdp(const struct dataplane *dp, struct bpf_map *calls)
{
	char path[PATH_MAX];

	return bpf_map__set_pin_path(calls, calls_path(path, dp, dp->mode == XDP_ATTACH_DISPATCHER));
}

/* A program in libxdp's dispatcher lacks the flag for multi-buffer frames, and its callee must too. */
static int load_xdp(const struct dataplane *dp, struct fl_xdp6 *xdp)
{
	struct bpf_program *program = dp->mode == XDP_ATTACH_DISPATCHER ? xdp->progs.fl_uplink6_dispatched : xdp->progs.fl_uplink6;
	int err = loaded_share(&dp->ipv6.tc, xdp->obj);

	xdp->rodata->fl_icmp_per_s = PROGRAMS_ICMP_PER_S;
	xdp->rodata->fl_reorders = true;
	xdp->rodata->fl_vlan_be = dp->xdp_vlan_be;
	xdp->rodata->fl_steers = dp->ipv6.steers;
	loaded_choose(xdp->obj, &program, 1);
	if (!err)
		err = bpf_map__reuse_fd(xdp->maps.xsks_map, loaded_map(&dp->xdp, "xsks_map"));
	if (!err)
		err = fl_xdp6__load(xdp);
	return err ? err : ipv6_fill_xdp_slot(dp, FL_IPV6_UPLINK, program);
}

int ipv6_follow_xdp(struct dataplane *dp, struct error *error)
{
	char path[PATH_MAX];
	struct fl_xdp6 *xdp;
	int err;

	unlink(calls_path(path, dp, dp->mode != XDP_ATTACH_DISPATCHER));
	if (!dp->ipv6.tc.maps || dp->mode == XDP_ATTACH_NONE)
		return 0;
	/* First, because the mesh's program would refuse the servers' clients. */
	err = director6_load_xdp(dp);
	xdp = err ? NULL : fl_xdp6__open();
	if (!err)
		err = xdp ? load_xdp(dp, xdp) : -errno;
	fl_xdp6__destroy(xdp); /* the array holds the program */
	return err ? error_set(error, err, "the kernel refuses the XDP program for IPv6: %s", strerror(-err)) : 0;
}

static bool has_frontend6(const struct dp_mesh *mesh)
{
	for (const struct dp_service *s = mesh->services; s < mesh->services + mesh->service_count; s++)
		for (uint32_t i = 0; i < s->port_count; i++)
			if (dp_port_families(mesh, s, &s->ports[i]) & BALANCING_IPV6)
				return true;
	return false;
}

static bool has_network6(const struct dp_overlay *overlay)
{
	for (uint32_t i = 0; overlay && i < overlay->endpoint_count; i++)
		if (overlay->endpoints[i].prefix6.length)
			return true;
	return false;
}

static int start_director(struct dataplane *dp, struct error *error)
{
	int err = director6_load_tc(dp);

	if (!err && dp->mode != XDP_ATTACH_NONE)
		err = director6_load_xdp(dp);
	if (!err)
		return 0;
	loaded_close(&dp->ipv6.director);
	return error_set(error, err, "the kernel refuses the BPF programs for servers with IPv6: %s", strerror(-err));
}

int ipv6_begin(struct dataplane *dp, const struct dp_mesh *mesh, struct error *error)
{
	const bool directs = dp->directs && director6_is_needed(mesh);
	const bool needed = directs || has_frontend6(mesh), networks = has_network6(mesh->overlay);
	int err = 0;

	if ((needed || networks) && !dp->ipv6.tc.maps) {
		err = ipv6_start(dp, error);
		if (!err)
			err = ipv6_follow_xdp(dp, error);
		if (!err)
			err = xdp_attach_sockets(dp, error);
		if (err)
			ipv6_close(&dp->ipv6); /* the next apply tries both again */
	}
	if (!err && networks && !dp->ipv6.has_overlay)
		err = overlay6_start(dp, error);
	if (!err && directs && !dp->ipv6.director.maps)
		err = start_director(dp, error);
	if (err || !dp->maps.tables.ipv6.config)
		return err;
	if (needed)
		routes6_allow_lookups();
	return mesh_parts_set_addresses6(dp->tables, mesh, error);
}

uint32_t ipv6_vias(const struct dataplane *dp, const struct dp_mesh *mesh, struct lb_via *vias)
{
	return dp->maps.tables.ipv6.config ? mesh_parts_vias6(dp->tables, mesh, vias) : 0;
}

void ipv6_sweep(struct dataplane *dp, uint64_t now_ms)
{
	if (dp->ipv6.tc.maps)
		sweep_follow(&dp->ipv6.sweep, &dp->maps, LB_FAMILY_IPV6, dp->ipv6.sweeper, now_ms);
}
