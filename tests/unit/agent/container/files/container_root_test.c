/* SPDX-License-Identifier: BSD-2-Clause */
/* A container's files with its volumes and binds. Each test looks at mounts of its own, made for this process from then on. */
#include "agent/container/files/container_root.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/container/files/rootfs.h"
#include "control/base/cleanup.h"
#include "control/base/rooted.h"
#include "tests/unit/alone.h"

#define LAYERS "/tmp/layers"
#define FOLDER "/tmp/container"
#define MERGED FOLDER "/merged"

static const char config[] =
    "{\"root\":{\"readonly\":true},\"process\":{\"user\":{\"uid\":5,\"gid\":6}},\"mounts\":["
    "{\"destination\":\"/proc\",\"source\":\"proc\",\"type\":\"proc\",\"options\":[\"nosuid\"]},"
    "{\"destination\":\"/data\",\"source\":\"/tmp/volume\",\"options\":[\"rbind\",\"rw\"]},"
    "{\"destination\":\"/fixed\",\"source\":\"/tmp/volume\",\"options\":[\"bind\",\"ro\"]},"
    "{\"destination\":\"/deep\",\"source\":\"/tmp/volume\",\"options\":[\"rbind\",\"rro\"]},"
    "{\"destination\":\"/etc/hosts\",\"source\":\"/tmp/hosts\",\"options\":[\"bind\"]},"
    "{\"destination\":\"/etc/absent\",\"source\":\"/tmp/hosts\",\"options\":[\"bind\"]},"
    "{\"destination\":\"/gone\",\"source\":\"/tmp/gone\",\"options\":[\"bind\"]},"
    "{\"destination\":\"/trap\",\"source\":\"/tmp/volume\",\"options\":[\"bind\"]}]}";

static int set_up(void **state)
{
	static struct container_root_place place = {
	    .folder = FOLDER, .layers_folder = LAYERS, .lower = "one"};
	AUTO_FREE char *text = NULL;

	alone_write(LAYERS "/one/etc/hosts", "of the image\n");
	alone_write(LAYERS "/one/data/seed", "of the image\n");
	alone_write(LAYERS "/one/gone/file", "of the image\n");
	alone_write("/tmp/outside/file", "of the machine\n");
	assert_int_equal(symlink("/tmp/outside", LAYERS "/one/trap"), 0);
	alone_write("/tmp/volume/file", "of the volume\n");
	alone_write("/tmp/hosts", "of the container\n");
	/* They are long: filters, devices, labels. */
	assert_true(asprintf(&text, "%100000s%s", "", config) > 0);
	alone_write(FOLDER "/config.json", text);
	place.bare = false;
	*state = &place;
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	assert_int_equal(umount2(MERGED, MNT_DETACH), 0);
	return tree_delete(AT_FDCWD, FOLDER) || tree_delete(AT_FDCWD, LAYERS);
}

static struct container_root open_it(const struct container_root_place *place)
{
	struct container_root root;
	struct error error = {0};

	if (container_root_open(place, &root, &error))
		fail_msg("%s", error.message);
	assert_string_equal(error.message, "");
	assert_string_equal(root.path, MERGED);
	return root;
}

static void as_the_container_sees_them(void **state)
{
	struct container_root root = open_it(*state);
	struct stat one, other;

	assert_true(root.read_only);
	assert_int_equal(root.uid, 5);
	assert_int_equal(root.gid, 6);
	assert_int_equal(fstat(root.fd, &one), 0);
	assert_int_equal(stat(MERGED, &other), 0);
	assert_int_equal(one.st_ino, other.st_ino);
	assert_string_equal(alone_read(MERGED "/data/file"), "of the volume\n");
	assert_int_not_equal(access(MERGED "/data/seed", F_OK), 0);
	assert_string_equal(alone_read(MERGED "/fixed/file"),
			    "of the volume\n"); /* the place was made */
	assert_string_equal(alone_read(MERGED "/etc/hosts"), "of the container\n");
	assert_int_equal(access(MERGED "/data/file", W_OK), 0);
	assert_int_equal(access(MERGED "/fixed/file", W_OK), -1);
	assert_int_equal(access(MERGED "/deep/file", W_OK), -1);
	assert_int_equal(access("/tmp/volume/file", W_OK), 0);
	/* A file's place is not made, and what is gone covers nothing. */
	assert_int_not_equal(access(MERGED "/etc/absent", F_OK), 0);
	assert_string_equal(alone_read(MERGED "/gone/file"), "of the image\n");
	assert_int_not_equal(access(MERGED "/proc/self", F_OK), 0);
	/* Links on the way lead inside. */
	assert_string_equal(alone_read("/tmp/outside/file"), "of the machine\n");
	close(root.fd);
}

static void bare_it_is_without_them(void **state)
{
	struct container_root_place *place = *state;
	struct container_root root;

	place->bare = true;
	root = open_it(place);
	assert_string_equal(alone_read(MERGED "/data/seed"), "of the image\n");
	assert_string_equal(alone_read(MERGED "/etc/hosts"), "of the image\n");
	assert_int_not_equal(access(MERGED "/fixed", F_OK), 0);
	assert_int_equal(root.uid, 5);
	close(root.fd);
}

static void the_mount_that_is_there_is_used(void **state)
{
	struct container_root root;
	struct error error;

	assert_int_equal(rootfs_mount(FOLDER, LAYERS, "one", &error), 0);
	alone_write(MERGED "/own", "x");
	((struct container_root_place *)*state)->lower = "absent";
	root = open_it(*state);
	((struct container_root_place *)*state)->lower = "one";
	assert_string_equal(alone_read(MERGED "/own"), "x");
	close(root.fd);
}

static void what_is_damaged(void **state)
{
	struct container_root_place place = *(struct container_root_place *)*state;
	struct container_root root;
	struct error error;

	place.lower = "absent";
	assert_int_equal(container_root_open(&place, &root, &error), -ENOENT);
	assert_non_null(strstr(error.message, "cannot mount the container's root"));
	close(open_it(*state).fd);
	alone_write(FOLDER "/config.json", "{");
	assert_int_equal(container_root_open(*state, &root, &error), -ENOENT);
	assert_string_equal(error.message, FOLDER "/config.json: cannot be read");
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
	    CASE(as_the_container_sees_them),
	    CASE(bare_it_is_without_them),
	    CASE(the_mount_that_is_there_is_used),
	    CASE(what_is_damaged),
	};

	alone_enter();
	return cmocka_run_group_tests_name("container_root", tests, NULL, NULL);
}
