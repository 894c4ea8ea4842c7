// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/library/fit.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/library/check.h"
#include "dataplane/library/convert.h"
#include "dataplane/library/failover.h"
#include "dataplane/library/flaws.h"
#include "dataplane/library/idle_keys.h"
#include "dataplane/library/position.h"
#include "dataplane/library/rules.h"
#include "dataplane/machine/neighbours.h"
#include "dataplane/machine/reserve.h"
#include "dataplane/machine/routes6.h"
#include "dataplane/machine/subnets.h"
#include "dataplane/machine/uplink.h"
#include "lbtables/lb_types6.h"
#include "lbtables/packet/lb_tunnel6.h"

#define FOR_A_SERVER "for an ordinary server, or a program on the node, give only \"address\" (docs/servers.md)"

/* The entry under inspection. */
struct place {
	const struct fit *fit;
	const struct static_service *service;
	const struct static_backend *backend; /* NULL: the service itself */
	struct neighbours *routes;
	bool warned, omits_position;
	struct error *error;
};

/* key: "" or ".name". */
__attribute__((format(printf, 3, 4))) static int refuse(const struct place *at, const char *key, const char *format, ...)
{
	char backend[32] = "", why[sizeof(at->error->message)];
	va_list args;

	va_start(args, format);
	vsnprintf(why, sizeof(why), format, args);
	va_end(args);
	if (at->omits_position)
		return error_set(at->error, -EINVAL, "service %s: server %s is left out: %s", at->service->name,
				 ip_endpoint_text(at->backend->address, at->backend->port).text, why);
	if (at->backend)
		snprintf(backend, sizeof(backend), ".backends[%td]", at->backend - at->service->backends);
	return mesh_refuse(at->fit->mesh, at->service, at->error, "%s%s: %s", backend, key, why);
}

/* Turns the error that was just set into a warning. */
static int tolerate(struct place *at)
{
	if (!at->warned)
		at->fit->warn(at->fit->context, at->error);
	at->warned = true;
	*at->error = (struct error){0};
	return 0;
}

static const struct static_service *running_service(const struct place *at)
{
	return at->fit->running ? mesh_find_service(at->fit->running, at->service->name) : NULL;
}

static bool node_has(const struct static_node *node, struct ip_address address)
{
	return mesh_either_has(node->addresses, node->address_count, &node->addresses6, address);
}

static bool is_vip(const struct mesh *mesh, struct ip_address address)
{
	return mesh_either_has(mesh->vips, mesh->vip_count, &mesh->vips6, address);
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
	if ((b->node != mesh->self || !*b->interface) && ip_address_equals(b->address, ip_address_of4(node->vtep)))
		return refuse(at, ".address", "%s is node %s itself, and no network namespace on it; " FOR_A_SERVER,
			      ip_address_text(b->address).text, node->name);
	if (b->node != mesh->self || at->fit->host->unknown)
		return 0;
	if (!strcmp(b->interface, mesh->uplink))
		return refuse(at, ".interface", "%s is the uplink, and no veth of a network namespace; " FOR_A_SERVER,
			      b->interface);
	if (!uplink_read(b->interface, &link) && !link.virtual_link && strcmp(link.driver, "netkit") != 0)
		return refuse(at, ".interface", "%s is no veth of a network namespace; " FOR_A_SERVER, b->interface);
	return 0;
}

/* Whether services without "addresses" are published there. */
static bool is_answered(const struct fit *fit, struct ip_address address)
{
	const struct mesh *mesh = fit->mesh;

	for (const struct static_node *n = mesh->nodes; n < mesh->nodes + mesh->node_count; n++)
		if (node_has(n, address))
			return true;
	for (const struct static_service *s = mesh->services; s < mesh->services + mesh->service_count; s++)
		if (static_names_address(s, address))
			return true;
	return is_vip(mesh, address) || (!mesh->node_count && static_is_own(fit->host, address));
}

/* The service that has one of the ports from *port to last, which *port becomes. */
static const struct static_service *service_at(const struct mesh *mesh, struct ip_address address, uint8_t protocol, uint16_t *port,
					       uint32_t last)
{
	for (const struct static_service *s = mesh->services; s < mesh->services + mesh->service_count; s++) {
		if (!(balancing_families(&s->balancing, mesh->families) & mesh_family_of(address)) ||
		    ((s->balancing.address_count || s->balancing.address6_count) && !static_names_address(s, address)))
			continue;
		for (const struct dp_port *p = s->ports; p < s->ports + s->port_count; p++) {
			if (p->protocol == protocol && p->published <= last && dp_port_last(p) >= *port) {
				*port = p->published > *port ? p->published : *port;
				return s;
			}
		}
	}
	return NULL;
}

