/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_SHELL_H
#define FL_TESTS_UNIT_SHELL_H
/* What the system's own tools (ip, nft) make and see, in a machine of the test's own (tests/unit/alone.h). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* What a command prints, good until the next; it has to succeed. */
__attribute__((format(printf, 1, 2))) static inline const char *shell(const char *format, ...)
{
	static char text[16384], command[16384];
	va_list args;
	size_t length;
	FILE *pipe;

	va_start(args, format);
	vsnprintf(command, sizeof(command), format, args);
	va_end(args);
	pipe = popen(command, "re");
	assert_non_null(pipe);
	length = fread(text, 1, sizeof(text) - 1, pipe);
	text[length] = '\0';
	if (pclose(pipe))
		fail_msg("%s: %s", command, text);
	return text;
}

#define assert_shows(command, words)                                                               \
	do {                                                                                       \
		const char *shown_ = shell("%s", command);                                         \
		if (!strstr(shown_, words))                                                        \
			fail_msg("%s: no \"%s\" in\n%s", command, words, shown_);                  \
	} while (0)
#define assert_hides(command, words) assert_null(strstr(shell("%s", command), words))
#endif
