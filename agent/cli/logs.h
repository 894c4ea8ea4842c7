/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_LOGS_H
#define FL_AGENT_CLI_LOGS_H
/* "logs" and "service logs": what a container writes, on the stream that it wrote it to. */
#include "agent/cli/cli.h"

extern const struct flag logs_container_flags[], logs_service_flags[];

int logs_of_container(struct cli *cli);
int logs_of_service(struct cli *cli);

/* "42m" (that long ago), a date, or seconds: as the API takes a time, new. */
json_t *logs_time(const char *text);
#endif
