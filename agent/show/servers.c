// SPDX-License-Identifier: BSD-2-Clause
#include "agent/show/servers.h"

#include <arpa/inet.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "agent/show/directors.h"
#include "agent/show/outcomes.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "lbtables/director/ends.h"
#include "lbtables/director/lb_director_host.h"

enum { SPAN_SIZE = 24 };

static bool is_wanted(const struct show *s, const char *service)
{
	return !s->filter || strcmp(s->filter, service) == 0;
}

static const char *or_null(const char *text)
{
	return *text ? text : NULL;
}

void show_servers_forwards(const struct show *s, uint32_t pool, char text[SERVERS_FORWARDS_SIZE])
{
	const struct server_pool *p = &s->servers.pools[pool];
	uint32_t used = 0;
	int length = 0;

	for (const struct server_row *row = &s->servers.rows[p->first]; row < &s->servers.rows[p->first + p->count]; row++)
		if (!lb_server_is_removed(row->entry.state) && row->entry.forward <= LB_FORWARD_GUE)
			used |= 1U << row->entry.forward;
	*text = 0;
	for (uint32_t forward = 0; forward <= LB_FORWARD_GUE; forward++)
		if (used >> forward & 1)
			length += snprintf(text + length, (size_t)(SERVERS_FORWARDS_SIZE - length), "%s%s", length ? "," : "",
					   director_forward_name(forward));
}

uint32_t show_servers_count(const struct show *s, uint32_t pool)
{
	return lb_run_count(lb_read_once(&s->tables->director.pools[pool].members));
}

bool show_has_servers(const struct show *s)
{
	for (uint32_t i = 0; i < s->servers.count; i++)
		if (is_wanted(s, s->servers.rows[i].service))
			return true;
	return json_array_size(s->directors);
}

bool show_has_servers_alone(const struct show *s)
{
	size_t named;

	names_backends(s->names, &named);
	if (!show_has_servers(s) || (named && !s->filter))
		return false;
	FRONTENDS_FOR_EACH (s->tables, f)
		if (!s->filter && f.port.ring < s->tables->ring_count && s->tables->rings[f.port.ring].backend_count)
			return false;
	return true;
}

/* The two largest units: "2m5s", "3d4h". */
static const char *span_since(int64_t then_ms, char text[SPAN_SIZE])
{
	const int64_t elapsed = time(NULL) - then_ms / 1000;
	const uint32_t n = elapsed < 0 ? 0 : elapsed > UINT32_MAX ? UINT32_MAX : (uint32_t)elapsed;

	if (n < 60)
		snprintf(text, SPAN_SIZE, "%us", n);
	else if (n < 3600)
		snprintf(text, SPAN_SIZE, "%um%us", n / 60, n % 60);
	else if (n < 86400)
		snprintf(text, SPAN_SIZE, "%uh%um", n / 3600, n / 60 % 60);
	else
		snprintf(text, SPAN_SIZE, "%ud%uh", n / 86400, n / 3600 % 24);
	return text;
}

/* The time of the last result is shown once it is old, because a verdict stands while no daemon runs. */
void show_server_health(const struct server_row *row, char text[SERVER_HEALTH_SIZE])
{
	enum { OLD_S = 30 };
	const struct check_health *h = row->check ? &row->check->health : NULL;
	char since[SPAN_SIZE], checked[SPAN_SIZE], old[2 * SPAN_SIZE] = "";

	if (row->outlier && row->outlier->cause && row->outlier->has_option) {
		snprintf(text, SERVER_HEALTH_SIZE, "%s for %s", outlier_cause_text(row->outlier->cause),
			 span_since(row->outlier->since_ms, since));
		return;
	}
	if (!h || h->state == CHECK_PENDING) {
		snprintf(text, SERVER_HEALTH_SIZE, "%s", h ? "pending" : "");
		return;
	}
	if (h->checked_ms && time(NULL) - h->checked_ms / 1000 > OLD_S)
		snprintf(old, sizeof(old), " (last checked %s ago)", span_since(h->checked_ms, checked));
	snprintf(text, SERVER_HEALTH_SIZE, "%s for %s%s%s%s", check_state_names[h->state], span_since(h->since_ms, since),
		 *h->reason ? ": " : "", h->reason, old);
}

