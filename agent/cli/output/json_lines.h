/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_OUTPUT_JSON_LINES_H
#define FL_AGENT_CLI_OUTPUT_JSON_LINES_H
/* An answer that is one JSON object after the other, a line each. */
#include <jansson.h>
#include <stddef.h>

struct json_lines {
	int (*take)(void *user, const json_t *line); /* other than 0 ends it */
	void *user;
	char *pending;
	size_t size;
};

/* user: struct json_lines. What is no JSON is passed over. */
int json_lines_feed(void *user, const char *data, size_t size);
/* A last line may have no end. */
void json_lines_close(struct json_lines *lines);
#endif
