// SPDX-License-Identifier: BSD-2-Clause
#include "agent/engine/status/site.h"

#include <string.h>

#include "control/base/json_auto.h"
#include "control/base/nanoseconds.h"
#include "control/engine/cluster/service_show.h"
#include "control/store/older_nodes.h"
#include "control/store/servers.h"

/* After a change of a service, until the nodes should have it, and until its tasks should run. */
static const int64_t servers_settle_ns = 10 * NS_PER_S, tasks_settle_ns = 30 * NS_PER_S;
/* After a node has joined, until its data plane should answer. */
static const int64_t node_settles_ns = 30 * NS_PER_S;

static bool knows_surveys(const Fl__Node *node)
{
	return node->description && node->description->balancing_level >= BALANCING_SERVERS_LEVEL;
}

static bool is_down(const Fl__Node *node)
{
	return !node->status || node->status->state == FL__NODE_STATUS__STATE__DOWN;
}

bool site_expects_answer(const Fl__Node *node)
{
	return knows_surveys(node) && !is_down(node);
}

static const char *role_of(const struct site_survey *survey, const Fl__Node *node)
{
	if (node->role != FL__NODE_SPEC__ROLE__MANAGER)
		return "worker";
	return survey->has_asked && node->manager_status && node->manager_status->leader ? "leader" : "manager";
}

/* NULL: it is active. */
static const char *availability_of(const Fl__Node *node)
{
	if (!node->spec || node->spec->availability == FL__NODE_SPEC__AVAILABILITY__ACTIVE)
		return NULL;
	return node->spec->availability == FL__NODE_SPEC__AVAILABILITY__DRAIN ? "drain" : "pause";
}

/* An older release answers as to any survey, with neither key. */
static void add_answer(json_t *member, const char *text)
{
	AUTO_JSON json_t *answer = json_loads(text, 0, NULL);

	json_object_set_new(member, "answer", json_string("given"));
	json_object_set(member, "report", json_object_get(answer, "report"));
	json_object_set(member, "error", json_object_get(answer, "error"));
}

static json_t *member_of(const struct site_survey *survey, const Fl__Node *node)
{
	const Fl__NodeDescription *description = node->description;
	const char *name = node_name_of(node);
	const char *address = description && description->vtep ? description->vtep : "";
	const char *answer = json_text(survey->answers, node->id);
	json_t *member = json_pack("{ss ss ss ss*}", "name", name, "address", address, "role", role_of(survey, node),
				   "availability", availability_of(node));

	if (survey->now_ns - node->created_at < node_settles_ns)
		json_object_set_new(member, "settles", json_true());
	if (answer)
		add_answer(member, answer);
	else if (survey->has_asked && (knows_surveys(node) || is_down(node)))
		json_object_set_new(member, "answer", json_string("missing"));
	if (description && description->problem && *description->problem && !is_down(node))
		json_object_set_new(member, "error", json_string(description->problem));
	return member;
}

static json_t *list_members(const struct site_survey *survey)
{
	json_t *members = json_array();
	struct store_iterator nodes;
	const Fl__Node *node;

	store_iterate(survey->view, STORE_NODE, &nodes);
	while ((node = store_next(&nodes))) {
		json_t *member = member_of(survey, node);
		size_t at = json_array_size(members);

		while (member && at &&
		       strverscmp(json_text(json_array_get(members, at - 1), "name"), json_text(member, "name")) > 0)
			at--;
		json_array_insert_new(members, at, member);
	}
	return members;
}

static bool is_updating(const Fl__Service *service)
{
	const Fl__UpdateStatus *update = service->update_status;

	return update &&
	       (update->state == FL__UPDATE_STATUS__STATE__UPDATING || update->state == FL__UPDATE_STATUS__STATE__ROLLBACK_STARTED);
}

/* NULL: it is a job. */
static json_t *service_of(const struct site_survey *survey, const Fl__Service *service)
{
	const Fl__ServiceMode *mode = service->spec->mode;
	const int64_t age_ns = survey->now_ns - service->updated_at;
	Fl__ServiceStatus tasks = FL__SERVICE_STATUS__INIT;

	if (service_has_pool(service->spec))
		return json_pack("{sb}", "settles", age_ns < servers_settle_ns);
	if (mode && (mode->replicated_job || mode->global_job))
		return NULL;
	service_count_tasks(survey->view, service, &tasks);
	return json_pack("{sI sI sb}", "running", (json_int_t)tasks.running_tasks, "desired", (json_int_t)tasks.desired_tasks,
			 "settles", age_ns < tasks_settle_ns || is_updating(service));
}

static json_t *list_services(const struct site_survey *survey)
{
	json_t *services = json_object();
	struct store_iterator all;
	const Fl__Service *service;

	store_iterate(survey->view, STORE_SERVICE, &all);
	while ((service = store_next(&all)))
		if (!service->pending_delete)
			json_object_set_new(services, service->spec->name, service_of(survey, service));
	return services;
}

static json_t *list_self(const struct site_survey *survey)
{
	json_t *member = json_pack("{ss}", "name", survey->name);

	add_answer(member, json_text(survey->answers, survey->node_id) ?: "");
	json_object_set(member, "address", json_object_get(json_object_get(member, "report"), "address"));
	return json_pack("[o]", member);
}

json_t *site_make(const struct site_survey *survey)
{
	return json_pack("{ss ss sI sO so so*}", "mode", "cluster", "node", survey->name, "time",
			 (json_int_t)(survey->now_ns / NS_PER_S), "problems", survey->problems, "members",
			 survey->view ? list_members(survey) : list_self(survey), "services",
			 survey->view ? list_services(survey) : NULL);
}
