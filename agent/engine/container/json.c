/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Containers as dockerd shows them. What is not in the container's record comes from what crun was
 * given (config.json), and from its image.
 */
#include <stdio.h>
#include <string.h>

#include "agent/oci/apparmor.h"
#include "control/base/cleanup.h"
#include "control/base/clock.h"
#include "control/base/durable.h"
#include "control/base/json_auto.h"
#include "control/base/nanoseconds.h"
#include "control/base/rfc3339.h"
#include "agent/engine/container/defaults.h"
#include "agent/engine/container/internal.h"
#include "agent/engine/container/status.h"

enum { SPEC_SIZE_MAX = 4 << 20 };

static json_t *time_json(int64_t time_ns)
{
	char text[RFC3339_SIZE];

	rfc3339_format(time_ns, text);
	return json_string(text);
}

/* The image as GET /images/{name}/json has it; NULL: it is gone. */
static json_t *image_of(const struct local *local, const struct container_view *view)
{
	json_t *image = NULL;

	image_store_inspect(local->options.images, view->record->image.text, &image, NULL);
	return image;
}

json_int_t container_json_root_size(const struct local *local, const struct container_view *view)
{
	AUTO_JSON json_t *image = image_of(local, view);

	return json_number_or(image, "Size", 0);
}

/* -- networks --------------------------------------------------------------------------------- */
static json_t *networks_of(const struct local *local, const struct container_view *view)
{
	const struct local_options *options = &local->options;
	json_t *networks = options->networks ? options->networks(options->context, view) : NULL;

	return networks ? networks : json_object();
}

json_t *container_json_published(const struct local *local, const struct container_view *view)
{
	const struct local_options *options = &local->options;
	json_t *ports = options->ports ? options->ports(options->context, view) : NULL;

	return ports ? ports : json_array();
}

static bool has_port(const json_t *list, int port, const char *type)
{
	const json_t *one;
	size_t i;

	json_array_foreach (list, i, one) {
		if (json_number_or(one, "PrivatePort", 0) == port &&
		    !strcmp(json_text(one, "Type"), type))
			return true;
	}
	return false;
}

/* Those that are the node's, and {"80/tcp": {}} of the image as [{"PrivatePort":80,"Type":"tcp"}].
 */
static json_t *ports_of(const struct local *local, const struct container_view *view,
			const json_t *image)
{
	json_t *exposed = json_object_get(json_object_get(image, "Config"), "ExposedPorts");
	json_t *list = container_json_published(local, view), *ignored;
	const char *key;

	json_object_foreach (exposed, key, ignored) {
		char type[8] = "tcp";
		int port;
		if (sscanf(key, "%d/%7s", &port, type) >= 1 && !has_port(list, port, type))
			json_array_append_new(
			    list, json_pack("{s:i, s:s}", "PrivatePort", port, "Type", type));
	}
	return list;
}

/* -- docker ps -------------------------------------------------------------------------------- */
static json_t *command_of(const struct container_view *view)
{
	AUTO_FREE char *text = NULL;
	const json_t *word;
	size_t i, length;
	FILE *out = open_memstream(&text, &length);

	if (!out)
		return json_string("");
	json_array_foreach (view->record->args, i, word) {
		const char *quote = i && strchr(json_string_value(word), ' ') ? "'" : "";
		fprintf(out, "%s%s%s%s", i ? " " : "", quote, json_string_value(word), quote);
	}
	return fclose(out) ? json_string("") : json_string(text);
}

static json_t *health_summary(const struct health *health)
{
	return json_pack("{s:s, s:i}", "Status", health_state_text(health->state), "FailingStreak",
			 (int)health->failing_streak);
}

static const char *network_mode(const struct container_record *record)
{
	const char *mode = json_text(json_object_get(record->asked, "HostConfig"), "NetworkMode");

	return mode ? mode : "default";
}

