// SPDX-License-Identifier: BSD-2-Clause
/* tc ingress: takes the ipip or gue header off, for a server whose kernel has no tunnel devices. */
#include <linux/bpf.h>
#include <linux/in.h>
#include <linux/pkt_cls.h>

#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>

enum { ETH_LEN = 14, GUE_PORT = 6080, OTHER_GUE_PORT = 6081, GUE_LEN = 12 };

SEC("tc")
int unwrap(struct __sk_buff *skb)
{
	const int ipv6 = skb->protocol == bpf_htons(0x86dd), outer = ipv6 ? 40 : 20;
	__u8 protocol = 0;
	__u16 port_be = 0;
	int length = outer;

	if ((!ipv6 && skb->protocol != bpf_htons(0x0800)) || bpf_skb_load_bytes(skb, ETH_LEN + (ipv6 ? 6 : 9), &protocol, 1) ||
	    bpf_skb_load_bytes(skb, ETH_LEN + outer + 2, &port_be, sizeof(port_be)))
		return TC_ACT_OK;
	if (protocol == IPPROTO_UDP && (port_be == bpf_htons(GUE_PORT) || port_be == bpf_htons(OTHER_GUE_PORT)))
		length += GUE_LEN;
	else if (protocol != (ipv6 ? IPPROTO_IPV6 : IPPROTO_IPIP))
		return TC_ACT_OK;
	bpf_skb_adjust_room(skb, -length, BPF_ADJ_ROOM_MAC, 0);
	return TC_ACT_OK;
}
