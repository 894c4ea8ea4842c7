// SPDX-License-Identifier: BSD-2-Clause
/*
 * Facts about the paths to the other nodes. A path's MTU is found by pings with the DF bit, as in RFC 4821, because
 * the narrow paths that matter are those that send no ICMP error.
 */
#include <errno.h>
#include <linux/rtnetlink.h>
#include <netinet/icmp6.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <netinet/ip_icmp.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/show/doctor/facts.h"
#include "control/base/clock.h"
#include "dataplane/machine/netlink_client.h"

enum {
	SMALL = 68, /* RFC 791: every link carries it */
	BATCH = 64, /* peers that are pinged together */
	TRIES = 3,  /* before a size counts as lost */
	FIRST_WAIT_MS = 300,
	LEAST_WAIT_MS = 30,
	RECEIVE_BUFFER_BYTES = 4 << 20,
};

/* A binary search: `fits` has returned, and `too_long` has not. */
struct search {
	struct peer_facts *peer;
	uint32_t fits, too_long;
	uint32_t size; /* of this round's ping; 0: it has returned, or none is due */
};

struct pinger {
	int fd;
	bool ipv6;
	int64_t wait_ms, slowest_ms;
	struct search searches[BATCH];
	size_t count;
	union {
		struct icmphdr icmp;
		struct iphdr ip;
		uint8_t bytes[IP_MAXPACKET];
	} out, in;
};

static int on_route_attribute(const struct nlattr *attribute, void *context)
{
	struct peer_facts *peer = context;

	if (mnl_attr_get_type(attribute) == RTA_GATEWAY && mnl_attr_get_payload_len(attribute) == sizeof(peer->gateway6))
		memcpy(&peer->gateway6, mnl_attr_get_payload(attribute), sizeof(peer->gateway6));
	else if (mnl_attr_get_type(attribute) == RTA_GATEWAY)
		peer->gateway_be = mnl_attr_get_u32(attribute);
	else if (mnl_attr_get_type(attribute) == RTA_OIF)
		if_indextoname(mnl_attr_get_u32(attribute), peer->route_interface);
	return MNL_CB_OK;
}

static int on_route(const struct nlmsghdr *reply, void *peer)
{
	return mnl_attr_parse(reply, sizeof(struct rtmsg), on_route_attribute, peer);
}

static void put_address(struct nlmsghdr *request, uint16_t type, struct ip_address address)
{
	if (ip_address_is6(address))
		mnl_attr_put(request, type, sizeof(address.in6), &address.in6);
	else if (ip_address_is_set(address))
		mnl_attr_put_u32(request, type, ip_address_to4(address).s_addr);
}

static void read_route(struct peer_facts *peer, struct ip_address source)
{
	char bytes[128] __attribute__((aligned(8)));
	struct nlmsghdr *request = mnl_nlmsg_put_header(bytes);
	struct rtmsg *route = mnl_nlmsg_put_extra_header(request, sizeof(*route));
	const bool ipv6 = ip_address_is6(peer_data_path(peer));
	int err;

	request->nlmsg_type = RTM_GETROUTE;
	*route =
	    (struct rtmsg){.rtm_family = ipv6 ? AF_INET6 : AF_INET, .rtm_dst_len = ipv6 ? 128 : 32, .rtm_src_len = ipv6 ? 128 : 32};
	put_address(request, RTA_DST, peer_data_path(peer));
	put_address(request, RTA_SRC, source);
	err = netlink_client_request_once(NETLINK_ROUTE, request, on_route, peer);
	peer->no_route = err == -ENETUNREACH || err == -EHOSTUNREACH;
}

static int open_socket(int type, int protocol, struct ip_address source)
{
	struct sockaddr_storage own;
	const socklen_t length = ip_address_socket(source, 0, &own);
	const int fd = socket(own.ss_family, type | SOCK_CLOEXEC | SOCK_NONBLOCK, protocol);

	if (fd < 0 || !bind(fd, (const struct sockaddr *)&own, length))
		return fd;
	close(fd);
	return -1;
}

/* The datagram is empty, so the peer drops it. */
static bool is_output_blocked(int fd, const struct peer_facts *peer, uint16_t port)
{
	struct sockaddr_storage to;
	const socklen_t length = ip_address_socket(peer_data_path(peer), port, &to);

	return sendto(fd, "", 0, 0, (const struct sockaddr *)&to, length) < 0 && errno == EPERM;
}

/* The sequence number is the packet's size. The payload is zeros, which add nothing to the checksum. An ICMPv6 echo has
 * the same layout, and the kernel writes its checksum. */
static void send_ping(struct pinger *p, const struct search *search)
{
	struct sockaddr_storage to;
	const socklen_t length = ip_address_socket(peer_data_path(search->peer), 0, &to);
	const uint16_t id = (uint16_t)getpid();
	uint32_t sum = (ICMP_ECHO << 8) + id + search->size;

	sum = (sum & 0xffff) + (sum >> 16);
	p->out.icmp = (struct icmphdr){.type = p->ipv6 ? ICMP6_ECHO_REQUEST : ICMP_ECHO,
				       .checksum = htons((uint16_t)~(sum + (sum >> 16))),
				       .un.echo = {htons(id), htons((uint16_t)search->size)}};
	sendto(p->fd, &p->out, search->size - (p->ipv6 ? sizeof(struct ip6_hdr) : sizeof(struct iphdr)), 0,
	       (const struct sockaddr *)&to, length);
}

