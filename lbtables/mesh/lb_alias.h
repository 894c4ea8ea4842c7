/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_MESH_LB_ALIAS_H
#define FL_LBTABLES_MESH_LB_ALIAS_H
/*
 * Flow lookup under the client's own port and under its aliases.
 *
 * A task sees (client, client port, target port). A proxy or a NAT uses one port towards several
 * frontend addresses at once, and two of these connections may reach the same task. The second then gets
 * another port in the task's eyes: its own plus an offset, modulo 65,536. The offset is a keyed hash of
 * the client, the frontend and an index from 1 to LB_ALIAS_MAX, and the flow holds the index. No table
 * stores aliases, so none can be forgotten or outlive its flow.
 *
 * Release 6699dbd stored its aliases in a map. That map is only read now, for the connections it left.
 */
#include "lbtables/mesh/lb_flow.h"

enum { LB_ALIAS_PORT_MIN = 1024 }; /* servers trust lower ports */

lb_inline uint16_t lb_alias_offset(const struct lb_config *config, uint32_t client_be, uint32_t addr_be, uint16_t port_be,
				   uint32_t index)
{
	const uint64_t frontend = lb_table_hash(config->table_key, (uint64_t)addr_be << 32 | (uint32_t)port_be << 16 | index);

	return (uint16_t)lb_table_hash(config->table_key, frontend << 32 | client_be);
}

/* The client's port behind an alias that 6699dbd stored; 0: key has no such alias. */
lb_inline uint16_t lb_alias_stored_port(struct lb_env *env, uint64_t key, uint16_t target_port_be)
{
	const struct lb_alias_key alias_key = {.flow = key, .port_be = target_port_be, .side = 1};
	struct lb_alias alias = {0};

	return LB_ENV_IPV6(env) || lb_env_alias_get(env, &alias_key, &alias) ? 0 : alias.port_be;
}

/* The client's own port of an aliased flow. */
lb_cold uint16_t lb_alias_client_port(struct lb_env *env, uint64_t key, uint64_t value, uint16_t target_port_be)
{
	const struct lb_config *config;
	const struct lb_via *via;
	uint16_t port_be;

	if (!env)
		return 0;
	port_be = lb_alias_stored_port(env, key, target_port_be);
	config = lb_env_config(env);
	via = lb_env_via(env, lb_flow_via(value));
	if (port_be || !config || !via)
		return port_be;
	return lb_swap16(
	    (uint16_t)(lb_swap16(lb_flow_client_port(key)) - lb_alias_offset(config, lb_flow_client(key), via->addr_be,
									     lb_flow_port(value), lb_alias_index(env, value))));
}

lb_cold int lb_alias_compute(struct lb_env *env, struct lb_arrival *a, uint32_t index)
{
	const struct lb_config *config = env ? lb_env_config(env) : (const struct lb_config *)0;
	uint16_t port;

	if (!config || !a)
		return 0;
	port = (uint16_t)(lb_swap16(a->sport_be) + lb_alias_offset(config, a->saddr_be, a->daddr_be, a->dport_be, index));
	a->key = lb_flow_key_port(a->key, lb_swap16(port));
	a->alias = index << LB_FLOW_ALIAS_SHIFT | LB_FLOW_ALIASED;
	return port >= LB_ALIAS_PORT_MIN && !lb_alias_stored_port(env, a->key, a->port.target_port_be);
}

/* Sets a->key and a->alias for an alias index; 0 is the client's own port. False: that alias is unusable. */
lb_inline bool lb_alias_choose(struct lb_env *env, struct lb_arrival *a, uint32_t index)
{
	a->key = lb_flow_key(a->saddr_be, a->sport_be, a->task, a->proto == LB_PROTO_UDP);
	a->alias = 0;
	return !index || lb_alias_compute(env, a, index);
}

/* Sets a->key for the alias that 6699dbd stored for this connection. 0: it stored none. */
lb_cold int lb_alias_choose_stored(struct lb_env *env, struct lb_arrival *a)
{
	struct lb_alias_key alias_key = {0};
	struct lb_alias alias = {0};

	if (!env || !a)
		return 0;
	alias_key.flow = lb_flow_key(a->saddr_be, a->sport_be, a->task, a->proto == LB_PROTO_UDP);
	alias_key.addr_be = a->daddr_be;
	alias_key.port_be = a->dport_be;
	if (lb_env_alias_get(env, &alias_key, &alias))
		return 0;
	a->key = lb_flow_key_port(alias_key.flow, alias.port_be);
	a->alias = LB_FLOW_ALIASED; /* index 0: whatever those bits of the flow are */
	return lb_alias_stored_port(env, a->key, a->port.target_port_be) == a->sport_be;
}

/* What has a->key and the packet's target port. Ordered by how much it matters. */
enum lb_seek {
	LB_SEEK_NOTHING = 0,
	LB_SEEK_STALE,  /* a flow of another connection, which has ended or expired */
	LB_SEEK_TAKEN,  /* a live flow of another connection */
	LB_SEEK_CLOSED, /* the packet's own flow */
	LB_SEEK_OPEN,
};

