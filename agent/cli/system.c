// SPDX-License-Identifier: BSD-2-Clause
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "control/base/architecture.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "control/base/nanoseconds.h"
#include "control/base/rfc3339.h"
#include "agent/cli/api.h"
#include "agent/cli/info.h"
#include "agent/cli/inspect.h"
#include "agent/cli/inspect_any.h"
#include "agent/cli/listing.h"
#include "agent/cli/logs.h"
#include "agent/cli/output/human.h"
#include "agent/cli/output/json_lines.h"

#define API_OWN "1.50"

static int system_info(struct cli *cli)
{
	AUTO_JSON json_t *info = NULL;
	const json_t *warning;
	size_t i;

	if (api_get(cli->api, NULL, &info, "info"))
		return cli_fail_api(cli);
	if (*cli_text(cli, "format"))
		return listing_print_one(cli, cli_text(cli, "format"), info);
	printf("Client:\n Version:    %s\n Context:    default\n Debug Mode: false\n\nServer:\n",
	       FL_VERSION);
	info_write(info, stdout);
	json_array_foreach (json_object_get(info, "Warnings"), i, warning)
		fprintf(stderr, "%s\n", json_string_value(warning) ?: "");
	return 0;
}

static void write_field(const char *head, int width, const char *text)
{
	printf("%s:%*s%s\n", head, width - (int)strlen(head) - 1, "", text);
}

/* "Thu May  7 21:09:36 2026" */
static void write_built(const char *time_text)
{
	char text[64];
	int64_t ns;
	time_t seconds;
	struct tm utc;

	if (!rfc3339_parse(time_text, &ns)) {
		seconds = ns / NS_PER_S;
		strftime(text, sizeof(text), "%a %b %e %H:%M:%S %Y", gmtime_r(&seconds, &utc));
		time_text = text;
	}
	write_field("  Built", 20, time_text);
}

/* What the server is made of; its first part is itself. */
static void write_component(const json_t *component, const json_t *server)
{
	static const char *const engine[][2] = {{"  Go version", "GoVersion"},
						{"  Git commit", "GitCommit"}};
	const json_t *details = json_object_get(component, "Details");
	const char *name = json_text(component, "Name") ?: "";
	char text[128];

	printf(" %s:\n", name);
	write_field("  Version", 20, json_text(component, "Version") ?: "");
	if (strcmp(name, "Engine")) {
		const char *key;
		json_t *value;

		json_object_foreach ((json_t *)details, key, value) {
			snprintf(text, sizeof(text), "  %s", key);
			write_field(text, 20, json_string_value(value) ?: "");
		}
		return;
	}
	snprintf(text, sizeof(text), "%s (minimum version %s)",
		 json_text(server, "ApiVersion") ?: "", json_text(server, "MinAPIVersion") ?: "");
	write_field("  API version", 20, text);
	for (size_t i = 0; i < sizeof(engine) / sizeof(engine[0]); i++)
		write_field(engine[i][0], 20, json_text(details, engine[i][1]) ?: "");
	write_built(json_text(details, "BuildTime") ?: "");
	snprintf(text, sizeof(text), "%s/%s", json_text(server, "Os") ?: "",
		 json_text(server, "Arch") ?: "");
	write_field("  OS/Arch", 20, text);
	write_field("  Experimental", 20, json_text(details, "Experimental") ?: "false");
}

/* The client's, as the daemon reads it. NULL: it has shown none. */
static void write_certificate(const json_t *certificate)
{
	if (!certificate)
		return;
	puts(" Certificate:");
	write_field("  Caller", 20, json_text(certificate, "Caller") ?: "");
	write_field("  Rights", 20, json_text(certificate, "Rights") ?: "");
}

