// SPDX-License-Identifier: BSD-2-Clause
/* Seeded histories of connections against a model of the servers' TIME-WAITs, and the choice of source ports. FL_SEED;
 * FL_ROUNDS. */
#include <stdio.h>
#include <stdlib.h>

#include "lbtables/director/lb_director_host.h"
#include "tests/unit/lbtables/director/dialogue.h"

enum { PORTS = 32768, SERVERS_MAX = 100, TIME_WAIT_S = 65, LONG_LIVED = 256 };

struct time_wait {
	uint64_t since_ns; /* 0: none */
	uint32_t end, stamp;
	bool is_stamped;
};

static struct time_wait (*waits)[PORTS];
static uint32_t clients, reused, reused_early; /* within half a minute */
static uint64_t seed;

static void begin(uint32_t groups, uint32_t server_count)
{
	char weights[SERVERS_MAX + 1] = "";

	bed_close(bed);
	bed = bed_open(groups, seed);
	serve(BALANCING_MH, LB_FORWARD_FULLNAT, memset(weights, '1', server_count));
	free(waits);
	waits = calloc(SERVERS_MAX + 1, sizeof(*waits));
	assert_non_null(waits);
	reused = reused_early = 0;
}

static struct time_wait *wait_of(const struct dialogue *c)
{
	return &waits[c->seen.server - BED_SERVER(0)][c->seen.tuple.sport];
}

/* Both Linux and FreeBSD must accept the SYN. */
static struct dialogue open_one(void)
{
	const struct dialogue c = dialogue_open(clients++, &seed);
	struct time_wait *wait = wait_of(&c);
	const uint64_t rest_ns = bed->env.now_ns - wait->since_ns;

	if (wait->since_ns && rest_ns < TIME_WAIT_S * BED_SECOND) {
		assert_true((int32_t)(c.next[CLIENT] - 1 - wait->end) > 0);
		assert_true(!c.is_stamped || !wait->is_stamped || (int32_t)(c.stamp - wait->stamp) >= 0);
		reused++;
		reused_early += rest_ns <= 30 * BED_SECOND;
	}
	wait->since_ns = 0;
	return c;
}

/* Some connections have carried and lasted so much that their first numbers say nothing. */
static void close_one(struct dialogue *c)
{
	c->next[CLIENT] += bed_below(&seed, 1U << 30);
	c->stamp += bed_below(&seed, 1U << 30);
	dialogue_close(c, bed_below(&seed, 4) ? SERVER : CLIENT);
	*wait_of(c) = (struct time_wait){bed->env.now_ns, c->next[CLIENT], c->stamp, c->is_stamped};
}

/* Three connections in a second stay open for 85 s on average, so many outlive their leases. */
static void play(uint32_t rate, uint32_t seconds)
{
	struct dialogue lasting[LONG_LIVED] = {0};

	for (uint32_t i = 0; i < rate * seconds; i++) {
		struct dialogue c = open_one();

		if (bed_below(&seed, rate) < 3) {
			struct dialogue *slot = &lasting[bed_below(&seed, LONG_LIVED)];

			if (slot->tuple.saddr)
				close_one(slot);
			*slot = c;
		} else {
			close_one(&c);
		}
		dialogue_pace(rate);
	}
}

static void grow(void)
{
	struct lb_director_tables *t = &bed->tables.director, old = *t;

	*t = (struct lb_director_tables){.groups = 4 * old.groups, .cell_count = old.cell_count};
	assert_int_equal(lb_director_tables_alloc(t), 0);
	*t->director = *old.director;
	*t->state = *old.state;
	memcpy(t->pools, old.pools, LB_POOLS_MAX * sizeof(*t->pools));
	memcpy(t->cells, old.cells, old.cell_count * sizeof(*t->cells));
	memcpy(t->servers, old.servers, LB_SERVERS_MAX * sizeof(*t->servers));
	director_merge(t, &old);
	director_merge(t, &old);
	lb_director_tables_free(&old);
}

