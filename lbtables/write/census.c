// SPDX-License-Identifier: BSD-2-Clause
#include "lbtables/write/census.h"

#include <stdlib.h>

#include "lbtables/write/flows.h"
#include "lbtables/lb_host.h"

enum { LATE_S = 2 }; /* a timeout of a second may pass between two censuses */

struct census {
	struct lb_env env;
	int32_t before[LB_TASKS_MAX], counted[LB_TASKS_MAX];
};

static int64_t read_load(const struct lb_tables *tables, uint32_t task)
{
	return __atomic_load_n(&tables->loads[task], __ATOMIC_RELAXED);
}

struct census *census_begin(struct lb_tables *tables, uint32_t ticks, uint64_t now_ns)
{
	struct census *census = calloc(1, sizeof(*census));

	if (!census)
		return NULL;
	census->env.tables = tables;
	census->env.ticks = ticks;
	census->env.now_ns = now_ns;
	for (uint32_t task = 0; task < LB_TASKS_MAX; task++)
		if (read_load(tables, task))
			census->before[task] = (int32_t)read_load(tables, task);
	return census;
}

/* A flow that another task has does not bind the client. */
static void renew_binding(struct lb_env *env, uint64_t client, uint32_t task, uint32_t timeout_s)
{
	if (lb_binding_find(env, client, timeout_s + LATE_S) == (LB_BINDING_HELD | task))
		lb_binding_store(env, client, LB_BINDING_HELD | task);
}

void census_add_flow(struct census *census, uint64_t key, uint64_t value, const struct lb_addr6 *client)
{
	struct lb_env *env = &census->env;
	const uint32_t task = lb_flow_task(key);
	const struct lb_settings *settings;
	const struct lb_ring *ring;
	struct lb_port port;

	if (!task || lb_flow_rank(env->tables->config, key, value, env->ticks) >= LB_RANK_CLOSED)
		return;
	env->ipv6 = client;
	if (client)
		env->packet6.client = *client;
	port = lb_flow_published(env, key, value);
	settings = lb_env_settings(env, port.ring);
	ring = lb_env_ring(env, port.ring);
	if (!settings || !ring)
		return;
	if ((settings->flags & LB_SETTINGS_COUNTS) && lb_flow_is_active(key, value))
		census->counted[task]++;
	if (settings->affinity_s)
		renew_binding(env, lb_binding_key(env, port.ring, ring, settings, lb_flow_client(key)), task, settings->affinity_s);
}

/* A count that lies between the loads before and after the census confirms the data plane's. */
static void correct_load(struct census *census, uint32_t task)
{
	const int64_t before = census->before[task], after = read_load(census->env.tables, task);
	const int64_t low = before < after ? before : after, high = before < after ? after : before;
	const int64_t counted = census->counted[task];

	if (counted < low || counted > high)
		__atomic_fetch_add(&census->env.tables->loads[task], counted - (counted < low ? low : high), __ATOMIC_RELAXED);
}

static void add_bucket(struct census *census, const struct lb_flow_bucket *bucket, bool ipv6)
{
	for (uint32_t i = 0; i < LB_WAYS; i++) {
		const uint64_t key = lb_read_once(&bucket->way[i].key);
		struct lb_addr6 client;
		uint64_t value;

		if (!lb_flow_task(key))
			continue;
		value = ipv6 ? lb_flow6_peek(bucket, i, key, &client) : lb_flow_peek(&bucket->way[i], key);
		if (value)
			census_add_flow(census, key, value, ipv6 ? &client : NULL);
	}
}

void census_end(struct census *census)
{
	FLOW_TABLES_FOR_EACH (census->env.tables, table)
		for (uint32_t bucket = 0; bucket <= *table.mask; bucket++)
			add_bucket(census, flow_table_bucket(&table, bucket), table.ipv6);
	for (uint32_t task = 0; task < LB_TASKS_MAX; task++)
		correct_load(census, task);
	free(census);
}
