/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_MANAGER_MANAGER_H
#define FL_CONTROL_MANAGER_MANAGER_H
/*
 * What a manager does: its replica of the store (replica.h) and, while it leads, the loops that
 * make of what is wanted what is (allocator, scheduler, enforcer, orchestrator, and those that
 * register through manager_loop).
 *
 *   API handlers --propose--> manager --+-- leads: raft --> applied --> done
 *                                       `-- follows: the leader, over a link (control/link/link.h) --> done
 *
 * **Reading.** manager_view is the store as this manager knows it, which may be a little old;
 * manager_read says when it holds all that was acknowledged to anybody before. Both work on
 * followers.
 *
 * **When nobody leads.** Reads and proposals wait for a leader for MANAGER_PATIENCE_MS and then
 * fail with -ENOLINK ("The swarm does not have a leader. It's possible that too few managers are
 * online. ..."): an election is no error.
 *
 * Threads: the loop's alone. Callbacks come out of the loop, never out of the call they answer.
 */
#include <uv.h>

#include "control/ca/certificates.h"
#include "control/link/link.h"
#include "control/manager/replica.h"

enum {
	MANAGER_PATIENCE_MS = 5000, /* for a leader */
	MANAGER_DEADLINE_MS =
	    10000, /* for a proposal that was taken: then -ETIMEDOUT, it may yet be */
	MANAGER_LOOPS_MAX = 8,
};

struct manager;

struct manager_options {
	uv_loop_t *loop;
	const char *state;          /* folder; the log is in its raft/ */
	const char *raft_listen;    /* "0.0.0.0:7946" */
	const char *raft_advertise; /* "10.99.0.1:7946" */
	/* Loaded; must outlive the manager, who makes the first key for its log where there is
	 * none. */
	struct certificates *certificates;
	const char *node_id;            /* of this node */
	struct link_identity *identity; /* for dialling the leader; held */
	/* What a new cluster begins with (control/membership/founding.h): proposed as soon as this manager leads,
	 * unless there is a cluster already. Copied. NULL: it joins one or comes back. */
	const struct transaction *founding;
	/* `swarm init --force-new-cluster`: what is on disk goes on with this manager as the only
	 * one, because the others are lost for good. They become workers, and join anew as
	 * managers. */
	bool force_new_cluster;
	/* Members to dial before the leader has told who is in: of a node that joins. */
	const struct raft_members *known;
	/* The same of those that are managers no more. */
	const uint64_t *removed;
	size_t removed_count;

	/* The manager has failed for good: the daemon closes it, to begin anew from disk.
	 */
	void (*failed)(void *context, int code, const char *why);
	/* Leadership, term or membership changed; also when manager_leads begins to be true. */
	void (*changed)(void *context, const struct raft_status *status);
	/* After each entry that was applied, and with NULL when the store was replaced. For who
	 * shows events; leader's loops register themselves. */
	void (*applied)(void *context, const struct store_result *result);
	void (*said)(void *context, const char *line);
	void *context;
};
int manager_open(const struct manager_options *options, struct manager **out,
		 struct error *error);
/* What waits is answered (-ESHUTDOWN) before this returns. closed: from the loop, when all is free.
 */
void manager_close(struct manager *manager, void (*closed)(void *context), void *context);

/* -- reading */

const struct store_view *manager_view(const struct manager *manager); /* until the loop turns */
/* err 0: manager_view holds all that was acknowledged before the call. -ENOLINK, -ESHUTDOWN. */
typedef void manager_read_done(void *context, int err);
void manager_read(struct manager *manager, manager_read_done *done, void *context);

/* -- changing */

struct manager_outcome {
	int err; /* 0: it is in the log; -ENOLINK: no leader, it is not; -ETIMEDOUT: it may yet be;
		  * -EMSGSIZE, -ENOMEM: it is not; -ESHUTDOWN: the manager closes, it may yet be */
	uint64_t index;          /* of the entry; manager_view holds it */
	size_t count;            /* of the transaction's changes; 0 with an err */
	const uint8_t *outcomes; /* enum store_outcome of each */
};
typedef void manager_propose_done(void *context, const struct manager_outcome *outcome);
/* The transaction stays the caller's, who may free it at once. done comes once, always. */
void manager_propose(struct manager *manager, const struct transaction *transaction,
		     manager_propose_done *done, void *context);
/* What an err means, in the words that docker's users know: of a proposal or a read that failed.
 * Returns err. */
int manager_explain(const struct manager *manager, int err, struct error *error);
/* Why this manager cannot lead or follow, though others may; NULL: nothing is wrong with it. */
const char *manager_trouble(const struct manager *manager);

/* Whether it is a manager, by its certificate, which may be out of date, and by the store. */
bool manager_trusts(const struct manager *manager, const struct link_peer *peer);
/* A PROPOSE of another manager came in. The link stays the caller's; the answer comes later, unless
 * manager_gone said before that the link was closed or given to somebody else. Refused unless
 * manager_trusts the peer. */
void manager_take(struct manager *manager, struct link *link, uint64_t call, const uint8_t *bytes,
		  size_t size);
void manager_gone(struct manager *manager, struct link *link);

/* -- the leader */

bool manager_leads(const struct manager *manager); /* its founding, if any, is applied */
/* Where the leader's cluster port is, "HOST:PORT"; NULL: nobody known to lead, or it is us. */
const char *manager_leader_address(const struct manager *manager);
/* Takes NULL. */
static inline bool manager_knows_leader(const struct manager *manager)
{
	return manager && (manager_leads(manager) || manager_leader_address(manager));
}
/* Of entries that this manager proposed to raft, as leader. */
const struct histogram *manager_commit_times(const struct manager *manager);
struct raft_node *manager_raft(struct manager *manager);
/* Nanoseconds since 1970, for what goes into the store. Never goes back, whatever becomes of the
 * machine's clock: delays are counted from such times. */
int64_t manager_now(struct manager *manager);

/* options.certificates were renewed. The identity is held. */
void manager_set_identity(struct manager *manager, struct link_identity *identity);
/* options.certificates has another active data key: the log is sealed with it from now on. */
void manager_rotate_key(struct manager *manager);

/*
 * What runs on the leader alone, with the scheduler's shape (control/scheduler/scheduler.h): told of all that is
 * applied, asked for a transaction, told when that was applied or lost. The manager proposes one at
 * a time for each loop, and calls run at *next (nanoseconds since 1970) at the latest.
 */
struct manager_loop {
	/* It has become leader (or missed something): begin anew from the view. */
	int (*reset)(void *context, const struct store_view *view, int64_t now);
	int (*handle)(void *context, const struct store_view *view,
		      const struct store_result *result, int64_t now);
	int (*settle)(void *context, const struct store_view *view, int64_t now);
	int (*run)(void *context, const struct store_view *view, int64_t now,
		   struct transaction **transaction, int64_t *next);
	/* It leads no more. May be NULL. */
	void (*stop)(void *context);
	void *context;
};
/* Before the loop runs, or at any time: it begins with a reset if this manager leads. */
int manager_add_loop(struct manager *manager, const struct manager_loop *loop);
/* A loop of its own accord has something to do. */
void manager_wake(struct manager *manager);
/* For who goes before the manager does: neither its loop nor an answer comes to this context any
 * more. What it proposed stays proposed. */
void manager_forget(struct manager *manager, void *context);
#endif
