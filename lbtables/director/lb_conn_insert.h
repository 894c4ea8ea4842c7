/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_CONN_INSERT_H
#define FL_LBTABLES_DIRECTOR_LB_CONN_INSERT_H
/* Adds an entry to the flow table (lb_conn.h), in a free place or in that of an entry that gives way. */
#include "lbtables/director/lb_conn.h"
#include "lbtables/lb_reason.h"

/* With so many half-open flows among a key's 16 entries there is a SYN flood, and the oldest of them gives way at any age. */
enum { LB_CONN_FLOODED = 6 };
/* In a rank. A half-open flow that is not ready has no more than LB_TICKS_SETTLED above them. */
enum { LB_RANK_HALF_OPEN_BIT = 31, LB_RANK_INDEX = INT32_MAX, LB_RANK_LAST_RESORT = LB_TICKS_SETTLED + 1 };

/* For a choice that a compare-and-swap of the word will confirm. */
lb_inline struct lb_conn lb_conn_copy(const struct lb_conn *entry, uint64_t word)
{
	return (struct lb_conn){.addrs = lb_read_once(&entry->addrs),
				.ports = lb_read_once32(&entry->ports),
				.to_ports = lb_read_once32(&entry->to_ports),
				.to_addrs = lb_read_once(&entry->to_addrs),
				.word = word};
}

/* Is it the new flow's own entry for replies, or either entry of the flow that a record is added for? */
lb_inline bool lb_conn_belongs_to(const struct lb_conn *conn, int32_t idle, const struct lb_conn *added)
{
	const bool is_record = (added->word & LB_CONN_RECORD) == LB_CONN_RECORD;

	if (conn->to_ports == lb_swap_ports(added->ports) && conn->to_addrs == lb_swap_addrs(added->addrs))
		return idle <= 0 || is_record;
	return is_record && conn->ports == added->ports && conn->addrs == added->addrs;
}

/* How readily the entry at index gives way to a new one, above its index: mostly for how long it has been ready. 0: it is not. */
lb_cold uint64_t lb_conn_victim_rank(struct lb_env *env, uint32_t index, const struct lb_conn *added)
{
	const struct lb_conn *entry = env && added ? lb_env_conn(env, index) : (const struct lb_conn *)0;
	struct lb_conn conn = {.word = entry ? lb_acquire(entry, word) : 0};
	const int32_t idle = entry ? lb_conn_idle(conn.word, (uint32_t)(added->word >> 32)) : 0;
	int32_t timeout, overdue;
	uint32_t is_masqueraded;

	if (!entry || !conn.word)
		return 0;
	conn = lb_conn_copy(entry, conn.word);
	if (lb_conn_belongs_to(&conn, idle, added))
		return 0;
	index |= (uint32_t)lb_conn_is_half_open(conn.word) << LB_RANK_HALF_OPEN_BIT;
	is_masqueraded = lb_conn_is_masqueraded(&conn);
	__asm__ __volatile__("" : "+r"(is_masqueraded)); /* one stack slot, not one for each field */
	timeout = lb_conn_timeout(env, conn.addrs, conn.word);
	overdue = idle - lb_conn_yields_entry(conn.word, is_masqueraded, timeout);
	if (overdue < 0)
		return lb_conn_is_half_open(conn.word) ? (idle > 0 ? 2ULL : 1ULL) << 32 | index : 0;
	/* To forget a TIME-WAIT may delay a later connection, but to keep it would drop this one. */
	if (is_masqueraded && lb_conn_rests_port(conn.word) && idle < timeout)
		return (uint64_t)LB_RANK_LAST_RESORT << 32 | index;
	/* These go first. */
	if (lb_conn_is_half_open(conn.word) || (conn.word & LB_CONN_RECORD) == LB_CONN_RECORD || lb_conn_is_finished(conn.word) ||
	    (conn.word & (LB_CONN_FINS | LB_CONN_REPLY)) == LB_CONN_FINS)
		overdue += LB_TICKS_REST;
	if (idle >= timeout)
		overdue = 1 << 30;
	else if (idle >= LB_TICKS_REST && lb_conn_lingers(conn.word))
		overdue += 1 << 29;
	return ((uint64_t)overdue + 1 + LB_RANK_LAST_RESORT) << 32 | index;
}

