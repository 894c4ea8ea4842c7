/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Images for tasks, pulled once for all who wait for them. A digest or an ID means one image: what
 * is here is taken. What a tag means may have changed: the registry is asked, and only if that
 * fails, or takes too long, the one that is here is taken.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/image/store.h"
#include "agent/worker/internal.h"
#include "control/base/json_auto.h"

/* For an answer of the registry, where the image is here already. */
enum { ANSWER_MS_MAX = 5000 };

/* Whether a registry's digest of this image under this name is known. */
static bool has_digest(const json_t *image, const struct reference *wanted)
{
	const json_t *name;
	size_t i;

	json_array_foreach (json_object_get(image, "RepoDigests"), i, name) {
		struct reference reference;

		if (!reference_parse(json_string_value(name), &reference, NULL) &&
		    reference_same_name(&reference, wanted))
			return true;
	}
	return false;
}

/*
 * Whether a registry could only say what is known. What was loaded from an archive and has no
 * registry in its name is on none, as far as anybody knows. A digest may stand for images of
 * several platforms, and a user have pulled another one than this machine's.
 */
static bool is_certain(const json_t *image, const char *wanted)
{
	const struct platform host = platform_of_host(), own = platform_of_image(image);
	struct reference reference;
	struct digest id;

	return digest_parse(wanted, &id) || reference_parse(wanted, &reference, NULL) < 0 ||
	       (reference.digest.text[0] && platform_fit(&own, &host)) ||
	       (!strcmp(reference.domain, "docker.io") && !has_digest(image, &reference));
}

/*
 * The cluster may say nginx:latest@sha256:..., as a registry told it. An image that came by `docker
 * load` has no such digest: it is taken by its tag. One that has another digest is another image.
 */
static bool choose(const struct worker *worker, const char *wanted, char image[REFERENCE_TEXT],
		   bool *certain)
{
	AUTO_JSON json_t *found = NULL;
	struct reference reference;

	*certain = true;
	if (!image_store_inspect(worker->images, wanted, &found, NULL)) {
		snprintf(image, REFERENCE_TEXT, "%s", wanted);
		*certain = is_certain(found, wanted);
		return true;
	}
	if (reference_parse(wanted, &reference, NULL) < 0 || !reference.tag[0] ||
	    !reference.digest.text[0])
		return false;
	reference.digest.text[0] = '\0';
	reference_full(&reference, image);
	if (!image_store_inspect(worker->images, image, &found, NULL) &&
	    !has_digest(found, &reference))
		return true;
	image[0] = '\0';
	return false;
}

static void free_fetch(struct fetch *fetch)
{
	registry_auth_clear(&fetch->auth);
	free(fetch->image);
	free(fetch);
}

static void remove_fetch(struct fetch *fetch)
{
	struct fetch **at = &fetch->worker->fetches;

	while (*at != fetch)
		at = &(*at)->next;
	*at = fetch->next;
	free_fetch(fetch);
}

static void resume(struct task *task, const struct image_job_result *result)
{
	const char *wanted = task->fetch->image;
	struct error error;
	bool certain;

	uv_timer_stop(&task->timer);
	if (result->rc == -EHOSTUNREACH ||
	    (!result->rc && !choose(task->worker, wanted, task->image, &certain)))
		error_set(&error, -ENOENT, "No such image: %.300s", wanted);
	else
		error = result->error;
	task->fetch = NULL;
	if (task->image[0])
		task_push(task);
	else
		task_reject(task, error.message);
}

static void tell_pulled(const struct worker *worker, const char *image)
{
	const struct worker_events *events = &worker->options.events;
	char name[REFERENCE_TEXT];
	const char *const attributes[] = {"name", name, NULL};
	struct reference reference;

	if (!events->happened || reference_parse(image, &reference, NULL) < 0)
		return;
	reference_familiar_name(&reference, name);
	events->happened(events->context, "image", "pull", image, attributes);
}

static void fetched(void *arg, const struct image_job_result *result)
{
	struct fetch *fetch = arg;
	struct worker *worker = fetch->worker;

	if (result->rc < 0 && result->rc != -ECANCELED)
		worker_say(worker, "warning: pulling %s: %s", fetch->image, result->error.message);
	if (!result->rc)
		tell_pulled(worker, fetch->image);
	for (struct task *task = worker->first; task; task = task->next) {
		if (task->fetch == fetch)
			resume(task, result);
	}
	remove_fetch(fetch);
}

