// SPDX-License-Identifier: BSD-2-Clause
/* A node's services, with the states and the traffic of their backends. */
#include <arpa/inet.h>
#include <string.h>

#include "agent/status/problem.h"
#include "agent/status/rates.h"
#include "agent/status/report_parts.h"
#include "control/base/json_auto.h"
#include "dataplane/clock.h"
#include "lbtables/mesh/lb_backend.h"

#define PORTS_USED_MAX 0.8

enum {
	FRONTENDS_MAX = 8,  /* that a service lists */
	REFUSAL_TICKS = 5,  /* of about a second, for which an ICMP error counts */
	OPEN_PORTS_MAX = 8, /* in a longer range, as of RTP, a healthy server has closed ports */
};

static const char starting[] = "starting";

/* How a backend stands. */
struct standing {
	const char *state;
	const char *reason; /* NULL: it is active */
	bool is_faulty;
	uint16_t port; /* that the reason is about; 0: none */
};

/* A service while its backends are added. */
struct tally {
	json_t *service;
	uint32_t total, usable, backups, faulty, starting;
	uint32_t named; /* its servers in the file of names */
	uint64_t open;
	float rates[RATES];
	double ports_used;
};

/* A standby for the address gets no clients, and neither does a node that has withdrawn its route. */
static bool takes_clients(const struct reporting *r, struct ip_address address)
{
	bool is_announced = false;

	for (uint32_t i = 0; i < r->addresses->count; i++) {
		const struct dp_address *a = &r->addresses->at[i];

		if (!ip_address_equals(a->address, address))
			continue;
		if (a->state == DP_ADDRESS_HOLDER || a->state == DP_ADDRESS_EXPORTED)
			return true;
		is_announced = true;
	}
	return !is_announced;
}

static void add_frontend(const struct reporting *r, json_t *services, const struct frontend *f)
{
	const struct lb_tables *tables = dp_view_tables(r->view);
	const char *name = names_service_of_frontend(r->names, tables, f);
	json_t *service, *frontends;

	if (!name || !frontends_range(tables, f))
		return;
	if (lb_port_is_ipv6(f->index) && frontends_twin(tables, f).port.ring)
		return;
	if (!json_object_get(services, name))
		json_object_set_new(services, name, json_pack("{s[] sb s[]}", "frontends", "serves", false, "servers"));
	service = json_object_get(services, name);
	frontends = json_object_get(service, "frontends");
	if (json_array_size(frontends) < FRONTENDS_MAX)
		json_array_append_new(frontends, json_string(frontends_text(tables, f).text));
	if (takes_clients(r, frontends_address(tables, f)))
		json_object_set_new(service, "serves", json_true());
	if (server_list_pool_of(tables, f))
		json_object_set_new(service, "pool", json_integer(server_list_pool_of(tables, f)));
}

static bool has_state(const struct server_row *row, const char *state)
{
	return !strcmp(row->state, state);
}

/* The port at which a datagram has lately drawn an ICMP error, or 0. */
static uint16_t refusing_udp_port(const struct reporting *r, const struct server_row *row)
{
	const uint16_t now = (uint16_t)(dp_clock_ns(CLOCK_MONOTONIC_COARSE) >> LB_TICK_SHIFT);
	const uint32_t refusal = row->entry.refusal;

	if (row->entry.forward >= LB_FORWARD_DR || r->servers.pools[row->entry.pool].ports > OPEN_PORTS_MAX)
		return 0;
	return (int16_t)(now - refusal) <= REFUSAL_TICKS ? ntohs((uint16_t)(refusal >> 16)) : 0;
}

/* The tables and the verdicts' file change at different moments, so only a verdict makes a server "failed". */
static struct standing standing_of_server(const struct reporting *r, const struct server_row *row)
{
	const bool has_failed_check = row->check && row->check->health.state == CHECK_DOWN;
	const char *cause = row->outlier && row->outlier->cause ? outlier_cause_text(row->outlier->cause) : NULL;
	const uint16_t udp_port = refusing_udp_port(r, row);

