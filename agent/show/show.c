// SPDX-License-Identifier: BSD-2-Clause
#include "agent/show/show.h"

#include <arpa/inet.h>
#include <inttypes.h>
#include <jansson.h>
#include <net/if.h>
#include <stdlib.h>
#include <string.h>

#include "agent/command/command.h"
#include "agent/show/access.h"
#include "agent/show/outcomes.h"
#include "agent/show/servers.h"
#include "control/base/clock.h"
#include "dataplane/vtep6.h"
#include "lbtables/write/frontends.h"
#include "lbtables/mesh/lb_backend.h"
#include "lbtables/lb_reason_text.h"
#include "lbtables/packet/lb_verdict.h"

static char *text_buffer(void)
{
	static char buffers[8][INET6_ADDRSTRLEN];
	static unsigned int next;

	return buffers[next++ % 8];
}

const char *show_ip(uint32_t addr_be)
{
	return inet_ntop(AF_INET, &addr_be, text_buffer(), 32);
}

const char *show_vtep(const struct show *s, uint32_t vtep_be)
{
	const struct ip_address_text address = ip_address_text(dp_vtep_address(s->pin_dir, vtep_be));

	return memcpy(text_buffer(), address.text, sizeof(address.text));
}

const char *show_mac(const uint8_t m[6])
{
	char *text = text_buffer();

	snprintf(text, 32, "%02x:%02x:%02x:%02x:%02x:%02x", m[0], m[1], m[2], m[3], m[4], m[5]);
	return text;
}

int show_json(json_t *value)
{
	return cli_print_json(value);
}

void show_override(const struct names_backend *known)
{
	if (known && *known->file_state)
		printf("  (file: %s, weight %u)", known->file_state, known->file_weight);
}

json_t *show_override_json(const struct names_backend *known)
{
	return known && *known->file_state ? json_pack("{s:s,s:i}", "state", known->file_state, "weight", (int)known->file_weight)
					   : NULL;
}

int show_wider(int width, const char *text)
{
	return (int)strlen(text) > width ? (int)strlen(text) : width;
}

uint64_t show_now_ns(void)
{
	return (uint64_t)clock_steady_ns();
}

static const char *or_dash(const char *text)
{
	return text ? text : "-";
}

static const char *service_name(const struct show *s, const struct frontend *f)
{
	return names_service_of_frontend(s->names, s->tables, f);
}

bool show_is_wanted(const struct show *s, const char *service)
{
	return !s->filter || (service && !strcmp(s->filter, service));
}

static bool has_room(const struct show *s)
{
	return !s->limit || *s->rows < s->limit;
}

bool show_takes_row(const struct show *s)
{
	if (!has_room(s))
		return false;
	if (s->limit)
		(*s->rows)++;
	return true;
}

/* A ring keeps the backends that are gone for as long as an older generation names them. */
static uint32_t backends_of(const struct show *s, const struct lb_ring *r)
{
	uint32_t n = 0;

	for (uint64_t i = r->backends; i < (uint64_t)r->backends + r->backend_count && i < s->tables->backend_count; i++) {
		const uint32_t kind = lb_backend_kind(&s->tables->backends[i]);

		n += kind != LB_BACKEND_NONE && kind != LB_BACKEND_DOWN;
	}
	return n;
}

/* The daemon may be changing the tables, so a ring's index can be stale. */
static bool is_shown(const struct show *s, const struct frontend *f)
{
	return f->port.ring && f->port.ring < s->tables->ring_count && show_is_wanted(s, service_name(s, f));
}

static bool names_have_service(const struct show *s)
{
	size_t backend_count, task_count, vip_count;
	const struct names_backend *backends = names_backends(s->names, &backend_count);
	const struct names_task *tasks = names_tasks(s->names, &task_count);
	const struct names_vip *vips = names_vips(s->names, &vip_count);
	bool found = false;

	for (size_t i = 0; i < backend_count; i++)
		found |= show_is_wanted(s, backends[i].service);
	for (size_t i = 0; i < task_count; i++)
		found |= show_is_wanted(s, tasks[i].backend.service);
	for (size_t i = 0; i < vip_count; i++)
		found |= show_is_wanted(s, vips[i].service);
	return found;
}

bool show_knows_service(const struct show *s)
{
	FRONTENDS_FOR_EACH (s->tables, f)
		if (is_shown(s, &f))
			return true;
	return show_has_servers(s) || names_have_service(s);
}

