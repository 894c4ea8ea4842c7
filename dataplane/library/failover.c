// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/library/failover.h"

#include <errno.h>

#include "dataplane/library/position.h"
#include "dataplane/sync_status.h"

#define FOR_EACH_SERVICE(mesh, s) \
	for (const struct static_service *(s) = (mesh)->services; (s) && (s) < (mesh)->services + (mesh)->service_count; (s)++)

static bool is_by_arp(const struct static_service *s)
{
	return s->balancing.announce == BALANCING_ANNOUNCE_ARP;
}

static bool is_vip(const struct mesh *mesh, struct ip_address address)
{
	return mesh_either_has(mesh->vips, mesh->vip_count, &mesh->vips6, address);
}

static bool is_floating(const struct mesh *mesh, struct ip_address address)
{
	return mesh_sources_have(mesh->floating, mesh->floating_count, address);
}

/* BALANCING_IPV* of the service's servers with one of these ways of forwarding. */
static uint8_t families_by(const struct mesh *mesh, const struct static_service *s, enum lb_forward first, enum lb_forward last)
{
	uint8_t families = 0;

	for (uint32_t i = 0; s->has_servers && i < s->backend_count; i++) {
		const struct static_backend *b = &s->backends[i];

		if (b->forward < first || b->forward > last || ip_address_is_loopback(b->address))
			continue;
		if (mesh_is_name(b))
			families |= mesh_names_are_ipv6(mesh, s) ? BALANCING_IPV6 : BALANCING_IPV4;
		else
			families |= mesh_family_of(b->address);
	}
	return families;
}

uint32_t failover_node_count(const struct mesh *mesh)
{
	return mesh->node_count - mesh->spare_count;
}

uint16_t failover_sync_port(const struct mesh *mesh)
{
	if (mesh->no_sync || failover_node_count(mesh) < 2 || failover_node_count(mesh) > DP_SYNC_NODES_MAX)
		return 0;
	return mesh->sync_port ?: mesh->vxlan_port;
}

bool failover_floats(const struct mesh *mesh, struct ip_address source)
{
	FOR_EACH_SERVICE (mesh, s)
		if (is_by_arp(s) && static_names_address(s, source))
			return true;
	return is_floating(mesh, source);
}

/* A set of nodes is given by a bit for each one that it lacks, as in static_service.idle_nodes. */
static bool is_in(uint32_t lacking, uint32_t node)
{
	return node >= 32 || !(lacking >> node & 1);
}

static uint32_t size_of(const struct mesh *mesh, uint32_t lacking)
{
	return failover_node_count(mesh) - (uint32_t)__builtin_popcount(lacking);
}

/* By VTEP, so that the order of the list does not matter. */
static uint32_t rank_in(const struct mesh *mesh, uint32_t lacking, uint32_t node)
{
	uint32_t rank = 0;

	for (uint32_t i = 0; i < failover_node_count(mesh); i++)
		rank += is_in(lacking, i) && ntohl(mesh->nodes[i].vtep.s_addr) < ntohl(mesh->nodes[node].vtep.s_addr);
	return rank;
}

static struct in_addr vtep_at_rank(const struct mesh *mesh, uint32_t lacking, uint32_t rank)
{
	for (uint32_t i = 0; i < failover_node_count(mesh); i++)
		if (is_in(lacking, i) && rank_in(mesh, lacking, i) == rank)
			return mesh->nodes[i].vtep;
	return (struct in_addr){0};
}

static bool directs(const struct static_service *s, uint32_t node)
{
	return is_in(s->idle_nodes, node);
}

static uint32_t director_count(const struct mesh *mesh, const struct static_service *s)
{
	return size_of(mesh, s->idle_nodes);
}

/* The directors as all other nodes count them, for each must find the same home for a source. */
static uint32_t staying_directors(const struct mesh *mesh, const struct static_service *s)
{
	return s->idle_nodes | (s->is_leaving ? 1U << mesh->self : 0);
}

uint32_t failover_idle_peers(const struct mesh *mesh, const struct static_service *s)
{
	uint32_t idle = 0, peer = 0;

	for (uint32_t i = 0; i < failover_node_count(mesh) && i < DP_SYNC_NODES_MAX; i++) {
		if (i == mesh->self)
			continue;
		if (!directs(s, i))
			idle |= 1U << peer;
		peer++;
	}
	return idle;
}

