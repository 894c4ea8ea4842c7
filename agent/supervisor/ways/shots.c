// SPDX-License-Identifier: BSD-2-Clause
#include "agent/supervisor/ways/shots.h"

#include <errno.h>
#include <linux/filter.h>
#include <netinet/ip6.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "dataplane/machine/echo.h"
#include "lbtables/director/lb_director_types.h"

enum {
	SNAP_BYTES = 160, /* an IPv6 error with the quoted headers; a SYN's answer with all options */
	TAP_BUFFER_BYTES = 2 << 20,
	BURST = 16, /* shots, after which the sender pauses for a millisecond */
	READS_MAX = 256,
	/* A shot's TCP number is its volley's, plus its index shifted by this. A reset may acknowledge the payload too. */
	INDEX_SHIFT = 14,
};
_Static_assert(SHOT_SIZE_MAX < 1 << INDEX_SHIFT && SHOTS_MAX <= 1 << 16, "");

struct volley {
	struct shooter *shooter;
	struct shot *shots;
	uint32_t sent, awaited;
	uint32_t number;
	uint64_t last_sent_ms;
};

uint16_t shots_headers(struct ip_address server)
{
	return (ip_address_is6(server) ? LB_IP6_LEN : LB_IP_MIN) + LB_TCP_MIN;
}

/* It passes ICMP, IPv6 fragments, and TCP to the probes' ports. */
static int set_filter(int fd, bool ipv6)
{
	struct sock_filter code[] = {
	    BPF_STMT(BPF_LD | BPF_B | BPF_ABS, ipv6 ? LB_IP6_NEXT : LB_IP_PROTO),
	    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ipv6 ? IPPROTO_ICMPV6 : IPPROTO_ICMP, 4, 0),
	    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_FRAGMENT, 3, 0),
	    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_TCP, 0, 3),
	    BPF_STMT(BPF_LD | BPF_H | BPF_ABS, (ipv6 ? LB_IP6_LEN : LB_IP_MIN) + LB_L4_DPORT),
	    BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, LB_PROBE_PORT_FIRST, 0, 1),
	    BPF_STMT(BPF_RET | BPF_K, SNAP_BYTES),
	    BPF_STMT(BPF_RET | BPF_K, 0),
	};
	const struct sock_fprog program = {sizeof(code) / sizeof(code[0]), code};

	return setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof(program));
}

static int open_tap(struct shooter *shooter, bool ipv6)
{
	int fd, err;

	if (shooter->taps[ipv6] >= 0)
		return 0;
	fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, ipv6 ? LB_ETHERTYPE_IPV6_BE : LB_ETHERTYPE_IPV4_BE);
	if (fd < 0)
		return -errno;
	if (set_filter(fd, ipv6)) {
		err = -errno;
		close(fd);
		return err;
	}
	(void)setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &(int){TAP_BUFFER_BYTES}, sizeof(int));
	shooter->taps[ipv6] = fd;
	return 0;
}

void shots_close_taps(struct shooter *shooter)
{
	for (int ipv6 = 0; ipv6 <= 1; ipv6++) {
		if (shooter->taps[ipv6] >= 0)
			close(shooter->taps[ipv6]);
		shooter->taps[ipv6] = -1;
	}
}

/* -- sending ----------------------------------------------------------------------------------- */

static uint32_t number_of(const struct volley *v, uint32_t index)
{
	return v->number + (index << INDEX_SHIFT);
}

/* A server that lacks the address may route the packet back, and the low TTL keeps another server from getting it. */
static int send_packet(const struct shot *shot, struct inject_packet packet)
{
	const bool is_delivered = shot->way.forward >= LB_FORWARD_DR;

	packet.from = shot->from;
	packet.to = shot->to;
	packet.ttl = is_delivered ? LB_TTL_PLACED : 0;
	return inject_send(&packet, is_delivered ? &shot->way : NULL);
}

static int send_shot(const struct volley *v, uint32_t index)
{
	const struct shot *shot = &v->shots[index];
	struct inject_packet packet = {.from_port = shot->from_port, .to_port = shot->to_port, .sequence = number_of(v, index)};
	uint16_t headers = shots_headers(shot->to);

	if (shot->kind == SHOT_PING) {
		packet = (struct inject_packet){.is_ping = true, .from_port = (uint16_t)v->number, .to_port = (uint16_t)index};
		headers -= LB_TCP_MIN - LB_ICMP_LEN;
	} else if (shot->kind == SHOT_ACK) {
		packet.tcp_flags = LB_TCP_ACK;
		packet.acknowledged = packet.sequence;
	} else {
		packet.tcp_flags = LB_TCP_SYN;
	}
	if (shot->size > headers)
		packet.padding = (uint16_t)(shot->size - headers);
	return send_packet(shot, packet);
}

