// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/logs.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "control/base/duration.h"
#include "control/base/json_auto.h"
#include "control/base/moment.h"
#include "control/base/nanoseconds.h"
#include "agent/cli/api.h"
#include "agent/cli/output/frames.h"
#include "agent/cli/resolve.h"

json_t *logs_time(const char *text)
{
	const int64_t now = (int64_t)time(NULL) * NS_PER_S;
	int64_t time_ns;

	/* As docker sends it: of what is so long ago, whole seconds. */
	if (strcmp(text, "0") && !duration_parse(text, &time_ns, NULL))
		return json_sprintf("%lld", (long long)((now - time_ns) / NS_PER_S));
	if (!strchr(text, '-') || moment_parse(text, now, &time_ns, NULL))
		return json_string(text);
	return json_sprintf("%lld.%09lld", (long long)time_ns / NS_PER_S,
			    (long long)time_ns % NS_PER_S);
}

/* What both commands ask for. */
static json_t *make_query(const struct cli *cli, bool details)
{
	static const char *const times[] = {"since", "until"};
	json_t *query = json_pack("{ss ss ss}", "stderr", "1", "stdout", "1", "tail",
				  cli_given(cli, "tail") ? cli_text(cli, "tail") : "all");

	if (details)
		json_object_set_new(query, "details", json_string("1"));
	if (cli_true(cli, "follow"))
		json_object_set_new(query, "follow", json_string("1"));
	if (cli_true(cli, "timestamps"))
		json_object_set_new(query, "timestamps", json_string("1"));
	for (size_t i = 0; i < 2; i++)
		if (*cli_text(cli, times[i]))
			json_object_set_new(query, times[i], logs_time(cli_text(cli, times[i])));
	return query;
}

static int write_plain(void *user, int stream, const char *data, size_t size)
{
	FILE *out = stream == 2 ? stderr : stdout;

	(void)user;
	fwrite(data, 1, size, out);
	return fflush(out);
}

int logs_of_container(struct cli *cli)
{
	AUTO_JSON json_t *container = NULL;
	struct frames frames = {.take = write_plain};
	const struct api_stream stream = {.method = "GET", .take = frames_feed, .user = &frames};
	int code;

	if (api_get(cli->api, NULL, &container, "containers", cli->args[0], "json"))
		return cli_fail_api(cli);
	frames.raw = json_is_true(json_object_get(json_object_get(container, "Config"), "Tty"));
	code = api_stream(cli->api, &stream, make_query(cli, cli_true(cli, "details")),
			  "containers", json_text(container, "Id") ?: "", "logs", NULL);
	frames_close(&frames);
	return code ? cli_fail_api(cli) : 0;
}

/* Lines of a service come with the details of their task before them. */
struct service_logs {
	struct cli *cli, asker; /* whose connection the stream has, and one that is free */
	struct resolver resolver;
	json_t *titles; /* by task ID; owned */
	int padding;
};

static void copy_detail(const char *details, const char *name, char text[64])
{
	const char *at = strstr(details, name);

	*text = 0;
	if (at)
		snprintf(text, 64, "%.*s", (int)strcspn(at + strlen(name), ", "),
			 at + strlen(name));
}

static int digits_of(long long number)
{
	char text[32];

	return snprintf(text, sizeof(text), "%lld", number);
}

/* "web.1.x3iwtwnhiman@worker1   " */
static const char *title_of(struct service_logs *logs, const char *details)
{
	AUTO_JSON json_t *task = NULL;
	char node[64], service[64], id[64];
	const char *node_name, *service_name;
	const bool bare = cli_true(logs->cli, "no-task-ids");
	long long slot;
	int padding;

	copy_detail(details, "com.docker.swarm.task.id=", id);
	if (json_text(logs->titles, id))
		return json_text(logs->titles, id);
	copy_detail(details, "com.docker.swarm.node.id=", node);
	copy_detail(details, "com.docker.swarm.service.id=", service);
	node_name = resolve_node(&logs->resolver, node);
	service_name = resolve_service(&logs->resolver, service);
	api_get(logs->asker.api, NULL, &task, "tasks", id);
	slot = json_number_or(task, "Slot", 0);
	padding = logs->padding - digits_of(slot);
	json_object_set_new(logs->titles, id,
			    json_sprintf("%s.%lld%s%.*s@%s%*s", service_name, slot, bare ? "" : ".",
					 bare                              ? 0
					 : cli_true(logs->cli, "no-trunc") ? 63
									   : 12,
					 id, node_name, padding > 0 ? padding : 0, ""));
	return json_text(logs->titles, id);
}

