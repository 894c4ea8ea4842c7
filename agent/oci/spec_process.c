/* SPDX-License-Identifier: BSD-2-Clause */
/* What runs in the container, as whom, and with which rights. */
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/oci/capabilities.h"
#include "agent/oci/spec_internal.h"
#include "control/base/json_auto.h"

#define PATH_DEFAULT "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

static void append(json_t *list, const char *const *texts)
{
	for (; texts && *texts; texts++)
		json_array_append_new(list, json_string(*texts));
}

/*
 * The creator's entrypoint hides the image's, and its arguments too; the creator's arguments hide
 * the image's alone (docker run).
 */
json_t *spec_args(const struct container_options *options, const json_t *image)
{
	json_t *list = json_array();

	if (options->entrypoint)
		append(list, options->entrypoint);
	else
		json_array_extend(list, json_object_get(image, "Entrypoint"));
	if (options->args)
		append(list, options->args);
	else if (!options->entrypoint)
		json_array_extend(list, json_object_get(image, "Cmd"));
	return list;
}

static size_t key_length(const char *entry)
{
	return strcspn(entry, "=");
}

void spec_set_env(json_t *list, const char *entry)
{
	const size_t length = key_length(entry);
	const json_t *other;
	size_t i;

	json_array_foreach (list, i, other) {
		const char *text = json_string_value(other);
		if (key_length(text) != length || memcmp(text, entry, length) != 0)
			continue;
		if (entry[length])
			json_array_set_new(list, i, json_string(entry));
		else
			json_array_remove(list, i);
		return;
	}
	if (entry[length])
		json_array_append_new(list, json_string(entry));
}

/* The same in a map of names to entries, which keeps their order: there may be very many. */
static void add_env(json_t *map, const char *entry)
{
	const size_t length = key_length(entry);

	if (entry[length])
		json_object_setn_new(map, entry, length, json_string(entry));
	else
		json_object_deln(map, entry, length);
}

static json_t *make_env(const struct spec_input *input)
{
	const struct container_options *options = input->options;
	AUTO_JSON json_t *map = json_object();
	json_t *list = json_array(), *entry;
	const char *name;
	char text[300];
	size_t i;

	add_env(map, PATH_DEFAULT);
	snprintf(text, sizeof(text), "HOSTNAME=%s", options->hostname);
	add_env(map, text);
	if (options->tty)
		add_env(map, "TERM=xterm");
	json_array_foreach (json_object_get(input->image, "Env"), i, entry)
		add_env(map, json_string_value(entry));
	for (const char *const *at = options->env; at && *at; at++)
		add_env(map, *at);
	if (!json_object_get(map, "HOME")) {
		snprintf(text, sizeof(text), "HOME=%s", input->user->home);
		add_env(map, text);
	}
	json_object_foreach (map, name, entry)
		json_array_append(list, entry);
	return list;
}

json_t *spec_capabilities(uint64_t bits)
{
	json_t *list = json_array();
	json_t *sets;

	for (unsigned int i = 0; i < CAPABILITY_COUNT; i++) {
		if (bits >> i & 1)
			json_array_append_new(list, json_string(capability_name(i)));
	}
	/* Not inheritable: a program that gives up root would keep what files say (CVE-2022-24769).
	 */
	sets = json_pack("{s:O, s:O, s:O}", "bounding", list, "effective", list, "permitted", list);
	json_decref(list);
	return sets;
}

