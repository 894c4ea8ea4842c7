/* SPDX-License-Identifier: BSD-2-Clause */
#include <errno.h>

#include "control/engine/cluster/endpoints.h"
#include "control/engine/cluster/lookup.h"
#include "control/engine/cluster/service_show.h"

static const char *mode_of(const Fl__Service *service)
{
	const Fl__ServiceMode *mode = service->spec ? service->spec->mode : NULL;

	if (mode && mode->global)
		return "global";
	if (mode && mode->replicated_job)
		return "replicated-job";
	return mode && mode->global_job ? "global-job" : "replicated";
}

static bool service_fits(const struct api_filters *filters, const Fl__Service *service)
{
	const Fl__ServiceSpec *spec = service->spec;
	const struct lookup_labels labels = {spec ? spec->n_labels : 0, spec ? spec->labels : NULL};

	return lookup_fits(filters, service->id, spec ? spec->name : NULL, labels) &&
	       api_filters_equal(filters, "mode", mode_of(service)) &&
	       api_filters_equal(filters, "runtime", "container");
}

void services_list(struct engine *engine, struct api_request *request,
		   const struct store_view *view)
{
	static const char *const accepted[] = {"id", "label", "mode", "name", "runtime", NULL};
	const bool status = api_query_bool(api_request_query(request), "status", false);
	struct api_filters *filters;
	struct store_iterator services;
	const Fl__Service *service;
	json_t *list;

	if (!lookup_filters(request, accepted, &filters))
		return;
	list = json_array();
	store_iterate(view, STORE_SERVICE, &services);
	while ((service = store_next(&services))) {
		if (service_fits(filters, service))
			list = lookup_append(list, service_show(engine->json, view, service,
								status ? SERVICE_SHOW_STATUS : 0));
	}
	api_filters_free(filters);
	api_reply_json(request, 200, list);
}

void services_inspect(struct engine *engine, struct api_request *request,
		      const struct store_view *view)
{
	const Fl__Service *service = lookup_object(request, view, STORE_SERVICE);
	const bool defaults = api_query_bool(api_request_query(request), "insertDefaults", false);

	if (service)
		api_reply_json(request, 200,
			       service_show(engine->json, view, service,
					    defaults ? SERVICE_SHOW_DEFAULTS : 0));
}

void services_remove(struct engine *engine, struct api_request *request,
		     const struct store_view *view)
{
	const Fl__Service *service = lookup_object(request, view, STORE_SERVICE);

	if (service)
		call_delete(engine, request, STORE_SERVICE, service->id, (struct call_answer){.status = 200, .body = NULL});
}
