/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_OUTPUT_FRAMES_H
#define FL_AGENT_CLI_OUTPUT_FRAMES_H
/*
 * Two streams in one, as the API sends logs; pure.
 *
 *	0      1 2 3   4            8
 *	stream 0 0 0   length (BE)  data       stream: 1 stdout, 2 stderr
 */
#include <stdbool.h>
#include <stddef.h>

struct frames {
	/* Gets a whole frame; other than 0 ends it. */
	int (*take)(void *user, int stream, const char *data, size_t size);
	void *user;
	bool raw; /* of a terminal: there are no frames */

	char *pending; /* a frame that is not complete */
	size_t size;
};

/* user: struct frames. -EMSGSIZE: a frame too long to be one. */
int frames_feed(void *user, const char *data, size_t size);
void frames_close(struct frames *frames);
#endif
