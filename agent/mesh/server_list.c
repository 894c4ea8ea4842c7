// SPDX-License-Identifier: BSD-2-Clause
#include "agent/mesh/server_list.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "dataplane/clock.h"
#include "lbtables/director/ends.h"
#include "lbtables/director/lb_director_host.h"
#include "lbtables/mesh/lb_backend.h"
#include "lbtables/rules/ring.h"

uint32_t server_list_pool_of(const struct lb_tables *t, const struct frontend *f)
{
	if (!(f->port.flags & LB_PORT_SERVERS) || !t->director.director || !f->port.ring || f->port.ring >= t->ring_count)
		return 0;
	return t->settings[f->port.ring].pool % LB_POOLS_MAX;
}

/* Frontends come in the order of their ports, IPv4 first. A service has the same ports in both families. */
static void count_port(struct server_pool *pool, uint32_t index)
{
	if (lb_port_is_ipv6(index) && !pool->ipv6)
		pool->ports = 0;
	pool->ipv6 = lb_port_is_ipv6(index);
	pool->ports += !pool->ports || pool->last_port != index;
	pool->last_port = index;
	*(lb_port_is_udp(index) ? &pool->udp : &pool->tcp) = true;
}

/* Without names, a service is called by its first frontend, as in the metrics. */
static void name_pools(struct server_list *list, const struct lb_tables *t, const struct names *names, bool has_removed)
{
	FRONTENDS_FOR_EACH (t, f) {
		const char *name = names_service_of_frontend(names, t, &f);
		uint32_t id = server_list_pool_of(t, &f);
		struct server_pool *pool;

		if (id)
			count_port(&list->pools[id], f.index);
		else if (name && has_removed) /* backends in namespaces may have replaced its servers */
			id = director_find(&t->director, ring_name(name, strlen(name)));
		pool = &list->pools[id];
		if (!id || *pool->service)
			continue;
		pool->has_tasks = pool->ports && t->settings[f.port.ring].task_share > 1; /* 1: a share of none */
		snprintf(pool->service, sizeof(pool->service), "%.63s", name ? name : frontends_text(t, &f).text);
	}
}

/* No frontend need lead to these. */
static void name_reply_only_pools(struct server_list *list, const struct lb_director_tables *t, const struct names *names)
{
	size_t count;
	const struct names_backend *servers = names_servers(names, &count);

	for (size_t i = 0; i < count; i++) {
		const char *name = servers[i].service;
		const uint32_t id = servers[i].is_reply_only ? director_find(t, ring_name(name, strlen(name))) : 0;

		if (!id)
			continue;
		list->pools[id].is_reply_only = true;
		snprintf(list->pools[id].service, sizeof(list->pools[id].service), "%s", name);
	}
}

/* A drained server stays "drain" when its check fails, because the operator may have stopped it. */
static const char *state_of(const struct lb_server *entry, const struct names_backend *known, bool resets)
{
	switch (entry->state) {
	case LB_SERVER_ACTIVE:
		return entry->ifindex ? "active" : "no-route";
	case LB_SERVER_DRAIN:
		return "drain";
	case LB_SERVER_FAILED:
	case LB_SERVER_CLOSED:
		return !entry->weight || (known && strcmp(known->state, "drain") == 0) ? "drain" : "failed";
	case LB_SERVER_EJECTED:
		return "ejected";
	case LB_SERVER_STANDBY:
		return entry->ifindex ? "standby" : "no-route";
	case LB_SERVER_DOWN:
		return resets && known && strcmp(known->state, "down") != 0 ? "failed" : "down";
	default:
		return "removed";
	}
}

/* A server's inactive flows in a part of the table, and those of them whose ports a new flow may take. */
struct sampled {
	uint16_t inactive, ended;
};

