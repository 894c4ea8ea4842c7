/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_INFO_H
#define FL_AGENT_CLI_INFO_H
#include <jansson.h>
#include <stdio.h>

/* What a daemon says of itself (GET /info), for people to read. */
void info_write(const json_t *info, FILE *out);
#endif
