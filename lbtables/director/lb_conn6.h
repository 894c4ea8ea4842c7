/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_CONN6_H
#define FL_LBTABLES_DIRECTOR_LB_CONN6_H
/* IPv6 addresses in the keys of the flow table. Needs no lb_env. */
#include "lbtables/director/lb_director_types.h"
#include "lbtables/packet/lb_addr6.h"

/* A client's, a server's or a source's address in 32 bits. It never leaves the node. */
lb_inline uint32_t lb_conn_name(const struct lb_director *director, struct lb_addr6 a)
{
	return lb_pseudo_address(director->secret, lb_addr6_fold(director->secret[0], a));
}

/* Two prefixes share a binding if 55 bits of their hashes are equal. */
lb_inline void lb_conn_key_binding6(const struct lb_director *director, struct lb_addr6 client, uint32_t pool, uint32_t prefix,
				    struct lb_conn *key)
{
	const uint64_t hash =
	    lb_flow_hash_words(director->secret, lb_addr6_fold(director->secret[0], lb_addr6_mask(client, prefix)), 0);

	key->addrs = (uint64_t)pool << 32 | (uint32_t)hash;
	key->ports = (uint32_t)(hash >> 32) << 9 | LB_BINDING_IPV6 | prefix;
	key->word = LB_CONN_LIVE | LB_CONN_BINDING;
}
#endif
