// SPDX-License-Identifier: BSD-2-Clause
#include "agent/engine/balancer/balancer.h"

#include <errno.h>

#include "agent/engine/balancer/answers.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "control/base/json_file.h"
#include "control/engine/cluster/call.h"

enum {
	TICK_MS = 100,
	REPEAT_MS = 1000, /* of a question, and then ever later */
	ANSWER_MS = 5000,
	APPLY_MS = 60000, /* a node's first server loads its programs anew */
	MOVE_MS = 10000,  /* for an address to leave a node that lacks the change, or for the probes to find it dead */
	RECHECK_MS = 500,
	CONFLICTS_MAX = 100,
};

typedef void job_step(struct job *job, const struct store_view *view);

/* One request. README.md has its steps. */
struct job {
	struct balancer_api *api;
	struct job *next;
	struct api_request *request;
	change_planner *planner; /* NULL: it only reads, or has committed */
	struct change change;
	bool is_dry_run, has_begun, is_abandoned;
	int conflicts;
	uv_work_t work;

	uv_timer_t timer;
	Fl__Survey question;
	json_t *answers, *objections;
	job_step *surveyed; /* NULL: no survey runs */
	uint64_t began_ms, ends_ms, repeats_ms;
	uint64_t gives_up_ms; /* on a node that serves without the change; 0: none was seen */
	char service[MESH_NAME_MAX];
};

static void read_store(struct job *job);

/* One change at a time, so that a manager's own requests have no conflicts. */
static void begin_next(const struct balancer_api *api)
{
	struct job *job = api->jobs;

	while (job && !job->planner)
		job = job->next;
	if (job && !job->has_begun) {
		job->has_begun = true;
		read_store(job);
	}
}

static void job_closed(uv_handle_t *handle)
{
	struct job *job = handle->data, **link = &job->api->jobs;

	while (*link != job)
		link = &(*link)->next;
	*link = job->next;
	begin_next(job->api);
	change_clear(&job->change);
	json_decref(job->change.body);
	json_decref(job->change.servers);
	json_decref(job->answers);
	json_decref(job->objections);
	free(job);
}

static void reply(struct job *job, json_t *body)
{
	api_reply_json(job->request, 200, body);
	uv_close((uv_handle_t *)&job->timer, job_closed);
}

static unsigned int status_of(int err)
{
	switch (err) {
	case -ENOENT:
		return 404;
	case -ENOMEM:
		return 500;
	case -ENOLINK:
		return 503;
	case -ETIMEDOUT:
		return 504;
	default:
		return 400;
	}
}

static void fail(struct job *job)
{
	api_reply_error(job->request, status_of(job->change.error.code), "%s", job->change.error.message);
	uv_close((uv_handle_t *)&job->timer, job_closed);
}

/* err: of the manager. True: the request has failed. */
static bool lacks_leader(struct job *job, int err)
{
	const struct manager *manager = job->api->engine->manager;

	if (manager && !err && store_cluster(manager_view(manager)))
		return false;
	if (manager)
		manager_explain(manager, err ?: -ENOLINK, &job->change.error);
	else
		error_set(&job->change.error, 0, "this node is no longer a manager");
	job->change.error.code = -ENOLINK;
	fail(job);
	return true;
}

/* The IDs of the nodes that owe an answer. The caller frees the array. Without memory it is NULL, and *count stays. */
static char **list_missing(const struct store_view *view, const json_t *answers, size_t *count)
{
	char **missing = (char **)calloc(store_count(view, STORE_NODE) + 1, sizeof(char *));
	struct store_iterator nodes;
	const Fl__Node *node;
	size_t found = 0;

	if (!missing)
		return NULL;
	store_iterate(view, STORE_NODE, &nodes);
	while ((node = store_next(&nodes)))
		if (answers_are_due_from(node) && !json_object_get(answers, node->id))
			missing[found++] = node->id;
	*count = found;
	return missing;
}

static void look(uv_timer_t *timer)
{
	struct job *job = timer->data;
	const struct manager *manager = job->api->engine->manager;
	const uint64_t now = uv_now(timer->loop);
	AUTO_FREE char **missing = NULL;

	job->question.n_to = 0;
	if (manager)
		missing = list_missing(manager_view(manager), job->answers, &job->question.n_to);
	job->question.to = missing;
	if (!job->question.n_to || now >= job->ends_ms || job->is_abandoned) {
		job_step *step = steal_ptr(&job->surveyed);

		uv_timer_stop(timer);
		if (!lacks_leader(job, 0))
			step(job, manager_view(manager));
	} else if (now >= job->repeats_ms) {
		job->repeats_ms = now + REPEAT_MS + (now - job->began_ms) / 2;
		job->api->ask(job->api->context, &job->question);
	}
}

