// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
/* lb_direct6 in XDP. It sends whole TCP and UDP that leaves by the uplink to a resolved next hop, and passes all else to tc. */
#define LB_ENV_SKB       0
#define LB_ENV_TASKS     1
#define LB_ENV_RESOLVES  0
#define LB_ENV_SEQUENCES 0
#define LB_ENV_HAS_IPV6  1
#define LB_ENV_HOOK      struct xdp_md
#define FL_DIRECTOR6

#include "bpf/calls.h"
#include "bpf/ipv6/director.h"
#include "bpf/ipv6/not_ours.h"
#include "bpf/vlan.h"

/* Gives the packet this CPU's front and the EtherType for it. The Ethernet addresses are undefined then. 0: it failed. */
lb_global int fl_xdp_put_front(struct xdp_md *ctx)
{
	struct lb_packet6 *p6 = FL_CPU(packet6);
	uint8_t *data, *check;
	uint64_t length;
	uint16_t sum;

	if (bpf_xdp_adjust_head(ctx, p6->front.replaces - p6->front.length))
		return 0;
	length = lb_syn_within(p6->front.length, LB_IP_MIN, sizeof(p6->front.bytes));
	if (!length || bpf_xdp_store_bytes(ctx, LB_ETH_LEN, p6->front.bytes, (uint32_t)length))
		return 0;
	data = (uint8_t *)(long)ctx->data;
	check = data + LB_ETH_LEN + lb_bounded(p6->front.l4_check, LB_HEADER6_MAX);
	if (data + LB_ETH_LEN > (uint8_t *)(long)ctx->data_end || check + 2 > (uint8_t *)(long)ctx->data_end)
		return 0;
	lb_store16(data + LB_ETH_TYPE, p6->front.bytes[0] >> 4 == 6 ? LB_ETHERTYPE_IPV6_BE : LB_ETHERTYPE_IPV4_BE);
	sum = lb_csum_apply(lb_load16(check), p6->front.addr_diff);
	if (p6->front.l4_check)
		lb_store16(check, p6->front.udp && !sum ? 0xffff : sum);
	return 1;
}

/* Writes the Ethernet addresses of the packet's way out into fl_cpu.directed.fib. 0: tc has to find it. */
lb_global int fl_direct6_way(struct xdp_md *ctx)
{
	const struct lb_director *director = FL_LOOKUP(fl_director, 0);
	const struct lb_directed6 *d6 = FL_CPU(directed6);
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	struct fl_directed *s = FL_CPU(directed);
	const struct lb_server *server;
	uint64_t hop;

	if (!director || !config || !d6->plain)
		return 0;
	if (s->d.flow.conn.word & LB_CONN_REPLY)
		return fl_direct6_fib(ctx) == BPF_FIB_LKUP_RET_SUCCESS && s->fib.ifindex == config->uplink_ifindex &&
		       lb_direct6_fit(&s->d, d6, UINT16_MAX, LB_DIRECT_TO_CLIENT) == LB_DIRECT_TO_CLIENT;
	server = FL_LOOKUP(fl_servers, lb_conn_server(s->d.flow.conn.word));
	hop = server ? lb_read_once(&server->hop) : 0;
	lb_copy_mac(s->fib.dmac, (const uint8_t *)&hop);
	lb_copy_mac(s->fib.smac, (const uint8_t *)&director->mac);
	return (hop & LB_HOP_UPLINK) != 0;
}

/* Carries out the verdict of a lookup. Returns an action of XDP. */
lb_global int fl_direct6_act(struct xdp_md *ctx, int action)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct lb_packet6 *p6 = FL_CPU(packet6);
	struct fl_directed *s = FL_CPU(directed);
	struct lb_env env = {0};
	uint8_t *data;

	if (!config)
		return XDP_PASS;
	if (action == LB_DIRECT_TO_SERVER || action == LB_DIRECT_TO_CLIENT)
		action = lb_direct6_route(&env, &s->d);
	if (action != LB_DIRECT_DROP && ((action != LB_DIRECT_TO_SERVER && action != LB_DIRECT_TO_CLIENT) || !fl_direct6_way(ctx)))
		return XDP_PASS;
	if (config->is_watched)
		fl_watch_arrival(ctx, (uint32_t)action, LB_ETH_LEN);
	if (action == LB_DIRECT_DROP) {
		lb_direct_report_refusal(&env, &s->d);
		lb_env_count(&env, s->d.reason);
		return XDP_DROP;
	}
	if (!fl_direct6_rewrite(ctx) || (p6->front.length && !fl_xdp_put_front(ctx)))
		return XDP_DROP;
	data = (uint8_t *)(long)ctx->data;
	if (data + LB_ETH_LEN > (uint8_t *)(long)ctx->data_end)
		return XDP_DROP;
	lb_copy_mac(data, s->fib.dmac);
	lb_copy_mac(data + LB_ETH_SOURCE, s->fib.smac);
	if (config->is_watched)
		fl_watch_departure(ctx);
	return fl_xmit(config, ctx->ingress_ifindex);
}

