/* SPDX-License-Identifier: BSD-2-Clause */
/* Frames on a node's wires, and what comes out: written down from the RFCs. uplink_skb.h, skb.h,
 * task.h, cutter.h. */
#include "tests/unit/bpf/wire_rate.h"

/* The client's request at the task, and the task's reply at the client. */
static void exchange(bool udp, bool no_check)
{
	struct packet_spec s = from_client(udp), reply = from_task(udp);
	struct packet p;

	s.no_check = reply.no_check = no_check;
	send_spec(OUTSIDE, &s);
	wire_take(TASK1, &p, NULL);
	assert_delivered(&p, &s, 0, 1, udp ? DNS_TARGET : WEB_TARGET);
	send_spec(TASK1, &reply);
	wire_take(OUTSIDE, &p, NULL);
	assert_replied(&p, 0, &reply, NODE_ADDR(0), udp ? DNS : WEB);
	assert_macs(&p, packet_mac_router, packet_mac_node);
}

static void test_tcp(void **state)
{
	(void)state;
	exchange(false, false);
}

static void test_udp(void **state)
{
	(void)state;
	exchange(true, false);
}

/* RFC 768: a checksum of 0 says that there is none, and so it stays. */
static void test_udp_without_checksum(void **state)
{
	(void)state;
	exchange(true, true);
}

/* The same RFC: one that comes out as 0 is sent as all ones. */
static void test_udp_checksum_of_ones(void **state)
{
	struct packet_spec s = from_client(true), seen = s, reply = from_task(true);
	struct packet p;

	(void)state;
	seen.daddr = TASK_ADDR(0, 1);
	seen.dport = DNS_TARGET;
	for (s.sport = 1; s.sport; s.sport++) {
		seen.sport = s.sport;
		packet_build(&p, &seen);
		if (get16(l4_check(packet_at(&p, 14))) == 0xffff)
			break;
	}
	assert_int_not_equal(s.sport, 0);
	send_spec(OUTSIDE, &s);
	wire_take(TASK1, &p, NULL);
	assert_delivered(&p, &s, 0, 1, DNS_TARGET);
	assert_int_equal(get16(l4_check(packet_at(&p, 14))), 0xffff);
	/* And a reply's: the payload's length changes the sum. */
	reply.dport = s.sport;
	seen = reply;
	seen.saddr = NODE_ADDR(0);
	seen.sport = DNS;
	for (reply.payload = 0; reply.payload < 1400; reply.payload++) {
		seen.payload = reply.payload;
		packet_build(&p, &seen);
		if (get16(l4_check(packet_at(&p, 14))) == 0xffff)
			break;
	}
	send_spec(TASK1, &reply);
	wire_take(OUTSIDE, &p, NULL);
	assert_replied(&p, 0, &reply, NODE_ADDR(0), DNS);
}

/* A checksum that is left to a card which never comes: whoever takes the frame completes it. */
static void test_open_checksums(void **state)
{
	const struct wire_aside open = {.open = true};
	struct wire_aside aside;
	struct packet p;

	(void)state;
	for (int udp = 0; udp < 2; udp++) {
		const struct packet_spec s = from_client(udp), reply = from_task(udp);

		packet_build(&p, &s);
		wire_send(OUTSIDE, &p, mode == DP_UPLINK_XDP ? NULL : &open);
		wire_take(TASK1, &p, &aside);
		assert_true(aside.open || mode == DP_UPLINK_XDP);
		assert_delivered(&p, &s, 0, 1, udp ? DNS_TARGET : WEB_TARGET);
		packet_build(&p, &reply);
		wire_send(TASK1, &p, &open);
		wire_take(OUTSIDE, &p, &aside);
		assert_false(aside.open);
		assert_replied(&p, 0, &reply, NODE_ADDR(0), udp ? DNS : WEB);
	}
}

