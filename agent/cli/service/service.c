// SPDX-License-Identifier: BSD-2-Clause
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "agent/cli/api.h"
#include "agent/cli/help.h"
#include "agent/cli/inspect.h"
#include "agent/cli/listing.h"
#include "agent/cli/logs.h"
#include "agent/cli/service/converge.h"
#include "agent/cli/service/flags.h"
#include "agent/cli/service/image.h"
#include "agent/cli/service/show.h"
#include "agent/cli/tasks.h"

static void print_warnings(const struct cli *cli, const json_t *reply, const char *own)
{
	const json_t *warning;
	size_t i;

	json_array_foreach (json_object_get(reply, "Warnings"), i, warning)
		fprintf(stderr, "%s\n", json_string_value(warning) ?: "");
	if (own)
		fprintf(stderr, "%s\n", own);
	if (cli_true(cli, "with-registry-auth"))
		cli_warn_unused(cli, "with-registry-auth", "in fairlead, because only the docker client has credentials");
}

static int service_create(struct cli *cli)
{
	AUTO_JSON json_t *spec = service_make_spec(cli), *reply = NULL;
	AUTO_FREE char *warning = NULL;
	const char *id;

	if (!spec)
		return 1;
	service_resolve_image(cli, spec, !cli_true(cli, "no-resolve-image"), &warning);
	if (api_post(cli->api, NULL, json_incref(spec), &reply, "services", "create"))
		return cli_fail_api(cli);
	print_warnings(cli, reply, warning);
	id = json_text(reply, "ID") ?: "";
	puts(id);
	fflush(stdout);
	return cli_true(cli, "detach") ? 0 : converge_wait(cli, id, cli_true(cli, "quiet"));
}

static int get_service(struct cli *cli, const char *name, json_t **service)
{
	return api_get(cli->api, json_pack("{ss}", "insertDefaults", "false"), service, "services",
		       name);
}

/* Sends a service's spec back with the version that it is based on. */
static int send_spec(struct cli *cli, const json_t *service, json_t *query, json_t **reply)
{
	json_object_set(query, "version",
			json_object_get(json_object_get(service, "Version"), "Index"));
	return api_post(cli->api, query, json_incref(json_object_get(service, "Spec")), reply,
			"services", json_text(service, "ID") ?: "", "update");
}

static int finish_update(struct cli *cli, const char *name)
{
	puts(name);
	fflush(stdout);
	return cli_true(cli, "detach") ? 0 : converge_wait(cli, name, cli_true(cli, "quiet"));
}

static int service_update(struct cli *cli)
{
	const bool rollback = cli_true(cli, "rollback"), image = cli_given(cli, "image");
	AUTO_JSON json_t *service = NULL, *reply = NULL;
	AUTO_FREE char *warning = NULL;
	json_t *query, *spec;

	if (get_service(cli, cli->args[0], &service))
		return cli_fail_api(cli);
	if (rollback &&
	    json_object_size(cli->flags) > 1u + cli_given(cli, "detach") + cli_given(cli, "quiet"))
		return cli_fail(cli, "other flags may not be combined with --rollback");
	spec = json_object_get(service, "Spec");
	if (service_change_spec(cli, spec))
		return 1;
	if (image) {
		json_object_set(
		    json_object_get(json_object_get(spec, "TaskTemplate"), "ContainerSpec"),
		    "Image", json_object_get(cli->flags, "image"));
		service_resolve_image(cli, spec, !cli_true(cli, "no-resolve-image"), &warning);
	}
	query = json_object();
	if (!cli_true(cli, "with-registry-auth"))
		json_object_set_new(query, "registryAuthFrom", json_string("spec"));
	if (rollback)
		json_object_set_new(query, "rollback", json_string("previous"));
	if (send_spec(cli, service, query, &reply))
		return cli_fail_api(cli);
	print_warnings(cli, reply, warning);
	return finish_update(cli, cli->args[0]);
}

