/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_MESH_LB_REPLY_H
#define FL_LBTABLES_MESH_LB_REPLY_H
/*
 * The forwarding decision for frames that a task sends (host side of its veth): replies to clients
 * of published ports get their published source back and go to the client, straight or through the
 * node it used. ARP for the task's gateway is answered here. All else is the kernel's.
 */
#include "lbtables/frontend/lb_index.h"
#include "lbtables/mesh/lb_alias.h"
#include "lbtables/mesh/lb_listener.h"
#include "lbtables/mesh/lb_load.h"
#include "lbtables/mesh/lb_ring.h"
#include "lbtables/mesh/lb_uplink.h"
#include "lbtables/packet/lb_arp.h"
#include "lbtables/packet/lb_rewrite.h"
#include "lbtables/packet/lb_rewrite6.h"
#include "lbtables/packet/lb_translate.h"

/* The request becomes its reply: that MAC has it. */
lb_inline void lb_answer_arp(const struct lb_frame *frame, const uint8_t *mac, struct lb_verdict *v)
{
	lb_write_arp_reply(frame->data, mac);
	v->action = LB_TURN;
	v->reason = LB_REASON_ARP_REPLY;
}

/* An ICMP error that a task sends quotes a client's packet: the fields become those of the task's
 * own replies. */
lb_inline enum lb_parsed lb_parse_task_icmp(struct lb_ip *p, const uint8_t *end)
{
	uint8_t *l4 = p->ip + LB_IP_MIN, *quote = l4 + LB_ICMP_LEN;

	if (p->ip[0] != LB_IP_PLAIN || p->fragment_first ||
	    p->total < LB_IP_MIN + LB_ICMP_LEN + LB_IP_MIN + 8 || quote + LB_IP_MIN + 8 > end ||
	    !lb_icmp_is_error(l4[0]) || quote[0] != LB_IP_PLAIN ||
	    (lb_load16(quote + LB_IP_FRAGMENT) & LB_IP_OFFSET_BE) ||
	    lb_load32(quote + LB_IP_DADDR) != p->saddr_be ||
	    lb_load32(quote + LB_IP_SADDR) != p->daddr_be ||
	    (quote[LB_IP_PROTO] != LB_PROTO_TCP && quote[LB_IP_PROTO] != LB_PROTO_UDP))
		return LB_PARSED_OTHER;
	p->proto = quote[LB_IP_PROTO];
	p->sport_be = lb_load16(quote + LB_IP_MIN + LB_L4_DPORT);
	p->dport_be = lb_load16(quote + LB_IP_MIN + LB_L4_SPORT);
	p->icmp = l4;
	return LB_PARSED_OK;
}

/* Has this way of the bucket the reply's flow? */
lb_inline bool lb_reply_is_at(struct lb_env *env, struct lb_packet6 *p6, const struct lb_flow_bucket *bucket, uint32_t way,
			      uint64_t key, uint16_t target_port_be, uint64_t *value, struct lb_port *port)
{
	*value = lb_flow_read(p6, bucket, way, key);
	if (!*value)
		return false;
	*port = lb_flow_published(env, key, *value);
	return port->ring && port->target_port_be == target_port_be;
}

/* A task's flow with a client, whichever published port it came through. */
lb_inline struct lb_flow *lb_reply_flow(struct lb_env *env, struct lb_flow_bucket *bucket,
					uint64_t key, uint16_t target_port_be, uint64_t *value,
					struct lb_port *port)
{
	struct lb_packet6 *p6 = lb_packet6(env);

	if (!bucket)
		return (struct lb_flow *)0;
#pragma GCC unroll 8
	for (uint32_t i = 0; i < LB_WAYS; i++)
		if (lb_reply_is_at(env, p6, bucket, i, key, target_port_be, value, port))
			return &bucket->way[lb_unknown(i, *value) % LB_WAYS];
	return (struct lb_flow *)0;
}

