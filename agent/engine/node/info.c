/* SPDX-License-Identifier: BSD-2-Clause */
/* docker info. */
#include <dirent.h>
#include <stdio.h>
#include <string.h>
#include <sys/sysinfo.h>
#include <sys/utsname.h>

#include "agent/image/registry/insecure.h"
#include "agent/oci/apparmor.h"
#include "control/base/cleanup.h"
#include "control/base/clock.h"
#include "control/base/durable.h"
#include "control/base/json_auto.h"
#include "control/base/rfc3339.h"
#include "agent/engine/node/internal.h"

enum { SMALL_FILE_MAX = 64 << 10 };

struct counts {
	int all, running, paused, stopped;
};

static void count_one(void *arg, struct container *container)
{
	struct counts *counts = arg;
	const struct container_view view = container_view(container);
	const bool running = view.state == CONTAINER_RUNNING;

	counts->all++;
	counts->running += running && !view.paused;
	counts->paused += view.paused;
	counts->stopped += !running;
}

/* Who the machine is, as long as it is installed; what is in /etc/machine-id is nobody's business
 * (machine-id(5)). */
static json_t *machine_id(void)
{
	AUTO_FREE char *text = NULL;
	struct digest digest;
	const char *hex;
	size_t length;

	if (durable_read("/etc/machine-id", SMALL_FILE_MAX, &text, &length) < 0 ||
	    digest_of(text, length, &digest) < 0)
		return json_string("");
	hex = digest_hex(&digest);
	return json_sprintf("%.8s-%.4s-%.4s-%.4s-%.12s", hex, hex + 8, hex + 12, hex + 16,
			    hex + 20);
}

json_t *local_os_release(const char *key)
{
	AUTO_FILE FILE *file = fopen("/etc/os-release", "re");
	const size_t length = strlen(key);
	char line[512];

	while (file && fgets(line, sizeof(line), file)) {
		char *value = line + length + 1;
		if (strncmp(line, key, length) != 0 || line[length] != '=')
			continue;
		value += *value == '"';
		value[strcspn(value, "\"\n")] = '\0';
		return local_text(value);
	}
	return json_string("");
}

static json_t *swarm_of(const struct local *local)
{
	const struct local_options *options = &local->options;
	json_t *swarm = options->swarm_info ? options->swarm_info(options->context) : NULL;

	return swarm ? swarm
		     : json_pack("{s:s, s:s, s:s, s:b, s:s, s:n}", "NodeID", "", "NodeAddr", "",
				 "LocalNodeState", "inactive", "ControlAvailable", false, "Error",
				 "", "RemoteManagers");
}

/* The client shows these pairs as they come, and has no place of its own for a mesh. */
static json_t *driver_status(const struct local *local)
{
	const struct local_options *options = &local->options;
	const char *mesh = options->data_plane ? options->data_plane(options->context) : "";

	return *mesh ? json_pack("[[s, o]]", "Routing Mesh", local_text(mesh)) : json_array();
}

static json_t *labels_of(const struct local *local)
{
	json_t *labels = json_array();

	for (const char *const *at = local->options.labels; at && *at; at++)
		json_array_append_new(labels, local_text(*at));
	return labels;
}

static json_t *index_config(const char *name, bool official)
{
	return json_pack("{s:s, s:[], s:b, s:b}", "Name", name, "Mirrors", "Secure", official,
			 "Official", official);
}

static json_t *registries_of(const struct local *local)
{
	const struct registry_options *options = local->options.registry;
	json_t *networks = json_pack("[s, s]", "::1/128", "127.0.0.0/8");
	json_t *configs = json_object();
	char network[INSECURE_NETWORK_TEXT];

	for (const char *const *at = options ? options->insecure : NULL; at && *at; at++) {
		if (insecure_registry_network(*at, network))
			json_array_append_new(networks, json_string(network));
		else
			json_object_set_new(configs, *at, index_config(*at, false));
	}
	json_object_set_new(configs, "docker.io", index_config("docker.io", true));
	return json_pack("{s:o, s:o, s:[]}", "InsecureRegistryCIDRs", networks, "IndexConfigs",
			 configs, "Mirrors");
}

/* What containers can be given here; the client warns of each that is false. */
static void add_abilities(json_t *info)
{
	static const char *const names[] = {
	    "MemoryLimit",  "SwapLimit",        "KernelMemory",      "KernelMemoryTCP",
	    "CpuCfsPeriod", "CpuCfsQuota",      "CPUShares",         "CPUSet",
	    "PidsLimit",    "BridgeNfIptables", "BridgeNfIp6tables", "OomKillDisable"};

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		json_object_set_new(info, names[i], json_true());
	/* On the interfaces that need it, whatever the machine's default is. */
	json_object_set_new(info, "IPv4Forwarding", json_true());
}

/* Where there is any, the client shows these alone, and does not look for what is amiss itself. */
static void add_warnings(json_t *info, const json_t *problems)
{
	const json_t *problem;
	json_t *warnings;
	size_t i;

	if (!json_array_size(problems))
		return;
	warnings = json_array();
	json_array_foreach (problems, i, problem)
		json_array_append_new(warnings,
				      json_sprintf("WARNING: %s", json_string_value(problem)));
	json_object_set_new(info, "Warnings", warnings);
}

