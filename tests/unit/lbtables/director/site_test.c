// SPDX-License-Identifier: BSD-2-Clause
/* fullnat under a busy site's load, against the models of site.h and a model of UDP's ports. FL_SEED; FL_SECONDS, simulated. */
#include <stdio.h>
#include <stdlib.h>

#include "tests/unit/lbtables/director/cases.h"
#include "tests/unit/lbtables/director/site.h"

enum { GROUPS = 1 << 16, FIRST_GROUPS = 1 << 13, FEW_PORTS = 256 };

static uint64_t seed;
static uint32_t seconds;

static struct site_figures run(struct site_options o, uint32_t groups, uint32_t duration_s)
{
	struct bed *b = bed_open(groups, ++seed);
	struct site_figures f;

	o.seed = seed;
	o.connections = duration_s * o.rate;
	f = site_run(b, &o);
	bed_close(b);
	printf("%u connections: %u failed, %u late, %u SYNs refused, %u dropped, "
	       "%u reused a port, %u lost their timestamp, %u headers with data\n",
	       o.connections, f.failed, f.late, f.refused, f.dropped, f.reused, f.unstamped, f.carried);
	assert_int_equal(f.completed + f.failed, o.connections);
	return f;
}

static void assert_no_refusal(struct site_options o)
{
	const struct site_figures f = run(o, GROUPS, seconds);

	assert_int_equal(f.failed + f.late + f.refused + f.dropped, 0);
	assert_true(f.reused > o.rate / 4);
	assert_true(f.unstamped < f.completed / 5);
}

static void linux_refuses_no_syn(void **state)
{
	(void)state;
	assert_no_refusal((struct site_options){.rate = 50000, .clients = 200, .delay_ms = 30});
}

/* Without a timestamp to give up, the client with the earlier clock would starve. */
static void freebsd_refuses_none_of_two_clients(void **state)
{
	(void)state;
	assert_no_refusal((struct site_options){.rate = 50000, .clients = 2, .delay_ms = 30, .freebsd = true});
}

static void few_ports_with_proxy_headers(void **state)
{
	(void)state;
	assert_no_refusal(
	    (struct site_options){.rate = 10000, .clients = 2, .delay_ms = 1, .ports = FEW_PORTS, .service.flags = LB_POOL_PROXY});
}

static void loss_fails_no_connection(void **state)
{
	(void)state;
	for (uint32_t i = 0; i < 4; i++) {
		const struct site_options o = {.rate = 500,
					       .clients = 50,
					       .delay_ms = 5,
					       .ports = FEW_PORTS,
					       .loss = 10,
					       .freebsd = i & 1,
					       .service.flags = i & 2 ? LB_POOL_PROXY : 0};
		const struct site_figures f = run(o, FIRST_GROUPS, 10 * seconds);

		assert_int_equal(f.failed, 0);
		assert_int_equal(f.carried > 0, i / 2);
	}
}

static void ports_rest_without_reuse(void **state)
{
	const struct site_options o = {
	    .rate = 100, .clients = 4, .delay_ms = 1, .ports = FEW_PORTS, .service.flags = LB_POOL_RESTS_PORTS};
	const struct site_figures f = run(o, FIRST_GROUPS, 4);

	(void)state;
	assert_int_equal(f.reused + f.refused, 0);
	assert_true(f.dropped > 0);
}

/* The second flood is more than the ports can hold for a quarter of a tick. The last one meets a table that has not grown. */
static void flood_leaves_real_clients_their_ports(void **state)
{
	static const struct {
		uint32_t rate, groups, delay_ms;
	} floods[] = {{20000, GROUPS, 100}, {60000, GROUPS, 2}, {20000, FIRST_GROUPS, 2}};

	(void)state;
	for (size_t i = 0; i < sizeof(floods) / sizeof(floods[0]); i++) {
		const struct site_options o = {
		    .rate = 500, .clients = 50, .delay_ms = floods[i].delay_ms, .flood_rate = floods[i].rate};
		const struct site_figures f = run(o, floods[i].groups, seconds + 2);

		assert_in_range(f.failed + f.late, 0, f.completed / 100);
	}
}

