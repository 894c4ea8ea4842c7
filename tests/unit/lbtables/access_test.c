/* SPDX-License-Identifier: BSD-2-Clause */
/* Rules as people write them, and as packets are held against them: random ones against a plain
 * look at one rule after the other. */
#include "tests/unit/lbtables/tables_bed.h"

#include <arpa/inet.h>
#include <errno.h>

#include "lbtables/rules/access.h"
#include "lbtables/lb_host.h"
/* order matters */
#include "lbtables/frontend/lb_access.h"

enum { UNIT = 3 };

static uint32_t ip(const char *text)
{
	return ntohl(inet_addr(text));
}

/* The node's rules and a service's list, as a packet meets them. */
struct words {
	struct access_rules rules;
	struct access_range *allowed;
	size_t allowed_count;
	struct lb_tables tables;
	struct lb_env env;
	bool open; /* there are no rows */
	struct in_addr at[2];
	uint32_t at_count;
};

static void words_free(struct words *w)
{
	access_rules_free(&w->rules);
	free(w->allowed);
	free(w->tables.access);
}

static void words_compile(struct words *w, uint8_t protocol, uint16_t port)
{
	const struct access_port where = {.protocol = protocol, .number = port, .at = w->at, .at_count = w->at_count};
	struct lb_access *rows = NULL;
	uint32_t count = 0;

	assert_int_equal(
	    access_compile(&w->rules, w->allowed, w->allowed_count, &where, &rows, &count), 0);
	w->open = !count;
	free(w->tables.access);
	w->tables.access = calloc(LB_ACCESS_ROWS, sizeof(*rows));
	assert_non_null(w->tables.access);
	if (count)
		memcpy(&w->tables.access[UNIT * LB_ACCESS_UNIT], rows, count * sizeof(*rows));
	w->env.tables = &w->tables;
	free(rows);
}

static uint32_t words_ask(struct words *w, uint32_t client, uint32_t to)
{
	return w->open ? 0 : lb_access_rule(&w->env, UNIT, htonl(client), htonl(to));
}

static void words_read(struct words *w, const char *rules, const char *list)
{
	struct error error = {0};

	*w = (struct words){0};
	if (access_rules_parse(rules, "test", &w->rules, &error) ||
	    (list && access_list_parse(list, &w->allowed, &w->allowed_count, &error)))
		fail_msg("%s", error.message);
}

/* -- words ------------------------------------------------------------------------------------- */

static void test_ranges(void **state)
{
	static const struct {
		const char *text, *first, *last;
	} good[] = {
	    {"192.0.2.7", "192.0.2.7", "192.0.2.7"},
	    {"10.0.0.0/8", "10.0.0.0", "10.255.255.255"},
	    {"10.1.2.3/8", "10.0.0.0", "10.255.255.255"},
	    {"0.0.0.0/0", "0.0.0.0", "255.255.255.255"},
	    {"192.0.2.7/32", "192.0.2.7", "192.0.2.7"},
	    {"192.0.2.1-192.0.2.3", "192.0.2.1", "192.0.2.3"},
	};
	static const char *const bad[] = {
	    "",
	    "10",
	    "10.0.0",
	    "10.0.0.256",
	    "10.0.0.0/",
	    "10.0.0.0/33",
	    "10.0.0.0/-1",
	    "10.0.0.0/8x",
	    "10.0.0.0/255.0.0.0",
	    "10.0.0.9-10.0.0.1",
	    "10.0.0.1-",
	    "office",
	    "10.0.0.0 /8",
	    "10.0.0.1-10.0.0.2-10.0.0.3",
	    "10.0.0.0/99999999999999999999",
	};
	struct access_range range;

	(void)state;
	for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
		assert_int_equal(access_range_parse(good[i].text, &range, NULL), 0);
		assert_true(range.first == ip(good[i].first) && range.last == ip(good[i].last));
	}
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		if (access_range_parse(bad[i], &range, NULL) != -EINVAL)
			fail_msg("\"%s\" is taken", bad[i]);
}

