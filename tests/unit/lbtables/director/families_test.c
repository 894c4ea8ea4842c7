// SPDX-License-Identifier: BSD-2-Clause
/* The director with IPv6 clients and servers: lb_direct6.h. FL_SEED, FL_STEPS. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* after what it needs */
#include <cmocka.h>

#include "tests/unit/lbtables/director/families.h"

#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static struct bed *bed;

static int set_up(void **state)
{
	(void)state;
	bed = families_open(64, 1);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	bed_audit(bed);
	free(bed->env.floods);
	bed_close(bed);
	return 0;
}

/* Server 1 has IPv6, server 2 IPv4. count: 1 or 2. */
static void serve(struct bed *b, uint8_t forward, uint32_t count, struct balancing balancing)
{
	const struct director_server servers[] = {families_server(1, forward), bed_server(2, forward, 1)};

	families_set(b, &(struct director_service){
			    .name = BED_PORT, .servers = servers, .server_count = count, .ring_size = 61, .balancing = balancing});
}

static struct ends from6(struct in6_addr client, uint16_t port)
{
	return (struct ends){client, BED_VIP6, port, BED_PORT};
}

static struct ends from4(uint16_t port)
{
	return (struct ends){bed_mapped(BED_CLIENT(0)), bed_mapped(BED_VIP), port, BED_PORT};
}

static struct outcome send_to(struct bed *b, struct ends e, uint8_t flags)
{
	struct packet p;

	families_build(&p, e, flags, 0);
	return families_send(b, &p, false);
}

static void histories_follow_the_model(void **state)
{
	const uint64_t seed = bed_seed();

	(void)state;
	for (uint64_t round = 0; round < 12; round++) {
		struct bed *b = families_open(64, seed + round);

		families_run(b, seed + round, bed_number("FL_STEPS", 2000));
		bed_close(b);
	}
}

static struct bed *shadow;
static uint64_t damage_seed;

/* Damaged frames meet a copy of the flows, so that the history does not see them. */
static struct outcome send_damaged_too(struct lb_env *env, struct packet *p, bool from_node)
{
	const struct lb_director_tables *from = &env->tables->director, *to = &shadow->tables.director;
	struct lb_tables tables = *env->tables;

	memcpy(to->tags, from->tags, from->groups * sizeof(*from->tags));
	memcpy(to->conns, from->conns, from->groups * LB_CONN_WAYS * sizeof(*from->conns));
	memcpy(to->ipv6.conns, from->ipv6.conns, from->groups * LB_CONN_WAYS * sizeof(*from->ipv6.conns));
	memcpy(to->servers, from->servers, (from->director->next_server + 1) * sizeof(*from->servers));
	tables.director.tags = to->tags;
	tables.director.conns = to->conns;
	tables.director.ipv6.conns = to->ipv6.conns;
	tables.director.servers = to->servers;
	tables.director.leases = to->leases;
	tables.director.loads = to->loads;
	shadow->env.tables = &tables;
	shadow->env.now_ns = env->now_ns;
	for (int i = 0; i < 8; i++) {
		struct packet damaged = *p;
		struct packet before;

		for (int n = 0; n < 2; n++)
			*packet_at(&damaged, 12 + bed_below(&damage_seed, 110)) = (uint8_t)bed_below(&damage_seed, 64);
		if (i % 2)
			damaged.length = 14 + bed_below(&damage_seed, p->length - 14 < 160 ? p->length - 14 : 160);
		before = damaged;
		if (families_direct(&shadow->env, &damaged, from_node).action <= LB_DIRECT_LEAVE)
			assert_memory_equal(&before, &damaged, sizeof(before));
	}
	shadow->env.tables = &shadow->tables;
	return families_direct(env, p, from_node);
}

static void a_damaged_frame_is_read_in_bounds_and_passes_unchanged(void **state)
{
	(void)state;
	damage_seed = bed_seed();
	shadow = families_open(64, 1);
	bed->tap = send_damaged_too;
	families_run(bed, damage_seed, 2000);
	bed_close(shadow);
}

