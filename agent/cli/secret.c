// SPDX-License-Identifier: BSD-2-Clause
/* Secrets and configs: two things that differ by a word. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/base64.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "agent/cli/api.h"
#include "agent/cli/fields.h"
#include "agent/cli/inspect.h"
#include "agent/cli/listing.h"
#include "agent/cli/output/human.h"
#include "agent/cli/resolve.h"

enum { DATA_MAX = 1 << 20 }; /* far more than a swarm takes: it says so itself */

/* "secrets" or "configs" */
static const char *folder(const struct cli *cli)
{
	return *cli->command->name == 's' ? "secrets" : "configs";
}

static int by_name(const void *a, const void *b)
{
	return natural_compare(json_text(*(json_t *const *)a, "Name"),
			       json_text(*(json_t *const *)b, "Name"));
}

static int secret_ls(struct cli *cli)
{
	static const struct column secrets[] = {
	    {"ID", "ID", false},
	    {"Name", "NAME", false},
	    {"Driver", "DRIVER", false},
	    {"CreatedAt", "CREATED", false},
	    {"UpdatedAt", "UPDATED", false},
	    {"Labels", "LABELS", true},
	    {0},
	};
	static const struct column configs[] = {
	    {"ID", "ID", false},
	    {"Name", "NAME", false},
	    {"CreatedAt", "CREATED", false},
	    {"UpdatedAt", "UPDATED", false},
	    {"Labels", "LABELS", true},
	    {0},
	};
	const bool secret = *folder(cli) == 's';
	AUTO_JSON json_t *all = NULL, *filters = cli_filters(cli);
	json_t *rows, *row;
	const json_t *one;
	char created[HUMAN_SIZE], updated[HUMAN_SIZE];
	size_t i;

	if (api_get(cli->api, filters ? json_pack("{sO}", "filters", filters) : NULL, &all,
		    folder(cli)))
		return cli_fail_api(cli);
	rows = json_array();
	json_array_foreach (all, i, one) {
		const json_t *spec = json_object_get(one, "Spec");

		human_ago(json_text(one, "CreatedAt"), created);
		human_ago(json_text(one, "UpdatedAt"), updated);
		row = json_pack("{ss ss ss ss so}", "ID", json_text(one, "ID") ?: "", "Name",
				json_text(spec, "Name") ?: "", "CreatedAt", created, "UpdatedAt",
				updated, "Labels", human_labels(json_object_get(spec, "Labels")));
		if (secret)
			json_object_set_new(
			    row, "Driver",
			    json_string(json_text(json_object_get(spec, "Driver"), "Name") ?: ""));
		json_array_append_new(rows, row);
	}
	listing_sort(rows, by_name);
	return listing_print(cli, secret ? secrets : configs, "ID", rows);
}

/* A file's content in base 64; "-": stdin's. NULL: printed. */
static char *read_data(const struct cli *cli, const char *name)
{
	AUTO_FILE FILE *file = strcmp(name, "-") ? fopen(name, "re") : stdin;
	AUTO_FREE char *data = malloc(DATA_MAX);
	const int error = errno;
	char *text = NULL;
	size_t size;

	if (!file || !data) {
		cli_fail(cli, "error reading from %s: open %s: %s", name, name,
			 error == ENOENT ? "no such file or directory" : strerror(error));
		return NULL;
	}
	size = fread(data, 1, DATA_MAX, file);
	if (size)
		text = base64_encode(data, size);
	else
		cli_fail(cli, "error reading from %s: data is empty", name);
	if (file == stdin)
		file = NULL;
	return text;
}

static int secret_create(struct cli *cli)
{
	const char *driver = cli_text(cli, "driver"),
		   *file = cli->arg_count > 1 ? cli->args[1] : "";
	AUTO_FREE char *data = NULL;
	AUTO_JSON json_t *reply = NULL,
			 *request = json_pack("{ss s{}}", "Name", cli->args[0], "Labels");

	if (*driver && *file)
		return cli_fail(cli, "When using secret driver secret data must be empty");
	if (!*driver && !*file)
		return cli_fail(cli, "secret file is required");
	if (*file) {
		data = read_data(cli, file);
		if (!data)
			return 1;
		json_object_set_new(request, "Data", json_string(data));
	}
	fields_add_pairs(json_object_get(request, "Labels"), cli_list(cli, "label"));
	if (*driver)
		json_object_set_new(request, "Driver", json_pack("{ss}", "Name", driver));
	if (*cli_text(cli, "template-driver"))
		json_object_set_new(request, "Templating",
				    json_pack("{ss}", "Name", cli_text(cli, "template-driver")));
	if (api_post(cli->api, NULL, json_incref(request), &reply, folder(cli), "create"))
		return cli_fail_api(cli);
	puts(json_text(reply, "ID") ?: "");
	return 0;
}

