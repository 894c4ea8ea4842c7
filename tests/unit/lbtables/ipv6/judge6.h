/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_IPV6_JUDGE6_H
#define FL_TESTS_UNIT_LBTABLES_IPV6_JUDGE6_H
/* What must hold of any frame that node 0 of mesh6.h lets out, however malformed its input was. */
#include "tests/unit/lbtables/ipv6/mesh6.h"

/* A frame without its tunnel. */
struct judged {
	const uint8_t *ip;
	uint32_t room;
};

static inline struct judged judged_of(const uint8_t *frame, uint32_t length, bool tunnelled)
{
	return (struct judged){frame + (tunnelled ? 64 : 14), length - (tunnelled ? 64 : 14)};
}

static inline bool judge6_is(const uint8_t *bytes, struct in6_addr address)
{
	return memcmp(bytes, &address, sizeof(address)) == 0;
}

static inline bool judge6_is_frontend(const uint8_t *bytes)
{
	return judge6_is(bytes, VIP6) || judge6_is(bytes, FRONTEND6(0)) || judge6_is(bytes, FRONTEND6(1));
}

static inline const char *judge6_header(struct judged out)
{
	const struct upper_layer u = upper_layer(out.ip);

	if (get16(out.ip - 2) != (ip_is_6(out.ip) ? ETHER_IPV6 : 0x0800))
		return "the EtherType does not fit the packet";
	return u.length > out.room || u.at + u.length > out.room ? "the packet ends behind the frame" : NULL;
}

/* A rewritten or translated packet keeps its data, and its checksum is right if and only if it was. */
static inline const char *judge6_rewritten(struct judged in, struct judged out)
{
	const struct upper_layer before = upper_layer(in.ip), after = upper_layer(out.ip);
	const bool icmp = before.proto == PROTO_ICMP || before.proto == NEXT_ICMP6, translated = ip_is_6(in.ip) != ip_is_6(out.ip);
	const uint32_t header = before.proto == PROTO_TCP ? 24 : 8, rewritten = before.offset ? 0 : header;

	if (judge6_header(out))
		return judge6_header(out);
	if (!ip_is_6(out.ip) && ip_check_valid(out.ip) != (translated || ip_check_valid(in.ip)))
		return "the IPv4 header's checksum";
	if (icmp && translated)
		return upper_check_valid(out.ip) ? NULL : "a translated error's checksum";
	if (before.proto != after.proto || before.length != after.length || before.offset != after.offset ||
	    before.more != after.more)
		return "the protocol, the length or the fragment's place has changed";
	if (!icmp && after.length > rewritten &&
	    memcmp(in.ip + before.at + rewritten, out.ip + after.at + rewritten, after.length - rewritten) != 0)
		return "the data have changed";
	if (after.proto == PROTO_UDP && !after.offset && !get16(out.ip + after.at + 6))
		return "UDP without a checksum";
	return after.offset || after.more || upper_check_valid(in.ip) == upper_check_valid(out.ip) ? NULL : "the checksum";
}

/* The tunnel also brings IPv4 clients' fragments, which have no port that could be unpublished. */
static inline bool judge6_shows_client(struct judged in, struct judged out)
{
	if (!ip_is_6(in.ip))
		return !ip_is_6(out.ip) && get32(in.ip + 12) == get32(out.ip + 12);
	if (ip_is_6(out.ip))
		return memcmp(in.ip + 8, out.ip + 8, 16) == 0;
	return out.ip[12] >> 2 == 240 >> 2; /* a pseudo address */
}

static inline const char *judge6_delivery(struct judged in, struct judged out, uint32_t ifindex)
{
	const struct upper_layer u = upper_layer(out.ip);
	const bool native = ifindex == TASK_IFINDEX(0, 1);

	if (!judge6_is_frontend(in.ip + 24) && !u.offset)
		return "a task got a packet for an address that is no frontend";
	if (ip_is_6(out.ip) ? !native || !judge6_is(out.ip + 24, TASK6) : get32(out.ip + 16) != TASK_ADDR(0, native ? 1 : 2))
		return "the task's address";
	if (!judge6_shows_client(in, out))
		return "the client's address";
	if ((u.proto == PROTO_TCP || u.proto == PROTO_UDP) && !u.offset && get16(out.ip + u.at + 2) != MESH6_TARGET)
		return "a packet has reached a port that is not published";
	return judge6_rewritten(in, out);
}

/* The first thing that is wrong, or NULL. The frames are before and after the decision. */
static inline const char *judge6(const uint8_t *from, uint32_t from_length, const uint8_t *to, uint32_t to_length,
				 const struct lb_verdict *v)
{
	const struct judged in = judged_of(from, from_length, v->strip);
	const struct judged out =
	    judged_of(to, to_length, v->action == LB_ENCAP || v->action == LB_REENCAP || v->action == LB_REPLY_TUNNEL);

	switch (v->action) {
	case LB_PASS: /* what tc goes on with may have taken over the tunnel's congestion mark */
		return v->strip || (from_length == to_length && memcmp(from, to, to_length) == 0) ? NULL : "changed and passed";
	case LB_ENCAP:
	case LB_REENCAP:
	case LB_RETURN:
		if (v->reason == LB_REASON_TUNNEL_PROBE)
			return NULL;
		if (get16(out.ip - 2) != (ip_is_6(in.ip) ? ETHER_IPV6 : 0x0800) || in.room != out.room)
			return "the EtherType or the length has changed in transit";
		return memcmp(in.ip + 2, out.ip + 2, in.room - 2) == 0 ? NULL : "changed in transit";
	case LB_DELIVER:
	case LB_DELIVER_TRANSLATED:
		return judge6_delivery(in, out, v->ifindex);
	case LB_REPLY:
	case LB_REPLY_TUNNEL:
		if (!ip_is_6(out.ip) || !judge6_is_frontend(out.ip + 8))
			return "a reply does not come from a frontend";
		return ip_is_6(in.ip) && memcmp(in.ip + 24, out.ip + 24, 16) != 0 ? "a reply has changed its client"
										  : judge6_rewritten(in, out);
	case LB_ICMP:
		if (ip_is_6(out.ip) && (upper_layer(in.ip).proto == NEXT_ICMP6 || out.ip[24] == 0xff))
			return "an error about an error, or to a group";
		return upper_check_valid(out.ip) ? judge6_header(out) : "an error's checksum";
	default:
		return NULL;
	}
}
#endif