static int check_loop(const struct place *at)
{
	const struct ip_address address = static_server_address(at->fit->host, at->backend);

	if (!is_answered(at->fit, address))
		return 0;
	for (const struct dp_port *p = at->service->ports; p < at->service->ports + at->service->port_count; p++) {
		uint16_t port = mesh_server_port(at->backend, p);
		const struct static_service *owner =
		    service_at(at->fit->mesh, address, p->protocol, &port, p->last && !at->backend->port ? p->last : port);

		if (owner)
			return refuse(at, "",
				      "%s is where service %s is published, which makes a loop; let the server listen "
				      "on another port, or limit the service to other \"addresses\"",
				      ip_endpoint_text(address, port).text, owner->name);
	}
	return 0;
}

/* Only a loopback address can hide a duplicate from the parser. */
static int check_twin(const struct place *at)
{
	const struct static_service *s = at->service;
	const struct ip_address address = static_server_address(at->fit->host, at->backend);

	for (const struct static_backend *b = s->backends; b < at->backend; b++)
		if (ip_address_equals(static_server_address(at->fit->host, b), address) &&
		    mesh_servers_share_ports(s, b, at->backend))
			return refuse(at, "", "is the same server as backends[%u], because %s stands for %s; remove one",
				      b->position, ip_address_is6(address) ? "::1" : "127.0.0.0/8", ip_address_text(address).text);
	return 0;
}

struct route {
	bool exists, encapsulates;
	struct ip_address gateway, source;
};

static struct route route_to(const struct place *at)
{
	const struct static_service *s = at->service;
	const struct ip_address address = at->backend->address;
	struct neighbours_route route;
	int err = neighbours_route(at->routes, address, (struct ip_address){0}, &route);

	for (uint32_t i = 0; err && i < s->source_count; i++) /* a rule may have one for that source */
		if (ip_address_is6(s->sources[i]) == ip_address_is6(address))
			err = neighbours_route(at->routes, address, s->sources[i], &route);
	return err ? (struct route){0} : (struct route){true, route.encapsulates, route.gateway, route.source};
}

static bool has_sources6(const struct static_service *service)
{
	for (uint32_t i = 0; i < service->source_count; i++)
		if (ip_address_is6(service->sources[i]))
			return true;
	return false;
}

static bool is_running(const struct place *at)
{
	const struct static_service *service = running_service(at);
	const struct static_backend *b = service ? mesh_find_backend(service, at->backend->address, at->backend->port) : NULL;

	return b && b->forward == at->backend->forward;
}

/* For a fault that the network may yet cure (fit.h). */
static int tolerate_for_now(struct place *at)
{
	return at->fit->await_network || is_running(at) ? tolerate(at) : -EINVAL;
}

/* A node without a global address may still have an IPv6 route, whose source is then link-local or missing. */
static bool lacks_source6(const struct place *at, const struct route *route)
{
	const uint8_t forward = at->backend->forward;

	if (!ip_address_is6(at->backend->address) || forward == LB_FORWARD_NAT || forward == LB_FORWARD_DR ||
	    (forward == LB_FORWARD_FULLNAT && has_sources6(at->service)))
		return false;
	return route->exists ? !balancing_is_unicast6(&route->source.in6) : !at->fit->host->addresses6.count;
}

static int check_route(struct place *at)
{
	const struct static_backend *b = at->backend;
	const struct ip_address_text server = ip_address_text(b->address);
	const struct route route = route_to(at);

	if (route.encapsulates) {
		refuse(at, "",
		       "the route to %s has an \"encap\", which the data plane cannot add; route it through a tunnel interface",
		       server.text);
		return tolerate_for_now(at);
	}
	if (b->forward == LB_FORWARD_DR && (!route.exists || ip_address_is_set(route.gateway))) {
		refuse(at, "", "%s is %s%s, and dr reaches only servers on one of the node's links; use ipip, gue or fullnat",
		       server.text, route.exists ? "behind the router " : "unreachable",
		       route.exists ? ip_address_text(route.gateway).text : "");
		return tolerate_for_now(at);
	}
	if (lacks_source6(at, &route)) {
		refuse(at, "", "the node has no IPv6 address from which to reach %s; give it a global or unique local one",
		       server.text);
		return tolerate_for_now(at);
	}
	if (route.exists)
		return 0;
	refuse(at, "", "the node has no route to %s; its connections fail until you add one", server.text);
	return tolerate(at);
}