static int add_limits(const struct container_options *options, json_t *process, struct error *error)
{
	static const char known[] =
	    " as core cpu data fsize locks memlock msgqueue nice nofile nproc rss rtprio "
	    "rttime sigpending stack ";
	json_t *list = json_array();

	json_object_set_new(process, "rlimits", list);
	for (unsigned int i = 0; i < options->ulimit_count; i++) {
		const struct container_ulimit *limit = &options->ulimits[i];
		char word[32], type[48] = "RLIMIT_";
		if ((size_t)snprintf(word, sizeof(word), " %s ", limit->name) >= sizeof(word) ||
		    !strstr(known, word))
			return error_set(error, -EINVAL, "invalid ulimit type: %.30s", limit->name);
		if (limit->hard >= 0 && (limit->soft > limit->hard || limit->soft < 0))
			return error_set(error, -EINVAL,
					 "ulimit soft limit must be less than or equal to hard "
					 "limit: %lld > %lld",
					 (long long)limit->soft, (long long)limit->hard);
		for (size_t at = 0; limit->name[at]; at++)
			type[7 + at] = (char)toupper((unsigned char)limit->name[at]);
		/* -1 is RLIM_INFINITY, all ones: jansson's numbers have a sign, and crun reads them
		 * by strtoull(3), which turns them back. */
		json_array_append_new(
		    list, json_pack("{s:s, s:I, s:I}", "type", type, "soft",
				    (json_int_t)(limit->soft < 0 ? -1 : limit->soft), "hard",
				    (json_int_t)(limit->hard < 0 ? -1 : limit->hard)));
	}
	return 0;
}

json_t *spec_user_json(const struct passwd_user *user)
{
	/* The first is the primary one, as dockerd has it since CVE-2022-36109: who could lose it
	 * (newgrp) would pass by permissions that are denied to it. */
	json_t *groups = json_pack("[I]", (json_int_t)user->gid);

	for (unsigned int i = 0; i < user->group_count; i++) {
		if (user->groups[i] != user->gid)
			json_array_append_new(groups, json_integer(user->groups[i]));
	}
	return json_pack("{s:I, s:I, s:o}", "uid", (json_int_t)user->uid, "gid",
			 (json_int_t)user->gid, "additionalGids", groups);
}

void spec_set_console(json_t *process, json_int_t rows, json_int_t columns)
{
	if (rows > 0 && rows <= UINT16_MAX && columns > 0 && columns <= UINT16_MAX)
		json_object_set_new(process, "consoleSize",
				    json_pack("{s:I, s:I}", "height", rows, "width", columns));
	else
		json_object_del(process, "consoleSize");
}

/* As clients say it when they make the container. */
static void set_console(const char *given, json_t *process)
{
	AUTO_JSON json_t *shown = given ? json_loads(given, 0, NULL) : NULL;
	const json_t *size = json_object_get(json_object_get(shown, "HostConfig"), "ConsoleSize");

	spec_set_console(process, json_integer_value(json_array_get(size, 0)),
			 json_integer_value(json_array_get(size, 1)));
}

int spec_process(const struct spec_input *input, uint64_t capabilities, json_t **out,
		 struct error *error)
{
	const struct container_options *options = input->options;
	const char *folder = spec_workdir(options, input->image);
	json_t *args = spec_args(options, input->image);
	json_t *process;
	int rc;

	if (!json_array_size(args)) {
		json_decref(args);
		return error_set(error, -EINVAL, "No command specified");
	}
	if (options->init) {
		json_array_insert_new(args, 0, json_string("/sbin/docker-init"));
		json_array_insert_new(args, 1, json_string("--"));
	}
	process = json_pack("{s:b, s:s, s:o, s:o, s:o, s:o, s:i, s:b}", "terminal", options->tty,
			    "cwd", folder, "args", args, "env", make_env(input), "user",
			    spec_user_json(input->user), "capabilities",
			    spec_capabilities(capabilities), "oomScoreAdj", options->oom_score_adj,
			    "noNewPrivileges", options->no_new_privileges);
	if (!process)
		return error_set(error, -ENOMEM, "out of memory, or text that is not valid UTF-8");
	if (input->apparmor)
		json_object_set_new(process, "apparmorProfile", json_string(input->apparmor));
	if (options->tty)
		set_console(options->given, process);
	if (*folder != '/')
		rc = error_set(
		    error, -EINVAL,
		    "the working directory '%.100s' is invalid, it needs to be an absolute path",
		    folder);
	else
		rc = add_limits(options, process, error);
	if (rc < 0)
		json_decref(process);
	else
		*out = process;
	return rc;
}
