// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/machine/neighbours.h"

#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/if_addr.h>
#include <linux/neighbour.h>
#include <linux/rtnetlink.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "dataplane/machine/netlink_client.h"

/* mnl_attr_for_each() narrows a pointer difference. */
#pragma GCC diagnostic ignored "-Wconversion"

enum { TIMEOUT_S = 1 }; /* requests run in the daemon's event loop */

struct neighbours {
	struct mnl_socket *events;
	struct netlink_client requests;
};

struct neighbours *neighbours_open(void)
{
	const unsigned int groups =
	    RTMGRP_NEIGH | RTMGRP_IPV4_ROUTE | RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR;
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

/* An interface counts once it is up, which may be after it got its address. */
static bool is_about_addresses(const char *buffer, ssize_t length)
{
	const struct nlmsghdr *nlh = (const void *)buffer;

	for (int rest = (int)length; mnl_nlmsg_ok(nlh, rest); nlh = mnl_nlmsg_next(nlh, &rest))
		if (nlh->nlmsg_type == RTM_NEWADDR || nlh->nlmsg_type == RTM_DELADDR ||
		    nlh->nlmsg_type == RTM_NEWLINK)
			return true;
	return false;
}

bool neighbours_heard(struct neighbours *n, bool *addresses)
{
	char buffer[8192] __attribute__((aligned(8)));
	bool heard = false;
	ssize_t length;

	/* ENOBUFS: too much to read, which is news as well. */
	while ((length = mnl_socket_recvfrom(n->events, buffer, sizeof(buffer))) > 0 ||
	       errno == ENOBUFS) {
		if (addresses && (length <= 0 || is_about_addresses(buffer, length)))
			*addresses = true;
		heard = true;
		errno = 0;
	}
	return heard;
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

/* An address of either family, as netlink takes it. */
struct address {
	uint8_t family, size;
	const void *bytes;
};

/* Where the parts of the answer go. */
struct route_answer {
	void *gateway, *source;
	uint32_t *ifindex, *mtu;
	bool *local;
	size_t size;
};

static int parse_route(const struct nlmsghdr *nlh, void *context)
{
	const struct rtmsg *rtm = mnl_nlmsg_get_payload(nlh);
	const struct route_answer *route = context;
	struct nlattr *attr;

	*route->local = rtm->rtm_type == RTN_LOCAL;
	mnl_attr_for_each(attr, nlh, sizeof(struct rtmsg))
	{
		const bool is_address = mnl_attr_get_payload_len(attr) == route->size;

		if (mnl_attr_get_type(attr) == RTA_GATEWAY && is_address)
			memcpy(route->gateway, mnl_attr_get_payload(attr), route->size);
		else if (mnl_attr_get_type(attr) == RTA_PREFSRC && is_address)
			memcpy(route->source, mnl_attr_get_payload(attr), route->size);
		else if (mnl_attr_get_type(attr) == RTA_OIF)
			*route->ifindex = mnl_attr_get_u32(attr);
		else if (mnl_attr_get_type(attr) == RTA_METRICS)
			mnl_attr_parse_nested(attr, parse_metric, route->mtu);
	}
	return MNL_CB_OK;
}

static int get_route(struct neighbours *n, struct address address, struct route_answer answer)
{
	char buffer[256] = {0};
	struct nlmsghdr *nlh = mnl_nlmsg_put_header(buffer);
	struct rtmsg *rtm;

	nlh->nlmsg_type = RTM_GETROUTE;
	nlh->nlmsg_flags = NLM_F_REQUEST;
	rtm = mnl_nlmsg_put_extra_header(nlh, sizeof(*rtm));
	rtm->rtm_family = address.family;
	rtm->rtm_dst_len = address.size * 8;
	mnl_attr_put(nlh, RTA_DST, address.size, address.bytes);
	return request(n, nlh, parse_route, &answer);
}

int neighbours_route(struct neighbours *n, struct in_addr address, struct neighbours_route *route)
{
	*route = (struct neighbours_route){0};
	return get_route(n, (struct address){AF_INET, sizeof(address), &address},
			 (struct route_answer){&route->gateway, &route->source, &route->ifindex, &route->mtu, &route->local,
					       sizeof(address)});
}

int neighbours_route6(struct neighbours *n, const struct in6_addr *address, struct neighbours_route6 *route)
{
	*route = (struct neighbours_route6){0};
	return get_route(n, (struct address){AF_INET6, sizeof(*address), address},
			 (struct route_answer){&route->gateway, &route->source, &route->ifindex, &route->mtu, &route->local,
					       sizeof(*address)});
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

static struct nlmsghdr *neighbour_message(char *buffer, uint16_t type, uint16_t flags,
					  struct address address, uint32_t ifindex)
{
	struct nlmsghdr *nlh = mnl_nlmsg_put_header(buffer);
	struct ndmsg *ndm;

	nlh->nlmsg_type = type;
	nlh->nlmsg_flags = flags;
	ndm = mnl_nlmsg_put_extra_header(nlh, sizeof(*ndm));
	ndm->ndm_family = address.family;
	ndm->ndm_ifindex = (int)ifindex;
	mnl_attr_put(nlh, NDA_DST, address.size, address.bytes);
	return nlh;
}

/* Asks the kernel to use the entry as if a packet went there: to find it, or to confirm it. */
static void use(struct neighbours *n, struct address address, uint32_t ifindex)
{
	char buffer[256] = {0};
	struct nlmsghdr *nlh = neighbour_message(
	    buffer, RTM_NEWNEIGH, NLM_F_REQUEST | NLM_F_ACK | NLM_F_CREATE, address, ifindex);
	struct ndmsg *ndm = mnl_nlmsg_get_payload(nlh);

	ndm->ndm_flags = NTF_USE;
	ndm->ndm_state = NUD_NONE;
	request(n, nlh, NULL, NULL);
}

static int get_mac(struct neighbours *n, struct address hop, uint32_t ifindex, uint8_t mac[6])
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

int neighbours_mac(struct neighbours *n, struct in_addr hop, uint32_t ifindex, uint8_t mac[6])
{
	return get_mac(n, (struct address){AF_INET, sizeof(hop), &hop}, ifindex, mac);
}

int neighbours_mac6(struct neighbours *n, const struct in6_addr *hop, uint32_t ifindex, uint8_t mac[6])
{
	return get_mac(n, (struct address){AF_INET6, sizeof(*hop), hop}, ifindex, mac);
}

int neighbours_resolve6(struct neighbours *n, const struct in6_addr *address, uint32_t ifindex, uint8_t mac[6])
{
	struct neighbours_route6 route;
	const int err = neighbours_route6(n, address, &route);

	if (err)
		return err;
	if (route.ifindex != ifindex)
		return -EHOSTUNREACH;
	return neighbours_mac6(n, IN6_IS_ADDR_UNSPECIFIED(&route.gateway) ? address : &route.gateway, ifindex, mac);
}

int neighbours_resolve(struct neighbours *n, struct in_addr address, uint32_t ifindex,
		       uint8_t mac[6], uint32_t *mtu, struct in_addr *hop_out)
{
	struct neighbours_route route;
	struct in_addr hop;
	int err = neighbours_route(n, address, &route);

	if (mtu)
		*mtu = route.mtu;
	if (err)
		return err;
	if (route.ifindex != ifindex)
		return -EHOSTUNREACH;
	hop = route.gateway.s_addr ? route.gateway : address;
	err = neighbours_mac(n, hop, ifindex, mac);
	if (!err && hop_out)
		*hop_out = hop;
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
