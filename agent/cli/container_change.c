// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/container_change.h"

#include <stdio.h>

#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "agent/cli/api.h"
#include "agent/cli/output/table.h"

enum { TOP_WIDTH_MIN = 20 };

int container_diff(struct cli *cli)
{
	static const char kinds[] = "CAD";
	AUTO_JSON json_t *changes = NULL;
	const json_t *change;
	size_t i;

	if (api_get(cli->api, NULL, &changes, "containers", cli->args[0], "changes"))
		return cli_fail_api(cli);
	json_array_foreach (changes, i, change) {
		const json_int_t kind = json_number_or(change, "Kind", 0);

		printf("%c %s\n", kind >= 0 && kind < 3 ? kinds[kind] : '?',
		       json_text(change, "Path") ?: "");
	}
	return 0;
}

int container_rename(struct cli *cli)
{
	if (!*cli->args[0] || !*cli->args[1])
		return cli_fail(cli, "Error: Neither old nor new names may be empty");
	if (!api_post(cli->api, json_pack("{ss}", "name", cli->args[1]), NULL, NULL, "containers",
		      cli->args[0], "rename"))
		return 0;
	cli_fail_api(cli);
	return cli_fail(cli, "Error: failed to rename container named %s", cli->args[0]);
}

static int remove_one(struct cli *cli, const char *name)
{
	static const char *const flags[][2] = {
	    {"force", "force"}, {"link", "link"}, {"volumes", "v"}};
	json_t *query = json_object();

	for (size_t i = 0; i < 3; i++) {
		if (cli_true(cli, flags[i][0]))
			json_object_set_new(query, flags[i][1], json_string("1"));
	}
	if (api_delete(cli->api, query, "containers", name))
		return cli_fail_api(cli);
	puts(name);
	return 0;
}

int container_rm(struct cli *cli)
{
	return cli_each(cli, remove_one);
}

static void write_words(const json_t *words, FILE *out)
{
	const json_t *word;
	size_t i;

	json_array_foreach (words, i, word)
		fprintf(out, "%s%s", i ? "\t" : "", json_string_value(word) ?: "");
	fputc('\n', out);
}

/* What follows the container is for ps. */
static json_t *ps_arguments(const struct cli *cli)
{
	AUTO_FREE char *text = NULL;
	size_t size;
	FILE *out = cli->arg_count > 1 ? open_memstream(&text, &size) : NULL;

	if (!out)
		return NULL;
	for (size_t i = 1; i < cli->arg_count; i++)
		fprintf(out, "%s%s", i > 1 ? " " : "", cli->args[i]);
	fclose(out);
	return json_pack("{ss}", "ps_args", text);
}

int container_top(struct cli *cli)
{
	AUTO_FREE char *text = NULL;
	AUTO_JSON json_t *reply = NULL;
	const json_t *process;
	size_t i, size;
	FILE *out;

	if (api_get(cli->api, ps_arguments(cli), &reply, "containers", cli->args[0], "top"))
		return cli_fail_api(cli);
	out = open_memstream(&text, &size);
	if (!out)
		return cli_fail(cli, "out of memory");
	write_words(json_object_get(reply, "Titles"), out);
	json_array_foreach (json_object_get(reply, "Processes"), i, process)
		write_words(process, out);
	fclose(out);
	table_write_wide(text, TOP_WIDTH_MIN, stdout);
	return 0;
}

static int wait_for_one(struct cli *cli, const char *name)
{
	AUTO_JSON json_t *reply = NULL;

	if (api_post(cli->api, NULL, NULL, &reply, "containers", name, "wait"))
		return cli_fail_api(cli);
	printf("%lld\n", (long long)json_number_or(reply, "StatusCode", 0));
	return 0;
}

int container_wait(struct cli *cli)
{
	return cli_each(cli, wait_for_one);
}
