// SPDX-License-Identifier: BSD-2-Clause
/* The sum of the nodes' reports: random sites against a model, single rules, and reports that another node has spoilt. */
#include "agent/status/summary.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

#include "agent/status/problem.h"
#include "agent/status/rates.h"
#include "agent/status/screen.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"

enum { NODES_MAX = 5, SERVERS_MAX = 6, SITES = 3000 };
enum state { ACTIVE, DRAINED, STARTING, FAILED, STATES };

struct model {
	int nodes, servers, holder;
	bool is_lost[NODES_MAX];
	enum state states[NODES_MAX][SERVERS_MAX];
	int rates[NODES_MAX];
};

static int below(int limit)
{
	return (int)(random() % limit);
}

static struct model draw_model(void)
{
	struct model m = {.nodes = 1 + below(NODES_MAX), .servers = 1 + below(SERVERS_MAX)};
	const int health = below(12);

	m.holder = below(m.nodes);
	for (int n = 0; n < m.nodes; n++) {
		m.is_lost[n] = n != m.holder && !below(8);
		m.rates[n] = below(1000);
		for (int s = 0; s < m.servers; s++)
			m.states[n][s] = below(1 + health * health) ? ACTIVE : (enum state)below(STATES);
	}
	return m;
}

static int count(const struct model *m, int node, enum state state)
{
	int found = 0;

	for (int s = 0; s < m->servers; s++)
		found += m->states[node][s] == state;
	return found;
}

static json_t *server_of(int number, enum state state)
{
	static const char *const names[] = {"active", "drain", "starting", "failed"};

	return json_pack("{so ss ss? sb si}", "server", json_sprintf("10.0.0.%d", number), "state", names[state], "reason",
			 state == ACTIVE ? NULL : names[state], "faulty", state == FAILED, "position", number);
}

static json_t *report_of(const struct model *m, int node)
{
	const float rates[RATES] = {[RATE_CONNECTIONS] = (float)m->rates[node]};
	json_t *servers = json_array(), *peers = json_object();
	char address[32];

	for (int s = 0; s < m->servers; s++)
		json_array_append_new(servers, server_of(s, m->states[node][s]));
	for (int n = 0; n < m->nodes; n++) {
		snprintf(address, sizeof(address), "10.1.0.%d", n);
		if (n != node)
			json_object_set_new(peers, address, json_pack("{sb}", "silent", m->is_lost[n]));
	}
	return json_pack("{s{s{ss s[s] sb si si si si si so so}} s[{ss ss sb}] so s{sb} sb so s{s[ii]}}", "services", "web", "kind",
			 "servers", "frontends", "10.2.0.1:80/tcp", "serves", node == m->holder, "total", m->servers, "usable",
			 count(m, node, ACTIVE), "faulty", count(m, node, FAILED), "starting", count(m, node, STARTING), "open", 7,
			 "rates", rates_json(rates), "servers", servers, "addresses", "address", "10.2.0.1", "announce", "arp",
			 "holds", node == m->holder, "peers", peers, "survival", "survives", true, "copies", true, "rates",
			 rates_json(rates), "history", "connections", node, m->rates[node]);
}

static json_t *site_of(const struct model *m)
{
	json_t *members = json_array();

	for (int n = 0; n < m->nodes; n++)
		json_array_append_new(members,
				      json_pack("{so so ss so*}", "name", json_sprintf("n%d", n), "address",
						json_sprintf("10.1.0.%d", n), "answer", m->is_lost[n] ? "missing" : "given",
						"report", m->is_lost[n] ? NULL : report_of(m, n)));
	return json_pack("{ss so s{s{}}}", "mode", "cluster", "members", members, "services", "web");
}

/* Clients meet only the holder. */
static enum status_level level_of(const struct model *m)
{
	const bool only_waits = count(m, m->holder, STARTING) && !count(m, m->holder, FAILED);

	if (!count(m, m->holder, ACTIVE) && !only_waits)
		return STATUS_CRITICAL;
	for (int n = 0; n < m->nodes; n++)
		if (m->is_lost[n] || count(m, n, FAILED))
			return STATUS_WARNING;
	return STATUS_OK;
}

static const json_t *first(const json_t *object, const char *key)
{
	return json_array_get(json_object_get(object, key), 0);
}

static char *screen_of(const json_t *status)
{
	char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	status_print(status, out);
	fclose(out);
	return text;
}

