/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_PACKET_WORLD_H
#define FL_PERF_PACKET_WORLD_H
/* The addresses and ports of the mesh that packet_cases.h draws. */
#include <string.h>

#include "perf/packet_cases.h"

enum {
	OWN = 0xc0000201,     /* 192.0.2.1 */
	OTHER = 0xc0000263,   /* 192.0.2.99 */
	NODES = 0xc6336401,   /* 198.51.100.1 and on */
	TASK = 0xac1e0002,    /* 172.30.0.2 */
	CLIENTS = 0x0a000000, /* 10.0.0.0/8 */
	NODE_COUNT = 10,
	BACKEND_COUNT = 100,
	ENTRY_PORT = 8000,
	HOST_PORT = 8001,
	RULE_PORT = 8002,
	RULES_PORT = 8003,
	HERE_PORT = 8004,
	MOVED_PORT = 8005,
	SSH_PORT = 22,
	TARGET_PORT = PACKET_FLOOD_PORT,
	VXLAN_PORT = 4789,
	VNI = 4096,
	TASK_IFINDEX = 1,
	TASK_COUNT = 3, /* of HOST_PORT, HERE_PORT and MOVED_PORT */
};

static const uint8_t own_mac[6] = {0x02, 0, 0, 0, 0, 1}, router_mac[6] = {0x02, 0, 0, 0, 0, 2},
		     task_mac[6] = {0x02, 0x42, 0xac, 0x1e, 0, 2}, gateway_mac[6] = {0x02, 0x42, 0xac, 0x1e, 0, 1};

static inline void backend_mac(uint8_t mac[6], uint32_t number)
{
	const uint8_t m[6] = {0x02, 0x42, 10, 0, (uint8_t)(number >> 8), (uint8_t)number};

	memcpy(mac, m, 6);
}
#endif
