// SPDX-License-Identifier: BSD-2-Clause
/* A flow ends when its use has ended, and no sooner: the cases that take minutes. */
#include "tests/unit/lbtables/director/cases.h"

enum { MINUTE = 60 };

static void connections_that_a_server_has_reset_unseen_free_its_limit(void **state)
{
	(void)state;
	service.balancing.max_connections = 2;
	serve(BALANCING_RR, LB_FORWARD_DR, "1");
	establish(client(0));
	establish(client(1));
	pass(14 * MINUTE);
	assert_int_equal(server_of(client(2), TCP_SYN), 0);
	pass(2 * MINUTE);
	establish(client(2));
	pass(10);
	assert_int_equal(server_of(client(0), TCP_ACK), 1); /* it was only idle, and counts again */
	assert_int_equal(server_of(client(3), TCP_SYN), 0);
}

static void a_half_closed_client_may_wait_for_its_answer(void **state)
{
	(void)state;
	for (uint8_t forward = LB_FORWARD_DR; forward <= (uint8_t)LB_FORWARD_GUE; forward++) {
		serve(BALANCING_RR, forward, "1");
		establish(client(0));
		assert_int_equal(server_of(client(0), TCP_FIN | TCP_ACK), 1);
		pass(14 * MINUTE);
		assert_int_equal(server_of(client(0), TCP_ACK), 1);
		pass(16 * MINUTE);
		assert_int_equal(bed_audit(bed), 0);
	}
}

static void a_stale_handshake_does_not_lead_to_a_draining_server(void **state)
{
	(void)state;
	for (uint8_t forward = LB_FORWARD_DR; forward <= (uint8_t)LB_FORWARD_GUE; forward++) {
		uint32_t first;

		serve(BALANCING_RR, forward, "11");
		first = server_of(client(0), TCP_SYN);
		servers[first].state = LB_SERVER_DRAIN;
		apply();
		assert_int_equal(server_of(client(0), TCP_SYN), first);
		pass(10);
		assert_int_equal(server_of(client(0), TCP_SYN), 3 - first);
	}
}

static void a_udp_dialogue_leaves_a_draining_server_after_five_minutes(void **state)
{
	(void)state;
	for (service.balancing.affinity_s = 0; service.balancing.affinity_s <= 3600; service.balancing.affinity_s += 3600) {
		uint32_t first, seconds = 0;
		struct outcome request;

		service.balancing.affinity_prefix = 32;
		serve(BALANCING_RR, LB_FORWARD_FULLNAT, "11");
		request = bed_request(bed, client(0), 0);
		bed_reply(bed, &request, 0);
		first = server_of(client(0), 0);
		servers[first].state = LB_SERVER_DRAIN;
		apply();
		for (; seconds < 10 * MINUTE && server_of(client(0), 0) == first; seconds++)
			pass(1);
		assert_in_range(seconds, 5 * MINUTE - 5, 5 * MINUTE + 10);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    CASE(connections_that_a_server_has_reset_unseen_free_its_limit),
	    CASE(a_half_closed_client_may_wait_for_its_answer),
	    CASE(a_stale_handshake_does_not_lead_to_a_draining_server),
	    CASE(a_udp_dialogue_leaves_a_draining_server_after_five_minutes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
