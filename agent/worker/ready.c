/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * When a task is running. A process runs some time before it can be of use, so the task is
 * "starting" until
 *
 *   it is fit        its health check says so; without one, it listens on its published TCP ports,
 *                    or on one of its UDP ports if it publishes only such
 *   it is reachable  this node's data plane leads connections to its published ports
 *
 * It is reported to be healthy in between, upon which the leader makes it a backend (MeshUpdate's
 * takes_starting). One that never listens, or that the leader says nothing of, is taken as it is
 * after a while. One whose node has no data plane waits on, and says what for: nobody would reach
 * it. So does one whose published TCP ports listen at loopback alone.
 */
#include <stdio.h>
#include <string.h>

#include "agent/network/listeners.h"
#include "agent/worker/internal.h"
#include "control/base/clock.h"

enum {
	LOOK_MS = 10,
	LISTENS_MS_MAX = 10000,
	LEADER_MS_MAX = 5000,
	QUIET_MS = 2000, /* so long it waits for the data plane without a word */
	LOOK_AGAIN_MS = 200,
};

/* Its service's ports, then those of the service whose canary it is; NULL: past the last. */
static const Fl__PortConfig *port_at(const struct task *task, size_t i)
{
	const Fl__Endpoint *endpoint = task->order->endpoint;
	const size_t own = endpoint && endpoint->spec ? endpoint->spec->n_ports : 0;

	if (i < own)
		return endpoint->spec->ports[i];
	return endpoint && i - own < endpoint->n_main_ports ? endpoint->main_ports[i - own] : NULL;
}

/* The next of its ports in the mesh that speak TCP; NULL: no more. */
static const Fl__PortConfig *next_port(const struct task *task, size_t *i)
{
	const Fl__PortConfig *port;

	while ((port = port_at(task, (*i)++))) {
		if (port->publish_mode == FL__PORT_CONFIG__PUBLISH_MODE__INGRESS &&
		    port->protocol == FL__PORT_CONFIG__PROTOCOL__TCP)
			return port;
	}
	return NULL;
}

/* False: it has no such port. A task whose sockets cannot be read has no listener. */
static bool read_listeners(const struct task *task, struct listeners *found)
{
	size_t i = 0;

	if (!next_port(task, &i))
		return false;
	(void)listeners_read((pid_t)task->status.pid, IPPROTO_TCP, found);
	return true;
}

/* One port is enough, because media servers bind the others of a range on demand. True if that cannot be told. */
static bool has_bound_udp(const struct task *task)
{
	const Fl__PortConfig *port;
	struct listeners found;
	bool has_read = false;

	for (size_t i = 0; (port = port_at(task, i)); i++) {
		if (port->publish_mode != FL__PORT_CONFIG__PUBLISH_MODE__INGRESS ||
		    port->protocol != FL__PORT_CONFIG__PROTOCOL__UDP)
			continue;
		if (!has_read && listeners_read((pid_t)task->status.pid, IPPROTO_UDP, &found))
			return true;
		has_read = true;
		if (listeners_has(found.listening, port->target_port))
			return true;
	}
	return !has_read;
}

static bool listens(const struct task *task)
{
	const Fl__PortConfig *port;
	struct listeners found;

	if (!read_listeners(task, &found))
		return has_bound_udp(task);
	for (size_t i = 0; (port = next_port(task, &i));) {
		if (!listeners_has(found.listening, port->target_port))
			return false;
	}
	return true;
}

static bool has_only_ipv6_clients(const struct task *task)
{
	const Fl__Endpoint *endpoint = task->order->endpoint;

	if (endpoint->n_addresses || endpoint->addresses6.len)
		return !endpoint->n_addresses;
	return (endpoint->families ? endpoint->families : mesh_apply_families(task->worker->mesh)) == BALANCING_IPV6;
}

/* Whether it listens on published ports, and on all of these only where no client gets to. It says so beside "starting". */
static bool is_secluded(struct task *task, bool *news)
{
	const Fl__PortConfig *port;
	struct listeners found;
	char why[sizeof(task->status.error)] = "";

	if (!read_listeners(task, &found))
		return false;
	for (size_t i = 0; (port = next_port(task, &i));) {
		if (listeners_has(found.reached, port->target_port))
			return false;
		for (unsigned int k = 0; k < found.secluded_count; k++) {
			if (found.secluded[k].port != port->target_port)
				continue;
			if (!strcmp(found.secluded[k].address, "[::]") && has_only_ipv6_clients(task))
				return false;
			if (!*why)
				snprintf(why, sizeof(why), "listens only at %s:%u, which its published port cannot reach: "
					 "make it listen at 0.0.0.0", found.secluded[k].address, port->target_port);
		}
	}
	if (!*why)
		return false;
	*news = strcmp(why, task->status.error) != 0;
	strcpy(task->status.error, why);
	return true;
}

