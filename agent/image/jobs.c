/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/image/jobs.h"

#include <errno.h>
#include <string.h>

#include "agent/image/load.h"
#include "agent/image/pull.h"
#include "control/base/cleanup.h"

enum kind { LOAD, PULL, REFRESH };

struct image_job {
	struct loop_item item;
	struct image_job *next;
	struct image_jobs *jobs;
	struct image_job_callbacks callbacks;
	pthread_t thread;
	enum kind kind; /* a refresh that fetches something has become a pull */
	bool running;
	atomic_bool slow; /* its registry is: it holds no place */
	atomic_bool cancel;

	/* What to do. */
	struct reference reference;
	const struct registry_options *options;
	int fd;                        /* of a load, else -1 */
	struct platform platform;      /* of a load; os "": not said */
	const struct tar_image *image; /* which its fd brings; NULL: an archive of images */

	/* What came of it. The lock is for these alone. */
	pthread_mutex_t lock;
	struct image_event events[IMAGE_JOB_EVENTS_MAX];
	unsigned int event_count;
	bool over;
	struct image_job_result result;
};

struct image_jobs {
	struct loop_queue *queue;
	struct image_store *store;
	struct image_job *first; /* running and waiting, oldest first */
	unsigned int count;
	struct image_jobs_counters counters;
	void (*said)(void *arg, const char *line); /* may be NULL */
	void *said_arg;
};

static void put(struct image_job *job, const struct image_event *event)
{
	pthread_mutex_lock(&job->lock);
	if (job->event_count < IMAGE_JOB_EVENTS_MAX)
		job->events[job->event_count++] = *event;
	pthread_mutex_unlock(&job->lock);
	loop_queue_push(job->jobs->queue, &job->item);
}

static void say(void *arg, const char *id, const char *status, uint64_t current, uint64_t total)
{
	struct image_event event = {.current = current, .total = total};

	snprintf(event.id, sizeof(event.id), "%s", id);
	snprintf(event.status, sizeof(event.status), "%s", status);
	put(arg, &event);
}

static void warn(void *arg, const char *line)
{
	struct image_event event = {.warning = true};

	snprintf(event.status, sizeof(event.status), "%s", line);
	put(arg, &event);
}

static void paced(void *arg, bool slow)
{
	struct image_job *job = arg;

	job->slow = slow;
	loop_queue_push(job->jobs->queue, &job->item);
}

static void *work(void *arg)
{
	struct image_job *job = arg;
	struct registry_options options =
	    job->options ? *job->options : (struct registry_options){0};
	struct image_store *store = job->jobs->store;
	const struct import_progress progress = {say, warn, job};
	struct image_job_result result = {0};

	options.paced = paced;
	options.paced_arg = job;
	if (job->image)
		result.rc = tar_image_add(store, job->fd, job->image, &progress, &job->cancel,
					  &result.digest, &result.error);
	else if (job->fd >= 0)
		result.rc = image_load(store, job->fd, job->platform.os[0] ? &job->platform : NULL,
				       &progress, &job->cancel, &result.loaded, &result.error);
	else
		result.rc = image_pull(store, &job->reference, &options, &progress, &job->cancel,
				       &result.digest, &result.fresh, &result.error);
	pthread_mutex_lock(&job->lock);
	job->result = result;
	job->over = true;
	pthread_mutex_unlock(&job->lock);
	loop_queue_push(job->jobs->queue, &job->item);
	return NULL;
}

static void free_job(struct image_job *job)
{
	if (job->fd >= 0)
		close(job->fd);
	json_decref(job->result.loaded);
	pthread_mutex_destroy(&job->lock);
	free(job);
}

static void forget(struct image_jobs *jobs, struct image_job *job)
{
	struct image_job **at = &jobs->first;

	while (*at != job)
		at = &(*at)->next;
	*at = job->next;
	jobs->count--;
}

static bool has_place(const struct image_jobs *jobs, const struct image_job *wanted)
{
	unsigned int all = 0, same = 0;

	for (const struct image_job *job = jobs->first; job; job = job->next) {
		if (!job->running || job->slow || job->kind != wanted->kind)
			continue;
		all++;
		same += !strcmp(job->reference.domain, wanted->reference.domain);
	}
	return wanted->kind == LOAD ? all < IMAGE_LOADS_MAX
				    : all < IMAGE_PULLS_MAX && same < IMAGE_PULLS_OF_ONE_MAX;
}

static void start_waiting(struct image_jobs *jobs)
{
	for (struct image_job *job = jobs->first; job; job = job->next) {
		if (job->running || job->over || (!job->cancel && !has_place(jobs, job)))
			continue;
		const int rc =
		    job->cancel ? ECANCELED : pthread_create(&job->thread, NULL, work, job);
		if (!rc) {
			job->running = true;
			continue;
		}
		job->result.rc = error_set(&job->result.error, -rc, "%s", strerror(rc));
		job->over = true;
		loop_queue_push(jobs->queue, &job->item);
	}
}

static void log_warning(const struct image_jobs *jobs, const struct image_event *event)
{
	char line[sizeof("warning: ") + sizeof(event->status)];

	snprintf(line, sizeof(line), "warning: %s", event->status);
	jobs->said(jobs->said_arg, line);
}

