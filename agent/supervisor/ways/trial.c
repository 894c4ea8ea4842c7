// SPDX-License-Identifier: BSD-2-Clause
#include "agent/supervisor/ways/trial.h"

#include <errno.h>

#include "control/base/cleanup.h"
#include "dataplane/outliers/watched.h"

enum {
	STRIKES = 6,   /* rounds that must agree, so that random loss is no fault */
	VOIDS_MAX = 3, /* rounds in which the control is lost too */
	SMALL_PAYLOAD = 8,
	MEDIUM_SIZE = 1200, /* above the limit of filters for large pings, and below the MTU of tunnels */
	SEARCH_COPIES = 2,
	SEARCH_WAIT_MS = 40,
	KNOCKS = 3,
};

/* The shots of a round, in the order of sending: each control follows its shots, so a rate limit hits the control first. */
enum { FULL, FULL_PING, TRAFFIC, MEDIUM_PING, SMALL, OWN, ROUND_SHOTS };
enum { SCREEN_FULL, SCREEN_TRAFFIC, SCREEN_OWN, SCREEN_SHOTS };
_Static_assert(SCREEN_WAYS_MAX *SCREEN_SHOTS <= SHOTS_MAX && TRIAL_WAYS_MAX * ITINERARY_PORTS_MAX <= SHOTS_MAX, "");

static struct shot from_node(const struct way *way, enum shot_kind kind, uint16_t size)
{
	return (struct shot){.kind = kind, .from = way->own, .to = way->server, .to_port = way_port(way, 0), .size = size};
}

static struct shot as_traffic(const struct way *way, enum shot_kind kind)
{
	struct shot shot = way->as_traffic;

	shot.kind = kind;
	return shot;
}

static bool has_traffic_shot(const struct way *way)
{
	return ip_address_is_set(way->as_traffic.to);
}

/* A server may admit only fullnat's source. The other ways of forwarding take the path of the node's own packets. */
static struct shot sized(const struct way *way, enum shot_kind kind, uint16_t size)
{
	struct shot shot = from_node(way, kind, size);

	if (kind != SHOT_PING && way->entry.forward == LB_FORWARD_FULLNAT && has_traffic_shot(way))
		shot.from = way->as_traffic.from;
	return shot;
}

/* Neighbouring shots get different ports. A published one would swallow the answer. */
static int fire(struct shooter *shooter, const struct way_node *node, struct shot *shots, uint32_t count, int wait_ms)
{
	uint32_t turn = arc4random();

	for (struct shot *shot = shots; shot < shots + count; shot++) {
		if (shot->kind == SHOT_PING || !ip_address_is_set(shot->to))
			continue;
		shot->from_port = watched_free_port(node->view, shot->from, turn);
		turn = shot->from_port + 1U;
		if (!shot->from_port)
			shot->to = (struct ip_address){0};
	}
	return shots_fire(shooter, shots, count, wait_ms);
}

static bool is_answered(const struct shot *shot)
{
	return shot->result == SHOT_ANSWERED || shot->result == SHOT_REFUSED;
}

/* -- screening --------------------------------------------------------------------------------- */

static void load_screening(const struct screening *screening, enum shot_kind kind, bool with_control, struct shot *shots)
{
	shots[SCREEN_FULL] = sized(screening->way, kind, way_size(screening->way));
	shots[SCREEN_TRAFFIC] = as_traffic(screening->way, kind);
	if (with_control)
		shots[SCREEN_OWN] = from_node(screening->way, kind, 0);
}

static void read_screening(struct screening *screening, const struct shot *shots)
{
	if (shots[SCREEN_FULL].result != SHOT_LOST)
		screening->lost &= (uint8_t)~SCREEN_LOST_FULL;
	if (shots[SCREEN_TRAFFIC].result != SHOT_LOST)
		screening->lost &= (uint8_t)~SCREEN_LOST_TRAFFIC;
	for (int i = 0; i < SCREEN_SHOTS; i++)
		if (is_answered(&shots[i]) || shots[i].result == SHOT_TOO_BIG)
			screening->is_silent = false;
}

