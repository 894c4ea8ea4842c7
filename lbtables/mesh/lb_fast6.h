/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_MESH_LB_FAST6_H
#define FL_LBTABLES_MESH_LB_FAST6_H
/*
 * lb_entry_fast.h, lb_task_fast.h and lb_open_fast.h for IPv6 without extension headers: the same result as lb_uplink6, or none.
 * They do not fill this CPU's lb_packet6, so they leave ports with access rules or source options to the whole decision.
 */
#include "lbtables/mesh/lb_open_fast.h"
#include "lbtables/mesh/lb_uplink6.h"

enum { LB_AT_L4_6 = LB_ETH_LEN + LB_IP6_LEN };

/* As lb_entry_fast_slot, of any IPv6 frame. foreign: lb_uplink6 would say LB_REASON_IPV6. */
lb_inline void lb_entry_fast6_slot(struct lb_env *env, const struct lb_config *config, const struct lb_frame *frame,
				   struct lb_fast *out)
{
	const uint8_t *ip = frame->data + LB_AT_IP, *l4 = frame->data + LB_AT_L4_6;
	uint32_t payload, proto, ports, port_index, id;
	const struct lb_address6 *own;
	struct lb_addr6 client, frontend;
	const struct lb_ring *ring;
	uint64_t hash, word;

	out->ring = (const struct lb_ring *)0;
	out->foreign = false;
	if (l4 + LB_TCP_MIN > frame->end || (frame->data[0] & 1) || ip[0] >> 4 != 6)
		return;
	frontend = lb_addr6_load(ip + LB_IP6_DADDR);
	own = lb_address6_find(env, config, frontend, &id);
	if (!own || !(lb_read_once32(&own->flags) & LB_ADDRESS6_OWN)) {
		out->foreign = true;
		return;
	}
	hash = lb_addr6_fold(config->key[0], frontend);
	payload = lb_swap16(lb_load16(ip + LB_IP6_PAYLOAD));
	if (ip[LB_IP6_HOPS] <= 1 || payload + LB_AT_L4_6 > frame->length ||
	    frame->length > (uint32_t)config->inner_mtu + LB_ETH_LEN)
		return;
	ports = lb_load32(l4);
	port_index = LB_BE32(ports) & 0xffff;
	proto = ip[LB_IP6_NEXT];
	if (proto == LB_PROTO_TCP) {
		const uint32_t offset = (uint32_t)(l4[LB_TCP_OFFSET] >> 4) * 4;

		if (offset < LB_TCP_MIN || offset > payload)
			return;
		out->opening = (l4[LB_TCP_FLAGS] & (LB_TCP_SYN | LB_TCP_ACK | LB_TCP_RST)) == LB_TCP_SYN;
	} else if (proto == LB_PROTO_UDP) {
		const uint32_t length = lb_swap16(lb_load16(l4 + LB_UDP_LENGTH));

		if (length < LB_UDP_LEN || length > payload || !lb_load16(l4 + LB_UDP_CHECK))
			return;
		port_index |= 1U << 16;
		out->opening = false;
	} else {
		return;
	}
	out->total = (uint16_t)(payload + LB_IP6_LEN);
	hash += (uint64_t)proto << 32 | (ports << 16 | ports >> 16);
	word = lb_port_word(env, port_index);
	if (__builtin_expect(lb_port_is_list(word), 0))
		word = lb_frontend_find(env, word, lb_handle(id), port_index);
	out->foreign = !(uint32_t)word;
	client = lb_addr6_load(ip + LB_IP6_SADDR);
	if (out->foreign || word >> 51 || !lb_addr6_is_unicast(client))
		return;
	hash = lb_flow_hash_words(config->key, lb_addr6_fold(config->key[0], client), hash);
	ring = lb_env_ring(env, (uint32_t)word);
	if (!ring || !ring->size)
		return;
	out->ring = ring;
	out->hash = (uint32_t)hash;
	out->slot = ring->slots + lb_ring_slot(hash, ring->size);
	out->tos = lb_traffic_class(ip);
}

