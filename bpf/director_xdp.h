/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_DIRECTOR_XDP_H
#define FL_BPF_DIRECTOR_XDP_H
/* The director in XDP. It sends what leaves by the uplink to a resolved next hop, and passes all else to tc. */
#include "bpf/director.h"
#include "bpf/xdp_frame.h"
#include "lbtables/director/lb_direct_syn.h"

static __always_inline int fl_xdp_to_server(struct xdp_md *ctx, const struct lb_director *director, const struct lb_directed *d,
					    const struct lb_server *server, uint64_t hop)
{
	const uint32_t headers = lb_tunnel_length(server->forward);
	uint8_t *data;

	if (headers && bpf_xdp_adjust_head(ctx, -(int)headers))
		return XDP_DROP;
	data = (uint8_t *)(long)ctx->data;
	if (data + LB_AT_L4 > (uint8_t *)(long)ctx->data_end)
		return XDP_DROP;
	lb_direct_write_ethernet(data, director, hop);
	if (headers)
		lb_direct_write_tunnel(data + LB_AT_IP, d, server, headers);
	if (headers == LB_GUE_LEN && data + LB_AT_IP + LB_GUE_LEN <= (uint8_t *)(long)ctx->data_end)
		lb_direct_write_gue(data + LB_AT_L4, d, server);
	return XDP_TX;
}

/* An action of XDP, or FL_NOT_DIRECTED, FL_DIRECT_OPEN, FL_DIRECT_TRACK or FL_DIRECT_HANDED_OVER. opened: as for lb_direct_find. */
lb_global int fl_direct(struct xdp_md *ctx, int opened)
{
	const struct lb_frame frame = fl_frame(ctx, (uint8_t *)(long)ctx->data, (uint8_t *)(long)ctx->data_end);
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct lb_director *director = FL_LOOKUP(fl_director, 0);
	struct fl_directed *s = FL_CPU(directed);
	const struct lb_server *server = (const struct lb_server *)0;
	struct lb_env env = {0};
	struct lb_verdict v;
	struct lb_ip p;
	uint64_t hop = 0;
	int action;

	if (!config || !director || (config->flags & LB_CONFIG_NEEDS_KERNEL) || frame.data + LB_AT_L4 > frame.end)
		return FL_NOT_DIRECTED;
	if (fl_is_left_to_order(&frame))
		return XDP_PASS;
	action = lb_direct_find(&env, config, director, &frame, lb_load_mac(frame.data) == director->mac, &p, &s->d, opened);
	if (action == LB_DIRECT_TO_SERVER) {
		server = lb_env_server(&env, lb_conn_server(s->d.flow.conn.word));
		hop = server ? lb_read_once(&server->hop) : 0;
		if (!server || !(hop & LB_HOP_UPLINK))
			return XDP_PASS;
	} else if (action == LB_DIRECT_TO_CLIENT) {
		if (fl_direct_fib(ctx, config, s, p.total) != BPF_FIB_LKUP_RET_SUCCESS || s->fib.ifindex != config->uplink_ifindex)
			return XDP_PASS;
	} else if (lb_direct_is_undecided(action)) {
		return action == LB_DIRECT_OPEN ? FL_DIRECT_OPEN : FL_DIRECT_TRACK;
	} else if (action == LB_DIRECT_IPV6) {
		return FL_DIRECT_HANDED_OVER;
	} else if (action != LB_DIRECT_DROP) {
		return action == LB_DIRECT_SKIP ? FL_NOT_DIRECTED : XDP_PASS;
	}
	if (config->is_watched)
		fl_watch_arrival(ctx, (uint32_t)action, LB_ETH_LEN);
	if (action == LB_DIRECT_DROP) {
		lb_direct_report_refusal(&env, &s->d);
		lb_env_count(&env, s->d.reason);
		return XDP_DROP;
	}
	lb_direct_forward(&env, &p, &s->d, !server, 1, &v);
	if (!server) {
		lb_copy_mac(frame.data, s->fib.dmac);
		lb_copy_mac(frame.data + LB_ETH_SOURCE, s->fib.smac);
	} else if (fl_xdp_to_server(ctx, director, &s->d, server, hop) != XDP_TX) {
		return XDP_DROP;
	}
	if (config->is_watched)
		fl_watch_departure(ctx);
	return fl_xmit(config, ctx->ingress_ifindex);
}

