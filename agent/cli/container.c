// SPDX-License-Identifier: BSD-2-Clause
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "agent/cli/api.h"
#include "agent/cli/container_change.h"
#include "agent/cli/inspect.h"
#include "agent/cli/listing.h"
#include "agent/cli/logs.h"
#include "agent/cli/output/human.h"
#include "agent/cli/prune.h"

enum { COMMAND_MAX = 20, MOUNT_MAX = 15 };

static int compare_ports(const void *a, const void *b)
{
	static const char *const fields[] = {"PrivatePort", "PublicPort"};
	const json_t *one = *(json_t *const *)a, *other = *(json_t *const *)b;
	int order = strcmp(json_text(one, "Type") ?: "", json_text(other, "Type") ?: "");

	for (size_t i = 0; i < 2 && !order; i++)
		order =
		    (int)(json_number_or(one, fields[i], 0) - json_number_or(other, fields[i], 0));
	return order ?: strcmp(json_text(one, "IP") ?: "", json_text(other, "IP") ?: "");
}

/* "0.0.0.0:8005->80/tcp, [::]:8005->80/tcp" */
static void write_ports(const json_t *container, FILE *out)
{
	AUTO_JSON json_t *ports = json_copy(json_object_get(container, "Ports"));
	const json_t *port;
	size_t i;

	if (ports)
		listing_sort(ports, compare_ports);
	json_array_foreach (ports, i, port) {
		const char *ip = json_text(port, "IP") ?: "";
		const long long public = json_number_or(port, "PublicPort", 0);

		fputs(i ? ", " : "", out);
		if (public)
			fprintf(out, strchr(ip, ':') ? "[%s]:%lld->" : "%s:%lld->", ip, public);
		fprintf(out, "%lld/%s", (long long)json_number_or(port, "PrivatePort", 0),
			json_text(port, "Type") ?: "");
	}
}

/* Without the slash; names that links gave it have a second one. */
static void write_names(const json_t *container, FILE *out)
{
	const json_t *one;
	bool any = false;
	size_t i;

	json_array_foreach (json_object_get(container, "Names"), i, one) {
		const char *name = json_string_value(one) ?: "";

		name += *name == '/';
		if (strchr(name, '/'))
			continue;
		fprintf(out, "%s%s", any ? "," : "", name);
		any = true;
	}
}

static void write_mounts(const json_t *container, bool whole, FILE *out)
{
	const json_t *mount;
	size_t i;

	json_array_foreach (json_object_get(container, "Mounts"), i, mount) {
		const char *name = json_text(mount, "Name");
		AUTO_JSON json_t *cut = human_cut(name && *name ? name : json_text(mount, "Source") ?: "", whole ? 4096 : MOUNT_MAX);

		fprintf(out, "%s%s", i ? "," : "", json_string_value(cut));
	}
}

static void write_networks(const json_t *container, FILE *out)
{
	const json_t *networks =
	    json_object_get(json_object_get(container, "NetworkSettings"), "Networks");
	const char *name, *between = "";
	json_t *value;

	json_object_foreach ((json_t *)networks, name, value) {
		fprintf(out, "%s%s", between, name);
		between = ",";
	}
}

static json_t *written(const json_t *container, void (*write)(const json_t *container, FILE *out))
{
	AUTO_FREE char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	if (!out)
		return NULL;
	write(container, out);
	fclose(out);
	return json_string(text);
}

static void write_mounts_whole(const json_t *container, FILE *out)
{
	write_mounts(container, true, out);
}

static void write_mounts_cut(const json_t *container, FILE *out)
{
	write_mounts(container, false, out);
}

static json_t *size_of(const json_t *container)
{
	const json_int_t all = json_number_or(container, "SizeRootFs", 0);
	char own[HUMAN_SIZE], virtual[HUMAN_SIZE];

	human_size((double)json_number_or(container, "SizeRw", 0), 3, own);
	human_size((double)all, 3, virtual);
	return all > 0 ? json_sprintf("%s (virtual %s)", own, virtual) : json_string(own);
}

