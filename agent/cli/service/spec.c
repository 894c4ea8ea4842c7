// SPDX-License-Identifier: BSD-2-Clause
/* What a service's flags say that no table can: modes, files, and names that the server knows. */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "agent/cli/api.h"
#include "agent/cli/env_file.h"
#include "agent/cli/service/flags.h"
#include "agent/cli/spec.h"

#define CONTAINER "TaskTemplate.ContainerSpec."

static const struct kind {
	const char *name, *folder, *id, *title, *place, *add, *remove;
} kinds[] = {
    {"secret", "secrets", "SecretID", "SecretName", CONTAINER "Secrets", "secret-add", "secret-rm"},
    {"config", "configs", "ConfigID", "ConfigName", CONTAINER "Configs", "config-add", "config-rm"},
};

static const json_t *file_name(const json_t *reference)
{
	return json_object_get(json_object_get(reference, "File"), "Name");
}

static int check_targets(const struct cli *cli, const struct kind *kind, const json_t *references)
{
	for (size_t i = 0; i < json_array_size(references); i++)
		for (size_t j = 0; j < i; j++)
			if (json_equal(file_name(json_array_get(references, i)),
				       file_name(json_array_get(references, j))))
				return cli_fail(
				    cli, "duplicate %s target for %s not allowed", kind->name,
				    json_text(json_array_get(references, i), kind->title));
	return 0;
}

/* Finds the IDs of secrets (or configs) that are known by their names. */
static int identify(struct cli *cli, const struct kind *kind, const json_t *references)
{
	AUTO_JSON json_t *filters = json_object(), *found = NULL, *ids = json_object();
	json_t *reference, *one;
	size_t i;

	if (!json_array_size(references))
		return 0;
	if (check_targets(cli, kind, references))
		return 1;
	json_array_foreach (references, i, reference)
		cli_filter_add(filters, "name", json_text(reference, kind->title));
	if (api_get(cli->api, json_pack("{sO}", "filters", filters), &found, kind->folder))
		return cli_fail_api(cli);
	json_array_foreach (found, i, one)
		json_object_set(ids, json_text(json_object_get(one, "Spec"), "Name") ?: "",
				json_object_get(one, "ID"));
	json_array_foreach (references, i, reference) {
		json_t *id = json_object_get(ids, json_text(reference, kind->title));

		if (!id)
			return cli_fail(cli, "%s not found: %s", kind->name,
					json_text(reference, kind->title));
		json_object_set(reference, kind->id, id);
	}
	return 0;
}

static int set_files(struct cli *cli, json_t *spec, bool create)
{
	for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
		const struct kind *kind = &kinds[i];
		const json_t *added = cli_list(cli, create ? kind->name : kind->add), *name;
		json_t *list = spec_get(spec, kind->place);
		size_t j;

		json_array_foreach (create ? NULL : cli_list(cli, kind->remove), j, name)
			for (size_t at = json_array_size(list); at; at--)
				if (json_equal(
					json_object_get(json_array_get(list, at - 1), kind->title),
					name))
					json_array_remove(list, at - 1);
		if (identify(cli, kind, added))
			return 1;
		if (json_array_size(added))
			spec_append(spec, kind->place, added);
	}
	return 0;
}

static json_t *network_id(struct cli *cli, const char *name)
{
	AUTO_JSON json_t *network = NULL;

	if (api_get(cli->api, json_pack("{ss}", "scope", "swarm"), &network, "networks", name)) {
		cli_fail_api(cli);
		return NULL;
	}
	return json_incref(json_object_get(network, "Id"));
}

static size_t find_target(const json_t *list, const json_t *id)
{
	size_t at = 0;

	while (at < json_array_size(list) &&
	       !json_equal(json_object_get(json_array_get(list, at), "Target"), id))
		at++;
	return at;
}