/* A minute has four times as many connections as the table has room for. Servers join when it is full. */
static void small_table_refuses_and_drops_no_syn(void **state)
{
	(void)state;
	for (uint32_t round = 0; round < bed_number("FL_ROUNDS", 2); round++) {
		const uint32_t count = 2 + bed_below(&seed, round % 2 ? 4 : SERVERS_MAX - 1);

		begin(4096, count);
		service.server_count = count / 2;
		apply();
		play(1000, 90);
		service.server_count = count;
		apply();
		play(1000, 30);
		grow();
		play(4000, 10);
		printf("%u servers: %u SYNs met a TIME-WAIT\n", count, reused);
		assert_true(reused > 10000);
	}
}

/* Of four clients, one resets its connection and one never answers. Neither leaves a TIME-WAIT. */
static void resets_and_forged_syns_leave_room_for_time_waits(void **state)
{
	enum { RATE = 1000 }; /* for the default number of leases, that is 128,000 */

	(void)state;
	begin(4096, 2 + bed_below(&seed, 19));
	for (uint32_t i = 0; i < RATE * 100; i++) {
		struct dialogue c = i % 4 ? open_one() : dialogue_new(clients++, &seed);

		if (i % 4 == 0) {
			dialogue_send(&c, CLIENT, TCP_SYN, 0);
			wait_of(&c)->since_ns = 0;
		} else if (i % 4 == 1) {
			dialogue_send(&c, CLIENT, TCP_RST, 0);
		} else {
			close_one(&c);
		}
		dialogue_pace(RATE);
	}
}

/* The leases are too few even for the narrowest windows. */
static void closed_connections_keep_no_new_one_out(void **state)
{
	enum { RATE = 250 };

	(void)state;
	begin(512, SERVERS_MAX);
	for (uint32_t i = 0; i < RATE * 150; i++) {
		struct dialogue c = dialogue_open(clients++, &seed);

		if (i % 4)
			dialogue_close(&c, SERVER);
		else
			dialogue_send(&c, CLIENT, TCP_RST, 0);
		dialogue_pace(RATE);
	}
	assert_true(bed->env.reasons.packets[LB_REASON_FLOW_EVICTED] > 0);
}

/*
 * Other servers keep most leases' places in their windows. Long connections have taken the ports whose places are free, so a new
 * one gets a port whose place is another's. Those would be too few to rest for a minute.
 */
static void ports_without_a_place_are_used_again(void **state)
{
	enum { CROWD = 40, CROWD_RATE = 540, RATE = 20, FEW_PORTS = 512, HELD = 384 };
	const uint32_t source_be = htonl(BED_VIP);
	struct director_server server = bed_server(SERVERS_MAX, LB_FORWARD_FULLNAT, 1);
	struct director_service crowd = {
	    .name = BED_PORT + 1, .servers = &servers[1], .server_count = CROWD, .sources_be = &source_be, .source_count = 1};

	(void)state;
	begin(8192, CROWD);
	service.servers = &server;
	service.server_count = 1;
	apply();
	assert_true(bed_set(bed, &crowd) > 0);
	bed->tables.director.director->shared_count = FEW_PORTS;
	for (uint32_t i = 0, held = 0; i < CROWD_RATE * 200; i++) {
		struct dialogue c = dialogue_new(clients++, &seed);

		c.tuple.dport++;
		dialogue_connect(&c);
		dialogue_close(&c, SERVER);
		dialogue_pace(CROWD_RATE);
		if (i < CROWD_RATE * 40 || i % (CROWD_RATE / RATE))
			continue;
		c = open_one();
		if (held++ >= HELD)
			close_one(&c);
	}
	assert_true(reused > 1000);
}

/* A firewall may refuse a port for half a minute. At the second rate a minute needs all ports, and chance would give it half. */
static void ports_rest_as_long_as_their_number_allows(void **state)
{
	(void)state;
	begin(1 << 16, 1);
	play(300, 150);
	assert_int_equal(reused_early, 0);
	play(500, 120);
	printf("of 60000 SYNs, %u met a TIME-WAIT, and %u within 30 s\n", reused, reused_early);
	assert_true(reused > 1000);
	assert_true(reused_early < 120);
}

