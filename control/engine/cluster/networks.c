/* SPDX-License-Identifier: BSD-2-Clause */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/allocator/allocator.h"
#include "control/base/clock.h"
#include "control/base/moment.h"
#include "control/engine/cluster/endpoints.h"
#include "control/engine/cluster/lookup.h"
#include "control/engine/cluster/network_show.h"
#include "control/engine/cluster/service_spec.h"
#include "control/orchestrator/task.h"

/* --- Reading --- */

static const Fl__Service *user_of(const struct store_view *view, const Fl__Network *network)
{
	struct store_iterator services;

	store_iterate_index(view, STORE_SERVICES_BY_NETWORK, network->id, &services);
	return store_next(&services);
}

/* A container of no service that runs. */
static const Fl__Task *attached_to(const struct store_view *view, const Fl__Network *network)
{
	struct store_iterator tasks;
	const Fl__Task *task;

	store_iterate(view, STORE_TASK, &tasks);
	while ((task = store_next(&tasks)))
		if (task_is_attachment(task) && task->spec->n_networks &&
		    task_state(task) == FL__TASK_STATE__RUNNING &&
		    !strcmp(task->spec->networks[0]->target, network->id))
			return task;
	return NULL;
}

static bool is_used(const struct store_view *view, const Fl__Network *network)
{
	return user_of(view, network) || attached_to(view, network);
}

/* Made by a user, and of no use to any service or container. */
static bool is_dangling(const struct store_view *view, const struct network_item *item)
{
	const Fl__Network *network = item->network;

	return view && network && !(network->spec && network->spec->ingress) &&
	       !is_used(view, network);
}

static int check_type(const struct api_filters *filters, struct error *error)
{
	const char *term;

	for (size_t i = 0; (term = api_filters_term(filters, "type", i)); i++)
		if (strcmp(term, "builtin") != 0 && strcmp(term, "custom") != 0)
			return error_set(error, -EINVAL, "invalid filter: 'type'='%.64s'",
					   term);
	return 0;
}

/* Those that docker makes itself; docker_gwbridge counts as a user's. */
static const char *type_of(const struct network_item *item)
{
	return item->network || strcmp(item->name, "docker_gwbridge") == 0 ? "custom" : "builtin";
}

static bool item_fits(const struct api_filters *filters, const struct store_view *view,
		      const struct network_item *item, struct error *error)
{
	const Fl__NetworkSpec *spec = item->network ? item->network->spec : NULL;
	const struct lookup_labels labels = {spec ? spec->n_labels : 0, spec ? spec->labels : NULL};
	bool dangling = false;

	if (api_filters_bool(filters, "dangling", false, &dangling, error) ||
	    check_type(filters, error))
		return false;
	if (api_filters_count(filters, "dangling") && dangling != is_dangling(view, item))
		return false;
	return api_filters_match(filters, "id", item->id) &&
	       api_filters_match(filters, "name", item->name) &&
	       lookup_labels_fit(filters, "label", labels) &&
	       api_filters_equal(filters, "driver", network_driver(item)) &&
	       api_filters_equal(filters, "scope", item->network ? "swarm" : "local") &&
	       api_filters_equal(filters, "type", type_of(item));
}

static void list(struct engine *engine, struct api_request *request, const struct store_view *view)
{
	static const char *const accepted[] = {"dangling", "driver", "id",   "label",
					       "name",     "scope",  "type", NULL};
	struct api_filters *filters;
	struct network_item *items;
	struct error error = {0};
	json_t *found;
	size_t count;

	if (!lookup_filters(request, accepted, &filters))
		return;
	if (network_items(engine, view, &items, &count)) {
		api_filters_free(filters);
		call_fail(request, -ENOMEM);
		return;
	}
	found = json_array();
	for (size_t i = 0; i < count && !error.code; i++)
		if (!network_is_predefined(items[i].network) &&
		    item_fits(filters, view, &items[i], &error))
			found = lookup_append(found, network_show(engine, &items[i]));
	free(items);
	api_filters_free(filters);
	if (!error.code) {
		api_reply_json(request, 200, found);
		return;
	}
	json_decref(found);
	api_reply_problem(request, &error);
}

