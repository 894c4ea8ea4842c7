// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/service/converge_tasks.h"

#include <stdio.h>
#include <string.h>

#include "control/base/json_auto.h"

enum { RUNNING = 9, COMPLETE = 10, BARS_MAX = 20, ERROR_MAX = 75, STATE_WIDTH = 9 };

void converge_open(struct converge_tasks *tasks, bool terminal, bool quiet)
{
	*tasks = (struct converge_tasks){.slots = json_object(), .quiet = quiet};
	progress_open(&tasks->progress, terminal);
}

void converge_close(struct converge_tasks *tasks)
{
	progress_close(&tasks->progress);
	json_decref(tasks->slots);
}

void converge_show(struct converge_tasks *tasks, const char *id, const char *text)
{
	if (!tasks->quiet)
		progress_bar(&tasks->progress, id, text, 0, 0);
}

void converge_say(struct converge_tasks *tasks, const char *text)
{
	if (!tasks->quiet)
		progress_say(&tasks->progress, text);
}

/* How far a task is; 0: a state that is not shown. */
static int rank(const char *state)
{
	static const char *const states[] = {
	    "new",      "allocated", "pending",  "assigned", "accepted", "preparing", "ready",
	    "starting", "running",   "complete", "shutdown", "failed",   "rejected"};

	for (size_t i = 0; state && i < sizeof(states) / sizeof(states[0]); i++)
		if (!strcmp(states[i], state))
			return (int)i + 1;
	return 0;
}

static int desired_rank(const json_t *task)
{
	return rank(json_text(task, "DesiredState"));
}

static int state_rank(const json_t *task)
{
	return rank(json_text(json_object_get(task, "Status"), "State"));
}

static bool on_live_node(const json_t *task, const json_t *nodes)
{
	const char *id = json_text(task, "NodeID") ?: "";
	const json_t *node;
	size_t i;

	json_array_foreach (nodes, i, node)
		if (!strcmp(json_text(node, "ID") ?: "", id))
			return strcmp(json_text(json_object_get(node, "Status"), "State") ?: "",
				      "down");
	return !*id;
}

/* One task for each slot (or node): the one that is wanted most, then the one that is least far. */
static json_t *choose(const json_t *all, const json_t *nodes, bool by_node)
{
	json_t *chosen = json_object(), *task;
	size_t i;

	json_array_foreach (all, i, task) {
		const json_t *old;
		char key[64];

		if (!desired_rank(task) || !state_rank(task))
			continue;
		if (by_node)
			snprintf(key, sizeof(key), "%s", json_text(task, "NodeID") ?: "");
		else
			snprintf(key, sizeof(key), "%lld",
				 (long long)json_number_or(task, "Slot", 0));
		old = json_object_get(chosen, key);
		if (old && (desired_rank(old) < desired_rank(task) ||
			    (desired_rank(old) == desired_rank(task) &&
			     state_rank(old) <= state_rank(task))))
			continue;
		if (by_node || on_live_node(task, nodes))
			json_object_set(chosen, key, task);
	}
	return chosen;
}

static void show_task(struct converge_tasks *tasks, const char *id, const json_t *task, int last)
{
	const json_t *status = json_object_get(task, "Status");
	const char *error = json_text(status, "Err") ?: "";
	char text[ERROR_MAX + 8];

	if (tasks->done || tasks->quiet)
		return;
	if (*error) {
		snprintf(text, sizeof(text), "%.*s%s",
			 strlen(error) > ERROR_MAX ? ERROR_MAX - 1 : ERROR_MAX, error,
			 strlen(error) > ERROR_MAX ? "\u2026" : "");
		for (char *at = text; (at = strchr(at, '\n'));)
			*at = ' ';
		progress_bar(&tasks->progress, id, text, 0, 0);
	} else if (desired_rank(task) <= last && state_rank(task) <= last) {
		snprintf(text, sizeof(text), "%-*s", STATE_WIDTH, json_text(status, "State"));
		progress_bar(&tasks->progress, id, text, state_rank(task), last);
	}
}

static void show_overall(struct converge_tasks *tasks, int running, int wanted, bool rollback)
{
	char text[96];

	snprintf(text, sizeof(text), "%s%d out of %d tasks",
		 rollback ? "rolling back update: " : "", running, wanted);
	converge_show(tasks, "overall progress", text);
}

static void show_slots(struct converge_tasks *tasks, int wanted)
{
	char id[32];

	for (int i = 1; i <= wanted && wanted <= BARS_MAX; i++) {
		snprintf(id, sizeof(id), "%d/%d", i, wanted);
		converge_show(tasks, id, " ");
	}
}

/* The line of a slot: the first that is seen gets the first line. */
static int line_of(struct converge_tasks *tasks, const char *slot)
{
	if (!json_object_get(tasks->slots, slot))
		json_object_set_new(tasks->slots, slot,
				    json_integer((json_int_t)json_object_size(tasks->slots) + 1));
	return (int)json_number_or(tasks->slots, slot, 0);
}

