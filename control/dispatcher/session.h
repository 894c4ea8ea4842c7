/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_DISPATCHER_SESSION_H
#define FL_CONTROL_DISPATCHER_SESSION_H
/*
 * A node's end of its session with the dispatcher (dispatcher.h): finds the leader, keeps the
 * connection, and resumes after its loss with what the agent already has, so that a table of a
 * million entries is not sent twice. The agent itself does not know how its orders come.
 *
 * Reports of tasks are kept until the leader has committed them, the newest of each task: none is
 * lost with a connection or a leader.
 *
 * All on the loop's thread; callbacks come out of the loop. From them anything may be called.
 */
#include <netinet/in.h>

#include "control/link/link.h"

#include "control/proto/cluster.pb-c.h"

struct session;

struct session_events {
	/* Messages are good during the call. After them the versions that they bring count as had.
	 */
	void (*assigned)(void *context, const Fl__Assignments *assignments);
	void (*mesh)(void *context, const Fl__MeshUpdate *update);
	/* Managers, the role that is wanted, renewal, removal. */
	void (*told)(void *context, const Fl__SessionInfo *info);
	/* Lines are wanted: answer with session_send_logs until end or logs_cancelled. */
	void (*logs_wanted)(void *context, const Fl__AgentLogsRequest *request);
	/* Nobody reads any more, or all was read. */
	void (*logs_cancelled)(void *context, uint64_t subscription);
	/* After -ENOBUFS: there is room again. */
	void (*logs_drained)(void *context, uint64_t subscription);
	/* What was asked for by session_await_mesh until it returned `ticket` is so. */
	void (*mesh_everywhere)(void *context, uint64_t ticket);
	/* What session_set_attachments asked for. May be NULL. */
	void (*attached)(void *context, const Fl__AttachmentAnswer *answer);
	void (*surveyed)(void *context, const Fl__Survey *survey); /* a question or an answer. May be NULL */
	/* Connected to the leader, or no longer. */
	void (*connected)(void *context, bool connected);
	void (*said)(void *context, const char *line);
	void *context;
};

struct session_options {
	uv_loop_t *loop;
	struct link_identity *identity; /* held */
	/* "HOST:PORT" of managers that were known last; copied. Others follow with SessionInfo. */
	const char *const *managers;
	size_t manager_count;
	const Fl__NodeDescription *description; /* copied */
	const char *addr, *raft_addr;           /* of a manager, else NULL; copied */
	/* Where this node reaches its own manager: `addr` may lead to it from outside alone. */
	const char *own_addr; /* NULL: it is none; copied */
	struct session_events events;
};
int session_open(const struct session_options *options, struct session **out);
/* orderly: the leader is told, and does not wait for the node (`swarm leave`). The loop must turn.
 */
void session_close(struct session *session, bool orderly);

/* Copied. Reported at once if it is connected, else when it is. */
int session_report(struct session *session, const char *task_id, const Fl__TaskStatus *status);
/* The data plane has this version of the mesh (MeshUpdate) in force, or cannot (failed). */
void session_mesh_in_force(struct session *session, uint64_t version, bool failed);
/* Asks to be told when the data planes of all nodes that are there have in force what the leader
 * knows now: then no new connection comes to what it no longer names. Returns a ticket; 0: nobody
 * leads. */
uint64_t session_await_mesh(struct session *session);
/* What the agent has is gone (a state folder that was lost): the next answer is complete. */
void session_forget(struct session *session);
int session_describe(struct session *session, const Fl__NodeDescription *description);
/* This node's own IPv4 addresses, on which others' clients may reach it; copied. -ENOMEM. */
int session_set_addresses(struct session *session, const struct in_addr *addresses, size_t count);
/* The leader hears of them with the next session_set_addresses. */
void session_set_addresses6(struct session *session, const struct in6_addr *addresses, size_t count);
/* The MTU of the interface that its tunnel uses; told with the addresses. 0: not known. */
void session_set_mtu(struct session *session, uint32_t mtu);
/* Containers that are to be on the cluster's networks (control/attachment/attachments.h); copied. Each
 * leader that takes them is told. -ENOMEM. */
int session_set_attachments(struct session *session, const Fl__NodeAttachments *all);
/* After a renewal; holds for the next connection. */
void session_set_identity(struct session *session, struct link_identity *identity);
/* -ENOBUFS: too much waits; logs_drained says when to try again. -ENOTCONN: nobody reads any more.
 */
int session_send_logs(struct session *session, const Fl__LogsMessage *message);
/* A question or an answer. It is lost while nobody leads. */
void session_survey(struct session *session, const Fl__Survey *survey);
bool session_is_connected(const struct session *session);
#endif
