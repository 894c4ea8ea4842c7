// SPDX-License-Identifier: BSD-2-Clause
#include "agent/autoscale/autoscaler.h"

#include <sys/param.h>

#include "control/base/cleanup.h"
#include "control/base/clock.h"
#include "control/base/json_auto.h"
#include "control/orchestrator/autoscale.h"
#include "control/orchestrator/scale_in.h"
#include "control/orchestrator/task.h"
#include "lbtables/array.h"

enum { ANSWER_MS = 1000 };

struct scaled {
	const char *id;
	char own_id[ID_SIZE];
	struct autoscale_history history;
};

static bool is_asked(const Fl__Node *node)
{
	if (!node->description || !node->status)
		return false;
	if (node->description->balancing_level < SCALE_LEVEL || node->description->no_containers)
		return false;
	return node->status->state != FL__NODE_STATUS__STATE__DOWN;
}

static bool is_updating(const Fl__Service *service)
{
	const Fl__UpdateStatus *update = service->update_status;

	if (!update)
		return false;
	return update->state == FL__UPDATE_STATUS__STATE__UPDATING || update->state == FL__UPDATE_STATUS__STATE__ROLLBACK_STARTED;
}

/* NULL: the node has not answered. */
static const json_t *load_on_node(const struct autoscaler *a, const Fl__Service *service, const char *node_id)
{
	return json_object_get(json_object_get(a->answers, node_id), service->spec->name);
}

/* NULL: no answer covers the task. */
static const json_t *load_of_task(const struct autoscaler *a, const Fl__Service *service, const Fl__Task *task)
{
	return json_object_get(load_on_node(a, service, task_node_id(task)), task->id);
}

static double amount_of(const json_t *load, enum scale_metric metric)
{
	const double amount = json_number_value(json_object_get(load, scale_metric_names[metric]));

	return MAX(0, amount);
}

static struct autoscale_report report_of(const struct autoscaler *a, const struct store_view *view, const Fl__Service *service,
					 const struct scale_rule *rule)
{
	const bool needs_every_node = rule->targets[SCALE_RATE] > 0; /* the caller's node counts for a virtual IP */
	struct autoscale_report report = {.at_ms = uv_now(a->timer.loop),
					  .replicas = (uint32_t)service->spec->mode->replicated->replicas,
					  .is_complete = true,
					  .is_updating = is_updating(service)};
	struct store_iterator i;
	const Fl__Node *node;
	const Fl__Task *task;
	bool any_runs = false;

	for (store_iterate(view, STORE_NODE, &i); (node = store_next(&i));) {
		const json_t *load = load_on_node(a, service, node->id);

		if (!load && needs_every_node && is_asked(node))
			report.is_complete = false;
		for (enum scale_metric m = 0; m < SCALE_METRICS; m++)
			report.totals[m] += amount_of(load, m);
	}
	for (store_iterate_index(view, STORE_TASKS_BY_SERVICE, service->id, &i); (task = store_next(&i));) {
		if (task_desired(task) != FL__TASK_STATE__RUNNING)
			continue;
		if (task_state(task) <= FL__TASK_STATE__PENDING)
			report.awaits_node = true;
		if (task_state(task) != FL__TASK_STATE__RUNNING)
			continue;
		any_runs = true;
		if (!load_of_task(a, service, task))
			report.is_complete = false;
	}
	if (!any_runs) /* an outage is no lack of clients */
		report.is_complete = false;
	return report;
}

/*
 * Removes the running tasks beyond `replicas`, the idlest first. The orchestrator, which knows no loads, drops the slots without a
 * running task, and whatever this leaves undone.
 */
static void remove_idlest(const struct autoscaler *a, const struct store_view *view, const Fl__Service *service, uint32_t replicas,
			  struct transaction *transaction)
{
	AUTO_FREE struct scale_in_task *tasks = NULL;
	struct store_iterator i;
	const Fl__Task *task;
	size_t count = 0;

	for (store_iterate_index(view, STORE_TASKS_BY_SERVICE, service->id, &i); (task = store_next(&i));) {
		const json_t *load = load_of_task(a, service, task);

		if (task_desired(task) != FL__TASK_STATE__RUNNING || task_state(task) != FL__TASK_STATE__RUNNING)
			continue;
		if (!json_is_object(load)) /* from an earlier release */
			return;
		if (!ARRAY_ROOM(tasks, count))
			return;
		tasks[count++] = (struct scale_in_task){
		    .task = task, .connections = amount_of(load, SCALE_CONNECTIONS), .cores = amount_of(load, SCALE_CPU)};
	}
	scale_in_order(tasks, count, replicas);
	for (; count > replicas; count--) {
		Fl__Task removed = *tasks[count - 1].task;

		removed.desired_state = FL__TASK_STATE__REMOVE;
		if (transaction_update(transaction, &removed.base))
			return;
	}
}

/* What is lost, or loses against a user's change, is decided again in the next period. */
static void on_proposed(void *context, const struct manager_outcome *outcome)
{
	(void)context, (void)outcome;
}