/* BALANCING_IPV*. 0: the frontend is in its twin's row. */
static uint8_t families_of(const struct show *s, const struct frontend *f)
{
	const bool has_twin = frontends_twin(s->tables, f).port.ring;

	if (lb_port_is_ipv6(f->index))
		return has_twin ? 0 : BALANCING_IPV6;
	return has_twin ? BALANCING_IPV4 | BALANCING_IPV6 : BALANCING_IPV4;
}

static json_t *families_json(uint8_t families)
{
	return json_pack("[s*,s*]", families & BALANCING_IPV4 ? "ipv4" : NULL, families & BALANCING_IPV6 ? "ipv6" : NULL);
}

static bool is_restricted(const struct show *s, const struct frontend *f)
{
	return f->port.access || frontends_twin(s->tables, f).port.access;
}

static json_t *options_json(const struct balancing *options)
{
	json_t *all = json_object();
	char text[BALANCING_TEXT_SIZE];

	BALANCING_FOR_EACH (option)
		if (balancing_format(option, options, text))
			json_object_set_new(all, option->name, json_string(text));
	return all;
}

static json_t *service_json(const struct show *s, const struct frontend *f)
{
	const struct lb_port port = f->port;
	const struct lb_ring *r = &s->tables->rings[port.ring];
	const char *name = service_name(s, f);

	return json_pack("{s:s?,s:s,s:i,s:i,s:s,s:I,s:I,s:I,s:I,s:o,s:b,s:s?,s:o,s:o,s:o}", "name", name, "protocol",
			 lb_port_is_udp(f->index) ? "udp" : "tcp", "published", (int)(f->index & 0xffff), "target",
			 (int)ntohs(port.target_port_be), "return", port.flags & LB_PORT_DSR ? "dsr" : "symmetric", "generation",
			 (json_int_t)r->generation, "generations", (json_int_t)frontends_generations(s->tables, port.ring),
			 "ring_size", (json_int_t)r->size, "backends", (json_int_t)backends_of(s, r), "checksum",
			 json_sprintf("%08x", r->checksum), "restricted", is_restricted(s, f), "address",
			 f->address_be ? ip_address_text(frontends_address(s->tables, f)).text : NULL, "options",
			 options_json(names_options_of(s->names, name)), "families", families_json(families_of(s, f)), "blocked",
			 access_blocked_json(s->tables, f));
}

/* Servers have no generations, and a ring only under a scheduler that hashes. */
static uint32_t pool_ring_size(const struct show *s, uint32_t pool)
{
	return lb_run_count(lb_read_once(&s->tables->director.pools[pool].ring));
}

static json_t *with_servers(const struct show *s, const struct frontend *f, json_t *service)
{
	const uint32_t pool = server_list_pool_of(s->tables, f);
	char forwards[SERVERS_FORWARDS_SIZE];

	if (!pool)
		return service;
	show_servers_forwards(s, pool, forwards);
	json_object_update_new(service, json_pack("{s:n,s:n,s:n,s:n,s:I,s:I,s:I,s:s}", "return", "generation", "generations",
						  "checksum", "ring_size", (json_int_t)pool_ring_size(s, pool), "backends",
						  (json_int_t)show_servers_count(s, pool), "usable",
						  (json_int_t)s->servers.pools[pool].primaries + s->servers.pools[pool].backups,
						  "forward", forwards));
	return service;
}

/* A column is left out if no row would have anything in it. */
struct service_columns {
	int published_width;
	int forward_width; /* 0: no service has servers */
	bool has_rings;    /* some service has tasks or namespaces */
};

enum { NUMBER_SIZE = 24 };

struct service_cells {
	const char *service, *published, *families, *forward, *way_back, *access, *options;
	char target[NUMBER_SIZE], generation[NUMBER_SIZE], live[NUMBER_SIZE], ring_size[NUMBER_SIZE], backends[NUMBER_SIZE];
	char checksum[NUMBER_SIZE];
};

static struct service_columns measure_services(const struct show *s)
{
	struct service_columns columns = {.published_width = 10};
	char forwards[SERVERS_FORWARDS_SIZE];

	FRONTENDS_FOR_EACH (s->tables, f) {
		uint32_t pool;

		if (!is_shown(s, &f))
			continue;
		columns.published_width = show_wider(columns.published_width, frontends_text(s->tables, &f).text);
		pool = server_list_pool_of(s->tables, &f);
		columns.has_rings |= !pool;
		if (!pool)
			continue;
		show_servers_forwards(s, pool, forwards);
		columns.forward_width = show_wider(show_wider(columns.forward_width, "FORWARD"), forwards);
	}
	return columns;
}

