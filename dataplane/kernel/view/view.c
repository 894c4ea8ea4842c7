// SPDX-License-Identifier: BSD-2-Clause
/* Reading a running data plane from outside: `fairlead` needs no daemon for it. */
#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "dataplane/dataplane.h"
#include "dataplane/dpdk/state.h"
#include "dataplane/ipsec.h"
#include "dataplane/kernel/load/entries.h"
#include "dataplane/kernel/load/growth.h"
#include "dataplane/kernel/overlay/vip_counts.h"
#include "dataplane/kernel/view/outcomes.h"
#include "dataplane/machine/probe.h"
#include "dataplane/status.h"
#include "dataplane/view_ipv6.h"
#include "lbtables/mesh/lb_backend.h"

struct dp_view {
	struct xdp_maps maps;
	struct dp_status status;
	struct dpdk_state dpdk; /* fairlead-dpdk's, living or dead; nothing of it where there is none */
	char pin_dir[PATH_MAX / 2], run_dir[PATH_MAX / 2];
};

static int open_view(const char *pin_dir, const char *run_dir, enum xdp_maps_mode mode,
		     struct dp_view **out, struct error *error)
{
	struct dp_view *view = calloc(1, sizeof(*view));
	char path[PATH_MAX];
	int err;

	if (!view)
		return error_set(error, -ENOMEM, "out of memory");
	err = growth_open_maps_in_use(&view->maps, pin_dir ? pin_dir : DP_PIN_DIR, mode, error);
	if (err) {
		free(view);
		return err;
	}
	snprintf(view->pin_dir, sizeof(view->pin_dir), "%s", pin_dir ? pin_dir : DP_PIN_DIR);
	snprintf(view->run_dir, sizeof(view->run_dir), "%s", run_dir ? run_dir : DP_RUN_DIR);
	snprintf(path, sizeof(path), "%s/dpdk.state", view->run_dir);
	dpdk_state_open(path, &view->dpdk);
	dp_status_read(pin_dir ? pin_dir : DP_PIN_DIR, &view->status);
	*out = view;
	return 0;
}

int dp_view_open(const char *pin_dir, const char *run_dir, struct dp_view **view,
		 struct error *error)
{
	return open_view(pin_dir, run_dir, XDP_MAPS_READ, view, error);
}

int dp_view_glance(const char *pin_dir, const char *run_dir, struct dp_view **view,
		   struct error *error)
{
	return open_view(pin_dir, run_dir, XDP_MAPS_GLANCE, view, error);
}

int dp_view_open_backends(const char *pin_dir, const char *run_dir, struct dp_view **view, struct error *error)
{
	return open_view(pin_dir, run_dir, XDP_MAPS_BACKENDS, view, error);
}

/* index: of an address's row in a port's list (lb_frontend.h). */
static bool row_covers(const struct dp_view *view, uint32_t index, struct ip_address address)
{
	struct lb_address6 listed;
	struct in6_addr address6;
	struct lb_access row;

	if (bpf_map_lookup_elem(view->maps.fd[XDP_MAP_ACCESS], &index, &row) || !row.key)
		return true;
	if (!ip_address_is6(address))
		return ip_address_equals(address, ip_address_of4((struct in_addr){htonl(row.key)}));
	if (bpf_map_lookup_elem(view->maps.fd[XDP_MAP_ADDRESSES6], &(uint32_t){lb_handle_id(htonl(row.key))}, &listed))
		return true;
	memcpy(&address6, &listed.addr, sizeof(address6));
	return ip_address_equals(address, ip_address_of6(address6));
}

bool dp_view_has_tcp_port(const struct dp_view *view, struct ip_address address, uint16_t port)
{
	const uint32_t index = lb_port_index(htons(port), false);
	union lb_port_word entry;

	if (bpf_map_lookup_elem(view->maps.fd[ip_address_is6(address) ? XDP_MAP_PORTS6 : XDP_MAP_PORTS], &index, &entry))
		return false;
	if (!lb_port_is_list(entry.word))
		return entry.word != 0;
	for (uint32_t i = 1; i <= entry.list.count; i++)
		if (row_covers(view, entry.list.unit * (uint32_t)LB_ACCESS_UNIT + i, address))
			return true;
	return false;
}

int dp_view_reach(struct dp_view *view, enum lb_part part, uint32_t count)
{
	return view->maps.tables.reach ? view->maps.tables.reach(&view->maps.tables, part, count)
				       : 0;
}

void dp_view_reach_server_flows(struct dp_view *view)
{
	xdp_maps_reach_server_flows(&view->maps);
}

void dp_view_close(struct dp_view *view)
{
	if (!view)
		return;
	xdp_maps_close(&view->maps);
	dpdk_state_close(&view->dpdk);
	free(view);
}

_Static_assert((int)DP_DPDK_LCORES_MAX == (int)DPDK_LCORES_MAX, "");

bool dp_view_dpdk(const struct dp_view *view, struct dp_dpdk *out)
{
	const struct dpdk_shared *shared = view->dpdk.shared;

	if (!dpdk_state_runs(&view->dpdk)) {
		dp_dpdk_down(view->run_dir, out->down);
		return false;
	}
	*out = (struct dp_dpdk){.pid = shared->pid,
				.uptime_s = (uint64_t)time(NULL) - shared->started_s,
				.lcore_count = shared->lcores};
	snprintf(out->description, sizeof(out->description), "%s", shared->description);
	for (uint32_t i = 0; i < shared->lcores; i++) {
		const struct dpdk_counters *c = dpdk_state_counters(&view->dpdk, i);

		out->received += c->received;
		out->sent += c->sent;
		out->to_kernel += c->to_kernel;
		out->waited += c->no_next_hop;
		out->lost += c->no_room + c->not_sent + c->ring_full;
		out->lcores[i] = (struct dp_dpdk_lcore){shared->cpu[i], c->received, c->sent,
							c->handed_over};
	}
	return true;
}

