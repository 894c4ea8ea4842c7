// SPDX-License-Identifier: BSD-2-Clause
/* Moves flows into a larger table. Entries are added and changed as a program does it, so the loads stay exact. */
#include "lbtables/director/leases.h"

enum {
	ENDINGS = LB_CONN_CLOSING | LB_CONN_ABORTED,
	STATES = LB_CONN_ANSWERED | LB_CONN_ESTABLISHED | ENDINGS,
};

/*
 * False: conn is a later flow with the same key, and found has been removed for it. That takes a writer that was killed
 * after a first merge, so that the old programs went on opening flows.
 */
static bool update(struct lb_env *env, struct lb_lookup *found, const struct lb_conn *conn)
{
	const uint64_t word = found->conn.word;
	const uint32_t tick = (uint32_t)(conn->word >> 32);
	const int32_t lead = lb_conn_idle(word, tick);
	const bool same = found->conn.to_addrs == conn->to_addrs && found->conn.to_ports == conn->to_ports &&
			  lb_conn_server(word) == lb_conn_server(conn->word);
	uint32_t state = (uint32_t)(conn->word & ~word) & (STATES | LB_CONN_FINISHED);

	/* An earlier release's record of a close. Either copy may be the newer one. Without acknowledged FINs, the port rests. */
	if ((word & LB_CONN_KIND) == (LB_CONN_LIVE | LB_CONN_RECORD) && !same) {
		__sync_val_compare_and_swap(&env->tables->conns[found->index].word, word, word & ~(uint64_t)LB_CONN_FINS);
		return true;
	}
	if (lead > 0 && (!same || (word & ~conn->word & ENDINGS)))
		return !lb_conn_remove(env, found->index, word);
	if (lead <= -LB_TICKS_SETTLED) /* the end of an earlier flow */
		state &= ~(ENDINGS | LB_CONN_FINISHED);
	if (same)
		lb_conn_touch(env, found, lead > 0 ? tick : (uint32_t)(word >> 32), state);
	return true;
}

static void merge_entry(struct lb_env *env, const struct lb_director_tables *from, uint32_t index)
{
	struct lb_lookup l = {0};
	struct entry e;

	if (!entry_read(from, index, &e))
		return;
	l.conn = e.conn;
	env->directed6.flow = e.whole;
	if (!lb_conn_find(env, &l) || !update(env, &l, &e.conn))
		entry_insert(env, &e);
}

void director_merge(struct lb_director_tables *to, const struct lb_director_tables *from)
{
	struct lb_env env = {.tables = to};

	lb_write_once32(&to->director->group_mask, to->groups - 1);
	for (uint32_t i = 0; i < LB_SERVER_FILTER_WORDS; i++)
		__sync_fetch_and_or(&to->director->filter[i], lb_read_once(&from->director->filter[i]));
	leases_merge(to, from);
	for (uint32_t group = 0; group < from->groups; group++)
		for (uint64_t used = lb_read_once(&from->tags[group]) & LB_BYTES(0x80); used; used &= used - 1)
			merge_entry(&env, from, group * LB_CONN_WAYS + lb_tags_way(used));
}
