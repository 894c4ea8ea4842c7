/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/metrics/data_plane.h"

#include <arpa/inet.h>
#include <net/if.h>
#include <stdlib.h>
#include <string.h>

#include "agent/metrics/addresses.h"
#include "agent/metrics/balancing.h"
#include "agent/metrics/mode.h"
#include "agent/metrics/outcomes.h"
#include "agent/metrics/outliers.h"
#include "agent/metrics/page.h"
#include "agent/metrics/servers.h"
#include "agent/metrics/resolved.h"
#include "agent/metrics/connection_log.h"
#include "agent/metrics/sync.h"
#include "agent/metrics/verdicts.h"
#include "dataplane/outcomes.h"
#include "dataplane/view_ipv6.h"
#include "lbtables/array.h"
#include "lbtables/mesh/lb_backend.h"
#include "lbtables/write/flows.h"
#include "lbtables/write/frontends.h"

#include "control/base/clock.h"
#include "lbtables/mesh/lb_flow_entry.h"

struct service {
	const char *name;
	uint32_t generation, generations, backends; /* generations 0: it has no ring */
};

/* All flows are 16 MiB to read: 10 ms that each scrape would cost. */
enum { COUNT_OPEN_MS = 5000 };

struct reading {
	struct data_plane_metrics *metrics;
	FILE *page;
	struct dp_view *view;
	const struct lb_tables *tables;
	struct names *names; /* a service or backend that it lacks has no series */
	struct server_list servers;
	struct service *services;
	struct backend *backends, *tasks;
	struct backend_counts *counts; /* of the tasks */
	size_t service_count, backend_count, task_count;
	uint64_t open6;
	bool has_histograms;
};

/* -- reading ----------------------------------------------------------------------------------- */

static void read_backend(struct reading *r, const char *service, const struct lb_ring *ring, uint32_t ordinal,
			 const struct lb_backend_counters *led)
{
	const union lb_backend *entry = &r->tables->backends[ring->backends + ordinal];
	const uint32_t kind = lb_backend_kind(entry);
	const struct names_backend *known =
	    kind == LB_BACKEND_NONE || kind == LB_BACKEND_DOWN ? NULL : names_backend_of(r->names, service, entry->t.inner_dst);
	struct backend *b;

	if (!known || !ARRAY_ROOM(r->backends, r->backend_count))
		return;
	b = &r->backends[r->backend_count++];
	*b = (struct backend){.service = service,
			      .node = known->node,
			      .unresolved = kind == LB_BACKEND_UNRESOLVED,
			      .entry = (uint64_t)ring->service << 32 | ordinal,
			      .led = *led};
	snprintf(b->name, sizeof(b->name), "%s", ip_address_text(known->address).text);
}

/* False: no memory, or they cannot be read. */
static bool read_backends(struct reading *r, const char *service, const struct lb_ring *ring)
{
	struct lb_backend_counters *led = calloc(ring->backend_count + 1, sizeof(*led));
	const bool ok = led && !dp_view_backends(r->view, ring->backends, ring->backend_count, led);

	for (uint32_t i = 0; ok && i < ring->backend_count; i++)
		read_backend(r, service, ring, i, &led[i]);
	free(led);
	return ok;
}

/* A removed server is listed while it has flows, unless its successor has the same labels. */
static bool is_listed(const struct server_list *list, const struct server_row *row)
{
	const struct server_row *other = &list->rows[list->pools[row->entry.pool].first];

	for (; lb_server_is_removed(row->entry.state) && other < row; other++)
		if (strcmp(other->name, row->name) == 0)
			return false;
	return server_has_series(row);
}

/* Call it last. */
static void read_servers(struct reading *r)
{
	if (!r->tasks || !r->counts)
		return;
	for (uint32_t i = 0; i < r->servers.count; i++) {
		const struct server_row *row = &r->servers.rows[i];
		const struct lb_task_counters *c = &row->traffic;
		struct backend b = {.service = row->service,
				    .node = "",
				    .entry = row->id,
				    .led = {.packets = c->rx_packets, .bytes = c->rx_bytes, .flows = c->flows},
				    .open = row->active};

		if (!is_listed(&r->servers, row))
			continue;
		snprintf(b.name, sizeof(b.name), "%s", row->name);
		if (!ARRAY_ADD(r->backends, r->backend_count, b))
			return;
		b.forward = director_forward_name(row->entry.forward);
		b.counts = &r->counts[r->task_count];
		b.counts->task = *c;
		b.replies_bypass = row->entry.forward >= LB_FORWARD_DR;
		if (r->servers.pools[row->entry.pool].tcp && !dp_view_server_outcomes(r->view, row->id, &b.counts->outcomes))
			b.sight = row->entry.forward < LB_FORWARD_DR ? BACKEND_SEES_REPLIES : BACKEND_SEES_CLIENTS;
		r->tasks[r->task_count++] = b;
	}
}

