/* SPDX-License-Identifier: BSD-2-Clause */
#include "dataplane/library/check.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/library/failover.h"
#include "dataplane/library/position.h"
#include "dataplane/library/rules.h"
#include "lbtables/announce/announce.h"
#include "lbtables/lb_types6.h"
#include "lbtables/packet/lb_tunnel6.h"

/* An entry of the mesh uses a name, an address or a port. */
struct claim {
	uint64_t key;     /* what is claimed */
	struct in6_addr address6; /* with it */
	const char *name; /* or this; then key is 0 */
	uint32_t outer;   /* where: services[outer].backends[inner], in the file's order */
	uint32_t inner;
};

enum {
	/* Places of an address: nodes[outer].vtep, nodes[outer].addresses[inner - 1], vips[inner].
	 */
	INNER_VTEP = 0,
	OUTER_VIPS = UINT32_MAX,
};

struct claims {
	struct claim *list;
	size_t count;
};

static void claims_release(struct claims *claims)
{
	free(claims->list);
}

static int claims_open(struct claims *claims, size_t count_max, struct error *error)
{
	claims->list = calloc(count_max ? count_max : 1, sizeof(*claims->list));
	if (!claims->list)
		return error_set(error, -ENOMEM, "not enough memory to check it");
	return 0;
}

static struct claim *claims_add(struct claims *claims, uint64_t key, uint32_t outer, size_t inner)
{
	claims->list[claims->count] = (struct claim){
	    .key = key,
	    .outer = outer,
	    .inner = (uint32_t)inner,
	};
	return &claims->list[claims->count++];
}

static int by_position(const struct claim *a, const struct claim *b)
{
	if (a->outer != b->outer)
		return a->outer < b->outer ? -1 : 1;
	return (a->inner > b->inner) - (a->inner < b->inner);
}

static int same_thing(const struct claim *a, const struct claim *b)
{
	if (a->key != b->key)
		return a->key < b->key ? -1 : 1;
	return a->name && b->name ? strcmp(a->name, b->name) : memcmp(&a->address6, &b->address6, sizeof(a->address6));
}

static int by_thing(const void *a, const void *b)
{
	const int order = same_thing(a, b);

	return order ? order : by_position(a, b);
}

/*
 * The first claim in the file that contradicts an earlier one, which is put into *earlier; NULL if
 * there is none. Claims of one thing that agree pairwise as neighbours agree all (NULL: none do).
 */
static const struct claim *claims_conflict(struct claims *claims, const struct mesh *mesh,
					   bool (*agree)(const struct mesh *mesh,
							 const struct claim *a,
							 const struct claim *b),
					   const struct claim **earlier)
{
	const struct claim *first = NULL;

	qsort(claims->list, claims->count, sizeof(*claims->list), by_thing);
	for (size_t i = 1; i < claims->count; i++) {
		const struct claim *a = &claims->list[i - 1], *b = &claims->list[i];
		if (same_thing(a, b) || (agree && agree(mesh, a, b)))
			continue;
		if (!first || by_position(b, first) < 0) {
			first = b;
			*earlier = a;
		}
	}
	return first;
}

static int check_names(const struct mesh *mesh, struct error *error)
{
	__attribute__((cleanup(claims_release))) struct claims nodes = {0}, services = {0};
	const struct claim *later, *earlier;
	int rc = claims_open(&nodes, mesh->node_count, error);

	if (rc == 0)
		rc = claims_open(&services, mesh->service_count, error);
	if (rc < 0)
		return rc;
	for (uint32_t i = 0; i < mesh->node_count; i++) {
		claims_add(&nodes, 0, i, 0);
		nodes.list[i].name = mesh->nodes[i].name;
	}
	for (uint32_t i = 0; i < mesh->service_count; i++) {
		claims_add(&services, 0, i, 0);
		services.list[i].name = mesh->services[i].name;
	}
	later = claims_conflict(&nodes, mesh, NULL, &earlier);
	if (later)
		return error_set(error, -EINVAL,
				 "nodes[%u].name: \"%s\" is already the name of nodes[%u]; "
				 "rename one",
				 later->outer, later->name, earlier->outer);
	later = claims_conflict(&services, mesh, NULL, &earlier);
	if (later)
		return error_set(
		    error, -EINVAL,
		    "services[%u].name: \"%s\" is already the name of services[%u]; "
		    "rename one",
		    later->outer, later->name, earlier->outer);
	return 0;
}