json_t *container_json_summary(const struct local *local, const struct container *container)
{
	const struct container_view view = container_view(container);
	const struct container_record *record = view.record;
	AUTO_JSON json_t *image = image_of(local, &view);
	char status[CONTAINER_STATUS_SIZE];
	json_t *made;

	container_status(&view, clock_wall_ns(), status);
	made = json_pack(
	    "{s:s, s:[o], s:s, s:s, s:o, s:I, s:o, s:o, s:s, s:s, s:{s:s}, s:{s:o}}", "Id",
	    record->id, "Names", json_sprintf("/%s", record->name), "Image", record->image_name,
	    "ImageID", record->image.text, "Command", command_of(&view), "Created",
	    (json_int_t)(record->created_ns / NS_PER_S), "Ports",
	    view.state == CONTAINER_RUNNING ? ports_of(local, &view, image) : json_array(),
	    "Labels", record->labels ? json_incref(record->labels) : json_object(), "State",
	    container_status_word(&view), "Status", status, "HostConfig", "NetworkMode",
	    network_mode(record), "NetworkSettings", "Networks", networks_of(local, &view));
	json_object_set_new(made, "Mounts",
			    record->mounts ? json_incref(record->mounts) : json_array());
	json_object_set_new(made, "Health", health_summary(view.health));
	return made;
}

/* -- docker inspect --------------------------------------------------------------------------- */
static json_t *health_of(const struct health *health)
{
	json_t *shown = health_summary(health), *log = json_array();

	for (unsigned int i = 0; i < health->log_count; i++) {
		const struct health_result *result = &health->log[i];
		json_array_append_new(
		    log, json_pack("{s:o, s:o, s:i, s:o}", "Start", time_json(result->start_ns),
				   "End", time_json(result->end_ns), "ExitCode", result->exit_code,
				   "Output", local_text(result->output)));
	}
	json_object_set_new(shown, "Log", log);
	return shown;
}

static json_t *state_of(const struct container_view *view)
{
	const bool running = view->state == CONTAINER_RUNNING;
	const bool started = running || view->started_ns;
	json_t *state = json_pack(
	    "{s:s, s:b, s:b, s:b, s:b, s:b, s:i, s:i, s:o, s:o, s:o}", "Status",
	    container_status_word(view), "Running", running, "Paused", view->paused, "Restarting",
	    view->restarting, "OOMKilled", view->oom_killed, "Dead", false, "Pid", view->pid,
	    "ExitCode", running ? 0 : view->exit_code, "Error", local_text(view->error),
	    "StartedAt", time_json(started ? view->started_ns : 0), "FinishedAt",
	    time_json(running ? 0 : view->finished_ns));

	if (view->health->state != HEALTH_NONE)
		json_object_set_new(state, "Health", health_of(view->health));
	return state;
}

/* A member of an image's or a container's JSON, or null. */
static json_t *copy(const json_t *object, const char *key)
{
	json_t *value = json_object_get(object, key);

	return value ? json_incref(value) : json_null();
}

static json_t *config_of(const struct container_view *view, const json_t *spec, const json_t *image)
{
	const json_t *run = json_object_get(image, "Config");
	const char *hostname = json_text(spec, "hostname");
	json_t *shown = json_pack(
	    "{s:s, s:s, s:b, s:b, s:b, s:o, s:b, s:b, s:b, s:s, s:o, s:n, s:o}", "Hostname",
	    hostname ? hostname : "", "Domainname", "", "AttachStdin", false, "AttachStdout", false,
	    "AttachStderr", false, "ExposedPorts", copy(run, "ExposedPorts"), "Tty",
	    view->record->tty, "OpenStdin", view->record->open_stdin, "StdinOnce", false, "Image",
	    view->record->image_name, "Volumes", copy(run, "Volumes"), "OnBuild", "Labels",
	    view->record->labels ? json_incref(view->record->labels) : json_object());

	if (json_is_null(json_object_get(shown, "ExposedPorts")))
		json_object_del(shown, "ExposedPorts");
	json_object_update(shown, json_object_get(view->record->asked, "Config"));
	return shown;
}

