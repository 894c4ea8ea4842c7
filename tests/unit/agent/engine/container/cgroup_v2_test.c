/* SPDX-License-Identifier: BSD-2-Clause */
/* cgroup_stats.c on the files of version 2, as the kernel's cgroup-v2.rst describes them. */
#include "agent/engine/container/cgroup_stats.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>
#include <string.h>

#include "tests/unit/alone.h"

#define GROUP "/sys/fs/cgroup/web/"

static void shows(json_t *(*read)(enum cgroup_kind, const char *), const char *part)
{
	json_t *stats = read(CGROUP_V2, "/web");
	char *text = json_dumps(stats, JSON_COMPACT);

	for (char *at = text; (at = strchr(at, '"'));)
		*at = '\'';
	if (!strstr(text, part))
		fail_msg("no %s in %s", part, text);
	free(text);
	json_decref(stats);
}

static void processors(void **state)
{
	(void)state;
	alone_write(GROUP "cpu.stat", "usage_usec 5\nuser_usec 3\nsystem_usec 2\n"
				      "nr_periods 9\nnr_throttled 4\nthrottled_usec 7\n");
	shows(cgroup_stats_cpu,
	      "{'total_usage':5000,'usage_in_kernelmode':2000,'usage_in_usermode':3000}");
	shows(cgroup_stats_cpu, "{'periods':9,'throttled_periods':4,'throttled_time':7000}");
}

static void memory(void **state)
{
	(void)state;
	alone_write(GROUP "memory.current", "4096\n");
	alone_write(GROUP "memory.peak", "8192\n");
	alone_write(GROUP "memory.max", "65536\n");
	alone_write(GROUP "memory.stat", "anon 1\ninactive_file 2\n");
	shows(cgroup_stats_memory,
	      "{'usage':4096,'max_usage':8192,'stats':{'anon':1,'inactive_file':2},'limit':65536}");
}

static void processes(void **state)
{
	(void)state;
	alone_write(GROUP "cgroup.procs", "70\n71\n");
	shows(cgroup_stats_processes, "[70,71]");
	alone_write(GROUP "pids.current", "2\n");
	alone_write(GROUP "pids.max", "max\n");
	shows(cgroup_stats_pids, "{'current':2}");
	alone_write(GROUP "pids.max", "50\n");
	shows(cgroup_stats_pids, "{'current':2,'limit':50}");
}

static void disks(void **state)
{
	(void)state;
	alone_write(GROUP "io.stat", "7:0 \n8:16 rbytes=1024 wbytes=512 rios=2 wios=1\n");
	shows(cgroup_stats_blocks, "[{'major':8,'minor':16,'op':'read','value':1024},"
				   "{'major':8,'minor':16,'op':'write','value':512}]");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(processors),
	    cmocka_unit_test(memory),
	    cmocka_unit_test(processes),
	    cmocka_unit_test(disks),
	};

	alone_enter();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
