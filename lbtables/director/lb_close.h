/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_CLOSE_H
#define FL_LBTABLES_DIRECTOR_LB_CLOSE_H
/*
 * Follows a connection's close in its port's lease.
 *
 * A writer stores a number before the compare-and-swap that sets its flag, and the directions never write the same one at once.
 */
#include "lbtables/director/lb_lease.h"
#include "lbtables/packet/lb_packet.h"

/* Flags to clear and to set. */
struct lb_lease_change {
	uint32_t clear, set;
};

lb_inline uint32_t lb_lease_changed(uint64_t word, struct lb_lease_change change)
{
	return ((uint32_t)word & LB_LEASE_FLAGS & ~change.clear) | change.set;
}

/* For a FIN that begins its side's close. A lease that is not taken is an earlier connection's: this one was copied or adopted. */
lb_inline struct lb_lease_change lb_lease_begin(uint64_t word, uint32_t clear, uint32_t set)
{
	return (struct lb_lease_change){word & LB_LEASE_TAKEN ? clear | LB_LEASE_INHERITED : LB_LEASE_FLAGS, set | LB_LEASE_TAKEN};
}

/* flow: the word of the segment's entry, without its state yet. */
lb_inline struct lb_lease_change lb_lease_from_server(struct lb_lease *lease, uint64_t word, uint64_t flow,
						      const struct lb_numbers *n)
{
	struct lb_lease_change change = {0};

	if ((n->flags & LB_TCP_FIN) && !(flow & LB_CONN_FIN_SERVER)) {
		change = lb_lease_begin(word, LB_LEASE_SERVER_ACKED | LB_LEASE_STAMPED, LB_LEASE_SERVER_ENDED);
		lb_write_once32(&lease->server_end, n->seq + n->payload + 1);
	}
	if ((n->flags & LB_TCP_ACK) && (lb_lease_changed(word, change) & LB_LEASE_CLIENT_ENDED) &&
	    n->ack == lb_read_once32(&lease->client_end))
		change.set |= LB_LEASE_CLIENT_ACKED;
	return change;
}

/* An earlier FIN may have been forged, so the last one counts until the server acknowledges one. */
lb_inline struct lb_lease_change lb_lease_from_client(struct lb_lease *lease, uint64_t word, uint64_t flow,
						      const struct lb_numbers *n)
{
	struct lb_lease_change change = {0};

	if ((n->flags & LB_TCP_FIN) && !((flow & LB_CONN_FIN_CLIENT) && (word & LB_LEASE_CLIENT_ACKED))) {
		change = lb_lease_begin(word, flow & LB_CONN_FIN_CLIENT ? 0 : LB_LEASE_CLIENT_ACKED, LB_LEASE_CLIENT_ENDED);
		lb_write_once32(&lease->client_end, n->seq + n->payload + 1);
	}
	word = lb_lease_changed(word, change);
	if (!(word & LB_LEASE_SERVER_ACKED)) {
		if (!(n->flags & LB_TCP_ACK) || !(word & LB_LEASE_SERVER_ENDED) || n->ack != lb_read_once32(&lease->server_end))
			return change;
		change.set |= LB_LEASE_SERVER_ACKED;
	}
	if (n->is_stamped && !lb_lease_is_newer(lease, word, n)) {
		lb_write_once32(&lease->stamp, n->stamp);
		change.set |= LB_LEASE_STAMPED;
	}
	return change;
}

enum lb_close { LB_CLOSE_GOES_ON, LB_CLOSE_FINISHED, LB_CLOSE_NO_PLACE };

lb_inline const struct lb_conn *lb_close_reply(const struct lb_directed *d)
{
	return d->flow.conn.word & LB_CONN_REPLY ? &d->flow.conn : &d->other.conn;
}

/* lb_lease_close for the port's place on this page; 0: its usual one. Returns enum lb_close. */
lb_cold int lb_lease_close_on(struct lb_env *env, const struct lb_directed *d, uint64_t page)
{
	const struct lb_director *director = env && d ? lb_env_director(env) : (const struct lb_director *)0;
	struct lb_lease_change change;
	const struct lb_conn *reply;
	struct lb_lease *lease;
	uint64_t word;

	if (!director)
		return LB_CLOSE_GOES_ON;
	reply = lb_close_reply(d);
	if (!page)
		page = lb_lease_page(director, reply);
	lease = lb_lease_at(env, page, lb_lease_place(reply));
	if (!lease)
		return LB_CLOSE_GOES_ON;
	word = lb_acquire(lease, word);
	/* No other port may get the place while this one writes its numbers. */
	if (word >> LB_LEASE_PAGE_SHIFT != page || lb_lease_idle(word, d->now) >= lb_lease_holds_for(word) - LB_TICKS_SETTLED) {
		const bool is_own = word >> LB_LEASE_PAGE_SHIFT == page;
		const uint64_t renewed = lb_lease_word(page, d->now, is_own ? word & LB_LEASE_FLAGS : LB_LEASE_TAKEN);

		if (lb_lease_is_in_the_way(word, page, d->now))
			return LB_CLOSE_NO_PLACE;
		if (__sync_val_compare_and_swap(&lease->word, word, renewed) != word)
			return LB_CLOSE_GOES_ON;
		word = renewed;
	}
	if (d->flow.conn.word & LB_CONN_REPLY)
		change = lb_lease_from_server(lease, word, d->flow.conn.word, &d->segment.numbers);
	else
		change = lb_lease_from_client(lease, word, d->flow.conn.word, &d->segment.numbers);
	change.clear = (uint32_t)lb_unknown(change.clear, word);
	change.set = (uint32_t)lb_unknown(change.set, word);
	LB_NO_UNROLL
	for (uint64_t i = 0; i < LB_CONN_TRIES; i++) {
		const uint32_t flags = lb_lease_changed(word, change);
		const bool is_finished = (flags & LB_LEASE_ACKED) == LB_LEASE_ACKED;
		const uint64_t next = lb_lease_word(page, d->now, is_finished ? flags & ~(uint32_t)LB_LEASE_TAKEN : flags);
		const uint64_t seen = next == word ? word : __sync_val_compare_and_swap(&lease->word, word, next);

		if (seen == word)
			return is_finished ? LB_CLOSE_FINISHED : LB_CLOSE_GOES_ON;
		if (seen & ~word & LB_LEASE_INHERITED) /* the next connection has the port */
			break;
		word = seen;
	}
	return LB_CLOSE_GOES_ON;
}

/*
 * Notes d->segment.numbers: a FIN, or any segment after both. d->flow and d->other are the flow's entries, without the segment's
 * state. Returns LB_CONN_FINISHED or 0. With a spare lease the entries must stay, so it returns 0.
 */
lb_inline uint32_t lb_lease_close(struct lb_env *env, const struct lb_directed *d)
{
	const int result = lb_lease_close_on(env, d, 0);
	uint64_t page;

	if (__builtin_expect(result != LB_CLOSE_NO_PLACE, 1))
		return result == LB_CLOSE_FINISHED ? LB_CONN_FINISHED : 0;
	page = lb_lease_spare_page(env, lb_close_reply(d), d->now);
	if (page)
		lb_lease_close_on(env, d, page);
	return 0;
}
#endif
