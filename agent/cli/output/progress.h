/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_OUTPUT_PROGRESS_H
#define FL_AGENT_CLI_OUTPUT_PROGRESS_H
/*
 * Lines that change while something goes on (docker's jsonmessage): on a terminal each ID has a
 * line of its own, redrawn in place; else each message is a line, but for bars.
 */
#include <jansson.h>
#include <stdbool.h>

struct progress {
	bool terminal;
	json_t *lines; /* ID: its number; owned */
};

void progress_open(struct progress *progress, bool terminal);
void progress_close(struct progress *progress);

/* A message of a server, {"id", "status", "stream", "progressDetail": {"current", "total"}}. */
void progress_show(struct progress *progress, const json_t *message);
/* A bar of ours, `current` of `total` long; 0 of 0: none. */
void progress_bar(struct progress *progress, const char *id, const char *status, int current,
		  int total);
/* A line that stays. */
void progress_say(struct progress *progress, const char *text);
#endif
