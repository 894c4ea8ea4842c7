// SPDX-License-Identifier: BSD-2-Clause
#include "agent/status/readings.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "control/base/cleanup.h"
#include "control/base/durable.h"
#include "dataplane/clock.h"
#include "lbtables/lb_reason.h"

#define FILE_NAME "readings"

enum { VERSION = 1, BYTES_MAX = 4 << 20 };

const char *const rate_names[RATES] = {"connections", "failures", "bytes_in", "bytes_out"};

const struct refusal refusals[REFUSALS] = {
    {LB_REASON_ICMP_UNREACHABLE, NULL, NULL},
    {LB_REASON_DROP_NO_BACKEND, NULL, NULL},
    {LB_REASON_SOCKET_REFUSED, NULL, NULL},
    {LB_REASON_VIP_REFUSED, NULL, NULL},
    {LB_REASON_DROP_RATE, NULL, NULL},
    {LB_REASON_SERVERS_FULL, "all servers of a service have their max_connections", "fairlead backends   # add a server"},
    {LB_REASON_TASKS_FULL, "all tasks of a service have their max-connections", "fairlead backends   # scale the service"},
    {LB_REASON_DROP_SOURCE_PORTS, "fullnat has no free source port", "fairlead export   # add an address to \"sources\""},
    {LB_REASON_DROP_SERVER_FLOWS, "the table of flows to servers is full", "fairlead usage   # raise limits.flows"},
    {LB_REASON_DROP_FLOW_FULL, "the table of flows to tasks is full", "fairlead usage"},
    {LB_REASON_DROP_SERVER_ROUTE, "no route leads to a server, or to its client", "fairlead doctor"},
};

int readings_compare(const void *a, const void *b)
{
	const struct backend_reading *x = a, *y = b;
	const uint64_t left = (uint64_t)x->server << 32 | x->task_be;
	const uint64_t right = (uint64_t)y->server << 32 | y->task_be;

	return (left > right) - (left < right);
}

static size_t size_of(const struct readings *readings)
{
	return sizeof(*readings) + readings->backend_count * sizeof(*readings->backends);
}

struct readings *readings_load(const char *run_dir)
{
	AUTO_FREE char *bytes = NULL;
	const struct readings *readings;
	char path[PATH_MAX];
	size_t size;

	snprintf(path, sizeof(path), "%s/" FILE_NAME, run_dir);
	if (durable_read(path, BYTES_MAX, &bytes, &size) || size < sizeof(*readings))
		return NULL;
	readings = (const void *)bytes;
	if (readings->version != VERSION || size != size_of(readings) || readings->seconds > READINGS_SECONDS)
		return NULL;
	if (dp_now_ms() > readings->expires_ms)
		return NULL;
	return (void *)steal_ptr(&bytes);
}

int readings_store(const char *run_dir, struct readings *readings)
{
	readings->version = VERSION;
	return durable_replace(run_dir, FILE_NAME, readings, size_of(readings), 0600);
}

void readings_remove(const char *run_dir)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/" FILE_NAME, run_dir);
	unlink(path);
}

const float *readings_of(const struct readings *readings, uint32_t server, uint32_t task_be)
{
	static const float none[RATES];
	const struct backend_reading key = {.server = server, .task_be = task_be};
	const struct backend_reading *found = NULL;

	if (readings)
		found = bsearch(&key, readings->backends, readings->backend_count, sizeof(key), readings_compare);
	return found ? found->rates : none;
}
