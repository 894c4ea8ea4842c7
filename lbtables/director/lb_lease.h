/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_LEASE_H
#define FL_LBTABLES_DIRECTOR_LB_LEASE_H
/*
 * Leases: what each server's TIME-WAIT holds of the node's source ports, so that a closed connection needs no entry of the flow
 * table.
 *
 * A port's lease has one place, beside those of the neighbouring ports towards the same server. A SYN thus judges eight ports by
 * one read. No lease with a close gives way before it has expired, LB_TICKS_REST after its last change.
 *
 * If another lease has the place, the connection's reply's entry stays for that time (lb_conn_rests_port), so that no SYN overlooks
 * the TIME-WAIT. Its numbers go to one of a few *spare* places. A SYN that has searched for long and meets that entry looks
 * there. So do a repeated SYN and a bare ACK, if the port has no lease in its own place.
 *
 *   a SYN takes the port --> TAKEN --> each FIN: its end --> each FIN is acknowledged --> no longer TAKEN: any SYN that it accepts
 *
 * A lease only advises. The reply's entry holds the port, and a long connection's lease expires while it is open.
 */
#include "lbtables/director/lb_conn.h"

enum { LB_LEASE_SPARES = 4 };

/* reply: the key of the port's replies. */
lb_inline uint64_t lb_lease_page(const struct lb_director *director, const struct lb_conn *reply)
{
	return lb_flow_hash_words(director->secret, reply->addrs, reply->ports & 0xffffff) >> LB_LEASE_PAGE_SHIFT;
}

/* The port's low byte. */
lb_inline uint32_t lb_lease_place(const struct lb_conn *reply)
{
	return reply->ports >> 24;
}

lb_inline struct lb_lease_bucket *lb_lease_bucket_of(struct lb_env *env, uint64_t page, uint32_t place)
{
	return lb_env_leases(env, (uint32_t)page * LB_LEASE_PAGE_BUCKETS + place / LB_LEASE_WAYS);
}

lb_inline struct lb_lease *lb_lease_at(struct lb_env *env, uint64_t page, uint32_t place)
{
	struct lb_lease_bucket *bucket = lb_lease_bucket_of(env, page, place);

	return bucket ? &bucket->way[place % LB_LEASE_WAYS] : (struct lb_lease *)0;
}

lb_inline uint64_t lb_lease_word(uint64_t page, uint32_t now, uint32_t flags)
{
	return page << LB_LEASE_PAGE_SHIFT | now % LB_LEASE_TICKS << LB_LEASE_TICK_SHIFT | flags;
}

/* Another CPU may have read the clock later. The ticks wrap after 39 hours, and an untouched lease then counts for another
 * minute. */
lb_inline int32_t lb_lease_idle(uint64_t word, uint32_t now)
{
	return (int32_t)((now + LB_TICKS_SETTLED - ((uint32_t)word >> LB_LEASE_TICK_SHIFT)) % LB_LEASE_TICKS) - LB_TICKS_SETTLED;
}

lb_inline bool lb_lease_is_live(uint64_t word, uint32_t now)
{
	return word && lb_lease_idle(word, now) < LB_TICKS_REST;
}

/* For how many ticks no other port can get the lease's place. One without a close may be a forged SYN's, or a reset
 * connection's. */
lb_inline int32_t lb_lease_holds_for(uint64_t word)
{
	return word & (LB_LEASE_CLIENT_ENDED | LB_LEASE_SERVER_ENDED) ? LB_TICKS_REST : 2 * LB_TICKS_SETTLED;
}

lb_inline bool lb_lease_gives_way(uint64_t word, uint32_t now)
{
	return !word || lb_lease_idle(word, now) >= lb_lease_holds_for(word);
}

/* Does another port's lease keep the place from one of this page? */
lb_inline bool lb_lease_is_in_the_way(uint64_t word, uint64_t page, uint32_t now)
{
	return word >> LB_LEASE_PAGE_SHIFT != page && !lb_lease_gives_way(word, now);
}

