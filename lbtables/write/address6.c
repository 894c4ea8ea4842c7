// SPDX-License-Identifier: BSD-2-Clause
#include "lbtables/write/address6.h"

#include "lbtables/lb_host.h"

uint32_t address6_handle(const struct lb_tables *tables, const struct in6_addr *address)
{
	const struct lb_addr6 addr = address6_pack(address);
	const struct lb_index_bucket *bucket;
	uint64_t key;

	if (!tables->ipv6.config)
		return 0;
	key = lb_address6_key(tables->config, addr);
	bucket = &tables->index[lb_index_bucket_of(tables->config, key)];
	for (const struct lb_index_entry *e = bucket->way; e < bucket->way + LB_WAYS; e++) {
		const uint32_t id = lb_read_once32(&e->value);

		if (lb_read_once32(&e->kind) == LB_INDEX_ADDRESS6 && id < LB_ADDRESSES6_MAX &&
		    lb_addr6_equal(lb_addr6_read(&tables->ipv6.addresses[id].addr), addr))
			return lb_handle(id);
	}
	return 0;
}

struct in6_addr address6_of_handle(const struct lb_tables *tables, uint32_t handle_be)
{
	const uint32_t id = lb_handle_id(handle_be);

	if (!tables->ipv6.config || !lb_is_handle(handle_be) || id >= LB_ADDRESSES6_MAX)
		return in6addr_any;
	return address6_unpack(lb_addr6_read(&tables->ipv6.addresses[id].addr));
}
