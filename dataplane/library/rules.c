// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/library/rules.h"

#include <errno.h>
#include <sys/param.h>

#include "dataplane/library/position.h"
#include "dataplane/library/values.h"
#include "lbtables/director/director.h"
#include "lbtables/lb_limits.h"
#include "lbtables/packet/vtep6.h"
#include "lbtables/rules/server_options.h"

/* Below, a message begins with the position within the entry, and the caller puts the entry's own in front. */
#define REFUSE(...) error_set(error, -EINVAL, __VA_ARGS__)

/* Against the nodes before it. */
static int check_vtep(const struct static_node *first, const struct static_node *node, struct error *error)
{
	const bool ipv6 = lb_is_vtep_alias(node->vtep.s_addr);

	if (ipv6 && IN6_IS_ADDR_UNSPECIFIED(&node->vtep6))
		return REFUSE(".vtep: 246.0.0.0/8 is reserved for the aliases of IPv6 nodes; use another address");
	if (ipv6 != lb_is_vtep_alias(first->vtep.s_addr))
		return REFUSE(".vtep: is %s, unlike that of node %s; give all nodes a \"vtep\" of one family",
			      ipv6 ? "IPv6" : "IPv4", first->name);
	for (const struct static_node *other = first; ipv6 && other < node; other++)
		if (other->vtep.s_addr == node->vtep.s_addr)
			return REFUSE(".vtep: %s node %s; use another address",
				      IN6_ARE_ADDR_EQUAL(&other->vtep6, &node->vtep6) ? "is already used by"
										      : "has the same 32-bit alias as that of",
				      other->name);
	return 0;
}

bool mesh_publishes(const struct static_service *s, uint8_t protocol)
{
	for (uint32_t i = 0; i < s->port_count; i++)
		if (s->ports[i].protocol == protocol)
			return true;
	return false;
}

static int check_options(const struct static_service *s, struct error *error)
{
	const bool has_tcp = mesh_publishes(s, IPPROTO_TCP);
	struct error why;

	if (balancing_check(&s->balancing, &why) || (!has_tcp && balancing_check_without_tcp(&s->balancing, &why)))
		return REFUSE(": %s", why.message);
	return 0;
}

/* Trial division: 405 steps at most below LB_RING_SIZE_MAX. */
static bool is_odd_prime(int64_t number)
{
	if (number < 3 || number % 2 == 0)
		return false;
	for (int64_t divisor = 3; divisor * divisor <= number; divisor += 2) {
		if (number % divisor == 0)
			return false;
	}
	return true;
}

static int check_ring_size(uint32_t size, struct error *error)
{
	uint32_t prime = size;

	if (size <= 1 || is_odd_prime(size))
		return 0;
	while (prime < LB_RING_SIZE_MAX && !is_odd_prime(prime))
		prime++;
	return REFUSE(".ring_size: %u is not 1 or an odd prime; use %u, or leave it out", size,
		      is_odd_prime(prime) ? prime : LB_RING_SIZE_DEFAULT);
}

static int check_namespaces(const struct mesh *mesh, const struct static_service *s, struct error *error)
{
	for (uint32_t i = 0; i < s->backend_count; i++) {
		const struct static_backend *b = &s->backends[i];

		if (!*b->interface && b->node == mesh->self && b->state != DP_DOWN)
			return REFUSE(
			    ".backends[%u].interface: missing; the task runs on this node (\"%.40s\"): name the host side of "
			    "its veth, or set state \"down\"; for an ordinary server remove \"node\"",
			    i, mesh->nodes[b->node].name);
		if (b->gateway.s_addr == ip_address_to4(b->address).s_addr)
			return REFUSE(".backends[%u].gateway: is the task's own address; give its next hop", i);
		if (s->balancing.eject_after && !IN6_IS_ADDR_UNSPECIFIED(&b->address6) &&
		    balancing_families(&s->balancing, mesh->families) == BALANCING_IPV6)
			return REFUSE(
			    ".eject: the node probes by IPv4, and backends[%u] gets IPv6 alone; add ipv4 to families, or remove it",
			    i);
	}
	return 0;
}

static bool is_same_host(const struct static_backend *a, const struct static_backend *b)
{
	return ip_address_equals(a->address, b->address) &&
	       (ip_address_is_set(a->address) || !a->name || !b->name || !strcmp(a->name, b->name));
}

struct static_backend *mesh_earlier_twin(const struct static_service *s, uint32_t index)
{
	const struct static_backend *b = &s->backends[index];

	for (uint32_t i = 0; i < index; i++)
		if (is_same_host(&s->backends[i], b) && mesh_servers_share_ports(s, &s->backends[i], b))
			return &s->backends[i];
	return NULL;
}