/* The registry has answered, and something new comes: that is waited for. */
static void fetching(void *arg, const struct image_event *event)
{
	struct fetch *fetch = arg;

	(void)event;
	fetch->answered = true;
	for (struct task *task = fetch->worker->first; task; task = task->next) {
		if (task->fetch == fetch)
			uv_timer_stop(&task->timer);
	}
}

static void go_on_with_what_is_here(struct task *task)
{
	worker_say(task->worker, "warning: task %s: no news of %s in time; taking the image that is here", task->order->id,
		   task->fetch->image);
	task_leave_fetch(task);
	task_push(task);
}

static void too_late(uv_timer_t *timer)
{
	struct task *task = timer->data;

	if (task->fetch)
		go_on_with_what_is_here(task);
}

static void slow(void *arg)
{
	struct fetch *fetch = arg;

	fetch->slow = fetch->refresh;
	for (struct task *task = fetch->worker->first; task; task = task->next) {
		if (task->fetch == fetch && task->image[0])
			go_on_with_what_is_here(task);
	}
}

/* here: there is one by this name. */
static int start(struct worker *worker, const char *image, const char *credentials, bool here,
		 struct fetch **out, struct error *error)
{
	struct fetch *fetch = calloc(1, sizeof(*fetch));
	const struct image_job_callbacks callbacks = {
	    .progress = fetching, .done = fetched, .arg = fetch, .slow = slow};
	struct reference reference;
	int rc;

	if (fetch)
		fetch->image = strdup(image);
	if (!fetch || !fetch->image) {
		free(fetch);
		return error_set(error, -ENOMEM, "out of memory");
	}
	fetch->worker = worker;
	fetch->refresh = here;
	registry_auth_read(&fetch->auth, worker->options.registry, credentials);
	rc = reference_parse(image, &reference, error);
	if (!rc) {
		rc = (here ? image_jobs_refresh : image_jobs_pull)(
		    worker->jobs, &reference, &fetch->auth.options, &callbacks, &fetch->job);
		if (rc < 0)
			error_set(error, rc, "pulling %.300s: %s", image, strerror(-rc));
	}
	if (rc < 0) {
		free_fetch(fetch);
		return rc;
	}
	fetch->next = worker->fetches;
	*out = worker->fetches = fetch;
	return 0;
}

static struct fetch *find_fetch(const struct worker *worker, const char *image)
{
	struct fetch *fetch = worker->fetches;

	while (fetch && (fetch->canceled || strcmp(fetch->image, image) != 0))
		fetch = fetch->next;
	return fetch;
}

void task_fetch(struct task *task)
{
	const Fl__ContainerSpec *spec =
	    task->order->spec ? task->order->spec->container_spec : NULL;
	const char *wanted = spec && spec->image ? spec->image : "";
	struct worker *worker = task->worker;
	struct fetch *fetch = find_fetch(worker, wanted);
	struct error error;
	bool certain;
	const bool here = choose(worker, wanted, task->image, &certain);

	if (!here && task->order->own) { /* its user's client pulls it, and asks again */
		char why[REFERENCE_TEXT + 32];

		snprintf(why, sizeof(why), "No such image: %s", wanted);
		task->refusal = -ENOENT;
		task_reject(task, why);
		return;
	}
	if (here && (certain || task->order->own || (fetch && fetch->slow))) {
		task_push(task);
		return;
	}
	if (!fetch &&
	    start(worker, wanted, spec ? spec->pull_options : NULL, here, &fetch, &error) < 0) {
		if (here)
			task_push(task);
		else
			task_reject(task, error.message);
		return;
	}
	fetch->waiting++;
	task->fetch = fetch;
	if (here && !fetch->answered)
		uv_timer_start(&task->timer, too_late, ANSWER_MS_MAX, 0);
}

void task_leave_fetch(struct task *task)
{
	struct fetch *fetch = task->fetch;

	task->fetch = NULL;
	if (!fetch || --fetch->waiting || fetch->slow)
		return;
	fetch->canceled = true;
	image_job_cancel(fetch->job);
}
