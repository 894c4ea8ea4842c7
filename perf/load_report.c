/* SPDX-License-Identifier: BSD-2-Clause */
#include "perf/load_report.h"

#include <inttypes.h>
#include <jansson.h>
#include <math.h>
#include <string.h>

#include "dataplane/version.h"
#include "perf/harness.h"

/* A percentile is known once at least one sample lies beyond it. */
static const struct percentile {
	const char *name;
	double share;
	uint64_t samples_min;
} percentiles[] = {{"p50", 0.5, 2}, {"p90", 0.9, 10}, {"p99", 0.99, 100}, {"p99.9", 0.999, 1000}, {"worst", 1, 1}};
enum { PERCENTILES = sizeof(percentiles) / sizeof(*percentiles) };

static const char *const failures[] = {[LOAD_4XX] = "status 4xx",
				       [LOAD_5XX] = "status 5xx",
				       [LOAD_MALFORMED] = "malformed",
				       [LOAD_REFUSED] = "refused",
				       [LOAD_TLS_FAILED] = "TLS handshakes",
				       [LOAD_BROKEN] = "lost their connection",
				       [LOAD_LATE] = "timed out",
				       [LOAD_UNASKED] = "never sent"};

static const char *const titles[LOAD_MODES] = {"requests on keep-alive connections", "a new connection for each request",
					       "long connections"};

/* -- figures; NAN is unknown ------------------------------------------------------------------ */

static double latency_ms(const struct load_result *result, const struct percentile *percentile)
{
	if (result->latency.total < percentile->samples_min)
		return NAN;
	return (double)histogram_quantile(&result->latency, percentile->share) / 1e6;
}

static bool knows_backends(const struct load_result *result)
{
	return result->backend_count && !result->count[LOAD_WITHOUT_ID] && !result->count[LOAD_SURPLUS_ID];
}

struct share {
	double least, most; /* of the mean */
};

static struct share share_of(const struct load_result *result)
{
	struct share share = {NAN, NAN};

	for (int i = 0; i < 2 * LOAD_BACKENDS_MAX && knows_backends(result); i++) {
		const double part =
		    (double)result->backends[i].requests * result->backend_count / (double)result->count[LOAD_ANSWERED];

		if (result->backends[i].requests)
			share = (struct share){fmin(share.least, part), fmax(share.most, part)};
	}
	return share;
}

/* -- notes ------------------------------------------------------------------------------------ */

#define NOTE(notes, ...) json_array_append_new(notes, json_sprintf(__VA_ARGS__))

static void note_failures(json_t *notes, const struct load_result *result)
{
	char list[512] = "";
	size_t length = 0;

	for (int i = LOAD_ANSWERED + 1; i <= LOAD_UNASKED; i++)
		if (result->count[i])
			length += (size_t)snprintf(list + length, sizeof(list) - length, "%s%" PRIu64 " %s", length ? ", " : "",
						   result->count[i], failures[i]);
	if (length)
		NOTE(notes, "%s: %s%s%s", result->count[LOAD_ANSWERED] ? "failed, and not in rate or latency" : "all failed", list,
		     *result->first_error ? ". First error: " : "", result->first_error);
	if (result->count[LOAD_BREAKS])
		NOTE(notes, "%" PRIu64 " of %" PRIu64 " connections broke, between second %.1f and %.1f",
		     result->count[LOAD_BREAKS], result->count[LOAD_OPENED], result->first_break_s, result->last_break_s);
	if (result->count[LOAD_3XX])
		NOTE(notes, "%" PRIu64 " successes had status 3xx; redirects are not followed", result->count[LOAD_3XX]);
	if (result->count[LOAD_STALE])
		NOTE(notes, "%" PRIu64 " replies came after their timeout, or twice", result->count[LOAD_STALE]);
}

/* Delays of fewer than 1 % of the requests do not reach p99, and get no note. */
static void note_client(json_t *notes, const struct load_result *result)
{
	const uint64_t *count = result->count;
	const uint64_t few = (count[LOAD_ANSWERED] + load_result_failed(result)) / 100;

	if (result->busy > 0.9)
		NOTE(notes,
		     "bound by the client: a thread used %.0f %% of a CPU, so the target may "
		     "be faster; raise --threads",
		     100 * result->busy);
	else if (result->waited > 0.1)
		NOTE(notes,
		     "the client waited for a CPU for %.0f %% of a round, so it may have "
		     "limited the rate and added latency",
		     100 * result->waited);
	if (count[LOAD_UNASKED])
		NOTE(notes,
		     "fell behind --rate: %" PRIu64 " requests were never sent, so the true "
		     "latency is higher; lower --rate or raise --connections",
		     count[LOAD_UNASKED]);
	else if (count[LOAD_QUEUED] > few)
		NOTE(notes,
		     "fell behind --rate: %" PRIu64 " requests waited for a free connection, "
		     "and their latency includes the wait",
		     count[LOAD_QUEUED]);
	if (count[LOAD_DELAYED] > few)
		NOTE(notes,
		     "the client itself sent %" PRIu64 " requests more than 1 ms late, and "
		     "their latency includes the delay",
		     count[LOAD_DELAYED]);
}

