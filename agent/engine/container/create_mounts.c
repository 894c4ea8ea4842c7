/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/engine/container/create_mounts.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/oci/container_options.h"
#include "control/base/byte_size.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"

static bool is_word(const char *word, size_t length, const char *const *words)
{
	for (; *words; words++) {
		if (strlen(*words) == length && !strncmp(word, *words, length))
			return true;
	}
	return false;
}

/* -- -v SOURCE:TARGET[:OPTIONS] --------------------------------------------------------------- */
static int take_option(const char *word, size_t length, bool bind, json_t *mount, json_t *options,
		       struct error *error)
{
	static const char *const propagations[] = {"private", "rprivate", "shared", "rshared",
						   "slave",   "rslave",   NULL};
	/* What is so anyway; z and Z are for SELinux, which labels nothing here. */
	static const char *const nothing[] = {"",           "rw",     "z",         "Z", "rbind",
					      "consistent", "cached", "delegated", NULL};

	if (is_word(word, length, nothing))
		return 0;
	if (is_word(word, length, (const char *const[]){"ro", "readonly", NULL}))
		json_object_set_new(mount, "ReadOnly", json_true());
	else if (bind && is_word(word, length, propagations))
		json_object_set_new(options, "Propagation", json_stringn(word, length));
	else if (bind && is_word(word, length, (const char *const[]){"bind-nonrecursive", NULL}))
		json_object_set_new(options, "NonRecursive", json_true());
	else if (!bind && is_word(word, length, (const char *const[]){"nocopy", NULL}))
		json_object_set_new(options, "NoCopy", json_true());
	else
		return error_set(error, -EINVAL, "invalid mode: %.*s", (int)length, word);
	return 0;
}

static int add_bind(const char *text, json_t *mounts, struct error *error)
{
	const size_t length = strcspn(text, ":");
	const char *target = text[length] ? text + length + 1 : "";
	const size_t target_length = strcspn(target, ":");
	const bool bind = *text == '/';
	json_t *options = json_object(), *mount;
	int rc = 0;

	if (!length || !target_length) {
		json_decref(options);
		return error_set(error, -EINVAL, "invalid volume specification: '%.200s'", text);
	}
	/* Docker makes the folder where there is none, here alone. */
	if (bind)
		json_object_set_new(options, "CreateMountpoint", json_true());
	mount = json_pack("{s:s, s:s%, s:s%, s:o}", "Type", bind ? "bind" : "volume", "Source",
			  text, length, "Target", target, target_length,
			  bind ? "BindOptions" : "VolumeOptions", options);
	if (!mount)
		return error_set(error, -EINVAL, "invalid volume specification: no UTF-8");
	json_array_append_new(mounts, mount);
	for (const char *at = target + target_length; !rc && *at; at += strcspn(at, ",")) {
		at++;
		rc = take_option(at, strcspn(at, ","), bind, mount, options, error);
	}
	return rc;
}

/* -- --tmpfs TARGET[:OPTIONS] ----------------------------------------------------------------- */
static bool set_size(const char *text, size_t length, json_t *options)
{
	AUTO_FREE char *copy = strndup(text, length);
	int64_t bytes;

	return copy && !byte_size_parse(copy, &bytes, NULL) &&
	       !json_object_set_new(options, "SizeBytes", json_integer(bytes));
}

static bool set_mode(const char *text, size_t length, json_t *options)
{
	const long mode = strtol(text, NULL, 8);

	return length && strspn(text, "01234567") == length && mode <= 07777 &&
	       !json_object_set_new(options, "Mode", json_integer(mode));
}

static int add_tmpfs(const char *target, const char *text, json_t *mounts, struct error *error)
{
	static const char *const usual[] = {"", "rw", "noexec", "nosuid", "nodev", NULL};
	json_t *options = json_object();
	json_t *mount = json_pack("{s:s, s:s, s:o}", "Type", "tmpfs", "Target", target,
				  "TmpfsOptions", options);

	json_array_append_new(mounts, mount);
	while (*text) {
		const size_t length = strcspn(text, ",");
		bool valid = true;

		if (!strncmp(text, "size=", 5))
			valid = set_size(text + 5, length - 5, options);
		else if (!strncmp(text, "mode=", 5))
			valid = set_mode(text + 5, length - 5, options);
		else if (is_word(text, length, (const char *const[]){"ro", NULL}))
			json_object_set_new(mount, "ReadOnly", json_true());
		else if (!is_word(text, length, usual))
			return error_set(error, -EINVAL,
					 "--tmpfs %.100s: option %.*s is not supported by Fairlead",
					 target, (int)length, text);
		if (!valid)
			return error_set(
			    error, -EINVAL,
			    "--tmpfs %.100s: invalid %.*s; examples: size=64m,mode=1777", target,
			    (int)length, text);
		text += length + (text[length] == ',');
	}
	return 0;
}

/* -- all -------------------------------------------------------------------------------------- */
static bool has_target(const json_t *mounts, const char *target)
{
	const json_t *mount;
	size_t i;

	json_array_foreach (mounts, i, mount) {
		const char *other = json_text(mount, "Target");

		if (other && !strcmp(other, target))
			return true;
	}
	return false;
}

static bool is_same_mount(const json_t *a, const json_t *b)
{
	static const char *const keys[] = {"Type", "Source", "Target"};

	for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
		if (strcmp(json_text(a, keys[i]) ?: "", json_text(b, keys[i]) ?: "") != 0)
			return false;
	}
	return json_is_true(json_object_get(a, "ReadOnly")) ==
	       json_is_true(json_object_get(b, "ReadOnly"));
}

/* For a container of an older release, inspect repeats Binds and Tmpfs in Mounts. `given` is the
 * number of entries that came from Mounts; they are the first. */
static void drop_repeated(json_t *mounts, size_t given)
{
	for (size_t i = given; i-- > 0;) {
		size_t j = given;

		while (j < json_array_size(mounts) &&
		       !is_same_mount(json_array_get(mounts, i), json_array_get(mounts, j)))
			j++;
		if (j < json_array_size(mounts) && !json_array_remove(mounts, i))
			given--;
	}
}

int create_mounts(const json_t *body, json_t *mounts, struct error *error)
{
	const json_t *host = json_object_get(body, "HostConfig"), *bind;
	json_t *value;
	const char *key;
	int rc = 0;
	size_t i;

	json_array_extend(mounts, json_object_get(host, "Mounts"));
	json_array_foreach (json_object_get(host, "Binds"), i, bind) {
		if (!rc)
			rc = add_bind(json_is_string(bind) ? json_string_value(bind) : "", mounts,
				      error);
	}
	json_object_foreach (json_object_get(host, "Tmpfs"), key, value) {
		if (!rc)
			rc = add_tmpfs(key, json_is_string(value) ? json_string_value(value) : "",
				       mounts, error);
	}
	if (json_array_size(mounts) > (size_t)2 * CONTAINER_MOUNTS_MAX)
		return error_set(error, -EINVAL, "more than %d mounts", CONTAINER_MOUNTS_MAX);
	drop_repeated(mounts, json_array_size(json_object_get(host, "Mounts")));
	/* -v TARGET alone */
	json_object_foreach (json_object_get(body, "Volumes"), key, value) {
		if (!has_target(mounts, key))
			json_array_append_new(
			    mounts, json_pack("{s:s, s:s}", "Type", "volume", "Target", key));
	}
	return rc;
}