static void survey(struct job *job, Fl__Survey question, job_step *surveyed)
{
	json_object_clear(job->answers);
	job->question = question;
	job->question.base = (ProtobufCMessage)PROTOBUF_C_MESSAGE_INIT(&fl__survey__descriptor);
	job->question.has_number = true;
	job->question.number = uv_hrtime(); /* also an earlier daemon's differ */
	job->surveyed = surveyed;
	job->began_ms = job->repeats_ms = uv_now(job->timer.loop);
	job->ends_ms = job->began_ms + (question.has_mesh ? APPLY_MS : ANSWER_MS);
	uv_timer_start(&job->timer, look, 0, TICK_MS);
}

void balancer_api_take(struct balancer_api *api, const Fl__Survey *answer)
{
	for (struct job *job = api->jobs; job; job = job->next) {
		if (!job->surveyed || job->question.number != answer->number)
			continue;
		json_object_set_new(job->answers, answer->from, json_loads(answer->answer, 0, NULL));
		uv_timer_start(&job->timer, look, 0, TICK_MS);
	}
}

static void reply_to_change(struct job *job, const struct store_view *view)
{
	json_t *nodes = job->is_dry_run ? json_array() : answers_nodes(view, job->answers, &job->change);

	reply(job, json_pack("{sO sO so}", "changes", job->change.lines, "warnings", job->change.warnings, "nodes", nodes));
}

static void confirm(struct job *job, const struct store_view *view)
{
	const uint64_t now = uv_now(job->timer.loop);

	if (!answers_confirm(view, job->answers, &job->change)) {
		reply_to_change(job, view);
		return;
	}
	if (!job->gives_up_ms)
		job->gives_up_ms = now + MOVE_MS;
	if (now >= job->gives_up_ms || now >= job->ends_ms || job->is_abandoned) {
		fail(job);
		return;
	}
	survey(job, (Fl__Survey){.has_mesh = true, .decided = job->change.decided}, confirm);
	job->repeats_ms = now + RECHECK_MS;
}

static void await_nodes(struct job *job)
{
	job->planner = NULL;
	begin_next(job->api);
	survey(job, (Fl__Survey){.has_mesh = true, .decided = job->change.decided}, confirm);
}

static void on_proposed(void *context, const struct manager_outcome *outcome)
{
	struct job *job = context;

	if (lacks_leader(job, outcome->err))
		return;
	if (outcome->count && *outcome->outcomes == STORE_DONE) {
		await_nodes(job);
		return;
	}
	job->conflicts++;
	if (job->conflicts < CONFLICTS_MAX) {
		read_store(job);
	} else {
		error_set(&job->change.error, -ENOLINK, "others have changed the same services %d times meanwhile; try again",
			  CONFLICTS_MAX);
		fail(job);
	}
}

/* After a conflict the nodes are not asked again, or a busy service would never see its turn. */
static void commit(struct job *job, const struct store_view *view)
{
	if (!job->objections)
		job->objections = json_copy(job->answers);
	if (answers_judge(view, job->objections, &job->change))
		fail(job);
	else if (job->is_dry_run || job->is_abandoned)
		reply_to_change(job, view);
	else if (transaction_count(job->change.transaction))
		manager_propose(job->api->engine->manager, job->change.transaction, on_proposed, job);
	else
		await_nodes(job);
}

static void take_servers(struct job *job, const struct store_view *view)
{
	job->change.servers = answers_servers(view, job->answers, *job->service ? job->service : NULL);
	if (job->planner)
		read_store(job);
	else
		reply(job, steal_ptr(&job->change.servers));
}

static void survey_servers(struct job *job, const struct store_view *view)
{
	const char *reference = job->change.service;

	job->service[0] = '\0';
	if (reference) {
		const Fl__Service *service = service_named(view, reference) ?: store_get(view, STORE_SERVICE, reference);

		if (!service) {
			error_set(&job->change.error, -ENOENT, "service %.64s not found", reference);
			fail(job);
			return;
		}
		snprintf(job->service, sizeof(job->service), "%s", service->spec->name);
	}
	survey(job, (Fl__Survey){.servers_of = job->service}, take_servers);
}

static void plan(uv_work_t *work)
{
	struct job *job = work->data;

	change_plan(&job->change, job->planner);
	store_view_release(steal_ptr(&job->change.view));
}

static void on_planned(uv_work_t *work, int status)
{
	struct job *job = work->data;

	if (lacks_leader(job, status))
		return;
	if (job->change.error.code == -EAGAIN)
		survey_servers(job, manager_view(job->api->engine->manager));
	else if (job->change.error.code)
		fail(job);
	else if (job->change.proposal_count && !job->objections)
		survey(job, (Fl__Survey){.proposal = job->change.proposal, .n_proposal = job->change.proposal_count}, commit);
	else
		commit(job, manager_view(job->api->engine->manager));
}

