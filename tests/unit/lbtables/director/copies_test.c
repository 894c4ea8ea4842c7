// SPDX-License-Identifier: BSD-2-Clause
/* Copies of flows between two directors: the cases that failover_test.c's model leaves open. */
#include "tests/unit/lbtables/director/pair.h"

enum {
	MINUTE_MS = 60000,
	SURE_COPY_MS = 1000, /* a query's copy counts for LB_TICKS_COPY, less up to a tick for the rounding on each node */
};

static void limits_count_the_connections_of_all_nodes(void **state)
{
	(void)state;
	service.balancing.max_connections = 1;
	start(BALANCING_LC, LB_FORWARD_NAT, 64, 64);
	assert_int_equal(establish(client(0)).server, BED_SERVER(2));
	settle_and_use(B);
	assert_int_equal(establish(client(1)).server, BED_SERVER(1));
	assert_int_equal(server_of(client(2), TCP_SYN), 0);
	bed_request(bed, client(0), TCP_RST);
	settle_and_use(A);
	assert_int_equal(server_of(client(2), TCP_SYN), 2);
}

static void nodes_that_bind_a_client_at_once_agree_afterwards(void **state)
{
	struct ends ends[] = {{bed_mapped(BED_CLIENT(9)), bed_mapped(BED_VIP), 1, BED_PORT},
			      {IP6(0xc, 1, 1), BED_VIP6, 1, BED_PORT}};

	(void)state;
	service.balancing = (struct balancing){.affinity_s = 600, .affinity_prefix = 32};
	start(BALANCING_RR, LB_FORWARD_IPIP, 64, 64);
	establish(client(0));
	for (struct ends *e = ends; e < ends + 2; e++) {
		for (int round = 0; round < 2; round++) {
			const uint8_t at_a = (e->sport++, peers_send(&all, A, *e, TCP_SYN).server.s6_addr[15]);
			const uint8_t at_b = (e->sport++, peers_send(&all, B, *e, TCP_SYN).server.s6_addr[15]);

			assert_int_equal(at_a == at_b, round);
			peers_pass(&all, SETTLE_MS);
		}
	}
}

static void a_busy_flow_costs_a_copy_a_minute_and_an_idle_one_none(void **state)
{
	(void)state;
	start(BALANCING_RR, LB_FORWARD_FULLNAT, 64, 64);
	establish(client(0));
	establish(client(1));
	for (int second = 0; second < 630; second++) {
		bed_request(bed, client(0), TCP_ACK);
		peers_pass(&all, 1000);
	}
	assert_int_equal(all.at[A].sent, 2 + 10);
	assert_int_equal(all.at[B].sent, 0);
}

static void a_short_timeout_does_not_expire_a_busy_flows_copy(void **state)
{
	(void)state;
	service.options.tcp_timeout_s = 10;
	start(BALANCING_RR, LB_FORWARD_DR, 64, 64);
	establish(client(0));
	for (int i = 0; i < 50; i++) {
		bed_request(bed, client(0), TCP_ACK);
		peers_pass(&all, SETTLE_MS);
		assert_int_equal(peers_active(&all, B), 1);
	}
}

static void connections_that_end_during_a_split_do_not_return(void **state)
{
	for (uint32_t holder = A; holder <= B; holder++) {
		start(BALANCING_RR, LB_FORWARD_FULLNAT, 64, 64);
		establish(client(0));
		establish(client(1));
		settle_and_use(holder);
		peers_link_all(&all, false);
		bed_request(bed, client(0), TCP_RST);
		peers_pass(&all, 5 * MINUTE_MS);
		peers_restart_daemon(&all, !holder);
		peers_link_all(&all, true);
		peers_pass(&all, 3 * SETTLE_MS);
		assert_int_equal(peers_active(&all, A), 1);
		assert_int_equal(peers_active(&all, B), 1);
		stop(state);
	}
}

static void a_handshake_goes_on_at_another_node(void **state)
{
	for (uint32_t flags = 0; flags <= LB_POOL_PROXY; flags++) {
		struct packet_spec spec = bed_spec(client(0), TCP_SYN);
		struct outcome syn;
		struct packet p;

		service.options = (struct director_options){.flags = flags, .tries = 1};
		start(BALANCING_RR, LB_FORWARD_FULLNAT, 64, 64);
		packet_build(&p, &spec);
		syn = bed_send(bed, &p, false);
		copies_scan(&all.at[A].copies, COPIES_LAST);
		settle_and_use(B);
		assert_int_equal(bed_audit(bed), 2 + flags);
		assert_true(tuple_equals(bed_request(bed, client(0), TCP_SYN).tuple, syn.tuple));
		stop(state);
	}
}

