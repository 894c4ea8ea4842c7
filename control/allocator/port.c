/* SPDX-License-Identifier: BSD-2-Clause */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/allocator/state.h"
#include "control/store/balancing.h"
#include "lbtables/rules/ring.h"

static bool is_ingress(const Fl__PortConfig *port)
{
	return port->publish_mode == FL__PORT_CONFIG__PUBLISH_MODE__INGRESS;
}

static struct range_set *set_of(struct allocator *allocator, Fl__PortConfig__Protocol protocol)
{
	return &allocator
		    ->ports[(unsigned)protocol < 3 ? protocol : FL__PORT_CONFIG__PROTOCOL__TCP];
}

static bool is_same_port(const Fl__PortConfig *a, const Fl__PortConfig *b)
{
	return a->published_port && a->published_port == b->published_port &&
	       a->protocol == b->protocol;
}

/* --- Conflicts --- */

/* The ports that a service asks for, in the order of compare_ports. Ranges make thousands of them. */
struct asked_ports {
	const Fl__PortConfig **sorted;
	size_t count;
};

static int compare_ports(const void *left, const void *right)
{
	const Fl__PortConfig *a = *(const Fl__PortConfig *const *)left;
	const Fl__PortConfig *b = *(const Fl__PortConfig *const *)right;

	if (a->protocol != b->protocol)
		return a->protocol < b->protocol ? -1 : 1;
	return (a->published_port > b->published_port) - (a->published_port < b->published_port);
}

/* The asked port with the same number and protocol, or NULL. */
static const Fl__PortConfig *find_asked(const struct asked_ports *asked, const Fl__PortConfig *port)
{
	const Fl__PortConfig **found = bsearch(&port, asked->sorted, asked->count, sizeof(*asked->sorted), compare_ports);

	return found && port->published_port ? *found : NULL;
}

/* A service's port that stands in the way of an asked one; NULL: none. Two of host mode do not: which nodes
 * they meet on is the scheduler's business. apart: the two services have different addresses. */
static const Fl__PortConfig *in_the_way(const struct asked_ports *asked, Fl__PortConfig *const *others, size_t count, bool apart)
{
	for (size_t i = 0; i < count; i++) {
		const Fl__PortConfig *port = find_asked(asked, others[i]);
		const int ingress = port ? is_ingress(port) + is_ingress(others[i]) : 0;

		if (ingress == 1 || (ingress == 2 && !apart))
			return others[i];
	}
	return NULL;
}

/* wanted: the addresses that the ports are to have; NULL: the numbers must be free at all of them. */
static const Fl__PortConfig *in_the_way_of_service(const struct asked_ports *asked, const struct balancing *wanted,
						   const Fl__Service *service)
{
	const Fl__EndpointSpec *spec = service->spec ? service->spec->endpoint_spec : NULL;
	const Fl__Endpoint *endpoint = service->endpoint;
	const Fl__PortConfig *found = NULL;
	struct balancing its;

	if (spec && in_the_way(asked, spec->ports, spec->n_ports, false)) {
		its = service_balancing(service->spec);
		found = in_the_way(asked, spec->ports, spec->n_ports, wanted && !balancing_addresses_collide(wanted, &its));
	}
	if (!found && endpoint && in_the_way(asked, endpoint->ports, endpoint->n_ports, false)) {
		its = service_balancing_in_force(service);
		found = in_the_way(asked, endpoint->ports, endpoint->n_ports, wanted && !balancing_addresses_collide(wanted, &its));
	}
	return found;
}

static int complain(const Fl__PortConfig *port, const Fl__Service *service, int code,
		    struct error *error)
{
	return error_set(
	    error, code, "port '%u' is already in use by service '%s' (%s) as %s",
	    port->published_port, service->spec && service->spec->name ? service->spec->name : "",
	    service->id, is_ingress(port) ? "an ingress port" : "a host-published port");
}

