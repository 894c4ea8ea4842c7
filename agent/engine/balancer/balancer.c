// SPDX-License-Identifier: BSD-2-Clause
#include "agent/engine/balancer/balancer.h"

#include <errno.h>

#include "agent/engine/balancer/job.h"
#include "agent/engine/balancer/record.h"
#include "control/base/json_file.h"
#include "control/engine/cluster/call.h"

static const char *const no_parameters[] = {NULL}, *const change_parameters[] = {"dry-run", NULL};
static const char *const file_parameters[] = {"dry-run", "prune", "verify", "name", NULL};
static const char *const rollback_parameters[] = {"dry-run", "to", NULL}, *const history_parameters[] = {"all", NULL};

static bool is_among(const char *word, const char *const *words, int (*compare)(const char *, const char *))
{
	while (*words && compare(word, *words) != 0)
		words++;
	return *words;
}

/* A misspelt "dry-run" must not apply the file. */
static int check_parameters(const struct api_query *query, const char *const *known, struct error *error)
{
	char list[64] = "";

	for (const char *const *name = known; *name; name++)
		snprintf(list + strlen(list), sizeof(list) - strlen(list), "%s%s", *list ? ", " : "", *name);
	for (size_t i = 0; i < query->count; i++) {
		const char *name = query->pairs[i].name;

		if (!is_among(name, known, strcmp))
			return error_set(error, -EINVAL, "the parameter %s is not known here; this route takes %s",
					 json_shown(name).text, *list ? list : "none");
		if (strcmp(query->pairs[i].value, api_query_get(query, name)) != 0)
			return error_set(error, -EINVAL, "the parameter %s has two values; give one", name);
	}
	return 0;
}

/* dockerd takes each unknown word for true, and "prune=off" would then remove services. A flag without a value is true. */
static int read_flag(const struct api_query *query, const char *name, bool *flag, struct error *error)
{
	static const char *const yes[] = {"", "1", "true", "yes", NULL}, *const no[] = {"0", "false", "no", "none", NULL};
	const char *value = api_query_get(query, name) ?: "false";

	*flag = is_among(value, yes, strcasecmp);
	if (*flag || is_among(value, no, strcasecmp))
		return 0;
	return error_set(error, -EINVAL, "the parameter %s is \"%s\"; write %s=true or %s=false", name, json_shown(value).text,
			 name, name);
}

static int read_target(const char *text, uint64_t *number, struct error *error)
{
	enum { DIGITS_MAX = 18 };

	if (!*text || text[strspn(text, "0123456789")] || strlen(text) > DIGITS_MAX)
		return error_set(error, -EINVAL, "\"%s\" is not the number of a change; see: fairlead history",
				 json_shown(text).text);
	*number = strtoull(text, NULL, 10);
	return 0;
}

static int read_query(struct job *job, const char *const *known)
{
	const struct api_query *query = api_request_query(job->request);
	struct change *c = &job->change;

	if (check_parameters(query, known, &c->error))
		return -EINVAL;
	if (read_flag(query, "dry-run", &job->is_dry_run, &c->error))
		return -EINVAL;
	if (read_flag(query, "prune", &c->prunes, &c->error) || read_flag(query, "verify", &c->verifies, &c->error))
		return -EINVAL;
	if (job->is_dry_run && c->verifies)
		return error_set(&c->error, -EINVAL,
				 "a dry run changes nothing, so there is nothing to verify; leave one of them out");
	if (known == file_parameters)
		c->file_name = api_query_get(query, "name") ?: "mesh.json";
	return api_query_get(query, "to") ? read_target(api_query_get(query, "to"), &c->target, &c->error) : 0;
}

static int read_request(struct job *job, const char *const *known)
{
	struct change *c = &job->change;

	if (strstr(api_request_pattern(job->request), "{service}"))
		c->service = api_request_param(job->request, "service");
	if (strstr(api_request_pattern(job->request), "{server}"))
		c->server = api_request_param(job->request, "server");
	job->text = api_request_body(job->request, &job->text_size);
	if (job->text_size && known == rollback_parameters)
		return error_set(&c->error, -EINVAL, "a rollback takes no body; name the change by ?to=NUMBER");
	if (!job->text_size) {
		job->text = known == file_parameters ? "" : "{}";
		job->text_size = strlen(job->text);
	}
	return read_query(job, known);
}

/* NULL: it has been answered. With a planner the job may have ended when this returns. */
static struct job *begin(struct api_request *request, struct balancer_api *api, change_planner *planner, const char *const *known)
{
	struct job *job;

