// SPDX-License-Identifier: BSD-2-Clause
#include "agent/status/meter.h"

#include <errno.h>
#include <semaphore.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "agent/status/lapses.h"
#include "agent/status/readings.h"
#include "control/base/cleanup.h"
#include "dataplane/clock.h"
#include "dataplane/dataplane.h"
#include "dataplane/machine/aside.h"
#include "dataplane/outcomes.h"
#include "lbtables/array.h"

enum {
	SECOND_MS = 1000,
	REST_FACTOR = 50,
	REST_MAX_MS = 5000,
	WINDOW_MS = 3000,   /* a backend's rates span one to two of these */
	PATIENCE_MS = 4000, /* of readers, with a look that is late */
};

/* A backend's counters at three times. */
struct totals {
	uint64_t last[RATES];
	uint64_t window[RATES], earlier_window[RATES]; /* at their beginnings */
};

/* By the backends' ids, up to the highest that was in use. */
struct totals_list {
	struct totals *at;
	size_t count;
};

struct meter {
	const char *pin_dir, *run_dir;
	pthread_t thread;
	sem_t stop;

	struct readings *readings;
	size_t backend_room;
	struct totals_list servers, tasks;
	uint64_t refused[REFUSALS];
	uint64_t looked_ms; /* 0: the totals are of no earlier look */
	uint64_t window_ms, earlier_window_ms;
	uint64_t history_ms; /* the end of its last second */
};

/* One look at the counters. */
struct look {
	struct meter *meter;
	const struct dp_view *view;
	uint64_t now_ms;
	bool begins_window;
	uint64_t growth[RATES]; /* of the node's totals, since the last look */
};

static struct totals *totals_of(struct totals_list *list, uint32_t id)
{
	if (id >= list->count) {
		const size_t count = MAX(2 * list->count, (size_t)id + 1);

		if (!array_resize((void *)&list->at, count, sizeof(*list->at)))
			return NULL;
		memset(list->at + list->count, 0, (count - list->count) * sizeof(*list->at));
		list->count = count;
	}
	return &list->at[id];
}

static void add_reading(struct meter *m, const struct backend_reading *reading)
{
	if (m->readings->backend_count == m->backend_room) {
		const size_t room = 2 * m->backend_room + 16;
		struct readings *larger = realloc(m->readings, sizeof(*larger) + room * sizeof(*reading));

		if (!larger)
			return;
		m->readings = larger;
		m->backend_room = room;
	}
	m->readings->backends[m->readings->backend_count++] = *reading;
}

/* A SYN counts as unanswered 2 s after it was sent, so only a backend that has been idle for a whole window has no new failures. */
static uint64_t read_failures(const struct look *look, bool is_server, uint32_t id, const struct totals *totals, uint64_t bytes_in)
{
	struct lb_outcomes outcomes;
	int err;

	if (bytes_in == totals->earlier_window[RATE_BYTES_IN])
		return totals->last[RATE_FAILURES];
	err = is_server ? dp_view_server_outcomes(look->view, id, &outcomes) : dp_view_task_outcomes(look->view, id, &outcomes);
	if (err)
		return totals->last[RATE_FAILURES];
	return MAX(outcomes.refused + outcomes.unanswered, totals->last[RATE_FAILURES]);
}

static void count_backend(struct look *look, uint32_t id, struct backend_reading reading)
{
	struct meter *m = look->meter;
	const bool is_server = reading.server;
	struct totals *totals = totals_of(is_server ? &m->servers : &m->tasks, id);
	struct lb_task_counters counters;
	uint64_t now[RATES];
	bool has_traffic = false;

	if (!totals || (is_server ? dp_view_server : dp_view_task)(look->view, id, &counters))
		return;
	now[RATE_CONNECTIONS] = counters.flows;
	now[RATE_BYTES_IN] = counters.rx_bytes;
	now[RATE_BYTES_OUT] = counters.tx_bytes;
	for (int rate = 0; rate < RATES; rate++)
		if (rate != RATE_FAILURES && now[rate] < totals->last[rate])
			*totals = (struct totals){0}; /* the id has a new backend */
	now[RATE_FAILURES] = read_failures(look, is_server, id, totals, counters.rx_bytes);
	if (!m->looked_ms) {
		memcpy(totals->last, now, sizeof(now));
		memcpy(totals->window, now, sizeof(now));
		memcpy(totals->earlier_window, now, sizeof(now));
		return;
	}
	for (int rate = 0; rate < RATES; rate++) {
		const uint64_t in_windows = now[rate] - totals->earlier_window[rate];

		look->growth[rate] += now[rate] - totals->last[rate];
		reading.rates[rate] = (float)in_windows * SECOND_MS / (float)(look->now_ms - m->earlier_window_ms);
		has_traffic |= in_windows != 0;
	}
	if (has_traffic)
		add_reading(m, &reading);
	memcpy(totals->last, now, sizeof(now));
	if (look->begins_window) {
		memcpy(totals->earlier_window, totals->window, sizeof(now));
		memcpy(totals->window, now, sizeof(now));
	}
}

static void count_backends(struct look *look)
{
	const struct lb_tables *tables = dp_view_tables(look->view);
	const struct lb_server *servers = tables->director.servers;
	struct readings *readings;

	for (uint32_t id = 1; servers && id < LB_SERVERS_MAX; id++)
		if (servers[id].state != LB_SERVER_FREE)
			count_backend(look, id, (struct backend_reading){.server = id});
	for (uint32_t id = 0, next; (next = LB_ONCE(tables->tasks[id].next)) > id && next < LB_TASKS_MAX; id = next)
		count_backend(look, next, (struct backend_reading){.task_be = LB_ONCE(tables->tasks[next].addr_be)});
	readings = look->meter->readings;
	qsort(readings->backends, readings->backend_count, sizeof(*readings->backends), readings_compare);
}

