/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_MESH_LB_FLOW_ENTRY_H
#define FL_LBTABLES_MESH_LB_FLOW_ENTRY_H
/* One flow (struct lb_flow): its fields, its states, and how readily it gives way. Needs no lb_env. */
#include "lbtables/lb_types.h"
#include "lbtables/packet/lb_hash.h"
#include "lbtables/packet/lb_packet.h"

lb_inline uint64_t lb_flow_key(uint32_t client_be, uint16_t port_be, uint32_t task, bool udp)
{
	return (uint64_t)task << 49 | (uint64_t)udp << 48 | (uint64_t)port_be << 32 | client_be;
}
lb_inline uint32_t lb_flow_task(uint64_t key)
{
	return (uint32_t)(key >> 49);
}
lb_inline bool lb_flow_is_udp(uint64_t key)
{
	return (key >> 48) & 1;
}
lb_inline uint32_t lb_flow_client(uint64_t key)
{
	return (uint32_t)key;
}
lb_inline uint16_t lb_flow_client_port(uint64_t key)
{
	return (uint16_t)(key >> 32);
}
/* The key of the same flow with the client's port replaced. */
lb_inline uint64_t lb_flow_key_port(uint64_t key, uint16_t port_be)
{
	return (key & ~(0xffffULL << 32)) | (uint64_t)port_be << 32;
}

/* One bit of the marks (lb_types.h). */
struct lb_mark {
	uint32_t index;
	uint64_t bit;
};

/* The bit of a flow in the spill filter. Its hash needs no secret: a collision costs one lookup. */
lb_inline struct lb_mark lb_spill_mark(uint64_t key)
{
	const uint32_t hash = lb_table_hash(0xd6e8feb86659fd93ULL, key);

	return (struct lb_mark){LB_TASKS_MAX + hash / 64 % LB_FILTER_WORDS, 1ULL << hash % 64};
}

/* Its bit in the eviction filter. */
lb_inline struct lb_mark lb_eviction_mark(uint64_t key)
{
	const struct lb_mark spill = lb_spill_mark(key);

	return (struct lb_mark){spill.index + LB_FILTER_WORDS, (uint32_t)(spill.bit | spill.bit >> 32)};
}

lb_inline uint64_t lb_flow_value(uint32_t via, uint16_t port_be, uint32_t ticks, uint32_t state)
{
	return (uint64_t)via << 48 | (uint64_t)port_be << 32 | (uint64_t)(ticks & LB_FLOW_TICKS_MASK) << LB_FLOW_STATE_BITS | state;
}
lb_inline uint32_t lb_flow_via(uint64_t value)
{
	return (uint32_t)(value >> 48);
}
lb_inline uint16_t lb_flow_port(uint64_t value)
{
	return (uint16_t)(value >> 32);
}
lb_inline uint32_t lb_flow_ticks(uint64_t value)
{
	return (uint32_t)(value >> LB_FLOW_STATE_BITS) & LB_FLOW_TICKS_MASK;
}
/* With the alias index, so that lb_flow_value keeps it. */
lb_inline uint32_t lb_flow_state(uint64_t value)
{
	return (uint32_t)value & (LB_FLOW_STATE_MASK | LB_FLOW_ALIAS_BITS);
}
lb_inline bool lb_flow_is_closed(uint64_t value)
{
	return (value & LB_FLOW_CLOSED) == LB_FLOW_CLOSED;
}
lb_inline bool lb_flow_is_searched(uint64_t value)
{
	return (value & (LB_FLOW_REPLIED | LB_FLOW_CLOSED)) == LB_FLOW_SEARCHED;
}
/* Does the flow alone show that its task has the connection? */
lb_inline bool lb_flow_is_open(uint64_t value)
{
	return !lb_flow_is_closed(value) && !lb_flow_is_searched(value);
}
/* The same flow at another time, in another state. */
lb_inline uint64_t lb_flow_changed(uint64_t value, uint32_t ticks, uint32_t state)
{
	return lb_flow_value(lb_flow_via(value), lb_flow_port(value), ticks, state);
}
lb_inline uint32_t lb_flow_age(uint64_t value, uint32_t now)
{
	const uint32_t age = (now - lb_flow_ticks(value)) & LB_FLOW_TICKS_MASK;

	/* Another CPU may have read the clock a tick later. */
	return age & ~(uint32_t)((int32_t)(LB_FLOW_TICKS_MASK - 1 - age) >> 31);
}
/* Has a walk just proved that no task has the connection? */
lb_inline bool lb_flow_awaits_reset(uint64_t value, uint32_t now)
{
	return lb_flow_is_searched(value) && lb_flow_age(value, now) <= LB_RECENT_TICKS;
}
/* The same flow, closed so long ago that it takes no late packets: the next one searches. */
lb_inline uint64_t lb_flow_ended(uint64_t value, uint32_t now)
{
	return lb_flow_changed(value, now - LB_RECENT_TICKS - 1, lb_flow_state(value) | LB_FLOW_CLOSED);
}