static void print_service(const struct show *s, const struct service_columns *columns, const struct service_cells *c)
{
	printf("%-20s %-*s ", c->service, columns->published_width, c->published);
	if (s->tables->ipv6.config)
		printf("%-9s ", c->families);
	printf("%-6s ", c->target);
	if (columns->forward_width)
		printf("%-*s ", columns->forward_width, c->forward);
	if (columns->has_rings)
		printf("%-9s %10s %4s ", c->way_back, c->generation, c->live);
	printf("%9s %8s  ", c->ring_size, c->backends);
	if (columns->has_rings)
		printf("%-8s  ", c->checksum);
	printf("%-10s  %s", c->access, c->options);
}

static void fill_ring_cells(const struct show *s, const struct frontend *f, struct service_cells *c)
{
	const struct lb_ring *r = &s->tables->rings[f->port.ring];

	c->way_back = f->port.flags & LB_PORT_DSR ? "dsr" : "symmetric";
	snprintf(c->generation, NUMBER_SIZE, "%u", r->generation);
	snprintf(c->live, NUMBER_SIZE, "%u", frontends_generations(s->tables, f->port.ring));
	snprintf(c->ring_size, NUMBER_SIZE, "%u", r->size);
	snprintf(c->backends, NUMBER_SIZE, "%u", backends_of(s, r));
	snprintf(c->checksum, NUMBER_SIZE, "%08x", r->checksum);
}

static void fill_pool_cells(const struct show *s, uint32_t pool, struct service_cells *c)
{
	const struct server_pool *p = &s->servers.pools[pool];

	snprintf(c->ring_size, NUMBER_SIZE, "%u", pool_ring_size(s, pool));
	snprintf(c->backends, NUMBER_SIZE, "%u/%u", p->primaries + p->backups, show_servers_count(s, pool));
}

static void service_row(const struct show *s, const struct frontend *f, const struct service_columns *columns)
{
	const char *name = service_name(s, f);
	const uint32_t pool = server_list_pool_of(s->tables, f);
	const struct frontend_text published = frontends_text(s->tables, f);
	struct balancing options = *names_options_of(s->names, name);
	char line[BALANCING_LINE_SIZE], forwards[SERVERS_FORWARDS_SIZE] = "";
	struct service_cells cells = {.service = or_dash(name),
				      .published = published.text,
				      .families = balancing_families_text(families_of(s, f)),
				      .way_back = "-",
				      .access = is_restricted(s, f) ? "restricted" : "open",
				      .generation = "-",
				      .live = "-",
				      .checksum = "-"};

	options.address_count = options.address6_count = options.dsr = 0; /* they have columns of their own */
	if (s->tables->ipv6.config)
		options.families = 0;
	balancing_format_line(&options, line);
	cells.options = *line ? line : "-";
	snprintf(cells.target, NUMBER_SIZE, "%u", ntohs(f->port.target_port_be));
	if (pool) {
		show_servers_forwards(s, pool, forwards);
		fill_pool_cells(s, pool, &cells);
	} else {
		fill_ring_cells(s, f, &cells);
	}
	cells.forward = *forwards ? forwards : "-";
	print_service(s, columns, &cells);
}

int show_services(const struct show *s)
{
	static const struct service_cells heads = {"SERVICE",   "PUBLISHED", "FAMILIES", "FORWARD",    "RETURN",
						   "ACCESS",    "OPTIONS",   "TARGET",   "GENERATION", "LIVE",
						   "RING SIZE", "BACKENDS",  "CHECKSUM"};
	const struct service_columns columns = measure_services(s);
	json_t *all = json_array();

	if (!s->json) {
		print_service(s, &columns, &heads);
		putchar('\n');
	}
	FRONTENDS_FOR_EACH (s->tables, f) {
		if (!is_shown(s, &f) || !families_of(s, &f))
			continue;
		if (!s->json && !frontends_range(s->tables, &f))
			continue;
		if (!show_takes_row(s))
			break;
		if (s->json) {
			json_array_append_new(all, with_outcomes(with_servers(s, &f, service_json(s, &f)), outcomes_of_frontend(s, &f)));
			continue;
		}
		service_row(s, &f, &columns);
		access_print(s->tables, &f);
		show_outcomes(outcomes_of_frontend(s, &f));
		putchar('\n');
	}
	if (s->json)
		return show_json(all);
	json_decref(all);
	return 0;
}

