// SPDX-License-Identifier: BSD-2-Clause
#include "agent/metrics/binder.h"

#include <assert.h>
#include <stdio.h>

#include "control/base/clock.h"

enum { LINE_SIZE = sizeof(struct error) + 100 };

int binder_open(struct binder *binder, struct binder_listener listener, struct error *error)
{
	const int err = listener.open(listener.context, error);
	char line[LINE_SIZE];

	if (!err || !binder->may_wait)
		return err;
	assert(binder->waiting_count < BINDER_MAX);
	binder->waiting[binder->waiting_count++] = listener;
	binder->tried_at_ms = clock_steady_ms();
	snprintf(line, sizeof(line), "%s; the daemon goes on without this listener, and keeps trying", error->message);
	binder->log(true, line);
	*error = (struct error){0};
	return 0;
}

int binder_sleep_ms(const struct binder *binder)
{
	int64_t left_ms;

	if (!binder->waiting_count)
		return -1;
	left_ms = binder->tried_at_ms + BINDER_RETRY_MS - clock_steady_ms();
	return left_ms > 0 ? (int)left_ms : 0;
}

void binder_retry(struct binder *binder)
{
	size_t still_waiting = 0;
	char line[LINE_SIZE];

	if (binder_sleep_ms(binder) != 0)
		return;
	for (size_t i = 0; i < binder->waiting_count; i++) {
		const struct binder_listener listener = binder->waiting[i];

		if (listener.open(listener.context, &(struct error){0})) {
			binder->waiting[still_waiting++] = listener;
			continue;
		}
		snprintf(line, sizeof(line), "the listener of %s is open now", listener.name);
		binder->log(false, line);
	}
	binder->waiting_count = still_waiting;
	binder->tried_at_ms = clock_steady_ms();
}
