/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_ALLOCATOR_SITE_H
#define FL_CONTROL_ALLOCATOR_SITE_H
/*
 * The addresses that the site uses, as far as the nodes report them. A node of an older release
 * reports only its advertised address and its data-path address.
 */
#include "control/allocator/address.h"
#include "control/allocator/range.h"
#include "control/base/id_map.h"
#include "control/store/store.h"

/* Each level includes the levels before it. */
enum site_level { SITE_NOTHING, SITE_ADDRESSES, SITE_SUBNETS, SITE_ROUTES, SITE_LEVELS };

/* Zeroed, it is empty. */
struct site {
	struct id_map nodes;
	bool stale; /* a node has changed since site_refresh */
	struct range_set used[SITE_LEVELS];
};

/* Holds the node; NULL: it was removed. -ENOMEM. */
int site_set_node(struct site *site, const char *id, const Fl__Node *node);
/* Brings `used` up to date. -ENOMEM. */
int site_refresh(struct site *site);
void site_clear(struct site *site);

/* The lowest level at which the node uses part of a subnet, and that part; SITE_NOTHING: none. */
enum site_level site_node_overlaps(const Fl__Node *node, const struct prefix *subnet, char text[ADDRESS_TEXT_SIZE]);
#endif
