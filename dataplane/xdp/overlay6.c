// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/xdp/overlay6.h"

#include <errno.h>

#include "bpf/ipv6/slots.h"
#include "dataplane/xdp/xdp.h"

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wsign-conversion"
#include "bpf/overlay6.skel.h"
#pragma GCC diagnostic pop

static int load_overlay(const struct dataplane *dp, struct fl_overlay6 *bpf)
{
	struct bpf_program *const programs[] = {bpf->progs.fl_overlay6, bpf->progs.fl_overlay6_arrived};
	int err = loaded_share(&dp->tc.maps, bpf->obj);

	bpf->rodata->fl_icmp_per_s = PROGRAMS_ICMP_PER_S;
	loaded_choose(bpf->obj, programs, sizeof(programs) / sizeof(programs[0]));
	if (!err)
		err = loaded_share(&dp->ipv6.tc, bpf->obj);
	if (!err)
		err = fl_overlay6__load(bpf);
	if (!err)
		err = ipv6_fill_tc_slot(dp, FL_IPV6_OVERLAY_TUNNEL, bpf->progs.fl_overlay6_arrived);
	return err ? err : ipv6_fill_tc_slot(dp, FL_IPV6_OVERLAY, bpf->progs.fl_overlay6);
}

int overlay6_start(struct dataplane *dp, struct error *error)
{
	struct fl_overlay6 *bpf = fl_overlay6__open();
	const int err = bpf ? load_overlay(dp, bpf) : -errno;

	fl_overlay6__destroy(bpf); /* the array holds the programs */
	dp->ipv6.has_overlay = !err;
	return err ? error_set(error, err, "the kernel refuses the BPF programs for IPv6 networks: %s", strerror(-err)) : 0;
}
