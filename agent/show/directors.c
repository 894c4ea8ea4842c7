// SPDX-License-Identifier: BSD-2-Clause
#include "agent/show/directors.h"

#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "agent/command/command.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"

enum { NAME_SIZE = 320 }; /* an address, a port and a name of DNS */

static bool is_one_of(const char *text, const char *one, const char *other)
{
	return text && (!strcmp(text, one) || !strcmp(text, other));
}

const char *directors_common_reason(const json_t *row)
{
	const json_t *directors = json_object_get(row, "directors"), *director;
	const json_t *first = json_object_get(json_array_get(directors, 0), "reason");
	size_t i;

	json_array_foreach (directors, i, director)
		if (!json_equal(json_object_get(director, "reason"), first))
			return NULL;
	return json_string_value(first);
}

static bool has_verdict(const json_t *row)
{
	const json_t *director;
	size_t i;

	json_array_foreach (json_object_get(row, "directors"), i, director)
		if (!is_one_of(json_text(director, "state"), "unknown", "absent"))
			return true;
	return false;
}

static bool awaits_check(const json_t *row)
{
	const json_t *director;
	size_t i;

	json_array_foreach (json_object_get(row, "directors"), i, director)
		if (!strcmp(json_text(director, "reason") ?: "", "not checked yet"))
			return true;
	return false;
}

const char *directors_status(const json_t *row)
{
	const char *state = json_text(row, "state") ?: "", *reason = directors_common_reason(row);

	if (strcmp(state, "active") != 0)
		return state;
	if (!json_number_or(row, "weight", 1))
		return "drain";
	if (json_number_or(row, "up", 0))
		return state;
	if (!has_verdict(row))
		return "unknown";
	if (awaits_check(row))
		return "starting";
	return is_one_of(reason, "ejected", "no-route") ? reason : "failed";
}

void directors_up_on(const json_t *row, char text[DIRECTORS_UP_SIZE])
{
	snprintf(text, DIRECTORS_UP_SIZE, "%lld of %zu nodes", json_number_or(row, "up", 0),
		 json_array_size(json_object_get(row, "directors")));
}

/* NULL: the director agrees with the row. */
static const char *dissent_of(const json_t *director, const json_t *row)
{
	const char *reason = json_text(director, "reason");

	if (reason)
		return reason;
	if (!json_equal(json_object_get(director, "state"), json_object_get(row, "state")))
		return json_text(director, "state");
	if (json_number_or(director, "weight", 0) != json_number_or(row, "weight", 0))
		return "another weight";
	return NULL;
}

/* Directors that say the same come together. */
char *directors_dissent(const json_t *row)
{
	AUTO_JSON json_t *notes = json_object();
	const char *note, *before = "";
	json_t *director, *nodes;
	char *text = NULL;
	size_t i, size;
	FILE *out = open_memstream(&text, &size);

	if (!out)
		return NULL;
	json_array_foreach (json_object_get(row, "directors"), i, director) {
		note = dissent_of(director, row);
		if (note)
			json_object_set_new(notes, note,
					    json_sprintf("%s, %s", json_text(notes, note) ?: "", json_text(director, "node")));
	}
	json_object_foreach (notes, note, nodes) {
		fprintf(out, "%s%s: %s", before, json_string_value(nodes) + strlen(", "), note);
		before = "; ";
	}
	fclose(out);
	return text;
}

static const char *name_of(const json_t *row, char text[NAME_SIZE])
{
	const char *server = json_text(row, "server") ?: "";

	if (!json_text(row, "name"))
		return server;
	snprintf(text, NAME_SIZE, "%s (%s)", server, json_text(row, "name"));
	return text;
}

static void print_table(const json_t *rows)
{
	int service_width = show_wider(0, "SERVICE"), name_width = show_wider(0, "SERVER");
	char name[NAME_SIZE], up[DIRECTORS_UP_SIZE];
	const json_t *row;
	size_t i;

	json_array_foreach (rows, i, row) {
		service_width = show_wider(service_width, json_text(row, "service") ?: "");
		name_width = show_wider(name_width, name_of(row, name));
	}
	printf("%-*s  %-*s  %-8s %6s %7s  %-14s  %s\n", service_width, "SERVICE", name_width, "SERVER", "STATE", "WEIGHT", "ACTIVE",
	       "UP ON", "NOTE");
	json_array_foreach (rows, i, row) {
		AUTO_FREE char *note = directors_dissent(row);

		directors_up_on(row, up);
		printf("%-*s  %-*s  %-8s %6lld %7lld  ", service_width, json_text(row, "service") ?: "", name_width,
		       name_of(row, name), directors_status(row), json_number_or(row, "weight", 0),
		       json_number_or(row, "connections", 0));
		if (note && *note)
			printf("%-14s  %s\n", up, note);
		else
			puts(up);
	}
}

int directors_print(const struct cli *cli, json_t *rows)
{
	const size_t limit = (size_t)cli_number(cli, "limit");
	json_t *row;
	size_t i;

	while (limit && json_array_size(rows) > limit)
		json_array_remove(rows, json_array_size(rows) - 1);
	if (!cli->json) {
		print_table(rows);
		return 0;
	}
	json_array_foreach (rows, i, row)
		json_object_set_new(row, "status", json_string(directors_status(row)));
	return cli_print_json(json_incref(rows));
}

/* NULL: it is up. */
static const char *why_down(const struct server_row *row)
{
	if (row->check && !row->check->usable)
		return *row->check->health.reason ? row->check->health.reason : "not checked yet";
	if (!row->entry.ifindex)
		return "no-route";
	return is_one_of(row->state, "failed", "ejected") ? row->state : NULL;
}

static json_t *row_of(const struct server_row *row, const char *node)
{
	const char *state = row->known && !lb_server_is_removed(row->entry.state) ? row->known->state : "removed";
	const char *reason = why_down(row);
	const json_int_t weight = row->entry.weight, connections = row->active;

	return json_pack("{ss ss ss sI si sI sI s[{ss sb ss sI sI ss*}]}", "service", row->service, "server", row->name, "state",
			 state, "weight", weight, "up", !reason, "connections", connections, "uses", (json_int_t)row->uses,
			 "directors", "node", node, "up", !reason, "state", state, "weight", weight, "connections", connections,
			 "reason", reason);
}

int show_as_director(const struct show *s)
{
	AUTO_JSON json_t *rows = json_array();
	struct server_list list = s->servers;
	char node[HOST_NAME_MAX + 1] = "";

	if (s->json && server_list_count_uses(&list, s->view))
		return cli_fail(s->cli, "fairlead: out of memory");
	gethostname(node, sizeof(node) - 1);
	for (const struct server_row *row = list.rows; row < list.rows + list.count; row++)
		if (show_is_wanted(s, row->service) && !row->is_reply_only)
			json_array_append_new(rows, row_of(row, node));
	return directors_print(s->cli, rows);
}