static int check_server(const struct static_service *s, uint32_t index, struct error *error)
{
	const struct static_backend *b = &s->backends[index];
	const struct static_backend *twin = mesh_earlier_twin(s, index);
	/* dr and the tunnels deliver the client's packet as it is. */
	const bool keeps_port = b->forward >= LB_FORWARD_DR && !ip_address_is_loopback(b->address);

	if (keeps_port && s->balancing.eject_after)
		return REFUSE(".eject: replies from backends[%u] bypass the node with %s; use a health check, or fullnat or nat",
			      index, director_forward_name(b->forward));
	if ((s->server_options.flags & LB_POOL_PROXY) && keeps_port)
		return REFUSE(".proxy_protocol: backends[%u] cannot get the header with %s, and sees the client's address anyway; "
			      "use fullnat or nat, or remove this key",
			      index, director_forward_name(b->forward));
	for (const struct dp_port *p = s->ports; keeps_port && p < s->ports + s->port_count; p++)
		if (mesh_server_port(b, p) != p->published || (p->last && b->port))
			return REFUSE(
			    ".backends[%u]: %s cannot change the port from %u to %u; remove %s and let the server listen on "
			    "%u, or use fullnat or nat",
			    index, director_forward_name(b->forward), dp_port_last(p), mesh_server_port(b, p),
			    b->port ? "\"port\"" : "the port's \"target\"", dp_port_last(p));
	if (twin)
		return REFUSE(".backends[%u]: has the address and port of backends[%td]; remove one, or raise its weight", index,
			      twin - s->backends);
	return 0;
}

const char *mesh_server_refusal(const struct static_backend *server, uint8_t forward, uint8_t published)
{
	return director_refusal(&(struct director_server){.addr_be = ip_address_to4(server->address).s_addr, .forward = forward},
				published);
}

static int check_families(const struct static_service *s, uint8_t published, struct error *error)
{
	for (uint32_t i = 0; i < s->backend_count; i++) {
		const struct static_backend *b = &s->backends[i];
		const char *refusal =
		    mesh_server_refusal(b, ip_address_is_loopback(b->address) ? LB_FORWARD_LOCAL : b->forward, published);

		if (refusal && !b->name)
			return REFUSE(".backends[%u]: %s", i, refusal);
	}
	return 0;
}

/* Refuses a key that belongs to a way of forwarding which the service does not use. */
static int check_used(const struct static_service *s, const char *key, uint8_t forward, struct error *error)
{
	bool used = s->forward == forward;

	for (uint32_t i = 0; i < s->backend_count; i++)
		used |= s->backends[i].forward == forward;
	return used ? 0
		    : REFUSE(".%s: applies only to \"forward\": \"%s\", which no server has; remove it", key,
			     director_forward_name(forward));
}

/* Also true without any fullnat server, so that the servers may come later. */
static bool has_use_for(const struct static_service *service, struct ip_address source)
{
	uint8_t families = 0;

	for (const struct static_backend *b = service->backends; b < service->backends + service->backend_count; b++)
		if (b->forward == LB_FORWARD_FULLNAT && !ip_address_is_loopback(b->address))
			families |= b->name ? BALANCING_IPV4 | BALANCING_IPV6 : mesh_family_of(b->address);
	return !families || families & mesh_family_of(source);
}

static int check_sources(const struct static_service *s, struct error *error)
{
	for (uint32_t i = 0; i < s->source_count; i++) {
		if (mesh_sources_have(s->sources, i, s->sources[i]))
			return REFUSE(".sources[%u]: is listed twice; remove one", i);
		if (!has_use_for(s, s->sources[i]))
			return REFUSE(".sources[%u]: no fullnat server has an IPv%d address; give sources of the servers' family",
				      i, ip_address_is6(s->sources[i]) ? 6 : 4);
	}
	return s->source_count ? check_used(s, "sources", LB_FORWARD_FULLNAT, error) : 0;
}

static int check_effect(const struct static_service *s, const struct server_option *option, struct error *error)
{
	const char *protocol = option->protocol == IPPROTO_TCP ? "TCP" : "UDP";

	if (option->protocol && !mesh_publishes(s, option->protocol))
		return REFUSE(".%s: applies only to %s, and the service publishes no %s port; remove it", option->key, protocol,
			      protocol);
	if (option->needs_forward)
		return check_used(s, option->key, option->forward, error);
	return 0;
}

/* Without any server the service's own way of forwarding decides, because they may come later. */
static bool sees_replies(const struct static_service *s)
{
	for (const struct static_backend *b = s->backends; b < s->backends + s->backend_count; b++)
		if (b->forward < LB_FORWARD_DR || ip_address_is_loopback(b->address))
			return true;
	return !s->backend_count && s->forward < LB_FORWARD_DR;
}

static int check_no_reply(const struct static_service *s, struct error *error)
{
	if (s->server_options.flags & (LB_POOL_ONE_REPLY | LB_POOL_MANY_REPLIES))
		return REFUSE(".udp_no_reply: drops the replies that \"udp_one_reply\" expects; remove one");
	if (!sees_replies(s))
		return REFUSE(".udp_no_reply: with dr, ipip and gue, flows hold no port and replies bypass the node; remove it");
	return 0;
}

