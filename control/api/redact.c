/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/api/redact.h"

#include <string.h>

#include "control/base/cleanup.h"
#include "control/base/json_auto.h"

static bool begins_with(const char *text, const char *prefix)
{
	return !strncmp(text, prefix, strlen(prefix));
}

static bool is_listed(const char *const *names, const char *name)
{
	while (*names && strcmp(*names, name) != 0)
		names++;
	return *names;
}

static json_t *redact_each(json_t *list, api_redactor *redact)
{
	AUTO_JSON json_t *shown = json_array();
	json_t *item;
	size_t i;

	json_array_foreach (list, i, item)
		if (json_array_append_new(shown, redact(item)))
			return NULL;
	return steal_ptr(&shown);
}

/* -- Docker's objects -------------------------------------------------------------------------- */

bool api_redact_shows_label(const char *key)
{
	static const char *const prefixes[] = {"fairlead.lb.", "fairlead.scale", "fairlead.allow", "fairlead.deny"};

	if (begins_with(key, "fairlead.lb.check"))
		return false;
	for (size_t i = 0; i < sizeof(prefixes) / sizeof(prefixes[0]); i++)
		if (begins_with(key, prefixes[i]))
			return true;
	return false;
}

static json_t *redact_labels(json_t *labels)
{
	AUTO_JSON json_t *shown = json_object();
	const char *key;
	json_t *value;

	json_object_foreach (labels, key, value)
		if (api_redact_shows_label(key) && json_object_set_nocheck(shown, key, value))
			return NULL;
	return steal_ptr(&shown);
}

/* path: "Spec.Name". False: no memory. */
static bool copy_field(json_t *from, const char *path, json_t *to)
{
	size_t length = strcspn(path, ".");
	json_t *value = json_object_getn(from, path, length);

	while (value && path[length]) {
		if (!json_object_getn(to, path, length) && json_object_setn_new(to, path, length, json_object()))
			return false;
		to = json_object_getn(to, path, length);
		path += length + 1;
		length = strcspn(path, ".");
		value = json_object_getn(value, path, length);
	}
	if (!value)
		return true;
	if (!strcmp(path, "Labels"))
		return !json_object_set_new(to, path, redact_labels(value));
	return !json_object_set(to, path, value);
}

static json_t *copy_fields(json_t *object, const char *const *paths)
{
	AUTO_JSON json_t *shown = json_object();

	for (; *paths; paths++)
		if (!copy_field(object, *paths, shown))
			return NULL;
	return steal_ptr(&shown);
}

/* Not the proxies, whose URLs may have passwords, nor the cluster's spec with its labels and external CAs. */
json_t *api_redact_info(json_t *info)
{
	/* clang-format off */
	static const char *const paths[] = {
	    "ID", "Name", "ServerVersion", "SystemTime", "KernelVersion", "OperatingSystem", "OSVersion", "OSType",
	    "Architecture", "NCPU", "MemTotal", "Driver", "DriverStatus", "Containers", "ContainersRunning",
	    "ContainersPaused", "ContainersStopped", "Images", "Swarm.NodeID", "Swarm.NodeAddr", "Swarm.LocalNodeState",
	    "Swarm.ControlAvailable", "Swarm.Error", "Swarm.RemoteManagers", "Swarm.Nodes", "Swarm.Managers",
	    "Swarm.Cluster.ID", "Swarm.Cluster.TLSInfo", NULL};
	/* clang-format on */

	return copy_fields(info, paths);
}

static json_t *redact_node(json_t *node)
{
	/* clang-format off */
	static const char *const paths[] = {
	    "ID", "Version", "CreatedAt", "UpdatedAt", "Status", "ManagerStatus", "Spec.Name", "Spec.Labels", "Spec.Role",
	    "Spec.Availability", "Description.Hostname", "Description.Platform", "Description.Resources",
	    "Description.TLSInfo", "Description.Engine.EngineVersion", NULL};
	/* clang-format on */

	return copy_fields(node, paths);
}

json_t *api_redact_nodes(json_t *nodes)
{
	return redact_each(nodes, redact_node);
}

