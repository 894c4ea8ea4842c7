// SPDX-License-Identifier: BSD-2-Clause
/* The store of images where the kernel refuses a call (tests/unit/refusal.h). */
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "control/base/rooted.h"
#include "tests/unit/agent/image/archives.h"
#include "tests/unit/alone.h"
#include "tests/unit/refusal.h"

static int archive;

static bool has(const char *name)
{
	AUTO_JSON json_t *image = NULL;

	return !image_store_inspect(store, name, &image, NULL);
}

/* The next daemon knows what this one knew. */
static bool has_for_good(const char *name)
{
	const bool before = has(name);

	open_store("images");
	return before && has(name);
}

static void empty_store(void)
{
	assert_int_equal(tree_delete(AT_FDCWD, "images"), 0);
	open_store("images");
	error = (struct error){0};
}

static int load_archive(void)
{
	AUTO_JSON json_t *loaded = NULL;

	lseek(archive, 0, SEEK_SET);
	return image_load(store, archive, NULL, NULL, NULL, &loaded, &error);
}

static void fill_store(void)
{
	empty_store();
	assert_int_equal(load_archive(), 0);
}

static const char *is_whole(int err)
{
	if (err && !*error.message)
		return "no message";
	if (!has_for_good("web:1"))
		return "the image is not there";
	return refusal_same_folder("images/layers") ? NULL : "the layers are not whole";
}

static const char *is_loaded_or_can_be(int err)
{
	if (err && has("web:1"))
		return "it failed, and the image is there";
	return err && load_archive() ? error.message : is_whole(err);
}

static void an_image_is_loaded_whole_or_not_at_all(void **state)
{
	(void)state;
	refuse_each_call(&(struct trial){empty_store, load_archive, is_loaded_or_can_be});
}

static void a_second_load_does_not_harm_the_first(void **state)
{
	(void)state;
	refuse_each_call(&(struct trial){fill_store, load_archive, is_whole});
}

static int open_again(void)
{
	struct image_store_report report;
	struct image_store *next;
	const int rc = image_store_open("images", &next, &report, &error);

	if (!rc) {
		image_store_close(store);
		store = next;
	}
	return rc;
}

static void a_start_in_trouble_deletes_no_image(void **state)
{
	(void)state;
	refuse_each_call(&(struct trial){fill_store, open_again, is_whole});
}

static int save_archive(void)
{
	AUTO_FD int fd = open("saved.tar", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	const struct tar_sink sink = {put, &fd};

	return image_save(store, (const char *[]){"web:1"}, 1, &sink, NULL, &error);
}

static const char *is_saved(int err)
{
	return err || refusal_same_folder("saved.tar") ? NULL : "the archive is another";
}

static void an_archive_is_whole_or_an_error(void **state)
{
	(void)state;
	fill_store();
	refuse_each_call(&(struct trial){NULL, save_archive, is_saved});
}

static int tag(void)
{
	struct reference name;

	reference_parse("web:3", &name, NULL);
	return image_store_tag(store, "web:1", &name, &error);
}

static const char *is_tagged(int err)
{
	return (err ? !has("web:3") : has_for_good("web:3")) ? is_whole(err)
							     : "the answer is untrue";
}

static void a_name_is_given_for_good_or_not_at_all(void **state)
{
	(void)state;
	refuse_each_call(&(struct trial){fill_store, tag, is_tagged});
}

static int remove_image(void)
{
	AUTO_JSON json_t *done = NULL;

	return image_store_remove(store, "web:1", false, &done, &error);
}

static const char *is_removed_or_can_be(int err)
{
	if (err && remove_image())
		return error.message;
	open_store("images");
	return !has("web:1") && refusal_same_folder("images") ? NULL : "something stays";
}

static void nothing_stays_of_a_removed_image(void **state)
{
	(void)state;
	refuse_each_call(&(struct trial){fill_store, remove_image, is_removed_or_can_be});
}

static int begin(void **state)
{
	if (set_up(state) || chdir(folder) || save((const char *[]){"web:1"}, 1, "web.tar"))
		return -1;
	archive = open_in("web.tar", O_RDONLY);
	return 0;
}

/* It is what an administrator does about a full disk. */
static void an_image_can_be_removed_from_a_full_disk(void **state)
{
	(void)state;
	shell("mkdir small && mount -t tmpfs -o size=256k small small");
	open_store("small/images");
	assert_int_equal(load_archive(), 0);
	shell("! cat /dev/zero >small/ballast 2>/dev/null");
	assert_int_equal(remove_image(), 0);
	shell("! grep -q web small/images/index.json && rmdir small/images/layers");
	shell("umount --lazy small");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(an_image_is_loaded_whole_or_not_at_all),
	    cmocka_unit_test(a_second_load_does_not_harm_the_first),
	    cmocka_unit_test(a_start_in_trouble_deletes_no_image),
	    cmocka_unit_test(an_archive_is_whole_or_an_error),
	    cmocka_unit_test(a_name_is_given_for_good_or_not_at_all),
	    cmocka_unit_test(nothing_stays_of_a_removed_image),
	    cmocka_unit_test(an_image_can_be_removed_from_a_full_disk),
	};

	alone_enter();
	return cmocka_run_group_tests(tests, begin, tear_down);
}