/* The server has a forged handshake on each port. A real client resets that, and its next SYN must find the same port. */
static void flood_that_fits_the_servers_backlog(void **state)
{
	(void)state;
	for (uint32_t proxy = 0; proxy < 2; proxy++) {
		const struct site_options o = {.rate = 500,
					       .clients = 50,
					       .delay_ms = 30,
					       .flood_rate = 20000,
					       .backlog = true,
					       .service.flags = proxy ? LB_POOL_PROXY : 0};
		const struct site_figures f = run(o, GROUPS, seconds + 4);

		assert_in_range(f.failed + f.late, 0, f.completed / 100);
	}
}

/* The window is far wider than Linux's. The small table evicts handshakes before ports run out. */
static void forged_handshakes_refuse_no_client(void **state)
{
	static const struct {
		uint32_t groups;
		uint16_t flags;
		uint32_t loss;
	} nodes[] = {{GROUPS, 0, 0}, {GROUPS, LB_POOL_PROXY, 0}, {FIRST_GROUPS, 0, 0}, {GROUPS, 0, 10}};

	(void)state;
	for (size_t i = 0; i < sizeof(nodes) / sizeof(nodes[0]); i++) {
		const struct site_options o = {.rate = 500,
					       .clients = 50,
					       .delay_ms = 2,
					       .flood_rate = 20000,
					       .backlog = true,
					       .window = 1U << 31,
					       .loss = nodes[i].loss,
					       .service.flags = nodes[i].flags};
		const struct site_figures f = run(o, nodes[i].groups, seconds + 4);

		assert_true(f.collided > 30);
		assert_int_equal(f.turned_away, 0);
		if (!o.loss)
			assert_in_range(f.failed + f.late, 0, f.completed / 100);
	}
}

static void closed_port_refuses_at_once_in_a_flood(void **state)
{
	(void)state;
	for (uint32_t proxy = 0; proxy < 2; proxy++) {
		const struct site_options o = {.rate = 500,
					       .clients = 50,
					       .delay_ms = 30,
					       .flood_rate = 20000,
					       .is_closed = true,
					       .service.flags = proxy ? LB_POOL_PROXY : 0};
		const struct site_figures f = run(o, GROUPS, seconds + 2);

		assert_int_equal(f.turned_away, f.failed);
		assert_int_equal(f.completed + f.late, 0);
	}
}

/*
 * It leaves TIME-WAITs that the node knows or does not know, or the collisions of a flood that goes on.
 * The node hides one reset for 256 collisions, and that client may wait.
 */
static void server_that_stops_refuses_at_once(void **state)
{
	static const struct site_options sites[] = {{.rate = 10000},
						    {.rate = 500, .flood_rate = 20000},
						    {.rate = 500, .leftovers = 500},
						    {.rate = 5000, .leftovers = 1000},
						    {.rate = 500, .leftovers = 1000, .flood_rate = 2000}};

	(void)state;
	for (size_t i = 0; i < 2 * sizeof(sites) / sizeof(sites[0]); i++) {
		struct site_options o = sites[i / 2];
		struct site_figures f;

		o.clients = 50;
		o.delay_ms = 2;
		o.backlog = o.is_closed = true;
		o.accepted = 4 * o.rate;
		o.service.flags = i % 2 ? LB_POOL_PROXY : 0;
		f = run(o, GROUPS, seconds + 4);
		assert_int_equal(f.turned_away, f.failed);
		assert_in_range(f.completed, o.accepted - o.rate / 20, o.accepted);
		assert_in_range(f.late, 0, o.flood_rate || o.leftovers ? 2 + seconds * (o.rate + o.flood_rate) / 256 : 0);
	}
}

/* A hidden reset brings the server another SYN. */
static void server_that_sheds_load_is_rid_of_it(void **state)
{
	(void)state;
	for (uint32_t shed = 100; shed < 1000; shed += 400) {
		const struct site_options o = {
		    .rate = 2000, .clients = 50, .delay_ms = 2, .backlog = true, .leftovers = 1000, .shed = shed};
		const struct site_figures f = run(o, GROUPS, seconds + 2);

		assert_int_equal(f.turned_away, f.failed);
		assert_in_range(f.shed - f.turned_away, 1, 2 + (f.completed + f.failed) / 256);
	}
}

/* A client's socket, as its server has seen it. */
struct datagrams {
	struct tuple client;
	struct outcome seen;
	uint64_t last_ns;
	uint32_t awaited;
	bool answered;
};

