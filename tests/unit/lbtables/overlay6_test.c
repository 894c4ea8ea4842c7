/* SPDX-License-Identifier: BSD-2-Clause */
/* IPv6 on overlay networks. RED has 2001:db8:7::/64 (overlay_bed.h); BLUE has no IPv6. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/unit/lbtables/overlay_bed.h"
#include "tests/unit/lbtables/packets6.h"
/* after the accessors */
#include "lbtables/overlay/lb_vip6.h"

static struct node node;
static struct bed bed;
static struct lb_config6 config6;
static struct lb_address6 addresses6[LB_ADDRESSES6_MAX];
static struct lb_endpoint prefix;
static union lb_backend outer;

static struct lb_endpoint *endpoint(void *context, const struct lb_endpoint_key *key)
{
	return key->vni_be == LB_VNI_BE(RED) && key->addr_be == LB_GATEWAY6_BE ? &prefix : bed_endpoint(context, key);
}

static struct in6_addr on(uint32_t last)
{
	struct in6_addr address = IP6(7, 0, 0);

	put32(address.s6_addr + 12, ON(last));
	return address;
}

static int setup(void **state)
{
	static const uint32_t ifindex[BED_LINKS] = {RED1, RED2, BLUE1};

	(void)state;
	node_start(&node, 0, 16);
	bed_start(&bed, &node, ifindex);
	bed.tables.endpoint = endpoint;
	prefix = (struct lb_endpoint){.kind = LB_ENDPOINT_PREFIX6, .prefix_length = 64};
	memcpy(prefix.prefix_high_be, on(0).s6_addr, sizeof(prefix.prefix_high_be));
	node.tables.ipv6.config = &config6;
	node.tables.ipv6.addresses = addresses6;
	node.env.ipv6 = true;
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	node.tables.ipv6 = (struct lb_tables6){0};
	node_stop(&node);
	return 0;
}

static struct lb_frame parse(struct packet *p, uint32_t at)
{
	struct lb_frame frame = {packet_at(p, 0), packet_at(p, p->length), p->length};

	lb_parse6(&node.env, &frame, at + LB_ETH_LEN, false);
	return frame;
}

/* These three take the steps of bpf/ipv6/overlay.h. */
static struct lb_verdict deliver(struct packet *p, struct lb_verdict v)
{
	const struct lb_frame frame = parse(p, 0);
	struct lb_vip_query q;

	if (v.action != LB_DELIVER_TRANSLATED)
		return v;
	lb_vip6_read(&node.env, &frame, v.ifindex, true, &q);
	lb_vip_translate(&node.env, &q, true);
	lb_vip6_apply(&node.env, &frame, &q, &v);
	v.action = LB_DELIVER;
	return v;
}

static struct lb_verdict from_task(struct packet *p, uint32_t ifindex)
{
	const struct lb_frame frame = parse(p, 0);
	struct lb_vip_query q;
	struct lb_verdict v;

	lb_overlay6_task(&node.env, &frame, ifindex, &outer, &v);
	if (v.action == LB_MISS) {
		lb_vip6_read(&node.env, &frame, ifindex, false, &q);
		lb_vip_translate(&node.env, &q, false);
		lb_vip6_send(&node.env, &frame, &q, &outer, &v);
		lb_vip6_apply(&node.env, &frame, &q, &v);
	}
	return deliver(p, v);
}

static struct lb_verdict from_tunnel(struct packet *p, uint32_t sender, uint32_t vni)
{
	struct lb_frame frame;
	struct lb_verdict v;

	packet_tunnel(p, &(struct tunnel_spec){sender, NODE_VTEP(0), vni, 0, bed_gateway, packet_mac_router});
	frame = parse(p, LB_OUTER_LEN);
	lb_overlay6_uplink(&node.env, &frame, &v);
	p->head += v.strip;
	p->length -= v.strip;
	return deliver(p, v);
}

static struct packet *build(struct in6_addr from, struct in6_addr to, uint8_t proto, uint16_t sport, uint16_t dport)
{
	static struct packet p;

	packet6_build(&p, from, to, &(struct packet_spec){.sport = sport, .dport = dport, .proto = proto, .payload = 100});
	return &p;
}

static struct packet *tcp(struct in6_addr from, struct in6_addr to)
{
	return build(from, to, PROTO_TCP, 40000, 80);
}

static void assert_between(const uint8_t *ip, uint32_t from, uint32_t to)
{
	assert_memory_equal(ip + 8, on(from).s6_addr, 16);
	assert_memory_equal(ip + 24, on(to).s6_addr, 16);
	assert_true(upper_check_valid(ip));
}

