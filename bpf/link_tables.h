/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_LINK_TABLES_H
#define FL_BPF_LINK_TABLES_H
/* What link.bpf.c knows of its task. Each task has its own copy of the programs, so the kernel frees it with the links. */
#include <stdint.h>

enum { FL_LINKS_MAX = 10 };

struct fl_task_link {
	uint32_t addr_be;      /* in the task */
	uint32_t node_addr_be; /* in the node's routes, conntrack and firewall; 0: no such link */
	uint32_t mask_be;      /* of its subnet */
	uint32_t ifindex;      /* of the host side */
};

struct fl_task_links {
	struct fl_task_link link[FL_LINKS_MAX];
	uint16_t udp_first, udp_last; /* the UDP target ports published at link 0 lie in this range; 0: none */
};
#endif
