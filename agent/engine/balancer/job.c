// SPDX-License-Identifier: BSD-2-Clause
#include "agent/engine/balancer/job.h"

#include <errno.h>

#include "agent/engine/balancer/answers.h"
#include "agent/static/bounds.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "control/engine/cluster/recorded.h"

enum {
	TICK_MS = 100,
	REPEAT_MS = 1000, /* of a question, and then ever later */
	ANSWER_MS = 5000,
	APPLY_MS = 60000, /* a node's first server loads its programs anew */
	MOVE_MS = 10000,  /* for an address to leave a node that lacks the change, or for the probes to find it dead */
	RECHECK_MS = 500,
	CONFLICTS_MAX = 100,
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
	json_decref(job->result);
	json_decref(job->latest);
	free(job);
}

void job_reply(struct job *job, unsigned int status, json_t *body)
{
	api_reply_json(job->request, status, body);
	uv_close((uv_handle_t *)&job->timer, job_closed);
}

static unsigned int status_of(int err)
{
	switch (err) {
	case -ENOENT:
		return 404;
	case -EALREADY:
		return 409;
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

void job_fail(struct job *job)
{
	if (job->is_undoing) {
		verify_end(job, job->change.error.message);
		return;
	}
	api_reply_error(job->request, status_of(job->change.error.code), "%s", job->change.error.message);
	uv_close((uv_handle_t *)&job->timer, job_closed);
}

/* A change that is stored is verified, and undone, also for a client that has gone. */
static bool is_abandoned(const struct job *job)
{
	return job->is_client_gone && !(job->change.verifies && job->number);
}

bool job_lacks_leader(struct job *job, int err)
{
	const struct manager *manager = job->api->engine->manager;

	if (manager && !err && store_cluster(manager_view(manager)))
		return false;
	if (manager)
		manager_explain(manager, err ?: -ENOLINK, &job->change.error);
	else
		error_set(&job->change.error, 0, "this node is no longer a manager");
	job->change.error.code = -ENOLINK;
	job_fail(job);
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
	if (!job->question.n_to || now >= job->ends_ms || is_abandoned(job)) {
		job_step *step = steal_ptr(&job->surveyed);

		uv_timer_stop(timer);
		if (!job_lacks_leader(job, 0))
			step(job, manager_view(manager));
	} else if (now >= job->repeats_ms) {
		job->repeats_ms = now + REPEAT_MS + (now - job->began_ms) / 2;
		job->api->ask(job->api->context, &job->question);
	}
}

void job_survey(struct job *job, Fl__Survey question, job_step *surveyed)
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

static json_t *result_of(struct job *job, const struct store_view *view)
{
	json_t *nodes = job->is_dry_run ? json_array() : answers_nodes(view, job->answers, &job->change);
	json_t *result = json_pack("{sO sO so}", "changes", job->change.lines, "warnings", job->change.warnings, "nodes", nodes);

	if (job->number)
		json_object_set_new(result, "number", json_integer((json_int_t)job->number));
	if (job->change.undoes)
		json_object_set_new(result, "undoes", json_integer((json_int_t)job->change.undoes));
	return result;
}

static void conclude(struct job *job, const struct store_view *view)
{
	if (job->is_undoing) {
		verify_end(job, NULL);
	} else if (json_object_size(job->change.judged)) {
		job->result = result_of(job, view);
		verify_begin(job, view);
	} else {
		job_reply(job, 200, result_of(job, view));
	}
}

static void confirm(struct job *job, const struct store_view *view)
{
	const uint64_t now = uv_now(job->timer.loop);

	if (!answers_confirm(view, job->answers, &job->change)) {
		conclude(job, view);
		return;
	}
	if (!job->gives_up_ms)
		job->gives_up_ms = now + MOVE_MS;
	if (now >= job->gives_up_ms || now >= job->ends_ms || is_abandoned(job)) {
		job_fail(job);
		return;
	}
	job_survey(job, (Fl__Survey){.has_mesh = true, .decided = job->change.decided}, confirm);
	job->repeats_ms = now + RECHECK_MS;
}

static void await_nodes(struct job *job)
{
	job->planner = NULL;
	begin_next(job->api);
	job_survey(job, (Fl__Survey){.has_mesh = true, .decided = job->change.decided}, confirm);
}

static void on_proposed(void *context, const struct manager_outcome *outcome, uint64_t number)
{
	struct job *job = context;

	job->is_in_doubt = outcome->err == -ETIMEDOUT || outcome->err == -ESHUTDOWN;
	if (job_lacks_leader(job, outcome->err))
		return;
	if (outcome->count && *outcome->outcomes == STORE_DONE) {
		job->number = number;
		await_nodes(job);
		return;
	}
	job->conflicts++;
	if (job->conflicts < CONFLICTS_MAX) {
		read_store(job);
	} else {
		error_set(&job->change.error, -ENOLINK, "others have changed the same services %d times meanwhile; try again",
			  CONFLICTS_MAX);
		job_fail(job);
	}
}

/* After a conflict the nodes are not asked again, or a busy service would never see its turn. */
static void commit(struct job *job, const struct store_view *view)
{
	if (!job->objections)
		job->objections = json_copy(job->answers);
	if (answers_judge(view, job->objections, &job->change))
		job_fail(job);
	else if (job->is_dry_run || is_abandoned(job))
		job_reply(job, 200, result_of(job, view));
	else
		recorded_propose(job->api->engine, job->change.transaction, &job->change.draft, on_proposed, job);
}

static void take_servers(struct job *job, const struct store_view *view)
{
	job->change.servers = answers_servers(view, job->answers, *job->service ? job->service : NULL);
	if (job->planner)
		read_store(job);
	else
		job_reply(job, 200, steal_ptr(&job->change.servers));
}

void job_survey_servers(struct job *job, const struct store_view *view)
{
	const char *reference = job->change.service;

	job->service[0] = '\0';
	if (reference) {
		const Fl__Service *service = service_named(view, reference) ?: store_get(view, STORE_SERVICE, reference);

		if (!service) {
			error_set(&job->change.error, -ENOENT, "service %.64s not found", reference);
			job_fail(job);
			return;
		}
		snprintf(job->service, sizeof(job->service), "%s", service->spec->name);
	}
	job_survey(job, (Fl__Survey){.servers_of = job->service}, take_servers);
}

static void plan(uv_work_t *work)
{
	struct job *job = work->data;
	struct change *c = &job->change;

	if (c->body ||
	    !mesh_bounds_parse(job->text, job->text_size, c->file_name ?: "the body", MESH_OF_CLUSTER, &c->body, &c->error))
		change_plan(c, job->planner);
	store_view_release(steal_ptr(&c->view));
}

static Fl__Survey proposal_of(const struct change *c)
{
	return (Fl__Survey){
	    .proposal = c->proposal, .n_proposal = c->proposal_count, .removed = (char **)c->gone, .n_removed = c->gone_count};
}

static void on_planned(uv_work_t *work, int status)
{
	struct job *job = work->data;

	if (job_lacks_leader(job, status))
		return;
	if (job->change.error.code == -EAGAIN)
		job_survey_servers(job, manager_view(job->api->engine->manager));
	else if (job->change.error.code)
		job_fail(job);
	else if (job->change.proposal_count && !job->objections)
		job_survey(job, proposal_of(&job->change), commit);
	else
		commit(job, manager_view(job->api->engine->manager));
}

static void on_read(void *context, int err)
{
	struct job *job = context;

	if (job_lacks_leader(job, err))
		return;
	job->change.view = store_view_hold(manager_view(job->api->engine->manager));
	uv_queue_work(job->timer.loop, &job->work, plan, on_planned);
}

static void read_store(struct job *job)
{
	if (!job_lacks_leader(job, is_abandoned(job) ? -ESHUTDOWN : 0))
		manager_read(job->api->engine->manager, on_read, job);
}

void job_plan(struct job *job, change_planner *planner)
{
	job->planner = planner;
	job->has_begun = false;
	job->conflicts = 0;
	job->gives_up_ms = 0;
	begin_next(job->api);
}

static void on_gone(void *job)
{
	((struct job *)job)->is_client_gone = true;
}

struct job *job_new(struct balancer_api *api, struct api_request *request)
{
	struct job *job = malloc(sizeof(*job)), **link = &api->jobs;

	if (!job)
		return NULL;
	*job = (struct job){.api = api, .request = request, .answers = json_object()};
	job->change.json = api->engine->json;
	job->change.caller = api_request_caller(request);
	while (*link)
		link = &(*link)->next;
	*link = job;
	uv_timer_init(api->engine->loop, &job->timer);
	job->timer.data = job->work.data = job;
	api_request_on_gone(request, on_gone, job);
	return job;
}
