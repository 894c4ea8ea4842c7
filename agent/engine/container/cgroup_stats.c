/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/engine/container/cgroup_stats.h"

#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/sysinfo.h>
#include <unistd.h>

#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "control/base/nanoseconds.h"

/* A file of the group. controller: of version 1, which has a tree for each. */
static FILE *open_file(enum cgroup_kind kind, const char *path, const char *controller,
		       const char *name)
{
	AUTO_FREE char *file = NULL;

	if (asprintf(&file, "/sys/fs/cgroup/%s%s/%s", kind == CGROUP_V1 ? controller : "", path,
		     name) < 0)
		return NULL;
	return fopen(file, "re");
}

/* The first number; 0 where there is none ("max"). */
static json_int_t number(enum cgroup_kind kind, const char *path, const char *controller,
			 const char *name)
{
	AUTO_FILE FILE *file = open_file(kind, path, controller, name);
	unsigned long long value = 0;

	return file && fscanf(file, "%llu", &value) == 1 && value <= INT64_MAX ? (json_int_t)value
									       : 0;
}

/* Lines "key value" as an object. */
static json_t *pairs(enum cgroup_kind kind, const char *path, const char *controller,
		     const char *name)
{
	AUTO_FILE FILE *file = open_file(kind, path, controller, name);
	json_t *object = json_object();
	unsigned long long value;
	char key[64];

	while (file && fscanf(file, "%63s %llu", key, &value) == 2)
		json_object_set_new(
		    object, key, json_integer(value <= INT64_MAX ? (json_int_t)value : INT64_MAX));
	return object;
}

/* -- processors ------------------------------------------------------------------------------- */
/* What all of the machine's processors have done, idle or not: proc(5), the first line of stat. */
static json_int_t machine_ns(void)
{
	AUTO_FILE FILE *file = fopen("/proc/stat", "re");
	unsigned long long sum = 0, ticks;

	if (!file || fscanf(file, "cpu") != 0)
		return 0;
	for (int i = 0; i < 7 && fscanf(file, "%llu", &ticks) == 1; i++)
		sum += ticks;
	return (json_int_t)(sum * (unsigned long long)(NS_PER_S / sysconf(_SC_CLK_TCK)));
}

static json_t *usage_v2(const json_t *stat)
{
	return json_pack("{s:I, s:I, s:I}", "total_usage",
			 json_number_or(stat, "usage_usec", 0) * NS_PER_US, "usage_in_kernelmode",
			 json_number_or(stat, "system_usec", 0) * NS_PER_US, "usage_in_usermode",
			 json_number_or(stat, "user_usec", 0) * NS_PER_US);
}

static json_t *usage_v1(const char *path)
{
	AUTO_JSON json_t *stat = pairs(CGROUP_V1, path, "cpuacct", "cpuacct.stat");
	const json_int_t tick_ns = NS_PER_S / sysconf(_SC_CLK_TCK);

	return json_pack("{s:I, s:I, s:I}", "total_usage",
			 number(CGROUP_V1, path, "cpuacct", "cpuacct.usage"), "usage_in_kernelmode",
			 json_number_or(stat, "system", 0) * tick_ns, "usage_in_usermode",
			 json_number_or(stat, "user", 0) * tick_ns);
}

json_t *cgroup_stats_cpu(enum cgroup_kind kind, const char *path)
{
	AUTO_JSON json_t *stat = pairs(kind, path, "cpu", "cpu.stat");
	const json_int_t throttled = kind == CGROUP_V2
					 ? json_number_or(stat, "throttled_usec", 0) * NS_PER_US
					 : json_number_or(stat, "throttled_time", 0);

	return json_pack("{s:o, s:I, s:i, s:{s:I, s:I, s:I}}", "cpu_usage",
			 kind == CGROUP_V2 ? usage_v2(stat) : usage_v1(path), "system_cpu_usage",
			 machine_ns(), "online_cpus", get_nprocs(), "throttling_data", "periods",
			 json_number_or(stat, "nr_periods", 0), "throttled_periods",
			 json_number_or(stat, "nr_throttled", 0), "throttled_time", throttled);
}

