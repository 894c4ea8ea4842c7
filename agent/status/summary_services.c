// SPDX-License-Identifier: BSD-2-Clause
/* Each service as all of its directors see it. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "agent/status/rates.h"
#include "agent/status/summary_parts.h"

/* A failure now and then is no fault of the site. */
#define FAILURES_MIN  1.0 /* a second */
#define FAILURE_SHARE 0.05

/* One service while its directors are added. */
struct merging {
	const char *name;
	json_t *row;
	json_t *servers;     /* by name */
	const json_t *front; /* the director's view that clients meet; of several, the worst */
	json_int_t directors, faulty;
	enum status_level level;
};

/* It is bounded, so that no report makes a sum overflow. */
static json_int_t count_of(const json_t *view, const char *key)
{
	return MIN(MAX(json_number_or(view, key, 0), 0), (json_int_t)UINT32_MAX);
}

static bool is_more_telling(const json_t *view, const json_t *than)
{
	if (!than)
		return true;
	if (flag_of(view, "serves") != flag_of(than, "serves"))
		return flag_of(view, "serves");
	return count_of(view, "usable") < count_of(than, "usable");
}

/* Directors that copy their flows each count all connections. */
static void add_open(json_t *sum, const json_t *more, bool copies)
{
	const json_int_t open = count_of(sum, "open"), other = count_of(more, "open");

	json_object_set_new(sum, "open", json_integer(copies ? MAX(open, other) : open + other));
}

static int badness_of(const json_t *server)
{
	return flag_of(server, "faulty") + (json_text(server, "reason") != NULL);
}

/* A server has the worst state that a director gives it. "nodes" names those that cannot use it. */
static void merge_server(struct merging *m, json_t *server, const json_t *member)
{
	static const char *const keys[] = {"state",  "reason", "faulty",  "health",  "since",
					   "weight", "backup", "forward", "position"};
	const char *name = text_of(server, "server");
	json_t *row = json_object_get(m->servers, name);
	const bool is_worse = !row || badness_of(server) > badness_of(row);

	if (!row) {
		row = json_pack("{ss si so s[]}", "server", name, "open", 0, "rates", rates_json(NULL), "nodes");
		if (json_object_set_new(m->servers, name, row))
			return;
	}
	for (size_t i = 0; is_worse && i < sizeof(keys) / sizeof(keys[0]); i++)
		json_object_set(row, keys[i], json_object_get(server, keys[i]) ?: json_null());
	if (json_text(server, "reason"))
		json_array_append(json_object_get(row, "nodes"), json_object_get(member, "name"));
	add_open(row, server, json_is_true(reported(member, "copies")));
	rates_add(json_object_get(row, "rates"), json_object_get(server, "rates"));
}

static void merge_director(struct merging *m, const json_t *member)
{
	const json_t *view = json_object_get(reported(member, "services"), m->name);
	json_t *server;
	size_t i;

	if (!view)
		return;
	m->directors++;
	m->faulty = MAX(m->faulty, count_of(view, "faulty"));
	if (is_more_telling(view, m->front))
		m->front = view;
	add_open(m->row, view, json_is_true(reported(member, "copies")));
	rates_add(json_object_get(m->row, "rates"), json_object_get(view, "rates"));
	json_array_foreach (json_object_get(view, "servers"), i, server)
		merge_server(m, server, member);
}

static int compare_servers(const void *a, const void *b)
{
	const json_t *x = *(const json_t *const *)a, *y = *(const json_t *const *)b;
	const json_int_t left = count_of(x, "position"), right = count_of(y, "position");

	if (badness_of(x) != badness_of(y))
		return badness_of(y) - badness_of(x);
	if (left != right)
		return (left > right) - (left < right);
	return strverscmp(text_of(x, "server"), text_of(y, "server"));
}

/* A new array of the object's values. */
static json_t *sorted(json_t *object, int (*compare)(const void *a, const void *b))
{
	json_t **values = (json_t **)calloc(json_object_size(object) + 1, sizeof(json_t *));
	json_t *array = json_array(), *value;
	size_t count = 0;
	const char *key;

	if (!values)
		return array;
	json_object_foreach (object, key, value)
		values[count++] = value;
	qsort((void *)values, count, sizeof(json_t *), compare);
	for (size_t i = 0; i < count; i++)
		json_array_append(array, values[i]);
	free((void *)values);
	return array;
}

static json_t *list_servers(const struct merging *m)
{
	json_t *rows = sorted(m->servers, compare_servers), *row;
	size_t i;

	json_array_foreach (rows, i, row)
		json_object_del(row, "position");
	return rows;
}

/* "; 10.0.0.1: connection refused", for the first line that a monitor shows. */
static json_t *first_reason(const struct merging *m)
{
	const json_t *first = json_array_get(json_object_get(m->row, "servers"), 0);

	if (!json_text(first, "reason"))
		return json_string("");
	return json_sprintf("; %s: %s", text_of(first, "server"), text_of(first, "reason"));
}

/* The service's problem is that of the nodes that cannot use its worst server. */
static void blame(const struct merging *m, json_t *problem)
{
	json_t *nodes = json_object_get(json_array_get(json_object_get(m->row, "servers"), 0), "nodes");

	if (nodes && (json_int_t)json_array_size(nodes) < m->directors)
		json_object_set_new(problem, "nodes", json_copy(nodes));
}

