/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_DATAGRAM_H
#define FL_LBTABLES_DIRECTOR_LB_DATAGRAM_H
/*
 * What a flow keeps of single datagrams: the ports of fragments, the IP IDs of a shared source, and the
 * requests that await a reply.
 */
#include "lbtables/director/lb_conn.h"
#include "lbtables/mesh/lb_uplink.h"

/* A target whose clock is slow to read may cache the tick. */
#ifndef LB_ENV_TICK
#define LB_ENV_TICK(env) ((uint32_t)(lb_env_now_ns(env) >> LB_TICK_SHIFT))
#endif

enum { LB_IP_UNCUT_MAX = 68 }; /* RFC 791: no router fragments a packet of this length */

/*
 * Reserves IP IDs. Clients count theirs alike, so behind one source their fragments could mix (RFC 6864 section 4.3). IDs need
 * differ only between the same two addresses, so CPUs that send to different servers seldom share a counter.
 */
lb_inline uint16_t lb_datagram_id(struct lb_env *env, const struct lb_conn *request, uint32_t count)
{
	const uint32_t counter = (uint32_t)(request->to_addrs * 0x9e3779b97f4a7c15ULL >> 56) % LB_IP_ID_COUNTERS;
	struct lb_director_state *state = lb_env_state(env);

	return state ? lb_swap16((uint16_t)__sync_fetch_and_add(&state->lines[counter].ip_id, count)) : 0;
}

/* In a fragment's note, in place of its flow's kind. */
enum { LB_FRAGMENT_RELAYED = LB_CONN_BINDING };

/* In four ticks, above the flow's kind. */
lb_inline uint16_t lb_fragment_time(struct lb_env *env)
{
	(void)env;
	return (uint16_t)(LB_ENV_TICK(env) / 4 * (LB_CONN_KIND + 1));
}

lb_inline bool lb_fragment_is_fresh(struct lb_env *env, const struct lb_fragment *fragment)
{
	return (uint16_t)(lb_fragment_time(env) + LB_CONN_KIND - fragment->via) / (LB_CONN_KIND + 1) < LB_TICKS_UNANSWERED / 4;
}

/* Tells a reply's flow from a later one with the same source port. */
lb_inline uint16_t lb_fragment_client(const struct lb_conn *reply)
{
	return (uint16_t)(((reply->to_addrs ^ reply->to_ports) * 0x9e3779b97f4a7c15ULL) >> 48);
}

/* The functions below take a datagram's key from *d, which keeps it off BPF's stack. */
lb_inline struct lb_directed *lb_fragment_of(struct lb_directed *d, const struct lb_ip *p)
{
	d->datagram = lb_fragment_key_of(p, LB_SIDE_DIRECTOR);
	return d;
}

/* These two copy the key, because Linux 6.1 takes none through a global function's pointer. */
lb_inline int lb_direct_fragment_get(struct lb_env *env, const struct lb_directed *d, struct lb_fragment *fragment)
{
	const struct lb_fragment_key key = d->datagram;

	return lb_env_fragment_get(env, &key, fragment);
}
lb_inline void lb_direct_fragment_put(struct lb_env *env, const struct lb_directed *d, const struct lb_fragment *fragment)
{
	const struct lb_fragment_key key = d->datagram;

	lb_env_fragment_put(env, &key, fragment);
}

/* Later fragments carry no ports: they use the flow of their first one. A request's fragments get d->id_be. */
lb_cold int lb_direct_note_fragment(struct lb_env *env, struct lb_directed *d)
{
	struct lb_fragment fragment = {0};

	if (!env || !d)
		return 0;
	d->id_be = d->datagram.id_be;
	if (d->flow.conn.word & LB_CONN_REPLY) {
		d->id_be = lb_fragment_client(&d->flow.conn);
	} else if (lb_conn_is_masqueraded(&d->flow.conn)) {
		d->id_be = lb_datagram_id(env, &d->flow.conn, 1);
		if (!lb_direct_fragment_get(env, d, &fragment) && fragment.backend == d->flow.conn.ports &&
		    lb_fragment_is_fresh(env, &fragment))
			d->id_be = fragment.port_be; /* a duplicate, or tc's turn after XDP's */
	}
	fragment = (struct lb_fragment){.backend = d->flow.conn.ports,
					.port_be = d->id_be,
					.via = (uint16_t)(lb_fragment_time(env) | (d->flow.conn.word & LB_CONN_KIND))};
	lb_direct_fragment_put(env, d, &fragment);
	return 0;
}