lb_inline void lb_entry_fast6(struct lb_env *env, const struct lb_config *config, const struct lb_frame *frame, struct lb_fast *out)
{
	lb_entry_fast6_slot(env, config, frame, out);
	if (out->ring) {
		lb_entry_fast_backend(env, frame->length, out);
	} else {
		out->template = (const union lb_backend *)0;
		out->task = 0;
	}
}

lb_inline void lb_write_fast6(uint8_t *p, const struct lb_fast *fast, uint32_t length)
{
	lb_write_fast(p, fast, length);
	lb_write_inner_ipv6(p);
}

/* Has this flow come in at that frontend, by that entry node? *handle_be becomes the frontend's. */
lb_inline bool lb_fast6_came_by(struct lb_env *env, uint64_t value, struct lb_addr6 frontend, uint32_t entry_be,
				uint32_t *handle_be)
{
	const struct lb_via *via = lb_env_via(env, lb_flow_via(value));
	const struct lb_address6 *address;

	if (!via || via->vtep_be != entry_be)
		return false;
	*handle_be = via->addr_be;
	address = lb_env_address6(env, lb_handle_id(*handle_be));
	return address && lb_addr6_equal(lb_addr6_read(&address->addr), frontend);
}

/* Counts a segment, and rewrites it for v->task. */
lb_inline void lb_fast6_deliver(struct lb_env *env, uint8_t *eth, const struct lb_task *task, struct lb_addr6 to, uint16_t port_be,
				bool opens, struct lb_verdict *v)
{
	uint8_t *ip = eth + LB_AT_IP, *l4 = eth + LB_AT_L4_6;

	v->ifindex = task->ifindex;
	lb_address_task(eth, task);
	lb_env_count_task(env, v->task, lb_swap16(lb_load16(ip + LB_IP6_PAYLOAD)) + (uint32_t)LB_IP6_LEN, false, opens);
	lb_rewrite6(&(struct lb_ip){.ip = ip, .l4 = l4, .check = l4 + LB_TCP_CHECK, .proto = LB_PROTO_TCP, .ttl = ip[LB_IP6_HOPS]},
		    LB_IP6_DADDR, to, lb_diff16(lb_load16(l4 + LB_L4_DPORT), port_be), v);
	lb_store16(l4 + LB_L4_DPORT, port_be);
}

/* As lb_task_fast_flows_on, for a TCP segment behind eth whose headers have been checked. */
lb_inline bool lb_task_fast6_flows_on(struct lb_env *env, const struct lb_config *config, uint8_t *eth, uint32_t entry_be,
				      uint32_t task_id, struct lb_verdict *v)
{
	uint8_t *ip = eth + LB_AT_IP, *l4 = eth + LB_AT_L4_6;
	const struct lb_addr6 client = lb_addr6_load(ip + LB_IP6_SADDR);
	const uint64_t key = lb_flow_key(lb_pseudo_address(config->key, lb_addr6_fold(config->key[0], client)),
					 lb_load16(l4 + LB_L4_SPORT), task_id, false);
	struct lb_flow_bucket *bucket = lb_flow_bucket_of(env, config, key);
	const struct lb_addr6 *task6;
	const struct lb_task *task;
	struct lb_addr6 to = {{0}};
	struct lb_flow *flow;
	struct lb_port port;
	uint32_t handle_be;
	uint64_t value;

	if (!bucket)
		return false;
	lb_flow6_fetch(bucket, LB_WAYS / 2);
	flow = lb_task_fast_line(bucket->way, key);
	if (lb_read_once(&flow->key) != key)
		flow = lb_task_fast_line(bucket->way + LB_WAYS / 2, key);
	value = lb_flow6_peek(bucket, (uint32_t)(flow - bucket->way), key, &to);
	if (!lb_addr6_equal(to, client) || lb_flow_port(value) != lb_load16(l4 + LB_L4_DPORT) ||
	    (value & (LB_FLOW_ALIASED | LB_FLOW_CLOSED)) ||
	    !lb_fast6_came_by(env, value, lb_addr6_load(ip + LB_IP6_DADDR), entry_be, &handle_be))
		return false;
	port = lb_port_read(env, lb_port_index(lb_flow_port(value), false), handle_be);
	task = lb_env_task(env, task_id);
	task6 = lb_env_task6(env, task_id);
	if (!port.ring || !task || !task6 || !lb_read_once32(&task->addr_be))
		return false;
	to = value & LB_FLOW_TRANSLATED ? lb_addr6_load(ip + LB_IP6_DADDR) : lb_addr6_read(task6);
	if (!to.half[0])
		return false;
	lb_outcome_update(env, flow, key, value,
			  lb_flow_changed(value, lb_env_ticks(env), lb_flow_next_state(lb_flow_state(value), false, 0, false)));
	v->action = value & LB_FLOW_TRANSLATED ? LB_DELIVER_TRANSLATED : LB_DELIVER;
	v->task = task_id;
	lb_fast6_deliver(env, eth, task, to, port.target_port_be, false, v);
	return true;
}

