/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_BALANCER_COMMANDS_H
#define FL_AGENT_BALANCER_COMMANDS_H
/* Commands for a daemon that runs in static mode. With --local, `drain`, `enable` and `weight` act on one node of a cluster. */
#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "lbtables/error.h"

bool balancer_is_command(int argc, char **argv);
/* Returns the exit status. */
int balancer_main(const char *program, int argc, char **argv);

/* What the cluster's commands share with them. */
int balancer_read_file(const char *path, json_t **file, struct error *error);
void balancer_print_changes(const json_t *lines);
/* Counts until a backend has no open connection. timeout_ns 0: for ever. */
int balancer_await_idle(int (*count)(void *context, uint64_t *open, struct error *error), void *context, int64_t timeout_ns,
			struct error *error);
#endif
