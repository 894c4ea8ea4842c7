/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_CLUSTER_NODE_H
#define FL_TESTS_UNIT_LBTABLES_CLUSTER_NODE_H
/* A node: real tables, the real writer as its daemon would call it, and the real decision. */
#include "lbtables/lb_host6.h"
#include "tests/unit/lbtables/cluster/daemon.h"
#include "tests/unit/lbtables/cluster/frame.h"
#include "tests/unit/lbtables/cluster/view.h"

struct cluster;

struct node {
	struct cluster *cluster;
	struct view_node self; /* vtep 0: this place is unused */
	bool alive;
	bool frozen;   /* its daemon stands still; its kernel forwards */
	bool is_entry; /* routers send it traffic for the virtual IPs */
	bool writing;  /* its tables are between two views */
	bool spill_filled;
	uint32_t active_backends[SERVICES]; /* as last written */
	struct view view;                   /* the last one that it applied */
	struct lb_tables tables;
	struct tables *writer;
	struct lb_env env;
	struct lb_path paths[NODES_MAX];
	struct probe_state probes[NODES_MAX]; /* by place in the view */
};

void node_start(struct cluster *c, struct node *n, struct view_node self);
/* Frees the tables. The node drops all frames from then on. */
void node_stop(struct node *n);
/* Writes n->view and the node's own tasks and addresses into its tables. */
void node_write_tables(struct node *n);
void node_restart_writer(struct node *n);
/* Is this key in the buckets of either family? */
bool node_has_flow(struct node *n, uint64_t key);
void node_resize_flows(struct node *n, enum lb_family family, uint32_t buckets);
/* Fills the spill tables with entries of no task, up to a few places; and takes those out again. */
void node_fill_spill(struct node *n);
void node_free_spill(struct node *n);
void node_set_clock(struct node *n);

/* These leave in f the bytes that would go out. */
struct lb_verdict node_from_uplink(struct node *n, struct frame *f);
struct lb_verdict node_from_task(struct node *n, struct frame *f, uint32_t ifindex);
#endif
