// SPDX-License-Identifier: BSD-2-Clause
/* The writer and the sweep: director.c, sweep.c. */
#include <errno.h>

#include "lbtables/rules/ring.h"
#include "lbtables/director/lb_filter.h"
#include "tests/unit/lbtables/director/cases.h"

static uint64_t digest(void)
{
	const struct lb_director_tables *t = &bed->tables.director;
	const uint64_t parts[] = {
	    ring_name(t->director, sizeof(*t->director)), ring_name(t->pools, LB_POOLS_MAX * sizeof(*t->pools)),
	    ring_name(t->cells, t->cell_count * sizeof(*t->cells)), ring_name(t->servers, LB_SERVERS_MAX * sizeof(*t->servers))};

	return ring_name(parts, sizeof(parts));
}

static void assert_changes_nothing(const struct director_service *s, int result)
{
	const uint64_t before = digest();

	assert_int_equal(director_set_service(&bed->tables.director, s, bed_route, bed), result);
	assert_int_equal(digest(), before);
}

static void a_refused_service_changes_nothing(void **state)
{
	static const uint32_t sources_be[LB_POOL_SOURCES_MAX + 1];

	(void)state;
	serve(BALANCING_MH, LB_FORWARD_FULLNAT, "123");
	assert_changes_nothing(&service, 1);
	for (uint32_t n = 1; n <= LB_POOL_SERVERS_MAX + 1; n++)
		servers[n] = bed_server(n + 1, LB_FORWARD_NAT, 5);
	for (uint64_t name = BED_PORT; name <= BED_PORT + 1; name++) {
		const struct director_service s = {
		    .name = name, .servers = &servers[1], .server_count = 4, .sources_be = sources_be};
		struct director_service bad = s;

		bad.server_count = LB_POOL_SERVERS_MAX + 1;
		assert_changes_nothing(&bad, -E2BIG);
		bad = s;
		bad.source_count = LB_POOL_SOURCES_MAX + 1;
		assert_changes_nothing(&bad, -E2BIG);
		bad = s;
		bad.ring_size = 131071;
		assert_changes_nothing(&bad, -ENOSPC);
		servers[4] = bed_server(2, LB_FORWARD_DR, 1);
		assert_changes_nothing(&s, -EINVAL);
		servers[4] = bed_server(5, LB_FORWARD_DR, 1);
	}
}

static void the_last_server_fits_and_no_more(void **state)
{
	(void)state;
	service.balancing.scheduler = BALANCING_RR;
	for (uint32_t n = 1; n <= LB_POOL_SERVERS_MAX; n++)
		servers[n] = bed_server(n, LB_FORWARD_DR, 1);
	for (uint32_t left = LB_SERVERS_MAX - 1; left; left -= service.server_count, service.name++) {
		service.server_count = left < LB_POOL_SERVERS_MAX ? left : LB_POOL_SERVERS_MAX;
		assert_true(director_set_service(&bed->tables.director, &service, bed_route, bed) > 0);
	}
	service.server_count = 1;
	assert_changes_nothing(&service, -EMFILE);
	bed_keep(bed, ~1U);
	bed_sweep(bed);
	apply();
}

static uint32_t servers_in_use(void)
{
	uint32_t count = 0;

	for (uint32_t id = 0; id < LB_SERVERS_MAX; id++)
		count += bed->tables.director.servers[id].state != LB_SERVER_FREE;
	return count;
}

static void a_removed_server_stays_until_its_last_flow_ends(void **state)
{
	(void)state;
	serve(BALANCING_RR, LB_FORWARD_IPIP, "11");
	establish(client(0));
	for (uint32_t count = 1; count < 6; count++) { /* it leaves and returns */
		service.server_count = 2 - count % 2;
		apply();
		pass(100);
		assert_int_equal(servers_in_use(), 2);
		assert_int_equal(server_of(client(0), TCP_ACK), 2);
	}
	bed_request(bed, client(0), TCP_FIN | TCP_ACK);
	pass(16 * 60); /* the client may have closed only its half */
	assert_int_equal(servers_in_use(), 1);
}

/* A CPU may be between its pick and its insert while the server is removed and collected. */
static void an_id_with_flows_is_not_reused(void **state)
{
	struct lb_director_tables *t = &bed->tables.director;

	(void)state;
	*lb_director_load(t, 1) = LB_LOAD_ACTIVE;
	servers[++service.server_count] = bed_server(1, LB_FORWARD_DR, 1);
	apply();
	assert_int_equal(t->servers[1].state, LB_SERVER_FREE);
	*lb_director_load(t, 1) = 0;
}

/* A scan of a list that shifts under it could miss the one usable server. */
static void a_scheduler_can_finish_its_scan_of_the_old_list(void **state)
{
	const struct lb_director_tables *t = &bed->tables.director;
	uint16_t cells[3];
	uint32_t first;

	(void)state;
	serve(BALANCING_LC, LB_FORWARD_DR, "001");
	first = lb_run_first(t->pools[1].members);
	memcpy(cells, &t->cells[first], sizeof(cells));
	servers[++service.server_count] = bed_server(4, LB_FORWARD_DR, 0);
	apply();
	assert_memory_equal(cells, &t->cells[first], sizeof(cells));
	assert_int_equal(server_of(client(0), TCP_SYN), 3);
}

