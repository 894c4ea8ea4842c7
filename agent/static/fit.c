// SPDX-License-Identifier: BSD-2-Clause
#include "agent/static/fit.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "agent/checks/checks.h"
#include "agent/static/convert.h"
#include "control/base/json_file.h"
#include "dataplane/machine/neighbours.h"
#include "dataplane/machine/uplink.h"

#define FOR_A_SERVER "for an ordinary server, or a program on the node, give only \"address\" (docs/servers.md)"

/* The entry under inspection. */
struct place {
	const struct fit *fit;
	const struct static_service *service;
	const struct static_backend *backend; /* NULL: the service itself */
	struct neighbours *routes;
	bool warned;
	struct error *error;
};

struct address_text {
	char text[INET_ADDRSTRLEN];
};

static struct address_text shown(struct in_addr address)
{
	struct address_text out;

	inet_ntop(AF_INET, &address, out.text, sizeof(out.text));
	return out;
}

/* key: "" or ".name". */
__attribute__((format(printf, 3, 4))) static int refuse(const struct place *at, const char *key, const char *format, ...)
{
	char backend[32] = "", why[sizeof(at->error->message)];
	va_list args;

	va_start(args, format);
	vsnprintf(why, sizeof(why), format, args);
	va_end(args);
	if (at->backend)
		snprintf(backend, sizeof(backend), ".backends[%td]", at->backend - at->service->backends);
	return error_set(at->error, -EINVAL, "%s: services[%td]%s%s: %s", json_file_name(at->fit->file).text,
			 at->service - at->fit->mesh->services, backend, key, why);
}

/* Turns the error that was just set into a warning. */
static int tolerate(struct place *at)
{
	if (!at->warned)
		at->fit->warn(at->error->message);
	at->warned = true;
	*at->error = (struct error){0};
	return 0;
}

static const struct static_service *running_service(const struct place *at)
{
	return at->fit->running ? mesh_find_service(at->fit->running, at->service->name) : NULL;
}

static const struct static_node *node_at(const struct mesh *mesh, struct in_addr address)
{
	for (const struct static_node *n = mesh->nodes; n < mesh->nodes + mesh->node_count; n++)
		if (n->vtep.s_addr == address.s_addr || mesh_addresses_have(n->addresses, n->address_count, address))
			return n;
	return NULL;
}

/* An interface that does not exist yet is no fault: its backend counts as down. */
static int check_namespace(const struct place *at)
{
	const struct mesh *mesh = at->fit->mesh;
	const struct static_backend *b = at->backend;
	const struct static_node *node = &mesh->nodes[b->node];
	struct uplink link;

	if (!strcmp(b->interface, "lo"))
		return refuse(at, ".interface", "is the loopback, and no veth of a network namespace; " FOR_A_SERVER);
	if ((b->node != mesh->self || !*b->interface) && b->address.s_addr == node->vtep.s_addr)
		return refuse(at, ".address", "%s is node %s itself, and no network namespace on it; " FOR_A_SERVER,
			      shown(b->address).text, node->name);
	if (b->node != mesh->self)
		return 0;
	if (!strcmp(b->interface, mesh->uplink))
		return refuse(at, ".interface", "%s is the uplink, and no veth of a network namespace; " FOR_A_SERVER,
			      b->interface);
	if (!uplink_read(b->interface, &link) && !link.virtual_link && strcmp(link.driver, "netkit") != 0)
		return refuse(at, ".interface", "%s is no veth of a network namespace; " FOR_A_SERVER, b->interface);
	return 0;
}

/* Whether services without "addresses" are published there. */
static bool is_answered(const struct fit *fit, struct in_addr address)
{
	const struct mesh *mesh = fit->mesh;

	for (const struct static_node *n = mesh->nodes; n < mesh->nodes + mesh->node_count; n++)
		if (mesh_addresses_have(n->addresses, n->address_count, address))
			return true;
	for (const struct static_service *s = mesh->services; s < mesh->services + mesh->service_count; s++)
		if (balancing_has_address(&s->balancing, address.s_addr))
			return true;
	return mesh_addresses_have(mesh->vips, mesh->vip_count, address) || (!mesh->node_count && host_has(fit->host, address));
}

static const struct static_service *service_at(const struct mesh *mesh, struct in_addr address, uint8_t protocol,
					       uint16_t port)
{
	for (const struct static_service *s = mesh->services; s < mesh->services + mesh->service_count; s++) {
		if (s->balancing.address_count && !balancing_has_address(&s->balancing, address.s_addr))
			continue;
		for (uint32_t i = 0; i < s->port_count; i++)
			if (s->ports[i].published == port && s->ports[i].protocol == protocol)
				return s;
	}
	return NULL;
}