void networks_list(struct api_request *request, void *engine)
{
	call_glance(engine, request, list);
}

/* By id, else by name, else by the beginning of an id. -ENOENT, -ENOTUNIQ. */
static int find(const struct network_item *items, size_t count, const char *reference,
		const char *scope, size_t *found, size_t *matches)
{
	const size_t size = strlen(reference);

	*matches = 0;
	for (int pass = 0; pass < 3; pass++) {
		for (size_t i = 0; i < count; i++) {
			const char *of = items[i].network ? "swarm" : "local";

			if (scope && *scope ? strcmp(scope, of) != 0
					    : pass && network_is_predefined(items[i].network))
				continue;
			if (strncmp(pass == 1 ? items[i].name : items[i].id, reference,
				    pass == 2 ? size : SIZE_MAX) != 0)
				continue;
			*found = i;
			++*matches;
		}
		if (*matches)
			return *matches == 1 ? 0 : -ENOTUNIQ;
	}
	return -ENOENT;
}

/* The network of the path; false: it was answered. *items: to be freed. */
static bool find_item(struct engine *engine, struct api_request *request,
		      const struct store_view *view, struct network_item **items, size_t *found)
{
	const char *reference = api_request_param(request, "id");
	size_t count, matches;
	int rc;

	if (network_items(engine, view, items, &count)) {
		call_fail(request, -ENOMEM);
		return false;
	}
	rc = find(*items, count, reference, api_query_get(api_request_query(request), "scope"),
		  found, &matches);
	if (rc)
		free(*items);
	if (rc == -ENOTUNIQ)
		api_reply_ambiguous(request, "network", reference, matches);
	else if (rc)
		api_reply_not_found(request, "network", reference);
	return rc == 0;
}

static void inspect(struct engine *engine, struct api_request *request,
		    const struct store_view *view)
{
	const bool verbose = api_query_bool(api_request_query(request), "verbose", false);
	struct network_item *items;
	json_t *shown;
	size_t at;

	if (!find_item(engine, request, view, &items, &at))
		return;
	shown = network_show(engine, &items[at]);
	if (shown && network_show_use(engine, view, &items[at], verbose, shown)) {
		json_decref(shown);
		shown = NULL;
	}
	free(items);
	api_reply_json(request, 200, shown);
}

void networks_inspect(struct api_request *request, void *engine)
{
	call_glance(engine, request, inspect);
}

/* --- Removing --- */

/* One that needs the routing mesh's network. */
static const Fl__Service *publisher(const struct store_view *view)
{
	struct store_iterator services;
	const Fl__Service *service;

	store_iterate(view, STORE_SERVICE, &services);
	while ((service = store_next(&services)))
		if (service->spec && service->spec->endpoint_spec &&
		    service_spec_publishes(service->spec->endpoint_spec))
			return service;
	return NULL;
}

static void remove_network(struct engine *engine, struct api_request *request,
			   const struct store_view *view, const Fl__Network *network)
{
	const Fl__Service *user = user_of(view, network);
	const Fl__Service *needs = network->spec && network->spec->ingress ? publisher(view) : NULL;
	const Fl__Task *attached = user ? NULL : attached_to(view, network);

	if (user)
		api_reply_rpc(request, API_RPC_FAILED_PRECONDITION,
			      "network %s is in use by service %s", network->id, user->id);
	else if (attached)
		api_reply_rpc(request, API_RPC_FAILED_PRECONDITION,
			      "network %s is in use by task %s", network->id, attached->id);
	else if (needs)
		api_reply_rpc(request, API_RPC_FAILED_PRECONDITION,
			      "ingress network cannot be removed because service %s depends on it",
			      needs->id);
	else
		call_delete(engine, request, STORE_NETWORK, network->id, (struct call_answer){.status = 204, .body = NULL});
}

