/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_MESH_LB_TASK_FAST_H
#define FL_LBTABLES_MESH_LB_TASK_FAST_H
/*
 * lb_uplink for the packet that a task's node sees most: TCP in the middle of a connection, whole, without IP
 * options, whose flow is known; out of the tunnel, or taken in by this node itself. Does and says what lb_uplink
 * does, or nothing (*v is undefined then). The differential tests hold it to lb_uplink.
 */
#include "lbtables/mesh/lb_entry_fast.h"

/* Is it VXLAN of this mesh, straight from an entry node? The frame reaches past the inner IP header. */
lb_inline bool lb_task_fast_outer(const struct lb_config *config, const struct lb_frame *frame)
{
	const uint8_t *p = frame->data, *eth = p + LB_OUTER_LEN;
	const uint8_t *ip = p + LB_AT_IP, *source = eth + LB_ETH_SOURCE;
	const uint32_t total = lb_swap16(lb_load16(ip + LB_IP_TOTAL));
	const uint32_t udp = lb_swap16(lb_load16(p + LB_AT_L4 + LB_UDP_LENGTH));

	if ((lb_load32(p + LB_ETH_TYPE) & 0xffffff) != (LB_ETHERTYPE_IPV4_BE | LB_IP_PLAIN << 16) ||
	    ip[LB_IP_PROTO] != LB_PROTO_UDP ||
	    lb_load16(p + LB_AT_L4 + LB_L4_DPORT) != config->vxlan_port_be ||
	    lb_load32(ip + LB_IP_DADDR) != config->tunnel_be ||
	    (lb_load16(ip + LB_IP_FRAGMENT) & (LB_IP_MF_BE | LB_IP_OFFSET_BE)))
		return false;
	if (total != udp + LB_IP_MIN || total + LB_ETH_LEN > frame->length ||
	    !(lb_load32(p + LB_AT_VXLAN) & LB_VXLAN_FLAGS_BE) ||
	    (lb_load32(p + LB_AT_VXLAN + LB_VXLAN_VNI) & LB_VXLAN_VNI_MASK_BE) != config->vni_be)
		return false;
	return lb_is_mesh_mac(source, LB_MAC_ENTRY) && lb_load32(source + LB_MESH_MAC_WORD) == lb_load32(ip + LB_IP_SADDR) &&
	       !lb_is_mesh_mac(eth, LB_MAC_RETURN);
}

/* Such a frame with IPv4 inside: its way in and the task that it is for. */
lb_inline bool lb_task_fast_tunnel(struct lb_env *env, const struct lb_config *config,
				   const struct lb_frame *frame, uint32_t *via, uint32_t *task)
{
	const uint8_t *ip = frame->data + LB_AT_IP, *eth = frame->data + LB_OUTER_LEN;
	const uint32_t sender_be = lb_load32(ip + LB_IP_SADDR);
	const uint32_t daddr_be = lb_load32(eth + LB_AT_IP + LB_IP_DADDR);
	const uint32_t head = lb_load32(eth + LB_ETH_TYPE);

	/* Equal ECN bits need no look at RFC 6040. */
	if ((head & 0xffffff) != (LB_ETHERTYPE_IPV4_BE | LB_IP_PLAIN << 16) || ((ip[LB_IP_TOS] ^ (head >> 24)) & 3) ||
	    !lb_task_fast_outer(config, frame))
		return false;
	*via = lb_via_find(env, config, sender_be, sender_be); /* it is one of the nodes */
	if (*via && daddr_be != sender_be)
		*via = lb_via_find(env, config, daddr_be, sender_be);
	*task = lb_index_find(env, config, lb_load_mac(eth), LB_INDEX_TASK_MAC);
	return *via && *task;
}

/* Of TCP without IP options. */
lb_inline struct lb_ip lb_task_fast_ip(uint8_t *eth, uint32_t total)
{
	struct lb_ip q = {
	    .ip = eth + LB_ETH_LEN,
	    .l4 = eth + LB_ETH_LEN + LB_IP_MIN,
	    .check = eth + LB_ETH_LEN + LB_IP_MIN + LB_TCP_CHECK,
	    .sport_be = lb_load16(eth + LB_AT_L4 + LB_L4_SPORT),
	    .dport_be = lb_load16(eth + LB_AT_L4 + LB_L4_DPORT),
	    .total = (uint16_t)total,
	    .proto = LB_PROTO_TCP,
	    .ttl = eth[LB_AT_IP + LB_IP_TTL],
	};

	q.addrs = ((const struct lb_u64 *)(eth + LB_AT_IP + LB_IP_SADDR))->v;
	return q;
}

/* The segment inside a tunnelled frame, if it is whole TCP. */
lb_inline bool lb_task_fast_segment(uint8_t *p, struct lb_ip *q)
{
	uint8_t *eth = p + LB_OUTER_LEN;
	const uint32_t udp = lb_swap16(lb_load16(p + LB_AT_L4 + LB_UDP_LENGTH));
	const uint32_t total = lb_swap16(lb_load16(eth + LB_AT_IP + LB_IP_TOTAL)),
		       offset = (uint32_t)(eth[LB_AT_L4 + LB_TCP_OFFSET] >> 4) * 4;

	if (total + LB_UDP_LEN + LB_VXLAN_LEN + LB_ETH_LEN > udp || offset < LB_TCP_MIN ||
	    offset + LB_IP_MIN > total ||
	    (lb_load16(eth + LB_AT_IP + LB_IP_FRAGMENT) & (LB_IP_MF_BE | LB_IP_OFFSET_BE)) ||
	    eth[LB_AT_IP + LB_IP_PROTO] != LB_PROTO_TCP)
		return false;
	*q = lb_task_fast_ip(eth, total);
	return true;
}

