/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_IPV6_SKB_H
#define FL_BPF_IPV6_SKB_H
/* As bpf/skb.h, for IPv6 clients. */
#include "bpf/ipv6/common.h"
#include "bpf/ipv6/ipsec.h"
#include "bpf/release.h"
#include "bpf/wireguard.h"
#include "lbtables/director/lb_conn6.h"
#include "lbtables/director/lb_filter.h"
#include "lbtables/packet/lb_translate.h"

/* After the decision has rewritten a packet in place. IPv6 has no header checksum that would keep the sum of an skb with
 * CHECKSUM_COMPLETE right. */
static __always_inline void fl_skb_checksum6(struct __sk_buff *skb, const struct lb_verdict *v)
{
	const struct lb_packet6 *p6 = FL_CPU(packet6);

	bpf_csum_update(skb, p6->header_diff);
	fl_skb_checksum(skb, v);
}

/* Gives the packet this CPU's front, in either family. 0: it is to be dropped. */
lb_global int fl_skb_put_front(struct __sk_buff *skb)
{
	struct lb_packet6 *p6 = FL_CPU(packet6);
	struct lb_front *front;
	uint16_t type_be;
	uint64_t length;
	int growth;

	front = &p6->front;
	type_be = front->bytes[0] >> 4 == 6 ? LB_ETHERTYPE_IPV6_BE : LB_ETHERTYPE_IPV4_BE;
	growth = front->length - front->replaces;
	/* The helper refuses an skb that is marked as tunnelled. Its rest then follows as link padding. */
	if (front->ends && bpf_skb_change_tail(skb, LB_ETH_LEN + (uint32_t)front->replaces, 0) && skb->gso_size)
		return 0;
	if (skb->protocol != type_be) {
		if (bpf_skb_change_proto(skb, type_be, 0))
			return 0;
		growth += type_be == LB_ETHERTYPE_IPV6_BE ? -LB_IP6_GROWTH : LB_IP6_GROWTH;
	}
	if (growth && bpf_skb_adjust_room(skb, growth, BPF_ADJ_ROOM_MAC, BPF_F_ADJ_ROOM_FIXED_GSO))
		return 0;
	length = lb_syn_within(front->length, LB_IP_MIN, sizeof(front->bytes));
	if (!length || bpf_skb_store_bytes(skb, LB_ETH_LEN, front->bytes, (uint32_t)length, BPF_F_RECOMPUTE_CSUM) ||
	    bpf_skb_store_bytes(skb, LB_ETH_TYPE, &type_be, sizeof(type_be), 0))
		return 0;
	return !front->l4_check || !bpf_l4_csum_replace(skb, LB_ETH_LEN + (uint32_t)front->l4_check, 0, front->addr_diff,
							BPF_F_PSEUDO_HDR | (front->udp ? BPF_F_MARK_MANGLED_0 : 0));
}

/* The table of addresses need not have all of the machine's. The filter exists from the node's first server on. */
lb_global int fl_client6_is_machine(void)
{
	const struct lb_director *director = FL_LOOKUP(fl_director, 0);
	const struct lb_packet6 *p6 = FL_CPU(packet6);

	return director && lb_is_machines_address(FL_LOOKUP(fl_director_state, 0), lb_conn_name(director, p6->client));
}

