/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_RELEASE_H
#define FL_BPF_RELEASE_H
/* Holds a fragment of either family that is ahead of its first one, and releases it behind that. */
#include "bpf/cutter_maps.h"
#include "bpf/held.h"
#include "lbtables/packet/lb_reorder.h"

enum { FL_IN_ORDER = -17 }; /* no action of tc */

/* For a first fragment. Returns FL_IN_ORDER or an action of tc. */
static __always_inline int fl_reorder_release(struct __sk_buff *skb, const struct lb_fragment_key *key)
{
	const struct fl_cutter *cutter = FL_LOOKUP(fl_cutters, 0);
	const struct lb_ipsec *ipsec = FL_LOOKUP(fl_ipsec, 0);
	const uint32_t mark = skb->mark;
	uint32_t ifindex = skb->ifindex;

	if (cutter && ipsec && ifindex == ipsec->device) /* fl_unwrap must not see a frame twice */
		ifindex = cutter->in;
	if (skb->cb[FL_CB_HAIRPIN])
		skb->mark = FL_CUT | FL_CUT_HAIRPIN;
	if (!fl_release_behind(skb, key, ifindex))
		return TC_ACT_SHOT;
	skb->mark = mark;
	return FL_IN_ORDER;
}

/* total: the fragment's IP length. Returns FL_IN_ORDER or an action of tc. */
static __always_inline int fl_put_in_order(struct __sk_buff *skb, const struct lb_fragment_key *key, bool later, uint32_t total)
{
	struct lb_env env = {0};

	if (!later) {
		lb_reorder_note(&env, key, 0);
		return fl_has_held(key) ? fl_reorder_release(skb, key) : FL_IN_ORDER;
	}
	/* The kernel may still have a use for a fragment that cannot be held. */
	if (!lb_reorder_is_early(&env, key, total) || skb->len - LB_ETH_LEN > FL_HELD_BYTES ||
	    fl_held_find(&(struct fl_held_key){*key, FL_HELD_OF_DATAGRAM - 1}))
		return FL_IN_ORDER;
	fl_hold(skb, key);
	lb_env_count(&env, LB_REASON_FRAGMENT_HELD);
	return TC_ACT_STOLEN;
}
#endif