static void both_families_share_turns_and_limits(void **state)
{
	(void)state;
	serve(bed, LB_FORWARD_FULLNAT, 2, (struct balancing){.scheduler = BALANCING_RR, .max_connections = 2});
	assert_int_equal(send_to(bed, from4(1), TCP_SYN).server, 2);
	assert_int_equal(send_to(bed, from4(2), TCP_SYN).server, 1);
	assert_int_equal(send_to(bed, from6(IP6(0xc, 0, 1), 1), TCP_SYN).server, 2);
	assert_int_equal(send_to(bed, from6(IP6(0xc, 0, 1), 2), TCP_SYN).server, 1);
	assert_int_equal(send_to(bed, from4(3), TCP_SYN).reason, LB_REASON_SERVERS_FULL);
	assert_int_equal(send_to(bed, from6(IP6(0xc, 0, 1), 3), TCP_SYN).reason, LB_REASON_SERVERS_FULL);
}

static void affinity_takes_the_ipv6_prefix_and_lasts_while_a_flow_is_open(void **state)
{
	(void)state;
	serve(bed, LB_FORWARD_IPIP, 2,
	      (struct balancing){.scheduler = BALANCING_RR, .affinity_s = 10, .affinity_prefix = 32, .affinity_prefix6 = 64});
	assert_int_equal(send_to(bed, from6(IP6(0xc, 1, 1), 1), TCP_SYN).server, 2);
	assert_int_equal(send_to(bed, from6(IP6(0xc, 1, 1), 1), TCP_ACK).server, 2);
	assert_int_equal(send_to(bed, from6(IP6(0xc, 1, 2), 2), TCP_SYN).server, 2);
	assert_int_equal(send_to(bed, from6(IP6(0xc, 2, 1), 3), TCP_SYN).server, 1);
	for (int i = 0; i < 10; i++) {
		bed->env.now_ns += 5 * BED_SECOND;
		bed_sweep(bed);
	}
	assert_int_equal(send_to(bed, from6(IP6(0xc, 2, 1), 4), TCP_SYN).server, 2); /* its binding has expired */
	assert_int_equal(send_to(bed, from6(IP6(0xc, 1, 3), 5), TCP_SYN).server, 2);
}

static void the_rate_is_limited_for_each_64(void **state)
{
	(void)state;
	bed->env.floods = calloc(1, sizeof(*bed->env.floods));
	serve(bed, LB_FORWARD_FULLNAT, 2, (struct balancing){.rate = 1, .rate_prefix = 32});
	assert_int_equal(send_to(bed, from6(IP6(0xc, 1, 1), 1), TCP_SYN).action, LB_DIRECT_TO_SERVER);
	assert_int_equal(send_to(bed, from6(IP6(0xc, 1, 2), 1), TCP_SYN).reason, LB_REASON_DROP_RATE);
	assert_int_equal(send_to(bed, from6(IP6(0xc, 2, 1), 1), TCP_SYN).action, LB_DIRECT_TO_SERVER);
}

/* The nodes' flow tables have different secrets. */
static void another_node_adopts_a_connection_at_its_server(void **state)
{
	(void)state;
	for (uint8_t scheduler = BALANCING_MH; scheduler <= (uint8_t)BALANCING_SH; scheduler++) {
		struct bed *other = families_open(64, 2);
		uint32_t seen = 0;

		serve(bed, LB_FORWARD_GUE, 2, (struct balancing){.scheduler = scheduler});
		serve(other, LB_FORWARD_GUE, 2, (struct balancing){.scheduler = scheduler});
		for (uint16_t n = 1; n < 40; n++) {
			const struct ends e = from6(IP6(0xc, scheduler, n), n);
			const uint32_t server = send_to(bed, e, TCP_SYN).server;

			assert_int_equal(send_to(other, e, TCP_ACK).server, server);
			if (scheduler == BALANCING_SH)
				assert_int_equal(send_to(other, from6(e.from, 99), TCP_SYN).server, server);
			seen |= 1U << server;
		}
		assert_int_equal(seen, 6);
		bed_close(other);
	}
}

