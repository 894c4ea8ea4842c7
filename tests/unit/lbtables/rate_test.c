/* SPDX-License-Identifier: BSD-2-Clause */
/* The rate limit (lb_rate.h): with packets, and against token buckets over a random history. */
#include "tests/unit/lbtables/golden.h"

#include <inttypes.h>
#include <pthread.h>
#include <time.h>

#include "lbtables/mesh/lb_entry_fast.h"

enum { RATE = 10, WEB_RING = 1, OTHER_RING = 2, OTHER_PORT = 8001, THREADS = 4 };
#define SECOND_NS 1000000000ULL

static struct node a;
static struct lb_floods floods;

static void limit(uint32_t ring, uint32_t rate, uint8_t prefix)
{
	a.tables.settings[ring] = (struct lb_settings){.rate = rate, .rate_prefix = prefix};
}

static int start(void **state)
{
	(void)state;
	node_start(&a, 0, 64);
	memset(&floods, 0, sizeof(floods));
	a.env.floods = &floods;
	a.env.now_ns = 1000 * SECOND_NS;
	for (uint32_t ring = WEB_RING; ring <= OTHER_RING; ring++) {
		node_ring1(&a, ring, 0, BACKEND(1, 1));
		a.tables.rings[ring].service = ring;
		limit(ring, RATE, 32);
	}
	publish(&a, WEB_RING, LB_PORT_SETTINGS);
	node_port(&a, OTHER_PORT, false, OTHER_RING, WEB_TARGET, LB_PORT_SETTINGS);
	return 0;
}

static int stop(void **state)
{
	(void)state;
	node_stop(&a);
	return 0;
}

static struct lb_verdict decide(struct packet_spec s)
{
	struct packet p;

	packet_build(&p, &s);
	return node_uplink(&a, &p);
}

static struct packet_spec syn(uint32_t source, uint16_t port)
{
	struct packet_spec s = request(NODE_ADDR(0), TCP_SYN);

	s.saddr = source;
	s.dport = port;
	return s;
}

/* Of 3 * RATE packets at one instant. */
static uint32_t admitted(struct packet_spec s)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < 3 * RATE; i++, s.sport++)
		count += decide(s).reason != LB_REASON_DROP_RATE;
	return count;
}

static void syns_above_the_rate_are_dropped_and_counted(void **state)
{
	struct lb_backend_counters backends[NODE_BACKENDS] = {0};

	(void)state;
	a.env.backend_counters = backends;
	assert_int_equal(admitted(syn(CLIENT, WEB)), RATE);
	assert_int_equal(a.env.reasons.packets[LB_REASON_DROP_RATE], 2 * RATE);
	assert_int_equal(backends[BACKEND(1, 1)].flows, RATE);
	assert_verdict(decide(syn(CLIENT, WEB)), LB_DROP, LB_REASON_DROP_RATE);
	a.env.now_ns += SECOND_NS / 2;
	assert_int_equal(admitted(syn(CLIENT, WEB)), RATE / 2);
	a.env.now_ns += 60 * SECOND_NS;
	assert_int_equal(admitted(syn(CLIENT, WEB)), RATE);
}

static void open_connections_and_udp_are_not_limited(void **state)
{
	(void)state;
	admitted(syn(CLIENT, WEB));
	assert_int_equal(admitted(request(NODE_ADDR(0), TCP_ACK)), 3 * RATE);
	assert_int_equal(admitted(query(NODE_ADDR(0))), 3 * RATE);
}

static void limit_is_for_one_source_and_one_service(void **state)
{
	(void)state;
	node_port(&a, WEB + 2, false, WEB_RING, WEB_TARGET, LB_PORT_SETTINGS);
	assert_int_equal(admitted(syn(CLIENT, WEB)), RATE);
	assert_int_equal(admitted(syn(CLIENT, WEB + 2)), 0);
	assert_int_equal(admitted(syn(CLIENT + 1, WEB)), RATE);
	assert_int_equal(admitted(syn(CLIENT, OTHER_PORT)), RATE);
}

static void prefix_shares_one_limit(void **state)
{
	(void)state;
	limit(WEB_RING, RATE, 24);
	assert_int_equal(admitted(syn(IP4(203, 0, 113, 0), WEB)), RATE);
	assert_int_equal(admitted(syn(IP4(203, 0, 113, 255), WEB)), 0);
	assert_int_equal(admitted(syn(IP4(203, 0, 112, 255), WEB)), RATE);
}