static json_t *health_json(const struct check_verdict *check)
{
	const struct check_health *h = &check->health;

	return json_pack("{s:s,s:s,s:s,s:I,s:I,s:I,s:I}", "type", check_type_names[check->type], "state",
			 check_state_names[h->state], "reason", h->reason, "since", (json_int_t)(h->since_ms / 1000), "checked",
			 (json_int_t)(h->checked_ms / 1000), "runs", (json_int_t)h->runs, "failures", (json_int_t)h->failures);
}

/* It has all keys of a backend in a namespace. */
static json_t *server_json(const struct server_row *row)
{
	const struct lb_task_counters *c = &row->traffic;

	return json_pack("{s:s?,s:n,s:s,s:n,s:s,s:s,s:i,s:f,s:I,s:I,s:I,s:n,s:i,s:s,s:b,s:I,s:I,s:I,s:I,s:I,s:o?,s:o?}", "service",
			 or_null(row->service), "node", "address", ip_address_text(row->address).text, "mac", "kind", "server",
			 "state", row->state, "weight", (int)row->entry.weight, "share", 100 * row->share, "packets",
			 (json_int_t)c->rx_packets, "bytes", (json_int_t)c->rx_bytes, "connections", (json_int_t)c->flows, "canary",
			 "port", (int)ntohs(row->entry.port_be), "forward", director_forward_name(row->entry.forward), "backup",
			 row->backup, "active", (json_int_t)row->active, "inactive", (json_int_t)row->inactive, "max_connections",
			 (json_int_t)row->entry.max_connections, "reply_packets", (json_int_t)c->tx_packets, "reply_bytes",
			 (json_int_t)c->tx_bytes, "health", row->check ? health_json(row->check) : NULL, "file",
			 show_override_json(row->known));
}

/* The table of `backends`. In a cluster it joins this node's rows with those of all directors. */
struct server_table {
	const struct show *show;
	json_t *unprinted; /* the directors' rows, by key_of; NULL: the table has no columns for them */
	int service_width, name_width, health_width;
};

enum { KEY_SIZE = SERVER_SERVICE_SIZE + 320 }; /* a server without an address has its name of DNS */

static const char *key_of(const char *service, const char *server, char key[KEY_SIZE])
{
	snprintf(key, KEY_SIZE, "%s %s", service ?: "", server ?: "");
	return key;
}

static void widen(struct server_table *t, const char *service, const char *name, const char *health)
{
	t->service_width = show_wider(t->service_width, service ?: "");
	t->name_width = show_wider(t->name_width, name ?: "");
	if (t->unprinted)
		t->health_width = show_wider(t->health_width, health ?: "");
}

static struct server_table measure_servers(const struct show *s)
{
	struct server_table t = {.show = s, .unprinted = json_array_size(s->directors) ? json_object() : NULL};
	char health[SERVER_HEALTH_SIZE], key[KEY_SIZE];
	json_t *told;
	size_t i;

	widen(&t, "SERVICE", "SERVER", "HEALTH");
	for (const struct server_row *row = s->servers.rows; row < s->servers.rows + s->servers.count; row++) {
		show_server_health(row, health);
		if (is_wanted(s, row->service))
			widen(&t, row->service, row->name, health);
	}
	json_array_foreach (s->directors, i, told) {
		widen(&t, json_text(told, "service"), json_text(told, "server"), directors_common_reason(told));
		json_object_set(t.unprinted, key_of(json_text(told, "service"), json_text(told, "server"), key), told);
	}
	return t;
}

/* health: what the row says already. */
static void print_directors(const json_t *told, const char *health)
{
	const char *reason = directors_common_reason(told);
	AUTO_FREE char *note = directors_dissent(told);
	char up[DIRECTORS_UP_SIZE];

	directors_up_on(told, up);
	printf("  %s", up);
	if (note && *note && !(reason && strstr(health, reason)))
		printf("  %s", note);
}