static void test_to_another_node(void **state)
{
	struct packet_spec s = from_client(false);
	struct packet p;

	(void)state;
	s.dport = WEB + FAR;
	for (uint8_t ecn = 0; ecn < 4; ecn++) {
		s.tos = (uint8_t)(0xb8 | ecn);
		s.payload = (uint16_t)(ecn * 400);
		send_spec(OUTSIDE, &s);
		wire_take(OUTSIDE, &p, NULL);
		assert_tunnelled(&p, &s);
	}
}

/* It comes in by node 1, and its reply goes back that way. */
static void test_from_another_node(void **state)
{
	struct packet_spec s = from_client(false), reply = from_task(false);
	uint8_t dst[6], src[6];
	struct outer_expected e = {.saddr = NODE_VTEP(0),
				   .daddr = NODE_VTEP(1),
				   .inner_dst = mesh_mac(dst, LB_MAC_RETURN, NODE_VTEP(1)),
				   .inner_src = mesh_mac(src, LB_MAC_ENTRY, NODE_VTEP(0))};
	struct packet p;

	(void)state;
	s.daddr = NODE_ADDR(1);
	packet_build(&p, &s);
	tunnelled(&p, 1, 0, 1, 0);
	wire_send(OUTSIDE, &p, NULL);
	wire_take(TASK1, &p, NULL);
	assert_delivered(&p, &s, 0, 1, WEB_TARGET);
	send_spec(TASK1, &reply);
	wire_take(OUTSIDE, &p, NULL);
	e.inner_length = p.length - 50;
	assert_outer(&p, &e);
	assert_macs(&p, mac_node1, packet_mac_node);
	assert_replied(&p, 50, &reply, NODE_ADDR(1), WEB);
}

/* Node 1's task answers a client of this node's: out of the tunnel, and on as it is. */
static void test_return(void **state)
{
	struct packet_spec s = {.saddr = NODE_ADDR(0),
				.daddr = CLIENT,
				.sport = WEB + FAR,
				.dport = client_port,
				.payload = 100};
	uint8_t dst[6], src[6];
	const struct tunnel_spec t = {.saddr = NODE_VTEP(1),
				      .daddr = NODE_VTEP(0),
				      .vni = NODE_VNI,
				      .inner_dst = mesh_mac(dst, LB_MAC_RETURN, NODE_VTEP(0)),
				      .inner_src = mesh_mac(src, LB_MAC_ENTRY, NODE_VTEP(1))};
	struct packet p, sent;

	(void)state;
	packet_build(&p, &s);
	sent = p;
	packet_tunnel(&p, &t);
	wire_send(OUTSIDE, &p, NULL);
	wire_take(OUTSIDE, &p, NULL);
	assert_int_equal(p.length, sent.length);
	assert_macs(&p, packet_mac_router, packet_mac_node);
	assert_memory_equal(packet_at(&p, 14), packet_at(&sent, 14), sent.length - 14);
	/* The client may be on another network of the node. */
	s.daddr = LAN_CLIENT;
	packet_build(&p, &s);
	sent = p;
	packet_tunnel(&p, &t);
	wire_send(OUTSIDE, &p, NULL);
	wire_take(LAN, &p, NULL);
	assert_int_equal(p.length, sent.length);
	assert_macs(&p, mac_lan_client, mac_lan);
	assert_memory_equal(packet_at(&p, 14), packet_at(&sent, 14), sent.length - 14);
}

