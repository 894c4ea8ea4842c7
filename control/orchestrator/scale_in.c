// SPDX-License-Identifier: BSD-2-Clause
#include "control/orchestrator/scale_in.h"

#include <stdlib.h>
#include <string.h>

#include "control/orchestrator/task.h"

/* Loads are in connections. The noise is less than one connection, and more than the CPU time of a usual health check. */
#define CONNECTIONS_A_CORE 10
#define NOISE              0.25
#define SIMILAR_RATIO      1.25

static double load_of(const struct scale_in_task *task)
{
	return task->connections + task->cores * CONNECTIONS_A_CORE;
}

static bool is_clearly_above(double load, double other)
{
	return load > other * SIMILAR_RATIO + NOISE;
}

static int compare_by_load(const void *left, const void *right)
{
	const struct scale_in_task *a = left, *b = right;

	if (load_of(a) > load_of(b))
		return -1;
	if (load_of(a) < load_of(b))
		return 1;
	return (a->task->slot > b->task->slot) - (a->task->slot < b->task->slot);
}

static int compare_by_node(const void *left, const void *right)
{
	const struct scale_in_task *a = left, *b = right;
	const int order = strcmp(task_node_id(a->task), task_node_id(b->task));

	if (order)
		return order;
	return compare_by_load(a, b);
}

static int compare_by_worth(const void *left, const void *right)
{
	const struct scale_in_task *a = left, *b = right;

	if (a->rank != b->rank)
		return a->rank < b->rank ? -1 : 1;
	if (a->nth != b->nth)
		return a->nth < b->nth ? -1 : 1;
	return compare_by_load(a, b);
}

/* Against the busiest task that would go by load alone. */
static void rank_by_load(struct scale_in_task *tasks, size_t count, size_t kept)
{
	double border;

	qsort(tasks, count, sizeof(*tasks), compare_by_load);
	border = load_of(&tasks[kept]);
	for (size_t i = 0; i < count; i++) {
		const double load = load_of(&tasks[i]);

		if (is_clearly_above(load, border))
			tasks[i].rank = SCALE_IN_BUSIER;
		else if (is_clearly_above(border, load))
			tasks[i].rank = SCALE_IN_IDLER;
		else
			tasks[i].rank = SCALE_IN_SIMILAR;
	}
}

static void number_on_nodes(struct scale_in_task *tasks, size_t count)
{
	size_t first = 0;

	qsort(tasks, count, sizeof(*tasks), compare_by_node);
	for (size_t i = 0; i < count; i++) {
		if (strcmp(task_node_id(tasks[i].task), task_node_id(tasks[first].task)) != 0)
			first = i;
		tasks[i].nth = i - first;
	}
}

void scale_in_order(struct scale_in_task *tasks, size_t count, size_t kept)
{
	if (count <= kept)
		return;
	rank_by_load(tasks, count, kept);
	number_on_nodes(tasks, count);
	qsort(tasks, count, sizeof(*tasks), compare_by_worth);
}