/* The way of that flow in its bucket, or in the one that it had before a resize. LB_WAYS: none. */
lb_cold uint32_t lb_reply_find_way(struct lb_env *env, uint64_t key, uint32_t target_port_be, uint32_t is_before)
{
	const struct lb_config *config = env ? lb_env_config(env) : (const struct lb_config *)0;
	const struct lb_flow_bucket *bucket;
	struct lb_port port;
	uint64_t value;

	if (!config)
		return LB_WAYS;
	bucket = is_before ? lb_flow_bucket_before(env, config, key) : lb_flow_bucket_of(env, config, key);
	LB_NO_UNROLL
	for (uint32_t i = 0; bucket && i < LB_WAYS; i++)
		if (lb_reply_is_at(env, lb_packet6(env), bucket, i, key, (uint16_t)target_port_be, &value, &port))
			return i;
	return LB_WAYS;
}

/* The longest packet that fits into the tunnel to another node. */
lb_inline uint32_t lb_tunnel_mtu(struct lb_env *env, const struct lb_config *config, uint32_t vtep_be)
{
	uint32_t mtu = config->inner_mtu, path = 0;

	if (config->flags & LB_CONFIG_PATHS)
		path = lb_env_path_mtu(env, vtep_be);
	return path && path < mtu ? path : mtu;
}

/* Does it not fit into the tunnel to the node that it goes back through? The task is told even if routers may cut
 * the packet: its kernel then does that itself. */
lb_inline bool lb_reply_is_too_long(struct lb_env *env, const struct lb_config *config,
				    const struct lb_frame *frame, const struct lb_ip *p,
				    const struct lb_via *via, bool dsr, struct lb_verdict *v)
{
	const uint32_t growth = LB_ENV_IPV6(env) && !p->ipv6 ? lb_translation_growth(p->proto) : 0;
	const bool direct = dsr || via->vtep_be == config->vtep_be;
	uint32_t mtu;

	if (frame->length <= LB_MTU_MIN + LB_ETH_LEN || (direct && !growth))
		return false;
	mtu = direct ? config->uplink_mtu : lb_tunnel_mtu(env, config, via->vtep_be);
	/* A whole datagram needs no fragment header. The error allows for one, because its sender will then make fragments. */
	if (growth &&
	    lb_longest(LB_ENV_SEGMENT(env), frame) + lb_packet_growth(p->fragment_first || p->fragment_later) <= mtu + LB_ETH_LEN)
		return false;
	return lb_is_too_long(LB_ENV_SEGMENT(env), frame, p, mtu - growth, v);
}

/* Must a task's datagram be fragmented before it is translated? Then *v says so. */
lb_inline bool lb_reply_needs_cut(struct lb_env *env, const struct lb_frame *frame, const struct lb_ip *p, struct lb_verdict *v)
{
	const bool is_fragment = p->fragment_first || p->fragment_later;

	(void)env;
	if (!LB_ENV_IPV6(env) || p->proto != LB_PROTO_UDP || p->icmp || !lb_may_cut(p))
		return false;
	if (!lb_translation_needs_cut(lb_longest_packet(LB_ENV_SEGMENT(env), frame, p), is_fragment))
		return false;
	v->reason = LB_REASON_ENTRY_CUT;
	v->icmp_mtu = LB_FRAGMENT4_MAX;
	return true;
}

lb_inline struct lb_fragment_key lb_reply_fragment_key(struct lb_env *env, const struct lb_ip *p)
{
	(void)env;
	return (struct lb_fragment_key){p->saddr_be, p->daddr_be, p->id_be, p->proto,
					LB_ENV_IPV6(env) ? LB_SIDE_REPLY | LB_SIDE_IPV6 : LB_SIDE_REPLY};
}

/* Rewrites a reply in its client's family. False: it is dropped. */
lb_inline bool lb_reply_rewrite(struct lb_env *env, const struct lb_frame *frame, const struct lb_ip *p,
				const struct lb_rewrite *to, struct lb_verdict *v)
{
	if (!LB_ENV_IPV6(env))
		lb_rewrite_reply(p, to, v);
	else if (p->check && p->proto == LB_PROTO_UDP && !lb_load16(p->check)) /* RFC 7915 section 4.5 */
		lb_refuse(v, LB_REASON_DROP_MALFORMED);
	else if (!lb_rewrite_reply6(env, p, frame->end, to, v))
		lb_refuse(v, LB_REASON_DROP_INTERNAL);
	return !LB_ENV_IPV6(env) || v->action != LB_DROP;
}

