// SPDX-License-Identifier: BSD-2-Clause
/* What the tables show of the servers. */
#include <stdlib.h>

#include "agent/show/doctor/facts.h"
#include "agent/show/show.h"
#include "lbtables/director/lb_director_host.h"

static int compare_hops(const void *a, const void *b)
{
	return ip_address_compare(*(const struct ip_address *)a, *(const struct ip_address *)b);
}

static uint32_t count_next_hops(const struct server_list *list, bool ipv6)
{
	struct ip_address *hops = calloc(list->count, sizeof(*hops));
	uint32_t listed = 0, count = 0;

	if (!hops)
		return 0;
	for (const struct server_row *row = list->rows; row < list->rows + list->count; row++)
		if (row->entry.ifindex && ip_address_is6(row->real) == ipv6)
			hops[listed++] = row->gateway;
	qsort(hops, listed, sizeof(*hops), compare_hops);
	for (uint32_t i = 0; i < listed; i++)
		count += !i || !ip_address_equals(hops[i], hops[i - 1]);
	free(hops);
	return count;
}

static uint32_t neighbour_limit(int version, int number)
{
	char line[32];

	facts_read_line(line, sizeof(line), "/proc/sys/net/ipv%d/neigh/default/gc_thresh%d", version, number);
	return (uint32_t)strtoul(line, NULL, 10);
}

static struct neighbour_facts neighbours_of(const struct server_list *list, int version)
{
	return (struct neighbour_facts){count_next_hops(list, version == 6), neighbour_limit(version, 2),
					neighbour_limit(version, 3)};
}

static void count_handshakes(struct handshake_facts *by_id, const struct lb_director_tables *t)
{
	const uint32_t now = (uint32_t)(show_now_ns() >> LB_TICK_SHIFT);

	for (uint32_t i = 0; i < t->groups * LB_CONN_WAYS; i++) {
		const uint64_t word = lb_read_once(&t->tags[i / LB_CONN_WAYS]) ? lb_read_once(&t->conns[i].word) : 0;
		struct handshake_facts *server = &by_id[lb_conn_server(word)];
		const int32_t idle = lb_conn_idle(word, now);

		if ((word & LB_CONN_KIND) != LB_CONN_LIVE || idle >= LB_TICKS_REST)
			continue;
		if (word & (LB_CONN_ANSWERED | LB_CONN_ESTABLISHED))
			server->answered++;
		else if (idle >= LB_TICKS_SETTLED)
			server->stalled++;
	}
}

void facts_of_servers(struct facts *facts, const struct dp_view *view, const struct names *names, const char *run_dir)
{
	if (server_list_read(&facts->servers, view, names, run_dir) || !facts->servers.count)
		return;
	facts->neighbours = neighbours_of(&facts->servers, 4);
	facts->neighbours6 = neighbours_of(&facts->servers, 6);
	facts->handshakes = calloc(LB_SERVERS_MAX, sizeof(*facts->handshakes));
	if (!facts->handshakes)
		return;
	count_handshakes(facts->handshakes, &dp_view_tables(view)->director);
	for (const struct server_row *row = facts->servers.rows; row < facts->servers.rows + facts->servers.count; row++)
		if (row->entry.forward == LB_FORWARD_NAT && ip_address_equals(row->gateway, row->real))
			facts->handshakes[row->id].gateway = row->source;
}
