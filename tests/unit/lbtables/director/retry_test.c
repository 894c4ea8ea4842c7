// SPDX-License-Identifier: BSD-2-Clause
/* Handshakes that a server refuses or ignores, servers that lose their role, and what a drain waits for. FL_SEED, FL_STEPS. */
#include <stdio.h>

#include "tests/unit/lbtables/director/cases.h"
#include "tests/unit/lbtables/director/retries.h"

static void random_failures_keep_the_promises(void **state)
{
	struct retries_figures f = {0};

	(void)state;
	retries_run(bed, bed_seed(), bed_number("FL_STEPS", 20000), &f);
	printf("%u connected, %u of them after a retry; %u refused, %u held by their data, %u by affinity\n", f.connected, f.moved,
	       f.refused, f.pinned, f.kept);
	assert_true(f.moved && f.refused && f.pinned && f.kept && f.overflowed);
}

static void repeated_syn_leaves_a_failed_server(void **state)
{
	(void)state;
	service.options.tries = 1;
	for (uint32_t forward = LB_FORWARD_FULLNAT; forward <= LB_FORWARD_GUE; forward++) {
		uint32_t first;

		if (forward == LB_FORWARD_LOCAL)
			continue;
		serve(BALANCING_MH, (uint8_t)forward, "11");
		first = server_of(client(1), TCP_SYN);
		pass(1);
		assert_int_equal(server_of(client(1), TCP_SYN), first);
		servers[first].state = LB_SERVER_FAILED;
		apply();
		pass(1);
		assert_int_equal(server_of(client(1), TCP_SYN), 3 - first);
	}
}

static void second_pass_at_the_turn_of_a_tick_is_no_repetition(void **state)
{
	(void)state;
	serve(BALANCING_RR, LB_FORWARD_FULLNAT, "11");
	bed->env.now_ns |= (1 << LB_TICK_SHIFT) - 1;
	assert_int_equal(server_of(client(1), TCP_SYN), 2);
	bed->env.now_ns += BED_SECOND / 1000;
	assert_int_equal(server_of(client(1), TCP_SYN), 2);
	bed->env.now_ns += BED_SECOND;
	assert_int_equal(server_of(client(1), TCP_SYN), 1);
}

static void late_answer_of_the_first_server_is_dropped(void **state)
{
	struct outcome first, second;

	(void)state;
	for (uint32_t forward = LB_FORWARD_FULLNAT; forward <= LB_FORWARD_NAT; forward++) {
		serve(BALANCING_MH, (uint8_t)forward, "11");
		first = bed_request(bed, client(1), TCP_SYN);
		pass(2);
		second = bed_request(bed, client(1), TCP_SYN);
		assert_int_not_equal(second.server, first.server);
		assert_int_equal(bed_reply(bed, &first, TCP_SYN | TCP_ACK).action, LB_DIRECT_DROP);
		assert_int_equal(bed_reply(bed, &first, TCP_RST | TCP_ACK).action, LB_DIRECT_DROP);
		assert_int_equal(bed_reply(bed, &second, TCP_SYN | TCP_ACK).action, LB_DIRECT_TO_CLIENT);
		pass(2);
		assert_int_equal(bed_request(bed, client(1), TCP_SYN).server, second.server);
	}
}

static void ejected_server_keeps_udp_and_its_share_goes_by_weight(void **state)
{
	uint32_t before[3000], counts[4] = {0};

	(void)state;
	serve(BALANCING_MH, LB_FORWARD_FULLNAT, "991");
	for (uint32_t i = 0; i < 3000; i++)
		before[i] = server_of(client(i), 0);
	servers[2].state = LB_SERVER_EJECTED;
	apply();
	for (uint32_t i = 0; i < 3000; i++) {
		assert_int_equal(server_of(client(i), 0), before[i]);
		counts[server_of(client(i), TCP_SYN)]++;
	}
	assert_int_equal(counts[0] + counts[2], 0);
	assert_in_range(counts[3], 200, 400);
}

/* Of so many flows, about seven would draw one. */
static void tcp_leaves_the_probes_ports_free(void **state)
{
	const uint32_t source_be = htonl(BED_VIP);
	uint16_t highest = 0;

	(void)state;
	service.sources_be = &source_be;
	service.source_count = 1;
	serve(BALANCING_MH, LB_FORWARD_FULLNAT, "1");
	for (uint32_t i = 0; i < 15000; i++) {
		const struct outcome syn = bed_request(bed, client(i), TCP_SYN);

		assert_true(bed_is_forwarded(&syn));
		if (syn.tuple.sport > highest)
			highest = syn.tuple.sport;
	}
	assert_in_range(highest, LB_PROBE_PORT_FIRST - 100, LB_PROBE_PORT_FIRST - 1);
}

