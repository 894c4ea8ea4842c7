/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_PACKET_LB_ADDR6_H
#define FL_LBTABLES_PACKET_LB_ADDR6_H
/* IPv6 addresses: loads, stores, sums and hashes. Needs no lb_env. */
#include "lbtables/lb_types6.h"
#include "lbtables/packet/lb_hash.h"

lb_inline struct lb_addr6 lb_addr6_load(const uint8_t *p)
{
	return (struct lb_addr6){{((const struct lb_u64 *)p)[0].v, ((const struct lb_u64 *)p)[1].v}};
}

lb_inline void lb_addr6_store(uint8_t *p, struct lb_addr6 a)
{
	((struct lb_u64 *)p)[0].v = a.half[0];
	((struct lb_u64 *)p)[1].v = a.half[1];
}

/* Of a table that another CPU may be writing. The second half is read after the first. */
lb_inline struct lb_addr6 lb_addr6_read(const struct lb_addr6 *a)
{
	const uint64_t first = lb_acquire(a, half[0]);

	return (struct lb_addr6){{first, lb_read_once(&a->half[1])}};
}

/* The first half comes last, because it says that the address is there. BPF has no such order, and writes only into
 * entries that it then publishes with lb_release. */
lb_inline void lb_addr6_write(struct lb_addr6 *to, struct lb_addr6 a)
{
	lb_write_once(&to->half[1], a.half[1]);
	lb_write_once(&to->half[0], a.half[0]);
}

lb_inline bool lb_addr6_equal(struct lb_addr6 a, struct lb_addr6 b)
{
	return !((a.half[0] ^ b.half[0]) | (a.half[1] ^ b.half[1]));
}

/* Not multicast, and not in ::/64, which has the unspecified, loopback and IPv4-mapped addresses (RFC 4291). */
lb_inline bool lb_addr6_is_unicast(struct lb_addr6 a)
{
	return a.half[0] && (uint8_t)a.half[0] != 0xff;
}

/* The sum of its 32-bit words, for lb_fold. */
lb_inline uint64_t lb_addr6_sum(struct lb_addr6 a)
{
	return (a.half[0] >> 32) + (uint32_t)a.half[0] + (a.half[1] >> 32) + (uint32_t)a.half[1];
}

/* What changing old to new adds to a sum. */
lb_inline uint64_t lb_addr6_diff(struct lb_addr6 old, struct lb_addr6 new)
{
	return lb_addr6_sum((struct lb_addr6){{~old.half[0], ~old.half[1]}}) + lb_addr6_sum(new);
}

/* prefix: 1 to 128. */
lb_inline struct lb_addr6 lb_addr6_mask(struct lb_addr6 a, uint32_t prefix)
{
	const uint64_t mask = __builtin_bswap64(~0ULL << ((128 - prefix) & 63));

	if (prefix <= 64)
		return (struct lb_addr6){{a.half[0] & mask, 0}};
	return (struct lb_addr6){{a.half[0], a.half[1] & mask}};
}

/* An address in 64 bits. Two addresses of one /64 never collide, and two of different ones only by the secret. */
lb_inline uint64_t lb_addr6_fold(uint64_t secret, struct lb_addr6 a)
{
	uint64_t h = a.half[0] ^ secret;

	h = (h ^ h >> 32) * 0x9fb21c651e98df25ULL;
	return (h ^ h >> 32) + a.half[1];
}

/* As lb_flow_hash, of addresses that key[0] has folded. */
lb_inline uint64_t lb_flow_hash6(const uint64_t key[2], uint64_t client_fold, uint64_t frontend_fold, uint16_t sport_be,
				 uint16_t dport_be, uint8_t proto)
{
	return lb_flow_hash_words(key, client_fold, frontend_fold + ((uint64_t)proto << 32 | (uint32_t)sport_be << 16 | dport_be));
}

/* The same on every node of a mesh. */
lb_inline uint32_t lb_pseudo_address(const uint64_t key[2], uint64_t client_fold)
{
	return LB_BE32((uint32_t)LB_PSEUDO_FIRST_BYTE << 24 |
		       lb_table_hash(key[1] ^ 0xe7037ed1a0b428dbULL ^ (key[1] & 1), client_fold ^ client_fold >> 32) >>
			   LB_PSEUDO_BITS);
}

/* An address's key in the index. */
lb_inline uint64_t lb_address6_key(const struct lb_config *config, struct lb_addr6 a)
{
	return lb_addr6_fold(config->table_key, a);
}

/* Its place in lb_config6.hints. */
lb_inline uint32_t lb_address6_hint(struct lb_addr6 a)
{
	return (uint32_t)((a.half[0] + a.half[1]) * 0x9e3779b97f4a7c15ULL >> 56);
}
#endif
