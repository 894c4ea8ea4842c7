/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_OVERLAY_LB_VIP_FLOW_H
#define FL_LBTABLES_OVERLAY_LB_VIP_FLOW_H
/*
 * Flows that the client's node translates by packet (lb_vip_packet.h). Each has an entry for requests and one for
 * answers. C is the client, V the virtual IP and T the backend:
 *
 *   outbound  C:c > V:p  becomes  C:a > T:p        a is c, or an alias if answers to c would be ambiguous
 *   inbound   T:p > C:a  becomes  V:p > C:c
 *
 * If T is C (hairpin), the request becomes V:a > C:p, because the task's kernel drops packets from its own address.
 * The answer then goes to V, so its entry is outbound too.
 *
 * Every key is also in a queue, once. A new flow moves a few keys from the head to the tail and removes the expired
 * entries among them, so the table ages without the daemon. In a full table it also evicts idle entries, but never
 * those of an open TCP connection.
 */
#include "lbtables/overlay/lb_vip.h"
#include "lbtables/overlay/lb_vip_types.h"
#include "lbtables/packet/lb_hash.h"
#include "lbtables/packet/lb_packet.h"

/* Times are in units of lb_vip_now. */
enum {
	LB_VIP_UDP_IDLE = 280,     /* 300 s, as in IPVS */
	LB_VIP_OPEN_IDLE = 400000, /* five days, as in conntrack */
	LB_VIP_UNOPENED_IDLE = 56, /* 60 s: TCP before the handshake's end, or closed */
	LB_VIP_DIRECT_IDLE = 28,   /* 30 s: so long a direct datagram may wait for its answer */
	LB_VIP_AGE_STEPS = 4,      /* twice the entries that a new flow adds */
	LB_VIP_EVICT_STEPS = 32,
	LB_VIP_ALIAS_TRIES = 16,
	LB_VIP_ALIAS_FIRST = 1024, /* up to Linux's ephemeral ports, which the task's own sockets use */
	LB_VIP_ALIAS_PORTS = 32768 - LB_VIP_ALIAS_FIRST,
};

/* A target supplies these besides lb_vip.h's. The functions that return an int fail with a non-zero value. */
lb_inline struct lb_link *lb_env_link(struct lb_env *env, uint32_t ifindex);
lb_inline struct lb_vip_entry *lb_env_vip_entry(struct lb_env *env, const struct lb_vip_key *key);
/* is_new: the key must be absent; else it must be present. */
lb_inline int lb_env_vip_put(struct lb_env *env, const struct lb_vip_key *key, const struct lb_vip_entry *entry, bool is_new);
lb_inline void lb_env_vip_remove(struct lb_env *env, const struct lb_vip_key *key);
lb_inline int lb_env_vip_enqueue(struct lb_env *env, const struct lb_vip_key *key);
lb_inline int lb_env_vip_dequeue(struct lb_env *env, struct lb_vip_key *key);
lb_inline uint32_t *lb_env_vip_direct(struct lb_env *env, uint32_t slot);

enum lb_vip_result {
	LB_VIP_UNCHANGED,
	LB_VIP_TRANSLATED,
	LB_VIP_NO_TASK,
	LB_VIP_NO_FLOW,
	LB_VIP_FULL,
	LB_VIP_EARLY, /* a fragment before the first one */
};

/* In units of 1.07 s. It begins above LB_VIP_DIRECT_IDLE, so that an unused slot is an old one. */
lb_inline uint32_t lb_vip_now(struct lb_env *env)
{
	return (uint32_t)(lb_env_now_ns(env) >> 30) + LB_VIP_DIRECT_IDLE + 1;
}

lb_inline struct lb_vip_tuple lb_vip_reverse(const struct lb_vip_tuple *t)
{
	return (struct lb_vip_tuple){t->daddr_be, t->saddr_be, t->dport_be, t->sport_be};
}