/* Active and draining ones, as with tasks. */
static uint32_t count_servers(const struct reading *r, const struct frontend *f)
{
	const uint32_t id = r->servers.pools ? server_list_pool_of(r->tables, f) : 0;
	uint32_t count = 0;

	for (uint32_t i = 0; id && i < r->servers.pools[id].count; i++)
		count += r->servers.rows[r->servers.pools[id].first + i].entry.state <= LB_SERVER_DRAIN;
	return count;
}

/* False: no memory. */
static bool read_service(struct reading *r, const struct frontend *f, uint32_t index)
{
	const struct lb_ring ring = r->tables->rings[index];
	const size_t before = r->backend_count;
	const char *name = names_service_of_frontend(r->names, r->tables, f);

	if (!name || (uint64_t)ring.backends + ring.backend_count > r->tables->backend_count)
		return true;
	if (!ARRAY_ROOM(r->services, r->service_count) || !read_backends(r, name, &ring))
		return false;
	r->services[r->service_count++] = (struct service){.name = name,
							   .generation = ring.generation,
							   .generations = frontends_generations(r->tables, index),
							   .backends = (uint32_t)(r->backend_count - before) + count_servers(r, f)};
	return true;
}

/* A ring is a service's, and so all of its ports'. */
static void read_services(struct reading *r)
{
	uint8_t *seen = calloc(r->tables->ring_count, 1);

	for (struct frontend f = {0}; seen && frontends_next(r->tables, &f);) {
		const uint32_t ring = f.port.ring;

		if (!ring || ring >= r->tables->ring_count || seen[ring])
			continue;
		seen[ring] = true;
		if (!read_service(r, &f, ring))
			break;
	}
	free(seen);
}

struct open_count {
	const struct lb_config *config;
	uint32_t now;
	uint32_t *by_task;
	uint64_t all;
};

/* A handshake that the client has not completed is no connection. */
static void count_flow(void *context, const struct lb_flow *flow)
{
	struct open_count *count = context;
	const uint64_t key = lb_read_once(&flow->key);

	if (lb_flow_task(key) &&
	    lb_flow_rank(count->config, key, lb_read_once(&flow->value), count->now) <= LB_RANK_UDP) {
		count->by_task[lb_flow_task(key)]++;
		count->all++;
	}
}

static void count_spilled6(void *context, const struct lb_spill_key *key, const struct lb_spilled6 *flow)
{
	count_flow(context, &(struct lb_flow){key->flow, flow->value});
}

static void count_table(const struct reading *r, const struct flow_table *table, struct open_count *count)
{
	count->all = 0;
	for (uint32_t i = 0; i < table->capacity; i++)
		for (int w = 0; w < LB_WAYS; w++)
			count_flow(count, &flow_table_bucket(table, i)->way[w]);
	if (!table->ipv6) {
		dp_view_spilled(r->view, count_flow, count);
		return;
	}
	dp_view_spilled6(r->view, count_spilled6, count);
	r->metrics->open6 = count->all;
}

/* Established TCP connections and live UDP flows, by the task's number; some seconds old. NULL: no memory. */
static const uint32_t *count_open(const struct reading *r)
{
	const struct lb_tables *t = r->tables;
	double seconds;
	struct open_count count = {.config = t->config};
	uint32_t *open = r->metrics->open;

	if (open && clock_steady_ms() - r->metrics->counted_ms < COUNT_OPEN_MS)
		return open;
	if (dp_view_reach(r->view, LB_PART_FLOWS, t->flow_buckets) ||
	    (t->ipv6.config && dp_view_reach(r->view, LB_PART_FLOWS6, t->ipv6.flow_buckets)))
		return NULL;
	free(open);
	open = r->metrics->open = calloc(LB_TASKS_MAX, sizeof(*open));
	if (!open)
		return NULL;
	r->metrics->counted_ms = clock_steady_ms();
	count.by_task = open;
	count.now = dp_view_ticks(r->view, &seconds);
	FLOW_TABLES_FOR_EACH(t, table)
		count_table(r, &table, &count);
	return open;
}