/* Also of a SYN that seems lost, because the server would keep that handshake, and its port, for a minute. */
static void end_handshake(const struct volley *v, uint32_t index)
{
	const struct shot *shot = &v->shots[index];

	(void)send_packet(shot, (struct inject_packet){.from_port = shot->from_port,
						       .to_port = shot->to_port,
						       .tcp_flags = LB_TCP_RST,
						       .sequence = number_of(v, index) + 1});
}

/* -- answers ----------------------------------------------------------------------------------- */

/* An IP packet in a buffer that is padded with zeros. */
struct packet {
	struct ip_address from, to;
	uint8_t protocol; /* 0: it is a later fragment */
	const uint8_t *l4;
};

static struct packet parse4(const uint8_t *ip)
{
	struct packet packet = {.from = ip_address_of4((struct in_addr){lb_load32(ip + LB_IP_SADDR)}),
				.to = ip_address_of4((struct in_addr){lb_load32(ip + LB_IP_DADDR)}),
				.l4 = ip + (size_t)(ip[0] & 15) * 4};

	if (!(ntohs(lb_load16(ip + offsetof(struct iphdr, frag_off))) & IP_OFFMASK))
		packet.protocol = ip[LB_IP_PROTO];
	return packet;
}

static struct packet parse6(const uint8_t *ip)
{
	struct packet packet = {.protocol = ip[LB_IP6_NEXT], .l4 = ip + LB_IP6_LEN};
	struct ip6_frag fragment;

	memcpy(&packet.from, ip + LB_IP6_SADDR, sizeof(packet.from));
	memcpy(&packet.to, ip + LB_IP6_DADDR, sizeof(packet.to));
	if (packet.protocol != IPPROTO_FRAGMENT)
		return packet;
	memcpy(&fragment, packet.l4, sizeof(fragment));
	packet.protocol = fragment.ip6f_offlg & IP6F_OFF_MASK ? 0 : fragment.ip6f_nxt;
	packet.l4 += sizeof(fragment);
	return packet;
}

static struct packet parse(const uint8_t *ip, bool ipv6)
{
	return ipv6 ? parse6(ip) : parse4(ip);
}

/* NULL: no such shot awaits an answer. */
static struct shot *awaiting(const struct volley *v, uint32_t index, struct ip_address server, bool is_ping)
{
	struct shot *shot;

	if (index >= v->sent)
		return NULL;
	shot = &v->shots[index];
	if (shot->result != SHOT_LOST || (shot->kind == SHOT_PING) != is_ping)
		return NULL;
	return ip_address_equals(shot->to, server) ? shot : NULL;
}

static struct shot *find_ping(const struct volley *v, const uint8_t *icmp, struct ip_address server)
{
	struct icmphdr header;

	memcpy(&header, icmp, sizeof(header));
	if (ntohs(header.un.echo.id) != (uint16_t)v->number)
		return NULL;
	return awaiting(v, ntohs(header.un.echo.sequence), server, true);
}

static struct shot *find_segment(const struct volley *v, const uint8_t *number, struct ip_address server)
{
	return awaiting(v, (ntohl(lb_load32(number)) - v->number) >> INDEX_SHIFT, server, false);
}

static void conclude(struct volley *v, struct shot *shot, enum shot_result result)
{
	if (!shot)
		return;
	shot->result = result;
	v->awaited--;
	v->shooter->slowest_ms = (int)(dp_now_ms() - v->last_sent_ms);
}

static uint16_t mss_of(const uint8_t *tcp)
{
	const uint8_t *end = tcp + (size_t)(tcp[LB_TCP_FLAGS - 1] >> 4) * 4;
	const uint8_t *option = tcp + LB_TCP_MIN;

	while (option + TCPOLEN_MAXSEG <= end && *option != TCPOPT_EOL) {
		if (*option == TCPOPT_MAXSEG)
			return ntohs(lb_load16(option + 2));
		if (*option == TCPOPT_NOP)
			option++;
		else if (option[1] >= 2)
			option += option[1];
		else
			break;
	}
	return 0;
}