/* A connection counts by its client's entry, which may outlast the other. Only the reply's entry knows of a datagram's answer. */
static bool has_ended(const struct lb_director_tables *t, uint64_t word, uint32_t now)
{
	const uint32_t options = t->pools[t->servers[lb_conn_server(word)].pool % LB_POOLS_MAX].options;

	if (word & LB_CONN_UDP)
		return word & LB_CONN_REPLY ? lb_conn_is_replied(word) : lb_conn_passes_no_reply(word);
	if ((word & LB_CONN_REPLY) || !(word & LB_CONN_CLOSING))
		return false;
	if (lb_conn_is_open(word))
		return (word & LB_CONN_FIN_SERVER) && lb_conn_idle(word, now) >= LB_TICKS_ABANDONED;
	return !(options & LB_POOL_RESTS_PORTS);
}

static void sample_flows(const struct lb_director_tables *t, struct sampled *by_server)
{
	enum { GROUPS_READ = 1 << 14 };
	const uint32_t groups = t->groups < GROUPS_READ ? t->groups : GROUPS_READ;
	const uint32_t now = (uint32_t)(dp_clock_ns(CLOCK_MONOTONIC_COARSE) >> LB_TICK_SHIFT);

	for (uint32_t i = 0; t->conns && i < groups * LB_CONN_WAYS; i++) {
		const uint64_t word = lb_read_once(&t->tags[i / LB_CONN_WAYS]) ? lb_read_once(&t->conns[i].word) : 0;
		struct sampled *server = &by_server[lb_conn_server(word)];

		if ((word & (LB_CONN_LIVE | LB_CONN_BINDING)) != LB_CONN_LIVE)
			continue;
		if (server->inactive == UINT16_MAX || server->ended == UINT16_MAX)
			continue;
		if (lb_conn_load(word) == LB_LOAD_INACTIVE)
			server->inactive++;
		if (has_ended(t, word, now))
			server->ended++;
	}
}

/* The part of the sources' ports that new flows can get. TCP takes any, and UDP those that peers lend (lb_port_share.h). */
static double usable_part(const struct lb_director_tables *t, const struct server_row *row, const struct server_pool *service)
{
	const uint32_t shares = (t->pools[row->entry.pool].options >> LB_POOL_LAST_SHARE_SHIFT) + 1U;
	uint32_t offerers;
	double of_udp;

	if (!t->state) /* the programs are of a release that keeps to its share */
		return 1.0 / shares;
	if (!service->udp)
		return 1;
	offerers = LB_ONCE(t->state->loans.families[ip_address_is6(row->real)].offerers);
	of_udp = (double)(__builtin_popcount(lb_loan_shares(offerers, shares)) ?: 1) / shares;
	return service->tcp ? (1 + of_udp) / 2 : of_udp;
}

/* Each protocol and target port has source ports of its own. This assumes that the flows are spread over them. */
static double ports_used(const struct lb_director_tables *t, const struct server_row *row, const struct server_pool *service,
			 struct sampled sampled)
{
	const double ended = sampled.inactive ? (double)row->inactive * sampled.ended / sampled.inactive : 0;
	const struct lb_pool *pool = &t->pools[row->entry.pool];
	const bool only_tcp_holds = (pool->options & LB_POOL_NO_REPLY) == LB_POOL_NO_REPLY;
	const double held = only_tcp_holds ? row->active : (double)row->active + row->inactive - ended;
	const struct lb_pool6 *pool6 = t->ipv6.pools && ip_address_is6(row->real) ? &t->ipv6.pools[row->entry.pool] : NULL;
	const uint64_t sources = pool6 ? pool6->source_count : pool->source_count;
	uint64_t ports = sources ? 0 : t->director->shared_count;

	for (uint32_t i = 0; i < sources && i < LB_POOL_SOURCES_MAX; i++) {
		const struct in6_addr source = pool6 ? address6_unpack(pool6->sources[i]) : director_mapped(pool->sources_be[i]);

		ports += ip_address_equals(ip_address_of6(source), row->source) ? t->director->shared_count
										: 65536U - LB_SOURCE_PORT_FIRST;
	}
	ports = (uint64_t)((double)ports * usable_part(t, row, service));
	ports *= row->entry.port_be ? (uint32_t)service->tcp + service->udp : service->ports;
	if (!ports || held <= 0 || row->entry.forward != LB_FORWARD_FULLNAT)
		return 0;
	return held < (double)ports ? held / (double)ports : 1;
}

