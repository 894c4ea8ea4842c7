// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/listing.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "agent/cli/output/table.h"
#include "control/base/template/template.h"

/* A shell leaves \t and \n in a template as they are typed. */
static char *unescape(const char *format)
{
	char *text = strdup(format), *to = text;

	for (const char *from = text; text && *from; from++) {
		if (*from == '\\' && (from[1] == 't' || from[1] == 'n'))
			*to++ = *++from == 't' ? '\t' : '\n';
		else
			*to++ = *from;
	}
	if (text)
		*to = 0;
	return text;
}

static char *standard_table(const struct column *columns)
{
	char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	for (const struct column *column = columns; out && column->field; column++)
		if (!column->hidden)
			fprintf(out, "%s{{.%s}}", column == columns ? "" : "\t", column->field);
	if (out)
		fclose(out);
	return text;
}

static int write_rows(const char *format, const json_t *rows, const json_t *heads, FILE *out,
		      struct error *error)
{
	const json_t *row;
	size_t i;
	int code = 0;

	if (heads) {
		code = template_write(format, heads, true, out, error);
		fputc('\n', out);
	}
	json_array_foreach (rows, i, row) {
		code = code ?: template_write(format, row, false, out, error);
		fputc('\n', out);
	}
	return code;
}

static json_t *heads_of(const struct column *columns)
{
	json_t *heads = json_object();

	for (; columns->field; columns++)
		json_object_set_new(heads, columns->field, json_string(columns->head));
	return heads;
}

/* As Go prints a map: names in their order, and < > & so that HTML may hold them. */
static int write_json(const json_t *rows)
{
	const json_t *row;
	size_t i;

	json_array_foreach (rows, i, row) {
		AUTO_FREE char *text = NULL;

		json_object_del((json_t *)row, "Label"); /* a method in Go */
		text = json_dumps(row, JSON_COMPACT | JSON_SORT_KEYS);

		for (const char *at = text ?: ""; *at; at++)
			if (strchr("<>&", *at))
				printf("\\u%04x", *at);
			else
				putchar(*at);
		putchar('\n');
	}
	return 0;
}

struct place {
	json_t *row; /* first: compare gets a pointer to it */
	size_t index;
	int (*compare)(const void *a, const void *b);
};

/* Those that are alike stay as they came. */
static int compare_places(const void *a, const void *b)
{
	const struct place *one = a, *other = b;

	return one->compare(a, b) ?: (one->index > other->index) - (one->index < other->index);
}

void listing_sort(json_t *rows, int (*compare)(const void *a, const void *b))
{
	const size_t count = json_array_size(rows);
	AUTO_FREE struct place *places = calloc(count + 1, sizeof(*places));

	if (!places)
		return;
	for (size_t i = 0; i < count; i++)
		places[i] = (struct place){json_incref(json_array_get(rows, i)), i, compare};
	qsort(places, count, sizeof(*places), compare_places);
	for (size_t i = 0; i < count; i++)
		json_array_set_new(rows, i, places[i].row);
}

void listing_write_labels(const json_t *labels, FILE *out)
{
	const char *name;
	json_t *value;

	if (json_object_size(labels))
		fputs("Labels:\n", out);
	json_object_foreach ((json_t *)labels, name, value)
		fprintf(out, " - %s%s%s\n", name, *json_string_value(value) ? "=" : "",
			json_string_value(value));
}

int listing_print(struct cli *cli, const struct column *columns, const char *quiet, json_t *rows)
{
	AUTO_JSON json_t *own_rows = rows, *heads = NULL;
	AUTO_FREE char *format = NULL, *text = NULL;
	const char *given = cli_text(cli, "format");
	struct error error = {0};
	const json_t *row;
	size_t size, i;
	FILE *out;
	int code;

	if (cli_true(cli, "quiet") && !*given) {
		json_array_foreach (rows, i, row)
			puts(json_text(row, quiet) ?: "");
		return 0;
	}
	if (!strcmp(given, "json") || !strcmp(given, "{{json .}}"))
		return write_json(rows);
	if (!*given || !strcmp(given, "table")) {
		format = standard_table(columns);
		heads = heads_of(columns);
	} else if (!strncmp(given, "table ", 6)) {
		format = unescape(given + 6 + strspn(given + 6, " "));
		heads = heads_of(columns);
	} else {
		format = unescape(given);
	}
	out = open_memstream(&text, &size);
	if (!format || !out)
		return cli_fail(cli, "out of memory");
	code = write_rows(format, rows, heads, out, &error);
	fclose(out);
	if (code)
		return cli_fail(cli, "%s", error.message);
	if (heads)
		table_write(text, stdout);
	else
		fputs(text, stdout);
	return 0;
}

int listing_print_one(struct cli *cli, const char *format, const json_t *thing)
{
	AUTO_FREE char *template = unescape(strcmp(format, "json") ? format : "{{json .}}");
	struct error error = {0};

	if (!template)
		return cli_fail(cli, "out of memory");
	if (template_write(template, thing, false, stdout, &error))
		return cli_fail(cli, "%s", error.message);
	putchar('\n');
	return 0;
}

#define FORMAT                                                                                     \
	{                                                                                          \
		"format", 0, &flag_string, "table, json, or a template"                            \
	}
#define FILTER                                                                                     \
	{                                                                                          \
		"filter", 'f', &flag_filter, "Only what fits: name=value"                          \
	}
#define QUIET                                                                                      \
	{                                                                                          \
		"quiet", 'q', &flag_bool, "Only IDs or names"                                      \
	}

const struct flag listing_flags[] = {FILTER, FORMAT, QUIET, {0}};
const struct flag listing_flags_long[] = {
    FILTER, FORMAT, {"no-trunc", 0, &flag_bool, "Show everything in full"}, QUIET, {0}};