static void on_read(void *context, int err)
{
	struct job *job = context;

	if (lacks_leader(job, err))
		return;
	job->change.view = store_view_hold(manager_view(job->api->engine->manager));
	uv_queue_work(job->timer.loop, &job->work, plan, on_planned);
}

static void read_store(struct job *job)
{
	if (!lacks_leader(job, job->is_abandoned ? -ESHUTDOWN : 0))
		manager_read(job->api->engine->manager, on_read, job);
}

static void on_gone(void *job)
{
	((struct job *)job)->is_abandoned = true;
}

/* NULL: the request takes no flag of this name. */
static bool *find_flag(struct job *job, const char *name)
{
	if (job->planner && !strcmp(name, "dry-run"))
		return &job->is_dry_run;
	if (job->planner == change_apply && !strcmp(name, "prune"))
		return &job->change.prunes;
	return NULL;
}

/* A misspelt "dry-run" must not apply the file, and one without a value is true. */
static int read_request(struct job *job)
{
	const struct api_query *query = api_request_query(job->request);
	const bool is_file = job->planner == change_apply;
	struct change *c = &job->change;
	size_t size;
	const char *body = api_request_body(job->request, &size);

	if (strstr(api_request_pattern(job->request), "{service}"))
		c->service = api_request_param(job->request, "service");
	if (strstr(api_request_pattern(job->request), "{server}"))
		c->server = api_request_param(job->request, "server");
	if (is_file)
		c->file_name = api_query_get(query, "name") ?: "mesh.json";
	for (size_t i = 0; i < query->count; i++) {
		const char *name = query->pairs[i].name;
		bool *flag = find_flag(job, name);

		if (flag)
			*flag = !*query->pairs[i].value || api_query_bool(query, name, false);
		else if (!is_file || strcmp(name, "name") != 0)
			return error_set(
			    &c->error, -EINVAL,
			    "the parameter %.64s is not known here; a change takes dry-run, and a file also prune and name", name);
	}
	if (!size) {
		body = is_file ? "" : "{}";
		size = strlen(body);
	}
	return json_file_parse(body, size, c->file_name ?: "the body", &c->body, &c->error);
}

/* NULL: it has been answered. */
static struct job *begin(struct api_request *request, struct balancer_api *api, change_planner *planner)
{
	struct job *job, **link = &api->jobs;

	if (api->engine->state != API_SWARM_MANAGER) {
		api_reply_not_manager(request, api->engine->state);
		return NULL;
	}
	job = malloc(sizeof(*job));
	if (!job) {
		call_fail(request, -ENOMEM);
		return NULL;
	}
	*job = (struct job){
	    .api = api, .request = request, .planner = planner, .change.json = api->engine->json, .answers = json_object()};
	while (*link)
		link = &(*link)->next;
	*link = job;
	uv_timer_init(api->engine->loop, &job->timer);
	job->timer.data = job->work.data = job;
	api_request_on_gone(request, on_gone, job);
	if (read_request(job)) {
		job->planner = NULL;
		fail(job);
		return NULL;
	}
	begin_next(api);
	return job;
}

static void put_mesh(struct api_request *request, void *api)
{
	begin(request, api, change_apply);
}

static void put_server(struct api_request *request, void *api)
{
	begin(request, api, change_put_server);
}

static void delete_server(struct api_request *request, void *api)
{
	begin(request, api, change_remove_server);
}

static void patch_server(struct api_request *request, void *api)
{
	begin(request, api, change_override);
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

static bool knows_leader(const struct manager *manager)
{
	return manager && (manager_leads(manager) || manager_leader_address(manager));
}

/* `fairlead backends` asks this, so it waits for no election, and in a cluster without servers for no node. */
static void get_servers(struct api_request *request, void *api)
{
	const struct manager *manager = ((struct balancer_api *)api)->engine->manager;
	struct job *job = begin(request, api, NULL);

	if (!job)
		return;
	if (lacks_leader(job, knows_leader(manager) ? 0 : -ENOLINK))
		return;
	if (job->change.service || has_pools(manager_view(manager)))
		survey_servers(job, manager_view(manager));
	else
		reply(job, json_array());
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

struct api_routes balancer_api_routes(struct balancer_api *api)
{
	static const struct api_route routes[] = {
	    {"GET", "/fairlead/mesh", "export", get_mesh, 0},
	    {"PUT", "/fairlead/mesh", "apply", put_mesh, 0},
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
