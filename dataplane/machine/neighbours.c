// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/machine/neighbours.h"

#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/fib_rules.h>
#include <linux/if_addr.h>
#include <linux/neighbour.h>
#include <linux/rtnetlink.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "dataplane/machine/netlink_client.h"
#include "dataplane/machine/routes.h"
#include "lbtables/director/lb_director_types.h"

/* mnl_attr_for_each() narrows a pointer difference. */
#pragma GCC diagnostic ignored "-Wconversion"

enum { TIMEOUT_S = 1 }; /* requests run in the daemon's event loop */

struct neighbours {
	struct mnl_socket *events;
	struct netlink_client requests;
	bool knows_rules;
	uint16_t rules;
	uint64_t route_changes;
};

struct neighbours *neighbours_open(void)
{
	const unsigned int groups = RTMGRP_NEIGH | RTMGRP_IPV4_ROUTE | RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR |
				    RTMGRP_IPV6_ROUTE | RTMGRP_IPV4_RULE | 1U << (RTNLGRP_IPV6_RULE - 1) |
				    1U << (RTNLGRP_NEXTHOP - 1);
	struct neighbours *n = calloc(1, sizeof(*n));

	if (!n)
		return NULL;
	n->events = mnl_socket_open2(NETLINK_ROUTE, SOCK_CLOEXEC | SOCK_NONBLOCK);
	if (n->events && mnl_socket_bind(n->events, groups, MNL_SOCKET_AUTOPID) == 0 &&
	    netlink_client_open(&n->requests, NETLINK_ROUTE, TIMEOUT_S) == 0)
		return n;
	neighbours_close(n);
	return NULL;
}

void neighbours_close(struct neighbours *n)
{
	if (!n)
		return;
	if (n->events)
		mnl_socket_close(n->events);
	netlink_client_close(&n->requests);
	free(n);
}

int neighbours_fd(const struct neighbours *n)
{
	return mnl_socket_get_fd(n->events);
}

static bool deletes_own_route(const struct nlmsghdr *nlh)
{
	const struct rtmsg *route = mnl_nlmsg_get_payload(nlh);

	return nlh->nlmsg_type == RTM_DELROUTE && route->rtm_protocol == ROUTES_PROTOCOL;
}

/* An interface counts once it is up, which may be after it got its address. */
static bool is_about_addresses(const char *buffer, ssize_t length)
{
	const struct nlmsghdr *nlh = (const void *)buffer;

	for (int rest = (int)length; mnl_nlmsg_ok(nlh, rest); nlh = mnl_nlmsg_next(nlh, &rest))
		if (nlh->nlmsg_type == RTM_NEWADDR || nlh->nlmsg_type == RTM_DELADDR || nlh->nlmsg_type == RTM_NEWLINK ||
		    deletes_own_route(nlh))
			return true;
	return false;
}

bool neighbours_heard(struct neighbours *n, bool *addresses)
{
	char buffer[8192] __attribute__((aligned(8)));
	const struct nlmsghdr *first = (const void *)buffer;
	bool heard = false;
	ssize_t length;

	/* ENOBUFS: too much to read, which is news as well. */
	while ((length = mnl_socket_recvfrom(n->events, buffer, sizeof(buffer))) > 0 ||
	       errno == ENOBUFS) {
		if (addresses && (length <= 0 || is_about_addresses(buffer, length)))
			*addresses = true;
		if (length <= 0 || first->nlmsg_type == RTM_NEWRULE || first->nlmsg_type == RTM_DELRULE)
			n->knows_rules = false;
		if (length <= 0 || (first->nlmsg_type != RTM_NEWNEIGH && first->nlmsg_type != RTM_DELNEIGH))
			n->route_changes++;
		heard = true;
		errno = 0;
	}
	return heard;
}

uint64_t neighbours_route_changes(const struct neighbours *n)
{
	return n->route_changes;
}

/* Sends a request and hands the answer to parse; 0 or a negative errno. */
static int request(struct neighbours *n, struct nlmsghdr *nlh, mnl_cb_t parse, void *context)
{
	return netlink_client_request(&n->requests, nlh, parse, context);
}

