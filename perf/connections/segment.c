// SPDX-License-Identifier: BSD-2-Clause
#include "perf/connections/segment.h"

#include <netinet/tcp.h>
#include <string.h>

#include "lbtables/packet/lb_packet.h"
#include "perf/packet_world.h"

enum { HOPS = 64, TCP_WINDOW = 14, GUE_BYTES = 4 };

/* Of 32-bit words. */
static uint16_t checksum(const uint8_t *bytes, uint32_t length, uint64_t sum)
{
	for (uint32_t i = 0; i < length; i += 4)
		sum += lb_load32(bytes + i);
	return (uint16_t)~lb_fold(sum);
}

/* In both families the addresses lie right before the segment. */
static uint16_t tcp_checksum(const uint8_t *tcp, uint32_t length, bool ipv6)
{
	const uint32_t addresses = ipv6 ? 32 : 8;

	return checksum(tcp - addresses, addresses + length, htonl(LB_PROTO_TCP + length));
}

static uint8_t *write_options(const struct segment *s, uint8_t *at)
{
	static const uint8_t mss[] = {TCPOPT_MAXSEG, TCPOLEN_MAXSEG, 1440 >> 8, 1440 & 0xff};
	static const uint8_t sack[] = {TCPOPT_SACK_PERMITTED, TCPOLEN_SACK_PERMITTED};
	static const uint8_t scale[] = {TCPOPT_NOP, TCPOPT_WINDOW, TCPOLEN_WINDOW, 7};
	static const uint8_t padding[] = {TCPOPT_NOP, TCPOPT_NOP};
	const bool is_syn = s->flags & LB_TCP_SYN;

	if (is_syn)
		at = mempcpy(at, mss, sizeof(mss));
	if (is_syn != s->has_stamp)
		at = mempcpy(at, padding, sizeof(padding));
	if (is_syn)
		at = mempcpy(at, sack, sizeof(sack));
	if (s->has_stamp) {
		at[0] = TCPOPT_TIMESTAMP;
		at[1] = TCPOLEN_TIMESTAMP;
		lb_store32(at + 2, htonl(s->stamp));
		lb_store32(at + 6, htonl(s->echo));
		at += TCPOLEN_TIMESTAMP;
	}
	return is_syn ? mempcpy(at, scale, sizeof(scale)) : at;
}

static uint16_t write_tcp(const struct segment *s, uint8_t *tcp)
{
	uint8_t *end = write_options(s, tcp + LB_TCP_MIN);

	lb_store16(tcp + LB_L4_SPORT, htons(s->tuple.from_port));
	lb_store16(tcp + LB_L4_DPORT, htons(s->tuple.to_port));
	lb_store32(tcp + LB_TCP_SEQ, htonl(s->seq));
	lb_store32(tcp + LB_TCP_ACK_SEQ, htonl(s->ack));
	tcp[LB_TCP_OFFSET] = (uint8_t)((end - tcp) / 4 << 4);
	tcp[LB_TCP_FLAGS] = s->flags;
	lb_store16(tcp + TCP_WINDOW, htons(s->window));
	if (s->flags & SEGMENT_PSH)
		end = mempcpy(end, s->data, sizeof(s->data));
	return (uint16_t)(end - tcp);
}

static void write_ipv4(const struct tuple *tuple, uint16_t payload, uint8_t *ip)
{
	ip[0] = LB_IP_PLAIN;
	lb_store16(ip + LB_IP_TOTAL, htons(LB_IP_MIN + payload));
	lb_store16(ip + LB_IP_FRAGMENT, LB_IP_DF_BE);
	ip[LB_IP_TTL] = HOPS;
	ip[LB_IP_PROTO] = LB_PROTO_TCP;
	lb_store32(ip + LB_IP_SADDR, tuple->from.s6_addr32[3]);
	lb_store32(ip + LB_IP_DADDR, tuple->to.s6_addr32[3]);
	lb_store16(ip + LB_IP_CHECK, checksum(ip, LB_IP_MIN, 0));
}

static void write_ipv6(const struct tuple *tuple, uint16_t payload, uint8_t *ip)
{
	ip[0] = 6 << 4;
	lb_store16(ip + LB_IP6_PAYLOAD, htons(payload));
	ip[LB_IP6_NEXT] = LB_PROTO_TCP;
	ip[LB_IP6_HOPS] = HOPS;
	memcpy(ip + LB_IP6_SADDR, &tuple->from, sizeof(tuple->from));
	memcpy(ip + LB_IP6_DADDR, &tuple->to, sizeof(tuple->to));
}

void segment_write(const struct segment *s, struct frame *frame)
{
	const bool ipv6 = !IN6_IS_ADDR_V4MAPPED(&s->tuple.to);
	uint8_t *ip = frame->bytes + LB_AT_IP, *tcp = ip + (ipv6 ? LB_IP6_LEN : LB_IP_MIN);
	uint16_t length;

	memset(frame->bytes, 0, LB_AT_IP + LB_IP6_LEN + LB_TCP_MIN);
	lb_copy_mac(frame->bytes, own_mac);
	lb_copy_mac(frame->bytes + LB_ETH_SOURCE, router_mac);
	lb_store16(frame->bytes + LB_ETH_TYPE, ipv6 ? LB_ETHERTYPE_IPV6_BE : LB_ETHERTYPE_IPV4_BE);
	length = write_tcp(s, tcp);
	if (ipv6)
		write_ipv6(&s->tuple, length, ip);
	else
		write_ipv4(&s->tuple, length, ip);
	lb_store16(tcp + LB_TCP_CHECK, tcp_checksum(tcp, length, ipv6));
	frame->length = (uint32_t)(tcp + length - frame->bytes);
}

