/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * How others reach a task: through the mesh, if it is on the ingress network; and by ports of this
 * node alone (--publish mode=host), which the data plane answers too.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <fnmatch.h>
#include <netinet/in.h>
#include <string.h>
#include <unistd.h>

#include "agent/worker/internal.h"
#include "agent/worker/port_range.h"
#include "control/base/cleanup.h"

enum {
	PORT_FIRST = 32768, /* docker's, for ports that nobody named */
	PORT_LAST = 60999,
	JOINS_MS_MAX = 2000,
	NAMES_MS_MAX = 10000, /* a busy node's verifier takes seconds */
	PORTS_MS_MAX = 10000,
};

static int protocol_of(const Fl__PortConfig *port)
{
	return port->protocol == FL__PORT_CONFIG__PROTOCOL__UDP ? IPPROTO_UDP : IPPROTO_TCP;
}

/* One of a task's ports, at the address of its -p ADDRESS:... Without one it has no families. */
static struct dp_port place_of(const struct task *task, size_t i, const Fl__PortConfig *port)
{
	const Fl__OwnContainer *own = task->order->own;
	struct dp_port place = {.protocol = (uint8_t)protocol_of(port),
				.published = (uint16_t)port->published_port,
				.target = (uint16_t)port->target_port};
	const bool named = own && i < own->n_port_addresses6 && own->port_addresses6[i].len == sizeof(struct in6_addr);

	if (named)
		memcpy(&place.at6[0], own->port_addresses6[i].data, sizeof(struct in6_addr));
	if (named && !IN6_IS_ADDR_V4MAPPED(&place.at6[0])) {
		place.families = BALANCING_IPV6;
		place.at6_count = !IN6_IS_ADDR_UNSPECIFIED(&place.at6[0]);
		return place;
	}
	place.at6[0] = in6addr_any;
	place.at[0].s_addr = own && i < own->n_port_addresses ? own->port_addresses[i] : INADDR_ANY;
	place.at_count = place.at[0].s_addr != INADDR_ANY;
	place.families = named || place.at_count ? BALANCING_IPV4 : 0;
	return place;
}

static const char *address_text(const struct dp_port *place, uint8_t family, char text[INET6_ADDRSTRLEN])
{
	return family == BALANCING_IPV6 ? inet_ntop(AF_INET6, &place->at6[0], text, INET6_ADDRSTRLEN)
					: inet_ntop(AF_INET, &place->at[0], text, INET6_ADDRSTRLEN);
}

/* The same port in another family or at another address: -p 127.0.0.1:80:80 and -p 192.0.2.1:80:80. */
static bool is_beside(const struct dp_port *a, const struct dp_port *b)
{
	return (a->families && b->families && a->families != b->families) ||
	       (a->at_count && b->at_count && a->at[0].s_addr != b->at[0].s_addr) ||
	       (a->at6_count && b->at6_count && !IN6_ARE_ADDR_EQUAL(&a->at6[0], &b->at6[0]));
}

/* By a task that has begun and has not ended. */
static bool has_port(const struct task *task, const struct dp_port *wanted)
{
	if (task->status.state != FL__TASK_STATE__STARTING &&
	    task->status.state != FL__TASK_STATE__RUNNING)
		return false;
	for (unsigned int i = 0; i < task->status.port_count; i++) {
		const Fl__PortConfig *port = &task->status.ports[i];
		struct dp_port has;

		if (port->published_port != wanted->published || protocol_of(port) != wanted->protocol)
			continue;
		has = place_of(task, i, port);
		if (!is_beside(&has, wanted))
			return true;
	}
	return false;
}

/* 0, -EADDRINUSE: a program of the node has it, whose connections the data plane would take away;
 * -EADDRNOTAVAIL: it is no address of this node; -EAFNOSUPPORT: the kernel has no IPv6. */