lb_inline bool lb_vip_is_reverse(const struct lb_vip_tuple *a, const struct lb_vip_tuple *b)
{
	return !((a->saddr_be ^ b->daddr_be) | (a->daddr_be ^ b->saddr_be) | (uint32_t)(a->sport_be ^ b->dport_be) |
		 (uint32_t)(a->dport_be ^ b->sport_be));
}

lb_inline uint32_t lb_vip_hash(const struct lb_vip_tuple *t)
{
	return lb_table_hash(0xd6e8feb86659fd93ULL,
			     ((uint64_t)t->daddr_be << 32 | t->saddr_be) + ((uint64_t)t->sport_be << 16 | t->dport_be) * 0x10001);
}

/* The key of the other direction. */
lb_inline struct lb_vip_key lb_vip_partner(const struct lb_vip_query *q)
{
	const bool hairpin = q->to.daddr_be == q->key.tuple.saddr_be;

	return (struct lb_vip_key){q->key.scope ^ (hairpin ? 0 : LB_VIP_SCOPE_INBOUND), lb_vip_reverse(&q->to)};
}

lb_inline bool lb_vip_both_sent(uint32_t state, uint32_t flag)
{
	return state & state >> LB_VIP_PEER_SHIFT & flag;
}
lb_inline bool lb_vip_is_closed(uint32_t state)
{
	return (state | state >> LB_VIP_PEER_SHIFT) & LB_VIP_RST || lb_vip_both_sent(state, LB_VIP_FIN);
}
lb_inline bool lb_vip_is_open(uint32_t state)
{
	return lb_vip_both_sent(state, LB_VIP_ACK) && !lb_vip_is_closed(state);
}

/* The difference is signed, because another CPU may have read the clock later. */
lb_inline bool lb_vip_is_expired(const struct lb_vip_key *key, const struct lb_vip_entry *entry, uint32_t now)
{
	const int32_t idle = (int32_t)(now - entry->used);

	if (idle <= LB_VIP_UNOPENED_IDLE)
		return false;
	if (key->scope & LB_VIP_SCOPE_UDP)
		return idle > LB_VIP_UDP_IDLE;
	return !lb_vip_is_open(entry->state) || idle > LB_VIP_OPEN_IDLE;
}

lb_inline struct lb_vip_entry *lb_vip_lookup(struct lb_env *env, const struct lb_vip_key *key, uint32_t now)
{
	struct lb_vip_entry *entry = lb_env_vip_entry(env, key);

	return entry && !lb_vip_is_expired(key, entry, now) ? entry : (struct lb_vip_entry *)0;
}

/* The key is copied, because Linux 6.1 takes no argument's memory as a key. */
lb_inline struct lb_vip_entry *lb_vip_lookup_own(struct lb_env *env, const struct lb_vip_query *q)
{
	const struct lb_vip_key key = q->key;

	return lb_vip_lookup(env, &key, q->now);
}

/* Looks at the entry at the head of the queue. Returns 1 if it has removed it, as it does if the client or the
 * backend is gone. */
lb_cold int lb_vip_age(struct lb_env *env, uint32_t now, int evicts)
{
	const struct lb_vip_entry *entry;
	struct lb_vip_key key = {0};
	const struct lb_link *link;

	if (!env || lb_env_vip_dequeue(env, &key))
		return 0;
	entry = lb_vip_lookup(env, &key, now);
	link = lb_env_link(env, key.scope >> LB_VIP_SCOPE_SHIFT);
	if (entry && link &&
	    lb_vip_has_task(env, link->vni_be, key.scope & LB_VIP_SCOPE_INBOUND ? key.tuple.saddr_be : entry->to.daddr_be)) {
		if (!evicts || entry->used == now || lb_vip_is_open(entry->state)) {
			lb_env_vip_enqueue(env, &key); /* the queue is longer than the table */
			return 0;
		}
		if (!lb_vip_is_closed(entry->state))
			lb_env_count(env, LB_REASON_VIP_EVICTED);
	}
	lb_env_vip_remove(env, &key);
	return 1;
}