static json_t *host_config_of(const struct container_view *view, const json_t *spec)
{
	const json_t *lin = json_object_get(spec, "linux");
	const json_t *resources = json_object_get(lin, "resources");
	const json_t *cpu = json_object_get(resources, "cpu");
	const json_int_t period = json_number_or(cpu, "period", 0);
	const json_int_t nano = period ? json_number_or(cpu, "quota", 0) * 1000000000 / period : 0;
	const json_int_t pids = json_number_or(json_object_get(resources, "pids"), "limit", 0);
	const json_t *memory = json_object_get(resources, "memory");
	json_t *shown = json_loads(host_config_defaults, 0, NULL);

	json_object_update_new(
	    shown,
	    json_pack("{s:o, s:o, s:I, s:I, s:I, s:o, s:o, s:o}", "ReadonlyRootfs",
		      copy(json_object_get(spec, "root"), "readonly"), "Sysctls",
		      copy(lin, "sysctl"), "Memory", json_number_or(memory, "limit", 0),
		      "MemorySwap", json_number_or(memory, "swap", 0), "NanoCpus", nano,
		      "PidsLimit", pids ? json_integer(pids) : json_null(), "MaskedPaths",
		      copy(lin, "maskedPaths"), "ReadonlyPaths", copy(lin, "readonlyPaths")));
	if (json_object_get(memory, "swappiness"))
		json_object_set(shown, "MemorySwappiness", json_object_get(memory, "swappiness"));
	json_object_update(shown, json_object_get(view->record->asked, "HostConfig"));
	return shown;
}

static json_t *graph_driver_of(const struct container_view *view)
{
	return json_pack("{s:{s:o, s:o, s:o}, s:s}", "Data", "MergedDir",
			 json_sprintf("%s/merged", view->folder), "UpperDir",
			 json_sprintf("%s/upper", view->folder), "WorkDir",
			 json_sprintf("%s/work", view->folder), "Name", "overlay2");
}

/* {"80/tcp": [{"HostIp","HostPort"}]}, or null for one that is exposed and nothing else. */
static json_t *open_ports(const struct local *local, const struct container_view *view,
			  const json_t *image)
{
	AUTO_JSON json_t *ports =
	    view->state == CONTAINER_RUNNING ? ports_of(local, view, image) : json_array();
	json_t *shown = json_object();
	const json_t *port;
	size_t i;

	json_array_foreach (ports, i, port) {
		const json_int_t public = json_number_or(port, "PublicPort", 0);
		char key[32];

		snprintf(key, sizeof(key), "%lld/%s", json_number_or(port, "PrivatePort", 0),
			 json_text(port, "Type"));
		if (!public) {
			json_object_set_new(shown, key, json_null());
			continue;
		}
		if (!json_is_array(json_object_get(shown, key)))
			json_object_set_new(shown, key, json_array());
		json_array_append_new(json_object_get(shown, key),
				      json_pack("{s:s, s:o}", "HostIp", json_text(port, "IP"),
						"HostPort", json_sprintf("%lld", public)));
	}
	return shown;
}

/* The network where it has this address; NULL: it is on none. */
static const json_t *first_network(const json_t *networks, const char *address)
{
	json_t *network;
	const char *name;

	json_object_foreach ((json_t *)networks, name, network) {
		if (*address && !strcmp(json_text(network, "IPAddress"), address))
			return network;
	}
	return NULL;
}

