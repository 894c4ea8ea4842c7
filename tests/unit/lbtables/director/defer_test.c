// SPDX-License-Identifier: BSD-2-Clause
/* The packets that a standby leaves to the holder, and a successor to the last copies (lb_defer.h). */
#include "tests/unit/lbtables/director/pair.h"

enum { THIRD = B + 1 };

static void an_unknown_reply_stays_from_the_kernel_just_after_a_takeover(void **state)
{
	const struct tuple to_client = {BED_SERVER(2), BED_CLIENT(7), BED_TARGET, 1},
			   to_node = {BED_SERVER(2), BED_NODE, BED_TARGET, 1};
	const struct in6_addr own = bed_mapped(BED_NODE);

	(void)state;
	start(BALANCING_RR, LB_FORWARD_NAT, 64, 64);
	establish(client(0));
	settle_and_use(B);
	director_filter_machine(&bed->tables.director, &own, 1);
	bed->tables.director.director->took_over = (uint16_t)(bed->env.now_ns >> LB_TICK_SHIFT);
	assert_int_equal(bed_request(bed, to_client, TCP_ACK).reason, LB_REASON_AWAITS_COPY);
	assert_int_equal(bed_request(bed, to_node, TCP_ACK).action, LB_DIRECT_SKIP);
	peers_pass(&all, 2 * SETTLE_MS);
	assert_int_equal(bed_request(bed, to_client, TCP_ACK).action, LB_DIRECT_SKIP);
}

static void announce_by_arp(void)
{
	service.balancing.announce = BALANCING_ANNOUNCE_ARP;
	service.balancing.address_count = 1;
	service.balancing.addresses_be[0] = htonl(BED_VIP);
}

static void a_standby_relays_the_clients_packets(void **state)
{
	struct lb_director *director;

	(void)state;
	announce_by_arp();
	start(BALANCING_RR, LB_FORWARD_FULLNAT, 64, 64);
	director = bed->tables.director.director;
	establish(client(0));
	director->defers = LB_DEFERS_TO_HOLDER;
	assert_int_equal(bed_request(bed, client(0), TCP_ACK).action, LB_DIRECT_RELAY);
	assert_int_equal(bed_request(bed, client(1), TCP_SYN).action, LB_DIRECT_RELAY);
	assert_int_equal(bed_request(bed, client(1), TCP_ACK).action, LB_DIRECT_RELAY);
	assert_int_equal(bed_request(bed, client(1), 0).action, LB_DIRECT_RELAY);

	director->defers = LB_DEFERS_TO_HOLDER << LB_DEFERS_IPV6_SHIFT;
	assert_int_equal(bed_request(bed, client(2), TCP_SYN).action, LB_DIRECT_TO_SERVER);

	director->defers = LB_DEFERS_TO_HOLDER;
	service.balancing.announce = BALANCING_ANNOUNCE_ROUTE;
	families_set(bed, &service);
	assert_int_equal(bed_request(bed, client(3), TCP_SYN).action, LB_DIRECT_TO_SERVER);
}

static void a_server_of_a_lost_connection_gets_a_reset(void **state)
{
	const struct tuple to_source = {BED_SERVER(2), BED_VIP, BED_TARGET, 40000};
	const struct tuple from_stranger = {BED_CLIENT(1), BED_VIP, BED_TARGET, 40000};

	(void)state;
	start(BALANCING_RR, LB_FORWARD_FULLNAT, 64, 64);
	establish(client(0));
	assert_int_equal(bed_request(bed, to_source, TCP_ACK).reason, LB_REASON_AWAITS_COPY);
	peers_pass(&all, 2 * SETTLE_MS);
	assert_int_equal(bed_request(bed, to_source, TCP_ACK).action, LB_DIRECT_RESET);
	assert_int_equal(bed_request(bed, to_source, TCP_RST).action, LB_DIRECT_SKIP);
	assert_int_equal(bed_request(bed, from_stranger, TCP_ACK).action, LB_DIRECT_SKIP);
}