lb_inline bool lb_vip_add(struct lb_env *env, const struct lb_vip_key *key, const struct lb_vip_entry *entry)
{
	if (lb_env_vip_put(env, key, entry, true)) {
		int steps = LB_VIP_EVICT_STEPS;

		if (lb_env_vip_entry(env, key)) /* another CPU was first */
			return false;
		LB_NO_UNROLL
		while (steps-- && !lb_vip_age(env, entry->used, true))
			continue;
		if (lb_env_vip_put(env, key, entry, true))
			return false;
	}
	if (!lb_env_vip_enqueue(env, key))
		return true;
	lb_env_vip_remove(env, key);
	return false;
}

/* Writes the query's own entry, or the other direction's. Returns 0 if there is no room. */
lb_cold int lb_vip_store(struct lb_env *env, const struct lb_vip_query *q, uint32_t state)
{
	struct lb_vip_entry entry;
	struct lb_vip_key key;

	if (!env || !q)
		return 0;
	key = state & LB_VIP_ANSWERS ? lb_vip_partner(q) : q->key;
	entry = (struct lb_vip_entry){state & LB_VIP_ANSWERS ? lb_vip_reverse(&q->key.tuple) : q->to, q->now, state};
	return lb_env_vip_entry(env, &key) ? !lb_env_vip_put(env, &key, &entry, false) : lb_vip_add(env, &key, &entry);
}

/*
 * Datagrams that go directly to a task have no flow. They leave the time in a slot that their tuple selects, and a
 * new flow avoids a tuple whose slot is recent. Two tuples in one slot cost an alias, and nothing else.
 */
lb_inline void lb_vip_note_direct(struct lb_env *env, const struct lb_vip_tuple *tuple)
{
	uint32_t *used = lb_env_vip_direct(env, lb_vip_hash(tuple) % LB_VIP_DIRECT_SLOTS);
	const uint32_t now = lb_vip_now(env);

	if (used && *used != now)
		*used = now;
}

/* Would answers to q->to be this flow's alone? */
lb_cold int lb_vip_is_free(struct lb_env *env, const struct lb_vip_query *q, int avoids_direct)
{
	const struct lb_vip_entry *owner;
	const uint32_t *direct;
	struct lb_vip_key key;

	if (!env || !q)
		return 0;
	key = lb_vip_partner(q);
	if (key.scope == q->key.scope && key.tuple.sport_be == q->key.tuple.sport_be &&
	    key.tuple.dport_be == q->key.tuple.dport_be) /* a hairpin between equal ports */
		return 0;
	owner = lb_vip_lookup(env, &key, q->now);
	if (owner)
		return lb_vip_is_closed(owner->state) || lb_vip_is_reverse(&owner->to, &q->key.tuple);
	if (!avoids_direct || !(key.scope & LB_VIP_SCOPE_UDP))
		return 1;
	direct = lb_env_vip_direct(env, lb_vip_hash(&q->to) % LB_VIP_DIRECT_SLOTS);
	return !direct || (int32_t)(q->now - *direct) > LB_VIP_DIRECT_IDLE;
}

/*
 * Chooses q->to.sport_be. UDP keeps its port if it can. TCP keeps only a privileged port: its packets come from a task
 * that forwards, whose own sockets may be connected to the backend from any ephemeral port.
 */
lb_inline bool lb_vip_choose_port(struct lb_env *env, struct lb_vip_query *q)
{
	const uint32_t hash = lb_vip_hash(&q->key.tuple);
	const bool keeps = q->key.scope & LB_VIP_SCOPE_UDP || lb_swap16(q->key.tuple.sport_be) < LB_VIP_ALIAS_FIRST;

	q->to.sport_be = q->key.tuple.sport_be;
	if (keeps && q->to_vip && lb_vip_is_free(env, q, true))
		return true;
	if (keeps || !q->to_vip)
		lb_env_count(env, LB_REASON_VIP_ALIASED);
	LB_NO_UNROLL
	for (uint32_t i = 0; i < LB_VIP_ALIAS_TRIES; i++) {
		q->to.sport_be = lb_swap16((uint16_t)(LB_VIP_ALIAS_FIRST + (hash + i * (hash >> 16 | 1)) % LB_VIP_ALIAS_PORTS));
		if (lb_vip_is_free(env, q, i < LB_VIP_ALIAS_TRIES / 2))
			return true;
	}
	return false;
}

