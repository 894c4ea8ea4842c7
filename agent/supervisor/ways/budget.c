// SPDX-License-Identifier: BSD-2-Clause
#include "agent/supervisor/ways/budget.h"

#include <sys/param.h>

enum {
	PING_MS = 3000,
	EARLY_MS = 300, /* the passes do not keep exact time */
	STANDBY_FACTOR = 10,
	SEGMENT_MS = 10 * 1000,
	BACKOFF_MAX_MS = 2 * 60 * 1000,
	RENEWAL_MS = 5 * 60 * 1000,
	PING_ROUNDS = 3,
	SYN_ROUNDS = 2,
	KNOCK_TRIES = 2,
};

static bool has_passed(const struct turn *turn, uint64_t last_ms, uint64_t pause_ms)
{
	return !last_ms || turn->now_ms + EARLY_MS >= last_ms + pause_ms;
}

static bool is_due(const struct turn *turn, const struct backoff *backoff, uint64_t least_ms)
{
	const uint64_t pause_ms = MIN((backoff->last_ms - backoff->since_ms) / 2, BACKOFF_MAX_MS);

	return has_passed(turn, backoff->last_ms, MAX(pause_ms, least_ms));
}

static void restart(const struct turn *turn, struct backoff *backoff)
{
	*backoff = (struct backoff){turn->now_ms, turn->now_ms};
}

static uint64_t period_ms(const struct way *way)
{
	return MAX(PING_MS, (uint64_t)way->service->check_interval_ms * 3 / 2);
}

static uint8_t faulty_questions(const struct way *way)
{
	return (way->verdict.carried ? ASK_SIZE : 0) | (way->verdict.is_astray ? ASK_TRAFFIC : 0);
}

/* -- pings ------------------------------------------------------------------------------------- */

/* A standby must not keep a fault listed for longer than the holder does. */
static uint64_t standby_factor(const struct turn *turn)
{
	return turn->is_standby && !faulty_questions(turn->way) ? STANDBY_FACTOR : 1;
}

struct inquiry budget_plan_pings(const struct turn *turn)
{
	struct budget *budget = turn->budget;
	struct inquiry inquiry = {.way = turn->way, .kind = SHOT_PING};
	uint64_t *next_ms = &turn->allowance->next_ping_ms[turn->is_standby];
	const uint64_t pause_ms = period_ms(turn->way) * standby_factor(turn);
	const uint8_t questions = trial_questions(turn->way);

	budget->unpinged &= questions;
	if (turn->way->service->checks_by_ping || turn->now_ms + EARLY_MS < *next_ms)
		return inquiry;
	if (!has_passed(turn, budget->pinged_ms, pause_ms))
		return inquiry;
	if ((budget->is_mute || budget->unpinged) && is_due(turn, &budget->lost_pings, pause_ms)) {
		inquiry.asks = budget->is_mute ? ASK_LIFE : budget->unpinged;
		budget->lost_pings.last_ms = turn->now_ms;
	} else if (!budget->is_mute) {
		inquiry.asks = questions & (uint8_t)~budget->unpinged;
		inquiry.rounds = PING_ROUNDS;
	}
	if (!inquiry.asks)
		return inquiry;
	budget->pinged_ms = turn->now_ms;
	*next_ms = turn->now_ms + PING_MS * standby_factor(turn);
	return inquiry;
}

/* A filter may drop pings alone, so where the service has TCP they raise only a suspicion. */
void budget_take_pings(const struct turn *turn, struct inquiry *inquiry)
{
	struct budget *budget = turn->budget;
	const bool has_answer = inquiry->passed || inquiry->failed;

	if (!inquiry->asks)
		return;
	if (inquiry->rounds && (inquiry->failed || !has_answer))
		restart(turn, &budget->lost_pings);
	if (inquiry->rounds || has_answer)
		budget->is_mute = !has_answer;
	budget->unpinged = (budget->unpinged | inquiry->failed) & (uint8_t)~inquiry->passed;
	budget->suspected &= (uint8_t)~inquiry->passed;
	if (!way_has_tcp(turn->way))
		return;
	budget->suspected |= inquiry->failed;
	inquiry->failed = 0;
}

/* -- segments ---------------------------------------------------------------------------------- */

/* What is urgent may borrow one turn. */
static bool book_segments(const struct turn *turn, bool is_urgent)
{
	uint64_t *until_ms = &turn->allowance->busy_until_ms;

	if (*until_ms > turn->now_ms + (is_urgent ? SEGMENT_MS : EARLY_MS))
		return false;
	*until_ms = MAX(*until_ms, turn->now_ms) + SEGMENT_MS;
	return true;
}

static bool takes_clients(const struct turn *turn)
{
	return !turn->is_standby && turn->way->entry.state == LB_SERVER_ACTIVE;
}

static bool is_limited_by_mss(const struct way *way)
{
	struct way without_mss = *way;

	without_mss.mss = 0;
	return way_size(way) < way_size(&without_mss);
}

static bool needs_renewal(const struct turn *turn)
{
	const struct budget *budget = turn->budget;
	const struct way *way = turn->way;

	if (!takes_clients(turn) || !has_passed(turn, budget->renewed_ms, MAX(RENEWAL_MS, period_ms(way))))
		return false;
	return budget->is_mute || budget->unpinged || way->service->checks_by_ping || is_limited_by_mss(way);
}

