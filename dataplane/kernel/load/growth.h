/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_LOAD_GROWTH_H
#define FL_DATAPLANE_KERNEL_LOAD_GROWTH_H
/*
 * Tables that start small and grow. A BPF map cannot, and a program is bound to its maps, so a growth is a restart of
 * the driver over larger ones. Packets pay nothing for it.
 *
 *   stage      <pin_dir>/other/maps gets larger maps, with copies of the writer's tables, and links to the rest
 *   exchange   one rename swaps that folder with <pin_dir>/maps
 *   open       the driver closes and opens again, and loads its programs over the new maps
 *   switch     the new programs replace the old ones at tc
 *   end        XDP and the socket hooks have theirs too; <pin_dir>/other goes
 *
 * The writer changes nothing in between, so both generations forward alike. Flows differ, so where their table grows
 * the switch is:
 *
 *   XDP leaves all frames to tc, and tc opens no flow | merge, replace the filters | merge again, end the pause
 *
 * with a grace period at each bar. No flow can then exist in one generation alone while both run. Packets for servers
 * wait out the pause (held.h). The peers' copies go into the old table until the switch, and into the new one after it.
 *
 * Each open finishes a growth that it finds, so a killed daemon needs no other recovery. Until then the old programs
 * forward by the old tables, and a pause ends by itself.
 */
#include "bpf/sizes.h"
#include "dataplane/dataplane.h"
#include "dataplane/kernel/load/maps.h"

#define GROWTH_OTHER_FOLDER "/other" /* in pin_dir */

struct growth {
	struct fl_sizes sizes;     /* of the tables that are open */
	struct dp_options options; /* to open them again; their strings are in struct dataplane */
	struct fl_sizes deferred;  /* with is_deferred: what the traffic needs */
	bool is_deferred;
	uint64_t next_look_ms;
	uint32_t conns_percent; /* at the last look */
	uint64_t conns_coming;  /* entries that an import is about to add */
	struct error failure;   /* of growth_for_traffic, for the description */
};

/* The steps of an open, in this order: before the programs are loaded, before any is attached, and after all are. */
int growth_begin(struct dataplane *dp, struct error *error);
int growth_switch(struct dataplane *dp, struct error *error);
int growth_end(struct dataplane *dp, struct error *error);

/*
 * These grow the tables if that is needed, and return 1 then: the driver is as after an open. 0: there is no need, or the
 * tables have their full size. After a negative errno dp->tables may be NULL; xdp_reopen then tries again.
 */
int growth_to_first_sizes(struct dataplane *dp, struct error *error); /* of adopted tables that are smaller than new ones */
int growth_for_mesh(struct dataplane *dp, const struct dp_mesh *mesh, struct error *error);
int growth_for_failure(struct dataplane *dp, int err, struct error *error);
/* Looks at most five times a second. True: apply again. */
bool growth_for_traffic(struct dataplane *dp);

/* As xdp_maps_open, for a reader. Until the switch it gets the old generation, because the new one has no flows or loads yet. */
int growth_open_maps_in_use(struct xdp_maps *maps, const char *pin_dir, enum xdp_maps_mode mode, struct error *error);

/* Unpins all maps of both generations. */
void growth_unpin(const char *pin_dir);
#endif