/* They are told to the server by ID, in the order of these. */
static int set_networks(struct cli *cli, json_t *spec, bool create)
{
	const json_t *name;
	json_t *list = spec_get(spec, "TaskTemplate.Networks"), *network;
	size_t i, at;

	json_array_foreach (create ? NULL : cli_list(cli, "network-rm"), i, name) {
		AUTO_JSON json_t *id = network_id(cli, json_string_value(name));

		if (!id)
			return 1;
		json_array_remove(list, find_target(list, id));
	}
	json_array_foreach (cli_list(cli, create ? "network" : "network-add"), i, network) {
		AUTO_JSON json_t *id = network_id(cli, json_text(network, "Target"));

		if (!id)
			return 1;
		list = spec_get(spec, "TaskTemplate.Networks");
		if (!list) {
			spec_set_new(spec, "TaskTemplate.Networks", json_array());
			list = spec_get(spec, "TaskTemplate.Networks");
		}
		if (!create && find_target(list, id) < json_array_size(list))
			return cli_fail(cli, "service is already attached to network %s",
					json_text(network, "Target"));
		json_object_set(network, "Target", id);
		for (at = 0; at < json_array_size(list); at++)
			if (strcmp(json_text(json_array_get(list, at), "Target") ?: "",
				   json_string_value(id)) > 0)
				break;
		json_array_insert(list, at, network);
	}
	return 0;
}

static int set_health(const struct cli *cli, json_t *spec)
{
	static const char *const others[] = {"health-cmd",          "health-interval",
					     "health-retries",      "health-start-interval",
					     "health-start-period", "health-timeout"};
	json_t *test = spec_get(spec, CONTAINER "Healthcheck.Test");
	bool any = false;

	for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++)
		any |= cli_given(cli, others[i]);
	if (cli_true(cli, "no-healthcheck")) {
		if (any)
			return cli_fail(cli, "--no-healthcheck conflicts with --health-* options");
		spec_set_new(spec, CONTAINER "Healthcheck", json_pack("{s[s]}", "Test", "NONE"));
	} else if (any && !strcmp(json_string_value(json_array_get(test, 0)) ?: "", "NONE")) {
		json_object_del(spec_get(spec, CONTAINER "Healthcheck"), "Test");
	}
	return 0;
}

static void set_log_driver(const struct cli *cli, json_t *spec)
{
	if (!*cli_text(cli, "log-driver"))
		return;
	spec_set_new(spec, "TaskTemplate.LogDriver",
		     json_pack("{ss s{}}", "Name", cli_text(cli, "log-driver"), "Options"));
	spec_set_pairs(spec, "TaskTemplate.LogDriver.Options", cli_list(cli, "log-opt"));
}

/* What is said last counts, and stands last. */
static int set_env(const struct cli *cli, json_t *spec)
{
	AUTO_JSON json_t *all = json_array();
	const json_t *file;
	json_t *variable;
	size_t i;

	json_array_foreach (cli_list(cli, "env-file"), i, file)
		if (env_file_read(cli, json_string_value(file), all))
			return 1;
	json_array_extend(all, (json_t *)cli_list(cli, "env"));
	json_array_foreach (all, i, variable) {
		AUTO_JSON json_t *one = json_pack("[O]", variable);

		spec_remove_env(spec, CONTAINER "Env", one);
		spec_append(spec, CONTAINER "Env", one);
	}
	return 0;
}