static int check_local(struct place *at)
{
	const struct static_backend *b = at->backend;
	const char *refusal =
	    mesh_server_refusal(b, LB_FORWARD_LOCAL, balancing_families(&at->service->balancing, at->fit->mesh->families));

	if (refusal)
		return refuse(at, "", "%s", refusal);
	if (ip_address_is6(b->address) && IN6_IS_ADDR_UNSPECIFIED(&at->fit->host->primary6))
		return refuse(at, "", "::1 stands for the uplink's IPv6 address, and it has none; give %s one",
			      at->fit->mesh->uplink);
	return check_twin(at);
}

static int check_server(struct place *at)
{
	const struct static_backend *b = at->backend;
	const int err = check_loop(at);

	if (err || at->fit->host->unknown)
		return err;
	if (static_server_forward(at->fit->host, b) == LB_FORWARD_LOCAL)
		return check_local(at);
	return b->state == DP_DOWN ? check_twin(at) : check_route(at);
}

/* keepalived's addresses are on one node at a time, so "vips" vouches for them. */
static int check_sources(struct place *at)
{
	const struct static_service *running = running_service(at);
	const struct mesh *mesh = at->fit->mesh;

	for (const struct ip_address *a = at->service->sources; a < at->service->sources + at->service->source_count; a++) {
		if (static_is_own(at->fit->host, *a) || is_vip(mesh, *a) || failover_floats(mesh, *a))
			continue;
		refuse(at, ".sources",
		       "%s is not an address of this node; "
		       "add it to the interface towards the servers, to \"floating\", or to \"vips\" if "
		       "keepalived brings it",
		       ip_address_text(*a).text);
		if (!at->fit->await_network && !(running && mesh_sources_have(running->sources, running->source_count, *a)))
			return -EINVAL;
		tolerate(at);
	}
	return 0;
}

#define OR_IPV4 ", or set \"families\": [\"ipv4\"]"

/* A node that lists no IPv6 address gets IPv6 clients through the tunnel alone. */
static int check_uplink6(const struct place *at)
{
	const struct mesh *mesh = at->fit->mesh;
	const bool is_entry = !mesh->node_count || mesh->nodes[mesh->self].addresses6.count;
	const uint32_t least = LB_MTU6_MIN + lb_outer_length(mesh->node_count ? mesh->nodes[mesh->self].vtep.s_addr : 0);
	struct uplink link;

	if (uplink_follow(mesh->uplink, &link))
		return 0;
	if (!at->service->has_servers && link.mtu < least)
		return refuse(at, "", "is published in IPv6, for which the MTU of %s, %u, is too small; raise it to %u" OR_IPV4,
			      link.name, link.mtu, least);
	if (is_entry && !routes6_is_enabled(link.name))
		return refuse(at, "", "is published in IPv6, which is disabled on %s; set net.ipv6.conf.%s.disable_ipv6=0" OR_IPV4,
			      link.name, link.name);
	if (!mesh->node_count && !at->fit->host->addresses6.count && !mesh_names_frontend6(mesh))
		return refuse(at, "", "is published in IPv6, but the node has no IPv6 address; give %s one" OR_IPV4, link.name);
	return 0;
}

static int check_ipv6(struct place *at)
{
	const struct static_service *running = running_service(at);

	if (!(balancing_families(&at->service->balancing, at->fit->mesh->families) & BALANCING_IPV6) || !check_uplink6(at))
		return 0;
	if (at->fit->await_network ||
	    (running && balancing_families(&running->balancing, at->fit->running->families) & BALANCING_IPV6))
		return tolerate(at);
	return -EINVAL;
}

static bool is_at_a_vtep(const struct mesh *mesh, const struct static_service *s)
{
	for (const struct static_node *n = mesh->nodes; n < mesh->nodes + mesh->node_count; n++)
		if (own_ports_are_exposed(&s->balancing, ip_address_of4(n->vtep)) ||
		    own_ports_are_exposed(&s->balancing, ip_address_of6(n->vtep6)))
			return true;
	return false;
}

