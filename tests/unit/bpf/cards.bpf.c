// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
/* Stand-ins for cards and their drivers (cards_test.c), and a program that runs long (grace_test.c). */
#include <stdbool.h>
#include <stdint.h>
/* order matters */
#include <linux/bpf.h>
#include <linux/pkt_cls.h>
/* order matters */
#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>

uint16_t stripped_tag; /* travels beside the frame; 0: none */
bool checksum_good;    /* the card vouches for the first transport checksum */
uint32_t seen_in_front, seen_behind;

/* At the wire's far end. A veth keeps what is beside the frame, as a driver takes it from a descriptor. */
SEC("tc")
int card(struct __sk_buff *skb)
{
	if (stripped_tag)
		bpf_skb_vlan_push(skb, bpf_htons(0x8100), stripped_tag);
	if (checksum_good)
		bpf_csum_level(skb, BPF_CSUM_LEVEL_INC);
	return TC_ACT_OK;
}

/* In front of the mesh's filter: a driver that loses XDP's metadata. */
SEC("tc")
int in_front(struct __sk_buff *skb)
{
	uint64_t *meta = (uint64_t *)(long)skb->data_meta;

	if (meta + 1 <= (uint64_t *)(long)skb->data)
		*meta = 0;
	__sync_fetch_and_add(&seen_in_front, 1);
	return TC_ACT_UNSPEC;
}

/* Behind it: an administrator's policer. */
SEC("tc")
int behind(struct __sk_buff *skb)
{
	(void)skb;
	__sync_fetch_and_add(&seen_behind, 1);
	return TC_ACT_SHOT;
}

enum { SPIN_NS = 100 * 1000 * 1000, SPINS_MAX = 1 << 23 };
volatile bool spin_began, spin_ended;

static long is_over(uint32_t index, const uint64_t *until)
{
	(void)index;
	return bpf_ktime_get_ns() > *until;
}

SEC("tc")
int spin(struct __sk_buff *skb)
{
	uint64_t until = bpf_ktime_get_ns() + SPIN_NS;

	(void)skb;
	spin_began = true;
	bpf_loop(SPINS_MAX, is_over, &until, 0);
	spin_ended = true;
	return TC_ACT_OK;
}

char LICENSE[] SEC("license") = "Dual BSD/GPL";
