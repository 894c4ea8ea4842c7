/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_SERVICE_FLAGS_H
#define FL_AGENT_CLI_SERVICE_FLAGS_H
/*
 * The flags of "service create" and "service update": one table says for each what it may say,
 * where that goes in the spec and how. What needs more than that (modes, secrets, networks, images)
 * is done by the functions below.
 */
#include "agent/cli/cli.h"

extern const struct flag service_create_flags[], service_update_flags[];

/* A new spec from flags and arguments; NULL: the reason is printed. */
json_t *service_make_spec(struct cli *cli);
/* Changes a spec; 0, or 1 and the reason is printed. */
int service_change_spec(struct cli *cli, json_t *spec);
#endif
