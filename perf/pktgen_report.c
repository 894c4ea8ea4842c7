// SPDX-License-Identifier: BSD-2-Clause
#include "perf/pktgen_report.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

#include "dataplane/version.h"
#include "perf/harness.h"

enum { RFC2544_SECONDS = 60, LAG_MS = 1 };

static const struct {
	const char *name;
	double share;
} quantiles[] = {{"p50", 0.5}, {"p90", 0.9}, {"p99", 0.99}, {"p99.9", 0.999}};

static bool cannot_write(const char *path)
{
	fprintf(stderr, "pktgen: %s: %s\n", path, strerror(errno));
	return false;
}

bool pktgen_report_begin(struct pktgen_report *r, const struct pktgen_options *o)
{
	FILE *file = o->json ? fopen(o->json, "ae") : NULL;
	struct harness_machine machine;

	if (o->json && (!file || fclose(file)))
		return cannot_write(o->json);
	harness_machine(&machine);
	*r = (struct pktgen_report){.options = o, .trials = json_array()};
	r->root = json_pack("{ss ss ss ss ss sI si sf si s[]}", "version", build_version, "kernel", machine.kernel, "processor",
			    machine.processor, "device", o->device, "kind", pktgen_kind_names[o->plan.kind], "flows",
			    (json_int_t)o->plan.flows, "cores", (int)o->cores, "seconds", o->seconds, "wait_ms", (int)o->wait_ms,
			    "results");
	return true;
}

__attribute__((format(printf, 2, 3))) static void note(json_t *result, const char *format, ...)
{
	char text[256];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	printf("note: %s\n", text);
	json_array_append_new(json_object_get(result, "notes"), json_string(text));
}

/* A quantile needs at least one sample above it. */
static bool is_known(const struct histogram *h, double share)
{
	return (double)h->total * (1 - share) > 0.999;
}

static json_t *latency_json(const struct histogram *h)
{
	json_t *latency;

	if (!h->total)
		return json_null();
	latency = json_pack("{sf sf}", "min", (double)h->least / 1e3, "max", (double)h->most / 1e3);
	for (size_t i = 0; i < sizeof(quantiles) / sizeof(*quantiles); i++)
		json_object_set_new(latency, quantiles[i].name,
				    is_known(h, quantiles[i].share)
					? json_real((double)histogram_quantile(h, quantiles[i].share) / 1e3)
					: json_null());
	return latency;
}

static void print_latency(const struct histogram *h)
{
	if (!h->total)
		return;
	printf("latency us  min %.1f", (double)h->least / 1e3);
	for (size_t i = 0; i < sizeof(quantiles) / sizeof(*quantiles) && is_known(h, quantiles[i].share); i++)
		printf("  %s %.1f", quantiles[i].name, (double)histogram_quantile(h, quantiles[i].share) / 1e3);
	printf("  max %.1f\n", (double)h->most / 1e3);
}

static json_t *trial_json(const struct pktgen_trial *t)
{
	return json_pack("{sf sf sf sf sI sI sI sI sI sI sI sI sI so}", "asked_pps", t->rate, "sent_pps", pktgen_sent_rate(t),
			 "seconds", t->seconds, "lag_ms", t->lag_ms, "sent", (json_int_t)t->sent, "refused", (json_int_t)t->refused,
			 "came_back", (json_int_t)t->returned, "lost", (json_int_t)(t->sent - t->returned), "resets",
			 (json_int_t)t->resets, "repeated", (json_int_t)t->repeated, "icmp_errors", (json_int_t)t->icmp_errors,
			 "foreign", (json_int_t)t->foreign, "missed", (json_int_t)t->missed, "latency_us",
			 latency_json(&t->latency));
}

static json_t *add_result(struct pktgen_report *r, const struct pktgen_plan *plan, json_t *result)
{
	json_object_set_new(result, "frame_bytes", json_integer(plan->length + PKTGEN_FCS));
	json_object_set_new(result, "notes", json_array());
	json_array_append_new(json_object_get(r->root, "results"), result);
	return result;
}

static double gigabits(const struct pktgen_plan *plan, double rate)
{
	return rate * plan->length * 8 / 1e9;
}

