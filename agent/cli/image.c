// SPDX-License-Identifier: BSD-2-Clause
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agent/image/reference.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "agent/cli/api.h"
#include "agent/cli/inspect.h"
#include "agent/cli/listing.h"
#include "agent/cli/output/human.h"
#include "agent/cli/output/json_lines.h"
#include "agent/cli/output/progress.h"
#include "agent/cli/prune.h"

#define NONE "<none>"

/* Where the repository ends in "127.0.0.1:5000/web:1" and "web@sha256:..." */
static size_t repository_length(const char *name)
{
	const char *slash = strrchr(name, '/'), *mark = strpbrk(slash ?: name, ":@");

	return mark ? (size_t)(mark - name) : strlen(name);
}

/* The digest that a repository has for this image. */
static const char *digest_in(const json_t *image, const char *name, size_t length)
{
	const json_t *one;
	size_t i;

	json_array_foreach (json_object_get(image, "RepoDigests"), i, one) {
		const char *digest = json_string_value(one) ?: "";

		if (repository_length(digest) == length && !memcmp(digest, name, length) &&
		    digest[length])
			return digest + length + 1;
	}
	return NONE;
}

static json_t *row_of(const json_t *image, const char *name, bool whole)
{
	const size_t length = repository_length(name);
	const json_int_t created = json_number_or(image, "Created", 0);
	const double size = (double)json_number_or(image, "Size", 0);
	const char *id = json_text(image, "Id") ?: "",
		   *tag = name[length] == ':' ? name + length + 1 : NONE;
	char at[HUMAN_SIZE], ago[HUMAN_SIZE], small[HUMAN_SIZE], exact[HUMAN_SIZE];

	human_local_time(created, at);
	human_ago_seconds(created, ago);
	human_size(size, 3, small);
	human_size(size, 4, exact);
	return json_pack("{ss% ss ss so ss ss ss ss ss ss ss}", "Repository", name, length, "Tag",
			 tag, "Digest", digest_in(image, name, length), "ID",
			 whole ? json_string(id) : human_id(id), "CreatedSince", ago, "CreatedAt",
			 at, "Size", small, "VirtualSize", exact, "Containers", "N/A", "SharedSize",
			 "N/A", "UniqueSize", "N/A");
}

/* A row for each name; an image without one has a row too. */
static void add_rows(json_t *rows, const json_t *image, bool whole)
{
	const json_t *names = json_object_get(image, "RepoTags"), *name;
	size_t i;

	if (!json_array_size(names))
		names = json_object_get(image, "RepoDigests");
	if (!json_array_size(names))
		json_array_append_new(rows, row_of(image, NONE, whole));
	json_array_foreach (names, i, name)
		json_array_append_new(rows, row_of(image, json_string_value(name) ?: NONE, whole));
}

static int image_ls(struct cli *cli)
{
	const struct column columns[] = {
	    {"Repository", "REPOSITORY", false},
	    {"Tag", "TAG", false},
	    {"Digest", "DIGEST", !cli_true(cli, "digests")},
	    {"ID", "IMAGE ID", false},
	    {"CreatedSince", "CREATED", false},
	    {"Size", "SIZE", false},
	    {"CreatedAt", "CREATED AT", true},
	    {"VirtualSize", "SIZE", true},
	    {"Containers", "CONTAINERS", true},
	    {"SharedSize", "SHARED SIZE", true},
	    {"UniqueSize", "UNIQUE SIZE", true},
	    {0},
	};
	AUTO_JSON json_t *images = NULL, *filters = cli_filters(cli);
	json_t *query = json_object(), *rows;
	const json_t *image;
	size_t i;

	if (cli->arg_count) {
		filters = filters ?: json_object();
		cli_filter_add(filters, "reference", cli->args[0]);
	}
	if (filters)
		json_object_set(query, "filters", filters);
	if (cli_true(cli, "all"))
		json_object_set_new(query, "all", json_string("1"));
	if (api_get(cli->api, query, &images, "images", "json"))
		return cli_fail_api(cli);
	rows = json_array();
	json_array_foreach (images, i, image)
		add_rows(rows, image, cli_true(cli, "no-trunc"));
	return listing_print(cli, columns, "ID", rows);
}