/* Where a line of a bucket has the flow if it has it once, without a branch for each way: most are not it. A key may
 * be there twice, for ports whose targets differ: what is found has to be looked at. */
lb_inline struct lb_flow *lb_task_fast_line(struct lb_flow *line, uint64_t key)
{
	uint64_t at = 0;

#pragma GCC unroll 4
	for (uint64_t i = 1; i < LB_WAYS / 2; i++) {
		const uint64_t other = lb_read_once(&line[i].key) ^ key;
		uint64_t differs = (uint64_t)((int64_t)(other | (0 - other)) >> 63);

		__asm__ __volatile__("" : "+r"(differs));
		at |= i & ~differs;
	}
	return &line[at & (LB_WAYS / 2 - 1)];
}

lb_inline struct lb_flow *lb_task_fast_flow(struct lb_flow_bucket *bucket, uint64_t key,
					    uint64_t *value)
{
	struct lb_flow *flow = lb_task_fast_line(bucket->way, key);

	*value = lb_flow_peek(flow, key);
	if (*value)
		return flow;
	flow = lb_task_fast_line(bucket->way + LB_WAYS / 2, key);
	*value = lb_flow_peek(flow, key);
	return flow;
}

/* Has this node itself taken the flow in, at that address? Reading its way in is cheaper than searching the index for it. */
lb_inline bool lb_task_fast_came_here(struct lb_env *env, const struct lb_config *config, uint64_t value, uint32_t addr_be)
{
	const struct lb_via *via = lb_flow_via(value) ? lb_env_via(env, lb_flow_via(value)) : (const struct lb_via *)0;

	return via && via->addr_be == addr_be && via->vtep_be == config->vtep_be;
}

/* True: the flow is known; the packet has been counted and rewritten for its task, and *v says where it goes.
 * via: of a tunnelled packet. here: a constant. */
lb_inline bool lb_task_fast_flows_on(struct lb_env *env, const struct lb_config *config, const struct lb_ip *q, uint32_t via,
				     bool here, uint32_t task, struct lb_verdict *v)
{
	const struct lb_port port = lb_port_read(env, lb_port_index(q->dport_be, false), q->daddr_be);
	const uint64_t key = lb_flow_key(q->saddr_be, q->sport_be, task, false);
	struct lb_flow_bucket *bucket = lb_flow_bucket_of(env, config, key);
	struct lb_flow *flow;
	uint64_t value, next;

	if (!port.ring || !bucket)
		return false;
	if (here && !lb_task_runs(env, task)) /* lb_uplink searches then, if the index lacks the flow's way in */
		return false;
	flow = lb_task_fast_flow(bucket, key, &value);
	if (here && !lb_task_fast_came_here(env, config, value, q->daddr_be))
		return false;
	if (here)
		via = lb_flow_via(value);
	if ((uint32_t)(value >> 32) != (via << 16 | q->dport_be) ||
	    (value & (LB_FLOW_ALIASED | LB_FLOW_CLOSED)))
		return false;
	next = lb_flow_value(via, q->dport_be, lb_env_ticks(env),
			     lb_flow_next_state(lb_flow_state(value), false, 0, false));
	lb_outcome_update(env, flow, key, value, next);
	lb_env_count_task(env, task, q->total, false, false);
	lb_deliver(env, q, (const uint8_t *)0, task, port.target_port_be, q->sport_be, v);
	return true;
}

/* Of a frame that lb_is_for_node, out of the tunnel. */
lb_inline bool lb_task_fast(struct lb_env *env, const struct lb_config *config,
			    const struct lb_frame *frame, struct lb_verdict *v)
{
	uint8_t *p = frame->data, *eth = p + LB_OUTER_LEN;
	uint32_t via, task;
	struct lb_ip q;

	if (eth + LB_ETH_LEN + LB_IP_MIN + LB_TCP_MIN > frame->end ||
	    (eth[LB_AT_L4 + LB_TCP_FLAGS] & (LB_TCP_SYN | LB_TCP_FIN | LB_TCP_RST)) ||
	    !lb_task_fast_tunnel(env, config, frame, &via, &task) || !lb_task_fast_segment(p, &q))
		return false;
	v->reason = LB_REASON_TUNNEL_DELIVER;
	v->strip = LB_OUTER_LEN;
	return lb_task_fast_flows_on(env, config, &q, via, false, task, v);
}

/* Of a frame for which lb_entry_fast has found a task of this node. */
lb_inline bool lb_task_fast_here(struct lb_env *env, const struct lb_config *config, const struct lb_frame *frame,
				 const struct lb_fast *fast, struct lb_verdict *v)
{
	uint8_t *p = frame->data;
	struct lb_ip q;

	if (p + LB_ETH_LEN + LB_IP_MIN + LB_TCP_MIN > frame->end || p[LB_AT_IP + LB_IP_PROTO] != LB_PROTO_TCP ||
	    (p[LB_AT_L4 + LB_TCP_FLAGS] & (LB_TCP_SYN | LB_TCP_FIN | LB_TCP_RST)))
		return false;
	q = lb_task_fast_ip(p, fast->total);
	v->reason = LB_REASON_ENTRY_LOCAL;
	v->strip = 0;
	if (!lb_task_fast_flows_on(env, config, &q, 0, true, fast->task, v))
		return false;
	lb_env_count_backend(env, fast->backend, fast->total, false);
	return true;
}
#endif
