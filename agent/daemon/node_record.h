/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DAEMON_NODE_RECORD_H
#define FL_AGENT_DAEMON_NODE_RECORD_H
/*
 * What a node remembers of its cluster beside its certificates: STATE/node.json. It is written as a
 * whole, and read with distrust: without it the node still knows who it is, but not where the
 * others are.
 */
#include "agent/daemon/addresses.h"
#include "control/base/id.h"
#include "lbtables/error.h"

enum { NODE_MANAGERS_MAX = 16, NODE_ADDRESS_SIZE = 272 };

struct node_record {
	char id[ID_SIZE]; /* for a start with a damaged certificate; "": not known */
	struct node_addresses addresses;
	char managers[NODE_MANAGERS_MAX][NODE_ADDRESS_SIZE]; /* HOST:PORT, as last heard */
	unsigned int manager_count;
	int64_t gateway_created; /* since when docker_gwbridge is there, ns; 0: it was in no swarm
				    yet */
};

/* -ENOENT; -EBADMSG: damaged, it was put aside. *record is zeroed then. */
int node_record_read(const char *state, struct node_record *record, struct error *error);
int node_record_write(const char *state, const struct node_record *record, struct error *error);
#endif