static int check_asked(const struct store_view *view, const char *service_id, const struct asked_ports *asked,
		       const struct balancing *wanted, struct error *error)
{
	struct store_iterator services;
	const Fl__Service *service;

	store_iterate(view, STORE_SERVICE, &services);
	while ((service = store_next(&services))) {
		const Fl__PortConfig *other;

		if (service_id && !strcmp(service_id, service->id))
			continue;
		other = in_the_way_of_service(asked, wanted, service);
		if (other)
			return complain(other, service, -EEXIST, error);
	}
	return 0;
}

int allocator_check_ports(const struct store_view *view, const char *service_id, const Fl__ServiceSpec *service_spec,
			  struct error *error)
{
	const Fl__EndpointSpec *spec = service_spec->endpoint_spec;
	const struct balancing wanted = service_balancing(service_spec);
	struct asked_ports asked;
	int rc;

	if (!spec || !spec->n_ports)
		return 0;
	asked = (struct asked_ports){calloc(spec->n_ports, sizeof(*asked.sorted)), spec->n_ports};
	if (!asked.sorted)
		return error_set(error, -ENOMEM, "out of memory");
	for (size_t i = 0; i < asked.count; i++)
		asked.sorted[i] = spec->ports[i];
	qsort(asked.sorted, asked.count, sizeof(*asked.sorted), compare_ports);
	rc = check_asked(view, service_id, &asked, &wanted, error);
	free(asked.sorted);
	return rc;
}

static const Fl__Service *blocking_service(const struct allocator *allocator, const char *id,
					   const Fl__PortConfig *port, const struct balancing *wanted,
					   const Fl__PortConfig **other)
{
	const struct asked_ports asked = {&port, 1};
	const struct allocation *service;
	size_t slot = 0;

	while ((service = id_map_next(&allocator->objects[ALLOCATION_SERVICES], &slot))) {
		*other = strcmp(service->id, id) != 0 ? in_the_way_of_service(&asked, wanted, service_of(service)) : NULL;
		if (*other)
			return service_of(service);
	}
	return NULL;
}

/* --- Giving them out --- */

/*
 * A port is claimed once for each of the service's addresses, or else once for each family that it may be published in
 * (balancing_addresses_collide). A claim has the port in bits 0 to 31. Above them:
 *
 *	IPv4   the address, or 0
 *	IPv6   bit 127, and a 64-bit hash of the address, or 0
 */
#define CLAIM_IPV6 ((range_value)1 << 127)

static uint32_t claim_count(const struct balancing *at)
{
	const uint32_t named = at->address_count + at->address6_count;

	return named ? named : at->families == BALANCING_IPV4 || at->families == BALANCING_IPV6 ? 1 : 2;
}

static range_value claim_of(const struct balancing *at, uint32_t i, uint32_t number)
{
	if (i < at->address_count)
		return (range_value)at->addresses_be[i] << 32 | number;
	if (at->address6_count)
		return CLAIM_IPV6 | (range_value)ring_name(&at->addresses6[i - at->address_count], sizeof(struct in6_addr)) << 32 |
		       number;
	return i || at->families == BALANCING_IPV6 ? CLAIM_IPV6 | number : number;
}

static bool is_unclaimed(const struct range_set *set, const struct balancing *at, uint32_t number)
{
	range_value found;

	for (uint32_t i = 0; i < claim_count(at); i++) {
		const range_value claim = claim_of(at, i, number);

		if (range_set_find(set, claim, claim, claim, 1, &found))
			return false;
	}
	return true;
}

/* What the same port had before, unless that was the user's choice, or has been kept for another.
 */
static uint32_t earlier_number(const Fl__Service *service, const Fl__PortConfig *ports, size_t at)
{
	const Fl__PortConfig *port = &ports[at];

	for (size_t i = 0; service->endpoint && i < service->endpoint->n_ports; i++) {
		const Fl__PortConfig *old = service->endpoint->ports[i];
		bool used = false;

		if (!is_ingress(old) || old->protocol != port->protocol ||
		    old->target_port != port->target_port ||
		    old->published_port < ALLOCATOR_PORT_FIRST ||
		    old->published_port > ALLOCATOR_PORT_LAST)
			continue;
		for (size_t j = 0; j < at; j++)
			used = used || is_same_port(old, &ports[j]);
		if (!used)
			return old->published_port;
	}
	return 0;
}

