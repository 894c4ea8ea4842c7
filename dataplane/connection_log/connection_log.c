// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/connection_log/connection_log.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "dataplane/connection_log/names.h"
#include "dataplane/connection_log/status.h"
#include "dataplane/connection_log/writer.h"
#include "dataplane/kernel/load/maps.h"
#include "dataplane/kernel/load/pins.h"
#include "dataplane/kernel/load/sizes.h"
#include "dataplane/log.h"
#include "dataplane/machine/aside.h"
#include "dataplane/sync/pinned.h"
#include "lbtables/events/line.h"
#include "lbtables/events/tracker.h"

enum {
	BUSY_PERIOD_MS = 10,
	IDLE_PERIOD_MS = 50,
	BATCH = 64,
	BATCHES_A_TURN = 256,  /* then the driver may have the lock */
	LOOKS_A_TURN = 2000,   /* at open flows */
	GROUPS_A_TURN = 8192,  /* of the flow table, for flows to adopt */
	LOSS_PERIOD_MS = 1000, /* between the lines that tell of losses */
	LINES_SIZE = 64 << 10,
};

struct connection_log {
	pthread_t thread;
	struct writer *writer;
	struct dp_log_status before, published; /* the driver's. before: the counts of earlier daemons */
	char pin_dir[PATH_MAX / 2];

	pthread_mutex_t lock; /* of all below. The thread has it during a turn, which never waits */
	struct xdp_maps maps;
	uint64_t generation;
	bool has_tables, ends;
	struct copies copies; /* only to read its notes */
	struct log_names names;
	struct event_reader reader;
	struct tracker tracker;
	uint32_t next_group;                       /* to adopt flows from; UINT32_MAX: it has been through all */
	uint64_t unix_shift_ns;                    /* from the data plane's clock */
	uint64_t told_events, told_lines, told_ms; /* the losses that the log itself has told of */
	size_t size;
	char lines[LINES_SIZE];
};

static void flush(struct connection_log *log)
{
	if (log->size)
		writer_add(log->writer, log->lines, log->size);
	log->size = 0;
}

static char *next_line(struct connection_log *log)
{
	if (log->size + LOG_LINE_SIZE > sizeof(log->lines))
		flush(log);
	return log->lines + log->size;
}

static void add_report(void *context, const struct flow_report *report)
{
	struct connection_log *log = context;
	const char *service = log_names_find(&log->names, log->maps.tables.director.pools[report->pool].name);
	char *line = next_line(log);

	log->size += log_line_of_flow(line, report->ended_ns + log->unix_shift_ns, service, report);
}

static bool is_copy(void *context, uint32_t index)
{
	const struct connection_log *log = context;

	return copies_origin_at(&log->copies, index) != 0;
}

/* Only once the destination takes lines again, or this one would be lost too. */
static void tell_of_losses(struct connection_log *log, uint64_t now_ns)
{
	struct dp_log_status status;
	char *line;

	if (now_ns / 1000000 < log->told_ms + LOSS_PERIOD_MS)
		return;
	log->told_ms = now_ns / 1000000;
	writer_status(log->writer, &status);
	if (status.error || (log->reader.lost == log->told_events && status.lost_lines == log->told_lines))
		return;
	line = next_line(log);
	log->size += log_line_of_loss(line, now_ns + log->unix_shift_ns, log->reader.lost - log->told_events,
				      status.lost_lines - log->told_lines);
	log->told_events = log->reader.lost;
	log->told_lines = status.lost_lines;
}

static void adopt_some(struct connection_log *log)
{
	if (log->next_group >= log->maps.tables.director.groups)
		return;
	tracker_adopt(&log->tracker, log->next_group, GROUPS_A_TURN);
	log->next_group += GROUPS_A_TURN;
}

/* Returns how many batches it has taken. BATCHES_A_TURN: there are more. */
static int take_events(struct connection_log *log, uint64_t now_ns)
{
	struct flow_event events[BATCH];
	int batches = 0;

	for (; batches < BATCHES_A_TURN; batches++) {
		const uint32_t count = event_reader_take(&log->reader, events, BATCH, now_ns);

		if (!count)
			break;
		tracker_take(&log->tracker, events, count);
	}
	LB_SET(log->reader.ring->log_position, log->reader.position);
	return batches;
}

/* Returns the milliseconds until the next. */
static uint32_t take_turn(struct connection_log *log)
{
	const uint64_t now_ns = dp_clock_ns(CLOCK_MONOTONIC);
	int batches;

	if (!log->has_tables)
		return IDLE_PERIOD_MS;
	log->unix_shift_ns = dp_clock_ns(CLOCK_REALTIME) - now_ns;
	batches = take_events(log, now_ns);
	if (batches < BATCHES_A_TURN)
		adopt_some(log);
	tracker_look(&log->tracker, LOOKS_A_TURN, now_ns);
	tell_of_losses(log, now_ns);
	flush(log);
	if (batches == BATCHES_A_TURN)
		return 0;
	return batches || log->tracker.next ? BUSY_PERIOD_MS : IDLE_PERIOD_MS;
}

