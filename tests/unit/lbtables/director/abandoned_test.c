// SPDX-License-Identifier: BSD-2-Clause
/* Clients that vanish, and datagrams that expect nothing, hold no source port for long. FL_SEED; FL_SECONDS, simulated. */
#include <stdio.h>
#include <stdlib.h>

#include "tests/unit/lbtables/director/dialogue.h"

enum { RATE = 300, IDLE_CLIENTS = 1000, GROUPS = 1 << 16 };
enum { GIVES_UP_MS = 924600 }; /* Linux, with the default of tcp_retries2 */

/* When the client leaves, and for how long Linux then retransmits: a closed socket 8 times, an open one 15 times. */
enum leaving { BEFORE_FIN, AFTER_FIN, BEFORE_DATA, LEAVINGS };
static const uint32_t retransmissions[LEAVINGS] = {[BEFORE_FIN] = 8, [BEFORE_DATA] = 15};

struct abandoned {
	struct dialogue dialogue;
	enum leaving leaving;
	bool is_reset;
};

static uint64_t seed;

/* The holder among README.md's three nodes, with one server. */
static void serve_as_holder(void)
{
	static uint32_t source_be;

	source_be = htonl(BED_VIP);
	bed_close(bed);
	bed = bed_open(GROUPS, seed);
	bed->tables.director.director->awaits = LB_AWAITS_BRIEFLY;
	service.sources_be = &source_be;
	service.source_count = 1;
	service.options.flags |= 2 << LB_POOL_LAST_SHARE_SHIFT | LB_POOL_BY_ARP;
	serve(BALANCING_MH, LB_FORWARD_FULLNAT, "1");
}

static void send_unanswered(struct abandoned *a)
{
	dialogue_try(&a->dialogue, SERVER, a->leaving == BEFORE_DATA ? TCP_ACK : TCP_FIN | TCP_ACK, 10);
}

/* The timeout doubles from 200 ms to 120 s. Connections begin at a fixed rate, so a time is a distance in the array. */
static void retransmit(struct abandoned *all, uint32_t now)
{
	uint32_t ms = 0, timeout_ms = 200;

	for (uint32_t n = 0; n < retransmissions[BEFORE_DATA]; n++) {
		struct abandoned *a;

		ms += timeout_ms;
		timeout_ms = timeout_ms < 60000 ? 2 * timeout_ms : 120000;
		if (ms * RATE / 1000 > now)
			return;
		a = &all[now - ms * RATE / 1000];
		if (!a->is_reset && n < retransmissions[a->leaving])
			send_unanswered(a);
	}
}

/*
 * A server that still has the port's last connection answers with a bare ACK. The new client resets that connection and repeats its
 * SYN. It must get none of the old data.
 */
static void open_after(struct dialogue *c, struct abandoned *last)
{
	struct dialogue stale = *c;
	const uint16_t port = c->seen.tuple.sport;

	last->is_reset = true;
	if (last->leaving != BEFORE_DATA)
		return;
	memcpy(stale.next, last->dialogue.next, sizeof(stale.next));
	assert_false(dialogue_try(&stale, SERVER, TCP_ACK, 10));
	dialogue_send(&stale, SERVER, TCP_ACK, 0);
	dialogue_send(&stale, CLIENT, TCP_RST, 0);
	assert_true(dialogue_try(c, CLIENT, TCP_SYN, 0));
	assert_int_equal(c->seen.tuple.sport, port);
}

