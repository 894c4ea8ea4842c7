// SPDX-License-Identifier: BSD-2-Clause
/*
 * Nodes that share one service, in random histories: backends fail and recover, often all at once; applies are late,
 * answers are late or lost, and daemons restart. At no step are more than half ejected, and after a calm exactly as many
 * as may be. FL_SEED replays a history.
 */
#include "lbtables/rules/outlier_quota.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <stdlib.h>
#include <time.h>

enum { NODES_MAX = 5, BACKENDS_MAX = 12, STEP_MS = 100, HISTORIES = 200, STORMS = 20, STORM_STEPS = 60, CALM_STEPS_MAX = 3000 };

static struct backend {
	unsigned int node;
	bool fails;
	struct outlier_quota quota;
	bool claimed, ejected; /* in its node's tables */
} backends[BACKENDS_MAX];

static struct node {
	bool runs, began_calm;
	unsigned int next; /* backend to ask */
	struct outlier_tally tally;
} nodes[NODES_MAX];

static unsigned int seed, node_count, backend_count, collisions;
static int64_t now_ms;

static unsigned int draw(unsigned int bound)
{
	return (unsigned int)rand_r(&seed) % bound;
}

static unsigned int count_ejected(void)
{
	unsigned int count = 0;

	for (const struct backend *b = backends; b < backends + backend_count; b++)
		count += b->ejected;
	return count;
}

/* Returns whether the tables are current. */
static bool apply(unsigned int node, bool writes)
{
	bool current = true;

	for (struct backend *b = backends; b < backends + backend_count; b++) {
		if (b->node == node && writes) {
			b->claimed = outlier_quota_claims(&b->quota);
			b->ejected = b->quota.stage == OUTLIER_HELD;
		}
		current &= b->node != node || b->claimed == outlier_quota_claims(&b->quota);
	}
	return current;
}

static void ask_some(unsigned int node, bool calm)
{
	struct node *n = &nodes[node];

	for (unsigned int left = calm ? backend_count : draw(8); left && n->next < backend_count; left--) {
		const struct backend *b = &backends[n->next++];
		const bool answers = b->node != node && (calm || draw(20));

		n->tally.asked += b->node != node;
		n->tally.answered += answers;
		n->tally.claimed += answers && b->claimed;
		n->tally.ejected += answers && b->ejected;
	}
}

static void work(unsigned int node, bool calm)
{
	struct outlier_quota *failing[BACKENDS_MAX];
	struct node *n = &nodes[node];
	size_t count = 0, asked = 0;
	uint32_t serving = 0;

	for (struct backend *b = backends; b < backends + backend_count; b++) {
		serving += b->node == node;
		if (b->node == node && b->fails)
			failing[count++] = &b->quota;
	}
	if (n->runs && n->next == backend_count) {
		for (size_t i = 0; i < count; i++)
			asked += failing[i]->stage == OUTLIER_ASKED;
		outlier_round_end(failing, count, serving, n->tally, draw(RAND_MAX), now_ms);
		collisions += asked && failing[0]->stage == OUTLIER_DENIED;
		n->runs = false;
	} else if (!n->runs && apply(node, false) && outlier_round_is_due(failing, count, now_ms)) {
		outlier_round_begin(failing, count);
		*n = (struct node){.runs = true, .began_calm = calm};
	}
	if (n->runs)
		ask_some(node, calm);
	apply(node, calm || draw(3));
}

static void step(bool calm)
{
	now_ms += STEP_MS;
	for (unsigned int i = 0; i < node_count; i++) {
		work(calm ? i : draw(node_count), calm);
		assert_true(count_ejected() <= backend_count / 2);
	}
}

static void set_health(struct backend *b, bool fails)
{
	b->fails = fails;
	if (!fails)
		b->quota = (struct outlier_quota){0};
}

static void disturb(void)
{
	const unsigned int kind = draw(60), node = draw(node_count);

	if (kind < 8)
		set_health(&backends[draw(backend_count)], draw(2));
	for (struct backend *b = backends; b < backends + backend_count; b++) {
		if (kind == 8 || kind == 9)
			set_health(b, kind == 8);
		if (kind == 10 && b->node == node)
			b->quota = (struct outlier_quota){0};
	}
	if (kind == 10)
		nodes[node].runs = false;
}

/* A round from the storm may still count backends that have recovered since, and release a holder for them. */
static bool has_stale_round(void)
{
	for (const struct node *n = nodes; n < nodes + node_count; n++)
		if (n->runs && !n->began_calm)
			return true;
	return false;
}

/* Once the nodes have settled, the rounds of the denied ones must not unsettle them. */
static void calm_down(void)
{
	unsigned int failing = 0, wanted, steps = 0, held = 0;

	for (const struct backend *b = backends; b < backends + backend_count; b++)
		failing += b->fails;
	wanted = failing < backend_count / 2 ? failing : backend_count / 2;
	do {
		assert_true(steps++ < CALM_STEPS_MAX);
		step(true);
	} while (has_stale_round() || count_ejected() != wanted);
	for (const struct backend *b = backends; b < backends + backend_count; b++)
		held |= (unsigned int)b->ejected << (b - backends);
	for (int i = 0; i < 30; i++) {
		step(true);
		for (const struct backend *b = backends; b < backends + backend_count; b++)
			assert_int_equal(b->ejected, b->fails && held >> (b - backends) & 1);
	}
}

static void at_most_half_are_ever_ejected(void **state)
{
	const char *given = getenv("FL_SEED");

	(void)state;
	seed = given ? (unsigned int)strtoul(given, NULL, 10) : (unsigned int)time(NULL);
	print_message("FL_SEED=%u\n", seed);
	for (int history = 0; history < HISTORIES; history++) {
		node_count = 2 + draw(NODES_MAX - 1);
		backend_count = 2 + draw(BACKENDS_MAX - 1);
		for (unsigned int i = 0; i < backend_count; i++)
			backends[i] = (struct backend){.node = draw(node_count)};
		for (unsigned int i = 0; i < node_count; i++)
			nodes[i].runs = false;
		for (int i = 1; i <= STORMS * STORM_STEPS; i++) {
			disturb();
			step(false);
			if (i % STORM_STEPS == 0)
				calm_down();
		}
	}
	assert_true(collisions > 0);
}

static void a_holder_releases_what_exceeds_the_limit(void **state)
{
	struct outlier_quota first = {OUTLIER_HELD, 0}, second = first, *const failing[] = {&first, &second};

	(void)state;
	outlier_round_end(failing, 2, 2, (struct outlier_tally){.asked = 2}, 0, 0);
	assert_int_equal(second.stage, OUTLIER_HELD);
	outlier_round_end(failing, 2, 2, (struct outlier_tally){.asked = 2, .answered = 2, .claimed = 1, .ejected = 1}, 0, 0);
	assert_int_equal(first.stage, OUTLIER_HELD);
	assert_int_equal(second.stage, OUTLIER_DENIED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(at_most_half_are_ever_ejected),
	    cmocka_unit_test(a_holder_releases_what_exceeds_the_limit),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