static int try_bind(const struct dp_port *wanted, uint8_t family)
{
	const struct sockaddr_in address = {
	    .sin_family = AF_INET, .sin_addr = wanted->at[0], .sin_port = htons(wanted->published)};
	const struct sockaddr_in6 address6 = {
	    .sin6_family = AF_INET6, .sin6_addr = wanted->at6[0], .sin6_port = htons(wanted->published)};
	const bool six = family == BALANCING_IPV6;
	const int protocol = wanted->protocol, on = 1;
	AUTO_FD int fd =
	    socket(six ? AF_INET6 : AF_INET, (protocol == IPPROTO_UDP ? SOCK_DGRAM : SOCK_STREAM) | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return errno == EAFNOSUPPORT && wanted->families ? -errno : 0;
	if (six)
		setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof(on));
	/* Connections that are over do not count. */
	if (protocol == IPPROTO_TCP)
		setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
	if (six ? !bind(fd, (const struct sockaddr *)&address6, sizeof(address6))
		: !bind(fd, (const struct sockaddr *)&address, sizeof(address)))
		return 0;
	return errno == EADDRINUSE || errno == EADDRNOTAVAIL ? -errno : 0;
}

/* By a service, on all nodes. The leader sees to that for services' own tasks; one that runs was first. */
static bool is_service_port(const struct task *task, const struct dp_port *wanted)
{
	return task->status.state < FL__TASK_STATE__RUNNING && mesh_apply_publishes(task->worker->mesh, wanted);
}

static uint8_t families_of(const struct worker *worker, const struct dp_port *place)
{
	return place->families ? place->families : mesh_apply_families(worker->mesh);
}

/* 0 or as try_bind. */
static int look_at_port(const struct task *task, const struct dp_port *wanted)
{
	int rc = is_service_port(task, wanted) ? -EADDRINUSE : 0;

	for (const struct task *other = task->worker->first; other; other = other->next) {
		if (has_port(other, wanted))
			return -EADDRINUSE;
	}
	for (uint8_t family = BALANCING_IPV4; !rc && family <= BALANCING_IPV6; family++)
		if (families_of(task->worker, wanted) & family)
			rc = try_bind(wanted, family);
	return rc;
}

static int refuse_port(const struct dp_port *wanted, int rc, struct error *error)
{
	const bool six = wanted->families == BALANCING_IPV6;
	char address[INET6_ADDRSTRLEN];

	return error_set(
	    error, rc, "starting container failed: Bind for %s%s%s:%u failed: %s", six ? "[" : "",
	    address_text(wanted, wanted->families, address), six ? "]" : "", wanted->published,
	    rc == -EADDRINUSE     ? "port is already allocated"
	    : rc == -EAFNOSUPPORT ? "this node's kernel has no IPv6; boot it without ipv6.disable=1"
				  : "cannot assign requested address");
}

static struct port_range range_of(const struct task *task, const Fl__PortConfig *port)
{
	struct port_range range = {port->published_port, port->published_port};

	if (!port->published_port)
		return (struct port_range){PORT_FIRST, PORT_LAST};
	if (task->order->own && port->name)
		(void)port_range_parse(port->name, &range);
	return range;
}

static int take_port(struct task *task, const Fl__PortConfig *wanted, struct error *error)
{
	struct task_status *status = &task->status;
	Fl__PortConfig port = *wanted;
	struct dp_port place = place_of(task, status->port_count, wanted);
	const struct port_range range = range_of(task, wanted);
	int rc;

	if (port.protocol == FL__PORT_CONFIG__PROTOCOL__SCTP ||
	    status->port_count == TASK_PORTS_MAX)
		return error_set(
		    error, -EINVAL,
		    "port %u: SCTP, or more than %d ports, are not supported by this node",
		    port.target_port, TASK_PORTS_MAX);
	port.has_published_port = true;
	place.published = (uint16_t)range.first;
	while ((rc = look_at_port(task, &place)) == -EADDRINUSE && place.published < range.last)
		place.published++;
	port.published_port = place.published;
	if (rc == -EADDRINUSE && range.first < range.last)
		return error_set(
		    error, rc,
		    "starting container failed: all ports are allocated in the range %u-%u",
		    range.first, range.last);
	if (rc < 0)
		return refuse_port(&place, rc, error);
	port.name = NULL; /* not ours to keep */
	status->ports[status->port_count++] = port;
	return 0;
}

static int take_ports(struct task *task, struct error *error)
{
	const Fl__Endpoint *endpoint = task->order->endpoint;
	int rc = 0;

	for (size_t i = 0; !rc && endpoint && i < endpoint->n_ports; i++) {
		if (endpoint->ports[i]->publish_mode == FL__PORT_CONFIG__PUBLISH_MODE__HOST)
			rc = take_port(task, endpoint->ports[i], error);
	}
	if (rc < 0)
		task->status.port_count = 0;
	return rc;
}