/* leaving: LEAVINGS draws one for each connection. Idle clients, some half-closed, answer a rare message and must all survive. */
static void play(enum leaving leaving, uint32_t seconds)
{
	struct abandoned *all = calloc((size_t)RATE * seconds, sizeof(*all));
	static struct abandoned *by_port[1 << 16];
	static struct dialogue idle[IDLE_CLIENTS];

	assert_non_null(all);
	memset(by_port, 0, sizeof(by_port));
	serve_as_holder();
	for (uint32_t i = 0; i < IDLE_CLIENTS; i++) {
		idle[i] = dialogue_open(i, &seed);
		if (i % 4 == 0)
			dialogue_send(&idle[i], CLIENT, TCP_FIN | TCP_ACK, 0);
	}
	for (uint32_t i = 0; i < RATE * seconds; i++) {
		struct dialogue *c = &all[i].dialogue;
		struct abandoned **last;

		*c = dialogue_new(IDLE_CLIENTS + i, &seed);
		assert_true(dialogue_try(c, CLIENT, TCP_SYN, 0));
		last = &by_port[c->seen.tuple.sport];
		if (*last) {
			assert_true(all + i - *last >= RATE * ((*last)->leaving == AFTER_FIN ? 60 : 103));
			open_after(c, *last);
		}
		*last = &all[i];
		c->next[CLIENT]++;
		dialogue_send(c, SERVER, TCP_SYN | TCP_ACK, 0);
		dialogue_send(c, CLIENT, TCP_ACK, 10);
		all[i].leaving = leaving == LEAVINGS ? (enum leaving)bed_below(&seed, LEAVINGS) : leaving;
		if (all[i].leaving == AFTER_FIN) {
			dialogue_send(c, SERVER, TCP_FIN | TCP_ACK, 10);
			dialogue_send(c, CLIENT, TCP_ACK, 0);
		} else {
			send_unanswered(&all[i]);
		}
		retransmit(all, i);
		if (i % 120 == 0) {
			dialogue_send(&idle[i / 120 % IDLE_CLIENTS], SERVER, TCP_ACK, 10);
			dialogue_send(&idle[i / 120 % IDLE_CLIENTS], CLIENT, TCP_ACK, 0);
		}
		dialogue_pace(RATE);
	}
	for (uint32_t i = 0; i < IDLE_CLIENTS; i++)
		dialogue_send(&idle[i], CLIENT, TCP_ACK, 0);
	printf("%u abandoned connections in %u s, and none failed\n", RATE * seconds, seconds);
	free(all);
}

static void no_new_connection_fails(void **state)
{
	(void)state;
	for (enum leaving leaving = 0; leaving <= LEAVINGS; leaving++)
		play(leaving, bed_number("FL_SECONDS", 260));
}

static uint32_t active(void)
{
	const struct lb_director_tables *t = &bed->tables.director;

	return (uint32_t)*lb_director_load(t, t->director->next_server);
}

/* Opens a connection whose client then ignores three segments within 20 s. */
static struct dialogue open_and_ignore(uint32_t n, uint8_t flags, uint16_t payload)
{
	struct dialogue c = dialogue_open(n, &seed);

	for (int i = 0; i < 3; i++) {
		pass(i ? 10 : 3);
		assert_true(dialogue_try(&c, SERVER, flags, payload));
	}
	return c;
}

static void connection_ends_when_its_server_has_given_up(void **state)
{
	(void)state;
	serve(BALANCING_MH, LB_FORWARD_FULLNAT, "1");
	open_and_ignore(1, TCP_ACK, 10);
	pass(GIVES_UP_MS / 1000 - 20);
	assert_int_equal(active(), 1);
	pass(10);
	assert_int_equal(active(), 0);
	open_and_ignore(2, TCP_ACK, 0); /* window updates need no answer */
	pass(900);
	assert_int_equal(active(), 1);
	open_and_ignore(3, TCP_FIN | TCP_ACK, 0);
	pass(155);
	pass(70);
	assert_int_equal(bed_audit(bed), 2);
	/* Its ACKs may pass a peer. */
	bed->tables.director.director->awaits = LB_AWAITS_BRIEFLY;
	open_and_ignore(4, TCP_ACK, 10);
	pass(900);
	assert_int_equal(active(), 2);
}

static void pass_with_sweeps(uint32_t ms)
{
	for (uint32_t passed = 0; passed < ms; passed += 100)
		dialogue_pace(10);
}

/*
 * The server sends as Linux does, with a timer that may be late by an eighth. The outage may also keep retransmitted data from
 * the node, once that has seen the first ones. False: the server has given up before the outage ended.
 */
