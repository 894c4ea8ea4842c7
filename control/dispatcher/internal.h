/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_DISPATCHER_INTERNAL_H
#define FL_CONTROL_DISPATCHER_INTERNAL_H
/*
 * Shared by the dispatcher's files.
 *
 *   dispatcher.c   the leader's loop, and each turn's end
 *   nodes.c        the nodes, and which of them are there
 *   connections.c  agents' connections: what comes in, and what each agent lacks
 *   attach.c       nodes' containers of no service on the cluster's networks
 *   info.c         what a node is told of the cluster
 *   survey.c       managers' questions about the servers, and the nodes' answers
 *   logs.c         lines of tasks, from agents to their readers
 *
 * Callbacks mark what has changed; the end of the loop's turn looks, and sends to each what it
 * lacks, once.
 */
#include "control/base/id.h"
#include "control/base/id_map.h"
#include "control/base/list.h"
#include "control/dispatcher/assignments.h"
#include "control/dispatcher/dispatcher.h"
#include "control/dispatcher/presence.h"
#include "control/dispatcher/reports.h"
#include "control/link/machine_probe.h"
#include "control/mesh/table.h"

enum {
	CONNECTION_MESSAGE_SIZE_MAX = 1 << 20, /* from an agent; what is larger ends its session */
	CONNECTION_ADDRESSES_MAX = 4096, /* that a node may tell of itself; the mesh takes fewer */
	CONNECTION_LAG_SIZE =
	    1 << 20, /* with so much waiting, changes are kept back and sent as one */
	CONNECTION_PART_SIZE = 4 << 20, /* of a message that is larger */
	DISPATCHER_SUSPECT_MS = 700, /* how long a new leader waits for nodes, and then for each */
	DISPATCHER_MESH_MS =
	    250, /* so long a change of the mesh waits for all to have the one before */
	DISPATCHER_GATHER_MS = 1000,     /* so long a service's first new task waits for the next */
	DISPATCHER_NODES_A_PERIOD = 200, /* more of them: rarer heartbeats */
	DISPATCHER_NODE_MS = 5, /* what one needs to come back to a new leader, among many */
};

/* A node of the store. */
struct dispatcher_node {
	const char *id; /* first: control/base/id_map.h */
	struct dispatcher *dispatcher;
	struct presence_times times;
	enum presence presence;
	struct machine_probe *probe; /* while its daemon is late */
	int64_t probe_at;            /* the next one */
	uint64_t in_force;   /* version of the mesh in its data plane */
	uint64_t due; /* a daemon that returns is behind until it has this version in force */
	bool silent;  /* neither its daemon nor its machine answers */
	bool behind;  /* its tables are not kept up to date; the mesh table knows */
	bool cannot;  /* its data plane cannot be brought to what it was told */
	bool away;    /* no new connections are sent to it; the mesh table knows */
	struct connection *connection;    /* its session; NULL */
	struct assignments *assignments;  /* since its first session */
	char session_id[ID_SIZE];         /* whose versions are those of `assignments` */
	Fl__NodeDescription *description; /* one block; NULL: not told yet */
	char *refusal;                    /* why it gets no session; NULL: it does */
	char address[64];                 /* "" */
	Fl__NodeAddresses *addresses;     /* its own; NULL: it does not tell them */
	bool translated;                  /* it came from another one, and the log says so */
	bool is_logged_as_down;
	struct list look;  /* in dispatcher.looks: its assignments may have changed */
	struct list write; /* in dispatcher.writes: the store may say something else */
	/* Its containers on networks, by its session; NULL: it has not said yet, and has what it had. */
	Fl__NodeAttachments *attachments; /* one block */
	struct list attach; /* in dispatcher.attaches: the store may say something else */
	char id_text[];
};

/* A connection that is ours. */
struct connection {
	struct dispatcher *dispatcher;
	struct link *link;
	struct list entry;
	struct dispatcher_node *node; /* whose session it is; NULL: none, or no more */

