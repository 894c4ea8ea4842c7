/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_IPV6_STEER_H
#define FL_BPF_IPV6_STEER_H
/* As bpf/steer.h, for IPv6 clients. Packets with extension headers stay with the kernel. */
#include "bpf/ipv6/common.h"
#include "bpf/steer_sockets.h"
#include "lbtables/mesh/lb_fast6.h"

static __always_inline bool fl_returns_elsewhere6(struct xdp_md *ctx, const struct lb_config *config, const uint8_t *ip)
{
	const int found = fl_lookup_route6(ctx, lb_addr6_load(ip + LB_IP6_SADDR), lb_addr6_load(ip + LB_IP6_DADDR));

	return fl_leaves_elsewhere(config, FL_CPU(fib), found);
}

/* Does the forwarder take the frame? */
lb_global int fl_steered6(struct xdp_md *ctx)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const uint8_t *data = (const uint8_t *)(long)ctx->data, *end = (const uint8_t *)(long)ctx->data_end;
	const uint8_t *ip = data + LB_AT_IP, *inner = ip + LB_OUTER_LEN;
	const struct lb_address6 *address;
	struct lb_env env = {0};
	struct lb_addr6 client;
	uint32_t id;

	if (!config || config->flags & LB_CONFIG_OUTGOING || data + LB_AT_L4_6 + LB_UDP_LEN > end || data + FL_STEER_LENGTH < end)
		return 0;
	if (lb_load16(data + LB_ETH_TYPE) != LB_ETHERTYPE_IPV6_BE) {
		if (inner + LB_IP6_LEN > end || !lb_is_mesh_mac(data + LB_OUTER_LEN, LB_MAC_RETURN))
			return 0;
		if (config->flags & LB_CONFIG_ROUTES && fl_returns_elsewhere6(ctx, config, inner))
			return 0;
		client = lb_addr6_load(inner + LB_IP6_DADDR);
		address = lb_address6_find(&env, config, client, &id);
		return (uint8_t)client.half[0] != 0xfe /* link-local */ && !(address && address->flags & LB_ADDRESS6_OWN);
	}
	if (ip[LB_IP6_NEXT] != LB_PROTO_TCP && ip[LB_IP6_NEXT] != LB_PROTO_UDP)
		return 0;
	address = lb_address6_find(&env, config, lb_addr6_load(ip + LB_IP6_DADDR), &id);
	return address && address->flags & LB_ADDRESS6_OWN &&
	       lb_port_read(&env, lb_port_index(lb_load16(data + LB_AT_L4_6 + LB_L4_DPORT), ip[LB_IP6_NEXT] == LB_PROTO_UDP),
			    lb_handle(id))
		       .flags &
		   LB_PORT_STEER;
}

static __always_inline bool fl_is_for_forwarder6(struct xdp_md *ctx)
{
	const uint32_t queue = ctx->rx_queue_index;

	return fl_steers && fl_steered6(ctx) && bpf_map_lookup_elem(&xsks_map, &queue);
}
#endif
