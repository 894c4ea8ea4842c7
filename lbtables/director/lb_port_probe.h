/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_PORT_PROBE_H
#define FL_LBTABLES_DIRECTOR_LB_PORT_PROBE_H
/*
 * The source ports that a new flow tries, one for each probe. Each is drawn by a secret hash (RFC 6056 section 3.3.2).
 * A SYN then looks at the leases around that port, and asks less of them the longer it searches:
 *
 *   from probe   it takes a port
 *    0           that has no TIME-WAIT
 *    8           whose TIME-WAIT accepts the SYN, after half a minute's rest, which a firewall may demand,
 *                or whose place has a lease that has seen no close for seconds
 *   16           the same after a tick: Linux drops a SYN that arrives while close() still holds the old socket's lock
 *   24           the same at once
 *   28           whose connection has not finished, if lb_source_port.h finds that it has ended
 *   32           that costs the SYN its timestamp, or whose place another lease has
 *
 * It searches up to three times:
 *
 *   1. while the leases are crowded, with LB_PROBES_IN_WINDOW probes in a window of the ports
 *   2. all ports
 *   3. all ports again, unless a takeover has kept it in the node's own share. They are *short* now, and only now does an
 *      abandoned connection give way
 *
 * Before all that, a client that returns at once tries its last port (lb_probe_last_of).
 */
#include "lbtables/director/lb_lease.h"
#include "lbtables/director/lb_port_share.h"
#include "lbtables/director/lb_proxy.h"
#include "lbtables/director/lb_source.h"
#include "lbtables/packet/lb_packet6.h"

enum {
	LB_PROBES_A_STEP = 8,
	LB_LEVELS_A_STEP = 4,
	LB_PROBE_UNFINISHED = 28,
	LB_PROBE_ANY = 32,
	LB_PROBES_IN_WINDOW = 48,
	LB_PROBES_MISLED = 16,
	LB_PROBES_A_DOUBLING = 4,  /* of a window, from LB_PROBE_UNFINISHED on */
	LB_PORTS_A_CONNECTION = 4, /* in a window, for each open one */
	LB_NO_REPLY_PORTS = 256,   /* enough for a server's NIC and sockets to spread them */
};

/* The least idle ticks of a finished connection's lease. */
lb_inline int32_t lb_probe_rest(uint32_t probe)
{
	if (probe < 2 * LB_PROBES_A_STEP)
		return probe < LB_PROBES_A_STEP ? LB_TICKS_REST : LB_TICKS_UNANSWERED + 1;
	return probe < 3 * LB_PROBES_A_STEP ? 1 : -LB_TICKS_SETTLED;
}

lb_inline bool lb_probe_has_numbers(uint64_t page, uint64_t word)
{
	return word >> LB_LEASE_PAGE_SHIFT == page && (word & LB_LEASE_NUMBERED);
}

/* The word with which a SYN takes a lease. */
lb_inline uint64_t lb_probe_taken(uint64_t page, uint32_t now, uint64_t old)
{
	if (!lb_lease_is_live(old, now) || !lb_probe_has_numbers(page, old))
		return lb_lease_word(page, now, LB_LEASE_TAKEN);
	return lb_lease_word(page, now, LB_LEASE_TAKEN | LB_LEASE_INHERITED | (old & LB_LEASE_STAMPED));
}

/*
 * Would the lease's TIME-WAIT accept the SYN? Its number must be above the old client's last (RFC 1122 section 4.2.2.13),
 * and for Linux its timestamp must not be older. The client with the latest clock would end up with all ports, so later
 * probes do without the timestamp. Each test is a toss of a coin, so they share one branch.
 */
lb_inline bool lb_probe_is_accepted(const struct lb_lease *lease, uint64_t word, const struct lb_directed *d, uint32_t seq,
				    uint32_t probe)
{
	const struct lb_numbers *syn = &d->segment.numbers;
	uint32_t below = lb_read_once32(&lease->client_end) - seq;

	if (syn->is_stamped && (word & LB_LEASE_STAMPED) && (probe < LB_PROBE_ANY || d->segment.fragment))
		below &= ~(syn->stamp - lb_read_once32(&lease->stamp));
	return below >> 31;
}

