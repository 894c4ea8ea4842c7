/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_TASK_CLIENT_H
#define FL_BPF_TASK_CLIENT_H
/* A task is a client of its own node when it forwards packets (agent/network/firewall.c). Only tc and the node's routes
 * lead replies to it. */
#include "lbtables/packet/lb_bytes.h"

/* A node-local address (lb_node_address), or the end of 172.17.0.0/16, where containers' addresses begin. */
lb_inline bool fl_may_be_task(uint32_t addr_be)
{
	return (uint8_t)addr_be == 247 || (addr_be & LB_BE32(0xfffff000U)) == LB_BE32(0xac11f000U);
}
#endif
