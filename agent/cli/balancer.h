/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_BALANCER_H
#define FL_AGENT_CLI_BALANCER_H
#include "agent/cli/cli.h"

extern const struct command balancer_commands[];

/* For struct cli. False also if this node is no manager, or its daemon does not answer. */
bool balancer_has_service(const struct cli *cli, const char *name);
/*
 * The rows of `server ls`, for a table that can do without them. NULL: the cluster does not tell within a second, and if it
 * was too slow, a note has said what the table will lack. service may be NULL.
 */
json_t *balancer_glance_at_servers(const struct cli *cli, const char *service, const char *lack);
#endif