static int set_mode(const struct cli *cli, json_t *spec)
{
	const char *mode = cli_given(cli, "mode") ? cli_text(cli, "mode") : "replicated";
	const json_t *replicas = json_object_get(cli->flags, "replicas");
	const bool job = !strcmp(mode, "replicated-job");
	json_t *concurrent = json_object_get(cli->flags, "max-concurrent");

	if (!job && concurrent)
		return cli_fail(cli, "max-concurrent can only be used with replicated-job mode");
	if (!strncmp(mode, "global", 6) && replicas)
		return cli_fail(cli,
				"replicas can only be used with replicated or replicated-job mode");
	if (!strcmp(mode, "replicated")) {
		spec_set_new(spec, "Mode.Replicated", json_object());
		if (replicas)
			spec_keep(spec, "Mode.Replicated.Replicas", replicas);
	} else if (job) {
		spec_set_new(spec, "Mode.ReplicatedJob", json_object());
		if (concurrent || replicas)
			spec_keep(spec, "Mode.ReplicatedJob.MaxConcurrent", concurrent ?: replicas);
		if (replicas)
			spec_keep(spec, "Mode.ReplicatedJob.TotalCompletions", replicas);
	} else if (!strcmp(mode, "global")) {
		spec_set_new(spec, "Mode.Global", json_object());
	} else if (!strcmp(mode, "global-job")) {
		spec_set_new(spec, "Mode.GlobalJob", json_object());
	} else {
		return cli_fail(cli, "Unknown mode: %s, only replicated and global supported",
				mode);
	}
	return 0;
}

json_t *service_make_spec(struct cli *cli)
{
	AUTO_JSON json_t *spec = json_pack(
	    "{s{} s{s{ss sb s{}} s{s{} s{}} s{} si} s{} s{ss}}", "Labels", "TaskTemplate",
	    "ContainerSpec", "Image", cli->args[0], "Init", 0, "DNSConfig", "Resources", "Limits",
	    "Reservations", "Placement", "ForceUpdate", 0, "Mode", "EndpointSpec", "Mode", "vip");
	const char *mode;

	for (size_t i = 1; i < cli->arg_count; i++) {
		AUTO_JSON json_t *one = json_pack("[s]", cli->args[i]);

		spec_append(spec, CONTAINER "Args", one);
	}
	spec_apply(spec, cli->command->flags, cli->flags);
	mode = cli_text(cli, "endpoint-mode");
	if (!strcasecmp(mode, "vip") || !strcasecmp(mode, "dnsrr"))
		spec_set_new(spec, "EndpointSpec.Mode",
			     json_string(strcasecmp(mode, "vip") ? "dnsrr" : "vip"));
	set_log_driver(cli, spec);
	if (set_mode(cli, spec) || set_env(cli, spec) || set_health(cli, spec) ||
	    set_networks(cli, spec, true) || set_files(cli, spec, true))
		return NULL;
	spec_prune(spec);
	return json_incref(spec);
}

static int change_replicas(const struct cli *cli, json_t *spec)
{
	const json_t *replicas = json_object_get(cli->flags, "replicas"),
		     *concurrent = json_object_get(cli->flags, "max-concurrent");
	const bool job = spec_get(spec, "Mode.ReplicatedJob");

	if (replicas && !job && !spec_get(spec, "Mode.Replicated"))
		return cli_fail(cli, "replicas can only be used with replicated mode");
	if (replicas)
		spec_keep(spec,
			  job ? "Mode.ReplicatedJob.TotalCompletions" : "Mode.Replicated.Replicas",
			  replicas);
	if (concurrent && job)
		spec_keep(spec, "Mode.ReplicatedJob.MaxConcurrent", concurrent);
	return 0;
}

int service_change_spec(struct cli *cli, json_t *spec)
{
	AUTO_JSON json_t *none = json_array();

	spec_apply(spec, cli->command->flags, cli->flags);
	/* Docker puts them in order whatever is changed. */
	if (spec_get(spec, CONTAINER "Mounts"))
		spec_set_mounts(spec, CONTAINER "Mounts", none);
	set_log_driver(cli, spec);
	if (cli_true(cli, "force"))
		spec_set_new(
		    spec, "TaskTemplate.ForceUpdate",
		    json_integer(json_integer_value(spec_get(spec, "TaskTemplate.ForceUpdate")) +
				 1));
	if (change_replicas(cli, spec) || set_health(cli, spec) || set_networks(cli, spec, false) ||
	    set_files(cli, spec, false))
		return 1;
	spec_prune(spec);
	return 0;
}
