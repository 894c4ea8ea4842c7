/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/oci/seccomp_custom.h"

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/utsname.h>

#include "agent/oci/capabilities.h"
#include "control/base/architecture.h"
#include "control/base/json_auto.h"

/* As libseccomp calls this machine. */
#if defined(__x86_64__)
#define SCMP_ARCHITECTURE "SCMP_ARCH_X86_64"
#elif defined(__aarch64__)
#define SCMP_ARCHITECTURE "SCMP_ARCH_AARCH64"
#endif

static bool lists(const json_t *list, const char *word)
{
	const json_t *item;
	size_t i;

	json_array_foreach (list, i, item) {
		const char *text = json_string_value(item);
		if (text && !strcmp(text, word))
			return true;
	}
	return false;
}

static bool has_capability(uint64_t capabilities, const char *name)
{
	for (unsigned int i = 0; name && i < CAPABILITY_COUNT; i++) {
		if (!strcmp(capability_name(i), name))
			return capabilities >> i & 1;
	}
	return false;
}

/* How many of the listed capabilities the container has. */
static size_t count_capabilities(const json_t *list, uint64_t capabilities)
{
	const json_t *item;
	size_t i, count = 0;

	json_array_foreach (list, i, item)
		count += has_capability(capabilities, json_string_value(item));
	return count;
}

/* "4.8" */
static bool is_kernel_at_least(const char *version)
{
	unsigned int major = 0, minor = 0, own_major = 0, own_minor = 0;
	struct utsname own;

	if (uname(&own) < 0 || sscanf(own.release, "%u.%u", &own_major, &own_minor) != 2 ||
	    sscanf(version, "%u.%u", &major, &minor) != 2)
		return false;
	return own_major > major || (own_major == major && own_minor >= minor);
}

/* All that `includes` asks for must be so, and nothing that `excludes` names. */
static bool is_wanted(const json_t *rule, uint64_t capabilities)
{
	const json_t *in = json_object_get(rule, "includes"),
		     *ex = json_object_get(rule, "excludes");
	const json_t *arches = json_object_get(in, "arches"), *caps = json_object_get(in, "caps");
	const char *kernel = json_text(in, "minKernel"), *newer = json_text(ex, "minKernel");

	if (lists(json_object_get(ex, "arches"), ARCHITECTURE) ||
	    count_capabilities(json_object_get(ex, "caps"), capabilities) ||
	    (newer && is_kernel_at_least(newer)))
		return false;
	return (!json_array_size(arches) || lists(arches, ARCHITECTURE)) &&
	       count_capabilities(caps, capabilities) == json_array_size(caps) &&
	       (!kernel || is_kernel_at_least(kernel));
}

static int add_rule(const json_t *rule, json_t *rules, struct error *error)
{
	static const char *const kept[] = {"action", "errnoRet", "args"};
	const char *name = json_text(rule, "name");
	json_t *names = json_object_get(rule, "names"), *out;

	if (name && *name && json_array_size(names))
		return error_set(
		    error, -EINVAL,
		    "both 'name' and 'names' are specified in the seccomp profile, use "
		    "either 'name' or 'names'");
	if (!(name && *name) && !json_array_size(names))
		return 0;
	out = json_object();
	json_object_set_new(out, "names",
			    name && *name ? json_pack("[s]", name) : json_incref(names));
	for (size_t i = 0; i < sizeof(kept) / sizeof(kept[0]); i++) {
		json_t *value = json_object_get(rule, kept[i]);
		if (value && !json_is_null(value))
			json_object_set(out, kept[i], value);
	}
	return json_array_append_new(rules, out);
}

/* A list of them, or the one of this machine with those that it can run too. */
static int add_architectures(const json_t *profile, json_t *out, struct error *error)
{
	json_t *listed = json_object_get(profile, "architectures"), *list;
	const json_t *map = json_object_get(profile, "archMap"), *entry;
	size_t i;

	if (json_array_size(listed) && json_array_size(map))
		return error_set(error, -EINVAL,
				 "both 'architectures' and 'archMap' are specified in the seccomp "
				 "profile, use either 'architectures' or 'archMap'");
	if (json_array_size(listed))
		return json_object_set(out, "architectures", listed);
	json_array_foreach (map, i, entry) {
		const char *name = json_text(entry, "architecture");
		if (!name || strcmp(name, SCMP_ARCHITECTURE) != 0)
			continue;
		list = json_pack("[s]", name);
		json_array_extend(list, json_object_get(entry, "subArchitectures"));
		return json_object_set_new(out, "architectures", list);
	}
	return 0;
}

static int convert(const json_t *profile, uint64_t capabilities, json_t *out, struct error *error)
{
	static const char *const kept[] = {"defaultAction", "defaultErrnoRet", "flags"};
	json_t *rules = json_array();
	const json_t *rule;
	size_t i;
	int rc = 0;

	json_object_set_new(out, "syscalls", rules);
	for (i = 0; i < sizeof(kept) / sizeof(kept[0]); i++) {
		json_t *value = json_object_get(profile, kept[i]);
		if (value && !json_is_null(value))
			json_object_set(out, kept[i], value);
	}
	json_array_foreach (json_object_get(profile, "syscalls"), i, rule) {
		if (!rc && is_wanted(rule, capabilities))
			rc = add_rule(rule, rules, error);
	}
	return rc < 0 ? rc : add_architectures(profile, out, error);
}

int seccomp_custom(const char *text, uint64_t capabilities, json_t **out, struct error *error)
{
	json_error_t wrong;
	AUTO_JSON json_t *profile = json_loads(text, 0, &wrong), *made = json_object();
	int rc;

	if (!profile)
		return error_set(error, -EINVAL, "Decoding seccomp profile failed: %s", wrong.text);
	if (!json_text(profile, "defaultAction"))
		return error_set(error, -EINVAL,
				 "Decoding seccomp profile failed: it has no defaultAction");
	rc = convert(profile, capabilities, made, error);
	if (rc < 0)
		return rc;
	*out = json_incref(made);
	return 0;
}