static int service_rollback(struct cli *cli)
{
	AUTO_JSON json_t *service = NULL, *reply = NULL;

	if (get_service(cli, cli->args[0], &service) ||
	    send_spec(cli, service, json_pack("{ss}", "rollback", "previous"), &reply))
		return cli_fail_api(cli);
	print_warnings(cli, reply, NULL);
	return finish_update(cli, cli->args[0]);
}

/* "web=3": the name and the number, or wrong usage, which is printed. */
static int parse_scale(const struct cli *cli, const char *text, char **name,
		       unsigned long long *replicas)
{
	const char *equals = strchr(text, '='), *number = equals ? equals + 1 : "";
	char *end;

	if (!equals) {
		fprintf(stderr,
			"invalid scale specifier '%s'.\nSee '%s service scale --help'.\n\nUsage:  "
			"%s service scale %s\n\n%s\n",
			text, cli->program, cli->program, cli->command->arguments,
			cli->command->about);
		return 1;
	}
	errno = 0;
	*replicas = strtoull(number, &end, 10);
	if (end == number || *end || *number == '-' || errno)
		return cli_fail(
		    cli, "%.*s: invalid replicas value %s: strconv.ParseUint: parsing \"%s\": %s",
		    (int)(equals - text), text, number, number,
		    errno ? "value out of range" : "invalid syntax");
	*name = strndup(text, (size_t)(equals - text));
	return *name ? 0 : cli_fail(cli, "out of memory");
}

static int scale(struct cli *cli, const char *name, unsigned long long replicas)
{
	AUTO_JSON json_t *service = NULL, *reply = NULL;
	json_t *mode, *replicated, *job;

	if (get_service(cli, name, &service))
		return cli_fail(cli, "%s: %s", name, api_error(cli->api));
	mode = json_object_get(json_object_get(service, "Spec"), "Mode");
	replicated = json_object_get(mode, "Replicated");
	job = json_object_get(mode, "ReplicatedJob");
	if (!replicated && !job)
		return cli_fail(
		    cli, "%s: scale can only be used with replicated or replicated-job mode", name);
	json_object_set_new(replicated ?: job, replicated ? "Replicas" : "TotalCompletions",
			    json_integer((json_int_t)replicas));
	if (send_spec(cli, service, json_object(), &reply))
		return cli_fail(cli, "%s: %s", name, api_error(cli->api));
	print_warnings(cli, reply, NULL);
	printf("%s scaled to %llu\n", name, replicas);
	fflush(stdout);
	return 0;
}

static int service_scale(struct cli *cli)
{
	unsigned long long replicas;
	int code = 0;

	for (size_t i = 0; i < cli->arg_count; i++) {
		AUTO_FREE char *name = NULL;

		if (parse_scale(cli, cli->args[i], &name, &replicas))
			return 1;
	}
	for (size_t i = 0; i < cli->arg_count; i++) {
		AUTO_FREE char *name = NULL;

		parse_scale(cli, cli->args[i], &name, &replicas);
		code |= scale(cli, name, replicas);
	}
	for (size_t i = 0; i < cli->arg_count && !code && !cli_true(cli, "detach"); i++) {
		AUTO_FREE char *name = strndup(cli->args[i], strcspn(cli->args[i], "="));

		code = converge_wait(cli, name, false);
	}
	return code;
}

static int service_ls(struct cli *cli)
{
	AUTO_JSON json_t *services = NULL, *filters = cli_filters(cli);
	json_t *query = json_object();

	if (filters)
		json_object_set(query, "filters", filters);
	if (!cli_true(cli, "quiet"))
		json_object_set_new(query, "status", json_string("true"));
	if (api_get(cli->api, query, &services, "services"))
		return cli_fail_api(cli);
	return service_print_all(cli, services);
}

/* The service that a name means: its ID, its name, or the beginning of its ID. */
static const char *find_service(const json_t *by_id, const json_t *by_name, const char *name)
{
	const json_t *one;
	const char *found = NULL;
	size_t i;

	json_array_foreach (by_id, i, one)
		if (!strcmp(json_text(one, "ID") ?: "", name))
			return name;
	json_array_foreach (by_name, i, one)
		if (!strcmp(json_text(json_object_get(one, "Spec"), "Name") ?: "", name))
			return json_text(one, "ID");
	json_array_foreach (by_id, i, one)
		if (!strncmp(json_text(one, "ID") ?: "", name, strlen(name)))
			found = json_text(one, "ID");
	return found;
}

