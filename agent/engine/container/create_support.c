/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/engine/container/create_support.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "agent/engine/container/create_types.h"
#include "agent/oci/spec.h"
#include "control/base/base64.h"
#include "control/base/boolean.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"

bool create_is_empty(const json_t *value)
{
	const char *key;
	json_t *part;
	size_t i;

	json_array_foreach (value, i, part) {
		if (!create_is_empty(part))
			return false;
	}
	json_object_foreach ((json_t *)value, key, part) {
		if (!create_is_empty(part))
			return false;
	}
	return !value || json_is_array(value) || json_is_object(value) || json_is_null(value) ||
	       json_is_false(value) || (json_is_number(value) && json_number_value(value) == 0) ||
	       (json_is_string(value) && !*json_string_value(value));
}

/* A key that is read, a word that says what is so anyway, or docker's option for what is not done. */
struct known {
	const char *key;
	const char *option;   /* NULL: it is done */
	const char *harmless; /* with spaces around each */
};

static const struct known of_config[] = {
    {"AttachStderr", NULL, NULL},
    {"AttachStdin", NULL, NULL},
    {"AttachStdout", NULL, NULL},
    {"Cmd", NULL, NULL},
    {"Domainname", "--domainname", NULL},
    {"Entrypoint", NULL, NULL},
    {"Env", NULL, NULL},
    {"ExposedPorts", NULL, NULL},
    {"Healthcheck", NULL, NULL},
    {"HostConfig", NULL, NULL},
    {"Hostname", NULL, NULL},
    {"Image", NULL, NULL},
    {"Labels", NULL, NULL},
    {"MacAddress", "--mac-address", NULL},
    {"NetworkDisabled", "NetworkDisabled (--network none does it)", NULL},
    {"NetworkingConfig", NULL, NULL},
    {"OpenStdin", NULL, NULL},
    {"StdinOnce", NULL, NULL},
    {"StopSignal", NULL, NULL},
    {"StopTimeout", NULL, NULL},
    {"Tty", NULL, NULL},
    {"User", NULL, NULL},
    {"Volumes", NULL, NULL},
    {"WorkingDir", NULL, NULL},
};

static const struct known of_host[] = {
    {"AutoRemove", NULL, NULL},
    {"Binds", NULL, NULL},
    {"BlkioDeviceReadBps", "--device-read-bps", NULL},
    {"BlkioDeviceReadIOps", "--device-read-iops", NULL},
    {"BlkioDeviceWriteBps", "--device-write-bps", NULL},
    {"BlkioDeviceWriteIOps", "--device-write-iops", NULL},
    {"BlkioWeight", "--blkio-weight", NULL},
    {"BlkioWeightDevice", "--blkio-weight-device", NULL},
    {"CapAdd", NULL, NULL},
    {"CapDrop", NULL, NULL},
    {"CgroupParent", "--cgroup-parent", NULL},
    {"CgroupnsMode", "--cgroupns", " private "},
    {"ConsoleSize", NULL, NULL},
    {"ContainerIDFile", NULL, NULL},
    {"CpuPeriod", NULL, NULL},
    {"CpuQuota", NULL, NULL},
    {"CpuRealtimePeriod", "--cpu-rt-period", NULL},
    {"CpuRealtimeRuntime", "--cpu-rt-runtime", NULL},
    {"CpuShares", "--cpu-shares", NULL},
    {"CpusetCpus", "--cpuset-cpus", NULL},
    {"CpusetMems", "--cpuset-mems", NULL},
    {"DeviceCgroupRules", "--device-cgroup-rule", NULL},
    {"DeviceRequests", "--gpus", NULL},
    {"Devices", "--device", NULL},
    {"Dns", NULL, NULL},
    {"DnsOptions", NULL, NULL},
    {"DnsSearch", NULL, NULL},
    {"ExtraHosts", NULL, NULL},
    {"GroupAdd", NULL, NULL},
    {"Init", NULL, NULL},
    {"IpcMode", "--ipc", " private "},
    {"Isolation", "--isolation", " default "},
    {"Links", "--link", NULL},
    {"LogConfig", NULL, NULL},
    {"MaskedPaths", NULL, NULL},
    {"Memory", NULL, NULL},
    {"MemoryReservation", "--memory-reservation", NULL},
    {"MemorySwap", NULL, NULL},
    {"MemorySwappiness", NULL, NULL},
    {"Mounts", NULL, NULL},
    {"NanoCpus", NULL, NULL},
    {"NetworkMode", NULL, NULL},
    {"OomKillDisable", "--oom-kill-disable", NULL},
    {"OomScoreAdj", NULL, NULL},
    {"PidMode", "--pid", NULL},
    {"PidsLimit", NULL, NULL},
    {"PortBindings", NULL, NULL},
    {"Privileged", NULL, NULL},
    {"PublishAllPorts", NULL, NULL},
    {"ReadonlyPaths", NULL, NULL},
    {"ReadonlyRootfs", NULL, NULL},
    {"RestartPolicy", NULL, NULL},
    {"Runtime", "--runtime", " crun "},
    {"SecurityOpt", NULL, NULL},
    {"ShmSize", NULL, NULL},
    {"StorageOpt", "--storage-opt", NULL},
    {"Sysctls", NULL, NULL},
    {"Tmpfs", NULL, NULL},
    {"UTSMode", "--uts", NULL},
    {"Ulimits", NULL, NULL},
    {"UsernsMode", "--userns", " host "},
    {"VolumeDriver", "--volume-driver", " local "},
    {"VolumesFrom", "--volumes-from", NULL},
};

