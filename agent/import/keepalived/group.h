/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_IMPORT_KEEPALIVED_GROUP_H
#define FL_AGENT_IMPORT_KEEPALIVED_GROUP_H
/* virtual_server_group. `groups` is an object that holds the frontends of each group by its name. */
#include "agent/import/keepalived/tree.h"
#include "agent/import/rules.h"

void keepalived_group_read(struct job *job, json_t *groups, const struct statement *block);

/* DPVS: the addresses of the local_address_group that a line laddr_group_name names. NULL after an error. */
json_t *keepalived_group_sources(struct job *job, const struct statement *root, const struct statement *name);

/* BALANCING_IPV* of the group's addresses; 0: there is no such group. */
uint8_t keepalived_group_families(const json_t *groups, const char *name);

/* Adds copies of the service: one for each port and family of the group, with as many addresses as fit. */
void keepalived_group_add(struct rules *rules, const json_t *groups, const char *name, const struct rule_service *service);
#endif