/* To the current packet's client, by the node's routes. */
lb_global int fl_skb_to_client6(struct __sk_buff *skb)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct bpf_fib_lookup *fib = FL_CPU(fib);
	const int found = fl_route6(skb);

	if (!config)
		return TC_ACT_SHOT;
	if (fl_ipsec6_withholds(skb, config))
		return fl_ipsec_drop();
	if (found == BPF_FIB_LKUP_RET_SUCCESS || found == BPF_FIB_LKUP_RET_NO_NEIGH || found == BPF_FIB_LKUP_RET_FRAG_NEEDED)
		return fl_redirect_by(fib);
	if (lb_client6_flags(&(struct lb_env){0}) & LB_ADDRESS6_OWN)
		return fl_skb_to_loopback(skb);
	if (found != BPF_FIB_LKUP_RET_NOT_FWDED && found != BPF_FIB_LKUP_RET_FWD_DISABLED)
		return TC_ACT_SHOT;
	if (fl_client6_is_machine())
		return fl_skb_to_loopback(skb);
	/* The helper takes no link-local client, misses the uplink's own rules, and needs loopback to forward. */
	return (int)bpf_redirect_neigh(config->uplink_ifindex, (void *)0, 0, 0);
}

/* The frame, without a tunnel, becomes the ICMPv6 error about it. by_route: else it goes back where it came from. */
lb_global int fl_skb_icmp6(struct __sk_buff *skb, uint32_t kind, uint32_t mtu, uint32_t by_route)
{
	uint8_t *data;

	if (!fl_icmp_allowed() || !lb_make_icmp6(&(struct lb_env){0}, skb, LB_ETH_LEN, kind, mtu) || !fl_skb_put_front(skb))
		return TC_ACT_SHOT;
	if (by_route)
		return fl_skb_to_client6(skb);
	data = (uint8_t *)(long)skb->data;
	if (data + LB_ETH_LEN > (uint8_t *)(long)skb->data_end)
		return TC_ACT_SHOT;
	lb_swap_macs(data);
	return (int)bpf_redirect(skb->ifindex, 0);
}

/* A rewritten packet, without a tunnel, to its task. task_id may have LB_TASK_TRANSLATED. */
lb_global int fl_skb_deliver6(struct __sk_buff *skb, uint32_t task_id)
{
	const struct lb_task *task = FL_LOOKUP(fl_tasks, task_id % LB_TASKS_MAX);
	const struct lb_packet6 *p6 = FL_CPU(packet6);
	struct lb_env env = {0};

	if (!task)
		return TC_ACT_SHOT;
	if (task_id & LB_TASK_TRANSLATED && (!lb_parse6(&env, skb, LB_ETH_LEN, false) ||
					     !lb_to_ipv4(&env, skb, p6->pseudo_be, task->addr_be) || !fl_skb_put_front(skb)))
		return TC_ACT_SHOT;
	return fl_skb_deliver(skb, task_id % LB_TASKS_MAX, false);
}

/* As fl_reorder, for the fragment that lb_parse6 has read. */
lb_global int fl_reorder6(struct __sk_buff *skb, uint32_t side)
{
	const struct lb_packet6 *p6 = FL_CPU(packet6);
	struct lb_fragment_key key;

	key = (struct lb_fragment_key){(uint32_t)(p6->client_fold >> 32) ^ (uint32_t)p6->client_fold, p6->fragment_id_be,
				       (uint16_t)lb_handle_id(p6->handle_be), p6->proto, (uint8_t)(side | LB_SIDE_IPV6)};
	return fl_put_in_order(skb, &key, p6->fragment_be & LB_FRAGMENT6_OFFSET_BE, p6->total);
}

/* The kernel takes the header off again from a packet that passes. */
static __always_inline bool fl_skb_add_ethernet6(struct __sk_buff *skb)
{
	const uint8_t head[LB_ETH_LEN] = {[LB_ETH_TYPE] = 0x86, 0xdd};

	skb->cb[0] = 1;
	return !bpf_skb_change_head(skb, LB_ETH_LEN, 0) && !bpf_skb_store_bytes(skb, 0, head, sizeof(head), 0);
}

/* As fl_skb_tunnel. */
static __always_inline int fl_skb_tunnel6(struct __sk_buff *skb, const struct lb_config *config, union lb_backend *outer,
					  bool has_outer)
{
	lb_write_inner_ipv6((uint8_t *)outer);
	return fl_skb_tunnel(skb, config, outer, has_outer);
}
#endif
