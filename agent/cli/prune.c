// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/prune.h"

#include <stdio.h>
#include <string.h>

#include "control/base/json_auto.h"
#include "agent/cli/api.h"
#include "agent/cli/output/human.h"

/* What each kind is called: in the path, by the server, and to the user. */
static const struct kind {
	const char *name, *path, *list, *title, *warning;
	bool frees_room;
} kinds[] = {
    {"container", "containers", "ContainersDeleted",
     "Deleted Containers:", "WARNING! This will remove all stopped containers.", true},
    {"image", "images", "ImagesDeleted",
     "Deleted Images:", "WARNING! This will remove all dangling images.", true},
    {"network", "networks", "NetworksDeleted", "Deleted Networks:",
     "WARNING! This will remove all custom networks not used by at least one container.", false},
    {"volume", "volumes", "VolumesDeleted", "Deleted Volumes:",
     "WARNING! This will remove anonymous local volumes not used by at least one container.", true},
};

static const struct kind *kind_of(const struct cli *cli)
{
	const struct kind *kind = kinds;

	while (strncmp(cli->command->name, kind->name, strlen(kind->name)) != 0)
		kind++;
	return kind;
}

static bool confirm(const char *warning)
{
	char answer[8];

	printf("%s\nAre you sure you want to continue? [y/N] ", warning);
	fflush(stdout);
	return fgets(answer, sizeof(answer), stdin) && (*answer == 'y' || *answer == 'Y');
}

static void show(const struct kind *kind, const json_t *reply)
{
	const json_t *list = json_object_get(reply, kind->list), *one;
	char size[HUMAN_SIZE];
	size_t i;

	if (json_array_size(list))
		puts(kind->title);
	json_array_foreach (list, i, one) {
		const char *gone = json_text(one, "Deleted");

		if (json_is_string(one))
			puts(json_string_value(one));
		else
			printf("%s: %s\n", gone ? "deleted" : "untagged",
			       gone ?: json_text(one, "Untagged") ?: "");
	}
	if (json_array_size(list))
		putchar('\n');
	human_size((double)json_number_or(reply, "SpaceReclaimed", 0), 4, size);
	if (kind->frees_room)
		printf("Total reclaimed space: %s\n", size);
}

int prune(struct cli *cli)
{
	const struct kind *kind = kind_of(cli);
	const bool image = !strcmp(kind->name, "image"), all = cli_true(cli, "all");
	AUTO_JSON json_t *reply = NULL, *filters = cli_filters(cli);

	if (!cli_true(cli, "force") &&
	    !confirm(image && all ? "WARNING! This will remove all images without at least one "
				    "container associated to them."
				  : kind->warning))
		return 0;
	filters = filters ?: json_object();
	if (image)
		cli_filter_add(filters, "dangling", all ? "false" : "true");
	else if (all)
		cli_filter_add(filters, "all", "true");
	if (api_post(cli->api,
		     json_object_size(filters) ? json_pack("{sO}", "filters", filters) : NULL, NULL,
		     &reply, kind->path, "prune"))
		return cli_fail_api(cli);
	show(kind, reply);
	return 0;
}

const struct flag prune_flags[] = {
    {"filter", 0, &flag_filter, "Only those that fit: label=key=value, until=24h"},
    {"force", 'f', &flag_bool, "Do not ask"},
    {0},
};
const struct flag prune_flags_all[] = {
    {"all", 'a', &flag_bool, "Those with a name, too"},
    {.more = prune_flags},
};
