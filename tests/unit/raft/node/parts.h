/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_RAFT_NODE_PARTS_H
#define FL_TESTS_UNIT_RAFT_NODE_PARTS_H
/*
 * A member without core, transport or log, for tests of one of its parts. Its disk has snapshots
 * whose every byte is their index. What neighbours are told is noted, word by word.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <inttypes.h>

#include "raft/node/internal.h"

struct parts {
	struct raft_node node;
	uint64_t oldest, newest, size; /* of the snapshots on disk */
	int open_err, read_err;
	_Atomic int readers; /* that are open */
};
extern struct parts parts;

void note(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Lets the pool finish, applies what is due, and returns what was noted since the last call. */
const char *settle(void);

int parts_set_up(void **state);
int parts_tear_down(void **state);
#define parts_test(name) cmocka_unit_test_setup_teardown(name, parts_set_up, parts_tear_down)
#endif
