/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_XDP_IPV6_H
#define FL_DATAPLANE_XDP_IPV6_H
/*
 * The driver's part for IPv6 clients. Their programs and tables are loaded with the first IPv6 frontend. The attached
 * programs reach them by tail calls through pinned arrays (bpf/ipv6/calls.h), so nothing is attached anew for that, and a
 * new daemon replaces each in one step.
 */
#include "dataplane/dataplane.h"
#include "dataplane/xdp/loaded.h"
#include "dataplane/xdp/sweep.h"

struct bpf_map;

struct ipv6 {
	struct loaded tc; /* the maps; none: not started */
	int sweeper;      /* fl_sweep */
	bool has_overlay; /* the programs for overlay networks are loaded */
	struct loaded director; /* director6.h; may have none */
	struct sweep sweep;
	bool steers; /* fairlead-dpdk has the IPv6 tables. Call ipv6_follow_xdp after setting it */
};

/* Loads the programs for tc, and makes the tables unless they are pinned. Does nothing the second time. */
int ipv6_start(struct dataplane *dp, struct error *error);
void ipv6_close(struct ipv6 *ipv6);
/* Pins fl_ipv6_xdp, before the XDP program is loaded for dp->mode. 0 or a negative errno. */
int ipv6_prepare_xdp(const struct dataplane *dp, struct bpf_map *calls);
/* After it is attached. Until then XDP leaves IPv6 to tc, or to the program of the daemon before. */
int ipv6_follow_xdp(struct dataplane *dp, struct error *error);

/* The first step of an apply, after the config: starts if the mesh needs it, and gives its addresses their handles. */
int ipv6_begin(struct dataplane *dp, const struct dp_mesh *mesh, struct error *error);
/* Writes the mesh's IPv6 vias, by their handles. Returns how many: none on a node that has not started. */
uint32_t ipv6_vias(const struct dataplane *dp, const struct dp_mesh *mesh, struct lb_via *vias);
void ipv6_sweep(struct dataplane *dp, uint64_t now_ms);

/* Puts a program into the tail-call array of tc, or of the attached XDP program. */
int ipv6_fill_tc_slot(const struct dataplane *dp, uint32_t slot, const struct bpf_program *program);
int ipv6_fill_xdp_slot(const struct dataplane *dp, uint32_t slot, const struct bpf_program *program);
#endif
