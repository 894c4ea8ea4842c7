// SPDX-License-Identifier: BSD-2-Clause
/* Marks the ports that peers must not give out. It goes by the replies' entries, which hold a port even without a client's. */
#include "lbtables/copies/internal.h"
#include "lbtables/director/shares.h"
#include "lbtables/loans/internal.h"

/* Do the peers have the flow with the time of its last packet? */
static bool is_copied(const struct loans *l, struct lb_env *env, const struct entry *flow)
{
	const struct copy_note *note;
	struct entry found;

	if (!entry_find(env, *flow, &found) || found.conn.to_addrs != flow->conn.to_addrs ||
	    found.conn.to_ports != flow->conn.to_ports)
		return false;
	note = notes_find(l->copies, &found);
	return note && note->tick == note_for(&found.conn).tick && note->state == note_for(&found.conn).state;
}

static bool needs_mark(const struct loans *l, struct lb_env *env, const struct entry *flow, uint64_t source_bit, uint32_t port)
{
	const uint32_t now = (uint32_t)(l->copies->now_ns >> LB_TICK_SHIFT);
	const int32_t idle =
	    l->own.head.is_in_doubt ? lb_share_idle(env, flow->conn.word, now) : lb_conn_idle(flow->conn.word, now);

	if (!(l->sources & source_bit) || port < LB_SOURCE_PORT_FIRST || !lb_conn_is_masqueraded(&flow->conn))
		return false;
	if (l->own.head.held & source_bit) /* at any moment a packet may make the flow outlive its copies */
		return !shares_own_has(env, flow);
	return idle < lb_conn_timeout(env, 0, flow->conn.word) && !is_copied(l, env, flow);
}

/* Returns the bit of the flow's target if it has set a mark. */
static uint64_t visit(struct loans *l, struct lb_env *env, const struct entry *reply, uint64_t targets)
{
	const struct entry flow = entry_opposite(reply);
	const uint32_t target = lb_loan_target(&env->tables->servers[lb_conn_server(flow.conn.word)], &flow.conn);
	const struct in6_addr source = l->ipv6 ? address6_unpack(flow.whole.source) : director_mapped((uint32_t)flow.conn.to_addrs);
	const uint32_t port = lb_swap16((uint16_t)flow.conn.to_ports);
	uint32_t mark;

	if (!(targets >> target & 1) || !needs_mark(l, env, &flow, loans_source_bit(&source), port))
		return 0;
	mark = lb_loan_mark(target, source.s6_addr32[3], port);
	l->own.marks[mark / 64] |= 1ULL << mark % 64;
	return 1ULL << target;
}

uint64_t loans_survey(struct loans *l, uint64_t targets)
{
	const uint64_t kind = LB_CONN_LIVE | LB_CONN_UDP | LB_CONN_REPLY | (l->ipv6 ? LB_CONN_SERVER6 : 0U);
	struct lb_env env = {.tables = &l->copies->tables->director};
	uint64_t found = 0;

	if (l->own.head.has_marks)
		memset(l->own.marks, 0, sizeof(l->own.marks));
	for (uint32_t group = 0; targets && group < env.tables->groups; group++) {
		for (uint64_t used = lb_read_once(&env.tables->tags[group]) & LB_BYTES(0x80); used; used &= used - 1) {
			struct entry reply;

			if (!entry_read(env.tables, group * LB_CONN_WAYS + lb_tags_way(used), &reply))
				continue;
			if ((reply.conn.word & (LB_CONN_KIND | LB_CONN_SERVER6)) == kind)
				found |= visit(l, &env, &reply, targets);
		}
	}
	l->own.head.has_marks = found != 0;
	return found;
}