/* Those on overlay networks alone have no ring. */
static void read_overlay_services(struct reading *r)
{
	size_t count;
	const struct names_vip *vips = names_vips(r->names, &count);

	for (size_t i = 0; i < count && ARRAY_ROOM(r->services, r->service_count); i++)
		r->services[r->service_count++] = (struct service){.name = vips[i].service, .backends = vips[i].tasks};
}

/* Leaves room for the servers. A task that has ended has no name any more. */
static void read_tasks(struct reading *r)
{
	const uint32_t *open = NULL;
	uint32_t count = 0;

	for (uint32_t i = 1; i < LB_TASKS_MAX; i++)
		count += r->tables->tasks[i].addr_be != 0;
	r->tasks = calloc(count + r->servers.count + 1, sizeof(*r->tasks));
	r->counts = calloc(count + r->servers.count + 1, sizeof(*r->counts));
	if (count)
		open = count_open(r);
	r->open6 = open ? r->metrics->open6 : 0;
	for (uint32_t i = 1; open && r->tasks && r->counts && i < LB_TASKS_MAX && r->task_count < count; i++) {
		const struct lb_task task = r->tables->tasks[i];
		const struct names_backend *known = task.addr_be && task.ifindex ? names_backend_of(r->names, NULL, task.mac) : NULL;
		struct backend_counts *counts = &r->counts[r->task_count];
		struct backend *b = &r->tasks[r->task_count];

		if (!known || dp_view_task(r->view, i, &counts->task))
			continue;
		*b = (struct backend){
		    .service = *known->canary ? known->canary : known->service, .node = "", .entry = i, .open = open[i], .counts = counts};
		if (!dp_view_task_outcomes(r->view, i, &counts->outcomes))
			b->sight = BACKEND_SEES_REPLIES;
		inet_ntop(AF_INET, &task.addr_be, b->name, sizeof(b->name));
		r->task_count++;
	}
}

/* -- what has the same labels is one ------------------------------------------------------------ */

static int compare_backends(const void *a, const void *b)
{
	const struct backend *x = a, *y = b;
	const int order = strcmp(x->service, y->service);

	return order ? order : strcmp(x->name, y->name);
}

/* A service's rings come before its overlay networks. */
static int compare_services(const void *a, const void *b)
{
	const struct service *x = a, *y = b;

	return strcmp(x->name, y->name) ?: !x->generations - !y->generations;
}

/* Turns the row's counters into the totals of its series. Counters are nothing but 64-bit words. */
static bool book(struct ledger *ledger, struct backend *b)
{
	const uint64_t series = ledger_series(b->counts ? "task" : "backend", b->service, b->name);

	_Static_assert(sizeof(*b->counts) <= LEDGER_WORDS_MAX * sizeof(uint64_t), "");
	return b->counts ? ledger_book(ledger, series, b->entry, (uint64_t *)b->counts, sizeof(*b->counts) / sizeof(uint64_t))
			 : ledger_book(ledger, series, b->entry, (uint64_t *)&b->led, sizeof(b->led) / sizeof(uint64_t));
}

/* The last row of a series has the totals of all. */
static size_t join_backends(struct ledger *ledger, struct backend *all, size_t count)
{
	size_t kept = 0;

	if (count)
		qsort(all, count, sizeof(*all), compare_backends);
	for (size_t i = 0; i < count; i++) {
		if (!book(ledger, &all[i]))
			continue;
		if (kept && !compare_backends(&all[kept - 1], &all[i]))
			all[i].open += all[--kept].open;
		all[kept++] = all[i];
	}
	return kept;
}

static size_t join_services(struct service *all, size_t count)
{
	size_t kept = 0;

	if (count)
		qsort(all, count, sizeof(*all), compare_services);
	for (size_t i = 0; i < count; i++) {
		if (!kept || strcmp(all[kept - 1].name, all[i].name) != 0)
			all[kept++] = all[i];
		else if (all[i].generations)
			all[kept - 1].backends += all[i].backends;
	}
	return kept;
}

