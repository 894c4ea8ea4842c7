// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/xdp/director6.h"

#include <errno.h>

#include "bpf/ipv6/slots.h"
#include "dataplane/mesh_parts.h"
#include "dataplane/xdp/sizes.h"
#include "dataplane/xdp/xdp.h"

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wsign-conversion"
#include "bpf/director_tc6.skel.h"
#include "bpf/director_xdp6.skel.h"
#pragma GCC diagnostic pop

bool director6_is_needed(const struct dp_mesh *mesh)
{
	for (const struct dp_service *s = mesh->services; s < mesh->services + mesh->service_count; s++) {
		if (s->server_count && (mesh_parts_families(mesh, s) & BALANCING_IPV6))
			return true;
		for (uint32_t i = 0; i < s->server_count; i++)
			if (!s->servers[i].addr_be)
				return true;
	}
	return false;
}

static int load_tc(struct dataplane *dp, struct fl_director_tc6 *tc)
{
	struct bpf_program *const programs[] = {tc->progs.fl_direct6_skb, tc->progs.fl_local6};
	int err = loaded_share(&dp->ipv6.tc, tc->obj);

	tc->rodata->fl_icmp_per_s = PROGRAMS_ICMP_PER_S;
	tc->rodata->fl_reorders = true;
	loaded_choose(tc->obj, programs, sizeof(programs) / sizeof(programs[0]));
	if (!err)
		err = loaded_share(&dp->tc.maps, tc->obj);
	if (!err)
		err = director_maps_prepare6(&dp->maps.director, tc->obj, dp->pin_dir) ?: sizes_prepare(tc->obj, dp->pin_dir);
	if (!err)
		err = fl_director_tc6__load(tc);
	if (!err)
		err = director_maps_add6(&dp->maps.director, tc->obj);
	dp->maps.tables.director = dp->maps.director.tables;
	if (!err)
		err = ipv6_fill_tc_slot(dp, FL_IPV6_DIRECTOR_LOCAL, tc->progs.fl_local6);
	return err ? err : ipv6_fill_tc_slot(dp, FL_IPV6_DIRECTOR, tc->progs.fl_direct6_skb);
}

int director6_load_tc(struct dataplane *dp)
{
	struct fl_director_tc6 *tc = fl_director_tc6__open();
	int err = tc ? load_tc(dp, tc) : -errno;

	if (!err)
		err = loaded_keep(&dp->ipv6.director, tc->obj);
	fl_director_tc6__destroy(tc); /* the array holds the programs */
	return err;
}

static int load_xdp(const struct dataplane *dp, struct fl_director_xdp6 *xdp)
{
	const bool dispatched = dp->mode == XDP_ATTACH_DISPATCHER;
	struct bpf_program *program = dispatched ? xdp->progs.fl_direct6_dispatched : xdp->progs.fl_direct6;
	int err = loaded_share(&dp->ipv6.director, xdp->obj);

	xdp->rodata->fl_vlan_be = dp->xdp_vlan_be;
	loaded_choose(xdp->obj, &program, 1);
	if (!err)
		err = bpf_map__reuse_fd(dispatched ? xdp->maps.fl_ipv6_dispatched : xdp->maps.fl_ipv6_xdp,
					loaded_map(&dp->xdp, "fl_ipv6_xdp"));
	if (!err)
		err = fl_director_xdp6__load(xdp);
	return err ? err : ipv6_fill_xdp_slot(dp, FL_IPV6_DIRECTOR, program);
}

int director6_load_xdp(const struct dataplane *dp)
{
	struct fl_director_xdp6 *xdp;
	int err;

	if (!dp->ipv6.director.maps)
		return 0;
	xdp = fl_director_xdp6__open();
	err = xdp ? load_xdp(dp, xdp) : -errno;
	fl_director_xdp6__destroy(xdp); /* the array holds the program */
	return err;
}
