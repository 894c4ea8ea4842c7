/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_CONTROL_DISPATCHER_AGENTS_H
#define FL_TESTS_UNIT_CONTROL_DISPATCHER_AGENTS_H
/*
 * A manager and agents on one loop, over loopback, with everything real but the containers.
 *
 *   agents (sim_agent.h: control/dispatcher/session.c) --TLS--> listener, dispatcher, manager (host.h)
 */
#include "control/dispatcher/internal.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>

#include <cmocka.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/mesh/state.h"
#include "control/orchestrator/task.h"
#include "perf/sim_agent.h"
#include "tests/unit/control/dispatcher/host.h"

enum { AGENTS = 2, MANAGERS = 3, PATIENCE_MS = 30000 };

static uv_loop_t loop;
static struct test_cluster cluster;
static struct test_host hosts[MANAGERS], *first = &hosts[0]; /* the others join it */

struct node {
	char id[ID_SIZE];
	struct link_identity *identity;
	struct sim_agent *agent; /* NULL: not running */
	uint32_t start_ms;       /* of its tasks */
};
static struct node nodes[AGENTS];

static inline bool holds(bool (*condition)(void *), void *context)
{
	return test_holds(&loop, condition, context, PATIENCE_MS);
}

static inline const struct store_view *view(void)
{
	return manager_view(first->manager);
}

static inline void said(void *context, const char *line)
{
	if (getenv("VERBOSE"))
		fprintf(stderr, "%s: %s\n", ((struct node *)context)->id, line);
}

static inline void start_as(struct node *node, bool lags)
{
	const struct sim_agent_options options = {.loop = &loop,
						  .lags = lags,
						  .start_ms = node->start_ms,
						  .identity = node->identity,
						  .manager = first->address,
						  .hostname = node->id,
						  .lines = 1000,
						  .said = said,
						  .context = node};

	assert_int_equal(sim_agent_open(&options, &node->agent), 0);
}

static inline void start(struct node *node)
{
	start_as(node, false);
}

static inline void stop(struct node *node, bool orderly)
{
	if (node->agent)
		sim_agent_close(node->agent, orderly);
	node->agent = NULL;
}

static inline struct sim_agent_counts counts(const struct node *node)
{
	struct sim_agent_counts all;

	sim_agent_count(node->agent, &all);
	return all;
}

static inline bool leads(void *context)
{
	(void)context;
	return manager_leads(first->manager);
}

static inline int set_up(void **state)
{
	const char *ids[AGENTS];

	(void)state;
	if (uv_loop_init(&loop))
		return -1;
	test_cluster_open(&cluster, &loop);
	first = &hosts[0];
	for (unsigned int i = 0; i < MANAGERS; i++)
		test_host_init(&hosts[i], &cluster, i);
	test_host_open(first);
	if (!holds(leads, NULL))
		return -1;
	for (unsigned int i = 0; i < AGENTS; i++) {
		ids[i] = nodes[i].id;
		nodes[i] = (struct node){0};
		snprintf(nodes[i].id, sizeof(nodes[i].id), "worker%019u", i);
		nodes[i].identity = test_cluster_certify(&cluster, nodes[i].id, 0);
	}
	test_host_add_nodes(first, ids, AGENTS);
	return 0;
}

static inline int tear_down(void **state)
{
	(void)state;
	for (int i = 0; i < AGENTS; i++) {
		stop(&nodes[i], false);
		link_identity_release(nodes[i].identity);
	}
	for (int i = 0; i < MANAGERS; i++)
		test_host_free(&hosts[i]);
	uv_run(&loop, UV_RUN_DEFAULT);
	test_cluster_close(&cluster);
	return uv_loop_close(&loop);
}

/* -- what is so -------------------------------------------------------------------------------- */

struct wish {
	const struct node *node; /* NULL: any */
	size_t count;
	int state;
};

/* So many tasks that are to run are in this state. */
static inline bool tasks_are(void *context)
{
	const struct wish *wish = context;
	struct store_iterator tasks;
	const Fl__Task *task;
	size_t count = 0;

	store_iterate(view(), STORE_TASK, &tasks);
	while ((task = store_next(&tasks)))
		count += task_state(task) == (Fl__TaskState)wish->state &&
			 (!wish->node || !strcmp(task_node_id(task), wish->node->id)) &&
			 (task_desired(task) == FL__TASK_STATE__RUNNING ||
			  wish->state > FL__TASK_STATE__RUNNING);
	return count == wish->count;
}

static inline void tell_tasks(void)
{
	struct store_iterator tasks;
	const Fl__Task *task;

	store_iterate(view(), STORE_TASK, &tasks);
	while ((task = store_next(&tasks)))
		print_message("%s slot %u on %s: %d, wanted %d (%s)\n", task->id,
			      (unsigned int)task->slot, task_node_id(task), task_state(task),
			      task_desired(task), task->status->err ? task->status->err : "");
}

static inline void wait_for_tasks(const struct node *node, size_t count, Fl__TaskState state)
{
	struct wish wish = {node, count, (int)state};

	if (!holds(tasks_are, &wish)) {
		tell_tasks();
		fail_msg("not %zu tasks in state %d", count, (int)state);
	}
}

static inline bool node_is(void *context)
{
	const struct wish *wish = context;
	const Fl__Node *node = store_get(view(), STORE_NODE, wish->node->id);

	return node && node->status && (int)node->status->state == wish->state;
}

static inline const Fl__Node *wait_for_node(const struct node *node, Fl__NodeStatus__State state)
{
	struct wish wish = {node, 0, (int)state};

	assert_true(holds(node_is, &wish));
	return store_get(view(), STORE_NODE, node->id);
}

static inline bool is_connected(void *context)
{
	return counts(context).connected;
}

static inline bool is_disconnected(void *context)
{
	return !is_connected(context);
}

/* As a network does it: neither side has said anything. */
static inline void cut(struct node *node)
{
	struct dispatcher_node *there = id_map_get(&first->dispatcher->nodes, node->id);

	dispatcher_connection_free(there->connection);
	dispatcher_node_lost(first->dispatcher, there);
	assert_true(holds(is_disconnected, node));
}

/* -- several managers -------------------------------------------------------------------------- */

static inline void let_others_join(void)
{
	for (int i = 1; i < MANAGERS; i++)
		test_host_join(&hosts[i], first);
}

static inline bool another_leads(void *context)
{
	(void)context;
	for (int i = 1; i < MANAGERS; i++) {
		if (manager_leads(hosts[i].manager))
			first = &hosts[i];
	}
	return first != &hosts[0];
}
#endif