/* RFC 9293, 3.5.2: the reset of an ACK has that one's number as its own. */
static void take_segment(struct volley *v, const struct packet *packet)
{
	const uint8_t flags = packet->l4[LB_TCP_FLAGS];
	struct shot *shot = find_segment(v, packet->l4 + (flags & LB_TCP_ACK ? LB_TCP_ACK_SEQ : LB_TCP_SEQ), packet->from);

	if (!shot || ntohs(lb_load16(packet->l4 + LB_L4_SPORT)) != shot->to_port)
		return;
	if (flags & LB_TCP_RST) {
		conclude(v, shot, shot->kind == SHOT_SYN ? SHOT_REFUSED : SHOT_ANSWERED);
	} else if (flags & LB_TCP_SYN) {
		shot->mss = mss_of(packet->l4);
		conclude(v, shot, SHOT_ANSWERED);
		end_handshake(v, (uint32_t)(shot - v->shots));
	}
}

static bool says_too_big(const uint8_t *icmp, bool ipv6)
{
	if (ipv6)
		return icmp[0] == ICMP6_PACKET_TOO_BIG;
	return icmp[0] == ICMP_DEST_UNREACH && icmp[1] == ICMP_FRAG_NEEDED;
}

static void take_icmp(struct volley *v, const struct packet *packet, bool ipv6)
{
	const struct packet quoted = parse(packet->l4 + LB_ICMP_LEN, ipv6);

	if (packet->l4[0] == (ipv6 ? ICMP6_ECHO_REPLY : ICMP_ECHOREPLY))
		conclude(v, find_ping(v, packet->l4, packet->from), SHOT_ANSWERED);
	if (!says_too_big(packet->l4, ipv6))
		return;
	if (quoted.protocol == IPPROTO_TCP)
		conclude(v, find_segment(v, quoted.l4 + LB_TCP_SEQ, quoted.to), SHOT_TOO_BIG);
	else
		conclude(v, find_ping(v, quoted.l4, quoted.to), SHOT_TOO_BIG);
}

static void read_tap(struct volley *v, bool ipv6)
{
	for (int reads = 0; reads < READS_MAX; reads++) {
		uint8_t ip[SNAP_BYTES] = {0};
		struct packet packet;

		if (recv(v->shooter->taps[ipv6], ip, sizeof(ip), 0) < 0)
			return;
		packet = parse(ip, ipv6);
		if (packet.protocol == IPPROTO_TCP)
			take_segment(v, &packet);
		else if (packet.protocol == (ipv6 ? IPPROTO_ICMPV6 : IPPROTO_ICMP))
			take_icmp(v, &packet, ipv6);
	}
}

/* It reads once more after the time is over, because this thread may have been stalled. */
static int collect(struct volley *v, int wait_ms, bool is_last)
{
	const uint64_t until_ms = dp_now_ms() + (uint64_t)wait_ms;
	int left_ms = wait_ms;

	while (v->awaited || !is_last) {
		struct pollfd fds[] = {
		    {v->shooter->taps[0], POLLIN, 0}, {v->shooter->taps[1], POLLIN, 0}, {v->shooter->stop, POLLIN, 0}};

		(void)poll(fds, 3, left_ms > 0 ? left_ms : 0);
		if (fds[2].revents)
			return -ECANCELED;
		for (int ipv6 = 0; ipv6 <= 1; ipv6++)
			if (fds[ipv6].revents)
				read_tap(v, ipv6);
		if (left_ms <= 0)
			break;
		left_ms = (int)(int64_t)(until_ms - dp_now_ms());
	}
	return 0;
}

static int send_all(struct volley *v, uint32_t count)
{
	uint32_t burst = 0;

	while (v->sent < count) {
		struct shot *shot = &v->shots[v->sent++];
		int err;

		if (!ip_address_is_set(shot->to))
			continue;
		err = open_tap(v->shooter, ip_address_is6(shot->to));
		if (err)
			return err;
		if (send_shot(v, v->sent - 1))
			continue;
		shot->result = SHOT_LOST;
		v->awaited++;
		v->last_sent_ms = dp_now_ms();
		if (++burst % BURST == 0 && collect(v, 1, false))
			return -ECANCELED;
	}
	return 0;
}

int shots_fire(struct shooter *shooter, struct shot *shots, uint32_t count, int wait_ms)
{
	struct volley v = {.shooter = shooter, .shots = shots, .number = arc4random()};
	int err;

	for (uint32_t i = 0; i < count; i++) {
		shots[i].result = SHOT_UNSENT;
		shots[i].mss = 0;
	}
	err = send_all(&v, count);
	if (!err)
		err = collect(&v, wait_ms, true);
	for (uint32_t i = 0; i < v.sent; i++)
		if (shots[i].kind == SHOT_SYN && shots[i].result == SHOT_LOST)
			end_handshake(&v, i);
	return err;
}