static void new_ring_keeps_the_debt(void **state)
{
	(void)state;
	admitted(syn(CLIENT, WEB));
	a.tables.rings[OTHER_RING].service = WEB_RING;
	publish(&a, OTHER_RING, LB_PORT_SETTINGS);
	assert_int_equal(admitted(syn(CLIENT, WEB)), 0);
}

static void nodes_are_exempt(void **state)
{
	(void)state;
	assert_int_equal(admitted(syn(NODE_VTEP(2), WEB)), 3 * RATE);
}

static void dropped_syn_makes_no_flow_at_a_local_task(void **state)
{
	struct lb_task_counters tasks[NODE_TASKS + 1] = {0};

	(void)state;
	a.env.task_counters = tasks;
	a.tables.slots[a.tables.rings[WEB_RING].slots] = BACKEND(0, 1);
	assert_int_equal(admitted(syn(CLIENT, WEB)), RATE);
	assert_int_equal(tasks[1].flows, RATE);
}

static void backend_node_does_not_charge_again(void **state)
{
	(void)state;
	for (uint32_t i = 0; i < 3 * RATE; i++) {
		struct packet_spec s = request(NODE_ADDR(1), TCP_SYN);
		struct packet p;

		s.sport = (uint16_t)(s.sport + i);
		packet_build(&p, &s);
		tunnelled(&p, 1, 0, 1, 0);
		assert_verdict(node_uplink(&a, &p), LB_DELIVER, LB_REASON_TUNNEL_DELIVER);
	}
}

/* tc decides on such a SYN again, and charges it then. */
static void syn_that_xdp_leaves_to_tc_is_not_charged(void **state)
{
	const union lb_backend resolved = a.tables.backends[BACKEND(1, 1)];

	(void)state;
	node_backend_kind(&a, BACKEND(1, 1), LB_BACKEND_UNRESOLVED);
	assert_int_equal(admitted(syn(CLIENT, WEB)), 3 * RATE);
	a.tables.backends[BACKEND(1, 1)] = resolved;
	assert_int_equal(admitted(syn(CLIENT, WEB)), RATE);
}

static void refund_returns_one_syn(void **state)
{
	const struct lb_arrival arrival = {.port = a.tables.ports[WEB], .saddr_be = BE32(CLIENT), .opening = true};

	(void)state;
	admitted(syn(CLIENT, WEB));
	lb_rate_refund(&a.env, &arrival);
	assert_int_equal(admitted(syn(CLIENT, WEB)), 1);
}

static bool takes_fast_path(struct packet_spec s)
{
	struct lb_fast fast;
	struct packet p;

	packet_build(&p, &s);
	lb_entry_fast(&a.env, a.tables.config, &(struct lb_frame){packet_at(&p, 0), packet_at(&p, p.length), p.length}, &fast);
	return fast.template;
}

static void fast_path_leaves_only_limited_syns_to_the_decision(void **state)
{
	(void)state;
	assert_false(takes_fast_path(syn(CLIENT, WEB)));
	assert_true(takes_fast_path(request(NODE_ADDR(0), TCP_ACK)));
	limit(WEB_RING, 0, 0);
	assert_true(takes_fast_path(syn(CLIENT, WEB)));
}

/* A million forged sources in a second: 15 for each way of the table. */
static void forged_sources_neither_lock_clients_out_nor_free_a_heavy_sender(void **state)
{
	uint32_t heavy = 0;

	(void)state;
	for (uint32_t i = 0; i < 1000000; i++) {
		a.env.now_ns += 1000;
		assert_true(lb_rate_charge(&a.env, WEB_RING, BE32(IP4(100, 64, 0, 0) + i), 1));
		if (i % 1000 == 0)
			heavy += (uint32_t)lb_rate_charge(&a.env, WEB_RING, BE32(CLIENT), 1);
	}
	assert_in_range(heavy, 2 * RATE - 1, 2 * RATE + 1);
}

static void *charge_many(void *count)
{
	struct lb_env *env = calloc(1, sizeof(*env));

	if (!env)
		abort();
	env->tables = &a.tables;
	env->floods = &floods;
	env->now_ns = a.env.now_ns;
	for (uint32_t i = 0; i < 100000; i++)
		*(uint32_t *)count += (uint32_t)lb_rate_charge(env, WEB_RING, BE32(CLIENT), 1);
	free(env);
	return NULL;
}