static int parse_metric(const struct nlattr *attr, void *context)
{
	if (mnl_attr_get_type(attr) == RTAX_MTU)
		*(uint32_t *)context = mnl_attr_get_u32(attr);
	return MNL_CB_OK;
}

static uint8_t family_of(struct ip_address address)
{
	return ip_address_is6(address) ? AF_INET6 : AF_INET;
}

/* Returns its length in bits. */
static uint8_t put_address(struct nlmsghdr *nlh, uint16_t type, struct ip_address address)
{
	const size_t size = ip_address_is6(address) ? sizeof(struct in6_addr) : sizeof(struct in_addr);

	mnl_attr_put(nlh, type, size, address.in6.s6_addr + sizeof(address) - size);
	return size * 8;
}

static struct ip_address get_address(const struct nlattr *attr, size_t offset)
{
	const size_t size = mnl_attr_get_payload_len(attr) - offset;
	struct in6_addr bytes = {0};

	memcpy(&bytes, (const char *)mnl_attr_get_payload(attr) + offset, size <= sizeof(bytes) ? size : 0);
	return size == sizeof(bytes) ? ip_address_of6(bytes) : ip_address_of4((struct in_addr){bytes.s6_addr32[0]});
}

static void parse_paths(const struct nlattr *attr, struct neighbours_route *route)
{
	const char *at = mnl_attr_get_payload(attr), *end = at + mnl_attr_get_payload_len(attr);
	struct rtnexthop hop;

	for (; at + sizeof(hop) <= end && route->path_count < NEIGHBOURS_PATHS_MAX; at += RTNH_ALIGN(hop.rtnh_len)) {
		memcpy(&hop, at, sizeof(hop));
		route->paths[route->path_count++] = (uint32_t)hop.rtnh_ifindex;
	}
}

static int parse_route(const struct nlmsghdr *nlh, void *context)
{
	const struct rtmsg *rtm = mnl_nlmsg_get_payload(nlh);
	struct neighbours_route *route = context;
	struct nlattr *attr;

	route->local = rtm->rtm_type == RTN_LOCAL;
	route->prefix = rtm->rtm_dst_len;
	mnl_attr_for_each(attr, nlh, sizeof(struct rtmsg))
	{
		const uint16_t type = mnl_attr_get_type(attr);

		if (type == RTA_GATEWAY || type == RTA_VIA)
			route->gateway = get_address(attr, type == RTA_VIA ? sizeof(struct rtvia) : 0);
		else if (type == RTA_PREFSRC && !ip_address_is_set(route->source))
			route->source = get_address(attr, 0);
		else if (type == RTA_OIF)
			route->ifindex = mnl_attr_get_u32(attr);
		else if (type == RTA_METRICS)
			mnl_attr_parse_nested(attr, parse_metric, &route->mtu);
		else if (type == RTA_MULTIPATH)
			parse_paths(attr, route);
		route->encapsulates |= type == RTA_ENCAP;
	}
	if (!route->path_count && route->ifindex)
		route->paths[route->path_count++] = route->ifindex;
	return MNL_CB_OK;
}

static int get_route(struct neighbours *n, struct ip_address to, struct ip_address from, uint32_t flags,
		     struct neighbours_route *route)
{
	char buffer[256] = {0};
	struct nlmsghdr *nlh = mnl_nlmsg_put_header(buffer);
	struct rtmsg *rtm = mnl_nlmsg_put_extra_header(nlh, sizeof(*rtm));

	nlh->nlmsg_type = RTM_GETROUTE;
	rtm->rtm_family = family_of(to);
	rtm->rtm_flags = flags;
	rtm->rtm_dst_len = put_address(nlh, RTA_DST, to);
	if (ip_address_is_set(from))
		rtm->rtm_src_len = put_address(nlh, RTA_SRC, from);
	*route = (struct neighbours_route){.source = from};
	return request(n, nlh, parse_route, route);
}

int neighbours_route(struct neighbours *n, struct ip_address to, struct ip_address from, struct neighbours_route *route)
{
	return get_route(n, to, from, 0, route);
}

int neighbours_match(struct neighbours *n, struct ip_address to, struct ip_address from, struct neighbours_route *route)
{
	return get_route(n, to, from, RTM_F_FIB_MATCH, route);
}

