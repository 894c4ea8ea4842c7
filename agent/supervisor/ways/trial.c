// SPDX-License-Identifier: BSD-2-Clause
#include "agent/supervisor/ways/trial.h"

#include <errno.h>
#include <sys/param.h>

#include "control/base/cleanup.h"
#include "dataplane/outliers/watched.h"

enum {
	SMALL_PAYLOAD = 8,
	MEDIUM_SIZE = 1200, /* above the limit of most filters for large pings, and below the MTU of tunnels */
	RUNG_WAIT_MS = 40,
	JUDGE_ROUNDS = 4,
	JUDGE_SPARE_ROUNDS = 2,
	JUDGE_KNOCKS = 3,
};

/* The shots of a round, in the order of sending: each control follows its shot, so a rate limit hits the control first. */
enum { FULL, TRAFFIC, SMALL, OWN, ROUND_SHOTS };
_Static_assert(TRIAL_WAYS_MAX *ROUND_SHOTS <= SHOTS_MAX && TRIAL_WAYS_MAX * ITINERARY_PORTS_MAX <= SHOTS_MAX, "");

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

/* The other ways of forwarding take the path of the node's own packets. */
static struct shot sized(const struct inquiry *inquiry, uint16_t size)
{
	const struct way *way = inquiry->way;
	struct shot shot = from_node(way, inquiry->kind, size);