bool task_has_waiting(const struct task *task)
{
	const Fl__PortConfig *port;
	struct listeners found;

	if (!read_listeners(task, &found))
		return false;
	for (size_t i = 0; (port = next_port(task, &i));) {
		if (listeners_has(found.waiting, port->target_port))
			return true;
	}
	return false;
}

/* -- the way to "running" --------------------------------------------------------------------- */

static uint64_t waited_ms(const struct task *task)
{
	return uv_now(task->worker->options.loop) - task->waits_since;
}

static bool is_fit(const struct task *task)
{
	const struct container_view view = container_view(task->container);

	if (view.record->health.test)
		return view.health->state == HEALTH_HEALTHY;
	return listens(task) || waited_ms(task) > LISTENS_MS_MAX;
}

static bool is_in_mesh(const struct task *task)
{
	const Fl__PortConfig *port;

	for (size_t i = 0; (port = port_at(task, i)); i++) {
		if (port->publish_mode == FL__PORT_CONFIG__PUBLISH_MODE__INGRESS &&
		    port->protocol != FL__PORT_CONFIG__PROTOCOL__SCTP)
			return true;
	}
	return false;
}

static bool is_reachable(const struct task *task)
{
	const enum mesh_way needed = is_in_mesh(task)          ? MESH_WAY_LED
				     : task->status.port_count ? MESH_WAY_HERE
							       : MESH_WAY_NONE;
	const enum mesh_way way = mesh_apply_way(task->worker->mesh, task->order->id);

	return way >= needed || (way == MESH_WAY_HERE && waited_ms(task) > LEADER_MS_MAX);
}

/* What `docker service ps` shows beside "starting". Whether that is news. */
static bool say_why(struct task *task)
{
	const char *problem = mesh_apply_problem(task->worker->mesh);
	char why[sizeof(task->status.error)];

	if (waited_ms(task) < QUIET_MS ||
	    mesh_apply_way(task->worker->mesh, task->order->id) != MESH_WAY_NONE)
		return false;
	snprintf(why, sizeof(why), "waiting for this node's routing mesh: %.440s",
		 *problem ? problem : "it is being attached");
	if (!strcmp(why, task->status.error))
		return false;
	strcpy(task->status.error, why);
	return true;
}

/* Takes over what has come true. Whether anything is to be reported. */
static bool advance(struct task *task)
{
	struct task_status *status = &task->status;
	const bool was_healthy = status->healthy;
	bool news = false;

	if (!was_healthy) {
		if (!is_fit(task))
			return false;
		if (is_secluded(task, &news))
			return news;
		status->error[0] = '\0';
		status->healthy = true;
		task->waits_since = uv_now(task->worker->options.loop);
	}
	if (!is_reachable(task))
		return say_why(task) || !was_healthy;
	status->error[0] = '\0';
	task_status_set(status, FL__TASK_STATE__RUNNING, clock_wall_ns());
	return true;
}

static void look(uv_timer_t *timer);

static void look_again(struct task *task)
{
	const struct task_status *status = &task->status;

	if (status->state == FL__TASK_STATE__RUNNING)
		return;
	/* Of its health check there will be an event. */
	if (!status->healthy && !*status->error && container_view(task->container).record->health.test)
		return;
	uv_timer_start(&task->timer, look, *status->error ? LOOK_AGAIN_MS : LOOK_MS, 0);
}

static void look(uv_timer_t *timer)
{
	struct task *task = timer->data;

	if (!task->container || task->status.state >= FL__TASK_STATE__RUNNING)
		return;
	if (advance(task))
		task_report(task);
	look_again(task);
}

void task_await_ready(struct task *task)
{
	struct task_status *status = &task->status;

	if (status->state > FL__TASK_STATE__RUNNING || task->draining)
		return;
	/* An adopted task is not examined again: the daemon's restart would change its rings. */
	if (status->state == FL__TASK_STATE__RUNNING)
		return;
	if (!status->healthy || !task->waits_since)
		task->waits_since = uv_now(task->worker->options.loop);
	advance(task);
	look_again(task);
}