static int parse_rule(const struct nlmsghdr *nlh, void *context)
{
	enum { RULE_DSCP = 25 }; /* FRA_DSCP, since Linux 6.12 */
	const struct fib_rule_hdr *rule = mnl_nlmsg_get_payload(nlh);
	uint16_t *selects = context;
	struct nlattr *attr;

	*selects |= rule->tos ? LB_ROUTING_PORTS : 0;
	mnl_attr_for_each (attr, nlh, sizeof(*rule)) {
		const uint16_t type = mnl_attr_get_type(attr);

		if (type == FRA_SRC || type == FRA_IIFNAME)
			*selects |= LB_ROUTING_SOURCE;
		else if (type == FRA_IP_PROTO || type == FRA_SPORT_RANGE || type == FRA_DPORT_RANGE || type == RULE_DSCP)
			*selects |= LB_ROUTING_PORTS;
	}
	return MNL_CB_OK;
}

uint16_t neighbours_rules(struct neighbours *n)
{
	char buffer[64] = {0};
	struct nlmsghdr *nlh = mnl_nlmsg_put_header(buffer);
	uint16_t selects = 0;

	nlh->nlmsg_type = RTM_GETRULE;
	nlh->nlmsg_flags = NLM_F_DUMP;
	mnl_nlmsg_put_extra_header(nlh, sizeof(struct fib_rule_hdr));
	if (!n->knows_rules && !request(n, nlh, parse_rule, &selects)) {
		n->knows_rules = true;
		n->rules = selects;
	}
	return n->rules;
}

struct neighbour {
	uint8_t mac[6];
	bool valid;
	bool permanent; /* the administrator's */
};

static int parse_neighbour(const struct nlmsghdr *nlh, void *context)
{
	const struct ndmsg *ndm = mnl_nlmsg_get_payload(nlh);
	struct neighbour *neighbour = context;
	struct nlattr *attr;

	neighbour->permanent = ndm->ndm_state & NUD_PERMANENT;
	if (!(ndm->ndm_state &
	      (NUD_PERMANENT | NUD_NOARP | NUD_REACHABLE | NUD_PROBE | NUD_STALE | NUD_DELAY)))
		return MNL_CB_OK;
	mnl_attr_for_each(attr, nlh, sizeof(*ndm)) if (mnl_attr_get_type(attr) == NDA_LLADDR &&
						       mnl_attr_get_payload_len(attr) ==
							   sizeof(neighbour->mac))
	{
		memcpy(neighbour->mac, mnl_attr_get_payload(attr), sizeof(neighbour->mac));
		neighbour->valid = true;
	}
	return MNL_CB_OK;
}

struct listing {
	neighbours_taker *take;
	void *context;
};

static int list_neighbour(const struct nlmsghdr *nlh, void *context)
{
	const struct ndmsg *ndm = mnl_nlmsg_get_payload(nlh);
	const struct listing *listing = context;
	struct neighbour neighbour = {0};
	struct nlattr *attr;

	if (ndm->ndm_state & NUD_NOARP)
		return MNL_CB_OK;
	parse_neighbour(nlh, &neighbour);
	mnl_attr_for_each (attr, nlh, sizeof(*ndm))
		if (mnl_attr_get_type(attr) == NDA_DST)
			listing->take(listing->context, (uint32_t)ndm->ndm_ifindex, get_address(attr, 0),
				      neighbour.valid ? neighbour.mac : NULL);
	return MNL_CB_OK;
}

int neighbours_list(struct neighbours *n, bool ipv6, neighbours_taker *take, void *context)
{
	char buffer[64] __attribute__((aligned(8))) = {0};
	struct nlmsghdr *nlh = mnl_nlmsg_put_header(buffer);
	struct ndmsg *ndm = mnl_nlmsg_put_extra_header(nlh, sizeof(*ndm));

	nlh->nlmsg_type = RTM_GETNEIGH;
	nlh->nlmsg_flags = NLM_F_DUMP;
	ndm->ndm_family = ipv6 ? AF_INET6 : AF_INET;
	return request(n, nlh, list_neighbour, &(struct listing){take, context});
}

