// SPDX-License-Identifier: BSD-2-Clause
/* A cluster's past changes, and the way back to them. */
#include <stdint.h>
#include <string.h>
#include <sys/param.h>

#include "agent/cli/api.h"
#include "agent/cli/cli.h"
#include "control/base/json_auto.h"

enum { LINES_SHOWN = 10 }; /* of each change in a list */

static int fail(const struct cli *cli)
{
	const char *message = api_error(cli->api);

	if (api_status(cli->api) == 404 && strstr(message, "page not found"))
		return cli_fail(cli, "this manager runs an older release, which keeps no history; upgrade it, or ask another");
	return cli_fail_api(cli);
}

/* printf pads by bytes, of which a character of UTF-8 may have several. */
static int count_extra_bytes(const char *text)
{
	int count = 0;

	for (; *text; text++)
		count += (*text & 0xc0) == 0x80;
	return count;
}

static void print_change(const json_t *change, int caller_width, size_t lines_max)
{
	const json_t *lines = json_object_get(change, "changes");
	const size_t shown = MIN(json_array_size(lines), lines_max);
	const size_t omitted = json_array_size(lines) - shown + (size_t)json_number_or(change, "omitted", 0);

	caller_width += count_extra_bytes(json_text(change, "caller") ?: "");
	printf("%-6lld   %-20s   %-*s   %s\n", json_number_or(change, "number", 0), json_text(change, "time") ?: "", caller_width,
	       json_text(change, "caller") ?: "", json_text(change, "command") ?: "");
	for (size_t i = 0; i < shown; i++)
		printf("%9s%s\n", "", json_string_value(json_array_get(lines, i)) ?: "");
	if (omitted)
		printf("%9sand %zu more lines\n", "", omitted);
}

static int print_changes(const struct cli *cli, json_t *changes, size_t lines_max)
{
	size_t i, width = strlen("CALLER");
	const json_t *change;

	if (cli->json)
		return cli_print_json(json_incref(changes));
	json_array_foreach (changes, i, change)
		width = MAX(width, strlen(json_text(change, "caller") ?: ""));
	printf("%-6s   %-20s   %-*s   %s\n", "CHANGE", "TIME", (int)width, "CALLER", "COMMAND");
	json_array_foreach (changes, i, change)
		print_change(change, (int)width, lines_max);
	return 0;
}

static int print_one(const struct cli *cli, const json_t *changes)
{
	AUTO_JSON json_t *chosen = json_array();
	json_t *change;
	char number[24];
	size_t i;

	json_array_foreach (changes, i, change) {
		snprintf(number, sizeof(number), "%lld", json_number_or(change, "number", 0));
		if (!strcmp(number, cli->args[0]))
			json_array_append(chosen, change);
	}
	if (!json_array_size(chosen))
		return cli_fail(cli, "the history has no change %s; see: fairlead history --all", cli->args[0]);
	return print_changes(cli, chosen, SIZE_MAX);
}

static int history(struct cli *cli)
{
	AUTO_JSON json_t *changes = NULL;

	if (api_get(cli->api, json_pack("{sb}", "all", cli_true(cli, "all") || cli->arg_count), &changes, "fairlead/history"))
		return fail(cli);
	return cli->arg_count ? print_one(cli, changes) : print_changes(cli, changes, LINES_SHOWN);
}

static int rollback(struct cli *cli)
{
	json_t *query, *reply = NULL;

	if (cli->arg_count && (!*cli->args[0] || cli->args[0][strspn(cli->args[0], "0123456789")]))
		return cli_fail(cli, "\"%s\" is not the number of a change; see: fairlead history", cli->args[0]);
	query = json_pack("{sb ss*}", "dry-run", cli_true(cli, "dry-run"), "to", cli->arg_count ? cli->args[0] : NULL);
	if (api_post(cli->api, query, NULL, &reply, "fairlead/rollback"))
		return fail(cli);
	if (!cli->json && json_object_get(reply, "undoes"))
		printf("undoing change %lld\n", json_number_or(reply, "undoes", 0));
	return cli_report_change(cli, 0, reply);
}

static const struct flag history_flags[] = {
    {"all", 0, &flag_bool, "Also the older applies that a rollback can still return to"},
    {0},
};
static const struct flag rollback_flags[] = {
    {"dry-run", 0, &flag_bool, "Print the difference, but change nothing"},
    {0},
};

const struct command history_commands[] = {
    {"history", "[N]", "List a cluster's last 50 changes, with time, caller and difference", history, history_flags, 0, 1,
     .details = "With N it prints that change alone, with up to 100 lines of its difference.", .example = "history"},
    {"rollback", "[N]", "Undo a cluster's last apply, or return to change N", rollback, rollback_flags, 0, 1,
     .details = "Servers that have been added or removed since, drains, weights and blocked clients stay as they are.\n"
		"Without N, each call undoes one more apply, unless --verify has just undone the last.",
     .example = "rollback\nrollback 12 --dry-run"},
    {0},
};