struct where {
	char text[64];
};

/* An array with IPv6 addresses was split in two, so its indexes are lost. */
static struct where address_where(const struct mesh *mesh, const struct claim *claim)
{
	struct where where;

	if (claim->outer == (uint32_t)OUTER_VIPS && mesh->vips6.count)
		snprintf(where.text, sizeof(where.text), "vips");
	else if (claim->outer == (uint32_t)OUTER_VIPS)
		snprintf(where.text, sizeof(where.text), "vips[%u]", claim->inner);
	else if (claim->inner == INNER_VTEP)
		snprintf(where.text, sizeof(where.text), "nodes[%u].vtep", claim->outer);
	else if (mesh->nodes[claim->outer].addresses6.count)
		snprintf(where.text, sizeof(where.text), "nodes[%u].addresses", claim->outer);
	else
		snprintf(where.text, sizeof(where.text), "nodes[%u].addresses[%u]", claim->outer,
			 claim->inner - 1);
	return where;
}

static void claim_addresses6(struct claims *claims, const struct mesh_addresses6 *addresses, uint32_t outer)
{
	for (uint32_t i = 0; i < addresses->count; i++)
		claims_add(claims, 0, outer, (size_t)i + 1)->address6 = addresses->at[i];
}

/* A node's own VTEP may stand among its addresses, once. */
static void claim_addresses(struct claims *claims, const struct static_node *node, uint32_t index)
{
	bool vtep_seen = false;

	claims_add(claims, node->vtep.s_addr, index, INNER_VTEP);
	for (uint32_t i = 0; i < node->address_count; i++) {
		const bool vtep = node->addresses[i].s_addr == node->vtep.s_addr;
		if (!vtep || vtep_seen)
			claims_add(claims, node->addresses[i].s_addr, index, (size_t)i + 1);
		vtep_seen |= vtep;
	}
	claim_addresses6(claims, &node->addresses6, index);
}

static int check_addresses(const struct mesh *mesh, struct error *error)
{
	__attribute__((cleanup(claims_release))) struct claims claims = {0};
	const struct claim *later, *earlier;
	size_t count = (size_t)mesh->node_count + mesh->vip_count + mesh->vips6.count;
	struct ip_address address;
	int rc;

	for (uint32_t i = 0; i < mesh->node_count; i++)
		count += (size_t)mesh->nodes[i].address_count + mesh->nodes[i].addresses6.count;
	rc = claims_open(&claims, count, error);
	if (rc < 0)
		return rc;
	for (uint32_t i = 0; i < mesh->node_count; i++)
		claim_addresses(&claims, &mesh->nodes[i], i);
	for (uint32_t i = 0; i < mesh->vip_count; i++)
		claims_add(&claims, mesh->vips[i].s_addr, OUTER_VIPS, i);
	claim_addresses6(&claims, &mesh->vips6, OUTER_VIPS);
	later = claims_conflict(&claims, mesh, NULL, &earlier);
	if (!later)
		return 0;
	address = later->key ? ip_address_of4((struct in_addr){(in_addr_t)later->key}) : ip_address_of6(later->address6);
	return error_set(error, -EINVAL, "%s: %s is already used by %s; use another address",
			 address_where(mesh, later).text, ip_address_text(address).text, address_where(mesh, earlier).text);
}

static bool is_published_in(const struct mesh *mesh, const struct static_service *service, uint8_t family)
{
	return balancing_families(&service->balancing, mesh->families) & family;
}

