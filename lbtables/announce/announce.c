// SPDX-License-Identifier: BSD-2-Clause
#include "lbtables/announce/announce.h"

#include <errno.h>
#include <string.h>

#include "lbtables/packet/lb_hash.h"

/* A dead holder is replaced after OVERDUE_MS, VACANT_TICKS and the successor's delay: in 2.1 to 3.4 s. */
enum {
	HOLDER_PROBE_TICKS = 9,
	OVERDUE_MS = 1200,
	STANDBY_PROBE_TICKS = 3,
	VACANT_TICKS = 3 * STANDBY_PROBE_TICKS,
	RANKS = 6,
	/* A node that returns must not replace a holder that has yet to notice the return. */
	ISOLATED_TICKS = 50,
	PAUSE_TICKS_MAX = 100, /* between announcements; it doubles from one tick */
	FOREIGN_PROBE_MS = 5000,
	FOREIGN_MS = FOREIGN_PROBE_MS + 2000,
	HOLDER_MS = OVERDUE_MS + VACANT_TICKS * ANNOUNCE_TICK_MS,
};

static bool is_within(uint64_t then_ms, uint64_t span_ms, uint64_t now_ms)
{
	return then_ms && now_ms < then_ms + span_ms;
}

bool announce_has_foreign(const struct lb_announced *entry, uint64_t now_ms)
{
	return is_within(lb_read_once(&entry->foreign_ms), FOREIGN_MS, now_ms);
}

uint32_t announce_holder(const struct lb_announce *table, const struct lb_announced *entry, uint64_t now_ms)
{
	if (lb_read_once32(&entry->term))
		return table->vtep_be;
	return is_within(lb_read_once(&entry->holder_ms), HOLDER_MS, now_ms) ? entry->holder_vtep_be : 0;
}

/* Ready nodes go first. The hash spreads addresses over the nodes, and makes simultaneous claims rare. */
static uint32_t delay_ticks(const struct lb_announce *table, const struct lb_announced *entry, uint8_t readiness)
{
	static const uint64_t no_key[2];

	return (uint32_t)(lb_flow_hash_words(no_key, entry->addr_be, table->vtep_be) % RANKS) +
	       (readiness == LB_NODE_READY ? 0 : RANKS + 1);
}

static unsigned int tick_holder(const struct lb_announced *entry, struct announce_timers *t, uint8_t readiness, uint64_t now_ms)
{
	const uint32_t challenges = lb_read_once32(&entry->challenges);
	unsigned int send = 0;

	if (!t->pause || t->challenges != challenges)
		*t = (struct announce_timers){.pause = 1, .to_announce = 1, .to_probe = 1, .challenges = challenges};
	if (!--t->to_announce) {
		/* RFC 5227 section 2.4: do not fight a foreign machine for ever. */
		if (t->pause < PAUSE_TICKS_MAX || !announce_has_foreign(entry, now_ms))
			send |= ANNOUNCE_SEND_ANNOUNCEMENT;
		t->to_announce = t->pause;
		t->pause = 2 * t->pause < PAUSE_TICKS_MAX ? 2 * t->pause : PAUSE_TICKS_MAX;
	}
	/* The probe finds foreign machines and second holders, and spares the standbys their own. */
	if (!--t->to_probe || t->readiness != readiness) {
		send |= ANNOUNCE_SEND_PROBE;
		t->to_probe = HOLDER_PROBE_TICKS;
		t->readiness = readiness;
	}
	return send;
}

static unsigned int take(struct lb_announced *entry, struct announce_timers *t, uint8_t readiness, uint64_t now_ms)
{
	const uint32_t term = entry->holder_term + 1;

	lb_announce_set_term(entry, term ? term : 1);
	entry->takeovers++;
	return tick_holder(entry, t, readiness, now_ms);
}