void worker_each_port(const struct worker *worker, const char *task_id,
		      void (*visit)(void *context, const Fl__PortConfig *port, const char *address),
		      void *context)
{
	const struct task *task = task_find(worker, task_id);

	for (unsigned int i = 0; task && i < task->status.port_count; i++) {
		const struct dp_port place = place_of(task, i, &task->status.ports[i]);
		char text[INET6_ADDRSTRLEN];

		for (uint8_t family = BALANCING_IPV4; family <= (uint8_t)BALANCING_IPV6; family++)
			if (families_of(worker, &place) & family)
				visit(context, &task->status.ports[i], address_text(&place, family, text));
	}
}

/* One port at several addresses of a family is one to the data plane. */
static int add_port(struct dp_port *ports, size_t *count, const struct dp_port *port)
{
	struct dp_port *known = ports;

	while (known < ports + *count &&
	       (known->published != port->published || known->protocol != port->protocol ||
		known->target != port->target || known->families != port->families))
		known++;
	if (known == ports + *count)
		ports[(*count)++] = *port;
	else if (known->at_count + known->at6_count == DP_PORT_ADDRESSES_MAX)
		return -E2BIG;
	else if (port->at6_count)
		known->at6[known->at6_count++] = port->at6[0];
	else
		known->at[known->at_count++] = port->at[0];
	return 0;
}

static int publish_here(struct task *task)
{
	struct dp_port ports[TASK_PORTS_MAX];
	const struct task_status *status = &task->status;
	size_t count = 0;
	int rc = 0;

	for (unsigned int i = 0; !rc && i < status->port_count; i++) {
		const struct dp_port port = place_of(task, i, &status->ports[i]);

		rc = add_port(ports, &count, &port);
	}
	return rc ? rc : mesh_apply_publish_here(task->worker->mesh, task->order->id, ports, count);
}

static void name_task(struct mesh_apply *mesh, const Fl__Task *order)
{
	char slot[24];

	snprintf(slot, sizeof(slot), "%llu", (unsigned long long)order->slot);
	if (order->own && order->name)
		mesh_apply_name_task(mesh, order->id, order->name, NULL);
	else if (order->service_name)
		mesh_apply_name_task(mesh, order->id, order->service_name, order->slot ? slot : order->node_id);
}

/* The runtime sets sysctls when the container starts, which would take the task's IPv6 address away again. */
static bool disables_ipv6(const Fl__Task *order)
{
	const Fl__ContainerSpec *spec = order->spec ? order->spec->container_spec : NULL;

	for (size_t i = 0; spec && i < spec->n_sysctls; i++) {
		const Fl__KeyValue *sysctl = spec->sysctls[i];

		if ((!fnmatch("net?ipv6?conf?all?disable_ipv6", sysctl->key, 0) ||
		     !fnmatch("net?ipv6?conf?eth0?disable_ipv6", sysctl->key, 0)) &&
		    sysctl->value && strcmp(sysctl->value, "0") != 0)
			return true;
	}
	return false;
}

int task_publish(struct task *task, struct error *error)
{
	struct mesh_apply *mesh = task->worker->mesh;
	const char *id = task->order->id;
	char interface[IF_NAMESIZE];
	struct network_plan plan;
	int link = task_plan(task, &plan), rc = 0;

	if (!task->status.port_count)
		rc = take_ports(task, error);
	if (rc < 0)
		return rc;
	if (task->status.port_count)
		outside_follow_ports(&task->worker->outside);
	task->joins_ticket = 0;
	task->announced = !task_has_names(&plan);
	if (task_has_names(&plan)) {
		rc = mesh_apply_join(mesh, &plan);
		name_task(mesh, task->order);
		task->joins_since = uv_now(task->worker->options.loop);
		task->published = true;
		if (rc < 0)
			return error_set(error, rc, "cannot join its networks: %s", strerror(-rc));
	}
	/* On the node's own network its ports are the node's already. */
	if (link < 0 && task->status.port_count && plan.link_count)
		link = 0;
	if (link < 0)
		return 0;
	network_interface(id, (unsigned int)link, interface);
	rc = mesh_apply_set_task(mesh, id, interface, &plan.links[link]);
	name_task(mesh, task->order);
	if (!rc && disables_ipv6(task->order))
		mesh_apply_disable_ipv6(mesh, id);
	if (!rc && task->status.port_count)
		rc = publish_here(task);
	task->published = true;
	if (!rc && task->order->own && task->status.port_count) {
		task->joins_since = uv_now(task->worker->options.loop);
		rc = worker_follow_alone(task->worker);
	}
	return rc < 0 ? error_set(error, rc, "cannot publish it: %s", strerror(-rc)) : 0;
}

