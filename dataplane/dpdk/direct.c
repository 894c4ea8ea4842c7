// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/dpdk/direct.h"

#include <rte_prefetch.h>
#include <string.h>

#define LB_ENV_DIRECTOR(env) (&(env)->tables->director)
#include "lbtables/director/lb_director_env_tables.h"

lb_inline struct lb_director_counters *lb_env_director_counters(struct lb_env *env)
{
	return &env->director_counters->reasons;
}
lb_inline struct lb_task_counters *lb_env_server_counters(struct lb_env *env, uint32_t id)
{
	return id < LB_SERVERS_MAX ? &env->director_counters->servers[id] : NULL;
}

#include "lbtables/director/lb_direct_fast.h"
#include "lbtables/director/lb_direct_write.h"
#include "lbtables/lb_reorder.h"
#include "lbtables/lb_reset.h"

/* A frame and its verdict. */
struct directed {
	struct rte_mbuf *m;
	struct lb_frame frame;
	struct lb_ip p;
	struct lb_directed d;
};

/* The hash of a plain packet's flow. Any other frame gives some number. */
static inline uint64_t guess_hash(const struct lb_director *director, const uint8_t *data)
{
	struct lb_conn key = {.addrs = ((const struct lb_u64 *)(data + LB_AT_IP + LB_IP_SADDR))->v,
			      .ports = lb_load32(data + LB_AT_L4),
			      .word = LB_CONN_LIVE | (data[LB_AT_IP + LB_IP_PROTO] == LB_PROTO_UDP ? LB_CONN_UDP : 0)};

	if (lb_server_filter_has(director, lb_server_filter_bit(&key)))
		key.word |= LB_CONN_REPLY;
	return lb_conn_hash(director, &key);
}

/* Lets the cache misses of a whole burst overlap. A known flow needs its home line, a new one the tags. */
static inline void prefetch_flows(const struct lb_director_tables *t, struct rte_mbuf **in, uint16_t count)
{
	for (uint32_t i = 0; i < count; i++)
		rte_prefetch0(rte_pktmbuf_mtod(in[i], void *));
	for (uint32_t i = 0; i < count; i++) {
		const uint64_t hash = in[i]->data_len >= LB_AT_L4 + 4 ? guess_hash(t->director, rte_pktmbuf_mtod(in[i], uint8_t *)) : 0;
		const uint32_t group = lb_conn_group(t->director, hash, 0);

		rte_prefetch0(&t->conns[group * LB_CONN_WAYS + lb_conn_home(hash)]);
		rte_prefetch0(&t->tags[group]);
	}
}

static inline void to_kernel(struct rte_mbuf *m, struct forwarded *done)
{
	done->kernel[done->kernel_count++] = m;
}

static void drop(struct forwarder *f, struct directed *x)
{
	lb_director_count(&f->env, x->d.reason);
	rte_pktmbuf_free(x->m);
}

/* Inlined, so that the fast path keeps *x in registers. */
lb_inline void to_server(struct forwarder *f, struct directed *x, const struct lb_server *server, struct forwarded *done)
{
	const uint32_t headers = lb_tunnel_length(server->forward);
	const uint64_t hop = lb_read_once(&server->hop);
	const bool resolved = hop & LB_HOP_UPLINK;
	struct lb_verdict v;
	uint8_t *eth;

	if (unlikely(!resolved && (f->has_kernel || server->ifindex != lb_env_config(&f->env)->uplink_ifindex))) {
		to_kernel(x->m, done);
		return;
	}
	eth = (uint8_t *)rte_pktmbuf_prepend(x->m, (uint16_t)headers);
	if (unlikely(!eth)) {
		f->env.counters->no_room++;
		rte_pktmbuf_free(x->m);
		return;
	}
	lb_direct_count(&f->env, &x->d, x->p.total, false);
	lb_direct_write(&x->p, &x->d, 1, &v);
	lb_direct_write_ethernet(eth, lb_env_director(&f->env), hop);
	if (headers)
		lb_direct_write_tunnel(eth + LB_AT_IP, &x->d, server, headers);
	if (headers == LB_GUE_LEN)
		lb_direct_write_gue(eth + LB_AT_L4, &x->d, server);
	if (likely(resolved))
		done->out[done->out_count++] = x->m;
	else
		forward_send_or_ask(f, x->m, server->addr_be, done);
}

/* Has the next hop looked up for later frames, by an empty one. A client behind another interface never gets one, so
 * an address is asked for only once in a tick. */
static void ask_for_later(struct forwarder *f, struct rte_mempool *pool, uint32_t addr_be)
{
	const uint64_t question = f->env.now_ns >> LB_TICK_SHIFT << 32 | addr_be;
	uint64_t *last = &f->asked[(addr_be * 0x9e3779b1U >> 16) % FORWARD_ASKED];
	struct rte_mbuf *empty = *last == question ? NULL : rte_pktmbuf_alloc(pool);

	*last = question;
	if (empty)
		f->ask(f->ask_context, addr_be, empty);
}