/* -- memory, processes, disks ----------------------------------------------------------------- */
json_t *cgroup_stats_memory(enum cgroup_kind kind, const char *path)
{
	const bool v2 = kind == CGROUP_V2;
	json_int_t limit =
	    number(kind, path, "memory", v2 ? "memory.max" : "memory.limit_in_bytes");
	struct sysinfo machine = {0};
	json_int_t total;

	sysinfo(&machine);
	total = (json_int_t)machine.totalram * machine.mem_unit;
	limit = limit && limit < total ? limit : total;
	return json_pack(
	    "{s:I, s:I, s:o, s:I}", "usage",
	    number(kind, path, "memory", v2 ? "memory.current" : "memory.usage_in_bytes"),
	    "max_usage",
	    number(kind, path, "memory", v2 ? "memory.peak" : "memory.max_usage_in_bytes"), "stats",
	    pairs(kind, path, "memory", "memory.stat"), "limit", limit);
}

json_t *cgroup_stats_pids(enum cgroup_kind kind, const char *path)
{
	const json_int_t limit = number(kind, path, "pids", "pids.max");
	json_t *shown = json_pack("{s:I}", "current", number(kind, path, "pids", "pids.current"));

	if (limit)
		json_object_set_new(shown, "limit", json_integer(limit));
	return shown;
}

static void add_blocks(json_t *list, unsigned int major, unsigned int minor, const char *operation,
		       unsigned long long value)
{
	json_array_append_new(list,
			      json_pack("{s:i, s:i, s:s, s:I}", "major", (int)major, "minor",
					(int)minor, "op", operation, "value", (json_int_t)value));
}

/* "8:0 Read 4096" */
static void read_blocks_v1(const char *path, json_t *list)
{
	AUTO_FILE FILE *file =
	    open_file(CGROUP_V1, path, "blkio", "blkio.throttle.io_service_bytes");
	unsigned int major, minor;
	unsigned long long value;
	char operation[16];

	while (file && fscanf(file, "%u:%u %15s %llu", &major, &minor, operation, &value) == 4)
		add_blocks(list, major, minor, operation, value);
}

/* "8:0 rbytes=4096 wbytes=0 rios=1 ..." */
static void read_blocks_v2(const char *path, json_t *list)
{
	AUTO_FILE FILE *file = open_file(CGROUP_V2, path, "", "io.stat");
	unsigned int major, minor;
	unsigned long long read, written;
	char line[512];

	while (file && fgets(line, sizeof(line), file)) {
		if (sscanf(line, "%u:%u rbytes=%llu wbytes=%llu", &major, &minor, &read,
			   &written) != 4)
			continue;
		add_blocks(list, major, minor, "read", read);
		add_blocks(list, major, minor, "write", written);
	}
}

json_t *cgroup_stats_blocks(enum cgroup_kind kind, const char *path)
{
	json_t *list = json_array();

	if (kind == CGROUP_V2)
		read_blocks_v2(path, list);
	else
		read_blocks_v1(path, list);
	return json_pack("{s:o, s:[], s:[], s:[], s:[], s:[], s:[], s:[]}",
			 "io_service_bytes_recursive", list, "io_serviced_recursive",
			 "io_queue_recursive", "io_service_time_recursive",
			 "io_wait_time_recursive", "io_merged_recursive", "io_time_recursive",
			 "sectors_recursive");
}

json_t *cgroup_stats_processes(enum cgroup_kind kind, const char *path)
{
	AUTO_FILE FILE *file = open_file(kind, path, "memory", "cgroup.procs");
	json_t *list = json_array();
	int pid;

	while (file && fscanf(file, "%d", &pid) == 1)
		json_array_append_new(list, json_integer(pid));
	return list;
}