/* Makes the hooks look up this protocol's packets from and to the client. */
lb_inline void lb_vip_mark_client(struct lb_env *env, const struct lb_vip_query *q)
{
	const uint8_t bit = q->key.scope & LB_VIP_SCOPE_UDP ? LB_TRANSLATES_UDP : LB_TRANSLATES_TCP;
	const struct lb_endpoint_key key = {q->vni_be, q->key.tuple.saddr_be};
	struct lb_link *link = lb_env_link(env, q->key.scope >> LB_VIP_SCOPE_SHIFT);
	struct lb_endpoint *client = lb_env_endpoint(env, &key);

	if (link && !(link->translates & bit))
		link->translates |= bit;
	if (client && client->kind == LB_ENDPOINT_HERE && !(client->translates & bit))
		client->translates |= bit;
}

/* Makes the query's flow, or moves it, to that backend. Returns enum lb_vip_result. */
lb_cold int lb_vip_open(struct lb_env *env, struct lb_vip_query *q, uint32_t backend_be)
{
	if (!env || !q)
		return LB_VIP_FULL;
	q->to = q->key.tuple;
	q->to.daddr_be = backend_be;
	if (backend_be == q->key.tuple.saddr_be)
		q->to.saddr_be = q->key.tuple.daddr_be;
	LB_NO_UNROLL
	for (int i = 0; i < LB_VIP_AGE_STEPS; i++)
		lb_vip_age(env, q->now, false);
	lb_vip_mark_client(env, q);
	return lb_vip_choose_port(env, q) && lb_vip_store(env, q, LB_VIP_ANSWERS) && lb_vip_store(env, q, 0) ? LB_VIP_TRANSLATED
													     : LB_VIP_FULL;
}

/* Notes a packet in both entries. Returns 0 if the flow has lost its entry for answers, and with it its port. */
lb_cold int lb_vip_renew(struct lb_env *env, const struct lb_vip_query *q)
{
	struct lb_vip_entry *own = env && q ? lb_vip_lookup_own(env, q) : (struct lb_vip_entry *)0, *other;
	struct lb_vip_key key;

	if (!own)
		return 0;
	key = lb_vip_partner(q);
	other = lb_vip_lookup(env, &key, q->now);
	own->used = q->now;
	__sync_fetch_and_or(&own->state, q->flags);
	if (other && lb_vip_is_reverse(&other->to, &q->key.tuple)) {
		other->used = q->now;
		__sync_fetch_and_or(&other->state, (uint32_t)q->flags << LB_VIP_PEER_SHIFT);
	} else if (!(own->state & LB_VIP_ANSWERS)) {
		own->used = q->now - LB_VIP_OPEN_IDLE - 1;
		return 0;
	}
	if (!(q->key.scope & LB_VIP_SCOPE_INBOUND)) /* the daemon may have replaced the client's entries */
		lb_vip_mark_client(env, q);
	return 1;
}

/* Takes the entry's translation. Most packets change nothing in it. False: the flow has lost its port. */
lb_inline bool lb_vip_follow(struct lb_env *env, struct lb_vip_query *q, const struct lb_vip_entry *entry)
{
	q->to = entry->to;
	return q->is_error || (entry->used == q->now && !(q->flags & ~entry->state)) || lb_vip_renew(env, q);
}

/* Of a packet for a task on this node. Returns enum lb_vip_result. */
lb_cold int lb_vip_inbound(struct lb_env *env, struct lb_vip_query *q)
{
	const struct lb_vip_entry *entry = env && q ? lb_vip_lookup_own(env, q) : (struct lb_vip_entry *)0;

	return entry && lb_vip_follow(env, q, entry) ? LB_VIP_TRANSLATED : LB_VIP_UNCHANGED;
}