static void count_refusals(struct look *look)
{
	struct meter *m = look->meter;
	struct lb_reason_counters counters;

	if (dp_view_reasons(look->view, &counters, NULL))
		return;
	for (int i = 0; i < REFUSALS; i++) {
		const uint64_t count = counters.packets[refusals[i].verdict];

		if (m->looked_ms && count > m->refused[i]) {
			look->growth[RATE_FAILURES] += count - m->refused[i];
			m->readings->refused_ms[i] = look->now_ms;
		}
		m->refused[i] = count;
	}
}

/* Each second since the last look gets the same rates. */
static void extend_history(const struct look *look)
{
	struct meter *m = look->meter;
	struct readings *r = m->readings;
	const uint64_t span_ms = m->looked_ms ? look->now_ms - m->looked_ms : SECOND_MS;

	for (; m->history_ms + SECOND_MS / 2 <= look->now_ms; m->history_ms += SECOND_MS) {
		if (r->seconds == READINGS_SECONDS)
			memmove(r->history[0], r->history[1], --r->seconds * sizeof(r->history[0]));
		for (int rate = 0; rate < RATES; rate++)
			r->history[r->seconds][rate] = (float)look->growth[rate] * SECOND_MS / (float)span_ms;
		r->seconds++;
	}
}

static void time_lapses(struct meter *m, uint64_t now_ms)
{
	AUTO_FREE struct dp_addresses *addresses = dp_addresses_read(m->pin_dir);
	const struct dp_survival survival = dp_survival_read(m->pin_dir);
	bool holds[LAPSES] = {[LAPSE_SURVIVAL] = lapse_of_survival(&survival)};
	struct dp_sync sync;

	for (uint32_t i = 0; addresses && i < addresses->count; i++)
		holds[LAPSE_HOLDER] |= lapse_of_holder(&addresses->at[i]);
	if (dp_sync_read(m->pin_dir, &sync))
		for (uint32_t i = 0; i < sync.peer_count; i++)
			holds[LAPSE_COPIES] |= lapse_of_copies(&sync.peers[i]);
	for (int i = 0; i < LAPSES; i++) {
		if (!holds[i])
			m->readings->lapse_since_ms[i] = 0;
		else if (!m->readings->lapse_since_ms[i])
			m->readings->lapse_since_ms[i] = now_ms;
	}
}

/* The view is opened for each look, because an open one would keep tables that the driver has replaced. */
static void look_once(struct meter *m)
{
	struct look look = {.meter = m, .now_ms = dp_now_ms()};
	struct dp_view *view = NULL;

	m->readings->backend_count = 0;
	if (!m->looked_ms)
		m->window_ms = m->earlier_window_ms = look.now_ms;
	look.begins_window = look.now_ms + SECOND_MS / 2 >= m->window_ms + WINDOW_MS;
	if (!dp_view_open_backends(m->pin_dir, m->run_dir, &view, NULL)) {
		look.view = view;
		count_backends(&look);
		count_refusals(&look);
		dp_view_close(view);
	}
	extend_history(&look);
	time_lapses(m, look.now_ms);
	if (look.begins_window) {
		m->earlier_window_ms = m->window_ms;
		m->window_ms = look.now_ms;
	}
	m->looked_ms = look.view ? look.now_ms : 0;
}

/* False: the meter is to stop. */
static bool rest_until(struct meter *m, uint64_t due_ms)
{
	const struct timespec due = {.tv_sec = (time_t)(due_ms / 1000), .tv_nsec = (long)(due_ms % 1000) * 1000000};

	while (sem_clockwait(&m->stop, CLOCK_MONOTONIC, &due))
		if (errno == ETIMEDOUT)
			return true;
	return false;
}

static void *run(void *context)
{
	struct meter *m = context;
	uint64_t due_ms;

	pthread_setname_np(pthread_self(), "meter");
	m->history_ms = dp_now_ms();
	do {
		const uint64_t began_ns = dp_clock_ns(CLOCK_THREAD_CPUTIME_ID);
		uint64_t rest_ms;

		look_once(m);
		rest_ms = (dp_clock_ns(CLOCK_THREAD_CPUTIME_ID) - began_ns) * REST_FACTOR / 1000000;
		due_ms = m->history_ms + MIN(MAX(rest_ms, SECOND_MS), REST_MAX_MS);
		m->readings->expires_ms = due_ms + PATIENCE_MS;
		(void)readings_store(m->run_dir, m->readings); /* `status` tells that they are missing */
	} while (rest_until(m, due_ms));
	return NULL;
}

static void meter_free(struct meter *m)
{
	sem_destroy(&m->stop);
	free(m->servers.at);
	free(m->tasks.at);
	free(m->readings);
	free(m);
}

int meter_start(const char *pin_dir, const char *run_dir, struct meter **meter)
{
	struct meter *m = calloc(1, sizeof(*m));
	int err;

	if (!m)
		return -ENOMEM;
	m->pin_dir = pin_dir;
	m->run_dir = run_dir;
	sem_init(&m->stop, 0, 0);
	m->readings = calloc(1, sizeof(*m->readings));
	err = m->readings ? aside_start_thread(&m->thread, run, m) : -ENOMEM;
	if (err) {
		meter_free(m);
		return err;
	}
	*meter = m;
	return 0;
}

void meter_stop(struct meter *m)
{
	if (!m)
		return;
	sem_post(&m->stop);
	pthread_join(m->thread, NULL);
	readings_remove(m->run_dir);
	meter_free(m);
}
