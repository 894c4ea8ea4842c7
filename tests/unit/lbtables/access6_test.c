/* SPDX-License-Identifier: BSD-2-Clause */
/* Access rules in both families: texts, compiled rows and the data plane's lookup, against a model. */
#include "tests/unit/lbtables/tables_bed.h"

#include <arpa/inet.h>
#include <errno.h>

#include "lbtables/rules/access.h"
#include "lbtables/lb_host.h"
/* order matters */
#include "lbtables/frontend/lb_access.h"

enum { UNIT = 3, TEXT_SIZE = 1 << 16, NODE_ADDRESSES = 8, PORT = 80 };

/* The model's address: its bytes, in their own family. */
struct ip {
	bool v6;
	uint8_t bytes[16];
};

static struct lb_access table[LB_ACCESS_ROWS];
static struct lb_tables tables = {.access = table};
static struct lb_env env = {.tables = &tables};

static struct ip ip_of(const char *text)
{
	struct ip ip = {.v6 = strchr(text, ':') != NULL};

	assert_int_equal(inet_pton(ip.v6 ? AF_INET6 : AF_INET, text, ip.bytes), 1);
	return ip;
}

/* The node's addresses are 192.0.2.N and 2001:db8:ffff::N. */
static uint32_t handle_of(const void *context, const struct in6_addr *address)
{
	(void)context;
	return lb_handle(address->s6_addr[15]);
}

/* False: the port is open, and has no rows. */
static bool compile(const char *rules_text, const char *list, bool v6)
{
	const struct access_port port = {.protocol = LB_PROTO_TCP, .number = PORT, .handle_of = v6 ? handle_of : NULL};
	struct access_range *allowed = NULL;
	struct access_rules rules = {0};
	struct lb_access *rows = NULL;
	struct error error = {0};
	size_t allowed_count = 0;
	uint32_t count = 0;

	if (access_rules_parse(rules_text, "test", &rules, &error) ||
	    (*list && access_list_parse(list, &allowed, &allowed_count, &error)))
		fail_msg("%s", error.message);
	assert_int_equal(access_compile(&rules, allowed, allowed_count, &port, &rows, &count), 0);
	if (count)
		memcpy(&table[(size_t)UNIT * LB_ACCESS_UNIT], rows, count * sizeof(*rows));
	free(rows);
	free(allowed);
	access_rules_free(&rules);
	return count;
}

static uint32_t look_up(const struct ip *client, uint32_t to)
{
	env.ipv6 = client->v6;
	env.packet6.client = lb_addr6_load(client->bytes);
	return lb_access_rule(&env, UNIT, lb_load32(client->bytes), client->v6 ? lb_handle(to) : htonl(0xc0000200 + to));
}

static void test_a_rule_of_one_family_lets_nobody_of_the_other_in(void **state)
{
	static const struct {
		const char *rules, *list;
		bool in4, in6; /* 10.1.1.1 and 2001:db8::1, at the node's first address */
	} cases[] = {
	    {"", "10.0.0.0/8", true, false},
	    {"", "0.0.0.0/0", true, false},
	    {"", "2001:db8::/32", false, true},
	    {"", "::/0", false, true},
	    {"", "10.0.0.0/8, 2001:db8::-2001:db8::1", true, true},
	    {"", "10.0.0.0/8,2001:db8::2/127", true, false},
	    {"drop", "", false, false},
	    {"allow port 80\ndrop", "", true, true},
	    {"drop from 10.0.0.0/8", "", false, true},
	    {"drop from not 10.0.0.0/8", "", true, false},
	    {"drop from not 0.0.0.0/0", "", true, false},
	    {"drop from not 2001:db8::/32", "", false, true},
	    {"allow from not 192.0.2.0/24\ndrop", "", true, false},
	    {"allow from not fd00::/8\ndrop", "", false, true},
	    {"allow from 0.0.0.0/0\ndrop", "", true, false},
	    {"allow from 10.0.0.0/8\ndrop from 0.0.0.0/0", "", true, false},
	    {"allow from ::/0\ndrop from 0.0.0.0/0", "", false, true},
	    {"drop from ::/0", "", true, false},
	    {"drop to 192.0.2.1", "", false, true},
	    {"drop to 2001:db8:ffff::1", "", true, false},
	    {"drop to not 192.0.2.1", "", true, false},
	    {"drop to not 2001:db8:ffff::1", "", false, true},
	    {"allow to not 192.0.2.2\ndrop", "", true, false},
	    {"allow to not 2001:db8:ffff::2\ndrop", "", false, true},
	};
	const struct ip clients[] = {ip_of("10.1.1.1"), ip_of("2001:db8::1")};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
		for (int v6 = 0; v6 < 2; v6++) {
			const bool in = !compile(cases[i].rules, cases[i].list, v6) || !(look_up(&clients[v6], 1) & LB_ACCESS_DROP);

			if (in != (v6 ? cases[i].in6 : cases[i].in4))
				fail_msg("rules \"%s\", list \"%s\": IPv%d", cases[i].rules, cases[i].list, v6 ? 6 : 4);
		}
}