static void test_between_tasks(void **state)
{
	struct lb_verdict v = from_task(tcp(on(1), on(2)), RED1);
	struct packet big;

	(void)state;
	assert_verdict(v, LB_DELIVER, LB_REASON_OVERLAY_LOCAL);
	assert_int_equal(v.ifindex, RED2);
	assert_verdict(from_task(tcp(on(1), on(3)), RED1), LB_TUNNEL, LB_REASON_OVERLAY_REMOTE);
	assert_int_equal(outer.t.vxlan_vni_be, LB_VNI_BE(RED));
	assert_int_equal(get16((uint8_t *)&outer + 62), ETHER_IPV6);
	assert_int_equal(get32(outer.t.ip + 16), NODE_VTEP(1));
	assert_true(ip_check_valid(outer.t.ip));
	packet6_build(&big, on(1), on(3), &(struct packet_spec){.payload = NODE_INNER_MTU - 59});
	v = from_task(&big, RED1);
	assert_verdict(v, LB_ICMP, LB_REASON_ICMP_TOO_BIG);
	assert_int_equal(v.icmp_mtu, NODE_INNER_MTU);
}

static void test_the_subnet_never_reaches_the_kernel(void **state)
{
	struct in6_addr beside = on(2);

	(void)state;
	beside.s6_addr[9] = 1;
	assert_verdict(from_task(tcp(on(1), on(77)), RED1), LB_DROP, LB_REASON_OVERLAY_GONE);
	assert_verdict(from_task(tcp(on(1), beside), RED1), LB_DROP, LB_REASON_OVERLAY_GONE);
	assert_verdict(from_task(tcp(on(1), on(4)), RED1), LB_RESET, LB_REASON_OVERLAY_GONE);
	assert_verdict(from_task(build(on(1), on(4), PROTO_UDP, 1, 2), RED1), LB_ICMP, LB_REASON_OVERLAY_GONE);
	assert_verdict(from_task(tcp(on(2), on(3)), RED1), LB_DROP, LB_REASON_OVERLAY_FORGED);
	assert_verdict(from_task(tcp(beside, on(3)), RED2), LB_DROP, LB_REASON_OVERLAY_FORGED);
	assert_verdict(from_task(tcp(on(1), IP6(8, 0, 1)), RED1), LB_PASS, LB_REASON_OVERLAY_OUT);
	assert_verdict(from_task(tcp(on(1), on(2)), BLUE1), LB_PASS, LB_REASON_NOT_OURS);
}

static void test_arrived(void **state)
{
	const struct lb_verdict v = from_tunnel(tcp(on(3), on(2)), NODE_VTEP(1), RED);

	(void)state;
	assert_verdict(v, LB_DELIVER, LB_REASON_OVERLAY_DELIVER);
	assert_int_equal(v.ifindex, RED2);
	assert_verdict(from_tunnel(tcp(on(3), on(2)), CLIENT, RED), LB_PASS, LB_REASON_OVERLAY_STRANGER);
	assert_verdict(from_tunnel(tcp(on(2), on(1)), NODE_VTEP(1), BLUE), LB_PASS, LB_REASON_TUNNEL_NOT_OURS);
	assert_verdict(from_tunnel(tcp(IP6(8, 0, 1), on(2)), NODE_VTEP(1), RED), LB_DROP, LB_REASON_DROP_MALFORMED);
}

static void test_udp_follows_the_tasks(void **state)
{
	struct packet *p = build(on(1), on(9), PROTO_UDP, 5000, 53), error;

	(void)state;
	assert_verdict(from_task(p, RED1), LB_ICMP, LB_REASON_VIP_NO_TASK);
	bed.endpoints[BED_VIP].endpoint.members = 1;
	bed.members[0] = BE32(ON(3));
	assert_verdict(from_task(p, RED1), LB_TUNNEL, LB_REASON_OVERLAY_REMOTE);
	assert_between(packet_at(p, 14), 1, 3);

	packet6_error(&error, &(struct error6){.from = on(3), .to = on(1), .type = ERROR6_UNREACHABLE, .code = 4}, p);
	from_tunnel(&error, NODE_VTEP(1), RED);
	assert_between(packet_at(&error, 14), 9, 1);
	assert_memory_equal(packet_at(&error, 14 + 48 + 24), on(9).s6_addr, 16);
	p = build(on(3), on(1), PROTO_UDP, 53, 5000);
	from_tunnel(p, NODE_VTEP(1), RED);
	assert_between(packet_at(p, 14), 9, 1);

	bed.members[0] = BE32(ON(2));
	p = build(on(1), on(9), PROTO_UDP, 5000, 53);
	assert_verdict(from_task(p, RED1), LB_DELIVER, LB_REASON_OVERLAY_LOCAL);
	assert_between(packet_at(p, 14), 1, 2);
}

static void test_echo(void **state)
{
	struct packet p = {0};
	uint8_t *ip = packet6_header(&p, on(1), on(9), &(struct packet_spec){.proto = NEXT_ICMP6}, 16);

	(void)state;
	ip[40] = 128;
	upper_check_set(ip);
	assert_verdict(from_task(&p, RED1), LB_TURN, LB_REASON_OVERLAY_ECHO);
	assert_int_equal(ip[40], 129);
	assert_between(ip, 9, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_between_tasks), cmocka_unit_test(test_the_subnet_never_reaches_the_kernel),
	    cmocka_unit_test(test_arrived),       cmocka_unit_test(test_udp_follows_the_tasks),
	    cmocka_unit_test(test_echo),
	};

	return cmocka_run_group_tests(tests, setup, teardown);
}