static json_t *filter_by(const struct cli *cli, const char *name)
{
	AUTO_JSON json_t *filters = json_object();

	for (size_t i = 0; i < cli->arg_count; i++)
		cli_filter_add(filters, name, cli->args[i]);
	return json_pack("{sO}", "filters", filters);
}

static int service_ps(struct cli *cli)
{
	AUTO_JSON json_t *by_id = NULL, *by_name = NULL, *tasks = NULL,
			 *filters = cli_filters(cli) ?: json_object();
	int missing = 0;

	if (cli_true(cli, "quiet")) /* as docker has it, though not for "node ps" */
		json_object_set_new(cli->flags, "no-trunc", json_true());
	if (api_get(cli->api, filter_by(cli, "id"), &by_id, "services") ||
	    api_get(cli->api, filter_by(cli, "name"), &by_name, "services"))
		return cli_fail_api(cli);
	for (size_t i = 0; i < cli->arg_count; i++) {
		const char *id = find_service(by_id, by_name, cli->args[i]);

		if (id)
			cli_filter_add(filters, "service", id);
		else
			missing |= cli_fail(cli, "no such service: %s", cli->args[i]);
	}
	if (!json_object_get(filters, "service"))
		return 1;
	if (api_get(cli->api, json_pack("{sO}", "filters", filters), &tasks, "tasks"))
		return cli_fail_api(cli);
	return tasks_print(cli, tasks) | missing;
}

static int get_with_defaults(struct cli *cli, const char *name, json_t **service)
{
	return api_get(cli->api, json_pack("{ss}", "insertDefaults", "true"), service, "services",
		       name);
}

static int service_inspect(struct cli *cli)
{
	static const struct inspect inspect = {get_with_defaults, service_pretty,
					       "Error: no such service"};

	return inspect_print(cli, &inspect);
}

static int remove_one(struct cli *cli, const char *name)
{
	if (api_delete(cli->api, NULL, "services", name))
		return cli_fail_api(cli);
	puts(name);
	return 0;
}

static int service_rm(struct cli *cli)
{
	return cli_each(cli, remove_one);
}

#define DETACH                                                                                     \
	{                                                                                          \
		"detach", 'd', &flag_bool, "Do not wait until the tasks run"                       \
	}

static const struct flag scale_flags[] = {DETACH, {0}};
static const struct flag rollback_flags[] = {
    DETACH, {"quiet", 'q', &flag_bool, "Show no progress"}, {0}};

const struct command service_commands[] = {
    {"service create", "IMAGE [COMMAND] [ARG...]", "Create a new service", service_create,
     service_create_flags, 1, ARGS_MANY, true},
    {"service inspect", "SERVICE [SERVICE...]",
     "Display detailed information on one or more services", service_inspect, inspect_flags_pretty,
     1, ARGS_MANY, false},
    {"service logs", "SERVICE|TASK", "Fetch the logs of a service or task", logs_of_service,
     logs_service_flags, 1, 1, false},
    {"service ls", "", "List services", service_ls, listing_flags, 0, 0, false},
    {"service ps", "SERVICE [SERVICE...]", "List the tasks of one or more services", service_ps,
     task_flags, 1, ARGS_MANY, false},
    {"service rm", "SERVICE [SERVICE...]", "Remove one or more services", service_rm, NULL, 1,
     ARGS_MANY, false},
    {"service rollback", "SERVICE", "Revert changes to a service's configuration", service_rollback,
     rollback_flags, 1, 1, false},
    {"service scale", "SERVICE=REPLICAS [SERVICE=REPLICAS...]",
     "Scale one or multiple replicated services", service_scale, scale_flags, 1, ARGS_MANY, false},
    {"service update", "SERVICE", "Update a service", service_update, service_update_flags, 1, 1,
     false},
    {0},
};
