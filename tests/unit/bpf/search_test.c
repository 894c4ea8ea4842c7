/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * The parts of a search that need real kernels: env.h, uplink.h, uplink_skb.h, sweep.h. On the node of
 * wire_node.h, task 1 is a kernel with a listener. The test is the client, and node 1.
 *
 *   client, node 1 ==== up0 [ node 0 ] task1 ==== eth1 [ 10.255.0.1:80 ]
 */
#include "tests/unit/bpf/wire_node.h"

#include <bpf/bpf.h>
#include <netinet/tcp.h>

enum { PATIENCE_MS = 20000, FIRST_SEQ = 0x01020304, FAR_OFF = 1 << 30, PAYLOAD = 11 };

static int listener;

struct connection {
	uint16_t port;
	uint32_t seq, ack; /* the client's next */
	int socket;        /* the task's */
};

static struct packet build_segment(const struct connection *c, uint8_t tcp_flags, uint16_t payload)
{
	struct packet_spec s = request(NODE_ADDR(0), tcp_flags);
	struct packet p;

	s.sport = c->port;
	s.payload = payload;
	packet_build(&p, &s);
	put32(packet_at(&p, 38), c->seq);
	put32(packet_at(&p, 42), c->ack);
	l4_check_set(packet_at(&p, 14), 20U + payload);
	return p;
}

static void client_sends(const struct connection *c, uint8_t tcp_flags, uint16_t payload)
{
	const struct packet p = build_segment(c, tcp_flags, payload);

	wire_send(OUTSIDE, &p, NULL);
}

static bool is_tunnelled(struct packet *p)
{
	return packet_at(p, 23)[0] == PROTO_UDP && get16(packet_at(p, 36)) == 4789;
}

/* The next segment for the client's port that has one of these flags. It must come from the frontend. */
static void client_takes(struct packet *p, uint16_t frontend_port, uint16_t port, uint8_t tcp_flags)
{
	do
		wire_take(OUTSIDE, p, NULL);
	while (packet_at(p, 23)[0] != PROTO_TCP || get16(packet_at(p, 36)) != port || !(packet_at(p, 47)[0] & tcp_flags));
	assert_macs(p, packet_mac_router, packet_mac_node);
	assert_int_equal(get32(packet_at(p, 26)), NODE_ADDR(0));
	assert_int_equal(get32(packet_at(p, 30)), CLIENT);
	assert_int_equal(get16(packet_at(p, 34)), frontend_port);
	assert_true(ip_check_valid(packet_at(p, 14)) && l4_check_valid(packet_at(p, 14)));
}

static void wait_readable(int fd)
{
	assert_int_equal(poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, PATIENCE_MS), 1);
}

static struct connection handshake(void)
{
	struct connection c = {.port = ++client_port, .seq = FIRST_SEQ};
	struct packet p;

	client_sends(&c, TCP_SYN, 0);
	client_takes(&p, WEB, c.port, TCP_SYN);
	c.seq++;
	c.ack = get32(packet_at(&p, 38)) + 1;
	return c;
}

static void finish_handshake(struct connection *c)
{
	client_sends(c, TCP_ACK, 0);
	wait_readable(listener);
	c->socket = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
	assert_true(c->socket >= 0);
}

static struct connection connect_to_task(void)
{
	struct connection c = handshake();

	finish_handshake(&c);
	return c;
}

/* The socket goes without a segment, as when its kernel gives a vanished client up. */
static void vanish(const struct connection *c)
{
	assert_int_equal(setsockopt(c->socket, IPPROTO_TCP, TCP_REPAIR, &(int){1}, sizeof(int)), 0);
	close(c->socket);
}

/* Data go in both directions. */
static void assert_lives(struct connection *c)
{
	char data[PAYLOAD + 1];
	struct packet p;

	client_sends(c, TCP_ACK | TCP_PSH, PAYLOAD);
	c->seq += PAYLOAD;
	wait_readable(c->socket);
	assert_int_equal(read(c->socket, data, sizeof(data)), PAYLOAD);
	assert_int_equal(write(c->socket, "x", 1), 1);
	client_takes(&p, WEB, c->port, TCP_PSH);
	assert_int_equal(get32(packet_at(&p, 38)), c->ack++);
}

static uint64_t key_of(const struct connection *c)
{
	const struct lb_tables *t = &dp->maps.tables;

	return (uint64_t)t->tasks[0].next << 49 | (uint64_t)BE16(c->port) << 32 | BE32(CLIENT);
}

/* NULL: its bucket does not have it. */
static struct lb_flow *flow_of(const struct connection *c)
{
	struct lb_tables *t = &dp->maps.tables;