static void test_lists(void **state)
{
	static const struct {
		const char *text, *says;
	} bad[] = {
	    {"", "names nobody"},
	    {" ", "names nobody"},
	    {"10.0.0.0/8,", "address 2 of 2 is missing"},
	    {"10.0.0.0/8,,192.0.2.7", "address 2 of 3 is missing"},
	    {"10.0.0.0/8,192.0.2.300", "\"192.0.2.300\""},
	};
	struct access_range *ranges;
	size_t count;

	(void)state;
	assert_int_equal(access_list_parse("10.0.0.0/8, 192.0.2.7", &ranges, &count, NULL), 0);
	assert_int_equal(count, 2);
	assert_true(ranges[1].first == ip("192.0.2.7"));
	free(ranges);
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
		struct error error = {0};

		assert_int_equal(access_list_parse(bad[i].text, &ranges, &count, &error), -EINVAL);
		if (!strstr(error.message, bad[i].says))
			fail_msg("\"%s\": %s", bad[i].text, error.message);
	}
}

static void test_bad_rules(void **state)
{
	static const struct {
		const char *text, *says;
	} bad[] = {
	    {"deny from 10.0.0.0/8", "line 1: \"deny\""},
	    {"# office\n\nallow from 10.0.0/8", "line 3: \"10.0.0\""},
	    {"allow from", "line 1: something is to follow \"from\""},
	    {"allow from not", "follow \"not\""},
	    {"drop port 0", "\"0\""},
	    {"drop port 65536", "\"65536\""},
	    {"drop port 90-80", "\"90-80\""},
	    {"drop port 80/sctp", "\"80/sctp\""},
	    {"drop port not 80", "\"not\""},
	    {"drop from 10.0.0.1 from 10.0.0.2", "\"from\" is there twice"},
	    {"drop 10.0.0.1", "\"10.0.0.1\": from, to or port"},
	    {"drop to 0.0.0.0", "\"0.0.0.0\""},
	    {"drop to 10.0.0.0/8", "\"10.0.0.0/8\""},
	    {"drop -i eth0", "\"-i\""},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
		struct access_rules rules = {0};
		struct error error = {0};

		assert_int_equal(access_rules_parse(bad[i].text, "test", &rules, &error), -EINVAL);
		assert_null(rules.rules);
		if (!strstr(error.message, bad[i].says))
			fail_msg("\"%s\": %s", bad[i].text, error.message);
	}
}

/* -- what they do -------------------------------------------------------------------------------
 */

/* What Docker's manual does in DOCKER-USER, in the order in which iptables has it after -I. */
static void test_as_in_docker_user(void **state)
{
	static const struct {
		const char *rules, *client, *to;
		uint16_t port;
		bool in;
	} cases[] = {
	    {"drop from not 192.0.2.2", "192.0.2.2", "198.51.100.1", 80, true},
	    {"drop from not 192.0.2.2", "192.0.2.3", "198.51.100.1", 80, false},
	    {"drop from not 192.0.2.0/24", "192.0.2.255", "198.51.100.1", 80, true},
	    {"drop from not 192.0.2.0/24", "192.0.3.0", "198.51.100.1", 80, false},
	    {"drop from not 192.0.2.1-192.0.2.3", "192.0.2.3", "198.51.100.1", 80, true},
	    {"drop from not 192.0.2.1-192.0.2.3", "192.0.2.4", "198.51.100.1", 80, false},
	    {"allow to 198.51.100.2 port 80/tcp\ndrop", "203.0.113.1", "198.51.100.2", 80, true},
	    {"allow to 198.51.100.2 port 80/tcp\ndrop", "203.0.113.1", "198.51.100.3", 80, false},
	    {"allow to 198.51.100.2 port 80/tcp\ndrop", "203.0.113.1", "198.51.100.2", 81, false},
	    {"drop to not 198.51.100.2", "203.0.113.1", "198.51.100.2", 80, true},
	    {"drop to not 198.51.100.2", "203.0.113.1", "198.51.100.3", 80, false},
	    {"drop port 8080/tcp", "203.0.113.1", "198.51.100.3", 8080, false},
	    {"drop port 8080/udp", "203.0.113.1", "198.51.100.3", 8080, true},
	    {"drop port 8000-8079", "203.0.113.1", "198.51.100.3", 8080, true},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct words w;

		words_read(&w, cases[i].rules, NULL);
		words_compile(&w, LB_PROTO_TCP, cases[i].port);
		if (!(words_ask(&w, ip(cases[i].client), ip(cases[i].to)) & LB_ACCESS_DROP) !=
		    cases[i].in)
			fail_msg("%s: %s port %u", cases[i].rules, cases[i].client, cases[i].port);
		words_free(&w);
	}
}