static void a_standby_relays_the_replies_that_it_does_not_know(void **state)
{
	const struct tuple to_source = {BED_SERVER(2), BED_VIP, BED_TARGET, 40000};
	const struct tuple to_node = {BED_SERVER(2), BED_NODE, BED_TARGET, 40000};
	const struct tuple to_service = {BED_SERVER(2), BED_VIP, BED_TARGET, BED_PORT};
	const struct tuple from_stranger = {BED_CLIENT(1), BED_VIP, BED_TARGET, 40000};
	const struct in6_addr own = bed_mapped(BED_NODE);
	struct lb_director *director;

	(void)state;
	start(BALANCING_RR, LB_FORWARD_FULLNAT, 64, 64);
	director = bed->tables.director.director;
	establish(client(0));
	director_filter_machine(&bed->tables.director, &own, 1);
	assert_int_equal(bed_request(bed, to_source, TCP_ACK).reason, LB_REASON_AWAITS_COPY);
	director->defers = LB_DEFERS_TO_HOLDER;
	assert_int_equal(bed_request(bed, to_source, TCP_ACK).action, LB_DIRECT_RELAY);
	assert_int_equal(bed_request(bed, to_node, TCP_ACK).action, LB_DIRECT_SKIP);
	assert_int_equal(bed_request(bed, from_stranger, TCP_ACK).action, LB_DIRECT_SKIP);
	assert_int_equal(bed_request(bed, to_service, TCP_SYN).action, LB_DIRECT_TO_SERVER);
}

/* What a standby does with the reply to a datagram that it has forwarded as the holder. */
static int action_for_known_reply(uint8_t forward, bool source_is_machines)
{
	const struct in6_addr own = bed_mapped(BED_NODE);
	struct outcome request;

	announce_by_arp();
	start(BALANCING_RR, forward, 64, 64);
	request = bed_request(bed, client(0), 0);
	if (source_is_machines)
		director_filter_machine(&bed->tables.director, &own, 1);
	bed->tables.director.director->defers = LB_DEFERS_TO_HOLDER;
	return bed_reply(bed, &request, 0).action;
}

static void a_standby_relays_a_known_reply_to_a_source_that_has_moved(void **state)
{
	(void)state;
	assert_int_equal(action_for_known_reply(LB_FORWARD_FULLNAT, false), LB_DIRECT_RELAY);
}

static void a_standby_translates_a_reply_to_its_own_address(void **state)
{
	(void)state;
	assert_int_equal(action_for_known_reply(LB_FORWARD_FULLNAT, true), LB_DIRECT_TO_CLIENT);
}

static void a_standby_translates_the_reply_of_a_nat_server(void **state)
{
	(void)state;
	assert_int_equal(action_for_known_reply(LB_FORWARD_NAT, false), LB_DIRECT_TO_CLIENT);
}

static void take_over(void)
{
	bed->tables.director.director->took_over = (uint16_t)(bed->env.now_ns >> LB_TICK_SHIFT);
	bed->tables.director.director->defers = LB_DEFERS_TO_COPIES;
}

static void take_over_a_udp_flow(bool is_answered)
{
	const struct outcome request = bed_request(bed, client(0), 0);

	if (is_answered)
		bed_reply(bed, &request, 0);
	settle_and_use(B);
	take_over();
}

/* Client and server both repeat after a second. The client accepts the SYN-ACK when its second SYN has left. */
static void a_repeated_syn_keeps_its_handshake_at_a_handover(void **state)
{
	struct outcome request, ack;

	(void)state;
	announce_by_arp();
	start(BALANCING_RR, LB_FORWARD_FULLNAT, 64, 64);
	request = bed_request(bed, client(0), TCP_SYN);
	copies_scan(&all.at[A].copies, COPIES_LAST);
	settle_and_use(B);
	take_over();
	assert_int_equal(bed_reply(bed, &request, TCP_SYN | TCP_ACK).action, LB_DIRECT_TO_CLIENT);
	bed_request(bed, client(0), TCP_SYN);
	ack = bed_request(bed, client(0), TCP_ACK);
	assert_int_equal(ack.action, LB_DIRECT_TO_SERVER);
	assert_true(tuple_equals(ack.tuple, request.tuple));
}

/* With nat a client's connections have one translation, and a third node adds up their states. */
static struct outcome establish_beside_third_node(void)
{
	struct outcome first;

	announce_by_arp();
	start(BALANCING_MH, LB_FORWARD_NAT, 64, 64);
	peers_boot(&all, THIRD, 64);
	families_set(all.at[THIRD].bed, &service);
	peers_link_all(&all, true);
	first = establish(client(0));
	settle_and_use(A);
	return first;
}

