/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * The flow table gets more buckets and fewer while packets go on: at each of its steps every client is heard and answered, and
 * no connection is taken for a new one. The steps are those of flows.c, at whose grace periods the packets come.
 */
#include "tests/unit/lbtables/golden.h"

#include <errno.h>
#include <signal.h>
#include <sys/mman.h>

#include "lbtables/write/flows.h"

enum { BUCKETS = 1024, CLIENTS = 300, FIRST_PORT = 20000, STEPS_MAX = 3 };

static struct node a;
static struct lb_task_counters counters[NODE_TASKS + 1];
static uint32_t clients;         /* as many ports are in use */
static uint32_t graces, dies_at; /* 0: never */
static jmp_buf death;

static struct packet_spec from_client(uint32_t client, uint8_t flags)
{
	struct packet_spec s = request(NODE_ADDR(0), flags);

	s.sport = (uint16_t)(FIRST_PORT + client);
	return s;
}

static void send_in(uint32_t client, uint8_t flags)
{
	const struct packet_spec s = from_client(client, flags);
	struct packet p;

	packet_build(&p, &s);
	assert_int_equal(node_uplink(&a, &p).action, LB_DELIVER);
}

static void send_back(uint32_t client)
{
	struct packet_spec r = answer(0, 1, false);
	struct packet p;

	r.dport = (uint16_t)(FIRST_PORT + client);
	packet_build(&p, &r);
	assert_int_equal(node_from_task(&a, &p, TASK_IFINDEX(0, 1)).action, LB_REPLY);
}

static void connect_one(void)
{
	const uint32_t client = clients++;

	send_in(client, TCP_SYN);
	send_back(client);
	send_in(client, TCP_ACK);
}

/* Those who know their flow are not counted as new. */
static void hear_all(void)
{
	const uint64_t flows = counters[1].flows;

	for (uint32_t client = 0; client < clients; client++) {
		send_back(client);
		send_in(client, TCP_ACK);
	}
	assert_int_equal(counters[1].flows, flows);
}

static uint32_t count_flows(void)
{
	uint32_t count = 0;

	for (uint32_t b = 0; b < a.tables.flow_buckets; b++)
		for (int i = 0; i < LB_WAYS; i++)
			count += a.tables.flows[b].way[i].key != 0;
	return count;
}

static void grace(void *context)
{
	(void)context;
	hear_all();
	connect_one(); /* in the middle of it */
	if (++graces == dies_at)
		longjmp(death, 1);
}

static void check_in_place(uint32_t buckets)
{
	assert_int_equal(a.tables.config->flow_mask, buckets - 1);
	assert_int_equal(a.tables.config->flags & (LB_CONFIG_FLOWS_GROW | LB_CONFIG_FLOWS_SHRINK),
			 0);
	assert_int_equal(count_flows(), clients);
	hear_all();
}

static int start(void **state)
{
	(void)state;
	node_start(&a, 0, BUCKETS);
	node_ring1(&a, 1, 0, BACKEND(0, 1));
	publish(&a, 1, 0);
	memset(counters, 0, sizeof(counters));
	a.env.task_counters = counters;
	clients = graces = dies_at = 0;
	while (clients < CLIENTS)
		connect_one();
	return 0;
}

static int stop(void **state)
{
	(void)state;
	node_stop(&a);
	return 0;
}

static void all_are_heard_meanwhile(void **state)
{
	static const uint32_t sizes[] = {512, 256, 512, 1024, 256, 1024};

	(void)state;
	for (uint32_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
		assert_int_equal(flows_resize(&a.tables, LB_FAMILY_IPV4, sizes[i], grace, NULL), 0);
		check_in_place(sizes[i]);
	}
	assert_int_equal(counters[1].flows, clients);
}

/* The writer, until it is killed. */
static void die_at(uint32_t step, uint32_t size)
{
	graces = 0;
	dies_at = step;
	if (setjmp(death))
		return;
	flows_resize(&a.tables, LB_FAMILY_IPV4, size, grace, NULL);
	fail();
}

