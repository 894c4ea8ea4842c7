// SPDX-License-Identifier: BSD-2-Clause
/* "service inspect --pretty" */
#include <string.h>

#include "control/base/json_auto.h"
#include "agent/cli/api.h"
#include "agent/cli/output/human.h"
#include "control/base/template/functions.h"
#include "agent/cli/service/show.h"

static void write_mode(const json_t *mode, FILE *out)
{
	const json_t *replicated = json_object_get(mode, "Replicated"),
		     *job = json_object_get(mode, "ReplicatedJob");

	fputs("Service Mode:", out);
	if (json_object_get(mode, "Global"))
		fputs("\tGlobal", out);
	else if (json_object_get(mode, "GlobalJob"))
		fputs("\tGlobalJob", out);
	else if (replicated)
		fputs("\tReplicated", out);
	else if (job)
		fputs("\tReplicatedJob", out);
	if (json_object_get(replicated, "Replicas"))
		fprintf(out, "\n Replicas:\t%lld",
			(long long)json_number_or(replicated, "Replicas", 0));
	if (job)
		fprintf(out, "\n Max Concurrent:\t%lld\n Total Completions:\t%lld",
			(long long)json_number_or(job, "MaxConcurrent", 0),
			(long long)json_number_or(job, "TotalCompletions", 0));
	fputc('\n', out);
}

static void write_status(const json_t *status, FILE *out)
{
	const char *state = json_text(status, "State") ?: "";
	char ago[HUMAN_SIZE];

	if (!*state)
		return;
	fprintf(out, "UpdateStatus:\n State:\t\t%s\n", state);
	human_ago(json_text(status, "StartedAt"), ago);
	if (*ago)
		fprintf(out, " Started:\t%s\n", ago);
	human_ago(json_text(status, "CompletedAt"), ago);
	if (*ago && !strcmp(state, "completed"))
		fprintf(out, " Completed:\t%s\n", ago);
	fprintf(out, " Message:\t%s\n", json_text(status, "Message") ?: "");
}

static void write_placement(const json_t *placement, FILE *out)
{
	const json_t *constraints = json_object_get(placement, "Constraints"), *preference;
	const json_int_t most = json_number_or(placement, "MaxReplicas", 0);
	size_t i;

	fputs("Placement:\n", out);
	if (json_array_size(constraints)) {
		fputs(" Constraints:\t", out);
		template_print(constraints, out);
		fputc('\n', out);
	}
	json_array_foreach (json_object_get(placement, "Preferences"), i, preference)
		fprintf(out, "%sspread=%s", i ? " " : " Preferences:   [",
			json_text(json_object_get(preference, "Spread"), "SpreadDescriptor") ?: "");
	if (json_array_size(json_object_get(placement, "Preferences")))
		fputs("]\n", out);
	if (most)
		fprintf(out, " Max Replicas Per Node:   %lld\n", (long long)most);
}

/* "Update" or "Rollback" */
static void write_config(const char *name, const json_t *config, FILE *out)
{
	const json_int_t delay = json_number_or(config, "Delay", 0),
			 monitor = json_number_or(config, "Monitor", 0);
	char text[HUMAN_SIZE];

	if (!config)
		return;
	fprintf(out, "%sConfig:\n Parallelism:\t%lld\n", name,
		(long long)json_number_or(config, "Parallelism", 0));
	human_exact(delay, text);
	if (delay)
		fprintf(out, " Delay:\t\t%s\n", text);
	fprintf(out, " On failure:\t%s\n", json_text(config, "FailureAction") ?: "");
	human_exact(monitor, text);
	if (monitor)
		fprintf(out, " Monitoring Period: %s\n", text);
	fprintf(out, " Max failure ratio: %g\n %s order:%*s%s\n",
		json_number_value(json_object_get(config, "MaxFailureRatio")), name,
		*name == 'U' ? 6 : 4, "", json_text(config, "Order") ?: "");
}

static void write_words(const char *head, const json_t *words, FILE *out)
{
	const json_t *word;
	size_t i;

	if (!json_array_size(words))
		return;
	fputs(head, out);
	json_array_foreach (words, i, word)
		fprintf(out, "%s ", json_string_value(word) ?: "");
	fputc('\n', out);
}