/* The greater one, without a branch for the verifier to follow. */
lb_inline uint64_t lb_rank_max(uint64_t best, uint64_t rank)
{
	uint64_t higher = (uint64_t)((int64_t)(best - rank) >> 63);

	__asm__ __volatile__("" : "+r"(higher));
	return best + ((rank - best) & higher);
}

/* Frees one entry in the two groups of a new one. False: none gives way. */
lb_cold int lb_conn_evict(struct lb_env *env, const struct lb_lookup *l)
{
	const struct lb_director *director = env && l ? lb_env_director(env) : (const struct lb_director *)0;
	uint64_t best = 0, half_open = 0, count = 0, word;
	const struct lb_conn *entry;

	if (!director)
		return 0;
	LB_NO_UNROLL
	for (uint32_t i = 0; i < 2 * LB_CONN_WAYS; i++) {
		const uint32_t index = lb_conn_group(director, l->hash, i / LB_CONN_WAYS) * LB_CONN_WAYS + i % LB_CONN_WAYS;
		const uint64_t rank = lb_conn_victim_rank(env, index, &l->conn);
		uint64_t is_half_open = (uint64_t)((int64_t)(rank << (63 - LB_RANK_HALF_OPEN_BIT)) >> 63);

		__asm__ __volatile__("" : "+r"(is_half_open));
		best = lb_rank_max(best, rank);
		half_open = lb_rank_max(half_open, rank & is_half_open);
		count -= is_half_open;
	}
	if (lb_conn_group(director, l->hash, 0) == lb_conn_group(director, l->hash, 1)) /* each entry was counted twice */
		count /= 2;
	if (count >= LB_CONN_FLOODED && best >> 32 < 1 << 30)
		best = half_open;
	entry = best ? lb_env_conn(env, best & LB_RANK_INDEX) : (const struct lb_conn *)0;
	word = entry ? lb_read_once(&entry->word) : 0;
	/* Another CPU may have used the entry since it was ranked. */
	if (lb_conn_idle(word, (uint32_t)(l->conn.word >> 32)) < LB_TICKS_SETTLED &&
	    (count < LB_CONN_FLOODED || !lb_conn_is_half_open(word)))
		return false;
	if (best >> 32 == LB_RANK_LAST_RESORT)
		lb_env_count(env, LB_REASON_FLOW_EVICTED);
	return lb_conn_remove(env, best & LB_RANK_INDEX, word);
}

enum lb_claim { LB_CLAIMED, LB_CLAIM_RACE, LB_CLAIM_FULL };

/*
 * May a new entry take this one's place without a search for the best victim? A finished connection gives way at once. Other closed
 * ones may have packets to come, so they do only in a crowded group: the fuller that is, the sooner.
 */
lb_inline bool lb_conn_is_spent(const struct lb_conn *entry, uint64_t word, uint32_t now, uint32_t used)
{
	struct lb_conn conn;

	if (lb_conn_is_finished(word))
		return lb_conn_idle(word, now) >= LB_TICKS_SETTLED;
	if (used < LB_CONN_CROWDED || lb_conn_idle(word, now) < LB_TICKS_REST >> (used - LB_CONN_CROWDED))
		return false;
	if ((word & (LB_CONN_UDP | LB_CONN_BINDING)) || !(word & LB_CONN_CLOSING) || lb_conn_is_open(word))
		return false;
	if (!lb_conn_rests_port(word))
		return true;
	conn = lb_conn_copy(entry, word);
	return !lb_conn_is_masqueraded(&conn);
}

