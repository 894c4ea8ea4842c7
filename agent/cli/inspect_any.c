// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/inspect_any.h"

#include <string.h>

#include "control/base/json_auto.h"
#include "agent/cli/api.h"
#include "agent/cli/inspect.h"

/* In the order in which they are tried. */
static const struct type {
	const char *name, *folder, *after;
	bool swarm; /* only managers know */
} types[] = {
    {"container", "containers", "json", false},
    {"image", "images", "json", false},
    {"network", "networks", NULL, false},
    {"volume", "volumes", NULL, false},
    {"service", "services", NULL, true},
    {"task", "tasks", NULL, true},
    {"node", "nodes", NULL, true},
    {"plugin", "plugins", "json", false},
    {"secret", "secrets", NULL, true},
    {"config", "configs", NULL, true},
};

enum { TYPES = sizeof(types) / sizeof(types[0]) };

static int get_of_type(struct cli *cli, const struct type *type, const char *name, json_t **thing)
{
	json_t *query = json_object();

	if (!strcmp(type->name, "service"))
		json_object_set_new(query, "insertDefaults", json_string("true"));
	if (!strcmp(type->name, "container") && cli_true(cli, "size"))
		json_object_set_new(query, "size", json_string("1"));
	return api_get(cli->api, query, thing, type->folder, name, type->after);
}

/* Not there, no name for this type, or no such type here. Any other error leaves that open. */
static bool says_it_is_none(long status)
{
	return status == 404 || status == 400 || status == 501;
}

static int get_any(struct cli *cli, const char *name, json_t **thing)
{
	const char *wanted = cli_text(cli, "type");
	int code = -1, manager = -1;

	for (size_t i = 0; i < TYPES; i++) {
		if (*wanted && strcmp(wanted, types[i].name))
			continue;
		if (types[i].swarm && manager < 0 && !*wanted) {
			AUTO_JSON json_t *info = NULL;

			if (api_get(cli->api, NULL, &info, "info"))
				return -1;
			manager = json_is_true(
			    json_object_get(json_object_get(info, "Swarm"), "ControlAvailable"));
		}
		if (types[i].swarm && !manager)
			continue;
		code = get_of_type(cli, &types[i], name, thing);
		if (!code || *wanted || !says_it_is_none(api_status(cli->api)))
			break;
	}
	return code;
}

int inspect_any(struct cli *cli)
{
	const char *wanted = cli_text(cli, "type");
	const struct inspect inspect = {get_any, NULL, *wanted ? NULL : "Error: No such object"};
	bool known = !*wanted;

	for (size_t i = 0; i < TYPES; i++)
		known |= !strcmp(types[i].name, wanted);
	if (!known)
		return cli_fail(
		    cli,
		    "unknown type: \"%s\": must be one of \"config\", \"container\", \"image\", "
		    "\"network\", "
		    "\"node\", \"plugin\", \"secret\", \"service\", \"task\", \"volume\"",
		    wanted);
	return inspect_print(cli, &inspect);
}

const struct flag inspect_any_flags[] = {
    {"size", 's', &flag_bool, "With sizes, if it is a container"},
    {"type", 0, &flag_string, "Only of this type"},
    {.more = inspect_flags},
};