static bool is_due(const struct screening *screening, enum shot_kind kind)
{
	if (!screening->lost)
		return false;
	return kind == SHOT_PING || (screening->ignores_pings && way_has_tcp(screening->way));
}

static int screen_once(struct shooter *shooter, const struct way_node *node, struct screening *all, uint32_t count,
		       enum shot_kind kind, bool with_control)
{
	AUTO_FREE struct shot(*shots)[SCREEN_SHOTS] = calloc(count + 1, sizeof(*shots));
	int err;

	if (!shots)
		return -ENOMEM;
	for (uint32_t i = 0; i < count; i++)
		if (is_due(&all[i], kind))
			load_screening(&all[i], kind, with_control, shots[i]);
	err = fire(shooter, node, *shots, count * SCREEN_SHOTS, SHOT_LIMIT_MS);
	for (uint32_t i = 0; i < count; i++)
		if (is_due(&all[i], kind))
			read_screening(&all[i], shots[i]);
	return err;
}

static int screen_twice(struct shooter *shooter, const struct way_node *node, struct screening *all, uint32_t count,
			enum shot_kind kind)
{
	const int err = screen_once(shooter, node, all, count, kind, false);

	if (err)
		return err;
	return screen_once(shooter, node, all, count, kind, true);
}

int trial_screen(struct shooter *shooter, const struct way_node *node, struct screening *all, uint32_t count)
{
	int err;

	for (uint32_t i = 0; i < count; i++) {
		all[i].lost = SCREEN_LOST_FULL | SCREEN_LOST_TRAFFIC;
		all[i].is_silent = true;
	}
	err = screen_twice(shooter, node, all, count, SHOT_PING);
	if (err)
		return err;
	for (uint32_t i = 0; i < count; i++) {
		all[i].ignores_pings = all[i].is_silent;
		if (all[i].ignores_pings) /* the node's own firewall may have refused them */
			all[i].lost = SCREEN_LOST_FULL | SCREEN_LOST_TRAFFIC;
	}
	return screen_twice(shooter, node, all, count, SHOT_ACK);
}

/* -- judging ----------------------------------------------------------------------------------- */

struct suspicion {
	uint8_t strikes, voids;
	bool is_dismissed;
};

/* A SYN tests the way to the server, and only a ping also the way back. */
enum { HOLE, HOLE_FOR_PINGS, ASTRAY, SUSPICIONS };

struct hearing {
	struct way *way;
	struct suspicion of[SUSPICIONS];
	uint16_t fits, too_long; /* of the search for the path's MTU */
};

static bool is_proven(const struct suspicion *suspicion)
{
	return !suspicion->is_dismissed && suspicion->strikes >= STRIKES;
}

static bool is_open(const struct hearing *hearing)
{
	for (int i = 0; i < SUSPICIONS; i++)
		if (!hearing->of[i].is_dismissed && !is_proven(&hearing->of[i]))
			return true;
	return false;
}

static struct hearing open_hearing(struct way *way)
{
	struct hearing hearing = {.way = way};

	if (way->verdict.carried)
		hearing.of[HOLE].strikes = hearing.of[HOLE_FOR_PINGS].strikes = STRIKES - 1;
	if (way->verdict.is_astray)
		hearing.of[ASTRAY].strikes = STRIKES - 1;
	hearing.of[HOLE_FOR_PINGS].is_dismissed = !way_has_tcp(way) || way->entry.forward >= LB_FORWARD_DR;
	way->mss = 0;
	return hearing;
}

static enum shot_kind kind_for(const struct way *way)
{
	return way_has_tcp(way) ? SHOT_SYN : SHOT_PING;
}

/* The control has a payload too, because some firewalls drop each SYN with one. */
static uint16_t small_size(const struct way *way)
{
	return shots_headers(way->server) + SMALL_PAYLOAD;
}

static void load_round(const struct hearing *hearing, struct shot *shots)
{
	const struct way *way = hearing->way;

	shots[FULL] = sized(way, kind_for(way), way_size(way));
	shots[TRAFFIC] = as_traffic(way, kind_for(way));
	shots[SMALL] = sized(way, kind_for(way), small_size(way));
	shots[OWN] = from_node(way, kind_for(way), 0);
	if (hearing->of[HOLE_FOR_PINGS].is_dismissed)
		return;
	shots[FULL_PING] = sized(way, SHOT_PING, way_size(way));
	shots[MEDIUM_PING] = sized(way, SHOT_PING, MEDIUM_SIZE);
}

