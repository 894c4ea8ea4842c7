/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_ENV_FILE_H
#define FL_AGENT_CLI_ENV_FILE_H
/*
 * --env-file, as docker's client reads it: lines NAME=value, or NAME for the value of our own
 * environment; # begins a comment. A byte order mark is passed over.
 */
#include "agent/cli/cli.h"

/* Appends "NAME=value" to list, once for each line. 1: it was said what is wrong, and in which
 * line. */
int env_file_read(const struct cli *cli, const char *name, json_t *list);
#endif