/* A cannot send, so the client's first packet ends there, and its next one opens another flow at B. */
static void a_flow_that_was_answered_replaces_a_mute_holders(void **state)
{
	for (int udp = 0; udp <= 1; udp++) {
		const uint8_t first = udp ? 0 : TCP_SYN;
		const uint8_t later = udp ? 0 : TCP_ACK;
		struct outcome served;

		start(BALANCING_RR, LB_FORWARD_FULLNAT, 64, 64);
		bed_request(all.at[B].bed, client(1), first); /* so that B's turn is another server's */
		peers_link(&all, A, B, false);
		bed_request(all.at[A].bed, client(0), first);
		bed = all.at[B].bed;
		served = bed_request(bed, client(0), first);
		bed_reply(bed, &served, udp ? 0 : TCP_SYN | TCP_ACK);
		bed_request(bed, client(0), later);
		peers_pass(&all, SETTLE_MS);
		peers_link(&all, A, B, true);
		settle_and_use(A);
		assert_true(tuple_equals(bed_request(bed, client(0), later).tuple, served.tuple));
		assert_true(tuple_equals(bed_request(all.at[B].bed, client(0), later).tuple, served.tuple));
		stop(state);
	}
}

static void an_unknown_connection_is_reset_when_no_copy_has_come(void **state)
{
	(void)state;
	start(BALANCING_RR, LB_FORWARD_DR, 64, 64);
	for (int i = 0; i < 2; i++) {
		assert_int_equal(bed_request(bed, client(0), TCP_ACK).reason, LB_REASON_AWAITS_COPY);
		peers_pass(&all, SETTLE_MS);
	}
	assert_int_equal(bed_request(bed, client(0), TCP_ACK).action, LB_DIRECT_RESET);
	bed->tables.director.director->awaits = LB_AWAITS_ALL_COPIES;
	assert_int_equal(bed_request(bed, client(0), TCP_ACK).reason, LB_REASON_AWAITS_COPY);
}

static void a_closed_copy_does_not_take_the_next_connection_from_its_port(void **state)
{
	for (int one_way = 0; one_way <= 1; one_way++) {
		struct outcome first;

		start(BALANCING_RR, one_way ? LB_FORWARD_DR : LB_FORWARD_FULLNAT, 64, 64);
		first = establish(client(0));
		peers_pass(&all, SETTLE_MS);
		bed_request(bed, client(0), TCP_FIN | TCP_ACK);
		bed_reply(bed, &first, TCP_FIN | TCP_ACK);
		peers_pass(&all, 2 * SETTLE_MS);
		assert_int_equal(establish(client(0)).server, BED_SERVER(1));
		assert_int_equal(bed_request(all.at[B].bed, client(0), TCP_ACK).reason, LB_REASON_AWAITS_COPY);
		settle_and_use(B);
		assert_int_equal(server_of(client(0), TCP_FIN | TCP_ACK), 1);
		settle_and_use(A); /* a half-closed one goes on */
		bed_request(bed, client(0), TCP_ACK);
		peers_pass(&all, 2 * SETTLE_MS);
		assert_int_equal(server_of(client(0), TCP_ACK), 1);
		stop(state);
	}
}

static void only_a_handover_copies_the_queries_that_await_their_reply(void **state)
{
	struct outcome answered, stale, query;

	(void)state;
	service.options.flags = LB_POOL_ONE_REPLY;
	start(BALANCING_RR, LB_FORWARD_FULLNAT, 64, 64);
	answered = bed_request(bed, client(0), 0);
	bed_reply(bed, &answered, 0);
	stale = bed_request(bed, client(2), 0);
	peers_pass(&all, SETTLE_MS);
	assert_int_equal(bed_audit(all.at[B].bed), 0);
	query = bed_request(bed, client(1), 0);
	copies_scan(&all.at[A].copies, COPIES_HANDOVER);
	peers_pass(&all, SURE_COPY_MS);
	assert_int_equal(bed_reply(all.at[B].bed, &query, 0).action, LB_DIRECT_TO_CLIENT);
	settle_and_use(B);
	assert_int_equal(bed_reply(bed, &answered, 0).action, LB_DIRECT_SKIP);
	assert_int_equal(bed_reply(bed, &stale, 0).action, LB_DIRECT_DROP); /* another client may have had its port by now */
}

static void a_full_table_keeps_its_own_connections(void **state)
{
	(void)state;
	start(BALANCING_RR, LB_FORWARD_NAT, 1024, 16);
	for (uint32_t n = 0; n < 500; n++) {
		bed = all.at[n < 20 ? B : A].bed;
		establish(client(n));
	}
	settle_and_use(B);
	assert_true(all.at[B].dropped >= 500 - 64);
	for (uint32_t n = 0; n < 20; n++)
		assert_int_not_equal(server_of(client(n), TCP_ACK), 0);
}

