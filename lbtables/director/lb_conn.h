/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_CONN_H
#define FL_LBTABLES_DIRECTOR_LB_CONN_H
/*
 * The director's flow table: exact, lock-free, and shared by BPF, fairlead-dpdk and the daemon.
 *
 * A key may lie in either of two groups of eight entries. Each group has a word of tags, one byte for each entry: 0
 * if it is free, else 0x80 and seven bits of the key's hash. A lookup thus reads only entries that are likely to match.
 * Most keys lie in their home, one cache line of the first group, which a lookup reads without waiting for the tags.
 *
 *   insert   claim a tag by compare-and-swap; for a reply's entry, rule out a rival; write the entry; store its word last
 *   remove   swap the word for 0; the winner clears the tag and lowers the server's load
 *   read     key, word, translation, key again: an entry that was replaced meanwhile has another key
 *
 * A reader's loads form one chain of dependencies. They pair with the writer's fence after the key, and its release of the word.
 *
 * Two IPv6 clients may have one name. Their own entries then have the same key, and the whole addresses tell them apart.
 * Keys of replies stay unique, because the second flow finds the first one's source port taken.
 */
#include "lbtables/director/lb_conn6.h"
#include "lbtables/director/lb_conn_life.h"
#include "lbtables/director/lb_event.h"
#include "lbtables/director/lb_filter.h"
#include "lbtables/director/lb_outcome_server.h"
#include "lbtables/frontend/lb_settings.h"
#include "lbtables/packet/lb_hash.h"

/* For a target that resizes the table in place: the earlier numbers of groups by which entries may still lie, ORed. */
#ifndef LB_ENV_OLD_GROUPS
#define LB_ENV_OLD_GROUPS(env) 0U
#endif

#ifdef __bpf__
#define lb_fetch(word) ((void)lb_read_once(word))
#else
#define lb_fetch(word) __builtin_prefetch(word)
#endif

#define LB_BYTES(byte) (0x0101010101010101ULL * (byte))

enum {
	LB_CONN_TRIES = 8,   /* of a compare-and-swap */
	LB_CONN_CROWDED = 5, /* with fewer entries in the first group, the second is not considered */
};

lb_inline uint64_t lb_swap_addrs(uint64_t addrs)
{
	return addrs << 32 | addrs >> 32;
}
lb_inline uint32_t lb_swap_ports(uint32_t ports)
{
	return ports << 16 | ports >> 16;
}

/* The key of the entry which says that this flow's client has sent a SYN since the takeover. Each takeover has other keys. */
lb_inline void lb_conn_key_returned(const struct lb_director *director, const struct lb_conn *flow, struct lb_conn *key)
{
	key->addrs = flow->addrs;
	key->ports = flow->ports ^ (uint32_t)LB_PEEK(director->took_over) << 16;
	key->word = LB_CONN_MISSED;
}

lb_inline uint64_t lb_conn_hash(const struct lb_director *director, const struct lb_conn *key)
{
	return lb_flow_hash_words(director->secret, key->addrs, (key->word & LB_CONN_KIND) << 32 | key->ports);
}

lb_inline uint64_t lb_conn_tag(uint64_t hash)
{
	return hash >> 57 | 0x80;
}

lb_inline uint32_t lb_conn_group_by(uint32_t mask, uint64_t hash, uint32_t choice)
{
	return (uint32_t)(hash >> (choice * 28)) & mask;
}

lb_inline uint32_t lb_conn_group(const struct lb_director *director, uint64_t hash, uint32_t choice)
{
	return lb_conn_group_by(LB_PEEK(director->group_mask), hash, choice);
}

/* The first choice among the first group's ways. The second is its neighbour in the cache line. */
lb_inline uint32_t lb_conn_home(uint64_t hash)
{
	return (uint32_t)(hash >> 24) % LB_CONN_WAYS;
}