static void test_both_have_to_agree(void **state)
{
	struct words w;

	(void)state;
	words_read(&w, "allow from 10.1.0.0/16\n\ndrop from 10.0.0.0/8\n", "10.0.0.0/8,192.0.2.7");
	words_compile(&w, LB_PROTO_TCP, 80);
	assert_int_equal(words_ask(&w, ip("10.1.2.3"), 1), LB_ACCESS_SERVICE);
	assert_int_equal(words_ask(&w, ip("10.2.2.3"), 1), 3 | LB_ACCESS_DROP);
	assert_int_equal(words_ask(&w, ip("192.0.2.7"), 1), LB_ACCESS_SERVICE);
	assert_int_equal(words_ask(&w, ip("192.0.2.8"), 1), LB_ACCESS_SERVICE | LB_ACCESS_DROP);
	words_free(&w);
}

/* What keeps nobody out costs nothing. */
static void test_open_ports_have_no_rows(void **state)
{
	struct words w;

	(void)state;
	words_read(&w, "allow from 10.0.0.0/8\ndrop port 81\n", NULL);
	words_compile(&w, LB_PROTO_TCP, 80);
	assert_true(w.open);
	words_compile(&w, LB_PROTO_TCP, 81);
	assert_false(w.open);
	words_free(&w);
}

static void test_addresses_are_few(void **state)
{
	static const char eight[] =
	    "drop to 10.0.0.1\ndrop to 10.0.0.2\ndrop to 10.0.0.3\ndrop to 10.0.0.4\n"
	    "drop to 10.0.0.5\ndrop to 10.0.0.6\ndrop to 10.0.0.7\ndrop to 10.0.0.8\n"
	    "allow to 10.0.0.1\n";
	struct error error = {0};
	struct words w;
	char nine[sizeof(eight) + 32];

	(void)state;
	words_read(&w, eight, NULL);
	words_compile(&w, LB_PROTO_TCP, 80);
	assert_int_equal(words_ask(&w, 5, ip("10.0.0.8")), 8 | LB_ACCESS_DROP);
	assert_int_equal(words_ask(&w, 5, ip("10.0.0.9")), 0);
	words_free(&w);
	snprintf(nine, sizeof(nine), "%sdrop to 10.0.0.9\n", eight);
	assert_int_equal(access_rules_parse(nine, "test", &w.rules, &error), -E2BIG);
	assert_non_null(strstr(error.message, "line 10: rules name more than 8"));
	/* Nor can they be made otherwise. */
	struct access_rule rules[9];
	struct lb_access *rows;
	uint32_t count;

	memset(rules, 0, sizeof(rules));
	for (uint32_t i = 0; i < 9; i++)
		rules[i].to_be = htonl(0x0a000001 + i);
	assert_int_equal(access_compile(&(struct access_rules){rules, 9}, NULL, 0,
					&(struct access_port){.protocol = LB_PROTO_TCP}, &rows,
					&count),
			 -E2BIG);
}

