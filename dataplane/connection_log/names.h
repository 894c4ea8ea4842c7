/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_CONNECTION_LOG_NAMES_H
#define FL_DATAPLANE_CONNECTION_LOG_NAMES_H
/* The names of the services that have a log. A pool has only a hash of its name, and may outlive its service. */
#include "dataplane/dataplane.h"

struct log_name {
	uint64_t hash; /* ring_name */
	char *text;
};

/* Zeros are an empty list. */
struct log_names {
	struct log_name *at; /* in the order of the hashes */
	uint32_t count;
};

/* Takes the mesh's, and keeps those that still have a pool. -ENOMEM may leave some out. */
int log_names_follow(struct log_names *names, const struct dp_mesh *mesh, const struct lb_director_tables *tables);
/* "": not known. */
const char *log_names_find(const struct log_names *names, uint64_t hash);
void log_names_free(struct log_names *names);
#endif