static void answer(struct forwarder *f, struct directed *x, struct forwarded *done)
{
	struct lb_verdict v = {0};

	/* The kernel fragments what may be fragmented. */
	if (x->d.icmp_mtu && f->has_kernel && !(lb_load16(x->p.ip + LB_IP_FRAGMENT) & LB_IP_DF_BE)) {
		to_kernel(x->m, done);
		return;
	}
	lb_direct_answer(&x->p, &x->d, &v);
	lb_director_count(&f->env, v.reason);
	if (v.action == LB_ICMP)
		forward_answer(f, x->m, done, &v);
	else
		rte_pktmbuf_free(x->m);
}

static inline void to_client(struct forwarder *f, struct directed *x, struct forwarded *done)
{
	const uint32_t client_be = (uint32_t)(x->d.flow.conn.to_addrs >> 32);
	const struct next_hop *hop = next_hops_find(f->next_hops, client_be);
	const uint32_t uplink_mtu = lb_env_config(&f->env)->uplink_mtu;
	const uint32_t mtu = hop && hop->mtu && hop->mtu < uplink_mtu ? hop->mtu : uplink_mtu;
	struct lb_verdict v;
	int action;

	if (unlikely(!hop && f->has_kernel)) {
		ask_for_later(f, x->m->pool, client_be);
		to_kernel(x->m, done);
		return;
	}
	action = lb_direct_fit(&f->env, &x->d, &x->frame, &x->p, mtu, LB_DIRECT_TO_CLIENT);
	if (unlikely(action != LB_DIRECT_TO_CLIENT)) {
		if (action == LB_DIRECT_ICMP)
			answer(f, x, done);
		else
			drop(f, x);
		return;
	}
	lb_direct_count(&f->env, &x->d, x->p.total, true);
	lb_direct_write(&x->p, &x->d, 1, &v);
	forward_send_by(f, x->m, hop, client_be, done);
}

static void reset(struct forwarder *f, struct directed *x, struct forwarded *done)
{
	lb_director_count(&f->env, x->d.reason);
	if (!lb_direct_may_reset(&x->frame, &x->p) || rte_pktmbuf_trim(x->m, (uint16_t)(x->m->pkt_len - LB_RESET_FRAME))) {
		rte_pktmbuf_free(x->m);
		return;
	}
	lb_write_reset(x->frame.data, &x->p);
	done->out[done->out_count++] = x->m;
}

/* Any frame. False: it is not the director's. */
static __attribute__((noinline)) bool direct_any(struct forwarder *f, struct rte_mbuf *m, struct forwarded *done)
{
	const struct lb_director *director = lb_env_director(&f->env);
	struct directed x; /* the decision fills what it reads, and clearing it would cost as much */

	if (m->data_len < LB_ETH_LEN)
		return false;
	x.m = m;
	x.frame = forward_frame_of(m);
	if (f->leaves_fragments && lb_is_fragment_at(&x.frame, 0))
		return false;
	x.p = (struct lb_ip){0};
	switch (lb_direct(&f->env, lb_env_config(&f->env), director, &x.frame, lb_load_mac(x.frame.data) == director->mac, &x.p,
			  &x.d)) {
	case LB_DIRECT_SKIP:
		return false;
	case LB_DIRECT_TO_SERVER:
		to_server(f, &x, lb_env_server(&f->env, lb_conn_server(x.d.flow.conn.word)), done);
		break;
	case LB_DIRECT_TO_CLIENT:
		to_client(f, &x, done);
		break;
	case LB_DIRECT_ICMP:
		answer(f, &x, done);
		break;
	case LB_DIRECT_RESET:
		reset(f, &x, done);
		break;
	case LB_DIRECT_DROP:
		drop(f, &x);
		break;
	default:
		to_kernel(m, done);
	}
	return true;
}

uint16_t direct_burst(struct forwarder *f, struct rte_mbuf **in, uint16_t count, struct forwarded *done)
{
	const struct lb_config *config = lb_env_config(&f->env);
	const struct lb_director *director = lb_env_director(&f->env);
	struct directed x = {0};
	uint16_t left = 0;

	f->env.now_ns = env_read_clock();
	prefetch_flows(&f->env.tables->director, in, count);
	for (uint32_t i = 0; i < count; i++) {
		const struct lb_server *server = NULL;
		int action;

		x.m = in[i];
		x.frame = forward_frame_of(x.m);
		action = lb_direct_fast(&f->env, config, director, &x.frame, &x.d, &server);
		if (action == LB_DIRECT_TO_SERVER) {
			x.p = lb_direct_fast_ip(x.frame.data + LB_AT_IP, x.d.flow.conn.word);
			to_server(f, &x, server, done);
		} else if (action == LB_DIRECT_SKIP || !direct_any(f, x.m, done)) {
			in[left++] = x.m;
		}
	}
	return left;
}
