// SPDX-License-Identifier: BSD-2-Clause
/* The PROXY header beside a forging client and stray segments. tests/e2e/proxy_differential_test.py has real TCP. */
#include "tests/unit/lbtables/director/sent.h"

enum { HEADER = 28, FAR = 1 << 30, IDLE_S = 600 };

/* Returns the server's tuple, after its SYN-ACK. */
static struct tuple begin_with_proxy(int forward)
{
	struct tuple back;
	struct sent syn;

	service.options.flags = LB_POOL_PROXY;
	serve(BALANCING_MH, (uint8_t)forward, "1");
	syn = send_tcp(client(1), TCP_SYN, FIRST, 0, HEADER);
	assert_int_equal(syn.seq, FIRST - HEADER);
	assert_int_equal(syn.payload, 0);
	back = tuple_reverse(syn.outcome.tuple);
	assert_dropped(send_tcp(client(1), TCP_ACK, FIRST + 1, 0, 1), LB_REASON_DROP_SERVER_STALE);
	assert_int_equal(send_tcp(back, TCP_SYN | TCP_ACK, SERVER_FIRST, FIRST + 1 - HEADER, 0).ack, FIRST + 1);
	return back;
}

static void client_cannot_write_the_header(void **state)
{
	(void)state;
	for (int forward = LB_FORWARD_FULLNAT; forward <= LB_FORWARD_NAT; forward++) {
		const struct tuple back = begin_with_proxy(forward);
		struct sent stray, moved;

		assert_dropped(send_tcp(client(1), TCP_ACK, FIRST + 1 - HEADER, SERVER_FIRST + 1, HEADER),
			       LB_REASON_DROP_SERVER_STALE);
		assert_int_equal(send_tcp(client(1), TCP_ACK, FIRST + 1, SERVER_FIRST + 1, 0).payload, HEADER);
		send_tcp(back, TCP_ACK, SERVER_FIRST + 1, FIRST + 1, 0);
		/* Not by a new SYN on the open flow, nor by the server's cookie after a reset. */
		assert_int_equal(send_tcp(client(1), TCP_SYN, 2 * FIRST, 0, 0).seq, 2 * FIRST - HEADER);
		send_tcp(client(1), TCP_RST, FIRST + 1, 0, 0);
		send_tcp(client(1), TCP_ACK, FIRST + 1, SERVER_FIRST + 1, 0);
		assert_dropped(send_tcp(client(1), TCP_ACK, FIRST + 1 - HEADER, SERVER_FIRST + 1, HEADER),
			       LB_REASON_DROP_SERVER_STALE);
		/* Nor does it learn the number of a handshake that such a SYN has begun. */
		stray = send_tcp(back, TCP_SYN | TCP_ACK, 2 * SERVER_FIRST, 2 * FIRST + 1 - HEADER, 0);
		assert_true(stray.flags == TCP_ACK && !stray.seq);
		/* Nor by a second SYN that moves the gap, or as an unknown connection. */
		assert_int_equal(begin_with_proxy(forward).dport, back.dport);
		assert_int_equal(send_tcp(client(1), TCP_SYN, FIRST - HEADER, 0, 0).seq, FIRST - HEADER);
		pass(2);
		moved = send_tcp(client(1), TCP_SYN, FIRST - HEADER, 0, 0);
		assert_int_equal(moved.seq, FIRST - 2 * HEADER);
		assert_int_not_equal(moved.outcome.tuple.sport, back.dport);
		assert_int_equal(send_tcp(client(2), TCP_ACK, FIRST, SERVER_FIRST, HEADER).outcome.action, LB_DIRECT_RESET);
	}
}

static void server_that_refuses_the_header_gets_few(void **state)
{
	const struct tuple back = begin_with_proxy(LB_FORWARD_FULLNAT);
	uint32_t turns = 0;

	(void)state;
	for (int i = 0; i < 100; i++)
		turns += send_tcp(back, TCP_ACK, SERVER_FIRST + 1, FIRST + 1 - HEADER, 5).outcome.action == LB_DIRECT_TO_SERVER;
	assert_in_range(turns, 2, 8);
	assert_int_equal(send_tcp(back, TCP_RST | TCP_ACK, 0, FIRST + 1 - HEADER, 0).ack, FIRST + 1);
}

static struct sent client_acks(void)
{
	return send_tcp(client(1), TCP_ACK, FIRST + 1, SERVER_FIRST + 1, 0);
}

static void server_acks(struct tuple back)
{
	assert_int_equal(send_tcp(back, TCP_ACK, SERVER_FIRST + 1, FIRST + 1, 0).outcome.action, LB_DIRECT_TO_CLIENT);
}

static struct tuple open_with_proxy(int forward)
{
	const struct tuple back = begin_with_proxy(forward);

	client_acks();
	server_acks(back);
	return back;
}

/* The server answers an ACK only if it has become a keep-alive. */
static void assert_lives_on(struct tuple back)
{
	struct sent data;

	if (client_acks().seq == FIRST)
		server_acks(back);
	pass(IDLE_S);
	data = send_tcp(client(1), TCP_ACK, FIRST + 1, SERVER_FIRST + 1, 5);
	assert_int_equal(data.outcome.action, LB_DIRECT_TO_SERVER);
	assert_true(tuple_equals(data.outcome.tuple, tuple_reverse(back)));
	assert_int_equal(data.payload, 5);
	server_acks(back);
}