static void test_refusals(void **state)
{
	static const char *const cases[][2] = {
	    {"drop from 2001:db8::/129", "0 to 128"},
	    {"drop from 10.0.0.0/33", "0 to 32"},
	    {"drop from [2001:db8::1]", "is not an IPv6 address"},
	    {"drop from fe80::1%eth0", "is not an IPv6 address"},
	    {"drop from 10.0.0.1-2001:db8::1", "mixes IPv4 and IPv6"},
	    {"drop from 2001:db8::2-2001:db8::1", "ends before it begins"},
	    {"drop from ::ffff:10.0.0.0/104", "an IPv4 client as 192.0.2.7"},
	    {"drop from ::", "write ::/0"},
	    {"drop from ::/64", "write ::/0"},
	    {"drop to ::", "not an address of this node"},
	    {"drop to fe80::1", "name a global"},
	    {"drop from 0.0.0.0/0 to 2001:db8::1", "different families"},
	    {"drop to 10.0.0.1 from not ::/0", "different families"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct access_rules rules = {0};
		struct error error = {0};

		assert_int_equal(access_rules_parse(cases[i][0], "test", &rules, &error), -EINVAL);
		if (!strstr(error.message, cases[i][1]))
			fail_msg("\"%s\": %s", cases[i][0], error.message);
	}
}

#define APPEND(text, ...) snprintf((text) + strlen(text), TEXT_SIZE - strlen(text), __VA_ARGS__)

static void test_each_family_has_eight_addresses(void **state)
{
	static char text[TEXT_SIZE];
	struct access_rules rules = {0};
	struct error error = {0};

	(void)state;
	for (int i = 1; i <= NODE_ADDRESSES; i++)
		APPEND(text, "drop to 192.0.2.%d\ndrop to 2001:db8:ffff::%d\n", i, i);
	assert_true(compile(text, "", true));
	APPEND(text, "drop to 2001:db8:ffff::9\n");
	assert_int_equal(access_rules_parse(text, "test", &rules, &error), -E2BIG);
	assert_non_null(strstr(error.message, "line 17: rules name more than 8 different IPv6"));
}

static void test_the_list_on_the_wire(void **state)
{
	struct access_range *ranges;
	struct access_wire wire;
	size_t count;

	(void)state;
	assert_int_equal(access_list_parse("2001:db8::5-2001:db9::7", &ranges, &count, NULL), 0);
	assert_int_equal(access_wire_make(ranges, count, &wire), 0);
	assert_true(access_wire_is_valid(&wire));
	assert_true(wire.ipv4_count == 2 && !wire.ipv4[0] && !wire.ipv4[1]); /* an older node admits nobody */
	assert_int_equal(access_wire_count(&wire), 2);
	assert_true(access_wire_range(&wire, 1).first == ranges->first && access_wire_range(&wire, 1).last == ranges->last);
	wire.ipv6[0] = 0; /* it would reach into IPv4 */
	assert_false(access_wire_is_valid(&wire));
	wire.ipv6[0] = UINT64_MAX;
	assert_false(access_wire_is_valid(&wire));
	wire.ipv6_count = 3;
	assert_false(access_wire_is_valid(&wire));
	access_wire_free(&wire);
	free(ranges);
}

/* -- the model --------------------------------------------------------------------------------- */

struct range {
	struct ip first, last;
};

struct rule {
	struct range from;
	uint32_t to; /* 0: any */
	bool v6, has_from, not_from, not_to, drop;
};

static struct model {
	struct rule rules[200];
	struct range allowed[200];
	uint32_t rule_count, allowed_count;
	char text[TEXT_SIZE], list[TEXT_SIZE];
} model;

static bool holds(const struct range *range, const struct ip *ip)
{
	return range->first.v6 == ip->v6 && memcmp(range->first.bytes, ip->bytes, 16) <= 0 &&
	       memcmp(ip->bytes, range->last.bytes, 16) <= 0;
}

static bool matches(const struct rule *rule, const struct ip *client, uint32_t to)
{
	if (rule->v6 != client->v6 && (rule->has_from || rule->to))
		return rule->drop && (!rule->has_from || rule->not_from) && (!rule->to || rule->not_to);
	return (!rule->has_from || holds(&rule->from, client) != rule->not_from) && (!rule->to || (rule->to == to) != rule->not_to);
}

static uint32_t expected(const struct ip *client, uint32_t to)
{
	uint32_t value = 0;

	for (uint32_t i = 0; !value && i < model.rule_count; i++)
		if (matches(&model.rules[i], client, to))
			value = (i + 1) | (model.rules[i].drop ? LB_ACCESS_DROP : 0);
	if (!model.allowed_count || value & LB_ACCESS_DROP)
		return value;
	for (uint32_t i = 0; i < model.allowed_count; i++)
		if (holds(&model.allowed[i], client))
			return LB_ACCESS_SERVICE;
	return LB_ACCESS_SERVICE | LB_ACCESS_DROP;
}

/* Few different bytes, so that addresses share long prefixes and meet at the ends of the words. */
static struct ip random_ip(uint64_t *seed, bool v6)
{
	const uint8_t fill = bed_below(seed, 2) ? 0xff : 0;
	struct ip ip = {.v6 = v6};

	for (int i = 1; i < (v6 ? 16 : 4); i++)
		ip.bytes[i] = bed_below(seed, 6) ? fill : (uint8_t)bed_random(seed);
	ip.bytes[0] = bed_below(seed, 4) ? 0x20 : 0xff;
	return ip;
}

static void append_ip(char *text, const char *before, const struct ip *ip)
{
	char word[INET6_ADDRSTRLEN];

	APPEND(text, "%s%s", before, inet_ntop(ip->v6 ? AF_INET6 : AF_INET, ip->bytes, word, sizeof(word)));
}

static struct range random_range(uint64_t *seed, bool v6, char *text)
{
	const uint32_t width = v6 ? 128 : 32, bits = 1 + bed_below(seed, width);
	const struct ip a = random_ip(seed, v6), b = random_ip(seed, v6);
	struct range range = memcmp(a.bytes, b.bytes, 16) < 0 ? (struct range){a, b} : (struct range){b, a};

	append_ip(text, " ", &range.first);
	if (!bed_below(seed, 4)) {
		append_ip(text, "-", &range.last);
		return range;
	}
	APPEND(text, "/%u", bits);
	range.last = range.first;
	for (uint32_t bit = bits; bit < width; bit++) {
		range.first.bytes[bit / 8] &= (uint8_t)~(0x80 >> bit % 8);
		range.last.bytes[bit / 8] |= (uint8_t)(0x80 >> bit % 8);
	}
	return range;
}

static void random_rule(uint64_t *seed, struct rule *rule)
{
	*rule = (struct rule){.v6 = bed_below(seed, 3), .drop = bed_below(seed, 2), .has_from = bed_below(seed, 30)};
	APPEND(model.text, "%s", rule->drop ? "drop" : "allow");
	if (rule->has_from) {
		rule->not_from = !bed_below(seed, 12);
		APPEND(model.text, " from%s", rule->not_from ? " not" : "");
		rule->from = random_range(seed, rule->v6, model.text);
	}
	if (!bed_below(seed, 4)) {
		rule->to = 1 + bed_below(seed, NODE_ADDRESSES);
		rule->not_to = bed_below(seed, 2);
		APPEND(model.text, " to%s %s%u", rule->not_to ? " not" : "", rule->v6 ? "2001:db8:ffff::" : "192.0.2.", rule->to);
	}
	APPEND(model.text, "\n");
}

static void random_model(uint64_t *seed)
{
	const uint32_t size = bed_below(seed, 20) ? 10 : 200;

	model.text[0] = model.list[0] = '\0';
	model.rule_count = bed_below(seed, size);
	model.allowed_count = bed_below(seed, 2) ? bed_below(seed, size) : 0;
	for (uint32_t i = 0; i < model.rule_count; i++)
		random_rule(seed, &model.rules[i]);
	for (uint32_t i = 0; i < model.allowed_count; i++) {
		APPEND(model.list, "%s", i ? "," : "");
		model.allowed[i] = random_range(seed, bed_below(seed, 3), model.list);
	}
}

static struct ip neighbour(struct ip ip, int step)
{
	for (int i = ip.v6 ? 15 : 3; i >= 0; i--) {
		ip.bytes[i] = (uint8_t)(ip.bytes[i] + step);
		if (ip.bytes[i] != (step > 0 ? 0 : 0xff))
			break;
	}
	return ip;
}

static void check_edges(uint64_t *seed, const struct range *range, bool v6, bool has_rows)
{
	const struct ip clients[] = {neighbour(range->first, -1), range->first, range->last, neighbour(range->last, 1),
				     random_ip(seed, v6)};

	for (const struct ip *client = clients; client < clients + 5; client++) {
		const uint32_t to = 1 + bed_below(seed, NODE_ADDRESSES + 1), should = expected(client, to);

		if (client->v6 != v6 || (v6 && !lb_addr6_load(client->bytes).half[0]))
			continue;
		if (has_rows ? look_up(client, to) != should : should & LB_ACCESS_DROP) {
			append_ip(model.text, "client ", client);
			fail_msg("%s to %u, list%s: not %08x", model.text, to, model.list, should);
		}
	}
}

static void test_first_match(void **state)
{
	uint64_t seed = bed_seed("first_match6");

	(void)state;
	for (int round = 0; round < 1000; round++) {
		random_model(&seed);
		for (int v6 = 0; v6 < 2; v6++) {
			const bool has_rows = compile(model.text, model.list, v6);

			for (uint32_t i = 0; i < model.rule_count; i++)
				check_edges(&seed, &model.rules[i].from, v6, has_rows);
			for (uint32_t i = 0; i < model.allowed_count; i++)
				check_edges(&seed, &model.allowed[i], v6, has_rows);
		}
	}
}

enum { DRAWN_MAX = 40 };

/* Near the ends of both families, where ranges often touch and a sum may overflow. */
static struct access_range draw_range(uint64_t *seed)
{
	enum { SPAN = 24 };
	const access_address bases[] = {0, UINT32_MAX - SPAN + 1, ACCESS_IPV6_FIRST, ACCESS_IPV6_LAST - SPAN + 1};
	const uint32_t base = bed_below(seed, 4);
	const uint32_t other = bed_below(seed, 8) ? base : base ^ 1;
	const access_address a = bases[base] + bed_below(seed, SPAN);
	const access_address b = bed_below(seed, 3) ? bases[other] + bed_below(seed, SPAN) : a;

	return a < b ? (struct access_range){a, b} : (struct access_range){b, a};
}

static struct access_list draw_list(uint64_t *seed, struct access_range *ranges)
{
	const size_t count = bed_below(seed, bed_below(seed, 4) ? 5 : DRAWN_MAX);

	for (size_t i = 0; i < count; i++)
		ranges[i] = draw_range(seed);
	return (struct access_list){ranges, count};
}

static bool has(struct access_list list, access_address client)
{
	for (size_t i = 0; i < list.count; i++)
		if (list.ranges[i].first <= client && client <= list.ranges[i].last)
			return true;
	return false;
}

static void check_difference_at(struct access_list allowed, struct access_list denied, struct access_list rest,
				struct access_list edges)
{
	for (const struct access_range *r = edges.ranges; r < edges.ranges + edges.count; r++) {
		const access_address clients[] = {r->first - 1, r->first, r->last, r->last + 1};

		for (size_t i = 0; i < 4; i++) {
			const access_address client = clients[i];
			const bool is_client = (client && client <= UINT32_MAX) || client >= ACCESS_IPV6_FIRST;

			if (is_client)
				assert_int_equal(has(rest, client),
						 (!allowed.count || has(allowed, client)) && !has(denied, client));
		}
	}
}

static void test_deny_is_subtracted(void **state)
{
	uint64_t seed = bed_seed("subtract");
	unsigned int empty = 0;

	(void)state;
	for (int round = 0; round < 20000; round++) {
		struct access_range some[DRAWN_MAX], others[DRAWN_MAX], *ranges;
		const struct access_list allowed = draw_list(&seed, some), denied = draw_list(&seed, others);
		struct access_list rest;
		struct access_wire wire;

		assert_int_equal(access_subtract(allowed, denied, &ranges, &rest.count), 0);
		rest.ranges = ranges;
		assert_true(rest.count > 0); /* none would mean all */
		empty += rest.count == 1 && !ranges->last;
		check_difference_at(allowed, denied, rest, allowed);
		check_difference_at(allowed, denied, rest, denied);
		check_difference_at(allowed, denied, rest, rest);
		assert_int_equal(access_wire_make(ranges, rest.count, &wire), 0);
		assert_true(access_wire_is_valid(&wire));
		access_wire_free(&wire);
		free(ranges);
	}
	assert_true(empty > 100);
}

static void test_the_longest_lists_reach_the_nodes(void **state)
{
	static struct access_range allowed[ACCESS_RANGES_MAX], denied[ACCESS_RANGES_MAX];
	struct access_range *ranges;
	struct access_wire wire;
	size_t count;

	(void)state;
	for (access_address i = 0; i < ACCESS_RANGES_MAX; i++) {
		allowed[i] = (struct access_range){ACCESS_IPV6_FIRST + 8 * i, ACCESS_IPV6_FIRST + 8 * i + 2};
		denied[i] = (struct access_range){allowed[i].first + 1, allowed[i].first + 1};
	}
	assert_int_equal(access_subtract((struct access_list){allowed, ACCESS_RANGES_MAX},
					 (struct access_list){denied, ACCESS_RANGES_MAX}, &ranges, &count),
			 0);
	assert_int_equal(count, ACCESS_ADMITTED_MAX);
	assert_int_equal(access_wire_make(ranges, count, &wire), 0);
	assert_true(access_wire_is_valid(&wire));
	access_wire_free(&wire);
	free(ranges);
}

static void test_a_range_as_text(void **state)
{
	static const char *const texts[][2] = {{"192.0.2.7/32", "192.0.2.7"},
					       {"192.0.2.7/24", "192.0.2.0/24"},
					       {"10.0.0.0-10.255.255.255", "10.0.0.0/8"},
					       {"10.0.0.1-10.0.0.2", "10.0.0.1-10.0.0.2"},
					       {"1.2.3.4/0", "0.0.0.0/0"},
					       {"2001:DB8:0::1", "2001:db8::1"},
					       {"2001:db8::1/48", "2001:db8::/48"},
					       {"::/0", "::/0"}};
	uint64_t seed = bed_seed("range_text");
	struct access_range read;

	(void)state;
	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
		assert_int_equal(access_range_parse(texts[i][0], &read, NULL), 0);
		assert_string_equal(access_range_text(read).text, texts[i][1]);
	}
	for (int round = 0; round < 5000; round++) {
		const struct access_range range = draw_range(&seed);

		assert_int_equal(access_range_parse(access_range_text(range).text, &read, NULL), 0);
		assert_memory_equal(&read, &range, sizeof(range));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_a_rule_of_one_family_lets_nobody_of_the_other_in),
	    cmocka_unit_test(test_refusals),
	    cmocka_unit_test(test_each_family_has_eight_addresses),
	    cmocka_unit_test(test_the_list_on_the_wire),
	    cmocka_unit_test(test_first_match),
	    cmocka_unit_test(test_deny_is_subtracted),
	    cmocka_unit_test(test_the_longest_lists_reach_the_nodes),
	    cmocka_unit_test(test_a_range_as_text),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