static bool covers_own_port(const struct mesh *mesh, struct own_ports own, const struct static_service *s, struct error *why)
{
	const struct own_port *covered = NULL;

	for (uint32_t i = 0; i < s->port_count && !covered; i++)
		covered = own_ports_find(&own, s->ports[i].protocol, s->ports[i].published, dp_port_last(&s->ports[i]));
	if (!covered || !is_at_a_vtep(mesh, s))
		return false;
	own_port_refuse(covered, why);
	return true;
}

/* A node that boots with such a file serves its other ports (kept_ports.h). */
static int check_own_ports(struct place *at, struct own_ports own)
{
	const struct mesh *before = at->fit->running;
	const struct static_service *running;
	struct error why;

	if (!covers_own_port(at->fit->mesh, own, at->service, &why))
		return 0;
	refuse(at, ".ports", "%s", why.message);
	running = running_service(at);
	if (at->fit->await_network || (running && covers_own_port(before, static_own_ports(before), running, &why)))
		return tolerate(at);
	return -EINVAL;
}

static int check_service(struct place *at, struct own_ports own)
{
	const struct static_service *s = at->service;
	int err = at->fit->host->unknown ? 0 : check_ipv6(at);

	if (!err)
		err = check_own_ports(at, own);
	if (!err && s->source_count && !at->fit->host->unknown)
		err = check_sources(at);
	for (uint32_t i = 0; i < s->backend_count && !err; i++) {
		at->backend = &s->backends[i];
		if (mesh_is_name(at->backend))
			continue;
		err = s->has_servers ? check_server(at) : check_namespace(at);
	}
	return err;
}

static bool suits_ipv6_alone(const struct fit *fit)
{
	const struct mesh *mesh = fit->mesh;

	for (const struct static_service *s = mesh->services; s < mesh->services + mesh->service_count; s++) {
		if (!(balancing_families(&s->balancing, mesh->families) & BALANCING_IPV6))
			return false;
		for (uint32_t i = 0; s->has_servers && i < s->backend_count; i++)
			if (!ip_address_is6(s->backends[i].address) && !mesh_is_name(&s->backends[i]))
				return false;
	}
	return fit->host->addresses6.count;
}

/* The kernel gives no socket a published port (dataplane/machine/reserve.h). */
static int check_local_ports(const struct mesh *mesh, struct error *error)
{
	enum { LEFT_MIN = 1024 };
	uint64_t taken[RESERVE_WORDS] = {0};
	uint16_t first, last;
	int left;

	reserve_local_range(&first, &last);
	left = last - first + 1;
	for (const struct static_service *s = mesh->services; s < mesh->services + mesh->service_count; s++) {
		for (const struct dp_port *p = s->ports; p < s->ports + s->port_count; p++) {
			for (uint32_t n = p->published > first ? p->published : first; n <= p->last && n <= last; n++) {
				if (!(taken[n / 64] >> n % 64 & 1) && --left < LEFT_MIN)
					return mesh_refuse(mesh, s, error,
							   ".ports[%td]: leaves the node's own connections "
							   "under %d of the ports %u to %u; "
							   "shorten the range, or move net.ipv4.ip_local_port_range",
							   p - s->ports, LEFT_MIN, first, last);
				taken[n / 64] |= 1ULL << n % 64;
			}
		}
	}
	return 0;
}

static int check_floating(const struct fit *fit, struct error *error)
{
	struct place at = {.fit = fit, .error = error};
	struct ifaddrs *all;
	int err = 0;

	if (!fit->mesh->floating_count || getifaddrs(&all))
		return 0;
	for (uint32_t i = 0; i < fit->mesh->floating_count && !err; i++) {
		const struct ip_address a = fit->mesh->floating[i];

		if ((ip_address_is6(a) ? subnets_find6(all, &a.in6) : subnets_find(all, ip_address_to4(a).s_addr)).ifindex ||
		    static_is_own(fit->host, a))
			continue;
		err = error_set(error, -EINVAL,
				"floating[%u]: %s is in no subnet of a working interface; "
				"choose a free address on the link towards the servers",
				i, ip_address_text(a).text);
		if (fit->await_network ||
		    (fit->running && mesh_sources_have(fit->running->floating, fit->running->floating_count, a)))
			err = tolerate(&at);
	}
	freeifaddrs(all);
	return err;
}

