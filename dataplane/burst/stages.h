/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_BURST_STAGES_H
#define FL_DATAPLANE_BURST_STAGES_H
/* What the stages of a burst share. The target's header comes first (README.md). */
#include "lbtables/mesh/lb_backend.h"
#include "lbtables/packet/lb_reset.h"
#include "lbtables/packet/lb_verdict.h"

#define burst_likely(condition)   __builtin_expect(!!(condition), 1)
#define burst_unlikely(condition) __builtin_expect(!!(condition), 0)

/* Each is compiled apart, so that the entry's IPv4 path pays nothing for it. */

/* direct.h: takes the director's frames out of in[], and returns how many others are left there, in order. */
uint16_t BURST_NAME(direct)(struct forwarder *f, BURST_FRAME **in, uint16_t count, struct forwarded *done);
/* direct6.h: an IPv6 frame, or an IPv4 one after LB_DIRECT_IPV6. False: it is not the director's. */
bool BURST_NAME(direct6)(struct forwarder *f, BURST_FRAME *m, uint32_t picked, struct forwarded *done);
/* entry6.h: takes a frame that lb_is_for_uplink6, on a node with IPv6 tables. */
void BURST_NAME(entry6)(struct forwarder *f, BURST_FRAME *m, struct forwarded *done);

static inline void burst_send_to(struct forwarder *f, BURST_FRAME *m, uint32_t addr_be, uint8_t reason, struct forwarded *done)
{
	burst_send_by(f, m, burst_find_hop(f, addr_be), addr_be, reason, done);
}

/* LB_ENCAP and LB_REENCAP. */
static inline void burst_encapsulate(struct forwarder *f, BURST_FRAME *m, struct forwarded *done, const struct lb_verdict *v)
{
	const bool unresolved = v->unresolved || (LB_ENV_TASKS && lb_backend_kind(v->template) == LB_BACKEND_UNRESOLVED);
	uint8_t *p = burst_prepend(m, LB_ENV_TASKS && v->action == LB_REENCAP ? 0 : LB_OUTER_LEN);

	if (burst_unlikely(!p)) {
		burst_drop_for_room(f, m);
		return;
	}
	lb_write_outer(p, v, burst_frame_of(m).length - LB_OUTER_LEN);
	if (LB_ENV_HAS_IPV6)
		lb_write_inner_ipv6(p);
	if (burst_unlikely(unresolved))
		burst_send_to(f, m, lb_load32(p + LB_AT_IP + LB_IP_DADDR), v->reason, done);
	else
		burst_send(m, v->reason, done);
}

/* Cuts an IPv4 frame to its first LB_ICMP_FRAME - LB_ICMP_ROOM bytes and puts the error in front of them. */
static inline void burst_answer(struct forwarder *f, BURST_FRAME *m, struct forwarded *done, const struct lb_verdict *v)
{
	const bool tunnelled = LB_ENV_TASKS && v->strip;
	uint8_t *p = tunnelled ? burst_strip(m, v->strip - (uint32_t)LB_ICMP_ROOM) : burst_prepend(m, LB_ICMP_ROOM);

	if (!p || !burst_cut(m, LB_ICMP_FRAME)) {
		burst_drop_for_room(f, m);
		return;
	}
	lb_write_icmp(p, v);
	if (tunnelled)
		burst_send_to(f, m, lb_load32(p + LB_AT_IP + LB_IP_DADDR), v->reason, done);
	else
		burst_send(m, v->reason, done);
}

/* Gives the packet behind the Ethernet header its new front. It needs no room behind the frame. NULL: none in front. */
static inline uint8_t *burst_put_front(BURST_FRAME *m, const struct lb_front *front)
{
	const struct lb_frame old = burst_frame_of(m);
	const uint32_t present = (uint32_t)(old.end - old.data) - LB_ETH_LEN;
	const uint32_t replaces = front->ends ? present : front->replaces;
	uint8_t *eth = NULL;

	if (replaces <= present)
		eth = front->length >= replaces ? burst_prepend(m, front->length - replaces)
						: burst_strip(m, replaces - front->length);
	if (!eth || (front->ends && !burst_cut(m, LB_ETH_LEN + (uint32_t)front->length)))
		return NULL;
	memmove(eth, old.data, LB_ETH_TYPE);
	lb_store16(eth + LB_ETH_TYPE, front->bytes[0] >> 4 == 6 ? LB_ETHERTYPE_IPV6_BE : LB_ETHERTYPE_IPV4_BE);
	memcpy(eth + LB_ETH_LEN, front->bytes, front->length);
	if (front->l4_check) {
		uint8_t *field = eth + LB_ETH_LEN + front->l4_check;
		const uint16_t check = lb_csum_apply(lb_load16(field), front->addr_diff);

		lb_store16(field, front->udp && !check ? 0xffff : check);
	}
	return eth;
}

/* Sends this thread's front, which is a whole IPv6 packet, back in place of the frame. */
static inline void burst_answer6(struct forwarder *f, BURST_FRAME *m, bool tunnelled, uint8_t reason, struct forwarded *done)
{
	const struct lb_packet6 *p6 = &f->env.packet6;
	uint8_t *eth = burst_put_front(m, &p6->front);

	if (!eth) {
		burst_drop_for_room(f, m);
	} else if (tunnelled) {
		burst_send_by6(f, m, burst_find_hop6(f, &p6->client), &p6->client, reason, done);
	} else {
		lb_swap_macs(eth);
		burst_send(m, reason, done);
	}
}
#endif