static void a_flood_does_not_delay_real_connections(void **state)
{
	enum { FORGED = 70000, REAL = 100 };

	(void)state;
	start(BALANCING_RR, LB_FORWARD_DR, 1 << 15, 1 << 15);
	for (uint32_t n = REAL; n < FORGED; n++) {
		bed_request(bed, client(n), TCP_SYN);
		bed_request(bed, client(n), 0);
	}
	for (uint32_t n = 0; n < REAL; n++)
		establish(client(n));
	copies_scan(&all.at[A].copies, COPIES_LAST);
	assert_int_equal(all.at[A].sent, REAL + 50000 + 50000);
	all.at[A].scan_ms = all.now_ms + SETTLE_MS + PEERS_STEP_MS;
	settle_and_use(B);
	for (uint32_t n = 0; n < REAL; n++)
		assert_int_not_equal(server_of(client(n), TCP_ACK), 0);
}

static void a_node_that_is_the_server_keeps_its_own_flow(void **state)
{
	(void)state;
	start(BALANCING_RR, LB_FORWARD_DR, 64, 64);
	service.server_count = 1;
	for (uint32_t node = A; node <= B; node++) {
		servers[0].addr_be = htonl(BED_NODE);
		servers[0].forward = node == A ? LB_FORWARD_DR : LB_FORWARD_LOCAL;
		families_set(bed = all.at[node].bed, &service);
		establish(client(0));
	}
	peers_pass(&all, 2 * MINUTE_MS);
	bed_request(all.at[A].bed, client(0), TCP_ACK);
	settle_and_use(B);
	assert_int_equal(bed_request(bed, client(0), TCP_ACK).action, LB_DIRECT_TO_NODE);
	assert_int_equal(peers_active(&all, A), 1);
	assert_int_equal(peers_active(&all, B), 1);
}

/* The only server runs on B. */
static void start_with_local_server(uint8_t forward)
{
	start(BALANCING_RR, forward, 64, 64);
	service.server_count = 1;
	for (uint32_t node = A; node <= B; node++) {
		servers[0].forward = node == A ? forward : LB_FORWARD_LOCAL;
		families_set(all.at[node].bed, &service);
	}
}

static void a_peer_sends_a_local_flow_on_to_its_node(void **state)
{
	static const uint8_t forwards[] = {LB_FORWARD_FULLNAT, LB_FORWARD_NAT, LB_FORWARD_DR, LB_FORWARD_IPIP};
	const struct ends ends = {bed_mapped(BED_CLIENT(9)), bed_mapped(BED_VIP), 1, BED_PORT};

	for (size_t i = 0; i < sizeof(forwards); i++) {
		struct passage here, there;

		start_with_local_server(forwards[i]);
		here = peers_send(&all, B, ends, TCP_SYN);
		peers_pass(&all, 2 * SETTLE_MS);
		there = peers_send(&all, A, ends, TCP_ACK);
		assert_int_equal(here.action, LB_DIRECT_TO_NODE);
		assert_int_equal(there.action, LB_DIRECT_TO_SERVER);
		assert_memory_equal(&there.ends, forwards[i] < LB_FORWARD_DR ? &here.ends : &ends, sizeof(ends));
		stop(state);
	}
}

/* As when a file replaces 127.0.0.1 by the nodes' addresses. A removed server would keep no UDP flow. */
static void a_local_flow_goes_to_the_listed_entry_of_its_server(void **state)
{
	struct ends ends = {bed_mapped(BED_CLIENT(9)), bed_mapped(BED_VIP), 1, BED_PORT};

	(void)state;
	start(BALANCING_RR, LB_FORWARD_FULLNAT, 64, 64);
	service.server_count = 1;
	servers[0] = bed_server(3, LB_FORWARD_LOCAL, 1);
	families_set(all.at[B].bed, &service);
	peers_send(&all, B, ends, TCP_SYN);
	peers_pass(&all, 2 * SETTLE_MS);
	assert_int_equal(peers_send(&all, A, ends, TCP_ACK).forward, LB_FORWARD_NAT);

	servers[0].forward = LB_FORWARD_FULLNAT;
	families_set(all.at[A].bed, &service);
	ends.sport++;
	peers_send(&all, B, ends, TCP_SYN);
	peers_pass(&all, 2 * SETTLE_MS);
	assert_int_equal(peers_send(&all, A, ends, TCP_ACK).forward, LB_FORWARD_FULLNAT);
}

