// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/apply/old_frontends.h"

#include "lbtables/director/director.h"
#include "lbtables/director/lb_director_host.h"
#include "lbtables/write/frontends.h"

enum {
	GRACE_MS = 5 * 60 * 1000,
	WORK_MS = 2 * 60 * 1000, /* a peer that has applied the change later may send copies of the flows meanwhile */
};

void old_frontends_follow(struct old_frontends *old, uint64_t digest, uint64_t now_ms)
{
	if (digest == old->digest)
		return;
	old->digest = digest;
	old->changed_ms = now_ms;
}

bool old_frontends_are_due(const struct old_frontends *old, uint64_t now_ms)
{
	return old->digest && now_ms >= old->changed_ms + GRACE_MS && now_ms < old->changed_ms + GRACE_MS + WORK_MS;
}

static bool is_published(const struct lb_tables *tables, const struct lb_conn *conn)
{
	const uint16_t port_be = (uint16_t)(conn->ports >> 16);
	const uint32_t index = conn->word & LB_CONN_CLIENT6 ? lb_port_index6(port_be, false) : lb_port_index(port_be, false);

	return frontends_find(tables, index, (uint32_t)(conn->addrs >> 32)).port.ring;
}

/* UDP flows and handshakes expire soon enough. */
static bool is_old(const struct old_frontends *old, const struct lb_tables *tables, const struct lb_conn *conn)
{
	const uint32_t pool = tables->director.servers[lb_conn_server(conn->word)].pool;

	if ((conn->word & LB_CONN_KIND) != LB_CONN_LIVE || !lb_conn_is_open(conn->word))
		return false;
	return !(old->portless[pool / 64] >> pool % 64 & 1) && !is_published(tables, conn);
}

void old_frontends_end_flows(const struct old_frontends *old, struct lb_tables *tables, uint32_t first_group, uint32_t count)
{
	struct lb_director_tables *t = &tables->director;

	for (uint32_t group = first_group; group < t->groups && group - first_group < count; group++) {
		for (uint64_t used = lb_read_once(&t->tags[group]) & LB_BYTES(0x80); used; used &= used - 1) {
			const uint32_t index = group * LB_CONN_WAYS + lb_tags_way(used);
			const struct lb_conn conn = t->conns[index];

			if (is_old(old, tables, &conn))
				director_expire(t, index, conn.word);
		}
	}
}