static void note_unknown(json_t *notes, const struct load_plan *plan, const struct load_row *row)
{
	const uint64_t *count = row->result.count;

	for (int i = 0; i < PERCENTILES && count[LOAD_ANSWERED]; i++)
		if (count[LOAD_ANSWERED] < percentiles[i].samples_min) {
			NOTE(notes, "too few samples for %s: %" PRIu64 " of %" PRIu64, percentiles[i].name, count[LOAD_ANSWERED],
			     percentiles[i].samples_min);
			break;
		}
	if (count[LOAD_WITHOUT_ID])
		NOTE(notes, "the spread is unknown: %" PRIu64 " responses had no id (--id %s)", count[LOAD_WITHOUT_ID], plan->id);
	if (count[LOAD_SURPLUS_ID])
		NOTE(notes,
		     "the spread is unknown: more than %d different ids; does --id %s name "
		     "the backend?",
		     LOAD_BACKENDS_MAX, plan->id);
	if (row->mode != LOAD_CONNECTIONS &&
	    count[LOAD_OPENED] > (uint64_t)plan->connections * row->rounds + count[LOAD_BREAKS] + count[LOAD_MALFORMED])
		NOTE(notes,
		     "the server ended connections after a response: %" PRIu64 " were opened, "
		     "and latency includes reconnecting",
		     count[LOAD_OPENED]);
	if (row->interrupted)
		NOTE(notes, "interrupted: the last round was shorter");
}

static json_t *notes_of(const struct load_plan *plan, const struct load_row *row)
{
	json_t *notes = json_array();

	note_failures(notes, &row->result);
	note_client(notes, &row->result);
	note_unknown(notes, plan, row);
	return notes;
}

/* -- the table -------------------------------------------------------------------------------- */

static void print_heading(const struct load_plan *plan, enum load_mode mode, int width)
{
	printf("\n%s\n%-*s %10s %17s %8s %8s %8s %8s %8s %8s %7s", titles[mode], width, "", "a second", "p10..p90", "p50 ms", "p90",
	       "p99", "p99.9", "worst", "failed", "broken");
	if (mode == LOAD_LONG)
		printf(" %7s %7s", "breaks", "moves");
	puts(plan->id ? " backends  share of the mean" : "");
}

static void print_number(int width, int decimals, double value)
{
	if (isnan(value))
		printf(" %*s", width, "-");
	else
		printf(" %*.*f", width, decimals, value);
}

static void print_row(const struct load_plan *plan, struct load_row *row, int width)
{
	const struct load_result *result = &row->result;
	const struct harness_spread rate = harness_spread(row->rates, row->rounds);
	const struct share share = share_of(result);
	char between[64] = "-";

	if (row->rounds > 1)
		snprintf(between, sizeof(between), "%.0f..%.0f", rate.p10, rate.p90);
	printf("%-*s %10.*f %17s", width, row->target->name, rate.median > 0 && rate.median < 10, rate.median, between);
	for (int i = 0; i < PERCENTILES; i++)
		print_number(8, 2, latency_ms(result, &percentiles[i]));
	printf(" %8" PRIu64 " %7" PRIu64, load_result_failed(result), result->count[LOAD_BROKEN]);
	if (row->mode == LOAD_LONG) {
		print_number(7, 0, row->target->protocol == LOAD_UDP ? NAN : (double)result->count[LOAD_BREAKS]);
		print_number(7, 0, knows_backends(result) ? (double)result->count[LOAD_MOVES] : NAN);
	}
	if (knows_backends(result))
		printf(" %8u  %.2f..%.2f", result->backend_count, share.least, share.most);
	else if (plan->id)
		printf(" %8s  -", "-");
	putchar('\n');
}

static void print_notes(const struct load_plan *plan, const struct load_row *row)
{
	json_t *notes = notes_of(plan, row), *note;
	size_t i;

	json_array_foreach (notes, i, note)
		printf("  ! %s\n", json_string_value(note));
	json_decref(notes);
}