	assert_int_equal(xdp_maps_wake(&dp->maps), 0);
	assert_int_equal(t->reach ? t->reach(t, LB_PART_FLOWS, t->config->flow_mask + 1) : 0, 0);
	for (uint32_t i = 0; i < (t->config->flow_mask + 1) * LB_WAYS; i++)
		if (t->flows[i / LB_WAYS].way[i % LB_WAYS].key == key_of(c))
			return &t->flows[i / LB_WAYS].way[i % LB_WAYS];
	return NULL;
}

static void lose_flow(const struct connection *c)
{
	struct lb_flow *flow = flow_of(c);

	assert_non_null(flow);
	flow->key = 0;
}

static uint64_t counted(enum lb_reason reason)
{
	struct fl_counters now;

	assert_int_equal(xdp_maps_counters(&dp->maps, dp->pin_dir, &now), 0);
	return now.ipv4.packets[reason];
}

static void wait_counted(enum lb_reason reason, uint64_t count)
{
	for (int ms = 0; ms < PATIENCE_MS && counted(reason) < count; ms++)
		usleep(1000);
	assert_int_equal(counted(reason), count);
}

static struct search_spec from_node1(uint8_t step, uint32_t word)
{
	return (struct search_spec){NODE_VTEP(1), NODE_VTEP(0), NODE_VTEP(1), NODE_VTEP(0), word, .step = step};
}

/* The client's segment begins a walk. Node 1 has no such connection, and returns it as a witness. */
static void walk_in_vain(const struct connection *c)
{
	struct packet p, inner = build_segment(c, TCP_ACK, PAYLOAD);
	struct search_spec back;

	wire_send(OUTSIDE, &inner, NULL);
	do
		wire_take(OUTSIDE, &p, NULL);
	while (!is_tunnelled(&p));
	assert_outer(&p,
		     &(struct outer_expected){NODE_VTEP(0), NODE_VTEP(1), .inner_length = inner.length, .origin = NODE_VTEP(0)});
	assert_macs(&p, mac_node1, packet_mac_node);
	assert_in_range(packet_at(&p, 51)[0], STEP_UP, STEP_DOWN);
	assert_memory_equal(packet_at(&p, 64), packet_at(&inner, 14), inner.length - 14);
	back = from_node1(packet_at(&p, 51)[0], get32(packet_at(&p, 52)));
	back.origin = NODE_VTEP(0);
	back.asked = 1;
	packet_search(&inner, &back);
	wire_send(OUTSIDE, &inner, NULL);
}

static void socket_restores_a_lost_flow(void **state)
{
	struct connection c = connect_to_task();
	const uint64_t delivered = counted(LB_REASON_ENTRY_LOCAL);

	(void)state;
	lose_flow(&c);
	assert_lives(&c);
	assert_int_equal(flow_of(&c)->value & 31, LB_FLOW_REPLIED | LB_FLOW_ESTABLISHED);
	wait_counted(LB_REASON_ENTRY_LOCAL, delivered + 1); /* once, although XDP and tc have seen it */
	vanish(&c);
}

static void request_socket_restores_a_lost_flow(void **state)
{
	struct connection c = handshake();

	(void)state;
	lose_flow(&c);
	finish_handshake(&c);
	assert_lives(&c);
	vanish(&c);
}

static void walk_from_another_node_finds_a_socket(void **state)
{
	struct connection c = connect_to_task();
	const struct search_spec walk = from_node1(STEP_UP, 7);
	struct packet p = build_segment(&c, TCP_ACK, PAYLOAD);

	(void)state;
	lose_flow(&c);
	packet_search(&p, &walk);
	wire_send(OUTSIDE, &p, NULL);
	/* XDP cannot read the numbers. tc does, and reports the task. */
	do
		wire_take(OUTSIDE, &p, NULL);
	while (!is_tunnelled(&p));
	assert_int_equal(get16(packet_at(&p, 50)), 0x0a00 | STEP_FOUND);
	assert_int_equal(get32(packet_at(&p, 52)), key_of(&c) >> 49);
	assert_int_equal(search_origin(packet_at(&p, 0)), NODE_VTEP(0));
	vanish(&c);
}

static void far_numbers_neither_restore_a_flow_nor_cause_a_reset(void **state)
{
	struct connection c = connect_to_task();

	(void)state;
	lose_flow(&c);
	for (int which = 0; which < 2; which++) {
		const uint64_t dropped = counted(LB_REASON_DROP_SEARCH);
		struct connection other = c;

		*(which ? &other.ack : &other.seq) += FAR_OFF;
		walk_in_vain(&other);
		wait_counted(LB_REASON_DROP_SEARCH, dropped + 1);
		assert_null(flow_of(&c));
	}
	assert_lives(&c);
	vanish(&c);
}

