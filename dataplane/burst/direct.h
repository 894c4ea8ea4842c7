/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_BURST_DIRECT_H
#define FL_DATAPLANE_BURST_DIRECT_H
/* A burst through the director (lbtables/director), before the decision for tasks. One file of a target includes it. */
#include "dataplane/burst/director_env.h"
/* after the accessors */
#include "lbtables/director/lb_direct_syn.h"
#include "lbtables/packet/lb_reorder.h"

/* The hash of a plain packet's flow. Any other frame gives some number. */
static inline uint64_t guess_hash(const struct lb_director_tables *t, const uint8_t *data)
{
	struct lb_conn key = {.addrs = ((const struct lb_u64 *)(data + LB_AT_IP + LB_IP_SADDR))->v,
			      .ports = lb_load32(data + LB_AT_L4),
			      .word = LB_CONN_LIVE | (data[LB_AT_IP + LB_IP_PROTO] == LB_PROTO_UDP ? LB_CONN_UDP : 0)};

	if (lb_may_be_from_server(t->director, t->state, &key))
		key.word |= LB_CONN_REPLY;
	return lb_conn_hash(t->director, &key);
}

/*
 * A flow is loaded in two steps, so many frames before its turn: its home line and its tags, then the entry that the tags name.
 * A whole burst's loads at once would leave the core idle while page walks queue up.
 */
enum { HOME_AHEAD = 12, AWAY_AHEAD = 5 };

static inline uint64_t prefetch_home(const struct lb_director_tables *t, BURST_FRAME *m)
{
	const struct lb_frame frame = burst_frame_of(m);
	const uint64_t hash = frame.end - frame.data >= LB_AT_L4 + 4 ? guess_hash(t, frame.data) : 0;
	const uint32_t group = lb_conn_group(t->director, hash, 0);

	__builtin_prefetch(&t->conns[group * LB_CONN_WAYS + lb_conn_home(hash)]);
	__builtin_prefetch(&t->tags[group]);
	return hash;
}

static inline void prefetch_away(const struct lb_director_tables *t, uint64_t hash)
{
	const uint32_t group = lb_conn_group(t->director, hash, 0);
	const uint64_t match = lb_tags_match(lb_read_once(&t->tags[group]), lb_conn_tag(hash));

	__builtin_prefetch(match ? (const void *)&t->conns[group * LB_CONN_WAYS + (uint32_t)__builtin_ctzll(match) / 8]
				 : (const void *)&t->tags[lb_conn_group(t->director, hash, 1)]);
}

/* Inlined, so that the fast path keeps *x in registers. */
lb_inline void to_server(struct forwarder *f, struct directed *x, const struct lb_ip *p, const struct lb_server *server, bool fast,
			 struct forwarded *done)
{
	const uint32_t headers = lb_tunnel_length(server->forward);
	const uint64_t hop = lb_read_once(&server->hop);
	const bool resolved = hop & LB_HOP_UPLINK;
	struct lb_verdict v;
	uint8_t *eth;

	if (burst_unlikely(!resolved &&
			   (burst_has_kernel(f) || LB_ONCE(server->ifindex) != lb_env_config(&f->env)->uplink_ifindex))) {
		burst_pass(f, x->m, LB_REASON_NOT_OURS, 0, done);
		return;
	}
	eth = burst_prepend(x->m, headers);
	if (burst_unlikely(!eth)) {
		burst_drop_for_room(f, x->m);
		return;
	}
	if (fast)
		lb_direct_forward_fast(&f->env, p, &x->d, false, 1, &v);
	else
		lb_direct_forward(&f->env, p, &x->d, false, 1, &v);
	lb_direct_write_ethernet(eth, lb_env_director(&f->env), hop);
	if (headers)
		lb_direct_write_tunnel(eth + LB_AT_IP, &x->d, server, headers);
	if (headers == LB_GUE_LEN)
		lb_direct_write_gue(eth + LB_AT_L4, &x->d, server);
	if (burst_likely(resolved))
		burst_send(x->m, LB_REASON_SERVER_REQUEST, done);
	else
		burst_send_by(f, x->m, burst_find_server_hop(f, server->addr_be), server->addr_be, LB_REASON_SERVER_REQUEST, done);
}

/* The forwarder knows next hops by destination alone. */
static inline bool kernel_routes_replies(struct forwarder *f)
{
	return burst_has_kernel(f) && (LB_PEEK(lb_env_director(&f->env)->routing) & LB_ROUTING_RULES);
}

/* False: the reply needs more than the fast path has. */
lb_inline bool to_client_fast(struct forwarder *f, struct directed *x, struct forwarded *done)
{
	const uint32_t client_be = (uint32_t)(x->d.flow.conn.to_addrs >> 32);
	const struct next_hop *hop = burst_find_hop(f, client_be);
	const struct lb_ip p = lb_direct_fast_ip(x->frame.data + LB_AT_IP, x->d.flow.conn.word);
	struct lb_verdict v;

	if (burst_unlikely(!hop || kernel_routes_replies(f) || x->frame.length > direct_reply_mtu(f, hop) + LB_ETH_LEN))
		return false;
	lb_direct_forward_fast(&f->env, &p, &x->d, true, 1, &v);
	burst_send_by(f, x->m, hop, client_be, LB_REASON_SERVER_REPLY, done);
	return true;
}

