/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_DISPATCHER_DISPATCHER_H
#define FL_CONTROL_DISPATCHER_DISPATCHER_H
/*
 * The leader's end of the agents' sessions: who is there, what each has to do, what each has done.
 *
 *   agent (session.h)                    dispatcher
 *     | SESSION_OPEN, what it has ----------> | node READY
 *     | <------------ SESSION_INFO, ASSIGNMENTS, MESH_UPDATE (only what it lacks)
 *     | HEARTBEAT, with jitter -------------> |
 *     | TASK_REPORT ------------------------> | one transaction for many agents' reports
 *     | <--------------- TASK_REPORT_REPLY    | when it is committed
 *
 * **A node that is silent.** Its connection closed, or nothing came for three heartbeats: it is
 * *suspect*. If its machine does not answer either, new connections go to other nodes' tasks, and
 * after DISPATCHER_DOWN_MS it is DOWN and its tasks are made elsewhere. Where only the daemon is
 * away (it restarts, is upgraded, waits to be unlocked), no ring changes, and its tasks are left
 * alone for five times as long.
 *
 * On managers that do not lead, sessions are answered with REDIRECT. All on the loop's thread.
 */
#include "control/manager/manager.h"

#include "control/proto/cluster.pb-c.h"

enum {
	DISPATCHER_HEARTBEAT_MS = 200, /* the shortest; longer with many nodes */
	DISPATCHER_DOWN_MS = 3000,
	DISPATCHER_REPORTS_DELAY_MS = 5, /* reports wait so long for others to share an entry */
};

struct dispatcher;

struct dispatcher_options {
	uv_loop_t *loop;
	struct manager *manager;        /* the dispatcher adds its loop to it */
	const char *node_id;            /* of this node; copied */
	struct link_identity *identity; /* for asking the leader; held */
	/* Where a silent node's machine is asked whether it is there (machine_probe.h): a port that
	 * firewalls leave open between nodes. 0: it is not asked, and is as good as gone. */
	uint16_t machine_port;
	/* What this node's own data plane holds (worker_mesh), asked for when the manager becomes
	 * leader: the rings go on from it. May be NULL, and so may what it returns. */
	const Fl__MeshUpdate *(*mesh)(void *context);
	void (*said)(void *context, const char *line);
	void *context;
};
int dispatcher_open(const struct dispatcher_options *options, struct dispatcher **out);
void dispatcher_close(struct dispatcher *dispatcher); /* before the manager's */
/* After a renewal; holds for the next connection. */
void dispatcher_set_identity(struct dispatcher *dispatcher, struct link_identity *identity);

/* A message of kind SESSION_*, HEARTBEAT, TASK_REPORT, NODE_REPORT, LOGS_* came from an identified
 * node. The link is then the dispatcher's (link_set_context): it closes it. */
void dispatcher_take(struct dispatcher *dispatcher, struct link *link, uint32_t kind, uint64_t call,
		     const uint8_t *bytes, size_t size);

/* -- logs of tasks, wherever they run; on any manager: followers ask the leader */

struct dispatcher_logs;
/* lines: to be copied; false: no room, it is not lost, and comes again after
 * dispatcher_logs_resume. */
typedef bool dispatcher_logs_lines(void *context, const Fl__LogsMessage *message);
/* Every node that was asked has said all; error: "" or what is missing, for people. Once. */
typedef void dispatcher_logs_end(void *context, const char *error);
int dispatcher_logs_open(struct dispatcher *dispatcher, const Fl__LogsRequest *request,
			 dispatcher_logs_lines *lines, dispatcher_logs_end *end, void *context,
			 struct dispatcher_logs **out);
void dispatcher_logs_resume(struct dispatcher_logs *logs);
void dispatcher_logs_close(struct dispatcher_logs *logs); /* also after its end */
#endif