/* On the loop: tells what happened since it last looked. */
static void tell(struct loop_item *item)
{
	struct image_job *job = (struct image_job *)item;
	struct image_jobs *jobs = job->jobs;
	struct image_event events[IMAGE_JOB_EVENTS_MAX];
	unsigned int count;
	bool over;

	pthread_mutex_lock(&job->lock);
	count = job->event_count;
	memcpy(events, job->events, count * sizeof(events[0]));
	job->event_count = 0;
	over = job->over;
	pthread_mutex_unlock(&job->lock);
	for (unsigned int i = 0; i < count; i++) {
		if (events[i].warning && jobs->said)
			log_warning(jobs, &events[i]);
		if (job->callbacks.progress)
			job->callbacks.progress(job->callbacks.arg, &events[i]);
	}
	if (!over) {
		const bool fetches = count && job->kind == REFRESH;
		job->kind = fetches ? PULL : job->kind;
		if (job->slow && job->callbacks.slow)
			job->callbacks.slow(job->callbacks.arg);
		if (job->slow || fetches)
			start_waiting(jobs);
		return;
	}
	if (job->running)
		pthread_join(job->thread, NULL);
	forget(jobs, job);
	if (job->kind == PULL)
		(*(job->result.rc ? &jobs->counters.failed : &jobs->counters.pulled))++;
	job->callbacks.done(job->callbacks.arg, &job->result);
	/* It may have been pushed once more before it was over. */
	loop_queue_remove(jobs->queue, item);
	free_job(job);
	start_waiting(jobs);
}

struct image_jobs_counters image_jobs_counters(const struct image_jobs *jobs)
{
	return jobs->counters;
}

_Static_assert(offsetof(struct image_job, item) == 0, "an item is its job");

int image_jobs_open(struct loop_queue *queue, struct image_store *store, struct image_jobs **out)
{
	struct image_jobs *jobs = calloc(1, sizeof(*jobs));

	if (!jobs)
		return -ENOMEM;
	jobs->queue = queue;
	jobs->store = store;
	*out = jobs;
	return 0;
}

void image_jobs_log(struct image_jobs *jobs, void (*said)(void *arg, const char *line), void *arg)
{
	jobs->said = said;
	jobs->said_arg = arg;
}

void image_jobs_close(struct image_jobs *jobs)
{
	for (struct image_job *job = jobs->first; job; job = job->next)
		job->cancel = true;
	while (jobs->first) {
		struct image_job *job = jobs->first;
		if (job->running)
			pthread_join(job->thread, NULL);
		loop_queue_remove(jobs->queue, &job->item);
		jobs->first = job->next;
		free_job(job);
	}
	free(jobs);
}

static int enqueue(struct image_jobs *jobs, const struct image_job *like, struct image_job **out)
{
	struct image_job **last = &jobs->first, *job;

	if (jobs->count >= IMAGE_JOBS_MAX)
		return -EAGAIN;
	job = malloc(sizeof(*job));
	if (!job)
		return -ENOMEM;
	*job = *like;
	job->item.run = tell;
	job->jobs = jobs;
	pthread_mutex_init(&job->lock, NULL);
	while (*last)
		last = &(*last)->next;
	*last = job;
	jobs->count++;
	if (out)
		*out = job;
	start_waiting(jobs);
	return 0;
}

static struct image_job like_pull(enum kind kind, const struct reference *reference,
				  const struct registry_options *options,
				  const struct image_job_callbacks *callbacks)
{
	return (struct image_job){.kind = kind,
				  .reference = *reference,
				  .options = options,
				  .fd = -1,
				  .callbacks = *callbacks};
}

int image_jobs_pull(struct image_jobs *jobs, const struct reference *reference,
		    const struct registry_options *options,
		    const struct image_job_callbacks *callbacks, struct image_job **job)
{
	const struct image_job like = like_pull(PULL, reference, options, callbacks);

	return enqueue(jobs, &like, job);
}

int image_jobs_refresh(struct image_jobs *jobs, const struct reference *reference,
		       const struct registry_options *options,
		       const struct image_job_callbacks *callbacks, struct image_job **job)
{
	const struct image_job like = like_pull(REFRESH, reference, options, callbacks);

	return enqueue(jobs, &like, job);
}

int image_jobs_load(struct image_jobs *jobs, int fd, const struct platform *platform,
		    const struct image_job_callbacks *callbacks, struct image_job **job)
{
	struct image_job like = {.kind = LOAD, .fd = fd, .callbacks = *callbacks};

	if (platform)
		like.platform = *platform;
	return enqueue(jobs, &like, job);
}

int image_jobs_import(struct image_jobs *jobs, int fd, const struct tar_image *image,
		      const struct image_job_callbacks *callbacks, struct image_job **job)
{
	const struct image_job like = {
	    .kind = LOAD, .fd = fd, .image = image, .callbacks = *callbacks};

	return enqueue(jobs, &like, job);
}

void image_job_cancel(struct image_job *job)
{
	job->cancel = true;
	start_waiting(job->jobs);
}
