/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_DIRECTOR_LB_DIRECTOR_HOST_H
#define FL_LBTABLES_DIRECTOR_LB_DIRECTOR_HOST_H
/* The director on the host, for `fairlead trace`, tests and fuzzers. See lb_host.h. */
#include "lbtables/lb_host.h"

#define LB_ENV_DIRECTOR(env)  (&(env)->tables->director)
#define LB_ENV_DIRECTED6(env) ((env)->directed6)
#define LB_ENV_EVENTS(env)    ((env)->tables->director.events)
#include "lbtables/director/lb_director_env_tables.h"

lb_inline struct lb_task_counters *lb_env_server_counters(struct lb_env *env, uint32_t id)
{
	return env->server_counters && id < LB_SERVERS_MAX ? &env->server_counters[id] : NULL;
}
lb_inline struct lb_outcome_counters *lb_env_server_outcomes(struct lb_env *env, uint32_t id)
{
	return env->server_outcomes && id < LB_SERVERS_MAX ? &env->server_outcomes[id] : NULL;
}

#include "lbtables/director/lb_direct_write.h"
#include "lbtables/packet/lb_reset.h"

static inline int lb_host_to_server(struct lb_env *env, struct lb_host_frame *f, const struct lb_directed *d)
{
	const struct lb_server *server = lb_env_server(env, lb_conn_server(d->flow.conn.word));
	const uint32_t headers = lb_tunnel_length(server->forward);
	uint8_t *eth;

	if (f->head < headers)
		return LB_DIRECT_DROP;
	f->head -= headers;
	f->length += headers;
	eth = f->bytes + f->head;
	lb_direct_write_ethernet(eth, lb_env_director(env), lb_read_once(&server->hop));
	if (headers)
		lb_direct_write_tunnel(eth + LB_AT_IP, d, server, headers);
	if (headers == LB_GUE_LEN)
		lb_direct_write_gue(eth + LB_AT_L4, d, server);
	return LB_DIRECT_TO_SERVER;
}

/* Carries out LB_DIRECT_EDIT, and returns the next action. */
static inline int lb_host_edit(struct lb_host_frame *f, struct lb_directed *d)
{
	const uint32_t growth = lb_segment_growth(&d->segment, f->length);

	if (f->head < growth)
		return lb_direct_drop(d, LB_REASON_DROP_HEADROOM);
	f->head -= growth;
	f->length = LB_ETH_LEN + (uint32_t)d->segment.total;
	lb_segment_write(&d->segment, f->bytes + f->head, f->bytes + f->head + growth);
	return lb_direct_onward(d);
}

/* Answers and counts an IPv4 frame that is not forwarded. Returns what has become of the action. */
static inline int lb_host_refuse(struct lb_env *env, struct lb_host_frame *f, const struct lb_ip *p, struct lb_directed *d,
				 int action)
{
	const struct lb_frame frame = {f->bytes + f->head, f->bytes + f->head + f->length, f->length};
	struct lb_verdict v = {0};

	lb_direct_report_refusal(env, d);
	if (action == LB_DIRECT_ICMP) {
		lb_direct_answer(p, d, &v);
		d->reason = v.reason;
		if (v.action != LB_ICMP || !lb_host_apply(env, f, &v))
			action = LB_DIRECT_DROP;
	} else if (action == LB_DIRECT_RESET && !lb_direct_may_reset(&frame, p)) {
		action = LB_DIRECT_DROP;
	} else if (action == LB_DIRECT_RESET) {
		lb_write_reset(frame.data, p);
		f->length = LB_RESET_FRAME;
	}
	lb_env_count(env, d->reason);
	return action;
}

/*
 * Decides, counts and leaves the bytes that would go out. Returns enum lb_direct_action. A reply keeps its Ethernet
 * addresses, which a route would give, and must fit the uplink.
 */
static inline int lb_host_direct(struct lb_env *env, struct lb_host_frame *f, struct lb_directed *d)
{
	struct lb_frame frame = {f->bytes + f->head, f->bytes + f->head + f->length, f->length};
	const struct lb_director *director = lb_env_director(env);
	struct lb_verdict v = {0};
	struct lb_ip p = {0};
	int action;

	if (!director || f->length < LB_ETH_LEN)
		return LB_DIRECT_SKIP;
	action = lb_direct(env, env->tables->config, director, &frame, lb_load_mac(frame.data) == director->mac, &p, d);
	if (action == LB_DIRECT_EDIT) {
		action = lb_host_edit(f, d);
		frame = (struct lb_frame){f->bytes + f->head, f->bytes + f->head + f->length, f->length};
		action = lb_direct_find(env, env->tables->config, director, &frame, true, &p, d, action);
	}
	if (action == LB_DIRECT_TO_CLIENT)
		action = lb_direct_fit(env, d, &frame, &p, env->tables->config->uplink_mtu, action);
	switch (action) {
	case LB_DIRECT_SKIP:
	case LB_DIRECT_LEAVE:
	case LB_DIRECT_IPV6:
	case LB_DIRECT_RELAY: /* tc carries it out */
		return action;
	case LB_DIRECT_TO_SERVER:
	case LB_DIRECT_TO_CLIENT:
	case LB_DIRECT_TO_NODE:
		lb_direct_forward(env, &p, d, action == LB_DIRECT_TO_CLIENT, action != LB_DIRECT_TO_NODE, &v);
		return action == LB_DIRECT_TO_SERVER ? lb_host_to_server(env, f, d) : action;
	default:
		return lb_host_refuse(env, f, &p, d, action);
	}
}

/* After LB_DIRECT_TRACK for a frame that the node's kernel sends. */
static inline int lb_host_track_local(struct lb_env *env, struct lb_host_frame *f, struct lb_directed *d)
{
	struct lb_frame frame = {f->bytes + f->head, f->bytes + f->head + f->length, f->length};
	const int action = lb_track_reply(env, &frame, d);

	return action == LB_DIRECT_EDIT ? lb_host_edit(f, d) : action;
}

/* A frame that the node's kernel sends. Returns as lb_direct_local_reply, and translates a local server's reply. */
static inline int lb_host_local_reply(struct lb_env *env, struct lb_host_frame *f, struct lb_directed *d)
{
	struct lb_frame frame = {f->bytes + f->head, f->bytes + f->head + f->length, f->length};
	const struct lb_director *director = lb_env_director(env);
	struct lb_verdict v = {0};
	struct lb_ip p;
	int action;

	if (!director || f->length < LB_ETH_LEN || lb_load16(frame.data + LB_ETH_TYPE) != LB_ETHERTYPE_IPV4_BE)
		return LB_DIRECT_SKIP;
	action = lb_direct_local_reply(env, director, &frame, LB_ETH_LEN, false, &p, d, LB_DIRECT_SKIP);
	if (action == LB_DIRECT_TRACK) {
		action = lb_host_track_local(env, f, d);
		frame = (struct lb_frame){f->bytes + f->head, f->bytes + f->head + f->length, f->length};
		action = lb_direct_local_reply(env, director, &frame, LB_ETH_LEN, false, &p, d, action);
	}
	if (action == LB_DIRECT_TO_CLIENT)
		lb_direct_forward(env, &p, d, true, 0, &v);
	return action;
}
#endif
