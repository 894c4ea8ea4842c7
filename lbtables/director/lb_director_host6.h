/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_DIRECTOR_LB_DIRECTOR_HOST6_H
#define FL_LBTABLES_DIRECTOR_LB_DIRECTOR_HOST6_H
/* lb_director_host.h for both families. A frame needs LB_HOST6_ROOM bytes before it and behind it. */
#include "lbtables/director/lb_director_host.h"
/* after the accessors */
#include "lbtables/director/lb_direct6_write.h"
#include "lbtables/lb_host6.h"

static inline int lb_host_forward6(struct lb_env *env, struct lb_host_frame *f, struct lb_directed *d, int action, uint32_t hop)
{
	struct lb_frame frame = lb_host_frame_of(f);
	struct lb_verdict v = {0};
	struct lb_ip p;

	if (!lb_direct6_parse(env, &frame, LB_ETH_LEN, env->directed6->ipv6, &p))
		return lb_direct_drop(d, LB_REASON_DROP_INTERNAL);
	lb_direct6_forward(env, &p, frame.end, d, hop, &v);
	if (!lb_direct6_front(env, &frame, d) || (env->packet6.front.length && !lb_host_put_front(f, &env->packet6.front)))
		return LB_DIRECT_DROP;
	if (action == LB_DIRECT_TO_SERVER) {
		uint8_t *eth = f->bytes + f->head;
		const uint16_t type_be = lb_load16(eth + LB_ETH_TYPE);

		lb_direct_write_ethernet(eth, lb_env_director(env),
					 lb_read_once(&lb_env_server(env, lb_conn_server(d->flow.conn.word))->hop));
		lb_store16(eth + LB_ETH_TYPE, type_be);
	}
	return action;
}

static inline int lb_host_refuse6(struct lb_env *env, struct lb_host_frame *f, struct lb_directed *d, int action)
{
	const struct lb_verdict v = {.icmp_type = d->icmp_type, .icmp_code = d->icmp_code, .icmp_mtu = d->icmp_mtu};
	struct lb_frame frame = lb_host_frame_of(f);
	struct lb_ip p = {0};

	if (!lb_is_ipv6_frame(&frame))
		return lb_host_refuse(env, f, &p, d,
				      lb_direct6_parse(env, &frame, LB_ETH_LEN, false, &p) ? action : LB_DIRECT_DROP);
	lb_direct_report_refusal(env, d);
	lb_env_count(env, d->reason);
	if (action == LB_DIRECT_ICMP)
		return lb_host_icmp6(env, f, &v) ? action : LB_DIRECT_DROP;
	if (action != LB_DIRECT_RESET || !lb_make_reset6(env, &frame, LB_ETH_LEN) || !lb_host_put_front(f, &env->packet6.front))
		return LB_DIRECT_DROP;
	lb_swap_macs(f->bytes + f->head);
	return action;
}

static inline int lb_host_direct6(struct lb_env *env, struct lb_host_frame *f, struct lb_directed *d)
{
	struct lb_frame frame = lb_host_frame_of(f);
	const uint32_t picked = lb_is_ipv6_frame(&frame) ? 0 : lb_direct_picked(d);
	int action;

	if (lb_is_ipv6_frame(&frame)) {
		lb_parse6(env, &frame, LB_ETH_LEN, false);
		action = lb_direct6_find(env, &frame, &frame, lb_load_mac(frame.data) == lb_env_director(env)->mac, d);
	} else {
		action = lb_direct6_resume(env, &frame, &frame, picked, d);
	}
	if (lb_direct_is_undecided(action)) {
		action = lb_direct6_open(env, &frame, d, action, picked);
		if (action == LB_DIRECT_EDIT) {
			action = lb_host_edit(f, d);
			frame = lb_host_frame_of(f);
			lb_parse6(env, &frame, LB_ETH_LEN, false);
		}
		action = lb_direct6_opened(env, &frame, lb_is_ipv6_frame(&frame), d, action);
	}
	if (action == LB_DIRECT_TO_SERVER || action == LB_DIRECT_TO_CLIENT)
		action = lb_direct6_route(env, d);
	if (action == LB_DIRECT_TO_CLIENT)
		action = lb_direct6_fit(d, env->directed6, env->tables->config->uplink_mtu, action);
	if (action == LB_DIRECT_SKIP || action == LB_DIRECT_LEAVE || action == LB_DIRECT_RELAY)
		return action;
	if (action == LB_DIRECT_TO_SERVER || action == LB_DIRECT_TO_CLIENT || action == LB_DIRECT_TO_NODE)
		return lb_host_forward6(env, f, d, action, action != LB_DIRECT_TO_NODE);
	return lb_host_refuse6(env, f, d, action == LB_DIRECT_IPV6 ? LB_DIRECT_DROP : lb_direct6_answer(d, env->directed6, action));
}

/* False: the tables have no IPv6. */
static inline bool lb_host_enter6(struct lb_env *env, struct lb_directed6 *d6)
{
	env->ipv6 = d6 && env->tables->ipv6.config && env->tables->director.ipv6.conns;
	env->directed6 = env->ipv6 ? d6 : NULL;
	return env->ipv6;
}

/* As lb_host_direct. */
static inline int lb_host_direct_any(struct lb_env *env, struct lb_host_frame *f, struct lb_directed *d)
{
	const struct lb_frame frame = lb_host_frame_of(f);
	int action = lb_is_ipv6_frame(&frame) ? LB_DIRECT_IPV6 : lb_host_direct(env, f, d);
	struct lb_directed6 d6 = {0};

	if (action != LB_DIRECT_IPV6)
		return action;
	action = lb_host_enter6(env, &d6) ? lb_host_direct6(env, f, d) : LB_DIRECT_SKIP;
	lb_host_enter6(env, NULL);
	return action;
}

static inline int lb_host_local_reply6(struct lb_env *env, struct lb_host_frame *f, struct lb_directed *d)
{
	struct lb_frame frame = lb_host_frame_of(f);
	int action;

	if (!lb_parse6(env, &frame, LB_ETH_LEN, false))
		return LB_DIRECT_SKIP;
	action = lb_direct6_local_reply(env, &frame, LB_ETH_LEN, false, d, LB_DIRECT_SKIP);
	if (action == LB_DIRECT_TRACK) {
		action = lb_host_track_local(env, f, d);
		frame = lb_host_frame_of(f);
		lb_parse6(env, &frame, LB_ETH_LEN, false);
		action = lb_direct6_local_reply(env, &frame, LB_ETH_LEN, false, d, action);
	}
	if (action != LB_DIRECT_TO_CLIENT)
		return action;
	return lb_direct6_route(env, d) == LB_DIRECT_TO_CLIENT ? lb_host_forward6(env, f, d, action, 0) : LB_DIRECT_SKIP;
}

/* As lb_host_local_reply. */
static inline int lb_host_local_reply_any(struct lb_env *env, struct lb_host_frame *f, struct lb_directed *d)
{
	const struct lb_frame frame = lb_host_frame_of(f);
	struct lb_directed6 d6 = {0};
	int action;

	if (!lb_is_ipv6_frame(&frame))
		return lb_host_local_reply(env, f, d);
	action = lb_host_enter6(env, &d6) ? lb_host_local_reply6(env, f, d) : LB_DIRECT_SKIP;
	lb_host_enter6(env, NULL);
	return action;
}
#endif
