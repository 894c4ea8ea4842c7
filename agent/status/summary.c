// SPDX-License-Identifier: BSD-2-Clause
#include "agent/status/summary.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>

#include "agent/status/rates.h"
#include "agent/status/summary_parts.h"
#include "control/base/clock.h"

/* Nodes that find the same problem say it once, at the worst level that one of them gives it. */
static void merge_problem(const struct summing *s, json_t *by_text, const json_t *member, const json_t *problem)
{
	const enum status_level level = MIN(status_level_of(problem), STATUS_CRITICAL);
	const char *text = text_of(problem, "text");
	json_t *row = json_object_get(by_text, text);

	if (!row) {
		row = problem_add(s->problems, level, json_text(problem, "service"), json_text(problem, "cure"), "%s", text);
		json_object_set_new(row, "nodes", json_array());
		json_object_set(by_text, text, row);
	}
	if (level > status_level_of(row))
		json_object_set_new(row, "level", json_string(status_level_name(level)));
	json_array_append(json_object_get(row, "nodes"), json_object_get(member, "name"));
}

static void merge_problems(const struct summing *s)
{
	AUTO_JSON json_t *by_text = json_object();
	const json_t *member, *problem;
	size_t m, p;

	json_array_foreach (s->reporters, m, member)
		json_array_foreach (reported(member, "problems"), p, problem)
			merge_problem(s, by_text, member, problem);
}

/* The members, and those of the reporters' peers that the site does not list. A new reference. */
static json_t *list_members(const struct summing *s)
{
	json_t *members = json_copy(json_object_get(s->site, "members")), *member, *peer;
	AUTO_JSON json_t *listed = json_object();
	const char *address;
	size_t i;

	json_array_foreach (members, i, member)
		json_object_set(listed, text_of(member, "address"), member);
	if (json_object_get(s->site, "services"))
		return members; /* the store lists all */
	json_array_foreach (s->reporters, i, member)
		json_object_foreach (reported(member, "peers"), address, peer)
			if (!json_object_get(listed, address))
				json_array_append_new(members,
						      json_pack("{ss ss}", "name", text_of(peer, "name"), "address", address));
	return members;
}

/* What the other nodes say of a member. */
struct hearsay {
	json_t *silent_to, *not_copied_by; /* their names */
	const char *why_not_copied;
	bool is_set_down, is_heard;
};

static void hearsay_clear(struct hearsay *said)
{
	json_decref(said->silent_to);
	json_decref(said->not_copied_by);
}

static struct hearsay ask_about(const struct summing *s, const json_t *member)
{
	struct hearsay said = {.silent_to = json_array(), .not_copied_by = json_array()};
	const json_t *other;
	size_t i;

	json_array_foreach (s->reporters, i, other) {
		const json_t *peer = json_object_get(reported(other, "peers"), text_of(member, "address"));

		said.is_set_down |= flag_of(peer, "down");
		said.is_heard |= json_is_false(json_object_get(peer, "silent"));
		if (flag_of(peer, "silent"))
			json_array_append(said.silent_to, json_object_get(other, "name"));
		if (json_text(peer, "no_copies")) {
			said.why_not_copied = json_text(peer, "no_copies");
			json_array_append(said.not_copied_by, json_object_get(other, "name"));
		}
	}
	return said;
}

static void judge_live_node(const struct summing *s, const json_t *member, const struct hearsay *said)
{
	const char *name = text_of(member, "name");

	if (json_array_size(said->silent_to) && !flag_of(member, "settles"))
		json_object_set(problem_add(s->problems, STATUS_WARNING, NULL, "fairlead doctor",
					    "node %s runs, but its data plane answers no probes; a firewall or a link drops the "
					    "tunnel's UDP port",
					    name),
				"nodes", said->silent_to);
	if (said->why_not_copied)
		json_object_set(problem_add(s->problems, STATUS_WARNING, NULL, "fairlead doctor",
					    "no flows are copied with node %s, which %s", name, said->why_not_copied),
				"nodes", said->not_copied_by);
}

/*
 *   the member                                   its state
 *   has answered                                 ready, drain or pause; older, if it knows no report
 *   is down by the mesh file, and is not asked   down
 *   answers no node's probes                     unreachable
 *   was asked, or the store has it as down       no-daemon, or down if no node probes it
 *   else                                         up: only its data plane is known
 */