/* It spares fullnat's source. A server without a check expects no SYN, so it gets one only after a suspicion. */
static struct inquiry renewal(const struct turn *turn)
{
	struct way *way = turn->way;
	struct inquiry inquiry = {.way = way, .kind = SHOT_SYN, .asks = trial_questions(way), .rounds = PING_ROUNDS};

	if (way->entry.forward == LB_FORWARD_FULLNAT)
		inquiry.asks = ASK_SIZE;
	if (!way->service->is_checked && !way->mss)
		inquiry.kind = SHOT_ACK;
	return inquiry;
}

/* Only a small SYN learns that the server has lowered its MSS, so a hole's review has a round. */
static struct inquiry review(const struct turn *turn, uint8_t questions)
{
	return (struct inquiry){
	    .way = turn->way, .kind = SHOT_SYN, .asks = questions, .rounds = questions & ASK_SIZE ? 1 : 0, .uses_source = true};
}

struct inquiry budget_plan_segments(const struct turn *turn)
{
	struct budget *budget = turn->budget;
	struct way *way = turn->way;
	const uint8_t suspected = budget->suspected & trial_questions(way), faulty = faulty_questions(way);
	struct inquiry inquiry = {.way = way};

	if (!way_has_tcp(way))
		return inquiry;
	if (suspected && book_segments(turn, true)) {
		inquiry = review(turn, suspected);
		inquiry.rounds = SYN_ROUNDS;
		inquiry.is_suspected = true;
		budget->suspected = 0;
		restart(turn, &budget->reviews);
	} else if (faulty && is_due(turn, &budget->reviews, SEGMENT_MS) && book_segments(turn, false)) {
		inquiry = review(turn, faulty);
		budget->reviews.last_ms = turn->now_ms;
	} else if (!faulty && needs_renewal(turn) && book_segments(turn, false)) {
		inquiry = renewal(turn);
	}
	if (inquiry.asks)
		budget->renewed_ms = turn->now_ms;
	return inquiry;
}

/*
 * A renewal raises a suspicion, as pings do. After a repair the pings start afresh, or a fault that returns before their next turn
 * would pass for a filter that drops only them.
 */
void budget_take_segments(const struct turn *turn, struct inquiry *inquiry)
{
	const uint8_t repaired = inquiry->passed & faulty_questions(turn->way);

	turn->budget->unpinged &= (uint8_t)~repaired;
	if (inquiry->uses_source)
		return;
	turn->budget->suspected |= inquiry->failed;
	inquiry->failed = 0;
}

/* -- knocks ------------------------------------------------------------------------------------ */

static bool is_covered_by_check(const struct way *way, uint32_t index)
{
	return way->service->checks_first_port && way_port(way, index) == way_port(way, 0);
}

static bool needs_first_knock(const struct turn *turn)
{
	const struct way *way = turn->way;
	struct budget *budget = turn->budget;

	while (budget->knocked < way->service->port_count && is_covered_by_check(way, budget->knocked))
		budget->knocked++;
	return way->service->is_checked && takes_clients(turn) && budget->knocked < way->service->port_count;
}

/* Anyone can make a handshake fail, so the knocks that follow one back off, until there has been none for long. */
static bool book_complaint(const struct turn *turn)
{
	struct budget *budget = turn->budget;

	if (is_covered_by_check(turn->way, budget->failed_port - 1U)) {
		budget->failed_port = 0;
		return false;
	}
	if (!is_due(turn, &budget->complaints, SEGMENT_MS) || !book_segments(turn, true))
		return false;
	if (has_passed(turn, budget->complaints.last_ms, RENEWAL_MS))
		restart(turn, &budget->complaints);
	budget->complaints.last_ms = turn->now_ms;
	return true;
}

struct knock budget_plan_knock(const struct turn *turn)
{
	struct budget *budget = turn->budget;
	struct knock knock = {.way = turn->way, .tries = KNOCK_TRIES, .as_traffic = true};

	if (way_has_bad_port(&turn->way->verdict)) {
		budget->failed_port = 0;
		if (!is_due(turn, &budget->complaints, SEGMENT_MS) || !book_segments(turn, false))
			return (struct knock){0};
		budget->complaints.last_ms = turn->now_ms;
		knock.index = budget->bad_port;
	} else if (budget->failed_port && book_complaint(turn)) {
		knock.index = budget->failed_port - 1U;
		budget->failed_port = 0;
	} else if (needs_first_knock(turn) && book_segments(turn, !budget->is_mute)) {
		knock = (struct knock){.way = turn->way, .index = budget->knocked++, .tries = 1};
	} else {
		return (struct knock){0};
	}
	return knock;
}

/* A server may refuse only the node's own address. A silent one is the business of ejection, unless it passes a check. */
void budget_take_knock(const struct turn *turn, const struct knock *knock)
{
	struct way *way = turn->way;

	if (!knock->way)
		return;
	if (!knock->as_traffic) {
		if (knock->refusing_port)
			turn->budget->failed_port = (uint8_t)(knock->index + 1);
		return;
	}
	way->verdict.refusing_port = knock->refusing_port;
	way->verdict.silent_port = way->service->checks_first_port ? knock->silent_port : 0;
	turn->budget->bad_port = (uint8_t)knock->index;
}
