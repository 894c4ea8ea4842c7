// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/outliers/spares.h"

#include <stdlib.h>
#include <string.h>

static int compare_tiers(const void *left, const void *right)
{
	const struct watched *a = *(struct watched *const *)left, *b = *(struct watched *const *)right;

	return strcmp(a->row.service, b->row.service) ?: (a->tier > b->tier) - (a->tier < b->tier);
}

static bool is_unfit(const struct watched *w, int64_t now_ms)
{
	return w->policy.finds_overload && w->serves &&
	       (outlier_fails(&w->rule) || overload_is_strained(&w->rule.overload, now_ms));
}

void spares_mark(const struct watched_list *list, int64_t now_ms)
{
	struct watched **unfit;
	size_t count = 0;

	for (struct watched *w = list->at; w < list->at + list->count; w++) {
		w->rule.overload.is_spare = false;
		count += is_unfit(w, now_ms);
	}
	unfit = count ? (struct watched **)calloc(count, sizeof(struct watched *)) : NULL;
	if (!unfit)
		return;
	count = 0;
	for (struct watched *w = list->at; w < list->at + list->count; w++)
		if (is_unfit(w, now_ms))
			unfit[count++] = w;
	qsort((void *)unfit, count, sizeof(struct watched *), compare_tiers);
	for (size_t first = 0, end = 0; first < count; first = end) {
		while (end < count && !compare_tiers((void *)&unfit[first], (void *)&unfit[end]))
			end++;
		for (size_t i = first; i < end; i++)
			unfit[i]->rule.overload.is_spare = overload_can_spare(end - first, unfit[i]->serving_in_tier);
	}
	free((void *)unfit);
}