static const char *judge_node(const struct summing *s, const json_t *member)
{
	__attribute__((cleanup(hearsay_clear))) struct hearsay said = ask_about(s, member);
	const char *name = text_of(member, "name"), *answer = text_of(member, "answer");
	const bool is_missed = !strcmp(answer, "missing");
	AUTO_JSON json_t *command = json_sprintf("fairlead node rm %s   # only if it has left for good", name);
	const char *removal = !strcmp(text_of(member, "role"), "worker") ? json_string_value(command) : NULL;

	if (json_text(member, "error"))
		problem_add(s->problems, STATUS_WARNING, NULL, "fairlead doctor   # on that node", "node %s: %s", name,
			    text_of(member, "error"));
	if (!strcmp(answer, "given")) {
		judge_live_node(s, member, &said);
		if (!json_object_get(member, "report") && !json_text(member, "error"))
			return "older";
		if (json_object_get(member, "report") && !reported(member, "rates"))
			return "no-daemon"; /* the command has read the tables by itself */
		return json_text(member, "availability") ?: "ready";
	}
	if (said.is_set_down && !is_missed && !json_object_get(s->site, "services"))
		return "down";
	if (json_array_size(said.silent_to) && !said.is_heard) {
		problem_add(s->problems, STATUS_WARNING, NULL, removal,
			    "node %s is unreachable: it is off, or a cable or link is down", name);
		return "unreachable";
	}
	if (is_missed && said.is_heard) {
		problem_add(s->problems, STATUS_WARNING, NULL, "systemctl status fairleadd; fairlead doctor   # on that node",
			    "node %s: its daemon does not answer: it is stopped, or a firewall or a small MTU cuts it off; "
			    "its kernel still forwards",
			    name);
		return "no-daemon";
	}
	if (is_missed) {
		problem_add(s->problems, STATUS_WARNING, NULL, removal,
			    "node %s does not answer: it is off, its cable is pulled, or its daemon is stopped", name);
		return "down";
	}
	judge_live_node(s, member, &said);
	return "up";
}

static bool contains(const json_t *array, const json_t *wanted)
{
	const json_t *item;
	size_t i;

	json_array_foreach (array, i, item)
		if (json_equal(item, wanted))
			return true;
	return false;
}

static json_t *held_by(const json_t *addresses, const json_t *name)
{
	json_t *held = json_array();
	const json_t *row;
	size_t i;

	json_array_foreach (addresses, i, row)
		if (contains(json_object_get(row, "holders"), name))
			json_array_append(held, json_object_get(row, "address"));
	return held;
}

static json_t *list_nodes(const struct summing *s, const json_t *members, const json_t *addresses)
{
	json_t *rows = json_array();
	const json_t *member;
	size_t i;

	json_array_foreach (members, i, member) {
		json_t *name = json_object_get(member, "name");

		json_array_append_new(rows, json_pack("{sO ss ss? ss so sO? sO?}", "name", name, "address",
						      text_of(member, "address"), "role", json_text(member, "role"), "state",
						      judge_node(s, member), "holds", held_by(addresses, name), "rates",
						      reported(member, "rates"), "survival", reported(member, "survival")));
	}
	return rows;
}

/* A node's word on itself counts before another's. */
static void merge_address(json_t *rows, const json_t *member, const json_t *said)
{
	AUTO_JSON json_t *key = json_sprintf("%s %s", text_of(said, "address"), text_of(said, "announce"));
	json_t *row;

	if (!key)
		return;
	if (!json_object_get(rows, json_string_value(key)))
		json_object_set_new(rows, json_string_value(key),
				    json_pack("{ss ss s[]}", "address", text_of(said, "address"), "announce",
					      text_of(said, "announce"), "holders"));
	row = json_object_get(rows, json_string_value(key));
	if (flag_of(said, "holds"))
		json_array_append(json_object_get(row, "holders"), json_object_get(member, "name"));
	else if (json_text(said, "holder"))
		json_object_set(row, "heard", json_object_get(said, "holder"));
	if (flag_of(said, "lapsed"))
		json_object_set_new(row, "lapsed", json_true());
}

/* A node does not know which of its peers export a route. */
static void judge_address(const struct summing *s, json_t *row)
{
	json_t *holders = json_object_get(row, "holders");
	const bool is_by_arp = !strcmp(text_of(row, "announce"), "arp");

	if (!json_array_size(holders) && flag_of(row, "lapsed") && (is_by_arp || s->is_whole))
		problem_add(s->problems, STATUS_CRITICAL, NULL, "fairlead doctor", "no node %s the address %s",
			    is_by_arp ? "holds" : "exports", text_of(row, "address"));
	if (is_by_arp && json_array_size(holders) > 1)
		json_object_set(problem_add(s->problems, STATUS_CRITICAL, NULL, "fairlead doctor",
					    "several nodes hold the address %s, because they do not hear each other on its link",
					    text_of(row, "address")),
				"nodes", holders);
	json_object_del(row, "lapsed");
}

static json_t *list_addresses(const struct summing *s)
{
	AUTO_JSON json_t *by_key = json_object();
	json_t *rows = json_array(), *row;
	const json_t *member, *said;
	const char *key;
	size_t m, a;

	json_array_foreach (s->reporters, m, member)
		json_array_foreach (reported(member, "addresses"), a, said)
			merge_address(by_key, member, said);
	json_object_foreach (by_key, key, row) {
		json_t *holders = json_object_get(row, "holders");

		if (!json_array_size(holders))
			json_array_append(holders, json_object_get(row, "heard"));
		json_object_del(row, "heard");
		json_array_append(rows, row);
	}
	return rows;
}