void load_report_print(const struct load_plan *plan, struct load_row *rows, unsigned int count)
{
	enum load_mode mode = LOAD_MODES;
	int width = 12;

	for (unsigned int i = 0; i < count; i++)
		if ((int)strlen(rows[i].target->name) > width)
			width = (int)strlen(rows[i].target->name);
	printf("fairlead-bench %s: rounds %u x %g s, connections %u, threads %u", build_version, plan->rounds, plan->seconds,
	       plan->connections, plan->threads);
	if (plan->rate > 0)
		printf(", rate %.10g", plan->rate);
	puts(plan->insecure ? ", certificates not verified" : "");
	for (unsigned int i = 0; i < count; i++) {
		if (!rows[i].rounds)
			continue;
		if (rows[i].mode != mode)
			print_heading(plan, rows[i].mode, width);
		mode = rows[i].mode;
		print_row(plan, &rows[i], width);
		print_notes(plan, &rows[i]);
	}
	putchar('\n');
	if (plan->rate <= 0)
		puts("Without --rate, latency counts from sending, and a stall delays only the "
		     "requests under way.");
	puts(plan->id ? "A backend that never responded is not in the share of the mean."
		      : "Without --id, the spread over the backends is unknown.");
}

/* -- JSON ------------------------------------------------------------------------------------- */

static json_t *number(double value)
{
	return isnan(value) ? json_null() : json_real(value);
}

static void set_count(json_t *object, const char *key, uint64_t count)
{
	json_object_set_new(object, key, json_integer((json_int_t)count));
}

static void set_counts(json_t *object, const struct load_result *result)
{
	static const char *const keys[LOAD_COUNTS] = {
	    [LOAD_ANSWERED] = "answered",     [LOAD_MALFORMED] = "malformed",  [LOAD_REFUSED] = "refused",
	    [LOAD_TLS_FAILED] = "tls_failed", [LOAD_BROKEN] = "broken",        [LOAD_LATE] = "late",
	    [LOAD_UNASKED] = "unasked",       [LOAD_OPENED] = "opened",        [LOAD_BREAKS] = "breaks",
	    [LOAD_MOVES] = "moves",           [LOAD_QUEUED] = "queued",        [LOAD_DELAYED] = "delayed",
	    [LOAD_STALE] = "stale",           [LOAD_WITHOUT_ID] = "without_id"};
	const uint64_t *count = result->count;
	json_t *statuses = json_object();

	for (int i = 0; i < LOAD_COUNTS; i++)
		if (keys[i])
			set_count(object, keys[i], count[i]);
	if (!knows_backends(result))
		json_object_set_new(object, "moves", json_null());
	set_count(object, "errors", count[LOAD_4XX] + count[LOAD_5XX] + count[LOAD_MALFORMED]);
	set_count(object, "failed", load_result_failed(result));
	set_count(statuses, "2xx", count[LOAD_2XX]);
	set_count(statuses, "3xx", count[LOAD_3XX]);
	set_count(statuses, "4xx", count[LOAD_4XX]);
	set_count(statuses, "5xx", count[LOAD_5XX]);
	json_object_set_new(object, "statuses", statuses);
}

static json_t *row_json(const struct load_plan *plan, struct load_row *row)
{
	const struct load_result *result = &row->result;
	const struct harness_spread rate = harness_spread(row->rates, row->rounds);
	const struct share share = share_of(result);
	json_t *latency = json_object(), *backends = json_object(), *object;

	for (int i = 0; i < PERCENTILES; i++)
		json_object_set_new(latency, percentiles[i].name, number(latency_ms(result, &percentiles[i])));
	for (int i = 0; i < 2 * LOAD_BACKENDS_MAX; i++)
		if (result->backends[i].requests)
			set_count(backends, result->backends[i].id, result->backends[i].requests);
	object = json_pack("{s:s, s:s, s:f, s:f, s:f, s:o, s:o, s:{s:o, s:o}, s:f, s:f, s:o, s:s, s:i, s:f, s:i, "
			   "s:i, s:o}",
			   "target", row->target->name, "mode", load_mode_names[row->mode], "per_second", rate.median,
			   "per_second_p10", rate.p10, "per_second_p90", rate.p90, "latency_ms", latency, "backends", backends,
			   "share", "least", number(share.least), "most", number(share.most), "client_busy", result->busy,
			   "client_waited", result->waited, "notes", notes_of(plan, row), "version", build_version, "rounds",
			   (int)row->rounds, "seconds", plan->seconds, "connections", (int)plan->connections, "threads",
			   (int)plan->threads, "rate", number(plan->rate > 0 ? plan->rate : NAN));
	set_counts(object, result);
	return object;
}

int load_report_json(const struct load_plan *plan, struct load_row *rows, unsigned int count, FILE *out)
{
	json_t *list = json_array();
	int rc = 0;

	for (unsigned int i = 0; i < count && !rc; i++)
		if (rows[i].rounds)
			rc = json_array_append_new(list, row_json(plan, &rows[i]));
	if (!rc)
		rc = json_dumpf(list, out, JSON_INDENT(2) | JSON_REAL_PRECISION(9));
	json_decref(list);
	return rc || fputc('\n', out) < 0 || fflush(out) ? -1 : 0;
}
