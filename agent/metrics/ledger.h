/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_METRICS_LEDGER_H
#define FL_AGENT_METRICS_LEDGER_H
/*
 * Keeps a series from falling. The data plane counts by table entry, and a series outlives its entries: a new task gets
 * an old one's address, a backend leaves and returns, one of a service's rings goes. The ledger adds up what each
 * entry has gained from scrape to scrape. It lies in <run_dir>/metrics.ledger, so it also outlives the daemon.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { LEDGER_KEPT_S = 3600, LEDGER_WORDS_MAX = 32 };

/* It begins as zeros. */
struct ledger {
	void *tree;
	int64_t now_s;
	bool loaded, changed;
};

/* Before and after a scrape. The end forgets what no scrape has had for LEDGER_KEPT_S. If the file cannot be written,
 * the ledger holds for as long as the process lives. */
void ledger_begin(struct ledger *ledger, const char *run_dir, int64_t now_s);
void ledger_end(struct ledger *ledger, const char *run_dir);
void ledger_release(struct ledger *ledger);

/* Names the series of some families that have the same labels. */
uint64_t ledger_series(const char *families, const char *service, const char *backend);
/* Books the counts of one of a series' entries, once in a scrape, and replaces them by the series' totals so far.
 * An entry that has fallen to less than half has begun anew. False: no memory, and the counts are unchanged. */
bool ledger_book(struct ledger *ledger, uint64_t series, uint64_t entry, uint64_t *counts, size_t words);
#endif
