// SPDX-License-Identifier: BSD-2-Clause
#include "agent/engine/status/status.h"

#include <errno.h>
#include <string.h>

#include "agent/engine/status/site.h"
#include "agent/status/problem.h"
#include "agent/status/rates.h"
#include "agent/status/summary.h"
#include "control/api/request.h"
#include "control/base/cleanup.h"
#include "control/base/clock.h"
#include "control/base/json_auto.h"

enum {
	REPEAT_MS = 250,
	ANSWER_MS = 750, /* so the command takes under a second, also while a node is dying */
	ROUNDS_MAX = 64,
};

/* One survey, and the sum of its answers. */
struct round {
	struct status_api *api;
	struct round *next;
	enum status_detail detail;
	status_done *done;
	void *context;

	uv_timer_t timer;
	uint64_t number, ends_ms, repeats_ms;
	bool is_summing;
	char node_id[ID_SIZE], name[256];
	struct site_survey survey;
	uv_work_t work;
	char *text;
};

static void round_closed(uv_handle_t *handle)
{
	struct round *round = handle->data, **link = &round->api->rounds;

	while (*link != round)
		link = &(*link)->next;
	*link = round->next;
	json_decref(round->survey.answers);
	json_decref(round->survey.problems);
	free(round->text);
	free(round);
}

static void sum_up(uv_work_t *work)
{
	struct round *round = work->data;
	AUTO_JSON json_t *site = site_make(&round->survey);
	AUTO_JSON json_t *status = site ? status_sum_up(site, round->detail) : NULL;

	round->text = json_dumps(status, JSON_COMPACT | RATES_PRECISION);
	if (round->survey.view)
		store_view_release(steal_ptr(&round->survey.view));
}

static void on_summed(uv_work_t *work, int status)
{
	struct round *round = work->data;

	(void)status;
	round->done(round->context, round->text);
	uv_close((uv_handle_t *)&round->timer, round_closed);
}

static void judge_membership(const struct engine *engine, struct round *round)
{
	json_t *problems = round->survey.problems;

	if (engine->manager && manager_trouble(engine->manager))
		problem_add(problems, STATUS_WARNING, NULL, NULL, "node %s: %s", round->name, manager_trouble(engine->manager));
	if (engine->manager && !round->survey.has_asked)
		problem_add(problems, STATUS_WARNING, NULL, "fairlead node ls",
			    "node %s knows no leader, so changes are refused, and it cannot ask the others; more than half of the "
			    "managers must run and reach each other",
			    round->name);
	else if (engine->state == API_SWARM_LOCKED)
		problem_add(problems, STATUS_WARNING, NULL, "fairlead swarm unlock", "node %s is locked", round->name);
	else if (engine->state == API_SWARM_FAILED)
		problem_add(problems, STATUS_WARNING, NULL, NULL, "node %s cannot take part in its cluster: %s", round->name,
			    engine->failure.message);
	else if (!*engine->node_id)
		problem_add(problems, STATUS_WARNING, NULL, "fairlead swarm init   # or join", "node %s is in no cluster",
			    round->name);
}

/* A manager that has lost its leader meanwhile cannot blame the others for their silence. */
static void finish(struct round *round)
{
	const struct engine *engine = round->api->setup.engine;
	const struct store_view *view = engine->manager ? manager_view(engine->manager) : NULL;

	uv_timer_stop(&round->timer);
	round->is_summing = true;
	round->survey.has_asked &= manager_knows_leader(engine->manager);
	round->survey.now_ns = clock_wall_ns();
	judge_membership(engine, round);
	if (view && store_get(view, STORE_NODE, round->node_id))
		round->survey.view = store_view_hold(view);
	uv_queue_work(engine->loop, &round->work, sum_up, on_summed);
}

/* The other nodes that owe an answer, for free(). */
static char **list_missing(const struct round *round, size_t *count)
{
	const struct store_view *view = manager_view(round->api->setup.engine->manager);
	char **missing = (char **)calloc(store_count(view, STORE_NODE) + 1, sizeof(char *));
	struct store_iterator nodes;
	const Fl__Node *node;

	store_iterate(view, STORE_NODE, &nodes);
	while (missing && (node = store_next(&nodes))) {
		const bool is_other = strcmp(node->id, round->node_id) != 0;

		if (is_other && site_expects_answer(node) && !json_object_get(round->survey.answers, node->id))
			missing[(*count)++] = node->id;
	}
	return missing;
}