static void weigh(struct suspicion *suspicion, const struct shot *shot, bool has_control)
{
	if (is_proven(suspicion))
		return;
	if (has_control)
		suspicion->strikes++;
	else
		suspicion->voids++;
	if (shot->result != SHOT_LOST || suspicion->voids >= VOIDS_MAX)
		suspicion->is_dismissed = true;
}

/* A client sends no more than the server's MSS, so a longer packet proves nothing, and nor does one to a closed port. */
static void read_round(struct hearing *hearing, const struct shot *shots)
{
	struct way *way = hearing->way;
	bool knows_size;

	for (int i = 0; i < ROUND_SHOTS; i++)
		way->mss = shots[i].mss ?: way->mss;
	knows_size = way->mss || !way_has_tcp(way);
	way->is_reached |= is_answered(&shots[TRAFFIC]);
	weigh(&hearing->of[ASTRAY], &shots[TRAFFIC], is_answered(&shots[OWN]));
	if (shots[FULL].size != way_size(way))
		return;
	weigh(&hearing->of[HOLE], &shots[FULL], knows_size && is_answered(&shots[SMALL]));
	weigh(&hearing->of[HOLE_FOR_PINGS], &shots[FULL_PING], knows_size && is_answered(&shots[MEDIUM_PING]));
}

/* Returns how many were open. */
static int hear_round(struct shooter *shooter, const struct way_node *node, struct hearing *all, uint32_t count)
{
	AUTO_FREE struct shot(*shots)[ROUND_SHOTS] = calloc(count + 1, sizeof(*shots));
	int open = 0, err;

	if (!shots)
		return -ENOMEM;
	for (uint32_t i = 0; i < count; i++) {
		if (!is_open(&all[i]))
			continue;
		load_round(&all[i], shots[i]);
		open++;
	}
	err = fire(shooter, node, *shots, count * ROUND_SHOTS, SHOT_LIMIT_MS);
	for (uint32_t i = 0; i < count; i++)
		if (is_open(&all[i]))
			read_round(&all[i], shots[i]);
	return err ?: open;
}

static bool is_searching(const struct hearing *hearing)
{
	return hearing->fits + 1 < hearing->too_long;
}

/* One step of a binary search, as in RFC 4821. Returns how many were searching. */
static int search_once(struct shooter *shooter, const struct way_node *node, struct hearing *all, uint32_t count, int wait_ms)
{
	AUTO_FREE struct shot(*shots)[SEARCH_COPIES] = calloc(count + 1, sizeof(*shots));
	int searching = 0, err;

	if (!shots)
		return -ENOMEM;
	for (uint32_t i = 0; i < count; i++) {
		const enum shot_kind kind = is_proven(&all[i].of[HOLE]) ? kind_for(all[i].way) : SHOT_PING;

		for (int copy = 0; is_searching(&all[i]) && copy < SEARCH_COPIES; copy++)
			shots[i][copy] = sized(all[i].way, kind, (uint16_t)((all[i].fits + all[i].too_long) / 2));
	}
	err = fire(shooter, node, *shots, count * SEARCH_COPIES, wait_ms);
	for (uint32_t i = 0; i < count; i++) {
		if (!is_searching(&all[i]))
			continue;
		searching++;
		if (is_answered(&shots[i][0]) || is_answered(&shots[i][1]))
			all[i].fits = shots[i][0].size;
		else
			all[i].too_long = shots[i][0].size;
	}
	return err ?: searching;
}

static bool has_hole(const struct hearing *hearing)
{
	return is_proven(&hearing->of[HOLE]) || is_proven(&hearing->of[HOLE_FOR_PINGS]);
}

/* A hole that was known keeps its size, so that its words stay the same. */
static void begin_search(struct hearing *hearing)
{
	const struct way *way = hearing->way;

	if (!has_hole(hearing))
		return;
	if (way->verdict.carried && way->verdict.carried < way_size(way)) {
		hearing->fits = way->verdict.carried;
		return;
	}
	hearing->fits = is_proven(&hearing->of[HOLE]) ? small_size(way) : MEDIUM_SIZE;
	hearing->too_long = way_size(way);
}