static void idle_connection_outlives_strays(void **state)
{
	(void)state;
	for (int forward = LB_FORWARD_FULLNAT; forward <= LB_FORWARD_NAT; forward++) {
		for (uint32_t age_s = 0; age_s <= IDLE_S; age_s += IDLE_S) {
			struct tuple back = open_with_proxy(forward);

			pass(age_s);
			send_tcp(client(1), TCP_RST, FIRST + FAR, 0, 0);
			assert_lives_on(back);

			back = open_with_proxy(forward);
			pass(age_s);
			send_tcp(back, TCP_SYN | TCP_ACK, FAR, FAR, 0);
			pass(IDLE_S);
			assert_lives_on(back);

			back = open_with_proxy(forward);
			pass(age_s);
			send_tcp(client(1), TCP_RST, FIRST + FAR, 0, 0);
			if (forward == LB_FORWARD_FULLNAT) /* or else a plain connection too gets another source port */
				client_acks();
			send_tcp(client(1), TCP_SYN, FAR, 0, 0);
			assert_lives_on(back);
		}
	}
}

static void late_copy_of_the_syn_opens_no_flow(void **state)
{
	const struct tuple back = open_with_proxy(LB_FORWARD_FULLNAT);

	(void)state;
	send_tcp(client(1), TCP_RST, FIRST + FAR, 0, 0);
	assert_dropped(send_tcp(client(1), TCP_SYN, FIRST, 0, 0), LB_REASON_DROP_SERVER_STALE);
	assert_lives_on(back);
}

/* The server's last segment of the old connection is still on its way. */
static void client_that_resets_reopens_at_once(void **state)
{
	const struct tuple back = open_with_proxy(LB_FORWARD_NAT);

	(void)state;
	send_tcp(client(1), TCP_RST, FIRST + 1, 0, 0);
	assert_int_equal(send_tcp(client(1), TCP_SYN, 2 * FIRST, 0, 0).seq, 2 * FIRST - HEADER);
	server_acks(back);
	assert_int_equal(send_tcp(back, TCP_SYN | TCP_ACK, 2 * SERVER_FIRST, 2 * FIRST + 1 - HEADER, 0).ack, 2 * FIRST + 1);
	assert_int_equal(send_tcp(client(1), TCP_ACK, 2 * FIRST + 1, 2 * SERVER_FIRST + 1, 0).payload, HEADER);
}

/* A server without SYN cookies that has lost the first connection, though its segments are still on their way. */
struct second_handshake {
	struct tuple back;
	uint32_t gap; /* where it expects the header; 0: it has no handshake */
	bool is_answered;
};

static void play_step(struct second_handshake *h, uint64_t *seed)
{
	struct sent syn;

	switch (bed_below(seed, 7)) {
	case 0:
		send_tcp(client(1), TCP_RST, FAR, 0, 0);
		break;
	case 1:
		send_tcp(client(1), bed_below(seed, 4) ? TCP_ACK : TCP_FIN | TCP_ACK, FIRST + 1, SERVER_FIRST + 1, 0);
		break;
	case 2:
	case 3:
		syn = send_tcp(client(1), TCP_SYN, FIRST - HEADER + bed_below(seed, 3) * HEADER, 0, 0);
		if (!h->gap && syn.outcome.action == LB_DIRECT_TO_SERVER && syn.outcome.tuple.sport == h->back.dport)
			h->gap = syn.seq + 1;
		break;
	case 4:
		if (h->is_answered)
			send_tcp(h->back, TCP_ACK, 2 * SERVER_FIRST + 1, h->gap, 0);
		else
			send_tcp(h->back, TCP_ACK, SERVER_FIRST + 1, FIRST + 1, 0);
		break;
	case 5:
		h->is_answered = h->gap;
		if (h->is_answered)
			send_tcp(h->back, TCP_SYN | TCP_ACK, 2 * SERVER_FIRST, h->gap, 0);
		break;
	default:
		if (!h->gap || h->is_answered)
			bed->env.now_ns += 3 * BED_SECOND;
	}
}

static void no_history_opens_a_second_gap(void **state)
{
	uint64_t seed = bed_seed();
	uint32_t tries = 0;

	(void)state;
	bed_close(bed);
	bed = bed_open(16, seed);
	service.ring_size = 1;
	for (uint32_t round = bed_number("FL_ROUNDS", 3000); round; round--) {
		struct second_handshake h = {.back = open_with_proxy(round % 2 ? LB_FORWARD_NAT : LB_FORWARD_FULLNAT)};
		struct sent forged;

		bed->env.now_ns += bed_below(&seed, 2) * (IDLE_S * BED_SECOND);
		for (uint32_t steps = bed_below(&seed, 20); steps; steps--)
			play_step(&h, &seed);
		if (!h.is_answered)
			continue;
		forged = send_tcp(client(1), TCP_ACK, h.gap, 2 * SERVER_FIRST + 1, HEADER);
		assert_false(forged.outcome.action == LB_DIRECT_TO_SERVER && forged.outcome.tuple.sport == h.back.dport);
		tries++;
	}
	assert_true(tries > 100);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    CASE(client_cannot_write_the_header),     CASE(server_that_refuses_the_header_gets_few),
	    CASE(idle_connection_outlives_strays),    CASE(late_copy_of_the_syn_opens_no_flow),
	    CASE(client_that_resets_reopens_at_once), CASE(no_history_opens_a_second_gap),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