static void compare_servers(const struct model *m, const json_t *service)
{
	const json_t *row;
	size_t i;

	assert_int_equal(json_array_size(json_object_get(service, "servers")), m->servers);
	json_array_foreach (json_object_get(service, "servers"), i, row) {
		const int server = atoi(strrchr(json_text(row, "server"), '.') + 1);
		bool has_failed = false;
		size_t unusable_on = 0;

		for (int n = 0; n < m->nodes; n++) {
			unusable_on += !m->is_lost[n] && m->states[n][server] != ACTIVE;
			has_failed |= !m->is_lost[n] && m->states[n][server] == FAILED;
		}
		assert_int_equal(json_array_size(json_object_get(row, "nodes")), unusable_on);
		assert_int_equal(!strcmp(json_text(row, "state"), "failed"), has_failed);
	}
}

static void random_sites_match_the_model(void **state)
{
	int levels[STATUS_UNKNOWN] = {0};

	(void)state;
	for (int i = 0; i < SITES; i++) {
		const struct model m = draw_model();
		AUTO_JSON json_t *site = site_of(&m), *status = status_sum_up(site, STATUS_DETAILED);
		const json_t *service = first(status, "services");
		const json_t *series = json_object_get(json_object_get(status, "history"), "connections");
		int rate = 0;

		for (int n = 0; n < m.nodes; n++) {
			const json_t *node = json_array_get(json_object_get(status, "nodes"), (size_t)n);

			rate += m.is_lost[n] ? 0 : m.rates[n];
			assert_string_equal(json_text(node, "state"), m.is_lost[n] ? "unreachable" : "ready");
			assert_int_equal(json_array_size(json_object_get(node, "holds")), n == m.holder);
		}
		assert_int_equal(status_level_of(status), level_of(&m));
		assert_int_equal(json_number_or(service, "usable", -1), count(&m, m.holder, ACTIVE));
		assert_int_equal(json_number_or(service, "open", -1), 7);
		assert_int_equal((int)rates_get(json_object_get(service, "rates"), RATE_CONNECTIONS), rate);
		assert_int_equal(json_integer_value(json_array_get(series, 1)), rate);
		compare_servers(&m, service);
		levels[level_of(&m)]++;
	}
	for (int level = STATUS_OK; level < STATUS_UNKNOWN; level++)
		assert_true(levels[level] > SITES / 100);
}

/* Single quotes stand for double ones. */
static void expect(const char *site_text, const char *verdict)
{
	AUTO_FREE char *text = strdup(site_text), *screen = NULL;
	AUTO_JSON json_t *site = NULL, *status = NULL;

	for (char *quote; (quote = strchr(text, '\''));)
		*quote = '"';
	site = json_loads(text, 0, NULL);
	assert_non_null(site);
	status = status_sum_up(site, STATUS_BRIEF);
	screen = screen_of(status);
	screen[strcspn(screen, "\n")] = '\0';
	assert_string_equal(screen, verdict);
}

#define NODE(name, report)    "{'name': '" name "', 'address': '" name "', 'answer': 'given', 'report': {'rates': {}, " report "}}"
#define ADDRESS(method, keys) "'addresses': [{'address': 'x', 'announce': '" method "', " keys "}]"

static void addresses_need_one_holder(void **state)
{
	(void)state;
	expect("{'members': [" NODE("a", ADDRESS("arp", "'lapsed': true")) "]}", "CRITICAL: no node holds the address x");
	expect("{'members': [" NODE("a", ADDRESS("arp", "'lapsed': false")) "]}", "OK: 0 services, 0 of 0 backends usable, 1 node");
	expect("{'members': [" NODE("a", ADDRESS("arp", "'holds': true")) "," NODE("b", ADDRESS("arp", "'holds': true")) "]}",
	       "CRITICAL: several nodes hold the address x, because they do not hear each other on its link (on a, b)");
	expect("{'members': [" NODE("a", ADDRESS("route", "'holds': true")) "," NODE("b", ADDRESS("route", "'holds': true")) "]}",
	       "OK: 0 services, 0 of 0 backends usable, 2 nodes");
}

static void an_upgrade_and_a_node_that_is_set_down_are_no_problem(void **state)
{
	(void)state;
	expect("{'services': {}, 'members': [{'name': 'old', 'answer': 'given'}]}",
	       "OK: 0 services, 0 of 0 backends usable, 1 node");
	expect("{'members': [" NODE("a", "'peers': {'b': {'name': 'b', 'silent': true, 'down': true}}") "]}",
	       "OK: 0 services, 0 of 0 backends usable, 2 nodes");
}