static bool outlasts_outage(struct dialogue *c, uint8_t flags, uint32_t outage_ms)
{
	const uint32_t lost_quarters = flags & TCP_FIN ? 0 : bed_below(&seed, 5);
	uint32_t timeout_ms = 200 + bed_below(&seed, 300), passed_ms = 0;

	assert_true(dialogue_try(c, SERVER, flags, 10));
	while (passed_ms < outage_ms) {
		const uint32_t wait_ms = timeout_ms + bed_below(&seed, timeout_ms / 8);

		passed_ms += wait_ms;
		if (passed_ms > GIVES_UP_MS)
			return false;
		pass_with_sweeps(wait_ms);
		if (passed_ms < 30000 || passed_ms >= outage_ms || bed_below(&seed, 4) >= lost_quarters)
			assert_true(dialogue_try(c, SERVER, flags, 10));
		timeout_ms = timeout_ms < 60000 ? 2 * timeout_ms : 120000;
	}
	return true;
}

/* Does the server have a connection that is not reset? A half-closed one does not count as active. */
static bool has_open_connection(void)
{
	const struct lb_director_tables *t = &bed->tables.director;

	for (uint32_t i = 0; i < t->groups * LB_CONN_WAYS; i++)
		if ((t->conns[i].word & (LB_CONN_KIND | LB_CONN_RESET)) == LB_CONN_LIVE)
			return true;
	return false;
}

/* The model: a connection lives for as long as its server tries, and ends soon afterwards. */
static void connection_outlasts_an_outage_as_its_server_does(void **state)
{
	(void)state;
	for (uint32_t round = 0; round < 200; round++) {
		const uint8_t flags = bed_below(&seed, 4) ? TCP_ACK : TCP_FIN | TCP_ACK;
		const uint32_t outage_ms = bed_below(&seed, flags & TCP_FIN ? 700000 : 1200000);
		struct dialogue c;

		bed_close(bed);
		bed = bed_open(64, seed);
		service.options.flags = 0;
		serve(BALANCING_MH, LB_FORWARD_FULLNAT, "1");
		c = dialogue_open(round, &seed);
		service.options.flags = bed_below(&seed, 2) ? LB_POOL_PROXY : 0; /* only now, because a dialogue has no header */
		apply();
		pass(3);
		if (!outlasts_outage(&c, flags, outage_ms)) {
			pass_with_sweeps(160000);
			assert_false(has_open_connection());
			continue;
		}
		assert_true(has_open_connection());
		dialogue_send(&c, CLIENT, TCP_ACK, 0);
		pass_with_sweeps(600000);
		assert_true(has_open_connection());
		dialogue_send(&c, CLIENT, TCP_ACK, 10);
		dialogue_send(&c, SERVER, TCP_ACK, 0);
	}
}

enum { SHARE = 800, FEW_PORTS = 3 * SHARE, NEWCOMERS = 100 };

/* Adds a service on the next port, with the same server and source. Both then have only FEW_PORTS. */
static void share_few_ports(void)
{
	struct director_service other = service;

	other.name = BED_PORT + 1;
	assert_true(bed_set(bed, &other) > 0);
	bed->tables.director.director->shared_count = FEW_PORTS;
}

/* Opens a connection while the leases are as crowded as the window says. A client repeats its SYN with another timestamp. */
static bool open_in_window(struct dialogue *c, uint32_t window, uint32_t syns)
{
	bed->tables.director.state->port_window = window;
	while (!dialogue_try(c, CLIENT, TCP_SYN, 0)) {
		if (!--syns)
			return false;
		c->stamp++;
	}
	c->next[CLIENT]++;
	dialogue_send(c, SERVER, TCP_SYN | TCP_ACK, 0);
	dialogue_send(c, CLIENT, TCP_ACK, 0);
	return true;
}

static void retransmit_for_130_s(struct abandoned *all, uint32_t count)
{
	for (uint32_t retransmission = 0; retransmission < 5; retransmission++) {
		pass(retransmission ? 32 : 3);
		for (uint32_t i = 0; i < count; i++)
			send_unanswered(&all[i]);
	}
}

