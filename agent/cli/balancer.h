/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_BALANCER_H
#define FL_AGENT_CLI_BALANCER_H
#include "agent/cli/cli.h"

extern const struct command balancer_commands[];

/*
 * The end of `fairlead backends`. It prints nothing unless the host is a manager, has a leader and knows servers.
 * service may be NULL.
 */
void balancer_print_cluster(const struct endpoint *endpoint, const char *service);
/* The same for the services that scale by themselves. */
void balancer_print_scaling(const struct endpoint *endpoint, const char *service);
#endif