static void print_server(const struct server_table *t, const struct server_row *row)
{
	char health[SERVER_HEALTH_SIZE], replies[SPAN_SIZE] = "-", key[KEY_SIZE];
	const json_t *told = json_object_get(t->unprinted, key_of(row->service, row->name, key));

	show_server_health(row, health);
	if (row->entry.forward < LB_FORWARD_DR)
		snprintf(replies, sizeof(replies), "%" PRIu64, row->traffic.tx_bytes);
	printf("%-*s  %-*s  %-7s  %-8s %6u %7u %8u %11" PRIu64 " %12" PRIu64 " %12s  %-*s", t->service_width,
	       *row->service ? row->service : "-", t->name_width, row->name, director_forward_name(row->entry.forward), row->state,
	       row->entry.weight, row->active, row->inactive, row->traffic.flows, row->traffic.rx_bytes, replies, t->health_width,
	       *health ? health : "-");
	if (told) {
		print_directors(told, health);
		json_object_del(t->unprinted, key);
	}
	if (row->backup)
		fputs("  (backup)", stdout);
	show_override(row->known);
	show_outcomes(outcomes_of_row(t->show, row));
	putchar('\n');
}

/* A server that only other nodes have. */
static void print_others_server(const struct server_table *t, const json_t *told)
{
	const char *health = directors_common_reason(told) ?: "-";

	printf("%-*s  %-*s  %-7s  %-8s %6lld %7s %8s %11s %12s %12s  %-*s", t->service_width, json_text(told, "service") ?: "-",
	       t->name_width, json_text(told, "server") ?: "-", "-", directors_status(told), json_number_or(told, "weight", 0), "-",
	       "-", "-", "-", "-", t->health_width, health);
	print_directors(told, health);
	putchar('\n');
}

static void print_servers(const struct show *s)
{
	const struct server_table t = measure_servers(s);
	const char *key;
	json_t *told;

	printf("%-*s  %-*s  %-7s  %-8s %6s %7s %8s %11s %12s %12s  %-*s%s\n", t.service_width, "SERVICE", t.name_width, "SERVER",
	       "FORWARD", "STATE", "WEIGHT", "ACTIVE", "INACTIVE", "CONNECTIONS", "BYTES IN", "BYTES OUT", t.health_width, "HEALTH",
	       t.unprinted ? "  UP ON" : "");
	for (const struct server_row *row = s->servers.rows; row < s->servers.rows + s->servers.count; row++)
		if (is_wanted(s, row->service) && show_takes_row(s))
			print_server(&t, row);
	json_object_foreach (t.unprinted, key, told)
		if (show_takes_row(s))
			print_others_server(&t, told);
	json_decref(t.unprinted);
}

void show_servers(const struct show *s, json_t *all)
{
	if (!s->json) {
		print_servers(s);
		return;
	}
	for (const struct server_row *row = s->servers.rows; row < s->servers.rows + s->servers.count; row++)
		if (is_wanted(s, row->service) && show_takes_row(s))
			json_array_append_new(all, with_outcomes(server_json(row), outcomes_of_row(s, row)));
}

const char *show_server_flow_state(uint64_t word)
{
	if (word & LB_CONN_BINDING)
		return "bound";
	if (word & LB_CONN_UDP)
		return word & LB_CONN_ANSWERED ? "replied" : "new";
	if (lb_conn_is_open(word))
		return !(word & LB_CONN_FINS) ? "established" : word & LB_CONN_ONE_WAY ? "idle" : "closing";
	return word & LB_CONN_RESET ? "reset" : word & LB_CONN_FINS ? "closed" : "new";
}

struct flow_text {
	const struct server_row *row;
	uint64_t word;
	struct ip_endpoint_text client, published, source, server;
};

static struct ip_endpoint_text endpoint(struct in6_addr address, uint32_t port_be)
{
	return ip_endpoint_text(ip_address_of6(address), ntohs((uint16_t)port_be));
}

static struct flow_text describe_flow(const struct show *s, uint32_t index, const struct lb_conn *c, const struct server_row *row)
{
	const struct director_ends ends = director_conn_ends(s->tables, index, c);
	struct flow_text f = {.row = row, .word = c->word};

