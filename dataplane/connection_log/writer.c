// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/connection_log/writer.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/clock.h"
#include "dataplane/connection_log/destination.h"
#include "dataplane/machine/aside.h"

enum {
	CLOSE_MS = 1000,
	FOLLOW_MS = 250,
	SLOW_MS = 3000, /* for so long after the queue's last overflow the destination counts as too slow */
	FIRST_ROOM = 64 << 10,
};

struct queue {
	char *bytes;
	size_t size, room;
};

struct writer {
	pthread_t thread;
	struct destination to; /* the thread's */
	char *name;
	pthread_mutex_t lock; /* of all below */
	pthread_cond_t changed;
	struct queue queue;
	uint64_t added, written, lost; /* lines */
	uint64_t overflowed_ms;
	int error;
	bool ends, has_ended, is_abandoned;
};

static uint64_t count_lines(const char *lines, size_t size)
{
	uint64_t count = 0;

	for (const char *at = lines; (at = memchr(at, '\n', size - (size_t)(at - lines))); at++)
		count++;
	return count;
}

static bool append(struct queue *queue, const char *lines, size_t size)
{
	size_t room = queue->room ?: FIRST_ROOM;
	char *bytes = queue->bytes;

	while (room < queue->size + size)
		room *= 2;
	if (room != queue->room)
		bytes = room <= WRITER_QUEUE_BYTES ? realloc(bytes, room) : NULL;
	if (!bytes)
		return false;
	memcpy(bytes + queue->size, lines, size);
	*queue = (struct queue){bytes, queue->size + size, room};
	return true;
}

void writer_add(struct writer *w, const char *lines, size_t size)
{
	const uint64_t count = count_lines(lines, size);

	pthread_mutex_lock(&w->lock);
	w->added += count;
	if (!append(&w->queue, lines, size)) {
		w->lost += count;
		w->overflowed_ms = dp_now_ms();
	}
	pthread_cond_broadcast(&w->changed);
	pthread_mutex_unlock(&w->lock);
}

/* With the lock. False: the time is up. */
static bool wait_until(struct writer *w, uint64_t until_ms)
{
	const struct timespec until = {(time_t)(until_ms / 1000), (long)(until_ms % 1000 * 1000000)};

	return pthread_cond_clockwait(&w->changed, &w->lock, CLOCK_MONOTONIC, &until) != ETIMEDOUT;
}

/* False: nobody waits for the rest. */
static bool note_written(struct writer *w, uint64_t lines)
{
	bool is_abandoned;

	pthread_mutex_lock(&w->lock);
	w->written += lines;
	if (lines)
		w->error = 0;
	is_abandoned = w->is_abandoned;
	pthread_mutex_unlock(&w->lock);
	return !is_abandoned;
}

static void write_out(struct writer *w, const struct queue *taken)
{
	const bool was_open = w->to.fd >= 0;
	int err = destination_follow(&w->to);
	size_t done = 0;

	while (!err && done < taken->size) {
		const ssize_t written = destination_write(&w->to, taken->bytes + done, taken->size - done);

		if (written < 0) {
			err = (int)written;
			break;
		}
		if (!note_written(w, count_lines(taken->bytes + done, (size_t)written)))
			return;
		done += (size_t)written;
	}
	pthread_mutex_lock(&w->lock);
	if (err || (!was_open && w->error != -ENOSPC)) /* only a write shows that a disk has room again */
		w->error = err;
	if (done < taken->size)
		w->lost += count_lines(taken->bytes + done, taken->size - done);
	pthread_mutex_unlock(&w->lock);
}

static void release(struct writer *w)
{
	destination_close(&w->to);
	free(w->queue.bytes);
	free(w->name);
	free(w);
}

static void *run(void *context)
{
	struct writer *w = context;
	bool is_abandoned;

	pthread_setname_np(pthread_self(), "log-writer");
	write_out(w, &(struct queue){0});
	pthread_mutex_lock(&w->lock);
	while (!w->is_abandoned && (w->queue.size || !w->ends)) {
		struct queue taken;

		if (!w->queue.size)
			wait_until(w, dp_now_ms() + FOLLOW_MS);
		taken = w->queue;
		w->queue = (struct queue){0};
		pthread_mutex_unlock(&w->lock);
		write_out(w, &taken);
		free(taken.bytes);
		pthread_mutex_lock(&w->lock);
	}
	w->has_ended = true;
	is_abandoned = w->is_abandoned;
	pthread_cond_broadcast(&w->changed);
	pthread_mutex_unlock(&w->lock);
	if (is_abandoned)
		release(w);
	return NULL;
}

int writer_open(const char *destination, struct writer **out)
{
	struct writer *w = malloc(sizeof(*w));
	int err;

	if (!w)
		return -ENOMEM;
	*w = (struct writer){.name = strdup(destination), .lock = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER};
	w->to = (struct destination){.name = w->name, .fd = -1};
	err = w->name ? aside_start_thread(&w->thread, run, w) : -ENOMEM;
	if (err)
		release(w);
	else
		*out = w;
	return err;
}

static void fill_status(const struct writer *w, struct dp_log_status *status)
{
	const bool is_slow = w->overflowed_ms && dp_now_ms() < w->overflowed_ms + SLOW_MS;

	status->lines = w->written;
	status->lost_lines = w->lost;
	status->error = w->error ?: is_slow ? -EAGAIN : 0;
}

void writer_status(struct writer *w, struct dp_log_status *status)
{
	pthread_mutex_lock(&w->lock);
	fill_status(w, status);
	pthread_mutex_unlock(&w->lock);
}

void writer_close(struct writer *w, struct dp_log_status *status)
{
	const uint64_t until_ms = dp_now_ms() + CLOSE_MS;
	const pthread_t thread = w->thread;
	bool has_ended;

	pthread_mutex_lock(&w->lock);
	w->ends = true;
	pthread_cond_broadcast(&w->changed);
	while (!w->has_ended)
		if (!wait_until(w, until_ms))
			break;
	has_ended = w->has_ended;
	w->is_abandoned = !has_ended;
	w->lost = w->added - w->written;
	fill_status(w, status);
	pthread_mutex_unlock(&w->lock);
	if (!has_ended) {
		pthread_detach(thread);
		return;
	}
	pthread_join(thread, NULL);
	release(w);
}
