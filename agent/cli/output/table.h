/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_OUTPUT_TABLE_H
#define FL_AGENT_CLI_OUTPUT_TABLE_H
/* Columns that line up (Go's tabwriter with docker's settings). */
#include <stdio.h>

/* Cells end with a tab, the last one of a line does not. A column is as wide as its widest cell and
 * three blanks, and not narrower than ten. */
void table_write(const char *text, FILE *out);
/* Not narrower than so many. */
void table_write_wide(const char *text, int width_min, FILE *out);
#endif