static json_t *network_settings_of(const struct local *local, const struct container_view *view,
				   const json_t *image)
{
	static const char *const told_twice[] = {"EndpointID", "Gateway", "IPPrefixLen",
						 "MacAddress"};
	const bool running = view->state == CONTAINER_RUNNING;
	const char *address = running && view->record->address ? view->record->address : "";
	json_t *networks = networks_of(local, view);
	const json_t *first = first_network(networks, address);
	json_t *shown = json_pack(
	    "{s:s, s:s, s:b, s:s, s:i, s:o, s:o, s:n, s:n, s:s, s:s, s:s, s:i, s:s, s:i, s:s, s:s, "
	    "s:o}",
	    "Bridge", "", "SandboxID", running ? view->record->id : "", "HairpinMode", false,
	    "LinkLocalIPv6Address", "", "LinkLocalIPv6PrefixLen", 0, "Ports",
	    open_ports(local, view, image), "SandboxKey",
	    running ? json_sprintf("/proc/%d/ns/net", view->pid) : json_string(""),
	    "SecondaryIPAddresses", "SecondaryIPv6Addresses", "EndpointID", "", "Gateway", "",
	    "GlobalIPv6Address", "", "GlobalIPv6PrefixLen", 0, "IPAddress", address, "IPPrefixLen",
	    0, "IPv6Gateway", "", "MacAddress", "", "Networks", networks);

	for (size_t i = 0; first && i < sizeof(told_twice) / sizeof(told_twice[0]); i++)
		json_object_set(shown, told_twice[i], json_object_get(first, told_twice[i]));
	return shown;
}

static json_t *spec_of(const struct container_view *view)
{
	AUTO_FREE char *path = NULL, *text = NULL;
	size_t length;

	if (asprintf(&path, "%s/config.json", view->folder) < 0) {
		path = NULL;
		return NULL;
	}
	return durable_read(path, SPEC_SIZE_MAX, &text, &length) < 0
		   ? NULL
		   : json_loadb(text, length, 0, NULL);
}

/* As docker calls it. */
static const char *apparmor_of(const json_t *spec)
{
	const char *profile = json_text(json_object_get(spec, "process"), "apparmorProfile");

	return profile && !strcmp(profile, APPARMOR_PROFILE) ? APPARMOR_SHOWN
	       : profile                                     ? profile
							     : "";
}

json_t *container_json_inspect(const struct local *local, const struct container *container)
{
	const struct container_view view = container_view(container);
	const struct container_record *record = view.record;
	AUTO_JSON json_t *image = image_of(local, &view), *spec = spec_of(&view);
	AUTO_JSON json_t *arguments = json_copy(record->args);

	if (json_array_size(arguments))
		json_array_remove(arguments, 0);
	return json_pack(
	    "{s:s, s:o, s:s, s:o, s:o, s:s, s:o, s:o, s:o, s:s, s:o, s:i, s:s, s:s, s:s, s:s, s:s, "
	    "s:n, s:o, s:o, s:o, s:o, s:o}",
	    "Id", record->id, "Created", time_json(record->created_ns), "Path",
	    json_array_size(record->args) ? json_string_value(json_array_get(record->args, 0)) : "",
	    "Args", arguments ? json_incref(arguments) : json_array(), "State", state_of(&view),
	    "Image", record->image.text, "ResolvConfPath",
	    json_sprintf("%s/resolv.conf", view.folder), "HostnamePath",
	    json_sprintf("%s/hostname", view.folder), "HostsPath",
	    json_sprintf("%s/hosts", view.folder), "LogPath", view.log_path, "Name",
	    json_sprintf("/%s", record->name), "RestartCount", (int)view.restarts, "Driver",
	    "overlay2", "Platform", "linux", "MountLabel", "", "ProcessLabel", "",
	    "AppArmorProfile", apparmor_of(spec), "ExecIDs", "HostConfig",
	    host_config_of(&view, spec), "GraphDriver", graph_driver_of(&view), "Mounts",
	    record->mounts ? json_incref(record->mounts) : json_array(), "Config",
	    config_of(&view, spec, image), "NetworkSettings",
	    network_settings_of(local, &view, image));
}