static void write_joined(const char *head, const json_t *words, FILE *out)
{
	const json_t *word;
	size_t i;

	json_array_foreach (words, i, word)
		fprintf(out, "%s%s", i ? ", " : head, json_string_value(word) ?: "");
	if (json_array_size(words))
		fputc('\n', out);
}

static void write_limits(const json_t *container, FILE *out)
{
	const json_t *add = json_object_get(container, "CapabilityAdd"),
		     *drop = json_object_get(container, "CapabilityDrop");
	const json_t *sysctls = json_object_get(container, "Sysctls"),
		     *ulimits = json_object_get(container, "Ulimits"), *one;
	const char *name;
	json_t *value;
	size_t i;

	if (json_array_size(add) || json_array_size(drop))
		fputs("Capabilities:\n", out);
	write_joined(" Add: ", add, out);
	write_joined(" Drop: ", drop, out);
	if (json_object_size(sysctls))
		fputs("SysCtls:\n", out);
	json_object_foreach ((json_t *)sysctls, name, value)
		fprintf(out, " %s%s%s\n", name, *json_string_value(value) ? ": " : "",
			json_string_value(value));
	if (json_array_size(ulimits))
		fputs("Ulimits:\n", out);
	json_array_foreach (ulimits, i, one)
		fprintf(out, " %s: %lld:%lld\n", json_text(one, "Name") ?: "",
			(long long)json_number_or(one, "Soft", 0),
			(long long)json_number_or(one, "Hard", 0));
}

static void write_files(const char *head, const json_t *files, const char *title, FILE *out)
{
	const json_t *file;
	size_t i;

	if (json_array_size(files))
		fputs(head, out);
	json_array_foreach (files, i, file)
		fprintf(out, " Target:\t%s\n  Source:\t%s\n",
			json_text(json_object_get(file, "File"), "Name") ?: "",
			json_text(file, title) ?: "");
}

static void write_container(const json_t *container, FILE *out)
{
	const json_t *mounts = json_object_get(container, "Mounts"), *mount,
		     *init = json_object_get(container, "Init");
	size_t i;

	fprintf(out, "ContainerSpec:\n Image:\t\t%s\n", json_text(container, "Image") ?: "");
	write_words(" Args:\t\t", json_object_get(container, "Args"), out);
	write_words(" Env:\t\t", json_object_get(container, "Env"), out);
	if (json_text(container, "Dir"))
		fprintf(out, " Dir:\t\t%s\n", json_text(container, "Dir"));
	if (init)
		fprintf(out, " Init:\t\t%s\n", json_is_true(init) ? "true" : "false");
	if (json_text(container, "User"))
		fprintf(out, " User: %s\n", json_text(container, "User"));
	write_limits(container, out);
	if (json_array_size(mounts))
		fputs("Mounts:\n", out);
	json_array_foreach (mounts, i, mount)
		fprintf(out, " Target:\t%s\n  Source:\t%s\n  ReadOnly:\t%s\n  Type:\t\t%s\n",
			json_text(mount, "Target") ?: "", json_text(mount, "Source") ?: "",
			json_is_true(json_object_get(mount, "ReadOnly")) ? "true" : "false",
			json_text(mount, "Type") ?: "");
	write_files("Configs:\n", json_object_get(container, "Configs"), "ConfigName", out);
	write_files("Secrets:\n", json_object_get(container, "Secrets"), "SecretName", out);
}

static void write_resources(const json_t *resources, FILE *out)
{
	static const char *const parts[] = {"Reservations", "Limits"};
	char text[HUMAN_SIZE];

	if (!resources)
		return;
	fputs("Resources:\n", out);
	for (size_t i = 0; i < 2; i++) {
		const json_t *part = json_object_get(resources, parts[i]);
		const json_int_t cpus = json_number_or(part, "NanoCPUs", 0),
				 memory = json_number_or(part, "MemoryBytes", 0);

		if (!cpus && !memory)
			continue;
		fprintf(out, " %s:\n", parts[i]);
		if (cpus)
			fprintf(out, "  CPU:\t\t%g\n", (double)cpus / 1e9);
		human_bytes((double)memory, text);
		if (memory)
			fprintf(out, "  Memory:\t%s\n", text);
	}
}