/*
 * Opens so many connections, whose clients then stay silent for 130 s. They are half-closed or the other service's, so none
 * counts in the active load that widens the first service's window.
 */
static void fall_silent(struct abandoned *all, uint32_t count, uint32_t window)
{
	const enum leaving leaving = (enum leaving)bed_below(&seed, LEAVINGS);
	const bool is_of_other = bed_below(&seed, 2);

	for (uint32_t i = 0; i < count; i++) {
		struct dialogue *c = &all[i].dialogue;

		*c = dialogue_new(i, &seed);
		c->tuple.dport += is_of_other;
		all[i].leaving = leaving;
		assert_true(open_in_window(c, window, 1000));
		if (leaving == BEFORE_DATA && !is_of_other)
			dialogue_send(c, CLIENT, TCP_FIN | TCP_ACK, 0);
		if (leaving == AFTER_FIN) {
			dialogue_send(c, SERVER, TCP_FIN | TCP_ACK, 0);
			dialogue_send(c, CLIENT, TCP_ACK, 0);
		}
		if (leaving == BEFORE_FIN)
			send_unanswered(&all[i]);
	}
	retransmit_for_130_s(all, leaving == AFTER_FIN ? 0 : count);
}

/*
 * The model: silent clients keep their connections while a quarter of the ports is free, and give way when none is. Neither
 * depends on the node's share, or on the window to which crowded leases narrow a server's ports.
 */
static void only_a_want_of_ports_ends_silent_connections(void **state)
{
	static struct abandoned all[FEW_PORTS];

	(void)state;
	for (uint32_t round = 0; round < 40; round++) {
		const bool is_short = round % 2;
		const uint32_t window = bed_below(&seed, 4) ? 16U << bed_below(&seed, 8) : 0;
		const uint32_t count = is_short ? FEW_PORTS : bed_below(&seed, FEW_PORTS * 3 / 4);

		bed_close(bed);
		bed = bed_open(4096, seed);
		service.options.flags = bed_below(&seed, 2) ? 2 << LB_POOL_LAST_SHARE_SHIFT : 0;
		serve(BALANCING_MH, LB_FORWARD_FULLNAT, "1");
		share_few_ports();
		fall_silent(all, count, window);
		for (uint32_t i = 0; i < NEWCOMERS; i++) {
			struct dialogue c = dialogue_new(FEW_PORTS + i, &seed);

			assert_true(open_in_window(&c, window, 1));
			if (!is_short) /* else the next one would find this port */
				dialogue_close(&c, SERVER);
		}
		for (uint32_t i = 0; !is_short && i < count; i++)
			dialogue_send(&all[i].dialogue, CLIENT, TCP_ACK, 0);
	}
}

/* The holder fills its own share first, so its oldest connections are there. Most of a SYN's probes go to the other shares. */
static void narrow_window_hides_no_abandoned_port_of_the_own_share(void **state)
{
	static struct abandoned all[FEW_PORTS];
	const uint32_t vanished = SHARE / 2;
	struct dialogue early = dialogue_new(FEW_PORTS + NEWCOMERS, &seed);

	(void)state;
	service.options.flags = 2 << LB_POOL_LAST_SHARE_SHIFT;
	serve(BALANCING_MH, LB_FORWARD_FULLNAT, "1");
	share_few_ports();
	for (uint32_t i = 0; i < FEW_PORTS; i++) {
		all[i] = (struct abandoned){.dialogue = dialogue_new(i, &seed), .leaving = BEFORE_DATA};
		all[i].dialogue.tuple.dport++;
		assert_true(open_in_window(&all[i].dialogue, 0, 1000));
	}
	assert_false(open_in_window(&early, 0, 1));
	retransmit_for_130_s(all, vanished);
	for (uint32_t i = 0; i < NEWCOMERS; i++) {
		struct dialogue c = dialogue_new(FEW_PORTS + i, &seed);

		assert_true(open_in_window(&c, 16, 1));
		dialogue_send(&c, CLIENT, TCP_FIN | TCP_ACK, 0); /* an active one would widen the window */
	}
	for (uint32_t i = vanished; i < FEW_PORTS; i++)
		dialogue_send(&all[i].dialogue, CLIENT, TCP_ACK, 0);
}