	if (api->engine->state != API_SWARM_MANAGER) {
		api_reply_not_manager(request, api->engine->state);
		return NULL;
	}
	job = job_new(api, request);
	if (!job) {
		call_fail(request, -ENOMEM);
		return NULL;
	}
	if (read_request(job, known)) {
		job_fail(job);
		return NULL;
	}
	if (planner)
		job_plan(job, planner);
	return job;
}

static void put_mesh(struct api_request *request, void *api)
{
	begin(request, api, change_apply, file_parameters);
}

static void put_server(struct api_request *request, void *api)
{
	begin(request, api, change_put_server, change_parameters);
}

static void delete_server(struct api_request *request, void *api)
{
	begin(request, api, change_remove_server, change_parameters);
}

static void patch_server(struct api_request *request, void *api)
{
	begin(request, api, change_override, change_parameters);
}

static void patch_deny(struct api_request *request, void *api)
{
	begin(request, api, change_deny, change_parameters);
}

static void post_rollback(struct api_request *request, void *api)
{
	const bool has_target = api_query_get(api_request_query(request), "to");

	begin(request, api, has_target ? change_return : change_undo_last, rollback_parameters);
}

static bool has_pools(const struct store_view *view)
{
	struct store_iterator services;
	const Fl__Service *service;

	store_iterate(view, STORE_SERVICE, &services);
	while ((service = store_next(&services)))
		if (service_has_pool(service->spec))
			return true;
	return false;
}

/* `fairlead backends` asks this, so it waits for no election, and in a cluster without servers for no node. */
static void get_servers(struct api_request *request, void *api)
{
	const struct manager *manager = ((struct balancer_api *)api)->engine->manager;
	struct job *job = begin(request, api, NULL, no_parameters);

	if (!job)
		return;
	if (job_lacks_leader(job, manager_knows_leader(manager) ? 0 : -ENOLINK))
		return;
	if (job->change.service || has_pools(manager_view(manager)))
		job_survey_servers(job, manager_view(manager));
	else
		job_reply(job, 200, json_array());
}

static void export(struct engine *engine, struct api_request *request, const struct store_view *view)
{
	if (view && store_cluster(view))
		api_reply_json(request, 200, file_export(view, NULL, NULL));
	else
		api_reply_not_manager(request, engine->state);
}

/* Without a leader it is what this manager last knew, which a rescue needs. */
static void get_mesh(struct api_request *request, void *api)
{
	call_glance(((struct balancer_api *)api)->engine, request, export);
}

static void list_history(struct engine *engine, struct api_request *request, const struct store_view *view)
{
	const struct api_query *query = api_request_query(request);
	struct error error;
	bool all;

	if (check_parameters(query, history_parameters, &error) || read_flag(query, "all", &all, &error))
		api_reply_error(request, 400, "%s", error.message);
	else if (view && store_cluster(view))
		api_reply_json(request, 200, record_list(view, all));
	else
		api_reply_not_manager(request, engine->state);
}

static void get_history(struct api_request *request, void *api)
{
	call_glance(((struct balancer_api *)api)->engine, request, list_history);
}

struct api_routes balancer_api_routes(struct balancer_api *api)
{
	static const struct api_route routes[] = {
	    {"GET", "/fairlead/mesh", "export", get_mesh, 0},
	    {"PUT", "/fairlead/mesh", "apply", put_mesh, 0},
	    {"GET", "/fairlead/history", "history", get_history, 0},
	    {"POST", "/fairlead/rollback", "rollback", post_rollback, 0},
	    {"PATCH", "/fairlead/deny", "deny", patch_deny, 0},
	    {"PATCH", "/fairlead/services/{service}/deny", "deny", patch_deny, 0},
	    {"GET", "/fairlead/servers", "server ls", get_servers, 0},
	    {"PATCH", "/fairlead/servers/{server}", "drain", patch_server, 0},
	    {"DELETE", "/fairlead/servers/{server}", "server rm", delete_server, 0},
	    {"GET", "/fairlead/services/{service}/servers", "server ls", get_servers, 0},
	    {"PUT", "/fairlead/services/{service}/servers/{server}", "server add", put_server, 0},
	    {"PATCH", "/fairlead/services/{service}/servers/{server}", "drain", patch_server, 0},
	    {"DELETE", "/fairlead/services/{service}/servers/{server}", "server rm", delete_server, 0},
	};

	return (struct api_routes){routes, sizeof(routes) / sizeof(routes[0]), api};
}