	if (has_state(row, "drain"))
		return (struct standing){"drain", "it is drained, or has the weight 0", false, 0};
	if (has_state(row, "down"))
		return (struct standing){"down", "its state is set to down", false, 0};
	if (has_state(row, "no-route"))
		return (struct standing){"no-route", "no route leads to it", true, 0};
	if (has_failed_check && !row->usable)
		return (struct standing){"failed", row->check->health.reason, true, 0};
	if (has_state(row, "ejected"))
		return (struct standing){"ejected", cause ?: "it has failed new connections", true, 0};
	if (has_state(row, "failed"))
		return (struct standing){starting, "it waits for its check", false, 0};
	if (has_state(row, "standby"))
		return (struct standing){"standby", "it is a backup that is not needed", false, 0};
	if (cause)
		return (struct standing){"failing", cause, true, 0};
	if (udp_port)
		return (struct standing){"failing", "refuses datagrams", true, udp_port};
	return (struct standing){"active", NULL, false, 0};
}

static struct standing standing_of_task(const struct reporting *r, const struct names_backend *task)
{
	const struct outlier_row *outlier = outlier_report_find(&r->servers.outliers, task->service, task->address, 0);

	if (outlier && outlier->cause)
		return (struct standing){outlier->ejected ? "ejected" : "failing", outlier_cause_text(outlier->cause), true, 0};
	if (!strcmp(task->state, "ejected"))
		return (struct standing){"ejected", "it has failed new connections", true, 0};
	if (!strcmp(task->state, "down"))
		return (struct standing){"down", "its state is down", false, 0};
	if (!strcmp(task->state, "drain") || !task->weight)
		return (struct standing){"drain", "it is drained, or has the weight 0", false, 0};
	return (struct standing){"active", NULL, false, 0};
}

static void count(struct tally *tally, struct standing standing)
{
	tally->total++;
	tally->usable += !standing.reason;
	tally->faulty += standing.is_faulty;
	tally->starting += standing.state == starting;
}

static void count_rates(struct tally *tally, const float *rates)
{
	for (int rate = 0; rate < RATES; rate++)
		tally->rates[rate] += rates[rate];
}

static json_t *row_json(const char *name, struct standing standing)
{
	json_t *reason =
	    standing.port ? json_sprintf("%s at port %u", standing.reason, standing.port) : json_string(standing.reason);

	return json_pack("{ss ss so? sb}", "server", name, "state", standing.state, "reason", reason, "faulty", standing.is_faulty);
}

static json_t *server_json(const struct reporting *r, const struct server_row *row, struct standing standing)
{
	const struct check_health *health = row->check ? &row->check->health : NULL;
	json_t *server = row_json(row->name, standing);

	json_object_update_new(server, json_pack("{sI ss si sb sI so}", "position", (json_int_t)row->position, "forward",
						 director_forward_name(row->entry.forward), "weight", (int)row->entry.weight,
						 "backup", row->backup, "open", (json_int_t)row->active, "rates",
						 rates_json(readings_of(r->readings, row->id, 0))));
	if (health && health->state != CHECK_PENDING)
		json_object_update_new(server, json_pack("{ss sI}", "health", check_state_names[health->state], "since",
							 (json_int_t)health->since_ms));
	return server;
}

/* Servers are listed in this order, so that a list that is cut has the faulty ones. */
enum urgency { FAULTY, UNUSED, ACTIVE };

static enum urgency urgency_of(struct standing standing)
{
	if (standing.is_faulty)
		return FAULTY;
	return standing.reason ? UNUSED : ACTIVE;
}

/* *listed: the rows of all services so far. */
static bool has_room(const struct reporting *r, const json_t *rows, size_t *listed)
{
	if (*listed == STATUS_ROWS_MAX)
		return false;
	if (r->detail == STATUS_BRIEF && json_array_size(rows) == STATUS_BRIEF_ROWS_MAX)
		return false;
	++*listed;
	return true;
}

static void list_servers(const struct reporting *r, json_t *services, enum urgency urgency, size_t *listed)
{
	for (const struct server_row *row = r->servers.rows; row < r->servers.rows + r->servers.count; row++) {
		json_t *rows = json_object_get(json_object_get(services, row->service), "servers");
		struct standing standing;

		if (!rows || has_state(row, "removed") || row->is_reply_only)
			continue;
		standing = standing_of_server(r, row);
		if (urgency_of(standing) == urgency && has_room(r, rows, listed))
			json_array_append_new(rows, server_json(r, row, standing));
	}
}

