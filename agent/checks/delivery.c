// SPDX-License-Identifier: BSD-2-Clause
#include "agent/checks/delivery.h"

#include <linux/filter.h>
#include <netpacket/packet.h>
#include <sys/epoll.h>

#include "agent/checks/socket.h"
#include "dataplane/machine/inject.h"
#include "dataplane/machine/source.h"
#include "lbtables/director/director.h"
#include "lbtables/packet/lb_packet.h"

enum { SNAP_BYTES = 96, READS_MAX = 256 };
_Static_assert((int)CHECK_LONG_SIZE <= INJECT_PAYLOAD_MAX, "");

static int set_filter(int fd, struct sock_filter *code, uint32_t count)
{
	const struct sock_fprog program = {(uint16_t)count, code};

	return setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof(program)) ? -errno : 0;
}

/* A socket for one protocol sees only what tc leaves to the kernel, so it costs forwarded packets nothing. */
static int listen_for(struct check_deliveries *all, struct ip_address sender)
{
	const bool ipv6 = ip_address_is6(sender);
	struct sock_filter code[CHECK_DELIVERY_SENDERS_MAX + 3] = {
	    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, ipv6 ? LB_IP6_SADDR + 12 : LB_IP_SADDR)};
	struct check_tap *tap = &all->taps[ipv6];
	const uint32_t count = tap->sender_count + 1;
	int err;

	if (tap->fd < 0) {
		tap->fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC,
				 ipv6 ? LB_ETHERTYPE_IPV6_BE : LB_ETHERTYPE_IPV4_BE);
		if (tap->fd < 0)
			return -errno;
		err = check_io_watch(all->io, EPOLL_CTL_ADD, tap->fd, EPOLLIN, CHECK_EVENT_DELIVERY);
		if (err) {
			check_io_close(all->io, &tap->fd);
			return err;
		}
	}
	if (count > CHECK_DELIVERY_SENDERS_MAX)
		return 0;
	for (uint32_t i = 0; i < tap->sender_count; i++)
		if (tap->senders[i] == ntohl(sender.in6.s6_addr32[3]))
			return 0;
	tap->senders[count - 1] = ntohl(sender.in6.s6_addr32[3]);
	for (uint32_t i = 0; i < count; i++)
		code[1 + i] = (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, tap->senders[i], (uint8_t)(count - i), 0);
	code[1 + count] = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, count == CHECK_DELIVERY_SENDERS_MAX ? SNAP_BYTES : 0);
	code[2 + count] = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, SNAP_BYTES);
	err = set_filter(tap->fd, code, count + 3);
	if (!err)
		tap->sender_count = count;
	return err;
}

/* The socket drops the answer. Without it the kernel would send a reset to the service's address, and so to any server. */
static int take_port(struct check_attempt *attempt)
{
	const bool udp = attempt->way.udp;
	const int family = ip_address_is6(attempt->address) ? AF_INET6 : AF_INET;
	const int fd = socket(family, (udp ? SOCK_DGRAM : SOCK_STREAM) | SOCK_CLOEXEC, 0);
	struct sockaddr_in6 own = {0}; /* the port has the same place in both families */

	attempt->delivery.fd = fd;
	if (fd < 0)
		return -errno;
	if (set_filter(fd, &(struct sock_filter)BPF_STMT(BPF_RET | BPF_K, 0), 1))
		return -errno;
	if (source_bind(fd, attempt->source, false))
		return -errno;
	if (!udp && listen(fd, 1))
		return -errno;
	if (getsockname(fd, (struct sockaddr *)&own, &(socklen_t){sizeof(own)}))
		return -errno;
	attempt->delivery.port = ntohs(own.sin6_port);
	return 0;
}

/* A server that lacks the address may route the packet back, and the low TTL keeps another server from getting it. */
static int send_to(const struct check_attempt *attempt, struct ip_address frontend, uint8_t tcp_flags)
{
	const struct check_way *way = &attempt->way;
	uint8_t payload[CHECK_LONG_SIZE];
	struct inject_packet packet = {
	    .from = attempt->source,
	    .to = frontend,
	    .from_port = attempt->delivery.port,
	    .to_port = way->port,
	    .ttl = LB_TTL_PLACED,
	    .sequence = attempt->delivery.sequence,
	    .payload = payload,
	};

	if (tcp_flags == LB_TCP_RST)
		packet.sequence++; /* the SYN took a number */
	if (way->udp)
		packet.payload_size = check_socket_payload(&attempt->plan->spec.request, attempt->delivery.port, payload);
	else
		packet.tcp_flags = tcp_flags;
	return inject_send(&packet, &(struct inject_way){attempt->address, attempt->source, way->forward, way->tunnel_port});
}

static void release(struct check_deliveries *all, struct check_attempt *attempt)
{
	struct check_attempt **link = &all->running;

	while (*link != attempt)
		link = &(*link)->delivery.next;
	*link = attempt->delivery.next;
	if (attempt->delivery.fd >= 0)
		close(attempt->delivery.fd);
	attempt->step = CHECK_STEP_OVER;
}

