// SPDX-License-Identifier: BSD-2-Clause
/* What clients share behind fullnat: source ports, IP IDs and the notes of fragments. */
#include "tests/unit/lbtables/director/sent.h"

enum { LATER = 185 };

static struct sent send_udp(struct tuple t, uint16_t id, uint16_t fragment)
{
	struct packet_spec spec = bed_spec(t, 0);

	spec.id = id;
	spec.fragment = fragment;
	spec.payload = 1000;
	return send_spec(spec, 0, 0);
}

static void serve_ports(const char *weights, uint16_t ports)
{
	serve(BALANCING_FO, LB_FORWARD_FULLNAT, weights);
	bed->tables.director.director->shared_count = ports;
}

/* Returns the server's tuple. The client's FIN ends at FIRST + 2. */
static struct tuple open_and_close(struct tuple t, bool acknowledges)
{
	const struct tuple back = tuple_reverse(send_tcp(t, TCP_SYN, FIRST, 0, 0).outcome.tuple);

	send_tcp(back, TCP_SYN | TCP_ACK, SERVER_FIRST, FIRST + 1, 0);
	send_tcp(t, TCP_ACK, FIRST + 1, SERVER_FIRST + 1, 0);
	send_tcp(back, TCP_FIN | TCP_ACK, SERVER_FIRST + 1, FIRST + 1, 10);
	send_tcp(t, TCP_FIN | TCP_ACK, FIRST + 1, SERVER_FIRST + 12, 0);
	if (acknowledges)
		send_tcp(back, TCP_ACK, SERVER_FIRST + 12, FIRST + 2, 0);
	return back;
}

static void port_is_free_when_both_fins_are_acknowledged(void **state)
{
	struct tuple back;

	(void)state;
	serve_ports("1", 1);
	back = open_and_close(client(1), false);
	assert_dropped(send_tcp(client(2), TCP_SYN, 2 * FIRST, 0, 0), LB_REASON_DROP_SOURCE_PORTS);
	send_tcp(back, TCP_ACK, SERVER_FIRST + 12, FIRST + 2, 0);
	assert_dropped(send_tcp(client(2), TCP_SYN, FIRST + 2, 0, 0), LB_REASON_DROP_SOURCE_PORTS);
	assert_true(tuple_equals(send_tcp(client(2), TCP_SYN, FIRST + 3, 0, 0).outcome.tuple, tuple_reverse(back)));
	/* Neither end of the old connection reaches the new one. */
	assert_int_equal(send_tcp(client(1), TCP_FIN | TCP_ACK, FIRST + 1, SERVER_FIRST + 12, 0).outcome.action, LB_DIRECT_RESET);
	assert_dropped(send_tcp(back, TCP_FIN | TCP_ACK, SERVER_FIRST + 1, FIRST + 1, 10), LB_REASON_DROP_SERVER_STALE);
}

static void repeated_syn_leaves_a_reused_port(void **state)
{
	struct tuple first, second;

	(void)state;
	serve_ports("1", 1);
	open_and_close(client(1), true);
	first = send_tcp(client(2), TCP_SYN, 2 * FIRST, 0, 0).outcome.tuple;
	bed->tables.director.director->shared_count = 2;
	pass(2);
	second = send_tcp(client(2), TCP_SYN, 2 * FIRST, 0, 0).outcome.tuple;
	assert_int_equal(first.sport + 1, second.sport);
	assert_dropped(send_tcp(tuple_reverse(first), TCP_SYN | TCP_ACK, SERVER_FIRST, 2 * FIRST + 1, 0),
		       LB_REASON_DROP_SERVER_STALE);
}

/* Closes a connection, and connects again from the same port. */
static bool keeps_source_port(uint32_t n, uint32_t seconds, uint32_t seq)
{
	const struct tuple back = open_and_close(client(n), true);

	pass(seconds);
	return tuple_equals(send_tcp(client(n), TCP_SYN, seq, 0, 0).outcome.tuple, tuple_reverse(back));
}

/* A peer's copy of its last connection then fits the new one. */
static void client_that_returns_at_once_keeps_its_source_port(void **state)
{
	(void)state;
	serve_ports("1", 30000);
	assert_false(keeps_source_port(1, 0, 2 * FIRST));
	bed->tables.director.director->awaits = LB_AWAITS_BRIEFLY;
	assert_true(keeps_source_port(2, 0, 2 * FIRST));
	assert_true(keeps_source_port(3, 2, 2 * FIRST));
	assert_false(keeps_source_port(4, 4, 2 * FIRST));
	assert_false(keeps_source_port(5, 0, FIRST)); /* the server's TIME-WAIT would refuse it */
}

