// SPDX-License-Identifier: BSD-2-Clause
/* tc ingress: takes the ipip or gue header off, for a server whose kernel has no tunnel devices. */
#include <linux/bpf.h>
#include <linux/in.h>
#include <linux/pkt_cls.h>

#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>

enum { AT_PROTOCOL = 23, AT_PORT = 36, GUE_PORT = 6080, IPIP_LEN = 20, GUE_LEN = 32 };

SEC("tc")
int unwrap(struct __sk_buff *skb)
{
	__u8 protocol = 0;
	__u16 port_be = 0;

	if (skb->protocol != bpf_htons(0x0800) || bpf_skb_load_bytes(skb, AT_PROTOCOL, &protocol, sizeof(protocol)) ||
	    bpf_skb_load_bytes(skb, AT_PORT, &port_be, sizeof(port_be)))
		return TC_ACT_OK;
	if (protocol == IPPROTO_IPIP || (protocol == IPPROTO_UDP && port_be == bpf_htons(GUE_PORT)))
		bpf_skb_adjust_room(skb, protocol == IPPROTO_IPIP ? -IPIP_LEN : -GUE_LEN, BPF_ADJ_ROOM_MAC, 0);
	return TC_ACT_OK;
}
