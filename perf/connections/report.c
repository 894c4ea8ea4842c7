// SPDX-License-Identifier: BSD-2-Clause
#include "perf/connections/report.h"

#include "control/base/json_auto.h"
#include "dataplane/version.h"
#include "perf/harness.h"

enum { BUSY_WINDOW_MS = 200 };
#define PACE_LEAST 0.95

json_t *report_begin(const struct plan *plan)
{
	struct harness_machine machine;

	harness_machine(&machine);
	return json_pack("{ss ss ss si sb sb sf si si s[]}", "version", build_version, "kernel", machine.kernel, "processor",
			 machine.processor, "cpu", plan->cpu, "jit", machine.jit, "bpf_stats", machine.bpf_stats, "busy_percent",
			 harness_busy(BUSY_WINDOW_MS), "rounds", plan->rounds, "warm_ticks", plan->warm_ticks, "cases");
}

/* Of a figure, or round by round of its ratio to a figure of `to`. */
static json_t *spread_of(const struct plan *plan, const struct side *s, uint32_t figure, const struct side *to, uint32_t to_figure)
{
	double values[PLAN_ROUNDS_MAX];
	struct harness_spread spread;

	for (uint32_t i = 0; i < plan->rounds; i++) {
		const double unit = to ? to->rounds[i][to_figure] : 1;

		values[i] = unit > 0 ? s->rounds[i][figure] / unit : 0;
	}
	spread = harness_spread(values, plan->rounds);
	return json_pack("{sf sf sf sf sf}", "median", spread.median, "p10", spread.p10, "p90", spread.p90, "low", spread.low,
			 "high", spread.high);
}

static void put_count(json_t *object, const char *key, uint64_t count)
{
	json_object_set_new(object, key, json_integer((json_int_t)count));
}

static json_t *counts_between(const struct traffic_counts *from, const struct traffic_counts *to)
{
	json_t *counts = json_object();

	put_count(counts, "syns", to->syns - from->syns);
	put_count(counts, "lost_syns", to->lost_syns - from->lost_syns);
	put_count(counts, "refused_syns", to->refused_syns - from->refused_syns);
	put_count(counts, "packets", to->packets - from->packets);
	put_count(counts, "lost", to->lost - from->lost);
	put_count(counts, "wrong", to->wrong - from->wrong);
	return counts;
}

static json_t *report_side(const struct plan *plan, const struct side *s, const struct side *to)
{
	json_t *side = json_pack("{ss ss? ss}", "name", s->plan.name, "fault", side_fault(s), "ratio_to", to->plan.name);
	json_t *flights = json_object();
	char drops[256] = "";

	json_object_set_new(side, "ns", spread_of(plan, s, FIGURE_ALL, NULL, 0));
	json_object_set_new(side, "ratio", spread_of(plan, s, FIGURE_ALL, to, FIGURE_ALL));
	for (uint32_t i = 0; s->work->flights[i].name; i++)
		json_object_set_new(flights, s->work->flights[i].name, spread_of(plan, s, FIGURE_FLIGHTS + i, NULL, 0));
	json_object_set_new(side, "flights_ns", flights);
	if (s->work->compares_flights)
		json_object_set_new(side, "first_to_later", spread_of(plan, s, FIGURE_FLIGHTS, s, FIGURE_FLIGHTS + 1));
	if (s->plan.kind == SIDE_LINK)
		json_object_set_new(side, "elapsed_ns", spread_of(plan, s, FIGURE_ELAPSED, NULL, 0));
	else
		json_object_set_new(side, "sweep_ns", spread_of(plan, s, FIGURE_SWEEP, NULL, 0));
	put_count(side, "completed", s->completed);
	put_count(side, "passed_to_tc", s->passed);
	json_object_set_new(side, "measured", counts_between(&s->warm, &s->traffic.counts));
	json_object_set_new(side, "with_warm_up", counts_between(&(struct traffic_counts){0}, &s->traffic.counts));
	if (s->balancer->describe_drops)
		s->balancer->describe_drops(s->balancer, drops, sizeof(drops));
	json_object_set_new(side, "drops", json_string(drops));
	return side;
}

json_t *report_case(const struct plan *plan, struct side *const *sides, uint32_t count, double pace)
{
	const struct bench_case *c = sides[0]->work;
	json_t *row =
	    json_pack("{ss ss si si sf}", "name", c->name, "title", c->text, "rate", c->rate, "open", c->open, "pace", pace);
	json_t *list = json_array();

	if (!plan_has(plan, SIDE_LINK)) {
		json_object_set_new(row, "forward", json_string(c->is_ipip ? "ipip" : "fullnat"));
		put_count(row, "servers", c->servers);
	}
	for (uint32_t i = 0; i < count; i++)
		json_array_append_new(list, report_side(plan, sides[i], sides[i]->plan.is_ipv6 ? sides[i - 1] : sides[0]));
	json_object_set_new(row, "sides", list);
	return row;
}