static void the_servers_node_takes_over_a_fullnat_flow(void **state)
{
	const struct ends ends = {bed_mapped(BED_CLIENT(9)), bed_mapped(BED_VIP), 1, BED_PORT};
	struct passage before, after;

	(void)state;
	start_with_local_server(LB_FORWARD_FULLNAT);
	before = peers_send(&all, A, ends, TCP_SYN);
	peers_pass(&all, 2 * SETTLE_MS);
	after = peers_send(&all, B, ends, TCP_ACK);
	assert_int_equal(after.action, LB_DIRECT_TO_NODE);
	assert_memory_equal(&after.ends, &before.ends, sizeof(ends));
}

/* An earlier release copies the flows of its own sockets, whose source differs from their client only in the port. */
static void a_peers_own_flow_to_this_nodes_server_is_not_local(void **state)
{
	const struct ends ends = {bed_mapped(BED_CLIENT(9)), bed_mapped(BED_VIP), 1, BED_PORT};
	const struct lb_director_tables *t;
	struct copy copy;

	(void)state;
	start_with_local_server(LB_FORWARD_FULLNAT);
	peers_link_all(&all, false);
	peers_send(&all, A, ends, TCP_SYN);
	peers_pass(&all, 2 * SETTLE_MS);
	for (uint32_t index = 0; !copies_export(&all.at[A].copies, index, 1, &copy);)
		index++;
	copy.ends.source = copy.ends.client;
	assert_int_equal(copies_import(&all.at[B].copies, &copy, 1, 0), COPY_TAKEN);
	t = &all.at[B].bed->tables.director;
	for (uint32_t i = 0; i < t->groups * LB_CONN_WAYS; i++)
		assert_false(t->conns[i].word & LB_CONN_LOCAL);
}

/* A's container has A's address, and opens its connection while B holds the service's. */
static void a_copy_whose_client_is_this_node_ends_everywhere(void **state)
{
	struct tuple own = client(0);

	(void)state;
	own.saddr = BED_NODE;
	start_with_local_server(LB_FORWARD_FULLNAT);
	bed = all.at[B].bed;
	establish(own);
	peers_pass(&all, 2 * SETTLE_MS);
	assert_int_equal(peers_active(&all, A), 1);
	bed_request(all.at[A].bed, own, TCP_RST);
	peers_pass(&all, SETTLE_MS);
	assert_int_equal(peers_active(&all, B), 0);
}

/* stop() audits the table. */
static void damaged_copies_leave_the_table_sound(void **state)
{
	uint32_t results[COPY_MALFORMED + 1] = {0};
	struct copy good;

	(void)state;
	start(BALANCING_RR, LB_FORWARD_FULLNAT, 64, 64);
	establish(client(0));
	settle_and_use(B);
	for (uint32_t index = 0; !copies_export(&all.at[A].copies, index, 1, &good);)
		index++;
	for (int i = 0; i < 20000; i++) {
		struct copy copy = good;

		for (int flips = 0; flips < 3; flips++)
			((uint8_t *)&copy)[bed_below(&all.seed, sizeof(copy))] ^= (uint8_t)(1 << bed_below(&all.seed, 8));
		results[copies_import(&all.at[B].copies, &copy, 1, 0)]++;
	}
	assert_true(results[COPY_TAKEN] && results[COPY_UNKNOWN] && results[COPY_MALFORMED]);
	peers_pass(&all, SETTLE_MS);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    PAIR(limits_count_the_connections_of_all_nodes),
	    PAIR(nodes_that_bind_a_client_at_once_agree_afterwards),
	    PAIR(a_busy_flow_costs_a_copy_a_minute_and_an_idle_one_none),
	    PAIR(a_short_timeout_does_not_expire_a_busy_flows_copy),
	    PAIR(connections_that_end_during_a_split_do_not_return),
	    PAIR(a_handshake_goes_on_at_another_node),
	    PAIR(a_flow_that_was_answered_replaces_a_mute_holders),
	    PAIR(an_unknown_connection_is_reset_when_no_copy_has_come),
	    PAIR(a_closed_copy_does_not_take_the_next_connection_from_its_port),
	    PAIR(only_a_handover_copies_the_queries_that_await_their_reply),
	    PAIR(a_full_table_keeps_its_own_connections),
	    PAIR(a_flood_does_not_delay_real_connections),
	    PAIR(a_node_that_is_the_server_keeps_its_own_flow),
	    cmocka_unit_test(a_peer_sends_a_local_flow_on_to_its_node),
	    PAIR(a_local_flow_goes_to_the_listed_entry_of_its_server),
	    PAIR(the_servers_node_takes_over_a_fullnat_flow),
	    PAIR(a_peers_own_flow_to_this_nodes_server_is_not_local),
	    PAIR(a_copy_whose_client_is_this_node_ends_everywhere),
	    PAIR(damaged_copies_leave_the_table_sound),
	};

	all.seed = bed_seed();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