static void read_route(struct server_row *row, const struct lb_director_tables *t)
{
	const struct lb_server6 *route6 = t->ipv6.servers && ip_address_is6(row->real) ? &t->ipv6.servers[row->id] : NULL;

	row->gateway = ip_address_of6(route6 ? address6_unpack(route6->gateway) : director_mapped(row->entry.gateway_be));
	row->source = ip_address_of6(route6 ? address6_unpack(route6->source) : director_mapped(row->entry.source_be));
}

static void describe(struct server_list *list, struct server_row *row, const struct lb_director_tables *t,
		     const struct names *names)
{
	const struct server_pool *pool = &list->pools[row->entry.pool];
	const uint16_t port = ntohs(row->entry.port_be);
	const struct ip_address real = row->real;
	const struct names_backend *known =
	    lb_server_is_removed(row->entry.state) ? NULL : names_server_of(names, pool->service, real, port);
	const uint64_t load = lb_read_once(lb_director_load(t, row->id));
	/* A close may be counted before its open, and then borrows from the upper half. */
	const int32_t active = (int32_t)load, inactive = (int32_t)((load - (uint64_t)(int64_t)active) >> 32);

	row->service = pool->service;
	row->is_reply_only = pool->is_reply_only;
	row->address = known ? known->address : real;
	snprintf(row->name, sizeof(row->name), "%s", ip_endpoint_text(row->address, port).text);
	row->state = state_of(&row->entry, known, t->pools[row->entry.pool].options & LB_POOL_RESETS);
	row->usable = row->entry.state == LB_SERVER_ACTIVE && row->entry.ifindex;
	row->backup = known ? known->backup : row->entry.state == LB_SERVER_STANDBY;
	row->position = known ? known->position : (lb_server_is_removed(row->entry.state) ? 2U : 1U) * LB_SERVERS_MAX + row->id;
	row->active = active > 0 ? (uint32_t)active : 0;
	row->inactive = inactive > 0 ? (uint32_t)inactive : 0;
	if (lb_server_is_removed(row->entry.state))
		return;
	if (row->is_reply_only) {
		row->state = "replies";
		row->usable = false;
		return;
	}
	row->known = known;
	row->outlier = outlier_report_find(&list->outliers, row->service, real, port);
	if (row->outlier && row->outlier->ejected && (lb_server_has_failed(row->entry.state) || row->entry.state == LB_SERVER_DOWN))
		row->state = "ejected";
	row->check = check_verdicts_find(&list->verdicts, row->service, row->address, port);
	if (row->check && row->check->health.state == CHECK_UNCHECKED)
		row->check = NULL;
}

static int compare_rows(const void *a, const void *b)
{
	const struct server_row *x = a, *y = b;
	const uint64_t left = (uint64_t)x->entry.pool << 32 | x->position, right = (uint64_t)y->entry.pool << 32 | y->position;
	const int order = strcmp(x->service, y->service);

	return order ? order : (left > right) - (left < right);
}

/* fo uses the heaviest server alone, and of equals the last in the file. */
static void share_out(struct server_pool *pool, struct server_row *rows, const struct lb_pool *entry)
{
	const bool weighs = entry->scheduler != LB_POOL_LC && (entry->scheduler != LB_POOL_TURN || entry->step);
	const struct server_row *heaviest = NULL;
	double total = 0;

	for (struct server_row *row = rows; row < rows + pool->count; row++) {
		if (!row->usable)
			continue;
		*(row->backup ? &pool->backups : &pool->primaries) += 1;
		row->share = weighs ? row->entry.weight : 1;
		total += row->share;
		if (!heaviest || row->entry.weight >= heaviest->entry.weight)
			heaviest = row;
	}
	for (struct server_row *row = rows; total > 0 && row < rows + pool->count; row++)
		row->share = entry->scheduler == LB_POOL_FO ? row == heaviest : row->share / total;
}

