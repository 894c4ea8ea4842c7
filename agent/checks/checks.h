/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CHECKS_CHECKS_H
#define FL_AGENT_CHECKS_CHECKS_H
/*
 * Health checks of servers, driven by the caller's poll loop. One thread makes all calls.
 *
 *   start, reload:  checks_set, then build the tables with checks_usable
 *   loop:           when checks_fd is readable, checks_work; if true, build the tables again
 *   before each write of the tables:  checks_write_ahead
 */
#include "agent/checks/spec.h"
#include "agent/checks/verdicts.h"
#include "lbtables/error.h"

struct checks;

struct checks_options {
	const char *run_dir; /* must outlive the checks */
	/* Gets a line, without its newline, for each change of a verdict and for trouble. */
	void (*log)(void *context, const char *line);
	/* Both may be NULL. The source for a check that has none, if the kernel's choice will not do. */
	struct ip_address (*source_towards)(void *context, struct ip_address server);
	/* Has the server just refused a client's datagram? It limits its ICMP errors, so a check may get none. */
	bool (*refuses_clients)(void *context, struct ip_address server, uint16_t port);
	void *context;
	bool is_embedded; /* the process's limits and signals are not ours to change */
	/* May be NULL. Has the node's own link towards the server failed? */
	bool (*is_cut_off)(void *context, struct ip_address server);
};

struct check_target {
	/* These three identify the server, in checks_usable and in the file of verdicts. */
	const char *service;
	struct ip_address address;
	uint16_t port;
	/* Where the server listens, if that differs; 0: as above. The spec overrides both. */
	struct ip_address real_address;
	uint16_t real_port;
	const struct check_spec *spec; /* NULL or CHECK_NONE: the server is always usable */
	struct check_way way;
	const struct ip_address *frontends;    /* way.frontend_count of them */
	bool continues;                        /* it is a further spec of the previous target's server */
	const struct check_spec *service_spec; /* for its quorum; may be NULL */
	uint16_t weight;
	bool backup;
};

/* Reads the verdicts of the previous daemon. */
int checks_open(const struct checks_options *options, struct checks **checks, struct error *error);
/* Kills running commands, and saves the verdicts. Takes NULL. */
void checks_close(struct checks *checks);

/*
 * Replaces the set of servers, and copies what it needs. List the servers without a check too: one
 * that gets a check later then stays in service until the first result. An error changes nothing.
 *
 * checks_usable answers for the new set at once, but the old set ends only in the next checks_work.
 * Until then another checks_set, or checks_revert, loses no verdict.
 */
int checks_set(struct checks *checks, const struct check_target *targets, size_t count, struct error *error);
/* Takes back every checks_set since the last checks_work. */
void checks_revert(struct checks *checks);

/* Whether this machine has the spec's program, user and CA file. checks_set asks the same. */
int checks_validate(const struct check_spec *spec, struct error *error);

/* Whether the server may take new connections. True for a server that is not in the set. */
bool checks_usable(const struct checks *checks, const char *service, struct ip_address address, uint16_t port);
/* The same for all servers of a service. The list is borrowed until the next call that changes the checks. */
struct check_verdicts checks_verdicts_of(const struct checks *checks, const char *service);

int checks_fd(const struct checks *checks);
/* Does a bounded amount of work and never waits. True: checks_usable has changed for a server, or its first check has failed. */
bool checks_work(struct checks *checks);
/* Stores new verdicts for the next daemon, which would otherwise undo them in the tables after a crash. */
void checks_write_ahead(struct checks *checks);
#endif
