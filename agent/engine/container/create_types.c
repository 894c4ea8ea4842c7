/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/engine/container/create_types.h"

#include <errno.h>
#include <stdbool.h>
#include <string.h>

#define HOST     "HostConfig."
#define ENDPOINT "NetworkingConfig.EndpointsConfig.*."

/* "*" is each member of an object, and "#" each item of an array. */
static const struct {
	const char *path;
	json_type type; /* JSON_TRUE: a boolean */
} fields[] = {
    {"StopTimeout", JSON_INTEGER},
    {"ExposedPorts", JSON_OBJECT},
    {"Volumes", JSON_OBJECT},
    {HOST "AutoRemove", JSON_TRUE},
    {HOST "Binds.#", JSON_STRING},
    {HOST "CpuPeriod", JSON_INTEGER},
    {HOST "CpuQuota", JSON_INTEGER},
    {HOST "ExtraHosts.#", JSON_STRING},
    {HOST "LogConfig.Config", JSON_OBJECT},
    {HOST "LogConfig.Type", JSON_STRING},
    {HOST "MaskedPaths.#", JSON_STRING},
    {HOST "Memory", JSON_INTEGER},
    {HOST "MemorySwap", JSON_INTEGER},
    {HOST "MemorySwappiness", JSON_INTEGER},
    {HOST "Mounts", JSON_ARRAY},
    {HOST "NanoCpus", JSON_INTEGER},
    {HOST "NetworkMode", JSON_STRING},
    {HOST "PidsLimit", JSON_INTEGER},
    {HOST "PortBindings.*.#.HostIp", JSON_STRING},
    {HOST "PortBindings.*.#.HostPort", JSON_STRING},
    {HOST "Privileged", JSON_TRUE},
    {HOST "PublishAllPorts", JSON_TRUE},
    {HOST "ReadonlyPaths.#", JSON_STRING},
    {HOST "RestartPolicy.MaximumRetryCount", JSON_INTEGER},
    {HOST "RestartPolicy.Name", JSON_STRING},
    {HOST "SecurityOpt.#", JSON_STRING},
    {HOST "ShmSize", JSON_INTEGER},
    {HOST "Tmpfs.*", JSON_STRING},
    {ENDPOINT "Aliases", JSON_ARRAY},
    {ENDPOINT "IPAMConfig.IPv4Address", JSON_STRING},
};

/* Null fits everywhere, as in Go. */
static bool fits(json_t *value, const char *path, json_type type)
{
	const size_t length = strcspn(path, ".");
	const char *rest = path + length + (path[length] == '.'), *key;
	json_t *part;
	size_t i;

	if (!value || json_is_null(value))
		return true;
	if (!*path)
		return type == JSON_TRUE ? json_is_boolean(value) : json_typeof(value) == type;
	if (json_typeof(value) != (*path == '#' ? JSON_ARRAY : JSON_OBJECT))
		return false;
	if (*path != '#' && *path != '*')
		return fits(json_object_getn(value, path, length), rest, type);
	json_array_foreach (value, i, part) {
		if (!fits(part, rest, type))
			return false;
	}
	json_object_foreach (value, key, part) {
		if (!fits(part, rest, type))
			return false;
	}
	return true;
}

int create_check_types(const json_t *body, struct error *error)
{
	static const char *const names[] = {[JSON_OBJECT] = "an object",
					    [JSON_ARRAY] = "an array",
					    [JSON_STRING] = "a string",
					    [JSON_INTEGER] = "an integer",
					    [JSON_TRUE] = "true or false"};

	for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++) {
		if (!fits((json_t *)body, fields[i].path, fields[i].type))
			return error_set(error, -EINVAL, "invalid JSON: %s must be %s", fields[i].path, names[fields[i].type]);
	}
	return 0;
}
