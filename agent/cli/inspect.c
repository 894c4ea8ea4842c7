// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/inspect.h"

#include <ctype.h>
#include <string.h>

#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "agent/cli/api.h"
#include "agent/cli/listing.h"

static void new_line(int depth, FILE *out)
{
	fprintf(out, "\n%*s", depth * 4, "");
}

void inspect_indent(const char *text, size_t size, FILE *out)
{
	const char *end = text + size;
	bool inside = false, fresh = false;
	int depth = 0;

	for (; text < end; text++) {
		if (inside) {
			fputc(*text, out);
			if (*text == '\\' && text + 1 < end)
				fputc(*++text, out);
			else
				inside = *text != '"';
			continue;
		}
		if (isspace((unsigned char)*text))
			continue;
		if (*text == '}' || *text == ']') {
			depth--;
			if (!fresh)
				new_line(depth, out);
		} else if (fresh) {
			new_line(depth, out);
		}
		fresh = *text == '{' || *text == '[';
		inside = *text == '"';
		depth += fresh;
		fputc(*text, out);
		if (*text == ',')
			new_line(depth, out);
		if (*text == ':')
			fputc(' ', out);
	}
}

int inspect_print(struct cli *cli, const struct inspect *inspect)
{
	const char *format = cli_text(cli, "format");
	const bool pretty = inspect->pretty && cli_true(cli, "pretty"),
		   json = !strcmp(format, "json");
	AUTO_FREE char *all = NULL, *complaints = NULL;
	size_t all_size, complaints_size, size;
	FILE *out = open_memstream(&all, &all_size),
	     *errors = open_memstream(&complaints, &complaints_size);
	int code = 0, found = 0;

	if (!out || !errors)
		return cli_fail(cli, "out of memory");
	if (pretty && *format)
		return cli_fail(cli, "--format is incompatible with human friendly format");
	fputc('[', out);
	for (size_t i = 0; i < cli->arg_count; i++) {
		AUTO_JSON json_t *thing = NULL;

		if (inspect->get(cli, cli->args[i], &thing)) {
			if (inspect->missing && api_status(cli->api) == 404)
				fprintf(errors, "%s: %s\n", inspect->missing, cli->args[i]);
			else
				fprintf(errors, "%s\n", api_error(cli->api));
			code = 1;
			continue;
		}
		if (pretty) {
			inspect->pretty(cli, thing, stdout);
		} else if (*format && !json) {
			if (listing_print_one(cli, format, thing)) {
				code = 1;
				continue;
			}
		} else {
			const char *text = api_text(cli->api, &size);

			fprintf(out, "%s%.*s", found ? "," : "", (int)size, text);
		}
		found++;
	}
	fputc(']', out);
	fclose(out);
	fclose(errors);
	if (json) {
		puts(all);
	} else if (!pretty && !*format) {
		inspect_indent(all, all_size, stdout);
		putchar('\n');
	} else if (!pretty && !found) {
		putchar('\n');
	}
	fputs(complaints, stderr);
	return code;
}

#define FORMAT                                                                                     \
	{                                                                                          \
		"format", 'f', &flag_string, "json, or a template"                                 \
	}

const struct flag inspect_flags[] = {FORMAT, {0}};
const struct flag inspect_flags_pretty[] = {
    FORMAT, {"pretty", 0, &flag_bool, "For people to read"}, {0}};
