/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_OVERLAY_LB_PREFIX6_H
#define FL_LBTABLES_OVERLAY_LB_PREFIX6_H
/*
 * An IPv6 address on an overlay network is the network's prefix and an IPv4 address on it:
 *
 *   | subnet, then zeros (96 bits) | 10.0.1.3 |      fd12:3456:789a:1::a00:103
 *
 * So the tables keep their 32-bit keys. The prefix is the entry of the network's IPv6 gateway, PREFIX::1.
 */
#include "lbtables/overlay/lb_vip.h"
#include "lbtables/packet/lb_addr6.h"

/* NULL: the network has no IPv6. */
lb_inline const struct lb_endpoint *lb_prefix6_find(struct lb_env *env, uint32_t vni_be)
{
	const struct lb_endpoint *found = lb_env_endpoint(env, &(struct lb_endpoint_key){vni_be, LB_GATEWAY6_BE});

	return found && found->kind == LB_ENDPOINT_PREFIX6 ? found : (const struct lb_endpoint *)0;
}

lb_inline uint64_t lb_prefix6_high(const struct lb_endpoint *prefix)
{
	return (uint64_t)prefix->prefix_high_be[1] << 32 | prefix->prefix_high_be[0];
}

/* The IPv4 address within an address of the network; 0: it has another prefix. */
lb_inline uint32_t lb_prefix6_host(const struct lb_endpoint *prefix, struct lb_addr6 a)
{
	return a.half[0] == lb_prefix6_high(prefix) && (uint32_t)a.half[1] == prefix->prefix_low_be ? (uint32_t)(a.half[1] >> 32)
												    : 0;
}

/* Is the address in the network's subnet? */
lb_inline bool lb_prefix6_covers(const struct lb_endpoint *prefix, struct lb_addr6 a)
{
	return lb_addr6_equal(lb_addr6_mask(a, prefix->prefix_length),
			      (struct lb_addr6){{lb_prefix6_high(prefix), prefix->prefix_low_be}});
}
#endif