static bool is_cut_off(uint32_t n, const struct outcome *seen)
{
	const bool resets_client = bed_request(bed, client(n), TCP_ACK).action == LB_DIRECT_RESET;

	assert_int_equal(bed_reply(bed, seen, TCP_ACK).action == LB_DIRECT_RESET, resets_client);
	return resets_client;
}

/* The second server takes over, and then the first one again. */
static void check_switches(uint8_t scheduler, uint8_t failed, bool resets)
{
	struct outcome first, second;

	service.options.flags = resets ? LB_POOL_RESETS : 0;
	serve(scheduler, LB_FORWARD_FULLNAT, "21");
	servers[2].backup = scheduler != BALANCING_FO;
	apply();
	first = establish(client(1));
	servers[1].state = failed;
	apply();
	second = establish(client(2));
	assert_int_equal(second.server, BED_SERVER(2));
	assert_int_equal(is_cut_off(1, &first), resets && failed != LB_SERVER_DRAIN);
	servers[1].state = LB_SERVER_ACTIVE;
	apply();
	assert_int_equal(is_cut_off(2, &second), resets);
	assert_int_equal(establish(client(2 + !resets)).server, BED_SERVER(1));
}

static void one_server_has_the_role(void **state)
{
	static const uint8_t states[] = {LB_SERVER_FAILED, LB_SERVER_EJECTED, LB_SERVER_DRAIN};

	(void)state;
	for (uint32_t i = 0; i < 4 * sizeof(states); i++)
		check_switches(i & 1 ? BALANCING_FO : BALANCING_MH, states[i / 4], i & 2);
}

static void writer_that_refuses_sends_no_client_to_its_backup(void **state)
{
	(void)state;
	service.options.flags = LB_POOL_RESETS;
	serve(BALANCING_FO, LB_FORWARD_FULLNAT, "21");
	for (int i = 0; i < 3; i++) {
		const struct outcome syn = bed_request(bed, client(1), TCP_SYN);

		assert_int_equal(syn.server, BED_SERVER(1));
		if (i)
			bed_reply(bed, &syn, TCP_RST | TCP_ACK);
		pass(2);
	}
}

/* The last of three servers is a backup. */
static void serve_with_backup(void)
{
	serve(BALANCING_MH, LB_FORWARD_FULLNAT, "111");
	servers[3].backup = true;
	apply();
}

/* The client must not learn of the refusal. Returns the number of the server that the SYN has reached. */
static uint32_t refuse(uint32_t n)
{
	const struct outcome syn = bed_request(bed, client(n), TCP_SYN);
	const struct packet_spec spec = bed_spec(tuple_reverse(syn.tuple), TCP_RST | TCP_ACK);
	struct packet reset;
	uint8_t *tcp;

	assert_true(bed_is_forwarded(&syn));
	packet_build(&reset, &spec);
	tcp = packet_at(&reset, LB_AT_L4);
	put32(tcp + 8, get32(tcp + 4) + 1); /* all built segments have the same sequence number */
	l4_check_set(packet_at(&reset, LB_AT_IP), LB_TCP_MIN);
	assert_int_equal(bed_send(bed, &reset, false).action, LB_DIRECT_TO_CLIENT);
	assert_int_equal(tcp[LB_TCP_FLAGS], TCP_ACK);
	return syn.server - BED_SERVER(0);
}

static void backup_is_the_last_resort(void **state)
{
	uint32_t first;

	(void)state;
	serve_with_backup();
	first = refuse(1);
	assert_int_equal(refuse(1), 3 - first);
	assert_int_equal(server_of(client(1), TCP_SYN), 3);

	servers[1].state = LB_SERVER_FAILED;
	apply();
	for (uint32_t syns = 1; syns <= 3; syns++) {
		assert_int_equal(server_of(client(2), TCP_SYN), syns < 3 ? 2 : 3);
		bed->env.now_ns += 1 << LB_TICK_SHIFT; /* a second, and always into the next tick */
	}
}

