// SPDX-License-Identifier: BSD-2-Clause
/* The kernel's tables and counters, read as the command `fairlead` reads them. */
#include <errno.h>
#include <string.h>

#include "dataplane/library/driver.h"

static int view_open(struct dataplane *dp, const struct dp_options *options, bool with_flows, void **out, struct error *error)
{
	struct dp_view *view;
	int err = (with_flows ? dp_view_open : dp_view_glance)(options->pin_dir, options->run_dir, &view, error);

	(void)dp;
	if (err)
		return err;
	err = dp_view_reach(view, LB_PART_RINGS, dp_view_tables(view)->ring_count)
		  ?: dp_view_reach(view, LB_PART_BACKENDS, dp_view_tables(view)->backend_count);
	if (err) {
		dp_view_close(view);
		return error_set(error, err, "cannot map the tables: %s", strerror(-err));
	}
	*out = view;
	return 0;
}

static void view_close(void *view)
{
	dp_view_close(view);
}

static const struct lb_tables *view_tables(void *view)
{
	return dp_view_tables(view);
}

static int view_reasons(void *view, struct lb_reason_counters *out)
{
	return dp_view_reasons(view, out, NULL);
}

static int view_backends(void *view, uint32_t first, uint32_t count, struct lb_backend_counters *out)
{
	return dp_view_backends(view, first, count, out);
}

static int view_task(void *view, uint32_t id, struct lb_task_counters *out)
{
	return dp_view_task(view, id, out);
}

static int view_server(void *view, uint32_t id, struct lb_task_counters *out)
{
	return dp_view_server(view, id, out);
}

static int view_outcomes(void *view, bool is_server, uint32_t id, struct lb_outcomes *out)
{
	return (is_server ? dp_view_server_outcomes : dp_view_task_outcomes)(view, id, out);
}

static uint32_t view_ticks(void *view)
{
	double seconds;

	return dp_view_ticks(view, &seconds);
}

static const struct lb_floods *view_floods(void *view)
{
	return dp_view_floods(view);
}

const struct library_view_ops library_view_pinned = {
    .open = view_open,
    .close = view_close,
    .tables = view_tables,
    .reasons = view_reasons,
    .backends = view_backends,
    .task = view_task,
    .server = view_server,
    .outcomes = view_outcomes,
    .ticks = view_ticks,
    .floods = view_floods,
};