/* Is the flow that was last read the reply's? An IPv4 packet learns its IPv6 client from it. */
lb_inline bool lb_reply_fits6(struct lb_packet6 *p6, const struct lb_ip *p, uint64_t value)
{
	if (!p->ipv6)
		p6->client = p6->flow_client;
	return !lb_flow_collides(p6) && (p->proto == LB_PROTO_UDP || !(value & LB_FLOW_TRANSLATED) == p->ipv6);
}

/* The same for a later fragment, by the flow that its first one had: | task | client's port |. 0: it is gone. */
lb_cold int lb_reply_find_client6(struct lb_env *env, uint32_t pseudo_be, uint32_t flow, uint32_t udp, uint32_t port_be)
{
	struct lb_packet6 *p6 = env ? lb_packet6(env) : (struct lb_packet6 *)0;
	const struct lb_config *config = p6 ? lb_env_config(env) : (const struct lb_config *)0;
	const uint64_t key = lb_flow_key(pseudo_be, (uint16_t)flow, flow >> 16, udp != 0);

	for (int old = 0; p6 && config && old < 2; old++) {
		const struct lb_flow_bucket *bucket = old ? lb_flow_bucket_before(env, config, key) : lb_flow_bucket_of(env, config, key);

		for (uint32_t i = 0; bucket && i < LB_WAYS; i++)
			if (lb_flow_port(lb_flow6_peek(bucket, i, key, &p6->client)) == port_be)
				return 1;
	}
	return 0;
}

/* Sends a rewritten reply on. */
lb_inline void lb_reply_send(const struct lb_config *config, const struct lb_ip *p,
			     const struct lb_via *via, bool dsr, struct lb_verdict *v)
{
	v->daddr_be = p->daddr_be;
	v->tos = p->tos;
	v->vtep_be = via->vtep_be;
	if (dsr || via->vtep_be == config->vtep_be) {
		v->action = LB_REPLY;
		v->reason = LB_REASON_REPLY_DIRECT;
		return;
	}
	v->action = LB_REPLY_TUNNEL;
	v->reason = LB_REASON_REPLY_TUNNEL;
	v->hash = (uint32_t)lb_flow_hash(config->key, p->saddr_be, p->daddr_be, p->sport_be,
					 p->dport_be, p->proto);
}

/* Later fragments of a reply follow the first. */
lb_inline void lb_reply_fragment(struct lb_env *env, const struct lb_frame *frame,
				 const struct lb_ip *p, struct lb_verdict *v)
{
	const struct lb_config *config = lb_env_config(env);
	const struct lb_fragment_key key = lb_reply_fragment_key(env, p);
	struct lb_fragment fragment = {0};
	const struct lb_via *via;
	struct lb_rewrite to = {0};
	struct lb_port port;

	if (!config || lb_env_fragment_get(env, &key, &fragment))
		return;
	if (LB_ENV_IPV6(env) && !p->ipv6 &&
	    !lb_reply_find_client6(env, p->daddr_be, fragment.backend, p->proto == LB_PROTO_UDP, fragment.port_be))
		return;
	via = lb_env_via(env, fragment.via);
	if (!via)
		return;
	if (lb_reply_needs_cut(env, frame, p, v))
		return;
	port = lb_port_read(env, lb_port_index(fragment.port_be, p->proto == LB_PROTO_UDP), via->addr_be);
	if (lb_reply_is_too_long(env, config, frame, p, via, port.flags & LB_PORT_DSR, v))
		return;
	to.addr_be = via->addr_be;
	if (lb_reply_rewrite(env, frame, p, &to, v))
		lb_reply_send(config, p, via, port.flags & LB_PORT_DSR, v);
}

/* Brings the flow of a reply back from the spill table. Returns its value; 0: it is not there. */
lb_inline uint64_t lb_reply_unspill(struct lb_env *env, uint64_t key, uint16_t target_port_be)
{
	const uint64_t value = lb_flow_spilled(env, key, target_port_be);

	if (value)
		lb_flow_unspill(env, key, target_port_be,
				lb_flow_changed(value, lb_env_ticks(env), lb_flow_state(value)));
	return value;
}

/*
 * A reset without ACK says "no such connection here" (RFC 9293 section 3.5.2), but another task may have it:
 * the flow may be left from an earlier connection of that name. Such a reset passes only right after a walk.
 * Refusals and aborts carry an ACK.
 */
