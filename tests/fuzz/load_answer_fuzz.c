/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * libFuzzer over the HTTP responses that `fairlead-bench load` parses. The first byte chooses the
 * options and the size of the pieces. Parsing in pieces must give the same as parsing at once.
 */
#include <stdlib.h>
#include <string.h>

#include "perf/load_answer.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void parse(struct answer *answer, const uint8_t *data, size_t size, size_t piece)
{
	answer_begin(answer, data[0] & 1 ? "body" : "X-Backend", data[0] & 2);
	for (size_t at = 1; at < size; at += piece)
		answer_take(answer, (const char *)data + at, size - at < piece ? size - at : piece);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct answer whole, pieces;

	if (!size)
		return 0;
	parse(&whole, data, size, size);
	parse(&pieces, data, size, 1 + (size_t)(data[0] >> 2));
	if (whole.state != pieces.state || whole.status != pieces.status || whole.closes != pieces.closes ||
	    strcmp(whole.id, pieces.id) != 0)
		abort();
	if (answer_ends(&whole) && (whole.status < 200 || whole.status > 599))
		abort();
	for (const char *at = whole.id; *at; at++)
		if (*at < ' ' || *at > '~')
			abort();
	return 0;
}