/* The backend for a flow that may still choose: a datagram's, or a SYN's. It keeps its backend while that takes new
 * connections, and a draining one for as long as there is no other. 0: there is none. */
lb_cold uint32_t lb_vip_schedule(struct lb_env *env, const struct lb_vip_query *q, uint32_t current_be, int renews)
{
	const struct lb_endpoint *client;
	struct lb_member_key member;
	struct lb_endpoint_key own;
	struct lb_endpoint *vip;
	uint32_t picked_be, caller;

	if (!env || !q)
		return 0;
	member = (struct lb_member_key){{q->vni_be, q->key.tuple.daddr_be}, current_be};
	if (current_be && !lb_vip_has_task(env, q->vni_be, current_be))
		current_be = 0;
	picked_be = current_be && lb_env_member(env, &member) ? current_be : 0;
	if (picked_be && !renews)
		return picked_be;
	own = (struct lb_endpoint_key){q->vni_be, q->key.tuple.saddr_be};
	client = lb_env_endpoint(env, &own);
	caller = client && client->kind == LB_ENDPOINT_HERE ? client->caller : 0;
	vip = lb_env_endpoint(env, &member.vip);
	if (!vip || vip->kind != LB_ENDPOINT_VIP)
		return 0;
	if (!picked_be)
		picked_be = lb_vip_pick(env, caller, &member.vip, vip);
	if (!picked_be)
		return current_be;
	lb_vip_bind(env, caller, &member.vip, vip, picked_be);
	return picked_be;
}

/* A packet directly to a task needs a flow only if its answers would be taken for a virtual IP's. */
lb_inline int lb_vip_direct(struct lb_env *env, struct lb_vip_query *q, const struct lb_vip_entry *entry)
{
	const struct lb_vip_key answers = {q->key.scope | LB_VIP_SCOPE_INBOUND, lb_vip_reverse(&q->key.tuple)};
	const bool udp = q->key.scope & LB_VIP_SCOPE_UDP;

	if (entry && lb_vip_follow(env, q, entry))
		return LB_VIP_TRANSLATED;
	if (q->is_error || !(udp || q->opens))
		return LB_VIP_UNCHANGED;
	if (lb_vip_lookup(env, &answers, q->now))
		return lb_vip_open(env, q, q->key.tuple.daddr_be);
	if (udp)
		lb_vip_note_direct(env, &q->key.tuple);
	return LB_VIP_UNCHANGED;
}

/* Of a packet from a task on this node. Returns enum lb_vip_result. */
lb_cold int lb_vip_outbound(struct lb_env *env, struct lb_vip_query *q)
{
	const struct lb_vip_entry *entry;
	uint32_t current_be, backend_be;

	if (!env || !q)
		return LB_VIP_NO_FLOW;
	entry = lb_vip_lookup_own(env, q);
	if (entry && q->opens && lb_vip_is_closed(entry->state))
		entry = (struct lb_vip_entry *)0;
	if (!q->to_vip)
		return lb_vip_direct(env, q, entry);
	current_be = entry ? entry->to.daddr_be : 0;
	if (q->is_error || !(q->opens || q->key.scope & LB_VIP_SCOPE_UDP) || (entry && entry->state & LB_VIP_ANSWERS))
		return entry && lb_vip_follow(env, q, entry) ? LB_VIP_TRANSLATED : LB_VIP_NO_FLOW;
	if (entry && lb_vip_is_open(entry->state) && lb_vip_has_task(env, q->vni_be, current_be))
		backend_be = current_be; /* a duplicate of the connection's SYN */
	else
		backend_be = lb_vip_schedule(env, q, current_be, entry && entry->used != q->now);
	if (!backend_be)
		return LB_VIP_NO_TASK;
	if (entry && backend_be == current_be && lb_vip_follow(env, q, entry))
		return LB_VIP_TRANSLATED;
	if (entry && backend_be != current_be)
		lb_env_count(env, LB_REASON_VIP_MOVED);
	q->scheduled = true;
	return lb_vip_open(env, q, backend_be);
}
#endif