/* Takes the place of a spent entry in l's home, and sets l->index. tags: those of its first group. */
lb_inline bool lb_conn_recycle(struct lb_env *env, struct lb_lookup *l, uint32_t group, uint64_t *tags, uint32_t used)
{
	uint32_t index = group * LB_CONN_WAYS + lb_conn_home(l->hash);
	struct lb_conn *entry = lb_env_conn(env, index);
	const uint32_t now = (uint32_t)(l->conn.word >> 32);
	uint64_t word = entry ? lb_read_once(&entry->word) : 0, change;

	if (!entry || !lb_conn_is_spent(entry, word, now, used)) {
		index ^= 1;
		entry = lb_env_conn(env, index);
		word = entry ? lb_read_once(&entry->word) : 0;
		if (!entry || !lb_conn_is_spent(entry, word, now, used))
			return false;
	}
	if (__sync_val_compare_and_swap(&entry->word, word, 0) != word)
		return false;
	l->index = index;
	lb_server_load_add(env, word, 0 - lb_conn_load(word));
	change = (lb_read_once(tags) ^ LB_BYTES(lb_conn_tag(l->hash))) & 0xffULL << (index % LB_CONN_WAYS * 8);
	/* With its result in use it is fully ordered, as lb_conn_has_rival needs. */
	__asm__ __volatile__("" : : "r"(__sync_fetch_and_xor(tags, change)));
	return true;
}

/* Takes a tag for l->hash, and sets l->index. */
lb_cold int lb_conn_claim(struct lb_env *env, struct lb_lookup *l)
{
	const struct lb_director *director = env && l ? lb_env_director(env) : (const struct lb_director *)0;
	uint32_t group, way;
	uint64_t *tags, old, vacant, home;

	if (!director)
		return LB_CLAIM_FULL;
	group = lb_conn_group(director, l->hash, 0);
	tags = lb_env_tags(env, group);
	if (!tags)
		return LB_CLAIM_FULL;
	old = lb_read_once(tags);
	way = lb_conn_home(l->hash);
	if ((old >> (way * 8) & 0x80) && lb_conn_recycle(env, l, group, tags, lb_tags_used(old)))
		return LB_CLAIMED;
	if (lb_tags_used(old) >= LB_CONN_CROWDED) {
		const uint32_t second = lb_conn_group(director, l->hash, 1);
		uint64_t *second_tags = lb_env_tags(env, second);
		const uint64_t second_old = second_tags ? lb_read_once(second_tags) : ~0ULL;

		if (lb_tags_used(second_old) < lb_tags_used(old)) {
			group = second;
			tags = second_tags;
			old = second_old;
		}
	}
	vacant = ~old & LB_BYTES(0x80);
	if (!tags || !vacant)
		return LB_CLAIM_FULL;
	home = vacant & 0x8080ULL << (way / 2 * 16);
	if (!(vacant >> (way * 8) & 0x80))
		way = lb_tags_way(home ? home : vacant);
	l->index = group * LB_CONN_WAYS + way;
	return __sync_val_compare_and_swap(tags, old, old | lb_conn_tag(l->hash) << (way * 8)) == old ? LB_CLAIMED : LB_CLAIM_RACE;
}

/* lb_conn_claim with evictions and retries. False: both groups are full, and no entry gives way. */
lb_inline bool lb_conn_make_room(struct lb_env *env, struct lb_lookup *l)
{
	/* As a loop it has a shape that Linux 6.1 refuses (tests/lint/bpf_stack_test.py). */
#pragma GCC unroll 8
	for (int i = 0; i < LB_CONN_TRIES; i++) {
		const int claim = lb_conn_claim(env, l);

		if (claim == LB_CLAIMED)
			return true;
		if (claim == LB_CLAIM_FULL && !lb_conn_evict(env, l))
			return false;
	}
	return false;
}

