// SPDX-License-Identifier: BSD-2-Clause
/* The schedulers (lb_pool.h) against IPVS's definitions, and affinity (lb_open.h). */
#include "tests/unit/lbtables/director/cases.h"

static uint32_t next_client;

static void assert_order(const char *order)
{
	char got[64] = "";

	for (size_t i = 0; i < strlen(order); i++)
		got[i] = (char)('0' + server_of(client(next_client++), TCP_SYN));
	assert_string_equal(got, order);
}

/* As IPVS on Linux 6.1 gave them. */
static void recorded_orders(void **state)
{
	(void)state;
	serve(BALANCING_RR, LB_FORWARD_DR, "432");
	assert_order("321321");
	serve(BALANCING_WRR, LB_FORWARD_DR, "432");
	assert_order("321121321");
}

enum { MODEL_SERVERS = 6, MODEL_OPEN_MAX = 60 };

/* IPVS's list has the last server first. */
struct model {
	uint32_t count, active[MODEL_SERVERS + 1], closed[MODEL_SERVERS + 1];
	uint32_t at;          /* rr, wrr: the last pick; count + 1 before the first */
	int level, top, step; /* wrr */
};

static bool has_room(const struct model *m, uint32_t n)
{
	return servers[n].weight && (!servers[n].max_connections || m->active[n] < servers[n].max_connections);
}

static uint32_t model_turn(struct model *m, bool weighted)
{
	bool any = false;

	for (uint32_t n = 1; n <= m->count; n++)
		any |= has_room(m, n);
	while (any) {
		if (!--m->at) {
			m->at = m->count;
			m->level = m->level > m->step ? m->level - m->step : m->top;
		}
		if (has_room(m, m->at) && (!weighted || servers[m->at].weight >= m->level))
			return m->at;
	}
	return 0;
}

static double model_cost(const struct model *m, uint8_t scheduler, uint32_t n)
{
	const double overhead = 256.0 * m->active[n] + m->closed[n], weight = servers[n].weight;

	switch (scheduler) {
	case BALANCING_LC:
		return overhead;
	case BALANCING_WLC:
		return overhead / weight;
	case BALANCING_FO:
		return -weight;
	default:
		return scheduler == BALANCING_NQ && !m->active[n] ? 0 : (m->active[n] + 1) / weight;
	}
}

static uint32_t model_pick(struct model *m, uint8_t scheduler)
{
	uint32_t best = 0;

	if (scheduler == BALANCING_RR || scheduler == BALANCING_WRR)
		return model_turn(m, scheduler == BALANCING_WRR);
	for (uint32_t n = m->count; n; n--)
		if (has_room(m, n) && (!best || model_cost(m, scheduler, n) < model_cost(m, scheduler, best)))
			best = n;
	return best;
}

static struct model random_service(uint64_t *seed, uint8_t scheduler)
{
	struct model m = {.count = 1 + bed_below(seed, MODEL_SERVERS), .level = 1};
	const uint32_t factor = 1 + bed_below(seed, 3);
	int heaviest = 0;

	serve(scheduler, LB_FORWARD_DR, "");
	for (uint32_t n = 1; n <= m.count; n++) {
		servers[n] = bed_server(n, (uint8_t)(bed_below(seed, 2) * LB_FORWARD_DR), (uint16_t)(bed_below(seed, 6) * factor));
		servers[n].max_connections = bed_below(seed, 2) * bed_below(seed, 12);
		heaviest = servers[n].weight > heaviest ? servers[n].weight : heaviest;
	}
	m.step = heaviest;
	for (uint32_t n = 1; m.step && n <= m.count; n++)
		if (servers[n].weight % m.step) {
			m.step--;
			n = 0;
		}
	m.top = heaviest - m.step + 1;
	m.at = m.count + 1;
	service.server_count = m.count;
	apply();
	return m;
}

