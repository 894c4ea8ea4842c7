/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DAEMON_THIS_NODE_H
#define FL_AGENT_DAEMON_THIS_NODE_H
/*
 * This node's life: in no swarm, a worker, a manager, locked; and the ways between.
 *
 *                 init, join                promote
 *   inactive  ----------------->  worker  ---------->  manager   (certificate's role, told by the
 *      ^  ^                         |     <----------     |       leader through the session)
 *      |  `--------- leave ---------'       demote        |
 *      `---------------------- leave ---------------------'
 *
 * this_node.c holds it together, _session.c is its line to the leader, _swarm.c what the API may
 * ask of it, _manager.c the manager's parts and the cluster's port, _local.c what its own Engine API
 * is told, _fallback.c how it serves while it cannot be what its certificate says. All on the loop's thread.
 */
#include "control/base/message_copy.h"
#include "control/engine/cluster/engine.h"

#include "agent/worker/worker.h"
#include "control/attachment/attachments.h"
#include "control/base/list.h"
#include "control/base/retry.h"
#include "agent/daemon/callers.h"
#include "agent/daemon/log.h"
#include "agent/daemon/node_record.h"
#include "agent/daemon/own_addresses.h"
#include "agent/daemon/settings.h"
#include "control/dispatcher/session.h"
#include "control/membership/joining.h"
#include "agent/daemon/metrics/cluster_counters.h"

enum {
	NODE_JOIN_TIMEOUT_MS = 20000,   /* then the user is answered, and joining goes on */
	NODE_JOIN_PERSISTS_MS = 600000, /* for so long */
	NODE_REST_MS = 2000,
	NODE_CLOCK_MS = 60000, /* how often the machine's clock is looked at */
	NODE_LEAD_WAIT_MS = 100
};

enum node_wish { NODE_WISH_INIT, NODE_WISH_JOIN, NODE_WISH_LEAVE };

/* What the API has asked for, one at a time; answered out of the loop. */
struct node_request {
	engine_done *done; /* NULL: nothing is asked */
	void *context;
	enum node_wish wish;
	unsigned int status; /* of the answer; 0: it is being done */
	char message[1024];
	uv_timer_t timer; /* to the answer, or until it is too late */
};

struct node {
	struct engine engine; /* what handlers see */
	const struct settings *settings;
	uv_loop_t *loop;
	struct worker *worker;

	struct certificates *certificates;
	struct node_identity who; /* as the certificate says; node "": none */
	struct link_identity *identity;
	struct node_record record;
	struct own_addresses *own; /* NULL: they cannot be read */

	struct cluster_counters counters; /* of its time as a manager */

	struct autoscaler *autoscaler;
	struct load_meter *load_meter;
	struct director *director; /* the worker's mesh closes it */
	struct balancer_api *balancer_api;
	struct status_api *status_api;
	struct session *session;
	uint64_t mesh_in_force; /* its version in the data plane */
	bool mesh_failed;
	Fl__SessionInfo *told;  /* what engine.session shows */
	struct attachments *attachments; /* of containers of no service */
	struct list log_wishes; /* what managers want to read of our tasks */
	struct joining *joining;
	struct lookup *lookup;      /* of whom it is to join, before that; NULL: none */
	Fl__SwarmJoinRequest *wish; /* what was asked for then */
	uv_timer_t renewal, rest;   /* rest: when what the start needed can go */
	int64_t renewal_at_s;       /* by the machine's clock, */
	uint64_t renewal_at_ms;     /* and by the loop's */
	unsigned int renewal_failures;
	bool moved; /* it has another address than the managers know */

	uv_timer_t fallback; /* to the next try to enter */
	struct retry retry;
	bool serves;     /* the worker knows who this node is */
	bool lacks_mesh; /* since its start, although it is in a cluster */

	struct link_listener *listener;
	struct callers *callers;
	bool manager_closing; /* its files are still open: it can neither go nor come back yet */
	/* What is to follow then: its files go; the node becomes what its certificate says, by
	 * force as the only manager. */
	bool erases, enters, forces;
	Fl__CertificateReply *known;

	struct node_request request;
	bool closing;
	unsigned int closing_parts;
	void (*closed)(void *context);
	void *closed_context;
};

/* engine_ops' */
int node_check_task(const Fl__ServiceSpec *spec, struct error *problem);