/* -p 192.0.2.1:80:80. Elsewhere the port is the kernel's, whatever the rules say. */
static void test_at_some_addresses(void **state)
{
	static const char rules[] =
	    "drop from 203.0.113.9 to 192.0.2.1\nallow to 192.0.2.7\ndrop from 10.0.0.0/8";
	const uint32_t elsewhere = LB_ACCESS_ELSEWHERE;
	struct words w;

	(void)state;
	words_read(&w, "", NULL);
	w.at[0].s_addr = htonl(ip("192.0.2.1"));
	w.at[1].s_addr = htonl(ip("192.0.2.2"));
	w.at_count = 1;
	words_compile(&w, LB_PROTO_TCP, 80);
	assert_int_equal(words_ask(&w, ip("203.0.113.9"), ip("192.0.2.1")), 0);
	assert_int_equal(words_ask(&w, ip("203.0.113.9"), ip("192.0.2.2")), elsewhere);
	w.at_count = 2;
	words_compile(&w, LB_PROTO_TCP, 80);
	assert_int_equal(words_ask(&w, ip("203.0.113.9"), ip("192.0.2.2")), 0);
	assert_int_equal(words_ask(&w, ip("0.0.0.0"), ip("192.0.2.3")), elsewhere);
	assert_int_equal(words_ask(&w, ip("255.255.255.255"), ip("127.0.0.1")), elsewhere);
	words_free(&w);

	words_read(&w, rules, NULL);
	w.at[0].s_addr = htonl(ip("192.0.2.1"));
	w.at_count = 1;
	words_compile(&w, LB_PROTO_TCP, 80);
	assert_int_equal(words_ask(&w, ip("203.0.113.9"), ip("192.0.2.1")), 1 | LB_ACCESS_DROP);
	assert_int_equal(words_ask(&w, ip("203.0.113.8"), ip("192.0.2.1")), 0);
	assert_int_equal(words_ask(&w, ip("10.1.2.3"), ip("192.0.2.1")), 3 | LB_ACCESS_DROP);
	assert_int_equal(words_ask(&w, ip("10.1.2.3"), ip("192.0.2.7")), elsewhere);
	assert_int_equal(words_ask(&w, ip("10.1.2.3"), ip("192.0.2.8")), elsewhere);
	words_free(&w);
}

/* Other nodes are let in by every rule; but a port that is not there is not there for them either. */
static void test_who_is_refused(void **state)
{
	struct lb_access rows[LB_ACCESS_UNIT * (UNIT + 2)] = {[0].value = UNIT + 1};
	struct lb_tables tables = {.access = rows};
	struct lb_env env = {.tables = &tables};
	const uint32_t here = htonl(ip("192.0.2.1")), node = htonl(ip("192.0.2.50"));

	(void)state;
	rows[(UNIT + 1) * LB_ACCESS_UNIT] = (struct lb_access){0, 1}; /* everybody is a node */
	rows[UNIT * LB_ACCESS_UNIT] = (struct lb_access){here, 1};
	rows[UNIT * LB_ACCESS_UNIT + 1] = (struct lb_access){0, 5 | LB_ACCESS_DROP};
	rows[UNIT * LB_ACCESS_UNIT + 2] = (struct lb_access){0, 1};
	rows[UNIT * LB_ACCESS_UNIT + 3] = (struct lb_access){0, LB_ACCESS_ELSEWHERE};
	assert_int_equal(lb_access_refuses(&env, UNIT, node, here), LB_REFUSE_NOBODY);
	assert_int_equal(lb_access_refuses(&env, UNIT, node, node), LB_REFUSE_ADDRESS);
	rows[0].value = 0;
	assert_int_equal(lb_access_refuses(&env, UNIT, node, here), LB_REFUSE_CLIENT);
}

/* -- at random ----------------------------------------------------------------------------------
 */

static bool is_in(const struct access_range *range, uint32_t address)
{
	return address >= range->first && address <= range->last;
}

/* One rule after the other. */
static uint32_t plain(const struct words *w, uint32_t client, uint32_t to, uint8_t protocol,
		      uint16_t port)
{
	uint32_t value = 0;

	for (size_t i = 0; i < w->rules.count; i++) {
		const struct access_rule *r = &w->rules.rules[i];

		if (is_in(&r->from, client) == r->not_from ||
		    (r->to_be && (r->to_be == htonl(to)) == r->not_to) ||
		    (r->port && (port < r->port || port > r->port_last)) ||
		    (r->protocol && r->protocol != protocol))
			continue;
		value = r->number | (r->drop ? LB_ACCESS_DROP : 0);
		break;
	}
	if (!w->allowed_count || value & LB_ACCESS_DROP)
		return value;
	for (size_t i = 0; i < w->allowed_count; i++)
		if (is_in(&w->allowed[i], client))
			return LB_ACCESS_SERVICE;
	return LB_ACCESS_SERVICE | LB_ACCESS_DROP;
}