static bool read_options(const uint8_t *at, const uint8_t *end, struct segment *s)
{
	while (at < end && *at != TCPOPT_EOL) {
		if (*at == TCPOPT_NOP) {
			at++;
			continue;
		}
		if (end - at < 2 || at[1] < 2 || at[1] > end - at)
			return false;
		if (*at == TCPOPT_TIMESTAMP && at[1] == TCPOLEN_TIMESTAMP) {
			s->has_stamp = true;
			s->stamp = ntohl(lb_load32(at + 2));
			s->echo = ntohl(lb_load32(at + 6));
		}
		at += at[1];
	}
	return true;
}

static const char *read_tcp(const uint8_t *tcp, uint32_t length, bool ipv6, struct segment *s)
{
	uint32_t header, data;

	if (length < LB_TCP_MIN)
		return "a wrong length";
	s->tuple.from_port = ntohs(lb_load16(tcp + LB_L4_SPORT));
	s->tuple.to_port = ntohs(lb_load16(tcp + LB_L4_DPORT));
	s->seq = ntohl(lb_load32(tcp + LB_TCP_SEQ));
	s->ack = ntohl(lb_load32(tcp + LB_TCP_ACK_SEQ));
	s->flags = tcp[LB_TCP_FLAGS];
	s->window = ntohs(lb_load16(tcp + TCP_WINDOW));
	header = (tcp[LB_TCP_OFFSET] >> 4) * 4U;
	data = s->flags & SEGMENT_PSH ? SEGMENT_DATA_BYTES : 0;
	if (header < LB_TCP_MIN || header + data != length)
		return "a wrong length";
	if (!read_options(tcp + LB_TCP_MIN, tcp + header, s))
		return "malformed TCP options";
	if (data)
		memcpy(s->data, tcp + header, sizeof(s->data));
	return tcp_checksum(tcp, length, ipv6) ? "a wrong TCP checksum" : NULL;
}

static const char *read_ipv6(const uint8_t *ip, uint32_t room, struct segment *s)
{
	const uint32_t payload = ntohs(lb_load16(ip + LB_IP6_PAYLOAD));

	if (LB_IP6_LEN + payload > room)
		return "a wrong length";
	if (ip[0] >> 4 != 6 || ip[LB_IP6_NEXT] != LB_PROTO_TCP || !ip[LB_IP6_HOPS])
		return "a wrong IP header";
	memcpy(&s->tuple.from, ip + LB_IP6_SADDR, sizeof(s->tuple.from));
	memcpy(&s->tuple.to, ip + LB_IP6_DADDR, sizeof(s->tuple.to));
	return read_tcp(ip + LB_IP6_LEN, payload, true, s);
}

/* *length: the room for the packet, and then its length. */
static const char *check_ipv4(const uint8_t *ip, uint32_t *length)
{
	const uint32_t total = ntohs(lb_load16(ip + LB_IP_TOTAL));

	if (total < LB_IP_MIN + LB_TCP_MIN || total > *length)
		return "a wrong length";
	if (ip[0] != LB_IP_PLAIN || !ip[LB_IP_TTL] || lb_load16(ip + LB_IP_FRAGMENT) & ~LB_IP_DF_BE)
		return "a wrong IP header";
	*length = total;
	return checksum(ip, LB_IP_MIN, 0) ? "a wrong IP checksum" : NULL;
}

static uint32_t tunnel_bytes(const uint8_t *ip)
{
	const uint32_t with_udp = LB_IP_MIN + LB_UDP_LEN;

	if (ip[LB_IP_PROTO] == IPPROTO_IPIP)
		return LB_IP_MIN;
	if (ip[LB_IP_PROTO] != LB_PROTO_UDP)
		return 0;
	return ip[with_udp] == LB_IP_PLAIN ? with_udp : with_udp + GUE_BYTES; /* GUE's variant 1 has no header */
}

static const char *read_ipv4(const uint8_t *ip, uint32_t length, struct segment *s)
{
	const uint32_t tunnel = tunnel_bytes(ip);
	const char *wrong = check_ipv4(ip, &length);

	if (!wrong && tunnel) {
		s->tunnel_be = lb_load32(ip + LB_IP_DADDR);
		ip += tunnel;
		length -= tunnel;
		wrong = check_ipv4(ip, &length);
	}
	if (wrong)
		return wrong;
	if (ip[LB_IP_PROTO] != LB_PROTO_TCP)
		return "a wrong IP header";
	s->tuple.from = address_mapped(ntohl(lb_load32(ip + LB_IP_SADDR)));
	s->tuple.to = address_mapped(ntohl(lb_load32(ip + LB_IP_DADDR)));
	return read_tcp(ip + LB_IP_MIN, length - LB_IP_MIN, false, s);
}

const char *segment_read(const struct frame *frame, struct segment *s)
{
	const uint16_t type_be = lb_load16(frame->bytes + LB_ETH_TYPE);

	*s = (struct segment){0};
	if (frame->length < LB_AT_L4 || frame->length > FRAME_BYTES_MAX)
		return "a wrong length";
	if (type_be == LB_ETHERTYPE_IPV6_BE)
		return read_ipv6(frame->bytes + LB_AT_IP, frame->length - LB_AT_IP, s);
	if (type_be == LB_ETHERTYPE_IPV4_BE)
		return read_ipv4(frame->bytes + LB_AT_IP, frame->length - LB_AT_IP, s);
	return "a wrong EtherType";
}
