// SPDX-License-Identifier: BSD-2-Clause
/* Frames and lines of JSON come whole, wherever the network cut them. */
#include "agent/cli/output/frames.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "agent/cli/output/json_lines.h"

static int take_frame(void *user, int stream, const char *data, size_t size)
{
	char *said = user;

	sprintf(said + strlen(said), "%d:%.*s;", stream, (int)size, data);
	return 0;
}

static void test_frames_in_pieces(void **state)
{
	static const char bytes[] = "\1\0\0\0\0\0\0\2ab\2\0\0\0\0\0\0\1c\1\0\0\0\0\0\0\0";
	const size_t size = sizeof(bytes) - 1;

	(void)state;
	for (size_t cut = 0; cut <= size; cut++) {
		char said[64] = "";
		struct frames frames = {.take = take_frame, .user = said};

		assert_int_equal(frames_feed(&frames, bytes, cut), 0);
		assert_int_equal(frames_feed(&frames, bytes + cut, size - cut), 0);
		assert_string_equal(said, "1:ab;2:c;1:;");
		frames_close(&frames);
	}
}

static void test_frame_too_long(void **state)
{
	char said[8] = "";
	struct frames frames = {.take = take_frame, .user = said};

	(void)state;
	assert_int_equal(frames_feed(&frames, "\1\0\0\0\377\377\377\377", 8), -EMSGSIZE);
	frames_close(&frames);
}

static int take_line(void *user, const json_t *line)
{
	*(json_int_t *)user =
	    *(json_int_t *)user * 10 + json_integer_value(json_object_get(line, "n"));
	return 0;
}

static void test_lines_in_pieces(void **state)
{
	static const char text[] = "{\"n\":1}\r\nnonsense\n{\"n\":2}\n{\"n\":3}";
	const size_t size = sizeof(text) - 1;

	(void)state;
	for (size_t cut = 0; cut <= size; cut++) {
		json_int_t sum = 0;
		struct json_lines lines = {.take = take_line, .user = &sum};

		assert_int_equal(json_lines_feed(&lines, text, cut), 0);
		assert_int_equal(json_lines_feed(&lines, text + cut, size - cut), 0);
		json_lines_close(&lines);
		assert_int_equal(sum, 123);
	}
}

static int refuse_line(void *user, const json_t *line)
{
	(void)line;
	++*(int *)user;
	return -EPIPE;
}

/* As when whoever reads `fairlead events` has gone. */
static void test_a_line_that_is_refused_ends_the_stream(void **state)
{
	int asked = 0;
	struct json_lines lines = {.take = refuse_line, .user = &asked};

	(void)state;
	assert_int_equal(json_lines_feed(&lines, "{}\n{}\n", 6), -EPIPE);
	assert_int_equal(asked, 1);
	json_lines_close(&lines);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_frames_in_pieces),
	    cmocka_unit_test(test_frame_too_long),
	    cmocka_unit_test(test_lines_in_pieces),
	    cmocka_unit_test(test_a_line_that_is_refused_ends_the_stream),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
