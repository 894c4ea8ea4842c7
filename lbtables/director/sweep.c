// SPDX-License-Identifier: BSD-2-Clause
/* Expiry. Without it the data plane still forwards: new flows then replace expired ones, and loads are too high. */
#include "lbtables/director/director.h"

struct lb_env {
	struct lb_director_tables *tables;
	struct lb_directed6 directed6;
};
#define LB_ENV_DIRECTED6(env) (&(env)->directed6)
#define LB_ENV_DIRECTOR(env)  ((env)->tables)
#include "lbtables/director/lb_director_env_tables.h"
/* after the accessors */
#include "lbtables/director/lb_conn.h"

enum { PATH_MTU_TICKS = 559 }; /* ten minutes: RFC 1191 section 6.3 */

static void sweep_entry(struct lb_env *env, uint32_t index, uint32_t now)
{
	const struct lb_conn *entry = &env->tables->conns[index];
	const uint64_t word = lb_read_once(&entry->word), addrs = lb_read_once(&entry->addrs);
	struct lb_lookup binding;

	if (!word)
		return;
	if (lb_conn_idle(word, now) >= lb_conn_timeout(env, addrs, word)) {
		lb_conn_remove(env, index, word);
	} else if ((word & (LB_CONN_BOUND | LB_CONN_REPLY)) == LB_CONN_BOUND && lb_conn_is_open(word)) {
		const struct lb_conn6 *whole = word & LB_CONN_CLIENT6 ? lb_env_conn6(env, index) : NULL;

		env->directed6.flow.client = whole ? lb_addr6_read(&whole->client) : (struct lb_addr6){0};
		lb_conn_touch_binding(env, &binding, (uint32_t)addrs, lb_conn_server(word), now);
	}
}

void director_sweep(struct lb_director_tables *t, uint32_t first_group, uint32_t count, uint64_t now_ns)
{
	struct lb_env env = {.tables = t};

	for (uint32_t group = first_group; group < t->groups && group - first_group < count; group++)
		for (uint64_t used = lb_read_once(&t->tags[group]) & LB_BYTES(0x80); used; used &= used - 1)
			sweep_entry(&env, group * LB_CONN_WAYS + lb_tags_way(used), (uint32_t)(now_ns >> LB_TICK_SHIFT));
}

void director_collect(struct lb_director_tables *t, uint64_t now_ns)
{
	const uint32_t now = (uint32_t)(now_ns >> LB_TICK_SHIFT);
	uint64_t has_servers[LB_POOLS_MAX / 64] = {0};

	for (uint32_t id = 1; id < LB_SERVERS_MAX; id++) {
		struct lb_server *s = &t->servers[id];

		if (s->state == LB_SERVER_REMOVED && !lb_read_once(&t->loads[id]))
			lb_write_once8(&s->state, LB_SERVER_FREE);
		if (s->state == LB_SERVER_FREE)
			continue;
		has_servers[s->pool / 64] |= 1ULL << (s->pool % 64);
		if (lb_read_once32(&s->path_mtu) && (int32_t)(now - lb_read_once32(&s->path_mtu_at)) >= PATH_MTU_TICKS)
			lb_write_once32(&s->path_mtu, 0);
	}
	for (uint32_t id = 1; id < LB_POOLS_MAX; id++)
		if (t->pools[id].name && !t->pools[id].digest && !(has_servers[id / 64] >> (id % 64) & 1))
			t->pools[id].name = 0;
}
