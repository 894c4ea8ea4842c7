// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/sync/intake.h"

#include <string.h>
#include <unistd.h>

#include "bpf/map_list.h"
#include "dataplane/log.h"

enum {
	PERIOD_MS = 2,
	LEAST_PERIOD_NS = 1000 * 1000, /* frames and scans bring the thread here more often */
	BATCH = 32,
	BATCHES_AT_ONCE = 512, /* then the peers' frames get their turn */
};

static int ignore(void *context, void *record, size_t size)
{
	(void)context, (void)record, (void)size;
	return 0;
}

void sync_intake_open(struct sync_intake *intake, struct lb_events *ring, const char *pin_dir, bool has_forwarder)
{
	const int err = buffer_open(&intake->doorbell, pin_dir, FL_BUFFER_DOORBELL, (uint32_t)getpagesize(), ignore, NULL);

	if (err)
		dp_log("warning: the thread that copies flows must poll, because the data plane cannot wake it: %s",
		       strerror(-err));
	intake->polls = has_forwarder || err;
	intake->reader = event_reader_at_head(ring);
	events_set_wanted(ring, LB_EVENTS_FOR_COPIES, true);
}

void sync_intake_close(struct sync_intake *intake, const char *pin_dir)
{
	events_set_wanted(intake->reader.ring, LB_EVENTS_FOR_COPIES, false);
	buffer_close(&intake->doorbell);
	buffer_free_slot(pin_dir, FL_BUFFER_DOORBELL);
}

/* The next scan finds the flows whose events were lost. */
bool sync_intake_work(struct sync_intake *intake, struct copies *copies)
{
	struct flow_event events[BATCH];

	if (intake->doorbell.reader)
		buffer_consume(&intake->doorbell);
	if (intake->busy_ns && copies->now_ns - intake->busy_ns < LEAST_PERIOD_NS)
		return false;
	intake->taken_ns = copies->now_ns;
	for (int i = 0; i < BATCHES_AT_ONCE; i++) {
		const uint32_t count = event_reader_take(&intake->reader, events, BATCH, copies->now_ns);

		if (!count)
			break;
		intake->busy_ns = copies->now_ns;
		copies_take_events(copies, events, count);
	}
	return intake->busy_ns == intake->taken_ns;
}

int sync_intake_timeout_ms(const struct sync_intake *intake)
{
	const bool is_busy = intake->busy_ns == intake->taken_ns;

	return is_busy || intake->polls || !event_reader_await(&intake->reader) ? PERIOD_MS : -1;
}