/*
 * Does another entry of this group have l's key, or l's tag and no word yet? Two CPUs may insert one key at once. Each
 * claims its tag before it checks, so at least one sees the other, and gives up before any lookup can find its entry.
 * The claim is fully ordered, and an entry's address depends on the tags.
 */
lb_cold int lb_conn_has_rival(struct lb_env *env, const struct lb_lookup *l, uint32_t group)
{
	const uint64_t *tags = env && l ? lb_env_tags(env, group) : (const uint64_t *)0;
	uint64_t match = tags ? lb_tags_match(lb_read_once(tags), lb_conn_tag(l->hash)) : 0;

	LB_NO_UNROLL
	for (int i = 0; tags && i < LB_CONN_WAYS && match; i++, match &= match - 1) {
		const uint32_t index = group * LB_CONN_WAYS + lb_tags_way(match);
		const struct lb_conn *entry = index != l->index ? lb_env_conn(env, index) : (const struct lb_conn *)0;
		uint64_t word;

		if (!entry)
			continue;
		word = lb_acquire(entry, word);
		if (!word || (!((word ^ l->conn.word) & LB_CONN_KIND) && lb_conn_has_key(entry, &l->conn)))
			return 1;
	}
	return 0;
}

lb_inline bool lb_conn_is_contested(struct lb_env *env, const struct lb_lookup *l)
{
	const struct lb_director *director = lb_env_director(env);
	uint64_t first, second;

	if (!director)
		return true;
	first = lb_conn_candidates(env, director, l->hash, 0);
	second = lb_conn_candidates(env, director, l->hash, 1) >> 1;
	/* If the two groups have the tag only once, it is the claim's own, unless the table is growing. */
	if (!((first | second) & ((first | second) - 1)) && !LB_ENV_OLD_GROUPS(env))
		return false;
	if (lb_conn_has_rival(env, l, lb_conn_group(director, l->hash, 0)) ||
	    lb_conn_has_rival(env, l, lb_conn_group(director, l->hash, 1)))
		return true;
	for (uint32_t old = LB_ENV_OLD_GROUPS(env); old; old &= old - 1)
		for (uint32_t choice = 0; choice < 2; choice++)
			if (lb_conn_has_rival(env, l, lb_conn_group_by((old & (0 - old)) - 1, l->hash, choice)))
				return true;
	return false;
}

/* Writes a claimed entry. The load comes first, because an atomic instruction would wait for the stores' cache miss. */
lb_inline void lb_conn_fill(struct lb_env *env, struct lb_conn *entry, const struct lb_lookup *l)
{
	lb_server_load_add(env, l->conn.word, lb_conn_load(l->conn.word));
	lb_write_once(&entry->addrs, l->conn.addrs);
	lb_write_once32(&entry->ports, l->conn.ports);
	lb_fence(env); /* a reader that sees the new translation sees the new key */
	lb_write_once32(&entry->to_ports, l->conn.to_ports);
	lb_write_once(&entry->to_addrs, l->conn.to_addrs);
	lb_conn_write6(env, l);
	lb_release(&entry->word, l->conn.word);
}

/* Adds l->conn, after lb_conn_find has missed it. Returns enum lb_claim; LB_CLAIM_RACE only for a reply's entry. */
lb_cold int lb_conn_insert(struct lb_env *env, struct lb_lookup *l)
{
	struct lb_conn *entry;

	if (!env || !l || !lb_conn_make_room(env, l))
		return LB_CLAIM_FULL;
	if ((l->conn.word & LB_CONN_REPLY) && lb_conn_is_contested(env, l)) {
		lb_conn_free_tag(env, l->index);
		return LB_CLAIM_RACE;
	}
	entry = lb_env_conn(env, l->index);
	if (!entry)
		return LB_CLAIM_FULL;
	lb_conn_fill(env, entry, l);
	return LB_CLAIMED;
}
#endif
