/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_IMPORT_KEEPALIVED_VRRP_H
#define FL_AGENT_IMPORT_KEEPALIVED_VRRP_H
/* Turns VRRP instances that only move addresses into announced addresses. */
#include "agent/import/keepalived/tree.h"
#include "agent/import/rules.h"

/* After the virtual servers. Instances may depend on each other, so either all are converted or none. */
void keepalived_vrrp_read(struct rules *rules, const struct statement *root);
#endif