static void against_the_model(void **state)
{
	static const uint8_t exact[] = {BALANCING_RR,  BALANCING_WRR, BALANCING_LC, BALANCING_WLC,
					BALANCING_SED, BALANCING_NQ,  BALANCING_FO};
	uint64_t seed = bed_seed();

	(void)state;
	for (uint32_t round = 0; round < 20 * sizeof(exact); round++) {
		const uint8_t scheduler = exact[round % sizeof(exact)];
		struct model m = random_service(&seed, scheduler);
		uint32_t open[MODEL_OPEN_MAX][2] = {0};

		for (uint32_t i = 0; i < 400; i++) {
			uint32_t *slot = open[bed_below(&seed, MODEL_OPEN_MAX)];

			if (slot[0]) {
				assert_int_equal(server_of(client(slot[1]), i % 2 ? TCP_FIN | TCP_ACK : TCP_RST), slot[0]);
				m.active[slot[0]]--;
				m.closed[slot[0]]++;
			}
			slot[0] = model_pick(&m, scheduler);
			slot[1] = i;
			m.active[slot[0]]++;
			assert_int_equal(server_of(client(i), TCP_SYN), slot[0]);
		}
	}
}

static void rr_keeps_its_place_in_a_reload(void **state)
{
	(void)state;
	serve(BALANCING_RR, LB_FORWARD_DR, "111");
	assert_order("32");
	servers[++service.server_count] = bed_server(4, LB_FORWARD_DR, 1);
	apply();
	assert_order("143");
	servers[3] = servers[service.server_count--]; /* the last pick leaves */
	apply();
	assert_order("214");
	serve(BALANCING_WRR, LB_FORWARD_DR, "432");
	for (const char *order = "321121321"; *order; order++) {
		apply();
		assert_order((char[]){*order, 0});
	}
}

/* twos has hardly any spread; a hash has that of chance, of which this is five standard deviations. */
static void shares_follow_weights(void **state)
{
	static const uint8_t schedulers[] = {BALANCING_MH, BALANCING_SH, BALANCING_TWOS};

	(void)state;
	for (size_t s = 0; s < sizeof(schedulers); s++) {
		const uint32_t margin = schedulers[s] == BALANCING_TWOS ? 15 : 250;
		uint32_t got[6] = {0};

		serve(schedulers[s], LB_FORWARD_DR, "12340");
		for (uint32_t i = 0; i < 10000; i++)
			got[server_of(client(i * 1000), TCP_SYN)]++;
		for (uint32_t n = 1; n <= 4; n++)
			assert_in_range(got[n], 1000 * n - margin, 1000 * n + margin);
		assert_int_equal(got[0] + got[5], 0);
	}
}

static void sh_hashes_the_address_alone(void **state)
{
	uint32_t seen[2] = {0};

	(void)state;
	for (int sh = 0; sh < 2; sh++) {
		serve(sh ? BALANCING_SH : BALANCING_MH, LB_FORWARD_DR, "111");
		for (uint32_t port = 0; port < 100; port++)
			seen[sh] |= 1U << server_of(client(port), TCP_SYN);
	}
	assert_int_equal(seen[0], 0xe);
	assert_true(seen[1] == 2 || seen[1] == 4 || seen[1] == 8);
}

static void a_failure_moves_few_other_clients(void **state)
{
	uint32_t before[2000], moved = 0;

	(void)state;
	serve(BALANCING_MH, LB_FORWARD_DR, "1111111111");
	for (uint32_t i = 0; i < 2000; i++)
		before[i] = server_of(client(i), TCP_SYN);
	pass(100);
	servers[4].state = LB_SERVER_FAILED;
	apply();
	for (uint32_t i = 0; i < 2000; i++) {
		const uint32_t n = server_of(client(i), TCP_SYN);

		assert_true(n && n != 4);
		moved += before[i] != 4 && n != before[i];
	}
	assert_in_range(moved, 0, 40);
	pass(100);
	servers[4].state = LB_SERVER_ACTIVE;
	apply();
	for (uint32_t i = 0; i < 2000; i++)
		assert_int_equal(server_of(client(i), TCP_SYN), before[i]);
}

static void limits_and_backups_with_every_scheduler(void **state)
{
	(void)state;
	for (uint8_t scheduler = 0; scheduler <= (uint8_t)BALANCING_FO; scheduler++) {
		uint32_t got[5] = {0};

		service.balancing.max_connections = 5;
		serve(scheduler, LB_FORWARD_FULLNAT, "9119");
		servers[2].max_connections = 2;
		servers[4].backup = true;
		apply();
		for (uint32_t i = 0; i < 12; i++)
			got[server_of(client(i), TCP_SYN)]++;
		assert_memory_equal(got, ((uint32_t[]){0, 5, 2, 5, 0}), sizeof(got));
		assert_int_equal(bed_request(bed, client(12), TCP_SYN).reason, LB_REASON_SERVERS_FULL);
		assert_in_range(server_of(client(12), 0), 1, 3);
		got[0] = server_of(client(3), TCP_FIN | TCP_ACK);
		assert_int_equal(server_of(client(12), TCP_SYN), got[0]);

		servers[1].state = LB_SERVER_FAILED;
		servers[2].state = LB_SERVER_DRAIN;
		servers[3].weight = 0;
		apply();
		assert_int_equal(server_of(client(13), TCP_SYN), 4);
		servers[4].state = LB_SERVER_FAILED;
		apply();
		assert_int_equal(bed_request(bed, client(14), TCP_SYN).reason, LB_REASON_ICMP_UNREACHABLE);
	}
}

