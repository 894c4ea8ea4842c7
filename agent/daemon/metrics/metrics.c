/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/daemon/metrics/metrics.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "agent/metrics/page.h"
#include "agent/metrics/process.h"
#include "agent/metrics/server.h"
#include "agent/daemon/metrics/state.h"

enum { PATIENCE_S = 2 };

struct metrics {
	struct metrics_options options;
	struct metrics_server *server;
	uv_async_t asked;

	pthread_mutex_t lock;
	pthread_cond_t answered;
	bool wanted, closing;
	uint64_t asked_ns;
	struct node_state *state; /* the answer; NULL: none yet, or no memory */
};

/* -- on the loop ------------------------------------------------------------------------------- */

static void count_container(void *context, struct container *container)
{
	struct node_state *state = context;
	const struct container_view view = container_view(container);
	const bool running = view.state == CONTAINER_RUNNING;

	state->running += running && !view.paused;
	state->paused += running && view.paused;
	state->stopped += !running;
}

static void take_manager(const struct metrics *metrics, struct node_state *state)
{
	struct manager *manager = metrics->options.engine->manager;

	if (!manager || cluster_counters_copy(metrics->options.counters, &state->cluster))
		return;
	state->view = store_view_hold(manager_view(manager));
	state->leads = manager_leads(manager);
	state->commit_times = *manager_commit_times(manager);
	raft_node_get_status(manager_raft(manager), &state->raft);
}

/* NULL: no memory. */
static struct node_state *take_state(const struct metrics *metrics)
{
	const struct engine *engine = metrics->options.engine;
	struct worker *worker = metrics->options.worker;
	struct node_state *state = calloc(1, sizeof(*state));

	if (!state)
		return NULL;
	state->loop_delay_s = (double)(uv_hrtime() - metrics->asked_ns) / 1e9;
	state->event_listeners = event_hub_listeners(engine->events);
	state->events = event_hub_next(engine->events);
	runtime_each(worker_runtime(worker), count_container, state);
	if (worker_runtime(worker)) {
		state->runtime = *runtime_counters(worker_runtime(worker));
		state->images = image_jobs_counters(worker_jobs(worker));
	}
	state->dns = worker_dns_counters(worker);
	state->swarm = engine->state;
	snprintf(state->node_id, sizeof(state->node_id), "%s", engine->node_id);
	snprintf(state->cluster_id, sizeof(state->cluster_id), "%s", metrics->options.cluster_id);
	take_manager(metrics, state);
	return state;
}

static void on_asked(uv_async_t *handle)
{
	struct metrics *metrics = handle->data;

	pthread_mutex_lock(&metrics->lock);
	if (metrics->wanted) {
		metrics->state = take_state(metrics);
		metrics->wanted = false;
		pthread_cond_signal(&metrics->answered);
	}
	pthread_mutex_unlock(&metrics->lock);
}

/* -- on the server's thread -------------------------------------------------------------------- */

static void free_state(struct node_state *state)
{
	if (!state)
		return;
	store_view_release(state->view);
	cluster_counters_release(&state->cluster);
	free(state);
}

/* NULL: the loop is busy, or ends. */
static struct node_state *ask(struct metrics *metrics)
{
	struct node_state *state = NULL;
	struct timespec until;

	clock_gettime(CLOCK_MONOTONIC, &until);
	until.tv_sec += PATIENCE_S;
	pthread_mutex_lock(&metrics->lock);
	metrics->wanted = !metrics->closing;
	metrics->asked_ns = uv_hrtime();
	if (metrics->wanted)
		uv_async_send(&metrics->asked);
	while (metrics->wanted && !metrics->closing &&
	       !pthread_cond_timedwait(&metrics->answered, &metrics->lock, &until))
		;
	metrics->wanted = false;
	state = metrics->state;
	metrics->state = NULL;
	pthread_mutex_unlock(&metrics->lock);
	return state;
}

static void print(void *context, FILE *page)
{
	const struct metrics *metrics = context;
	struct node_state *state = ask(context);

	page_family(
	    page, "fairlead_daemon_answers", PAGE_GAUGE,
	    "Whether the daemon's event loop answered in time; 0: only its data plane is shown.");
	page_count(page, "fairlead_daemon_answers", state != NULL, NULL);
	process_print(NULL, page);
	if (state) {
		state->kernel_dns = dp_dns_read_counters(metrics->options.data_plane.pin_dir);
		engine_print(page, state);
		cluster_print(page, state);
	}
	free_state(state);
}

/* -- life -------------------------------------------------------------------------------------- */

static void on_closed(uv_handle_t *handle)
{
	struct metrics *metrics = handle->data;

	pthread_cond_destroy(&metrics->answered);
	pthread_mutex_destroy(&metrics->lock);
	data_plane_metrics_release(&metrics->options.data_plane);
	free(metrics);
}

int metrics_open(const struct metrics_options *options, struct metrics **out, struct error *error)
{
	struct metrics *metrics = calloc(1, sizeof(*metrics));
	struct metrics_source sources[2];
	pthread_condattr_t clock;
	int rc;

	if (!metrics)
		return error_set(error, -ENOMEM, "out of memory");
	metrics->options = *options;
	pthread_mutex_init(&metrics->lock, NULL);
	pthread_condattr_init(&clock);
	pthread_condattr_setclock(&clock, CLOCK_MONOTONIC);
	pthread_cond_init(&metrics->answered, &clock);
	pthread_condattr_destroy(&clock);
	uv_async_init(options->loop, &metrics->asked, on_asked);
	uv_unref((uv_handle_t *)&metrics->asked);
	metrics->asked.data = metrics;
	sources[0] = (struct metrics_source){print, metrics, NULL};
	sources[1] = (struct metrics_source){data_plane_print, &metrics->options.data_plane, data_plane_print_brief};
	rc = metrics_server_start(options->address, sources, 2, &metrics->server, error);
	if (rc)
		metrics_close(metrics);
	else
		*out = metrics;
	return rc;
}

void metrics_close(struct metrics *metrics)
{
	if (!metrics)
		return;
	pthread_mutex_lock(&metrics->lock);
	metrics->closing = true;
	pthread_cond_signal(&metrics->answered);
	pthread_mutex_unlock(&metrics->lock);
	metrics_server_stop(metrics->server);
	uv_close((uv_handle_t *)&metrics->asked, on_closed);
}