static int check_server_options(const struct static_service *s, struct error *error)
{
	const uint32_t flags = s->server_options.flags;
	const bool needs_flows =
	    s->balancing.affinity_s || s->balancing.scheduler == BALANCING_SH || s->balancing.scheduler > BALANCING_WRR;

	if ((flags & SERVER_OPTION_NO_REPLY) && check_no_reply(s, error))
		return -EINVAL;
	if (s->server_options.tries && !sees_replies(s))
		return REFUSE(
		    ".retries: with dr, ipip and gue the node sees no answer to a SYN; remove it, and use a health check");
	SERVER_OPTIONS_FOR_EACH (option)
		if (server_option_is_set(option, &s->server_options) && check_effect(s, option, error))
			return -EINVAL;
	if ((flags & LB_POOL_ONE_REPLY) && (flags & LB_POOL_MANY_REPLIES))
		return REFUSE(".flags: has both FAIRLEAD_UDP_ONE_REPLY and FAIRLEAD_UDP_MANY_REPLIES; remove one");
	if ((flags & LB_POOL_PER_DATAGRAM) && needs_flows)
		return REFUSE(
		    ".udp_per_datagram: keeps no flow to count or to bind; use the scheduler mh, rr or wrr, and no \"affinity\"");
	return 0;
}

static int check_servers(const struct mesh *mesh, const struct static_service *s, struct error *error)
{
	int err = 0;

	for (uint32_t i = 0; i < s->backend_count && !err; i++)
		err = check_server(s, i, error);
	if (!err)
		err = check_families(s, balancing_families(&s->balancing, mesh->families), error);
	if (!err)
		err = check_sources(s, error);
	if (!err)
		err = check_server_options(s, error);
	if (err || !s->backend_count) /* without servers these options do no harm, and older files have them */
		return err;
	if (s->balancing.dsr)
		return REFUSE(".return: " MESH_SERVERS_NO_RETURN);
	return s->balancing.syn_cookies ? REFUSE(".syn_cookies: " MESH_SERVERS_NO_COOKIES) : 0;
}

const char *mesh_resolved_fault(const struct mesh *mesh, const struct static_service *s, uint32_t index)
{
	const struct static_backend *b = &s->backends[index];
	const bool is_local = ip_address_is_loopback(b->address);

	if (!is_local &&
	    (ip_address_is6(b->address) ? mesh_address6_fault(&b->address.in6) : mesh_address_fault(ip_address_to4(b->address))))
		return "no server can have that address";
	if (index >= LB_POOL_SERVERS_MAX)
		return "the service has as many servers as it can";
	if (s->source_count && b->forward == LB_FORWARD_FULLNAT && mesh_family_of(*s->sources) != mesh_family_of(b->address))
		return "the service's first source is of the other family";
	if (mesh_sources_have(mesh->floating, mesh->floating_count, b->address))
		return "it is a floating address";
	return check_server(s, index, NULL) ? "its port or address does not suit the way of forwarding"
					    : mesh_server_refusal(b, is_local ? LB_FORWARD_LOCAL : b->forward,
								  balancing_families(&s->balancing, mesh->families));
}

uint16_t mesh_resolved_weight(const struct static_backend *server, uint16_t weight_of_name)
{
	const uint32_t weight = (uint32_t)weight_of_name * MAX(server->record_weight, 1U);

	return (uint16_t)MIN(weight, LB_WEIGHT_MAX);
}

const char *mesh_servers_tally(struct mesh_servers_tally *tally, const struct static_service *s)
{
	_Static_assert(LB_POOLS_MAX - 1 == 2047 && LB_SERVERS_MAX - 1 == 16383, "as the messages say");
	tally->services += s->has_servers && s->backend_count;
	tally->servers += s->has_servers ? s->backend_count : 0;
	return tally->services >= LB_POOLS_MAX    ? "a node takes 2047 services with servers; give one service several ports"
	       : tally->servers >= LB_SERVERS_MAX ? "a node takes 16383 servers in all; let services with the same servers be one"
						  : NULL;
}

int mesh_check_entries(const struct mesh *mesh, struct error *error)
{
	struct mesh_servers_tally tally = {0};
	struct error within;

	for (uint32_t i = 0; i < mesh->node_count; i++)
		if (check_vtep(mesh->nodes, &mesh->nodes[i], &within))
			return REFUSE("nodes[%u]%s", i, within.message);
	for (uint32_t i = 0; i < mesh->service_count; i++) {
		const struct static_service *s = &mesh->services[i];
		const char *excess = mesh_servers_tally(&tally, s);

		if (excess)
			return mesh_refuse(mesh, s, error, ": %s", excess);
		if (check_options(s, &within) || check_ring_size(s->ring_size, &within) ||
		    (s->has_servers ? check_servers : check_namespaces)(mesh, s, &within))
			return mesh_refuse(mesh, s, error, "%s", within.message);
	}
	return 0;
}
