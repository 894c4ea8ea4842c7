/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_PACKET_LB_PACKET6_H
#define FL_LBTABLES_PACKET_LB_PACKET6_H
/*
 * Parsing IPv6 (RFC 8200) and ICMPv6 errors (RFC 4443). lb_parse6 walks the headers once, into this CPU's lb_packet6.
 * From that, lb_parse_ip6 and lb_parse_ports6 fill a struct lb_ip whose addresses are the client's pseudo address and
 * the frontend's handle.
 */
#include "lbtables/frontend/lb_client6.h"

enum {
	LB_PROTO_HOP_OPTIONS = 0,
	LB_PROTO_ROUTING = 43,
	LB_PROTO_FRAGMENT = 44,
	LB_PROTO_ICMP6 = 58,
	LB_PROTO_NONE = 59,
	LB_PROTO_OPTIONS = 60,

	LB_FRAGMENT6_PLACE = 2,
	LB_FRAGMENT6_ID = 4,
	LB_FRAGMENT6_OFFSET_BE = LB_BE16(0xfff8),
	LB_FRAGMENT6_MORE_BE = LB_BE16(1),
	LB_ROUTING_LEFT = 3,

	LB_ICMP6_UNREACHABLE = 1,
	LB_ICMP6_ECHO = 128,
	LB_ICMP6_ECHO_REPLY = 129,
	LB_ICMP6_TOO_BIG = 2,
	LB_ICMP6_TIME_EXCEEDED = 3,
	LB_ICMP6_BAD_PARAMETER = 4,
	LB_ICMP6_PROHIBITED = 1, /* codes of the first */
	LB_ICMP6_NO_PORT = 4,
};

/* n, at most max, in a register whose bound the verifier knows. */
lb_inline uint64_t lb_bounded(uint64_t n, uint64_t max)
{
	__asm__ __volatile__("" : "+r"(n));
	if (n > max)
		n = max;
	__asm__ __volatile__("" : "+r"(n));
	return n;
}

lb_inline uint8_t lb_traffic_class(const uint8_t *ip)
{
	return (uint8_t)(lb_swap16(lb_load16(ip)) >> 4);
}

lb_inline bool lb_is_extension(uint32_t proto)
{
	return proto == LB_PROTO_HOP_OPTIONS || proto == LB_PROTO_ROUTING || proto == LB_PROTO_FRAGMENT ||
	       proto == LB_PROTO_OPTIONS;
}

/* Steps over the extension header at p6->header. Returns whether the walk goes on. A header that is not for this node to
 * skip ends it with LB_PROTO_NONE, and the packet is the kernel's. */
lb_cold int lb_parse_extension(struct lb_env *env, LB_ENV_HOOK *hook, uint32_t at)
{
	struct lb_packet6 *p6 = env ? lb_packet6(env) : (struct lb_packet6 *)0;
	uint32_t proto, length;
	struct lb_frame frame;
	const uint8_t *header;

	if (!p6)
		return 0;
	frame = lb_env_frame(env, hook);
	header = frame.data + lb_bounded(at + p6->header, LB_HEADERS6_MAX);
	proto = p6->proto;
	p6->proto = LB_PROTO_NONE;
	if (header + 8 > frame.end)
		return 0;
	length = proto == LB_PROTO_FRAGMENT ? LB_FRAGMENT6_LEN : (header[1] + 1U) * 8;
	/* Options behind a fragment header belong to the payload, which a translation would have to shorten. */
	if (p6->header + length > p6->total || p6->header + length > LB_HEADER6_MAX || p6->fragment_be ||
	    (proto == LB_PROTO_HOP_OPTIONS && p6->header != LB_IP6_LEN) || (proto == LB_PROTO_ROUTING && header[LB_ROUTING_LEFT]))
		return 0;
	if (proto == LB_PROTO_FRAGMENT) {
		p6->fragment_be = lb_load16(header + LB_FRAGMENT6_PLACE) & (LB_FRAGMENT6_OFFSET_BE | LB_FRAGMENT6_MORE_BE);
		p6->fragment_id_be = lb_load32(header + LB_FRAGMENT6_ID);
	}
	p6->proto = header[0];
	p6->header = (uint16_t)(p6->header + length);
	return lb_is_extension(header[0]);
}

