// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/service/show.h"

#include <stdlib.h>
#include <string.h>

#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "agent/cli/listing.h"
#include "agent/cli/output/human.h"
#include "agent/cli/resolve.h"
#include "agent/cli/service/servers.h"

static const json_t *mode_of(const json_t *service, const char *name)
{
	return json_object_get(json_object_get(json_object_get(service, "Spec"), "Mode"), name);
}

static const char *mode_name(const json_t *service)
{
	return mode_of(service, "Replicated")      ? "replicated"
	       : mode_of(service, "Global")        ? "global"
	       : mode_of(service, "ReplicatedJob") ? "replicated job"
	       : mode_of(service, "GlobalJob")     ? "global job"
						   : "";
}

/* "2/3", "2/3 (max 1 per node)", "0/2 (2/2 completed)" */
static json_t *replicas_of(const json_t *service)
{
	const json_t *status = json_object_get(service, "ServiceStatus"),
		     *job = mode_of(service, "ReplicatedJob");
	const long long running = json_number_or(status, "RunningTasks", 0),
			wanted = json_number_or(status, "DesiredTasks", 0),
			complete = json_number_or(status, "CompletedTasks", 0);
	const long long most = json_number_or(
	    json_object_get(json_object_get(json_object_get(service, "Spec"), "TaskTemplate"),
			    "Placement"),
	    "MaxReplicas", 0);

	if (job)
		return json_sprintf("%lld/%lld (%lld/%lld completed)", running,
				    (long long)json_number_or(job, "MaxConcurrent", 0), complete,
				    (long long)json_number_or(job, "TotalCompletions", 0));
	if (mode_of(service, "GlobalJob"))
		return json_sprintf("%lld/%lld (%lld/%lld completed)", running, wanted, complete,
				    wanted + complete);
	if (most && mode_of(service, "Replicated"))
		return json_sprintf("%lld/%lld (max %lld per node)", running, wanted, most);
	return json_sprintf("%lld/%lld", running, wanted);
}

/* Ports that follow each other are shown as one range. */
struct range {
	long long published, target, count;
	const char *protocol;
};

static int compare_ranges(const void *a, const void *b)
{
	const struct range *one = a, *other = b;

	return strcmp(one->protocol, other->protocol)
		   ?: (one->published > other->published) - (one->published < other->published);
}

static void write_range(const struct range *range, const char *before, FILE *out)
{
	const long long last = range->count - 1;

	if (!last)
		fprintf(out, "%s*:%lld->%lld/%s", before, range->published, range->target,
			range->protocol);
	else
		fprintf(out, "%s*:%lld-%lld->%lld-%lld/%s", before, range->published,
			range->published + last, range->target, range->target + last,
			range->protocol);
}

static json_t *ports_of(const json_t *service)
{
	const json_t *ports = json_object_get(json_object_get(service, "Endpoint"), "Ports"), *port;
	AUTO_FREE struct range *ranges = calloc(json_array_size(ports) + 1, sizeof(*ranges));
	AUTO_FREE char *text = NULL;
	size_t count = 0, size, i;
	FILE *out = open_memstream(&text, &size);
	struct range *last = NULL;
	const char *before = "";

	if (!ranges || !out)
		return NULL;
	json_array_foreach (ports, i, port)
		if (!strcmp(json_text(port, "PublishMode") ?: "", "ingress"))
			ranges[count++] = (struct range){json_number_or(port, "PublishedPort", 0),
							 json_number_or(port, "TargetPort", 0), 1,
							 json_text(port, "Protocol") ?: "tcp"};
	qsort(ranges, count, sizeof(*ranges), compare_ranges);
	for (i = 0; i < count; i++) {
		if (last && !strcmp(last->protocol, ranges[i].protocol) &&
		    last->published + last->count == ranges[i].published &&
		    last->target + last->count == ranges[i].target) {
			last->count++;
			continue;
		}
		if (last) {
			write_range(last, before, out);
			before = ", ";
		}
		last = &ranges[i];
	}
	if (last)
		write_range(last, before, out);
	fclose(out);
	return json_string(text);
}

static int by_name(const void *a, const void *b)
{
	return natural_compare(json_text(*(json_t *const *)a, "Name"),
			       json_text(*(json_t *const *)b, "Name"));
}

/* Scripts read the other forms, which keep Docker's fields. */
static bool is_standard_table(const struct cli *cli)
{
	const char *format = cli_text(cli, "format");

	return !cli_true(cli, "quiet") && (!*format || !strcmp(format, "table"));
}

int service_print_all(struct cli *cli, const json_t *services)
{
	static const struct column columns[] = {
	    {"ID", "ID", false},
	    {"Name", "NAME", false},
	    {"Mode", "MODE", false},
	    {"Replicas", "REPLICAS", false},
	    {"Image", "IMAGE", false},
	    {"Ports", "PORTS", false},
	    {0},
	};
	json_t *rows = json_array();
	const json_t *service;
	size_t i;

	json_array_foreach (services, i, service) {
		const json_t *spec = json_object_get(service, "Spec");
		const char *image = json_text(
		    json_object_get(json_object_get(spec, "TaskTemplate"), "ContainerSpec"),
		    "Image");

		json_array_append_new(
		    rows, json_pack("{so ss ss so so so}", "ID", human_id(json_text(service, "ID")),
				    "Name", json_text(spec, "Name") ?: "", "Mode",
				    mode_name(service), "Replicas", replicas_of(service), "Image",
				    human_image(image ?: ""), "Ports", ports_of(service)));
	}
	if (is_standard_table(cli))
		service_rows_count_servers(cli, services, rows);
	listing_sort(rows, by_name);
	return listing_print(cli, columns, "ID", rows);
}