/*
 * Moves d->flow's source port to the best in its bucket, and fills d->lease. 0: this probe takes none of them.
 * ways: a bit for each that lies in the range. seq: the SYN's, as the server will see it.
 */
lb_cold int lb_probe_leases(struct lb_env *env, struct lb_directed *d, uint32_t probe, uint32_t ways, uint32_t seq)
{
	const struct lb_director *director = env && d ? lb_env_director(env) : (const struct lb_director *)0;
	const int32_t rest = lb_probe_rest(probe);
	const struct lb_lease_bucket *bucket;
	const struct lb_lease *lease;
	uint64_t page, word, step;
	struct lb_conn reply;

	if (!director)
		return 0;
	lb_conn_key_opposite(&d->flow.conn, &reply);
	page = lb_lease_page(director, &reply);
	bucket = lb_lease_bucket_of(env, page, lb_lease_place(&reply));
	if (!bucket)
		return 0;
	lb_fetch(&bucket->way[0].word);
	lb_fetch(&bucket->way[LB_LEASE_WAYS / 2].word);
	lb_conn_fetch(env, director, d->flow.hash);
	if (probe < LB_PROBES_A_STEP) /* the drawn port is probably free */
		lb_conn_fetch(env, director, lb_conn_hash(director, &reply));
	/* The drawn port's cache line comes first. */
	LB_NO_UNROLL
	for (step = 0; step < LB_LEASE_WAYS; step++) {
		const uint64_t way = lb_bounded(lb_lease_place(&reply) % LB_LEASE_WAYS ^ step, LB_LEASE_WAYS - 1);

		lease = &bucket->way[way];
		word = lb_acquire(lease, word);
		if (!(ways >> way & 1))
			continue;
		if (!lb_lease_is_live(word, d->now))
			break;
		if (word >> LB_LEASE_PAGE_SHIFT != page || (word & LB_LEASE_TAKEN) || lb_lease_idle(word, d->now) < rest)
			continue;
		if (lb_probe_is_accepted(lease, word, d, seq, probe))
			break;
	}
	if (step == LB_LEASE_WAYS) { /* the drawn port may still do */
		step = 0;
		lease = &bucket->way[lb_lease_place(&reply) % LB_LEASE_WAYS];
		word = lb_acquire(lease, word);
		if (probe < LB_PROBES_A_STEP)
			return 0;
		if (lb_lease_is_in_the_way(word, page, d->now))
			return probe >= LB_PROBE_ANY;
		if (!lb_lease_gives_way(word, d->now) && probe < LB_PROBE_UNFINISHED)
			return 0;
		if (lb_probe_has_numbers(page, word) && !lb_probe_is_accepted(lease, word, d, seq, probe))
			return 0;
	}
	d->flow.conn.to_ports ^= (uint32_t)step << 8;
	d->lease = (struct lb_lease_choice){word, lb_probe_taken(page, d->now, word)};
	d->segment.unstamps = lb_lease_is_newer(lease, d->lease.next, &d->segment.numbers);
	return 1;
}

/* The number of d's SYN, as the server will see it. */
lb_inline uint32_t lb_probe_seq(const struct lb_directed *d)
{
	return d->segment.numbers.seq - (d->options & LB_POOL_PROXY ? lb_proxy_length(d->flow.conn.word) : 0);
}

/* For a port whose closed connection rests in d->other. 1: it has finished in a spare lease, which the SYN now chooses. */
lb_cold int lb_probe_spare(struct lb_env *env, struct lb_directed *d)
{
	const struct lb_director *director = env && d ? lb_env_director(env) : (const struct lb_director *)0;
	const struct lb_lease *lease;
	uint64_t page, word = 0;

	if (!director || d->probe < LB_PROBE_ANY)
		return 0;
	/* The next close would find that lease's flags. */
	if (lb_lease_on(env, lb_lease_page(director, &d->other.conn), &d->other.conn, d->now, &word))
		return 0;
	page = lb_lease_spare_page(env, &d->other.conn, d->now);
	lease = lb_lease_on(env, page, &d->other.conn, d->now, &word);
	if (!lease || (word & LB_LEASE_TAKEN) || !lb_probe_is_accepted(lease, word, d, lb_probe_seq(d), LB_PROBE_ANY))
		return 0;
	d->lease = (struct lb_lease_choice){word, lb_probe_taken(page, d->now, word)};
	d->segment.unstamps = lb_lease_is_newer(lease, word, &d->segment.numbers);
	return 1;
}