static void note_trial(json_t *result, const struct pktgen_plan *plan, const struct pktgen_trial *t)
{
	if (t->missed)
		note(result, "the generator's device dropped %" PRIu64 " received frames, so a part of the loss is its own",
		     t->missed);
	if (t->lag_ms > LAG_MS)
		note(result, "the generator was up to %.0f ms behind its rate, and caught up in bursts", t->lag_ms);
	if (plan->kind == PKTGEN_SYN && t->sent > plan->flows)
		note(result, "the SYNs repeated their %" PRIu32 " flows, and a server need not answer those", plan->flows);
}

void pktgen_report_run(struct pktgen_report *r, const struct pktgen_plan *plan, const struct pktgen_trial *t)
{
	const double sent = (double)t->sent, returned = (double)t->returned;

	if (r->options->length_count > 1)
		printf("\n%d-byte frames\n", plan->length + PKTGEN_FCS);
	printf("sent       %12" PRIu64 "  %12.0f /s  %8.3f Gbit/s\n", t->sent, pktgen_sent_rate(t),
	       gigabits(plan, pktgen_sent_rate(t)));
	printf("came back  %12" PRIu64 "  %12.0f /s  %8.3f %% of what was sent\n", t->returned,
	       t->seconds > 0 ? returned / t->seconds : 0, t->sent ? returned / sent * 100 : 0);
	if (plan->kind != PKTGEN_UDP)
		printf("resets     %12" PRIu64 "  among those that came back\n", t->resets);
	printf("repeated   %12" PRIu64 "  further answers to a packet, such as a retransmitted SYN-ACK\n", t->repeated);
	printf("errors     %12" PRIu64 "  by ICMP\n", t->icmp_errors);
	printf("refused    %12" PRIu64 "  by the device, its queue was full\n", t->refused);
	printf("foreign    %12" PRIu64 "  frames of others, or late; %" PRIu64 " %s answered\n", t->foreign, t->neighbours,
	       plan->ipv6 ? "neighbour solicitations" : "ARP requests");
	print_latency(&t->latency);
	note_trial(add_result(r, plan, trial_json(t)), plan, t);
	fflush(stdout);
}

void pktgen_report_trial(struct pktgen_report *r, const struct pktgen_plan *plan, const struct pktgen_trial *t)
{
	if (!json_array_size(r->trials))
		printf("\n%d-byte frames\n", plan->length + PKTGEN_FCS);
	printf("  trial %12.0f /s: %12" PRIu64 " sent, %12" PRIu64 " lost\n", pktgen_sent_rate(t), t->sent, t->sent - t->returned);
	fflush(stdout);
	json_array_append_new(r->trials, trial_json(t));
}

void pktgen_report_search(struct pktgen_report *r, const struct pktgen_plan *plan, const struct pktgen_search *s)
{
	static const char *const limits[] = {"loss", "generator", "rate", "no rate passed"};
	const bool found = s->limit != PKTGEN_LIMIT_NONE;
	json_t *result = add_result(r, plan,
				    json_pack("{so ss sf so so}", "throughput_pps", found ? json_real(s->good) : json_null(),
					      "limited_by", limits[s->limit], "allowed_loss_percent", s->loss_percent, "latency_us",
					      latency_json(&s->best.latency), "trials", r->trials));

	r->trials = json_array();
	if (!found) {
		note(result, "every trial lost too much, so the throughput is not known");
		return;
	}
	printf("throughput %s%.0f /s  %.3f Gbit/s, with at most %g %% loss\n", s->limit == PKTGEN_LIMIT_LOSS ? "" : "at least ",
	       s->good, gigabits(plan, s->good), s->loss_percent);
	print_latency(&s->best.latency);
	if (s->limit == PKTGEN_LIMIT_GENERATOR)
		note(result, "the generator was the limit; give it more --cores or a faster device");
	if (s->limit == PKTGEN_LIMIT_RATE)
		note(result, "--rate was the limit");
	if (s->best.resets)
		note(result, "%" PRIu64 " of the answers were resets", s->best.resets);
	if (r->options->seconds < RFC2544_SECONDS)
		note(result, "trials took %g s; RFC 2544 asks for %d", r->options->seconds, RFC2544_SECONDS);
	note_trial(result, plan, &s->best);
}

bool pktgen_report_end(struct pktgen_report *r, bool complete)
{
	const char *path = r->options->json;
	bool written;

	json_object_set_new(r->root, "complete", json_boolean(complete));
	written = !path || !json_dump_file(r->root, path, JSON_INDENT(2) | JSON_REAL_PRECISION(9)) || cannot_write(path);
	json_decref(r->root);
	json_decref(r->trials);
	return written;
}
