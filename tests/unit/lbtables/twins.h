/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_TWINS_H
#define FL_TESTS_UNIT_LBTABLES_TWINS_H
/* Twins are two IPv6 clients with the same pseudo address. */
#include "lbtables/write/address6.h"
#include "tests/unit/lbtables/packets6.h"

/* In host order. */
static inline uint32_t pseudo_address_of(const uint64_t key[2], struct in6_addr client)
{
	return __builtin_bswap32(lb_pseudo_address(key, lb_addr6_fold(key[0], address6_pack(&client))));
}

/* Multiplicative hashes spread consecutive numbers too well for a birthday search. */
static inline struct in6_addr twin_candidate(struct in6_addr subnet, uint32_t number)
{
	const uint64_t id = (number * 0x9e3779b97f4a7c15ULL ^ number) * (2ULL * number + 0xbf58476d1ce4e5b9ULL);

	put32(subnet.s6_addr + 8, (uint32_t)(id >> 32));
	put32(subnet.s6_addr + 12, (uint32_t)id);
	return subnet;
}

/* Changes the interface IDs of two addresses in different subnets until they are twins under a mesh's hash key. */
static inline void twins_search(const uint64_t key[2], struct in6_addr pair[2])
{
	enum { KEPT = 1 << 14 };
	struct {
		uint32_t pseudo, number;
	} kept[KEPT] = {{0}};

	for (uint32_t number = 0; number < KEPT; number++) {
		const uint32_t pseudo = pseudo_address_of(key, twin_candidate(pair[0], number));

		kept[pseudo % KEPT].pseudo = pseudo;
		kept[pseudo % KEPT].number = number;
	}
	for (uint32_t number = KEPT;; number++) {
		const uint32_t pseudo = pseudo_address_of(key, twin_candidate(pair[1], number));

		if (kept[pseudo % KEPT].pseudo == pseudo) {
			pair[0] = twin_candidate(pair[0], kept[pseudo % KEPT].number);
			pair[1] = twin_candidate(pair[1], number);
			return;
		}
	}
}
#endif