static void judge_backends(const struct summing *s, const struct merging *m)
{
	AUTO_JSON json_t *reason = first_reason(m);
	const char *why = json_string_value(reason) ?: "";
	const char *kind = strcmp(text_of(m->front, "kind"), "servers") ? "backend" : "server";
	const json_int_t usable = count_of(m->front, "usable"), total = count_of(m->front, "total");
	const bool is_starting = count_of(m->front, "starting") && !count_of(m->front, "faulty");

	if (!total)
		problem_add(s->problems, STATUS_CRITICAL, m->name, NULL, "service %s has no %s", m->name, kind);
	else if (!usable && !is_starting)
		blame(m, problem_add(s->problems, STATUS_CRITICAL, m->name, "fairlead doctor", "service %s has no usable %s%s",
				     m->name, kind, why));
	else if (usable && usable == count_of(m->front, "backups") && !is_starting)
		blame(m, problem_add(s->problems, STATUS_WARNING, m->name, NULL, "service %s runs on its backup%s", m->name, why));
	else if (m->faulty)
		blame(m, problem_add(s->problems, STATUS_WARNING, m->name, NULL, "service %s: %lld of %lld %ss %s failed%s",
				     m->name, m->faulty, total, kind, m->faulty == 1 ? "has" : "have", why));
}

/* Where no backend is to blame. */
static void judge_failures(const struct summing *s, const struct merging *m)
{
	const json_t *rates = json_object_get(m->row, "rates");
	const double failures = rates_get(rates, RATE_FAILURES);

	if (!m->faulty && failures >= FAILURES_MIN && failures > FAILURE_SHARE * rates_get(rates, RATE_CONNECTIONS))
		problem_add(s->problems, STATUS_WARNING, m->name, "fairlead backends",
			    "service %s: its backends refuse or ignore %.0f handshakes a second", m->name, failures);
}

/* The store knows how many tasks there should be. */
static void judge_tasks(const struct summing *s, const struct merging *m, const json_t *stored)
{
	const json_int_t running = count_of(stored, "running"), desired = count_of(stored, "desired");

	json_object_set_new(m->row, "usable", json_integer(MAX(running - m->faulty, 0)));
	json_object_set_new(m->row, "total", json_integer(desired));
	if (running < desired && !flag_of(stored, "settles"))
		problem_add(s->problems, running ? STATUS_WARNING : STATUS_CRITICAL, m->name, "fairlead node ps",
			    "service %s: %lld of %lld tasks run", m->name, running, desired);
	else if (m->faulty)
		judge_backends(s, m);
}

/* Without the store, a service that is scaled to zero or being removed looks like one that has lost its tasks. */
static bool has_unknown_replicas(const struct summing *s, const struct merging *m)
{
	return !strcmp(text_of(s->site, "mode"), "cluster") && !strcmp(text_of(m->front, "kind"), "tasks");
}

static void judge(const struct summing *s, const struct merging *m, const json_t *stored)
{
	if (json_object_get(stored, "desired"))
		judge_tasks(s, m, stored);
	else if (m->front && (m->faulty || !has_unknown_replicas(s, m)))
		judge_backends(s, m);
	else if (!m->front && s->is_whole && !flag_of(stored, "settles"))
		problem_add(s->problems, STATUS_CRITICAL, m->name, "fairlead node ls   # does a node satisfy its constraints?",
			    "service %s: no node directs it", m->name);
	judge_failures(s, m);
}

static json_t *merge_service(const struct summing *s, const char *name)
{
	const json_t *stored = json_object_get(json_object_get(s->site, "services"), name);
	AUTO_JSON json_t *servers = json_object();
	struct merging m = {.name = name, .servers = servers};
	const char *kind = json_object_get(stored, "desired") ? "tasks" : "servers";
	const json_t *member;
	size_t i;

	m.row = json_pack("{ss si so}", "name", name, "open", 0, "rates", rates_json(NULL));
	json_array_foreach (s->reporters, i, member)
		merge_director(&m, member);
	json_object_update_new(m.row, json_pack("{ss so sI sI sI so}", "kind", json_text(m.front, "kind") ?: kind, "frontends",
						json_copy(json_object_get(m.front, "frontends")) ?: json_array(), "usable",
						count_of(m.front, "usable"), "total", count_of(m.front, "total"), "directors",
						m.directors, "servers", list_servers(&m)));
	judge(s, &m, stored);
	return m.row;
}

static int compare_names(const void *a, const void *b)
{
	return strverscmp(json_string_value(*(const json_t *const *)a), json_string_value(*(const json_t *const *)b));
}

static void add_names(json_t *names, json_t *services)
{
	const char *name;
	json_t *service;

	json_object_foreach (services, name, service)
		if (!json_object_get(names, name))
			json_object_set_new(names, name, json_string(name));
}

/* Of the stored services and the reported ones, sorted. A new reference. */
static json_t *list_names(const struct summing *s)
{
	AUTO_JSON json_t *names = json_object();
	const json_t *member;
	size_t i;

	add_names(names, json_object_get(s->site, "services"));
	json_array_foreach (s->reporters, i, member)
		add_names(names, reported(member, "services"));
	return sorted(names, compare_names);
}

/* A service has the level of its worst problem. */
static void set_levels(const struct summing *s, json_t *rows)
{
	const char *name;
	json_t *problem, *row;
	size_t i;

	json_object_foreach (rows, name, row)
		json_object_set_new(row, "level", json_string(status_level_name(STATUS_OK)));
	json_array_foreach (s->problems, i, problem) {
		row = json_object_get(rows, text_of(problem, "service"));
		if (row && status_level_of(problem) > status_level_of(row))
			json_object_set(row, "level", json_object_get(problem, "level"));
	}
}

json_t *summary_services(const struct summing *s)
{
	AUTO_JSON json_t *names = list_names(s), *by_name = json_object();
	json_t *rows = json_array();
	const json_t *name;
	size_t i;

	json_array_foreach (names, i, name) {
		json_t *row = merge_service(s, json_string_value(name));

		json_object_set(by_name, json_string_value(name), row);
		json_array_append_new(rows, row);
	}
	set_levels(s, by_name);
	return rows;
}
