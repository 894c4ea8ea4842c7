// SPDX-License-Identifier: BSD-2-Clause
#include "agent/status/screen.h"

#include <ctype.h>
#include <string.h>
#include <sys/param.h>

#include "agent/status/rates.h"
#include "agent/status/summary_parts.h"

enum { ROWS_MAX = 10, NODES_MAX = 16, NAMES_MAX = 3, COLUMNS_MAX = 8 };

/* rows: arrays of strings. A column is as wide as its widest cell. */
static void print_table(const json_t *rows, FILE *out)
{
	size_t widths[COLUMNS_MAX] = {0}, r, c;
	const json_t *row, *cell;

	json_array_foreach (rows, r, row)
		json_array_foreach (row, c, cell)
			widths[c] = MAX(widths[c], json_string_length(cell));
	fputc('\n', out);
	json_array_foreach (rows, r, row) {
		json_array_foreach (row, c, cell) {
			if (c + 1 < json_array_size(row))
				fprintf(out, "%-*s  ", (int)widths[c], json_string_value(cell));
			else
				fprintf(out, "%s\n", json_string_value(cell));
		}
	}
}

static void print_rest(size_t shown, size_t all, const char *where, FILE *out)
{
	if (all > shown)
		fprintf(out, "and %zu more; see %s\n", all - shown, where);
}

/* "a, b, c and 4 more", or "-". */
static json_t *names_text(const json_t *names)
{
	json_t *text = json_string(json_array_size(names) ? "" : "-");

	for (size_t i = 0; i < json_array_size(names) && i <= NAMES_MAX; i++) {
		AUTO_JSON json_t *before = text;
		const char *so_far = json_string_value(before) ?: "";

		if (i == NAMES_MAX)
			text = json_sprintf("%s and %zu more", so_far, json_array_size(names) - NAMES_MAX);
		else
			text = json_sprintf("%s%s%s", so_far, i ? ", " : "", json_string_value(json_array_get(names, i)) ?: "");
	}
	return text;
}

static json_t *count_text(const json_t *rates, enum rate rate)
{
	const double value = rates_get(rates, rate);

	if (!json_is_object(rates))
		return json_string("-");
	return json_sprintf("%.*f", value > 0 && value < 10 ? 1 : 0, value);
}

static json_t *bytes_text(const json_t *rates, enum rate rate)
{
	static const char *const units[] = {"B", "kB", "MB", "GB"};
	double value = rates_get(rates, rate);
	size_t unit = 0;

	for (; value >= 999.5 && unit + 1 < sizeof(units) / sizeof(units[0]); unit++)
		value /= 1000;
	return json_sprintf("%.*f %s/s", unit && value < 9.95 ? 1 : 0, value, units[unit]);
}

static const char *plural(json_int_t count)
{
	return count == 1 ? "" : "s";
}

static void print_health(const json_t *status, FILE *out)
{
	const json_int_t services = (json_int_t)json_array_size(json_object_get(status, "services"));
	const json_int_t nodes = (json_int_t)json_array_size(json_object_get(status, "nodes"));
	json_int_t usable = 0, total = 0;
	const json_t *service;
	size_t i;

	json_array_foreach (json_object_get(status, "services"), i, service) {
		usable += json_number_or(service, "usable", 0);
		total += json_number_or(service, "total", 0);
	}
	fprintf(out, "%lld service%s, %lld of %lld backend%s usable, %lld node%s\n", services, plural(services), usable, total,
		plural(total), nodes, plural(nodes));
}

static void print_problem_text(const json_t *problem, FILE *out)
{
	const json_t *nodes = json_object_get(problem, "nodes");
	AUTO_JSON json_t *names = names_text(nodes);

	fputs(text_of(problem, "text"), out);
	if (json_array_size(nodes) && names)
		fprintf(out, " (on %s)", json_string_value(names));
}

static void print_verdict(const json_t *status, FILE *out)
{
	const json_t *problems = json_object_get(status, "problems");

	for (const char *letter = text_of(status, "level"); *letter; letter++)
		fputc(toupper((unsigned char)*letter), out);
	fputs(": ", out);
	if (!json_array_size(problems)) {
		print_health(status, out);
		return;
	}
	print_problem_text(json_array_get(problems, 0), out);
	if (json_array_size(problems) > 1)
		fprintf(out, "; and %zu more", json_array_size(problems) - 1);
	fputc('\n', out);
}

static json_t *service_cells(const json_t *service)
{
	const json_t *rates = json_object_get(service, "rates");
	const bool has_servers = !strcmp(text_of(service, "kind"), "servers");

	return json_pack("[sooooooo]", text_of(service, "name"), names_text(json_object_get(service, "frontends")),
			 json_sprintf("%lld of %lld", json_number_or(service, "usable", 0), json_number_or(service, "total", 0)),
			 has_servers ? json_sprintf("%lld", json_number_or(service, "open", 0)) : json_string("-"),
			 count_text(rates, RATE_CONNECTIONS), count_text(rates, RATE_FAILURES), bytes_text(rates, RATE_BYTES_IN),
			 bytes_text(rates, RATE_BYTES_OUT));
}

/* The worst first, so that a list that is cut has them. */
static void print_services(const json_t *services, FILE *out)
{
	AUTO_JSON json_t *rows =
	    json_pack("[[ssssssss]]", "SERVICE", "FRONTENDS", "USABLE", "OPEN", "NEW/S", "FAILED/S", "IN", "OUT");
	const json_t *service;
	size_t i;

	for (int level = STATUS_CRITICAL; level >= STATUS_OK; level--)
		json_array_foreach (services, i, service)
			if ((int)status_level_of(service) == level && json_array_size(rows) <= ROWS_MAX)
				json_array_append_new(rows, service_cells(service));
	if (json_array_size(services))
		print_table(rows, out);
	print_rest(ROWS_MAX, json_array_size(services), "fairlead status --json", out);
}

