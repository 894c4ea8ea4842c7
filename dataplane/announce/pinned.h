/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_ANNOUNCE_PINNED_H
#define FL_DATAPLANE_ANNOUNCE_PINNED_H
/* The pinned tables of announced addresses. Each family has one, while a service announces an address of it. */
#include <limits.h>

#include "lbtables/announce/lb_announce6.h"
#include "lbtables/ip_address.h"

struct pinned_announce {
	struct lb_announce *table; /* NULL: not mapped */
	struct lb_announce6 *ipv6; /* the same memory; NULL: the table is IPv4's */
};

/* pin_dir NULL: DP_PIN_DIR. */
void pinned_announce_path(const char *pin_dir, bool ipv6, char path[PATH_MAX]);
/* On failure table is NULL, and errno is set; ENOENT: there is none. */
struct pinned_announce pinned_announce_map(const char *pin_dir, bool ipv6);
void pinned_announce_unmap(struct pinned_announce pinned); /* one that is not mapped is fine */
/* Not set: the entry is free. */
struct ip_address pinned_announce_address(struct pinned_announce pinned, uint32_t entry);
/* The entry of an address of the table's family, or -1. */
int pinned_announce_find(struct pinned_announce pinned, struct ip_address address);
#endif