/* Parses an IPv6 frame. Returns 0, XDP_PASS or FL_NOT_DIRECTED. */
lb_global int fl_direct6_parse(struct xdp_md *ctx)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);

	if (!config || !lb_parse6(&(struct lb_env){0}, ctx, LB_ETH_LEN, false))
		return FL_NOT_DIRECTED;
	return FL_CPU(packet6)->fragment_be || ((config->flags & LB_CONFIG_OUTGOING) && fl_answers_outgoing6(ctx)) ? XDP_PASS : 0;
}

static __always_inline bool fl_is_addressed(const struct xdp_md *ctx)
{
	const struct lb_director *director = FL_LOOKUP(fl_director, 0);
	const uint8_t *data = (const uint8_t *)(long)ctx->data;

	return director && data + LB_ETH_LEN <= (const uint8_t *)(long)ctx->data_end && lb_load_mac(data) == director->mac;
}

/* As fl_direct_fast, for an IPv6 frame. */
lb_global int fl_direct6_fast(struct xdp_md *ctx)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct lb_director *director = FL_LOOKUP(fl_director, 0);
	const struct lb_frame frame = FL_DIRECT6_FRAME(ctx);
	struct lb_directed6 *d6 = FL_CPU(directed6);
	const struct lb_server *server;
	struct lb_env env = {0};
	struct lb_directed d;
	int action;

	if (!config || !director || (config->flags & LB_CONFIG_OUTGOING) || config->is_watched)
		return LB_DIRECT_UNDECIDED;
	action = lb_direct6_fast(&env, config, director, &frame, &d, d6, &server);
	if (action == LB_DIRECT_TO_CLIENT && lb_node_port_stops_datagram(&env, ctx, &d.flow.conn))
		return LB_DIRECT_UNDECIDED;
	if (action == LB_DIRECT_TO_SERVER) {
		const uint64_t hop = lb_read_once(&server->hop);

		if (!(hop & LB_HOP_UPLINK))
			return XDP_PASS;
		lb_direct_write_ethernet(frame.data, director, hop);
		lb_store16(frame.data + LB_ETH_TYPE, LB_ETHERTYPE_IPV6_BE);
	} else if (action == LB_DIRECT_TO_CLIENT) {
		const uint32_t length = lb_direct6_fast_payload(frame.data) + LB_IP6_LEN;
		const struct fl_route6 *route = fl_route6_of(ctx, &d6->from, &d6->to, d.flow.conn.to_ports, length);

		if (!route || route->ifindex != config->uplink_ifindex)
			return XDP_PASS;
		lb_copy_mac(frame.data, route->macs);
		lb_copy_mac(frame.data + LB_ETH_SOURCE, route->macs + LB_ETH_SOURCE);
	} else {
		return action == LB_DIRECT_SKIP ? FL_NOT_DIRECTED : LB_DIRECT_UNDECIDED;
	}
	lb_direct6_forward_fast(&env, frame.data, &d, d6, &(struct lb_verdict){0});
	return fl_xmit(config, ctx->ingress_ifindex);
}

/* An action of XDP, or FL_NOT_DIRECTED. */
static __always_inline int fl_direct6_untagged(struct xdp_md *ctx)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const uint8_t *data = (const uint8_t *)(long)ctx->data;
	int action;

	if (!config || (config->flags & LB_CONFIG_NEEDS_KERNEL) || data + LB_AT_L4 > (const uint8_t *)(long)ctx->data_end)
		return XDP_PASS;
	if (lb_load16(data + LB_ETH_TYPE) != LB_ETHERTYPE_IPV6_BE)
		return fl_direct6_act(ctx, fl_direct6_open(ctx, fl_direct6_resume(ctx, 0), 0));
	action = fl_direct6_fast(ctx);
	if (action != LB_DIRECT_UNDECIDED)
		return action;
	action = fl_direct6_parse(ctx);
	if (action)
		return action;
	action = fl_direct6_open(ctx, fl_direct6_find(ctx, fl_is_addressed(ctx)), 0);
	return action == LB_DIRECT_SKIP ? FL_NOT_DIRECTED : fl_direct6_act(ctx, action);
}

static __always_inline int fl_direct6_tagged(struct xdp_md *ctx, void *calls)
{
	const uint32_t tag_be = fl_vlan_be ? fl_vlan_pop(ctx) : 0;
	const int action = fl_direct6_untagged(ctx);

	if (action != FL_NOT_DIRECTED)
		return fl_vlan_be ? fl_vlan_finish(ctx, action, tag_be) : action;
	if (fl_vlan_be && fl_vlan_finish(ctx, XDP_PASS, tag_be) != XDP_PASS)
		return XDP_DROP;
	bpf_tail_call(ctx, calls, FL_IPV6_UPLINK);
	return XDP_PASS;
}

SEC("xdp.frags")
int fl_direct6(struct xdp_md *ctx)
{
	return fl_direct6_tagged(ctx, &fl_ipv6_xdp);
}

/* The same for a caller in libxdp's dispatcher. */
SEC("xdp")
int fl_direct6_dispatched(struct xdp_md *ctx)
{
	return fl_direct6_tagged(ctx, &fl_ipv6_xdp_dispatched);
}

char LICENSE[] SEC("license") = "Dual BSD/GPL";