/* For a moment after a takeover a SYN keeps to the node's own share. The others have free ports, so it waits for those. */
static void full_share_after_a_takeover_is_no_want_of_ports(void **state)
{
	static struct abandoned all[SHARE * 3 / 2];
	const uint32_t count = sizeof(all) / sizeof(all[0]);
	struct lb_director *director = bed->tables.director.director;
	struct dialogue newcomers[NEWCOMERS];

	(void)state;
	service.options.flags = 2 << LB_POOL_LAST_SHARE_SHIFT;
	serve(BALANCING_MH, LB_FORWARD_FULLNAT, "1");
	share_few_ports();
	fall_silent(all, count, 0);
	director->took_over = (uint16_t)(bed->env.now_ns >> LB_TICK_SHIFT);
	for (uint32_t i = 0; i < NEWCOMERS; i++) {
		newcomers[i] = dialogue_new(FEW_PORTS + i, &seed);
		dialogue_try(&newcomers[i], CLIENT, TCP_SYN, 0);
	}
	pass(4);
	for (uint32_t i = 0; i < NEWCOMERS; i++)
		assert_true(open_in_window(&newcomers[i], 0, 1));
	for (uint32_t i = 0; i < count; i++)
		dialogue_send(&all[i].dialogue, CLIENT, TCP_ACK, 0);
}

/* Another service has the same server and source, and its clients want their replies. */
static void datagrams_without_replies_hold_no_port(void **state)
{
	enum { DATAGRAMS_A_SECOND = 20000, SESSIONS = 10000 };
	static struct outcome sessions[SESSIONS];
	struct director_service other;
	struct outcome o;

	(void)state;
	serve_as_holder();
	other = service;
	other.name = BED_PORT + 1;
	assert_true(bed_set(bed, &other) > 0);
	service.options.flags |= LB_POOL_NO_REPLY;
	apply();
	for (uint32_t i = 0; i < 40 * SESSIONS; i++) {
		struct tuple session = client(i / 40);

		session.dport++;
		if (i % 40 == 0)
			sessions[i / 40] = bed_request(bed, session, 0);
		o = bed_request(bed, client(i), 0);
		assert_int_equal(o.action, LB_DIRECT_TO_SERVER);
		if (i % 40)
			continue;
		assert_true(tuple_equals(bed_request(bed, client(i), 0).tuple, o.tuple));
		assert_int_equal(bed_reply(bed, &o, 0).reason, LB_REASON_DROP_NO_REPLY);
		assert_true(tuple_equals(bed_reply(bed, &sessions[i / 40], 0).tuple, tuple_reverse(session)));
		dialogue_pace(DATAGRAMS_A_SECOND / 40);
	}
	/* A flow follows the key. */
	bed_request(bed, client(0), 0);
	service.options = other.options;
	apply();
	o = bed_request(bed, client(0), 0);
	assert_int_equal(bed_reply(bed, &o, 0).action, LB_DIRECT_TO_CLIENT);
}

static void datagrams_without_replies_need_no_room(void **state)
{
	(void)state;
	bed_close(bed);
	bed = bed_open(2048, seed);
	service.options.flags = LB_POOL_NO_REPLY;
	serve(BALANCING_MH, LB_FORWARD_FULLNAT, "1");
	for (uint32_t i = 0; i < 100000; i++)
		assert_int_equal(bed_request(bed, client(i), 0).action, LB_DIRECT_TO_SERVER);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    CASE(no_new_connection_fails),
	    CASE(connection_ends_when_its_server_has_given_up),
	    CASE(connection_outlasts_an_outage_as_its_server_does),
	    CASE(only_a_want_of_ports_ends_silent_connections),
	    CASE(narrow_window_hides_no_abandoned_port_of_the_own_share),
	    CASE(full_share_after_a_takeover_is_no_want_of_ports),
	    CASE(datagrams_without_replies_hold_no_port),
	    CASE(datagrams_without_replies_need_no_room),
	};

	seed = bed_seed();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