static bool update_running(struct converge_tasks *tasks, const json_t *all, const json_t *nodes,
			   int wanted, bool rollback)
{
	const bool by_node = wanted < 0;
	AUTO_JSON json_t *chosen = choose(all, nodes, by_node);
	int running = 0, line;
	const char *key;
	json_t *task;
	char id[32];

	if (by_node)
		wanted = (int)json_object_size(chosen);
	if (!tasks->begun && by_node && !wanted) {
		converge_show(tasks, "overall progress", "waiting for new tasks");
		return false;
	}
	if (!tasks->begun) {
		show_overall(tasks, 0, wanted, rollback);
		if (!by_node)
			show_slots(tasks, wanted);
		tasks->begun = true;
	}
	json_object_foreach (chosen, key, task)
		tasks->done &= state_rank(task) == RUNNING;
	json_object_foreach (chosen, key, task) {
		if (by_node && !on_live_node(task, nodes))
			continue;
		running += desired_rank(task) <= RUNNING && state_rank(task) == RUNNING;
		line = by_node ? 0 : line_of(tasks, key);
		if (by_node)
			snprintf(id, sizeof(id), "%.12s", key);
		else
			snprintf(id, sizeof(id), "%d/%d", line, wanted);
		if (line <= wanted && wanted <= BARS_MAX)
			show_task(tasks, id, task, RUNNING);
	}
	if (!tasks->done)
		show_overall(tasks, running, wanted, rollback);
	tasks->done |= running == wanted;
	return running == wanted;
}

/* Of the job's present run one task for each slot (or node): the one that is least far. */
static json_t *choose_of_job(const json_t *service, const json_t *all, bool by_node)
{
	const json_t *iteration = json_object_get(
	    json_object_get(json_object_get(service, "JobStatus"), "JobIteration"), "Index");
	json_t *chosen = json_object(), *task;
	size_t i;

	json_array_foreach (all, i, task) {
		const json_t *old,
		    *own = json_object_get(json_object_get(task, "JobIteration"), "Index");
		char key[64];

		if (json_integer_value(own) != json_integer_value(iteration) ||
		    !desired_rank(task) || !state_rank(task))
			continue;
		if (by_node)
			snprintf(key, sizeof(key), "%s", json_text(task, "NodeID") ?: "");
		else
			snprintf(key, sizeof(key), "%lld",
				 (long long)json_number_or(task, "Slot", 0));
		old = json_object_get(chosen, key);
		if (!old || state_rank(old) > state_rank(task))
			json_object_set(chosen, key, task);
	}
	return chosen;
}

static void show_job(struct converge_tasks *tasks, int complete, int total)
{
	char text[64], digits[16];

	if (tasks->quiet)
		return;
	snprintf(text, sizeof(text), "%*d out of %d complete",
		 snprintf(digits, sizeof(digits), "%d", total), complete, total);
	progress_bar(&tasks->progress, "job progress", text, complete, total);
}

/* Of `total` that are to complete, at most `most` run at a time. */
static void show_active(struct converge_tasks *tasks, int active, int left, int most)
{
	char text[64], digits[16];
	const int width = snprintf(digits, sizeof(digits), "%d", most);

	snprintf(text, sizeof(text), "%*d out of %*d tasks", width, active, width,
		 left < most ? left : most);
	converge_show(tasks, "active tasks", text);
}

/* total 0: a task on each node; as many as there are when it begins. */
static bool update_job(struct converge_tasks *tasks, const json_t *service, const json_t *all,
		       int total, int most)
{
	const bool by_node = !total;
	AUTO_JSON json_t *chosen = choose_of_job(service, all, by_node);
	int active = 0, complete = 0;
	const char *key;
	json_t *task;
	char id[64];

	if (by_node)
		total = (int)json_object_size(chosen);
	if (!total) {
		converge_show(tasks, "job progress", "waiting for tasks");
		return false;
	}
	if (!tasks->begun) {
		show_job(tasks, 0, total);
		if (!by_node) {
			show_active(tasks, 0, total, most);
			show_slots(tasks, total);
		}
		tasks->begun = true;
	}
	json_object_foreach (chosen, key, task) {
		if (by_node)
			snprintf(id, sizeof(id), "%s", key);
		else
			snprintf(id, sizeof(id), "%d/%d", line_of(tasks, key), total);
		if (total <= BARS_MAX)
			show_task(tasks, id, task, COMPLETE);
		active += state_rank(task) < COMPLETE;
		complete += state_rank(task) == COMPLETE;
	}
	show_job(tasks, complete, total);
	if (!by_node)
		show_active(tasks, active, total - complete, most);
	return complete == total;
}

bool converge_update(struct converge_tasks *tasks, const json_t *service, const json_t *all,
		     const json_t *nodes, bool rollback)
{
	const json_t *mode = json_object_get(json_object_get(service, "Spec"), "Mode"),
		     *job = json_object_get(mode, "ReplicatedJob");

	if (job)
		return update_job(tasks, service, all,
				  (int)json_number_or(job, "TotalCompletions", 1),
				  (int)json_number_or(job, "MaxConcurrent", 1));
	if (json_object_get(mode, "GlobalJob"))
		return update_job(tasks, service, all, 0, 0);
	if (json_object_get(mode, "Global"))
		return update_running(tasks, all, nodes, -1, rollback);
	return update_running(
	    tasks, all, nodes,
	    (int)json_number_or(json_object_get(mode, "Replicated"), "Replicas", 1), rollback);
}