static void *run(void *context)
{
	struct connection_log *log = context;

	pthread_setname_np(pthread_self(), "log");
	for (bool ends = false; !ends;) {
		uint32_t rest_ms;

		pthread_mutex_lock(&log->lock);
		rest_ms = take_turn(log);
		ends = log->ends;
		pthread_mutex_unlock(&log->lock);
		if (!ends)
			usleep(rest_ms * 1000 + 1); /* the driver may be waiting for the lock */
	}
	return NULL;
}

static bool has_current_tables(const struct connection_log *log, uint64_t generation)
{
	if (!log->has_tables || generation != log->generation)
		return false;
	return pins_entries(log->pin_dir, XDP_MAP_CONNS6) == log->maps.entries[XDP_MAP_CONNS6];
}

/* Any apply may begin the copying. */
static void map_notes(struct connection_log *log)
{
	struct copies *copies = &log->copies;

	sync_notes_unmap(copies->notes, copies->entries);
	copies->tables = &log->maps.tables;
	copies->entries = log->maps.tables.director.groups * LB_CONN_WAYS;
	copies->notes = sync_notes_glance(log->pin_dir, copies->entries);
}

static void map_tables(struct connection_log *log)
{
	struct fl_sizes sizes;

	(void)sizes_read(log->pin_dir, &sizes);
	if (has_current_tables(log, sizes.generation))
		return;
	xdp_maps_close(&log->maps);
	log->maps = (struct xdp_maps){0};
	log->generation = sizes.generation;
	if (!xdp_maps_open(&log->maps, log->pin_dir, XDP_MAPS_GLANCE, NULL))
		xdp_maps_reach_server_flows(&log->maps);
	log->has_tables = log->maps.tables.director.conns && !xdp_maps_reach_server_flows6(&log->maps);
}

static void release(struct connection_log *log)
{
	tracker_free(&log->tracker);
	log_names_free(&log->names);
	sync_notes_unmap(log->copies.notes, log->copies.entries);
	xdp_maps_close(&log->maps);
	free(log);
}

int connection_log_open(struct connection_log **out, const char *pin_dir, const char *destination, struct lb_events *ring)
{
	struct connection_log *log = calloc(1, sizeof(*log));
	int err;

	if (!log)
		return -ENOMEM;
	snprintf(log->pin_dir, sizeof(log->pin_dir), "%s", pin_dir);
	log->lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
	log->before = dp_log_status_read(pin_dir);
	log->reader = event_reader_at_head(ring);
	if (log->before.is_on && ring->log_position <= log->reader.position)
		log->reader.position = ring->log_position;
	ring->log_position = log->reader.position;
	log->published.is_on = true;
	snprintf(log->published.destination, sizeof(log->published.destination), "%s", destination);
	log->tracker = (struct tracker){.tables = &log->maps.tables, .report = add_report, .is_copy = is_copy, .context = log};
	arc4random_buf(log->tracker.flows.secret, sizeof(log->tracker.flows.secret));
	err = writer_open(destination, &log->writer);
	if (!err)
		err = aside_start_thread(&log->thread, run, log);
	if (err && log->writer)
		writer_close(log->writer, &log->published);
	if (err)
		release(log);
	else
		*out = log;
	return err;
}

int connection_log_follow(struct connection_log *log, const struct dp_mesh *mesh)
{
	int err = 0;

	if (!log)
		return 0;
	pthread_mutex_lock(&log->lock);
	map_tables(log);
	map_notes(log);
	if (log->has_tables)
		err = log_names_follow(&log->names, mesh, &log->maps.tables.director);
	pthread_mutex_unlock(&log->lock);
	return err;
}

void connection_log_follow_tables(struct connection_log *log)
{
	if (!log)
		return;
	pthread_mutex_lock(&log->lock);
	map_tables(log);
	map_notes(log);
	log->next_group = 0;
	pthread_mutex_unlock(&log->lock);
}

/* status: the writer's. */
static void publish(struct connection_log *log, struct dp_log_status status, uint64_t lost_events)
{
	struct error why;

	status.lines += log->before.lines;
	status.lost_lines += log->before.lost_lines;
	status.lost_events = log->before.lost_events + lost_events;
	if (status.error && status.error != log->published.error) {
		dp_log_explain(&status, &why);
		dp_log("warning: %s", why.message);
	}
	if (!status.error && log->published.error)
		dp_log("the connection log is written again");
	log->published = status;
	log_status_write(log->pin_dir, &status);
}

void connection_log_work(struct connection_log *log)
{
	struct dp_log_status status;
	uint64_t lost_events;

	if (!log)
		return;
	status = log->published;
	writer_status(log->writer, &status);
	pthread_mutex_lock(&log->lock);
	lost_events = log->reader.lost;
	pthread_mutex_unlock(&log->lock);
	publish(log, status, lost_events);
}

void connection_log_close(struct connection_log *log)
{
	struct dp_log_status status;

	if (!log)
		return;
	pthread_mutex_lock(&log->lock);
	log->ends = true;
	pthread_mutex_unlock(&log->lock);
	pthread_join(log->thread, NULL);
	status = log->published;
	writer_close(log->writer, &status);
	publish(log, status, log->reader.lost);
	release(log);
}
