/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_FILTER_H
#define FL_LBTABLES_DIRECTOR_LB_FILTER_H
/*
 * Bitmaps that rule out a lookup. Needs no lb_env.
 *
 * A reply passes two. The writer keeps that of the servers' addresses, and clears what it no longer needs. Packets fill that of
 * addresses with ports, which tells a server's replies from its machine's other packets. Port ranges may fill it completely.
 */
#include "lbtables/director/lb_director_types.h"

lb_inline bool lb_filter_has(const uint64_t *filter, uint32_t bit)
{
	return lb_read_once(&filter[bit / 64 % LB_SERVER_FILTER_WORDS]) >> (bit % 64) & 1;
}

lb_inline void lb_filter_add(uint64_t *filter, uint32_t bit)
{
	if (!lb_filter_has(filter, bit))
		__sync_fetch_and_or(&filter[bit / 64 % LB_SERVER_FILTER_WORDS], 1ULL << (bit % 64));
}

/* In host order, the golden ratio keeps the addresses of a subnet apart. */
lb_inline uint32_t lb_filter_bit_of_address(uint32_t address_be)
{
	return (uint32_t)(LB_BE32(address_be) * 0x9e3779b97f4a7c15ULL >> 48);
}

/* The filter's bit for a reply's source. */
lb_inline uint32_t lb_server_filter_bit(const struct lb_conn *reply)
{
	return (uint32_t)((((uint64_t)(uint32_t)reply->addrs << 16 | (uint16_t)reply->ports) * 0x9e3779b97f4a7c15ULL) >> 48);
}
/* For a UDP port of a service whose servers may reply. No server has a pool's number as its address. */
lb_inline uint32_t lb_server_filter_bit_of_replies(uint32_t pool, const struct lb_conn *request)
{
	return lb_server_filter_bit(&(struct lb_conn){.addrs = pool, .ports = request->ports >> 16});
}
lb_inline bool lb_server_filter_has(const struct lb_director *director, uint32_t bit)
{
	return lb_filter_has(director->filter, bit);
}

lb_inline void lb_server_filter_add(struct lb_director *director, uint32_t bit)
{
	lb_filter_add(director->filter, bit);
}

/* False: no reply has this key. */
lb_inline bool lb_may_be_from_server(const struct lb_director *director, const struct lb_director_state *state,
				     const struct lb_conn *key)
{
	if (!state || !lb_filter_has(state->server_addresses, lb_filter_bit_of_address((uint32_t)key->addrs)))
		return false;
	return lb_server_filter_has(director, lb_server_filter_bit(key));
}

lb_inline bool lb_is_machines_address(const struct lb_director_state *state, uint32_t address_be)
{
	return state && lb_filter_has(state->machine_addresses, lb_filter_bit_of_address(address_be));
}
#endif