/* Without addresses of its own a service claims address 0, which stands for all others of the family. */
static uint32_t frontend_addresses(const struct mesh *mesh, const struct static_service *service, uint8_t family)
{
	const uint32_t named = family == BALANCING_IPV6 ? service->balancing.address6_count : service->balancing.address_count;

	return named ? named : is_published_in(mesh, service, family);
}

/* | IPv4 address | is IPv6 | protocol | port | */
static void claim_port(struct claims *claims, const struct mesh *mesh, uint32_t index, uint32_t port, uint32_t number)
{
	const struct static_service *service = &mesh->services[index];
	const uint64_t key = (uint64_t)service->ports[port].protocol << 16 | number;

	for (uint32_t a = 0; a < frontend_addresses(mesh, service, BALANCING_IPV4); a++)
		claims_add(claims, (uint64_t)service->balancing.addresses_be[a] << 32 | key, index, port);
	for (uint32_t a = 0; a < frontend_addresses(mesh, service, BALANCING_IPV6); a++)
		claims_add(claims, 1U << 24 | key, index, port)->address6 = service->balancing.addresses6[a];
}

static int check_ports(const struct mesh *mesh, struct error *error)
{
	__attribute__((cleanup(claims_release))) struct claims claims = {0};
	const struct claim *later, *earlier;
	size_t count = 0;
	int rc;

	for (uint32_t i = 0; i < mesh->service_count; i++)
		count += dp_ports_count(mesh->services[i].ports, mesh->services[i].port_count) *
			 (frontend_addresses(mesh, &mesh->services[i], BALANCING_IPV4) +
			  frontend_addresses(mesh, &mesh->services[i], BALANCING_IPV6));
	if (count > MESH_FRONTENDS_MAX)
		return error_set(error, -EINVAL, "services: they publish %zu ports, counting each address; the limit is %d", count,
				 MESH_FRONTENDS_MAX);
	rc = claims_open(&claims, count, error);
	if (rc < 0)
		return rc;
	for (uint32_t i = 0; i < mesh->service_count; i++)
		for (uint32_t j = 0; j < mesh->services[i].port_count; j++)
			for (uint32_t n = mesh->services[i].ports[j].published; n <= dp_port_last(&mesh->services[i].ports[j]); n++)
				claim_port(&claims, mesh, i, j, n);
	later = claims_conflict(&claims, mesh, NULL, &earlier);
	if (!later)
		return 0;
	return mesh_refuse(mesh, &mesh->services[later->outer], error,
			   ".ports[%u]: published port %u/%s is already used by service "
			   "\"%s\" (%s); publish another",
			   later->inner, (unsigned int)(later->key & 0xffff),
			   (uint8_t)(later->key >> 16) == IPPROTO_UDP ? "udp" : "tcp", mesh->services[earlier->outer].name,
			   mesh_position(mesh, &mesh->services[earlier->outer]).text);
}

static bool is_answered(const struct mesh *mesh, struct ip_address address)
{
	for (const struct static_node *node = mesh->nodes; node < mesh->nodes + mesh->node_count; node++)
		if (mesh_either_has(node->addresses, node->address_count, &node->addresses6, address))
			return true;
	return mesh_either_has(mesh->vips, mesh->vip_count, &mesh->vips6, address);
}

/* Announced addresses need no other entry. */
static int check_service_addresses(const struct mesh *mesh, struct error *error)
{
	struct announce_tally announced = {.count = mesh->floating_count};
	struct error problem;

	memcpy(announced.addresses, mesh->floating, sizeof(mesh->floating));

	for (uint32_t i = 0; i < mesh->service_count; i++) {
		const struct balancing *options = &mesh->services[i].balancing;

		announce_tally_add(&announced, options);
		if (announce_tally_check(&announced, mesh->node_count ?: 1, &problem))
			return mesh_refuse(mesh, &mesh->services[i], error, ".addresses: %s", problem.message);
		for (uint32_t a = 0; mesh->node_count && !options->announce && a < options->address_count + options->address6_count;
		     a++) {
			const struct ip_address address = a < options->address_count
							      ? ip_address_of4((struct in_addr){options->addresses_be[a]})
							      : ip_address_of6(options->addresses6[a - options->address_count]);

			if (!is_answered(mesh, address))
				return mesh_refuse(mesh, &mesh->services[i], error,
						   ".addresses: no node answers at %s; add it to "
						   "vips or to a node's addresses",
						   ip_address_text(address).text);
		}
	}
	return 0;
}

