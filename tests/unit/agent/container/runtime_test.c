/* SPDX-License-Identifier: BSD-2-Clause */
/* The list of containers: how they come, are found, looked at, and go. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <dirent.h>
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/container/files/rootfs.h"
#include "tests/unit/agent/container/bed.h"

static const char *const yes[] = {"true", NULL};

static struct container *create(struct bed *bed, const char *id, const char *name)
{
	return bed_create(bed, &(struct container_options){
				   .id = id, .name = name, .args = yes, .stop_grace_ns = -1});
}

static void found_by_name_or_by_the_beginning_of_an_id(void **state)
{
	struct bed *bed = *state;
	struct container *const all[] = {
	    create(bed, "same12", "first"), create(bed, "same1", "second"),
	    create(bed, "same13", "sam"), create(bed, "other", "first1")};
	const struct {
		const char *asked;
		const struct container *found;
	} cases[] = {{"same1", all[1]},  {"same12", all[0]}, {"oth", all[3]}, {"first", all[0]},
		     {"second", all[1]}, {"sam", all[2]},    {"same", NULL},  {"", NULL},
		     {"absent", NULL},   {"firs", NULL},     {"other1", NULL}};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		if (runtime_find(bed->runtime, cases[i].asked) != cases[i].found)
			fail_msg("%s", cases[i].asked);
	}
	for (int i = 0; i < 4; i++)
		bed_remove(bed, all[i]);
}

static void what_cannot_be_created(void **state)
{
	static const struct {
		struct container_options options;
		int rc;
	} cases[] = {{{.id = "none", .image = "absent:1"}, -ENOENT},
		     {{.id = "Upper", .args = yes}, -EINVAL},
		     {{.id = "nouser", .args = yes, .user = "nobody"}, -ENOENT}};
	struct bed *bed = *state;
	struct container *container = create(bed, "taken", NULL);
	struct bed_outcome outcome = {0};

	assert_int_equal(container_create(bed->runtime, &(struct container_options){.id = "taken"},
					  bed_over, &outcome),
			 -EEXIST);
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct container_options options = cases[i].options;

		options.image = options.image ? options.image : BED_IMAGE;
		options.hostname = "host";
		outcome = (struct bed_outcome){0};
		assert_int_equal(container_create(bed->runtime, &options, bed_over, &outcome), 0);
		assert_null(runtime_find(bed->runtime, options.id)); /* not to be seen yet */
		bed_until(bed, outcome.over);
		assert_int_equal(outcome.rc, cases[i].rc);
		assert_null(outcome.container);
		assert_true(*outcome.error.message);
		assert_null(runtime_find(bed->runtime, options.id));
	}
	bed_remove(bed, container);
	assert_int_equal(rmdir(BED_FOLDER "/tasks"), 0); /* nothing is left of any */
	assert_int_equal(mkdir(BED_FOLDER "/tasks", 0700), 0);
}

static void nothing_is_left_of_one_that_is_deleted(void **state)
{
	struct bed *bed = *state;
	struct container *container = create(bed, "gone", NULL);
	struct bed_outcome outcome = {0};
	const struct container_view view = container_view(container);

	assert_string_equal(view.folder, BED_FOLDER "/tasks/gone");
	assert_string_equal(view.log_path, BED_FOLDER "/tasks/gone/gone-json.log");
	assert_int_equal(view.state, CONTAINER_CREATED);
	assert_true(rootfs_is_mounted(view.folder));
	assert_int_equal(mkdir("/sys/fs/cgroup/pids", 0755), 0);
	assert_int_equal(mkdir("/sys/fs/cgroup/pids/fairlead", 0755), 0);
	assert_int_equal(mkdir("/sys/fs/cgroup/pids/fairlead/gone", 0755), 0);
	assert_int_equal(container_delete(container, bed_over, &outcome), 0);
	assert_int_equal(container_view(container).state, CONTAINER_DELETING);
	assert_int_equal(container_delete(container, bed_over, &outcome), -EBUSY);
	bed_until(bed, outcome.over);
	assert_int_equal(outcome.rc, 0);
	assert_null(outcome.container);
	assert_null(runtime_find(bed->runtime, "gone"));
	assert_int_not_equal(access(BED_FOLDER "/tasks/gone", F_OK), 0);
	assert_int_not_equal(access("/sys/fs/cgroup/pids/fairlead/gone", F_OK), 0);
	assert_null(strstr(alone_read("/proc/self/mounts"), "/gone/"));
	/* Its image is free again. */
	create(bed, "gone", NULL);
	bed_remove(bed, runtime_find(bed->runtime, "gone"));
}