static void reply_to(struct datagrams *c)
{
	const struct outcome o = bed_reply(bed, &c->seen, 0);

	assert_int_equal(o.action, LB_DIRECT_TO_CLIENT);
	assert_true(tuple_equals(o.tuple, tuple_reverse(c->client)));
	c->answered = true;
	c->last_ns = bed->env.now_ns;
}

/* More clients than ports, and a table with little room. The server writes to any client that it may still rely on. */
static void udp_replies_reach_their_own_client(void **state)
{
	enum { CLIENTS = 2000, TIMEOUT_S = 120, UNANSWERED_S = 30 };
	uint32_t refused = 0, replies = 0;

	(void)state;
	for (uint32_t groups = 32; groups <= 512; groups *= 16) {
		struct datagrams *all = calloc(CLIENTS, sizeof(*all));

		bed_close(bed);
		bed = bed_open(groups, seed);
		service.options.udp_timeout_s = TIMEOUT_S;
		serve(BALANCING_MH, LB_FORWARD_FULLNAT, "1");
		bed->tables.director.director->shared_count = FEW_PORTS;
		for (uint32_t step = 0; step < 20000 * seconds; step++) {
			struct datagrams *c = &all[bed_below(&seed, CLIENTS)];
			const bool lives =
			    c->last_ns && bed->env.now_ns - c->last_ns < (c->answered ? TIMEOUT_S : UNANSWERED_S) * BED_SECOND;

			if (lives && !bed_below(&seed, 3)) {
				reply_to(c);
				replies++;
			} else if (!lives) {
				*c = (struct datagrams){.client = client(step)};
				c->seen = bed_request(bed, c->client, 0);
				c->last_ns = bed_is_forwarded(&c->seen) ? bed->env.now_ns : 0;
				refused += !c->last_ns;
			}
			bed->env.now_ns += bed_below(&seed, 60) * (BED_SECOND / 1000);
			if (!bed_below(&seed, 200))
				bed_sweep(bed);
		}
		free(all);
	}
	assert_true(refused > 1000 && replies > 1000);
}

/* Each socket asks twice, as glibc does for A and AAAA. One answer in a hundred takes up to 20 s. */
static void dns_frees_a_port_with_its_last_reply(void **state)
{
	enum { RATE = 10000, SLOW = 2000 };
	struct datagrams *slow = calloc(SLOW, sizeof(*slow));

	(void)state;
	bed_close(bed);
	bed = bed_open(GROUPS, seed);
	serve(BALANCING_MH, LB_FORWARD_FULLNAT, "1");
	servers[1].port_be = htons(53);
	apply();
	for (uint32_t i = 0; i < RATE * (seconds + 6); i++) {
		struct datagrams c = {.client = client(i)}, *waiting = &slow[bed_below(&seed, SLOW)];

		c.seen = bed_request(bed, c.client, 0);
		assert_true(bed_is_forwarded(&c.seen) && tuple_equals(bed_request(bed, c.client, 0).tuple, c.seen.tuple));
		reply_to(&c);
		if (i % 100) {
			reply_to(&c);
		} else {
			if (waiting->last_ns && bed->env.now_ns - waiting->last_ns < 20 * BED_SECOND)
				reply_to(waiting);
			*waiting = c;
		}
		bed->env.now_ns += BED_SECOND / RATE;
	}
	for (struct datagrams *c = slow; c < slow + SLOW; c++)
		if (c->last_ns && bed->env.now_ns - c->last_ns < 20 * BED_SECOND)
			reply_to(c);
	free(slow);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(linux_refuses_no_syn),
	    cmocka_unit_test(freebsd_refuses_none_of_two_clients),
	    cmocka_unit_test(few_ports_with_proxy_headers),
	    cmocka_unit_test(loss_fails_no_connection),
	    cmocka_unit_test(ports_rest_without_reuse),
	    cmocka_unit_test(flood_leaves_real_clients_their_ports),
	    cmocka_unit_test(flood_that_fits_the_servers_backlog),
	    cmocka_unit_test(forged_handshakes_refuse_no_client),
	    cmocka_unit_test(closed_port_refuses_at_once_in_a_flood),
	    cmocka_unit_test(server_that_stops_refuses_at_once),
	    cmocka_unit_test(server_that_sheds_load_is_rid_of_it),
	    CASE(udp_replies_reach_their_own_client),
	    CASE(dns_frees_a_port_with_its_last_reply),
	};

	seed = bed_seed();
	seconds = bed_number("FL_SECONDS", 2);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
