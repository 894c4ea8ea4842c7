/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/metrics/servers.h"

#include <stddef.h>

#include "agent/metrics/page.h"

#define FOR_EACH_SERVER(row, list)                                                                         \
	for (const struct server_row *(row) = (list)->rows; (row) < (list)->rows + (list)->count; (row)++) \
		if (!lb_server_is_removed((row)->entry.state) && server_has_series(row))

static void print_states(FILE *page, const struct server_list *list)
{
	static const char info[] = "fairlead_server_info", up[] = "fairlead_server_up";

	page_family(page, info, PAGE_GAUGE, "The server's state, role, way of forwarding and type of health check.");
	FOR_EACH_SERVER (row, list)
		page_count(page, info, 1, "service", row->service, "backend", row->name, "state", row->state, "role",
			   row->backup ? "backup" : "primary", "forward", director_forward_name(row->entry.forward), "check",
			   check_type_names[row->check ? row->check->type : CHECK_NONE], NULL);
	page_family(page, up, PAGE_GAUGE, "0 if the server fails its health check or has no route, else 1.");
	FOR_EACH_SERVER (row, list)
		page_count(page, up, row->entry.ifindex && !(row->check && row->check->health.state == CHECK_DOWN), "service",
			   row->service, "backend", row->name, NULL);
}

static void print_checks(FILE *page, const struct server_list *list)
{
	static const char since[] = "fairlead_server_last_change_timestamp_seconds",
			  duration[] = "fairlead_server_check_duration_seconds";
	static const struct {
		const char *name, *help;
		size_t at;
	} counters[] = {
	    {"fairlead_server_checks_total", "Health checks with a result.", offsetof(struct check_health, runs)},
	    {"fairlead_server_check_failures_total", "Health checks that failed.", offsetof(struct check_health, failures)},
	    {"fairlead_server_checks_skipped_total", "Health checks without a result, because this node had trouble.",
	     offsetof(struct check_health, skipped)},
	    {"fairlead_server_transitions_total", "Times that the health check took the server out or back in.",
	     offsetof(struct check_health, transitions)},
	};

	page_family(page, since, PAGE_GAUGE, "When the server's health last changed.");
	FOR_EACH_SERVER (row, list)
		if (row->check)
			page_count(page, since, (uint64_t)row->check->health.since_ms / 1000, "service", row->service, "backend",
				   row->name, NULL);
	page_family(page, duration, PAGE_GAUGE, "How long the server's last health check took.");
	FOR_EACH_SERVER (row, list)
		if (row->check)
			page_number(page, duration, row->check->health.duration_us / 1e6, "service", row->service, "backend",
				    row->name, NULL);
	for (size_t i = 0; i < sizeof(counters) / sizeof(counters[0]); i++) {
		page_family(page, counters[i].name, PAGE_COUNTER, counters[i].help);
		FOR_EACH_SERVER (row, list)
			if (row->check)
				page_count(page, counters[i].name,
					   *(const uint64_t *)((const char *)&row->check->health + counters[i].at), "service",
					   row->service, "backend", row->name, NULL);
	}
}

static void print_pools(FILE *page, const struct server_list *list)
{
	static const char usable[] = "fairlead_service_usable_servers", ports[] = "fairlead_service_source_ports_used_ratio";
	static const char udp[] = "fairlead_service_udp_info";
	const struct server_pool *end = list->pools + LB_POOLS_MAX;

	page_family(page, usable, PAGE_GAUGE, "Servers that take the service's new connections.");
	for (const struct server_pool *pool = list->pools; pool < end; pool++) {
		if (!pool->ports || !pool_has_series(pool))
			continue;
		page_count(page, usable, pool->primaries, "service", pool->service, "role", "primary", NULL);
		page_count(page, usable, pool->backups, "service", pool->service, "role", "backup", NULL);
	}
	page_family(page, udp, PAGE_GAUGE, "1 for a service of servers with a UDP port, whose flows count as connections.");
	for (const struct server_pool *pool = list->pools; pool < end; pool++)
		if (pool->udp && pool_has_series(pool))
			page_count(page, udp, 1, "service", pool->service, NULL);
	page_family(page, ports, PAGE_GAUGE, "The share of fullnat's source ports in use, at the service's busiest server.");
	for (const struct server_pool *pool = list->pools; pool < end; pool++) {
		double most = -1;

		for (const struct server_row *row = &list->rows[pool->first]; row < &list->rows[pool->first + pool->count]; row++)
			if (row->entry.forward == LB_FORWARD_FULLNAT && row->ports_used > most)
				most = row->ports_used;
		if (pool->ports && most >= 0 && pool_has_series(pool))
			page_number(page, ports, most, "service", pool->service, NULL);
	}
}

static void print_flows(FILE *page, const struct server_list *list, const struct lb_director_tables *tables)
{
	static const char used[] = "fairlead_server_flow_entries", max[] = "fairlead_server_flow_entries_max";
	uint64_t active = 0, inactive = 0;

	for (const struct server_row *row = list->rows; row < list->rows + list->count; row++) {
		const uint64_t entries = row->entry.forward < LB_FORWARD_DR ? 2 : 1;

		active += entries * row->active;
		inactive += entries * row->inactive;
	}
	page_family(page, used, PAGE_GAUGE, "Entries of the servers' flow table in use. A translated flow has two.");
	page_count(page, used, active, "state", "active", NULL);
	page_count(page, used, inactive, "state", "inactive", NULL);
	page_family(page, max, PAGE_GAUGE, "Capacity of the servers' flow table.");
	page_count(page, max, (uint64_t)tables->groups * LB_CONN_WAYS, NULL);
}

void servers_metrics_print(FILE *page, const struct server_list *list, const struct lb_director_tables *tables)
{
	if (!list->pools)
		return;
	print_states(page, list);
	print_checks(page, list);
	print_pools(page, list);
	print_flows(page, list, tables);
}
