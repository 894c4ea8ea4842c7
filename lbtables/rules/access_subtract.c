// SPDX-License-Identifier: BSD-2-Clause
/* A service's two lists as one, so that a packet is held against no more than before. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lbtables/rules/access.h"

static int compare_firsts(const void *a, const void *b)
{
	const struct access_range *x = a, *y = b;

	return (x->first > y->first) - (x->first < y->first);
}

/* Sorts the ranges, and joins those that overlap. Returns how many remain. */
static size_t merge(struct access_range *ranges, size_t count)
{
	size_t kept = 0;

	qsort(ranges, count, sizeof(*ranges), compare_firsts);
	for (size_t i = 0; i < count; i++) {
		if (!kept || ranges[i].first > ranges[kept - 1].last)
			ranges[kept++] = ranges[i];
		else if (ranges[i].last > ranges[kept - 1].last)
			ranges[kept - 1].last = ranges[i].last;
	}
	return kept;
}

/* The merged holes that are still ahead. */
struct holes {
	const struct access_range *next, *end;
};

/* Writes what the holes leave of the range, and returns the number of pieces. Ranges must come in ascending order. */
static size_t cut(struct access_range range, struct holes *holes, struct access_range *pieces)
{
	size_t count = 0;

	for (; holes->next < holes->end && holes->next->first <= range.last; holes->next++) {
		const struct access_range hole = *holes->next;

		if (hole.last < range.first)
			continue;
		if (hole.first > range.first)
			pieces[count++] = (struct access_range){range.first, hole.first - 1};
		if (hole.last >= range.last) /* it may reach into the next range */
			return count;
		range.first = hole.last + 1;
	}
	pieces[count++] = range;
	return count;
}

int access_subtract(struct access_list allowed, struct access_list denied, struct access_range **out, size_t *out_count)
{
	const struct access_range everybody[] = {ACCESS_ALL_IPV4, ACCESS_ALL_IPV6};
	struct access_range *sorted, *sorted_holes, *rest;
	struct holes holes;
	size_t count = 0, sorted_count;

	if (!allowed.count)
		allowed = (struct access_list){everybody, 2};
	sorted = calloc(allowed.count + denied.count, sizeof(*sorted));
	rest = calloc(allowed.count + denied.count, sizeof(*rest));
	if (!sorted || !rest) {
		free(sorted);
		free(rest);
		return -ENOMEM;
	}
	sorted_holes = sorted + allowed.count;
	memcpy(sorted, allowed.ranges, allowed.count * sizeof(*sorted));
	if (denied.count)
		memcpy(sorted_holes, denied.ranges, denied.count * sizeof(*sorted));
	sorted_count = merge(sorted, allowed.count);
	holes = (struct holes){sorted_holes, sorted_holes + merge(sorted_holes, denied.count)};
	for (size_t i = 0; i < sorted_count; i++)
		count += cut(sorted[i], &holes, rest + count);
	if (!count)
		rest[count++] = ACCESS_NOBODY;
	free(sorted);
	*out = rest;
	*out_count = count;
	return 0;
}
