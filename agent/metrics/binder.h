/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_METRICS_BINDER_H
#define FL_AGENT_METRICS_BINDER_H
/*
 * Opens the listeners that a daemon's clients do not need, such as the metrics. A taken port, a missing address or a damaged file
 * may pass, so a daemon that serves clients warns of it, goes on, and tries again. For one thread, whose loop has the timer.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lbtables/error.h"

enum { BINDER_MAX = 34, BINDER_RETRY_MS = 1000 };

struct binder_listener {
	const char *name; /* its option or address */
	int (*open)(void *context, struct error *error);
	void *context;
};

struct binder {
	bool may_wait; /* else each failure is the caller's */
	void (*log)(bool is_warning, const char *line);
	struct binder_listener waiting[BINDER_MAX];
	size_t waiting_count;
	int64_t tried_at_ms;
};

/* 0 if it is open, or waits. */
int binder_open(struct binder *binder, struct binder_listener listener, struct error *error);
/* Until binder_retry has something to do. -1: none waits. */
int binder_sleep_ms(const struct binder *binder);
void binder_retry(struct binder *binder);
#endif
