/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_HELD_H
#define FL_BPF_HELD_H
/*
 * Fragments that came before the first fragment of their datagram, which alone has the ports. tc keeps copies, and
 * sends them on when the first one comes. The table takes memory only for what it holds, and when it is full the oldest
 * fragment gives way.
 */
#include "bpf/env.h"

enum { FL_HELD_OF_DATAGRAM = 64 }; /* 64 KiB in fragments of 1 KiB */
#define FL_HELD_NS 2000000000ULL
/* The barriers keep the two comparisons apart: Linux 6.1 learns no bounds from the single one that clang makes of them. */
#define FL_HELD_FITS(length)                          \
	(({ asm volatile(""                           \
			 : "+r"(length)); }),      \
	 (length) >= LB_IP_MIN && (({ asm volatile("" \
						   : "+r"(length)); }), (length) <= FL_HELD_BYTES))

static __always_inline struct fl_held *fl_held_find(const struct fl_held_key *key)
{
	struct fl_held *held = bpf_map_lookup_elem(&fl_held, key);

	return held && bpf_ktime_get_coarse_ns() - held->at_ns < FL_HELD_NS ? held : 0;
}

lb_global int fl_has_held(const struct lb_fragment_key *datagram)
{
	return datagram && fl_held_find(&(struct fl_held_key){*datagram, 0});
}

/* False: the frame's packet is too long. */
static __always_inline bool fl_held_from_frame(struct __sk_buff *skb, struct fl_held *copy)
{
	uint64_t length = skb->len - LB_ETH_LEN;

	if (!FL_HELD_FITS(length) || bpf_skb_load_bytes(skb, LB_ETH_LEN, copy->packet, (uint32_t)length))
		return false;
	copy->length = (uint32_t)length;
	return true;
}

/* Keeps a copy of the frame's packet. The caller drops the frame. */
lb_global int fl_hold(struct __sk_buff *skb, const struct lb_fragment_key *datagram)
{
	struct fl_held *copy = FL_CPU(held);
	struct fl_held_key key, oldest = {0};

	if (!datagram)
		return 0;
	key = (struct fl_held_key){*datagram, 0};
	LB_NO_UNROLL
	for (int i = 0; i < FL_HELD_OF_DATAGRAM && fl_held_find(&key); i++)
		key.number++;
	if (key.number == FL_HELD_OF_DATAGRAM)
		return 0;
	if (!fl_held_from_frame(skb, copy))
		return 0;
	copy->at_ns = bpf_ktime_get_coarse_ns();
	if (bpf_map_push_elem(&fl_held_order, &key, 0)) {
		if (!bpf_map_pop_elem(&fl_held_order, &oldest))
			bpf_map_delete_elem(&fl_held, &oldest);
		if (bpf_map_push_elem(&fl_held_order, &key, 0))
			return 0;
	}
	bpf_map_update_elem(&fl_held, &key, copy, BPF_ANY);
	return 0;
}

/* Not by bpf_skb_change_tail, which refuses a frame that a virtual link has marked as encapsulated. */
static __always_inline bool fl_held_resize(struct __sk_buff *skb, uint32_t length)
{
	enum { STEP_MAX = 0xfff }; /* the helper's limit */

	for (int i = 0; i <= FL_HELD_BYTES / STEP_MAX && skb->len != length; i++) {
		const int more = (int)(length - skb->len);

		if (bpf_skb_adjust_room(skb, more > STEP_MAX ? STEP_MAX : more < -STEP_MAX ? -STEP_MAX : more, BPF_ADJ_ROOM_MAC, 0))
			return false;
	}
	return skb->len == length;
}

/* False: the frame is damaged. */
static __always_inline bool fl_held_to_frame(struct __sk_buff *skb, const struct fl_held *held)
{
	uint64_t length;

	if (!fl_held_resize(skb, LB_ETH_LEN + held->length))
		return false;
	length = held->length;
	return FL_HELD_FITS(length) && !bpf_skb_store_bytes(skb, LB_ETH_LEN, held->packet, (uint32_t)length, BPF_F_RECOMPUTE_CSUM);
}

/* Makes the frame a held fragment, with the source address saddr_be unless that is 0. Returns 0 if there is none. */
lb_global int fl_held_take(struct __sk_buff *skb, const struct fl_held_key *wanted, uint32_t saddr_be)
{
	struct fl_held_key key; /* Linux 6.1 takes no argument's memory as a key */
	struct fl_held *held;
	uint8_t *ip;
	bool taken;

	if (!wanted)
		return 0;
	key = *wanted;
	held = fl_held_find(&key);
	if (!held)
		return 0;
	ip = held->packet;
	if (saddr_be) {
		lb_store16(ip + LB_IP_CHECK,
			   lb_csum_apply(lb_load16(ip + LB_IP_CHECK), lb_diff32(lb_load32(ip + LB_IP_SADDR), saddr_be)));
		lb_store32(ip + LB_IP_SADDR, saddr_be);
	}
	taken = fl_held_to_frame(skb, held);
	bpf_map_delete_elem(&fl_held, &key);
	return taken;
}

/* Makes the frame each held fragment in turn, and sends it as bpf_clone_redirect does with these flags. */
static __always_inline void fl_held_send(struct __sk_buff *skb, const struct lb_fragment_key *datagram, uint32_t ifindex,
					 uint32_t flags, uint32_t saddr_be)
{
	struct fl_held_key key = {*datagram, 0};

	LB_NO_UNROLL
	for (uint32_t i = 0; i < FL_HELD_OF_DATAGRAM; i++) {
		key.number = i;
		if (!fl_held_take(skb, &key, saddr_be))
			break;
		bpf_clone_redirect(skb, ifindex, flags);
	}
}

/*
 * Sends the frame, a first fragment, and then the held fragments of its datagram out by an interface. The caller drops the frame.
 */
lb_global int fl_release(struct __sk_buff *skb, const struct lb_fragment_key *datagram, uint32_t ifindex, uint32_t saddr_be)
{
	if (!datagram)
		return 0;
	bpf_clone_redirect(skb, ifindex, 0);
	fl_held_send(skb, datagram, ifindex, 0, saddr_be);
	return 0;
}

/*
 * For a first fragment: the held ones arrive again on an interface, once the caller is done with the frame. That is left as it
 * was, unless the result is 0. One that is too long to be set aside releases nothing.
 *
 * The first fragment must not arrive again with them. Another one could slip in ahead of it and be held, and the two would then
 * take turns for ever. As it is, a fragment goes round at most once for each first fragment that comes.
 */
lb_global int fl_release_behind(struct __sk_buff *skb, const struct lb_fragment_key *datagram, uint32_t ifindex)
{
	struct fl_held *first = FL_CPU(held);

	if (!datagram || !fl_held_from_frame(skb, first))
		return 1;
	fl_held_send(skb, datagram, ifindex, BPF_F_INGRESS, 0);
	return fl_held_to_frame(skb, first);
}
#endif
