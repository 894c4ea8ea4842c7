// SPDX-License-Identifier: BSD-2-Clause
/*
 * The director's flow table uses so many groups from its front as its flows need. Their number changes while workers go
 * on, and every flow can be found at any moment:
 *
 *   publish the old size | store the new mask | copy each misplaced entry | remove the originals, withdraw the old size |
 *
 * with a grace period at each bar. While an old size is published, a lookup that misses searches by it too (lb_conn.h).
 * A copy adds its own share to its server's load, and the original's removal takes one off, so loads end up exact.
 */
#include <errno.h>
#include <sys/mman.h>

#include "dataplane/table_memory.h"
#include "dataplane/user/driver.h"
#include "dataplane/user/rcu.h"
#include "lbtables/copies/copies.h"

struct lb_env {
	struct lb_director_tables *tables;
};
#define LB_ENV_DIRECTOR(env) ((env)->tables)
#include "lbtables/director/lb_director_env_tables.h"

/* Only packets are counted. */
lb_inline void lb_env_count(struct lb_env *env, uint32_t reason)
{
	(void)env;
	(void)reason;
}

/* after the accessors */
#include "lbtables/director/lb_conn_insert.h"

enum {
	SWEEP_NS = 900 * 1000 * 1000, /* the caller's timer is a second */
	SWEEP_PARTS = 4,
	MOVES_MAX = 1 << 16, /* between two grace periods */
	/* The table grows when a quarter of it is used, and shrinks at a 64th. Either way it ends at most an eighth full. */
	GROW_ABOVE = 4,
	SHRINK_BELOW = 64,
	RESIZED_BELOW = 8,
	STATES = LB_CONN_ANSWERED | LB_CONN_ESTABLISHED | LB_CONN_CLOSING | LB_CONN_ABORTED,
};

struct move {
	struct lb_lookup copy; /* with the word that the original had */
	uint32_t from;
};

/* The entry's word, or 0 if it holds another flow than conn. */
static uint64_t word_of(const struct lb_conn *entry, const struct lb_conn *conn)
{
	const uint64_t word = lb_read_once(&entry->word);

	return !((word ^ conn->word) & LB_CONN_KIND) && lb_conn_has_key(entry, conn) ? word : 0;
}

/* False: the entry is free, is being replaced, or lies in one of its groups. */
static bool read_misplaced(struct lb_env *env, struct move *m, struct lb_conn6 *whole)
{
	const struct lb_director *director = env->tables->director;
	const struct lb_conn *entry = &env->tables->conns[m->from];
	const struct lb_conn6 *entry6 = &env->tables->ipv6.conns[m->from];
	struct lb_conn *conn = &m->copy.conn;

	conn->word = lb_read_once(&entry->word);
	conn->addrs = lb_read_once(&entry->addrs);
	conn->ports = lb_read_once32(&entry->ports);
	m->copy.hash = lb_conn_hash(director, conn);
	if (!conn->word || lb_conn_group(director, m->copy.hash, 0) == m->from / LB_CONN_WAYS ||
	    lb_conn_group(director, m->copy.hash, 1) == m->from / LB_CONN_WAYS)
		return false;
	conn->word = word_of(entry, conn);
	conn->to_addrs = lb_read_once(&entry->to_addrs);
	conn->to_ports = lb_read_once32(&entry->to_ports);
	if (conn->word & LB_CONN_IPV6)
		*whole = (struct lb_conn6){lb_addr6_read(&entry6->client), lb_addr6_read(&entry6->source)};
	return conn->word && word_of(entry, conn);
}

/* As lb_conn_insert, which would take the original for a rival. False: both groups are full. */
static bool write_copy(struct lb_env *env, struct lb_lookup *l, const struct lb_conn6 *whole)
{
	struct lb_conn *entry;

	if (!lb_conn_make_room(env, l))
		return false;
	entry = &env->tables->conns[l->index];
	lb_server_load_add(env, l->conn.word, lb_conn_load(l->conn.word));
	lb_write_once(&entry->addrs, l->conn.addrs);
	lb_write_once32(&entry->ports, l->conn.ports);
	lb_write_once32(&entry->to_ports, l->conn.to_ports);
	lb_write_once(&entry->to_addrs, l->conn.to_addrs);
	if (l->conn.word & LB_CONN_IPV6) {
		lb_addr6_write(&env->tables->ipv6.conns[l->index].client, whole->client);
		lb_addr6_write(&env->tables->ipv6.conns[l->index].source, whole->source);
	}
	lb_write_once(&entry->word, l->conn.word);
	return true;
}