/* The round waits for this node's own answer however long that takes. */
static void look(uv_timer_t *timer)
{
	struct round *round = timer->data;
	struct status_api *api = round->api;
	const uint64_t now = uv_now(timer->loop);
	Fl__Survey question = FL__SURVEY__INIT;
	AUTO_FREE char **missing = NULL;

	if (now < round->ends_ms && !api->is_stopped && manager_knows_leader(api->setup.engine->manager)) {
		missing = list_missing(round, &question.n_to);
		round->survey.has_asked = true;
	}
	if (!json_object_get(round->survey.answers, round->node_id)) {
		reporter_ask(&api->reporters[round->detail], "", round->number);
	} else if (!question.n_to) {
		finish(round);
		return;
	}
	if (question.n_to && now >= round->repeats_ms) {
		question.to = missing;
		question.has_number = question.has_status = true;
		question.number = round->number;
		question.status = round->detail;
		api->setup.send(api->setup.context, &question);
	}
	if (now >= round->repeats_ms)
		round->repeats_ms = now + REPEAT_MS;
	uv_timer_start(timer, look, round->repeats_ms - now, 0);
}

int status_api_gather(struct status_api *api, enum status_detail detail, status_done *done, void *context)
{
	const struct engine *engine = api->setup.engine;
	struct round *round, **link = &api->rounds;

	for (int count = 1; *link; link = &(*link)->next)
		if (count++ == ROUNDS_MAX)
			return -EBUSY;
	round = malloc(sizeof(*round));
	if (!round)
		return -ENOMEM;
	*round = (struct round){.api = api, .detail = detail, .done = done, .context = context, .number = uv_hrtime()};
	snprintf(round->node_id, sizeof(round->node_id), "%s", engine->node_id);
	snprintf(round->name, sizeof(round->name), "%s", engine->hostname ?: "");
	round->survey = (struct site_survey){
	    .node_id = round->node_id, .name = round->name, .answers = json_object(), .problems = json_array()};
	if (!round->survey.answers || !round->survey.problems) {
		json_decref(round->survey.answers);
		json_decref(round->survey.problems);
		free(round);
		return -ENOMEM;
	}
	round->ends_ms = uv_now(engine->loop) + ANSWER_MS;
	*link = round;
	uv_timer_init(engine->loop, &round->timer);
	round->timer.data = round->work.data = round;
	uv_timer_start(&round->timer, look, 0, 0);
	return 0;
}

/* from NULL: this node. The text is parsed later, off the loop. */
static void take_answer(const struct status_api *api, const char *from, const Fl__Survey *answer)
{
	for (struct round *round = api->rounds; round; round = round->next) {
		if (round->is_summing || round->number != answer->number)
			continue;
		json_object_set_new(round->survey.answers, from ?: round->node_id, json_string_nocheck(answer->answer));
		uv_timer_start(&round->timer, look, 0, 0);
	}
}

/* This node's own question has no sender, and needs no leader. */
static void on_answer(void *context, const Fl__Survey *answer)
{
	const struct status_api *api = context;

	if (!*answer->to[0])
		take_answer(api, NULL, answer);
	else if (!api->is_stopped)
		api->setup.send(api->setup.context, answer);
}

bool status_api_take(struct status_api *api, const Fl__Survey *survey)
{
	if (survey->answer)
		take_answer(api, survey->from, survey);
	if (survey->answer || !survey->has_status)
		return false;
	if (!api->is_stopped)
		reporter_ask(&api->reporters[survey->status ? STATUS_DETAILED : STATUS_BRIEF], survey->from, survey->number);
	return true;
}

void status_api_init(struct status_api *api, const struct status_api_setup *setup)
{
	*api = (struct status_api){.setup = *setup};
	for (enum status_detail detail = 0; detail < STATUS_DETAILS; detail++)
		api->reporters[detail] = (struct reporter){.loop = setup->engine->loop,
							   .pin_dir = setup->pin_dir,
							   .run_dir = setup->run_dir,
							   .detail = detail,
							   .answer = on_answer,
							   .context = api};
}

void status_api_stop(struct status_api *api)
{
	api->is_stopped = true;
}

static void reply(void *request, const char *text)
{
	if (text)
		api_reply_bytes(request, 200, "application/json", text, strlen(text));
	else
		api_reply_error(request, 500, "out of memory");
}

static void get_status(struct api_request *request, void *api)
{
	const struct api_query *query = api_request_query(request);
	int err;

	if (query->count) {
		api_reply_error(request, 400, "the parameter %.64s is not known here; the status takes none", query->pairs[0].name);
		return;
	}
	err = status_api_gather(api, STATUS_BRIEF, reply, request);
	if (err == -EBUSY)
		api_reply_error(request, 503, "%d others are waiting for the status already; try again", ROUNDS_MAX);
	else if (err)
		reply(request, NULL);
}

struct api_routes status_api_routes(struct status_api *api)
{
	static const struct api_route routes[] = {{"GET", "/fairlead/status", "status", get_status, 0}};

	return (struct api_routes){routes, sizeof(routes) / sizeof(routes[0]), api};
}
