// SPDX-License-Identifier: BSD-2-Clause
/* Containers and their files where the kernel refuses a call (tests/unit/refusal.h). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "agent/container/bundle.h"
#include "agent/container/files/copy.h"
#include "agent/container/files/diff.h"
#include "agent/container/files/volumes.h"
#include "control/base/cleanup.h"
#include "control/base/durable.h"
#include "control/base/json_auto.h"
#include "control/base/rooted.h"
#include "tests/unit/agent/container/bed.h"
#include "tests/unit/refusal.h"

#define FOLDER  BED_FOLDER "/tasks/made"
#define VOLUMES BED_FOLDER "/volumes"

static struct bed *bed;
static struct error error;
static struct bundle_place place = {
    .tasks = BED_FOLDER "/tasks", .volumes = VOLUMES, .cgroup_parent = "/fairlead"};
static struct container_record record;
static json_t *answer;

/* -- making one ------------------------------------------------------------------------------- */

/* A new volume that the image fills, one in use, and one that is a folder elsewhere. */
static int make_bundle(void)
{
	static const char *const elsewhere[] = {"type=none", "o=bind", "device=/tmp/nas", NULL};
	static const char *const args[] = {"true", NULL}, *const dns[] = {"10.0.0.1", NULL};
	static const struct container_mount mounts[] = {
	    {.type = MOUNT_VOLUME, .target = "/data"},
	    {.type = MOUNT_VOLUME, .target = "/etc", .source = "used"},
	    {.type = MOUNT_VOLUME, .target = "/nas", .source = "nas", .volume_options = elsewhere},
	};
	const struct container_options options = {.id = "made",
						  .image = BED_IMAGE,
						  .hostname = "host",
						  .user = "1000",
						  .workdir = "/work",
						  .args = args,
						  .dns = dns,
						  .given = "{}",
						  .mounts = mounts,
						  .mount_count = 3};

	return bundle_make(&place, &options, &record, &error);
}

static void begin_without_bundle(void)
{
	if (*record.id)
		assert_int_equal(bundle_remove(&place, &record), 0);
	record_release(&record);
	record = (struct container_record){0};
	volume_remove(VOLUMES, "nas", NULL);
	volume_remove(VOLUMES, "used", NULL);
	alone_write(VOLUMES "/used/_data/own", "own");
	alone_write("/tmp/nas/far", "far");
	error = (struct error){0};
}

static const char *is_made_or_can_be(int err)
{
	if (err && (!*error.message || !access(FOLDER, F_OK)))
		return "no message, or its folder stays";
	if (err && make_bundle())
		return error.message;
	if (!access(VOLUMES "/used/_data/passwd", F_OK))
		return "a volume in use was filled from the image";
	if (access(VOLUMES "/nas/_data/far", F_OK))
		return "a volume is not mounted";
	if (access(FOLDER "/merged/work", F_OK) || !*alone_read(FOLDER "/hosts") ||
	    !*alone_read(FOLDER "/resolv.conf") || access(FOLDER "/volumes/0/seed", F_OK))
		return "a file is missing";
	return refusal_same_text(alone_read(FOLDER "/config.json")) ? NULL : "it runs otherwise";
}

static void a_container_is_made_as_ordered_or_not_at_all(void **state)
{
	(void)state;
	refuse_each_call(&(struct trial){begin_without_bundle, make_bundle, is_made_or_can_be});
}

/* -- docker cp, diff, volume ls --------------------------------------------------------------- */

static int put(void *fd, const void *bytes, size_t size)
{
	return durable_write_all(*(int *)fd, bytes, size);
}