/*
 * A bit for each port of this one's bucket that lies in the range. A long connection's port looks free there, and would always win
 * over a neighbour whose place is another's. So a SYN that has been misled often keeps to the drawn port.
 */
lb_inline uint32_t lb_probe_ways(const struct lb_directed *d, struct lb_port_range range, uint32_t port)
{
	const uint32_t first = port / LB_LEASE_WAYS * LB_LEASE_WAYS, end = range.first + range.count;
	uint32_t ways = (1U << LB_LEASE_WAYS) - 1;

	if (d->tried >= LB_PROBES_MISLED)
		return 1U << port % LB_LEASE_WAYS;
	if (first + LB_LEASE_WAYS > end)
		ways >>= first + LB_LEASE_WAYS - end;
	if (first < range.first)
		ways &= ~0U << (range.first - first);
	return ways;
}

/* Does the new flow's port get a lease? */
lb_inline bool lb_probe_uses_leases(const struct lb_directed *d)
{
	return d->opening && d->masquerades && !(d->options & LB_POOL_RESTS_PORTS);
}

lb_inline uint32_t lb_scaled(uint32_t random, uint32_t count)
{
	return (uint32_t)((uint64_t)random * count >> 32);
}

/*
 * Draws a port. A window narrows the choice to so many, from a secret place on. While the leases are crowded, that makes each
 * server use its own again, where it would otherwise seldom meet one.
 */
lb_inline uint32_t lb_probe_draw(const struct lb_director *director, const struct lb_directed *d, uint32_t probe,
				 struct lb_port_range range)
{
	/* A SYN that comes again has another timestamp, and tries other ports. A datagram must find those that it shares. */
	const bool varies = probe >= LB_PROBE_ANY && lb_probe_uses_leases(d) && d->segment.numbers.is_stamped;
	const uint32_t nth = probe + d->is_short * LB_PORT_PROBES;
	const uint64_t salt = varies ? (uint64_t)d->segment.numbers.stamp << 32 | nth : nth;
	const uint32_t random = lb_table_hash(director->secret[1] | 1, d->flow.hash + salt);
	uint64_t window = d->window;
	uint32_t place;

	if (probe >= LB_PROBE_UNFINISHED)
		window <<= (probe - LB_PROBE_UNFINISHED) / LB_PROBES_A_DOUBLING + 1;
	if (!window || window >= range.count)
		return range.first + lb_scaled(random, range.count);
	place = lb_scaled(lb_table_hash(director->secret[0] | 1, d->flow.conn.to_addrs), range.count);
	place += lb_scaled(random, (uint32_t)window);
	return range.first + (place < range.count ? place : place - range.count);
}

lb_inline uint32_t lb_probe_way_of(const struct lb_conn *flow)
{
	return lb_conn_server(flow->word) << 16 | lb_swap16((uint16_t)flow->to_ports);
}

/*
 * For a SYN that ends this connection of its client: the server and source port that the new one should have too, or 0.
 * A peer that takes over may still have the old copy, which then fits. It trusts no closed one that is older (lb_track.h).
 */
lb_inline uint32_t lb_probe_last_of(const struct lb_director *director, const struct lb_conn *ended, uint32_t now)
{
	if ((ended->word & (LB_CONN_UDP | LB_CONN_ESTABLISHED)) != LB_CONN_ESTABLISHED)
		return 0;
	if (!lb_conn_hides_client(ended))
		return lb_probe_way_of(ended);
	if (!LB_PEEK(director->awaits) || lb_conn_idle(ended->word, now) >= LB_TICKS_COPY)
		return 0;
	return lb_probe_way_of(ended);
}

/* Does the new flow reach that connection's server from the same port, with its client's own address? */
lb_inline bool lb_probe_keeps_ports(const struct lb_directed *d)
{
	return d->last == lb_probe_way_of(&d->flow.conn) && !d->masquerades;
}

lb_inline void lb_probe_set_port(struct lb_directed *d, uint32_t port)
{
	d->flow.conn.to_ports = (d->flow.conn.to_ports & 0xffff0000) | lb_swap16((uint16_t)port);
}

