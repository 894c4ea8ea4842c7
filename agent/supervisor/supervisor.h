/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SUPERVISOR_SUPERVISOR_H
#define FL_AGENT_SUPERVISOR_SUPERVISOR_H
/*
 * Derives the mesh in force from a configuration, for static mode, a cluster's node and libfairlead-agent.
 *
 *   configuration --> servers of names --> overrides --> verdicts --> supervisor_mesh --> the caller's plan
 *
 *   a new configuration:  supervisor_follow, and supervisor_settle once it holds; to go back, follow the old one
 *   the loop:             supervisor_work, when supervisor_fd is readable and at least once a second
 *   before each plan:     supervisor_update for each service in it
 *
 * One thread makes all calls. Only the two functions that follow a configuration free what a plan of servers borrows.
 */
#include "agent/checks/verdicts.h"
#include "agent/supervisor/overrides.h"
#include "dataplane/library/host.h"

struct supervisor;

enum supervisor_mode {
	SUPERVISOR_STATIC,
	SUPERVISOR_LIBRARY, /* the process's limits and signals are not ours to change */
	SUPERVISOR_CLUSTER, /* it cannot refuse a configuration, so it leaves out what does not fit the machine */
	SUPERVISOR_TRIAL,   /* it only looks names up, for their warnings */
};

/* What they point to must outlive the supervisor. */
struct supervisor_options {
	enum supervisor_mode mode;
	const struct host *host;
	const char *pin_dir, *run_dir;
	const char *state_dir;        /* has the answers of DNS from before a boot; may be NULL */
	const char *overrides_dir;    /* NULL: there are no commands */
	const struct overrides *told; /* the cluster's, which apply first; may be NULL */
	const char *check_commands;   /* in a cluster, as in targets_check_commands */
	bool no_probes;               /* the ways to the servers are not watched */
	void (*log)(void *context, const char *line);
	void *context;
};

/* Reads the verdicts, answers and overrides of the previous process, so the first plan already leaves failed servers out. */
int supervisor_open(const struct supervisor_options *options, struct supervisor **supervisor, struct error *error);
void supervisor_close(struct supervisor *supervisor); /* takes NULL */

/*
 * Takes a configuration, and shares its services' arrays. A service with the same arrays as before costs next to nothing.
 *
 * It waits up to 2 s for a new name. In a cluster it returns -EAGAIN instead, as it does after 20 ms of work. Make no plan then,
 * and call it again when supervisor_wait_ms says that the mesh is finished.
 */
int supervisor_follow(struct supervisor *supervisor, const struct mesh *configured, struct error *error);

/* Only the backends of these services differ from the last configuration's, and none has or had a name. */
struct supervisor_changes {
	const uint32_t *services;
	uint32_t count;
	bool has_new_members; /* else only weights and states differ */
};
int supervisor_follow_changes(struct supervisor *supervisor, const struct mesh *configured,
			      const struct supervisor_changes *changes, struct error *error);
/* Forgets the names and overrides that the configuration has ended. */
void supervisor_settle(struct supervisor *supervisor);
/* The host or the settings have changed: the next follow or work derives all services again. */
void supervisor_refit(struct supervisor *supervisor);

enum supervisor_news {
	SUPERVISOR_VERDICTS = 1 << 0,
	SUPERVISOR_SERVERS = 1 << 1, /* the mesh in force needs a whole new plan */
	SUPERVISOR_ANSWERS = 1 << 2, /* the resolver's file has changed */
};
int supervisor_fd(const struct supervisor *supervisor);
/* Never waits. Returns a set of enum supervisor_news. */
unsigned int supervisor_work(struct supervisor *supervisor);
/* In a cluster: after how long supervisor_work can go on with an unfinished mesh. -1: it is finished. */
int supervisor_wait_ms(const struct supervisor *supervisor);

/* Its services are those of the configuration, in their order. Valid until the next follow. */
const struct mesh *supervisor_mesh(const struct supervisor *supervisor);
/* Counts the changes to its sets of servers. */
uint64_t supervisor_generation(const struct supervisor *supervisor);
/* Brings the verdicts into one of its services. True: a weight or a state differs from what the last call left. */
bool supervisor_update(struct supervisor *supervisor, uint32_t index);
/* Those of its servers' checks. They are borrowed until the next follow or work. */
struct check_verdicts supervisor_verdicts(const struct supervisor *supervisor, uint32_t index);
/*
 * An array with the first 32 reasons for which that service lacks servers, and then its addresses that another machine has.
 * The supervisor owns it. NULL: there are none.
 */
json_t *supervisor_problems(const struct supervisor *supervisor, uint32_t index);
/* Why one of that service's addresses, or a floating one, cannot work; borrowed until the next review. NULL: all can. */
const char *supervisor_address_fault(const struct supervisor *supervisor, uint32_t index);
/* Brings those, and the file of faults.h, up to date now. In a daemon, supervisor_work does so once a second. */
void supervisor_review(struct supervisor *supervisor);

/* As overrides_command. reply->message gets the outcome, good or bad. */
int supervisor_command(struct supervisor *supervisor, const char *const *words, size_t count, struct error *reply);
/* Right after it, if the tables cannot take the result. */
void supervisor_undo_command(struct supervisor *supervisor);
/* Ends this node's overrides of these keys, from the next settle on. False: it had none. */
bool supervisor_end_overrides(struct supervisor *supervisor, const struct overrides *decided);
#endif
