/* SPDX-License-Identifier: BSD-2-Clause */
/* What the program at a task's loopback interface answers by itself, byte by byte, and what it
 * leaves to the agent. (unit/agent/dns compares its answers with the agent's.) */
#include "tests/unit/bpf/dns_task.h"

#define ONE   IP(1)
#define IP(n) (0x0a000000U + (n))

static struct in_addr addresses[20];

static void a_name_becomes_its_address(void **state)
{
	struct message question = message(RD, "web", A, 0, false),
		       want = message(0x8480 | RD, "web", A, 1, false), got;

	(void)state;
	name(101, "web", addresses, 1);
	put_address(&want, ONE);
	got = ask(&question);
	assert_same(&got, &want);
	/* In any case of letters, and as it was asked (RFC 4343). */
	memcpy(question.bytes + 13, "WeB", 3);
	memcpy(want.bytes + 13, "WeB", 3);
	got = ask(&question);
	assert_same(&got, &want);
	/* RFC 6891, and RFC 3225: DO is repeated. */
	question = message(0, "web", A, 0, true);
	put_opt(&question, 0x8000);
	want = message(0x8480, "web", A, 1, true);
	put_address(&want, ONE);
	put_opt(&want, 0x8000);
	got = ask(&question);
	assert_same(&got, &want);
}

/* A socket counts its packets' IDs up, so each IP checksum comes once; the kernel drops a wrong one. */
static void each_checksum_is_put_right(void **state)
{
	const struct message question = message(RD, "web", A, 0, false);

	(void)state;
	name(101, "web", addresses, 1);
	for (uint32_t i = 0; i <= UINT16_MAX; i++)
		assert_int_equal(ask(&question).size, question.size + 16);
}

/* RFC 2308: the name is there, and has nothing of that type. */
static void another_type_has_no_data(void **state)
{
	const struct message question = message(RD, "web.v1", AAAA, 0, false),
			     want = message(0x8480 | RD, "web.v1", AAAA, 0, false);
	const struct dp_dns_counters before = dp_dns_read_counters(DP_PIN_DIR);
	struct dp_dns_counters after;
	struct message got;

	(void)state;
	name(101, "web.v1", addresses, 1);
	got = ask(&question);
	assert_same(&got, &want);
	after = dp_dns_read_counters(DP_PIN_DIR);
	assert_int_equal(after.no_data - before.no_data, 1);
	assert_int_equal(after.addresses - before.addresses, 0);
}

/* All of them, each answer beginning with another one. */
static void several_addresses_take_turns(void **state)
{
	const struct message question = message(0, "tasks.web", A, 0, false);
	const struct dp_dns_counters before = dp_dns_read_counters(DP_PIN_DIR);

	(void)state;
	name(103, "tasks.web", addresses, 16);
	for (uint32_t turn = 0; turn < 17; turn++) {
		struct message want = message(0x8480, "tasks.web", A, 16, false), got;

		for (uint32_t i = 0; i < 16; i++)
			put_address(&want, IP(1 + (turn + i) % 16));
		got = ask(&question);
		assert_same(&got, &want);
	}
	assert_int_equal(dp_dns_read_counters(DP_PIN_DIR).addresses - before.addresses, 17);
}

static void the_first_network_that_has_a_name_wins(void **state)
{
	const struct message question = message(0, "db", A, 0, false);
	struct message want = message(0x8480, "db", A, 1, false), got;

	(void)state;
	name(102, "db", addresses + 1, 1); /* the task is not on it */
	assert_agents(&question);
	name(103, "db", addresses + 2, 1);
	put_address(&want, IP(3));
	got = ask(&question);
	assert_same(&got, &want);
	name(101, "db", addresses + 3, 1);
	want.bytes[want.size - 1] = 4;
	got = ask(&question);
	assert_same(&got, &want);
	dp_dns_remove_name(dns, 101, "db");
	want.bytes[want.size - 1] = 3;
	got = ask(&question);
	assert_same(&got, &want);
}

