/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_ROUTE_H
#define FL_AGENT_CLI_ROUTE_H
/*
 * Where a command runs: on this node, or through the API of cli->endpoint. The first line that fits decides:
 *
 *   given                                      only `on_node`   both functions
 *   -H, not this node's socket                 refused          the API; refused with --local
 *   --local                                    this node        this node
 *   FAIRLEAD_HOST, not this node's socket      refused          the API
 *   static mode's daemon listens               this node        this node
 *   a host is named, or the socket exists      this node        the API
 *   a daemon has left its pins or its files    this node        this node
 *   else                                       this node        refused, with advice to name a host
 *
 * DOCKER_HOST is often set for Docker's sake, and counts only in the line before the last. Scripts name this node by
 * --run-dir or --pin-dir: those outweigh DOCKER_HOST, and FAIRLEAD_HOST too unless the command would ask this node's cluster.
 */
#include "agent/cli/cli.h"

/* Who has named cli->endpoint. */
enum host_source { HOST_BY_DEFAULT, HOST_BY_DOCKER_HOST, HOST_BY_FAIRLEAD_HOST, HOST_BY_OPTION };

/* read: what line_read or line_read_docker has returned. Returns the exit status. */
int route_run(struct cli *cli, enum host_source source, int read);
#endif