	uint64_t assignments, mesh, info; /* versions that were sent */
	uint64_t info_hash;
	bool lags; /* something was kept back */
	struct {
		uint8_t *bytes; /* a message that goes in parts; NULL: none */
		size_t size, sent;
	} bulk;

	struct list answer; /* in dispatcher.answers: */
	uint64_t ticket, call;

	struct list
	    wait; /* in dispatcher.waits, until all nodes have `barrier` (0: not fixed yet) */
	uint64_t barrier, barrier_call;

	struct list parts;            /* of logs that its agent sends */
	struct dispatcher_logs *logs; /* that it reads, being another manager; NULL */
	unsigned int unread;
};

struct dispatcher {
	uv_loop_t *loop;
	struct manager *manager;
	char node_id[ID_SIZE];
	struct link_identity *identity;
	uint16_t machine_port;
	const Fl__MeshUpdate *(*inherit)(void *context);
	void (*said)(void *context, const char *line);
	void *context;
	unsigned int handles; /* open ones of libuv */

	bool leads;   /* from reset to stop */
	bool closing; /* and gone when no reader of logs is left: */
	struct list connections;

	/* While it leads. */
	struct id_map nodes;
	struct list looks, writes, attaches, answers, waits;
	bool orphans; /* containers' places may be left of nodes that are gone */
	struct reports *reports;
	int64_t reports_at; /* when they are to be written; 0: nobody has said */
	bool busy;          /* a transaction is on its way */
	struct mesh_table *mesh;
	bool mesh_changed, mesh_broken; /* broken: to be begun anew */
	bool mesh_unbuilt;              /* only inherited so far: no node may get it */
	uint64_t mesh_at;               /* when the last change was made; ms of the loop */
	uint64_t gathers_at;            /* since when services wait for more tasks; 0: none does */
	uint64_t info;                  /* version of what all are told */
	uint64_t info_sent, mesh_sent;
	char *trust;      /* PEM; NULL: to be read anew */
	int64_t patience; /* with silent nodes, in percent; users may wish for more of it */
	char ingress[ID_SIZE];

	struct {
		Fl__Survey *question;
	} *surveys; /* that wait for the mesh's next build */
	size_t survey_count;

	struct list logs;
	uint64_t subscriptions;

	uv_prepare_t turn;
	uv_idle_t hurry;
	uv_timer_t tick, pause;
	uint64_t update_at; /* when all nodes may be told something again, by uv_hrtime */
	int64_t tick_at;
};