/* -- printing ----------------------------------------------------------------------------------- */

static void print_services(const struct reading *r)
{
	static const struct {
		const char *name, *help;
		size_t at;
	} all[] = {
	    {"fairlead_service_backends",
	     "Backends of the service's published ports, or else its tasks on this node's overlay networks.",
	     offsetof(struct service, backends)},
	    {"fairlead_ring_generation",
	     "How often the owners of the service's connections have changed.",
	     offsetof(struct service, generation)},
	    {"fairlead_ring_generations",
	     "Generations of the service's ring that are in use, for connections begun before a "
	     "change.",
	     offsetof(struct service, generations)},
	};

	for (size_t f = 0; f < sizeof(all) / sizeof(all[0]); f++) {
		page_family(r->page, all[f].name, PAGE_GAUGE, all[f].help);
		for (const struct service *s = r->services; r->service_count && s < r->services + r->service_count; s++)
			if (s->generations || all[f].at == offsetof(struct service, backends))
				page_count(r->page, all[f].name, *(const uint32_t *)((const char *)s + all[f].at), "service", s->name, NULL);
	}
}

struct family {
	const char *name, *help;
	enum page_type type;
	size_t at; /* in the row's counts, or else in led. A gauge is open */
};

static const struct family backend_families[] = {
    {"fairlead_backend_connections_total", "TCP connections that this node led to the task.",
     PAGE_COUNTER, offsetof(struct lb_backend_counters, flows)},
    {"fairlead_backend_packets_total", "Packets of clients that this node led to the task.",
     PAGE_COUNTER, offsetof(struct lb_backend_counters, packets)},
    {"fairlead_backend_bytes_total", "IP bytes of clients that this node led to the task.",
     PAGE_COUNTER, offsetof(struct lb_backend_counters, bytes)},
};

static const struct family task_families[] = {
    {"fairlead_task_connections_total",
     "TCP connections that came to the task of this node, by any node.", PAGE_COUNTER,
     offsetof(struct backend_counts, task.flows)},
    {"fairlead_task_open_connections",
     "Established TCP connections of the task, and its UDP flows used in the last 3 minutes.",
     PAGE_GAUGE, 0},
    {"fairlead_task_receive_packets_total", "Packets from clients to the task of this node.",
     PAGE_COUNTER, offsetof(struct backend_counts, task.rx_packets)},
    {"fairlead_task_receive_bytes_total", "IP bytes from clients to the task of this node.",
     PAGE_COUNTER, offsetof(struct backend_counts, task.rx_bytes)},
    {"fairlead_task_transmit_packets_total", "Packets from the task of this node to clients.",
     PAGE_COUNTER, offsetof(struct backend_counts, task.tx_packets)},
    {"fairlead_task_transmit_bytes_total", "IP bytes from the task of this node to clients.",
     PAGE_COUNTER, offsetof(struct backend_counts, task.tx_bytes)},
};

static uint64_t value_of(const struct family *family, const struct backend *b)
{
	const char *counters = b->counts ? (const char *)b->counts : (const char *)&b->led;

	return family->type == PAGE_GAUGE ? b->open : *(const uint64_t *)(counters + family->at);
}

static void print_family(FILE *page, const struct family *family, const struct backend *all,
			 size_t count, const char *label)
{
	const bool is_of_replies = strstr(family->name, "_transmit_");

	page_family(page, family->name, family->type, family->help);
	for (const struct backend *b = all; b < all + count; b++)
		if (!is_of_replies || !b->replies_bypass)
			page_count(page, family->name, value_of(family, b), "service", b->service, label, b->name,
				   b->forward ? "forward"
				   : *b->node ? "node"
					      : NULL,
				   b->forward ? b->forward : b->node, NULL);
}

static int compare_nodes(const void *a, const void *b)
{
	return strcmp(((const struct backend *)a)->node, ((const struct backend *)b)->node);
}