static inline void to_client(struct forwarder *f, struct directed *x, struct forwarded *done)
{
	const uint32_t client_be = (uint32_t)(x->d.flow.conn.to_addrs >> 32);
	const struct next_hop *hop = burst_find_hop(f, client_be);
	struct lb_verdict v;
	int action;

	if (burst_unlikely((!hop && burst_has_kernel(f)) || kernel_routes_replies(f))) {
		if (!hop)
			burst_ask_for_later(f, x->m, client_be);
		burst_pass(f, x->m, LB_REASON_NOT_OURS, 0, done);
		return;
	}
	action = lb_direct_fit(&f->env, &x->d, &x->frame, &x->p, direct_reply_mtu(f, hop), LB_DIRECT_TO_CLIENT);
	if (burst_unlikely(action != LB_DIRECT_TO_CLIENT)) {
		direct_refuse(f, x, action, done);
		return;
	}
	lb_direct_forward(&f->env, &x->p, &x->d, true, 1, &v);
	burst_send_by(f, x->m, hop, client_be, LB_REASON_SERVER_REPLY, done);
}

/* Any frame. False: it is not the director's. syn: its port if lb_direct_fast has said LB_DIRECT_OPEN, else zeros. */
static __attribute__((noinline)) bool direct_any(struct forwarder *f, BURST_FRAME *m, struct lb_port syn, struct forwarded *done)
{
	const struct lb_director *director = lb_env_director(&f->env);
	struct directed x; /* the decision fills what it reads, and clearing it would cost as much */
	int action = LB_DIRECT_UNDECIDED;

	x.m = m;
	x.frame = burst_frame_of(m);
	if (x.frame.end - x.frame.data < LB_ETH_LEN || (burst_leaves_fragments(f) && lb_is_fragment_at(&x.frame, 0)))
		return false;
#if BURST_DIRECTS6
	if (lb_load16(x.frame.data + LB_ETH_TYPE) == LB_ETHERTYPE_IPV6_BE)
		return BURST_NAME(direct6)(f, m, 0, done);
#endif
	x.p = (struct lb_ip){0};
	if (syn.ring) {
		lb_direct_syn_describe(&f->env, &x.frame, syn, &x.d);
		action = lb_direct_syn(&f->env, &x.frame, &x.d);
	}
	if (action == LB_DIRECT_UNDECIDED)
		action = lb_direct(&f->env, lb_env_config(&f->env), director, &x.frame,
				   lb_load_mac(x.frame.data) == LB_PEEK(director->mac), &x.p, &x.d);
	else
		action = lb_direct_find(&f->env, lb_env_config(&f->env), director, &x.frame, true, &x.p, &x.d, action);
	if (action == LB_DIRECT_EDIT) {
		action = direct_edit(f, &x);
		action = lb_direct_find(&f->env, lb_env_config(&f->env), director, &x.frame, true, &x.p, &x.d, action);
	}
#if BURST_DIRECTS6
	if (action == LB_DIRECT_IPV6)
		return BURST_NAME(direct6)(f, m, lb_direct_picked(&x.d), done);
#endif
	if (action == LB_DIRECT_TO_SERVER)
		to_server(f, &x, &x.p, lb_env_server(&f->env, lb_conn_server(x.d.flow.conn.word)), false, done);
	else if (action == LB_DIRECT_TO_CLIENT)
		to_client(f, &x, done);
	else if (action != LB_DIRECT_SKIP)
		direct_refuse(f, &x, action, done);
	return action != LB_DIRECT_SKIP;
}

uint16_t BURST_NAME(direct)(struct forwarder *f, BURST_FRAME **in, uint16_t count, struct forwarded *done)
{
	const struct lb_config *config = lb_env_config(&f->env);
	const struct lb_director *director = lb_env_director(&f->env);
	const struct lb_director_tables *t = &f->env.tables->director;
	uint64_t hashes[BURST_MAX];
	struct directed x = {0};
	uint16_t left = 0;

	f->env.now_ns = env_read_clock();
	for (uint32_t i = 0; i < count; i++)
		__builtin_prefetch(burst_frame_of(in[i]).data);
	for (uint32_t i = 0; i < count && i < HOME_AHEAD; i++)
		hashes[i] = prefetch_home(t, in[i]);
	for (uint32_t i = 0; i < count; i++) {
		const struct lb_server *server = NULL;
		union lb_port_word port = {0};
		int action;

		if (i + HOME_AHEAD < count)
			hashes[i + HOME_AHEAD] = prefetch_home(t, in[i + HOME_AHEAD]);
		if (i + AWAY_AHEAD < count)
			prefetch_away(t, hashes[i + AWAY_AHEAD]);
		x.m = in[i];
		x.frame = burst_frame_of(x.m);
		action = lb_direct_fast(&f->env, config, director, &x.frame, &x.d, &server, &port);
		if (burst_likely(action == LB_DIRECT_TO_SERVER)) {
			const struct lb_ip p = lb_direct_fast_ip(x.frame.data + LB_AT_IP, x.d.flow.conn.word);

			to_server(f, &x, &p, server, true, done);
		} else if (burst_likely(action == LB_DIRECT_TO_CLIENT && to_client_fast(f, &x, done))) {
			continue;
		} else if (action == LB_DIRECT_SKIP ||
			   !direct_any(f, x.m, action == LB_DIRECT_OPEN ? port.port : (struct lb_port){0}, done)) {
			in[left++] = x.m;
		}
	}
	return left;
}
#endif