static void the_store_judges_tasks_and_services_that_no_node_has(void **state)
{
	(void)state;
	expect("{'members': [], 'services': {'s': {'running': 1, 'desired': 2}}}", "WARNING: service s: 1 of 2 tasks run");
	expect("{'members': [], 'services': {'s': {'running': 0, 'desired': 2}}}", "CRITICAL: service s: 0 of 2 tasks run");
	expect("{'members': [], 'services': {'s': {'running': 0, 'desired': 2, 'settles': true}}}",
	       "OK: 1 service, 0 of 2 backends usable, 0 nodes");
	expect("{'members': [], 'services': {'s': {'running': 0, 'desired': 0}}}",
	       "OK: 1 service, 0 of 0 backends usable, 0 nodes");
	expect("{'members': [], 'services': {'s': {}}}", "CRITICAL: service s: no node directs it");
}

static void only_the_store_knows_whether_tasks_are_missing(void **state)
{
#define EMPTY "'members': [" NODE("a", "'services': {'s': {'kind': 'tasks', 'total': 0}}") "]}"
	(void)state;
	expect("{'mode': 'cluster', " EMPTY, "OK: 1 service, 0 of 0 backends usable, 1 node");
	expect("{'mode': 'static', " EMPTY, "CRITICAL: service s has no backend");
}

static void a_new_node_gets_time_to_answer_probes(void **state)
{
#define SILENT(keys) "{'members': [" NODE("a", "'peers': {'b': {'silent': true}}") ", {'name': 'b', 'address': 'b', " keys "}]}"
	(void)state;
	expect(SILENT("'answer': 'given', 'settles': true"), "OK: 0 services, 0 of 0 backends usable, 2 nodes");
	expect(
	    SILENT("'answer': 'given'"),
	    "WARNING: node b runs, but its data plane answers no probes; a firewall or a link drops the tunnel's UDP port (on a)");
}

static void nodes_say_a_problem_once(void **state)
{
#define PROBLEM(level) "'problems': [{'level': '" level "', 'text': 'it rains'}]"
	(void)state;
	expect("{'members': [" NODE("a", PROBLEM("warning")) "," NODE("b", PROBLEM("critical")) "]}",
	       "CRITICAL: it rains (on a, b)");
}

static json_t *odd_value(void)
{
	static const char *const texts[] = {"null", "true", "-1", "9223372036854775807", "1e300", "\"\"", "[]", "[null]", "{}"};

	return json_loads(texts[below(sizeof(texts) / sizeof(texts[0]))], JSON_DECODE_ANY, NULL);
}

/* NOLINTNEXTLINE(misc-no-recursion): a report is five levels deep */
static void spoil(json_t *value)
{
	const char *key;
	json_t *member;
	size_t i;

	json_object_foreach (value, key, member) {
		if (below(12))
			spoil(member);
		else
			json_object_set_new(value, key, odd_value());
	}
	json_array_foreach (value, i, member) {
		if (below(12))
			spoil(member);
		else
			json_array_set_new(value, i, odd_value());
	}
}

static void spoilt_reports_still_give_a_screen(void **state)
{
	(void)state;
	for (int i = 0; i < SITES; i++) {
		const struct model m = draw_model();
		AUTO_JSON json_t *site = site_of(&m), *status = NULL;
		AUTO_FREE char *screen = NULL;
		json_t *member;
		size_t n;

		json_array_foreach (json_object_get(site, "members"), n, member)
			spoil(json_object_get(member, "report"));
		status = status_sum_up(site, STATUS_DETAILED);
		assert_int_not_equal(status_level_of(status), STATUS_UNKNOWN);
		screen = screen_of(status);
		assert_non_null(strstr(screen, "\nn0 "));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(random_sites_match_the_model),
	    cmocka_unit_test(addresses_need_one_holder),
	    cmocka_unit_test(an_upgrade_and_a_node_that_is_set_down_are_no_problem),
	    cmocka_unit_test(the_store_judges_tasks_and_services_that_no_node_has),
	    cmocka_unit_test(only_the_store_knows_whether_tasks_are_missing),
	    cmocka_unit_test(a_new_node_gets_time_to_answer_probes),
	    cmocka_unit_test(nodes_say_a_problem_once),
	    cmocka_unit_test(spoilt_reports_still_give_a_screen),
	};
	const char *given = getenv("FL_SEED");
	const unsigned int seed = given ? (unsigned int)strtoul(given, NULL, 10) : (unsigned int)time(NULL);

	print_message("FL_SEED=%u\n", seed);
	srandom(seed);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
