// SPDX-License-Identifier: BSD-2-Clause
/* The daemon's part in the leases (lb_lease.h): how crowded they are, and those that come from other tables. */
#include "lbtables/director/leases.h"

#include "lbtables/director/lb_lease.h"

enum { SAMPLES = 1024, CROWDED_PERCENT = 50, PERCENT_A_HALVING = 10, WINDOW_MIN = 64 };

/* From a sample. */
static uint32_t percent_live(const struct lb_director_tables *t, uint64_t now_ns)
{
	const uint64_t count = (uint64_t)lb_lease_buckets(t->groups) * LB_LEASE_WAYS;
	uint32_t live = 0;

	for (uint32_t i = 0; i < SAMPLES; i++) {
		const uint64_t index = count * i / SAMPLES;
		const struct lb_lease *lease = &t->leases[index / LB_LEASE_WAYS].way[index % LB_LEASE_WAYS];

		live += lb_lease_is_live(lb_read_once(&lease->word), (uint32_t)(now_ns >> LB_TICK_SHIFT));
	}
	return live * 100 / SAMPLES;
}

/* The pairs of a source and a server that have flows. */
static uint32_t count_busy(const struct lb_director_tables *t)
{
	uint32_t count = 0;

	for (uint32_t id = 1; id < (t->server_count ?: LB_SERVERS_MAX); id++) {
		const struct lb_server *s = &t->servers[id];
		uint32_t sources;

		if (s->state != LB_SERVER_ACTIVE || s->forward != LB_FORWARD_FULLNAT || !lb_read_once(lb_director_load(t, id)))
			continue;
		sources = lb_server_is_ipv6(s) ? (uint32_t)t->ipv6.pools[s->pool].source_count : t->pools[s->pool].source_count;
		count += sources ?: 1;
	}
	return count;
}

/* The leases outside the windows expire, so that a server which begins later finds room. */
void leases_follow_crowding(struct lb_director_tables *t, uint64_t now_ns)
{
	const uint32_t room = lb_lease_buckets(t->groups) * LB_LEASE_WAYS / (100 / CROWDED_PERCENT);
	const uint32_t percent = percent_live(t, now_ns);
	uint32_t window = 0;

	if (percent > CROWDED_PERCENT) {
		window = room / (count_busy(t) ?: 1);
		window >>= (percent - CROWDED_PERCENT) / PERCENT_A_HALVING; /* each of a server's ports has a window of its own */
		if (window < WINDOW_MIN)
			window = WINDOW_MIN;
	}
	if (t->state->port_window != window)
		LB_SET(t->state->port_window, window);
}

/* Until its numbers are there, the lease counts as taken. */
static bool replace(struct lb_lease *to, uint64_t old, const struct lb_lease *lease)
{
	const uint64_t taken = (lease->word & ~(uint64_t)LB_LEASE_FLAGS) | LB_LEASE_TAKEN;

	if (!__sync_bool_compare_and_swap(&to->word, old, taken))
		return false;
	lb_write_once32(&to->client_end, lease->client_end);
	lb_write_once32(&to->stamp, lease->stamp);
	return __sync_bool_compare_and_swap(&to->word, taken, lease->word);
}

/* No flow opens between two merges, so of two leases of one port the later has all the steps of the other's close. */
static bool is_later(uint64_t word, uint64_t other)
{
	const uint64_t steps = LB_LEASE_CLIENT_ENDED | LB_LEASE_SERVER_ENDED | LB_LEASE_ACKED;
	const int32_t lead = lb_lease_idle(other, (uint32_t)word >> LB_LEASE_TICK_SHIFT);

	if (!other || (lead >= LB_TICKS_SETTLED && lead < LB_LEASE_TICKS / 2))
		return true;
	return !((word ^ other) >> LB_LEASE_PAGE_SHIFT) && (word & ~other & steps);
}

/* Two places of a smaller table never meet in a larger one. */
void leases_merge(struct lb_director_tables *to, const struct lb_director_tables *from)
{
	struct lb_env env = {.tables = to};

	for (uint32_t i = 0; from->leases && i < lb_lease_buckets(from->groups) * LB_LEASE_WAYS; i++) {
		const struct lb_lease *at = &from->leases[i / LB_LEASE_WAYS].way[i % LB_LEASE_WAYS];
		struct lb_lease lease = {.word = lb_read_once(&at->word)};
		struct lb_lease *place;
		uint64_t old;

		if (!lease.word)
			continue;
		lease.client_end = lb_read_once32(&at->client_end);
		lease.stamp = lb_read_once32(&at->stamp);
		place = lb_lease_at(&env, lease.word >> LB_LEASE_PAGE_SHIFT, i % LB_LEASE_PAGE);
		old = lb_read_once(&place->word);
		if (is_later(lease.word, old))
			replace(place, old, &lease);
	}
}

/*
 * Up to 9bc188d2 a close was an entry of the flow table, with the key of its port's replies. It has the ends of the FINs in
 * numbers[], the client's timestamp in to_ports, and in its word which FINs are acknowledged and, as LB_CONN_ANSWERED, whether
 * there was a timestamp.
 */
void leases_adopt_record(struct lb_env *env, uint32_t index, uint32_t now)
{
	uint32_t flags = LB_LEASE_CLIENT_ENDED | LB_LEASE_SERVER_ENDED | LB_LEASE_ACKED;
	struct entry record, reply;
	struct lb_lease lease, *place;
	uint64_t page, old;

	if (!entry_read(env->tables, index, &record) || (record.conn.word & LB_CONN_FINS) != LB_CONN_FINS)
		return;
	reply = record;
	reply.conn.word = LB_CONN_LIVE | LB_CONN_REPLY;
	if (!entry_find(env, reply, &reply) || !lb_conn_rests_port(reply.conn.word))
		return;
	if (reply.conn.word >> 32 != record.conn.word >> 32) /* it is a later connection's */
		return;
	page = lb_lease_page(env->tables->director, &reply.conn);
	place = lb_lease_at(env, page, lb_lease_place(&reply.conn));
	old = lb_read_once(&place->word);
	if (lb_lease_is_live(old, now) && (old >> LB_LEASE_PAGE_SHIFT != page || (old & LB_LEASE_TAKEN)))
		return;
	if (record.conn.word & LB_CONN_ANSWERED)
		flags |= LB_LEASE_STAMPED;
	lease = (struct lb_lease){.word = lb_lease_word(page, (uint32_t)(record.conn.word >> 32), flags),
				  .client_end = record.conn.numbers[0],
				  .stamp = record.conn.to_ports};
	if (replace(place, old, &lease))
		__sync_bool_compare_and_swap(&env->tables->conns[reply.index].word, reply.conn.word,
					     reply.conn.word | LB_CONN_FINISHED);
}