static void assert_open_at_third_node(void)
{
	peers_pass(&all, 2 * SETTLE_MS);
	assert_int_equal(peers_active(&all, THIRD), 1);
	peers_power_off(&all, THIRD);
}

static void a_late_close_does_not_stay_with_the_clients_next_connection(void **state)
{
	const struct outcome first = establish_beside_third_node();

	(void)state;
	bed_request(bed, client(0), TCP_FIN | TCP_ACK);
	bed_reply(bed, &first, TCP_FIN | TCP_ACK);
	all.at[A].to[B].stalls_until_ms = all.at[A].to[THIRD].stalls_until_ms = all.now_ms + PEERS_DELAY_MS + PEERS_STEP_MS;
	copies_scan(&all.at[A].copies, COPIES_LAST);

	bed = all.at[B].bed;
	take_over();
	establish(client(0));
	copies_scan(&all.at[B].copies, COPIES_HANDOVER);
	peers_pass(&all, PEERS_DELAY_MS + 2 * PEERS_STEP_MS);
	bed->tables.director.director->defers = 0;
	assert_open_at_third_node();
}

static void a_close_that_the_successors_copy_overtakes_does_not_stay(void **state)
{
	const struct outcome first = establish_beside_third_node();
	const uint32_t delivery_ms = PEERS_DELAY_MS + PEERS_STEP_MS;

	(void)state;
	bed_reply(bed, &first, TCP_FIN | TCP_ACK);
	all.at[A].to[THIRD].stalls_until_ms = all.now_ms + 2 * delivery_ms + PEERS_STEP_MS;
	copies_scan(&all.at[A].copies, COPIES_LAST);

	bed = all.at[B].bed;
	take_over();
	establish(client(0));
	peers_pass(&all, delivery_ms);
	copies_scan(&all.at[B].copies, COPIES_HANDOVER);
	peers_pass(&all, delivery_ms + 2 * PEERS_STEP_MS);
	bed->tables.director.director->defers = 0;
	assert_open_at_third_node();
}

static void the_peers_hear_of_the_reset_of_a_connection_from_a_handover(void **state)
{
	(void)state;
	establish_beside_third_node();
	bed = all.at[B].bed;
	take_over();
	establish(client(1));
	copies_scan(&all.at[B].copies, COPIES_HANDOVER);
	bed_request(bed, client(1), TCP_RST | TCP_ACK);
	bed->tables.director.director->defers = 0;
	assert_open_at_third_node(); /* that of the first client */
}

static void half_a_close_does_not_stay_with_the_clients_next_connection(void **state)
{
	const struct outcome first = establish_beside_third_node();

	(void)state;
	bed_request(bed, client(0), TCP_FIN | TCP_ACK);
	copies_scan(&all.at[A].copies, COPIES_LAST);
	peers_pass(&all, PEERS_DELAY_MS);

	bed = all.at[B].bed;
	bed_reply(bed, &first, TCP_FIN | TCP_ACK);
	establish(client(0));
	assert_open_at_third_node();
}

/* The former holder may have given its source port to another client. */
static void a_successor_passes_nothing_of_a_closed_connection_before_the_last_copies(void **state)
{
	struct outcome request;

	(void)state;
	announce_by_arp();
	start(BALANCING_RR, LB_FORWARD_FULLNAT, 64, 64);
	request = establish(client(0));
	settle_and_use(A);
	bed_request(bed, client(0), TCP_FIN | TCP_ACK);
	bed_reply(bed, &request, TCP_FIN | TCP_ACK);
	settle_and_use(B);
	take_over();
	assert_int_equal(bed_reply(bed, &request, TCP_ACK).reason, LB_REASON_AWAITS_COPY);
	bed->tables.director.director->defers = 0;
	assert_int_equal(bed_reply(bed, &request, TCP_FIN | TCP_ACK).action, LB_DIRECT_TO_CLIENT);
}

static void a_successor_opens_the_udp_flows_of_servers_that_never_reply(void **state)
{
	(void)state;
	announce_by_arp();
	start(BALANCING_RR, LB_FORWARD_FULLNAT, 64, 64);
	take_over_a_udp_flow(false);
	assert_int_equal(bed_request(bed, client(1), 0).action, LB_DIRECT_TO_SERVER);
}