/* The top bit of each byte that equals tag. */
lb_inline uint64_t lb_tags_match(uint64_t tags, uint64_t tag)
{
	const uint64_t x = tags ^ LB_BYTES(tag);

	return ~(((x & LB_BYTES(0x7f)) + LB_BYTES(0x7f)) | x) & LB_BYTES(0x80);
}

/* The way of the lowest such bit. */
lb_inline uint32_t lb_tags_way(uint64_t match)
{
	return (uint32_t)((((match & (0 - match)) >> 7) * 0x0001020304050607ULL) >> 56) % LB_CONN_WAYS;
}

lb_inline uint32_t lb_tags_used(uint64_t tags)
{
	return (uint32_t)(((tags >> 7 & LB_BYTES(1)) * LB_BYTES(1)) >> 56);
}

lb_inline bool lb_conn_has_key(const struct lb_conn *entry, const struct lb_conn *key)
{
	return lb_read_once(&entry->addrs) == key->addrs && lb_read_once32(&entry->ports) == key->ports;
}

/* Reads an address before any later load through *entry. */
lb_inline struct lb_addr6 lb_conn_acquire6(const struct lb_conn **entry, const struct lb_addr6 *address)
{
	const struct lb_addr6 read = lb_addr6_read(address);

	lb_after(*entry, read.half[1]);
	return read;
}

/* The whole addresses of the entry with this word, into struct lb_directed6. False: it is another client's. */
lb_inline bool lb_conn_read6(struct lb_env *env, const struct lb_conn **entry, uint32_t index, uint64_t word)
{
	struct lb_directed6 *d6 = LB_ENV_DIRECTED6(env);
	const struct lb_conn6 *whole =
	    d6 && (word & LB_CONN_IPV6) && !(word & LB_CONN_BINDING) ? lb_env_conn6(env, index) : (const struct lb_conn6 *)0;

	if (!d6 || !whole)
		return true;
	lb_after(whole, word);
	if (word & LB_CONN_REPLY) {
		d6->found.client = lb_conn_acquire6(entry, &whole->client);
		d6->found.source = lb_conn_acquire6(entry, &whole->source);
	} else if (lb_addr6_equal(lb_conn_acquire6(entry, &whole->client), d6->flow.client)) {
		d6->flow.source = lb_conn_acquire6(entry, &whole->source);
	} else {
		return false;
	}
	return true;
}

lb_inline void lb_conn_write6(struct lb_env *env, const struct lb_lookup *l)
{
	const struct lb_directed6 *d6 = LB_ENV_DIRECTED6(env);
	struct lb_conn6 *whole = d6 && (l->conn.word & LB_CONN_IPV6) ? lb_env_conn6(env, l->index) : (struct lb_conn6 *)0;

	if (!d6 || !whole)
		return;
	lb_addr6_write(&whole->client, d6->flow.client);
	lb_addr6_write(&whole->source, d6->flow.source);
}

/* The current flow's scratch space if its client is an IPv6 one, else NULL. */
lb_inline const struct lb_directed6 *lb_conn_client6(struct lb_env *env)
{
	const struct lb_directed6 *d6 = LB_ENV_DIRECTED6(env);

	return d6 && d6->flow.client.half[0] ? d6 : (const struct lb_directed6 *)0;
}

/* Copies the entry at index if it has the lookup's key. */
lb_inline bool lb_conn_read(struct lb_env *env, uint32_t index, struct lb_lookup *l)
{
	const struct lb_conn *entry = lb_env_conn(env, index);
	uint64_t word;

	if (!entry || lb_acquire(entry, addrs) != l->conn.addrs || lb_acquire(entry, ports) != l->conn.ports)
		return false;
	word = lb_acquire(entry, word);
	l->conn.to_addrs = lb_acquire(entry, to_addrs);
	l->conn.to_ports = lb_acquire(entry, to_ports);
	if (((word ^ l->conn.word) & LB_CONN_KIND) || !lb_conn_read6(env, &entry, index, word) || !lb_conn_has_key(entry, &l->conn))
		return false;
	l->conn.word = word;
	l->index = index;
	return true;
}