/* Returns the server's tuple of a new SYN. */
static struct tuple begin(uint32_t n)
{
	return tuple_reverse(send_tcp(client(n), TCP_SYN, 2 * FIRST, 0, 0).outcome.tuple);
}

/* Judged twice, as by XDP and then by tc. A hidden reset is an ACK that the client cannot accept. */
static bool is_refused(struct tuple back)
{
	const struct sent first = send_tcp(back, TCP_RST | TCP_ACK, 0, 2 * FIRST + 1, 0);
	const struct sent again = send_tcp(back, TCP_RST | TCP_ACK, 0, 2 * FIRST + 1, 0);
	const bool is_reset = first.flags == (TCP_RST | TCP_ACK);

	assert_int_equal(first.outcome.action, LB_DIRECT_TO_CLIENT);
	assert_true(is_reset || first.flags == TCP_ACK);
	assert_int_equal(first.ack == 2 * FIRST + 1, is_reset);
	assert_int_equal(again.flags, first.flags);
	return is_reset;
}

static void collide(uint32_t n)
{
	assert_int_equal(send_tcp(begin(n), TCP_ACK, SERVER_FIRST, FIRST - 1000, 0).flags, TCP_ACK);
}

static void collision_puts_resets_in_doubt_for_a_minute(void **state)
{
	struct tuple back;

	(void)state;
	serve_ports("1", 100);
	assert_true(is_refused(begin(1)));
	collide(2);
	pass(63);
	back = begin(3);
	send_tcp(back, TCP_SYN | TCP_ACK, SERVER_FIRST, FIRST - 1000, 0); /* the forged handshake's */
	assert_false(is_refused(back));
	collide(4);
	pass(69);
	assert_true(is_refused(begin(5)));
}

static void one_reset_is_hidden_for_256_collisions(void **state)
{
	uint32_t n = 0;

	(void)state;
	serve_ports("1", 30000);
	collide(n++);
	for (uint32_t round = 0; round < 3; round++) {
		const uint32_t unlucky = n++;
		const struct tuple back = begin(unlucky);

		assert_false(is_refused(back));
		send_tcp(client(unlucky), TCP_RST, 2 * FIRST + 1 + (1 << 30), 0, 0);
		assert_true(tuple_equals(begin(unlucky), back));
		for (uint32_t i = 0; i < 256; i++) {
			assert_true(is_refused(i ? begin(n++) : back));
			collide(n++);
		}
	}
}

static void client_that_has_collided_is_refused_at_once(void **state)
{
	(void)state;
	serve_ports("1", 100);
	collide(1);
	send_tcp(client(1), TCP_RST, FIRST - 1000, 0, 0);
	assert_true(is_refused(begin(1)));
	assert_false(is_refused(begin(2)));
}

static void repeated_syn_is_in_doubt_only_while_others_collide(void **state)
{
	(void)state;
	serve_ports("1", 100);
	collide(1);
	begin(2);
	begin(3);
	pass(3);
	assert_true(is_refused(begin(2)));
	collide(4);
	assert_false(is_refused(begin(3)));
}

/* Hides a reset, and returns the place of its sender, which then is another one's. */
static struct lb_collision *hide_for_other_port(void)
{
	struct lb_collision *place = bed->tables.director.state->collisions;

	serve_ports("1", 100);
	collide(1);
	assert_false(is_refused(begin(2)));
	while (!place->owed)
		place++;
	place->tag ^= 1;
	return place;
}

static void other_port_with_the_same_hash_has_its_own_count(void **state)
{
	(void)state;
	hide_for_other_port();
	collide(3);
	assert_false(is_refused(begin(4)));
}

static void port_that_takes_a_place_takes_its_count(void **state)
{
	const struct lb_collision other = *hide_for_other_port();

	(void)state;
	for (uint32_t i = 0; i < LB_COLLISIONS; i++)
		bed->tables.director.state->collisions[i] = other;
	collide(3);
	assert_true(is_refused(begin(4)));
}

/* It answers so after the server's program has ended. */
static void time_wait_puts_no_reset_in_doubt(void **state)
{
	(void)state;
	serve_ports("1", 1);
	open_and_close(client(1), true);
	send_tcp(begin(2), TCP_ACK, SERVER_FIRST + 12, FIRST + 2, 0);
	send_tcp(client(2), TCP_RST, FIRST + 2, 0, 0);
	assert_true(is_refused(begin(2)));

	serve_ports("1", 1);
	open_and_close(client(1), true);
	collide(2); /* a forged SYN has ended the TIME-WAIT */
	assert_false(is_refused(begin(2)));
}