/* Whoever comes next ends it, at whichever step the writer died. */
static void a_writer_may_die(void **state)
{
	for (uint32_t step = 1; step <= STEPS_MAX; step++)
		for (int grows = 0; grows < 2; grows++) {
			const uint32_t size = grows ? BUCKETS : BUCKETS / 2,
				       before = BUCKETS * BUCKETS / 2 / size;

			stop(state);
			start(state);
			assert_int_equal(flows_resize(&a.tables, LB_FAMILY_IPV4, before, grace, NULL), 0);
			die_at(step, size);
			hear_all();
			dies_at = 0;
			assert_int_equal(flows_recover(&a.tables, grace, NULL), 0);
			check_in_place(step == 1
					   ? before
					   : size); /* the first step only says what is to come */
		}
}

static sigjmp_buf fault;

static void die_of_fault(int number)
{
	siglongjmp(fault, number);
}

/* After the last grace period no flow can be written to. */
static void lock_flows(void *context)
{
	if (++graces == STEPS_MAX)
		assert_int_equal(mprotect(context, BUCKETS * sizeof(*a.tables.flows), PROT_READ), 0);
}

/* Else old places would keep their flows for ever. */
static void a_writer_may_die_while_it_empties(void **state)
{
	const size_t size = BUCKETS * sizeof(*a.tables.flows);
	struct lb_flow_bucket *const own = a.tables.flows;
	void *pages = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	struct sigaction before;

	(void)state;
	assert_ptr_not_equal(pages, MAP_FAILED);
	a.tables.flows = memcpy(pages, own, size);
	sigaction(SIGSEGV, &(struct sigaction){.sa_handler = die_of_fault}, &before);
	if (!sigsetjmp(fault, 1)) {
		flows_resize(&a.tables, LB_FAMILY_IPV4, BUCKETS / 2, lock_flows, pages);
		fail_msg("it emptied nothing");
	}
	sigaction(SIGSEGV, &before, NULL);
	a.tables.flows = memcpy(own, pages, size);
	munmap(pages, size);
	assert_int_equal(flows_recover(&a.tables, grace, NULL), 0);
	check_in_place(BUCKETS / 2);
}

/* What ended gives way to what goes on; that, in a full bucket, to nobody. */
static void room_is_for_connections(void **state)
{
	(void)state;
	for (uint32_t client = 0; client < CLIENTS; client++)
		send_in(client, TCP_RST);
	clients = 0;
	assert_int_equal(flows_resize(&a.tables, LB_FAMILY_IPV4, 16, grace, NULL), 0); /* for 128 */
	assert_int_equal(a.tables.config->flow_mask, 15);
	assert_true(clients > 0);
	hear_all();
}

/* 300 established flows do not fit into 16 buckets: the table shrinks as far as all of them fit. */
static void shrinking_stops_before_a_flow_is_lost(void **state)
{
	(void)state;
	assert_int_equal(flows_resize(&a.tables, LB_FAMILY_IPV4, 16, grace, NULL), -ENOSPC);
	assert_in_range(a.tables.config->flow_mask + 1, 64, BUCKETS / 2);
	check_in_place(a.tables.config->flow_mask + 1);
}

static void no_grace(void *context)
{
	(void)context;
}

/* The bound is exact: eight established flows merge into one bucket, nine do not. */
static void one_bucket_takes_eight_established_flows(void **state)
{
	for (uint32_t count = LB_WAYS; count <= LB_WAYS + 1; count++) {
		stop(state);
		start(state);
		memset(a.tables.flows, 0, BUCKETS * sizeof(*a.tables.flows));
		for (clients = 0; clients < count;)
			connect_one();
		send_in(count, TCP_SYN); /* half-open: may be lost */
		assert_int_equal(flows_resize(&a.tables, LB_FAMILY_IPV4, 1, no_grace, NULL), count > LB_WAYS ? -ENOSPC : 0);
		assert_int_equal(a.tables.config->flow_mask, count > LB_WAYS);
		hear_all();
	}
}

static void senseless_sizes_are_refused(void **state)
{
	static const uint32_t sizes[] = {0, 3, 2 * BUCKETS, UINT32_MAX};

	(void)state;
	for (uint32_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++)
		assert_int_equal(flows_resize(&a.tables, LB_FAMILY_IPV4, sizes[i], grace, NULL), -EINVAL);
	assert_int_equal(graces, 0);
	check_in_place(BUCKETS);
}

