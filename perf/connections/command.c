// SPDX-License-Identifier: BSD-2-Clause
#include "perf/connections/command.h"

#include <errno.h>
#include <string.h>

#include "control/base/clock.h"
#include "control/base/json_auto.h"
#include "lbtables/director/lb_director_types.h"
#include "perf/connections/report.h"
#include "perf/harness.h"
#include "perf/network.h"

/* The sides of one case. They take turns, so that the machine's changes of speed hit all alike. */
struct match {
	const struct plan *plan;
	struct side *sides[2 * PLAN_SIDES_MAX];
	uint32_t count;
	int64_t start_ns, played_ns;
};
#define AUTO_MATCH __attribute__((cleanup(match_close)))

static void match_close(struct match *m)
{
	while (m->count)
		side_close(m->sides[--m->count]);
}

/* A balancer behind a link lives in real time. */
static void await_ticks(struct match *m, uint32_t ticks)
{
	int64_t left_ns;

	m->played_ns += (int64_t)ticks << LB_TICK_SHIFT;
	left_ns = m->start_ns + m->played_ns - clock_steady_ns();
	if (left_ns > 0 && plan_has(m->plan, SIDE_LINK))
		nanosleep(&(struct timespec){left_ns / NS_PER_S, left_ns % NS_PER_S}, NULL);
}

static double pace_of(const struct match *m)
{
	return plan_has(m->plan, SIDE_LINK) ? (double)m->played_ns / (double)(clock_steady_ns() - m->start_ns) : 1;
}

/* Brings the sides into their steady state. */
static int match_open(struct match *m, const struct bench_case *c, const struct side_plan *sides, uint32_t count,
		      struct error *error)
{
	int err = 0;

	for (; m->count < count; m->count++) {
		err = side_open(m->plan, &sides[m->count], c, &m->sides[m->count], error);
		if (err && !error->code)
			error_set(error, err, "cannot set up the side %s: %s", sides[m->count].name, strerror(-err));
		if (err)
			return err;
	}
	m->start_ns = clock_steady_ns();
	for (uint32_t tick = 0; tick < m->plan->warm_ticks && !err; tick++) {
		for (uint32_t i = 0; i < count && !err; i++)
			err = side_warm(m->sides[i], m->plan, tick);
		await_ticks(m, 1);
	}
	return err;
}

static int check_side(const struct side *s, struct error *error)
{
	return side_fault(s) ? error_set(error, -EPROTO, "%s/%s: %s", s->work->name, s->plan.name, side_fault(s)) : 0;
}

/* A side's fault ends the run, but the case is still reported. */
static int measure_case(const struct plan *plan, const struct bench_case *c, json_t *rows, struct error *error)
{
	AUTO_MATCH struct match m = {.plan = plan};
	struct side_plan sides[2 * PLAN_SIDES_MAX];
	const uint32_t count = plan_sides(plan, c, sides);
	int err = match_open(&m, c, sides, count, error);
	json_t *row;

	for (uint32_t round = 0; round < plan->rounds && !err; round++) {
		for (uint32_t i = 0; i < count && !err; i++)
			err = side_measure(m.sides[i], round);
		await_ticks(&m, c->round_ticks);
	}
	if (err)
		return err;
	row = report_case(plan, m.sides, count, pace_of(&m));
	if (json_array_append_new(rows, row))
		return -ENOMEM;
	report_print_case(row, stdout);
	for (uint32_t i = 0; i < count && !err; i++)
		err = check_side(m.sides[i], error);
	return err;
}

static int measure_all(const struct plan *plan, json_t *report, struct error *error)
{
	int err = 0;

	report_print_head(report, stdout);
	for (uint32_t i = 0; i < plan->case_count && !err; i++)
		err = measure_case(plan, &plan->cases[i], json_object_get(report, "cases"), error);
	if (plan->json && json_dump_file(report, plan->json, JSON_INDENT(1) | JSON_REAL_PRECISION(6)))
		return error_set(error, -EIO, "cannot write %s: %s", plan->json, strerror(errno));
	return err;
}

/* What versus.py can ask for. */
struct offer {
	char name[80];
	const struct bench_case *work;
	struct side_plan side;
};

static uint32_t print_offers(const struct plan *plan, struct offer *offers)
{
	struct offer *offer = offers;

	for (const struct bench_case *c = plan->cases; c < plan->cases + plan->case_count; c++) {
		struct side_plan sides[2 * PLAN_SIDES_MAX];
		const uint32_t count = plan_sides(plan, c, sides);

		for (uint32_t i = 0; i < count; i++, offer++) {
			*offer = (struct offer){.work = c, .side = sides[i]};
			snprintf(offer->name, sizeof(offer->name), "%.30s/%.47s", c->name, sides[i].name);
			printf("%s ", offer->name);
		}
	}
	putchar('\n');
	return (uint32_t)(offer - offers);
}

/* The protocol of `packet --paced`. The times are net already, so that of the empty program is 0. */
static int measure_paced(const struct plan *plan, struct error *error)
{
	struct offer offers[CASE_COUNT * 2 * PLAN_SIDES_MAX];
	const uint32_t count = print_offers(plan, offers);
	AUTO_MATCH struct match m = {.plan = plan};
	uint32_t playing = count;
	char name[80];
	int err = 0;

	while (!err && !fflush(stdout) && scanf("%79s", name) == 1) {
		uint32_t i = 0;

		while (i < count && strcmp(offers[i].name, name) != 0)
			i++;
		if (i == count)
			return error_set(error, -ENOENT, "--paced: %s is not among the names of the first line", name);
		if (i != playing) {
			match_close(&m);
			err = match_open(&m, offers[i].work, &offers[i].side, 1, error);
			playing = i;
		}
		if (!err)
			err = side_measure(m.sides[0], 0);
		if (!err)
			err = check_side(m.sides[0], error);
		if (!err)
			printf("%.3f 0\n", m.sides[0]->rounds[0][FIGURE_ALL]);
	}
	return err;
}

static int make_network(struct error *error)
{
	int err = network_isolate();

	if (err)
		return error_set(error, err, "cannot make a network namespace: %s; run it as root", strerror(-err));
	err = network_add_uplink();
	return err ? error_set(error, err, "cannot make a veth with routes: %s", strerror(-err)) : 0;
}

static int run(const struct plan *plan, struct error *error)
{
	AUTO_JSON json_t *report = report_begin(plan); /* a new namespace hides the kernel's settings */
	int err;

	if (!report)
		return -ENOMEM;
	err = harness_pin(plan->cpu);
	if (err < 0)
		return err;
	err = plan_has(plan, SIDE_LINK) ? 0 : make_network(error);
	if (err)
		return err;
	return plan->is_paced ? measure_paced(plan, error) : measure_all(plan, report, error);
}

int connections_command(int argc, char **argv, const struct burst_stage *dpdk)
{
	struct error error = {0};
	struct plan plan;
	int err = plan_parse(argc, argv, &plan, &error);

	if (err && error.code)
		fprintf(stderr, "connections: %s\n", error.message);
	else if (err)
		plan_usage(stderr);
	if (err)
		return 2;
	if (plan_has(&plan, SIDE_DPDK) && !dpdk)
		return CONNECTIONS_NEED_DPDK;
	plan.dpdk = dpdk;
	err = run(&plan, &error);
	if (err)
		fprintf(stderr, "connections: %s\n", error.code ? error.message : strerror(-err));
	return err ? 1 : 0;
}
