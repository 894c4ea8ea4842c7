// SPDX-License-Identifier: BSD-2-Clause
/* The faults of a way in words, with their cures. */
#include "agent/supervisor/ways/way.h"
#include "dataplane/machine/neighbours.h"
#include "dataplane/machine/subnets.h"
#include "lbtables/director/director.h"

struct way_cure {
	char text[256];
};

/* format continues "SERVICE: ". cure "": there is none. */
__attribute__((format(printf, 5, 6))) static void tell(const struct way *way, json_t *faults, const char *check, const char *cure,
						       const char *format, ...)
{
	char text[512];
	const int length = snprintf(text, sizeof(text), "%s: ", way->service->name);
	va_list args;

	va_start(args, format);
	vsnprintf(text + length, sizeof(text) - (size_t)length, format, args);
	va_end(args);
	faults_add(faults, &(struct fault){.check = check,
					   .service = way->service->name,
					   .server = ip_endpoint_text(way->server, ntohs(way->entry.port_be)).text,
					   .text = text,
					   .cure = *cure ? cure : NULL});
}

static struct ip_endpoint_text name_of(const struct way *way)
{
	return ip_endpoint_text(way->server, ntohs(way->entry.port_be));
}

/* Not set: the server is on one of the node's links. */
static struct ip_address router_of(const struct way *way)
{
	struct neighbours *routes = neighbours_open();
	struct neighbours_route route;
	struct ip_address router = {0};

	if (routes && !neighbours_route(routes, way->server, (struct ip_address){0}, &route))
		router = route.gateway;
	neighbours_close(routes);
	return router;
}

/* The node then tells the clients, as a router would. */
static struct way_cure cure_on_nodes(const struct way *way)
{
	const struct ip_address router = router_of(way);
	char interface[IF_NAMESIZE] = "", via[INET6_ADDRSTRLEN + 8] = "";
	struct way_cure cure = {""};

	if (!if_indextoname(way->entry.ifindex, interface))
		return cure;
	if (ip_address_is_set(router))
		snprintf(via, sizeof(via), " via %s", ip_address_text(router).text);
	snprintf(cure.text, sizeof(cure.text), "ip route replace %s%s dev %s mtu %u   # on each node",
		 ip_address_text(way->server).text, via, interface, way->verdict.carried);
	return cure;
}

/* Where replies cross the same path, only the server can shorten both directions. Below IPv6's minimum it would lose IPv6. */
static struct way_cure cure_mtu(const struct way *way)
{
	struct way_cure cure = {""};

	if (way->verdict.carried < LB_MTU6_MIN)
		return cure;
	if (way->entry.forward >= LB_FORWARD_DR)
		return cure_on_nodes(way);
	if (way_has_tcp(way))
		snprintf(cure.text, sizeof(cure.text),
			 "ip link set dev $(ip -o address show to %s | cut -d' ' -f2) mtu %u   # on the server",
			 ip_address_text(way->server).text, way->verdict.carried);
	return cure;
}

void way_tell_mtu(const struct way *way, json_t *faults)
{
	if (!way->verdict.carried)
		return;
	tell(way, faults, "server-mtu", cure_mtu(way).text,
	     "the path to server %s carries %u bytes and drops packets of %u without an ICMP error, so large transfers hang; "
	     "raise the MTU along that path",
	     name_of(way).text, way->verdict.carried, way_size(way));
}

void way_tell_large_pings(const struct way *way, json_t *doubts)
{
	if (!way->loses_large_pings)
		return;
	tell(way, doubts, "server-mtu", "",
	     "server %s takes TCP packets of %u bytes, but does not answer pings of that size; a filter for large pings is "
	     "harmless, but if large responses hang, raise the MTU along the path from the server",
	     name_of(way).text, way_size(way));
}

static uint32_t link_of(const struct way_node *node, struct ip_address address)
{
	if (ip_address_is6(address))
		return subnets_find6(node->interfaces, &address.in6).ifindex;
	return subnets_find(node->interfaces, ip_address_to4(address).s_addr).ifindex;
}

/* A route to the node's own address would break the next failover, so an address that moves comes first. */
static struct ip_address gateway_for(const struct way_node *node, const struct way *way)
{
	const struct itinerary_addresses *moving = &way->service->gateways;

	for (uint32_t i = 0; i < moving->count; i++)
		if (ip_address_is6(moving->at[i]) == ip_address_is6(way->server) &&
		    link_of(node, moving->at[i]) == way->entry.ifindex)
			return moving->at[i];
	return way->own;
}

struct ip_address way_gateway(const struct way_node *node, const struct way *way)
{
	return ip_address_is_set(router_of(way)) ? (struct ip_address){0} : gateway_for(node, way);
}

static struct way_cure cure_route_back(const struct way_node *node, const struct way *way)
{
	const struct ip_address gateway = way_gateway(node, way);
	struct way_cure cure = {""};

	if (ip_address_is_set(gateway))
		snprintf(cure.text, sizeof(cure.text), WAY_CURE_GATEWAY, ip_address_text(gateway).text);
	return cure;
}

static void tell_undelivered(const struct way *way, json_t *faults)
{
	const struct ip_address_text frontend = ip_address_text(way->as_traffic.to);
	const bool is_dr = way->entry.forward == LB_FORWARD_DR;
	struct way_cure cure = {""};

	if (is_dr)
		snprintf(cure.text, sizeof(cure.text), "%sip address replace %s dev lo   # on the server",
			 ip_address_is6(way->server)
			     ? ""
			     : "sysctl -w net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.arp_announce=2 && ",
			 frontend.text);
	tell(way, faults, "replies", cure.text, "server %s answers at its own address, but not at %s by %s; give it that address%s",
	     name_of(way).text, frontend.text, director_forward_name(way->entry.forward),
	     is_dr ? "" : " and the tunnel, and switch rp_filter off");
}

void way_tell_astray(const struct way_node *node, const struct way *way, json_t *faults)
{
	if (!way->verdict.is_astray)
		return;
	if (way->entry.forward == LB_FORWARD_FULLNAT)
		tell(way, faults, "replies", "",
		     "server %s answers the nodes' own addresses, but not the source %s; "
		     "let its firewall admit that address, and its routes lead there",
		     name_of(way).text, ip_address_text(way->as_traffic.from).text);
	else if (way->entry.forward == LB_FORWARD_NAT)
		tell(way, faults, "replies", cure_route_back(node, way).text,
		     "the replies of server %s to clients do not come back, and nat requires its route to them to lead through %s",
		     name_of(way).text, ip_address_text(gateway_for(node, way)).text);
	else
		tell_undelivered(way, faults);
}

void way_tell_ports(const struct way *way, json_t *faults)
{
	const char *key = way->entry.port_be ? "the server's \"port\"" : "\"target\"";

	if (way->verdict.refusing_port)
		tell(way, faults, "server-port", "", "server %s: connection refused at port %u; correct %s, or start its program",
		     name_of(way).text, way->verdict.refusing_port, key);
	else if (way->verdict.silent_port)
		tell(way, faults, "server-port", "",
		     "server %s does not answer at port %u; see that it runs and its firewall admits that port, or correct %s",
		     name_of(way).text, way->verdict.silent_port, key);
}
