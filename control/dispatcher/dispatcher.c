/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/dispatcher/dispatcher.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/dispatcher/internal.h"
#include "control/orchestrator/task.h"

void dispatcher_say(const struct dispatcher *d, const char *format, ...)
{
	char line[512];
	va_list args;

	if (!d->said)
		return;
	va_start(args, format);
	vsnprintf(line, sizeof(line), format, args);
	va_end(args);
	d->said(d->context, line);
}

static void wake(uv_idle_t *idle)
{
	uv_idle_stop(idle);
}

void dispatcher_hurry(struct dispatcher *d)
{
	if (!d->closing)
		uv_idle_start(&d->hurry, wake);
}

/* -- the leader's loop (control/manager/manager.h) */

static int find_ingress(struct dispatcher *d, const struct store_view *view)
{
	const Fl__Network *ingress = assignments_find_ingress(view);

	snprintf(d->ingress, sizeof(d->ingress), "%s", ingress ? ingress->id : "");
	dispatcher_nodes_look(d);
	return 0;
}

static int begin_mesh(struct dispatcher *d, const struct store_view *view)
{
	int rc = mesh_table_reset(d->mesh, view, d->inherit ? d->inherit(d->context) : NULL);

	if (!rc)
		rc = dispatcher_nodes_tell_mesh(d);
	d->mesh_broken = rc != 0;
	d->mesh_changed = d->mesh_unbuilt = true;
	return rc;
}

static int reset(void *context, const struct store_view *view, int64_t now)
{
	struct dispatcher *d = context;
	int rc;

	(void)now;
	d->leads = true;
	d->busy = false;
	d->orphans = true;
	dispatcher_info_changed(d, view);
	dispatcher_hurry(d);
	rc = dispatcher_nodes_reset(d, view);
	if (!rc)
		rc = begin_mesh(d, view);
	return rc ? rc : find_ingress(d, view);
}

static bool is_placed(const Fl__Task *task)
{
	return task && task_state(task) >= FL__TASK_STATE__ASSIGNED;
}

static void handle_task(struct dispatcher *d, const Fl__Task *before, const Fl__Task *after)
{
	if (before)
		dispatcher_node_look(d, before->node_id);
	if (after)
		dispatcher_node_look(d, after->node_id);
	if (is_placed(after) && !is_placed(before))
		dispatcher_logs_look(d);
}

static int handle_event(struct dispatcher *d, const struct store_view *view,
			const struct store_event *event)
{
	switch (event->table) {
	case STORE_TASK:
		handle_task(d, event->before, event->after);
		dispatcher_attach_look(d, event->after ? event->after : event->before);
		return 0;
	case STORE_NODE:
		d->orphans |= !event->after;
		return dispatcher_nodes_changed(d, event->before, event->after);
	case STORE_CLUSTER:
		dispatcher_info_changed(d, view);
		return 0;
	case STORE_NETWORK:
		if (!event->after)
			dispatcher_attach_look_all(d);
		return find_ingress(d, view);
	case STORE_SECRET:
	case STORE_CONFIG:
		if (event->before)
			dispatcher_nodes_look(d);
		return 0;
	default:
		return 0;
	}
}

static int handle(void *context, const struct store_view *view, const struct store_result *result,
		  int64_t now)
{
	struct dispatcher *d = context;
	int rc;

	(void)now;
	/* First: of nodes that it has to know it is told more. */
	rc = mesh_table_handle(d->mesh, view, result->events, result->event_count);
	for (size_t i = 0; !rc && i < result->event_count; i++)
		rc = handle_event(d, view, &result->events[i]);
	d->mesh_changed = true;
	dispatcher_hurry(d);
	return rc;
}

static int settle(void *context, const struct store_view *view, int64_t now)
{
	struct dispatcher *d = context;

	(void)view;
	d->busy = false;
	d->reports_at = now; /* those on their way are to be seen in the store */
	return 0;
}

static int run(void *context, const struct store_view *view, int64_t now,
	       struct transaction **transaction, int64_t *next)
{
	struct dispatcher *d = context;
	struct transaction *t;
	bool writes;
	int rc;

