/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_ATTACHMENT_ATTACHMENTS_H
#define FL_CONTROL_ATTACHMENT_ATTACHMENTS_H
/*
 * This node's containers of no service on the cluster's attachable networks (`docker run
 * --network`): asks the leader for a place for each, and keeps it as long as the container is there.
 * The same on managers and workers.
 *
 *   docker create             attachment_open        answered: its address, or why not
 *   start, or its end         attachment_set_runs    others find it by its names, or no more
 *   docker rm                 attachment_close       the address is free
 *   the daemon has started    attachment_open for each container on such a network, with the address that
 *                             it has; then attachments_ready
 *
 * One place is one container on one network: a container on two networks has two.
 *
 * **To build it**: the answer's `network` is the whole network (VNI, subnets, gateways, options), so
 * that the answer can stand among a task's networks_attachments (agent/worker/prepare.c makes a
 * network_plan of these). Join the data plane (mesh_apply_join) under the name that is `id` here:
 * by that the leader's mesh finds the container on its own node.
 *
 * The daemon's are struct node's `attachments` (agent/daemon/this_node.h).
 *
 * The whole list is told to each leader anew, and the leader compares it with the store. So a lost
 * connection, or another leader, needs nothing of the caller. The loop's thread alone.
 */
#include <stdbool.h>
#include <uv.h>

#include "lbtables/error.h"

#include "control/proto/cluster.pb-c.h"

enum {
	ATTACHMENTS_WAIT_MS =
	    10000, /* for an answer; then the container is told that there is no leader */
	ATTACHMENTS_SIZE_MAX = 512
			       << 10, /* of the list, packed: 2,000 containers with long names */
};

struct attachments; /* all of this node's */
struct attachment;  /* one */

/* -- for who runs containers ------------------------------------------------------------------ */

struct attachment_wish {
	const char *network; /* as its user says it: name, ID, or the beginning of an ID */
	const char *id;      /* by which this node's data plane knows the container */
	const char *container_id, *name;
	/* Other names on this network (--network-alias). */
	const char *const *aliases;
	size_t alias_count;
	const char *address; /* IPv4 that it is to have (--ip); NULL: any */
	bool has_address;    /* since before the daemon: `answered` never comes */
	bool runs;           /* as attachment_set_runs has it */
};

/* From the loop, once. attachment: good during the call; NULL: it has no place, error says why in
 * dockerd's words, and the struct attachment is gone.
 *
 *   -ENOENT        network app not found                                    404
 *   -EACCES        network app not manually attachable                      403
 *   -EINVAL        the address is not one of the network's, or is taken     400
 *   -ENOLINK       the swarm has no leader                                  503
 *   -EOPNOTSUPP    the leader runs an older release                         503
 */
typedef void attachment_answered(void *context, const Fl__NetworkAttachment *attachment,
				 const struct error *error);

/* All of the wish is copied. -ENOMEM, -ENOSPC: too many containers. */
int attachment_open(struct attachments *attachments, const struct attachment_wish *wish,
		    attachment_answered *answered, void *context, struct attachment **out);
/* Before its container starts, so that others know it by then, and after its end. */
void attachment_set_runs(struct attachment *attachment, bool runs);
/* -ENOMEM, -ENOSPC: others find it by its old name. */
int attachment_rename(struct attachment *attachment, const char *name);
/* Why it has no place any more, though it had: its network was removed, the node has left the swarm. NULL: it
 * has. */
const char *attachment_lost(const struct attachment *attachment);
/* The leader has refused a place that was given before, so its address may be another's now. The
 * call must not open or close attachments. attachment_lost has the reason. */
void attachment_on_revoked(struct attachment *attachment, void (*revoked)(void *context),
			   void *context);
/* Gives it back; also before it was answered, which then never comes. NULL is fine. */
void attachment_close(struct attachment *attachment);

/* Every container that was there before the daemon has its attachment_open: the places of all
 * others on this node are given back. No leader is told anything before that. */
void attachments_ready(struct attachments *attachments);

/* -- for the daemon, who has the session with the leader -------------------------------------- */

enum attachments_leader {
	ATTACHMENTS_NO_SWARM,   /* no network is one of a cluster's */
	ATTACHMENTS_NO_LEADER,  /* for now */
	ATTACHMENTS_OLD_LEADER, /* that knows nothing of this */
	ATTACHMENTS_LEADER,
};

struct attachments_options {
	uv_loop_t *loop;
	/* The list is another: the leader is to have it. Good during the call. May be NULL. */
	void (*changed)(void *context, const Fl__NodeAttachments *all);
	void (*said)(void *context, const char *line); /* may be NULL */
	void *context;
};
int attachments_new(const struct attachments_options *options, struct attachments **out);
/* Nobody is answered any more. Places stay the containers', which go on; what was opened is still to be
 * closed. The loop must turn. */
void attachments_free(struct attachments *attachments);

void attachments_set_leader(struct attachments *attachments, enum attachments_leader leader);
/* Calls changed, for a session that has just been opened. */
void attachments_tell(struct attachments *attachments);
void attachments_take(struct attachments *attachments, const Fl__AttachmentAnswer *answer);
#endif
