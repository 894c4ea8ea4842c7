/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/static/saving.h"

#include <string.h>

#include "agent/network/access_file.h"
#include "agent/resolver/resolver.h"
#include "agent/static/running.h"
#include "agent/supervisor/overrides.h"
#include "control/base/durable.h"
#include "control/base/kept_file.h"
#include "dataplane/clock.h"

/* The resolver reads its saved file itself. */
void saving_restore(const struct static_options *options)
{
	static const char *const names[] = {OVERRIDES_FILE, DP_APPLIED_FILE, NULL};

	for (const char *const *name = names; *name; name++) {
		const int err = kept_file_restore(options->run_dir, options->state_dir, *name);

		if (err)
			static_log("warning: cannot restore %s/%s: %s; check --state-dir", options->state_dir, *name,
				   strerror(-err));
	}
}

void saving_save(struct saving *saving, const struct static_options *options)
{
	static const char *const names[] = {OVERRIDES_FILE, RESOLVER_FILE, DP_APPLIED_FILE, NULL};
	int err = 0;

	for (const char *const *name = names; !err && *name; name++)
		err = kept_file_save(options->run_dir, options->state_dir, *name);
	if (!err) {
		*saving = (struct saving){0};
		return;
	}
	retry_failed(&saving->retry, dp_now_ms());
	if (err == saving->error.code)
		return;
	error_set(&saving->error, err,
		  "cannot save in %s: %s; a boot would lose new overrides and answers of DNS. Repair that, or set --state-dir",
		  options->state_dir, strerror(-err));
	static_log("warning: %s", saving->error.message);
}

void saving_save_reload(struct saving *saving, const struct static_options *options)
{
	durable_sync_path(options->file);
	durable_sync_path(options->access_rules ?: ACCESS_FILE);
	saving_save(saving, options);
}

void saving_retry(struct saving *saving, const struct static_options *options)
{
	if (saving->error.code && !retry_wait_ms(&saving->retry, dp_now_ms()))
		saving_save(saving, options);
}