/* Sends a request that lb_direct_fast_fits. */
static __always_inline int fl_direct_send_fast(struct xdp_md *ctx, const struct lb_config *config,
					       const struct lb_director *director, uint8_t *data, struct lb_directed *d,
					       const struct lb_server *server)
{
	const uint64_t hop = lb_read_once(&server->hop);
	struct lb_env env = {0};
	struct lb_verdict v;
	struct lb_ip p;
	int action;

	if (!(hop & LB_HOP_UPLINK))
		return XDP_PASS;
	lb_barrier(); /* reading the packet again is cheaper than spilling its fields */
	p = lb_direct_fast_ip(data + LB_AT_IP, d->flow.conn.word);
	lb_direct_forward_fast(&env, &p, d, false, 1, &v);
	action = fl_xdp_to_server(ctx, director, d, server, hop);
	return action == XDP_TX ? fl_xmit(config, ctx->ingress_ifindex) : action;
}

static __always_inline int fl_direct_reply_fast(struct xdp_md *ctx, const struct lb_config *config, uint8_t *data,
						struct lb_directed *d)
{
	const struct fl_route *route = fl_route_of(ctx, &d->flow.conn, lb_swap16(lb_load16(data + LB_AT_IP + LB_IP_TOTAL)));
	struct lb_verdict v;
	struct lb_ip p;

	if (!route)
		return LB_DIRECT_UNDECIDED;
	if (route->ifindex != config->uplink_ifindex)
		return XDP_PASS;
	((struct lb_u64 *)data)->v = (uint64_t)lb_load32(route->macs + 4) << 32 | lb_load32(route->macs);
	lb_store32(data + 8, lb_load32(route->macs + 8));
	p = lb_direct_fast_ip(data + LB_AT_IP, d->flow.conn.word);
	lb_direct_forward_fast(&(struct lb_env){0}, &p, d, true, 1, &v);
	return fl_xmit(config, ctx->ingress_ifindex);
}

/* As fl_direct for the commonest packets, or LB_DIRECT_UNDECIDED. FL_DIRECT_OPEN: lb_direct_syn goes on. */
lb_global int fl_direct_fast(struct xdp_md *ctx)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct lb_director *director = FL_LOOKUP(fl_director, 0);
	const struct lb_server *server;
	struct lb_env env = {0};
	struct lb_directed d;
	union lb_port_word port;
	struct lb_frame frame;
	int action;

	if (!config || !director || (config->flags & (LB_CONFIG_NEEDS_KERNEL | LB_CONFIG_OUTGOING)) || config->is_watched)
		return LB_DIRECT_UNDECIDED;
	frame = fl_frame(ctx, (uint8_t *)(long)ctx->data, (uint8_t *)(long)ctx->data_end);
	action = lb_direct_fast(&env, config, director, &frame, &d, &server, &port);
	if (action == LB_DIRECT_TO_CLIENT && lb_node_port_stops_datagram(&env, ctx, &d.flow.conn))
		return LB_DIRECT_UNDECIDED;
	if (action == LB_DIRECT_TO_CLIENT)
		return fl_direct_reply_fast(ctx, config, frame.data, &d);
	if (action == LB_DIRECT_OPEN) {
		lb_direct_syn_describe(&env, &frame, port.port, &FL_CPU(directed)->d);
		return FL_DIRECT_OPEN;
	}
	if (action != LB_DIRECT_TO_SERVER)
		return action == LB_DIRECT_SKIP ? FL_NOT_DIRECTED : LB_DIRECT_UNDECIDED;
	return fl_direct_send_fast(ctx, config, director, frame.data, &d, server);
}

/* The same after lb_direct_decide has said LB_DIRECT_TO_SERVER. It spares a new flow's packet the second parse. */
lb_global int fl_direct_decided(struct xdp_md *ctx)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct lb_director *director = FL_LOOKUP(fl_director, 0);
	struct lb_directed *d = &FL_CPU(directed)->d;
	const struct lb_server *server = FL_LOOKUP(fl_servers, lb_conn_server(d->flow.conn.word));
	const struct lb_frame frame = fl_frame(ctx, (uint8_t *)(long)ctx->data, (uint8_t *)(long)ctx->data_end);

	if (!config || !director || !server || config->is_watched ||
	    (d->flow.conn.word & (LB_CONN_LOCAL | LB_CONN_COUNTED | LB_CONN_IPV6)) || !lb_direct_fast_kind(director, &frame) ||
	    !lb_direct_fast_fits(&(struct lb_env){0}, server, &frame))
		return LB_DIRECT_UNDECIDED;
	return fl_direct_send_fast(ctx, config, director, frame.data, d, server);
}
#endif
