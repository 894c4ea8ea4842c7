// SPDX-License-Identifier: BSD-2-Clause
#include "agent/daemon/listeners.h"

#include "agent/daemon/log.h"
#include "agent/daemon/settings.h"

_Static_assert(SETTINGS_LIST_MAX + 2 <= BINDER_MAX, "each --host, the metrics and the live page may wait");

static void log_line(bool is_warning, const char *line)
{
	say(is_warning ? LOG_WARN : LOG_INFO, "%s", line);
}

static void retry(uv_timer_t *timer)
{
	struct binder *binder = timer->data;
	int sleep_ms;

	binder_retry(binder);
	sleep_ms = binder_sleep_ms(binder);
	if (sleep_ms >= 0)
		uv_timer_start(timer, retry, (uint64_t)sleep_ms, 0);
}

void listeners_init(struct listeners *listeners, uv_loop_t *loop, bool may_wait)
{
	listeners->binder = (struct binder){.may_wait = may_wait, .log = log_line};
	uv_timer_init(loop, &listeners->retry);
	listeners->retry.data = &listeners->binder;
}

int listeners_open(struct listeners *listeners, struct binder_listener listener, struct error *error)
{
	const int rc = binder_open(&listeners->binder, listener, error);

	uv_timer_start(&listeners->retry, retry, BINDER_RETRY_MS, 0);
	return rc;
}

void listeners_close(struct listeners *listeners)
{
	uv_close((uv_handle_t *)&listeners->retry, NULL);
}
