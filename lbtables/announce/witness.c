// SPDX-License-Identifier: BSD-2-Clause
#include "lbtables/announce/witness.h"

#include "lbtables/write/address6.h"

enum {
	MISSES_MAX = 3,     /* then a witness counts as dead */
	SEEKING_PROBES = 4, /* one in so many to a dead witness is a broadcast, because it may have another MAC by now */
	SOUND_PROBE_TICKS = 10,
	SILENT_PROBE_TICKS = 3,
	BUSY_PROBES = 4,
	MISSED_NODES_TICKS = 4,
	LOST_TICKS = 20,
	LOST_ROUTER_TICKS = 25,
	NODE_MS = 450,   /* a node that works is heard twice in this time */
	LOSSY_MS = 3000, /* a witness that answered this lately is not dead */
};

#define FOR_EACH_WITNESS(link, w) for (struct witness * (w) = (link)->witnesses; (w) < (link)->witnesses + WITNESSES_MAX; (w)++)

static struct witness *find(struct witness_link *link, struct ip_address address)
{
	FOR_EACH_WITNESS (link, w)
		if (ip_address_equals(w->address, address))
			return w;
	return NULL;
}

static struct witness_node *find_node(struct witness_link *link, uint64_t mac)
{
	for (uint32_t i = 0; i < WITNESS_NODES_MAX && link->nodes[i].mac; i++)
		if (link->nodes[i].mac == mac)
			return &link->nodes[i];
	return NULL;
}

/* The witness with at least so many misses whose last answer is the oldest. */
static struct witness *find_worst(struct witness_link *link, uint8_t misses)
{
	struct witness *worst = NULL;

	FOR_EACH_WITNESS (link, w) {
		if (w == link->router || w == link->probed || w->misses < misses)
			continue;
		if (!worst || w->answered_ms < worst->answered_ms)
			worst = w;
	}
	return worst;
}

/* The router displaces any witness, and another resolved neighbour a dead one. */
static struct witness *find_room(struct witness_link *link, uint64_t mac, bool is_router)
{
	struct witness *free_slot = find(link, (struct ip_address){0});

	if (free_slot)
		return free_slot;
	if (is_router)
		return find_worst(link, 0);
	return mac ? find_worst(link, MISSES_MAX) : NULL;
}

static void note_neighbour(struct witness_link *link, struct ip_address address, uint64_t mac)
{
	uint32_t i = 0;

	while (i < link->neighbour_count && !ip_address_equals(link->neighbours[i].address, address))
		i++;
	if (i == WITNESS_NEIGHBOURS_MAX)
		i = link->replaced_neighbours++ % WITNESS_NEIGHBOURS_MAX;
	else if (i == link->neighbour_count)
		link->neighbour_count++;
	link->neighbours[i] = (struct witness_neighbour){address, mac};
}

void witness_add(struct witness_link *link, struct ip_address address, uint64_t mac, bool is_router)
{
	struct witness *w = find(link, address);

	if (!ip_address_is_set(address) || find_node(link, mac))
		return;
	if (mac)
		note_neighbour(link, address, mac);
	if (!w) {
		w = find_room(link, mac, is_router);
		if (!w)
			return;
		*w = (struct witness){.address = address, .mac = mac, .misses = mac ? 1 : 2}; /* behind those that have answered */
	}
	if (!is_router || link->router == w)
		return;
	link->router = w;
	w->misses = 0;
}

void witness_remove(struct witness_link *link, struct witness *witness)
{
	if (link->router == witness)
		link->router = NULL;
	if (link->retried == witness)
		link->retried = NULL;
	if (link->probed == witness)
		link->probed = NULL;
	*witness = (struct witness){0};
}

static void hear_reply(struct witness_link *link, struct witness *w, const struct lb_heard *heard)
{
	if (find_node(link, heard->mac)) {
		witness_remove(link, w);
		return;
	}
	w->mac = heard->mac;
	if (w->is_sought || (w != link->probed && w != link->retried)) /* a switch's answer, or a late one */
		return;
	w->misses = 0;
	w->answered_ms = heard->at_ms;
	link->answered_ms = heard->at_ms;
	link->heard_ms = heard->at_ms;
	link->silent_ticks = 0;
	if (w == link->router) {
		link->silent_router_ticks = 0;
		link->had_router = true;
	}
	if (w == link->probed)
		link->has_answer = true;
}

/* Nodes that are cut off together would confirm each other, so a node is no witness. */
static struct witness_node *add_node(struct witness_link *link, uint64_t mac)
{
	struct witness_node *oldest = link->nodes;

	FOR_EACH_WITNESS (link, w)
		if (w->mac == mac)
			witness_remove(link, w);
	for (uint32_t i = 1; i < WITNESS_NODES_MAX; i++)
		if (link->nodes[i].heard_ms < oldest->heard_ms)
			oldest = &link->nodes[i];
	*oldest = (struct witness_node){.mac = mac};
	return oldest;
}

static void hear_node(struct witness_link *link, const struct lb_heard *heard)
{
	struct witness_node *node = find_node(link, heard->mac) ?: add_node(link, heard->mac);

	node->heard_ms = heard->at_ms;
}

void witness_note_missing(struct witness_link *link, const struct lb_heard *heard)
{
	struct witness_node *node = find_node(link, heard->mac);

	if (node)
		node->missed_ms = heard->at_ms;
}

void witness_note_round_trip(struct witness_link *link, const struct lb_heard *heard)
{
	if (!announce_is_within(link->exchanged_ms, NODE_MS, heard->at_ms))
		link->exchanges_since_ms = heard->at_ms;
	link->exchanged_ms = heard->at_ms;
	link->silent_nodes_ticks = 0;
}

