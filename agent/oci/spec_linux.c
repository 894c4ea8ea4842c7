/* SPDX-License-Identifier: BSD-2-Clause */
/* Namespaces, limits, and what of the kernel is hidden. */
#include <errno.h>
#include <glob.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "agent/oci/seccomp_custom.h"
#include "agent/oci/seccomp_profile.h"
#include "agent/oci/spec_internal.h"
#include "control/base/json_auto.h"

enum {
	CPU_PERIOD_US = 100000,
	CPU_QUOTA_US_MIN = 1000, /* the kernel's */
	NANO_PER_US = 1000,
};
#define MEMORY_MIN ((int64_t)6 << 20) /* dockerd's: less does not even start */

static json_t *texts(const char *const *list, size_t count)
{
	json_t *out = json_array();

	for (size_t i = 0; i < count; i++)
		json_array_append_new(out, json_string(list[i]));
	return out;
}

static json_t *make_namespaces(const struct spec_input *input)
{
	static const char *const kinds[] = {"pid", "ipc", "uts", "mount"};
	json_t *list = json_array();

	for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++)
		json_array_append_new(list, json_pack("{s:s}", "type", kinds[i]));
	if (input->options->netns)
		json_array_append_new(list, json_pack("{s:s, s:s}", "type", "network", "path",
						      input->options->netns));
	else
		json_array_append_new(list, json_pack("{s:s}", "type", "network"));
	if (input->cgroups == CGROUP_V2)
		json_array_append_new(list, json_pack("{s:s}", "type", "cgroup"));
	return list;
}

/* Memory and swap together, as runtimes have it. Docker gives as much swap as memory where nobody
 * says how much: else what is over the limit would swap on. */
static json_int_t memory_and_swap(const struct container_options *options)
{
	if (!options->has_swap)
		return 2 * options->memory_bytes;
	return options->swap_bytes < 0 ? -1 : options->memory_bytes + options->swap_bytes;
}

static void add_memory(const struct spec_input *input, json_t *resources)
{
	const struct container_options *options = input->options;
	json_t *memory = json_object();

	if (options->memory_bytes)
		json_object_set_new(memory, "limit", json_integer(options->memory_bytes));
	if (options->memory_bytes && input->limits_swap)
		json_object_set_new(memory, "swap", json_integer(memory_and_swap(options)));
	/* cgroup2 has no such thing, and runtimes refuse it there. */
	if (options->has_swappiness && input->cgroups != CGROUP_V2)
		json_object_set_new(memory, "swappiness", json_integer(options->swappiness));
	if (json_object_size(memory))
		json_object_set(resources, "memory", memory);
	json_decref(memory);
}

static int add_limits(const struct spec_input *input, json_t *resources, struct error *error)
{
	const struct container_options *options = input->options;
	/* nano-CPUs per second and a period in microseconds: 1e9 nano-CPUs are a whole period. */
	const int64_t quota_us = options->cpu_nano / NANO_PER_US / (1000000 / CPU_PERIOD_US);

	if (options->cpu_nano < 0 || (options->cpu_nano && quota_us < CPU_QUOTA_US_MIN))
		return error_set(error, -EINVAL, "invalid cpu value: Must be at least 0.01");
	if (options->memory_bytes < 0 ||
	    (options->memory_bytes && options->memory_bytes < MEMORY_MIN))
		return error_set(error, -EINVAL, "Minimum memory limit allowed is 6MB");
	if (options->cpu_nano)
		json_object_set_new(resources, "cpu",
				    json_pack("{s:I, s:i}", "quota", (json_int_t)quota_us, "period",
					      CPU_PERIOD_US));
	add_memory(input, resources);
	if (options->pids_max > 0)
		json_object_set_new(resources, "pids",
				    json_pack("{s:I}", "limit", (json_int_t)options->pids_max));
	return 0;
}

/* Only what belongs to the container's own namespaces: the others are the machine's. */
static bool is_own_sysctl(const char *key, size_t length)
{
	static const char *const own[] = {"kernel.msgmax", "kernel.msgmnb",         "kernel.msgmni",
					  "kernel.sem",    "kernel.shmall",         "kernel.shmmax",
					  "kernel.shmmni", "kernel.shm_rmid_forced"};

	if (!strncmp(key, "net.", 4) || !strncmp(key, "fs.mqueue.", 10))
		return true;
	for (size_t i = 0; i < sizeof(own) / sizeof(own[0]); i++) {
		if (strlen(own[i]) == length && !memcmp(key, own[i], length))
			return true;
	}
	return false;
}

/* Docker's: in a network of its own a container's users listen on any port, and ping. */
static json_t *default_sysctls(const struct container_options *options)
{
	return options->on_host ? json_object()
				: json_pack("{s:s, s:s}", "net.ipv4.ip_unprivileged_port_start",
					    "0", "net.ipv4.ping_group_range", "0 2147483647");
}