/* At most a quarter full, and never less than a burst needs. What has expired takes no room. */
static void the_size_follows_the_flows(void **state)
{
	struct lb_config config = {
	    .flow_mask = (1 << 16) - 1, .ticks_closed = 10, .ticks_new = 10, .ticks_udp = 10};
	struct lb_flow_bucket sample[FLOWS_SAMPLE] = {0};

	(void)state;
	assert_int_equal(flows_wanted(&config, config.flow_mask + 1, sample, FLOWS_SAMPLE, 100), FLOWS_BUCKETS_LEAST);
	for (int b = 0; b < FLOWS_SAMPLE; b++)
		for (int i = 0; i < 4; i++)
			sample[b].way[i] =
			    (struct lb_flow){.key = 1, .value = lb_flow_value(1, 1, 95, 0)};
	/* 4 in each of 65,536: 262,144 flows are a quarter of 131,072 buckets of 8. */
	assert_int_equal(flows_wanted(&config, config.flow_mask + 1, sample, FLOWS_SAMPLE, 100), 1 << 17);
	assert_int_equal(flows_wanted(&config, config.flow_mask + 1, sample, FLOWS_SAMPLE, 105), FLOWS_BUCKETS_LEAST);
	for (int b = 0; b < FLOWS_SAMPLE; b++)
		sample[b].way[0].value =
		    lb_flow_value(1, 1, 0, LB_FLOW_REPLIED | LB_FLOW_ESTABLISHED);
	assert_int_equal(flows_wanted(&config, config.flow_mask + 1, sample, FLOWS_SAMPLE, 105), 1 << 15);
}

/* A packet on its way has seen the step before: each grace period must find exactly one done. */
static void one_step_is_done(void *context)
{
	(void)context;
	graces++;
	assert_true(a.tables.config->flags & LB_CONFIG_FLOWS_SHRINK);
	assert_int_equal(a.tables.config->flow_mask + 1, graces == 1 ? BUCKETS : BUCKETS / 2);
	assert_int_equal(count_flows() > clients, graces == 3); /* some are at both places */
}

static void a_grace_period_follows_each_step(void **state)
{
	(void)state;
	assert_int_equal(flows_resize(&a.tables, LB_FAMILY_IPV4, BUCKETS / 2, one_step_is_done, NULL), 0);
	assert_int_equal(graces, STEPS_MAX);
}

static uint32_t reachable;

static int reach(struct lb_tables *tables, enum lb_part part, uint32_t count)
{
	(void)tables;
	assert_int_equal(part, LB_PART_FLOWS);
	return count <= reachable ? 0 : -ENOMEM;
}

static void nothing_moves_unless_all_buckets_can_be_mapped(void **state)
{
	(void)state;
	a.tables.reach = reach;
	reachable = BUCKETS - 1;
	assert_int_equal(flows_resize(&a.tables, LB_FAMILY_IPV4, BUCKETS, grace, NULL), 0);
	assert_int_equal(flows_recover(&a.tables, grace, NULL), 0);
	assert_int_equal(flows_resize(&a.tables, LB_FAMILY_IPV4, BUCKETS / 2, grace, NULL), -ENOMEM);
	check_in_place(BUCKETS);
	reachable++;
	die_at(2, BUCKETS / 2);
	reachable--;
	assert_int_equal(flows_recover(&a.tables, grace, NULL), -ENOMEM);
	hear_all();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(all_are_heard_meanwhile, start, stop),
	    cmocka_unit_test_setup_teardown(a_writer_may_die, start, stop),
	    cmocka_unit_test_setup_teardown(a_writer_may_die_while_it_empties, start, stop),
	    cmocka_unit_test_setup_teardown(room_is_for_connections, start, stop),
	    cmocka_unit_test_setup_teardown(shrinking_stops_before_a_flow_is_lost, start, stop),
	    cmocka_unit_test_setup_teardown(one_bucket_takes_eight_established_flows, start, stop),
	    cmocka_unit_test_setup_teardown(senseless_sizes_are_refused, start, stop),
	    cmocka_unit_test(the_size_follows_the_flows),
	    cmocka_unit_test_setup_teardown(a_grace_period_follows_each_step, start, stop),
	    cmocka_unit_test_setup_teardown(nothing_moves_unless_all_buckets_can_be_mapped, start,
					    stop),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