/* Of the services with this source, the first with the most directors. Nodes of 9bc188d2 take the first of all. */
static const struct static_service *dealer_of(const struct mesh *mesh, struct ip_address source)
{
	const struct static_service *dealer = NULL;
	uint32_t most = 0;

	FOR_EACH_SERVICE (mesh, s) {
		const uint32_t directors = size_of(mesh, staying_directors(mesh, s));

		if (directors <= most || is_by_arp(s) || !mesh_sources_have(s->sources, s->source_count, source))
			continue;
		if (mesh->has_old_nodes)
			return s;
		dealer = s;
		most = directors;
	}
	return dealer;
}

/* That service deals its floating sources of a family in turn: to its directors, and then to the nodes that only reply. */
struct in_addr failover_home(const struct mesh *mesh, struct ip_address address)
{
	const struct static_service *s;
	uint32_t turn = 0, directors;

	if (mesh->node_count < 2 || !is_floating(mesh, address))
		return (struct in_addr){0};
	s = dealer_of(mesh, address);
	if (!s)
		return (struct in_addr){0};
	for (const struct ip_address *a = s->sources; !ip_address_equals(*a, address); a++)
		turn += ip_address_is6(*a) == ip_address_is6(address) && is_floating(mesh, *a);
	directors = size_of(mesh, staying_directors(mesh, s));
	turn %= directors + (uint32_t)__builtin_popcount(s->replying_nodes);
	if (turn < directors)
		return vtep_at_rank(mesh, staying_directors(mesh, s), turn);
	return vtep_at_rank(mesh, ~s->replying_nodes, turn - directors);
}

uint32_t failover_port_share(const struct mesh *mesh, const struct static_service *s)
{
	if (!failover_sync_port(mesh) || !directs(s, mesh->self))
		return 0;
	for (uint32_t i = 0; i < s->source_count; i++)
		if (is_vip(mesh, s->sources[i]) || (is_by_arp(s) && failover_floats(mesh, s->sources[i])))
			return rank_in(mesh, s->idle_nodes, mesh->self) << LB_POOL_SHARE_SHIFT | (director_count(mesh, s) - 1)
												     << LB_POOL_LAST_SHARE_SHIFT;
	return 0;
}

static const char *floating_fault(const struct mesh *mesh, uint32_t index)
{
	const struct ip_address address = mesh->floating[index];

	if (mesh_sources_have(mesh->floating, index, address) || is_vip(mesh, address))
		return "is listed twice, here or in \"vips\"; remove one";
	if (static_node_at(mesh, address))
		return "is a node's own address; choose a free one";
	FOR_EACH_SERVICE (mesh, s) {
		if (static_names_address(s, address))
			return "is a service's address, which \"announce\" moves; remove it here";
		for (uint32_t i = 0; i < s->backend_count; i++)
			if (ip_address_equals(s->backends[i].address, address))
				return "is a backend's address; choose a free one";
	}
	return NULL;
}

static const char *source_fault(const struct mesh *mesh, const struct static_service *service, struct ip_address source)
{
	if (!failover_floats(mesh, source) || !directs(service, mesh->self))
		return NULL;
	FOR_EACH_SERVICE (mesh, s)
		if (static_names_address(s, source) && families_by(mesh, s, LB_FORWARD_DR, LB_FORWARD_GUE))
			return "is also on the dr or tunnel servers, which would keep their replies; use a \"floating\" address";
	if (mesh->node_count > 1 && is_by_arp(service) == (failover_home(mesh, source).s_addr != 0))
		return "would have to follow a service with \"announce\": \"arp\" and one without; "
		       "give each its own \"floating\" addresses";
	return NULL;
}

bool failover_moves_source(const struct mesh *mesh, const struct static_service *service, struct ip_address source)
{
	return directs(service, mesh->self) && failover_floats(mesh, source) && !source_fault(mesh, service, source);
}

/* A source in "vips" is no error, because an interface may have it. failover_gap reports it. */
int failover_check_sources(const struct mesh *mesh, const struct static_service *s, struct error *error)
{
	for (uint32_t i = 0; i < s->source_count; i++) {
		const char *fault = source_fault(mesh, s, s->sources[i]);

		if (fault && !is_vip(mesh, s->sources[i]))
			return mesh_refuse(mesh, s, error, ".sources[%u]: %s %s", i, ip_address_text(s->sources[i]).text, fault);
	}
	return 0;
}