lb_inline bool lb_conn_search(struct lb_env *env, uint32_t group, struct lb_lookup *l)
{
	const uint64_t *tags = lb_env_tags(env, group);
	uint64_t match = tags ? lb_tags_match(lb_read_once(tags), lb_conn_tag(l->hash)) : 0;

	LB_NO_UNROLL
	for (int i = 0; i < LB_CONN_WAYS && match; i++, match &= match - 1)
		if (lb_conn_read(env, group * LB_CONN_WAYS + lb_tags_way(match), l))
			return true;
	return false;
}

/* Searches by the tags for l->hash. */
lb_inline bool lb_conn_search_groups(struct lb_env *env, const struct lb_director *director, struct lb_lookup *l)
{
	if (lb_conn_search(env, lb_conn_group(director, l->hash, 0), l) ||
	    lb_conn_search(env, lb_conn_group(director, l->hash, 1), l))
		return true;
	for (uint32_t old = LB_ENV_OLD_GROUPS(env); old; old &= old - 1)
		for (uint32_t choice = 0; choice < 2; choice++)
			if (lb_conn_search(env, lb_conn_group_by((old & (0 - old)) - 1, l->hash, choice), l))
				return true;
	return false;
}

lb_cold int lb_conn_find_by_tag(struct lb_env *env, struct lb_lookup *l)
{
	const struct lb_director *director = env && l ? lb_env_director(env) : (const struct lb_director *)0;

	return director && lb_conn_search_groups(env, director, l);
}

/* It sets l->hash either way. */
lb_inline bool lb_conn_at_home(struct lb_env *env, const struct lb_director *director, struct lb_lookup *l)
{
	const uint64_t hash = lb_conn_hash(director, &l->conn);
	const uint32_t home = lb_conn_group(director, hash, 0) * LB_CONN_WAYS + lb_conn_home(hash);

	l->hash = hash;
	return lb_conn_read(env, home, l) || lb_conn_read(env, home ^ 1, l);
}

lb_inline uint64_t lb_conn_candidates(struct lb_env *env, const struct lb_director *director, uint64_t hash, uint32_t choice)
{
	const uint64_t *tags = lb_env_tags(env, lb_conn_group(director, hash, choice));

	return tags ? lb_tags_match(lb_read_once(tags), lb_conn_tag(hash)) : 0;
}

/* Searches for l->hash. Most misses end at the tags, without a call. */
lb_inline bool lb_conn_find_away(struct lb_env *env, const struct lb_director *director, struct lb_lookup *l)
{
	return (lb_conn_candidates(env, director, l->hash, 0) | lb_conn_candidates(env, director, l->hash, 1) |
		LB_ENV_OLD_GROUPS(env)) &&
	       lb_conn_find_by_tag(env, l);
}

/* True: found, expired or not. */
lb_inline bool lb_conn_lookup(struct lb_env *env, const struct lb_director *director, struct lb_lookup *l)
{
	return lb_conn_at_home(env, director, l) || lb_conn_find_away(env, director, l);
}

/* Starts the loads that a key with this hash needs, so that they overlap with another cache miss. BPF has no prefetch. */
lb_inline void lb_conn_fetch(struct lb_env *env, const struct lb_director *director, uint64_t hash)
{
	const uint32_t group = lb_conn_group(director, hash, 0);
	const uint64_t *first = lb_env_tags(env, group), *second = lb_env_tags(env, lb_conn_group(director, hash, 1));
	const struct lb_conn *home = lb_env_conn(env, group * LB_CONN_WAYS + lb_conn_home(hash));

	if (!first || !second || !home)
		return;
	lb_fetch(&home->word);
	lb_fetch(first);
	lb_fetch(second);
}

/* lb_conn_lookup for paths that few packets take. It ends the deepest chains of calls, so in BPF it calls no function. */
lb_cold int lb_conn_find(struct lb_env *env, struct lb_lookup *l)
{
	const struct lb_director *director = env && l ? lb_env_director(env) : (const struct lb_director *)0;

	if (!director)
		return 0;
	if (lb_conn_at_home(env, director, l))
		return 1;
	return lb_conn_search_groups(env, director, l);
}