static void add_words(void *to, const void *from, size_t size)
{
	uint64_t *sum = to;
	const uint64_t *add = from;

	for (size_t w = 0; w < size / sizeof(*sum); w++)
		sum[w] += __atomic_load_n(&add[w], __ATOMIC_RELAXED);
}

const struct lb_tables *dp_view_tables(const struct dp_view *view)
{
	return &view->maps.tables;
}

void dp_view_status(const struct dp_view *view, struct dp_status *out)
{
	*out = view->status;
}

bool dp_view_hooks(const struct dp_view *view, struct hook_counters *out)
{
	struct fl_counters counters;
	const int err = xdp_maps_counters(&view->maps, view->pin_dir, &counters);

	*out = counters.hooks;
	return !err;
}

bool dp_view_ipsec(const struct dp_view *view, struct lb_ipsec *out)
{
	const uint32_t key = 0;

	if (bpf_map_lookup_elem(view->maps.fd[XDP_MAP_IPSEC], &key, out))
		*out = (struct lb_ipsec){0};
	return out->policies || dp_ipsec_refuses_peers(out);
}

bool dp_view_encryption(const struct dp_view *view, struct dp_encryption_status *out)
{
	const uint32_t key = 0;

	if (bpf_map_lookup_elem(view->maps.fd[XDP_MAP_ENCRYPTION], &key, out))
		*out = (struct dp_encryption_status){0};
	return out->vxlan_port != 0;
}

struct lb_floods *dp_view_floods(struct dp_view *view)
{
	return xdp_maps_floods(&view->maps);
}

int dp_view_server(const struct dp_view *view, uint32_t id, struct lb_task_counters *out)
{
	const int err =
	    view->maps.tables.director.director ? xdp_maps_sum(&view->maps, XDP_MAP_SERVER_STATS, id, out, sizeof(*out)) : -ENOENT;

	for (uint32_t i = 0; !err && i < dpdk_state_directors(&view->dpdk); i++)
		add_words(out, &dpdk_state_director(&view->dpdk, i)->servers[id], sizeof(*out));
	return err;
}

int dp_view_reasons(const struct dp_view *view, struct lb_reason_counters *all, struct lb_reason_counters *ipv6)
{
	struct fl_counters counters;
	const int err = xdp_maps_counters(&view->maps, view->pin_dir, &counters);

	if (err && err != -ENODATA)
		return err;
	add_words(&counters.ipv4, &counters.ipv6, sizeof(counters.ipv4));
	dpdk_state_add_reasons(&view->dpdk, &counters.ipv4, &counters.ipv6);
	*all = counters.ipv4;
	if (ipv6)
		*ipv6 = counters.ipv6;
	return 0;
}

int dp_view_backends(const struct dp_view *view, uint32_t first, uint32_t count,
		     struct lb_backend_counters *out)
{
	const struct dpdk_shared *shared = view->dpdk.shared;
	int err =
	    xdp_maps_sum_range(&view->maps, XDP_MAP_BACKEND_STATS, first, count, out, sizeof(*out));

	for (uint32_t b = first; !err && shared && b < first + count && b < shared->backend_count;
	     b++)
		for (uint32_t i = 0; i < shared->lcores; i++)
			add_words(&out[b - first],
				  &dpdk_state_counters(&view->dpdk, i)->backends[b], sizeof(*out));
	return err;
}

int dp_view_backend(const struct dp_view *view, uint32_t index, struct lb_backend_counters *out)
{
	return dp_view_backends(view, index, 1, out);
}

struct flow_visitor {
	void (*each)(void *context, const struct lb_flow *flow);
	void *context;
};

static void visit_spilled(void *context, const struct lb_spill_key *key, uint64_t value)
{
	const struct flow_visitor *visitor = context;

	visitor->each(visitor->context, &(struct lb_flow){key->flow, value});
}

void dp_view_spilled(const struct dp_view *view, void (*each)(void *context, const struct lb_flow *flow),
		     void *context)
{
	xdp_maps_each_spilled(&view->maps, visit_spilled, &(struct flow_visitor){each, context});
}

void dp_view_spilled6(const struct dp_view *view,
		      void (*each)(void *context, const struct lb_spill_key *key, const struct lb_spilled6 *flow), void *context)
{
	xdp_maps_each_spilled6(&view->maps, each, context);
}

int dp_view_task(const struct dp_view *view, uint32_t id, struct lb_task_counters *out)
{
	return xdp_maps_sum(&view->maps, XDP_MAP_TASK_STATS, id, out, sizeof(*out));
}

int dp_view_task_outcomes(const struct dp_view *view, uint32_t id, struct lb_outcomes *out)
{
	return outcomes_of_task(&view->maps, id, out);
}

int dp_view_server_outcomes(const struct dp_view *view, uint32_t id, struct lb_outcomes *out)
{
	return outcomes_of_server(&view->maps, &view->dpdk, id, out);
}

void dp_view_vip_counts(const struct dp_view *view, dp_vip_visitor *each, void *context)
{
	vip_counts_each(view->maps.fd[XDP_MAP_VIP_COUNTS], each, context);
}

uint32_t dp_view_ticks(const struct dp_view *view, double *seconds)
{
	uint64_t jiffies;
	unsigned int hz;

	(void)view;
	jiffies = probe_jiffies(&hz);
	*seconds = hz ? 256.0 / hz : 1.0;
	return (uint32_t)(jiffies >> 8) & LB_FLOW_TICKS_MASK;
}