static uint32_t slots_of(const struct show *s, const struct lb_ring *r, uint32_t ordinal)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < r->size && r->slots + i < s->tables->slot_count; i++)
		n += s->tables->slots[r->slots + i] == ordinal;
	return n;
}

static const char *kind_name(const union lb_backend *b)
{
	switch (lb_backend_kind(b)) {
	case LB_BACKEND_LOCAL:
		return "local";
	case LB_BACKEND_REMOTE:
		return "remote";
	case LB_BACKEND_UNRESOLVED:
		return "unresolved";
	case LB_BACKEND_DOWN:
		return "down";
	default:
		return "-";
	}
}

static uint32_t backend_vtep(const struct show *s, const union lb_backend *b)
{
	uint32_t kind = lb_backend_kind(b);

	return kind == LB_BACKEND_LOCAL ? s->tables->config->vtep_be : lb_load32(b->t.ip + 16);
}

/* One that is gone, whose address and so whose MAC another of the service's tasks has by now. */
static bool is_replaced(const struct show *s, const struct lb_ring *r, uint32_t ordinal)
{
	const union lb_backend *all = &s->tables->backends[r->backends];

	if (lb_backend_kind(&all[ordinal]) != LB_BACKEND_DOWN)
		return false;
	for (uint32_t i = 0; i < r->backend_count; i++)
		if (lb_backend_kind(&all[i]) != LB_BACKEND_DOWN &&
		    !memcmp(all[i].t.inner_dst, all[ordinal].t.inner_dst, 6))
			return true;
	return false;
}

/* name may be NULL. */
static void backend_row(const struct show *s, json_t *all, const char *service, const union lb_backend *b,
			const struct names_backend *name, double share, struct lb_backend_counters c)
{
	char weight[16] = "-";
	const char *node = name ? name->node : names_node_of_vtep(s->names, backend_vtep(s, b));
	const bool is_gone = lb_backend_kind(b) == LB_BACKEND_DOWN || lb_backend_kind(b) == LB_BACKEND_NONE;
	const char *canary = name && *name->canary ? name->canary : NULL;

	if (!show_takes_row(s))
		return;
	if (name)
		snprintf(weight, sizeof(weight), "%u", name->weight);
	if (s->json) {
		json_array_append_new(all, json_pack("{s:s?,s:s?,s:s?,s:s,s:s,s:s?,s:i,s:f,s:I,s:I,s:I,s:s?}", "service", service,
						     "node", node, "address", name ? ip_address_text(name->address).text : NULL,
						     "mac", show_mac(b->t.inner_dst), "kind", kind_name(b), "state",
						     name ? name->state : NULL, "weight", name ? (int)name->weight : 0, "share",
						     share, "packets", (json_int_t)c.packets, "bytes", (json_int_t)c.bytes,
						     "connections", (json_int_t)c.flows, "canary", canary));
		with_outcomes(json_array_get(all, json_array_size(all) - 1), outcomes_of_backend(s, b));
		if (name && *name->file_state)
			json_object_set_new(json_array_get(all, json_array_size(all) - 1), "file", show_override_json(name));
		return;
	}
	printf("%-20s %-12s %-15s %-17s %-10s %-7s %6s %6.2f%% %12" PRIu64 " %14" PRIu64 " %11" PRIu64 "%s%s", or_dash(service),
	       or_dash(node), name ? ip_address_text(name->address).text : "-", show_mac(b->t.inner_dst), kind_name(b),
	       name      ? name->state
	       : is_gone ? "gone"
			 : "-",
	       weight, share, c.packets, c.bytes, c.flows, canary ? "  canary " : "", canary ? canary : "");
	show_override(name);
	show_outcomes(outcomes_of_backend(s, b));
	putchar('\n');
}

static void entry_row(const struct show *s, json_t *all, const char *service, const struct lb_ring *r, uint32_t ordinal)
{
	const union lb_backend *b = &s->tables->backends[r->backends + ordinal];
	struct lb_backend_counters c = {0};

	dp_view_backend(s->view, r->backends + ordinal, &c);
	backend_row(s, all, service, b, is_replaced(s, r, ordinal) ? NULL : names_backend_of(s->names, service, b->t.inner_dst),
		    r->size ? 100.0 * slots_of(s, r, ordinal) / r->size : 0, c);
}

