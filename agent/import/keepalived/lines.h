/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_IMPORT_KEEPALIVED_LINES_H
#define FL_AGENT_IMPORT_KEEPALIVED_LINES_H
/* keepalived's preprocessor: comments, `include`, `@ID`, `$NAME=`, ~SEQ and ~LST. */
#include "agent/import/import.h"
#include "agent/import/text.h"

/* Calls take for each line that results. A line of a parameter has the place of its use. */
void keepalived_lines(struct text *text, const struct import_input *input,
		      void (*take)(void *context, struct place place, const char *line), void *context);
#endif
