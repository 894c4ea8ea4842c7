/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_IMPORT_IMPORT_H
#define FL_AGENT_IMPORT_IMPORT_H
/* Converts the configuration of IPVS or keepalived into a mesh file (docs/import.md). */
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

enum import_format { IMPORT_IPVSADM, IMPORT_KEEPALIVED };

struct import_input {
	enum import_format format;
	const char *path;  /* "-": standard input */
	const char *bytes; /* if not NULL, the contents of path. Then no file is read or included */
	size_t length;
	const char *config_id; /* what keepalived's `@NAME` lines are compared with */
	const char *nodes;     /* the directors' addresses, with commas, this one's first; may be NULL */
	size_t bytes_max;      /* 0: IMPORT_BYTES_MAX */
};

/*
 * Writes the mesh file to out, and a line "FILE:LINE: error|note: ..." to messages for each finding.
 * Returns 0, or -EINVAL if there was an error; out then gets nothing. Memory is bounded by
 * import_limits.h. If that much is not available, the process exits with status 1.
 */
int import_convert(const struct import_input *input, FILE *out, FILE *messages);
#endif
