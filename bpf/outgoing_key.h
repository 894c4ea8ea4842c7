/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_OUTGOING_KEY_H
#define FL_BPF_OUTGOING_KEY_H
/* The key of the pinned map fl_outgoing: a connection as its replies arrive. The value is the daemon's. */
#include "lbtables/packet/lb_addr6.h"

enum { FL_OUTGOING_MAX = 1 << 16 };

struct fl_outgoing_key {
	uint32_t peer_be, addr_be;
	uint16_t peer_port_be, port_be;
	uint32_t proto;
};
_Static_assert(sizeof(struct fl_outgoing_key) == 16, "no padding: keys are compared as bytes");

/* IPv6 addresses are hashed. A collision leaves a client's packet to the kernel. */
lb_inline struct fl_outgoing_key fl_outgoing_key6(struct lb_addr6 peer, struct lb_addr6 own, uint16_t peer_port_be,
						  uint16_t port_be, uint8_t proto)
{
	const uint64_t key[2] = {0}, hash = lb_flow_hash_words(key, lb_addr6_fold(0, peer), lb_addr6_fold(0, own));

	return (struct fl_outgoing_key){(uint32_t)hash, (uint32_t)(hash >> 32), peer_port_be, port_be, 6U << 8 | proto};
}
#endif
