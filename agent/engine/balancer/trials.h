/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_ENGINE_BALANCER_TRIALS_H
#define FL_AGENT_ENGINE_BALANCER_TRIALS_H
/*
 * A change may send a TCP port to destinations that no check covers. The manager then opens one connection to a few of them, and
 * resets it. That is not the traffic's way, so only a refusal counts against the change. Nothing here waits.
 */
#include <jansson.h>

#include "dataplane/library/mesh.h"

enum { TRIALS_MAX = 32, TRIAL_SERVERS_MAX = 4, TRIAL_MS = 1200 /* the kernel repeats a SYN after a second */ };

enum trial_result {
	TRIAL_RUNS,
	TRIAL_ACCEPTED, /* by one of the servers */
	TRIAL_REFUSED,  /* by all */
	TRIAL_SILENT,
};

/* Of one published port. */
struct trial {
	char service[MESH_NAME_MAX];
	uint16_t published;
	bool is_kept; /* the port keeps a destination, so a refusal is not the change's fault */
	enum trial_result result;
	struct trial_server {
		struct ip_address address;
		uint16_t port;
		int fd; /* -1: none */
		enum trial_result result;
	} servers[TRIAL_SERVERS_MAX];
	size_t server_count;
};

/* It starts as zeros. */
struct trials {
	struct trial *at;
	size_t count;
};

/* Adds those ports without a check that keep one of their destinations, or else those that have only new ones.
 * before: the service's earlier entry of a mesh file, or NULL. Pure. 0 or -ENOMEM. */
int trials_choose(struct trials *trials, const struct static_service *service, const json_t *before, bool kept);
void trials_start(struct trials *trials);
/* Brings the results up to date. */
void trials_look(struct trials *trials, uint64_t since_start_ms);
void trials_clear(struct trials *trials);
#endif