	if (inquiry->uses_source && way->entry.forward == LB_FORWARD_FULLNAT && has_traffic_shot(way))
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

/* -- asking ------------------------------------------------------------------------------------ */

uint8_t trial_questions(const struct way *way)
{
	return has_traffic_shot(way) ? ASK_SIZE | ASK_TRAFFIC : ASK_SIZE;
}

struct hearing {
	struct inquiry *inquiry;
	uint8_t open; /* questions */
	uint8_t size_strikes, traffic_strikes, voids;
};

static bool is_merged(const struct inquiry *inquiry)
{
	return inquiry->rounds && inquiry->asks == (ASK_SIZE | ASK_TRAFFIC);
}

static void load_first(const struct inquiry *inquiry, struct shot *shots)
{
	const struct way *way = inquiry->way;

	if (inquiry->asks & ASK_LIFE)
		shots[OWN] = from_node(way, inquiry->kind, 0);
	if (inquiry->asks & ASK_TRAFFIC)
		shots[TRAFFIC] = as_traffic(way, inquiry->kind);
	if (is_merged(inquiry))
		shots[TRAFFIC].size = (uint16_t)(way_size(way) - lb_server_headers(&way->entry));
	else if (inquiry->asks & ASK_SIZE)
		shots[FULL] = sized(inquiry, way_size(way));
}

static void learn(struct way *way, const struct shot *shots)
{
	for (int i = 0; i < ROUND_SHOTS; i++)
		way->mss = shots[i].mss ?: way->mss;
	way->is_reached |= is_answered(&shots[TRAFFIC]);
}

static void pass(struct hearing *hearing, uint8_t questions)
{
	hearing->inquiry->passed |= hearing->open & questions;
	hearing->open &= (uint8_t)~questions;
}

/* A router that says "too big" would tell a client too. */
static void read_passes(struct hearing *hearing, const struct shot *shots)
{
	if (is_answered(&shots[FULL]) || shots[FULL].result == SHOT_TOO_BIG)
		pass(hearing, ASK_SIZE);
	if (is_answered(&shots[TRAFFIC]))
		pass(hearing, shots[TRAFFIC].size ? ASK_SIZE | ASK_TRAFFIC : ASK_TRAFFIC);
	if (is_answered(&shots[OWN]))
		pass(hearing, ASK_LIFE);
}

/* The control has a payload too, because some firewalls drop each SYN with one. */
static uint16_t control_size(const struct inquiry *inquiry)
{
	return inquiry->control_size ?: shots_headers(inquiry->way->server) + SMALL_PAYLOAD;
}

/* Among pings, one control serves both questions. */
static int control_of_traffic(const struct hearing *hearing)
{
	return hearing->inquiry->kind == SHOT_PING && hearing->open & ASK_SIZE ? SMALL : OWN;
}

static void load_round(const struct hearing *hearing, struct shot *shots)
{
	const struct inquiry *inquiry = hearing->inquiry;

	if (hearing->open & ASK_SIZE) {
		shots[FULL] = sized(inquiry, way_size(inquiry->way));
		shots[SMALL] = sized(inquiry, control_size(inquiry));
	}
	if (hearing->open & ASK_TRAFFIC)
		shots[TRAFFIC] = as_traffic(inquiry->way, inquiry->kind);
	if (hearing->open & ASK_TRAFFIC && control_of_traffic(hearing) == OWN)
		shots[OWN] = from_node(inquiry->way, inquiry->kind, 0);
}

static void weigh(struct hearing *hearing, enum question question, const struct shot *shot, bool has_control)
{
	uint8_t *strikes = question == ASK_SIZE ? &hearing->size_strikes : &hearing->traffic_strikes;
	bool is_over;

	if (!(hearing->open & question))
		return;
	if (shot->result == SHOT_LOST && has_control)
		is_over = ++*strikes == hearing->inquiry->rounds;
	else
		is_over = ++hearing->voids > hearing->inquiry->spare_rounds;
	if (*strikes == hearing->inquiry->rounds)
		hearing->inquiry->failed |= (uint8_t)question;
	if (is_over)
		hearing->open &= (uint8_t)~question;
}

/* A client sends no more than the server's MSS, so a longer SYN proves nothing, and nor does one to a closed port. */
static void read_round(struct hearing *hearing, const struct shot *shots)
{
	const struct way *way = hearing->inquiry->way;
	const bool knows_size = way->mss || hearing->inquiry->kind != SHOT_SYN;
	const struct shot *own = &shots[control_of_traffic(hearing)];

	read_passes(hearing, shots);
	weigh(hearing, ASK_TRAFFIC, &shots[TRAFFIC], is_answered(own));
	if (shots[FULL].size == way_size(way))
		weigh(hearing, ASK_SIZE, &shots[FULL], knows_size && is_answered(&shots[SMALL]));
}

/* One more round than it needs, because the first may only learn the MSS. */
static bool has_round(const struct hearing *hearing, int round)
{
	const struct inquiry *inquiry = hearing->inquiry;

	return hearing->open && inquiry->rounds && round <= inquiry->rounds + inquiry->spare_rounds + 1;
}

/* Round 0 is the first volley. Returns how many go on. */
static int hear(struct shooter *shooter, const struct way_node *node, struct hearing *all, uint32_t count, int round)
{
	AUTO_FREE struct shot(*shots)[ROUND_SHOTS] = calloc(count + 1, sizeof(*shots));
	int open = 0, err;

	if (!shots)
		return -ENOMEM;
	for (uint32_t i = 0; i < count; i++) {
		if (!round && all[i].open && !all[i].inquiry->is_suspected)
			load_first(all[i].inquiry, shots[i]);
		else if (round && has_round(&all[i], round))
			load_round(&all[i], shots[i]);
	}
	err = fire(shooter, node, *shots, count * ROUND_SHOTS, SHOT_LIMIT_MS);
	for (uint32_t i = 0; i < count; i++) {
		if (!all[i].open)
			continue;
		learn(all[i].inquiry->way, shots[i]);
		if (!round)
			read_passes(&all[i], shots[i]);
		else if (has_round(&all[i], round))
			read_round(&all[i], shots[i]);
		open += has_round(&all[i], round + 1);
	}
	return err ?: open;
}

int trial_ask(struct shooter *shooter, const struct way_node *node, struct inquiry *all, uint32_t count)
{
	struct hearing hearings[TRIAL_WAYS_MAX];
	int left, round = 0;

	for (uint32_t i = 0; i < count; i++)
		hearings[i] = (struct hearing){.inquiry = &all[i], .open = all[i].asks};
	do
		left = hear(shooter, node, hearings, count, round++);
	while (left > 0);
	return left;
}

/* -- measuring --------------------------------------------------------------------------------- */

/* The common MTUs, as the plateaus of RFC 1191. From above, only the last shot of a search reaches the server. 0: the end. */
static uint16_t rung_below(uint16_t size)
{
	static const uint16_t rungs[] = {9000, 8000, 4000, 2000, 1500, 1492, 1480, 1476, 1460, 1450, 1440,
					 1420, 1400, 1380, 1350, 1300, 1280, 1200, 1000, 576,  0};
	const uint16_t *rung = rungs;

	while (*rung >= size)
		rung++;
	return *rung;
}

/* A hole that was known keeps its size, so that its words stay the same. */
static bool has_new_hole(const struct inquiry *inquiry)
{
	const struct way *way = inquiry->way;

	return inquiry->failed & ASK_SIZE && (!way->verdict.carried || way->verdict.carried >= way_size(way));
}

/* A search whose first shot is answered has met a repair, or follows random loss. */
static void read_rung(const struct inquiry *inquiry, struct shot *shot)
{
	struct way *way = inquiry->way;
	const uint16_t next = rung_below(shot->size);

	way->verdict.carried = is_answered(shot) && shot->size < way_size(way) ? shot->size : 0;
	if (shot->result == SHOT_LOST && next)
		*shot = sized(inquiry, next);
	else
		*shot = (struct shot){0};
}

static int measure(struct shooter *shooter, const struct way_node *node, const struct inquiry *all, uint32_t count)
{
	AUTO_FREE struct shot *shots = calloc(count + 1, sizeof(*shots));
	const int wait_ms = RUNG_WAIT_MS + 2 * MIN(shooter->slowest_ms, SHOT_LIMIT_MS);
	bool goes_on = true;
	int err = 0;

	if (!shots)
		return -ENOMEM;
	for (uint32_t i = 0; i < count; i++)
		if (has_new_hole(&all[i]))
			shots[i] = sized(&all[i], way_size(all[i].way));
	while (!err && goes_on) {
		err = fire(shooter, node, shots, count, wait_ms);
		goes_on = false;
		for (uint32_t i = 0; i < count; i++) {
			if (shots[i].size)
				read_rung(&all[i], &shots[i]);
			goes_on |= shots[i].size != 0;
		}
	}
	return err;
}

int trial_conclude(struct shooter *shooter, const struct way_node *node, const struct inquiry *all, uint32_t count)
{
	for (const struct inquiry *inquiry = all; inquiry < all + count; inquiry++) {
		if (inquiry->passed & ASK_SIZE)
			inquiry->way->verdict.carried = 0;
		if ((inquiry->passed | inquiry->failed) & ASK_TRAFFIC)
			inquiry->way->verdict.is_astray = inquiry->failed & ASK_TRAFFIC;
	}
	return measure(shooter, node, all, count);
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

static struct shot shot_of_knock(const struct knock *knock)
{
	const struct way *way = knock->way;
	const bool is_delivered = way->entry.forward >= LB_FORWARD_DR;
	struct shot shot = from_node(way, SHOT_SYN, 0);

	if ((knock->as_traffic || is_delivered) && has_traffic_shot(way) && is_tried_as_traffic(way))
		shot = as_traffic(way, SHOT_SYN);
	shot.to_port = is_delivered ? way->service->published[knock->index] : way_port(way, knock->index);
	return shot;
}

static void read_knock(struct knock *knock, struct shot *shot)
{
	if (shot->result == SHOT_LOST && --knock->tries)
		return;
	if (shot->result == SHOT_REFUSED)
		knock->refusing_port = shot->to_port;
	else if (shot->result == SHOT_LOST && knock->as_traffic && is_tried_as_traffic(knock->way))
		knock->silent_port = shot->to_port;
	*shot = (struct shot){0};
}

int trial_knock(struct shooter *shooter, const struct way_node *node, struct knock *all, uint32_t count)
{
	AUTO_FREE struct shot *shots = calloc(count + 1, sizeof(*shots));
	bool goes_on = true;
	int err = 0;

	if (!shots)
		return -ENOMEM;
	for (uint32_t i = 0; i < count; i++)
		if (all[i].way && can_be_knocked(all[i].way))
			shots[i] = shot_of_knock(&all[i]);
	while (!err && goes_on) {
		err = fire(shooter, node, shots, count, SHOT_LIMIT_MS);
		goes_on = false;
		for (uint32_t i = 0; i < count; i++) {
			if (ip_address_is_set(shots[i].to))
				read_knock(&all[i], &shots[i]);
			goes_on |= ip_address_is_set(shots[i].to);
		}
	}
	return err;
}

/* -- on demand --------------------------------------------------------------------------------- */

static struct inquiry inquiry_of_judge(struct way *way)
{
	return (struct inquiry){.way = way,
				.kind = way_has_tcp(way) ? SHOT_SYN : SHOT_PING,
				.asks = trial_questions(way),
				.rounds = JUDGE_ROUNDS,
				.spare_rounds = JUDGE_SPARE_ROUNDS,
				.uses_source = way_has_tcp(way)};
}

/* A SYN tests the way to the server, and only a ping also the way back. */
static int judge_pings(struct shooter *shooter, const struct way_node *node, struct inquiry *all, uint32_t count)
{
	int err;

	for (uint32_t i = 0; i < count; i++) {
		struct way *way = all[i].way;
		const bool is_due = all[i].kind == SHOT_SYN && all[i].passed & ASK_SIZE && way->entry.forward < LB_FORWARD_DR;

		all[i] = (struct inquiry){.way = way, .kind = SHOT_PING, .rounds = JUDGE_ROUNDS, .control_size = MEDIUM_SIZE};
		if (is_due && way->mss)
			all[i].asks = ASK_SIZE;
	}
	err = trial_ask(shooter, node, all, count);
	for (uint32_t i = 0; i < count; i++)
		all[i].way->loses_large_pings = all[i].failed;
	return err;
}

/* The verdict names the first bad port. */
static int judge_ports(struct shooter *shooter, const struct way_node *node, struct way *ways, uint32_t count)
{
	AUTO_FREE struct knock *knocks = calloc((size_t)count * ITINERARY_PORTS_MAX + 1, sizeof(*knocks));
	uint32_t used = 0;
	int err;

	if (!knocks)
		return -ENOMEM;
	for (struct way *way = ways; way < ways + count; way++)
		for (uint32_t index = 0; index < way->service->port_count; index++)
			knocks[used++] = (struct knock){.way = way, .index = index, .tries = JUDGE_KNOCKS, .as_traffic = true};
	err = trial_knock(shooter, node, knocks, used);
	for (const struct knock *knock = knocks; knock < knocks + used; knock++) {
		struct way_verdict *verdict = &knock->way->verdict;

		verdict->refusing_port = verdict->refusing_port ?: knock->refusing_port;
		verdict->silent_port = verdict->silent_port ?: knock->silent_port;
	}
	return err;
}

int trial_judge(struct shooter *shooter, const struct way_node *node, struct way *ways, uint32_t count)
{
	struct inquiry all[TRIAL_WAYS_MAX];
	int err;

	for (uint32_t i = 0; i < count; i++)
		all[i] = inquiry_of_judge(&ways[i]);
	err = trial_ask(shooter, node, all, count);
	if (!err)
		err = trial_conclude(shooter, node, all, count);
	if (!err)
		err = judge_pings(shooter, node, all, count);
	if (!err)
		err = judge_ports(shooter, node, ways, count);
	return err;
}
