/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_SYNC_SOURCES_H
#define FL_DATAPLANE_SYNC_SOURCES_H
/* The sources whose UDP ports the node shares with its peers, and which of them it holds. */
#include "dataplane/dataplane.h"
#include "lbtables/loans/loans.h"

/* All zeros at first. */
struct sync_sources {
	struct ip_address *at;
	uint32_t count;
	uint32_t timeout_s; /* the longest of their services */
};

/* -ENOMEM changes nothing. */
int sync_sources_follow(struct sync_sources *sources, const struct dp_mesh *mesh);
/* For IPv4 and IPv6. Without sources it makes no system call. 0 or a negative errno. */
int sync_sources_look(const struct sync_sources *sources, const char *pin_dir, struct loan_facts facts[2]);
void sync_sources_free(struct sync_sources *sources);
#endif