int failover_check(const struct mesh *mesh, struct error *error)
{
	if (mesh->no_sync && mesh->sync_port)
		return error_set(error, -EINVAL, "sync_port: has no effect while \"sync\" is false; remove one");
	for (uint32_t i = 0; i < mesh->floating_count; i++)
		if (floating_fault(mesh, i))
			return error_set(error, -EINVAL, "floating[%u]: %s %s", i, ip_address_text(mesh->floating[i]).text,
					 floating_fault(mesh, i));
	FOR_EACH_SERVICE (mesh, s)
		if (failover_check_sources(mesh, s, error))
			return -EINVAL;
	return 0;
}

static bool is_left_to_keepalived(const struct mesh *mesh, struct ip_address address)
{
	FOR_EACH_SERVICE (mesh, s)
		if (s->balancing.announce && static_names_address(s, address))
			return false;
	return is_vip(mesh, address);
}

static bool has_fixed_source(const struct mesh *mesh, const struct static_service *s)
{
	for (const struct ip_address *a = s->sources; a && a < s->sources + s->source_count; a++)
		if (!is_left_to_keepalived(mesh, *a) && !failover_moves_source(mesh, s, *a))
			return true;
	return false;
}

/* Does one of its directors have no source in a family of its fullnat servers? */
static bool lacks_source(const struct mesh *mesh, const struct static_service *s)
{
	const uint8_t families = families_by(mesh, s, LB_FORWARD_FULLNAT, LB_FORWARD_FULLNAT);
	uint8_t found[DP_SYNC_NODES_MAX] = {0};

	for (const struct ip_address *a = s->sources; a && a < s->sources + s->source_count; a++) {
		const struct in_addr home = failover_home(mesh, *a);

		for (uint32_t i = 0; i < failover_node_count(mesh); i++)
			if (!home.s_addr || home.s_addr == mesh->nodes[i].vtep.s_addr)
				found[i] |= mesh_family_of(*a);
	}
	for (uint32_t i = 0; i < failover_node_count(mesh); i++)
		if (is_in(staying_directors(mesh, s), i) && families & ~found[i])
			return true;
	return false;
}

const char *failover_sharing_gap(const struct mesh *mesh, const struct static_service *s)
{
	if (s->has_stray_source && is_by_arp(s) && families_by(mesh, s, LB_FORWARD_NAT, LB_FORWARD_NAT))
		return "a node that does not direct it may hold its servers' gateway, and it works only while none does; "
		       "give all nat services with servers in that subnet the same \"constraints\"";
	if (s->has_stray_source && is_by_arp(s))
		return "a node that does not direct it may hold its source, and it works only while none does; "
		       "give it an address and a source of its own, or give all that share the source the same \"constraints\"";
	if (!failover_sync_port(mesh))
		return NULL;
	if (s->has_stray_source)
		return "it shares a source with a service of other directors, and more than 16 nodes copy flows; "
		       "give each its own \"floating\" addresses";
	if (s->replying_nodes && lacks_source(mesh, s))
		return "it shares sources with a service of other directors, and one of its own gets none; "
		       "give both the same \"sources\", with a \"floating\" address for each node of either";
	return NULL;
}

static bool has_loopback_server(const struct static_service *s)
{
	for (const struct static_backend *b = s->backends; s->has_servers && b && b < s->backends + s->backend_count; b++)
		if (ip_address_is_loopback(b->address))
			return true;
	return false;
}

static bool has_udp_port(const struct static_service *s)
{
	for (uint32_t i = 0; i < s->port_count; i++)
		if (s->ports[i].protocol == IPPROTO_UDP)
			return true;
	return false;
}

/* BALANCING_IPV* of the service's fullnat servers that run on its directors. */
static uint8_t families_on_directors(const struct mesh *mesh, const struct static_service *s)
{
	uint8_t families = 0;

	for (const struct static_backend *b = s->backends; s->has_servers && b && b < s->backends + s->backend_count; b++) {
		const struct static_node *node = static_node_at(mesh, b->address);

		if (node && directs(s, (uint32_t)(node - mesh->nodes)) && b->forward == LB_FORWARD_FULLNAT)
			families |= mesh_family_of(b->address);
	}
	return families;
}