/* There is something to do at the turn's end, and the loop may be about to sleep. */
void dispatcher_hurry(struct dispatcher *dispatcher);
void dispatcher_release(struct dispatcher *dispatcher);
void dispatcher_say(const struct dispatcher *dispatcher, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* -- nodes */

/* Of all in the view; those that are there already stay. -ENOMEM. */
int dispatcher_nodes_reset(struct dispatcher *dispatcher, const struct store_view *view);
void dispatcher_nodes_tick(uv_timer_t *timer);
int dispatcher_nodes_changed(struct dispatcher *dispatcher, const Fl__Node *before,
			     const Fl__Node *after);
void dispatcher_nodes_clear(struct dispatcher *dispatcher);
/* Something may be another's business now. id may be NULL. */
void dispatcher_node_look(struct dispatcher *dispatcher, const char *id);
void dispatcher_nodes_look(struct dispatcher *dispatcher);
void dispatcher_node_heard(struct dispatcher *dispatcher, struct dispatcher_node *node);
void dispatcher_node_lost(struct dispatcher *dispatcher, struct dispatcher_node *node);
void dispatcher_node_left(struct dispatcher *dispatcher, struct dispatcher_node *node);
/* The store may have to say something else of it. */
void dispatcher_node_write(struct dispatcher *dispatcher, struct dispatcher_node *node);
/* -ENOMEM. */
int dispatcher_nodes_write(struct dispatcher *dispatcher, const struct store_view *view,
			   struct transaction *transaction);
/* Of heartbeats, and how long a node may be silent; ms. */
int64_t dispatcher_period(const struct dispatcher *dispatcher);
int64_t dispatcher_down(const struct dispatcher *dispatcher);

void dispatcher_node_in_force(struct dispatcher *dispatcher, struct dispatcher_node *node,
			      const Fl__MeshInForce *told);
/* It says which addresses it has; NULL: it does not. -ENOMEM, -EMSGSIZE. */
int dispatcher_node_addresses(struct dispatcher *dispatcher, struct dispatcher_node *node,
			      const Fl__NodeAddresses *told);
/* Have all data planes this version in force? A node that is behind is not waited for: it
 * sends to the backends that it knew, whose nodes pass new connections on. */
bool dispatcher_mesh_is_everywhere(const struct dispatcher *dispatcher, uint64_t version);
/* The mesh table has begun anew, and is told what only the dispatcher knows. -ENOMEM. */
int dispatcher_nodes_tell_mesh(struct dispatcher *dispatcher);

/* -- attach.c */

/* Copied. -ENOMEM. */
int dispatcher_attach(struct dispatcher_node *node, const Fl__NodeAttachments *all);
/* Its session is another. */
void dispatcher_attach_forget(struct dispatcher_node *node);
/* The task has changed, or is gone; it may be none of these, or NULL. */
void dispatcher_attach_look(struct dispatcher *dispatcher, const Fl__Task *task);
void dispatcher_attach_look_all(struct dispatcher *dispatcher); /* a network is gone */
/* -ENOMEM. */
int dispatcher_attach_write(struct dispatcher *dispatcher, const struct store_view *view,
			    int64_t now, struct transaction *transaction);

/* -- connections */

void dispatcher_connection_free(struct connection *connection); /* closes its connection */
/* Sends what it lacks. */
void dispatcher_connection_update(struct connection *connection);
/* All of them are to ask whoever leads now. */
void dispatcher_connection_redirect(struct dispatcher *dispatcher);
/* Those who wait for all nodes to have the mesh are told if they do. At the end of a turn. */
void dispatcher_connection_pass(struct dispatcher *dispatcher);
/* Those whose reports are in the store are told so. */
void dispatcher_answer(struct dispatcher *dispatcher);
/* The node is none of the cluster's any more. */
void dispatcher_connection_dismiss(struct connection *connection);

/* -- survey.c */

int dispatcher_survey_take(struct connection *connection, const uint8_t *bytes, size_t size); /* -EBADMSG */
/* A manager that leads no more drops them. */
void dispatcher_surveys_pass(struct dispatcher *dispatcher);

/* -- logs */

void dispatcher_logs_turn(struct dispatcher *dispatcher);
void dispatcher_logs_look(struct dispatcher *dispatcher); /* there may be other tasks */
/* It leads no more; all: nor does it ask who does. */
void dispatcher_logs_stop(struct dispatcher *dispatcher, bool all);
/* LOGS_MESSAGE: lines of an agent, or a receipt. -EBADMSG, -ENOMEM, -ENOBUFS. */
int dispatcher_logs_take(struct connection *connection, uint64_t call, const uint8_t *bytes,
			 size_t size);
/* LOGS_SUBSCRIBE of another manager. */
int dispatcher_logs_serve(struct connection *connection, const Fl__LogsRequest *request);
void dispatcher_logs_gone(struct connection *connection);

/* The cluster object is another, or is seen for the first time. */
void dispatcher_info_changed(struct dispatcher *dispatcher, const struct store_view *view);
/* -- what a node is told of the cluster: a packed SessionInfo, malloc'ed. node NULL: removed. */

uint8_t *dispatcher_info_pack(struct dispatcher *dispatcher, const struct dispatcher_node *node,
			      size_t *size);
#endif
