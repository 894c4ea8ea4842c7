// SPDX-License-Identifier: BSD-2-Clause
/* Facts about the servers. It sends nothing to them: the flow table has the evidence. */
#include <stdlib.h>

#include "agent/show/doctor/facts.h"
#include "agent/show/show.h"
#include "lbtables/director/lb_director_host.h"

static int compare_words(const void *a, const void *b)
{
	const uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

	return (x > y) - (x < y);
}

static uint32_t count_next_hops(const struct server_list *list)
{
	uint32_t *hops = calloc(list->count, sizeof(*hops)), count = 0;

	if (!hops)
		return 0;
	for (uint32_t i = 0; i < list->count; i++)
		hops[i] = list->rows[i].entry.ifindex ? list->rows[i].entry.gateway_be : 0;
	qsort(hops, list->count, sizeof(*hops), compare_words);
	for (uint32_t i = 0; i < list->count; i++)
		count += hops[i] != (i ? hops[i - 1] : 0);
	free(hops);
	return count;
}

static uint32_t neighbour_limit(int number)
{
	char line[32];

	facts_read_line(line, sizeof(line), "/proc/sys/net/ipv4/neigh/default/gc_thresh%d", number);
	return (uint32_t)strtoul(line, NULL, 10);
}

static void count_handshakes(struct handshake_facts *by_id, const struct lb_director_tables *t)
{
	const uint32_t now = (uint32_t)(show_now_ns() >> LB_TICK_SHIFT);

	for (uint32_t i = 0; i < t->groups * LB_CONN_WAYS; i++) {
		const uint64_t word = lb_read_once(&t->tags[i / LB_CONN_WAYS]) ? lb_read_once(&t->conns[i].word) : 0;
		struct handshake_facts *server = &by_id[lb_conn_server(word) % LB_SERVERS_MAX];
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
	facts->next_hops = count_next_hops(&facts->servers);
	facts->neighbours_soft_max = neighbour_limit(2);
	facts->neighbours_max = neighbour_limit(3);
	facts->handshakes = calloc(LB_SERVERS_MAX, sizeof(*facts->handshakes));
	if (facts->handshakes)
		count_handshakes(facts->handshakes, &dp_view_tables(view)->director);
}