/* By a server's id. On a thread's stack they would stay resident. */
struct flow_counts {
	struct sampled sampled[LB_SERVERS_MAX];
	int32_t corrections[LB_SERVERS_MAX];
};

int server_list_read(struct server_list *list, const struct dp_view *view, const struct names *names, const char *run_dir)
{
	const struct lb_tables *tables = dp_view_tables(view);
	const struct lb_director_tables *t = &tables->director;
	struct flow_counts *counts;
	uint32_t room = 0;
	bool has_removed = false;

	*list = (struct server_list){.outliers = outlier_report_read(run_dir)};
	if (!t->director)
		return 0;
	for (uint32_t id = 1; id < LB_SERVERS_MAX; id++) {
		room += t->servers[id].state != LB_SERVER_FREE;
		has_removed |= lb_server_is_removed(t->servers[id].state);
	}
	list->rows = calloc(room + 1, sizeof(*list->rows));
	list->pools = calloc(LB_POOLS_MAX, sizeof(*list->pools));
	if (!list->rows || !list->pools || check_verdicts_read(run_dir ? run_dir : DP_RUN_DIR, &list->verdicts) == -ENOMEM)
		return -ENOMEM;
	name_pools(list, tables, names, has_removed);
	name_reply_only_pools(list, t, names);
	counts = calloc(1, sizeof(*counts));
	if (!counts)
		return -ENOMEM;
	sample_flows(t, counts->sampled);
	if (t->conns)
		director_correct_active(t, dp_clock_ns(CLOCK_MONOTONIC_COARSE), counts->corrections);
	for (uint32_t id = 1; id < LB_SERVERS_MAX && list->count < room; id++) {
		const struct lb_server entry = t->servers[id];
		struct server_row *row = &list->rows[list->count];

		if (entry.state == LB_SERVER_FREE || entry.pool >= LB_POOLS_MAX)
			continue;
		*row = (struct server_row){.id = id, .entry = entry, .real = ip_address_of6(director_server_address(&entry))};
		read_route(row, t);
		describe(list, row, t, names);
		row->ports_used = ports_used(t, row, &list->pools[entry.pool], counts->sampled[id]);
		row->active = (uint32_t)MAX((int64_t)row->active + counts->corrections[id], 0);
		row->inactive = (uint32_t)MAX((int64_t)row->inactive - counts->corrections[id], 0);
		dp_view_server(view, id, &row->traffic);
		list->count++;
	}
	free(counts);
	qsort(list->rows, list->count, sizeof(*list->rows), compare_rows);
	for (uint32_t i = list->count; i-- > 0;) {
		list->pools[list->rows[i].entry.pool].first = i;
		list->pools[list->rows[i].entry.pool].count++;
	}
	for (uint32_t id = 0; id < LB_POOLS_MAX; id++)
		if (list->pools[id].count)
			share_out(&list->pools[id], &list->rows[list->pools[id].first], &t->pools[id]);
	return 0;
}

int server_list_count_uses(struct server_list *list, const struct dp_view *view)
{
	const struct lb_director_tables *t = &dp_view_tables(view)->director;
	uint32_t *counts = calloc(LB_SERVERS_MAX, sizeof(*counts));

	if (!counts)
		return -ENOMEM;
	if (t->conns)
		director_count_uses(t, dp_clock_ns(CLOCK_MONOTONIC_COARSE), counts);
	for (uint32_t i = 0; i < list->count; i++)
		list->rows[i].uses = counts[list->rows[i].id];
	free(counts);
	return 0;
}

void server_list_free(struct server_list *list)
{
	free(list->rows);
	free(list->pools);
	check_verdicts_free(&list->verdicts);
	outlier_report_free(&list->outliers);
	*list = (struct server_list){0};
}

const struct server_row *server_list_find(const struct server_list *list, uint32_t id)
{
	for (uint32_t i = 0; i < list->count; i++)
		if (list->rows[i].id == id)
			return &list->rows[i];
	return NULL;
}
