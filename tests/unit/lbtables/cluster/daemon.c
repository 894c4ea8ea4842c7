// SPDX-License-Identifier: BSD-2-Clause
#include "tests/unit/lbtables/cluster/daemon.h"

#include "tests/unit/lbtables/cluster/cluster.h"
/* after the host's accessors */
#include "lbtables/mesh/lb_sweep.h"
#include "lbtables/write/census.h"
#include "lbtables/write/flows.h"

enum { SWEEP_ONE_IN = 32, CENSUS_ONE_IN = 8 };

static uint8_t probe_flags(const struct probe_state *p)
{
	return (p->missed >= PROBES_MISSED_MAX ? LB_NODE_SILENT : 0) | (p->answered ? LB_NODE_ANSWERED : 0);
}

void daemon_write_roster(struct node *n)
{
	struct tables_node others[NODES_MAX] = {0};
	uint32_t count = 0;

	for (uint32_t i = 0; i < NODES_MAX; i++) {
		const struct view_node *peer = &n->view.nodes[i];

		if (n->probes[i].vtep != peer->vtep)
			n->probes[i] = (struct probe_state){.vtep = peer->vtep};
		if (peer->vtep && peer->vtep != n->self.vtep)
			others[count++] = (struct tables_node){
			    .vtep_be = LB_BE32(peer->vtep), .flags = probe_flags(&n->probes[i]) | (peer->down ? LB_NODE_DOWN : 0)};
	}
	MUST(tables_set_nodes(n->writer, others, count));
}

static struct frame *probe_frame(const struct node *n, uint32_t vtep)
{
	struct frame *f = frame_udp((struct label){0}, (struct tuple){n->self.vtep, vtep, 0, 0, false}, 0);
	const struct lb_verdict v = {
	    .template = (const void *)tables_node(n->writer, LB_BE32(vtep)),
	    .vtep_be = n->tables.config->vtep_be,
	    .search.step = LB_STEP_PROBE,
	};

	f->packet.head -= LB_OUTER_LEN;
	lb_write_outer(packet_at(&f->packet, 0), &v, f->packet.length);
	f->packet.length += LB_OUTER_LEN;
	return f;
}

/* Both nodes decide on real frames, but these do not queue and are never lost. */
static bool answers_probe(struct node *n, uint32_t vtep)
{
	struct lb_roster_node *entry = tables_node(n->writer, LB_BE32(vtep));
	struct node *peer = cluster_find_node(n->cluster, vtep);
	struct frame *f = probe_frame(n, vtep);

	entry->heard = 0;
	if (peer && node_from_uplink(peer, f).action == LB_REENCAP && tuple_of(frame_ip(f)).daddr == n->self.vtep)
		node_from_uplink(n, f);
	free(f);
	return entry->heard;
}

static void probe_peers(struct node *n)
{
	bool changed = false;

	for (struct probe_state *p = n->probes; p < n->probes + NODES_MAX; p++) {
		const uint8_t before = probe_flags(p);

		if (!p->vtep || p->vtep == n->self.vtep)
			continue;
		p->missed = answers_probe(n, p->vtep) ? 0 : p->missed + 1;
		p->answered |= !p->missed;
		changed |= probe_flags(p) != before;
	}
	if (changed)
		daemon_write_roster(n);
}

void daemon_sweep(struct node *n)
{
	node_set_clock(n);
	FLOW_TABLES_FOR_EACH (&n->tables, table) {
		n->env.ipv6 = table.ipv6;
		for (uint32_t i = 0; i <= *table.mask; i++)
			lb_sweep_bucket(&n->env, NULL, i);
		for (uint32_t i = table.ipv6 ? n->env.spilled6_count : n->env.spilled_count; i-- > 0;) {
			const struct lb_spill_key key = table.ipv6 ? n->env.spilled6[i].key : n->env.spilled[i].key;

			if (lb_flow_task(key.flow))
				lb_sweep_spilled(&n->env, NULL, &key);
		}
	}
	n->env.ipv6 = false;
}

void daemon_census(struct node *n)
{
	struct census *census;

	node_set_clock(n);
	census = census_begin(&n->tables, n->env.ticks, n->env.now_ns);
	MUST(census ? 0 : -ENOMEM);
	for (uint32_t i = 0; i < n->env.spilled_count; i++)
		census_add_flow(census, n->env.spilled[i].key.flow, n->env.spilled[i].value, NULL);
	for (uint32_t i = 0; i < n->env.spilled6_count; i++)
		census_add_flow(census, n->env.spilled6[i].key.flow, n->env.spilled6[i].flow.value,
				&n->env.spilled6[i].flow.client);
	census_end(census);
}

void daemon_tick(struct node *n)
{
	probe_peers(n);
	if (n->cluster->scenario->options && cluster_one_in(n->cluster, CENSUS_ONE_IN))
		daemon_census(n);
	if (cluster_one_in(n->cluster, SWEEP_ONE_IN))
		daemon_sweep(n);
}