/* Three segments in one piece leave as three frames, each with a tunnel and lengths of its own. */
static void test_segments(void **state)
{
	const struct wire_aside three = {.open = true, .segment = 1000};
	struct packet_spec s = from_client(false), reply = from_task(false), part;
	struct packet p, whole;

	(void)state;
	wire_set_merging(false);
	reply.tcp_flags = TCP_ACK;
	send_spec(OUTSIDE, &s);
	wire_take(TASK1, &p, NULL);
	reply.payload = 2500;
	packet_build(&whole, &reply);
	wire_send(TASK1, &whole, &three);
	for (uint32_t i = 0; i < 3; i++) {
		wire_take(OUTSIDE, &p, NULL);
		assert_int_equal(get16(packet_at(&p, 16)), 40 + (i < 2 ? 1000 : 500));
		assert_int_equal(get32(packet_at(&p, 38)), 0x01020304 + i * 1000);
		assert_true(ip_check_valid(packet_at(&p, 14)) && l4_check_valid(packet_at(&p, 14)));
		assert_int_equal(get32(packet_at(&p, 26)), NODE_ADDR(0));
		assert_memory_equal(packet_at(&p, 54), packet_at(&whole, 54 + i * 1000), 500);
	}
	part = s;
	part.dport = WEB + FAR;
	part.tcp_flags = TCP_ACK;
	part.payload = 2500;
	packet_build(&whole, &part);
	if (mode != DP_UPLINK_XDP) /* which has frames as they are on the wire */
		wire_send(OUTSIDE, &whole, &three);
	for (uint32_t i = 0; i < 3 && mode != DP_UPLINK_XDP; i++) {
		wire_take(OUTSIDE, &p, NULL);
		part.payload = i < 2 ? 1000 : 500;
		assert_int_equal(p.length, 50 + 54 + part.payload);
		assert_int_equal(get16(packet_at(&p, 16)), p.length - 14);
		assert_int_equal(get16(packet_at(&p, 38)), p.length - 34);
		assert_true(ip_check_valid(packet_at(&p, 14)));
		assert_true(ip_check_valid(packet_at(&p, 64)) && l4_check_valid(packet_at(&p, 64)));
		assert_int_equal(get32(packet_at(&p, 88)), 0x01020304 + i * 1000);
	}
	wire_set_merging(true);
}

/* RFC 791: later fragments have no ports, and go where the first went. */
static void test_fragments(void **state)
{
	struct packet_spec s = from_client(true), reply = from_task(true);
	struct packet p;

	(void)state;
	s.id = reply.id = client_port;
	for (int far = 0; far < 2; far++)
		for (uint16_t place = 0; place < 12; place += 6) {
			s.dport = far ? DNS + FAR : DNS;
			s.id = (uint16_t)(client_port + 1000 * far);
			s.fragment = place ? place : FRAG_MF;
			s.payload = 40; /* and UDP's header: 6 times 8 bytes */
			send_spec(OUTSIDE, &s);
			wire_take(far ? OUTSIDE : TASK1, &p, NULL);
			if (far)
				assert_tunnelled(&p, &s);
			else
				assert_delivered(&p, &s, 0, 1, DNS_TARGET);
		}
	for (uint16_t place = 0; place < 12; place += 6) {
		reply.fragment = place ? place : FRAG_MF;
		reply.payload = 40;
		send_spec(TASK1, &reply);
		wire_take(OUTSIDE, &p, NULL);
		assert_replied(&p, 0, &reply, NODE_ADDR(0), DNS);
	}
	/* Of a datagram whose first part never came the node knows nothing. */
	s.id = 1;
	s.fragment = 6;
	send_spec(OUTSIDE, &s);
}

/* One of three fragments with 48 bytes each. */
static struct packet_spec fragment_of(struct packet_spec s, uint16_t id, uint16_t place)
{
	s.id = id;
	s.fragment = (uint16_t)(place * 6 | (place < 2 ? FRAG_MF : 0));
	s.payload = place ? 48 : 40;
	return s;
}