/* [TIME ]DETAILS TEXT; one entry at a time. */
static int write_titled(void *user, int stream, const char *data, size_t size)
{
	struct service_logs *logs = user;
	const bool timed = cli_true(logs->cli, "timestamps");
	const char *end = data + size, *details = timed ? memchr(data, ' ', size) : data, *text;
	FILE *out = stream == 2 ? stderr : stdout;
	char copy[512];

	details += timed && details;
	text = details ? memchr(details, ' ', (size_t)(end - details)) : NULL;
	if (!text)
		return write_plain(NULL, stream, data, size);
	snprintf(copy, sizeof(copy), "%.*s", (int)(text - details), details);
	if (timed)
		fwrite(data, 1, (size_t)(details - data), out);
	fprintf(out, "%s | ", title_of(logs, copy));
	fwrite(text + 1, 1, (size_t)(end - text - 1), out);
	return fflush(out);
}

int logs_of_service(struct cli *cli)
{
	struct service_logs logs = {
	    .cli = cli, .asker = *cli, .titles = json_object(), .padding = 4};
	struct frames frames = {.take = cli_true(cli, "raw") ? write_plain : write_titled,
				.user = &logs};
	const struct api_stream stream = {.method = "GET", .take = frames_feed, .user = &frames};
	AUTO_JSON json_t *thing = NULL;
	const char *folder = "services", *name = cli->args[0];
	const json_t *spec;
	int code;

	if (api_get(cli->api, json_pack("{ss}", "insertDefaults", "false"), &thing, "services",
		    name)) {
		folder = "tasks";
		if (api_status(cli->api) != 404 || api_get(cli->api, NULL, &thing, "tasks", name)) {
			json_decref(logs.titles);
			return api_status(cli->api) == 404
				   ? cli_fail(cli, "no such task or service: %s", name)
				   : cli_fail_api(cli);
		}
	}
	spec = json_object_get(thing, "Spec");
	spec = json_object_get(spec, "TaskTemplate") ?: spec;
	frames.raw = json_is_true(json_object_get(json_object_get(spec, "ContainerSpec"), "TTY"));
	logs.asker.api = api_open_again(cli->api);
	resolver_open(&logs.resolver, &logs.asker, cli_true(cli, "no-resolve"));
	code = api_stream(cli->api, &stream, make_query(cli, !cli_true(cli, "raw")), folder, name,
			  "logs", NULL);
	frames_close(&frames);
	resolver_close(&logs.resolver);
	api_close(logs.asker.api);
	json_decref(logs.titles);
	return code ? cli_fail_api(cli) : 0;
}

#define COMMON                                                                                     \
	{"details", 0, &flag_bool, "With what the log driver adds"},                               \
	    {"follow", 'f', &flag_bool, "Go on with what comes"},                                  \
	    {"since", 0, &flag_string, "Only from then on: a date, or 42m"},                       \
	    {"tail", 'n', &flag_string, "Only so many of the last lines (all)"},                   \
	{                                                                                          \
		"timestamps", 't', &flag_bool, "With the time of each line"                        \
	}

const struct flag logs_container_flags[] = {
    COMMON, {"until", 0, &flag_string, "Only up to then"}, {0}};
const struct flag logs_service_flags[] = {
    COMMON,
    {"no-resolve", 0, &flag_bool, "Show IDs in place of names"},
    {"no-task-ids", 0, &flag_bool, "Without the tasks' IDs"},
    {"no-trunc", 0, &flag_bool, "Show IDs in full"},
    {"raw", 0, &flag_bool, "The lines alone"},
    {0},
};
