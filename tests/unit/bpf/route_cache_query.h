/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_TESTS_UNIT_BPF_ROUTE_CACHE_QUERY_H
#define FL_TESTS_UNIT_BPF_ROUTE_CACHE_QUERY_H
/* What route_cache_test.c and its program exchange. An IPv4 address lies in the first four bytes. */
#include "lbtables/lb_types6.h"

struct route_answer {
	struct lb_addr6 gateway;
	uint32_t ifindex; /* 0: no route */
	uint8_t macs[12];
};

struct route_query {
	struct lb_addr6 from, to;
	uint32_t ports, length, is_ipv6;
	/* Out. */
	uint32_t lookups; /* that the cache has made */
	uint64_t jiffies;
	bool is_shared;
	struct route_answer cached, kernels;
};
#endif