/* A CPU passes a SYN without charging it only after LB_RATE_TRIES others have been charged. */
static void cpus_share_the_limit(void **state)
{
	enum { SHARED = 10000 };
	uint32_t counts[THREADS] = {0}, sum = 0;
	pthread_t threads[THREADS];

	(void)state;
	limit(WEB_RING, SHARED, 32);
	for (int i = 0; i < THREADS; i++)
		assert_int_equal(pthread_create(&threads[i], NULL, charge_many, &counts[i]), 0);
	for (int i = 0; i < THREADS; i++) {
		pthread_join(threads[i], NULL);
		sum += counts[i];
	}
	assert_in_range(sum, SHARED, SHARED + SHARED * (THREADS - 1) / LB_RATE_TRIES);
}

static uint64_t seed;

static uint32_t below(uint32_t bound)
{
	uint64_t x = seed += 0x9e3779b97f4a7c15ULL; /* splitmix64 */

	x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9ULL;
	x = (x ^ x >> 27) * 0x94d049bb133111ebULL;
	return (uint32_t)((x ^ x >> 31) % bound);
}

/* The model: a textbook token bucket. A full one holds SECOND_NS, and a SYN takes 1 / rate of that. */
struct tokens {
	uint64_t level, at_ns;
};

static bool take_token(struct tokens *bucket, uint32_t rate, uint64_t now_ns)
{
	bucket->level += now_ns - bucket->at_ns;
	if (bucket->level > SECOND_NS)
		bucket->level = SECOND_NS;
	bucket->at_ns = now_ns;
	if (bucket->level < SECOND_NS / rate)
		return false;
	bucket->level -= SECOND_NS / rate;
	return true;
}

/* Rates and steps of time are multiples of the limiter's unit, so that it has to agree on every SYN. The history
 * begins shortly before the limiter's time wraps. */
static void random_history_agrees_with_token_buckets(void **state)
{
	enum { NETWORKS = 6, HOSTS = 3, STEPS = 200000 };
	static const uint32_t rates[] = {1, 2, 5, 20, 100, 250};
	static const uint16_t ports[] = {[WEB_RING] = WEB, [OTHER_RING] = OTHER_PORT};
	struct tokens model[OTHER_RING + 1][NETWORKS][HOSTS] = {0};
	uint32_t dropped = 0;

	(void)state;
	a.env.now_ns = (LB_RATE_TIME_MASK + 1) * 16 - below(20000) * 1000000ULL;
	for (uint32_t step = 0; step < STEPS; step++) {
		const uint32_t ring = WEB_RING + below(2), network = below(1 + below(NETWORKS)), host = below(HOSTS);
		const struct lb_settings *settings = &a.tables.settings[ring];
		bool wanted;

		if (!below(500))
			limit(ring, rates[below(sizeof(rates) / sizeof(*rates))], below(2) ? 24 : 32);
		if (!below(4))
			a.env.now_ns += 16ULL * below(below(2000) ? 100000 : 200000000);
		wanted = take_token(&model[ring][network][settings->rate_prefix == 24 ? 0 : host], settings->rate, a.env.now_ns);
		assert_int_equal(decide(syn(IP4(198, 18, network, host), ports[ring])).reason,
				 wanted ? LB_REASON_ENTRY_REMOTE : LB_REASON_DROP_RATE);
		dropped += !wanted;
	}
	assert_in_range(dropped, STEPS / 10, STEPS * 9 / 10);
}

#define RATE_TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    RATE_TEST(syns_above_the_rate_are_dropped_and_counted),
	    RATE_TEST(open_connections_and_udp_are_not_limited),
	    RATE_TEST(limit_is_for_one_source_and_one_service),
	    RATE_TEST(prefix_shares_one_limit),
	    RATE_TEST(new_ring_keeps_the_debt),
	    RATE_TEST(nodes_are_exempt),
	    RATE_TEST(dropped_syn_makes_no_flow_at_a_local_task),
	    RATE_TEST(backend_node_does_not_charge_again),
	    RATE_TEST(syn_that_xdp_leaves_to_tc_is_not_charged),
	    RATE_TEST(refund_returns_one_syn),
	    RATE_TEST(fast_path_leaves_only_limited_syns_to_the_decision),
	    RATE_TEST(forged_sources_neither_lock_clients_out_nor_free_a_heavy_sender),
	    RATE_TEST(cpus_share_the_limit),
	    RATE_TEST(random_history_agrees_with_token_buckets),
	};
	const char *given = getenv("FL_SEED");

	seed = given ? strtoull(given, NULL, 0) : (uint64_t)time(NULL);
	printf("# FL_SEED=%" PRIu64 "\n", seed);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
