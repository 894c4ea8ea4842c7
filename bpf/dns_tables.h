/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_DNS_TABLES_H
#define FL_BPF_DNS_TABLES_H
/* What the program at a task's loopback interface and user space agree on. */
#include <stdint.h>

enum {
	FL_DNS_NETWORKS = 10, /* of a task, at most */
	FL_DNS_TASKS = 65535, /* a class ID has 16 bits, and 0 is nobody's */
	FL_DNS_NAMES = 1 << 18,
	FL_DNS_NAME = 60,      /* bytes of a name in a question; longer ones are the agent's */
	FL_DNS_ADDRESSES = 16, /* of a name; the agent has more */
	FL_DNS_ADDRESSES6 = 13, /* on a network with IPv6: so many AAAA records fit into 512 bytes */
};
#define FL_DNS_RESOLVER 0x7f00000bU /* 127.0.0.11, host byte order */

/* Who asks, by the number in the filter's class ID. */
struct fl_dns_task {
	uint64_t cookie;  /* of its network namespace: by that the next daemon finds the number */
	uint16_t port_be; /* of the agent's sockets there */
	uint16_t vni_count;
	uint32_t vnis[FL_DNS_NETWORKS]; /* the first that has a name wins */
	uint32_t reserved;
};
_Static_assert(sizeof(struct fl_dns_task) == 56, "the map outlives programs: its layout is fixed");

/* A name of a network, as questions have it: "\3web", in lower case, filled up with zeros. */
struct fl_dns_key {
	uint32_t vni;
	uint8_t name[FL_DNS_NAME];
};
#define FL_DNS_TOO_MANY6 (1U << 31) /* in count: the prefix has no room */
struct fl_dns_name {
	uint32_t count; /* above FL_DNS_ADDRESSES: ask the agent */
	uint32_t turn;  /* counts answers: each begins with another address */
	/* On a network with IPv6, its prefix follows from FL_DNS_ADDRESSES6 on. No prefix begins with 32 zero bits. */
	uint32_t addresses_be[FL_DNS_ADDRESSES];
};

/* Questions that the program answered by itself, per CPU. */
struct fl_dns_counts {
	uint64_t addresses, no_data;
};
#endif
