// SPDX-License-Identifier: BSD-2-Clause
#include "lbtables/events/open_flows.h"

#include <stdlib.h>

#include "lbtables/packet/lb_addr6.h"
#include "lbtables/packet/lb_hash.h"

enum { FIRST_ROOM = 1024 };

static uint32_t *bucket_of(const struct open_flows *all, const struct lb_conn *conn)
{
	return &all->buckets[lb_flow_hash_words(all->secret, conn->addrs, conn->ports) & (all->room - 1)];
}

static bool has_key(const struct open_flow *flow, const struct lb_conn *conn, const struct lb_conn6 *whole)
{
	if (flow->conn.addrs != conn->addrs || flow->conn.ports != conn->ports || ((flow->conn.word ^ conn->word) & LB_CONN_UDP))
		return false;
	return lb_addr6_equal(flow->whole.client, whole->client);
}

struct open_flow *open_flows_find(const struct open_flows *all, const struct lb_conn *conn, const struct lb_conn6 *whole)
{
	for (uint32_t index = all->room ? *bucket_of(all, conn) : 0; index; index = all->at[index].next)
		if (has_key(&all->at[index], conn, whole))
			return &all->at[index];
	return NULL;
}

static void link_flow(struct open_flows *all, uint32_t index)
{
	uint32_t *bucket = bucket_of(all, &all->at[index].conn);

	all->at[index].next = *bucket;
	*bucket = index;
}

/* Only while no place is free. */
static bool grow(struct open_flows *all)
{
	const uint32_t room = all->room ? 2 * all->room : FIRST_ROOM;
	uint32_t *buckets = room <= OPEN_FLOWS_MAX ? calloc(room, sizeof(*buckets)) : NULL;
	struct open_flow *at = buckets ? reallocarray(all->at, room + 1, sizeof(*at)) : NULL;

	if (!at) {
		free(buckets);
		return false;
	}
	free(all->buckets);
	all->buckets = buckets;
	all->at = at;
	all->room = room;
	for (uint32_t index = 1; index <= all->end; index++)
		link_flow(all, index);
	return true;
}

struct open_flow *open_flows_add(struct open_flows *all, const struct lb_conn *conn, const struct lb_conn6 *whole)
{
	uint32_t index = all->first_free;

	if (index)
		all->first_free = all->at[index].next;
	else if (all->end < all->room || grow(all))
		index = ++all->end;
	else
		return NULL;
	all->at[index] = (struct open_flow){.conn = *conn, .whole = *whole};
	link_flow(all, index);
	all->count++;
	return &all->at[index];
}

void open_flows_remove(struct open_flows *all, struct open_flow *flow)
{
	const uint32_t index = (uint32_t)(flow - all->at);
	uint32_t *link = bucket_of(all, &flow->conn);

	while (*link != index)
		link = &all->at[*link].next;
	*link = flow->next;
	*flow = (struct open_flow){.next = all->first_free};
	all->first_free = index;
	all->count--;
}

void open_flows_clear(struct open_flows *all)
{
	free(all->at);
	free(all->buckets);
	*all = (struct open_flows){.secret = {all->secret[0], all->secret[1]}};
}
