// SPDX-License-Identifier: BSD-2-Clause
/* The outcomes of a server's handshakes (lb_outcome_server.h). */
#include "tests/unit/lbtables/director/cases.h"

#include "tests/unit/lbtables/director/families.h"
#include "tests/unit/lbtables/outcome_model.h"

static uint32_t epoch(void)
{
	return (uint32_t)(bed->env.now_ns >> LB_TICK_SHIFT);
}

static void count_on(int cpu)
{
	bed->env.server_outcomes = by_cpu[cpu];
	bed->env.syn_times = &syn_times;
}

static void serve_and_count(int forward)
{
	serve(BALANCING_RR, (uint8_t)forward, "1");
	outcomes_clear();
	count_on(0);
}

static void each_outcome_counts_once(void **state)
{
	(void)state;
	for (int forward = LB_FORWARD_FULLNAT; forward < LB_FORWARD_DR; forward++) {
		struct outcome good, bad, silent;

		serve_and_count(forward);
		good = bed_request(bed, client(0), TCP_SYN);
		bad = bed_request(bed, client(1), TCP_SYN);
		silent = bed_request(bed, client(2), TCP_SYN);
		bed_request(bed, client(0), TCP_SYN);
		bed->env.now_ns += 300 * 1000;
		count_on(1);
		for (int i = 0; i < 2; i++) {
			bed_reply(bed, &good, TCP_SYN | TCP_ACK);
			bed_reply(bed, &bad, TCP_RST | TCP_ACK);
			bed_request(bed, client(0), TCP_ACK);
		}
		assert_outcomes(epoch() + 1, .attempts = 3, .answered = 1, .refused = 1, .completed = 1);
		assert_int_equal(outcomes_at(0).answer_us, 300);
		assert_int_equal(outcomes_at(0).answer_times[3], 1);
		for (int i = 0; i < 3; i++) {
			bed->env.now_ns += 1ULL << LB_TICK_SHIFT;
			bed_request(bed, client(2), TCP_SYN);
		}
		bed_reply(bed, &silent, TCP_SYN | TCP_ACK);
		bed_reply(bed, &good, TCP_RST | TCP_ACK);
		bed_reply(bed, &good, TCP_RST | TCP_ACK);
		assert_outcomes(epoch(), .attempts = 3, .answered = 1, .refused = 1, .unanswered = 1, .completed = 1, .resets = 1);
	}
}

static void an_answer_in_the_next_tick_is_in_time(void **state)
{
	struct outcome quick, slow;

	(void)state;
	serve_and_count(LB_FORWARD_FULLNAT);
	quick = bed_request(bed, client(0), TCP_SYN);
	slow = bed_request(bed, client(1), TCP_SYN);
	bed->env.now_ns += 1ULL << LB_TICK_SHIFT;
	bed_reply(bed, &quick, TCP_SYN | TCP_ACK);
	bed->env.now_ns += 1ULL << LB_TICK_SHIFT;
	bed_reply(bed, &slow, TCP_SYN | TCP_ACK);
	assert_outcomes(epoch(), .attempts = 2, .answered = 1, .unanswered = 1);
}

static void without_replies_only_the_ack_is_known(void **state)
{
	(void)state;
	for (int forward = LB_FORWARD_DR; forward <= LB_FORWARD_GUE; forward++) {
		serve_and_count(forward);
		for (uint32_t i = 0; i < 4; i++)
			bed_request(bed, client(i / 2), TCP_SYN);
		bed_request(bed, client(0), TCP_ACK);
		bed_request(bed, client(0), TCP_ACK);
		assert_outcomes(epoch() + 9, .attempts = 2, .completed = 1);
	}
}

static void forged_syns_and_datagrams_are_not_awaited(void **state)
{
	struct tuple martian = client(0);

	(void)state;
	serve_and_count(LB_FORWARD_NAT);
	martian.saddr = IP4(224, 0, 0, 5);
	bed_request(bed, martian, TCP_SYN);
	bed_request(bed, client(1), TCP_SYN | TCP_FIN);
	bed_request(bed, client(2), 0);
	bed_request(bed, client(3), TCP_SYN);
	bed_request(bed, client(3), TCP_RST);
	assert_outcomes(epoch() + 9, .attempts = 1);
}

/* Returns the ends of the packet that leaves. */
static struct ends forward_ends(struct ends e, uint8_t flags)
{
	struct outcome o;
	struct packet p;

	families_build(&p, e, flags, 0);
	o = families_send(bed, &p, false);
	assert_true(bed_is_forwarded(&o));
	return families_ends(packet_at(&p, LB_ETH_LEN));
}

static void in_and_across_both_families(void **state)
{
	(void)state;
	for (int kind = 1; kind < 4; kind++) {
		struct ends e = {kind & 1 ? IP6(0xc, 0, 1) : bed_mapped(BED_CLIENT(0)), kind & 1 ? BED_VIP6 : bed_mapped(BED_VIP),
				 40000, BED_PORT};

		bed = families_open(64, 1);
		servers[1] = kind & 2 ? families_server(1, LB_FORWARD_FULLNAT) : bed_server(1, LB_FORWARD_FULLNAT, 1);
		families_set(bed, &(struct director_service){.name = BED_PORT, .servers = &servers[1], .server_count = 1});
		outcomes_clear();
		count_on(0);
		forward_ends(ends_reverse(forward_ends(e, TCP_SYN)), TCP_SYN | TCP_ACK);
		forward_ends(e, TCP_ACK);
		e.sport++;
		forward_ends(ends_reverse(forward_ends(e, TCP_SYN)), TCP_RST | TCP_ACK);
		e.sport++;
		forward_ends(e, TCP_SYN);
		assert_outcomes(epoch() + 2, .attempts = 3, .answered = 1, .refused = 1, .unanswered = 1, .completed = 1);
		bed_close(bed);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    CASE(each_outcome_counts_once),
	    CASE(an_answer_in_the_next_tick_is_in_time),
	    CASE(without_replies_only_the_ack_is_known),
	    CASE(forged_syns_and_datagrams_are_not_awaited),
	    cmocka_unit_test(in_and_across_both_families),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
