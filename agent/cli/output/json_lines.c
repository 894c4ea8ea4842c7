// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/output/json_lines.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/json_auto.h"
#include "lbtables/array.h"

enum { LINE_MAX_SIZE = 16 << 20 };

static int take(struct json_lines *lines, const char *text, size_t size)
{
	AUTO_JSON json_t *line = json_loadb(text, size, 0, NULL);

	return line ? lines->take(lines->user, line) : 0;
}

int json_lines_feed(void *user, const char *data, size_t size)
{
	struct json_lines *lines = user;
	char *all, *end;
	size_t at = 0;
	int code = 0;

	if (!size)
		return 0;
	if (lines->size + size > LINE_MAX_SIZE || !array_add_bytes(&lines->pending, &lines->size, data, size))
		return -ENOMEM;
	all = lines->pending;
	while (!code && (end = memchr(all + at, '\n', lines->size - at))) {
		code = take(lines, all + at, (size_t)(end - all) - at);
		at = (size_t)(end - all) + 1;
	}
	memmove(all, all + at, lines->size - at);
	lines->size -= at;
	return code;
}

void json_lines_close(struct json_lines *lines)
{
	if (lines->size)
		take(lines, lines->pending, lines->size);
	free(lines->pending);
	lines->pending = NULL;
	lines->size = 0;
}
