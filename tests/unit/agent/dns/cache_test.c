/* SPDX-License-Identifier: BSD-2-Clause */
/* Other servers' answers: how long they are kept, how they are given again, how many there are at
 * most. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "agent/dns/cache.h"

enum { ROOM = 4096, NOW = 5000, TTL = 300 };

static const char asked[][10] = {"\3one\0\0\1\0\1", "\3ONE\0\0\1\0\1", "\3two\0\0\1\0\1"};

static struct dns_question question(int which)
{
	struct dns_question q = {.id = 9, .recursion = true, .room = 512, .asked_size = 9};

	memcpy(q.asked, asked[which], 9);
	return q;
}

/* One address, for TTL seconds; an error instead, with a SOA record that says `negative` seconds.
 */
static size_t make_answer(const struct dns_question *q, int error, uint8_t negative, uint8_t *bytes)
{
	static const uint8_t
	    address[] = "\xc0\x0c\0\1\0\1\0\0\1\x2c\0\4\xc0\0\2\1",
	    soa[] = "\0\0\6\0\1\0\0\1\x2c\0\x16\0\0\0\0\0\1\0\0\0\1\0\0\0\1\0\0\0\1\0\0\0";
	const size_t at = 12U + q->asked_size;

	memcpy(bytes,
	       (uint8_t[]){0, 0, 0x81, (uint8_t)(0x80 | error), 0, 1, 0, !error, 0, !!error, 0, 0},
	       12);
	memcpy(bytes + 12, q->asked, q->asked_size);
	if (!error) {
		memcpy(bytes + at, address, sizeof(address) - 1);
		return at + sizeof(address) - 1;
	}
	memcpy(bytes + at, soa, sizeof(soa) - 1);
	bytes[at + sizeof(soa) - 1] = negative;
	return at + sizeof(soa);
}

static void answers_get_older(void **state)
{
	struct cache *cache = cache_open();
	struct dns_question one = question(0), again = question(1), two = question(2);
	uint8_t answer[ROOM], reply[ROOM];
	const size_t size = make_answer(&one, 0, 0, answer);

	(void)state;
	cache_add(cache, NULL, 1, &one, answer, size, NOW);
	assert_int_equal(cache_find(cache, 1, &again, NOW + 60, reply, sizeof(reply)), size);
	assert_memory_equal(reply + 12, "\3ONE", 4); /* as the second one asked */
	assert_int_equal(reply[1], 9);
	assert_int_equal(reply[29] << 8 | reply[30], TTL - 60);
	assert_int_equal(cache_find(cache, 2, &one, NOW, reply, sizeof(reply)),
			 0); /* another server */
	assert_int_equal(cache_find(cache, 1, &two, NOW, reply, sizeof(reply)), 0);
	assert_int_equal(cache_find(cache, 1, &one, NOW + TTL, reply, sizeof(reply)), 0);
	assert_int_equal(cache_bytes(cache), 0);
	cache_close(cache);
}

static void missing_names_are_kept_briefly(void **state)
{
	struct cache *cache = cache_open();
	struct dns_question one = question(0);
	uint8_t answer[ROOM], reply[ROOM];

	(void)state;
	cache_add(cache, NULL, 1, &one, answer, make_answer(&one, ns_r_nxdomain, 30, answer), NOW);
	assert_true(cache_find(cache, 1, &one, NOW + 29, reply, sizeof(reply)) > 0);
	assert_int_equal(reply[3] & 0xf, ns_r_nxdomain);
	assert_int_equal(cache_find(cache, 1, &one, NOW + 30, reply, sizeof(reply)), 0);
	/* A server that is in trouble now may not be in a moment. */
	cache_add(cache, NULL, 1, &one, answer, make_answer(&one, ns_r_servfail, 30, answer), NOW);
	assert_int_equal(cache_bytes(cache), 0);
	cache_close(cache);
}