static json_t *row_of(const json_t *container, bool whole)
{
	const char *id = json_text(container, "Id") ?: "",
		   *command = json_text(container, "Command") ?: "";
	const json_int_t created = json_number_or(container, "Created", 0);
	AUTO_JSON json_t *short_command = human_cut(command, whole ? 1 << 20 : COMMAND_MAX);
	const json_t *labels = json_object_get(container, "Labels"), *mount;
	char at[HUMAN_SIZE], ago[HUMAN_SIZE];
	json_int_t local = 0;
	json_t *row;
	size_t i;

	json_array_foreach (json_object_get(container, "Mounts"), i, mount)
		local += !strcmp(json_text(mount, "Driver") ?: "", "local");
	human_local_time(created, at);
	human_ago_seconds(created, ago);
	row = json_pack("{so so so ss ss so ss ss so so so so so so sn}", "ID",
			whole ? json_string(id) : human_id(id), "Image",
			human_image(json_text(container, "Image") ?: ""), "Command",
			json_sprintf("\"%s\"", json_string_value(short_command)), "CreatedAt", at,
			"RunningFor", ago, "Ports", written(container, write_ports), "State",
			json_text(container, "State") ?: "", "Status",
			json_text(container, "Status") ?: "", "Size", size_of(container), "Names",
			written(container, write_names), "Labels", human_labels(labels), "Mounts",
			written(container, whole ? write_mounts_whole : write_mounts_cut),
			"LocalVolumes", json_sprintf("%lld", (long long)local), "Networks",
			written(container, write_networks), "Platform");
	if (labels)
		json_object_set(row, "Label", (json_t *)labels);
	return row;
}

static int container_ls(struct cli *cli)
{
	const char *format = cli_text(cli, "format");
	const bool size = cli_true(cli, "size"), latest = cli_true(cli, "latest");
	const struct column columns[] = {
	    {"ID", "CONTAINER ID", false},
	    {"Image", "IMAGE", false},
	    {"Command", "COMMAND", false},
	    {"RunningFor", "CREATED", false},
	    {"Status", "STATUS", false},
	    {"Ports", "PORTS", false},
	    {"Names", "NAMES", false},
	    {"Size", "SIZE", !size},
	    {"CreatedAt", "CREATED AT", true},
	    {"State", "STATE", true},
	    {"Labels", "LABELS", true},
	    {"Mounts", "MOUNTS", true},
	    {"LocalVolumes", "LOCAL VOLUMES", true},
	    {"Networks", "NETWORKS", true},
	    {"Platform", "PLATFORM", true},
	    {0},
	};
	AUTO_JSON json_t *containers = NULL, *filters = cli_filters(cli);
	json_t *query = json_object(), *rows;
	const json_t *container;
	size_t i;

	if (cli_true(cli, "all"))
		json_object_set_new(query, "all", json_string("1"));
	if (latest || cli_number(cli, "last") > 0)
		json_object_set_new(query, "limit",
				    json_integer(latest ? 1 : cli_number(cli, "last")));
	if (size || strstr(format, ".Size") || strstr(format, "json ."))
		json_object_set_new(query, "size", json_string("1"));
	if (filters)
		json_object_set(query, "filters", filters);
	if (api_get(cli->api, query, &containers, "containers", "json"))
		return cli_fail_api(cli);
	rows = json_array();
	json_array_foreach (containers, i, container)
		json_array_append_new(rows, row_of(container, cli_true(cli, "no-trunc")));
	return listing_print(cli, columns, "ID", rows);
}

static int get_container(struct cli *cli, const char *name, json_t **container)
{
	return api_get(cli->api, cli_true(cli, "size") ? json_pack("{ss}", "size", "1") : NULL,
		       container, "containers", name, "json");
}

static int container_inspect(struct cli *cli)
{
	static const struct inspect inspect = {get_container, NULL, NULL};

	return inspect_print(cli, &inspect);
}

/* POST /containers/NAME/stop or kill: the last word of the command. */
static int signal_one(struct cli *cli, const char *name)
{
	const char *word = strrchr(cli->command->name, ' ');
	json_t *query = json_object();

	if (*cli_text(cli, "signal"))
		json_object_set_new(query, "signal", json_string(cli_text(cli, "signal")));
	if (cli_given(cli, "timeout"))
		json_object_set(query, "t", json_object_get(cli->flags, "timeout"));
	if (api_post(cli->api, query, NULL, NULL, "containers", name,
		     word ? word + 1 : cli->command->name))
		return cli_fail_api(cli);
	puts(name);
	return 0;
}