lb_inline bool lb_fast6_is_plain_segment(const uint8_t *eth)
{
	return eth[LB_AT_IP + LB_IP6_NEXT] == LB_PROTO_TCP &&
	       !(eth[LB_AT_L4_6 + LB_TCP_FLAGS] & (LB_TCP_SYN | LB_TCP_FIN | LB_TCP_RST));
}

/* Of a frame that lb_is_tunnelled and lb_tunnels_ipv6, and reaches past a TCP header: the task that it is for, or 0. */
lb_inline uint32_t lb_fast6_tunnel(struct lb_env *env, const struct lb_config *config, const struct lb_frame *frame,
				   struct lb_verdict *v)
{
	uint8_t *p = frame->data, *eth = p + LB_OUTER_LEN, *ip = eth + LB_AT_IP;
	uint32_t sender_be, payload, offset;

	if ((p[0] & 1) || !lb_task_fast_outer(config, frame))
		return 0;
	payload = lb_swap16(lb_load16(ip + LB_IP6_PAYLOAD));
	offset = (uint32_t)(eth[LB_AT_L4_6 + LB_TCP_OFFSET] >> 4) * 4;
	if (ip[0] >> 4 != 6 || ((p[LB_AT_IP + LB_IP_TOS] ^ ip[1] >> 4) & 3) || offset < LB_TCP_MIN || offset > payload ||
	    payload + LB_UDP_LEN + LB_VXLAN_LEN + LB_AT_L4_6 > lb_swap16(lb_load16(p + LB_AT_L4 + LB_UDP_LENGTH)))
		return 0;
	sender_be = lb_load32(p + LB_AT_IP + LB_IP_SADDR);
	v->reason = LB_REASON_TUNNEL_DELIVER;
	v->strip = LB_OUTER_LEN;
	return lb_via_find(env, config, sender_be, sender_be) ? lb_index_find(env, config, lb_load_mac(eth), LB_INDEX_TASK_MAC) : 0;
}

lb_inline bool lb_task_fast6(struct lb_env *env, const struct lb_config *config, const struct lb_frame *frame, struct lb_verdict *v)
{
	uint8_t *eth = frame->data + LB_OUTER_LEN;
	uint32_t task;

	if (eth + LB_AT_L4_6 + LB_TCP_MIN > frame->end || !lb_fast6_is_plain_segment(eth))
		return false;
	task = lb_fast6_tunnel(env, config, frame, v);
	return task && lb_task_fast6_flows_on(env, config, eth, lb_load32(frame->data + LB_AT_IP + LB_IP_SADDR), task, v);
}

lb_inline bool lb_open_fast6_is_syn(const struct lb_frame *frame)
{
	const uint8_t *eth = frame->data + LB_OUTER_LEN;

	return eth + LB_AT_L4_6 + LB_TCP_MIN <= frame->end && eth[LB_AT_IP + LB_IP6_NEXT] == LB_PROTO_TCP &&
	       (eth[LB_AT_L4_6 + LB_TCP_FLAGS] & (LB_TCP_SYN | LB_TCP_ACK | LB_TCP_FIN | LB_TCP_RST)) == LB_TCP_SYN;
}