/* Two datagrams, interleaved, last fragment first, and one fragment twice: to a local task, to a remote one, and back. */
static void test_fragments_in_any_order(void **state)
{
	static const uint16_t sent[] = {2, 1, 1, 0}, taken[] = {0, 2, 1, 1};

	(void)state;
	for (uint16_t way = 0; way < 3; way++) {
		struct packet_spec whole = way == 2 ? from_task(true) : from_client(true), s;
		const uint16_t id = (uint16_t)(500 + 2 * way);
		struct packet p;

		whole.dport = way == 1 ? DNS + FAR : whole.dport;
		for (uint16_t i = 0; i < 8; i++) {
			s = fragment_of(whole, id + i % 2, sent[i / 2]);
			send_spec(way == 2 ? TASK1 : OUTSIDE, &s);
			for (int k = 0; i >= 6 && k < 4; k++) {
				s = fragment_of(whole, id + i % 2, taken[k]);
				wire_take(way ? OUTSIDE : TASK1, &p, NULL);
				if (way == 0)
					assert_delivered(&p, &s, 0, 1, DNS_TARGET);
				else if (way == 1)
					assert_tunnelled(&p, &s);
				else
					assert_replied(&p, 0, &s, NODE_ADDR(0), DNS);
			}
		}
	}
}

/* The first fragment may find its flow at another task than the one that the entry node has addressed. */
static void test_tunnelled_fragment_waits_for_its_first(void **state)
{
	struct packet_spec whole = from_client(true), s;
	struct packet p;

	(void)state;
	whole.daddr = NODE_ADDR(1);
	for (uint16_t place = 2; place--;) {
		s = fragment_of(whole, 600, place);
		packet_build(&p, &s);
		tunnelled(&p, 1, 0, 1, 0);
		wire_send(OUTSIDE, &p, NULL);
	}
	for (uint16_t place = 0; place < 2; place++) {
		s = fragment_of(whole, 600, place);
		wire_take(TASK1, &p, NULL);
		assert_delivered(&p, &s, 0, 1, DNS_TARGET);
	}
}

/* After more orphans than the node can hold. */
static void test_fragments_for_the_node_in_any_order(void **state)
{
	const struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons(7777)};
	const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	struct packet_spec whole = from_client(true), s;
	struct packet p;

	(void)state;
	assert_int_equal(bind(fd, (const struct sockaddr *)&at, sizeof(at)), 0);
	whole.dport = 7777;
	whole.no_check = true;
	for (uint16_t id = 1000; id < 1600; id++) {
		s = fragment_of(whole, id, 1);
		send_spec(OUTSIDE, &s);
	}
	for (uint16_t id = 700; id < 702; id++) {
		for (uint16_t i = 0; i < 3; i++) {
			s = fragment_of(whole, id, id % 2 ? i : 2 - i);
			packet_build(&p, &s);
			put16(packet_at(&p, LB_AT_L4 + LB_UDP_LENGTH), 3 * 48);
			wire_send(OUTSIDE, &p, NULL);
		}
		assert_int_equal(poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 5000), 1);
		assert_int_equal(recv(fd, p.bytes, sizeof(p.bytes), 0), 3 * 48 - LB_UDP_LEN);
	}
	close(fd);
}

/* RFC 791 section 3.2: what may be cut is, in units of 8 bytes, as often as it takes. */
static void assert_cut(uint16_t inner_mtu)
{
	const uint16_t most = (uint16_t)((inner_mtu - 20) & ~7);
	struct packet_spec s = from_client(true);
	struct packet p, sent;

	s.dport = DNS + FAR;
	s.payload = 1460; /* 1,468 with UDP's header */
	s.id = (uint16_t)(client_port + inner_mtu);
	packet_build(&sent, &s);
	wire_send(OUTSIDE, &sent, NULL);
	for (uint16_t at = 0, part; at < 1468; at = (uint16_t)(at + part)) {
		const bool last = at + most >= 1468;

		part = last ? (uint16_t)(1468 - at) : most;
		wire_take(OUTSIDE, &p, NULL);
		assert_int_equal(p.length, 50 + 14 + 20 + part);
		assert_int_equal(get16(packet_at(&p, 66)), 20 + part);
		assert_int_equal(get16(packet_at(&p, 68)), s.id);
		assert_int_equal(get16(packet_at(&p, 70)), (last ? 0 : FRAG_MF) | at / 8);
		assert_true(ip_check_valid(packet_at(&p, 64)));
		assert_memory_equal(packet_at(&p, 84), packet_at(&sent, 34 + at), part);
	}
}