static json_t *server_cells(const json_t *service, const json_t *server)
{
	const json_t *nodes = json_object_get(server, "nodes");
	const bool is_everywhere = (json_int_t)json_array_size(nodes) == json_number_or(service, "directors", 0);

	return json_pack("[sssos]", text_of(service, "name"), text_of(server, "server"), text_of(server, "state"),
			 is_everywhere ? json_string("all") : names_text(nodes), text_of(server, "reason"));
}

static void add_servers(json_t *rows, const json_t *service, bool faulty)
{
	const json_t *server;
	size_t i;

	json_array_foreach (json_object_get(service, "servers"), i, server)
		if (json_text(server, "reason") && flag_of(server, "faulty") == faulty && json_array_size(rows) <= ROWS_MAX)
			json_array_append_new(rows, server_cells(service, server));
}

static void print_servers(const json_t *services, FILE *out)
{
	AUTO_JSON json_t *rows = json_pack("[[sssss]]", "SERVICE", "NOT USABLE", "STATE", "ON NODES", "REASON");
	const json_t *service;
	size_t i, unusable = 0;

	json_array_foreach (services, i, service) {
		const json_int_t missing = json_number_or(service, "total", 0) - json_number_or(service, "usable", 0);

		add_servers(rows, service, true);
		unusable += MAX((size_t)MAX(missing, 0), json_array_size(json_object_get(service, "servers")));
	}
	json_array_foreach (services, i, service)
		add_servers(rows, service, false);
	if (json_array_size(rows) == 1)
		return;
	print_table(rows, out);
	if (json_array_size(rows) > ROWS_MAX)
		print_rest(ROWS_MAX, unusable, "fairlead server ls", out);
}

static json_t *survival_text(const json_t *survival)
{
	if (!json_is_object(survival))
		return json_string("-");
	if (flag_of(survival, "survives"))
		return json_string("survive");
	return json_sprintf("break (%s)", text_of(survival, "reason"));
}

static json_t *node_cells(const json_t *node)
{
	const json_t *rates = json_object_get(node, "rates");

	return json_pack("[sssoooo]", text_of(node, "name"), text_of(node, "state"), json_text(node, "role") ?: "-",
			 names_text(json_object_get(node, "holds")), count_text(rates, RATE_CONNECTIONS),
			 count_text(rates, RATE_FAILURES), survival_text(json_object_get(node, "survival")));
}

static bool is_plain(const json_t *node)
{
	return !strcmp(text_of(node, "state"), "ready") && !json_array_size(json_object_get(node, "holds"));
}

static void print_nodes(const json_t *nodes, FILE *out)
{
	AUTO_JSON json_t *rows =
	    json_pack("[[sssssss]]", "NODE", "STATE", "ROLE", "HOLDS", "NEW/S", "FAILED/S", "IF LOST, CONNECTIONS");
	const bool is_cut = json_array_size(nodes) > NODES_MAX;
	const json_t *node;
	size_t i;

	json_array_foreach (nodes, i, node)
		if ((!is_cut || !is_plain(node)) && json_array_size(rows) <= NODES_MAX)
			json_array_append_new(rows, node_cells(node));
	print_table(rows, out);
	print_rest(json_array_size(rows) - 1, json_array_size(nodes), "fairlead node ls", out);
}

static bool is_problem(const json_t *problems, const char *text)
{
	const json_t *problem;
	size_t i;

	json_array_foreach (problems, i, problem)
		if (!strcmp(text_of(problem, "text"), text))
			return true;
	return false;
}

/* A configuration that does not survive is no problem, but the reader may not know of it. */
static void print_notes(const json_t *status, FILE *out)
{
	const json_t *node;
	size_t i;

	json_array_foreach (json_object_get(status, "nodes"), i, node) {
		const json_t *survival = json_object_get(node, "survival");

		if (strcmp(text_of(survival, "reason"), "configuration") != 0)
			continue;
		if (!is_problem(json_object_get(status, "problems"), text_of(survival, "text")))
			fprintf(out, "%s: %s\n", text_of(node, "name"), text_of(survival, "text"));
		break;
	}
	if (!flag_of(status, "complete"))
		fputs("The figures lack the nodes that show none.\n", out);
}

static void print_problems(const json_t *problems, FILE *out)
{
	if (json_array_size(problems))
		fputc('\n', out);
	for (size_t i = 0; i < json_array_size(problems) && i < ROWS_MAX; i++) {
		const json_t *problem = json_array_get(problems, i);

		fprintf(out, "%-8s  ", text_of(problem, "level"));
		print_problem_text(problem, out);
		fputc('\n', out);
		if (json_text(problem, "cure"))
			fprintf(out, "%-8s  $ %s\n", "", text_of(problem, "cure"));
	}
	print_rest(ROWS_MAX, json_array_size(problems), "fairlead status --json", out);
}

void status_print(const json_t *status, FILE *out)
{
	print_verdict(status, out);
	print_services(json_object_get(status, "services"), out);
	print_servers(json_object_get(status, "services"), out);
	print_nodes(json_object_get(status, "nodes"), out);
	print_notes(status, out);
	print_problems(json_object_get(status, "problems"), out);
}