/* A first fragment ends the note of an earlier datagram with its ID, whether it has a flow or not. */
lb_cold int lb_direct_forget_fragment(struct lb_env *env, const struct lb_directed *d)
{
	struct lb_fragment fragment = {0};

	if (!env || !d || lb_direct_fragment_get(env, d, &fragment))
		return 0;
	fragment.via &= (uint16_t)~LB_CONN_KIND;
	lb_direct_fragment_put(env, d, &fragment);
	return 0;
}

lb_cold int lb_direct_find_fragment(struct lb_env *env, struct lb_directed *d)
{
	struct lb_fragment fragment = {0};

	if (!env || !d || lb_direct_fragment_get(env, d, &fragment))
		return 0;
	if (!(fragment.via & LB_CONN_LIVE) || !lb_fragment_is_fresh(env, &fragment))
		return 0;
	d->flow.conn.ports = fragment.backend;
	d->flow.conn.word = fragment.via & LB_CONN_KIND;
	d->id_be = fragment.port_be;
	if (!lb_conn_find(env, &d->flow))
		return 0;
	return !(d->flow.conn.word & LB_CONN_REPLY) || d->id_be == lb_fragment_client(&d->flow.conn);
}

/* A standby has relayed the first fragment, so the later ones are to follow it to the holder. */
lb_cold int lb_direct_note_relayed(struct lb_env *env, const struct lb_directed *d)
{
	if (env && d)
		lb_direct_fragment_put(env, d, &(struct lb_fragment){.via = lb_fragment_time(env) | LB_FRAGMENT_RELAYED});
	return 0;
}

lb_cold int lb_direct_was_relayed(struct lb_env *env, const struct lb_directed *d)
{
	struct lb_fragment fragment = {0};

	if (!env || !d || lb_direct_fragment_get(env, d, &fragment))
		return 0;
	return (fragment.via & LB_CONN_KIND) == LB_FRAGMENT_RELAYED && lb_fragment_is_fresh(env, &fragment);
}

/* Adds a request to its flow's count, or takes one off for a reply. whole: no fragment follows, which would need the flow. */
lb_cold int lb_datagram_add(struct lb_env *env, struct lb_directed *d, uint32_t whole)
{
	if (env && d && whole && lb_datagram_is_single(env, d->flow.conn.word))
		lb_conn_remove(env, d->flow.index, d->flow.conn.word);
	if (!env || !d || (d->flow.conn.word & (LB_CONN_ONE_WAY | LB_CONN_NO_REPLY)))
		return 0;
	LB_NO_UNROLL
	for (uint64_t i = 0; i < LB_CONN_TRIES; i++) {
		const bool reply = d->flow.conn.word & LB_CONN_REPLY;
		struct lb_conn *entry;
		uint64_t word;

		lb_conn_key_reply(&d->flow.conn, &d->record.conn);
		entry = lb_conn_find(env, &d->record) ? lb_env_conn(env, d->record.index) : (struct lb_conn *)0;
		word = d->record.conn.word;
		if (!entry || (word & LB_CONN_REQUESTS) == LB_CONN_REQUESTS) /* a full count stays */
			break;
		if (reply && !(word & LB_CONN_REQUESTS))
			break;
		if (__sync_val_compare_and_swap(&entry->word, word, reply ? word - LB_CONN_REQUEST : word + LB_CONN_REQUEST) ==
		    word)
			break;
	}
	return 0;
}

/* Only the target that sends a datagram may call it, because XDP and tc can both decide on one. */
lb_inline void lb_datagram_count(struct lb_env *env, struct lb_directed *d, bool whole)
{
	if ((d->flow.conn.word & LB_CONN_COUNTED) && (d->flow.conn.word & LB_CONN_UDP))
		lb_datagram_add(env, d, whole);
}
#endif
