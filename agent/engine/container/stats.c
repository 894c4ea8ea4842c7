/* SPDX-License-Identifier: BSD-2-Clause */
/* docker stats: once, or each second. Each sample has the processors' figures of the one before,
 * for clients show the difference. */
#include <stdio.h>
#include <string.h>

#include "control/api/stream.h"
#include "control/base/cleanup.h"
#include "control/base/clock.h"
#include "control/base/json_auto.h"
#include "control/base/rfc3339.h"
#include "agent/engine/container/cgroup_stats.h"
#include "agent/engine/container/internal.h"

enum { EVERY_MS = 1000 };

struct stats {
	uv_timer_t timer;
	struct local *local;
	struct api_request *request; /* of one answer */
	struct api_stream *stream;   /* of many */
	char id[CONTAINER_ID_MAX + 1];
	json_t *cpu_before; /* NULL: this is the first */
	int64_t before_ns;
};

/* -- one sample ------------------------------------------------------------------------------- */
/* proc(5), net/dev: what its interfaces have carried. */
static json_t *networks_of(int pid)
{
	static const char *const received[] = {"rx_bytes", "rx_packets", "rx_errors", "rx_dropped"};
	static const char *const sent[] = {"tx_bytes", "tx_packets", "tx_errors", "tx_dropped"};
	json_t *networks = json_object();
	char path[64], line[512], name[32];
	unsigned long long in[8], out[4];

	snprintf(path, sizeof(path), "/proc/%d/net/dev", pid);
	AUTO_FILE FILE *file = fopen(path, "re");
	while (file && fgets(line, sizeof(line), file)) {
		if (sscanf(line,
			   " %31[^:]: %llu %llu %llu %llu %llu %llu %llu %llu %llu %llu %llu %llu",
			   name, &in[0], &in[1], &in[2], &in[3], &in[4], &in[5], &in[6], &in[7],
			   &out[0], &out[1], &out[2], &out[3]) != 13 ||
		    !strcmp(name, "lo"))
			continue;
		json_t *shown = json_object();
		for (int i = 0; i < 4; i++) {
			json_object_set_new(shown, received[i], json_integer((json_int_t)in[i]));
			json_object_set_new(shown, sent[i], json_integer((json_int_t)out[i]));
		}
		json_object_set_new(networks, name, shown);
	}
	return networks;
}

static json_t *time_json(int64_t time_ns)
{
	char text[RFC3339_SIZE];

	rfc3339_format(time_ns, text);
	return json_string(text);
}

/* Clients read these without a look whether they are there, so dockerd always writes them. */
static json_t *no_cpu(void)
{
	return json_pack("{s:{s:i, s:i, s:i}, s:{s:i, s:i, s:i}}", "cpu_usage", "total_usage", 0,
			 "usage_in_kernelmode", 0, "usage_in_usermode", 0, "throttling_data",
			 "periods", 0, "throttled_periods", 0, "throttled_time", 0);
}

static json_t *no_blocks(void)
{
	return json_pack("{s:n, s:n, s:n, s:n, s:n, s:n, s:n, s:n}", "io_service_bytes_recursive",
			 "io_serviced_recursive", "io_queue_recursive", "io_service_time_recursive",
			 "io_wait_time_recursive", "io_merged_recursive", "io_time_recursive",
			 "sectors_recursive");
}

/* Of a container that does not run, all figures are missing or 0. */
static json_t *sample(struct stats *stats, const struct container_view *view)
{
	const enum cgroup_kind kind = cgroup_kind_of_host();
	const char *path = view->record->cgroup_path;
	const int64_t now_ns = clock_wall_ns();
	const bool runs = view->state == CONTAINER_RUNNING;
	json_t *cpu = runs ? cgroup_stats_cpu(kind, path) : no_cpu();
	json_t *shown = json_pack(
	    "{s:o, s:o, s:o, s:o, s:i, s:{}, s:o, s:o, s:o, s:o, s:s, s:s}", "read",
	    time_json(runs ? now_ns : 0), "preread", time_json(stats->before_ns), "pids_stats",
	    runs ? cgroup_stats_pids(kind, path) : json_object(), "blkio_stats",
	    runs ? cgroup_stats_blocks(kind, path) : no_blocks(), "num_procs", 0, "storage_stats",
	    "cpu_stats", json_incref(cpu), "precpu_stats",
	    stats->cpu_before ? json_incref(stats->cpu_before) : no_cpu(), "memory_stats",
	    runs ? cgroup_stats_memory(kind, path) : json_object(), "name",
	    json_sprintf("/%s", view->record->name), "id", view->record->id, "os_type", "linux");

	if (runs)
		json_object_set_new(shown, "networks", networks_of(view->pid));
	json_decref(stats->cpu_before);
	stats->cpu_before = cpu;
	stats->before_ns = runs ? now_ns : 0;
	return shown;
}

/* -- the request ------------------------------------------------------------------------------ */
static void timer_closed(uv_handle_t *handle)
{
	struct stats *stats = handle->data;

	json_decref(stats->cpu_before);
	free(stats);
}

static void finish(struct stats *stats)
{
	if (stats->stream)
		api_stream_end(stats->stream, false);
	stats->stream = NULL;
	uv_close((uv_handle_t *)&stats->timer, timer_closed);
}

static void tick(uv_timer_t *timer)
{
	struct stats *stats = timer->data;
	const struct container *container = runtime_find(stats->local->options.runtime, stats->id);
	struct container_view view;
	json_t *shown;

	if (!container) {
		if (stats->request)
			api_reply_not_found(stats->request, "container", stats->id);
		finish(stats);
		return;
	}
	view = container_view(container);
	shown = sample(stats, &view);
	if (stats->request) {
		api_reply_json(stats->request, 200, shown);
		finish(stats);
		return;
	}
	api_stream_json(stats->stream, shown); /* a slow client misses some */
	json_decref(shown);
}

static void gone(void *argument)
{
	struct stats *stats = argument;

	if (stats->request)
		api_reply_empty(stats->request, 500);
	finish(stats);
}

void local_container_stats(struct api_request *request, void *context)
{
	static const struct api_stream_events events = {.on_gone = gone};
	const struct api_query *query = api_request_query(request);
	struct local *local = context;
	const struct container *container = local_container(local, request);
	struct container_view view;
	struct stats *stats;

	if (!container)
		return;
	view = container_view(container);
	stats = calloc(1, sizeof(*stats));
	if (!stats) {
		api_reply_error(request, 500, "out of memory");
		return;
	}
	stats->local = local;
	strcpy(stats->id, view.record->id);
	uv_timer_init(local->options.loop, &stats->timer);
	stats->timer.data = stats;
	if (api_query_bool(query, "stream", true)) {
		stats->stream = api_stream_start(request, 200, "application/json", &events, stats);
		if (stats->stream)
			uv_timer_start(&stats->timer, tick, 0, EVERY_MS);
		else
			finish(stats);
		return;
	}
	stats->request = request;
	api_request_on_gone(request, gone, stats);
	if (view.state == CONTAINER_RUNNING && !api_query_bool(query, "one-shot", false))
		json_decref(sample(stats, &view)); /* to compare with */
	uv_timer_start(&stats->timer, tick, stats->cpu_before ? EVERY_MS : 0, 0);
}
