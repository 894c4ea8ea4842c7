// SPDX-License-Identifier: BSD-2-Clause
/* The last steps of an apply: it waits for the first verdicts of what it has changed. With `verifies`, bad ones undo it. */
#include <sys/param.h>

#include "agent/engine/balancer/job.h"
#include "agent/engine/balancer/verdicts.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"

enum {
	BRIEF_MS = 3000, /* a check with the default timing has its first result within 1.2 s */
	VERIFY_MS = 30000,
	PAUSE_MS_MIN = 10,
	PAUSE_MS_MAX = 250,
};

static uint64_t deadline_ms(const struct job *job)
{
	return job->in_force_ms + (job->change.verifies ? VERIFY_MS : BRIEF_MS);
}

static bool has_state(const json_t *verdict, const char *state)
{
	return !strcmp(json_text(verdict, "state") ?: "", state);
}

/* The first such verdict, or NULL. */
static const json_t *find_state(const json_t *verdicts, const char *state)
{
	const json_t *verdict;
	size_t i;

	json_array_foreach (verdicts, i, verdict)
		if (has_state(verdict, state))
			return verdict;
	return NULL;
}

/* A service without a check would be named at each apply, so only a caller who asks for certainty hears of it. */
static void add_warnings(const struct job *job, const json_t *verdicts, const json_t *fatal)
{
	const json_t *verdict;
	size_t i;

	json_array_foreach (verdicts, i, verdict) {
		const bool is_news = !has_state(verdict, VERDICT_UNCHECKED) || job->change.verifies;

		if (verdict != fatal && is_news)
			json_array_append(json_object_get(job->result, "warnings"), json_object_get(verdict, "reason"));
	}
	if (!fatal && job->number && !job->change.undoes && find_state(verdicts, VERDICT_FAILS))
		json_array_append_new(json_object_get(job->result, "warnings"),
				      json_sprintf("the change is in force; to undo it, run: fairlead rollback %llu",
						   (unsigned long long)job->number - 1));
}

void verify_end(struct job *job, const char *obstacle)
{
	const json_int_t number = json_number_or(job->result, "number", 0);
	const bool is_stored = job->number != (uint64_t)number;
	const char *failure = json_text(job->result, "message");
	json_t *message;

	if (!obstacle)
		message = json_sprintf("%s; change %lld has been undone", failure, number);
	else if (is_stored)
		message = json_sprintf("%s; change %lld is being undone: %s", failure, number, obstacle);
	else
		message =
		    json_sprintf("%s; change %lld stays in force, because its undo has failed: %s", failure, number, obstacle);
	json_object_set_new(job->result, "message", message);
	json_object_set_new(job->result, "undone", json_boolean(is_stored));
	job_reply(job, 409, steal_ptr(&job->result));
}

/* The nodes have run the earlier configuration, so they are not asked whether it fits. */
static void undo(struct job *job, const json_t *fatal)
{
	json_object_set(job->result, "message", json_object_get(fatal, "reason"));
	job->is_undoing = true;
	job->change.file_name = NULL;
	job->change.target = job->number;
	json_object_clear(job->objections);
	job_plan(job, change_take_back);
}

static void judge(struct job *job, const struct store_view *view);

static void ask_again(uv_timer_t *timer)
{
	struct job *job = timer->data;

	job_survey(job, (Fl__Survey){.has_mesh = true}, judge);
	job->ends_ms = deadline_ms(job);
}

static void judge(struct job *job, const struct store_view *view)
{
	const uint64_t now = uv_now(job->timer.loop), waited_ms = now - job->in_force_ms;
	const bool may_undo = job->change.verifies && job->number;
	const bool may_wait = now < deadline_ms(job) && (may_undo || !job->is_client_gone);
	AUTO_JSON json_t *verdicts = NULL;
	const json_t *fatal = NULL;

	json_object_update(job->latest, job->answers);
	trials_look(&job->change.trials, waited_ms);
	verdicts = verdicts_judge(view, job->objections, job->latest, &job->change);
	if (may_undo)
		fatal = find_state(verdicts, VERDICT_FAILS);
	if (!fatal && may_wait && find_state(verdicts, VERDICT_PENDING)) {
		uv_timer_start(&job->timer, ask_again, MIN(MAX(waited_ms / 4, PAUSE_MS_MIN), PAUSE_MS_MAX), 0);
		return;
	}
	if (may_undo && !fatal)
		fatal = find_state(verdicts, VERDICT_PENDING);
	json_object_set(job->result, "verdicts", verdicts);
	add_warnings(job, verdicts, fatal);
	if (fatal)
		undo(job, fatal);
	else
		job_reply(job, 200, steal_ptr(&job->result));
}

void verify_begin(struct job *job, const struct store_view *view)
{
	job->latest = json_object();
	job->in_force_ms = uv_now(job->timer.loop);
	trials_start(&job->change.trials);
	judge(job, view);
}