/* An ICMPv6 error is about the flow that it quotes, and the quoted packet went the other way. */
lb_cold int lb_parse_quote6(struct lb_env *env, LB_ENV_HOOK *hook, uint32_t at)
{
	struct lb_packet6 *p6 = env ? lb_packet6(env) : (struct lb_packet6 *)0;
	uint32_t header = LB_IP6_LEN, proto;
	const uint8_t *icmp, *quote;
	struct lb_addr6 from, to;
	struct lb_frame frame;

	if (!p6)
		return 0;
	frame = lb_env_frame(env, hook);
	icmp = frame.data + lb_bounded(at + p6->header, LB_HEADERS6_MAX);
	quote = icmp + LB_ICMP_LEN;
	if (quote + LB_IP6_LEN + 8 > frame.end || icmp[0] < LB_ICMP6_UNREACHABLE || icmp[0] > LB_ICMP6_BAD_PARAMETER ||
	    quote[0] >> 4 != 6)
		return 0;
	proto = quote[LB_IP6_NEXT];
	if (proto == LB_PROTO_FRAGMENT && !(lb_load16(quote + LB_IP6_LEN + LB_FRAGMENT6_PLACE) & LB_FRAGMENT6_OFFSET_BE)) {
		proto = quote[LB_IP6_LEN];
		header += LB_FRAGMENT6_LEN;
	}
	from = lb_addr6_load(quote + LB_IP6_SADDR);
	to = lb_addr6_load(quote + LB_IP6_DADDR);
	if ((proto != LB_PROTO_TCP && proto != LB_PROTO_UDP) || p6->header + LB_ICMP_LEN + header + 8 > p6->total ||
	    !lb_addr6_equal(from, p6->reply ? p6->client : p6->frontend) || (p6->reply && !lb_addr6_equal(to, p6->frontend)))
		return 0;
	if (!p6->reply)
		p6->client = to;
	p6->quoted_proto = (uint8_t)proto;
	p6->quoted_header = (uint16_t)header;
	return 0;
}

/* Derives the hashes, the pseudo address and the handle from p6->client and p6->frontend. */
lb_inline void lb_name_addresses(struct lb_env *env, const struct lb_config *config, struct lb_packet6 *p6)
{
	uint32_t id;
	const struct lb_address6 *frontend = lb_address6_find(env, config, p6->frontend, &id);

	p6->handle_be = frontend ? lb_handle(id) : 0;
	p6->own = frontend && (lb_read_once32(&frontend->flags) & LB_ADDRESS6_OWN);
	p6->client_fold = lb_addr6_fold(config->key[0], p6->client);
	p6->frontend_fold = lb_addr6_fold(config->key[0], p6->frontend);
	p6->pseudo_be = lb_pseudo_address(config->key, p6->client_fold);
}

/* Fills this CPU's lb_packet6 from the IPv6 header at that offset of the frame. reply: it goes to the client. */
lb_cold int lb_parse6(struct lb_env *env, LB_ENV_HOOK *hook, uint32_t at, uint32_t reply)
{
	struct lb_packet6 *p6 = env ? lb_packet6(env) : (struct lb_packet6 *)0;
	const struct lb_config *config = p6 ? lb_env_config(env) : (const struct lb_config *)0;
	struct lb_frame frame;
	const uint8_t *ip;
	uint32_t total;

	if (!p6 || !config)
		return 0;
	frame = lb_env_frame(env, hook);
	ip = frame.data + lb_bounded(at, LB_OUTER_LEN + LB_ETH_LEN);
	p6->valid = p6->own = p6->translated = false;
	if (ip + LB_IP6_LEN > frame.end || ip[0] >> 4 != 6)
		return 0;
	total = lb_swap16(lb_load16(ip + LB_IP6_PAYLOAD)) + (uint32_t)LB_IP6_LEN;
	if (total > UINT16_MAX)
		return 0;
	p6->client = lb_addr6_load(ip + (reply ? LB_IP6_DADDR : LB_IP6_SADDR));
	p6->frontend = lb_addr6_load(ip + (reply ? LB_IP6_SADDR : LB_IP6_DADDR));
	p6->reply = reply;
	p6->total = (uint16_t)total;
	p6->header = LB_IP6_LEN;
	p6->proto = ip[LB_IP6_NEXT];
	p6->fragment_id_be = p6->header_diff = 0;
	p6->fragment_be = p6->quoted_header = 0;
	if (lb_is_extension(p6->proto))
		for (int i = 0; i < LB_EXTENSIONS_MAX && lb_parse_extension(env, hook, at); i++)
			continue;
	if (p6->proto == LB_PROTO_ICMP6 && !p6->fragment_be)
		lb_parse_quote6(env, hook, at);
	lb_name_addresses(env, config, p6);
	p6->valid = lb_addr6_is_unicast(p6->client);
	return p6->valid;
}