static bool is_harmless(const struct known *known, const json_t *value)
{
	char word[64];

	if (!known->harmless || !json_is_string(value) || json_string_length(value) > 32)
		return false;
	snprintf(word, sizeof(word), " %s ", json_string_value(value));
	return strstr(known->harmless, word) != NULL;
}

static int check(const json_t *object, const struct known *known, size_t count, struct error *error)
{
	const char *key;
	json_t *value;
	size_t i;

	json_object_foreach ((json_t *)object, key, value) {
		for (i = 0; i < count && strcmp(known[i].key, key) != 0; i++)
			;
		if (create_is_empty(value) ||
		    (i < count && (!known[i].option || is_harmless(&known[i], value))))
			continue;
		return error_set(error, -EINVAL, "%.100s is not supported by Fairlead",
				 i < count ? known[i].option : key);
	}
	return 0;
}

static int check_labels(const json_t *labels, struct error *error)
{
	static const char theirs[] = "com.docker.swarm.";
	const char *key;
	json_t *value;

	json_object_foreach ((json_t *)labels, key, value) {
		if (!strncmp(key, theirs, strlen(theirs)))
			return error_set(error, -EINVAL,
					 "label %.100s: labels that begin with %s are of services",
					 key, theirs);
		if (!strcmp(key, "fairlead.allow") || !strcmp(key, "fairlead.deny"))
			return error_set(error, -EINVAL,
					 "label %s is for services. Who may reach the ports of other "
					 "containers is said in the node's access.rules",
					 key);
	}
	return 0;
}

/* Inspect shows the MAC that follows from the address. Sent back, it asks for nothing. */
static bool asks_for_mac(const json_t *endpoint)
{
	const char *mac = json_text(endpoint, "MacAddress");
	uint8_t address[4];
	char derived[18];

	if (create_is_empty(json_object_get(endpoint, "MacAddress")))
		return false;
	if (!mac || inet_pton(AF_INET, json_text(endpoint, "IPAddress") ?: "", address) != 1)
		return true;
	snprintf(derived, sizeof(derived), "02:42:%02x:%02x:%02x:%02x", address[0], address[1],
		 address[2], address[3]);
	return strcasecmp(mac, derived) != 0;
}

/* What one has on the network that it names: own, where that is one of each node's own. */
static int check_endpoint(const json_t *endpoint, bool own, struct error *error)
{
	static const struct {
		const char *key, *option;
	} known[] = {{"Links", "--link"}, {"DriverOpts", "--network driver-opt=..."}};
	const json_t *addresses = json_object_get(endpoint, "IPAMConfig");

	for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
		if (!create_is_empty(json_object_get(endpoint, known[i].key)))
			return error_set(error, -EINVAL, "%s is not supported by Fairlead",
					 known[i].option);
	}
	if (asks_for_mac(endpoint))
		return error_set(error, -EINVAL, "--mac-address is not supported by Fairlead");
	if (!create_is_empty(json_object_get(addresses, "IPv6Address")) ||
	    !create_is_empty(json_object_get(addresses, "LinkLocalIPs")))
		return error_set(error, -EINVAL,
				 "--ip6 and --link-local-ip are not supported: an IPv6 address ends in the IPv4 address, so "
				 "choose that by --ip");
	if (own && !create_is_empty(addresses))
		return error_set(
		    error, -EINVAL,
		    "user specified IP address is supported on user defined networks only");
	if (own && !create_is_empty(json_object_get(endpoint, "Aliases")))
		return error_set(error, -EINVAL,
				 "network-scoped alias is supported only for containers in user "
				 "defined networks");
	return 0;
}

/* Inspect lists a network by its name, also if NetworkMode has its ID. */
bool create_is_endpoint_of(const char *network, const char *name, const json_t *endpoint)
{
	const char *id = json_text(endpoint, "NetworkID");

	return network && *network &&
	       (!strcmp(network, name) || (id && !strncmp(id, network, strlen(network))));
}