static void remove_one(struct engine *engine, struct api_request *request,
		       const struct store_view *view)
{
	struct network_item *items;
	size_t at;

	if (!find_item(engine, request, view, &items, &at))
		return;
	if (!items[at].network || network_is_predefined(items[at].network))
		api_reply_error(request, 403, "%s is a pre-defined network and cannot be removed",
				items[at].name);
	else if (!view)
		api_reply_not_manager(request, engine->state);
	else
		remove_network(engine, request, view, items[at].network);
	free(items);
}

void networks_remove(struct api_request *request, void *engine)
{
	call_glance(engine, request, remove_one);
}

static bool may_prune(const struct api_filters *filters, int64_t until,
		      const struct store_view *view, const Fl__Network *network)
{
	const Fl__NetworkSpec *spec = network->spec;
	const struct lookup_labels labels = {spec ? spec->n_labels : 0, spec ? spec->labels : NULL};

	return spec && !spec->ingress && !network_is_predefined(network) &&
	       network->created_at < until && !is_used(view, network) &&
	       lookup_labels_fit(filters, "label", labels) &&
	       (api_filters_count(filters, "label!") == 0 ||
		!lookup_labels_fit(filters, "label!", labels));
}

/* Deletes them in one transaction, and answers. */
static void prune_fitting(struct engine *engine, struct api_request *request,
			  const struct store_view *view, const struct api_filters *filters,
			  int64_t until)
{
	struct transaction *transaction = transaction_new(clock_wall_ns(), false);
	json_t *names = json_array();
	struct store_iterator networks;
	const Fl__Network *network;
	int rc = transaction && names ? 0 : -ENOMEM;

	if (view)
		store_iterate(view, STORE_NETWORK, &networks);
	while (!rc && view && (network = store_next(&networks))) {
		if (!may_prune(filters, until, view, network))
			continue;
		rc = transaction_delete(transaction, STORE_NETWORK, network->id, 0);
		if (!rc)
			json_array_append_new(names, json_string(network->spec->name));
	}
	if (rc && rc != -ENOSPC) {
		json_decref(names);
		call_fail(request, rc);
	} else if (json_array_size(names)) {
		call_propose(engine, request, transaction,
			     (struct call_answer){.status = 200, .body = json_pack("{s:o}", "NetworksDeleted", names)});
	} else {
		json_decref(names);
		api_reply_json(request, 200, json_pack("{s:n}", "NetworksDeleted"));
	}
	transaction_free(transaction);
}

static void prune(struct engine *engine, struct api_request *request, const struct store_view *view)
{
	static const char *const accepted[] = {"label", "label!", "until", NULL};
	struct api_filters *filters;
	struct error error;
	int64_t until = INT64_MAX;
	const char *term;

	if (!lookup_filters(request, accepted, &filters))
		return;
	term = api_filters_term(filters, "until", 0);
	if (term && moment_parse(term, clock_wall_ns(), &until, &error))
		api_reply_problem(request, &error);
	else
		prune_fitting(engine, request, view, filters, until);
	api_filters_free(filters);
}

void networks_prune(struct api_request *request, void *engine)
{
	call_glance(engine, request, prune);
}

/* --- Single containers --- */

void networks_connect(struct api_request *request, void *engine)
{
	(void)engine;
	api_reply_error(request, 501,
			"a container cannot be connected to a network after it is created: remove "
			"it, and run it again with docker run --network NETWORK. For a service, "
			"use docker service update --network-add NETWORK SERVICE");
}

void networks_disconnect(struct api_request *request, void *engine)
{
	(void)engine;
	api_reply_error(request, 501,
			"a container stays on its network until it is removed: remove it, and run "
			"it again with another --network. For a service, use docker service update "
			"--network-rm NETWORK SERVICE");
}