static bool has_entry(const struct show *s, const struct lb_ring *r, const struct names_backend *name)
{
	for (uint32_t o = 0; o < r->backend_count; o++)
		if (!memcmp(s->tables->backends[r->backends + o].t.inner_dst, name->mac, sizeof(name->mac)))
			return true;
	return false;
}

/* A backend that was already drained or ejected when this node learned of it has no entry in the tables.
 * An active one without an entry is left out: the daemon writes the names before the tables. */
static void rows_without_entry(const struct show *s, json_t *all, const char *service, const struct lb_ring *r)
{
	size_t count;
	const struct names_backend *names = names_backends(s->names, &count);

	for (size_t i = 0; i < count; i++) {
		const bool is_active = names[i].weight && !strcmp(names[i].state, "active");
		union lb_backend none = {0};

		if (is_active || strcmp(names[i].service, service) != 0 || has_entry(s, r, &names[i]))
			continue;
		memcpy(none.t.inner_dst, names[i].mac, sizeof(names[i].mac));
		backend_row(s, all, service, &none, &names[i], 0, (struct lb_backend_counters){0});
	}
}

bool show_begin_servers(const struct show *s)
{
	if (!s->json && show_has_servers(s) && !show_has_servers_alone(s))
		putchar('\n');
	return show_has_servers(s);
}

int show_backends(const struct show *s)
{
	uint8_t *seen = calloc(s->tables->ring_count, 1);
	json_t *all = json_array();

	if (!seen) {
		json_decref(all);
		return 1;
	}
	if (!s->json && !show_has_servers_alone(s))
		printf("%-20s %-12s %-15s %-17s %-10s %-7s %6s %7s %12s %14s %11s\n", "SERVICE",
		       "NODE", "ADDRESS", "MAC", "KIND", "STATE", "WEIGHT", "SHARE", "PACKETS IN",
		       "BYTES IN", "CONNECTIONS");
	FRONTENDS_FOR_EACH (s->tables, f) {
		const struct lb_ring *r = is_shown(s, &f) ? &s->tables->rings[f.port.ring] : NULL;
		const char *service;

		if (!r || seen[f.port.ring] || (uint64_t)r->backends + r->backend_count > s->tables->backend_count)
			continue;
		seen[f.port.ring] = true;
		service = service_name(s, &f);
		for (uint32_t o = 0; o < r->backend_count; o++)
			entry_row(s, all, service, r, o);
		if (service && !names_is_host_mode(s->names, r))
			rows_without_entry(s, all, service, r);
	}
	free(seen);
	if (has_room(s) && show_begin_servers(s))
		show_servers(s, all);
	if (s->json)
		return show_json(all);
	json_decref(all);
	return 0;
}

static void counter_row(uint32_t reason, uint64_t packets, const struct lb_reason_counters *ipv6)
{
	printf("%-22s %14" PRIu64, lb_reason_name(reason), packets);
	if (ipv6 && reason < LB_REASON_DIRECTOR_FIRST)
		printf(" %14" PRIu64, ipv6->packets[reason]);
	else if (ipv6)
		printf(" %14s", "-");
	printf("  %s\n", lb_reason_help(reason));
}

int show_counters(const struct show *s)
{
	const bool has_ipv6 = s->tables->ipv6.config;
	struct lb_reason_counters counts, ipv6;
	bool some = false;
	json_t *all;

	if (dp_view_reasons(s->view, &counts, &ipv6)) {
		fputs("fairlead: cannot read the counters\n", stderr);
		return 1;
	}
	all = json_object();
	for (uint32_t reason = 0; reason < LB_REASON_COUNT; reason++) {
		const uint64_t packets = counts.packets[reason];

		if (!lb_reason_is_listed(reason, s->tables->director.director))
			continue;
		if (has_ipv6 && packets && !some && !s->json)
			printf("%-22s %14s %14s\n", "COUNTER", "PACKETS", "OF THESE IPV6");
		some |= packets != 0;
		if (s->json)
			json_object_set_new(all, lb_reason_name(reason), json_integer((json_int_t)packets));
		else if (packets)
			counter_row(reason, packets, has_ipv6 ? &ipv6 : NULL);
	}
	if (!some && !s->json)
		puts("no packet of the mesh has come by yet");
	if (s->json)
		return show_json(all);
	json_decref(all);
	return 0;
}
