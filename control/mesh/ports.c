/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * The ports of a service in the mesh. They are those that it publishes; but when these change, its
 * tasks are replaced one by one, and until the last is gone clients find somebody there.
 *
 *   before    now       meanwhile
 *   8000:80   8000:81   8000:80, until a task with 81 serves; then 8000:81, and the others drain
 *   8000:80   8001:80   both
 *   8000:80   removed   8000:80, without new connections
 *
 * A port that another service publishes by now at one of its addresses is that one's at once.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/mesh/state.h"
#include "control/store/servers.h"

static bool is_in_mesh(const Fl__PortConfig *port)
{
	return port->publish_mode == FL__PORT_CONFIG__PUBLISH_MODE__INGRESS &&
	       port->protocol != FL__PORT_CONFIG__PROTOCOL__SCTP && port->published_port > 0 &&
	       port->published_port <= UINT16_MAX && port->target_port > 0 &&
	       port->target_port <= UINT16_MAX;
}

static Fl__MeshPort mesh_port_of(const Fl__PortConfig *from)
{
	Fl__MeshPort port = FL__MESH_PORT__INIT;

	port.has_protocol = port.has_published = port.has_target = true;
	port.protocol = from->protocol;
	port.published = from->published_port;
	port.target = from->target_port;
	return port;
}

static bool is_same_port(const Fl__PortConfig *a, const Fl__MeshPort *b)
{
	return a->protocol == b->protocol && a->published_port == b->published;
}

/* A list in the making. */
struct ports {
	Fl__MeshPort *items;
	size_t count, room;
	size_t published; /* the first of them are; the others were */
};

static int add(struct ports *ports, const Fl__PortConfig *from)
{
	if (ports->count == ports->room) {
		const size_t room = ports->room ? 2 * ports->room : 4;
		Fl__MeshPort *items = reallocarray(ports->items, room, sizeof(*items));

		if (!items)
			return -ENOMEM;
		ports->items = items;
		ports->room = room;
	}
	ports->items[ports->count++] = mesh_port_of(from);
	return 0;
}

/* Servers and their ports must change at once, so those do not wait for the allocator. */
static int add_published(struct ports *ports, const Fl__Service *from)
{
	const Fl__EndpointSpec *wanted = from && service_has_pool(from->spec) ? from->spec->endpoint_spec : NULL;
	const Fl__Endpoint *granted = from ? from->endpoint : NULL;
	int rc = 0;

	for (size_t i = 0; !rc && i < (wanted ? wanted->n_ports : granted ? granted->n_ports : 0); i++) {
		const Fl__PortConfig *port = wanted ? wanted->ports[i] : granted->ports[i];

		rc = is_in_mesh(port) ? add(ports, port) : 0;
	}
	ports->published = ports->count;
	return rc;
}

static bool endpoint_has(const Fl__Endpoint *endpoint, const Fl__MeshPort *port)
{
	for (size_t i = 0; endpoint && i < endpoint->n_ports; i++)
		if (is_in_mesh(endpoint->ports[i]) && is_same_port(endpoint->ports[i], port))
			return true;
	return false;
}

static bool is_anothers(const struct mesh_table *table, const struct mesh_service *own,
			const Fl__PortConfig *from)
{
	const Fl__MeshPort port = mesh_port_of(from);
	const Fl__Service *service;
	struct store_iterator i;

	store_iterate(table->view, STORE_SERVICE, &i);
	while ((service = store_next(&i))) {
		struct balancing options;

		if (strcmp(service->id, own->item.id) == 0 || !endpoint_has(service->endpoint, &port))
			continue;
		options = service_balancing_in_force(service);
		if (balancing_addresses_collide(&own->balancing, &options))
			return true;
	}
	return false;
}

static bool is_listed(const struct ports *ports, const Fl__PortConfig *port)
{
	for (size_t i = 0; i < ports->count; i++)
		if (is_same_port(port, &ports->items[i]))
			return true;
	return false;
}

/* Those of tasks that are there, and that the service has no more. */
static int add_left(struct ports *ports, const struct mesh_table *table, const struct mesh_service *service)
{
	struct store_iterator i;
	const Fl__Task *task;
	int rc = 0;

	store_iterate_index(table->view, STORE_TASKS_BY_SERVICE, service->item.id, &i);
	while (!rc && (task = store_next(&i))) {
		const Fl__Endpoint *endpoint = task->endpoint;

		if (mesh_task_standing(table, task) == MESH_GONE)
			continue;
		for (size_t k = 0; !rc && endpoint && k < endpoint->n_ports; k++)
			if (is_in_mesh(endpoint->ports[k]) &&
			    !is_listed(ports, endpoint->ports[k]) &&
			    !is_anothers(table, service, endpoint->ports[k]))
				rc = add(ports, endpoint->ports[k]);
	}
	return rc;
}

/* Where its connections can go now: to the new target as soon as a task that has it serves. */
static uint32_t target_of(const struct mesh_table *table, const char *id, const Fl__MeshPort *port)
{
	struct store_iterator i;
	const Fl__Task *task;
	uint32_t target = port->target;

	store_iterate_index(table->view, STORE_TASKS_BY_SERVICE, id, &i);
	while ((task = store_next(&i))) {
		const Fl__Endpoint *endpoint = task->endpoint;

		if (mesh_task_standing(table, task) < MESH_MAY_SERVE)
			continue;
		for (size_t k = 0; endpoint && k < endpoint->n_ports; k++) {
			if (!is_in_mesh(endpoint->ports[k]) ||
			    !is_same_port(endpoint->ports[k], port))
				continue;
			if (endpoint->ports[k]->target_port == port->target)
				return port->target;
			target = endpoint->ports[k]->target_port;
		}
	}
	return target;
}

static bool are_equal(const struct mesh_service *service, const struct ports *ports)
{
	bool same = ports->count == service->port_count;

	for (size_t i = 0; same && i < ports->count; i++) {
		const Fl__MeshPort *a = &ports->items[i], *b = &service->ports[i];

		same = a->protocol == b->protocol && a->published == b->published &&
		       a->target == b->target;
	}
	return same;
}

int mesh_ports_take(struct mesh_service *service, const struct mesh_table *table,
		    const Fl__Service *from)
{
	const char *id = service->item.id;
	struct ports ports = {0};
	int rc = add_published(&ports, from);

	for (size_t i = 0; !rc && i < ports.published; i++)
		ports.items[i].target = target_of(table, id, &ports.items[i]);
	rc = rc ? rc : add_left(&ports, table, service);
	if (rc) {
		free(ports.items);
		return rc;
	}
	rc = !are_equal(service, &ports);
	free(service->ports);
	service->ports = ports.items;
	service->port_count = ports.count;
	service->has_left_ports = ports.count > ports.published;
	return rc;
}

bool mesh_ports_fit(const struct mesh_service *service, const Fl__Task *task)
{
	const Fl__Endpoint *endpoint = task->endpoint;

	for (size_t k = 0; endpoint && k < endpoint->n_ports; k++)
		for (size_t i = 0; i < service->port_count; i++)
			if (is_in_mesh(endpoint->ports[k]) &&
			    is_same_port(endpoint->ports[k], &service->ports[i]) &&
			    endpoint->ports[k]->target_port != service->ports[i].target)
				return false;
	return true;
}