/* One way's value if it holds key, else 0 (no value is 0: its via is not). Pairs with lb_flow_insert: the first key rules
 * out an older flow's value, and the second a newer one's, whose writer has made the key LB_FLOW_BUSY before. */
lb_inline uint64_t lb_flow_peek(const struct lb_flow *way, uint64_t key)
{
	uint64_t value;

	if (lb_acquire(way, key) != key)
		return 0;
	value = lb_acquire(way, value);
	lb_barrier();
	return lb_read_once(&way->key) == key ? value : 0;
}

/* What a packet does to a flow's state. */
lb_inline uint32_t lb_flow_next_state(uint32_t state, bool udp, uint8_t tcp_flags, bool from_task)
{
	if (udp)
		return from_task ? state | LB_FLOW_REPLIED : state;
	if (tcp_flags & LB_TCP_RST)
		return state | LB_FLOW_CLOSED;
	if (from_task) {
		if (lb_flow_is_searched(state)) /* the task took a SYN cookie's ACK */
			state &= LB_FLOW_ALIAS_BITS;
		state |= LB_FLOW_REPLIED;
		return tcp_flags & LB_TCP_FIN ? state | LB_FLOW_FIN_TASK : state;
	}
	/* A new connection of the same name. An established flow stays so: the SYN may be an old duplicate
	 * or forged, and a half-open flow could be forgotten. */
	if (tcp_flags & LB_TCP_SYN)
		return state & LB_FLOW_CLOSED ? state & LB_FLOW_ALIAS_BITS : state;
	if (state & LB_FLOW_REPLIED)
		state |= LB_FLOW_ESTABLISHED;
	return tcp_flags & LB_TCP_FIN ? state | LB_FLOW_FIN_CLIENT : state;
}

/* Stores a changed value; on a lost race the other writer's news is as good. */
lb_inline void lb_flow_update(struct lb_flow *way, uint64_t old_value, uint64_t new_value)
{
	if (old_value != new_value)
		__sync_val_compare_and_swap(&way->value, old_value, new_value);
}

/* The larger of two numbers below 2^63 without a branch: the verifier would otherwise follow each
 * of the many orders of eight entries. */
lb_inline uint64_t lb_max(uint64_t a, uint64_t b)
{
	uint64_t below = a - b, mask = (uint64_t)((int64_t)below >> 63);

#ifdef __bpf__
	__asm__ __volatile__("" : "+r"(mask));
#endif
	return b + (below & ~mask);
}

enum lb_flow_rank {
	LB_RANK_ESTABLISHED = 1,
	LB_RANK_UDP,
	LB_RANK_HALF_OPEN,
	LB_RANK_CLOSED,
	LB_RANK_EXPIRED,
	LB_RANK_EMPTY,
};

/* How gladly an entry gives way. Only expired and empty ones do so without loss. */
lb_inline enum lb_flow_rank lb_flow_rank(const struct lb_config *config, uint64_t key, uint64_t value, uint32_t now)
{
	uint32_t age = lb_flow_age(value, now);
	uint32_t state = lb_flow_state(value);

	if (!key)
		return LB_RANK_EMPTY;
	if (lb_flow_is_udp(key))
		return age >= config->ticks_udp ? LB_RANK_EXPIRED : LB_RANK_UDP;
	if (!lb_flow_is_open(value))
		return age >= config->ticks_closed ? LB_RANK_EXPIRED : LB_RANK_CLOSED;
	if (!(state & LB_FLOW_ESTABLISHED))
		return age >= config->ticks_new ? LB_RANK_EXPIRED : LB_RANK_HALF_OPEN;
	/* The task has closed and the client does not answer. If it still does, the task's socket
	 * restores the flow (lb_ask.h). */
	if ((state & LB_FLOW_FIN_TASK) && age >= config->ticks_udp)
		return LB_RANK_EXPIRED;
	return LB_RANK_ESTABLISHED;
}
#endif
