// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/tasks.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "agent/cli/listing.h"
#include "agent/cli/output/human.h"

enum { ERROR_MAX = 30 };

struct task {
	const json_t *task;
	char *name; /* owned */
	const char *created;
	size_t place; /* in the server's answer, which decides last */
};

static const struct column columns[] = {
    {"ID", "ID", false},
    {"Name", "NAME", false},
    {"Image", "IMAGE", false},
    {"Node", "NODE", false},
    {"DesiredState", "DESIRED STATE", false},
    {"CurrentState", "CURRENT STATE", false},
    {"Error", "ERROR", false},
    {"Ports", "PORTS", false},
    {0},
};

static int compare(const void *a, const void *b)
{
	const struct task *one = a, *other = b;
	int order = natural_compare(one->name, other->name);

	order = order ?: strcmp(one->name, other->name) ?: strcmp(other->created, one->created);
	return order ?: (one->place > other->place) - (one->place < other->place);
}

/* "web.2", or for a service with one task on each node "web.NODE". */
static char *name_of(struct resolver *resolver, const json_t *task)
{
	const char *service = resolve_service(resolver, json_text(task, "ServiceID") ?: "");
	const json_int_t slot = json_number_or(task, "Slot", 0);
	char *name;
	int length;

	if (slot)
		length = asprintf(&name, "%s.%lld", service, (long long)slot);
	else
		length = asprintf(&name, "%s.%s", service, json_text(task, "NodeID") ?: "");
	return length < 0 ? NULL : name;
}

/* "Running 2 minutes ago" */
static json_t *state_of(const json_t *status)
{
	AUTO_JSON json_t *state = human_capital(json_text(status, "State") ?: "");
	char ago[HUMAN_SIZE];

	human_ago(json_text(status, "Timestamp"), ago);
	*ago = (char)tolower((unsigned char)*ago);
	return json_sprintf("%s %s", json_string_value(state), ago);
}

static json_t *error_of(const json_t *status, bool whole)
{
	const char *error = json_text(status, "Err") ?: "";
	AUTO_JSON json_t *cut = NULL;

	if (!*error)
		return json_string("");
	cut = whole || strlen(error) <= ERROR_MAX
		  ? json_string(error)
		  : json_sprintf("%.*s\u2026", ERROR_MAX - 1, error);
	return json_sprintf("\"%s\"", json_string_value(cut));
}

static json_t *ports_of(const json_t *status)
{
	AUTO_FREE char *text = NULL;
	const json_t *port;
	size_t size, i;
	FILE *out = open_memstream(&text, &size);

	if (!out)
		return NULL;
	json_array_foreach (json_object_get(json_object_get(status, "PortStatus"), "Ports"), i,
			    port)
		fprintf(out, "%s*:%lld->%lld/%s", i ? "," : "",
			(long long)json_number_or(port, "PublishedPort", 0),
			(long long)json_number_or(port, "TargetPort", 0),
			json_text(port, "Protocol") ?: "");
	fclose(out);
	return json_string(text);
}

static json_t *row_of(struct resolver *resolver, const struct task *task, bool older, bool table,
		      bool whole)
{
	const json_t *status = json_object_get(task->task, "Status");
	const char *id = json_text(task->task, "ID") ?: "";
	const char *image =
	    json_text(json_object_get(json_object_get(task->task, "Spec"), "ContainerSpec"),
		      "Image")
		?: "";

	return json_pack("{so so so ss so so so so}", "ID", whole ? json_string(id) : human_id(id),
			 "Name", json_sprintf("%s%s", older && table ? " \\_ " : "", task->name),
			 "Image", whole ? json_string(image) : human_image(image), "Node",
			 resolve_node(resolver, json_text(task->task, "NodeID") ?: ""),
			 "DesiredState", human_capital(json_text(task->task, "DesiredState") ?: ""),
			 "CurrentState", state_of(status), "Error", error_of(status, whole),
			 "Ports", ports_of(status));
}

int tasks_print(struct cli *cli, const json_t *tasks)
{
	const bool whole = cli_true(cli, "no-trunc");
	const char *format = cli_text(cli, "format");
	const size_t count = json_array_size(tasks);
	AUTO_FREE struct task *sorted = calloc(count + 1, sizeof(*sorted));
	json_t *rows = json_array(), *task;
	struct resolver resolver;
	size_t i;

	if (!sorted)
		return cli_fail(cli, "out of memory");
	resolver_open(&resolver, cli, cli_true(cli, "no-resolve"));
	json_array_foreach (tasks, i, task) {
		sorted[i] = (struct task){task, name_of(&resolver, task),
					  json_text(task, "CreatedAt") ?: "", i};
		if (!sorted[i].name)
			return cli_fail(cli, "out of memory");
	}
	qsort(sorted, count, sizeof(*sorted), compare);
	for (i = 0; i < count; i++)
		json_array_append_new(rows,
				      row_of(&resolver, &sorted[i],
					     i && !strcmp(sorted[i].name, sorted[i - 1].name),
					     !*format || !strncmp(format, "table", 5), whole));
	for (i = 0; i < count; i++)
		free(sorted[i].name);
	resolver_close(&resolver);
	return listing_print(cli, columns, "ID", rows);
}

const struct flag task_flags[] = {
    {"filter", 'f', &flag_filter, "Only tasks that fit: name=value"},
    {"format", 0, &flag_string, "table, json, or a template"},
    {"no-resolve", 0, &flag_bool, "Show IDs in place of names"},
    {"no-trunc", 0, &flag_bool, "Show everything in full"},
    {"quiet", 'q', &flag_bool, "Only task IDs"},
    {0},
};
