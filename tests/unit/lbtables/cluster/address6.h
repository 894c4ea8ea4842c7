/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_CLUSTER_ADDRESS6_H
#define FL_TESTS_UNIT_LBTABLES_CLUSTER_ADDRESS6_H
/*
 * The model names each host by its IPv4 address. Host a.b.c.d also has an IPv6 address in the /64 fd00:a:bc:d::, so a /24
 * corresponds to a /48. The two twins' IPv6 addresses have the same pseudo address.
 */
#include "tests/unit/lbtables/packets6.h"

#define TWIN(i) (IP4(203, 0, 113, 7) + (i)) /* 0 or 1 */

/* Searches the twins' interface IDs for a mesh's hash key. They hold until the next call. */
void address6_choose_twins(const uint64_t key[2]);
struct in6_addr address6_of_host(uint32_t host);
/* 0: no host has these 16 bytes. */
uint32_t address6_host(const void *address);
#endif