	if (c->word & LB_CONN_BINDING) {
		snprintf(f.client.text, sizeof(f.client.text), "%s/%u", ip_address_text(ip_address_of6(ends.client)).text,
			 (uint8_t)c->ports);
		snprintf(f.server.text, sizeof(f.server.text), "%s", row->name);
	} else {
		f.client = endpoint(ends.client, c->ports);
		f.published = endpoint(ends.frontend, c->ports >> 16);
		f.source = endpoint(ends.source, c->to_ports);
		f.server = endpoint(row->real.in6, c->to_ports >> 16);
	}
	return f;
}

/* Flows are printed as they are read, so the columns cannot follow their contents. This fits most IPv6 addresses. */
static int endpoint_width(const struct show *s)
{
	return s->tables->director.ipv6.conns ? 34 : 21;
}

static void print_flow(const struct show *s, json_t *all, const struct flow_text *f, double idle)
{
	const char *protocol = f->word & LB_CONN_BINDING ? "" : f->word & LB_CONN_UDP ? "udp" : "tcp";
	const char *forward = director_forward_name(f->row->entry.forward), *state = show_server_flow_state(f->word);
	const int width = endpoint_width(s);

	if (s->json)
		json_array_append_new(all,
				      json_pack("{s:s?,s:s?,s:s,s:s?,s:s?,s:s,s:s,s:s,s:f}", "service", or_null(f->row->service),
						"protocol", or_null(protocol), "client", f->client.text, "published",
						or_null(f->published.text), "source", or_null(f->source.text), "server",
						f->server.text, "forward", forward, "state", state, "idle_seconds", idle));
	else
		printf("%-20s %-4s %-*s %-*s %-*s %-*s %-7s %-11s %8.0f\n", or_null(f->row->service) ?: "-",
		       or_null(protocol) ?: "-", width, f->client.text, width, or_null(f->published.text) ?: "-", width,
		       or_null(f->source.text) ?: "-", width, f->server.text, forward, state, idle);
}

/* False: the entry is free, or has changed meanwhile. */
static bool copy_entry(const struct lb_conn *entry, struct lb_conn *copy)
{
	const uint64_t word = __atomic_load_n(&entry->word, __ATOMIC_ACQUIRE);

	if (!word)
		return false;
	*copy = *entry;
	__atomic_thread_fence(__ATOMIC_ACQUIRE);
	copy->word = lb_read_once(&entry->word);
	return lb_conn_server(copy->word) == lb_conn_server(word) && !((copy->word ^ word) & LB_CONN_KIND) &&
	       lb_read_once(&entry->addrs) == copy->addrs && lb_read_once32(&entry->ports) == copy->ports;
}

void show_server_flows(const struct show *s, json_t *all, uint64_t shown)
{
	const struct lb_director_tables *t = &s->tables->director;
	const struct server_row **by_id = calloc(LB_SERVERS_MAX, sizeof(const struct server_row *));
	const double tick_s = (double)(1U << LB_TICK_SHIFT) / 1e9;
	const uint32_t now = (uint32_t)(show_now_ns() >> LB_TICK_SHIFT);
	const int width = endpoint_width(s);

	if (!s->json)
		printf("%-20s %-4s %-*s %-*s %-*s %-*s %-7s %-11s %8s\n", "SERVICE", "", width, "CLIENT", width, "PUBLISHED", width,
		       "SOURCE", width, "SERVER", "FORWARD", "STATE", "IDLE (s)");
	for (uint32_t i = 0; by_id && i < s->servers.count; i++)
		if (is_wanted(s, s->servers.rows[i].service))
			by_id[s->servers.rows[i].id] = &s->servers.rows[i];
	for (uint32_t i = 0; by_id && i < t->groups * LB_CONN_WAYS && (!s->limit || shown < s->limit); i++) {
		const struct server_row *row;
		struct flow_text text;
		struct lb_conn c;

		if (!lb_read_once(&t->tags[i / LB_CONN_WAYS]) || !copy_entry(&t->conns[i], &c) || (c.word & LB_CONN_REPLY))
			continue;
		row = by_id[lb_conn_server(c.word)];
		if (!row)
			continue;
		text = describe_flow(s, i, &c, row);
		print_flow(s, all, &text, lb_conn_idle(c.word, now) > 0 ? lb_conn_idle(c.word, now) * tick_s : 0);
		shown++;
	}
	free((void *)by_id);
}
