/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATUS_SCREEN_H
#define FL_AGENT_STATUS_SCREEN_H
/* A status as `fairlead status` prints it. The first line is the verdict, for a monitor. Long lists are cut, and say so. */
#include <jansson.h>
#include <stdio.h>

void status_print(const json_t *status, FILE *out);
#endif