/* The worker's events (worker.h); context: struct node **, of a node that may not be there yet. */
void node_report(void *context, const char *task_id, const Fl__TaskStatus *status);
void node_happened(void *context, const char *type, const char *action, const char *id,
		   const char *const *attributes);
void node_mesh_in_force(void *context, uint64_t version, bool failed);
void node_survey(void *context, const Fl__Survey *survey);
void node_keys_changed(void *context);
uint64_t node_await_mesh(void *context);
/* The same; context: struct node *. */
void node_happened_here(void *context, const char *type, const char *action, const char *id,
			const char *const *attributes);

/* Opens what there is; a node that was in a swarm goes on in it. */
int node_open(const struct settings *settings, uv_loop_t *loop, struct worker *worker,
	      struct node **out, struct error *error);
/* Containers and the data plane go on. The worker is the caller's. */
void node_close(struct node *node, void (*closed)(void *context), void *context);
/* When the worker and the local API are closed, too: until then they tell the node what happens. */
void node_free(struct node *node);

/* The Engine API of the node's own things (agent/engine/node/node.h). registry outlives the process's threads. */
struct local;
int node_open_local(struct node *node, const struct registry_options *registry, struct local **out,
		    struct error *error);

/* -- between the files ------------------------------------------------------------------------ */

/* Begins to be what the certificates say. founding: of a new cluster, else NULL; known: managers of
 * one that is joined as a manager, or NULL; force: node_manager_start's. After an error the caller
 * leaves or falls back. */
int node_enter(struct node *node, const struct transaction *founding,
	       const Fl__CertificateReply *known, bool force, struct error *problem);
/* this_node_fallback.c */
void node_resume(struct node *node);                    /* becomes what its files say, or falls back */
int node_serve(struct node *node, const char *node_id); /* starts the data plane with the mesh that the node has */
/* Sets lacks_mesh, and tells the log and `doctor`. */
void node_note_lack_of_mesh(struct node *node, bool lacks);
/* The node could not enter. It serves all the same, and tries again unless it is locked. */
void node_fall_back(struct node *node, const struct error *problem);
void node_fall_back_soon(struct node *node, const struct error *problem); /* from a callback of its manager */
/* Stops being anything; what is on disk stays. orderly: the leader is told. */
void node_withdraw(struct node *node, bool orderly);
/* ... and forgets the cluster for good. */
void node_leave(struct node *node);
void node_forget(struct node *node); /* its part that is not the manager's */
void node_answer(struct node *node, unsigned int status, const char *message);
/* this_node_session.c */
void node_use_addresses(struct node *node);  /* those of this machine, by the node itself */
void node_use_addresses6(struct node *node); /* the IPv6 part of that */
void node_tell_addresses(struct node *node); /* to the leader, if there is one */
void node_tell_attachments(void *node, const Fl__NodeAttachments *all); /* the same */
int node_open_session(struct node *node);
void node_close_session(struct node *node, bool orderly);
void node_save_record(struct node *node);
/* What a manager leaves. There may be none. */
void node_remove_log(const struct node *node);
/* Whether what was asked for has come true: called whenever something has changed. */
void node_check_request(struct node *node);
/* The node's description with what the settings add; NULL: no memory. To be freed with
 * protobuf_c_message_free_unpacked. */
Fl__NodeDescription *node_describe(struct node *node);
/* ... which the leader is told again. */
void node_describe_again(struct node *node);
void node_renew(struct node *node);
/* The leader signs its own next certificate. */
int node_certify_again(struct node *node, struct error *problem);
/* The roots that the cluster trusts now, PEM: what it gave up is believed no more. */
void node_take_trust(struct node *node, const ProtobufCBinaryData *trust);

/* Where this node would answer as a member of Raft: HOST:PORT. */
void node_member_address(const struct node *node, char address[NODE_ADDRESS_SIZE]);
int node_manager_start(struct node *node, const struct transaction *founding,
		       const Fl__CertificateReply *known, bool force, struct error *problem);
/* engine.manager is NULL at once; node_manager_gone comes when its files are closed. */
void node_manager_stop(struct node *node);
void node_manager_gone(struct node *node);
/* After another certificate of the same role. */
void node_manager_identity(struct node *node);

extern const struct engine_ops node_swarm_ops;
#endif