/*
 * The page of the port's spare lease, or else of a place for one; 0: there is neither. Each port has pages of its own, because
 * the windows of other servers fill whole ones. reply: the key of its replies.
 */
lb_cold uint64_t lb_lease_spare_page(struct lb_env *env, const struct lb_conn *reply, uint32_t now)
{
	const struct lb_director *director = env && reply ? lb_env_director(env) : (const struct lb_director *)0;
	uint64_t hash, vacant = 0;
	uint32_t place;

	if (!director)
		return 0;
	hash = lb_flow_hash_words(director->secret, reply->addrs, 1ULL << 32 | reply->ports);
	place = lb_lease_place(reply);
	LB_NO_UNROLL
	for (uint64_t i = 0; i < LB_LEASE_SPARES; i++) {
		const uint64_t page = (hash + i * 0x9e3779b97f4a7c15ULL) >> LB_LEASE_PAGE_SHIFT;
		const struct lb_lease *lease = lb_lease_at(env, page, place);
		const uint64_t word = lease ? lb_read_once(&lease->word) : 0;

		if (word >> LB_LEASE_PAGE_SHIFT == page)
			return page;
		if (lb_lease_gives_way(word, now))
			vacant = page;
	}
	return vacant;
}

/* The port's live lease on this page, or NULL. *read: its word. */
lb_inline const struct lb_lease *lb_lease_on(struct lb_env *env, uint64_t page, const struct lb_conn *reply, uint32_t now,
					     uint64_t *read)
{
	const struct lb_lease *lease = lb_lease_at(env, page, lb_lease_place(reply));

	if (!lease)
		return lease;
	*read = lb_acquire(lease, word);
	return *read >> LB_LEASE_PAGE_SHIFT == page && lb_lease_is_live(*read, now) ? lease : (const struct lb_lease *)0;
}

/* Would Linux's TIME-WAIT refuse the SYN for its timestamp (RFC 7323 section 5)? */
lb_inline bool lb_lease_is_newer(const struct lb_lease *lease, uint64_t word, const struct lb_numbers *syn)
{
	return syn->is_stamped && (word & LB_LEASE_STAMPED) && lb_number_before(syn->stamp, lb_read_once32(&lease->stamp));
}

/* The TIME-WAIT that d->flow's unanswered SYN has met, or NULL. *read: its word. */
lb_inline const struct lb_lease *lb_lease_inherited(struct lb_env *env, const struct lb_directed *d, uint64_t *read)
{
	const struct lb_director *director = lb_env_director(env);
	const struct lb_lease *lease;
	struct lb_conn reply;

	if (!director)
		return (const struct lb_lease *)0;
	lb_conn_key_reply(&d->flow.conn, &reply);
	lease = lb_lease_on(env, lb_lease_page(director, &reply), &reply, d->now, read);
	if (!lease)
		lease = lb_lease_on(env, lb_lease_spare_page(env, &reply, d->now), &reply, d->now, read);
	return *read & LB_LEASE_INHERITED ? lease : (const struct lb_lease *)0;
}

/* For the unanswered SYN of d->flow. 0: no TIME-WAIT is in its way. Else it sets d->segment.unstamps. */
lb_cold int lb_lease_is_inherited(struct lb_env *env, struct lb_directed *d)
{
	uint64_t word = 0;
	const struct lb_lease *lease = env && d ? lb_lease_inherited(env, d, &word) : (const struct lb_lease *)0;

	if (!lease)
		return 0;
	d->segment.unstamps = lb_lease_is_newer(lease, word, &d->segment.numbers);
	return 1;
}

/* Is the bare ACK in d->segment that TIME-WAIT's? */
lb_cold int lb_lease_has_sent(struct lb_env *env, const struct lb_directed *d)
{
	uint64_t word = 0;
	const struct lb_lease *lease = env && d ? lb_lease_inherited(env, d, &word) : (const struct lb_lease *)0;

	return lease && lb_read_once32(&lease->client_end) == d->segment.numbers.ack;
}
#endif