static int copy_between_volumes(void)
{
	AUTO_FD int tar = open("/tmp/copy.tar", O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	const struct tar_sink sink = {put, &tar};
	struct container_root root;
	int rc =
	    container_root_open(&(struct container_root_place){.folder = FOLDER}, &root, &error);

	if (rc)
		return rc;
	rc = copy_out(&root, "/data", &sink, NULL, &error);
	lseek(tar, 0, SEEK_SET);
	rc = rc ? rc : copy_in(&root, tar, &(struct copy_in){.path = "/nas"}, NULL, &error);
	close(root.fd);
	return rc;
}

static void begin_without_copy(void)
{
	assert_int_equal(tree_delete(AT_FDCWD, "/tmp/nas/data"), 0);
}

static const char *is_copied(int err)
{
	return err || refusal_same_folder("/tmp/nas/data") ? NULL : "the copy is not whole";
}

static void a_copy_is_whole_or_an_error(void **state)
{
	(void)state;
	begin_without_bundle();
	assert_int_equal(make_bundle(), 0);
	alone_write(FOLDER "/volumes/0/below/new", "new");
	assert_int_equal(symlink("seed", FOLDER "/volumes/0/link"), 0);
	refuse_each_call(&(struct trial){begin_without_copy, copy_between_volumes, is_copied});
}

static int diff(void)
{
	AUTO_FREE char *layers = image_store_layers_folder(bed->images);
	AUTO_FREE char *lower = image_store_lower(bed->images, &record.image);

	return lower ? container_diff(FOLDER "/upper", layers, lower, &answer) : -ENOMEM;
}

static const char *is_the_same_answer(int err)
{
	AUTO_JSON json_t *json = steal_ptr(&answer);
	AUTO_FREE char *text = err ? NULL : json_dumps(json, JSON_INDENT(1));

	return err || refusal_same_text(text) ? NULL : "the answer is wrong";
}

static void changes_are_all_told_or_an_error(void **state)
{
	(void)state;
	begin_without_bundle();
	assert_int_equal(make_bundle(), 0);
	alone_write(FOLDER "/merged/data/seed", "changed");
	alone_write(FOLDER "/merged/new/file", "new");
	refuse_each_call(&(struct trial){NULL, diff, is_the_same_answer});
}

static int list_volumes(void)
{
	answer = volumes_list("/tmp/volumes");
	return json_array_size(answer) ? 0 : -ENOENT;
}

/* `docker volume prune --filter label!=keep` would delete it. */
static void a_volume_is_never_listed_without_its_labels(void **state)
{
	(void)state;
	alone_write("/tmp/volumes/db/labels.json", "{\"keep\":\"\"}");
	refuse_each_call(&(struct trial){NULL, list_volumes, is_the_same_answer});
}

/* -- taking over ------------------------------------------------------------------------------ */

static int start_agent(void)
{
	return runtime_open(&bed->options, &bed->runtime, &bed->report, &error);
}

static const char *look_at_both(void)
{
	struct container *runs = runtime_find(bed->runtime, "runs");
	const struct container *ended = runtime_find(bed->runtime, "ended");

	if (!runs || container_view(runs).state != CONTAINER_RUNNING)
		return "a container does not run any more";
	if (container_kill(runs, SIGCONT))
		return "a container gets no signals";
	if (!ended || container_view(ended).state != CONTAINER_EXITED || bed_end(bed, ended) != 7)
		return "a container's end is forgotten";
	return NULL;
}

static const char *all_are_as_they_were(int err)
{
	const char *complaint;

	if (err)
		bed_open(bed);
	complaint = look_at_both();
	bed_close(bed);
	return complaint;
}

static void a_start_in_trouble_harms_no_container(void **state)
{
	(void)state;
	begin_without_bundle();
	bed_run(bed, "runs", "sleep 1000");
	bed_end(bed, bed_run(bed, "ended", "exit 7"));
	bed_close(bed);
	refuse_each_call(&(struct trial){NULL, start_agent, all_are_as_they_were});
	bed_open(bed);
	bed_remove(bed, runtime_find(bed->runtime, "runs"));
	bed_remove(bed, runtime_find(bed->runtime, "ended"));
}

static int begin(void **state)
{
	const int failed = bed_set_up(state);

	bed = *state;
	place.images = bed->images;
	return failed;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_container_is_made_as_ordered_or_not_at_all),
	    cmocka_unit_test(a_copy_is_whole_or_an_error),
	    cmocka_unit_test(changes_are_all_told_or_an_error),
	    cmocka_unit_test(a_volume_is_never_listed_without_its_labels),
	    cmocka_unit_test(a_start_in_trouble_harms_no_container),
	};

	alone_enter();
	return cmocka_run_group_tests(tests, begin, bed_tear_down);
}
