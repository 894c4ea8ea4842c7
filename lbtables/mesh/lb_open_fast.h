/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_MESH_LB_OPEN_FAST_H
#define FL_LBTABLES_MESH_LB_OPEN_FAST_H
/*
 * lb_uplink for the commonest new connection at a backend node: a SYN that the addressed task takes as it is. Like
 * lb_task_fast.h, it has lb_uplink's result or changes nothing.
 *
 * The flow's bucket is a cache miss. Its loads are issued first, and the other checks run while they are under way.
 */
#include "lbtables/mesh/lb_task_fast.h"

lb_inline bool lb_open_fast_is_syn(const uint8_t *eth)
{
	return (eth[LB_AT_L4 + LB_TCP_FLAGS] & (LB_TCP_SYN | LB_TCP_ACK | LB_TCP_FIN | LB_TCP_RST)) == LB_TCP_SYN;
}

/* lb_flow_insert. An empty way needs no ranking, and saves two calls that could only begin after the cache miss. */
lb_inline int lb_open_fast_insert(struct lb_env *env, struct lb_flow_bucket *bucket, uint64_t key, uint64_t value)
{
	struct lb_flow *way = bucket->way;

	while (way < bucket->way + LB_WAYS && lb_read_once(&way->key))
		way++;
	if (way == bucket->way + LB_WAYS || __sync_val_compare_and_swap(&way->key, 0, LB_FLOW_BUSY))
		return lb_flow_insert(env, key, value);
	lb_write_once(&way->value, value);
	lb_barrier();
	lb_release(&way->key, key); /* pairs with lb_flow_peek */
	return 0;
}

/* Counts the SYN against the task's cookie threshold. False: the slow path has to place it, or to offer a cookie. */
lb_inline bool lb_open_fast_passes(struct lb_env *env, uint32_t ring, uint32_t task)
{
	const struct lb_settings *settings = lb_env_settings(env, ring);
	struct lb_floods *floods = lb_env_floods(env);
	const uint32_t threshold = lb_cookie_threshold(settings);
	struct lb_syn_guard *guard;
	uint64_t now_ns;

	if (settings && (settings->flags & LB_SETTINGS_PLACES))
		return false;
	if (!floods || threshold == LB_SYN_COOKIES_OFF)
		return true;
	guard = lb_syn_guard_of(floods, task);
	now_ns = lb_env_now_ns(env);
	if (lb_syn_guard_asks(guard, threshold, now_ns))
		return false;
	lb_syn_guard_count(guard, threshold, now_ns);
	return true;
}

/* Do the service's options place the SYN? Then this starts the slow path's two cache misses at once. */
lb_inline bool lb_open_fast_defers(struct lb_env *env, const struct lb_config *config, const struct lb_ip *q, uint32_t ring,
				   const struct lb_flow_bucket *bucket)
{
	const struct lb_settings *settings = lb_env_settings(env, ring);
	const struct lb_redirect_bucket *redirects;

	if (!settings || !(settings->flags & LB_SETTINGS_PLACES))
		return false;
	redirects = lb_env_redirects(env, (uint32_t)lb_packet_hash(env, config, q) % LB_REDIRECT_BUCKETS);
	(void)lb_read_once(&bucket->way[0].key);
	if (redirects)
		(void)lb_read_once(&redirects->way[0].hash);
	return true;
}

/* True: *v says what happens to the SYN, and if the task gets it, it has a flow and has been counted and rewritten. */
lb_inline bool lb_open_fast_flow(struct lb_env *env, const struct lb_config *config, const struct lb_ip *q, uint32_t via,
				 uint32_t task, struct lb_verdict *v)
{
	const uint64_t key = lb_flow_key(q->saddr_be, q->sport_be, task, false);
	struct lb_flow_bucket *bucket = lb_flow_bucket_of(env, config, key);
	const struct lb_port port = lb_port_read(env, lb_port_index(q->dport_be, false), q->daddr_be);
	uint64_t value;
	int refusal;

	if (bucket && (port.flags & LB_PORT_SETTINGS) && lb_open_fast_defers(env, config, q, port.ring, bucket))
		return false;
	if (!bucket || !lb_flow_is_absent(env, config, bucket, key) || !lb_task_takes_flows(env, task))
		return false;
	if (!port.ring || !lb_open_fast_passes(env, port.ring, task))
		return false;
	value = lb_flow_value(via, q->dport_be, lb_env_ticks(env), 0);
	refusal = lb_open_fast_insert(env, bucket, key, value);
	if (refusal) {
		lb_refuse(v, (uint8_t)refusal);
		return true;
	}
	lb_outcome_task_syn(env, key, value);
	lb_load_add(env, port.ring, task, 1);
	lb_env_count_task(env, task, q->total, false, true);
	lb_deliver(env, q, (const uint8_t *)0, task, port.target_port_be, q->sport_be, v);
	return true;
}

/* Of a frame that lb_is_for_node, out of the tunnel. */
lb_inline bool lb_open_fast(struct lb_env *env, const struct lb_config *config, const struct lb_frame *frame, struct lb_verdict *v)
{
	uint8_t *eth = frame->data + LB_OUTER_LEN;
	uint32_t via, task;
	struct lb_ip q;

	if (eth + LB_ETH_LEN + LB_IP_MIN + LB_TCP_MIN > frame->end || !lb_open_fast_is_syn(eth) ||
	    !lb_task_fast_tunnel(env, config, frame, &via, &task) || !lb_task_fast_segment(frame->data, &q))
		return false;
	v->reason = LB_REASON_TUNNEL_DELIVER;
	v->strip = LB_OUTER_LEN;
	return lb_open_fast_flow(env, config, &q, via, task, v);
}

/* As lb_task_fast_here. via: its way in, of lb_via_find. */
lb_inline bool lb_open_fast_here(struct lb_env *env, const struct lb_config *config, const struct lb_frame *frame,
				 const struct lb_fast *fast, uint32_t via, struct lb_verdict *v)
{
	uint8_t *eth = frame->data;
	struct lb_ip q;

	if (!via || eth + LB_ETH_LEN + LB_IP_MIN + LB_TCP_MIN > frame->end || eth[LB_AT_IP + LB_IP_PROTO] != LB_PROTO_TCP ||
	    !lb_open_fast_is_syn(eth))
		return false;
	q = lb_task_fast_ip(eth, fast->total);
	v->reason = LB_REASON_ENTRY_LOCAL;
	v->strip = 0;
	if (!lb_open_fast_flow(env, config, &q, via, fast->task, v))
		return false;
	lb_env_count_backend(env, fast->backend, fast->total, true);
	return true;
}
#endif