/* Takes an empty way for a new flow. False: there is none, or another CPU has it. */
lb_inline bool lb_open_fast6_claim(struct lb_flow_bucket *bucket, uint32_t *way)
{
	for (*way = 0; *way < LB_WAYS; ++*way)
		if (!lb_read_once(&bucket->way[*way].key))
			return !__sync_val_compare_and_swap(&bucket->way[*way].key, 0, LB_FLOW_BUSY);
	return false;
}

/* As lb_open_fast, for a task that is known to listen on IPv6. */
lb_inline bool lb_open_fast6(struct lb_env *env, const struct lb_config *config, const struct lb_frame *frame, struct lb_verdict *v)
{
	uint8_t *eth = frame->data + LB_OUTER_LEN, *ip = eth + LB_AT_IP, *l4 = eth + LB_AT_L4_6;
	const uint32_t task_id = lb_open_fast6_is_syn(frame) ? lb_fast6_tunnel(env, config, frame, v) : 0;
	struct lb_packet6 *p6 = lb_packet6(env);
	struct lb_flow_bucket *bucket;
	const struct lb_addr6 *task6;
	const struct lb_task *task;
	uint32_t id, via, way;
	struct lb_port port;
	uint64_t key, value;

	if (!task_id || !p6 || !lb_addr6_is_unicast(lb_addr6_load(ip + LB_IP6_SADDR)) ||
	    !lb_address6_find(env, config, lb_addr6_load(ip + LB_IP6_DADDR), &id))
		return false;
	via = lb_via_find(env, config, lb_handle(id), lb_load32(frame->data + LB_AT_IP + LB_IP_SADDR));
	port = lb_port_read(env, lb_port_index(lb_load16(l4 + LB_L4_DPORT), false), lb_handle(id));
	value = lb_flow_value(via, lb_load16(l4 + LB_L4_DPORT), lb_env_ticks(env), 0);
	key = lb_flow_key(lb_pseudo_address(config->key, lb_addr6_fold(config->key[0], lb_addr6_load(ip + LB_IP6_SADDR))),
			  lb_load16(l4 + LB_L4_SPORT), task_id, false);
	bucket = lb_flow_bucket_of(env, config, key);
	if (!via || !port.ring || !bucket)
		return false;
	lb_flow6_fetch(bucket, LB_WAYS);
	task = lb_env_task(env, task_id);
	task6 = lb_env_task6(env, task_id);
	if (!lb_flow_is_absent(env, config, bucket, key) || !task || !task6 || !lb_read_once(&task6->half[0]) ||
	    !lb_task_takes_flows(env, task_id) || !lb_family_is_known(env, p6, task_id, false, port.target_port_be) ||
	    p6->translated || !lb_open_fast6_claim(bucket, &way))
		return false;
	if (!lb_open_fast_passes(env, port.ring, task_id)) { /* it counts the SYN, so it comes last */
		lb_release(&bucket->way[way % LB_WAYS].key, 0);
		return false;
	}
	lb_write_once(&bucket->way[way % LB_WAYS].value, value);
	lb_addr6_write(lb_flow6_client(bucket, way), lb_addr6_load(ip + LB_IP6_SADDR));
	lb_barrier();
	lb_release(&bucket->way[way % LB_WAYS].key, key); /* pairs with lb_flow6_peek */
	lb_outcome_task_syn(env, key, value);
	lb_load_add(env, port.ring, task_id, 1);
	v->action = LB_DELIVER;
	v->task = task_id;
	lb_fast6_deliver(env, eth, task, lb_addr6_read(task6), port.target_port_be, true, v);
	return true;
}

/* Of a frame for which lb_entry_fast6 has found a task of this node. */
lb_inline bool lb_task_fast6_here(struct lb_env *env, const struct lb_config *config, const struct lb_frame *frame,
				  const struct lb_fast *fast, struct lb_verdict *v)
{
	uint8_t *eth = frame->data;

	v->reason = LB_REASON_ENTRY_LOCAL;
	v->strip = 0;
	if (eth + LB_AT_L4_6 + LB_TCP_MIN > frame->end || !lb_fast6_is_plain_segment(eth) ||
	    !lb_task_fast6_flows_on(env, config, eth, config->vtep_be, fast->task, v))
		return false;
	lb_env_count_backend(env, fast->backend, fast->total, false);
	return true;
}
#endif