/* Sorts backends anew. */
static void print_tunnels(const struct reading *r, const char *self)
{
	static const char name[] = "fairlead_tunnel_ready";
	struct backend *all = r->backends;

	page_family(
	    r->page, name, PAGE_GAUGE,
	    "1: the way to another node with tasks is known; 0: the kernel still looks for it.");
	if (r->backend_count)
		qsort(all, r->backend_count, sizeof(*all), compare_nodes);
	for (size_t i = 0; i < r->backend_count; i++) {
		bool ready = !all[i].unresolved;

		for (; i + 1 < r->backend_count && !compare_nodes(&all[i], &all[i + 1]); i++)
			ready &= !all[i + 1].unresolved;
		if (*all[i].node && strcmp(all[i].node, self))
			page_count(r->page, name, ready, "node", all[i].node, NULL);
	}
}

static void print_driver(const struct reading *r)
{
	const struct lb_config *config = r->tables->config;
	char uplink[IF_NAMESIZE] = "";
	struct dp_dpdk dpdk;
	const bool has_dpdk = dp_view_dpdk(r->view, &dpdk);

	if_indextoname(config->uplink_ifindex, uplink);
	page_family(r->page, "fairlead_dataplane_info", PAGE_GAUGE, "What forwards on this node.");
	page_count(r->page, "fairlead_dataplane_info", 1, "driver", has_dpdk ? "dpdk" : "xdp",
		   "uplink", uplink, "uplink_mode",
		   config->flags & (LB_CONFIG_TC_ALONE | LB_CONFIG_NEEDS_KERNEL) ? "tc" : "xdp", NULL);
	page_family(r->page, "fairlead_connections_max", PAGE_GAUGE,
		    "Capacity of this node's flow table, for all of its tasks together.");
	page_count(r->page, "fairlead_connections_max", (uint64_t)r->tables->flow_buckets * LB_WAYS,
		   NULL);
	if (has_dpdk || *dpdk.down) {
		page_family(r->page, "fairlead_dpdk_up", PAGE_GAUGE,
			    "Whether fairlead-dpdk runs, on a node that is configured for DPDK.");
		page_count(r->page, "fairlead_dpdk_up", has_dpdk, NULL);
	}
	if (!has_dpdk)
		return;
	page_family(r->page, "fairlead_dpdk_received_frames_total", PAGE_COUNTER,
		    "Frames that fairlead-dpdk took in since it started.");
	page_count(r->page, "fairlead_dpdk_received_frames_total", dpdk.received, NULL);
	page_family(r->page, "fairlead_dpdk_lost_frames_total", PAGE_COUNTER,
		    "Frames that fairlead-dpdk lost to a full queue since it started.");
	page_count(r->page, "fairlead_dpdk_lost_frames_total", dpdk.lost, NULL);
}

static void print_ipv6_table(const struct reading *r)
{
	static const char open[] = "fairlead_ipv6_open_connections", max[] = "fairlead_ipv6_connections_max";

	if (!r->tables->ipv6.config)
		return;
	page_family(r->page, open, PAGE_GAUGE, "Open connections of IPv6 clients, of all tasks of this node together.");
	page_count(r->page, open, r->open6, NULL);
	page_family(r->page, max, PAGE_GAUGE, "Capacity of this node's flow table for IPv6 clients.");
	page_count(r->page, max, (uint64_t)r->tables->ipv6.flow_buckets * LB_WAYS, NULL);
}

static void print_all(struct reading *r)
{
	const char *self = names_node_of_vtep(r->names, r->tables->config->vtep_be);

	dp_view_reach_server_flows(r->view);
	if (server_list_read(&r->servers, r->view, r->names, r->metrics->run_dir))
		server_list_free(&r->servers);
	read_services(r);
	read_overlay_services(r);
	read_tasks(r);
	read_servers(r);
	r->service_count = join_services(r->services, r->service_count);
	r->backend_count = join_backends(&r->metrics->ledger, r->backends, r->backend_count);
	r->task_count = join_backends(&r->metrics->ledger, r->tasks, r->task_count);
	print_driver(r);
	print_ipv6_table(r);
	mode_metrics_print(r->page, r->view);
	verdict_metrics_print(r->page, r->view);
	print_services(r);
	balancing_metrics_print(r->page, r->names, &r->servers);
	servers_metrics_print(r->page, &r->servers, &r->tables->director);
	outlier_metrics_print(r->page, r->names, r->metrics->run_dir, &r->metrics->ledger);
	for (size_t i = 0; i < sizeof(backend_families) / sizeof(backend_families[0]); i++)
		print_family(r->page, &backend_families[i], r->backends, r->backend_count,
			     "backend");
	for (size_t i = 0; i < sizeof(task_families) / sizeof(task_families[0]); i++)
		print_family(r->page, &task_families[i], r->tasks, r->task_count, "task");
	outcome_metrics_print(r->page, r->tasks, r->task_count, r->has_histograms);
	task_info_print(r->page, r->names);
	vip_metrics_print(r->page, r->view, r->names, &r->metrics->ledger);
	print_tunnels(r, self ? self : "");
}

