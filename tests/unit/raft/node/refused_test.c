/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * A member's first start, where a call is refused (tests/unit/refusal.h): node.c, and what
 * transport.c, acceptor.c, listener.c and peer.c begin with.
 */
#include "tests/unit/raft/node/members.h"

#include "tests/unit/refusal.h"
#include "tests/unit/shell.h"

static struct box *const first = &boxes[0];
static uint32_t members_known;

static void remove_folder(void)
{
	shell("rm -rf %s", first->path);
	first->why[0] = 0;
}

static int open_and_close(void)
{
	const int err = open_with_store(first, false);
	struct raft_status status;

	if (err)
		return err;
	raft_node_get_status(first->node, &status);
	members_known = status.members.count;
	raft_node_close(first->node, NULL, NULL);
	first->node = NULL;
	return 0;
}

static const char *is_whole_or_says_why(int err)
{
	uv_run(&loop, UV_RUN_DEFAULT);
	if (err ? !first->why[0] : members_known != MEMBERS)
		return err ? "it says nothing" : "it runs without its members";
	err = open_and_close();
	uv_run(&loop, UV_RUN_DEFAULT);
	if (err)
		return first->why;
	return members_known == MEMBERS ? NULL : "the next start has no members";
}

static void a_start_that_fails_spoils_no_other(void **state)
{
	(void)state;
	for (int i = 0; i < MEMBERS; i++)
		close_box(&boxes[i]);
	first->store = kv_store_new();
	refuse_each_call(&(struct trial){remove_folder, open_and_close, is_whole_or_says_why});
	kv_store_free(first->store);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(a_start_that_fails_spoils_no_other, set_up, tear_down),
	};

	signal(SIGPIPE, SIG_IGN);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