lb_inline bool lb_reset_needs_proof(const struct lb_ip *p, uint64_t value, uint32_t now)
{
	return (p->tcp_flags & (LB_TCP_RST | LB_TCP_ACK)) == LB_TCP_RST &&
	       !lb_flow_awaits_reset(value, now);
}

/* Does a task speak to another node's end of the tunnel? What it sends leaves with this node's address, by which the
 * other one knows nodes, and there it would be on whichever network it names. */
lb_inline bool lb_is_forged_tunnel(struct lb_env *env, const struct lb_config *config,
				   const struct lb_frame *frame, const struct lb_ip *p)
{
	const uint8_t *l4 = p->ip + (uint32_t)(p->ip[0] & 0xf) * 4;

	return p->proto == LB_PROTO_UDP && !p->fragment_later && l4 + 4 <= frame->end &&
	       lb_load16(l4 + LB_L4_DPORT) == config->vxlan_port_be &&
	       lb_via_find(env, config, p->daddr_be, p->daddr_be);
}

/* The flow of a reply that is not in its bucket: in the old bucket during a resize, or spilled. *value is 0
 * if there is none. NULL with a value: the flow has to stay in the spill table. */
lb_inline struct lb_flow *lb_reply_flow_elsewhere(struct lb_env *env, const struct lb_config *config,
						  uint64_t key, uint16_t target_port_be,
						  uint64_t *value, struct lb_port *port)
{
	struct lb_flow_bucket *bucket = lb_flow_bucket_before(env, config, key);
	uint32_t way = bucket ? lb_reply_find_way(env, key, target_port_be, true) : LB_WAYS;
	const uint64_t spilled = way < LB_WAYS ? 0 : lb_reply_unspill(env, key, target_port_be);

	if (spilled) {
		bucket = lb_flow_bucket_of(env, config, key);
		way = lb_reply_find_way(env, key, target_port_be, false);
	}
	if (bucket && way < LB_WAYS) {
		way = (uint32_t)lb_bounded(way, LB_WAYS - 1);
		if (lb_reply_is_at(env, lb_packet6(env), bucket, way, key, target_port_be, value, port))
			return &bucket->way[way];
	}
	if (spilled)
		*port = lb_flow_published(env, key, spilled);
	*value = spilled && port->ring ? spilled : 0;
	return (struct lb_flow *)0;
}