/* The tunnel must carry IPv6's smallest MTU between any two nodes. */
static int check_ipv6(const struct mesh *mesh, struct error *error)
{
	const struct static_node *narrow = NULL;
	bool has_address = mesh_names_frontend6(mesh);

	for (const struct static_node *node = mesh->nodes; node < mesh->nodes + mesh->node_count; node++) {
		has_address |= node->addresses6.count != 0;
		if (!narrow && node->mtu && node->mtu < LB_MTU6_MIN + lb_outer_length(node->vtep.s_addr))
			narrow = node;
	}
	for (uint32_t i = 0; i < mesh->service_count; i++) {
		if (!is_published_in(mesh, &mesh->services[i], BALANCING_IPV6))
			continue;
		if (!has_address)
			return mesh_refuse(mesh, &mesh->services[i], error,
					   ": is published in IPv6, but no node has an IPv6 address; add one to "
					   "a node's addresses or to vips, or set \"families\": [\"ipv4\"]");
		if (narrow && !mesh->services[i].has_servers)
			return error_set(error, -EINVAL,
					 "nodes[%td].mtu: %u is too small for IPv6, in which %s is published; raise "
					 "it to %u, or set \"families\": [\"ipv4\"]",
					 narrow - mesh->nodes, narrow->mtu, mesh_position(mesh, &mesh->services[i]).text,
					 LB_MTU6_MIN + lb_outer_length(narrow->vtep.s_addr));
	}
	return 0;
}

static const struct static_backend *claim_backend(const struct mesh *mesh, const struct claim *claim)
{
	return &mesh->services[claim->outer].backends[claim->inner];
}

static uint64_t key_address(const struct static_backend *backend)
{
	return ip_address_to4(backend->address).s_addr;
}

static uint64_t key_mac(const struct static_backend *backend)
{
	uint64_t key = 0;

	memcpy(&key, backend->mac, ETH_ALEN);
	return key;
}

static bool has_interface(const struct static_backend *backend)
{
	return backend->interface[0];
}

static bool has_gateway(const struct static_backend *backend)
{
	return backend->gateway.s_addr;
}

static bool has_address6(const struct static_backend *backend)
{
	return !IN6_IS_ADDR_UNSPECIFIED(&backend->address6);
}

static bool same_address6(const struct mesh *mesh, const struct claim *a, const struct claim *b)
{
	return IN6_ARE_ADDR_EQUAL(&claim_backend(mesh, a)->address6, &claim_backend(mesh, b)->address6);
}

static bool other_service(const struct mesh *mesh, const struct claim *a, const struct claim *b)
{
	(void)mesh;
	return a->outer != b->outer;
}

/* A task has one set of counters, and drains for all its services at once. */
static bool neither_ejects(const struct mesh *mesh, const struct claim *a, const struct claim *b)
{
	return !mesh->services[a->outer].balancing.eject_after && !mesh->services[b->outer].balancing.eject_after;
}

static bool same_node(const struct mesh *mesh, const struct claim *a, const struct claim *b)
{
	return claim_backend(mesh, a)->node == claim_backend(mesh, b)->node;
}

static bool same_mac(const struct mesh *mesh, const struct claim *a, const struct claim *b)
{
	return !memcmp(claim_backend(mesh, a)->mac, claim_backend(mesh, b)->mac, ETH_ALEN);
}

static bool same_address(const struct mesh *mesh, const struct claim *a, const struct claim *b)
{
	return key_address(claim_backend(mesh, a)) == key_address(claim_backend(mesh, b));
}

static bool same_interface(const struct mesh *mesh, const struct claim *a, const struct claim *b)
{
	return !strcmp(claim_backend(mesh, a)->interface, claim_backend(mesh, b)->interface);
}