static int container_signal(struct cli *cli)
{
	return cli_each(cli, signal_one);
}

static const struct flag ls_flags[] = {
    {"all", 'a', &flag_bool, "Those that do not run too"},
    {"last", 'n', &flag_int, "Only so many, the newest"},
    {"latest", 'l', &flag_bool, "Only the newest"},
    {"size", 's', &flag_bool, "With their sizes"},
    {.more = listing_flags_long},
};
static const struct flag container_inspect_flags[] = {{"size", 's', &flag_bool, "With its sizes"},
						      {.more = inspect_flags}};
static const struct flag kill_flags[] = {{"signal", 's', &flag_string, "What to send (KILL)"}, {0}};
static const struct flag stop_flags[] = {
    {"signal", 's', &flag_string, "What asks it to stop"},
    {"timeout", 't', &flag_int, "Seconds until it is killed"},
    {0},
};

#define LS "", "List containers", container_ls, ls_flags, 0, 0, false
#define LOGS                                                                                       \
	"CONTAINER", "Fetch the logs of a container", logs_of_container, logs_container_flags, 1,  \
	    1, false
#define STOP                                                                                       \
	"CONTAINER [CONTAINER...]", "Stop one or more running containers", container_signal,       \
	    stop_flags, 1, ARGS_MANY, false
#define KILL                                                                                       \
	"CONTAINER [CONTAINER...]", "Kill one or more running containers", container_signal,       \
	    kill_flags, 1, ARGS_MANY, false

static const struct flag rm_flags[] = {
    {"force", 'f', &flag_bool, "Even if it runs"},
    {"link", 'l', &flag_bool, "Only the link of that name"},
    {"volumes", 'v', &flag_bool, "And its nameless volumes"},
    {0},
};

#define DIFF                                                                                       \
	"CONTAINER", "Inspect changes to files or directories on a container's filesystem",        \
	    container_diff, NULL, 1, 1, false
#define PAUSE                                                                                      \
	"CONTAINER [CONTAINER...]", "Pause all processes within one or more containers",           \
	    container_signal, NULL, 1, ARGS_MANY, false
#define UNPAUSE                                                                                    \
	"CONTAINER [CONTAINER...]", "Unpause all processes within one or more containers",         \
	    container_signal, NULL, 1, ARGS_MANY, false
#define RENAME "CONTAINER NEW_NAME", "Rename a container", container_rename, NULL, 2, 2, false
#define RESTART                                                                                    \
	"CONTAINER [CONTAINER...]", "Restart one or more containers", container_signal,            \
	    stop_flags, 1, ARGS_MANY, false
#define RM                                                                                         \
	"CONTAINER [CONTAINER...]", "Remove one or more containers", container_rm, rm_flags, 1,    \
	    ARGS_MANY, false
#define TOP                                                                                        \
	"CONTAINER [ps OPTIONS]", "Display the running processes of a container", container_top,   \
	    NULL, 1, ARGS_MANY, true
#define WAIT                                                                                       \
	"CONTAINER [CONTAINER...]",                                                                \
	    "Block until one or more containers stop, then print their exit codes",                \
	    container_wait, NULL, 1, ARGS_MANY, false

const struct command container_commands[] = {
    {"container diff", DIFF},
    {"container inspect", "CONTAINER [CONTAINER...]",
     "Display detailed information on one or more containers", container_inspect,
     container_inspect_flags, 1, ARGS_MANY, false},
    {"container kill", KILL},
    {"container logs", LOGS},
    {"container ls", LS},
    {"container pause", PAUSE},
    {"container prune", "", "Remove all stopped containers", prune, prune_flags, 0, 0, false},
    {"container ps", LS},
    {"container rename", RENAME},
    {"container restart", RESTART},
    {"container rm", RM},
    {"container stop", STOP},
    {"container top", TOP},
    {"container unpause", UNPAUSE},
    {"container wait", WAIT},
    {"diff", DIFF},
    {"kill", KILL},
    {"logs", LOGS},
    {"pause", PAUSE},
    {"ps", LS},
    {"rename", RENAME},
    {"restart", RESTART},
    {"rm", RM},
    {"stop", STOP},
    {"top", TOP},
    {"unpause", UNPAUSE},
    {"wait", WAIT},
    {0},
};