lb_inline void lb_server_load_add(struct lb_env *env, uint64_t word, uint64_t change)
{
	uint64_t *load = change ? lb_env_server_load(env, lb_conn_server(word)) : (uint64_t *)0;

	if (load)
		__sync_fetch_and_add(load, change);
}

lb_inline void lb_conn_free_tag(struct lb_env *env, uint32_t index)
{
	uint64_t *tags = lb_env_tags(env, index / LB_CONN_WAYS);

	if (tags)
		__sync_fetch_and_and(tags, ~(0xffULL << (index % LB_CONN_WAYS * 8)));
}

/* 0: the entry has changed since word was read, and stays. */
lb_cold int lb_conn_remove(struct lb_env *env, uint32_t index, uint64_t word)
{
	struct lb_conn *entry = env ? lb_env_conn(env, index) : (struct lb_conn *)0;

	if (!entry || !word || __sync_val_compare_and_swap(&entry->word, word, 0) != word)
		return 0;
	lb_conn_free_tag(env, index);
	lb_server_load_add(env, word, 0 - lb_conn_load(word));
	return 1;
}

lb_inline void lb_conn_count_change(struct lb_env *env, const struct lb_conn *conn, uint64_t old, uint64_t next)
{
	lb_server_load_add(env, old, lb_conn_load(next) - lb_conn_load(old));
	lb_outcome_touched(env, conn, old, next);
}

/* Counts and reports a flow's change from the old word, and returns 1. Inlined, it would deepen its callers' stacks. */
lb_cold int lb_conn_touched(struct lb_env *env, const struct lb_conn *conn, uint64_t old)
{
	if (!env || !conn)
		return 1;
	lb_conn_count_change(env, conn, old, conn->word);
	lb_event_touched(env, conn, old);
	return 1;
}

/* A word with this time and state. A packet that changes neither ends a wait only if it is the client's ACK. */
lb_inline uint64_t lb_conn_next(uint64_t old, uint32_t now, uint32_t state)
{
	const uint64_t next = (uint64_t)now << 32 | (uint32_t)lb_conn_with_state(old, state) | state;

	return next == old && !(state & LB_CONN_ESTABLISHED) ? old : next & ~(uint64_t)LB_CONN_AWAITED;
}

/* Sets a found entry's time, and adds state bits to it. 0: it has been removed. */
lb_cold int lb_conn_touch(struct lb_env *env, struct lb_lookup *l, uint32_t now, uint32_t state)
{
	struct lb_conn *entry = env && l ? lb_env_conn(env, l->index) : (struct lb_conn *)0;
	uint64_t seen = (uint64_t)now << 32 | state;

	LB_NO_UNROLL
	for (int i = 0; entry && i < LB_CONN_TRIES; i++) {
		const uint64_t old = l->conn.word;
		uint64_t next;

		__asm__ __volatile__("" : "+r"(seen)); /* one stack slot, not one for each part */
		next = lb_conn_next(old, (uint32_t)(seen >> 32), (uint32_t)seen);
		if (old == next)
			return 1;
		if (__sync_val_compare_and_swap(&entry->word, old, next) == old) {
			l->conn.word = next;
			return lb_conn_touched(env, &l->conn, old);
		}
		if (!lb_conn_find(env, l))
			return 0;
		if (LB_ENV_OLD_GROUPS(env)) /* it may have found the entry's copy */
			entry = lb_env_conn(env, l->index);
		if (lb_env_conn(env, l->index) != entry)
			return 0;
	}
	return entry != (struct lb_conn *)0;
}