static void a_successor_opens_no_udp_flow_before_the_last_copies(void **state)
{
	(void)state;
	announce_by_arp();
	start(BALANCING_RR, LB_FORWARD_FULLNAT, 64, 64);
	take_over_a_udp_flow(true);
	assert_int_equal(bed_request(bed, client(1), 0).reason, LB_REASON_AWAITS_COPY);
	assert_int_equal(bed_request(bed, client(0), 0).action, LB_DIRECT_TO_SERVER);
	assert_int_equal(bed_request(bed, client(2), TCP_SYN).action, LB_DIRECT_TO_SERVER);

	peers_pass(&all, 2 * SETTLE_MS); /* as if the daemon had hung */
	assert_int_equal(bed_request(bed, client(1), 0).action, LB_DIRECT_TO_SERVER);

	take_over();
	assert_int_equal(bed_request(bed, client(3), 0).reason, LB_REASON_AWAITS_COPY);
	service.options.flags = LB_POOL_ONE_REPLY;
	families_set(bed, &service);
	assert_int_equal(bed_request(bed, client(3), 0).action, LB_DIRECT_TO_SERVER);
}

/* The former holder has heard the server, but could not reach the client. */
static void a_successors_udp_flow_replaces_one_that_has_got_as_far(void **state)
{
	struct outcome stale, served;

	(void)state;
	start(BALANCING_RR, LB_FORWARD_FULLNAT, 64, 64);
	stale = bed_request(bed, client(0), 0);
	bed_reply(bed, &stale, 0);
	bed = all.at[B].bed;
	bed_request(bed, client(1), 0); /* so that B's turn is another server's */
	take_over();
	served = bed_request(bed, client(0), 0);
	bed_reply(bed, &served, 0);
	assert_false(tuple_equals(stale.tuple, served.tuple));
	for (int second = 0; second < 3; second++) {
		peers_pass(&all, 1000);
		bed_request(bed, client(0), 0);
	}
	settle_and_use(A);
	assert_true(tuple_equals(bed_request(bed, client(0), 0).tuple, served.tuple));
}

static void a_successor_opens_the_udp_flows_that_a_hash_decides(void **state)
{
	(void)state;
	announce_by_arp();
	start(BALANCING_MH, LB_FORWARD_DR, 64, 64);
	take_over_a_udp_flow(false);
	assert_int_equal(bed_request(bed, client(2), 0).action, LB_DIRECT_TO_SERVER);

	servers[0].forward = servers[1].forward = LB_FORWARD_FULLNAT;
	service.sources_be = service.balancing.addresses_be;
	service.source_count = 1;
	families_set(bed, &service);
	assert_int_equal(bed_request(bed, client(1), 0).reason, LB_REASON_AWAITS_COPY);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    PAIR(an_unknown_reply_stays_from_the_kernel_just_after_a_takeover),
	    PAIR(a_standby_relays_the_clients_packets),
	    PAIR(a_server_of_a_lost_connection_gets_a_reset),
	    PAIR(a_standby_relays_the_replies_that_it_does_not_know),
	    PAIR(a_standby_relays_a_known_reply_to_a_source_that_has_moved),
	    PAIR(a_standby_translates_a_reply_to_its_own_address),
	    PAIR(a_standby_translates_the_reply_of_a_nat_server),
	    PAIR(a_repeated_syn_keeps_its_handshake_at_a_handover),
	    PAIR(a_late_close_does_not_stay_with_the_clients_next_connection),
	    PAIR(a_close_that_the_successors_copy_overtakes_does_not_stay),
	    PAIR(the_peers_hear_of_the_reset_of_a_connection_from_a_handover),
	    PAIR(half_a_close_does_not_stay_with_the_clients_next_connection),
	    PAIR(a_successor_passes_nothing_of_a_closed_connection_before_the_last_copies),
	    PAIR(a_successor_opens_the_udp_flows_of_servers_that_never_reply),
	    PAIR(a_successor_opens_no_udp_flow_before_the_last_copies),
	    PAIR(a_successors_udp_flow_replaces_one_that_has_got_as_far),
	    PAIR(a_successor_opens_the_udp_flows_that_a_hash_decides),
	};

	all.seed = bed_seed();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