/* One sentence for the file, unless the running mesh has had it. */
static void warn_of_failover(const struct fit *fit, uint32_t first, uint32_t end, struct error *error)
{
	for (uint32_t i = first; i < end; i++) {
		struct place at = {.fit = fit, .service = &fit->mesh->services[i], .error = error};
		const char *gap = failover_gap(fit->mesh, at.service);

		if (!gap)
			continue;
		if (!running_service(&at) || failover_gap(fit->running, running_service(&at)) != gap) {
			refuse(&at, "", "its connections would not survive the loss of a node, because %s", gap);
			tolerate(&at);
		}
		return;
	}
}

/* Of each that the running service has not had. */
static void warn_of_idle_keys(struct place *at)
{
	for (const struct idle_key *idle = idle_keys; idle->key; idle++) {
		if (!idle->is_idle_in(at->service))
			continue;
		if (running_service(at) && idle->is_idle_in(running_service(at)))
			continue;
		refuse(at, "", "\"%s\" has no effect, because %s", idle->key, idle->why);
		at->warned = false;
		tolerate(at);
	}
}

static void warn_of_flaw(void *place, const struct flaw *flaw)
{
	struct place *at = place;
	const struct ip_address_text address = ip_address_text(flaw->address);

	if (flaw->service)
		mesh_refuse(at->fit->mesh, flaw->service, at->error, ".%s: %s %s", flaw->key, address.text, flaw->why);
	else
		error_set(at->error, -EINVAL, "%s: %s %s", flaw->key, address.text, flaw->why);
	at->warned = false;
	tolerate(at);
}

static int check_services(const struct fit *fit, uint32_t first, uint32_t end, struct error *error)
{
	const bool on_machine = !fit->host->unknown, has_servers = on_machine && mesh_has_servers(fit->mesh);
	/* A cluster's node finds its uplink by the very address that it lacks. */
	const char *uplink = *fit->mesh->uplink ? fit->mesh->uplink : "its uplink";
	const struct own_ports own = static_own_ports(fit->mesh); /* reads all services */
	struct neighbours *routes;
	int err = 0;

	if (on_machine && !fit->host->address_count && (has_servers || !fit->mesh->node_count) && !suits_ipv6_alone(fit))
		return error_set(error, -EADDRNOTAVAIL, "the node has no IPv4 address; give %s one%s", uplink,
				 fit->host->addresses6.count ? ", or set \"families\": [\"ipv6\"] and list only IPv6 servers" : "");
	if (on_machine && (check_local_ports(fit->mesh, error) || check_floating(fit, error)))
		return -EINVAL;
	routes = has_servers ? neighbours_open() : NULL;
	if (has_servers && !routes)
		return error_set(error, -EIO, "cannot look up routes: %s", strerror(errno));
	for (uint32_t i = first; i < end && !err; i++)
		err = check_service(
		    &(struct place){.fit = fit, .service = &fit->mesh->services[i], .routes = routes, .error = error}, own);
	neighbours_close(routes);
	if (!err && on_machine && !fit->keeps_addresses)
		flaws_find(fit->mesh, fit->host, first, end, warn_of_flaw, &(struct place){.fit = fit, .error = error});
	if (!err && has_servers)
		warn_of_failover(fit, first, end, error);
	for (uint32_t i = first; i < end && !err; i++)
		warn_of_idle_keys(&(struct place){.fit = fit, .service = &fit->mesh->services[i], .error = error});
	return err;
}

int fit_check(const struct fit *fit, struct error *error)
{
	return check_services(fit, 0, fit->mesh->service_count, error);
}

int fit_check_service(const struct fit *fit, const struct static_service *service, struct error *error)
{
	const uint32_t index = (uint32_t)(service - fit->mesh->services);

	return check_services(fit, index, index + 1, error);
}

void fit_remove_servers(const struct fit *fit, struct static_service *service, uint32_t first)
{
	struct error error;
	struct place at = {
	    .fit = fit, .service = service, .routes = neighbours_open(), .warned = true, .omits_position = true, .error = &error};
	uint32_t kept = first;

	if (!at.routes)
		return;
	for (uint32_t i = first; i < service->backend_count; i++) {
		service->backends[kept] = service->backends[i];
		at.backend = &service->backends[kept];
		if (!check_server(&at)) {
			kept++;
			continue;
		}
		fit->warn(fit->context, &error);
	}
	service->backend_count = kept;
	neighbours_close(at.routes);
}
