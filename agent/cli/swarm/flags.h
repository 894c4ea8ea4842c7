/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_SWARM_FLAGS_H
#define FL_AGENT_CLI_SWARM_FLAGS_H
/* From the flags of "swarm" to what the API wants. */
#include "agent/cli/cli.h"

extern const struct flag_kind flag_node_address, flag_subnets, flag_external_ca, flag_pem_file, flag_families;

/* New; NULL: wrong usage, which is printed. */
json_t *swarm_init_request(const struct cli *cli);
json_t *swarm_join_request(const struct cli *cli);
/* Changes in a swarm's spec what was given. trust_root: for external CAs that name none. */
void swarm_set_spec(const struct cli *cli, json_t *spec, const char *trust_root);
#endif
