/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_BURST_DIRECT6_H
#define FL_DATAPLANE_BURST_DIRECT6_H
/* The director's stage for flows with an IPv6 client or server. One file of a target includes it, with LB_ENV_HAS_IPV6. */
#define LB_ENV_DIRECTED6(env) ((env)->directed6)
#include "dataplane/burst/director_env.h"
/* after the accessors */
#include "lbtables/director/lb_direct6_fast.h"
#include "lbtables/mesh/lb_uplink6.h"

/* False: the frame has been dropped. */
static bool translate(struct forwarder *f, struct directed *x)
{
	struct lb_env *env = &f->env;
	struct lb_verdict v = {0};

	if (!lb_direct6_parse(env, &x->frame, LB_ETH_LEN, env->directed6->ipv6, &x->p)) {
		lb_env_count(env, LB_REASON_DROP_INTERNAL);
		burst_drop(x->m, LB_REASON_DROP_INTERNAL);
		return false;
	}
	lb_direct6_forward(env, &x->p, x->frame.end, &x->d, 1, &v);
	if (!lb_direct6_front(env, &x->frame, &x->d)) {
		burst_drop(x->m, LB_REASON_DROP_MALFORMED);
		return false;
	}
	if (!env->packet6.front.length || burst_put_front(x->m, &env->packet6.front))
		return true;
	burst_drop_for_room(f, x->m);
	return false;
}

static void to_server(struct forwarder *f, struct directed *x, struct forwarded *done)
{
	const struct lb_server *server = lb_env_server(&f->env, lb_conn_server(x->d.flow.conn.word));
	const uint64_t hop = lb_read_once(&server->hop);
	uint16_t type_be;
	uint8_t *eth;

	if (!translate(f, x))
		return;
	eth = burst_frame_of(x->m).data;
	type_be = lb_load16(eth + LB_ETH_TYPE);
	lb_direct_write_ethernet(eth, lb_env_director(&f->env), hop);
	lb_store16(eth + LB_ETH_TYPE, type_be);
	if (hop & LB_HOP_UPLINK)
		burst_send(x->m, LB_REASON_SERVER_REQUEST, done);
	else if (lb_server_is_ipv6(server))
		burst_send_by6(f, x->m, NULL, &server->addr6, LB_REASON_SERVER_REQUEST, done);
	else
		burst_send_by(f, x->m, NULL, server->addr_be, LB_REASON_SERVER_REQUEST, done);
}

/* Returns LB_DIRECT_TO_CLIENT, or the refusal of a reply that is too long. */
static int to_client(struct forwarder *f, struct directed *x, struct forwarded *done)
{
	const struct lb_directed6 *d6 = f->env.directed6;
	const bool ipv6 = lb_direct6_leaves_ipv6(x->d.flow.conn.word);
	const uint32_t client_be = (uint32_t)(x->d.flow.conn.to_addrs >> 32);
	const struct next_hop *hop = ipv6 ? burst_find_hop6(f, &d6->to) : burst_find_hop(f, client_be);
	const int action = lb_direct6_fit(&x->d, d6, direct_reply_mtu(f, hop), LB_DIRECT_TO_CLIENT);

	if (action != LB_DIRECT_TO_CLIENT || !translate(f, x))
		return action;
	if (ipv6)
		burst_send_by6(f, x->m, hop, &d6->to, LB_REASON_SERVER_REPLY, done);
	else
		burst_send_by(f, x->m, hop, client_be, LB_REASON_SERVER_REPLY, done);
	return action;
}

static void refuse(struct forwarder *f, struct directed *x, int action, struct forwarded *done)
{
	struct lb_env *env = &f->env;

	action = action == LB_DIRECT_IPV6 ? LB_DIRECT_DROP : lb_direct6_answer(&x->d, env->directed6, action);
	if (action != LB_DIRECT_ICMP && action != LB_DIRECT_RESET) {
		direct_refuse(f, x, action, done);
	} else if (!lb_is_ipv6_frame(&x->frame)) {
		direct_refuse(f, x, lb_direct6_parse(env, &x->frame, LB_ETH_LEN, false, &x->p) ? action : LB_DIRECT_DROP, done);
	} else if (action == LB_DIRECT_RESET
		       ? lb_make_reset6(env, &x->frame, LB_ETH_LEN)
		       : lb_make_icmp6(env, &x->frame, LB_ETH_LEN, lb_icmp6_kind(x->d.icmp_type, x->d.icmp_code), x->d.icmp_mtu)) {
		lb_direct_report_refusal(env, &x->d);
		lb_env_count(env, x->d.reason);
		burst_answer6(f, x->m, false, x->d.reason, done);
	} else {
		direct_refuse(f, x, LB_DIRECT_DROP, done);
	}
}

