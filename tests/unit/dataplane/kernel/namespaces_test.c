/* SPDX-License-Identifier: BSD-2-Clause */
/* Which namespaces the hooks' map has, as tasks come and go, and while the machine is in trouble. */
#include "dataplane/kernel/apply/namespaces.h"

#include <bpf/bpf.h>
#include <fcntl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "dataplane/kernel/apply/sockets.h"
#include "tests/unit/alone.h"
#include "tests/unit/refusal.h"
#include "tests/unit/shell.h"

#define STALE (UINT64_C(1) << 60)

static struct namespaces namespaces;
static uint64_t own; /* the cookie of /tmp/spaces/old */
static int map;

static void put(uint64_t cookie)
{
	assert_int_equal(bpf_map_update_elem(map, &cookie, &(uint8_t){1}, BPF_ANY), 0);
}

static bool has(uint64_t cookie)
{
	return !bpf_map_lookup_elem(map, &cookie, &(uint8_t){0});
}

static int count(void)
{
	uint64_t key;
	int found = 0;

	while (!bpf_map_get_next_key(map, found ? &key : NULL, &key))
		found++;
	return found;
}

static int follow(void)
{
	namespaces_follow(&namespaces);
	namespaces_close(&namespaces);
	return 0;
}

static void changed_at(time_t seconds, long ns)
{
	const struct timespec times[] = {{seconds, ns}, {seconds, ns}};

	assert_int_equal(utimensat(AT_FDCWD, namespaces.folder, times, 0), 0);
}

/* Of the folder's two the map has one, and one that is gone. */
static void one_came_and_one_went(void)
{
	uint64_t key;

	while (!bpf_map_get_next_key(map, NULL, &key))
		bpf_map_delete_elem(map, &key);
	put(own);
	put(STALE);
	namespaces = (struct namespaces){.folder = "/tmp/spaces", .pin_dir = "/tmp/pins"};
	changed_at(1, 1);
}

static void many_go_at_once(void **state)
{
	(void)state;
	one_came_and_one_went();
	for (uint64_t i = 0; i < 128; i++)
		put(STALE + i);
	follow();
	assert_true(has(own));
	assert_int_equal(count(), 2);
}

static void it_looks_when_the_folder_has_changed(void **state)
{
	(void)state;
	one_came_and_one_went();
	follow();
	for (time_t second = 1; second <= 2; second++) {
		put(STALE);
		follow();
		assert_true(has(STALE));
		changed_at(second, 2);
		follow();
		assert_false(has(STALE));
	}
}

static const char *nobody_is_missing(int err)
{
	(void)err;
	if (!has(own))
		return "a task that is there was taken out";
	follow();
	return count() - has(STALE) == 2 ? NULL : "the next look does not bring the new one";
}

static void trouble_costs_no_task_its_place(void **state)
{
	(void)state;
	refuse_each_call(&(struct trial){one_came_and_one_went, follow, nobody_is_missing});
}

static int make_machine(void **state)
{
	(void)state;
	shell("cd /tmp && mkdir pins spaces && mount -t bpf bpf pins && mkdir pins/sockets && "
	      "touch spaces/old spaces/new && unshare --net=spaces/new true");
	map = bpf_map_create(BPF_MAP_TYPE_HASH, "fl_namespaces", 8, 1, 256, NULL);
	return mount("/proc/self/ns/net", "/tmp/spaces/old", NULL, MS_BIND, NULL) ||
	       sockets_namespace(&own) || bpf_obj_pin(map, "/tmp/pins/sockets/fl_namespaces");
}

static void two_changes_in_one_tick_are_two(void **state)
{
	struct timespec tick, after;

	(void)state;
	do {
		one_came_and_one_went();
		clock_gettime(CLOCK_REALTIME_COARSE, &tick);
		changed_at(tick.tv_sec, tick.tv_nsec);
		namespaces_follow(&namespaces);
		clock_gettime(CLOCK_REALTIME_COARSE, &after);
		namespaces_close(&namespaces);
	} while (after.tv_nsec != tick.tv_nsec);
	put(STALE);
	follow();
	assert_false(has(STALE));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(many_go_at_once),
	    cmocka_unit_test(it_looks_when_the_folder_has_changed),
	    cmocka_unit_test(trouble_costs_no_task_its_place),
	    cmocka_unit_test(two_changes_in_one_tick_are_two),
	};

	alone_enter();
	return cmocka_run_group_tests(tests, make_machine, NULL);
}
