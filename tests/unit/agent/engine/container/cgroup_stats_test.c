/* SPDX-License-Identifier: BSD-2-Clause */
/* What `docker stats` counts with. */
#include "agent/engine/container/cgroup_stats.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <sys/sysinfo.h>
#include <time.h>

#include "control/base/json_auto.h"

/* Clients divide a container's time by it: all processors' since the machine has started, in ns. */
static void the_machines_time_is_in_nanoseconds(void **state)
{
	const enum cgroup_kind kind = cgroup_kind_of_host();
	json_t *stats = cgroup_stats_cpu(kind, "/there/is/none");
	struct timespec up;
	double share;

	(void)state;
	clock_gettime(CLOCK_BOOTTIME, &up);
	share = (double)json_number_or(stats, "system_cpu_usage", 0) /
		((double)up.tv_sec * 1e9 * get_nprocs());
	assert_true(share > 0.1 && share < 10);
	assert_int_equal(json_number_or(stats, "online_cpus", 0), get_nprocs());
	/* A group that is gone has used nothing. */
	assert_int_equal(json_number_or(json_object_get(stats, "cpu_usage"), "total_usage", -1), 0);
	json_decref(stats);
}

/* In user mode and in the kernel, in the unit of the whole. The group of all, which is only read. */
static void the_parts_of_usage_add_up(void **state)
{
	json_t *stats = cgroup_stats_cpu(cgroup_kind_of_host(), "/");
	const json_t *usage = json_object_get(stats, "cpu_usage");
	const double total = (double)json_number_or(usage, "total_usage", 0);
	const double parts = (double)json_number_or(usage, "usage_in_kernelmode", 0) +
			     (double)json_number_or(usage, "usage_in_usermode", 0);

	(void)state;
	json_decref(stats);
	if (total <= 0)
		skip(); /* the machine shows none */
	assert_true(parts > total / 10 && parts < total * 10);
}

static void a_group_without_a_limit_has_the_machines_memory(void **state)
{
	json_t *stats = cgroup_stats_memory(cgroup_kind_of_host(), "/there/is/none");
	struct sysinfo machine;

	(void)state;
	sysinfo(&machine);
	assert_int_equal(json_number_or(stats, "limit", 0),
			 (json_int_t)(machine.totalram * machine.mem_unit));
	json_decref(stats);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(the_machines_time_is_in_nanoseconds),
	    cmocka_unit_test(the_parts_of_usage_add_up),
	    cmocka_unit_test(a_group_without_a_limit_has_the_machines_memory),
	};

	return cmocka_run_group_tests_name("cgroup_stats", tests, NULL, NULL);
}