/* RFC 6056: neither a port nor its distance from the last one is likelier than others, also where ports are used again. */
static void ports_cannot_be_guessed(void **state)
{
	enum { COUNT = 100000, MOST = 25 }; /* 3 of each on average; chance gives 25 once in 10^10 runs */
	static uint8_t by_port[1 << 16], by_step[1 << 16];
	uint16_t last = 0;

	(void)state;
	begin(1 << 16, 1);
	for (uint32_t i = 0; i < COUNT; i++) {
		struct dialogue c = open_one();

		assert_true(++by_port[c.seen.tuple.sport] < MOST);
		assert_true(++by_step[(uint16_t)(c.seen.tuple.sport - last)] < MOST);
		last = c.seen.tuple.sport;
		close_one(&c);
		dialogue_pace(5000);
	}
}

/* A close as 9bc188d2 left it: two entries and a record, and no lease. */
static void close_of_an_earlier_release_becomes_a_lease(void **state)
{
	struct lb_lookup record = {0};
	struct dialogue old, next;

	(void)state;
	service.options.flags = LB_POOL_RESTS_PORTS;
	begin(1024, 1);
	bed->tables.director.director->shared_count = 1;
	old = open_one();
	close_one(&old);
	service.options.flags = 0;
	apply();
	record.conn = (struct lb_conn){.addrs = (uint64_t)htonl(BED_NODE) << 32 | htonl(BED_SERVER(1)),
				       .ports = (uint32_t)htons(old.seen.tuple.sport) << 16 | htons(BED_TARGET),
				       .to_ports = old.stamp,
				       .numbers = {old.next[CLIENT], old.next[SERVER]},
				       .word = bed->env.now_ns >> LB_TICK_SHIFT << 32 | 0xdd};
	record.hash = lb_conn_hash(bed->tables.director.director, &record.conn);
	assert_int_equal(lb_conn_insert(&bed->env, &record), LB_CLAIMED);
	bed_sweep(bed);
	next = dialogue_new(clients++, &seed);
	next.stamp = old.stamp - 1;
	next.next[CLIENT] = old.next[CLIENT];
	assert_false(dialogue_try(&next, CLIENT, TCP_SYN, 0));
	next.next[CLIENT]++;
	assert_true(dialogue_try(&next, CLIENT, TCP_SYN, 0));
	assert_false(next.is_stamped);
}

/* Behind ECMP the replies may pass another node. The port must stay this client's, and be free when its flow expires. */
static void requests_alone_keep_both_entries(void **state)
{
	struct dialogue c, other;

	(void)state;
	for (uint32_t timeout_s = 20; timeout_s <= 1000; timeout_s += 490) {
		service.options.tcp_timeout_s = timeout_s;
		begin(64, 1);
		bed->tables.director.director->shared_count = 1;
		c = open_one();
		other = dialogue_new(clients++, &seed);
		for (uint32_t i = 0; i < 3000; i++) {
			pass(i % 1500 < 1400 || i % 7 ? 1 : timeout_s);
			assert_int_equal(bed_audit(bed), 2);
			dialogue_send(&c, CLIENT, TCP_ACK, 1);
		}
		pass(timeout_s);
		assert_false(dialogue_try(&other, CLIENT, TCP_SYN, 0));
		pass(3);
		assert_int_equal(bed_audit(bed), 0);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    CASE(small_table_refuses_and_drops_no_syn),        CASE(resets_and_forged_syns_leave_room_for_time_waits),
	    CASE(closed_connections_keep_no_new_one_out),      CASE(ports_without_a_place_are_used_again),
	    CASE(ports_rest_as_long_as_their_number_allows),   CASE(ports_cannot_be_guessed),
	    CASE(close_of_an_earlier_release_becomes_a_lease), CASE(requests_alone_keep_both_entries),
	};

	seed = bed_seed();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
