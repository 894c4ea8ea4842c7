/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_FRONTEND_LB_ACCESS_H
#define FL_LBTABLES_FRONTEND_LB_ACCESS_H
/*
 * Who may reach a published port. The entry node asks, for each packet, because it keeps nothing of
 * connections: a rule holds for open ones as well. struct lb_access says how the rows lie; they are
 * made by access.h. Asked only for ports that refer to any.
 */
#include "lbtables/frontend/lb_client6.h"

/* The value of the row that a client falls under: its rule, and LB_ACCESS_DROP. What leads past the
 * table lets nobody in. */
lb_cold uint32_t lb_access_rule(struct lb_env *env, uint32_t unit, uint32_t client_be,
				uint32_t addr_be)
{
	const uint32_t client = LB_BE32(client_be);
	const struct lb_access *row = (const struct lb_access *)0;
	uint32_t at = unit * LB_ACCESS_UNIT, count = 0;

	if (!env)
		return LB_ACCESS_DROP;
	for (int i = 0; i < LB_ACCESS_LISTS_MAX; i++) {
		row = lb_env_access(env, at++);
		if (!row)
			return LB_ACCESS_DROP;
		count = row->value;
		if (!row->key || row->key == addr_be)
			break;
		at += count;
	}
	if (!count)
		return LB_ACCESS_DROP;
	if (LB_ENV_IPV6(env))
		return lb_access6_row(env, at, count);
	for (int i = 0; i < LB_ACCESS_STEPS && count > 1; i++) {
		const uint32_t half = count / 2;

		row = lb_env_access(env, at + half);
		if (!row)
			return LB_ACCESS_DROP;
		if (row->key <= client)
			at += half;
		count -= half;
	}
	row = lb_env_access(env, at);
	return row ? row->value : LB_ACCESS_DROP;
}

enum lb_refusal {
	LB_REFUSE_NOBODY = 0,
	LB_REFUSE_CLIENT,
	LB_REFUSE_ADDRESS, /* the port is not published there: the kernel's, whoever asks */
};

/* Is this client kept out? enum lb_refusal. What other nodes and their tasks ask for comes from a
 * node's address: rules are not about them. */
lb_cold int lb_access_refuses(struct lb_env *env, uint32_t unit, uint32_t client_be,
			      uint32_t addr_be)
{
	const struct lb_access *nodes;
	uint32_t rule;

	if (!env)
		return LB_REFUSE_CLIENT;
	if (LB_ENV_HAIRPIN(env))
		return LB_REFUSE_NOBODY;
	rule = lb_access_rule(env, unit, client_be, addr_be);
	if (!(rule & LB_ACCESS_DROP))
		return LB_REFUSE_NOBODY;
	if (rule == LB_ACCESS_ELSEWHERE)
		return LB_REFUSE_ADDRESS;
	if (LB_ENV_IPV6(env))
		return !(lb_client6_flags(env) & LB_ADDRESS6_NODE);
	nodes = lb_env_access(env, 0);
	unit = nodes ? lb_read_once32(&nodes->value) : 0;
	return !unit || (lb_access_rule(env, unit, client_be, 0) & LB_ACCESS_DROP) != 0;
}

/* enum lb_refusal. Most ports have no rules: they cost one test. */
lb_inline int lb_access_keeps_out(struct lb_env *env, struct lb_port *port, uint32_t client_be,
				  uint32_t addr_be)
{
	union {
		struct lb_port port;
		uint64_t word;
	} u = {.port = *port};
	const int refusal =
	    port->access ? lb_access_refuses(env, port->access, client_be, addr_be) : 0;

	if (refusal)
		return refusal;
	/* Past the call it is one word again, and not a place on BPF's stack for each field. */
	__asm__("" : "+r"(u.word));
	*port = u.port;
	return LB_REFUSE_NOBODY;
}
#endif