static void tally_servers(const struct reporting *r, const struct server_pool *pool, struct tally *tally)
{
	for (const struct server_row *row = r->servers.rows + pool->first; row < r->servers.rows + pool->first + pool->count;
	     row++) {
		const struct standing standing = standing_of_server(r, row);

		tally->open += row->active;
		count_rates(tally, readings_of(r->readings, row->id, 0));
		if (has_state(row, "removed"))
			continue;
		count(tally, standing);
		tally->backups += row->backup && !standing.reason;
		if (row->ports_used > tally->ports_used)
			tally->ports_used = row->ports_used;
	}
}

/* Each node counts the traffic of its own tasks. */
static void tally_task(const struct reporting *r, const struct names_backend *task, struct tally *tally, size_t *listed)
{
	const struct standing standing = standing_of_task(r, task);
	json_t *rows = json_object_get(tally->service, "servers");

	count(tally, standing);
	count_rates(tally, readings_of(r->readings, 0, ip_address_to4(task->address).s_addr));
	if (standing.is_faulty && has_room(r, rows, listed))
		json_array_append_new(rows, row_json(ip_address_text(task->address).text, standing));
}

static void close_tally(const struct reporting *r, const char *name, struct tally *tally)
{
	const json_int_t pool = json_number_or(tally->service, "pool", 0);

	if (pool && r->servers.pools)
		tally_servers(r, &r->servers.pools[pool], tally);
	if (!tally->total) /* an apply that adds or removes the service writes the names and the tables at different moments */
		tally->total = tally->starting = tally->named;
	json_object_del(tally->service, "pool");
	json_object_del(tally->service, "tally");
	json_object_update_new(tally->service,
			       json_pack("{ss si si si si si sI so}", "kind", pool ? "servers" : "tasks", "total", tally->total,
					 "usable", tally->usable, "backups", tally->backups, "faulty", tally->faulty, "starting",
					 tally->starting, "open", (json_int_t)tally->open, "rates", rates_json(tally->rates)));
	if (tally->ports_used > PORTS_USED_MAX)
		problem_add(r->problems, STATUS_WARNING, name, "fairlead export   # add an address to \"sources\"",
			    "service %s: flows hold over %.0f %% of fullnat's source ports", name, 100 * PORTS_USED_MAX);
}

/* NULL: no frontend leads to the service. */
static struct tally *tally_of(const json_t *services, struct tally *tallies, const char *name)
{
	const json_int_t at = json_number_or(json_object_get(services, name), "tally", -1);

	return at < 0 ? NULL : &tallies[at];
}

json_t *report_usable_servers(const struct reporting *r)
{
	json_t *usable = json_object();

	for (const struct server_row *row = r->servers.rows; row < r->servers.rows + r->servers.count; row++) {
		if (has_state(row, "removed") || standing_of_server(r, row).reason)
			continue;
		if (!json_object_get(usable, row->service))
			json_object_set_new(usable, row->service, json_object());
		json_object_set_new(json_object_get(usable, row->service),
				    ip_endpoint_text(row->real, ntohs(row->entry.port_be)).text, json_true());
	}
	return usable;
}

json_t *report_services(const struct reporting *r)
{
	AUTO_JSON json_t *services = json_object();
	size_t task_count, server_count, listed = 0, number = 0;
	const struct names_backend *tasks = names_backends(r->names, &task_count);
	const struct names_backend *servers = names_servers(r->names, &server_count);
	struct tally *tallies;
	const char *name;
	json_t *service;

	FRONTENDS_FOR_EACH (dp_view_tables(r->view), f)
		add_frontend(r, services, &f);
	tallies = calloc(json_object_size(services) + 1, sizeof(*tallies));
	if (!tallies)
		return NULL;
	json_object_foreach (services, name, service) {
		json_object_set_new(service, "tally", json_integer((json_int_t)number));
		tallies[number++].service = service;
	}
	list_servers(r, services, FAULTY, &listed);
	for (size_t i = 0; i < task_count; i++) {
		struct tally *tally = tally_of(services, tallies, tasks[i].service);

		if (tally)
			tally_task(r, &tasks[i], tally, &listed);
	}
	for (size_t i = 0; i < server_count; i++) {
		struct tally *tally = tally_of(services, tallies, servers[i].service);

		if (tally)
			tally->named++;
	}
	list_servers(r, services, UNUSED, &listed);
	if (r->detail == STATUS_DETAILED)
		list_servers(r, services, ACTIVE, &listed);
	number = 0;
	json_object_foreach (services, name, service)
		close_tally(r, name, &tallies[number++]);
	free(tallies);
	return json_incref(services);
}