/* Proposes d->last, once. It needs no rest, but its TIME-WAIT must accept the SYN. */
lb_inline bool lb_probe_last(struct lb_env *env, struct lb_directed *d, struct lb_port_range range)
{
	const uint32_t server = d->last >> 16, port = (uint16_t)d->last;

	d->last = 0;
	if (server != d->pick.server || !lb_range_has(range, port) || !lb_probe_uses_leases(d))
		return false;
	lb_probe_set_port(d, port);
	return lb_probe_leases(env, d, LB_PROBE_UNFINISHED, 1U << port % LB_LEASE_WAYS, lb_probe_seq(d));
}

/* Writes this probe's source address and port into d->flow's translation. 0: it has none. */
lb_cold int lb_port_propose(struct lb_env *env, struct lb_directed *d, uint32_t probe)
{
	const struct lb_director *director = env && d ? lb_env_director(env) : (const struct lb_director *)0;
	const struct lb_server *server = director ? lb_env_server(env, d->pick.server) : (const struct lb_server *)0;
	const struct lb_pool *pool = server ? lb_env_pool(env, server->pool) : (const struct lb_pool *)0;
	struct lb_port_range range = {LB_SOURCE_PORT_FIRST, 65536 - LB_SOURCE_PORT_FIRST};
	uint32_t port;

	if (!director || !server || !pool)
		return 0;
	d->lease.next = 0;
	d->segment.unstamps = false;
	if (!d->masquerades && !probe)
		return 1;
	if (d->masquerades) {
		if (lb_source_choose(env, director, server, pool, d, probe))
			range = (struct lb_port_range){director->shared_first, director->shared_count};
		range = lb_share_of(env, director, d, probe, range);
	}
	if (!range.count)
		return 0;
	if (d->last && d->masquerades && lb_probe_last(env, d, range))
		return 1;
	if (d->window >= range.count)
		d->window = 0;
	port = lb_probe_draw(director, d, probe, range);
	lb_probe_set_port(d, port);
	if (!lb_probe_uses_leases(d))
		return !lb_share_is_claimed(env, d);
	return lb_probe_leases(env, d, probe, lb_probe_ways(d, range, port), lb_probe_seq(d));
}

/* Most ports of a window must be those of finished connections, so a server with many open ones gets a wider one. */
lb_inline uint32_t lb_probe_window(struct lb_env *env, const struct lb_director_state *state, uint32_t server)
{
	const uint32_t window = LB_PEEK(state->port_window);
	const uint64_t *load = window ? lb_env_server_load(env, server) : (const uint64_t *)0;
	const uint32_t needed = load ? LB_PORTS_A_CONNECTION * (uint32_t)lb_read_once(load) : 0;

	return needed > window ? needed : window;
}

/*
 * A server's scarcity lets its SYNs skip the steps that are in vain. It is a tick above a level, which rises with each SYN that
 * needs a later step, and falls by a step in each tick. One unlucky SYN thus costs the other ports no rest.
 */
lb_inline uint32_t lb_probe_level(uint32_t scarcity, uint32_t now)
{
	const uint32_t ticks = (now - scarcity / LB_SCARCITY_LEVELS) % (65536 / LB_SCARCITY_LEVELS);
	const uint32_t level = scarcity % LB_SCARCITY_LEVELS;

	return level > ticks * LB_LEVELS_A_STEP ? level - ticks * LB_LEVELS_A_STEP : 0;
}

lb_inline uint32_t lb_probe_first(uint32_t scarcity, uint32_t now)
{
	return lb_probe_level(scarcity, now) / LB_LEVELS_A_STEP * LB_PROBES_A_STEP;
}

lb_inline void lb_probe_note_last(struct lb_director_state *state, const struct lb_directed *d, uint32_t probe)
{
	uint16_t *scarcity = &state->scarcity[d->pick.server % LB_SERVERS_MAX];
	const uint32_t level = lb_probe_level(lb_read_once16(scarcity), d->now);

	if (probe / LB_PROBES_A_STEP > level / LB_LEVELS_A_STEP && level + LB_LEVELS_A_STEP < LB_SCARCITY_LEVELS)
		LB_SET(*scarcity, (uint16_t)(d->now * LB_SCARCITY_LEVELS + level + 1));
}
#endif