static void a_reply_needs_the_whole_addresses(void **state)
{
	struct director_server server = families_server(1, LB_FORWARD_NAT);
	struct in6_addr twins[2];

	(void)state;
	families_find_twins(bed, twins);
	server.address6 = twins[0];
	families_set(bed, &(struct director_service){.name = BED_PORT, .servers = &server, .server_count = 1, .ring_size = 61});
	assert_int_equal(send_to(bed, from6(twins[0], 1), 0).action, LB_DIRECT_TO_SERVER);
	assert_int_equal(send_to(bed, (struct ends){twins[1], twins[0], BED_TARGET, 1}, 0).action, LB_DIRECT_SKIP);
	assert_int_equal(send_to(bed, (struct ends){twins[0], twins[1], BED_TARGET, 1}, 0).action, LB_DIRECT_SKIP);
	assert_int_equal(send_to(bed, (struct ends){twins[0], twins[0], BED_TARGET, 1}, 0).action, LB_DIRECT_TO_CLIENT);
}

static void ipv4_udp_is_cut_for_ipv6_and_needs_a_checksum(void **state)
{
	struct packet_spec s = bed_spec((struct tuple){BED_CLIENT(0), BED_VIP, 1, BED_PORT}, 0);
	struct packet p;

	(void)state;
	serve(bed, LB_FORWARD_FULLNAT, 1, (struct balancing){0});
	s.payload = 1232; /* the size that DNS servers choose because it needs no fragments */
	packet_build(&p, &s);
	assert_int_equal(families_send(bed, &p, false).action, LB_DIRECT_TO_SERVER);
	s.payload++;
	packet_build(&p, &s);
	assert_int_equal(families_send(bed, &p, false).action, LB_DIRECT_CUT);
	s.payload = 0;
	s.no_check = true;
	packet_build(&p, &s);
	assert_int_equal(families_send(bed, &p, false).reason, LB_REASON_DROP_MALFORMED);
}

static void the_last_hop_is_answered(void **state)
{
	struct packet p;

	(void)state;
	serve(bed, LB_FORWARD_FULLNAT, 2, (struct balancing){0});
	families_build(&p, from6(IP6(0xc, 0, 1), 1), TCP_SYN, 0);
	*packet_at(&p, 14 + 7) = 1;
	assert_int_equal(families_send(bed, &p, false).action, LB_DIRECT_ICMP);
	assert_int_equal(*packet_at(&p, 14 + 40), ERROR6_TIME_EXCEEDED);
	assert_true(upper_check_valid(packet_at(&p, 14)));
}

/* Makes the node a standby with one server of each family. */
static void stand_by(void)
{
	const struct balancing by_arp = {
	    .scheduler = BALANCING_RR, .announce = BALANCING_ANNOUNCE_ARP, .address_count = 1, .addresses_be = {htonl(BED_VIP)}};

	serve(bed, LB_FORWARD_FULLNAT, 2, by_arp);
	for (uint16_t port = 100; port < 102; port++) /* replies are expected only from servers that have had flows */
		assert_int_equal(send_to(bed, from6(IP6(0xc, 0, 2), port), TCP_SYN).action, LB_DIRECT_TO_SERVER);
	bed->tables.director.director->defers = LB_DEFERS_TO_HOLDER | LB_DEFERS_TO_HOLDER << LB_DEFERS_IPV6_SHIFT;
}

enum { FIRST, LAST };

/* One half of a datagram. Returns the action. */
static int send_fragment(struct ends e, uint32_t id, uint32_t half, uint8_t hops)
{
	enum { HALF = 64, UDP_HEADER = 8 };
	struct packet p;
	uint8_t *ip;

	families_build(&p, e, 0, 2 * HALF - UDP_HEADER);
	ip = packet_at(&p, 14);
	ip[ip_is_6(ip) ? 7 : 8] = hops;
	packet_fragment(&p, id, half * HALF, (half + 1) * HALF);
	return families_send(bed, &p, false).action;
}

