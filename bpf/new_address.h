/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_NEW_ADDRESS_H
#define FL_BPF_NEW_ADDRESS_H
/*
 * An address that moves between nodes (keepalived) is the new one's kernel's some milliseconds
 * before the mesh knows it. What comes for published ports meanwhile would be reset, open
 * connections too, because no socket is theirs. It is dropped: its sender repeats it, and then the
 * mesh takes it.
 */
#include "bpf/env.h"
#include "lbtables/mesh/lb_uplink.h"

/* Is the address this machine's, and no socket listening or connected there? */
static __always_inline bool fl_is_nobodys(struct __sk_buff *skb, const struct lb_config *config,
					  const uint8_t *ip)
{
	struct bpf_sock_tuple tuple = {
	    .ipv4 = {.saddr = lb_load32(ip + 12),
		     .daddr = lb_load32(ip + 16),
		     .sport = lb_load16(ip + LB_IP_MIN),
		     .dport = lb_load16(ip + LB_IP_MIN + 2)},
	};
	/* As seen from the uplink: only there is forwarding sure to be on, without which nothing is
	 * said. */
	struct bpf_fib_lookup fib = {
	    .family = 2, /* AF_INET */
	    .ipv4_src = tuple.ipv4.saddr,
	    .ipv4_dst = tuple.ipv4.daddr,
	    .ifindex = config->uplink_ifindex,
	};
	struct bpf_sock *sk;

	/* So it says of broadcasts and of what it has no route for, too; none of them is answered
	 * by a reset. */
	if (bpf_fib_lookup(skb, &fib, sizeof(fib), 0) != BPF_FIB_LKUP_RET_NOT_FWDED)
		return false;
	sk = bpf_skc_lookup_tcp(skb, &tuple, sizeof(tuple.ipv4), BPF_F_CURRENT_NETNS, 0);
	if (sk)
		bpf_sk_release(sk);
	return !sk;
}

/* Asked about what is not the mesh's. Headers have been pulled. */
lb_global int fl_is_early(struct __sk_buff *skb)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const uint8_t *data = (const uint8_t *)(long)skb->data, *ip = data + LB_ETH_LEN;
	const uint64_t *until;
	struct lb_env env = {0};

	if (!config || ip + LB_IP_MIN + LB_TCP_MIN > (const uint8_t *)(long)skb->data_end ||
	    lb_load16(data + 12) != LB_ETHERTYPE_IPV4_BE || ip[0] != 0x45 ||
	    ip[9] != LB_PROTO_TCP || lb_load16(ip + 6) & LB_BE16(0x1fff) ||
	    !lb_port_read(&env, lb_port_index(lb_load16(ip + LB_IP_MIN + 2), false), lb_load32(ip + 16)).ring ||
	    lb_is_own(&env, config, lb_load32(ip + 16)))
		return 0;
	until = FL_LOOKUP(fl_follows, 0);
	if (!until || bpf_ktime_get_coarse_ns() > *until || !fl_is_nobodys(skb, config, ip))
		return 0;
	lb_env_count(&env, LB_REASON_DROP_NEW_ADDRESS);
	return 1;
}
#endif
