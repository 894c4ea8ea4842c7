/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CHECKS_ROSTER_H
#define FL_AGENT_CHECKS_ROSTER_H
/* The servers of one configuration, their probes, and what they inherit from the one before. */
#include "agent/checks/checks.h"
#include "agent/checks/probe.h"

/* The plans and probes of all rosters, as trees of tsearch(3). Starts zeroed. */
struct check_pool {
	void *plans, *probes;
};

/* Ties a server to its probe. */
struct check_link {
	struct check_probe *probe; /* NULL: unchecked */
	struct check_link *next;   /* the scheduler's: the probe's next server */
};

struct check_roster {
	struct check_verdicts verdicts;
	struct check_link *links;  /* one for each verdict; NULL in a roster from the file */
	struct check_probe **heap; /* the scheduler's: room for one probe for each verdict */
};

/* Changes no probe of `before`. */
int check_roster_make(struct check_pool *pool, const struct check_roster *before, const struct check_target *targets, size_t count,
		      int64_t now_ms, struct check_roster *roster, struct error *error);
/* Frees the probes that no other roster has; their attempts must not be running. */
void check_roster_free(struct check_pool *pool, struct check_roster *roster);

struct check_server_text {
	char text[CHECK_SERVICE_SIZE + sizeof(": server ") + IP_ENDPOINT_SIZE];
};
/* "web: server 10.0.0.11:80", without the port if it is 0. */
struct check_server_text check_server_text(const struct check_server *server);
#endif
