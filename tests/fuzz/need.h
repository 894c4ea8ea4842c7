/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_FUZZ_NEED_H
#define FL_TESTS_FUZZ_NEED_H
/* An invariant of a target. Unlike assert() it may have effects. */
#include <stdio.h>
#include <stdlib.h>

#define NEED(condition) ((condition) ? (void)0 : need_fail(__FILE__, __LINE__, #condition))

static inline _Noreturn void need_fail(const char *file, int line, const char *condition)
{
	fprintf(stderr, "%s:%d: false: %s\n", file, line, condition);
	abort();
}
#endif