	*transaction = NULL;
	*next = INT64_MAX;
	if (d->busy || !d->leads)
		return 0;
	if (!reports_waiting(d->reports))
		dispatcher_answer(d);
	else if (!d->reports_at)
		d->reports_at = now + DISPATCHER_REPORTS_DELAY_MS * INT64_C(1000000);
	writes = d->orphans || !list_is_empty(&d->writes) || !list_is_empty(&d->attaches);
	if (!writes && d->reports_at > now) {
		*next = d->reports_at;
		return 0;
	}
	if (!writes && !reports_waiting(d->reports)) {
		d->reports_at = 0;
		return 0;
	}
	t = transaction_new(now, false);
	rc = t ? dispatcher_nodes_write(d, view, t) : -ENOMEM;
	if (!rc)
		rc = dispatcher_attach_write(d, view, now, t);
	if (!rc)
		rc = reports_write(d->reports, view, d->node_id, now, t);
	d->reports_at = 0;
	dispatcher_answer(d);
	if (rc || !transaction_count(t)) {
		transaction_free(t);
		return rc;
	}
	d->busy = true;
	*transaction = t;
	return 0;
}

static void stop(void *context)
{
	struct dispatcher *d = context;

	if (!d->leads)
		return;
	d->leads = d->busy = false;
	dispatcher_logs_stop(d, false);
	dispatcher_surveys_pass(d);
	dispatcher_connection_redirect(d);
	dispatcher_nodes_clear(d);
	reports_forget(d->reports);
}

/* -- the end of a turn */

static void pause_over(uv_timer_t *timer)
{
	(void)timer; /* the turn ends */
}

/*
 * What concerns every node. With a thousand of them this takes a while, and what changes meanwhile
 * goes out together: at most half of the time is spent on it. With a few it never waits.
 */
static void update_all(struct dispatcher *d)
{
	const uint64_t begin = uv_hrtime();
	struct list *next;

	if (begin < d->update_at) {
		uv_timer_start(&d->pause, pause_over, (d->update_at - begin) / 1000000 + 1, 0);
		return;
	}
	d->mesh_sent = mesh_table_version(d->mesh);
	d->info_sent = d->info;
	for (struct list *at = d->connections.next; at != &d->connections; at = next) {
		next = at->next;
		dispatcher_connection_update(LIST_ENTRY(at, struct connection, entry));
	}
	d->update_at = 2 * uv_hrtime() - begin;
}

/* The turn that is to do something at that time ends, whatever else happens. */
static void turn_at(struct dispatcher *d, uint64_t at)
{
	const uint64_t now = uv_now(d->loop), wait = at > now ? at - now : 0;

	if (!uv_is_active((uv_handle_t *)&d->pause) || uv_timer_get_due_in(&d->pause) > wait)
		uv_timer_start(&d->pause, pause_over, wait, 0);
}

/*
 * One change of the rings after the other, because packets take the fewest extra hops while nodes
 * agree. A slow node is waited for as long as a client would hardly notice.
 */
static bool may_change(struct dispatcher *d)
{
	const uint64_t now = uv_now(d->loop), until = d->mesh_at + DISPATCHER_MESH_MS;

	if (now >= until || dispatcher_mesh_is_everywhere(d, mesh_table_version(d->mesh)))
		return true;
	turn_at(d, until);
	return false;
}

/* Without memory the table begins anew, the next time. */
static void build_mesh(struct dispatcher *d)
{
	const uint64_t version = mesh_table_version(d->mesh), now = uv_now(d->loop);

	mesh_table_be_patient(d->mesh,
			      !d->gathers_at || now < d->gathers_at + DISPATCHER_GATHER_MS);
	d->mesh_broken = mesh_table_build(d->mesh) != 0;
	d->mesh_changed = false;
	d->mesh_unbuilt &= d->mesh_broken;
	if (!mesh_table_gathers(d->mesh))
		d->gathers_at = 0;
	else if (!d->gathers_at)
		d->gathers_at = now;
	if (d->gathers_at)
		turn_at(d, d->gathers_at + DISPATCHER_GATHER_MS);
	if (mesh_table_version(d->mesh) != version)
		d->mesh_at = now;
}