static bool same_gateway(const struct mesh *mesh, const struct claim *a, const struct claim *b)
{
	return claim_backend(mesh, a)->gateway.s_addr == claim_backend(mesh, b)->gateway.s_addr;
}

/* One task may serve several services; each time it must be described alike. */
static const struct backend_rule {
	const char *field;
	bool (*applies)(const struct static_backend *backend); /* NULL: to each */
	uint64_t (*key)(const struct static_backend *backend); /* NULL: it claims its address6 */
	bool (*agree)(const struct mesh *mesh, const struct claim *a, const struct claim *b);
	const char *fault, *cure;
} backend_rules[] = {
    {"address", NULL, key_address, other_service, "is already a backend of this service",
     "remove one"},
    {"address", NULL, key_address, neither_ejects, "is in two services, and one has \"eject\"",
     "give one service all its ports, or remove \"eject\""},
    {"node", NULL, key_address, same_node, "runs on another node", "a task runs on one node"},
    {"mac", NULL, key_address, same_mac, "has another MAC", "give one MAC"},
    {"mac", NULL, key_mac, same_address, "has the same MAC as another task",
     "give each task its own"},
    {"interface", has_interface, key_address, same_interface, "has another interface",
     "give one interface"},
    {"gateway", has_gateway, key_address, same_gateway, "has another gateway", "give one gateway"},
    {"address6", NULL, key_address, same_address6, "has another address6, or none", "give the same in each service"},
    {"address6", has_address6, NULL, same_address, "has the same address6 as another task", "give each task its own"},
};

static int check_backends(const struct mesh *mesh, const struct backend_rule *rule,
			  struct claims *claims, struct error *error)
{
	const struct claim *later, *earlier;

	claims->count = 0;
	for (uint32_t i = 0; i < mesh->service_count; i++) {
		const struct static_service *service = &mesh->services[i];
		for (uint32_t j = 0; !service->has_servers && j < service->backend_count; j++) {
			const struct static_backend *backend = &service->backends[j];

			if (rule->applies && !rule->applies(backend))
				continue;
			if (rule->key)
				claims_add(claims, rule->key(backend), i, j);
			else
				claims_add(claims, 0, i, j)->address6 = backend->address6;
		}
	}
	later = claims_conflict(claims, mesh, rule->agree, &earlier);
	if (!later)
		return 0;
	return mesh_refuse(mesh, &mesh->services[later->outer], error, ".backends[%u].%s: %s %s (%s.backends[%u]); %s",
			   later->inner, rule->field, ip_address_text(claim_backend(mesh, later)->address).text, rule->fault,
			   mesh_position(mesh, &mesh->services[earlier->outer]).text, earlier->inner, rule->cure);
}

bool mesh_names_frontend6(const struct mesh *mesh)
{
	for (uint32_t i = 0; i < mesh->service_count; i++)
		if (mesh->services[i].balancing.address6_count)
			return true;
	return mesh->vips6.count;
}

int mesh_check(const struct mesh *mesh, struct error *error)
{
	__attribute__((cleanup(claims_release))) struct claims claims = {0};
	size_t backends = 0;
	int rc = mesh_check_entries(mesh, error);

	if (rc == 0)
		rc = check_names(mesh, error);
	if (rc == 0)
		rc = check_addresses(mesh, error);
	if (rc == 0)
		rc = check_ports(mesh, error);
	if (rc == 0)
		rc = check_service_addresses(mesh, error) ?: failover_check(mesh, error);
	if (rc == 0 && mesh->node_count)
		rc = check_ipv6(mesh, error);
	for (uint32_t i = 0; i < mesh->service_count; i++)
		backends += mesh->services[i].backend_count;
	if (rc == 0)
		rc = claims_open(&claims, backends, error);
	for (size_t i = 0; i < sizeof(backend_rules) / sizeof(backend_rules[0]) && rc == 0; i++)
		rc = check_backends(mesh, &backend_rules[i], &claims, error);
	return rc;
}