static void tasks_reset_reaches_the_client_only_after_a_walk(void **state)
{
	const struct connection c = connect_to_task();
	const uint64_t withheld = counted(LB_REASON_RESET_WITHHELD);
	struct packet p;

	(void)state;
	vanish(&c);
	client_sends(&c, TCP_ACK, PAYLOAD);
	wait_counted(LB_REASON_RESET_WITHHELD, withheld + 1);
	walk_in_vain(&c);
	client_takes(&p, WEB, c.port, TCP_RST);
	assert_int_equal(get32(packet_at(&p, 38)), c.ack);
}

static void make_idle(const struct connection *c)
{
	struct lb_flow *flow = flow_of(c);

	flow->value = lb_flow_changed(flow->value, lb_flow_ticks(flow->value) - dp->maps.tables.config->ticks_closed - 1,
				      lb_flow_state(flow->value));
}

/* A whole round, in the time that the sweep is told. */
static void sweep_all(void)
{
	struct sweep sweep = {0};

	for (uint64_t second = 1; second <= SWEEP_ROUND_S; second++)
		sweep_follow(&sweep, &dp->maps, LB_FAMILY_IPV4, loader_program(dp, FL_PROGRAM_SWEEP), second * 1000);
}

static void sweep_closes_a_flow_whose_socket_is_gone(void **state)
{
	struct connection gone = connect_to_task(), idle = connect_to_task();

	(void)state;
	vanish(&gone);
	make_idle(&gone);
	make_idle(&idle);
	sweep_all();
	assert_int_equal(flow_of(&gone)->value & LB_FLOW_CLOSED, LB_FLOW_CLOSED);
	assert_int_equal(flow_of(&idle)->value & 31, LB_FLOW_REPLIED | LB_FLOW_ESTABLISHED);
	vanish(&idle);
}

static void sweep_empties_the_spill_table(void **state)
{
	const struct connection c[2] = {connect_to_task(), connect_to_task()};
	const int spill = dp->maps.fd[XDP_MAP_SPILL];
	struct lb_spill_key key;

	(void)state;
	for (int i = 0; i < 2; i++) {
		make_idle(&c[i]);
		key = (struct lb_spill_key){key_of(&c[i]), BE16(WEB_TARGET)};
		assert_int_equal(bpf_map_update_elem(spill, &key, &flow_of(&c[i])->value, BPF_ANY), 0);
		lose_flow(&c[i]);
	}
	vanish(&c[0]);
	sweep_all();
	assert_int_equal(bpf_map_get_next_key(spill, NULL, &key), -ENOENT);
	assert_null(flow_of(&c[0]));
	assert_non_null(flow_of(&c[1]));
	vanish(&c[1]);
}

static void spilled_flow_follows_its_address_to_another_node(void **state)
{
	const struct connection c = connect_to_task();
	const struct lb_spill_key key = {key_of(&c), BE16(WEB_TARGET)};
	const int spill = dp->maps.fd[XDP_MAP_SPILL];
	uint64_t value = flow_of(&c)->value;

	(void)state;
	assert_int_equal(bpf_map_update_elem(spill, &key, &value, BPF_ANY), 0);
	lose_flow(&c);
	told.vias[0].vtep_be = BE32(NODE_VTEP(1));
	apply();
	assert_int_equal(bpf_map_lookup_elem(spill, &key, &value), 0);
	assert_int_equal(xdp_maps_wake(&dp->maps), 0);
	assert_memory_equal(&dp->maps.tables.vias[lb_flow_via(value)], &told.vias[0], sizeof(struct lb_via));
	assert_int_equal(bpf_map_delete_elem(spill, &key), 0);
	tell();
	apply();
	vanish(&c);
}

static void probe_is_answered_and_an_answer_is_noted(void **state)
{
	struct search_spec probe = {NODE_VTEP(1), NODE_VTEP(0), .entry = NODE_VTEP(1), .step = STEP_PROBE};
	const uint8_t dst[6] = {0x0a, STEP_ANSWER}, src[6] = {0x12, 0, 10, 9, 0, 10};
	const uint64_t probes = counted(LB_REASON_TUNNEL_PROBE);
	struct packet inner, p;

	(void)state;
	packet_build(&inner, &(struct packet_spec){.saddr = NODE_VTEP(1), .daddr = NODE_VTEP(0)});
	inner.length = 14 + 20; /* an IP header with nothing in it */
	ip_header(packet_at(&inner, 14), &(struct packet_spec){NODE_VTEP(1), NODE_VTEP(0), .proto = 253}, 0);
	p = inner;
	packet_search(&p, &probe);
	wire_send(OUTSIDE, &p, NULL);
	wire_take(OUTSIDE, &p, NULL);
	assert_outer(&p, &(struct outer_expected){NODE_VTEP(0), NODE_VTEP(1), .inner_length = inner.length, .inner_dst = dst,
						  .inner_src = src});
	assert_macs(&p, mac_node1, packet_mac_node);
	assert_int_equal(tables_node(dp->tables, BE32(NODE_VTEP(1)))->heard, 0);
	probe.step = STEP_ANSWER;
	packet_search(&inner, &probe);
	wire_send(OUTSIDE, &inner, NULL);
	wait_counted(LB_REASON_TUNNEL_PROBE, probes + 2);
	assert_int_equal(tables_node(dp->tables, BE32(NODE_VTEP(1)))->heard, 1);
}