static bool awaits_ports(const struct task *task)
{
	return task->order->own && task->status.port_count;
}

/* A service's task is in the mesh since it was assigned; a container of this node's own only when the leader has stored that
 * it starts. */
static bool is_known_to_leader(const struct task *task)
{
	const Fl__MeshUpdate *mesh;

	if (!task->order->own)
		return true;
	mesh = mesh_apply_current(task->worker->mesh);
	for (size_t i = 0; mesh && i < mesh->n_overlay_services; i++) {
		const Fl__OverlayService *service = mesh->overlay_services[i];

		if (service->n_tasks == 1 && !strcmp(service->tasks[0]->id, task->order->id))
			return true;
	}
	return false;
}

/* Nodes drop what is for an address that they have not heard of. Without a leader there is nothing to wait for. */
static bool awaits_other_nodes(struct task *task)
{
	const struct worker_events *events = &task->worker->options.events;

	if (!task->joins_ticket && !task->announced && events->await_mesh) {
		task->announced = is_known_to_leader(task);
		task->joins_ticket = events->await_mesh(events->context);
	}
	return task->joins_ticket != 0;
}

/* Whether the leader's mesh lists the task, or is about to. A container of this node's own also starts without a leader. */
static bool will_be_listed(const struct task *task)
{
	return task->announced || task->joins_ticket;
}

/*
 *   it waits for                                at most       if the data plane has failed
 *   its key, and the other nodes                JOINS_MS_MAX  the same
 *   this node's names and virtual IPs           NAMES_MS_MAX  JOINS_MS_MAX
 *   the ports of a container of the node's own  PORTS_MS_MAX  the same
 */
bool task_awaits_networks(struct task *task)
{
	const struct mesh_apply *mesh = task->worker->mesh;
	const uint64_t waited_ms = uv_now(task->worker->options.loop) - task->joins_since;
	bool awaits_others, lacks_way;

	if (!task->joins_since)
		return false;
	awaits_others = task_awaits_key(task) || awaits_other_nodes(task);
	if (awaits_others && waited_ms < JOINS_MS_MAX)
		return true;
	if (awaits_ports(task) && task->worker->lacks_uplink)
		return false;
	lacks_way = mesh_apply_way(mesh, task->order->id) == MESH_WAY_NONE;
	if (lacks_way && awaits_ports(task))
		return waited_ms < PORTS_MS_MAX;
	if (waited_ms >= (*mesh_apply_problem(mesh) ? JOINS_MS_MAX : NAMES_MS_MAX))
		return false;
	if (lacks_way)
		return true;
	return will_be_listed(task) && !mesh_apply_has_names(mesh, task->order->id);
}

void task_hurry_names(const struct task *task)
{
	struct mesh_apply *mesh = task->worker->mesh;

	if (!task->joins_since || mesh_apply_has_names(mesh, task->order->id))
		return;
	mesh_apply_hurry_names(mesh);
	if (will_be_listed(task))
		worker_say(task->worker,
			   "warning: task %s starts before this node's routing mesh is ready for it; see `docker info`",
			   task->order->id);
}

bool task_lacks_ports(const struct task *task, struct error *error)
{
	const struct mesh_apply *mesh = task->worker->mesh;
	const char *problem = task->worker->lacks_uplink ? "no interface has this node's address yet"
							 : mesh_apply_problem(mesh);

	if (!awaits_ports(task) || !task->joins_since ||
	    mesh_apply_way(mesh, task->order->id) != MESH_WAY_NONE)
		return false;
	error_set(error, -EIO, "cannot publish its ports: %.400s",
		  *problem ? problem
			   : "this node's routing mesh is still being attached; try again");
	return true;
}
