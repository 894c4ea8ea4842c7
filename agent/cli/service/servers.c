// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/service/servers.h"

#include <string.h>

#include "agent/cli/balancer.h"
#include "agent/show/directors.h"
#include "control/base/json_auto.h"
#include "control/store/servers.h"

static size_t count_labels(const json_t *spec)
{
	size_t count = 0;
	const char *key;
	json_t *value;

	json_object_foreach (json_object_get(spec, "Labels"), key, value)
		count += !strncmp(key, SERVERS_LABEL, strlen(SERVERS_LABEL));
	return count;
}

static bool has_only_servers(const json_t *service)
{
	const json_t *spec = json_object_get(service, "Spec");
	const char *image = json_text(json_object_get(json_object_get(spec, "TaskTemplate"), "ContainerSpec"), "Image") ?: "";

	if (!servers_is_image(image))
		return false;
	if (json_number_or(json_object_get(service, "ServiceStatus"), "DesiredTasks", 0))
		return false;
	return count_labels(spec) || json_object_get(json_object_get(spec, "Labels"), SERVERS_APPLIED_LABEL);
}

static void increase(json_t *object, const char *key)
{
	json_object_set_new(object, key, json_integer(json_number_or(object, key, 0) + 1));
}

/* {"usable": {SERVICE: N}, "all": {SERVICE: N}}, or null if the cluster does not tell. */
static json_t *ask_for_counts(const struct cli *cli)
{
	AUTO_JSON json_t *rows = balancer_glance_at_servers(cli, NULL, "the usable servers are not counted");
	json_t *usable, *all, *row;
	size_t i;

	if (!rows)
		return json_null();
	usable = json_object();
	all = json_object();
	json_array_foreach (rows, i, row) {
		const char *service = json_text(row, "service") ?: "", *status = directors_status(row);

		if (strcmp(status, "removed") != 0)
			increase(all, service);
		if (!strcmp(status, "active"))
			increase(usable, service);
	}
	return json_pack("{so so}", "usable", usable, "all", all);
}

static json_t *usable_of(const json_t *counts, const json_t *spec)
{
	const char *name = json_text(spec, "Name") ?: "";

	if (json_is_null(counts))
		return json_sprintf("?/%zu", count_labels(spec));
	return json_sprintf("%lld/%lld", json_number_or(json_object_get(counts, "usable"), name, 0),
			    json_number_or(json_object_get(counts, "all"), name, 0));
}

void service_rows_count_servers(const struct cli *cli, const json_t *services, json_t *rows)
{
	AUTO_JSON json_t *counts = NULL;
	const json_t *service;
	size_t i;

	json_array_foreach (services, i, service) {
		if (!has_only_servers(service))
			continue;
		if (!counts)
			counts = ask_for_counts(cli);
		json_object_update_new(json_array_get(rows, i),
				       json_pack("{ss so ss}", "Mode", "servers", "Replicas",
						 usable_of(counts, json_object_get(service, "Spec")), "Image", "-"));
	}
}