static void backups_serve_by_rank_with_every_scheduler(void **state)
{
	static const uint32_t order[] = {2, 4, 1, 3};

	(void)state;
	for (uint8_t scheduler = 0; scheduler <= (uint8_t)BALANCING_FO; scheduler++) {
		serve(scheduler, LB_FORWARD_FULLNAT, "5193");
		servers[4].backup = servers[1].backup = servers[3].backup = true;
		servers[1].rank = 1;
		servers[3].rank = UINT16_MAX;
		for (uint32_t step = 0; step < 4; step++) {
			apply();
			for (uint32_t i = 0; i < 20; i++)
				assert_int_equal(server_of(client(20 * step + i), TCP_SYN), order[step]);
			servers[order[step]].state = step % 2 ? LB_SERVER_DRAIN : LB_SERVER_FAILED;
		}
		servers[1].state = servers[3].state = LB_SERVER_ACTIVE;
		apply();
		assert_int_equal(server_of(client(80), TCP_SYN), 1);
		assert_int_equal(server_of(client(79), TCP_ACK), 3);
	}
}

static void a_server_without_a_route_gets_nothing(void **state)
{
	(void)state;
	for (uint8_t scheduler = 0; scheduler <= (uint8_t)BALANCING_FO; scheduler++) {
		serve(scheduler, LB_FORWARD_NAT, "19");
		director_set_route(&bed->tables.director.servers[bed->tables.director.director->next_server],
				   &(struct director_route){0});
		assert_order("11111111");
	}
}

static void all_of_the_largest_pool_are_reached(void **state)
{
	(void)state;
	service.balancing = (struct balancing){.scheduler = BALANCING_LC};
	for (service.server_count = 0; service.server_count < LB_POOL_SERVERS_MAX; service.server_count++)
		servers[service.server_count + 1] = bed_server(service.server_count + 1, LB_FORWARD_DR, 1);
	apply();
	for (uint32_t n = LB_POOL_SERVERS_MAX; n; n--)
		assert_int_equal(server_of(client(n), TCP_SYN), n);
}

/* IPVS's -p: while the client has connections, and that long after them. */
static void affinity(void **state)
{
	struct outcome first;

	(void)state;
	service.balancing = (struct balancing){.affinity_s = 30, .affinity_prefix = 24};
	serve(BALANCING_RR, LB_FORWARD_FULLNAT, "111");
	first = establish(client(0));
	assert_int_equal(first.server, BED_SERVER(3));
	assert_int_equal(server_of(client(300000), TCP_SYN), 2); /* another /24 */
	pass(600);
	servers[3].state = LB_SERVER_DRAIN;
	apply();
	assert_int_equal(server_of(client(5000), 0), 3);
	bed_request(bed, client(0), TCP_RST);
	pass(30);
	assert_int_equal(server_of(client(1), TCP_SYN), 3);
	pass(34);
	assert_int_equal(server_of(client(2), TCP_SYN), 1);
	servers[1].state = LB_SERVER_FAILED;
	apply();
	assert_int_equal(server_of(client(3), TCP_SYN), 2);
	servers[1].state = LB_SERVER_ACTIVE;
	apply();
	assert_int_equal(server_of(client(4), TCP_SYN), 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    CASE(recorded_orders),
	    CASE(against_the_model),
	    CASE(rr_keeps_its_place_in_a_reload),
	    CASE(shares_follow_weights),
	    CASE(sh_hashes_the_address_alone),
	    CASE(a_failure_moves_few_other_clients),
	    CASE(limits_and_backups_with_every_scheduler),
	    CASE(backups_serve_by_rank_with_every_scheduler),
	    CASE(a_server_without_a_route_gets_nothing),
	    CASE(all_of_the_largest_pool_are_reached),
	    CASE(affinity),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