static int add_sysctls(const struct container_options *options, json_t *lin, struct error *error)
{
	json_t *all = default_sysctls(options);

	json_object_set_new(lin, "sysctl", all);
	for (const char *const *at = options->sysctls; at && *at; at++) {
		const char *equals = strchr(*at, '=');
		const size_t length = equals ? (size_t)(equals - *at) : 0;
		char key[256];
		if (!length || length >= sizeof(key) || memchr(*at, '/', length) ||
		    strstr(*at, ".."))
			return error_set(error, -EINVAL, "invalid sysctl: \"%.100s\"", *at);
		if (!is_own_sysctl(*at, length))
			return error_set(error, -EINVAL, "sysctl '%.100s' is not whitelisted", *at);
		if (options->on_host && !strncmp(*at, "net.", 4))
			return error_set(error, -EINVAL,
					 "sysctl '%.100s' is not allowed in the host's network",
					 *at);
		memcpy(key, *at, length);
		key[length] = '\0';
		json_object_set_new(all, key, json_string(equals + 1));
	}
	return 0;
}

/* How often each CPU had to be slowed down tells what others compute on it. */
static void mask_cpus(const char *cpus, json_t *masked)
{
	char pattern[256];
	glob_t found = {0};

	snprintf(pattern, sizeof(pattern), "%s/cpu[0-9]*/thermal_throttle", cpus);
	if (!glob(pattern, 0, NULL, &found)) {
		for (size_t i = 0; i < found.gl_pathc; i++)
			json_array_append_new(
			    masked, json_sprintf(SPEC_CPUS "%s", found.gl_pathv[i] + strlen(cpus)));
	}
	globfree(&found);
}

/* Moby's lists, as `docker inspect` shows them. */
static const char *const masked_paths[] = {"/proc/acpi",
					   "/proc/asound",
					   "/proc/interrupts",
					   "/proc/kcore",
					   "/proc/keys",
					   "/proc/latency_stats",
					   "/proc/sched_debug",
					   "/proc/scsi",
					   "/proc/timer_list",
					   "/proc/timer_stats",
					   "/sys/devices/virtual/powercap",
					   "/sys/firmware"};
static const char *const read_only_paths[] = {"/proc/bus", "/proc/fs", "/proc/irq", "/proc/sys",
					      "/proc/sysrq-trigger"};

json_t *spec_masked_paths(const char *cpus)
{
	json_t *list = texts(masked_paths, sizeof(masked_paths) / sizeof(masked_paths[0]));

	if (cpus)
		mask_cpus(cpus, list);
	return list;
}

json_t *spec_read_only_paths(void)
{
	return texts(read_only_paths, sizeof(read_only_paths) / sizeof(read_only_paths[0]));
}

static void add_paths(const struct spec_input *input, json_t *lin)
{
	json_object_set_new(lin, "maskedPaths", spec_masked_paths(input->cpus));
	json_object_set_new(lin, "readonlyPaths", spec_read_only_paths());
}

/* The root's has to be as wide as that of each bind, or nothing reaches them: as dockerd has it. */
static void add_propagation(const struct container_options *options, json_t *lin)
{
	const char *widest = NULL;

	for (unsigned int i = 0; i < options->mount_count; i++) {
		const struct container_mount *mount = &options->mounts[i];
		const char *wanted = mount->propagation ? mount->propagation : "";

		if (mount->type != MOUNT_BIND)
			continue;
		if (strstr(wanted, "shared"))
			widest = "shared";
		else if (strstr(wanted, "slave") && !widest)
			widest = "rslave";
	}
	if (widest)
		json_object_set_new(lin, "rootfsPropagation", json_string(widest));
}

static int add_seccomp(const char *wanted, uint64_t capabilities, json_t *lin, struct error *error)
{
	json_t *profile = NULL;
	int rc = 0;

	if (wanted && !strcmp(wanted, "unconfined"))
		return 0;
	if (wanted)
		rc = seccomp_custom(wanted, capabilities, &profile, error);
	else
		profile = seccomp_profile(capabilities);
	return rc < 0 ? rc : json_object_set_new(lin, "seccomp", profile);
}

static void open_devices(const struct spec_input *input, json_t *lin)
{
	json_object_set_new(json_object_get(lin, "resources"), "devices",
			    json_pack("[{s:b, s:s}]", "allow", 1, "access", "rwm"));
	if (input->devices)
		json_object_set(lin, "devices", input->devices);
}

int spec_linux(const struct spec_input *input, uint64_t capabilities, json_t **out,
	       struct error *error)
{
	/* No device but those that the runtime makes in each container (null, zero, tty, ...). */
	AUTO_JSON json_t *lin = json_pack("{s:s, s:o, s:{s:[{s:b, s:s}]}}", "cgroupsPath",
					  input->cgroup_path, "namespaces", make_namespaces(input),
					  "resources", "devices", "allow", 0, "access", "rwm");
	int rc;

	if (!lin)
		return error_set(error, -ENOMEM, "out of memory");
	rc = add_limits(input, json_object_get(lin, "resources"), error);
	rc = rc < 0 ? rc : add_sysctls(input->options, lin, error);
	if (!input->options->privileged)
		rc = rc < 0 ? rc : add_seccomp(input->options->seccomp, capabilities, lin, error);
	if (rc < 0)
		return rc;
	add_propagation(input->options, lin);
	if (input->options->privileged)
		open_devices(input, lin);
	else
		add_paths(input, lin);
	*out = lin;
	lin = NULL;
	return 0;
}