/* RFC 9293 section 3.10.7.1: its sequence number is the segment's acknowledgement. */
static void kernels_reset_for_a_tunnelled_packet_reaches_the_client(void **state)
{
	const struct search_spec unknown = from_node1(STEP_UNKNOWN, 0);
	const uint64_t before = counted(LB_REASON_SEARCH_UNKNOWN);
	struct packet_spec s = from_client(false);
	struct packet p;

	(void)state;
	s.dport = WEB + NOBODY;
	s.tcp_flags = TCP_ACK;
	packet_build(&p, &s);
	packet_search(&p, &unknown);
	wire_send(OUTSIDE, &p, NULL);
	client_takes(&p, WEB + NOBODY, s.sport, TCP_RST);
	assert_int_equal(get32(packet_at(&p, 38)), 0x05060708);
	wait_counted(LB_REASON_SEARCH_UNKNOWN, before + 1);
}

/* RFC 1191. The frame comes from node 1, and the error goes to the client's router. */
static void too_big_for_a_tunnelled_packet_reaches_the_client(void **state)
{
	const struct search_spec too_big = from_node1(STEP_TOO_BIG, 1200);
	const uint64_t before = counted(LB_REASON_ICMP_TOO_BIG);
	struct packet_spec s = from_client(false);
	struct packet cause, p, want;

	(void)state;
	s.dport = WEB + FAR;
	s.tcp_flags = TCP_ACK;
	s.fragment = FRAG_DF;
	s.payload = 1300;
	packet_build(&cause, &s);
	p = cause;
	packet_search(&p, &too_big);
	memcpy(packet_at(&p, 6), mac_node1, 6);
	wire_send(OUTSIDE, &p, NULL);
	wire_take(OUTSIDE, &p, NULL);
	packet_icmp(&want, NODE_ADDR(0), CLIENT, 3, 4, 1200, &cause, 28);
	packet_at(&want, 14)[1] = 0xc0;
	put16(packet_at(&want, 20), FRAG_DF);
	ip_check_set(packet_at(&want, 14));
	assert_macs(&p, packet_mac_router, packet_mac_node);
	assert_int_equal(p.length, want.length);
	assert_memory_equal(packet_at(&p, 14), packet_at(&want, 14), want.length - 14);
	wait_counted(LB_REASON_ICMP_TOO_BIG, before + 1);
}

static bool start_task(void)
{
	const struct sockaddr_in at = {AF_INET, BE16(WEB_TARGET), ADDR(TASK_ADDR(0, 1)), {0}};

	wire_far_shell("ip link set eth1 address 02:00:00:ff:00:01 && ip address add 10.255.0.1/24 dev eth1 "
		       "&& "
		       "ip neighbour add 10.255.0.254 lladdr 02:00:00:fe:00:fe dev eth1 nud permanent && "
		       "ip route add default via 10.255.0.254");
	listener = wire_far_socket(SOCK_STREAM);
	return listener >= 0 && !bind(listener, (const struct sockaddr *)&at, sizeof(at)) && !listen(listener, 8);
}

/* The task's kernel acknowledges and retransmits when it likes. */
static int forget_frames(void **state)
{
	(void)state;
	wire_forget();
	return 0;
}

#define KERNEL_TEST(name) cmocka_unit_test_setup_teardown(name, next_port, forget_frames)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    KERNEL_TEST(socket_restores_a_lost_flow),
	    KERNEL_TEST(request_socket_restores_a_lost_flow),
	    KERNEL_TEST(walk_from_another_node_finds_a_socket),
	    KERNEL_TEST(far_numbers_neither_restore_a_flow_nor_cause_a_reset),
	    KERNEL_TEST(tasks_reset_reaches_the_client_only_after_a_walk),
	    KERNEL_TEST(sweep_closes_a_flow_whose_socket_is_gone),
	    KERNEL_TEST(sweep_empties_the_spill_table),
	    KERNEL_TEST(spilled_flow_follows_its_address_to_another_node),
	    KERNEL_TEST(probe_is_answered_and_an_answer_is_noted),
	    KERNEL_TEST(kernels_reset_for_a_tunnelled_packet_reaches_the_client),
	    KERNEL_TEST(too_big_for_a_tunnelled_packet_reaches_the_client),
	};

	if (!wire_make()) {
		printf("1..0 # SKIP bpf() and network namespaces need root\n");
		return 77;
	}
	return start_task() ? WIRE_RUN(tests) : 1;
}
