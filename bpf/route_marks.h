/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_ROUTE_MARKS_H
#define FL_BPF_ROUTE_MARKS_H
/*
 * The value of fl_route_marks. The daemon marks each client that a rule, or any route but a default one, may apply to. All other
 * clients have the same route (route_cache.h). A needless mark costs only time.
 *
 * A block is the first 16 bits of an address, as they lie in memory. A site is the first 48 bits of an IPv6 address.
 */
#include "lbtables/lb_types6.h"

enum { FL_BLOCK_PREFIX = 16, FL_BLOCKS = 1 << FL_BLOCK_PREFIX, FL_SITE_PREFIX = 48, FL_SITE_HASH_BITS = 14 };

struct fl_family_marks {
	uint64_t until_ns;    /* by CLOCK_MONOTONIC_COARSE; from then on each client counts as marked */
	uint64_t source_mask; /* all ones if a rule or a route names a source, else 0 */
	uint64_t stand_in;    /* a block whose first address has no mark */
	uint64_t blocks[FL_BLOCKS / 64];
};

struct fl_route_marks {
	struct fl_family_marks ipv4, ipv6;
	uint64_t sites[(1 << FL_SITE_HASH_BITS) / 64];
};

lb_inline uint64_t fl_route_hash(uint64_t key, uint32_t bits)
{
	return key * 0x9e3779b97f4a7c15ULL >> (64 - bits);
}

/* front: the first half of an IPv6 address. */
lb_inline uint64_t fl_site_of(uint64_t front)
{
	return fl_route_hash(front << (64 - FL_SITE_PREFIX), FL_SITE_HASH_BITS);
}

lb_inline bool fl_has_mark(const uint64_t *bits, uint64_t index)
{
	return bits[index / 64] >> index % 64 & 1;
}

lb_inline bool fl_is_marked(const struct fl_route_marks *marks, uint64_t client_be)
{
	return fl_has_mark(marks->ipv4.blocks, client_be % FL_BLOCKS);
}

lb_inline bool fl_is_marked6(const struct fl_route_marks *marks, uint64_t front)
{
	return fl_has_mark(marks->ipv6.blocks, front % FL_BLOCKS) || fl_has_mark(marks->sites, fl_site_of(front));
}
#endif
