/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_DIRECTOR_HISTORY_H
#define FL_TESTS_UNIT_LBTABLES_DIRECTOR_HISTORY_H
/*
 * A random history of connections, reloads and time, against a model of what docs/servers.md promises. The model keeps
 * the clients' and the servers' sockets, and knows the director only by the frames that come out. It aborts at a breach.
 */
#include "tests/unit/lbtables/director/bed.h"

enum { HISTORY_SERVICES = 3 };

struct history_options {
	uint64_t seed;
	uint32_t steps;
	bool crowded;   /* the bed's flow table is too small, so entries give way */
	bool few_ports; /* fullnat has 12 source ports for each server */
	bool unswept;   /* no daemon runs */
};

/* What a run has covered. */
struct history_figures {
	uint32_t opened[LB_FORWARD_GUE + 1], closed;
	uint32_t outlived;   /* packets of open connections to a server that takes no new ones */
	uint32_t reset;      /* connections to a server that is down */
	uint32_t bound;      /* new flows that followed their client's binding */
	uint32_t adopted;    /* by a second node */
	uint32_t renumbered; /* nat and local flows that got another client port */
	uint32_t returned;   /* clients that met their own TIME-WAIT */
	uint32_t fragmented, errors;
	uint32_t no_server, no_port, no_room;
};

/* b is a new bed. It is drained in the end. */
void history_run(struct bed *b, const struct history_options *options, struct history_figures *figures);
#endif