static void all_else_is_the_agents(void **state)
{
	static const char longest[] =
	    "a23456789.a23456789.a23456789.a23456789.a23456789.a2345678"; /* 58: 60 on the wire */
	static const char too_long[] =
	    "a23456789.a23456789.a23456789.a23456789.a23456789.a23456789";
	struct message question, got;

	(void)state;
	name(101, "known", addresses, 1);
	name(101, "many", addresses, 17);
	name(101, longest, addresses, 1);
	name(101, too_long, addresses, 1);
	question = message(RD, longest, A, 0, false);
	got = ask(&question);
	assert_int_equal(got.size, question.size + 16);
	question = message(RD, too_long, A, 0, false);
	assert_agents(&question);
	question = message(RD, "many", A, 0, false);
	assert_agents(&question);
	question = message(RD, "unknown", A, 0, false);
	assert_agents(&question);
	question = message(RD, "known", ANY, 0, false);
	assert_agents(&question);
	question = message(0x8000, "known", A, 0, false); /* itself an answer */
	assert_agents(&question);
	question = message(0x2800, "known", A, 0, false); /* an update (RFC 2136) */
	assert_agents(&question);
	question = message(RD, "known", A, 0, false);
	question.bytes[5] = 2; /* two questions */
	assert_agents(&question);
	question = message(RD, "known", A, 0, false);
	question.bytes[question.size - 1] = 3; /* CHAOS */
	assert_agents(&question);
	question = message(RD, "known", A, 0, false);
	put(&question, 0, 1); /* something behind it */
	assert_agents(&question);
	for (int count = 7; count <= 11; count += 2) { /* answers, authorities, additionals */
		question = message(RD, "known", A, 0, true);
		put_opt(&question, 0);
		question.bytes[count]++;
		assert_agents(&question);
	}
	for (size_t i = 0; i < 4; i++) { /* OPT with a name, of another type, version, length */
		question = message(RD, "known", A, 0, true);
		put_opt(&question, 0);
		question.bytes[question.size - (const size_t[]){11, 9, 5, 1}[i]]++;
		assert_agents(&question);
	}
	question.size = 5; /* no message at all */
	assert_agents(&question);
}

/* By TCP always: only its way is changed. */
static void tcp_is_led_to_the_agent(void **state)
{
	const int listener = socket_at(SOCK_STREAM, AGENT);
	struct sockaddr_in peer;
	socklen_t size = sizeof(peer);
	char text[8] = "";
	int client, server;

	(void)state;
	assert_int_equal(listen(listener, 1), 0);
	client = socket_at(SOCK_STREAM, 53);
	server = accept(listener, NULL, NULL);
	assert_true(server >= 0);
	assert_int_equal(write(client, "ask", 3), 3);
	assert_int_equal(read(server, text, sizeof(text)), 3);
	assert_int_equal(write(server, "answer", 6), 6);
	assert_int_equal(read(client, text, sizeof(text)), 6);
	assert_memory_equal(text, "answer", 6);
	assert_int_equal(getpeername(client, (struct sockaddr *)&peer, &size), 0);
	assert_int_equal(ntohs(peer.sin_port), 53);
	close(server);
	close(client);
	close(listener);
}

/* A server in the container at port 53 of another address is not our business. */
static void other_addresses_are_left_alone(void **state)
{
	struct sockaddr_in at = {.sin_family = AF_INET,
				 .sin_port = htons(53),
				 .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	const int own = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0),
		  client = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	const struct message question = message(RD, "web", A, 0, false);
	struct message got;

	(void)state;
	assert_int_equal(bind(own, (const struct sockaddr *)&at, sizeof(at)), 0);
	assert_int_equal(sendto(client, question.bytes, question.size, 0,
				(const struct sockaddr *)&at, sizeof(at)),
			 question.size);
	got = heard_by(own);
	assert_same(&got, &question);
	close(own);
	close(client);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_name_becomes_its_address),
	    cmocka_unit_test(each_checksum_is_put_right),
	    cmocka_unit_test(another_type_has_no_data),
	    cmocka_unit_test(several_addresses_take_turns),
	    cmocka_unit_test(the_first_network_that_has_a_name_wins),
	    cmocka_unit_test(all_else_is_the_agents),
	    cmocka_unit_test(tcp_is_led_to_the_agent),
	    cmocka_unit_test(other_addresses_are_left_alone),
	};

	for (uint32_t i = 0; i < 20; i++)
		addresses[i].s_addr = htonl(IP(1 + i));
	if (!make_task()) {
		printf("1..0 # SKIP bpf() and network namespaces need root\n");
		return 77;
	}
	return cmocka_run_group_tests(tests, start, end);
}