/* As lb_parse_ip, for the packet that lb_parse6 has read. reply: as given there. */
lb_inline enum lb_parsed lb_parse_ip6(const struct lb_packet6 *p6, struct lb_ip *out, uint8_t *ip, const uint8_t *end,
				      uint32_t room, bool reply)
{
	if (!p6 || !p6->valid || ip + LB_IP6_LEN > end || p6->total > room)
		return LB_PARSED_MALFORMED;
	*out = (struct lb_ip){
	    .ip = ip,
	    .saddr_be = reply ? p6->handle_be : p6->pseudo_be,
	    .daddr_be = reply ? p6->pseudo_be : p6->handle_be,
	    .total = p6->total,
	    .id_be = (uint16_t)(p6->fragment_id_be >> 16 ^ p6->fragment_id_be),
	    .proto = p6->proto,
	    .ttl = ip[LB_IP6_HOPS],
	    .tos = lb_traffic_class(ip),
	    .fragment_first = p6->fragment_be == LB_FRAGMENT6_MORE_BE,
	    .fragment_later = (p6->fragment_be & LB_FRAGMENT6_OFFSET_BE) != 0,
	    .ipv6 = true,
	};
	return LB_PARSED_OK;
}

/* As lb_parse_l4. An error's ports become those of the packets that go its own way. */
lb_inline enum lb_parsed lb_parse_ports6(const struct lb_packet6 *p6, struct lb_ip *out, const uint8_t *end)
{
	enum lb_parsed parsed;
	uint8_t *l4;

	if (!p6)
		return LB_PARSED_MALFORMED;
	if (out->fragment_later)
		return out->proto == LB_PROTO_TCP || out->proto == LB_PROTO_UDP ? LB_PARSED_OK : LB_PARSED_OTHER;
	l4 = out->ip + lb_bounded(p6->header, LB_HEADER6_MAX);
	if (p6->quoted_header) {
		uint8_t *ports = l4 + LB_ICMP_LEN + lb_bounded(p6->quoted_header, LB_IP6_LEN + LB_FRAGMENT6_LEN);

		if (l4 + LB_ICMP_LEN + LB_IP6_LEN > end || ports + 8 > end)
			return LB_PARSED_OTHER;
		out->proto = p6->quoted_proto;
		out->sport_be = lb_load16(ports + LB_L4_DPORT);
		out->dport_be = lb_load16(ports + LB_L4_SPORT);
		out->icmp = l4;
		out->quoted_ports = ports;
		return LB_PARSED_OK;
	}
	parsed = lb_parse_transport(out, l4, end, (uint32_t)p6->total - p6->header);
	/* RFC 8200 section 8.1: UDP must have a checksum. */
	if (parsed == LB_PARSED_OK && out->proto == LB_PROTO_UDP && !lb_load16(l4 + LB_UDP_CHECK))
		return LB_PARSED_MALFORMED;
	return parsed;
}

/* The transport header in either family. */
lb_inline enum lb_parsed lb_parse_ports(struct lb_env *env, struct lb_ip *p, const uint8_t *end)
{
	return p->ipv6 ? lb_parse_ports6(lb_packet6(env), p, end) : lb_parse_l4(p, end);
}

/* The flow hash of a client's packet. */
lb_inline uint64_t lb_packet_hash(struct lb_env *env, const struct lb_config *config, const struct lb_ip *p)
{
	const struct lb_packet6 *p6 = lb_packet6(env);

	if (p6)
		return lb_flow_hash6(config->key, p6->client_fold, p6->frontend_fold, p->sport_be, p->dport_be, p->proto);
	return lb_flow_hash(config->key, p->saddr_be, p->daddr_be, p->sport_be, p->dport_be, p->proto);
}
#endif