/* A search that loses no shot has met a repair, or follows random loss. */
static void close_hearing(const struct hearing *hearing)
{
	struct way *way = hearing->way;

	way->verdict.is_astray = is_proven(&hearing->of[ASTRAY]);
	way->verdict.carried = hearing->fits + 1 < way_size(way) ? hearing->fits : 0;
}

int trial_judge(struct shooter *shooter, const struct way_node *node, struct way *const *ways, uint32_t count)
{
	struct hearing all[TRIAL_WAYS_MAX];
	int left = (int)count, slowest_ms = 0;

	for (uint32_t i = 0; i < count; i++)
		all[i] = open_hearing(ways[i]);
	/* A server whose MSS keeps changing would never come to an end. */
	for (int round = 0; left > 0 && round < STRIKES + VOIDS_MAX; round++) {
		left = hear_round(shooter, node, all, count);
		if (left > 0 && shooter->slowest_ms > slowest_ms)
			slowest_ms = shooter->slowest_ms;
	}
	if (left < 0)
		return left;
	for (uint32_t i = 0; i < count; i++)
		begin_search(&all[i]);
	do
		left = search_once(shooter, node, all, count, SEARCH_WAIT_MS + 2 * slowest_ms);
	while (left > 0);
	for (uint32_t i = 0; !left && i < count; i++)
		close_hearing(&all[i]);
	return left;
}

/* -- ports ------------------------------------------------------------------------------------- */

/* Without as_traffic, a server may still admit the traffic alone, and a dr server listen at the service's address alone. */
static bool is_tried_as_traffic(const struct way *way)
{
	if (has_traffic_shot(way))
		return !way->verdict.is_astray;
	return way->entry.forward == LB_FORWARD_FULLNAT && !way->service->sources.count;
}

static bool can_be_knocked(const struct way *way)
{
	if (way->entry.state != LB_SERVER_ACTIVE && way->entry.state != LB_SERVER_EJECTED)
		return false;
	return way->entry.forward < LB_FORWARD_DR || is_tried_as_traffic(way);
}

static struct shot knock_at(const struct way *way, uint32_t index)
{
	struct shot shot = from_node(way, SHOT_SYN, 0);

	if (way->trusts_check && way_port(way, index) == way_port(way, 0))
		return (struct shot){0};
	if (has_traffic_shot(way) && is_tried_as_traffic(way))
		shot = as_traffic(way, SHOT_SYN);
	shot.to_port = way->entry.forward >= LB_FORWARD_DR ? way->service->published[index] : way_port(way, index);
	return shot;
}

/* A port counts as open after one answer, and else by its last result. */
static void read_knocks(struct way *way, struct shot *shots)
{
	way->verdict.refusing_port = way->verdict.silent_port = 0;
	for (struct shot *shot = shots + ITINERARY_PORTS_MAX; shot-- > shots;) {
		if (shot->result == SHOT_REFUSED)
			way->verdict.refusing_port = shot->to_port;
		else if (shot->result != SHOT_LOST)
			shot->to = (struct ip_address){0};
		else if (is_tried_as_traffic(way))
			way->verdict.silent_port = shot->to_port;
	}
}

int trial_knock(struct shooter *shooter, const struct way_node *node, struct way *const *ways, uint32_t count)
{
	AUTO_FREE struct shot(*shots)[ITINERARY_PORTS_MAX] = calloc(count + 1, sizeof(*shots));
	int err = 0;

	if (!shots)
		return -ENOMEM;
	for (uint32_t i = 0; i < count; i++)
		for (uint32_t port = 0; can_be_knocked(ways[i]) && port < ways[i]->service->port_count; port++)
			shots[i][port] = knock_at(ways[i], port);
	for (int knock = 0; !err && knock < KNOCKS; knock++) {
		err = fire(shooter, node, *shots, count * ITINERARY_PORTS_MAX, SHOT_LIMIT_MS);
		for (uint32_t i = 0; i < count; i++)
			read_knocks(ways[i], shots[i]);
	}
	return err;
}
