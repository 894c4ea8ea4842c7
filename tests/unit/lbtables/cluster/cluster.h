/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_CLUSTER_CLUSTER_H
#define FL_TESTS_UNIT_LBTABLES_CLUSTER_CLUSTER_H
/*
 * A cluster in memory (README.md). One thread; all chance comes from one seed.
 *
 *   clients, udp --> wire --> entry node --> wire --> task's node --> task
 *                               ^                       ^
 *   history --> views ----------+-----------------------+   each node at its own pace
 */
#include <errno.h>
#include <stdlib.h>

#include "tests/unit/lbtables/cluster/check.h"
#include "tests/unit/lbtables/cluster/client.h"
#include "tests/unit/lbtables/cluster/node.h"
#include "tests/unit/lbtables/cluster/task.h"
#include "tests/unit/lbtables/cluster/udp.h"
#include "tests/unit/lbtables/cluster/wire.h"

#define VIRTUAL_IP(i)     (IP4(198, 51, 100, 80) + (i)) /* on all nodes, by ECMP */
#define FLOATING_IP       IP4(198, 51, 100, 99)         /* on one node at a time */
#define NODE_VTEP(number) (IP4(10, 9, 0, 0) + (number))
#define NODE_NUMBER(vtep) ((vtep) & 0xffff)
/* For calls that return 0 or a negative errno. */
#define MUST(call) cluster_must((call), #call)

enum {
	VIRTUAL_IPS = 2,
	PUBLISHED_PORTS = 5,
	TASKS_MAX = 64,
	BUCKETS_ROOMY = 1024, /* of a flow table */
	BUCKETS_TINY = 16,
	LAG_MAX = 10,
	VIEWS_KEPT = LAG_MAX + 1,
	UPLINK_MTU = 1500,
	INNER_MTU = UPLINK_MTU - LB_OUTER_LEN,
};

struct published_port {
	uint32_t service;
	uint16_t port, target;
	bool udp;
};
extern const struct published_port published_ports[PUBLISHED_PORTS];

struct scenario {
	const char *name;
	uint32_t flow_buckets; /* at most; a node also runs with a half and a quarter */
	bool has_leader;       /* else each node builds its own rings, as in static mode */
	bool nodes_die;
	bool churn;           /* nodes join and die far more often */
	bool deaths_unmarked; /* only probes tell of most dead nodes: their backends go, they stay */
	bool down_but_alive;  /* living nodes are marked down */
	bool narrow_paths;
	bool options;    /* schedulers, affinity and limits change */
	bool spill_full; /* but for a few places, except while the checks wait */
	bool syn_flood, ack_flood;
};

struct cluster {
	const struct scenario *scenario;
	struct figures *figures;
	uint64_t random, hash_key[2];
	uint32_t now;        /* in ticks, of about a second */
	uint32_t trace_port; /* FL_TRACE; 0: none */
	uint32_t last_serial, last_task, last_node;
	uint16_t last_ip_id;
	uint32_t replicas_max[SERVICES];
	struct view draft;             /* the next view */
	struct view views[VIEWS_KEPT]; /* the latest, by version */
	struct node nodes[NODES_MAX];  /* in the places that they have in views */
	struct node *floating;         /* holds FLOATING_IP */
	struct task tasks[TASKS_MAX];  /* by serial, modulo their number */
	struct client clients[CLIENTS];
	struct udp_flow udp_flows[UDP_FLOWS];
	struct wire wire;
};

/* Plays so many changes in a new cluster, and adds to figures. */
void cluster_play(const struct scenario *scenario, uint64_t seed, uint32_t changes, struct figures *figures);
/* Advances the time, and runs the timers of clients and tasks. */
void cluster_tick(struct cluster *c);

const struct view *cluster_newest_view(const struct cluster *c);
/* NULL: dead or unknown. */
struct node *cluster_find_node(struct cluster *c, uint32_t vtep);
const struct published_port *cluster_find_port(uint16_t port, bool udp);
/* The service that listens on a TCP target port. */
uint32_t cluster_find_target(uint16_t target);
const struct published_port *cluster_pick_port(struct cluster *c, bool udp);
uint32_t cluster_pick_frontend(struct cluster *c);

uint64_t cluster_mix(uint64_t x);
uint64_t cluster_random(struct cluster *c);
uint32_t cluster_below(struct cluster *c, uint32_t bound);
bool cluster_one_in(struct cluster *c, uint32_t count);
/* Draws the mesh's hash key. */
void cluster_choose_key(struct cluster *c);

void cluster_must(int result, const char *call);
/* With FL_TRACE: an event of the history, or one of a connection from that client port. */
__attribute__((format(printf, 2, 3))) void cluster_log(const struct cluster *c, const char *format, ...);
__attribute__((format(printf, 3, 4))) void cluster_trace(const struct cluster *c, struct label label, const char *format, ...);
void cluster_trace_frame(const struct cluster *c, const struct frame *f, const char *event);
#endif
