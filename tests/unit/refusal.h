/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_REFUSAL_H
#define FL_TESTS_UNIT_REFUSAL_H
/*
 * Runs an operation again and again, and each time the kernel refuses another of its system calls,
 * as a machine in trouble would: no descriptor, no room, no memory, a bad disk. It works by seccomp's
 * user notification, so the calls of libraries are refused too. The project's own allocations fail
 * in the same way.
 *
 * The first run has nothing refused. Of a loop that repeats one or two calls, only the first rounds
 * are tried.
 */
#include <stdbool.h>

struct trial {
	/* Brings about the same state before each run. May be NULL. */
	void (*prepare)(void);
	/* 0 or a negative errno. It has a thread of its own, so it must not assert; threads and
	 * processes that it starts must end by themselves. */
	int (*run)(void);
	/* What is wrong now that run has returned err; NULL: nothing. */
	const char *(*judge)(int err);
};

/* Fails the test, and names the calls, where the judge complains or descriptors stay open. */
void refuse_each_call(const struct trial *trial);

/* For judges: the errno of the call that was refused in this run; 0: none was. */
int refusal_errno(void);
/*
 * For judges: is the text, or all that is in the folder (names, contents, modes, owners, link
 * targets), what it was after the first run? A trial may ask about one text or one folder.
 */
bool refusal_same_text(const char *text);
bool refusal_same_folder(const char *path);
#endif