/* For an IPv6 frame. False: it needs more than the fast path has. */
static bool direct_fast(struct forwarder *f, BURST_FRAME *m, struct forwarded *done)
{
	const struct lb_director *director = lb_env_director(&f->env);
	const struct lb_frame frame = burst_frame_of(m);
	struct lb_directed6 *d6 = f->env.directed6;
	const struct lb_server *server = NULL;
	const struct next_hop *hop;
	struct lb_directed d;
	struct lb_verdict v;
	const int action = lb_direct6_fast(&f->env, lb_env_config(&f->env), director, &frame, &d, d6, &server);

	if (action == LB_DIRECT_TO_SERVER) {
		const uint64_t server_hop = lb_read_once(&server->hop);

		if (!(server_hop & LB_HOP_UPLINK))
			return false;
		lb_direct6_forward_fast(&f->env, frame.data, &d, d6, &v);
		lb_direct_write_ethernet(frame.data, director, server_hop);
		lb_store16(frame.data + LB_ETH_TYPE, LB_ETHERTYPE_IPV6_BE);
		burst_send(m, LB_REASON_SERVER_REQUEST, done);
		return true;
	}
	if (action != LB_DIRECT_TO_CLIENT)
		return false;
	hop = burst_find_hop6(f, &d6->to);
	if (frame.length > direct_reply_mtu(f, hop) + LB_ETH_LEN)
		return false;
	lb_direct6_forward_fast(&f->env, frame.data, &d, d6, &v);
	burst_send_by6(f, m, hop, &d6->to, LB_REASON_SERVER_REPLY, done);
	return true;
}

/* False: the frame is not the director's. */
static __attribute__((noinline)) bool direct_any(struct forwarder *f, BURST_FRAME *m, uint32_t picked, struct forwarded *done)
{
	struct directed x = {.m = m, .frame = burst_frame_of(m)};
	struct lb_env *env = &f->env;
	int action;

	*env->directed6 = (struct lb_directed6){0};
	if (lb_is_ipv6_frame(&x.frame)) {
		lb_parse6(env, &x.frame, LB_ETH_LEN, false);
		action =
		    lb_direct6_find(env, &x.frame, &x.frame, lb_load_mac(x.frame.data) == LB_PEEK(lb_env_director(env)->mac), &x.d);
	} else {
		action = lb_direct6_resume(env, &x.frame, &x.frame, picked, &x.d);
	}
	if (lb_direct_is_undecided(action)) {
		action = lb_direct6_open(env, &x.frame, &x.d, action, picked);
		if (action == LB_DIRECT_EDIT) {
			action = direct_edit(f, &x);
			lb_parse6(env, &x.frame, LB_ETH_LEN, false);
		}
		action = lb_direct6_opened(env, &x.frame, lb_is_ipv6_frame(&x.frame), &x.d, action);
	}
	if (action == LB_DIRECT_TO_SERVER || action == LB_DIRECT_TO_CLIENT)
		action = lb_direct6_route(env, &x.d);
	if (action == LB_DIRECT_TO_CLIENT)
		action = to_client(f, &x, done);
	if (action == LB_DIRECT_TO_SERVER)
		to_server(f, &x, done);
	else if (action != LB_DIRECT_TO_CLIENT && action != LB_DIRECT_SKIP)
		refuse(f, &x, action, done);
	return action != LB_DIRECT_SKIP;
}

bool BURST_NAME(direct6)(struct forwarder *f, BURST_FRAME *m, uint32_t picked, struct forwarded *done)
{
	const struct lb_frame frame = burst_frame_of(m);
	struct lb_directed6 d6;
	bool is_directed;

	f->env.directed6 = &d6;
	is_directed = (lb_is_ipv6_frame(&frame) && direct_fast(f, m, done)) || direct_any(f, m, picked, done);
	f->env.directed6 = NULL;
	return is_directed;
}
#endif
