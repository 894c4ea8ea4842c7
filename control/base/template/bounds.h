/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_BASE_TEMPLATE_BOUNDS_H
#define FL_CONTROL_BASE_TEMPLATE_BOUNDS_H
/* Managers and nodes expand users' templates, so the time and memory of an expansion are bounded. */
enum {
	TEMPLATE_BLOCKS_MAX = 64,    /* nested if, with and range */
	TEMPLATE_PIPELINES_MAX = 16, /* nested by parentheses */
	TEMPLATE_ARGUMENTS_MAX = 16,
	TEMPLATE_OUTPUT_BYTES_MAX = 16 << 20,
	/* All results of functions together: {{$x = print $x $x}} doubles without any output. */
	TEMPLATE_RESULT_BYTES_MAX = 2 * TEMPLATE_OUTPUT_BYTES_MAX,
	TEMPLATE_SPLIT_PARTS_MAX = 1 << 16,
	/* Actions inside ranges, which grow exponentially with nesting. --format gets more, because
	 * it ranges over lists as long as the cluster's tasks. */
	TEMPLATE_SERVICE_REPEATS_MAX = 10000,
	TEMPLATE_FORMAT_REPEATS_MAX = 1000000,
};
#endif