/* A worker that found the original just before may have changed or removed it. Returns the original's word. */
static uint64_t catch_up(struct lb_env *env, const struct move *m)
{
	const uint64_t original = word_of(&env->tables->conns[m->from], &m->copy.conn);
	struct lb_lookup copy = m->copy;

	copy.conn.word = word_of(&env->tables->conns[copy.index], &copy.conn);
	if (!copy.conn.word || original == m->copy.conn.word)
		return original;
	if (!original)
		lb_conn_remove(env, copy.index, m->copy.conn.word);
	else if (lb_conn_server(original) == lb_conn_server(copy.conn.word))
		lb_conn_touch(env, &copy, (uint32_t)((original > copy.conn.word ? original : copy.conn.word) >> 32),
			      original & (STATES | LB_CONN_FINISHED));
	return original;
}

static void remove_originals(struct user *u, struct lb_env *env, const struct move *moves, uint32_t count)
{
	user_grace(u);
	for (const struct move *m = moves; m < moves + count; m++)
		for (uint64_t word = catch_up(env, m); word && !lb_conn_remove(env, m->from, word);)
			word = catch_up(env, m);
}

uint32_t user_flows_groups(const struct user *u)
{
	return 1U << (31 - __builtin_clz(u->groups | u->old_groups));
}

/* False: some entries are still misplaced, because new flows have filled their groups. */
static bool move_all(struct user *u, struct move *moves)
{
	struct lb_env env = {&u->layout.director};
	uint32_t count = 0;
	bool all = true;

	for (uint32_t group = 0; group < user_flows_groups(u); group++) {
		for (uint64_t used = lb_read_once(&env.tables->tags[group]) & LB_BYTES(0x80); used; used &= used - 1) {
			struct move *m = &moves[count];
			struct lb_conn6 whole = {0};

			m->from = group * LB_CONN_WAYS + lb_tags_way(used);
			if (!read_misplaced(&env, m, &whole))
				continue;
			if (!write_copy(&env, &m->copy, &whole)) {
				all = false;
				continue;
			}
			catch_up(&env, m);
			count++;
		}
		if (count > MOVES_MAX - LB_CONN_WAYS) {
			remove_originals(u, &env, moves, count);
			count = 0;
		}
	}
	remove_originals(u, &env, moves, count);
	return all;
}

void user_flows_resize(struct user *u, uint32_t groups)
{
	const size_t size = MOVES_MAX * sizeof(struct move);
	struct move *moves = groups != u->groups || u->old_groups ? table_memory_map(size) : NULL;

	if (!moves)
		return;
	if (groups != u->groups) {
		u->old_groups |= u->groups;
		user_publish(u);
		u->groups = groups;
		__atomic_store_n(&u->layout.director.director->group_mask, groups - 1, __ATOMIC_SEQ_CST);
		user_grace(u);
	}
	if (move_all(u, moves)) {
		u->old_groups = 0;
		user_publish(u);
		user_memory_fit_flows(u);
	}
	munmap(moves, size);
}

/* used: entries that are about to be added. */
static uint32_t groups_wanted(const struct user *u, uint64_t used)
{
	const struct lb_director_tables *t = &u->layout.director;
	const uint64_t room = (uint64_t)u->groups * LB_CONN_WAYS;
	uint32_t groups = u->groups_min;

	for (uint32_t group = 0; group < u->groups; group++)
		used += lb_tags_used(lb_read_once(&t->tags[group]));
	if (used <= room / GROW_ABOVE && used >= room / SHRINK_BELOW)
		return u->groups;
	while (groups < t->groups && (uint64_t)groups * LB_CONN_WAYS / RESIZED_BELOW < used)
		groups *= 2;
	return groups;
}

void user_flows_work(struct user *u, uint64_t now_ns)
{
	struct lb_director_tables *t = &u->layout.director;
	const uint32_t groups = user_flows_groups(u);

	if (now_ns - u->swept_ns >= SWEEP_NS) {
		u->swept_ns = now_ns;
		director_sweep(t, u->next_part++ % SWEEP_PARTS * (groups / SWEEP_PARTS), groups / SWEEP_PARTS, now_ns);
		director_collect(t, now_ns);
		u->collected = true;
	}
	user_flows_resize(u, groups_wanted(u, 0));
}

/* Counting the entries reads all tags, so small imports share one count. */
int user_flows_open(struct dataplane *dp, size_t imports, struct copies *copies)
{
	struct user *u = user_of(dp);

	if (!u->directs)
		return -ENODATA;
	if (u->collected)
		user_grace(u);
	u->collected = false;
	u->imported += imports;
	if (u->old_groups || u->imported > u->groups / 2) {
		user_flows_resize(u, groups_wanted(u, 2 * imports));
		u->imported = 0;
	}
	copies->tables = &u->layout;
	copies->server_added = user_server_added;
	copies->context = u;
	return u->old_groups ? -EAGAIN : 0;
}