static double number(const json_t *object, const char *key)
{
	return json_number_value(json_object_get(object, key));
}

static double median(const json_t *object, const char *key)
{
	return number(json_object_get(object, key), "median");
}

static double percent(double part, double whole)
{
	return whole > 0 ? 100 * part / whole : 0;
}

void report_print_head(const json_t *report, FILE *to)
{
	fprintf(to, "kernel %s, %s, CPU %.0f; machine busy %.0f %% at the start\n", json_text(report, "kernel"),
		json_text(report, "processor"), number(report, "cpu"), number(report, "busy_percent"));
	fprintf(to, "ns of CPU time: medians of %.0f interleaved rounds after %.0f ticks; ratios with their 95 %% intervals\n",
		number(report, "rounds"), number(report, "warm_ticks"));
}

static void print_ratio(const json_t *ratio, FILE *to)
{
	fprintf(to, " %5.2f %5.2f..%-5.2f", number(ratio, "median"), number(ratio, "low"), number(ratio, "high"));
}

static void print_title(const json_t *row, const json_t *side, FILE *to)
{
	const char *name;
	json_t *flight;

	fprintf(to, "\n%s: %s", json_text(row, "name"), json_text(row, "title"));
	if (json_text(row, "forward"))
		fprintf(to, ", %s, %.0f servers", json_text(row, "forward"), number(row, "servers"));
	if (number(row, "open") > 0)
		fprintf(to, ", %.0f open", number(row, "open"));
	if (number(row, "rate") > 0)
		fprintf(to, ", %.0f a second", number(row, "rate"));
	fprintf(to, "\n%-20s %6s %5s %12s", "", "all", "ratio", "");
	json_object_foreach (json_object_get(side, "flights_ns"), name, flight)
		fprintf(to, " %8s", name);
	fprintf(to, " %15s", json_object_get(side, "elapsed_ns") ? "most a second" : "sweep    to tc");
	fprintf(to, " %9s %8s\n", "SYNs lost", "refused");
}

static void print_side(const json_t *side, FILE *to)
{
	const json_t *counts = json_object_get(side, "measured");
	const double syns = number(counts, "syns"), elapsed_ns = median(side, "elapsed_ns");
	const char *name;
	json_t *flight;

	fprintf(to, "%-20s %6.0f", json_text(side, "name"), median(side, "ns"));
	print_ratio(json_object_get(side, "ratio"), to);
	json_object_foreach (json_object_get(side, "flights_ns"), name, flight)
		fprintf(to, " %8.0f", number(flight, "median"));
	if (json_object_get(side, "elapsed_ns"))
		fprintf(to, " %15.0f", elapsed_ns > 0 ? 1e9 / elapsed_ns : 0);
	else
		fprintf(to, " %6.0f %6.2f %%", median(side, "sweep_ns"),
			percent(number(side, "passed_to_tc"), number(counts, "packets")));
	fprintf(to, " %7.2f %% %6.2f %%\n", percent(number(counts, "lost_syns"), syns),
		percent(number(counts, "refused_syns"), syns));
}

/* A share can round to zero, so any loss is also given as a count. */
static void print_notes(const json_t *side, FILE *to)
{
	const json_t *counts = json_object_get(side, "with_warm_up");
	const char *name = json_text(side, "name");

	if (json_object_get(side, "first_to_later")) {
		fprintf(to, "%s: the first against the later:", name);
		print_ratio(json_object_get(side, "first_to_later"), to);
		fputc('\n', to);
	}
	if (number(counts, "lost_syns") + number(counts, "refused_syns") > 0)
		fprintf(to, "%s: with the warm-up, %.0f of %.0f SYNs were lost, and TIME-WAIT refused %.0f\n", name,
			number(counts, "lost_syns"), number(counts, "syns"), number(counts, "refused_syns"));
	if (json_string_length(json_object_get(side, "drops")))
		fprintf(to, "%s: %s\n", name, json_text(side, "drops"));
	if (json_text(side, "fault"))
		fprintf(to, "%s: FAILED with %.0f wrong and %.0f lost packets: %s\n", name, number(counts, "wrong"),
			number(counts, "lost"), json_text(side, "fault"));
}

void report_print_case(const json_t *row, FILE *to)
{
	const json_t *sides = json_object_get(row, "sides"), *side;
	size_t i;

	print_title(row, json_array_get(sides, 0), to);
	json_array_foreach (sides, i, side)
		print_side(side, to);
	json_array_foreach (sides, i, side)
		print_notes(side, to);
	if (number(row, "pace") < PACE_LEAST)
		fprintf(to, "The run kept only %.0f %% of the rate. Lower --rate, or name fewer links.\n",
			100 * number(row, "pace"));
	fflush(to);
}
