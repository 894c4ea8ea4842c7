// SPDX-License-Identifier: BSD-2-Clause
/* The data plane's flow events, for the library's caller. */
#include <errno.h>
#include <limits.h>
#include <sys/param.h>

#include "dataplane/library/handle.h"
#include "lbtables/copies/copies.h"
#include "lbtables/events/report.h"
#include "lbtables/rules/ring.h"

enum { BATCH = 64 };

int fairlead_flow_events_set(struct fairlead *lb, int is_on)
{
	LIBRARY_CALL(lb);
	struct lb_events *ring;
	int err = library_check_attached(lb);

	if (err || !is_on == !lb->flow_events.ring)
		return err;
	library_enter(lb);
	err = lb->ops->set_events(lb->dp, is_on, &ring);
	library_leave(lb);
	if (err == -ENODATA)
		return library_refuse(err, "no service has servers, so there are no flows; commit the services first");
	if (err)
		return library_refuse(err, "cannot make the ring of flow events: %s", strerror(-err));
	lb->flow_events = is_on ? event_reader_at_head(ring) : (struct event_reader){0};
	return 0;
}

/* 0: it is only for the node's own copies. */
static uint32_t type_of(const struct flow_event *event, enum flow_end end)
{
	const uint64_t added = event->conn.word & ~(uint64_t)event->detail;

	if (event->type == LB_EVENT_OPENED)
		return event->detail == LB_OPENING_RETRY ? FAIRLEAD_FLOW_RETRIED : FAIRLEAD_FLOW_OPENED;
	if (event->type == LB_EVENT_REFUSED)
		return FAIRLEAD_FLOW_REFUSED;
	if (event->type != LB_EVENT_CHANGED)
		return 0;
	if (end != FLOW_END_NONE)
		return FAIRLEAD_FLOW_ENDED;
	if (added & LB_CONN_ANSWERED)
		return FAIRLEAD_FLOW_ANSWERED;
	return !(event->conn.word & LB_CONN_UDP) && (added & LB_CONN_ESTABLISHED) ? FAIRLEAD_FLOW_ESTABLISHED : 0;
}

/* The names of the committed services by their pools, each looked up when an event first needs it. */
struct service_names {
	const struct fairlead *lb;
	const char *by_pool[LB_POOLS_MAX];
};

static const char *service_of(struct service_names *names, uint32_t pool)
{
	const struct mesh *mesh = names->lb->committed;
	const uint64_t hash = names->lb->copies->tables->director.pools[pool].name;

	for (uint32_t i = 0; !names->by_pool[pool] && i < mesh->service_count; i++)
		if (ring_name(mesh->services[i].name, strlen(mesh->services[i].name)) == hash)
			names->by_pool[pool] = mesh->services[i].name;
	return names->by_pool[pool];
}

/* False: the event is not the caller's. */
static bool describe(struct service_names *names, struct flow_event event, struct fairlead_flow_event *out)
{
	const struct copies *copies = names->lb->copies;
	const enum flow_end end = flow_end_of_event(&copies->tables->director, &event);
	const uint32_t type = type_of(&event, end);
	struct flow_report report;
	struct copy copy;

	if (!type)
		return false;
	event.whole = flow_event_whole(&copies->tables->director, &event);
	report = flow_report_of(copies->tables, &event.conn, &event.whole, flow_event_pool(&event));
	*out = (struct fairlead_flow_event){.time_ns = event.time_ns,
					    .service = service_of(names, report.pool),
					    .end = end == FLOW_END_NONE ? NULL : flow_end_name(end),
					    .type = type,
					    .protocol = report.is_udp ? IPPROTO_UDP : IPPROTO_TCP,
					    .client = library_address_out(report.client.address),
					    .frontend = library_address_out(report.frontend.address),
					    .source = library_address_out(report.source.address),
					    .server = library_address_out(report.server.address),
					    .client_port = report.client.port,
					    .frontend_port = report.frontend.port,
					    .source_port = report.source.port,
					    .server_port = report.server.port};
	if (copies_export_event(copies, &event, &copy))
		memcpy(&out->flow, &copy, sizeof(copy));
	return true;
}

static int take(struct fairlead *lb, struct fairlead_flow_event *out, size_t count)
{
	struct service_names names = {.lb = lb};
	struct flow_event events[BATCH];
	size_t made = 0;

	while (made < count) {
		const uint32_t room = (uint32_t)MIN(count - made, BATCH);
		const uint32_t taken = event_reader_take(&lb->flow_events, events, room, lb->copies->now_ns);
		struct fairlead_flow_event event;

		if (!taken)
			break;
		for (uint32_t i = 0; i < taken; i++) {
			if (!describe(&names, events[i], &event))
				continue;
			event.missed = lb->flow_events.lost;
			lb->flow_events.lost = 0;
			library_copy_out(out, made++, &event, sizeof(event));
		}
	}
	return (int)made;
}

int fairlead_flow_events_take(struct fairlead *lb, struct fairlead_flow_event *events, size_t count)
{
	LIBRARY_CALL(lb);
	int err = library_check_out(events, "events");

	if (err)
		return err;
	if (!lb->flow_events.ring)
		return library_refuse(-ENODATA, "flow events are off; call fairlead_flow_events_set() first");
	if (!event_reader_has_more(&lb->flow_events))
		return 0;
	err = library_open_flows(lb, 0);
	if (err)
		return err;
	return library_close_flows(lb, take(lb, events, MIN(count, INT_MAX)));
}