/* Whichever of the reporters were lost. null: none has servers. */
static json_t *judge_survival(const struct summing *s)
{
	json_t *verdict = json_null();
	const json_t *member;
	size_t i;

	json_array_foreach (s->reporters, i, member) {
		const json_t *survival = reported(member, "survival");

		if (!json_is_object(survival))
			continue;
		if (!flag_of(survival, "survives"))
			return json_false();
		verdict = json_true();
	}
	return verdict;
}

static json_t *sum_rates(const struct summing *s)
{
	json_t *sum = rates_json(NULL);
	const json_t *member;
	size_t i;

	json_array_foreach (s->reporters, i, member)
		rates_add(sum, reported(member, "rates"));
	return sum;
}

/* The nodes' series all end now, whatever their clocks say. */
static json_t *sum_series(const struct summing *s, enum rate rate)
{
	double sums[READINGS_SECONDS] = {0}; /* by age */
	json_t *series = json_array();
	const json_t *member;
	size_t i, longest = 0;

	json_array_foreach (s->reporters, i, member) {
		const json_t *values = json_object_get(reported(member, "history"), rate_names[rate]);
		const size_t count = json_array_size(values), seconds = MIN(count, READINGS_SECONDS);

		for (size_t age = 0; age < seconds; age++)
			sums[age] += json_number_value(json_array_get(values, count - 1 - age));
		longest = MAX(longest, seconds);
	}
	while (longest)
		json_array_append_new(series, rate_json(sums[--longest]));
	return series;
}

static json_t *sum_history(const struct summing *s)
{
	json_t *history = json_object();

	for (enum rate rate = 0; rate < RATES; rate++)
		json_object_set_new(history, rate_names[rate], sum_series(s, rate));
	return history;
}

/* The worst first. Each gets "nodes", which is empty where it is no single node's. */
static json_t *order_problems(const struct summing *s)
{
	json_t *ordered = json_array(), *problem;
	size_t i;

	for (enum status_level level = STATUS_CRITICAL; level > STATUS_OK; level--) {
		json_array_foreach (s->problems, i, problem) {
			if (status_level_of(problem) != level)
				continue;
			if (!json_object_get(problem, "nodes"))
				json_object_set_new(problem, "nodes", json_array());
			json_array_append(ordered, problem);
		}
	}
	return ordered;
}

json_t *status_sum_up(json_t *site, enum status_detail detail)
{
	AUTO_JSON json_t *reporters = json_array(), *problems = json_array();
	AUTO_JSON json_t *members = NULL, *addresses = NULL, *nodes = NULL, *services = NULL, *ordered = NULL;
	struct summing s = {.site = site, .reporters = reporters, .problems = problems};
	enum status_level level = STATUS_OK;
	json_t *member, *address;
	size_t i;

	json_array_foreach (json_object_get(site, "members"), i, member)
		if (json_is_object(json_object_get(member, "report")))
			json_array_append(reporters, member);
	members = list_members(&s);
	s.is_whole = json_array_size(reporters) == json_array_size(members);
	/* Causes come before their effects. */
	json_array_extend(problems, json_object_get(site, "problems"));
	addresses = list_addresses(&s);
	nodes = list_nodes(&s, members, addresses);
	merge_problems(&s);
	json_array_foreach (addresses, i, address)
		judge_address(&s, address);
	services = summary_services(&s);
	ordered = order_problems(&s);
	if (json_array_size(ordered))
		level = status_level_of(json_array_get(ordered, 0));
	return json_pack("{ss ss ss sI sb sO so so sO sO sO so*}", "level", status_level_name(level), "mode", text_of(site, "mode"),
			 "node", text_of(site, "node"), "time", json_number_or(site, "time", 0), "complete", s.is_whole, "problems",
			 ordered, "survives", judge_survival(&s), "rates", sum_rates(&s), "services", services, "addresses",
			 addresses, "nodes", nodes, "history", detail == STATUS_DETAILED ? sum_history(&s) : NULL);
}

json_t *status_of_node(const char *pin_dir, const char *run_dir, const char *mode, json_t *problems, enum status_detail detail,
		       struct error *error)
{
	AUTO_JSON json_t *report = status_report(pin_dir, run_dir, detail, error);
	AUTO_JSON json_t *site = NULL;
	const char *name = json_text(report, "name") ?: json_text(report, "address");
	json_t *status;

	if (!report)
		return NULL;
	site = json_pack("{ss ss sI sO* s[{ss ss ss sO}]}", "mode", mode, "node", name, "time", clock_wall_ns() / 1000000000,
			 "problems", problems, "members", "name", name, "address", json_text(report, "address"), "answer", "given",
			 "report", report);
	status = site ? status_sum_up(site, detail) : NULL;
	if (!status)
		error_set(error, -ENOMEM, "out of memory");
	return status;
}