/* It is still there then, and can be deleted later. */
static void one_whose_folder_cannot_be_removed(void **state)
{
	struct bed *bed = *state;
	struct container *container = create(bed, "held", NULL);
	struct bed_outcome outcome = {0};

	assert_int_equal(mkdir(BED_FOLDER "/tasks/held/other", 0755), 0);
	assert_int_equal(mount("tmpfs", BED_FOLDER "/tasks/held/other", "tmpfs", 0, NULL), 0);
	assert_int_equal(container_delete(container, bed_over, &outcome), 0);
	bed_until(bed, outcome.over);
	assert_true(outcome.rc < 0);
	assert_ptr_equal(outcome.container, container);
	assert_non_null(
	    strstr(outcome.error.message, BED_FOLDER "/tasks/held: cannot remove it: "));
	assert_int_equal(container_view(container).state, CONTAINER_EXITED);
	assert_int_equal(umount(BED_FOLDER "/tasks/held/other"), 0);
	bed_remove(bed, container);
	assert_int_not_equal(access(BED_FOLDER "/tasks/held", F_OK), 0);
}

static void one_that_runs_is_not_deleted(void **state)
{
	struct bed *bed = *state;
	struct container *container = bed_run(bed, "busy", "while :; do sleep 0.01; done");
	struct bed_outcome outcome = {0};

	assert_int_equal(container_delete(container, bed_over, &outcome), -EBUSY);
	assert_int_equal(container_view(container).state, CONTAINER_RUNNING);
	bed_remove(bed, container);
}

struct noted {
	struct runtime_watcher watcher;
	struct runtime *runtime;
	char text[256];
	bool leaves; /* at the first word */
};

static void note(struct runtime_watcher *watcher, struct container *container, bool gone)
{
	struct noted *noted = (struct noted *)watcher;
	const size_t used = strlen(noted->text);

	snprintf(noted->text + used, sizeof(noted->text) - used, "%s ",
		 gone ? "gone" : container_state_text(container_view(container).state));
	if (noted->leaves)
		runtime_unwatch(noted->runtime, watcher);
}

static void who_watches_hears_of_each_change(void **state)
{
	struct bed *bed = *state;
	struct noted all = {{.changed = note}, .runtime = bed->runtime}, one = all, none = all;
	struct container *container;

	one.leaves = true;
	runtime_watch(bed->runtime, &all.watcher);
	runtime_watch(bed->runtime, &none.watcher);
	runtime_watch(bed->runtime, &one.watcher);
	runtime_unwatch(bed->runtime, &none.watcher);
	runtime_unwatch(bed->runtime, &none.watcher);
	container = bed_run(bed, "watched", "while :; do sleep 0.01; done");
	bed_remove(bed, container);
	assert_string_equal(all.text, "running exited gone ");
	assert_string_equal(one.text, "running ");
	assert_string_equal(none.text, "");
	/* A start that fails is a change, too. */
	all.text[0] = '\0';
	container =
	    bed_create(bed, &(struct container_options){
				.id = "fails", .args = (const char *const[]){"/absent", NULL}});
	assert_int_equal(bed_start(bed, container, NULL), -EIO);
	assert_string_equal(all.text, "exited ");
	runtime_unwatch(bed->runtime, &all.watcher);
	bed_remove(bed, container);
	assert_string_equal(all.text, "exited ");
}

static uint64_t count(const struct runtime_counters *counters, enum runtime_action action)
{
	uint64_t sum = 0;

	for (int i = 0; i < HISTOGRAM_BUCKETS; i++)
		sum += counters->actions[action].counts[i];
	return sum;
}

