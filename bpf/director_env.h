/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_DIRECTOR_ENV_H
#define FL_BPF_DIRECTOR_ENV_H
/* The director's accessors. On a node without servers fl_directs is false, so the verifier removes the director's code. */
#include "bpf/env.h"

#ifdef FL_DIRECTOR6 /* the objects that run lb_direct6 */
#define LB_ENV_DIRECTED6(env) ((void)(env), FL_CPU(directed6))
#endif
#include "lbtables/director/lb_director_env.h"

#ifndef FL_SOCKET_HOOKS /* they change no flow */
lb_inline struct lb_events *fl_event_ring(void)
{
	void *table = FL_LOOKUP(fl_events, 0);

	return table ? FL_LOOKUP(*(char *)table, 0) : (struct lb_events *)0;
}

lb_inline void fl_ring_doorbell(void)
{
	void *doorbell = FL_LOOKUP(fl_buffers, FL_BUFFER_DOORBELL);
	uint32_t nothing = 0;

	if (doorbell)
		bpf_ringbuf_output(doorbell, &nothing, sizeof(nothing), BPF_RB_FORCE_WAKEUP);
}
#define LB_ENV_EVENTS(env) fl_event_ring()
#define LB_ENV_WAKE(env)   fl_ring_doorbell()
#endif

#if LB_ENV_SKB
#include "bpf/inner.h"
#endif

/* The kernel inlines the jiffies, but the clock costs a call. */
lb_inline uint32_t fl_director_tick(void)
{
	struct fl_directed *s = FL_CPU(directed);

	if (s->jiffies != bpf_jiffies64()) {
		s->jiffies = bpf_jiffies64();
		s->tick = (uint32_t)(bpf_ktime_get_coarse_ns() >> LB_TICK_SHIFT);
	}
	return s->tick;
}
#define LB_ENV_TICK(env)     fl_director_tick()
#define LB_ENV_SCRATCH(name) struct lb_directed *name = &FL_CPU(directed)->d

/* The tuple has no source, so that it fits no connection. */
lb_global int fl_listens(LB_ENV_HOOK *hook, const struct lb_addr6 *addr6, uint32_t addr_be, uint32_t port_be, uint32_t udp)
{
	const uint64_t here = (uint64_t)BPF_F_CURRENT_NETNS;
	struct bpf_sock_tuple tuple;
	uint32_t size = sizeof(tuple.ipv4);
	struct bpf_sock *socket;

	__builtin_memset(&tuple, 0, sizeof(tuple));
	if (addr6) {
		__builtin_memcpy(tuple.ipv6.daddr, addr6, sizeof(*addr6));
		tuple.ipv6.dport = (uint16_t)port_be;
		size = sizeof(tuple.ipv6);
	} else {
		tuple.ipv4.daddr = addr_be;
		tuple.ipv4.dport = (uint16_t)port_be;
	}
	if (udp)
		socket = bpf_sk_lookup_udp(hook, &tuple, size, here, 0);
	else
		socket = bpf_sk_lookup_tcp(hook, &tuple, size, here, 0);
	if (!socket)
		return false;
	bpf_sk_release(socket);
	return true;
}
#define LB_ENV_LISTENS fl_listens

lb_global int fl_has_socket(LB_ENV_HOOK *hook, uint64_t addrs, uint32_t ports, uint32_t word)
{
	const uint64_t here = (uint64_t)BPF_F_CURRENT_NETNS;
	struct bpf_sock_tuple tuple = {
	    .ipv4 = {(uint32_t)addrs, (uint32_t)(addrs >> 32), (uint16_t)ports, (uint16_t)(ports >> 16)}};
	uint32_t size = sizeof(tuple.ipv4);
	struct bpf_sock *socket;
	bool listens;

#ifdef FL_DIRECTOR6
	if (word & LB_CONN_SERVER6) {
		const struct lb_server *server = FL_LOOKUP(fl_servers, lb_conn_server(word));

		if (!server)
			return false;
		__builtin_memcpy(tuple.ipv6.saddr, &server->addr6, sizeof(tuple.ipv6.saddr));
		__builtin_memcpy(tuple.ipv6.daddr, &FL_CPU(directed6)->found.source, sizeof(tuple.ipv6.daddr));
		tuple.ipv6.sport = (uint16_t)ports;
		tuple.ipv6.dport = (uint16_t)(ports >> 16);
		size = sizeof(tuple.ipv6);
	}
#endif
	if (word & LB_CONN_UDP)
		socket = bpf_sk_lookup_udp(hook, &tuple, size, here, 0);
	else
		socket = bpf_sk_lookup_tcp(hook, &tuple, size, here, 0);
	if (!socket)
		return false;
	listens = socket->state == BPF_TCP_LISTEN;
	bpf_sk_release(socket);
	return !listens;
}
#define LB_ENV_HAS_SOCKET fl_has_socket

#define FL_ACCESSOR(type, name, map)                             \
	lb_inline type *name(struct lb_env *env, uint32_t index) \
	{                                                        \
		(void)env;                                       \
		return FL_LOOKUP(map, index);                    \
	}

FL_ACCESSOR(struct lb_pool, lb_env_pool, fl_pools)
FL_ACCESSOR(struct lb_server, lb_env_server, fl_servers)
FL_ACCESSOR(uint64_t, lb_env_tags, fl_tags)
FL_ACCESSOR(struct lb_conn, lb_env_conn, fl_conns)
FL_ACCESSOR(struct lb_task_counters, lb_env_server_counters, fl_server_stats)

#if LB_ENV_OUTCOMES
lb_inline struct lb_outcome_counters *lb_env_server_outcomes(struct lb_env *env, uint32_t id)
{
	(void)env;
	return fl_counts_outcomes ? FL_LOOKUP(fl_server_outcomes, id) : (struct lb_outcome_counters *)0;
}
#endif

#ifdef FL_DIRECTOR6
#define FL_ACCESSOR6 FL_ACCESSOR
#else
#define FL_ACCESSOR6(type, name, map)                            \
	lb_inline type *name(struct lb_env *env, uint32_t index) \
	{                                                        \
		(void)env, (void)index;                          \
		return (type *)0;                                \
	}
#endif

FL_ACCESSOR6(struct lb_pool6, lb_env_pool6, fl_pools6)
FL_ACCESSOR6(struct lb_server6, lb_env_server6, fl_servers6)
FL_ACCESSOR6(struct lb_conn6, lb_env_conn6, fl_conns6)

lb_inline struct lb_director *lb_env_director(struct lb_env *env)
{
	(void)env;
	return FL_LOOKUP(fl_director, 0);
}
lb_inline struct lb_director_state *lb_env_state(struct lb_env *env)
{
	(void)env;
	return FL_LOOKUP(fl_director_state, 0);
}
lb_inline uint64_t *lb_env_server_load(struct lb_env *env, uint32_t id)
{
	const struct lb_director *director = lb_env_director(env);

	return director ? FL_LOOKUP(fl_server_loads, lb_load_place(director, id)) : (uint64_t *)0;
}
lb_inline struct lb_lease_bucket *lb_env_leases(struct lb_env *env, uint32_t number)
{
	const struct lb_director *director = lb_env_director(env);

	if (!director)
		return (struct lb_lease_bucket *)0;
	return FL_LOOKUP(fl_leases, number & (lb_lease_buckets(director->group_mask + 1) - 1));
}
lb_inline uint32_t lb_env_cell(struct lb_env *env, uint32_t index)
{
	const struct fl_slots *cells = FL_LOOKUP(fl_cells, index / 4);

	(void)env;
	return cells ? cells->slot[index & 3] : 0;
}
#endif
