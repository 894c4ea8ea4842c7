// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
/* Balancers for connections_test.py. The first routes each IPv4 packet back as it is, and each other one has a fault. */
#include <linux/bpf.h>
/* order matters */
#include <bpf/bpf_helpers.h>

#include "lbtables/packet/lb_packet.h"

/* The TCP header of a segment with this flag, or NULL. */
lb_inline uint8_t *with_flag(const struct xdp_md *ctx, uint8_t flag)
{
	uint8_t *tcp = (uint8_t *)(long)ctx->data + LB_AT_L4;

	if (tcp + LB_TCP_MIN > (uint8_t *)(long)ctx->data_end)
		return (uint8_t *)0;
	return tcp[LB_TCP_FLAGS] & flag ? tcp : (uint8_t *)0;
}

lb_inline int send_back(const struct xdp_md *ctx)
{
	uint8_t *data = (uint8_t *)(long)ctx->data;

	if (data + LB_ETH_LEN > (uint8_t *)(long)ctx->data_end)
		return XDP_DROP;
	lb_copy_mac(data, data + LB_ETH_SOURCE);
	return XDP_TX;
}

SEC("xdp")
int routes(struct xdp_md *ctx)
{
	return send_back(ctx);
}

SEC("xdp")
int drops_syns(struct xdp_md *ctx)
{
	return with_flag(ctx, LB_TCP_SYN) ? XDP_DROP : send_back(ctx);
}

/* The bytes are right, so only the verdict tells. */
SEC("xdp")
int drops_fins(struct xdp_md *ctx)
{
	const int verdict = send_back(ctx);

	return with_flag(ctx, LB_TCP_FIN) ? XDP_DROP : verdict;
}

SEC("xdp")
int keeps_macs(struct xdp_md *ctx)
{
	return with_flag(ctx, LB_TCP_FIN) ? XDP_TX : send_back(ctx);
}

SEC("xdp")
int corrupts(struct xdp_md *ctx)
{
	uint8_t *tcp = with_flag(ctx, LB_TCP_FIN);

	if (tcp)
		tcp[LB_TCP_CHECK] ^= 1;
	return send_back(ctx);
}

char LICENSE[] SEC("license") = "Dual BSD/GPL";