void data_plane_metrics_release(struct data_plane_metrics *metrics)
{
	free(metrics->open);
	metrics->open = NULL;
	ledger_release(&metrics->ledger);
}

struct visit {
	const struct names *names;
	connections_visitor *each;
	void *context;
};

static void visit_member(void *visit, const struct lb_member_key *member, uint64_t connections)
{
	const struct visit *v = visit;
	const struct names_vip *vip = names_vip_of(v->names, ntohl(member->vip.vni_be) >> 8, member->vip.addr_be);

	if (vip)
		v->each(v->context, vip->service, "", (uint64_t)(member->vip.addr_be ^ member->vip.vni_be) << 32 | member->index_be,
			0, connections);
}

static const char *task_id_of(const struct reading *r, const struct backend *task)
{
	const uint8_t *mac = r->tables->tasks[task->entry].mac;
	size_t count;
	const struct names_task *known = names_tasks(r->names, &count);

	for (size_t i = 0; i < count; i++)
		if (!memcmp(known[i].backend.mac, mac, sizeof(known[i].backend.mac)))
			return known[i].id;
	return "";
}

bool data_plane_connections(const char *pin_dir, const char *run_dir, connections_visitor *each, void *context)
{
	struct reading r = {.metrics = &(struct data_plane_metrics){0}, .names = names_load(run_dir)};
	const bool is_attached = r.names && !dp_view_glance(pin_dir, run_dir, &r.view, NULL);

	if (is_attached) {
		r.tables = dp_view_tables(r.view);
		read_tasks(&r);
		dp_view_vip_counts(r.view, visit_member, &(struct visit){r.names, each, context});
		for (size_t i = 0; i < r.task_count; i++) {
			const struct backend *task = &r.tasks[i];

			each(context, task->service, task_id_of(&r, task), task->entry, task->open, r.counts[i].task.flows);
		}
		dp_view_close(r.view);
	}
	free(r.metrics->open);
	names_free(r.names);
	free(r.tasks);
	free(r.counts);
	return is_attached;
}

static void print(struct data_plane_metrics *metrics, bool has_histograms, FILE *page)
{
	const char *run_dir = metrics->run_dir ? metrics->run_dir : DP_RUN_DIR;
	struct reading r = {.metrics = metrics, .page = page, .has_histograms = has_histograms};
	const bool attached = !dp_view_glance(metrics->pin_dir, metrics->run_dir, &r.view, NULL);

	page_family(page, "fairlead_dataplane_attached", PAGE_GAUGE,
		    "Whether this node takes part in the mesh.");
	page_count(page, "fairlead_dataplane_attached", attached, NULL);
	mode_metrics_print_refusals(page, metrics->pin_dir);
	if (!attached)
		return;
	r.tables = dp_view_tables(r.view);
	r.names = names_load(run_dir);
	ledger_begin(&metrics->ledger, run_dir, clock_steady_ms() / 1000);
	if (r.names && !dp_view_reach(r.view, LB_PART_RINGS, r.tables->ring_count) &&
	    !dp_view_reach(r.view, LB_PART_BACKENDS, r.tables->backend_count))
		print_all(&r);
	ledger_end(&metrics->ledger, run_dir);
	addresses_print(metrics->pin_dir, page);
	sync_print(metrics->pin_dir, page);
	connection_log_print(metrics->pin_dir, page);
	resolved_print(metrics->run_dir ?: DP_RUN_DIR, page);
	server_list_free(&r.servers);
	names_free(r.names);
	free(r.services);
	free(r.backends);
	free(r.tasks);
	free(r.counts);
	dp_view_close(r.view);
}

void data_plane_print(void *context, FILE *page)
{
	print(context, true, page);
}

void data_plane_print_brief(void *context, FILE *page)
{
	print(context, false, page);
}
