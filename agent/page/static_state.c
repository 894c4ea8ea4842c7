/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/page/static_state.h"

#include <arpa/inet.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "agent/mesh/names.h"
#include "agent/page/state.h"
#include "dataplane/dataplane.h"
#include "dataplane/outliers/report.h"
#include "dataplane/vtep6.h"
#include "lbtables/mesh/lb_backend.h"

struct round {
	struct board *board;
	const char *pin_dir;
	const struct lb_tables *tables;
	const struct names *names;
	struct outlier_report outliers;
	json_t *services; /* by name */
	size_t cards;
};

/* Takes the value. A name may be too long for a key, so the values carry the names. */
static void put(struct board *board, const char *kind, size_t number, json_t *value)
{
	char key[BOARD_KEY_SIZE], *text = value ? json_dumps(value, JSON_COMPACT | JSON_ENCODE_ANY) : NULL;

	snprintf(key, sizeof(key), "%s%s%.0zu", kind, number ? "/" : "", number);
	if (text)
		board_write(board, key, 0, 0, text);
	free(text);
	json_decref(value);
}

static json_t *number_text(size_t number)
{
	return json_sprintf("%zu", number);
}

/* Services are numbered in the order of their ports. NULL: no frontend has that name. */
static json_t *key_of(const struct round *r, const char *service)
{
	return json_object_get(json_object_get(r->services, service), "key");
}

static json_t *new_service(const struct round *r, const char *name)
{
	json_t *service =
	    json_pack("{s:s, s:o, s:[]}", "name", name, "key", number_text(json_object_size(r->services) + 1), "ports");
	char line[BALANCING_LINE_SIZE];

	balancing_format_line(names_options_of(r->names, name), line);
	if (*line)
		json_object_set_new(service, "options", json_string(line));
	return service;
}

static bool is_last_port(const json_t *ports, const json_t *port)
{
	return json_equal(json_array_get(ports, json_array_size(ports) - 1), port);
}

/* Each of a service's addresses has a frontend. Its IPv6 frontends come last, and repeat the ports of its IPv4 ones. */
static void add_frontend(json_t *service, const struct frontend *f, uint32_t count)
{
	const char *families = json_string_value(json_object_get(service, "families"));
	json_t *ports = json_object_get(service, "ports"), *port;

	if (lb_port_is_ipv6(f->index) && !families) {
		families = balancing_families_text(json_array_size(ports) ? BALANCING_IPV4 | BALANCING_IPV6 : BALANCING_IPV6);
		json_object_set_new(service, "families", json_string(families));
	}
	if (families && strcmp(families, balancing_families_text(BALANCING_IPV6)) != 0)
		return;
	port = json_pack("{s:i, s:i, s:s}", "published", (int)(f->index & 0xffff), "target", (int)ntohs(f->port.target_port_be),
			 "protocol", lb_port_is_udp(f->index) ? "udp" : "tcp");
	if (count > 1) {
		json_object_set_new(port, "published", json_sprintf("%u-%u", f->index & 0xffff, (f->index & 0xffff) + count - 1));
		json_object_set(port, "target", json_object_get(port, "published"));
	}
	if (count && !is_last_port(ports, port))
		json_array_append(ports, port);
	json_decref(port);
}

static void put_services(struct round *r)
{
	const char *name;
	json_t *service;
	size_t number = 0;

	FRONTENDS_FOR_EACH (r->tables, f) {
		name = names_service_of_frontend(r->names, r->tables, &f);
		if (!name)
			continue;
		if (!json_object_get(r->services, name))
			json_object_set_new(r->services, name, new_service(r, name));
		add_frontend(json_object_get(r->services, name), &f, frontends_range(r->tables, &f));
	}
	json_object_foreach (r->services, name, service)
		put(r->board, "service", ++number, json_incref(service));
}

/* NULL: it does not fail, as far as this node sees. */
static json_t *fails(const struct outlier_row *row)
{
	return row && row->cause ? json_pack("{s:s, s:b}", "cause", outlier_cause_text(row->cause), "ejected", row->ejected) : NULL;
}

/* A node's key is its VTEP as a number. */
static void put_tasks(struct round *r)
{
	size_t count;
	const struct names_backend *all = names_backends(r->names, &count);

	for (size_t i = 0; i < count && r->cards < PAGE_TASKS_MAX; i++, r->cards++) {
		const struct names_backend *b = &all[i];
		const uint32_t vtep_be = names_vtep_of_node(r->names, b->node);
		json_t *address = json_string(ip_address_text(b->address).text);

		put(r->board, "node", vtep_be,
		    json_pack("{s:s, s:s, s:s, s:s}", "name", b->node, "state", "ready", "availability", "active", "address",
			      ip_address_text(dp_vtep_address(r->pin_dir, vtep_be)).text));
		put(r->board, "task", i + 1,
		    json_pack("{s:O*, s:s, s:O, s:I, s:o, s:s, s:s, s:b, s:i, s:[o], s:o*}", "service", key_of(r, b->service),
			      "name", b->service, "tag", address, "slot", (json_int_t)i + 1, "node", number_text(vtep_be), "state",
			      strcmp(b->state, "down") == 0 ? "failed" : "running", "desired",
			      strcmp(b->state, "drain") == 0 ? "shutdown" : "running", "current", true, "since", 0, "addresses",
			      address, "fails", fails(outlier_report_find(&r->outliers, b->service, b->address, 0))));
	}
	if (count > r->cards)
		put(r->board, "more", 0, json_integer((json_int_t)(count - r->cards)));
}

void page_static_round(struct board *board, const char *pin_dir, const char *run_dir)
{
	struct names *names = names_load(run_dir);
	struct round r = {.board = board, .pin_dir = pin_dir, .names = names, .services = json_object()};
	struct dp_view *view = NULL;
	struct error error = {0};
	const char *name = NULL;
	uint32_t vtep_be = 0;
	char why[DP_DPDK_WHY_MAX];

	board_begin(board);
	if (names && !dp_view_glance(pin_dir, run_dir, &view, &error)) {
		r.tables = dp_view_tables(view);
		vtep_be = r.tables->config->vtep_be;
		name = names_node_of_vtep(names, vtep_be);
		r.outliers = outlier_report_read(run_dir);
		if (!dp_view_reach(view, LB_PART_RINGS, r.tables->ring_count)) {
			put_services(&r);
			put_tasks(&r);
		}
	}
	put(board, "cluster", 0,
	    json_pack("{s:s, s:o, s:s, s:s*, s:b, s:[], s:s*}", "state", "static", "node", number_text(vtep_be), "name",
		      name ? name : "this node", "error", error.code ? error.message : NULL, "traffic", view != NULL, "managers",
		      "warning", dp_dpdk_down(run_dir, why) ? why : NULL));
	board_end(board);
	json_decref(r.services);
	outlier_report_free(&r.outliers);
	dp_view_close(view);
	names_free(names);
}