/* Host mode takes nothing from the set, but a node cannot answer one port in both modes. */
static int choose_number(struct allocator *allocator, const char *id, const struct balancing *at,
			 Fl__PortConfig *port)
{
	const struct range_set *set = set_of(allocator, port->protocol);
	range_value from = ALLOCATOR_PORT_FIRST, found;
	const Fl__PortConfig *other;

	while (!range_set_find(set, from, ALLOCATOR_PORT_LAST, from, 1, &found)) {
		port->published_port = (uint32_t)found;
		if (is_unclaimed(set, at, port->published_port) &&
		    !blocking_service(allocator, id, port, NULL, &other))
			return 0;
		from = found + 1;
	}
	port->published_port = 0;
	return -ENOSPC;
}

static int take_number(struct allocator *allocator, const struct allocation *service,
		       const struct balancing *at, const Fl__PortConfig *port, struct claims *claims,
		       struct error *error)
{
	struct range_set *set = set_of(allocator, port->protocol);
	const Fl__PortConfig *other;
	const Fl__Service *blocking;
	int rc = 0;

	/* One that has only asked for it waits in its turn; one that has it is in the set. */
	for (uint32_t i = 0; !rc && i < claim_count(at); i++) {
		const range_value claim = claim_of(at, i, port->published_port);

		if (!claims_have(&service->claims, set, claim))
			rc = claims_take(claims, set, claim, claim, NULL);
	}
	if (rc != -EEXIST)
		return rc;
	blocking = blocking_service(allocator, service->id, port, at, &other);
	if (blocking)
		return complain(other, blocking, -EINVAL, error);
	return error_set(error, -EINVAL, "port '%u' is already in use as an ingress port",
			   port->published_port);
}

static int allocate_one(struct allocator *allocator, const struct allocation *service, const struct balancing *wanted,
			Fl__PortConfig *ports, size_t at, struct claims *claims, struct error *error)
{
	Fl__PortConfig *port = &ports[at];

	if (!is_ingress(port))
		return 0;
	if (!port->published_port) {
		port->published_port = earlier_number(service_of(service), ports, at);
		port->has_published_port = true;
	}
	if (!port->published_port && choose_number(allocator, service->id, wanted, port))
		return error_set(error, -EINVAL,
				   "no port is left in %d-%d to publish port %u on",
				   ALLOCATOR_PORT_FIRST, ALLOCATOR_PORT_LAST, port->target_port);
	return take_number(allocator, service, wanted, port, claims, error);
}

int ports_allocate(struct allocator *allocator, struct allocation *service, const Fl__EndpointSpec *spec, Fl__PortConfig *ports,
		   struct claims *claims, struct error *error)
{
	const struct balancing wanted = service_balancing(service_of(service)->spec);
	int rc = 0;

	claims_sort(&service->claims);
	for (size_t i = 0; i < spec->n_ports; i++)
		ports[i] = *spec->ports[i];
	/* Those with a number first: what is chosen must not be one of them. */
	for (int chosen = 0; chosen < 2; chosen++) {
		for (size_t i = 0; !rc && i < spec->n_ports; i++) {
			if (chosen == !spec->ports[i]->published_port)
				rc = allocate_one(allocator, service, &wanted, ports, i, claims, error);
		}
	}
	return rc;
}

int ports_take(struct allocator *allocator, struct allocation *service)
{
	const struct balancing at = service_balancing_in_force(service_of(service));
	const Fl__Endpoint *endpoint = service_of(service)->endpoint;

	for (size_t i = 0; endpoint && i < endpoint->n_ports; i++) {
		const Fl__PortConfig *port = endpoint->ports[i];

		for (uint32_t a = 0; is_ingress(port) && port->published_port && a < claim_count(&at); a++) {
			const range_value claim = claim_of(&at, a, port->published_port);
			const int rc = claims_take(&service->claims, set_of(allocator, port->protocol), claim,
						   claim, NULL);

			if (rc == -ENOMEM)
				return rc;
			allocator->conflicts += rc == -EEXIST;
		}
	}
	return 0;
}
