/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_CONNECTION_LOG_DESTINATION_H
#define FL_DATAPLANE_CONNECTION_LOG_DESTINATION_H
/* Where the log's lines go: a file, a pipe or the journal. Only a file's disk can make a call wait for long. */
#include <stdbool.h>
#include <stddef.h>
#include <sys/stat.h>
#include <sys/types.h>

struct destination {
	const char *name; /* a path, or DP_LOG_JOURNAL */
	int fd;           /* -1: not open */
	struct stat opened;
	size_t begun; /* bytes of a line whose rest has not been written */
};

/* Opens it if it is closed, or if its path leads elsewhere now, as after logrotate. 0 or a negative errno. */
int destination_follow(struct destination *to);
/* Writes the front of whole lines, and returns how many bytes. 0: it has had no room for a moment. An error closes it. */
ssize_t destination_write(struct destination *to, const char *lines, size_t size);
void destination_close(struct destination *to);
#endif