/* What programs on this machine are told to go through, and so do we. */
static void add_proxies(json_t *info)
{
	static const char *const names[][3] = {{"HttpProxy", "HTTP_PROXY", "http_proxy"},
					       {"HttpsProxy", "HTTPS_PROXY", "https_proxy"},
					       {"NoProxy", "NO_PROXY", "no_proxy"}};

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		const char *value = getenv(names[i][1]);

		value = value && *value ? value : getenv(names[i][2]);
		json_object_set_new(info, names[i][0], local_text(value ? value : ""));
	}
}

static void add_machine(const struct local *local, json_t *info)
{
	struct utsname host = {0};
	struct sysinfo memory = {0};
	char now[RFC3339_SIZE];

	uname(&host);
	sysinfo(&memory);
	rfc3339_format(clock_wall_ns(), now);
	json_object_update_new(
	    info,
	    json_pack("{s:o, s:s, s:s, s:o, s:o, s:s, s:s, s:i, s:I, s:s, s:s}", "ID", machine_id(),
		      "SystemTime", now, "KernelVersion", host.release, "OperatingSystem",
		      local_os_release("PRETTY_NAME"), "OSVersion", local_os_release("VERSION_ID"),
		      "OSType", "linux", "Architecture", host.machine, "NCPU", get_nprocs(),
		      "MemTotal", (json_int_t)memory.totalram * memory.mem_unit, "Name",
		      local->options.hostname, "CgroupVersion",
		      cgroup_kind_of_host() == CGROUP_V2 ? "2" : "1"));
}

/* What holds for containers that say nothing else. */
static json_t *security_options(void)
{
	json_t *list = json_array();

	if (apparmor_is_loaded())
		json_array_append_new(list, json_string("name=apparmor"));
	json_array_append_new(list, json_string("name=seccomp,profile=default"));
	if (cgroup_kind_of_host() == CGROUP_V2)
		json_array_append_new(list, json_string("name=cgroupns"));
	return list;
}

static int count_entries(const char *path)
{
	DIR *folder = opendir(path);
	int count = 0;

	while (folder && readdir(folder))
		count++;
	if (folder)
		closedir(folder);
	return count > 2 ? count - 2 : 0; /* "." and ".." */
}

/* dockerd has these since API 1.44 and 1.49. */
static void add_devices_and_firewall(json_t *info)
{
	json_object_set_new(info, "CDISpecDirs", json_array());
	json_object_set_new(info, "FirewallBackend", json_pack("{s:s}", "Driver", "nftables"));
}

/* What the daemon is made of. Some clients read these without a look whether they are there. */
static void add_daemon(const struct local *local, json_t *info)
{
	const struct local_options *options = &local->options;
	const int listeners = options->listeners ? options->listeners(options->context) : 0;

	/* "N/A" is dockerd's word, too; a thread is the nearest to a goroutine. */
	json_object_update_new(
	    info, json_pack("{s:{s:s, s:s}, s:{s:s, s:s}, s:{s:s, s:s}, s:i, s:i, s:i, s:s}",
			    "ContainerdCommit", "ID", "N/A", "Expected", "N/A", "RuncCommit", "ID",
			    "N/A", "Expected", "N/A", "InitCommit", "ID", FL_VERSION, "Expected",
			    FL_VERSION, "NFd", count_entries("/proc/self/fd"), "NGoroutines",
			    count_entries("/proc/self/task"), "NEventsListener", listeners,
			    "Isolation", ""));
}

void local_info(struct api_request *request, void *context)
{
	const struct local *local = context;
	const struct local_options *options = &local->options;
	AUTO_JSON json_t *images = options->images ? image_store_list(options->images) : json_array();
	AUTO_JSON json_t *problems = options->problems ? options->problems(options->context) : NULL;
	struct counts counts = {0};
	json_t *info;

	runtime_each(local->options.runtime, count_one, &counts);
	info = json_pack(
	    "{s:i, s:i, s:i, s:i, s:i, s:s, s:o, s:{s:[s], s:[s], s:n, s:[sssssss]}, s:b, s:s, s:s, "
	    "s:s, s:o, s:n, s:s, s:o, s:b, s:s, s:{s:{s:s}}, s:s, s:o, s:b, s:s, s:o, s:n}",
	    "Containers", counts.all, "ContainersRunning", counts.running, "ContainersPaused",
	    counts.paused, "ContainersStopped", counts.stopped, "Images",
	    (int)json_array_size(images), "Driver", "overlay2", "DriverStatus",
	    driver_status(local), "Plugins", "Volume", "local", "Network", "overlay",
	    "Authorization", "Log", "fluentd", "gelf", "journald", "json-file", "local", "none", "syslog", "Debug", false, "LoggingDriver", "json-file",
	    "CgroupDriver", "cgroupfs", "IndexServerAddress", "https://index.docker.io/v1/",
	    "RegistryConfig", registries_of(local), "GenericResources", "DockerRootDir",
	    local->options.state, "Labels", labels_of(local), "ExperimentalBuild", false,
	    "ServerVersion", FL_VERSION, "Runtimes", "crun", "path", "crun", "DefaultRuntime",
	    "crun", "Swarm", swarm_of(local), "LiveRestoreEnabled", true, "InitBinary",
	    "fairlead-init", "SecurityOptions", security_options(), "Warnings");
	if (info) {
		add_abilities(info);
		add_proxies(info);
		add_machine(local, info);
		add_daemon(local, info);
		add_devices_and_firewall(info);
		add_warnings(info, problems);
	}
	api_reply_json(request, 200, info);
}