void witness_hear(struct witness_link *link, const struct lb_heard *heard)
{
	const struct ip_address address = ip_address_of6(address6_unpack(heard->addr));

	if (heard->kind != LB_HEARD_NEIGHBOUR_REPLY)
		link->heard_ms = heard->at_ms;
	if (heard->kind == LB_HEARD_NEIGHBOUR_REQUEST) {
		witness_add(link, address, heard->mac, false);
	} else if (heard->kind == LB_HEARD_NEIGHBOUR_REPLY) {
		struct witness *w = find(link, address);

		if (w && ip_address_is_set(address))
			hear_reply(link, w, heard);
	} else if (heard->mac) {
		hear_node(link, heard);
	}
}

/* The node stays with a witness that answers. Those that do not take turns. */
static bool is_better(const struct witness *w, const struct witness *other)
{
	if (w->misses != other->misses)
		return w->misses < other->misses;
	if (!w->misses)
		return w->probed_ms > other->probed_ms;
	return w->probed_ms < other->probed_ms;
}

static struct witness *choose(struct witness_link *link)
{
	struct witness *best = NULL;

	FOR_EACH_WITNESS (link, w)
		if (ip_address_is_set(w->address) && (!best || is_better(w, best)))
			best = w;
	return best;
}

static void judge_probe(struct witness_link *link)
{
	struct witness *w = link->probed;

	if (link->has_answer) {
		if (link->streak < WITNESS_STREAK)
			link->streak++;
		link->was_sound |= link->streak == WITNESS_STREAK;
		return;
	}
	link->streak = 0;
	if (w->misses < MISSES_MAX)
		w->misses++;
}

static void address_probe(struct witness *w)
{
	w->probes++;
	w->is_sought = !w->mac || (w->misses == MISSES_MAX && w->probes % SEEKING_PROBES == 0);
}

static void retry_router(struct witness_link *link)
{
	if (!link->router || witness_is_busy(link))
		return;
	link->silent_router_ticks++;
	if (link->tick % SOUND_PROBE_TICKS || choose(link) == link->router)
		return;
	link->retried = link->router;
	address_probe(link->router);
}

static int count_probes(const struct witness_link *link, int last_ticks)
{
	return __builtin_popcount(link->probing_ticks & ((1U << last_ticks) - 1));
}

void witness_tick(struct witness_link *link, bool has_peers, uint64_t now_ms)
{
	if (link->probed)
		judge_probe(link);
	if (witness_has_lost_router(link))
		link->router->misses = MISSES_MAX;
	link->tick++;
	link->probing_ticks <<= 1;
	link->is_blind = !has_peers || !choose(link);
	link->is_confirmed = link->has_answer || link->is_blind;
	link->has_answer = false;
	link->probed = NULL;
	link->retried = NULL;
	if (link->is_blind)
		return;
	link->silent_ticks++;
	link->silent_nodes_ticks++;
	retry_router(link);
	if (!witness_is_sound(link) || !count_probes(link, SOUND_PROBE_TICKS))
		witness_hurry(link, now_ms);
	if (link->silent_nodes_ticks == MISSED_NODES_TICKS) /* a holder then tells its doubt on its other links */
		witness_hurry(link, now_ms);
}

bool witness_hurry(struct witness_link *link, uint64_t now_ms)
{
	if (link->is_blind || link->probed)
		return true;
	if (witness_has_lost_all(link) && count_probes(link, SILENT_PROBE_TICKS))
		return false;
	link->probed = choose(link);
	link->probed->probed_ms = now_ms;
	if (link->probed != link->retried)
		address_probe(link->probed);
	link->probing_ticks |= 1;
	return true;
}

void witness_pause(struct witness_link *link)
{
	link->probed = NULL;
	link->retried = NULL;
	link->streak = 0;
}

bool witness_is_in_doubt(const struct witness_link *link)
{
	return link->was_sound && !witness_is_sound(link);
}

bool witness_is_cut_off(const struct witness_link *link, uint64_t now_ms)
{
	if (!witness_is_in_doubt(link))
		return false;
	if (announce_is_within(link->answered_ms, LOSSY_MS, now_ms))
		return true;
	return !announce_is_within(link->exchanged_ms, NODE_MS, now_ms) ||
	       announce_is_within(link->exchanges_since_ms, LOSSY_MS, now_ms);
}

bool witness_is_busy(const struct witness_link *link)
{
	return count_probes(link, SOUND_PROBE_TICKS) > BUSY_PROBES;
}

bool witness_has_lost_all(const struct witness_link *link)
{
	return !link->is_blind && link->silent_ticks >= LOST_TICKS;
}

bool witness_has_silent_router(const struct witness_link *link)
{
	return !link->is_blind && link->router && link->silent_router_ticks >= LOST_ROUTER_TICKS;
}

bool witness_has_lost_router(const struct witness_link *link)
{
	return witness_has_silent_router(link) && link->had_router;
}

bool witness_has_unheard_router(const struct witness_link *link)
{
	return link->router && !link->had_router;
}

bool witness_has_lost_nodes(const struct witness_link *link)
{
	return link->exchanged_ms && link->silent_nodes_ticks >= LOST_TICKS;
}

uint32_t witness_count_missing(const struct witness_link *link, uint64_t now_ms)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < WITNESS_NODES_MAX && link->nodes[i].mac; i++)
		if (announce_is_within(link->nodes[i].missed_ms, NODE_MS, now_ms))
			count++;
	return count;
}