/* Not the container's environment, arguments and mounts, the options of its log, or the previous spec. */
static json_t *redact_service(json_t *service)
{
	/* clang-format off */
	static const char *const paths[] = {
	    "ID", "Version", "CreatedAt", "UpdatedAt", "Endpoint", "ServiceStatus", "JobStatus", "ScaleStatus",
	    "UpdateStatus.State", "Spec.Name", "Spec.Labels", "Spec.Mode", "Spec.EndpointSpec", "Spec.TaskTemplate.Runtime",
	    "Spec.TaskTemplate.Placement", "Spec.TaskTemplate.ContainerSpec.Image", NULL};
	/* clang-format on */

	return copy_fields(service, paths);
}

json_t *api_redact_services(json_t *services)
{
	return redact_each(services, redact_service);
}

/* -- the mesh file ----------------------------------------------------------------------------- */

/*
 * What a check sends, expects or runs may hold a password. "hidden" lists those keys, and is itself no key of a check, so
 * that `apply` refuses such a file instead of storing half of each check.
 */
static json_t *redact_check(json_t *check) /* NOLINT(misc-no-recursion): "also" has no "also" */
{
	/* clang-format off */
	static const char *const keys[] = {
	    "type", "interval", "timeout", "retry_interval", "rise", "fall", "address", "port", "source", "proxy_protocol",
	    "host", "method", "status", "verify", "require_reply", "name", "record", "user", "notify_user", "quorum",
	    "hysteresis", NULL};
	/* clang-format on */
	AUTO_JSON json_t *shown = json_object(), *hidden = json_array();
	const char *key;
	json_t *value;
	int rc = 0;

	json_object_foreach (check, key, value) {
		if (is_listed(keys, key))
			rc |= json_object_set(shown, key, value);
		else if (!strcmp(key, "also"))
			rc |= json_object_set_new(shown, key, redact_each(value, redact_check));
		else
			rc |= json_array_append_new(hidden, json_string(key));
	}
	if (json_array_size(hidden))
		rc |= json_object_set(shown, "hidden", hidden);
	return rc ? NULL : steal_ptr(&shown);
}

/* `~ web: check: {...} -> {...}` becomes `~ web: check`, as a difference has it for a key. */
static json_t *redact_line(json_t *line)
{
	static const char check[] = ": check";
	const char *text = json_string_value(line);
	const bool is_difference = *text && strchr("~+-", *text) && text[1] == ' ';
	const char *found = is_difference ? strstr(text, check) : NULL;

	if (!found)
		return json_incref(line);
	return json_stringn(text, (size_t)(found - text) + strlen(check));
}

static json_t *redact_member(const char *key, json_t *value) /* NOLINT(misc-no-recursion): as deep as an answer */
{
	if (!strcmp(key, "check") && json_is_object(value))
		return redact_check(value);
	return api_redact_mesh(value);
}

static bool is_key(const char *name)
{
	return !strcmp(name, "key") || !strcmp(name, "sync_key");
}

/* It copies only an object that changes, because most of an answer of 10,000 servers does not. */
static json_t *redact_object(json_t *object) /* NOLINT(misc-no-recursion): as deep as an answer */
{
	AUTO_JSON json_t *copy = NULL;
	const char *key;
	json_t *value;

	json_object_foreach (object, key, value) {
		AUTO_JSON json_t *shown = redact_member(key, value);

		if (shown == value && !is_key(key))
			continue;
		copy = copy ?: json_copy(object);
		if (is_key(key) ? json_object_del(copy, key) : json_object_set(copy, key, shown))
			return NULL;
	}
	return copy ? steal_ptr(&copy) : json_incref(object);
}

static json_t *redact_list(json_t *list) /* NOLINT(misc-no-recursion): as deep as an answer */
{
	AUTO_JSON json_t *copy = NULL;
	json_t *item;
	size_t i;

	json_array_foreach (list, i, item) {
		AUTO_JSON json_t *shown = api_redact_mesh(item);

		if (shown == item)
			continue;
		copy = copy ?: json_copy(list);
		if (json_array_set(copy, i, shown))
			return NULL;
	}
	return copy ? steal_ptr(&copy) : json_incref(list);
}

json_t *api_redact_mesh(json_t *answer) /* NOLINT(misc-no-recursion): as deep as an answer */
{
	if (json_is_object(answer))
		return redact_object(answer);
	if (json_is_array(answer))
		return redact_list(answer);
	if (json_is_string(answer))
		return redact_line(answer);
	return json_incref(answer);
}
