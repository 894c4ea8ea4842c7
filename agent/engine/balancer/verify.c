// SPDX-License-Identifier: BSD-2-Clause
/*
 * The last steps of an apply: it waits for the first verdicts of what it has changed. With `verifies` it waits for those of the
 * whole file, and the first row that holds decides:
 *
 *   a later change has set the same services     409, because the verdicts may be that change's
 *   the change has caused a failure              409, after its undo
 *   a service does not serve, as before          409. An undo would cure nothing, and might take back half of a repair
 *   otherwise                                    200
 */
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
	if (!job->change.verifies && job->number && !job->change.undoes && find_state(verdicts, VERDICT_FAILS))
		json_array_append_new(json_object_get(job->result, "warnings"),
				      json_sprintf("the change is in force; to undo it, run: fairlead rollback %llu",
						   (unsigned long long)job->number - 1));
}

/* The message is taken. */
static void fail(struct job *job, json_t *message, bool is_undone)
{
	json_object_set_new(job->result, "message", message);
	json_object_set_new(job->result, "undone", json_boolean(is_undone));
	job_reply(job, 409, steal_ptr(&job->result));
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
	else if (job->is_in_doubt)
		message = json_sprintf("%s; change %lld may still be in force, because no leader has confirmed its undo; "
				       "see: fairlead history",
				       failure, number);
	else
		message =
		    json_sprintf("%s; change %lld stays in force, because its undo has failed: %s", failure, number, obstacle);
	if (is_stored)
		json_array_extend(json_object_get(job->result, "warnings"), job->change.warnings);
	fail(job, message, is_stored);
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

/* The first verdict that the change is to blame for, or NULL. */
static const json_t *find_caused(const struct job *job, const json_t *verdicts)
{
	const json_t *verdict;
	size_t i;

	if (!job->number)
		return NULL;
	if (find_state(verdicts, VERDICT_FAILS))
		return find_state(verdicts, VERDICT_FAILS);
	json_array_foreach (verdicts, i, verdict) {
		const bool has_changed = json_is_true(json_object_get(job->change.judged, json_text(verdict, "service")));

		if (has_changed && has_state(verdict, VERDICT_PENDING))
			return verdict;
	}
	return NULL;
}

static const json_t *find_failure(const json_t *verdicts)
{
	return find_state(verdicts, VERDICT_FAILS) ?: find_state(verdicts, VERDICT_FAILED) ?: find_state(verdicts, VERDICT_PENDING);
}

static json_t *describe_old_failure(const struct job *job, const json_t *failure)
{
	if (!job->number)
		return json_sprintf("%s; the file was in force already, so there is nothing to undo; see: fairlead history",
				    json_text(failure, "reason"));
	return json_sprintf("%s; it did not serve before either, so change %llu stays in force; see: fairlead history",
			    json_text(failure, "reason"), (unsigned long long)job->number);
}

static void decide(uv_work_t *work, int status)
{
	struct job *job = work->data;
	const json_t *verdicts = json_object_get(job->result, "verdicts");
	const json_t *caused = find_caused(job, verdicts), *failure = caused ?: find_failure(verdicts);

	(void)status;
	add_warnings(job, verdicts, job->replaced.code ? NULL : failure);
	if (job->replaced.code)
		fail(job, json_sprintf("the file is not verified, because %s", job->replaced.message), false);
	else if (caused)
		undo(job, caused);
	else if (failure)
		fail(job, describe_old_failure(job, failure), false);
	else
		job_reply(job, 200, steal_ptr(&job->result));
}

/* On a thread, because it unpacks records. */
static void look_for_later(uv_work_t *work)
{
	struct job *job = work->data;

	(void)change_check_in_force(&job->change, job->number, &job->replaced);
	store_view_release(steal_ptr(&job->change.view));
}

/* The nodes may have had a later change before this manager. Without a leader it goes by what it has. */
static void on_read(void *context, int err)
{
	struct job *job = context;

	if (job_lacks_leader(job, err == -ENOLINK ? 0 : err))
		return;
	job->change.view = store_view_hold(manager_view(job->api->engine->manager));
	uv_queue_work(job->timer.loop, &job->work, look_for_later, decide);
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
	bool is_decided;

	json_object_update(job->latest, job->answers);
	trials_look(&job->change.trials, waited_ms);
	verdicts = verdicts_judge(view, job->objections, job->latest, &job->change);
	is_decided = may_undo && find_state(verdicts, VERDICT_FAILS);
	if (!is_decided && may_wait && find_state(verdicts, VERDICT_PENDING)) {
		uv_timer_start(&job->timer, ask_again, MIN(MAX(waited_ms / 4, PAUSE_MS_MIN), PAUSE_MS_MAX), 0);
		return;
	}
	json_object_set(job->result, "verdicts", verdicts);
	if (job->change.verifies) {
		manager_read(job->api->engine->manager, on_read, job);
		return;
	}
	add_warnings(job, verdicts, NULL);
	job_reply(job, 200, steal_ptr(&job->result));
}

void verify_begin(struct job *job, const struct store_view *view)
{
	job->latest = json_object();
	job->in_force_ms = uv_now(job->timer.loop);
	trials_start(&job->change.trials);
	judge(job, view);
}
