/* SPDX-License-Identifier: BSD-2-Clause */
/* swarm_* are dockerd's names; a manager's view of the cluster may be a little old. */
#include <string.h>

#include "agent/metrics/page.h"
#include "control/engine/cluster/service_show.h"
#include "agent/daemon/metrics/state.h"
#include "control/orchestrator/task.h"
#include "control/store/scale.h"

static void print_one(FILE *page, const char *name, enum page_type type, const char *help,
		      uint64_t value)
{
	page_family(page, name, type, help);
	page_count(page, name, value, NULL);
}

/* -- raft -------------------------------------------------------------------------------------- */

static void print_raft(FILE *page, const struct node_state *state)
{
	const struct raft_status *raft = &state->raft;

	print_one(page, "swarm_manager_leader", PAGE_GAUGE,
		  "Indicates if this manager node is a leader.", state->leads);
	print_one(page, "fairlead_raft_leader_known", PAGE_GAUGE,
		  "Whether this manager knows of a leader.", raft->leader != 0);
	print_one(page, "fairlead_raft_term", PAGE_GAUGE, "Raft's term.", raft->term);
	print_one(page, "fairlead_raft_commit_index", PAGE_GAUGE,
		  "The last entry of Raft's log that is known to be committed.", raft->commit);
	print_one(page, "fairlead_raft_applied_index", PAGE_GAUGE,
		  "The last entry of Raft's log that this manager's store has.", raft->applied);
	print_one(page, "fairlead_raft_leader_changes_total", PAGE_COUNTER,
		  "How often this manager has heard of another leader.",
		  state->cluster.leader_changes);
	page_family(
	    page, "swarm_raft_transaction_latency_seconds", PAGE_HISTOGRAM,
	    "From the proposal of an entry by the leader until it was committed and applied.");
	page_histogram(page, "swarm_raft_transaction_latency_seconds", &state->commit_times, NULL,
		       NULL);
}

/* -- what there is ----------------------------------------------------------------------------- */

static void print_counts(FILE *page, const struct store_view *view)
{
	static const struct {
		const char *name, *help;
		enum store_table table;
	} all[] = {
	    {"swarm_manager_services_total", "The number of services in the cluster object store.",
	     STORE_SERVICE},
	    {"swarm_manager_networks_total", "The number of networks in the cluster object store.",
	     STORE_NETWORK},
	    {"swarm_manager_secrets_total", "The number of secrets in the cluster object store.",
	     STORE_SECRET},
	    {"swarm_manager_configs_total", "The number of configs in the cluster object store.",
	     STORE_CONFIG},
	};

	/* Gauges, but promtool wants nothing but counters to be called "total". */
	for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++)
		print_one(page, all[i].name, PAGE_UNTYPED, all[i].help,
			  store_count(view, all[i].table));
}

static void print_scaling(FILE *page, const struct store_view *view)
{
	static const char bounds[] = "fairlead_service_scale_replicas", scaled[] = "fairlead_service_scaled_timestamp_seconds";
	const Fl__Service *service;
	struct store_iterator i;
	struct scale_rule rule;

	page_family(page, bounds, PAGE_GAUGE, "The bounds of a service that scales by itself.");
	for (store_iterate(view, STORE_SERVICE, &i); (service = store_next(&i));) {
		if (scale_rule_read(service->spec, &rule, NULL) || !rule.max)
			continue;
		page_count(page, bounds, rule.min, "service", service->spec->name, "bound", "min", NULL);
		page_count(page, bounds, rule.max, "service", service->spec->name, "bound", "max", NULL);
	}
	page_family(page, scaled, PAGE_GAUGE, "When autoscaling last changed the service's replicas, and why.");
	for (store_iterate(view, STORE_SERVICE, &i); (service = store_next(&i));)
		if (service->scale_status)
			page_count(page, scaled, (uint64_t)service->scale_status->changed_at / 1000000000, "service",
				   service->spec->name, "reason", service->scale_status->message, NULL);
}

static void print_nodes(FILE *page, const struct store_view *view)
{
	static const char *const words[] = {"unknown", "down", "ready", "disconnected"};
	enum { STATES = sizeof(words) / sizeof(words[0]) };
	uint64_t counts[STATES] = {0};
	struct store_iterator i;
	const Fl__Node *node;

	store_iterate(view, STORE_NODE, &i);
	while ((node = store_next(&i))) {
		const unsigned int state = node->status ? (unsigned int)node->status->state : 0;

		counts[state < STATES ? state : 0]++;
	}
	page_family(page, "swarm_manager_nodes", PAGE_GAUGE, "The number of nodes.");
	for (int s = 0; s < STATES; s++)
		page_count(page, "swarm_manager_nodes", counts[s], "state", words[s], NULL);
}

