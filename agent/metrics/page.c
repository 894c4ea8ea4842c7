/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/metrics/page.h"

#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

void page_family(FILE *page, const char *name, enum page_type type, const char *help)
{
	static const char *const types[] = {"counter", "gauge", "histogram", "untyped"};

	fprintf(page, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, types[type]);
}

static void print_value(FILE *page, const char *text)
{
	for (;;) {
		const size_t plain = strcspn(text, "\\\"\n");

		fwrite(text, 1, plain, page);
		text += plain;
		if (!*text)
			return;
		fputs(*text == '\n' ? "\\n" : *text == '"' ? "\\\"" : "\\\\", page);
		text++;
	}
}

static void print_series(FILE *page, const char *name, va_list labels)
{
	char before = '{';

	fputs(name, page);
	for (const char *label; (label = va_arg(labels, const char *)); before = ',') {
		putc(before, page);
		fputs(label, page);
		fputs("=\"", page);
		print_value(page, va_arg(labels, const char *));
		putc('"', page);
	}
	if (before == ',')
		putc('}', page);
}

void page_count(FILE *page, const char *name, uint64_t value, ...)
{
	va_list labels;

	va_start(labels, value);
	print_series(page, name, labels);
	va_end(labels);
	fprintf(page, " %" PRIu64 "\n", value);
}

void page_number(FILE *page, const char *name, double value, ...)
{
	va_list labels;

	va_start(labels, value);
	print_series(page, name, labels);
	va_end(labels);
	fprintf(page, " %.15g\n", value); /* seconds since 1970 have ten digits */
}

void page_histogram(FILE *page, const char *name, const struct histogram *histogram,
		    const char *label, const char *value)
{
	char series[128], bound[32];
	uint64_t count = 0;

	snprintf(series, sizeof(series), "%s_bucket", name);
	for (unsigned int i = 0; i < HISTOGRAM_BUCKETS; i++) {
		count += histogram->counts[i];
		if (i + 1 < HISTOGRAM_BUCKETS)
			snprintf(bound, sizeof(bound), "%.9g", histogram_bound_s(i));
		page_count(page, series, count, "le", i + 1 < HISTOGRAM_BUCKETS ? bound : "+Inf",
			   label, value, NULL);
	}
	snprintf(series, sizeof(series), "%s_sum", name);
	page_number(page, series, (double)histogram->sum_ns / 1e9, label, value, NULL);
	snprintf(series, sizeof(series), "%s_count", name);
	page_count(page, series, count, label, value, NULL);
}
