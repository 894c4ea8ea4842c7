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

/* Ties a server to one of its probes or commands. The links of a server, and those of a service, follow each other. */
struct check_link {
	struct check_probe *probe;  /* may be NULL */
	struct check_plan *command; /* likewise */
	struct check_link *next;    /* the scheduler's: the probe's next server */
	struct check_verdict *verdict;
	struct check_link *server, *service; /* their first links */
	uint16_t port, weight;
	bool backup;
	/* In a service's first link. */
	uint32_t quorum, hysteresis;
	enum check_state quorum_state;
};

struct check_roster {
	struct check_verdicts verdicts;
	struct check_link *links; /* one for each target, and then zeros; NULL in a roster from the file */
	size_t link_count;
	struct check_probe **heap; /* the scheduler's: room for one probe for each link */
};

/* The worst state of a server's probes, and the sums of their counters. */
struct check_health check_roster_health(const struct check_link *server);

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
