/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_STEER_H
#define FL_BPF_STEER_H
/*
 * Beside fairlead-dpdk: what that forwarder takes goes to its AF_XDP sockets, all else is decided here.
 * When it dies its sockets leave the map, and the next frame is decided here too.
 * The program therefore stays attached whatever happens to the forwarder.
 */
#include "bpf/steer_director.h"
#include "bpf/steer_sockets.h"
#include "bpf/uplink.h"

/* An IPv4 reply for another host. IPv6's program steers its own replies. */
static __always_inline bool fl_returns_to_client(const struct lb_config *config, const uint8_t *data, const uint8_t *end)
{
	const uint8_t *ip = data + LB_OUTER_LEN + LB_AT_IP;

	return ip + LB_IP_MIN <= end && lb_is_mesh_mac(data + LB_OUTER_LEN, LB_MAC_RETURN) &&
	       lb_load16(data + LB_OUTER_LEN + LB_ETH_TYPE) == LB_ETHERTYPE_IPV4_BE &&
	       lb_load32(ip + LB_IP_DADDR) != config->tunnel_be && !fl_may_be_task(lb_load32(ip + LB_IP_DADDR));
}

/* Is the tunnelled reply's client behind another interface? */
lb_global int fl_returns_elsewhere(struct xdp_md *ctx)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const uint8_t *ip = (const uint8_t *)(long)ctx->data + LB_OUTER_LEN + LB_AT_IP;
	struct bpf_fib_lookup fib = {.family = 2 /* AF_INET */};

	if (!config || ip + LB_IP_MIN > (const uint8_t *)(long)ctx->data_end)
		return 0;
	fib.ifindex = config->uplink_ifindex;
	fib.ipv4_src = lb_load32(ip + LB_IP_SADDR);
	fib.ipv4_dst = lb_load32(ip + LB_IP_DADDR);
	fl_fib_describe(&fib, ip, (const uint8_t *)(long)ctx->data_end);
	return fl_leaves_elsewhere(config, &fib, bpf_fib_lookup(ctx, &fib, sizeof(fib), 0));
}

/*
 * TCP and UDP for a published port none of whose tasks is here, and replies on their way back. Not
 * fragments (the later ones say no port), not what a socket's buffers have no room for. The director comes first.
 */
static __always_inline bool fl_steered(struct xdp_md *ctx)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const uint8_t *data = (const uint8_t *)(long)ctx->data;
	const uint8_t *end = (const uint8_t *)(long)ctx->data_end, *ip = data + LB_ETH_LEN;
	struct lb_env env = {0};
	uint16_t dport_be;
	int directed;
	bool udp;

	if (!config || config->flags & LB_CONFIG_NEEDS_KERNEL || data + 58 > end || data + FL_STEER_LENGTH < end ||
	    lb_load16(data + 12) != LB_ETHERTYPE_IPV4_BE || ip[0] != 0x45 ||
	    lb_load16(ip + 6) & LB_BE16(0x3fff))
		return false;
	if (config->is_watched) /* only the kernel's programs can show a packet */
		return false;
	udp = ip[9] == LB_PROTO_UDP;
	if (!udp && ip[9] != LB_PROTO_TCP)
		return false;
	if (config->flags & LB_CONFIG_OUTGOING && fl_answers_outgoing(ctx))
		return false;
	directed = fl_directs ? fl_steer_director(ctx) : FL_STEER_SKIP;
	if (directed != FL_STEER_SKIP)
		return directed == FL_STEER_FORWARDER;
	if (!lb_is_own(&env, config, lb_load32(ip + 16)))
		return false;
	dport_be = lb_load16(ip + LB_IP_MIN + 2);
	if (udp && dport_be == config->vxlan_port_be && lb_load32(ip + 16) == config->tunnel_be)
		return fl_returns_to_client(config, data, end) && !(config->flags & LB_CONFIG_ROUTES && fl_returns_elsewhere(ctx));
	return lb_port_read(&env, lb_port_index(dport_be, udp), lb_load32(ip + 16)).flags & LB_PORT_STEER;
}

SEC("xdp.frags")
int fl_uplink_steer(struct xdp_md *ctx)
{
	uint32_t queue = ctx->rx_queue_index;
	int action;

	if (fl_steered(ctx) && bpf_map_lookup_elem(&xsks_map, &queue))
		return (int)bpf_redirect_map(&xsks_map, queue, 0);
	action = !fl_is_ipv6(ctx) ? fl_direct_first(ctx) : fl_directs ? FL_DIRECT_IPV6 : FL_IPV6;
	if (action == FL_NOT_DIRECTED)
		action = fl_decide(ctx);
	return fl_is_call(action) ? fl_xdp_call_ipv6(ctx, action) : action;
}
#endif