static int system_version(struct cli *cli)
{
	const char *format = cli_text(cli, "format"), *version = api_version(cli->api);
	AUTO_JSON json_t *server = NULL, *both = NULL;
	const json_t *component;
	char text[64];
	int code = api_get(cli->api, NULL, &server, "version");
	size_t i;

	if (!*version)
		version = API_OWN;
	if (*format) {
		both = json_pack("{s{ss ss ss ss ss ss} sO?}", "Client", "Version", FL_VERSION,
				 "ApiVersion", version, "DefaultAPIVersion", API_OWN, "Os", "linux",
				 "Arch", ARCHITECTURE, "Context", "default", "Server", server);
		return listing_print_one(cli, format, both) | (code ? cli_fail_api(cli) : 0);
	}
	snprintf(text, sizeof(text),
		 strcmp(version, API_OWN) ? "%s (downgraded from " API_OWN ")" : "%s", version);
	puts("Client:");
	write_field(" Version", 20, FL_VERSION);
	write_field(" API version", 20, text);
	write_field(" OS/Arch", 20, "linux/" ARCHITECTURE);
	write_field(" Context", 20, "default");
	if (code)
		return cli_fail_api(cli);
	puts("\nServer:");
	json_array_foreach (json_object_get(server, "Components"), i, component)
		write_component(component, server);
	write_certificate(json_object_get(server, "Certificate"));
	return 0;
}

/* "2026-11-21T07:07:52.960678299Z network create ID (name=app)" */
static void write_event(const json_t *event)
{
	const json_t *actor = json_object_get(event, "Actor"),
		     *attributes = json_object_get(actor, "Attributes");
	const int64_t ns =
	    json_number_or(event, "timeNano", json_number_or(event, "time", 0) * NS_PER_S);
	const time_t seconds = ns / NS_PER_S;
	const char *name, *before = " (";
	char text[64], zone[16];
	struct tm local;
	json_t *value;

	localtime_r(&seconds, &local);
	strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%S", &local);
	strftime(zone, sizeof(zone), "%z", &local);
	if (local.tm_gmtoff)
		snprintf(zone + 3, sizeof(zone) - 3, ":%02ld", labs(local.tm_gmtoff) / 60 % 60);
	printf("%s.%09lld%s %s %s %s", text, (long long)(ns % NS_PER_S),
	       local.tm_gmtoff ? zone : "Z", json_text(event, "Type") ?: "",
	       json_text(event, "Action") ?: "", json_text(actor, "ID") ?: "");
	json_object_foreach ((json_t *)attributes, name, value) {
		printf("%s%s=%s", before, name, json_string_value(value) ?: "");
		before = ", ";
	}
	puts(*before == ',' ? ")" : "");
}

static int show_event(void *user, const json_t *event)
{
	struct cli *cli = user;
	const char *format = cli_text(cli, "format");
	int code = 0;

	if (*format)
		code = listing_print_one(cli, format, event);
	else
		write_event(event);
	return code ?: fflush(stdout);
}

static int system_events(struct cli *cli)
{
	static const char *const times[] = {"since", "until"};
	struct json_lines lines = {.take = show_event, .user = cli};
	const struct api_stream stream = {.method = "GET", .take = json_lines_feed, .user = &lines};
	AUTO_JSON json_t *filters = cli_filters(cli);
	json_t *query = json_object();
	int code;

	if (filters)
		json_object_set(query, "filters", filters);
	for (size_t i = 0; i < 2; i++)
		if (*cli_text(cli, times[i]))
			json_object_set_new(query, times[i], logs_time(cli_text(cli, times[i])));
	code = api_stream(cli->api, &stream, query, "events", NULL);
	json_lines_close(&lines);
	return code ? cli_fail_api(cli) : 0;
}

static const struct flag events_flags[] = {
    {"filter", 'f', &flag_filter, "Only what fits: name=value"},
    {"since", 0, &flag_string, "From then on: a date, or 42m"},
    {"until", 0, &flag_string, "Up to then"},
    {.more = inspect_flags},
};

#define INFO   "", "Display system-wide information", system_info, inspect_flags, 0, 0, false
#define EVENTS "", "Get real time events from the server", system_events, events_flags, 0, 0, false

const struct command system_commands[] = {
    {"system events", EVENTS},
    {"system info", INFO},
    {"events", EVENTS},
    {"info", INFO},
    {"inspect", "NAME|ID [NAME|ID...]", "Return low-level information on Docker objects",
     inspect_any, inspect_any_flags, 1, ARGS_MANY, false},
    {"version", "", "Show the version information", system_version, inspect_flags, 0, 0, false},
    {0},
};