/* Often near the ends of the addresses, and of each other. */
static uint32_t random_address(uint64_t *seed)
{
	const uint32_t near = bed_below(seed, 64) - 32;

	switch (bed_below(seed, 4)) {
	case 0:
		return near;
	case 1:
		return 0x0a000000 + (near << 20);
	case 2:
		return 0x0a000000 + near;
	default:
		return (uint32_t)bed_random(seed);
	}
}

static struct access_range random_range(uint64_t *seed)
{
	const uint32_t a = random_address(seed), b = random_address(seed);
	const uint32_t others = (uint32_t)((1ULL << bed_below(seed, 33)) - 1);

	if (bed_below(seed, 4))
		return (struct access_range){a & ~others, a | others};
	return (struct access_range){a < b ? a : b, a < b ? b : a};
}

static void random_words(struct words *w, uint64_t *seed)
{
	const uint32_t size = bed_below(seed, 20) ? 12 : 1000;

	*w = (struct words){0};
	w->rules.count = bed_below(seed, size + 1);
	w->allowed_count = bed_below(seed, 2) ? bed_below(seed, size + 1) : 0;
	w->rules.rules = calloc(w->rules.count + 1, sizeof(*w->rules.rules));
	w->allowed = calloc(w->allowed_count + 1, sizeof(*w->allowed));
	assert_true(w->rules.rules && w->allowed);
	for (size_t i = 0; i < w->rules.count; i++) {
		struct access_rule *r = &w->rules.rules[i];

		*r = (struct access_rule){.from = random_range(seed),
					  .not_from = !bed_below(seed, 8),
					  .drop = bed_below(seed, 2),
					  .number = (uint32_t)i + 1};
		if (!bed_below(seed, 4)) {
			r->to_be = htonl(1 + bed_below(seed, LB_ACCESS_LISTS_MAX - 1));
			r->not_to = bed_below(seed, 2);
		}
		if (!bed_below(seed, 4)) {
			r->port = (uint16_t)(79 + bed_below(seed, 3));
			r->port_last = (uint16_t)(r->port + bed_below(seed, 2));
			r->protocol = bed_below(seed, 2) ? LB_PROTO_UDP : 0;
		}
	}
	for (size_t i = 0; i < w->allowed_count; i++)
		w->allowed[i] = random_range(seed);
}

static void check(struct words *w, uint32_t client, uint32_t to, uint8_t protocol)
{
	const uint32_t is = words_ask(w, client, to), should = plain(w, client, to, protocol, 80);

	if (w->open ? should & LB_ACCESS_DROP : is != should)
		fail_msg("client %08x to %08x: %08x instead of %08x", client, to, is, should);
}

static void test_first_match(void **state)
{
	uint64_t seed = bed_seed("first_match");

	(void)state;
	for (int round = 0; round < 2000; round++) {
		const uint8_t protocol = bed_below(&seed, 2) ? LB_PROTO_TCP : LB_PROTO_UDP;
		struct words w;

		random_words(&w, &seed);
		words_compile(&w, protocol, 80);
		for (size_t i = 0; i < w.rules.count && i < 50; i++) {
			const struct access_range *from = &w.rules.rules[i].from;
			const uint32_t to = bed_below(&seed, LB_ACCESS_LISTS_MAX + 2);

			check(&w, (uint32_t)from->first, to, protocol);
			check(&w, (uint32_t)from->first - 1, to, protocol);
			check(&w, (uint32_t)from->last, to, protocol);
			check(&w, (uint32_t)from->last + 1, to, protocol);
		}
		for (int i = 0; i < 50; i++)
			check(&w, random_address(&seed), bed_below(&seed, LB_ACCESS_LISTS_MAX + 2),
			      protocol);
		words_free(&w);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_ranges),
	    cmocka_unit_test(test_lists),
	    cmocka_unit_test(test_bad_rules),
	    cmocka_unit_test(test_as_in_docker_user),
	    cmocka_unit_test(test_both_have_to_agree),
	    cmocka_unit_test(test_open_ports_have_no_rows),
	    cmocka_unit_test(test_addresses_are_few),
	    cmocka_unit_test(test_at_some_addresses),
	    cmocka_unit_test(test_who_is_refused),
	    cmocka_unit_test(test_first_match),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
