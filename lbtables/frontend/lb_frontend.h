/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_FRONTEND_LB_FRONTEND_H
#define FL_LBTABLES_FRONTEND_LB_FRONTEND_H
/*
 * From a frontend (address, port, protocol) to its port word.
 *
 * A port that is the same at all addresses has its word in ports[]. A port that differs by address has
 * a struct lb_port_list there, and its words lie in an immutable list in the access table:
 *
 *   | 0, 2n | address 1 | ... | address n | word 1 | ... | word n |
 *
 * Addresses ascend, in host order. Address 0 stands for all addresses that the list does not name. The
 * first row is the head of a list of access rules, so that version 0.1.0 can still adopt the tables.
 *
 * In a list, target port 0 stands for the published port, so that all ports of a range can share one list.
 *
 * A list's ring is 0, like that of an unpublished port, so only packets for such ports test for a list.
 */
#include "lbtables/mesh/lb_backend.h"
#include "lbtables/lb_env.h"

/* The word of an address in a list; 0: the port is not published there. In place of its ring, list_word has the published port. */
lb_cold uint64_t lb_frontend_search(struct lb_env *env, uint64_t list_word, uint32_t addr_be)
{
	union lb_port_word u = {.word = list_word};
	const uint32_t first = u.list.unit * (uint32_t)LB_ACCESS_UNIT + 1, address = LB_BE32(addr_be);
	const struct lb_access *row;
	uint32_t at = first, count = u.list.count;

	if (!env)
		return 0;
	for (int i = 0; i < LB_FRONTEND_STEPS && count > 1; i++) {
		const uint32_t half = count / 2;

		row = lb_env_access(env, at + half);
		if (row && row->key <= address)
			at += half;
		count -= half;
	}
	row = lb_env_access(env, at);
	if (row && row->key != address) {
		at = first;
		row = lb_env_access(env, at);
		if (row && row->key)
			return 0;
	}
	__asm__ __volatile__("" : "+r"(u.word)); /* else clang keeps its fields on the stack */
	row = row ? lb_env_access(env, at + u.list.count) : row;
	return row ? (uint64_t)(row->value | ((uint16_t)row->value ? 0U : lb_swap16((uint16_t)u.word))) << 32 | row->key : 0;
}

lb_inline uint64_t lb_frontend_find(struct lb_env *env, uint64_t list_word, uint32_t addr_be, uint32_t index)
{
	return lb_frontend_search(env, list_word | index, addr_be);
}

/* What ports[] holds; 0: the port is published at no address. */
lb_inline uint64_t lb_port_word(struct lb_env *env, uint32_t index)
{
	const struct lb_port *port = lb_env_port(env, index);

	return port ? lb_read_once((const uint64_t *)port) : 0;
}

/* A frontend's entry, read as the one word as which it is published. ring 0: none. */
lb_inline struct lb_port lb_port_read(struct lb_env *env, uint32_t index, uint32_t addr_be)
{
	union lb_port_word u = {.word = lb_port_word(env, index)};

	if (__builtin_expect(lb_port_is_list(u.word), 0))
		u.word = lb_frontend_find(env, u.word, addr_be, index);
	return u.port;
}

/* The same for the address of a via, which only a list needs. */
lb_inline struct lb_port lb_port_read_via(struct lb_env *env, uint32_t index, uint32_t via_id)
{
	union lb_port_word u = {.word = lb_port_word(env, index)};

	if (__builtin_expect(lb_port_is_list(u.word), 0)) {
		const struct lb_via *via = lb_env_via(env, via_id);

		u.word = via ? lb_frontend_find(env, u.word, via->addr_be, index) : 0;
	}
	return u.port;
}
#endif