/* Clients name the network there again. */
static int check_endpoints(const json_t *body, struct error *error)
{
	static const char own[] = " default bridge host none ";
	json_t *all = json_object_get(json_object_get(body, "NetworkingConfig"), "EndpointsConfig");
	const char *mode = json_text(json_object_get(body, "HostConfig"), "NetworkMode");
	static const char others[] = "container:";
	const char *name;
	json_t *endpoint;
	int rc = 0;

	if (mode && !strncmp(mode, others, strlen(others)))
		return error_set(error, -EINVAL,
				 "--network container:... is not supported by Fairlead");
	json_object_foreach (all, name, endpoint) {
		char word[80];

		snprintf(word, sizeof(word), " %.70s ", name);
		if (!create_is_endpoint_of(mode, name, endpoint) && !strstr(own, word))
			return error_set(
			    error, -EINVAL,
			    "--network %.100s: a container that belongs to no service is on one "
			    "network, that of HostConfig.NetworkMode: name only that one, or run "
			    "it as a "
			    "service (docker stack deploy)",
			    name);
		rc = rc < 0 ? rc : check_endpoint(endpoint, strstr(own, word) != NULL, error);
	}
	return rc;
}

static bool has_text(const json_t *list, const json_t *text)
{
	const json_t *one;
	size_t i;

	json_array_foreach (list, i, one) {
		if (json_equal(one, text))
			return true;
	}
	return false;
}

/*
 * Inspect shows the default lists, and those of older releases were shorter: both may come back.
 * An empty list would lift the protection, and another path would add to it.
 */
static int check_paths(const json_t *host, const char *key, const json_t *ours, struct error *error)
{
	const json_t *list = json_object_get(host, key), *path;
	size_t i;

	if (json_is_array(list) && !json_array_size(list))
		return error_set(error, -EINVAL,
				 "--security-opt systempaths is not supported by Fairlead");
	json_array_foreach (list, i, path) {
		const char *text = json_string_value(path) ?: "";

		if (!has_text(ours, path) && fnmatch(SPEC_CPUS "/cpu*/thermal_throttle", text, 0))
			return error_set(
			    error, -EINVAL,
			    "%s: %.100s is not supported by Fairlead: leave the list out", key,
			    text);
	}
	return 0;
}

int create_check_support(const json_t *body, struct error *error)
{
	const json_t *host = json_object_get(body, "HostConfig");
	AUTO_JSON json_t *masked = spec_masked_paths(NULL), *read_only = spec_read_only_paths();
	int rc = check(body, of_config, sizeof(of_config) / sizeof(of_config[0]), error);

	rc = rc < 0 ? rc : create_check_types(body, error);
	rc = rc < 0 ? rc : check_paths(host, "MaskedPaths", masked, error);
	rc = rc < 0 ? rc : check_paths(host, "ReadonlyPaths", read_only, error);
	rc = rc < 0 ? rc : check(host, of_host, sizeof(of_host) / sizeof(of_host[0]), error);
	rc = rc < 0 ? rc : check_labels(json_object_get(body, "Labels"), error);
	return rc < 0 ? rc : check_endpoints(body, error);
}

/* -- --security-opt --------------------------------------------------------------------------- */
static int set_seccomp(const char *profile, json_t *privileges, struct error *error)
{
	AUTO_FREE char *text = base64_encode(profile, strlen(profile));

	if (!strcmp(profile, "unconfined")) {
		json_object_set_new(privileges, "Seccomp",
				    json_pack("{s:s}", "Mode", "unconfined"));
		return 0;
	}
	if (!text)
		return error_set(error, -ENOMEM, "out of memory");
	json_object_set_new(privileges, "Seccomp",
			    json_pack("{s:s, s:s}", "Mode", "custom", "Profile", text));
	return 0;
}

/* "no-new-privileges", "seccomp=...", also with a colon. */
static int add_option(const char *text, json_t *privileges, struct error *error)
{
	const size_t length = strcspn(text, "=:");
	const char *value = text[length] ? text + length + 1 : "";

	if (length == 17 && !strncmp(text, "no-new-privileges", length)) {
		bool wanted = true;

		if (*value && !boolean_parse(value, &wanted))
			return error_set(
			    error, -EINVAL,
			    "--security-opt no-new-privileges is true or false, not '%.40s'",
			    value);
		json_object_set_new(privileges, "NoNewPrivileges", json_boolean(wanted));
		return 0;
	}
	if (length == 7 && !strncmp(text, "seccomp", length))
		return set_seccomp(value, privileges, error);
	if (length == 8 && !strncmp(text, "apparmor", length)) {
		if (!strcmp(value, "docker-default"))
			return 0;
		if (!strcmp(value, "unconfined")) {
			json_object_set_new(privileges, "AppArmor",
					    json_pack("{s:s}", "Mode", "disabled"));
			return 0;
		}
	}
	return error_set(error, -EINVAL, "--security-opt %.100s is not supported by Fairlead",
			 text);
}

int create_privileges(const json_t *host, json_t *privileges, struct error *error)
{
	const json_t *option;
	int rc = 0;
	size_t i;

	json_array_foreach (json_object_get(host, "SecurityOpt"), i, option) {
		if (rc >= 0 && json_is_string(option))
			rc = add_option(json_string_value(option), privileges, error);
	}
	return rc;
}
