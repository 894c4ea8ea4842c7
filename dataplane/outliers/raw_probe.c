// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/outliers/raw_probe.h"

#include <linux/filter.h>
#include <sys/epoll.h>

#include "dataplane/machine/inject.h"
#include "dataplane/machine/source.h"
#include "lbtables/packet/lb_packet.h"

enum { SNAP_BYTES = LB_IP6_LEN + LB_TCP_MIN };

static uint32_t ip_length(bool ipv6)
{
	return ipv6 ? LB_IP6_LEN : LB_IP_MIN;
}

/* It passes TCP to the probes' ports. A server's answer to a SYN has no IP options. */
static int set_filter(int fd, bool ipv6)
{
	struct sock_filter code[] = {
	    BPF_STMT(BPF_LD | BPF_B | BPF_ABS, ipv6 ? LB_IP6_NEXT : LB_IP_PROTO),
	    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_TCP, 0, 3),
	    BPF_STMT(BPF_LD | BPF_H | BPF_ABS, ip_length(ipv6) + LB_L4_DPORT),
	    BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, LB_PROBE_PORT_FIRST, 0, 1),
	    BPF_STMT(BPF_RET | BPF_K, SNAP_BYTES),
	    BPF_STMT(BPF_RET | BPF_K, 0),
	};
	const struct sock_fprog program = {sizeof(code) / sizeof(code[0]), code};

	return setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof(program));
}

static int open_tap(struct raw_taps *taps, bool ipv6, int events)
{
	const int protocol_be = ipv6 ? LB_ETHERTYPE_IPV6_BE : LB_ETHERTYPE_IPV4_BE;
	int fd, err;

	if (taps->fds[ipv6] >= 0)
		return 0;
	fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, protocol_be);
	if (fd < 0)
		return -errno;
	if (!set_filter(fd, ipv6) && !epoll_ctl(events, EPOLL_CTL_ADD, fd, &(struct epoll_event){.events = EPOLLIN})) {
		taps->fds[ipv6] = fd;
		return 0;
	}
	err = -errno;
	close(fd);
	return err;
}

static int send_segment(const struct raw_probe *probe, uint16_t port, uint8_t flags, uint32_t sequence)
{
	const struct inject_packet packet = {.from = probe->source,
					     .to = probe->server,
					     .from_port = probe->source_port,
					     .to_port = port,
					     .tcp_flags = flags,
					     .sequence = sequence};

	return inject_send(&packet, NULL);
}

int raw_probe_send(const struct raw_probe *probe, const uint16_t *ports, size_t count, struct raw_taps *taps, int events)
{
	int err = open_tap(taps, ip_address_is6(probe->server), events);

	for (size_t i = 0; i < count && !err; i++)
		err = send_segment(probe, ports[i], LB_TCP_SYN, probe->sequence);
	return err;
}

void raw_probe_take(struct raw_probe *probe, const uint16_t *ports, size_t count, const struct raw_answer *answer)
{
	if (answer->to_port != probe->source_port || answer->acknowledged != probe->sequence + 1)
		return;
	if (!ip_address_equals(answer->from, probe->server) || !ip_address_equals(answer->to, probe->source))
		return;
	for (size_t i = 0; i < count; i++) {
		if (ports[i] != answer->from_port || probe->has_answered[i])
			continue;
		probe->has_answered[i] = true;
		if (answer->refuses)
			probe->refusals++;
		else
			probe->acceptances++;
	}
	if (!answer->refuses)
		(void)send_segment(probe, answer->from_port, LB_TCP_RST, answer->acknowledged);
}

static struct ip_address address_at(const uint8_t *field, bool ipv6)
{
	struct in6_addr address;

	if (!ipv6)
		return ip_address_of4((struct in_addr){lb_load32(field)});
	memcpy(&address, field, sizeof(address));
	return ip_address_of6(address);
}

/* Any other segment leaves an answer that no probe takes. */
static struct raw_answer parse(const uint8_t *ip, bool ipv6)
{
	const uint8_t *tcp = ip + ip_length(ipv6);
	const uint8_t flags = tcp[LB_TCP_FLAGS];

	if (!(flags & LB_TCP_ACK) || !(flags & (LB_TCP_SYN | LB_TCP_RST)))
		return (struct raw_answer){0};
	return (struct raw_answer){.from = address_at(ip + (ipv6 ? LB_IP6_SADDR : LB_IP_SADDR), ipv6),
				   .to = address_at(ip + (ipv6 ? LB_IP6_DADDR : LB_IP_DADDR), ipv6),
				   .from_port = ntohs(lb_load16(tcp + LB_L4_SPORT)),
				   .to_port = ntohs(lb_load16(tcp + LB_L4_DPORT)),
				   .acknowledged = ntohl(lb_load32(tcp + LB_TCP_ACK_SEQ)),
				   .refuses = flags & LB_TCP_RST};
}

bool raw_taps_read(const struct raw_taps *taps, struct raw_answer *answer)
{
	for (int ipv6 = 0; ipv6 <= 1; ipv6++) {
		uint8_t ip[SNAP_BYTES] = {0};

		if (taps->fds[ipv6] < 0 || recv(taps->fds[ipv6], ip, sizeof(ip), 0) < 0)
			continue;
		*answer = parse(ip, ipv6);
		return true;
	}
	return false;
}

void raw_taps_close(struct raw_taps *taps, int events)
{
	for (int ipv6 = 0; ipv6 <= 1; ipv6++) {
		if (taps->fds[ipv6] < 0)
			continue;
		epoll_ctl(events, EPOLL_CTL_DEL, taps->fds[ipv6], NULL);
		close(taps->fds[ipv6]);
		taps->fds[ipv6] = -1;
	}
}
