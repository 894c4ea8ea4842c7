/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_XDP_IPV6_H
#define FL_DATAPLANE_XDP_IPV6_H
/*
 * The driver's part for IPv6 clients. Their programs and tables are loaded with the first IPv6 frontend. The attached
 * programs reach them by tail calls through pinned arrays (bpf/ipv6/calls.h), so nothing is attached anew for that, and a
 * new daemon replaces each in one step.
 */
#include "dataplane/dataplane.h"
#include "dataplane/xdp/sweep.h"

struct ipv6 {
	struct fl_tc6 *tc; /* NULL: not started */
	bool has_overlay; /* the programs for overlay networks are loaded */
	struct fl_director_tc6 *director; /* director6.h; may be NULL */
	struct sweep sweep;
	bool steers; /* fairlead-dpdk has the IPv6 tables. Call ipv6_follow_xdp after setting it */
};

/* Loads the programs for tc, and makes the tables unless they are pinned. Does nothing the second time. */
int ipv6_start(struct dataplane *dp, struct error *error);
void ipv6_close(struct ipv6 *ipv6);
/* Before dp->xdp is loaded for dp->mode. 0 or a negative errno. */
int ipv6_prepare_xdp(struct dataplane *dp);
/* After it is attached. Until then XDP leaves IPv6 to tc, or to the program of the daemon before. */
int ipv6_follow_xdp(struct dataplane *dp, struct error *error);

/* The first step of an apply, after the config: starts if the mesh needs it, and gives its addresses their handles. */
int ipv6_begin(struct dataplane *dp, const struct dp_mesh *mesh, struct error *error);
/* Writes the mesh's IPv6 vias, by their handles. Returns how many: none on a node that has not started. */
uint32_t ipv6_vias(const struct dataplane *dp, const struct dp_mesh *mesh, struct lb_via *vias);
void ipv6_sweep(struct dataplane *dp, uint64_t now_ms);

struct bpf_map;
struct bpf_object;
struct bpf_program;

/* For loading a further object. This one makes it use the maps that a loaded one has under the same names. */
int ipv6_share_maps(struct bpf_object *object, const struct bpf_object *loaded);
/* The objects include headers that have programs for IPv4 too. */
void ipv6_load_only(struct bpf_object *object, struct bpf_program *const *programs, size_t count);
int ipv6_fill_slot(const struct bpf_map *calls, uint32_t slot, const struct bpf_program *program);
#endif