static void fail(struct check_deliveries *all, struct check_attempt *attempt, uint32_t frontend, const char *verb, const char *cure)
{
	release(all, attempt);
	check_attempt_finish(all->io, attempt, CHECK_FAILED, "%s %s by %s; %s", verb,
			     ip_endpoint_text(attempt->frontends[frontend], attempt->way.port).text,
			     director_forward_name(attempt->way.forward), cure);
}

static int ask_frontends(struct check_deliveries *all, const struct check_attempt *attempt)
{
	for (uint32_t i = 0; i < attempt->way.frontend_count; i++) {
		int err = listen_for(all, attempt->frontends[i]);

		if (err)
			return err;
		err = send_to(attempt, attempt->frontends[i], LB_TCP_SYN);
		if (err)
			return err;
	}
	return 0;
}

void check_delivery_start(struct check_deliveries *all, struct check_attempt *attempt)
{
	int err;

	attempt->step = CHECK_STEP_DELIVERY;
	attempt->delivery.next = all->running;
	attempt->delivery.sequence = arc4random();
	attempt->delivery.awaited = (1U << attempt->way.frontend_count) - 1;
	all->running = attempt;
	if (!ip_address_is_set(attempt->source))
		attempt->source = source_towards(attempt->address);
	err = take_port(attempt);
	if (!err)
		err = ask_frontends(all, attempt);
	if (!err)
		return;
	release(all, attempt);
	check_attempt_finish_errno(all->io, attempt, -err);
}

static void take_answer(struct check_deliveries *all, struct check_attempt *attempt, uint32_t frontend, uint8_t tcp_flags)
{
	char reason[CHECK_REASON_SIZE];

	attempt->delivery.awaited &= ~(1U << frontend);
	if (tcp_flags & LB_TCP_RST) {
		if (!attempt->way.needs_one || !attempt->delivery.awaited)
			fail(all, attempt, frontend, "refuses at", "let it listen on that address");
		return;
	}
	if (!attempt->way.udp)
		(void)send_to(attempt, attempt->frontends[frontend], LB_TCP_RST);
	if (attempt->delivery.awaited && !attempt->way.needs_one)
		return;
	release(all, attempt);
	check_attempt_finish(all->io, attempt, CHECK_PASSED, "%s", strcpy(reason, attempt->reason));
}

static bool is_answer_to(const struct check_attempt *attempt, uint8_t protocol, const uint8_t *l4)
{
	if (ntohs(lb_load16(l4 + LB_L4_DPORT)) != attempt->delivery.port)
		return false;
	if (ntohs(lb_load16(l4 + LB_L4_SPORT)) != attempt->way.port)
		return false;
	if (attempt->way.udp)
		return protocol == IPPROTO_UDP;
	return protocol == IPPROTO_TCP && ntohl(lb_load32(l4 + LB_TCP_SEQ + sizeof(uint32_t))) == attempt->delivery.sequence + 1;
}

static void take_packet(struct check_deliveries *all, const uint8_t *ip, bool ipv6)
{
	const uint8_t *l4 = ip + (ipv6 ? LB_IP6_LEN : (ip[0] & 15) * 4);
	const uint8_t protocol = ip[ipv6 ? LB_IP6_NEXT : LB_IP_PROTO];
	struct ip_address sender = ip_address_of4((struct in_addr){lb_load32(ip + LB_IP_SADDR)});

	if (ipv6)
		memcpy(&sender, ip + LB_IP6_SADDR, sizeof(sender));
	for (struct check_attempt *a = all->running; a; a = a->delivery.next) {
		if (!is_answer_to(a, protocol, l4))
			continue;
		for (uint32_t i = 0; i < a->way.frontend_count; i++) {
			if (ip_address_equals(a->frontends[i], sender)) {
				take_answer(all, a, i, a->way.udp ? 0 : l4[LB_TCP_FLAGS]);
				return;
			}
		}
	}
}

void check_deliveries_ready(struct check_deliveries *all)
{
	for (int ipv6 = 0; ipv6 <= 1; ipv6++) {
		if (all->taps[ipv6].fd < 0)
			continue;
		for (int reads = 0; reads < READS_MAX; reads++) {
			uint8_t ip[SNAP_BYTES] = {0};

			if (recv(all->taps[ipv6].fd, ip, sizeof(ip), 0) < 0)
				break;
			take_packet(all, ip, ipv6);
		}
	}
}

void check_delivery_expire(struct check_deliveries *all, struct check_attempt *attempt)
{
	fail(all, attempt, (uint32_t)__builtin_ctz(attempt->delivery.awaited), "no answer from",
	     attempt->way.forward == LB_FORWARD_DR ? "give it that address" : "give it that address and the tunnel");
}