static int get_image(struct cli *cli, const char *name, json_t **image)
{
	return api_get(cli->api, NULL, image, "images", name, "json");
}

static int image_inspect(struct cli *cli)
{
	static const struct inspect inspect = {get_image, NULL, NULL};

	return inspect_print(cli, &inspect);
}

struct transfer {
	struct cli *cli;
	struct progress progress;
	bool quiet, failed;
};

static int show(void *user, const json_t *message)
{
	struct transfer *transfer = user;

	if (json_text(message, "error")) {
		cli_fail(transfer->cli, "%s", json_text(message, "error"));
		transfer->failed = true;
	} else if (!transfer->quiet) {
		progress_show(&transfer->progress, message);
	}
	return transfer->failed;
}

/* Sends or fetches an image and shows what the server says of it. */
static int move_image(struct cli *cli, struct api_stream *stream, json_t *query, bool quiet,
		      const char *path)
{
	struct transfer transfer = {.cli = cli, .quiet = quiet};
	struct json_lines lines = {.take = show, .user = &transfer};
	int code;

	progress_open(&transfer.progress, cli->terminal);
	stream->take = json_lines_feed;
	stream->user = &lines;
	code = api_stream(cli->api, stream, query, "images", path, NULL);
	json_lines_close(&lines);
	progress_close(&transfer.progress);
	if (code && !transfer.failed)
		return cli_fail_api(cli);
	return transfer.failed;
}

static int image_pull(struct cli *cli)
{
	/* An empty set of credentials, in base 64. */
	struct api_stream stream = {.method = "POST", .header = "X-Registry-Auth: e30="};
	const bool quiet = cli_true(cli, "quiet"), all = cli_true(cli, "all-tags");
	const char *name = cli->args[0], *digest;
	struct reference reference;
	struct error error = {0};
	json_t *query;
	int code;

	if (reference_parse(name, &reference, &error))
		return cli_fail(cli, "%s", error.message);
	digest = reference.digest.text;
	if (all && name[repository_length(name)])
		return cli_fail(cli, "tag can't be used with --all-tags/-a");
	if (!all && !quiet && !name[repository_length(name)])
		puts("Using default tag: latest");
	query =
	    json_pack("{so}", "fromImage", json_sprintf("%s/%s", reference.domain, reference.path));
	if (!all)
		json_object_set_new(query, "tag", json_string(*digest ? digest : reference.tag));
	if (*cli_text(cli, "platform"))
		json_object_set_new(query, "platform", json_string(cli_text(cli, "platform")));
	fflush(stdout);
	code = move_image(cli, &stream, query, quiet, "create");
	if (!code)
		printf("%s/%s%s%s\n", reference.domain, reference.path,
		       all       ? ""
		       : *digest ? "@"
				 : ":",
		       all       ? ""
		       : *digest ? digest
				 : reference.tag);
	return code;
}

static int image_load(struct cli *cli)
{
	const char *name = cli_text(cli, "input");
	AUTO_FILE FILE *file = *name ? fopen(name, "re") : NULL;
	struct api_stream stream = {.method = "POST", .input = file ?: stdin};
	json_t *query;

	if (*name && !file)
		return cli_fail(cli, "open %s: %s", name,
				errno == ENOENT ? "no such file or directory" : strerror(errno));
	if (!*name && isatty(STDIN_FILENO))
		return cli_fail(cli, "requested load from stdin, but stdin is empty");
	query = json_object();
	if (cli_true(cli, "quiet") || !cli->terminal)
		json_object_set_new(query, "quiet", json_string("1"));
	if (*cli_text(cli, "platform"))
		json_object_set_new(query, "platform", json_string(cli_text(cli, "platform")));
	return move_image(cli, &stream, query, false, "load");
}