/* The same without a call, unless an event may be due or another CPU interferes. */
lb_inline bool lb_conn_touch_inline(struct lb_env *env, struct lb_lookup *l, uint32_t now, uint32_t state)
{
	const uint64_t old = l->conn.word, next = lb_conn_next(old, now, state);
	struct lb_conn *entry;

	if (old == next)
		return true;
	entry = lb_env_conn(env, l->index);
	if (!entry || __sync_val_compare_and_swap(&entry->word, old, next) != old)
		return lb_conn_touch(env, l, now, state);
	l->conn.word = next;
	if ((old & LB_CONN_REPLY) || (uint32_t)old == (uint32_t)next)
		return true;
	if (LB_ENV_EVENTS(env))
		return lb_conn_touched(env, &l->conn, old);
	lb_conn_count_change(env, &l->conn, old, lb_read_once(&l->conn.word)); /* again, which saves a stack slot */
	return true;
}

/* The addresses in the key of an entry's opposite direction. */
lb_inline uint64_t lb_conn_opposite_addrs(const struct lb_conn *conn)
{
	const bool to_node = (conn->word & (LB_CONN_LOCAL | LB_CONN_REPLY)) == LB_CONN_LOCAL;

	return to_node ? conn->to_addrs << 32 : lb_swap_addrs(conn->to_addrs);
}

lb_inline void lb_conn_key_opposite(const struct lb_conn *conn, struct lb_conn *key)
{
	key->addrs = lb_conn_opposite_addrs(conn);
	key->ports = lb_swap_ports(conn->to_ports);
	key->word = (conn->word & LB_CONN_KIND) ^ LB_CONN_REPLY;
}

/* The key of the flow's replies, from either direction. */
lb_inline void lb_conn_key_reply(const struct lb_conn *conn, struct lb_conn *key)
{
	if (conn->word & LB_CONN_REPLY)
		*key = *conn;
	else
		lb_conn_key_opposite(conn, key);
}

/* Is other, which has the key of conn's opposite direction, of the same flow? */
lb_inline bool lb_conn_is_mate(struct lb_env *env, const struct lb_conn *conn, const struct lb_conn *other)
{
	const struct lb_directed6 *d6 = lb_conn_client6(env);

	if (lb_conn_passes_no_reply(conn->word | other->word))
		return lb_conn_passes_no_reply(conn->word & other->word);
	return lb_conn_opposite_addrs(other) == conn->addrs && lb_swap_ports(other->to_ports) == conn->ports &&
	       (!d6 || lb_addr6_equal(d6->found.client, d6->flow.client));
}

lb_inline void lb_conn_key_binding(uint32_t client_be, uint32_t pool, uint32_t prefix, struct lb_conn *key)
{
	key->addrs = (uint64_t)pool << 32 | (client_be & lb_prefix_mask_be(prefix));
	key->ports = prefix;
	key->word = LB_CONN_LIVE | LB_CONN_BINDING;
}

/* The same for the current flow's client, in either family. */
lb_inline void lb_conn_key_bound(struct lb_env *env, uint32_t client_be, uint32_t pool_id, const struct lb_pool *pool,
				 struct lb_conn *key)
{
	const struct lb_directed6 *d6 = lb_conn_client6(env);
	const struct lb_director *director = d6 ? lb_env_director(env) : (const struct lb_director *)0;

	if (d6 && director)
		lb_conn_key_binding6(director, d6->flow.client, pool_id, LB_ONCE(pool->prefix6), key);
	else
		lb_conn_key_binding(client_be, pool_id, LB_ONCE(pool->prefix), key);
}

/* Keeps the binding of a flow's client alive. scratch is overwritten. */
lb_inline int lb_conn_touch_binding(struct lb_env *env, struct lb_lookup *scratch, uint32_t client_be, uint32_t server_id,
				    uint32_t now)
{
	const struct lb_server *server = lb_env_server(env, server_id);
	const struct lb_pool *pool = server ? lb_env_pool(env, server->pool) : (const struct lb_pool *)0;

	if (!server || !pool || !LB_ONCE(pool->affinity_ticks))
		return 0;
	lb_conn_key_bound(env, client_be, server->pool, pool, &scratch->conn);
	return lb_conn_find(env, scratch) && lb_conn_server(scratch->conn.word) == server_id && lb_conn_touch(env, scratch, now, 0);
}
#endif
