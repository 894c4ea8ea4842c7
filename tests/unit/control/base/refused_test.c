// SPDX-License-Identifier: BSD-2-Clause
/* durable.c, rooted.c and json_file.c where the kernel refuses a call (tests/unit/refusal.h). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "control/base/cleanup.h"
#include "control/base/durable.h"
#include "control/base/json_file.h"
#include "control/base/rooted.h"
#include "tests/unit/alone.h"
#include "tests/unit/refusal.h"

#define FOLDER "/tmp/folder"

static void fill_folder(void)
{
	assert_int_equal(tree_delete(AT_FDCWD, FOLDER), 0);
	alone_write(FOLDER "/file", "old");
	alone_write(FOLDER "/from/below/file", "text");
	assert_int_equal(symlink("below/file", FOLDER "/from/link"), 0);
	assert_int_equal(lchown(FOLDER "/from/link", 1, 2), 0);
	assert_int_equal(chown(FOLDER "/from/below", 3, 4), 0);
	assert_int_equal(chown(FOLDER "/from/below/file", 5, 6), 0);
	assert_int_equal(mkdir(FOLDER "/into", 0700), 0);
}

/* None of these calls is optional: a sync that failed is a failure, too. */
static const char *is_told(int err)
{
	if (err != -refusal_errno())
		return "the caller is not told the kernel's reason";
	return err || refusal_same_folder(FOLDER) ? NULL : "it is not done";
}

static int replace(void)
{
	return durable_write(FOLDER, "file", "new", 3, 0666);
}

static const char *is_old_or_new(int err)
{
	const char *text = alone_read(FOLDER "/file");

	if (strcmp(text, "new") && (!err || strcmp(text, "old")))
		return "the file is neither the old nor the new one";
	return access(FOLDER "/file.new", F_OK) ? is_told(err) : "a draft stays";
}

static void a_file_is_replaced_whole_or_not_at_all(void **state)
{
	(void)state;
	refuse_each_call(&(struct trial){fill_folder, replace, is_old_or_new});
}

static int use_open_folder(void)
{
	AUTO_FD int folder = durable_open_folder(FOLDER, "made", 0700);
	AUTO_FREE char *text = NULL;
	size_t length;
	int rc = folder < 0 ? folder : durable_write_at(folder, "a", "a", 1, 0600);

	rc = rc ? rc : durable_rename_at(folder, "a", "b");
	rc = rc ? rc : durable_read_at(folder, "b", 1, &text, &length);
	return rc ? rc : durable_remove_at(folder, "b");
}

static int make_folders(void)
{
	AUTO_FD int root = open(FOLDER, O_RDONLY | O_CLOEXEC);
	int rc = root < 0 ? -errno : tree_make_folder(root, "from/a/b", 0777);

	rc = rc ? rc : durable_make_private(FOLDER "/c/d");
	return rc ? rc : durable_sync_folder(FOLDER);
}

static int read_files(void)
{
	AUTO_FD int root = open(FOLDER, O_RDONLY | O_CLOEXEC);
	AUTO_FD int file = root < 0 ? -errno : tree_open_file(root, "from/link");
	AUTO_FREE char *one = NULL, *other = NULL;
	size_t length;
	const int rc = file < 0 ? file : durable_read(FOLDER "/file", 3, &one, &length);

	return rc ? rc : json_file_read(FOLDER "/file", 3, &other, &length, NULL);
}

static int copy_tree(void)
{
	AUTO_FD int from = open(FOLDER "/from", O_RDONLY | O_CLOEXEC);
	AUTO_FD int into = from < 0 ? -1 : open(FOLDER "/into", O_RDONLY | O_CLOEXEC);

	return into < 0 ? -errno : tree_copy(from, into);
}

static int delete_tree(void)
{
	return tree_delete(AT_FDCWD, FOLDER "/from");
}

static void every_refusal_reaches_the_caller(void **state)
{
	static int (*const runs[])(void) = {use_open_folder, make_folders, read_files, copy_tree,
					    delete_tree};

	(void)state;
	for (size_t i = 0; i < sizeof(runs) / sizeof(runs[0]); i++)
		refuse_each_call(&(struct trial){fill_folder, runs[i], is_told});
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_file_is_replaced_whole_or_not_at_all),
	    cmocka_unit_test(every_refusal_reaches_the_caller),
	};

	alone_enter();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