static void what_succeeds_is_counted(void **state)
{
	struct bed *bed = *state;
	const struct runtime_counters *counters;
	struct container *container;
	const uint64_t begun_ns = uv_hrtime();

	bed_reopen(bed);
	counters = runtime_counters(bed->runtime);
	container = create(bed, "counted", NULL);
	assert_int_equal(count(counters, RUNTIME_CREATE), 1);
	assert_int_equal(count(counters, RUNTIME_START), 0);
	assert_int_equal(bed_start(bed, container, NULL), 0);
	bed_end(bed, container);
	bed_remove(bed, container);
	assert_int_equal(count(counters, RUNTIME_START), 1);
	assert_int_equal(count(counters, RUNTIME_DELETE), 1);
	for (int i = 0; i < RUNTIME_ACTIONS; i++)
		assert_in_range(counters->actions[i].sum_ns, 1, uv_hrtime() - begun_ns);
	container =
	    bed_create(bed, &(struct container_options){
				.id = "fails", .args = (const char *const[]){"/absent", NULL}});
	assert_int_equal(bed_start(bed, container, NULL), -EIO);
	assert_int_equal(count(counters, RUNTIME_START), 1);
	bed_remove(bed, container);
}

static unsigned int count_descriptors(void)
{
	DIR *dir = opendir("/proc/self/fd");
	unsigned int count = 0;

	while (readdir(dir))
		count++;
	closedir(dir);
	return count;
}

static void no_descriptor_stays_open(void **state)
{
	struct bed *bed = *state;
	unsigned int before;

	bed_reopen(bed);
	/* The monitor of a start that failed may outlive its container, and is watched so long. */
	bed_until(bed, waitid(P_ALL, 0, &(siginfo_t){0}, WEXITED | WNOHANG | WNOWAIT) < 0);
	before = count_descriptors();
	for (int i = 0; i < 3; i++) {
		struct container *container = bed_run(bed, "once", "while :; do sleep 0.01; done");

		if (i == 1) {
			bed_reopen(bed);
			container = runtime_find(bed->runtime, "once");
		}
		bed_remove(bed, container);
	}
	bed_until(bed, count_descriptors() == before);
	bed_reopen(bed);
	bed_until(bed, count_descriptors() == before);
}

static void folders_that_cannot_be_made(void **state)
{
	struct bed *bed = *state;
	struct runtime_options options = bed->options;
	const char **const folders[] = {&options.tasks, &options.volumes, &options.run_folder};
	struct runtime_report report;
	struct runtime *runtime;
	struct error error;

	alone_write("/tmp/file", "");
	for (int i = 0; i < 3; i++) {
		options = bed->options;
		options.tasks = "/tmp/other";
		*folders[i] = "/tmp/file/folder";
		error = (struct error){0};
		assert_int_equal(runtime_open(&options, &runtime, &report, &error), -ENOTDIR);
		assert_non_null(strstr(error.message, "/tmp/"));
	}
}

/* The last one: there is no image afterwards. */
static void an_image_is_kept_for_its_containers(void **state)
{
	struct bed *bed = *state;
	struct error error;
	json_t *done;

	create(bed, "user", NULL);
	assert_int_equal(image_store_remove(bed->images, BED_IMAGE, false, &done, &error), -EBUSY);
	/* Another agent, that has just begun, knows of it, too. */
	bed_close(bed);
	image_store_close(bed->images);
	assert_int_equal(image_store_open(BED_FOLDER "/images", &bed->images,
					  &(struct image_store_report){0}, &error),
			 0);
	bed->options.images = bed->images;
	bed_open(bed);
	assert_int_equal(image_store_remove(bed->images, BED_IMAGE, false, &done, &error), -EBUSY);
	bed_remove(bed, runtime_find(bed->runtime, "user"));
	assert_int_equal(image_store_remove(bed->images, BED_IMAGE, false, &done, &error), 0);
	json_decref(done);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(found_by_name_or_by_the_beginning_of_an_id),
	    cmocka_unit_test(what_cannot_be_created),
	    cmocka_unit_test(nothing_is_left_of_one_that_is_deleted),
	    cmocka_unit_test(one_whose_folder_cannot_be_removed),
	    cmocka_unit_test(one_that_runs_is_not_deleted),
	    cmocka_unit_test(who_watches_hears_of_each_change),
	    cmocka_unit_test(what_succeeds_is_counted),
	    cmocka_unit_test(no_descriptor_stays_open),
	    cmocka_unit_test(folders_that_cannot_be_made),
	    cmocka_unit_test(an_image_is_kept_for_its_containers),
	};

	alone_enter();
	return cmocka_run_group_tests_name("runtime", tests, bed_set_up, bed_tear_down);
}