static unsigned int tick_standby(const struct lb_announce *table, struct lb_announced *entry, struct announce_timers *t,
				 uint8_t readiness, uint64_t now_ms)
{
	const uint64_t holder_ms = lb_read_once(&entry->holder_ms), foreign_ms = lb_read_once(&entry->foreign_ms);
	const bool is_foreign = foreign_ms > holder_ms;
	const uint64_t heard_ms = is_foreign ? foreign_ms : holder_ms;
	const uint32_t delay = delay_ticks(table, entry, readiness);

	t->pause = 0;
	if (t->heard_ms != heard_ms)
		t->unanswered = 0;
	t->heard_ms = heard_ms;
	if (entry->holder_readiness >= readiness)
		t->outranking = 0;
	else if (is_within(holder_ms, OVERDUE_MS, now_ms) &&
		 t->outranking++ >= delay + (entry->holder_readiness == LB_NODE_ISOLATED ? ISOLATED_TICKS : 0))
		return take(entry, t, readiness, now_ms);
	if (is_within(heard_ms, is_foreign ? FOREIGN_PROBE_MS : OVERDUE_MS, now_ms))
		return 0;
	if (t->unanswered >= VACANT_TICKS + delay)
		return take(entry, t, readiness, now_ms);
	return t->unanswered++ % STANDBY_PROBE_TICKS ? 0 : ANNOUNCE_SEND_PROBE;
}

unsigned int announce_tick(const struct lb_announce *table, struct lb_announced *entry, struct announce_timers *timers,
			   uint64_t now_ms)
{
	const uint8_t readiness = lb_announce_readiness(table, now_ms);

	if (entry->ifindex && lb_read_once32(&entry->term))
		return tick_holder(entry, timers, readiness, now_ms);
	if (entry->ifindex && readiness != LB_NODE_LEAVING)
		return tick_standby(table, entry, timers, readiness, now_ms);
	*timers = (struct announce_timers){0};
	return 0;
}

void announce_write_frame(uint8_t frame[LB_ANNOUNCE_FRAME], const struct lb_announce *table, const struct lb_announced *entry,
			  unsigned int kind, uint64_t now_ms)
{
	const uint32_t term = lb_read_once32(&entry->term);

	memset(frame, 0, LB_ANNOUNCE_FRAME);
	memset(frame, 0xff, sizeof(entry->mac));
	/* The kernel may have yielded since the tick. */
	lb_write_arp_request(frame, entry, term && kind == ANNOUNCE_SEND_ANNOUNCEMENT ? entry->addr_be : 0);
	lb_write_tag(frame, table, term, now_ms);
}

void announce_write_frame6(uint8_t frame[LB_ND_FRAME], const struct lb_announce6 *all, uint32_t entry, unsigned int kind,
			   uint64_t now_ms)
{
	const struct lb_announced6 *address = &all->addresses[entry];
	const uint32_t term = lb_read_once32(&all->table.entries[entry].term);
	const struct lb_nd_message message =
	    term && kind == ANNOUNCE_SEND_ANNOUNCEMENT ? lb_nd_announcement(address, term) : lb_nd_probe(address, term);

	memset(frame, 0, LB_ND_FRAME);
	lb_nd_write(frame, &all->table, &all->table.entries[entry], address->addr, &message, now_ms);
}

struct ip_address announce_address(const struct balancing *options, uint32_t index)
{
	if (!options->announce || index >= options->address_count + options->address6_count)
		return (struct ip_address){0};
	if (index < options->address_count)
		return ip_address_of4((struct in_addr){options->addresses_be[index]});
	return ip_address_of6(options->addresses6[index - options->address_count]);
}

uint32_t announce_room(uint32_t nodes)
{
	return nodes > ANNOUNCE_VIAS_MAX / LB_ANNOUNCED_MAX ? ANNOUNCE_VIAS_MAX / nodes : LB_ANNOUNCED_MAX;
}

void announce_tally_add(struct announce_tally *tally, const struct balancing *options)
{
	struct ip_address address;

	for (uint32_t a = 0; ip_address_is_set(address = announce_address(options, a)); a++) {
		uint32_t i = 0;

		while (i < tally->count && !ip_address_equals(tally->addresses[i], address))
			i++;
		if (i == tally->count && i <= LB_ANNOUNCED_MAX)
			tally->addresses[tally->count++] = address;
	}
}

int announce_tally_check(const struct announce_tally *tally, uint32_t nodes, struct error *error)
{
	if (tally->count <= announce_room(nodes))
		return 0;
	return error_set(error, -EINVAL,
			 "the services would announce more than %u addresses, the limit for %u node%s; "
			 "let services share an address",
			 announce_room(nodes), nodes, nodes == 1 ? "" : "s");
}