/* What fails for want of memory is tried again when the loop has woken. */
static void tell_nodes(struct dispatcher *d)
{
	const struct store_view *view = manager_view(d->manager);

	while (!list_is_empty(&d->looks)) {
		struct dispatcher_node *node =
		    LIST_ENTRY(d->looks.next, struct dispatcher_node, look);

		if (node->connection && assignments_look(node->assignments, view, d->ingress))
			break;
		list_remove(&node->look);
		if (node->connection)
			dispatcher_connection_update(node->connection);
	}
	if (d->mesh_broken && begin_mesh(d, view))
		return;
	d->mesh_changed |= mesh_table_set_time(d->mesh, uv_now(d->loop));
	if ((d->mesh_changed || d->gathers_at) && may_change(d))
		build_mesh(d);
	if (mesh_table_due_ms(d->mesh))
		turn_at(d, mesh_table_due_ms(d->mesh));
	if (d->mesh_broken)
		return;
	if (d->mesh_sent != mesh_table_version(d->mesh) || d->info_sent != d->info)
		update_all(d);
	dispatcher_connection_pass(d);
	if (!d->mesh_changed && d->mesh_sent == mesh_table_version(d->mesh))
		dispatcher_surveys_pass(d);
}

/* Before the loop sleeps. Logs last: a node hears no request before it has heard of its session. */
static void turn(uv_prepare_t *prepare)
{
	struct dispatcher *d = prepare->data;

	if (d->leads)
		tell_nodes(d);
	dispatcher_logs_turn(d);
}

/* -- its life */

static void free_dispatcher(struct dispatcher *d)
{
	reports_free(d->reports);
	mesh_table_free(d->mesh);
	link_identity_release(d->identity);
	free(d->trust);
	free(d->surveys);
	free(d);
}

static void handle_closed(uv_handle_t *handle)
{
	struct dispatcher *d = handle->data;

	/* Readers hear that it is over while this handle still counts: the last to leave would
	 * free the dispatcher. */
	if (d->handles == 1)
		dispatcher_logs_turn(d);
	d->handles--;
	dispatcher_release(d);
}

void dispatcher_release(struct dispatcher *d)
{
	if (d->closing && !d->handles && list_is_empty(&d->logs))
		free_dispatcher(d);
}

int dispatcher_open(const struct dispatcher_options *options, struct dispatcher **out)
{
	struct dispatcher *d = calloc(1, sizeof(*d));
	struct manager_loop loop = {reset, handle, settle, run, stop, d};
	int rc;

	if (!d)
		return -ENOMEM;
	d->loop = options->loop;
	d->manager = options->manager;
	d->machine_port = options->machine_port;
	d->inherit = options->mesh;
	d->said = options->said;
	d->context = options->context;
	snprintf(d->node_id, sizeof(d->node_id), "%s", options->node_id);
	list_init(&d->connections);
	list_init(&d->looks);
	list_init(&d->writes);
	list_init(&d->attaches);
	list_init(&d->answers);
	list_init(&d->waits);
	list_init(&d->logs);
	d->reports = reports_new();
	d->mesh = mesh_table_new();
	d->identity = options->identity ? link_identity_hold(options->identity) : NULL;
	if (!d->reports || !d->mesh) {
		free_dispatcher(d);
		return -ENOMEM;
	}
	uv_prepare_init(d->loop, &d->turn);
	uv_timer_init(d->loop, &d->tick);
	uv_idle_init(d->loop, &d->hurry);
	uv_timer_init(d->loop, &d->pause);
	d->turn.data = d->tick.data = d->hurry.data = d->pause.data = d;
	d->handles = 4;
	uv_prepare_start(&d->turn, turn);
	uv_unref((uv_handle_t *)&d->turn);
	rc = manager_add_loop(d->manager, &loop);
	if (rc)
		dispatcher_close(d);
	else
		*out = d;
	return rc;
}

void dispatcher_close(struct dispatcher *d)
{
	manager_forget(d->manager, d);
	stop(d);
	dispatcher_logs_stop(d, true);
	d->closing = true;
	uv_close((uv_handle_t *)&d->hurry, handle_closed);
	uv_close((uv_handle_t *)&d->turn, handle_closed);
	uv_close((uv_handle_t *)&d->tick, handle_closed);
	uv_close((uv_handle_t *)&d->pause, handle_closed);
}

void dispatcher_set_identity(struct dispatcher *d, struct link_identity *identity)
{
	link_identity_release(d->identity);
	d->identity = link_identity_hold(identity);
}