static int get_secret(struct cli *cli, const char *name, json_t **secret)
{
	return api_get(cli->api, NULL, secret, folder(cli), name);
}

static void secret_pretty(struct cli *cli, const json_t *secret, FILE *out)
{
	const json_t *spec = json_object_get(secret, "Spec");
	char created[HUMAN_SIZE], updated[HUMAN_SIZE];

	(void)cli;
	human_time(json_text(secret, "CreatedAt"), "utc", created);
	human_time(json_text(secret, "UpdatedAt"), "utc", updated);
	fprintf(out, "ID:              %s\nName:              %s\n", json_text(secret, "ID") ?: "",
		json_text(spec, "Name") ?: "");
	listing_write_labels(json_object_get(spec, "Labels"), out);
	fprintf(out, "Driver:            %s\nCreated at:        %s\nUpdated at:        %s\n",
		json_text(json_object_get(spec, "Driver"), "Name") ?: "", created, updated);
}

static void config_pretty(struct cli *cli, const json_t *config, FILE *out)
{
	const json_t *spec = json_object_get(config, "Spec");
	const char *text = json_text(spec, "Data") ?: "";
	char created[HUMAN_SIZE], updated[HUMAN_SIZE];
	uint8_t *data = NULL;
	size_t size, bad;

	(void)cli;
	human_time(json_text(config, "CreatedAt"), "utc", created);
	human_time(json_text(config, "UpdatedAt"), "utc", updated);
	fprintf(out, "ID:\t\t\t%s\nName:\t\t\t%s\n", json_text(config, "ID") ?: "",
		json_text(spec, "Name") ?: "");
	listing_write_labels(json_object_get(spec, "Labels"), out);
	fprintf(out, "Created at:            \t%s\nUpdated at:            \t%s\nData:\n", created,
		updated);
	if (!base64_decode(text, strlen(text), &data, &size, &bad))
		fwrite(data, 1, size, out);
	free(data);
	fputc('\n', out);
}

static int secret_inspect(struct cli *cli)
{
	static const struct inspect secrets = {get_secret, secret_pretty, NULL},
				    configs = {get_secret, config_pretty, NULL};

	return inspect_print(cli, *folder(cli) == 's' ? &secrets : &configs);
}

static int remove_one(struct cli *cli, const char *name)
{
	if (api_delete(cli->api, NULL, folder(cli), name))
		return cli_fail_api(cli);
	puts(name);
	return 0;
}

static int secret_rm(struct cli *cli)
{
	return cli_each(cli, remove_one);
}

#define TEMPLATE                                                                                   \
	{                                                                                          \
		"template-driver", 0, &flag_string, "What fills in its templates"                  \
	}

static const struct flag secret_flags[] = {{"driver", 'd', &flag_string, "Who keeps the data"},
					   {"label", 'l', &flag_label, "Label: name=value"},
					   TEMPLATE,
					   {0}};
static const struct flag config_flags[] = {
    {"label", 'l', &flag_label, "Label: name=value"}, TEMPLATE, {0}};

const struct command secret_commands[] = {
    {"secret create", "SECRET [file|-]", "Create a secret from a file or STDIN as content",
     secret_create, secret_flags, 1, 2, false},
    {"secret inspect", "SECRET [SECRET...]", "Display detailed information on one or more secrets",
     secret_inspect, inspect_flags_pretty, 1, ARGS_MANY, false},
    {"secret ls", "", "List secrets", secret_ls, listing_flags, 0, 0, false},
    {"secret rm", "SECRET [SECRET...]", "Remove one or more secrets", secret_rm, NULL, 1, ARGS_MANY,
     false},
    {"config create", "CONFIG file|-", "Create a config from a file or STDIN", secret_create,
     config_flags, 2, 2, false},
    {"config inspect", "CONFIG [CONFIG...]", "Display detailed information on one or more configs",
     secret_inspect, inspect_flags_pretty, 1, ARGS_MANY, false},
    {"config ls", "", "List configs", secret_ls, listing_flags, 0, 0, false},
    {"config rm", "CONFIG [CONFIG...]", "Remove one or more configs", secret_rm, NULL, 1, ARGS_MANY,
     false},
    {0},
};