static void print_tasks(FILE *page, const struct store_view *view)
{
	static const struct {
		Fl__TaskState state;
		const char *word;
	} all[] = {
	    {FL__TASK_STATE__NEW, "new"},
	    {FL__TASK_STATE__PENDING, "pending"},
	    {FL__TASK_STATE__ASSIGNED, "assigned"},
	    {FL__TASK_STATE__ACCEPTED, "accepted"},
	    {FL__TASK_STATE__PREPARING, "preparing"},
	    {FL__TASK_STATE__READY, "ready"},
	    {FL__TASK_STATE__STARTING, "starting"},
	    {FL__TASK_STATE__RUNNING, "running"},
	    {FL__TASK_STATE__COMPLETE, "complete"},
	    {FL__TASK_STATE__SHUTDOWN, "shutdown"},
	    {FL__TASK_STATE__FAILED, "failed"},
	    {FL__TASK_STATE__REJECTED, "rejected"},
	    {FL__TASK_STATE__REMOVE, "remove"},
	    {FL__TASK_STATE__ORPHANED, "orphaned"},
	};
	enum { STATES = sizeof(all) / sizeof(all[0]) };
	uint64_t counts[STATES] = {0};
	struct store_iterator i;
	const Fl__Task *task;

	store_iterate(view, STORE_TASK, &i);
	while ((task = store_next(&i)))
		for (int s = 0; s < STATES; s++)
			counts[s] += task_state(task) == all[s].state;
	page_family(page, "swarm_manager_tasks_total", PAGE_UNTYPED,
		    "The number of tasks in the cluster object store.");
	for (int s = 0; s < STATES; s++)
		page_count(page, "swarm_manager_tasks_total", counts[s], "state", all[s].word,
			   NULL);
}

/* -- services ---------------------------------------------------------------------------------- */

enum service_value { RUNNING, WANTED, FAILED, RESTARTED, SERVICE_VALUES };

static uint64_t value_of(const struct node_state *state, const Fl__Service *service,
			 enum service_value value)
{
	Fl__ServiceStatus status = FL__SERVICE_STATUS__INIT;

	if (value <= WANTED) {
		service_count_tasks(state->view, service, &status);
		return value == RUNNING ? status.running_tasks : status.desired_tasks;
	}
	for (size_t i = 0; i < state->cluster.service_count; i++) {
		const struct service_counters *counters = &state->cluster.services[i];

		if (!strcmp(counters->id, service->id))
			return value == FAILED ? counters->failed : counters->restarted;
	}
	return 0;
}

static void print_services(FILE *page, const struct node_state *state)
{
	static const struct {
		const char *name, *help;
		enum page_type type;
	} all[SERVICE_VALUES] = {
	    [RUNNING] = {"fairlead_service_tasks_running", "Tasks of the service that run.",
			 PAGE_GAUGE},
	    [WANTED] = {"fairlead_service_tasks_wanted", "Tasks that the service is to have.",
			PAGE_GAUGE},
	    [FAILED] =
		{"fairlead_service_task_failures_total",
		 "Tasks of the service that failed or were rejected, while this manager led.",
		 PAGE_COUNTER},
	    [RESTARTED] =
		{"fairlead_service_task_restarts_total",
		 "Tasks of the service that were made because one had ended by itself, while "
		 "this manager led.",
		 PAGE_COUNTER},
	};
	struct store_iterator i;
	const Fl__Service *service;

	for (int v = 0; v < SERVICE_VALUES; v++) {
		page_family(page, all[v].name, all[v].type, all[v].help);
		store_iterate(state->view, STORE_SERVICE, &i);
		while ((service = store_next(&i)))
			if (service->spec && service->spec->name)
				page_count(page, all[v].name,
					   value_of(state, service, (enum service_value)v),
					   "service", service->spec->name, NULL);
	}
}

void cluster_print(FILE *page, const struct node_state *state)
{
	page_family(page, "swarm_node_manager", PAGE_GAUGE,
		    "Whether this node is a manager or not.");
	page_count(page, "swarm_node_manager", state->view != NULL, NULL);
	if (!*state->node_id)
		return;
	page_family(page, "swarm_node_info", PAGE_GAUGE, "Information related to the swarm.");
	page_count(page, "swarm_node_info", 1, "swarm_id", state->cluster_id, "node_id",
		   state->node_id, NULL);
	if (!state->view)
		return;
	print_raft(page, state);
	print_counts(page, state->view);
	print_nodes(page, state->view);
	print_scaling(page, state->view);
	print_tasks(page, state->view);
	print_services(page, state);
	tasks_print(page, state->view);
	page_family(page, "fairlead_task_placement_seconds", PAGE_HISTOGRAM,
		    "How long tasks were pending before they got a node, while this manager led.");
	page_histogram(page, "fairlead_task_placement_seconds", &state->cluster.placement, NULL,
		       NULL);
	page_family(page, "swarm_dispatcher_scheduling_delay_seconds", PAGE_HISTOGRAM,
		    "Scheduling delay is the time a task takes to go from NEW to RUNNING state.");
	page_histogram(page, "swarm_dispatcher_scheduling_delay_seconds", &state->cluster.start,
		       NULL, NULL);
}