/* A reply of a task. */
lb_inline void lb_reply_packet(struct lb_env *env, const struct lb_config *config,
			       const struct lb_frame *frame, const struct lb_ip *p,
			       uint32_t task_id, struct lb_verdict *v)
{
	bool udp = p->proto == LB_PROTO_UDP;
	uint64_t key = lb_flow_key(p->daddr_be, p->dport_be, task_id, udp), value = 0;
	const struct lb_via *via;
	struct lb_port port = {0};
	struct lb_packet6 *p6;
	struct lb_flow *flow;
	struct lb_rewrite to;
	uint32_t state, now;

	v->reason = LB_REASON_REPLY_NO_FLOW;
	flow = lb_reply_flow(env, lb_flow_bucket_of(env, config, key), key, p->sport_be, &value,
			     &port);
	if (!flow)
		flow = lb_reply_flow_elsewhere(env, config, key, p->sport_be, &value, &port);
	p6 = lb_packet6(env);
	if (!value || (p6 && !lb_reply_fits6(p6, p, value))) {
		if (!p->icmp && !LB_ENV_IPV6(env) && lb_is_forged_tunnel(env, config, frame, p))
			lb_refuse(v, LB_REASON_DROP_FORGED_TUNNEL);
		return;
	}
	now = lb_env_ticks(env);
	if (lb_reset_needs_proof(p, value, now)) {
		if (flow)
			lb_flow_update_load(env, flow, key, value, lb_flow_ended(value, now), port.ring, false);
		else
			lb_flow_update_spilled(env, key, p->sport_be, lb_flow_ended(value, now));
		lb_refuse(v, LB_REASON_RESET_WITHHELD);
		return;
	}
	via = lb_env_via(env, lb_flow_via(value));
	if (!via) {
		lb_refuse(v, LB_REASON_DROP_INTERNAL);
		return;
	}
	if (p->ttl <= 1) {
		lb_refuse(v, LB_REASON_DROP_TTL);
		return;
	}
	if (!lb_reply_needs_cut(env, frame, p, v) && lb_reply_is_too_long(env, config, frame, p, via, port.flags & LB_PORT_DSR, v))
		return;
	state = lb_flow_state(value);
	to.addr_be = via->addr_be;
	to.port_be = lb_flow_port(value);
	to.client_port_be = p->dport_be;
	if (state & LB_FLOW_ALIASED)
		to.client_port_be = lb_alias_client_port(env, key, value, p->sport_be);
	if (!p->icmp)
		state = lb_flow_next_state(state, udp, p->tcp_flags, true);
	/* A closed flow keeps its time: late packets must not keep it recent for ever. */
	if (flow && !lb_flow_is_closed(value))
		lb_flow_update_load(env, flow, key, value, lb_flow_changed(value, now, state), port.ring, true);
	else if (!flow && state != lb_flow_state(value))
		lb_flow_update_spilled(env, key, p->sport_be, lb_flow_changed(value, now, state));
	if (p->fragment_first) {
		const struct lb_fragment_key fragment_key = lb_reply_fragment_key(env, p);
		const struct lb_fragment fragment = {.backend = p6 ? task_id << 16 | p->dport_be : 0,
						     .port_be = to.port_be,
						     .via = (uint16_t)lb_flow_via(value)};

		lb_env_fragment_put(env, &fragment_key, &fragment);
	}
	if (LB_ENV_IPV6(env) && v->reason == LB_REASON_ENTRY_CUT) /* only now, because a short later fragment overtakes the parts */
		return;
	if (!lb_reply_rewrite(env, frame, p, &to, v))
		return;
	lb_env_count_task(env, task_id, p->total, true, false);
	lb_reply_send(config, p, via, port.flags & LB_PORT_DSR, v);
}

/* The decision. ifindex: the interface that the frame came in on. */
lb_inline void lb_reply(struct lb_env *env, const struct lb_frame *frame, uint32_t ifindex,
			struct lb_verdict *v)
{
	const struct lb_config *config = lb_env_config(env);
	uint8_t *ip = frame->data + LB_ETH_LEN;
	const struct lb_task *task;
	enum lb_parsed parsed;
	uint32_t task_id;
	uint16_t type;
	struct lb_ip p;

	*v = (struct lb_verdict){.action = LB_PASS, .reason = LB_REASON_NOT_OURS};
	if (!config || ip + LB_IP_MIN > frame->end)
		return;
	type = lb_load16(frame->data + LB_ETH_TYPE);
	if (type != LB_ETHERTYPE_IPV4_BE && type != LB_ETHERTYPE_ARP_BE)
		return;
	task_id = lb_index_find(env, config,
				lb_load32(ip + (type == LB_ETHERTYPE_ARP_BE ? LB_ARP_SENDER : LB_IP_SADDR)),
				LB_INDEX_TASK_ADDR);
	task = task_id ? lb_env_task(env, task_id) : (const struct lb_task *)0;
	if (!task || task->ifindex != ifindex)
		return;
	if (type == LB_ETHERTYPE_ARP_BE) {
		if (lb_is_arp_request(frame) && task->gateway_be &&
		    lb_load32(ip + LB_ARP_TARGET) == task->gateway_be)
			lb_answer_arp(frame, task->gateway_mac, v);
		return;
	}
	if (lb_parse_ip(&p, ip, frame->end, frame->length - LB_ETH_LEN) != LB_PARSED_OK)
		return;
	if (p.proto == LB_PROTO_ICMP && !p.fragment_later)
		parsed = lb_parse_task_icmp(&p, frame->end);
	else
		parsed = lb_parse_l4(&p, frame->end);
	if (parsed != LB_PARSED_OK)
		return;
	if ((p.tcp_flags & LB_TCP_SYN) && !LB_ENV_IPV6(env)) /* the first call has learnt from a translated flow */
		lb_listener_learn(env, &p, frame->end, task_id);
	if (p.fragment_later)
		lb_reply_fragment(env, frame, &p, v);
	else
		lb_reply_packet(env, config, frame, &p, task_id, v);
}
#endif