static void ejected_server_is_the_last_resort_of_its_backup(void **state)
{
	(void)state;
	serve_with_backup();
	servers[1].state = LB_SERVER_EJECTED;
	servers[2].state = LB_SERVER_FAILED;
	apply();
	assert_int_equal(refuse(1), 3);
	assert_int_equal(server_of(client(1), TCP_SYN), 1);
}

/* The first server is ejected and silent, and the second is full. */
static void serve_without_room(uint8_t backup_state)
{
	serve(BALANCING_MH, LB_FORWARD_FULLNAT, "111");
	servers[1].state = LB_SERVER_EJECTED;
	servers[2].max_connections = 1;
	servers[3].state = backup_state;
	servers[3].backup = true;
	apply();
	assert_int_equal(establish(client(0)).server, BED_SERVER(2));
}

static uint32_t server_after_a_tick(void)
{
	bed->env.now_ns += 1 << LB_TICK_SHIFT;
	return server_of(client(1), TCP_SYN);
}

static void client_waits_for_an_ejected_server_only_while_it_has_retries(void **state)
{
	(void)state;
	serve_without_room(LB_SERVER_FAILED);
	for (int syns = 0; syns <= LB_RETRIES_DEFAULT; syns++)
		assert_int_equal(server_after_a_tick(), 1);
	assert_int_equal(server_after_a_tick(), 0);
	assert_int_equal(server_of(client(1), TCP_SYN), 0); /* from XDP to tc */

	serve_without_room(LB_SERVER_ACTIVE);
	assert_int_equal(server_after_a_tick(), 1);
	assert_int_equal(server_after_a_tick(), 1);
	assert_int_equal(server_after_a_tick(), 3);
}

/* As dataplane/outliers/states.h does, ahead of the apply. */
static void eject_active_servers(void)
{
	for (struct lb_server *s = bed->tables.director.servers; s < bed->tables.director.servers + LB_SERVERS_MAX; s++)
		if (s->state == LB_SERVER_ACTIVE)
			s->state = LB_SERVER_EJECTED;
}

/* The first server is ejected, the second closed, and the third a backup. Returns the one that gets a new client. */
static uint32_t successor(uint32_t scheduler, uint32_t flags, uint8_t backup_state)
{
	uint32_t first;

	service.options.flags = flags;
	serve((uint8_t)scheduler, LB_FORWARD_FULLNAT, "111");
	servers[2].state = LB_SERVER_CLOSED;
	servers[3].state = backup_state;
	servers[3].backup = true;
	apply();
	eject_active_servers();
	first = server_of(client(1), TCP_SYN);
	assert_int_equal(server_of(client(1), TCP_SYN), first); /* from XDP to tc */
	assert_int_equal(server_of(client(1), 0), 1);
	return first;
}

static void backup_or_closed_server_takes_over_before_the_apply(void **state)
{
	(void)state;
	for (uint32_t scheduler = 0; scheduler <= BALANCING_FO; scheduler++) {
		assert_int_equal(successor(scheduler, 0, LB_SERVER_ACTIVE), 3);
		assert_int_equal(successor(scheduler, 0, LB_SERVER_FAILED), 2);
		assert_int_equal(successor(scheduler, LB_POOL_RESETS, LB_SERVER_ACTIVE), 1);
	}
	assert_int_equal(bed->env.reasons.packets[LB_REASON_SERVER_RETRIED], 0);
}

/* SYNs with the same address and number would count as one handshake behind a NAT router. */
enum { NEXT_ADDRESS = 1000 };

static void closed_server_gets_only_refused_clients(void **state)
{
	(void)state;
	serve(BALANCING_MH, LB_FORWARD_FULLNAT, "111");
	servers[1].state = LB_SERVER_FAILED;
	servers[2].state = LB_SERVER_CLOSED;
	apply();
	for (uint32_t n = 1; n <= 20 * NEXT_ADDRESS; n += NEXT_ADDRESS) {
		assert_int_equal(refuse(n), 3);
		assert_int_equal(server_of(client(n), TCP_SYN), 2);
		assert_int_equal(server_of(client(n), TCP_SYN), 2); /* from XDP to tc */
		assert_int_equal(server_of(client(n), 0), 3);
	}
	for (int syns = 0; syns < 4; syns++) {
		assert_int_equal(server_of(client(0), TCP_SYN), 3);
		pass(2);
	}
}

