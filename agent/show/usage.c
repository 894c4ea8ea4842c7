// SPDX-License-Identifier: BSD-2-Clause
/* `fairlead usage`. */
#include "agent/command/command.h"
#include "agent/show/show.h"
#include "control/base/json_auto.h"
#include "lbtables/write/flows.h"

enum { NOT_COUNTED = -1 };

static void add_table(json_t *all, const char *name, json_int_t used, uint64_t entries, uint64_t bytes)
{
	json_array_append_new(all, json_pack("{ss so sI sI}", "name", name, "used",
					     used == NOT_COUNTED ? json_null() : json_integer(used), "entries", (json_int_t)entries,
					     "bytes", (json_int_t)bytes));
}

static void add_array(json_t *all, const char *name, json_int_t used, uint64_t entries, size_t entry_bytes)
{
	add_table(all, name, used, entries, entries * entry_bytes);
}

static void add_flows(json_t *all, const struct flow_table *table)
{
	const size_t bucket_bytes = table->ipv6 ? sizeof(struct lb_flow_bucket6) : sizeof(struct lb_flow_bucket);
	json_int_t flows = 0;

	for (uint32_t i = 0; i < table->capacity; i++)
		for (int w = 0; w < LB_WAYS; w++)
			flows += lb_read_once(&flow_table_bucket(table, i)->way[w].key) != 0;
	add_table(all, table->ipv6 ? "flows6" : "flows", flows, (uint64_t)table->capacity * LB_WAYS,
		  table->capacity * bucket_bytes);
}

static void add_addresses6(json_t *all, const struct lb_address6 *addresses)
{
	json_int_t used = 0;

	for (uint32_t id = 1; id < LB_ADDRESSES6_MAX; id++)
		used += addresses[id].addr.half[0] != 0;
	add_table(all, "addresses6", used, LB_ADDRESSES6_MAX - 1, LB_ADDRESSES6_MAX * sizeof(*addresses));
}

static void add_mesh(json_t *all, const struct lb_tables *t)
{
	FLOW_TABLES_FOR_EACH (t, table)
		add_flows(all, &table);
	add_array(all, "ports", NOT_COUNTED, lb_tables_port_count(t), sizeof(*t->ports));
	if (t->ipv6.config)
		add_addresses6(all, t->ipv6.addresses);
	add_array(all, "rings", NOT_COUNTED, t->ring_count, sizeof(*t->rings));
	add_array(all, "slots", NOT_COUNTED, t->slot_count, sizeof(*t->slots));
	add_array(all, "backends", NOT_COUNTED, t->backend_count, sizeof(*t->backends));
	add_table(all, "index", NOT_COUNTED, (uint64_t)t->index_buckets * LB_WAYS, t->index_buckets * sizeof(*t->index));
}

static void add_director(json_t *all, const struct lb_director_tables *t, uint32_t servers)
{
	json_int_t conns = 0, pools = 0, cells = 0;

	for (uint32_t i = 0; i < t->groups; i++)
		conns += __builtin_popcountll(lb_read_once(&t->tags[i]) & 0x8080808080808080ULL);
	for (const struct lb_pool *pool = t->pools; pool < t->pools + LB_POOLS_MAX; pool++) {
		pools += pool->name != 0;
		cells += (json_int_t)lb_run_count(pool->members) + lb_run_count(pool->ring);
	}
	add_array(all, "conns", conns, (uint64_t)t->groups * LB_CONN_WAYS,
		  sizeof(*t->conns) + 1 + (t->ipv6.conns ? sizeof(*t->ipv6.conns) : 0));
	add_array(all, "pools", pools, t->pool_count ?: LB_POOLS_MAX, sizeof(*t->pools));
	add_array(all, "servers", servers, t->server_count ?: LB_SERVERS_MAX, sizeof(*t->servers));
	add_array(all, "cells", cells, t->cell_count, sizeof(*t->cells));
}

static void print_tables(const json_t *all)
{
	const json_t *table;
	size_t i;

	printf("%-10s %12s %12s %12s\n", "TABLE", "USED", "ENTRIES", "BYTES");
	json_array_foreach (all, i, table) {
		const json_t *used = json_object_get(table, "used");
		char text[24] = "";

		if (json_is_integer(used))
			snprintf(text, sizeof(text), "%lld", json_integer_value(used));
		printf("%-10s %12s %12lld %12lld\n", json_text(table, "name"), text, json_number_or(table, "entries", 0),
		       json_number_or(table, "bytes", 0));
	}
}

int show_usage(const struct show *s)
{
	AUTO_JSON json_t *all = json_array();
	const uint32_t mtu = s->tables->config->uplink_mtu;
	char uplink[IF_NAMESIZE];

	add_mesh(all, s->tables);
	if (s->tables->director.director)
		add_director(all, &s->tables->director, s->servers.count);
	show_uplink_name(s, uplink);
	if (s->json)
		return cli_print_json(json_pack("{sO ss ss sI}", "tables", all, "uplink", uplink, "uplink_mode",
						show_uplink_mode(s), "mtu", (json_int_t)mtu));
	print_tables(all);
	printf("uplink: %s, %s, MTU %u\n", uplink, show_uplink_mode(s), mtu);
	return 0;
}