/* Atomic, because the orchestrator would replace a task that is removed while the replicas stay. */
static void propose(const struct autoscaler *a, struct manager *manager, const Fl__Service *service, uint32_t replicas,
		    char *reason)
{
	struct transaction *transaction = transaction_new(clock_wall_ns(), true);
	Fl__ScaleStatus status = FL__SCALE_STATUS__INIT;
	Fl__Service changed = *service;
	struct scaled_spec copy;

	if (!transaction)
		return;
	status.message = reason;
	status.has_changed_at = true;
	status.changed_at = clock_wall_ns();
	changed.scale_status = &status;
	changed.spec = scale_spec(service->spec, replicas, &copy);
	if (!transaction_update(transaction, &changed.base)) {
		if (replicas < service->spec->mode->replicated->replicas)
			remove_idlest(a, manager_view(manager), service, replicas, transaction);
		manager_propose(manager, transaction, on_proposed, NULL);
	}
	transaction_free(transaction);
}

static void decide(const struct autoscaler *a, struct manager *manager, const Fl__Service *service, struct scaled *scaled)
{
	char reason[AUTOSCALE_REASON_SIZE];
	struct autoscale_report report;
	struct scale_rule rule;
	uint32_t replicas;

	(void)scale_rule_read(service->spec, &rule, NULL);
	report = report_of(a, manager_view(manager), service, &rule);
	replicas = autoscale_decide(&scaled->history, &rule, report, reason);
	if (replicas != report.replicas)
		propose(a, manager, service, replicas, reason);
}

static void forget(struct autoscaler *a)
{
	struct scaled *scaled;

	for (size_t slot = 0; (scaled = id_map_next(&a->services, &slot));)
		free(scaled);
	id_map_clear(&a->services);
	json_decref(steal_ptr(&a->answers));
}

/* Out of a->services, or a new one. NULL: no memory. */
static struct scaled *take_scaled(struct autoscaler *a, const char *service_id)
{
	struct scaled *scaled = id_map_get(&a->services, service_id);

	if (scaled) {
		id_map_remove(&a->services, service_id);
		return scaled;
	}
	scaled = calloc(1, sizeof(*scaled));
	if (!scaled)
		return NULL;
	snprintf(scaled->own_id, sizeof(scaled->own_id), "%s", service_id);
	scaled->id = scaled->own_id;
	return scaled;
}

static void decide_all(struct autoscaler *a, struct manager *manager)
{
	const struct store_view *view = manager_view(manager);
	struct id_map kept = {0};
	const Fl__Service *service;
	struct store_iterator i;

	for (store_iterate(view, STORE_SERVICE, &i); (service = store_next(&i));) {
		struct scaled *scaled;

		if (!scale_is_automatic(service->spec))
			continue;
		scaled = take_scaled(a, service->id);
		if (!scaled)
			continue;
		decide(a, manager, service, scaled);
		if (id_map_add(&kept, scaled))
			free(scaled);
	}
	forget(a);
	a->services = kept;
}

static void ask_all(struct autoscaler *a, const struct store_view *view)
{
	AUTO_FREE char **nodes = (char **)calloc(store_count(view, STORE_NODE) + 1, sizeof(char *));
	AUTO_FREE char **names = (char **)calloc(store_count(view, STORE_SERVICE) + 1, sizeof(char *));
	Fl__Survey question = FL__SURVEY__INIT;
	const Fl__Service *service;
	struct store_iterator i;
	const Fl__Node *node;

	for (store_iterate(view, STORE_SERVICE, &i); names && (service = store_next(&i));)
		if (scale_is_automatic(service->spec))
			names[question.n_loads_of++] = service->spec->name;
	if (!question.n_loads_of) {
		forget(a);
		return;
	}
	for (store_iterate(view, STORE_NODE, &i); nodes && (node = store_next(&i));)
		if (is_asked(node))
			nodes[question.n_to++] = node->id;
	question.to = nodes;
	question.loads_of = names;
	question.has_number = true;
	question.number = a->number = uv_hrtime();
	a->answers = json_object();
	a->ask(a->context, &question);
}

static void on_timer(uv_timer_t *timer)
{
	struct autoscaler *a = timer->data;
	struct manager *manager = a->engine->manager;

	if (!manager || !manager_leads(manager))
		forget(a);
	else if (a->answers)
		decide_all(a, manager);
	else
		ask_all(a, manager_view(manager));
	uv_timer_start(timer, on_timer, a->answers ? ANSWER_MS : AUTOSCALE_PERIOD_MS - ANSWER_MS, 0);
}

void autoscaler_take(struct autoscaler *a, const Fl__Survey *answer)
{
	if (a->answers && answer->number == a->number)
		json_object_set_new(a->answers, answer->from, json_loads(answer->answer, 0, NULL));
}

void autoscaler_start(struct autoscaler *a)
{
	uv_timer_init(a->engine->loop, &a->timer);
	a->timer.data = a;
	on_timer(&a->timer);
}

void autoscaler_stop(struct autoscaler *a)
{
	forget(a);
	uv_close((uv_handle_t *)&a->timer, NULL);
}
