/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_ANNOUNCE_OFFERS_H
#define FL_DATAPLANE_ANNOUNCE_OFFERS_H
/*
 * Which of an announced address's services this node can serve.
 * A draining backend counts, because its connections need the address.
 */
#include "dataplane/announce/list.h"
#include "dataplane/announce/pinned.h"

/* One service at one address. */
struct offer {
	uint16_t entry, pool; /* pool 0: its backends are no servers */
	bool has_backend, keeps_route;
};

/* Of one family. The owner frees `at`. */
struct offers {
	struct offer *at;
	uint32_t count;
	const uint64_t *usable_pools;
	bool is_tied; /* replies of servers come through an announced address, so one node must hold all */
};

struct offer_count {
	uint32_t served, unserved;
	bool keeps_route;
};

/* After the list's addresses have their entries. -ENOMEM leaves the offers as they were. */
int offers_set(struct offers *offers, struct pinned_announce pinned, const struct announce_list *list);
/* By entry. */
void offers_count(const struct offers *offers, struct offer_count counts[LB_ANNOUNCED_MAX]);
#endif
