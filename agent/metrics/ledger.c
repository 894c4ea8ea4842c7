/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/metrics/ledger.h"

#include <limits.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/durable.h"

static const char FILE_NAME[] = "metrics.ledger";
static const char MAGIC[] = {'f', 'l', 'e', 'd', 'g', 'e', 'r', '1'};
static const uint64_t TOTALS = UINT64_MAX; /* in place of an entry */

/* The file is MAGIC and then these, in this machine's byte order. */
struct record {
	uint64_t series, entry;
	int64_t seen_s;
	uint64_t words;
	uint64_t counts[]; /* the series' totals, or the highest that the entry has had since it began */
};

static int compare_records(const void *a, const void *b)
{
	const struct record *x = a, *y = b;

	if (x->series != y->series)
		return x->series < y->series ? -1 : 1;
	if (x->entry != y->entry)
		return x->entry < y->entry ? -1 : 1;
	return (x->words > y->words) - (x->words < y->words);
}

static size_t size_of(const struct record *r)
{
	return sizeof(*r) + r->words * sizeof(*r->counts);
}

/* The record with this key, or a new one of zeros. NULL: no memory. */
static struct record *record_of(struct ledger *ledger, const struct record *key)
{
	struct record *const *found = tfind(key, &ledger->tree, compare_records);
	struct record *made;

	if (found)
		return *found;
	made = calloc(1, size_of(key));
	if (!made)
		return NULL;
	*made = *key;
	if (tsearch(made, &ledger->tree, compare_records))
		return made;
	free(made);
	return NULL;
}

static void load(struct ledger *ledger, FILE *f)
{
	char magic[sizeof(MAGIC)];
	struct record key;

	if (fread(magic, sizeof(magic), 1, f) != 1 || memcmp(magic, MAGIC, sizeof(magic)) != 0)
		return;
	while (fread(&key, sizeof(key), 1, f) == 1 && key.words <= LEDGER_WORDS_MAX) {
		struct record *r = record_of(ledger, &key);

		if (!r || fread(r->counts, sizeof(*r->counts), r->words, f) != r->words)
			return;
	}
}

void ledger_begin(struct ledger *ledger, const char *run_dir, int64_t now_s)
{
	char path[PATH_MAX];
	FILE *f;

	ledger->now_s = now_s;
	if (ledger->loaded)
		return;
	ledger->loaded = true;
	snprintf(path, sizeof(path), "%s/%s", run_dir, FILE_NAME);
	f = fopen(path, "re");
	if (!f)
		return;
	load(ledger, f);
	fclose(f);
}

uint64_t ledger_series(const char *families, const char *service, const char *backend)
{
	const char *const parts[] = {families, service, backend};
	uint64_t hash = 0xcbf29ce484222325; /* FNV-1a */

	for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++)
		for (size_t at = 0, length = strlen(parts[i]); at <= length; at++)
			hash = (hash ^ (uint8_t)parts[i][at]) * 0x100000001b3;
	return hash;
}

/* A lesser fall is a reading that has crossed a change, and the entry catches up. */
static bool has_begun_anew(const struct record *last, const uint64_t *counts)
{
	uint64_t before = 0, now = 0;

	for (size_t i = 0; i < last->words; i++) {
		before += last->counts[i];
		now += counts[i];
	}
	return now < before - before / 2;
}

bool ledger_book(struct ledger *ledger, uint64_t series, uint64_t entry, uint64_t *counts, size_t words)
{
	static const uint64_t zeros[LEDGER_WORDS_MAX];
	const struct record of_series = {.series = series, .entry = TOTALS, .words = words};
	struct record *totals, *last;

	if (!memcmp(counts, zeros, words * sizeof(*counts)) && !tfind(&of_series, &ledger->tree, compare_records))
		return true; /* most backends of a large mesh get nothing from one node */
	totals = record_of(ledger, &of_series);
	last = record_of(ledger, &(struct record){.series = series, .entry = entry, .words = words});
	if (!totals || !last)
		return false;
	totals->seen_s = last->seen_s = ledger->now_s;
	if (has_begun_anew(last, counts)) {
		memset(last->counts, 0, words * sizeof(*counts));
		ledger->changed = true;
	}
	for (size_t i = 0; i < words; i++) {
		if (counts[i] > last->counts[i]) {
			totals->counts[i] += counts[i] - last->counts[i];
			last->counts[i] = counts[i];
			ledger->changed = true;
		}
		counts[i] = totals->counts[i];
	}
	return true;
}

enum { FORGOTTEN_AT_ONCE = 1024 };

struct walk {
	int64_t oldest_s;
	FILE *to; /* may be NULL */
	struct record *old[FORGOTTEN_AT_ONCE];
	size_t old_count;
};

static void visit(const void *node, VISIT order, void *context)
{
	struct record *r = *(struct record *const *)node;
	struct walk *walk = context;

	if (order != postorder && order != leaf)
		return;
	if (r->seen_s >= walk->oldest_s && walk->to)
		fwrite(r, size_of(r), 1, walk->to);
	else if (r->seen_s < walk->oldest_s && walk->old_count < FORGOTTEN_AT_ONCE)
		walk->old[walk->old_count++] = r;
}

void ledger_end(struct ledger *ledger, const char *run_dir)
{
	char *bytes = NULL;
	size_t length = 0;
	struct walk walk = {.oldest_s = ledger->now_s - LEDGER_KEPT_S,
			    .to = ledger->changed ? open_memstream(&bytes, &length) : NULL};

	if (walk.to)
		fwrite(MAGIC, sizeof(MAGIC), 1, walk.to);
	twalk_r(ledger->tree, visit, &walk);
	for (size_t i = 0; i < walk.old_count; i++) {
		tdelete(walk.old[i], &ledger->tree, compare_records);
		free(walk.old[i]);
	}
	if (walk.to) {
		const bool whole = !ferror(walk.to);

		ledger->changed = fclose(walk.to) || !whole || durable_replace(run_dir, FILE_NAME, bytes, length, 0600);
	}
	free(bytes);
}

void ledger_release(struct ledger *ledger)
{
	tdestroy(ledger->tree, free);
	*ledger = (struct ledger){0};
}