static bool crosses_to_director(const struct mesh *mesh, const struct static_service *s)
{
	const uint8_t servers = families_on_directors(mesh, s);

	return servers && (servers | balancing_families(&s->balancing, mesh->families)) == (BALANCING_IPV4 | BALANCING_IPV6);
}

/* keepalived assigns the address to an interface, so that node's kernel keeps what its own server sends there. */
static bool has_source_of_keepalived(const struct mesh *mesh, const struct static_service *s)
{
	for (uint32_t i = 0; i < s->source_count; i++)
		if (is_left_to_keepalived(mesh, s->sources[i]))
			return true;
	return false;
}

/* A key without nodes means that other balancers run the same file. */
const char *failover_gap(const struct mesh *mesh, const struct static_service *s)
{
	const uint8_t fullnat = families_by(mesh, s, LB_FORWARD_FULLNAT, LB_FORWARD_FULLNAT);
	uint8_t nat = families_by(mesh, s, LB_FORWARD_NAT, LB_FORWARD_NAT);
	const bool moves_from_loopback = s->balancing.announce && has_loopback_server(s);
	const bool hashes = s->balancing.scheduler == BALANCING_MH || s->balancing.scheduler == BALANCING_SH;
	const bool is_adopted = hashes && !fullnat && !moves_from_loopback;

	if (s->has_stray_source && is_by_arp(s))
		return failover_sharing_gap(mesh, s);
	if (!mesh->has_key || mesh->node_count == 1 || s->is_reply_only)
		return NULL;
	/* To its node's peers it is a removed server, which keeps only TCP connections. */
	if (moves_from_loopback && (has_udp_port(s) || s->balancing.affinity_s))
		return "UDP flows and affinity do not stay with a server at a loopback address; "
		       "list each node's own address instead";
	if (families_on_directors(mesh, s) && has_source_of_keepalived(mesh, s))
		return "a server on a balancer cannot answer a source that keepalived moves; "
		       "use \"announce\": \"arp\", or \"forward\": \"dr\"";
	if (crosses_to_director(mesh, s))
		return "a server on a balancer gets no clients of the other family from its own node; "
		       "make a service for each family";
	if (!families_by(mesh, s, LB_FORWARD_FULLNAT, LB_FORWARD_GUE) && !moves_from_loopback)
		return NULL;
	if (directs(s, mesh->self) && !s->has_spares && director_count(mesh, s) == 1)
		return "no other node directs it; let its \"constraints\" match a second node";
	if (is_adopted && !failover_sync_port(mesh))
		return NULL;
	if (!directs(s, mesh->self) || (s->has_spares && director_count(mesh, s) == 1))
		return "a node copies flows with at most 15 others; give the services fewer directors by \"constraints\"";
	if (mesh->no_sync)
		return "no other node has their flows; remove \"sync\": false";
	if (!failover_sync_port(mesh))
		return "no other node has their flows; "
		       "list all balancers in \"nodes\", at most 16, or in a cluster choose them by \"constraints\"";
	if (failover_sharing_gap(mesh, s))
		return failover_sharing_gap(mesh, s);
	if (has_fixed_source(mesh, s) || lacks_source(mesh, s)) {
		if (is_by_arp(s) && (fullnat & ~balancing_families(&s->balancing, mesh->families)))
			return "fullnat's source stays behind; "
			       "list an address in each family of the servers in \"floating\" and in \"sources\"";
		if (is_by_arp(s))
			return "fullnat's source stays behind; set \"sources\" to the service's address or a \"floating\" one";
		return "fullnat's source stays behind; set \"sources\" to a \"floating\" address for each node";
	}
	if (nat && s->balancing.announce && !is_by_arp(s))
		return "a nat server sends all replies to one node; use \"announce\": \"arp\", or another \"forward\"";
	for (uint32_t i = 0; i < mesh->floating_count; i++)
		nat &= (uint8_t)~mesh_family_of(mesh->floating[i]);
	if (nat && is_by_arp(s))
		return "the servers' gateway stays behind, unless it is an announced address; list it in \"floating\"";
	return NULL;
}