static void test_cut(void **state)
{
	uint32_t narrow = 1000; /* node 1's uplink */

	(void)state;
	assert_cut(1450);
	told.mesh.peer_mtus = &narrow;
	apply();
	assert_cut(950);
	narrow = 650;
	apply();
	assert_cut(600);
	tell();
	apply();
	assert_cut(1450);
}

/* Clients on another of the node's networks are answered there. */
static void test_other_interface(void **state)
{
	struct packet_spec s = from_client(false), reply = from_task(false);
	struct packet p;

	(void)state;
	s.saddr = reply.daddr = LAN_CLIENT;
	s.daddr = LAN_ADDR;
	s.eth_dst = mac_lan;
	s.eth_src = mac_lan_client;
	send_spec(LAN, &s);
	wire_take(TASK1, &p, NULL);
	assert_delivered(&p, &s, 0, 1, WEB_TARGET);
	send_spec(TASK1, &reply);
	wire_take(LAN, &p, NULL);
	assert_replied(&p, 0, &reply, LAN_ADDR, WEB);
	assert_macs(&p, mac_lan_client, mac_lan);
	s.dport = WEB + FAR;
	send_spec(LAN, &s);
	wire_take(OUTSIDE, &p, NULL);
	assert_tunnelled(&p, &s);
	s.ttl = 1;
	assert_icmp(LAN, &s, 11, 0, 0);
	/* Where the client's Ethernet address is not known it is asked for. */
	s = from_client(false);
	s.saddr = reply.daddr = LAN_CLIENT + 1;
	send_spec(OUTSIDE, &s);
	wire_take(TASK1, &p, NULL);
	send_spec(TASK1, &reply);
	wire_take(LAN, &p, NULL);
	assert_int_equal(get16(packet_at(&p, 12)), 0x0806);
	assert_int_equal(get32(packet_at(&p, 38)), LAN_CLIENT + 1);
	wire_shell("ip neighbour flush dev lan0 nud incomplete");
}

/* A frame in several buffers is as long as all of them. */
static void test_jumbo(void **state)
{
	const struct wire_aside parts = {.linear = 200};
	struct packet_spec s = from_client(false);
	struct packet p;

	(void)state;
	wire_set_mtu(4000);
	assert_true(dataplane_xdp.work(dp));
	apply();
	s.dport = WEB + FAR;
	s.payload = 3700;
	packet_build(&p, &s);
	wire_send(OUTSIDE, &p, &parts);
	wire_take(OUTSIDE, &p, NULL);
	assert_tunnelled(&p, &s);
	s.dport = WEB;
	packet_build(&p, &s);
	wire_send(OUTSIDE, &p, &parts);
	wire_take(TASK1, &p, NULL);
	assert_delivered(&p, &s, 0, 1, WEB_TARGET);
	wire_set_mtu(1500);
	apply();
}

/* IEEE 802.1Q: a frame with a tag belongs to another network on the same wire, and here the node
 * has no interface there; VLAN 0 is none, and tells a priority alone. */
static void test_vlan(void **state)
{
	const uint16_t services[] = {WEB, WEB + FAR, WEB + NOBODY};
	struct packet_spec s = from_client(false);
	struct packet p;

	(void)state;
	for (uint32_t i = 0; i < 4; i++) {
		s.dport = services[i % 3];
		packet_build(&p, &s);
		p.head -= 4;
		p.length += 4;
		memmove(packet_at(&p, 0), packet_at(&p, 4), 12);
		put32(packet_at(&p, 12), i < 3 ? 0x8100a005 : 0x8100a000);
		wire_send(OUTSIDE, &p, NULL);
	}
	wire_take(TASK1, &p, NULL);
	assert_delivered(&p, &s, 0, 1, WEB_TARGET);
}