static int check_loop(const struct place *at)
{
	const struct in_addr address = static_server_address(at->fit->host, at->backend);

	if (!is_answered(at->fit, address))
		return 0;
	for (const struct mesh_port *p = at->service->ports; p < at->service->ports + at->service->port_count; p++) {
		const uint16_t port = mesh_server_port(at->backend, p);
		const struct static_service *owner = service_at(at->fit->mesh, address, p->protocol, port);

		if (owner)
			return refuse(at, "",
				      "%s:%u is where service %s is published, which makes a loop; let the server listen "
				      "on another port, or limit the service to other \"addresses\"",
				      shown(address).text, port, owner->name);
	}
	return 0;
}

/* Only a loopback address can hide a duplicate from the parser. */
static int check_twin(const struct place *at)
{
	const struct static_service *s = at->service;
	const struct in_addr address = static_server_address(at->fit->host, at->backend);

	for (const struct static_backend *b = s->backends; b < at->backend; b++)
		if (static_server_address(at->fit->host, b).s_addr == address.s_addr &&
		    mesh_servers_share_ports(s, b, at->backend))
			return refuse(at, "",
				      "is the same server as backends[%td], because 127.0.0.0/8 stands for %s; remove one",
				      b - s->backends, shown(address).text);
	return 0;
}

static bool runs_as_dr(const struct place *at)
{
	const struct static_service *service = running_service(at);
	const struct static_backend *b = service ? mesh_find_backend(service, at->backend->address, at->backend->port) : NULL;

	return b && b->forward == LB_FORWARD_DR;
}

static int check_route(struct place *at)
{
	const struct static_backend *b = at->backend;
	struct neighbours_route route;
	const int err = neighbours_route(at->routes, b->address, &route);

	if (b->forward == LB_FORWARD_DR && (err || route.gateway.s_addr)) {
		refuse(at, "", "%s is %s%s, and dr reaches only servers on one of the node's links; use ipip, gue or fullnat",
		       shown(b->address).text, err ? "unreachable" : "behind the router ", err ? "" : shown(route.gateway).text);
		return at->fit->await_network || runs_as_dr(at) ? tolerate(at) : -EINVAL;
	}
	if (!err)
		return 0;
	refuse(at, "", "the node has no route to %s; its connections fail until you add one", shown(b->address).text);
	return tolerate(at);
}

static int check_spec(const struct place *at, const struct check_spec *spec)
{
	struct error why = {0};

	return spec && checks_validate(spec, &why) ? refuse(at, ".check", "%s", why.message) : 0;
}

static int check_server(struct place *at)
{
	const struct static_backend *b = at->backend;
	const struct static_node *node = node_at(at->fit->mesh, b->address);
	int err = check_spec(at, b->check);

	if (!err && node && at->fit->mesh->node_count > 1 && b->forward >= LB_FORWARD_DR)
		err = refuse(at, "",
			     "%s is node %s, which would balance the packets of %s again; use fullnat and a port that "
			     "is not published", shown(b->address).text, node->name, director_forward_name(b->forward));
	if (!err)
		err = check_loop(at);
	if (err || b->state == MESH_DOWN)
		return err ? err : check_twin(at);
	return static_server_forward(at->fit->host, b) == LB_FORWARD_LOCAL ? check_twin(at) : check_route(at);
}

/* keepalived's addresses are on one node at a time, so "vips" vouches for them. */
static int check_sources(struct place *at)
{
	const struct static_service *running = running_service(at);
	const struct mesh *mesh = at->fit->mesh;

	for (const struct in_addr *a = at->service->sources; a < at->service->sources + at->service->source_count; a++) {
		if (host_has(at->fit->host, *a) || mesh_addresses_have(mesh->vips, mesh->vip_count, *a))
			continue;
		refuse(at, ".sources",
		       "%s is not an address of this node; add it to the interface towards the servers, or to \"vips\" if "
		       "keepalived brings it", shown(*a).text);
		if (!at->fit->await_network && !(running && mesh_addresses_have(running->sources, running->source_count, *a)))
			return -EINVAL;
		tolerate(at);
	}
	return 0;
}

static int check_service(struct place *at)
{
	const struct static_service *s = at->service;
	int err = check_spec(at, s->check);

	if (!err && s->source_count)
		err = check_sources(at);
	for (uint32_t i = 0; i < s->backend_count && !err; i++) {
		at->backend = &s->backends[i];
		err = s->has_servers ? check_server(at) : check_namespace(at);
	}
	return err;
}

int fit_check(const struct fit *fit, struct error *error)
{
	const bool has_servers = mesh_has_servers(fit->mesh);
	struct neighbours *routes;
	int err = 0;

	if (!fit->host->primary.s_addr && (has_servers || !fit->mesh->node_count))
		return error_set(error, -EADDRNOTAVAIL, "the node has no IPv4 address; give %s one", fit->mesh->uplink);
	routes = has_servers ? neighbours_open() : NULL;
	if (has_servers && !routes)
		return error_set(error, -EIO, "cannot look up routes: %s", strerror(errno));
	for (uint32_t i = 0; i < fit->mesh->service_count && !err; i++)
		err = check_service(
		    &(struct place){.fit = fit, .service = &fit->mesh->services[i], .routes = routes, .error = error});
	neighbours_close(routes);
	return err;
}