static struct nlmsghdr *neighbour_message(char *buffer, uint16_t type, uint16_t flags, struct ip_address address, uint32_t ifindex)
{
	struct nlmsghdr *nlh = mnl_nlmsg_put_header(buffer);
	struct ndmsg *ndm;

	nlh->nlmsg_type = type;
	nlh->nlmsg_flags = flags;
	ndm = mnl_nlmsg_put_extra_header(nlh, sizeof(*ndm));
	ndm->ndm_family = family_of(address);
	ndm->ndm_ifindex = (int)ifindex;
	put_address(nlh, NDA_DST, address);
	return nlh;
}

/* Asks the kernel to use the entry as if a packet went there: to find it, or to confirm it. */
static void use(struct neighbours *n, struct ip_address address, uint32_t ifindex)
{
	char buffer[256] = {0};
	struct nlmsghdr *nlh = neighbour_message(
	    buffer, RTM_NEWNEIGH, NLM_F_REQUEST | NLM_F_ACK | NLM_F_CREATE, address, ifindex);
	struct ndmsg *ndm = mnl_nlmsg_get_payload(nlh);

	ndm->ndm_flags = NTF_USE;
	ndm->ndm_state = NUD_NONE;
	request(n, nlh, NULL, NULL);
}

int neighbours_mac(struct neighbours *n, struct ip_address hop, uint32_t ifindex, uint8_t mac[6])
{
	struct neighbour neighbour = {0};
	char buffer[256] = {0};
	const int err = request(n, neighbour_message(buffer, RTM_GETNEIGH, NLM_F_REQUEST, hop, ifindex),
				parse_neighbour, &neighbour);

	if (err && err != -ENOENT)
		return err;
	if (!neighbour.permanent) /* which the kernel would forget, and ask for */
		use(n, hop, ifindex);
	if (!neighbour.valid)
		return -ENOENT;
	memcpy(mac, neighbour.mac, sizeof(neighbour.mac));
	return 0;
}

static int resolve(struct neighbours *n, struct ip_address address, uint32_t ifindex, uint8_t mac[6],
		   struct neighbours_route *route)
{
	const int err = neighbours_route(n, address, (struct ip_address){0}, route);

	if (err || route->ifindex != ifindex)
		return err ?: -EHOSTUNREACH;
	if (!ip_address_is_set(route->gateway))
		route->gateway = address;
	return neighbours_mac(n, route->gateway, ifindex, mac);
}

int neighbours_resolve6(struct neighbours *n, const struct in6_addr *address, uint32_t ifindex, uint8_t mac[6])
{
	return resolve(n, ip_address_of6(*address), ifindex, mac, &(struct neighbours_route){0});
}

int neighbours_resolve(struct neighbours *n, struct in_addr address, uint32_t ifindex,
		       uint8_t mac[6], uint32_t *mtu, struct in_addr *hop_out)
{
	struct neighbours_route route;
	const int err = resolve(n, ip_address_of4(address), ifindex, mac, &route);

	if (mtu)
		*mtu = route.mtu;
	if (!err && hop_out)
		*hop_out = ip_address_to4(route.gateway);
	return err;
}

int neighbours_set_source(struct neighbours *n, struct in_addr address, uint32_t ifindex)
{
	char buffer[256] = {0};
	struct nlmsghdr *nlh = mnl_nlmsg_put_header(buffer);
	struct ifaddrmsg *ifa;
	int err;

	nlh->nlmsg_type = RTM_NEWADDR;
	nlh->nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK | NLM_F_CREATE | NLM_F_EXCL;
	ifa = mnl_nlmsg_put_extra_header(nlh, sizeof(*ifa));
	ifa->ifa_family = AF_INET;
	ifa->ifa_prefixlen = 32;
	ifa->ifa_scope = RT_SCOPE_LINK; /* no other interface's source */
	ifa->ifa_index = ifindex;
	mnl_attr_put_u32(nlh, IFA_LOCAL, address.s_addr);
	mnl_attr_put_u32(nlh, IFA_ADDRESS, address.s_addr);
	err = request(n, nlh, NULL, NULL);
	return err == -EEXIST ? 0 : err;
}