static void second_retry_gets_the_closed_server_that_has_not_refused(void **state)
{
	(void)state;
	serve(BALANCING_MH, LB_FORWARD_FULLNAT, "111");
	servers[1].state = servers[2].state = LB_SERVER_CLOSED;
	apply();
	for (uint32_t n = 1; n <= 20 * NEXT_ADDRESS; n += NEXT_ADDRESS) {
		uint32_t second;

		assert_int_equal(refuse(n), 3);
		second = refuse(n);
		assert_int_equal(server_of(client(n), TCP_SYN), 3 - second);
		pass(3);
	}
}

/* The two servers restart in turn, so the one that has refused a SYN is the only one by the time that its client repeats it. */
static void retry_goes_to_the_server_that_is_back(void **state)
{
	static const uint8_t states[] = {LB_SERVER_EJECTED, LB_SERVER_CLOSED};

	(void)state;
	for (uint32_t i = 0; i < sizeof(states); i++) {
		const uint32_t n = 1 + i * NEXT_ADDRESS;
		uint32_t first;

		serve(BALANCING_MH, LB_FORWARD_FULLNAT, "11");
		first = refuse(n);
		servers[first].state = states[i];
		apply();
		servers[first].state = LB_SERVER_ACTIVE;
		servers[3 - first].state = states[i];
		apply();
		pass(1);
		assert_int_equal(refuse(n), first);
		assert_int_equal(server_of(client(n), TCP_SYN), 3 - first); /* a new refusal outdates the return */
	}
}

static void server_that_leaves_loses_its_connections(void **state)
{
	struct outcome seen;

	(void)state;
	service.options.flags = LB_POOL_RESETS;
	serve(BALANCING_MH, LB_FORWARD_FULLNAT, "1");
	seen = establish(client(1));
	servers[1].forward = LB_FORWARD_NAT;
	apply();
	assert_false(is_cut_off(1, &seen));
	seen = establish(client(2));
	servers[1] = bed_server(2, LB_FORWARD_NAT, 1);
	apply();
	assert_true(is_cut_off(2, &seen));
}

static uint32_t uses(void)
{
	uint32_t counts[LB_SERVERS_MAX] = {0}, sum = 0;

	director_count_uses(&bed->tables.director, bed->env.now_ns, counts);
	for (uint32_t id = 0; id < LB_SERVERS_MAX; id++)
		sum += counts[id];
	return sum;
}

static void drain_waits_for_each_use(void **state)
{
	struct outcome seen;

	(void)state;
	serve(BALANCING_MH, LB_FORWARD_NAT, "1");
	bed_request(bed, client(1), TCP_SYN);
	assert_int_equal(uses(), 1);
	pass(7);
	assert_int_equal(uses(), 0);
	seen = establish(client(2));
	bed_request(bed, client(2), TCP_FIN | TCP_ACK);
	pass(300);
	assert_int_equal(uses(), 1);
	bed_reply(bed, &seen, TCP_FIN | TCP_ACK);
	pass(3);
	assert_int_equal(uses(), 0);

	service.balancing.affinity_s = 100;
	service.balancing.affinity_prefix = 32;
	serve(BALANCING_MH, LB_FORWARD_NAT, "1");
	establish(client(3));
	bed_request(bed, client(3), TCP_RST);
	servers[1].state = LB_SERVER_DRAIN;
	apply();
	pass(95);
	assert_int_equal(uses(), 1);
	pass(10);
	assert_int_equal(uses(), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    CASE(random_failures_keep_the_promises),
	    CASE(repeated_syn_leaves_a_failed_server),
	    CASE(second_pass_at_the_turn_of_a_tick_is_no_repetition),
	    CASE(late_answer_of_the_first_server_is_dropped),
	    CASE(ejected_server_keeps_udp_and_its_share_goes_by_weight),
	    CASE(tcp_leaves_the_probes_ports_free),
	    CASE(one_server_has_the_role),
	    CASE(writer_that_refuses_sends_no_client_to_its_backup),
	    CASE(backup_is_the_last_resort),
	    CASE(ejected_server_is_the_last_resort_of_its_backup),
	    CASE(client_waits_for_an_ejected_server_only_while_it_has_retries),
	    CASE(backup_or_closed_server_takes_over_before_the_apply),
	    CASE(closed_server_gets_only_refused_clients),
	    CASE(second_retry_gets_the_closed_server_that_has_not_refused),
	    CASE(retry_goes_to_the_server_that_is_back),
	    CASE(server_that_leaves_loses_its_connections),
	    CASE(drain_waits_for_each_use),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