static void write_networks(struct cli *cli, const json_t *networks, FILE *out)
{
	const json_t *network;
	size_t i;

	if (json_array_size(networks))
		fputs("Networks:", out);
	json_array_foreach (networks, i, network) {
		const char *id = json_text(network, "Target") ?: "";
		AUTO_JSON json_t *named = NULL;

		api_get(cli->api, json_pack("{ss}", "scope", "swarm"), &named, "networks", id);
		fprintf(out, " %s",
			json_text(named, "Name") && !strcmp(json_text(named, "Id") ?: "", id)
			    ? json_text(named, "Name")
			    : id);
	}
	if (json_array_size(networks))
		fputs(" \n", out);
}

static void write_ports(const json_t *ports, FILE *out)
{
	const json_t *port;
	size_t i;

	if (json_array_size(ports))
		fputs("Ports:", out);
	json_array_foreach (ports, i, port)
		fprintf(out,
			"\n PublishedPort = %lld\n  Protocol = %s\n  TargetPort = %lld\n  "
			"PublishMode = %s",
			(long long)json_number_or(port, "PublishedPort", 0),
			json_text(port, "Protocol") ?: "",
			(long long)json_number_or(port, "TargetPort", 0),
			json_text(port, "PublishMode") ?: "");
	if (json_array_size(ports))
		fputs(" \n", out);
}

static void write_health(const json_t *health, FILE *out)
{
	static const char *const times[][2] = {{"Interval", "Interval = "},
					       {"StartPeriod", "StartPeriod =\t"},
					       {"Timeout", "Timeout =\t"}};
	const json_t *test = json_object_get(health, "Test"), *word;
	char text[HUMAN_SIZE];
	size_t i;

	if (!health)
		return;
	fputs(" Healthcheck:\n", out);
	for (i = 0; i < 3; i++) {
		human_exact(json_number_or(health, times[i][0], 0), text);
		fprintf(out, "  %s%s\n", times[i][1], text);
		if (!i)
			fprintf(out, "  Retries = %lld\n",
				(long long)json_number_or(health, "Retries", 0));
	}
	if (json_array_size(test))
		fputs("  Tests:", out);
	json_array_foreach (test, i, word)
		fprintf(out, "\n\t Test = %s", json_string_value(word) ?: "");
	if (json_array_size(test))
		fputs(" \n", out);
}

void service_pretty(struct cli *cli, const json_t *service, FILE *out)
{
	const json_t *spec = json_object_get(service, "Spec"),
		     *task = json_object_get(spec, "TaskTemplate");
	const json_t *container = json_object_get(task, "ContainerSpec"),
		     *labels = json_object_get(spec, "Labels");
	const char *name;
	json_t *value;

	fprintf(out, "\nID:\t\t%s\nName:\t\t%s\n", json_text(service, "ID") ?: "",
		json_text(spec, "Name") ?: "");
	if (json_object_size(labels))
		fputs("Labels:\n", out);
	json_object_foreach ((json_t *)labels, name, value)
		fprintf(out, " %s%s%s\n", name, *json_string_value(value) ? "=" : "",
			json_string_value(value));
	write_mode(json_object_get(spec, "Mode"), out);
	write_status(json_object_get(service, "UpdateStatus"), out);
	write_placement(json_object_get(task, "Placement"), out);
	write_config("Update", json_object_get(spec, "UpdateConfig"), out);
	write_config("Rollback", json_object_get(spec, "RollbackConfig"), out);
	write_container(container, out);
	write_resources(json_object_get(task, "Resources"), out);
	write_networks(cli, json_object_get(task, "Networks"), out);
	fprintf(out, "Endpoint Mode:\t%s\n",
		json_text(json_object_get(spec, "EndpointSpec"), "Mode") ?: "");
	write_ports(json_object_get(json_object_get(service, "Endpoint"), "Ports"), out);
	write_health(json_object_get(container, "Healthcheck"), out);
	fputc('\n', out);
}