static int remove_one(struct cli *cli, const char *name)
{
	AUTO_JSON json_t *reply = NULL;
	json_t *query = json_object(), *value;
	const char *what;
	size_t i;

	if (cli_true(cli, "force"))
		json_object_set_new(query, "force", json_string("1"));
	if (cli_true(cli, "no-prune"))
		json_object_set_new(query, "noprune", json_string("1"));
	if (api_call(cli->api, "DELETE", query, NULL, &reply, "images", name, NULL))
		return cli_fail_api(cli) &&
		       !(cli_true(cli, "force") && api_status(cli->api) == 404);
	json_array_foreach (reply, i, value) {
		what = json_text(value, "Deleted") ? "Deleted" : "Untagged";
		printf("%s: %s\n", what, json_text(value, what) ?: "");
	}
	return 0;
}

static int image_rm(struct cli *cli)
{
	return cli_each(cli, remove_one);
}

static int image_tag(struct cli *cli)
{
	struct reference as;
	struct error error = {0};

	if (reference_parse(cli->args[1], &as, &error))
		return cli_fail(cli,
				"Error parsing reference: \"%s\" is not a valid repository/tag: %s",
				cli->args[1], error.message);
	if (as.digest.text[0])
		return cli_fail(cli, "refusing to create a tag with a digest reference");
	if (api_post(cli->api,
		     json_pack("{so ss}", "repo", json_sprintf("%s/%s", as.domain, as.path), "tag",
			       as.tag),
		     NULL, NULL, "images", cli->args[0], "tag"))
		return cli_fail_api(cli);
	return 0;
}

static const struct flag ls_flags[] = {
    {"all", 'a', &flag_bool, "Those in between too"},
    {"digests", 0, &flag_bool, "With their digests"},
    {.more = listing_flags_long},
};
static const struct flag pull_flags[] = {
    {"all-tags", 'a', &flag_bool, "Every tag of the repository"},
    {"disable-content-trust", 0, &flag_bool, "Accepted; nothing is signed"},
    {"platform", 0, &flag_string, "For another platform: os/architecture"},
    {"quiet", 'q', &flag_bool, "Show no progress"},
    {0},
};
static const struct flag load_flags[] = {
    {"input", 'i', &flag_string, "File to read, in place of stdin"},
    {"platform", 0, &flag_string, "Only this one: os/architecture"},
    {"quiet", 'q', &flag_bool, "Show no progress"},
    {0},
};
static const struct flag rm_flags[] = {
    {"force", 'f', &flag_bool, "Even if it is used"},
    {"no-prune", 0, &flag_bool, "Keep parents without a name"},
    {0},
};

#define LS   "[REPOSITORY[:TAG]]", "List images", image_ls, ls_flags, 0, 1, false
#define LOAD "", "Load an image from a tar archive or STDIN", image_load, load_flags, 0, 0, false
#define PULL                                                                                       \
	"NAME[:TAG|@DIGEST]", "Download an image from a registry", image_pull, pull_flags, 1, 1,   \
	    false
#define TAG                                                                                        \
	"SOURCE_IMAGE[:TAG] TARGET_IMAGE[:TAG]",                                                   \
	    "Create a tag TARGET_IMAGE that refers to SOURCE_IMAGE", image_tag, NULL, 2, 2, false
#define RM "IMAGE [IMAGE...]", "Remove one or more images", image_rm, rm_flags, 1, ARGS_MANY, false

const struct command image_commands[] = {
    {"image inspect", "IMAGE [IMAGE...]", "Display detailed information on one or more images",
     image_inspect, inspect_flags, 1, ARGS_MANY, false},
    {"image load", LOAD},
    {"image ls", LS},
    {"image prune", "", "Remove unused images", prune, prune_flags_all, 0, 0, false},
    {"image pull", PULL},
    {"image rm", RM},
    {"image tag", TAG},
    {"images", LS},
    {"load", LOAD},
    {"pull", PULL},
    {"rmi", RM},
    {"tag", TAG},
    {0},
};
