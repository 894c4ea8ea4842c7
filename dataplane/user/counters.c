// SPDX-License-Identifier: BSD-2-Clause
/* Sums over the workers' counters, and the library's view of the driver. */
#include "dataplane/user/worker.h"

#include <errno.h>

/* A counter is an aligned word that one worker increments without an atomic instruction. Any value that it has had will do. */
__attribute__((noinline, no_sanitize("thread"))) static uint64_t read_counter(const uint64_t *counter)
{
	return *(const volatile uint64_t *)counter;
}

static void add(void *sums, const void *counters, size_t size)
{
	for (size_t i = 0; i < size / sizeof(uint64_t); i++)
		((uint64_t *)sums)[i] += read_counter((const uint64_t *)counters + i);
}

/* Moves base so that a counter that reads now reads wanted. */
static void rebase(void *base, const void *now, const void *wanted, size_t size)
{
	for (size_t i = 0; i < size / sizeof(uint64_t); i++)
		((uint64_t *)base)[i] += ((const uint64_t *)wanted)[i] - ((const uint64_t *)now)[i];
}

static struct lb_backend_counters backend_sum(const struct user *u, uint32_t index)
{
	struct lb_backend_counters sum = u->backend_bases[index];

	USER_FOR_EACH_WORKER (u, w)
		add(&sum, &user_worker_counters(w)->backends[index], sizeof(sum));
	return sum;
}

static struct lb_task_counters server_sum(const struct user *u, uint32_t id)
{
	struct lb_task_counters sum = u->server_bases[id];

	USER_FOR_EACH_WORKER (u, w)
		add(&sum, &w->director_counters.servers[id], sizeof(sum));
	return sum;
}

void user_counters_move(void *user, uint32_t from, uint32_t to)
{
	struct user *u = user;
	const struct lb_backend_counters now = backend_sum(u, to);
	const struct lb_backend_counters wanted = from == UINT32_MAX ? (struct lb_backend_counters){0} : backend_sum(u, from);

	rebase(&u->backend_bases[to], &now, &wanted, sizeof(now));
}

void user_counters_clear_server(struct user *u, uint32_t id)
{
	const struct lb_task_counters now = server_sum(u, id), zero = {0};

	rebase(&u->server_bases[id], &now, &zero, sizeof(now));
	USER_FOR_EACH_WORKER (u, w) /* no flow has this server */
		w->outcomes[id] = (struct lb_outcome_counters){0};
}

static int view_open(struct dataplane *dp, const struct dp_options *options, bool with_flows, void **view, struct error *error)
{
	(void)options, (void)with_flows, (void)error;
	*view = user_of(dp);
	return 0;
}

static void view_close(void *view)
{
	(void)view;
}

static const struct lb_tables *view_tables(void *view)
{
	struct user *u = view;

	u->view = u->layout;
	if (!u->directs)
		u->view.director = (struct lb_director_tables){0};
	else
		u->view.director.groups = user_flows_groups(u);
	return &u->view;
}

static int view_reasons(void *view, struct lb_reason_counters *out)
{
	USER_FOR_EACH_WORKER ((const struct user *)view, w) {
		const struct dpdk_counters *counters = user_worker_counters(w);

		add(out, &counters->reasons, sizeof(counters->reasons));
		add(out, &w->other_reasons, sizeof(w->other_reasons));
		out->packets[LB_REASON_DROP_HEADROOM] += read_counter(&counters->no_room);
	}
	return 0;
}

static int view_backends(void *view, uint32_t first, uint32_t count, struct lb_backend_counters *out)
{
	for (uint32_t i = 0; i < count; i++)
		out[i] = backend_sum(view, first + i);
	return 0;
}

static int view_task(void *view, uint32_t id, struct lb_task_counters *out)
{
	(void)view, (void)id;
	*out = (struct lb_task_counters){0};
	return 0;
}

static int view_server(void *view, uint32_t id, struct lb_task_counters *out)
{
	*out = server_sum(view, id);
	return 0;
}

static int view_outcomes(void *view, bool is_server, uint32_t id, struct lb_outcomes *out)
{
	const uint32_t epoch = (uint32_t)(env_read_clock() >> LB_TICK_SHIFT);

	if (!is_server)
		return -ENOENT;
	USER_FOR_EACH_WORKER ((const struct user *)view, w) {
		struct lb_outcome_counters copy = {0};

		add(&copy, &w->outcomes[id], sizeof(copy));
		lb_outcomes_add(out, &copy, epoch);
	}
	lb_outcomes_end(out);
	return 0;
}

static uint32_t view_ticks(void *view)
{
	(void)view;
	return lb_env_ticks(&(struct lb_env){0});
}

static const struct lb_floods *view_floods(void *view)
{
	return ((const struct user *)view)->floods;
}

const struct library_view_ops library_view_user = {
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