/* The other end of a link without Ethernet: packets, and nothing in front of them. */
static int open_tun(void)
{
	struct ifreq ifr = {.ifr_name = "raw0", .ifr_flags = IFF_TUN | IFF_NO_PI};
	const int fd = open("/dev/net/tun", O_RDWR | O_CLOEXEC);

	if (fd < 0 || ioctl(fd, TUNSETIFF, &ifr))
		fail_msg("no tun: %s", strerror(errno));
	wire_shell("ip link set raw0 up && ip address add 10.7.0.10/24 dev raw0");
	return fd;
}

static void tun_take(int fd, struct packet *p)
{
	struct pollfd ready = {.fd = fd, .events = POLLIN};
	ssize_t length;

	if (poll(&ready, 1, 5000) != 1)
		fail_msg("nothing came out of the tun");
	p->head = PACKET_HEAD;
	length = read(fd, packet_at(p, 14), PACKET_MAX - 14);
	p->length = 14 + (uint32_t)length;
}

/* WireGuard and the like, beside the uplink: ports answer there, too. */
static void test_link_without_ethernet(void **state)
{
	struct packet_spec s = from_client(false), reply = from_task(false);
	const int fd = open_tun();
	struct packet p, want;

	(void)state;
	s.saddr = reply.daddr = IP4(10, 7, 0, 1);
	s.daddr = IP4(10, 7, 0, 10);
	told.addresses[1] = ADDR(s.daddr);
	told.vias[1].addr_be = BE32(s.daddr);
	apply();
	packet_build(&p, &s);
	assert_int_equal(write(fd, packet_at(&p, 14), p.length - 14), p.length - 14);
	wire_take(TASK1, &p, NULL);
	assert_delivered(&p, &s, 0, 1, WEB_TARGET);
	send_spec(TASK1, &reply);
	tun_take(fd, &p);
	assert_replied(&p, 0, &reply, s.daddr, WEB);
	s.dport = WEB + FAR;
	packet_build(&p, &s);
	assert_int_equal(write(fd, packet_at(&p, 14), p.length - 14), p.length - 14);
	wire_take(OUTSIDE, &p, NULL);
	assert_tunnelled(&p, &s);
	s.ttl = 1;
	packet_build(&p, &s);
	packet_icmp(&want, s.daddr, s.saddr, 11, 0, 0, &p, 28);
	assert_int_equal(write(fd, packet_at(&p, 14), p.length - 14), p.length - 14);
	tun_take(fd, &p);
	assert_int_equal(p.length, want.length);
	assert_memory_equal(packet_at(&p, 34), packet_at(&want, 34), want.length - 34);
	close(fd);
	tell();
	apply();
}

static void test_rate(void **state)
{
	(void)state;
	assert_rate_is_limited(&dataplane_xdp, "/nowhere", 0);
	assert_rate_is_limited(&dataplane_xdp, "/nowhere", FAR);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    WIRE_TEST(test_tcp),
	    WIRE_TEST(test_udp),
	    WIRE_TEST(test_udp_without_checksum),
	    WIRE_TEST(test_udp_checksum_of_ones),
	    WIRE_TEST(test_open_checksums),
	    WIRE_TEST(test_to_another_node),
	    WIRE_TEST(test_from_another_node),
	    WIRE_TEST(test_return),
	    WIRE_TEST(test_rate),
	    WIRE_TEST(test_segments),
	    WIRE_TEST(test_fragments),
	    WIRE_TEST(test_fragments_in_any_order),
	    WIRE_TEST(test_tunnelled_fragment_waits_for_its_first),
	    WIRE_TEST(test_fragments_for_the_node_in_any_order),
	    WIRE_TEST(test_cut),
	    WIRE_TEST(test_other_interface),
	    WIRE_TEST(test_jumbo),
	    WIRE_TEST(test_vlan),
	    WIRE_TEST(test_link_without_ethernet),
	};

	if (!wire_make()) {
		printf("1..0 # SKIP bpf() and network namespaces need root\n");
		return 77;
	}
	return WIRE_RUN(tests);
}
