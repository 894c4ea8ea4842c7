/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_DIRECTOR_ENTRIES_H
#define FL_LBTABLES_DIRECTOR_ENTRIES_H
/* The flow table as the daemon uses it, beside the programs. It defines struct lb_env, so a file includes no other target. */
#include "lbtables/director/director.h"

struct lb_env {
	struct lb_director_tables *tables;
	struct lb_directed6 directed6;
};
#define LB_ENV_DIRECTED6(env) (&(env)->directed6)
#define LB_ENV_DIRECTOR(env)  ((env)->tables)
#include "lbtables/director/lb_director_env_tables.h"

/* Only packets are counted. */
lb_inline void lb_env_count(struct lb_env *env, uint32_t reason)
{
	(void)env;
	(void)reason;
}

/* after the accessors */
#include "lbtables/director/lb_conn_insert.h"

struct entry {
	struct lb_conn conn;
	struct lb_conn6 whole;
	uint32_t index;
};

/* False: it is free, or is being replaced. */
static inline bool entry_read(const struct lb_director_tables *t, uint32_t index, struct entry *e)
{
	const struct lb_conn *at = &t->conns[index];

	*e = (struct entry){.index = index};
	e->conn.addrs = lb_read_once(&at->addrs);
	e->conn.ports = lb_read_once32(&at->ports);
	e->conn.word = LB_ONCE(at->word);
	e->conn.to_addrs = lb_read_once(&at->to_addrs);
	e->conn.to_ports = lb_read_once32(&at->to_ports);
	if ((e->conn.word & LB_CONN_IPV6) && t->ipv6.conns)
		e->whole =
		    (struct lb_conn6){lb_addr6_read(&t->ipv6.conns[index].client), lb_addr6_read(&t->ipv6.conns[index].source)};
	return e->conn.word && lb_conn_has_key(at, &e->conn);
}

static inline bool entry_find(struct lb_env *env, struct entry key, struct entry *found)
{
	struct lb_lookup l = {.conn = key.conn};

	env->directed6.flow = key.whole;
	env->directed6.found = (struct lb_conn6){0};
	if (!lb_conn_find(env, &l))
		return false;
	*found = (struct entry){l.conn, l.conn.word & LB_CONN_REPLY ? env->directed6.found : env->directed6.flow, l.index};
	return true;
}

/* After a lookup has missed it. */
static inline bool entry_insert(struct lb_env *env, struct entry *e)
{
	struct lb_lookup l = {.conn = e->conn, .hash = lb_conn_hash(env->tables->director, &e->conn)};

	env->directed6.flow = e->whole;
	if (lb_conn_insert(env, &l) != LB_CLAIMED)
		return false;
	e->index = l.index;
	return true;
}

/* The other direction of a translated flow. */
static inline struct entry entry_opposite(const struct entry *e)
{
	return (struct entry){.conn = {.addrs = lb_conn_opposite_addrs(&e->conn),
				       .ports = lb_swap_ports(e->conn.to_ports),
				       .to_addrs = lb_swap_addrs(e->conn.addrs),
				       .to_ports = lb_swap_ports(e->conn.ports),
				       .word = e->conn.word ^ LB_CONN_REPLY},
			      .whole = e->whole};
}
#endif