static void a_full_table_of_cells_still_takes_a_verdict(void **state)
{
	struct lb_director_tables *t = &bed->tables.director;

	(void)state;
	t->cell_count = 64; /* a unit that is never used, and one for the members */
	serve(BALANCING_RR, LB_FORWARD_DR, "11");
	servers[2].state = LB_SERVER_FAILED;
	apply();
	assert_int_equal(server_of(client(0), TCP_SYN), 1);
}

static void source_ports_avoid_the_kernels_own(void **state)
{
	static const uint32_t ranges[][5] = {/* the kernel's; the director's, and whether it reserves them */
					     {32768, 60999, 1024, 32767, 0},
					     {1024, 30000, 30001, 65535, 0},
					     {1024, 65535, 1024, 32767, 1},
					     {10000, 60000, 1024, 32767, 1}};
	const struct lb_director *d = bed->tables.director.director;

	(void)state;
	for (size_t i = 0; i < sizeof(ranges) / sizeof(*ranges); i++) {
		const struct director_config config = {
		    .local_first = (uint16_t)ranges[i][0], .local_last = (uint16_t)ranges[i][1], .has_fullnat = true};

		assert_int_equal(director_set_config(&bed->tables.director, &config), 0);
		assert_int_equal(d->shared_first, ranges[i][2]);
		assert_int_equal(d->shared_first + d->shared_count - 1, ranges[i][3]);
		assert_int_equal(d->reserves, ranges[i][4]);
	}
}

static void flows_expire_at_their_timeouts(void **state)
{
	static const struct {
		uint8_t client, server; /* what they send after the handshake */
		uint32_t seconds;
	} ends[] = {{TCP_ACK, TCP_ACK, 2000}, {TCP_FIN, TCP_ACK, 898}, {TCP_ACK, TCP_FIN, 898},
		    {TCP_FIN, TCP_FIN, 66},   {TCP_RST, TCP_ACK, 66},  {TCP_ACK, TCP_RST, 66}};

	(void)state;
	serve(BALANCING_RR, LB_FORWARD_FULLNAT, "1");
	bed_set_timeouts(bed, 2000, 20);
	for (size_t i = 0; i < sizeof(ends) / sizeof(*ends); i++) {
		const struct outcome o = establish(client(0));

		bed_request(bed, client(0), ends[i].client);
		bed_reply(bed, &o, ends[i].server);
		pass(ends[i].seconds);
		assert_int_equal(bed_audit(bed), 2);
		pass(3);
		assert_int_equal(bed_audit(bed), 0);
	}
	bed_request(bed, client(0), 0);
	bed_request(bed, client(0), TCP_SYN);
	pass(20);
	assert_int_equal(bed_audit(bed), 4);
	pass(3);
	assert_int_equal(bed_audit(bed), 2);
	pass(46);
	assert_int_equal(bed_audit(bed), 0);
}

/* How many of a thousand clients the fast path would take for servers. */
static uint32_t count_mistaken(void)
{
	const struct lb_director_tables *t = &bed->tables.director;
	uint32_t count = 0;
	uint64_t seed = 1;

	for (uint32_t i = 0; i < 1000; i++)
		count += lb_may_be_from_server(t->director, t->state, &(struct lb_conn){.addrs = bed_below(&seed, UINT32_MAX)});
	return count;
}

static void old_servers_and_port_ranges_leave_clients_on_the_fast_path(void **state)
{
	const struct lb_director_tables *t = &bed->tables.director;

	(void)state;
	service.balancing.scheduler = BALANCING_RR;
	service.server_count = 1000;
	memset(t->director->filter, 0xff, sizeof(t->director->filter));
	for (uint32_t change = 0; change < 12; change++) {
		for (uint32_t i = 1; i <= service.server_count; i++)
			servers[i] = bed_server(1000 * change + i, LB_FORWARD_FULLNAT, 1);
		apply();
		pass(1);
	}
	assert_true(count_mistaken() > 100);
	service.server_count = 1;
	apply();
	for (int second = 0; second <= 900; second++)
		pass(1);
	assert_in_range(count_mistaken(), 0, 1);
	assert_true(lb_may_be_from_server(t->director, t->state, &(struct lb_conn){.addrs = servers[1].addr_be}));
}

static void neighbouring_servers_share_no_cache_line(void **state)
{
	static uint16_t owners[LB_SERVERS_MAX];

	(void)state;
	for (uint32_t id = 1; id < LB_SERVERS_MAX; id++) {
		const uint32_t place = lb_load_place(bed->tables.director.director, id);

		assert_int_equal(owners[place], 0);
		for (uint32_t word = place / 8 * 8; word < place / 8 * 8 + 8; word++)
			assert_true(!owners[word] || id - owners[word] >= 2048);
		owners[place] = (uint16_t)id;
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    CASE(a_refused_service_changes_nothing),
	    CASE(the_last_server_fits_and_no_more),
	    CASE(a_removed_server_stays_until_its_last_flow_ends),
	    CASE(an_id_with_flows_is_not_reused),
	    CASE(a_scheduler_can_finish_its_scan_of_the_old_list),
	    CASE(a_full_table_of_cells_still_takes_a_verdict),
	    CASE(source_ports_avoid_the_kernels_own),
	    CASE(flows_expire_at_their_timeouts),
	    CASE(old_servers_and_port_ranges_leave_clients_on_the_fast_path),
	    CASE(neighbouring_servers_share_no_cache_line),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
