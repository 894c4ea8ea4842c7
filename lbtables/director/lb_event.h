/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_EVENT_H
#define FL_LBTABLES_DIRECTOR_LB_EVENT_H
/*
 * Reports what happens to flows. Only the CPU that has changed a flow reports it, so a packet in the middle of a connection never
 * gets here, and a frame that comes a second time reports nothing.
 *
 * A target that reports defines LB_ENV_EVENTS(env) as its ring, which is NULL while the node has none. If it can wake a reader, it
 * defines LB_ENV_WAKE(env) too.
 */
#include "lbtables/director/lb_conn_life.h"
#include "lbtables/director/lb_event_types.h"
#include "lbtables/frontend/lb_outcome.h"

#ifndef LB_ENV_EVENTS
#define LB_ENV_EVENTS(env) ((void)(env), (struct lb_events *)0)
#endif
#ifndef LB_ENV_WAKE
#define LB_ENV_WAKE(env) ((void)(env))
#endif

/* Has the connection ended, as far as the node can see? */
lb_inline bool lb_conn_has_ended(uint64_t word)
{
	if (word & LB_CONN_UDP)
		return false;
	if (word & LB_CONN_RESET)
		return true;
	return (word & LB_CONN_FIN_CLIENT) && (word & (LB_CONN_FIN_SERVER | LB_CONN_ONE_WAY));
}

/* Of a new flow: will this node see the answer to its SYN? */
lb_inline bool lb_conn_awaits_answer(uint64_t word)
{
	return word & LB_CONN_AWAITED;
}

/* Does a client's entry change in a way that any reader wants to know of? The first FIN of a close is no news. */
lb_inline bool lb_event_is_change(uint64_t old, uint64_t next)
{
	if (old & (LB_CONN_REPLY | LB_CONN_BINDING))
		return false;
	return ((old ^ next) & (LB_CONN_ANSWERED | LB_CONN_ESTABLISHED)) || lb_conn_has_ended(old) != lb_conn_has_ended(next);
}

/*
 * The readers that want an event of the flow with this word. A translated connection is worth a copy once its server has answered,
 * and a UDP flow that ends with its reply never is.
 */
lb_inline uint32_t lb_event_readers(uint32_t type, uint64_t word)
{
	const uint32_t told = LB_EVENTS_FOR_LOG | LB_EVENTS_FOR_CALLER;
	const bool is_counted = (word & LB_CONN_UDP) && (word & LB_CONN_COUNTED);
	const uint32_t copies = is_counted ? 0 : LB_EVENTS_FOR_COPIES;

	switch (type) {
	case LB_EVENT_OPENED:
		return lb_conn_awaits_answer(word) ? told : told | copies;
	case LB_EVENT_CHANGED:
		return (word & LB_CONN_UDP) || lb_conn_has_ended(word) ? told | copies : LB_EVENTS_FOR_CALLER | copies;
	case LB_EVENT_REFUSED:
		return told;
	case LB_EVENT_CLIENT_SPOKE:
		return LB_EVENTS_FOR_LOG | copies;
	default:
		return copies;
	}
}

lb_inline uint32_t lb_event_listeners(struct lb_env *env, const struct lb_events *ring, uint32_t type, uint32_t detail,
				      uint64_t word)
{
	const struct lb_pool *pool = type == LB_EVENT_REFUSED ? lb_env_pool(env, (uint16_t)detail) : lb_conn_pool(env, word);

	return LB_PEEK(ring->readers) | (pool && LB_PEEK(pool->log) ? LB_EVENTS_FOR_LOG : 0);
}

/* A reader may be copying the slot's last event, and finds out by the head. */
lb_inline void lb_event_write(struct lb_event *slot, const struct lb_conn *conn, uint64_t time_ns, uint64_t trailer)
{
	lb_write_once(&slot->conn.addrs, conn->addrs);
	lb_write_once32(&slot->conn.ports, conn->ports);
	lb_write_once32(&slot->conn.to_ports, conn->to_ports);
	lb_write_once(&slot->conn.to_addrs, conn->to_addrs);
	lb_write_once(&slot->conn.word, conn->word);
	lb_write_once(&slot->time_ns, time_ns);
	lb_release(&slot->trailer, trailer);
}

lb_inline void lb_event_write_addresses(struct lb_events *ring, uint64_t position, const struct lb_conn6 *whole)
{
	struct lb_event *slot = &ring->slots[position % LB_EVENT_SLOTS];

	lb_addr6_write(&slot->whole.client, whole->client);
	lb_addr6_write(&slot->whole.source, whole->source);
	lb_release(&slot->trailer, position << 32 | LB_EVENT_ADDRESSES);
}

/* what: a trailer's lower half. It ends the deepest chains of calls, so in BPF it calls no function. */
lb_cold int lb_event_add(struct lb_env *env, const struct lb_conn *conn, uint32_t what)
{
	struct lb_events *ring = env && conn ? LB_ENV_EVENTS(env) : (struct lb_events *)0;
	const uint32_t type = what & LB_EVENT_TYPE_MASK;
	const struct lb_directed6 *d6;
	uint64_t position, time_ns = 0;
	uint32_t readers;

	if (!ring)
		return 0;
	readers =
	    lb_event_readers(type, conn->word) & lb_event_listeners(env, ring, type, what >> LB_EVENT_DETAIL_SHIFT, conn->word);
	if (!readers)
		return 0;
	if (readers & ~(uint32_t)LB_EVENTS_FOR_COPIES)
		time_ns = lb_env_precise_ns(env);
	d6 = LB_ENV_DIRECTED6(env);
	position = __sync_fetch_and_add(&ring->head, d6 ? 2 : 1);
	if (d6) {
		lb_event_write_addresses(ring, position + 1, &d6->flow);
		what |= LB_EVENT_FOLLOWED;
	}
	lb_event_write(&ring->slots[position % LB_EVENT_SLOTS], conn, time_ns, position << 32 | what);
	if (LB_PEEK(ring->is_awaited) && (readers & LB_EVENTS_FOR_COPIES)) {
		lb_write_once32(&ring->is_awaited, 0);
		LB_ENV_WAKE(env);
	}
	return 0;
}

lb_inline void lb_event_report(struct lb_env *env, const struct lb_conn *conn, enum lb_event_type type, uint32_t detail)
{
	lb_event_add(env, conn, detail << LB_EVENT_DETAIL_SHIFT | type);
}

/* This CPU has replaced the word of any entry. */
lb_inline void lb_event_touched(struct lb_env *env, const struct lb_conn *conn, uint64_t old)
{
	if (LB_ENV_EVENTS(env) && lb_event_is_change(old, conn->word))
		lb_event_report(env, conn, LB_EVENT_CHANGED, (uint16_t)old);
}
#endif