static void server_without_a_port_passes_the_syn_on(void **state)
{
	(void)state;
	serve_ports("121", 1);
	assert_int_equal(establish(client(1)).server, BED_SERVER(2));
	assert_int_equal(establish(client(2)).server, BED_SERVER(1));
	assert_int_equal(establish(client(3)).server, BED_SERVER(3));
	assert_int_equal(bed_request(bed, client(4), TCP_SYN).reason, LB_REASON_DROP_SOURCE_PORTS);
	service.balancing.affinity_s = 60;
	service.balancing.affinity_prefix = 32;
	serve_ports("121", 1);
	establish(client(1));
	assert_int_equal(bed_request(bed, client(2), TCP_SYN).reason, LB_REASON_DROP_SOURCE_PORTS);
}

static void service_has_its_own_timeouts(void **state)
{
	struct outcome udp;

	(void)state;
	service.options = (struct director_options){.tcp_timeout_s = 200, .udp_timeout_s = 10};
	serve_ports("1", 1);
	establish(client(1));
	udp = bed_request(bed, client(1), 0);
	bed_reply(bed, &udp, 0);
	pass(10);
	assert_int_equal(bed_request(bed, client(2), 0).reason, LB_REASON_DROP_SOURCE_PORTS);
	pass(3);
	assert_int_equal(server_of(client(2), 0), 1);
	pass(190);
	assert_int_equal(bed_request(bed, client(1), TCP_ACK).action, LB_DIRECT_RESET);
}

static void clients_get_different_ip_ids(void **state)
{
	uint16_t ids[4];

	(void)state;
	serve_ports("1", 100);
	ids[0] = send_udp(client(1), 7, 0).id;
	ids[1] = send_udp(client(1001), 7, 0).id;
	ids[2] = send_udp(client(2001), 7, FRAG_MF).id;
	ids[3] = send_udp(client(3001), 7, FRAG_MF).id;
	for (int i = 0; i < 4; i++)
		for (int j = 0; j < i; j++)
			assert_int_not_equal(ids[i], ids[j]);
	assert_int_equal(send_udp(client(2001), 7, LATER).id, ids[2]);
	assert_int_equal(send_udp(client(1), 7, FRAG_DF).id, 7);
}

static void note_of_a_fragment_ends(void **state)
{
	struct tuple back, to_node;

	(void)state;
	service.options.flags = LB_POOL_ONE_REPLY;
	serve_ports("1", 1);
	back = to_node = tuple_reverse(send_udp(client(1), 1, 0).outcome.tuple);
	to_node.dport = 40000;
	/* With the next datagram of that ID, */
	send_udp(back, 9, FRAG_MF);
	assert_int_equal(send_udp(back, 9, LATER).outcome.action, LB_DIRECT_TO_CLIENT);
	send_udp(to_node, 9, FRAG_MF);
	assert_int_equal(send_udp(to_node, 9, LATER).outcome.action, LB_DIRECT_SKIP);
	/* when another client has the port, */
	send_udp(back, 10, FRAG_MF);
	pass(3);
	assert_int_equal(server_of(client(2), 0), 1);
	assert_int_equal(send_udp(back, 10, LATER).outcome.action, LB_DIRECT_SKIP);
	/* and with the time for reassembly. */
	send_udp(back, 11, FRAG_MF);
	for (int i = 0; i < 2; i++) {
		pass(20);
		assert_int_equal(send_udp(back, 11, LATER).outcome.action, i ? LB_DIRECT_SKIP : LB_DIRECT_TO_CLIENT);
		assert_int_equal(server_of(client(2), 0), 1);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    CASE(port_is_free_when_both_fins_are_acknowledged),
	    CASE(repeated_syn_leaves_a_reused_port),
	    CASE(client_that_returns_at_once_keeps_its_source_port),
	    CASE(collision_puts_resets_in_doubt_for_a_minute),
	    CASE(one_reset_is_hidden_for_256_collisions),
	    CASE(client_that_has_collided_is_refused_at_once),
	    CASE(repeated_syn_is_in_doubt_only_while_others_collide),
	    CASE(other_port_with_the_same_hash_has_its_own_count),
	    CASE(port_that_takes_a_place_takes_its_count),
	    CASE(time_wait_puts_no_reset_in_doubt),
	    CASE(server_without_a_port_passes_the_syn_on),
	    CASE(service_has_its_own_timeouts),
	    CASE(clients_get_different_ip_ids),
	    CASE(note_of_a_fragment_ends),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