/* Two requests and two replies, of flows that the node does not know. */
static struct ends unknown_flow(uint32_t i)
{
	const struct ends flows[] = {
	    from6(IP6(0xc, 0, 1), 1),
	    from4(1),
	    {families_server(1, LB_FORWARD_FULLNAT).address6, BED_VIP6, BED_TARGET, 40000},
	    {bed_mapped(BED_SERVER(2)), bed_mapped(BED_VIP), BED_TARGET, 40000},
	};

	return flows[i];
}

static void a_standby_relays_all_fragments_of_a_datagram(void **state)
{
	(void)state;
	stand_by();
	for (uint32_t i = 0; i < 4; i++) {
		struct ends e = unknown_flow(i);

		assert_int_equal(send_fragment(e, 7, FIRST, 64), LB_DIRECT_RELAY);
		assert_int_equal(send_fragment(e, 7, LAST, 64), LB_DIRECT_RELAY);
		assert_int_equal(send_fragment(e, 8, LAST, 64), LB_DIRECT_SKIP);

		e.sport = e.dport = 9; /* the ID again, in a datagram that is not the director's */
		assert_int_equal(send_fragment(e, 7, FIRST, 64), LB_DIRECT_SKIP);
		assert_int_equal(send_fragment(e, 7, LAST, 64), LB_DIRECT_SKIP);
	}
}

/* Two standbys may each take the other for the holder. */
static void a_standby_relays_nothing_beyond_its_last_hop(void **state)
{
	(void)state;
	stand_by();
	for (uint32_t i = 0; i < 4; i++) {
		assert_int_not_equal(send_fragment(unknown_flow(i), 7, FIRST, 1), LB_DIRECT_RELAY);
		assert_int_equal(send_fragment(unknown_flow(i), 7, FIRST, 64), LB_DIRECT_RELAY);
		assert_int_equal(send_fragment(unknown_flow(i), 7, LAST, 1), LB_DIRECT_DROP);
	}
}

static void nat_dr_and_local_do_not_cross_families(void **state)
{
	(void)state;
	for (uint8_t forward = 0; forward <= (uint8_t)LB_FORWARD_GUE; forward++) {
		const struct director_server ipv6 = families_server(1, forward), ipv4 = bed_server(1, forward, 1);
		const bool crosses = forward == LB_FORWARD_FULLNAT || forward >= LB_FORWARD_IPIP;

		assert_null(director_refusal(&ipv6, BALANCING_IPV6));
		assert_null(director_refusal(&ipv4, BALANCING_IPV4));
		assert_int_equal(!director_refusal(&ipv6, BALANCING_IPV4), crosses);
		assert_int_equal(!director_refusal(&ipv4, BALANCING_IPV4 | BALANCING_IPV6), crosses);
		serve(bed, forward, 1, (struct balancing){0});
		assert_int_equal(send_to(bed, from4(forward + 1), TCP_SYN).action, crosses ? LB_DIRECT_TO_SERVER : LB_DIRECT_DROP);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(histories_follow_the_model),
	    CASE(a_damaged_frame_is_read_in_bounds_and_passes_unchanged),
	    CASE(both_families_share_turns_and_limits),
	    CASE(affinity_takes_the_ipv6_prefix_and_lasts_while_a_flow_is_open),
	    CASE(the_rate_is_limited_for_each_64),
	    CASE(another_node_adopts_a_connection_at_its_server),
	    CASE(a_reply_needs_the_whole_addresses),
	    CASE(ipv4_udp_is_cut_for_ipv6_and_needs_a_checksum),
	    CASE(the_last_hop_is_answered),
	    CASE(a_standby_relays_all_fragments_of_a_datagram),
	    CASE(a_standby_relays_nothing_beyond_its_last_hop),
	    CASE(nat_dr_and_local_do_not_cross_families),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
