/* SPDX-License-Identifier: BSD-2-Clause */
/* Prometheus' text format, and the histograms in it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "agent/metrics/page.h"
#include "agent/metrics/server.h"

enum { MS = 1000000 };

struct text {
	FILE *file;
	char *bytes;
	size_t size;
};

static void begin(struct text *text)
{
	text->file = open_memstream(&text->bytes, &text->size);
	assert_non_null(text->file);
}

static void assert_is(struct text *text, const char *wanted)
{
	fclose(text->file);
	assert_string_equal(text->bytes, wanted);
	free(text->bytes);
}

static void labels_are_escaped(void **state)
{
	struct text text;

	(void)state;
	begin(&text);
	page_family(text.file, "a_total", PAGE_COUNTER, "Help.");
	page_count(text.file, "a_total", UINT64_MAX, "x", "say \"\\\n\"", "y", "", NULL);
	page_number(text.file, "b", 1800000001.25, NULL);
	assert_is(
	    &text,
	    "# HELP a_total Help.\n# TYPE a_total counter\n"
	    "a_total{x=\"say \\\"\\\\\\n\\\"\",y=\"\"} 18446744073709551615\nb 1800000001.25\n");
}

static void buckets_add_up(void **state)
{
	struct histogram histogram = {0};
	struct text text;

	(void)state;
	histogram_add(&histogram, -1);
	histogram_add(&histogram, 5 * MS); /* a bound belongs to its bucket */
	histogram_add(&histogram, 5 * MS + 1);
	histogram_add(&histogram, INT64_C(3600000) * MS);
	begin(&text);
	page_histogram(text.file, "t", &histogram, "kind", "k");
	fflush(text.file);
	assert_non_null(strstr(text.bytes, "t_bucket{le=\"0.0005\",kind=\"k\"} 1\n"));
	assert_non_null(strstr(text.bytes, "t_bucket{le=\"0.005\",kind=\"k\"} 2\n"));
	assert_non_null(strstr(text.bytes, "t_bucket{le=\"0.01\",kind=\"k\"} 3\n"));
	assert_non_null(strstr(text.bytes, "t_bucket{le=\"60\",kind=\"k\"} 3\n"));
	assert_non_null(strstr(text.bytes, "t_bucket{le=\"+Inf\",kind=\"k\"} 4\n"));
	assert_non_null(
	    strstr(text.bytes, "t_sum{kind=\"k\"} 3600.010000001\nt_count{kind=\"k\"} 4\n"));
	fclose(text.file);
	free(text.bytes);
}

static void addresses(void **state)
{
	static const char *const good[] = {"127.0.0.1:9323", "localhost:9323", ":9323",
					   "[::1]:9323", "0.0.0.0:1"};
	static const char *const bad[] = {"",
					  "9323",
					  "127.0.0.1:",
					  "127.0.0.1:http",
					  "::1:9323",
					  "example.org:9323",
					  "127.0.0.1:99999",
					  "[::1]"};
	struct metrics_address address;
	struct error error;

	(void)state;
	for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++)
		assert_int_equal(metrics_address_parse(good[i], &address, &error), 0);
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
		assert_int_not_equal(metrics_address_parse(bad[i], &address, &error), 0);
		assert_non_null(strstr(error.message, "as 127.0.0.1:9323"));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(labels_are_escaped),
	    cmocka_unit_test(buckets_add_up),
	    cmocka_unit_test(addresses),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