/* enum lb_seek of the flow that was last read, which has a->key. */
lb_cold int lb_flow_classify(struct lb_env *env, const struct lb_arrival *a, uint64_t value)
{
	const struct lb_config *config;
	const struct lb_via *via;
	struct lb_port port;
	uint32_t alias_mask, now;

	if (!env || !a)
		return LB_SEEK_NOTHING;
	config = lb_env_config(env);
	via = lb_env_via(env, lb_flow_via(value));
	if (!config || !via)
		return LB_SEEK_NOTHING;
	alias_mask = (a->alias >> LB_FLOW_ALIAS_SHIFT ? lb_alias_max(env) << LB_FLOW_ALIAS_SHIFT : 0) | LB_FLOW_ALIASED;
	if (lb_flow_port(value) == a->dport_be && via->addr_be == a->daddr_be && (value & alias_mask) == a->alias &&
	    !lb_flow_collides(lb_packet6(env)))
		return lb_flow_is_open(value) ? LB_SEEK_OPEN : LB_SEEK_CLOSED;
	port = lb_flow_published(env, a->key, value);
	/* A port that is not published now may be again, and its replies look the same then. */
	if (port.ring && port.target_port_be != a->port.target_port_be)
		return LB_SEEK_NOTHING;
	now = lb_env_ticks(env);
	/* The task's reset for that other connection is on its way, and needs the flow. */
	if (lb_flow_awaits_reset(value, now))
		return LB_SEEK_TAKEN;
	return lb_flow_rank(config, a->key, value, now) >= LB_RANK_CLOSED ? LB_SEEK_STALE : LB_SEEK_TAKEN;
}

/* Returns seen, or the kind of a flow in the bucket that matters more, and then sets a->value. */
lb_inline int lb_flow_seek_in(struct lb_env *env, struct lb_arrival *a, const struct lb_flow_bucket *bucket, int seen)
{
	struct lb_packet6 *p6 = lb_packet6(env);

	for (uint32_t i = 0; bucket && i < LB_WAYS; i++) {
		const uint64_t value = lb_flow_read(p6, bucket, i, a->key);
		const int kind = value ? lb_flow_classify(env, a, value) : LB_SEEK_NOTHING;

		if (kind > seen) {
			seen = kind;
			a->value = value;
			if (p6)
				p6->collides = lb_flow_collides(p6);
		}
	}
	return seen;
}

/* Looks a->key up and sets a->value and a->spilled: enum lb_seek. Changes no flow. */
lb_cold int lb_flow_seek(struct lb_env *env, struct lb_arrival *a)
{
	const struct lb_config *config;
	uint64_t value;
	int seen, kind;

	if (!env || !a)
		return LB_SEEK_NOTHING;
	config = lb_env_config(env);
	if (!config)
		return LB_SEEK_NOTHING;
	a->spilled = false;
	seen = lb_flow_seek_in(env, a, lb_flow_bucket_of(env, config, a->key), LB_SEEK_NOTHING);
	if (!seen)
		seen = lb_flow_seek_in(env, a, lb_flow_bucket_before(env, config, a->key), seen);
	/* A flow whose port is not published may have another target port, and must not hide a spilled one. */
	if (seen >= LB_SEEK_CLOSED || (seen && lb_flow_published(env, a->key, a->value).ring))
		return seen;
	value = lb_flow_spilled(env, a->key, a->port.target_port_be);
	kind = value ? lb_flow_classify(env, a, value) : LB_SEEK_NOTHING;
	if (kind < seen)
		return seen;
	a->value = value;
	a->spilled = value != 0;
	return kind;
}

/* May the task have this connection although the key's bucket does not: under an alias, spilled or evicted? */
lb_inline bool lb_flow_may_be_elsewhere(struct lb_env *env, uint64_t key)
{
	return lb_marks(env, lb_flow_task(key)) || lb_env_has_aliases(env) || lb_flow_may_be_spilled(env, key) ||
	       lb_flow_may_be_evicted(env, key);
}

lb_inline bool lb_flow_bucket_has(const struct lb_flow_bucket *bucket, uint64_t key)
{
#pragma GCC unroll 8
	for (int i = 0; i < LB_WAYS; i++)
		if (lb_read_once(&bucket->way[i].key) == key)
			return true;
	return false;
}

/* Has no flow of the task this key, and no flow the key's connection? bucket: the key's. */
lb_inline bool lb_flow_is_absent(struct lb_env *env, const struct lb_config *config, const struct lb_flow_bucket *bucket,
				 uint64_t key)
{
	return !lb_flow_bucket_has(bucket, key) && !lb_flow_resizing(env, config) && !lb_flow_may_be_elsewhere(env, key);
}

/*
 * The packet's own flow at a->task, under whichever port: LB_SEEK_OPEN, LB_SEEK_CLOSED or
 * LB_SEEK_NOTHING. A connection has one flow, because a new one of the same name reuses a closed flow.
 */
lb_inline int lb_flow_find(struct lb_env *env, struct lb_arrival *a)
{
	const uint64_t marks = lb_marks(env, a->task) | 1;
	int seen;

	for (uint32_t index = 0; index <= lb_alias_max(env) && marks >> index; index++) {
		seen = lb_alias_choose(env, a, index) ? lb_flow_seek(env, a) : LB_SEEK_NOTHING;
		if (seen >= LB_SEEK_CLOSED)
			return seen;
	}
	if (LB_ENV_IPV6(env) || !lb_env_has_aliases(env) || !lb_alias_choose_stored(env, a))
		return LB_SEEK_NOTHING;
	seen = lb_flow_seek(env, a);
	return seen >= LB_SEEK_CLOSED ? seen : LB_SEEK_NOTHING;
}
#endif
