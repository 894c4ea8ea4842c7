// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/apply/flow_events.h"

#include <errno.h>

#include "dataplane/connection_log/status.h"
#include "dataplane/kernel/load/event_ring.h"
#include "dataplane/kernel/xdp.h"
#include "lbtables/events/reader.h"

static bool has_log(const struct dp_mesh *mesh)
{
	for (uint32_t i = 0; i < mesh->service_count; i++)
		if (director_log(&mesh->services[i].server_options))
			return true;
	return false;
}

/* The last daemon's readers have gone with it. */
static int open_ring(struct dataplane *dp, struct error *error)
{
	struct flow_events *events = &dp->flow_events;
	int err;

	if (events->ring)
		return 0;
	err = event_ring_open(dp->pin_dir, &events->ring);
	if (err)
		return error_set(error, err, "cannot make the ring of flow events: %s", strerror(-err));
	events_set_wanted(events->ring, LB_EVENTS_FOR_COPIES | LB_EVENTS_FOR_CALLER, false);
	return 0;
}

int flow_events_open(struct dataplane *dp, struct error *error)
{
	return dp->hooks.steer && dp->maps.tables.director.director ? open_ring(dp, error) : 0;
}

int flow_events_begin(struct dataplane *dp, const struct dp_mesh *mesh, struct error *error)
{
	struct flow_events *events = &dp->flow_events;
	int err = mesh->sync_port || has_log(mesh) ? open_ring(dp, error) : 0;

	if (err || !has_log(mesh))
		return err;
	if (!events->log)
		err = connection_log_open(&events->log, dp->pin_dir, dp->growth.options.connection_log ?: DP_LOG_JOURNAL,
					  events->ring);
	if (!err)
		err = connection_log_follow(events->log, mesh);
	return err ? error_set(error, err, "cannot start the connection log: %s", strerror(-err)) : 0;
}

/* The pool of a removed service stays until its last flow has ended, and so must its log. */
static bool has_logged_pool(const struct lb_director_tables *t)
{
	for (uint32_t pool = 1; pool < (t->pool_count ?: LB_POOLS_MAX); pool++)
		if (t->pools[pool].name && t->pools[pool].log)
			return true;
	return false;
}

static void end_log(struct dataplane *dp)
{
	struct dp_log_status status;

	connection_log_close(dp->flow_events.log);
	dp->flow_events.log = NULL;
	status = dp_log_status_read(dp->pin_dir);
	if (!status.is_on)
		return;
	status.is_on = false;
	status.error = 0;
	log_status_write(dp->pin_dir, &status);
}

static void remove_unread_ring(struct dataplane *dp)
{
	struct flow_events *events = &dp->flow_events;

	if (dp->sync || events->log || events->has_caller || dp->hooks.steer)
		return;
	event_ring_remove(dp->pin_dir);
	event_ring_unmap(events->ring);
	events->ring = NULL;
}

void flow_events_end(struct dataplane *dp, const struct dp_mesh *mesh)
{
	const bool keeps_log = dp->flow_events.log && has_logged_pool(&dp->maps.tables.director);

	if (!has_log(mesh) && !keeps_log)
		end_log(dp);
	connection_log_follow_tables(dp->flow_events.log);
	connection_log_work(dp->flow_events.log);
	remove_unread_ring(dp);
}

int flow_events_set_for_caller(struct dataplane *dp, bool is_wanted, struct lb_events **ring)
{
	struct flow_events *events = &dp->flow_events;
	const int err = dp->tables && dp->maps.tables.director.director ? open_ring(dp, NULL) : -ENODATA;

	if (err)
		return err;
	events_set_wanted(events->ring, LB_EVENTS_FOR_CALLER, is_wanted);
	events->has_caller = is_wanted;
	remove_unread_ring(dp);
	*ring = is_wanted ? events->ring : NULL;
	return 0;
}

void flow_events_close(struct flow_events *events)
{
	connection_log_close(events->log);
	if (events->has_caller)
		events_set_wanted(events->ring, LB_EVENTS_FOR_CALLER, false);
	event_ring_unmap(events->ring);
}

void flow_events_unpin(const char *pin_dir)
{
	event_ring_remove(pin_dir);
	log_status_unpin(pin_dir);
}