/* True: it was the reply to a ping that is due. */
static bool take_reply(struct pinger *p)
{
	struct sockaddr_in6 from = {0};
	const ssize_t size = recvfrom(p->fd, &p->in, sizeof(p->in), 0, (struct sockaddr *)&from, &(socklen_t){sizeof(from)});
	const size_t at = p->ipv6 ? 0 : p->in.ip.ihl * 4U;
	const struct ip_address sender =
	    p->ipv6 ? ip_address_of6(from.sin6_addr) : ip_address_of4((struct in_addr){p->in.ip.saddr});
	struct icmphdr icmp;

	if (size < (ssize_t)(at + sizeof(icmp)))
		return false;
	memcpy(&icmp, p->in.bytes + at, sizeof(icmp));
	if (icmp.type != (p->ipv6 ? ICMP6_ECHO_REPLY : ICMP_ECHOREPLY) || ntohs(icmp.un.echo.id) != (uint16_t)getpid())
		return false;
	for (struct search *s = p->searches; s < p->searches + p->count; s++)
		if (s->size && ip_address_equals(peer_data_path(s->peer), sender) && s->size == ntohs(icmp.un.echo.sequence)) {
			s->fits = s->size;
			s->size = 0;
			return true;
		}
	return false;
}

static void ping_once(struct pinger *p)
{
	size_t due = 0;
	int64_t start_ms, left_ms;

	for (size_t i = 0; i < p->count; i++)
		if (p->searches[i].size) {
			send_ping(p, &p->searches[i]);
			due++;
		}
	start_ms = clock_steady_ms();
	while (due && (left_ms = start_ms + p->wait_ms - clock_steady_ms()) > 0) {
		if (poll(&(struct pollfd){.fd = p->fd, .events = POLLIN}, 1, (int)left_ms) != 1 || !take_reply(p))
			continue;
		due--;
		if (clock_steady_ms() - start_ms > p->slowest_ms)
			p->slowest_ms = clock_steady_ms() - start_ms;
	}
}

/* Sets the next size of each search: a small ping, the full size, then halves. False: all have ended. */
static bool plan_round(struct pinger *p, int round)
{
	bool any = false;

	for (struct search *s = p->searches; s < p->searches + p->count; s++) {
		if (s->size)
			s->too_long = s->size;
		if (!round)
			s->size = SMALL;
		else if (!s->fits || s->fits + 1 >= s->too_long)
			s->size = 0;
		else
			s->size = round == 1 ? s->too_long - 1 : (s->fits + s->too_long) / 2;
		any |= s->size != 0;
	}
	return any;
}

static void measure_batch(struct pinger *p)
{
	p->slowest_ms = 0;
	for (int round = 0; plan_round(p, round); round++) {
		/* The full size decides whether there is a finding, so it gets the long wait too. */
		p->wait_ms = round <= 1 ? FIRST_WAIT_MS : LEAST_WAIT_MS + 2 * p->slowest_ms;
		for (int i = 0; i < TRIES; i++)
			ping_once(p);
	}
	for (const struct search *s = p->searches; s < p->searches + p->count; s++) {
		s->peer->answers_ping = s->fits;
		s->peer->carried_mtu = s->fits < s->peer->mtu ? s->fits : 0;
	}
	p->count = 0;
}

static void measure(struct facts *facts, int fd, bool ipv6)
{
	const int probe = IP_PMTUDISC_PROBE, buffer_bytes = RECEIVE_BUFFER_BYTES;
	struct pinger *p = calloc(1, sizeof(*p));

	if (!p)
		return;
	p->fd = fd;
	p->ipv6 = ipv6;
	setsockopt(fd, ipv6 ? IPPROTO_IPV6 : IPPROTO_IP, ipv6 ? IPV6_MTU_DISCOVER : IP_MTU_DISCOVER, &probe, sizeof(probe));
	setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &buffer_bytes, sizeof(buffer_bytes));
	setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &buffer_bytes, sizeof(buffer_bytes));
	for (size_t i = 0; i < facts->peer_count; i++) {
		struct peer_facts *peer = &facts->peers[i];

		if (!peer->no_route)
			p->searches[p->count++] = (struct search){.peer = peer, .too_long = peer->mtu + 1};
		if (p->count == BATCH)
			measure_batch(p);
	}
	measure_batch(p);
	free(p);
}

void facts_of_paths(struct facts *facts, struct ip_address source)
{
	const int udp = open_socket(SOCK_DGRAM, 0, source);
	const int icmp = open_socket(SOCK_RAW, ip_address_is6(source) ? IPPROTO_ICMPV6 : IPPROTO_ICMP, source);

	for (size_t i = 0; i < facts->peer_count; i++) {
		struct peer_facts *peer = &facts->peers[i];

		read_route(peer, udp < 0 ? (struct ip_address){0} : source);
		peer->output_blocked = udp >= 0 && is_output_blocked(udp, peer, facts->vxlan_port);
	}
	if (udp >= 0)
		close(udp);
	if (icmp < 0)
		return;
	measure(facts, icmp, ip_address_is6(source));
	close(icmp);
}
