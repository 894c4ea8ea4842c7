/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_MESH_LB_BACKEND_H
#define FL_LBTABLES_MESH_LB_BACKEND_H
/* Reading a backend's entry, which its writer may be changing; where a port's entry is. */
#include "lbtables/lb_types.h"
#include "lbtables/packet/lb_bytes.h"
#include "lbtables/packet/lb_packet.h"

/* enum lb_backend_kind, from one load. It pairs with tables_backend_update, which stores word 1 last: the rest of the
 * entry is at least as new if it is read through the same variable. */
#define lb_backend_kind(backend) lb_backend_kind_of(lb_acquire(backend, word[1]))
lb_inline uint32_t lb_backend_kind_of(uint64_t word)
{
	if ((uint16_t)(word >> 32) == LB_BE16(0x0800))
		return LB_BACKEND_REMOTE;
	return (uint8_t)word;
}
/* The longest packet that fits through the tunnel to a remote backend. It is kept inverted, so that what an
 * earlier release wrote, 0, is no limit. */
lb_inline uint32_t lb_backend_mtu(const union lb_backend *backend)
{
	return (uint16_t)~(LB_PEEK(backend->word[4]) >> 48);
}
/* The node that a remote backend runs on. */
lb_inline uint32_t lb_backend_vtep(const union lb_backend *backend)
{
	return lb_load32(backend->t.ip + LB_IP_DADDR);
}
/* Index into ports[] of a published port. */
lb_inline uint32_t lb_port_index(uint16_t port_be, bool udp)
{
	return (uint32_t)udp << 16 | lb_swap16(port_be);
}

/* Outside the decision, the IPv6 ports follow the IPv4 ones. */
lb_inline uint32_t lb_port_index6(uint16_t port_be, bool udp)
{
	return LB_PORTS_MAX + lb_port_index(port_be, udp);
}
lb_inline bool lb_port_is_ipv6(uint32_t index)
{
	return index >= LB_PORTS_MAX;
}
lb_inline bool lb_port_is_udp(uint32_t index)
{
	return index >> 16 & 1;
}

lb_inline bool lb_port_is_list(uint64_t word)
{
	return !(uint32_t)word && word;
}

#endif
