/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_OVERLAY_VIEW_H
#define FL_DATAPLANE_OVERLAY_VIEW_H
/*
 * A look at overlay networks as the kernel has them, daemon or not: the tables of
 * lb_overlay_types.h, and the names that tasks' name server answers by itself. Entries are copied,
 * and nothing can be changed through it.
 */
#include <stdbool.h>

#include "dataplane/overlay.h"
#include "lbtables/error.h"
#include "lbtables/overlay/lb_overlay_types.h"

struct overlay_view;

/* pin_dir: NULL for DP_PIN_DIR. Tables that are not there have no entries. */
int overlay_view_open(const char *pin_dir, struct overlay_view **out, struct error *error);
void overlay_view_close(struct overlay_view *view);

/* False: there is no such entry. */
bool overlay_view_link(const struct overlay_view *view, uint32_t ifindex, struct lb_link *out);
bool overlay_view_endpoint(const struct overlay_view *view, const struct lb_endpoint_key *key,
			   struct lb_endpoint *out);
bool overlay_view_member(const struct overlay_view *view, const struct lb_member_key *key,
			 uint32_t *addr_be);
bool overlay_view_subnet(const struct overlay_view *view, const struct lb_subnet_key *key,
			 uint32_t *vni_be);
uint64_t overlay_view_near(const struct overlay_view *view, uint32_t word);

/* In no order. addresses is NULL where a name has more than the table holds. It ends when each
 * returns non-zero, and returns that. */
int overlay_view_names(const struct overlay_view *view,
		       int (*each)(void *context, const struct dp_name *name), void *context);

enum { OVERLAY_VIEW_NETWORKS = 10 };
/* The networks whose names a network namespace hears, the one that is asked first in front. Returns
 * how many. */
uint32_t overlay_view_asker(const struct overlay_view *view, uint64_t cookie,
			    uint32_t vnis[OVERLAY_VIEW_NETWORKS]);
/* By which the tables know the network namespace that the calling thread is in. 0 or a negative
 * errno. */
int overlay_view_cookie(uint64_t *cookie);
#endif