static void oldest_go_first(void **state)
{
	struct cache *cache = cache_open();
	struct dns_question one = question(0);
	uint8_t answer[ROOM], reply[ROOM];
	const size_t size = make_answer(&one, 0, 0, answer);

	(void)state;
	for (uint64_t upstream = 0; upstream < 100000; upstream++) {
		cache_add(cache, NULL, upstream, &one, answer, size, NOW);
		assert_true(cache_bytes(cache) <= DNS_CACHE_BYTES_MAX);
		assert_true(cache_find(cache, 0, &one, NOW, reply, sizeof(reply)) >
			    0); /* still asked for */
	}
	assert_int_equal(cache_find(cache, 1, &one, NOW, reply, sizeof(reply)), 0);
	assert_true(cache_find(cache, 99998, &one, NOW, reply, sizeof(reply)) > 0);
	cache_close(cache);
}

static void flood_evicts_only_its_own_answers(void **state)
{
	struct cache *cache = cache_open();
	struct dns_question one = question(0);
	uint8_t answer[ROOM], reply[ROOM];
	const size_t size = make_answer(&one, 0, 0, answer);
	struct fair_holder quiet, loud;

	(void)state;
	cache_join(cache, &quiet);
	cache_join(cache, &loud);
	cache_add(cache, &quiet, 0, &one, answer, size, NOW);
	for (uint64_t upstream = 1; upstream < 50000; upstream++)
		cache_add(cache, &loud, upstream, &one, answer, size, NOW);
	assert_int_equal(cache_find(cache, 1, &one, NOW, reply, sizeof(reply)), 0);
	cache_leave(cache, &quiet); /* its answer outlives it */
	assert_int_equal(quiet.used, 0);
	assert_int_equal(cache_find(cache, 0, &one, NOW, reply, sizeof(reply)), size);
	cache_close(cache);
}

/* The size of the cached reply for "one", if these records came; counts: of the three sections. */
static size_t cached_size(const char *records, size_t size, const uint8_t counts[3])
{
	struct cache *cache = cache_open();
	struct dns_question one = question(0);
	uint8_t answer[ROOM] = {0, 0, 0x81, 0x80, 0, 1, 0, counts[0], 0, counts[1], 0, counts[2]};
	uint8_t reply[ROOM];

	memcpy(answer + 12, one.asked, 9);
	memcpy(answer + 21, records, size);
	cache_add(cache, NULL, 1, &one, answer, 21 + size, NOW);
	size = cache_find(cache, 1, &one, NOW, reply, sizeof(reply));
	cache_close(cache);
	return size;
}

#define ONE          "\xc0\x0c"
#define TWO          "\3two\0"
#define ADDRESS      "\0\1\0\1\0\0\1\x2c\0\4\xc0\0\2\1"
#define ALIAS_OF_TWO "\0\5\0\1\0\0\1\x2c\0\5" TWO
#define SERVER       "\0\2\0\1\0\0\1\x2c\0\5" TWO
#define CACHED(records, ...) cached_size(records, sizeof(records) - 1, (uint8_t[]){__VA_ARGS__})

static void unrelated_records_are_not_kept(void **state)
{
	(void)state;
	assert_int_equal(CACHED(ONE ALIAS_OF_TWO TWO ADDRESS, 2, 0, 0), 21 + 17 + 19);
	assert_int_equal(CACHED(ONE ADDRESS "\0" SERVER, 1, 1, 0), 21 + 16 + 16); /* of the root */
	assert_int_equal(CACHED(ONE ADDRESS TWO ADDRESS, 1, 0, 1), 21 + 16);
	assert_int_equal(CACHED(ONE ADDRESS TWO ADDRESS, 2, 0, 0), 0);
	assert_int_equal(CACHED(ONE ADDRESS TWO SERVER, 1, 1, 0), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(answers_get_older),
	    cmocka_unit_test(missing_names_are_kept_briefly),
	    cmocka_unit_test(oldest_go_first),
	    cmocka_unit_test(flood_evicts_only_its_own_answers),
	    cmocka_unit_test(unrelated_records_are_not_kept),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
