// SPDX-License-Identifier: BSD-2-Clause
#include <stdio.h>
#include <string.h>

#include "control/base/json_auto.h"
#include "agent/cli/api.h"
#include "agent/cli/fields.h"
#include "agent/cli/inspect.h"
#include "agent/cli/listing.h"
#include "agent/cli/output/human.h"
#include "agent/cli/prune.h"
#include "agent/cli/resolve.h"

static int by_name(const void *a, const void *b)
{
	return natural_compare(json_text(*(json_t *const *)a, "Name"),
			       json_text(*(json_t *const *)b, "Name"));
}

static int volume_ls(struct cli *cli)
{
	static const struct column columns[] = {
	    {"Driver", "DRIVER", false},
	    {"Name", "VOLUME NAME", false},
	    {"Availability", "AVAILABILITY", true},
	    {"Group", "GROUP", true},
	    {"Labels", "LABELS", true},
	    {"Links", "LINKS", true},
	    {"Mountpoint", "MOUNTPOINT", true},
	    {"Scope", "SCOPE", true},
	    {"Size", "SIZE", true},
	    {"Status", "STATUS", true},
	    {0},
	};
	AUTO_JSON json_t *reply = NULL, *filters = cli_filters(cli);
	json_t *rows, *row;
	const json_t *volume;
	size_t i;

	if (api_get(cli->api, filters ? json_pack("{sO}", "filters", filters) : NULL, &reply,
		    "volumes"))
		return cli_fail_api(cli);
	rows = json_array();
	json_array_foreach (json_object_get(reply, "Volumes"), i, volume) {
		json_t *labels = json_object_get(volume, "Labels");

		row = json_pack("{ss ss so ss ss ss ss ss ss ss}", "Driver",
				json_text(volume, "Driver") ?: "", "Name",
				json_text(volume, "Name") ?: "", "Labels", human_labels(labels),
				"Mountpoint", json_text(volume, "Mountpoint") ?: "", "Scope",
				json_text(volume, "Scope") ?: "", "Availability", "N/A", "Group",
				"N/A", "Links", "N/A", "Size", "N/A", "Status", "N/A");
		if (json_is_object(labels))
			json_object_set(row, "Label", labels);
		json_array_append_new(rows, row);
	}
	listing_sort(rows, by_name);
	return listing_print(cli, columns, "Name", rows);
}

static int volume_create(struct cli *cli)
{
	const char *driver = cli_text(cli, "driver"),
		   *name = cli->arg_count ? cli->args[0] : cli_text(cli, "name");
	json_t *request = json_pack("{ss}", "Driver", *driver ? driver : "local");
	AUTO_JSON json_t *reply = NULL, *labels = json_object(), *options = json_object();

	fields_add_pairs(labels, cli_list(cli, "label"));
	fields_add_pairs(options, cli_list(cli, "opt"));
	if (*name)
		json_object_set_new(request, "Name", json_string(name));
	if (json_object_size(labels))
		json_object_set(request, "Labels", labels);
	if (json_object_size(options))
		json_object_set(request, "DriverOpts", options);
	if (api_post(cli->api, NULL, request, &reply, "volumes", "create"))
		return cli_fail_api(cli);
	puts(json_text(reply, "Name") ?: "");
	return 0;
}

static int get_volume(struct cli *cli, const char *name, json_t **volume)
{
	return api_get(cli->api, NULL, volume, "volumes", name);
}

static int volume_inspect(struct cli *cli)
{
	static const struct inspect inspect = {get_volume, NULL, NULL};

	return inspect_print(cli, &inspect);
}

static int remove_one(struct cli *cli, const char *name)
{
	if (api_delete(cli->api, cli_true(cli, "force") ? json_pack("{ss}", "force", "1") : NULL,
		       "volumes", name))
		return cli_fail_api(cli);
	puts(name);
	return 0;
}

static int volume_rm(struct cli *cli)
{
	return cli_each(cli, remove_one);
}

static const struct flag create_flags[] = {
    {"driver", 'd', &flag_string, "Who keeps it (local)"},
    {"label", 0, &flag_label, "Label: name=value"},
    {"name", 0, &flag_string, "Its name, as an argument is too"},
    {"opt", 'o', &flag_list, "Options for the driver: name=value"},
    {0},
};
static const struct flag rm_flags[] = {{"force", 'f', &flag_bool, "It may be missing"}, {0}};

const struct command volume_commands[] = {
    {"volume create", "[VOLUME]", "Create a volume", volume_create, create_flags, 0, 1, false},
    {"volume inspect", "VOLUME [VOLUME...]", "Display detailed information on one or more volumes",
     volume_inspect, inspect_flags, 1, ARGS_MANY, false},
    {"volume ls", "", "List volumes", volume_ls, listing_flags, 0, 0, false},
    {"volume prune", "", "Remove unused local volumes", prune, prune_flags_all, 0, 0, false},
    {"volume rm", "VOLUME [VOLUME...]",
     "Remove one or more volumes. You cannot remove a volume that is in use by a container.",
     volume_rm, rm_flags, 1, ARGS_MANY, false},
    {0},
};
