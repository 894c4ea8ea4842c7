// SPDX-License-Identifier: BSD-2-Clause
#include "tests/unit/lbtables/cluster/node.h"

#include "lbtables/write/flows.h"
#include "tests/unit/lbtables/cluster/cluster.h"
#include "tests/unit/lbtables/fast6.h"
/* after the host's environment */
#include "lbtables/mesh/lb_open_fast.h"

enum { VNI = 4096, VXLAN_PORT = 4789, FRAMES_IN_GRACE = 6, SPILL_LEFT = 4 };
enum { VIAS_MAX = NODES_MAX * (VIRTUAL_IPS + 3) }; /* in each family */

static uint32_t be32(uint32_t x)
{
	return __builtin_bswap32(x);
}

/* Frames move on while the writer waits, so they meet tables in the middle of a change. */
static void grace(void *context)
{
	const struct node *n = context;

	if (n->alive)
		wire_run_some(n->cluster, FRAMES_IN_GRACE);
}

static void detour_spilled(void *context, const struct tables_detours *detours)
{
	struct node *n = context;

	for (uint32_t i = 0; i < n->env.spilled_count; i++)
		n->env.spilled[i].value = tables_detoured(detours, n->env.spilled[i].value);
	for (uint32_t i = 0; i < n->env.spilled6_count; i++)
		n->env.spilled6[i].flow.value = tables_detoured(detours, n->env.spilled6[i].flow.value);
}

static void open_writer(struct node *n)
{
	MUST(tables_open(&n->tables, grace, n, &n->writer));
	tables_on_detour(n->writer, detour_spilled);
}

static void write_config(struct node *n)
{
	struct lb_config config = {
	    .addrs_be = {be32(n->self.vtep), be32(n->self.address), be32(VIRTUAL_IP(0)), be32(VIRTUAL_IP(1))},
	    .vtep_be = be32(n->self.vtep),
	    .vni_be = be32((uint32_t)VNI << 8),
	    .vxlan_port_be = lb_swap16(VXLAN_PORT),
	    .inner_mtu = INNER_MTU,
	    .uplink_mtu = UPLINK_MTU,
	    .flags = n->env.path_count ? LB_CONFIG_PATHS : 0,
	    .key = {n->cluster->hash_key[0], n->cluster->hash_key[1]},
	    .ticks_closed = 60,
	    .ticks_new = 60,
	    .ticks_udp = 180,
	};

	if (n->cluster->floating == n)
		config.addrs_be[4] = be32(FLOATING_IP);
	MUST(tables_set_config(n->writer, &config));
}

/* Appends the IPv6 counterpart of each via. */
static void add_vias6(struct node *n, struct lb_via *vias, uint32_t count)
{
	struct tables_address6 addresses[VIAS_MAX] = {0};

	for (uint32_t i = 0; i < count; i++)
		addresses[i] = (struct tables_address6){address6_of_host(be32(vias[i].addr_be)),
							vias[i].vtep_be == be32(n->self.vtep) ? LB_ADDRESS6_OWN | LB_ADDRESS6_NODE
											      : LB_ADDRESS6_NODE};
	MUST(tables_set_addresses6(n->writer, addresses, count));
	for (uint32_t i = 0; i < count; i++)
		vias[count + i] = (struct lb_via){tables_handle(n->writer, &addresses[i].address), vias[i].vtep_be};
}

static void write_vias(struct node *n)
{
	struct lb_via vias[2 * VIAS_MAX];
	uint32_t count = 0;

	for (const struct view_node *peer = n->view.nodes; peer < n->view.nodes + NODES_MAX; peer++) {
		const uint32_t vtep_be = be32(peer->vtep);

		if (!peer->vtep)
			continue;
		vias[count++] = (struct lb_via){vtep_be, vtep_be};
		if (peer->address != peer->vtep)
			vias[count++] = (struct lb_via){be32(peer->address), vtep_be};
		for (uint32_t i = 0; i < VIRTUAL_IPS; i++)
			vias[count++] = (struct lb_via){be32(VIRTUAL_IP(i)), vtep_be};
		if (peer->vtep == n->self.vtep ? n->cluster->floating == n : peer->vtep == n->view.floating_vtep)
			vias[count++] = (struct lb_via){be32(FLOATING_IP), vtep_be};
	}
	add_vias6(n, vias, count);
	MUST(tables_set_vias(n->writer, vias, 2 * count));
}

static void write_paths(struct node *n)
{
	n->env.path_count = 0;
	for (const struct view_node *peer = n->view.nodes; peer < n->view.nodes + NODES_MAX; peer++) {
		const uint16_t mtu = peer->mtu < n->self.mtu ? peer->mtu : n->self.mtu;

		if (!peer->vtep || peer->vtep == n->self.vtep)
			continue;
		MUST(tables_set_next_hop(n->writer, be32(peer->vtep), packet_mac_router, packet_mac_node));
		tables_set_mtu(n->writer, be32(peer->vtep), mtu < INNER_MTU ? mtu : UINT16_MAX);
		if (mtu < INNER_MTU)
			n->paths[n->env.path_count++] = (struct lb_path){be32(peer->vtep), mtu};
	}
}

/* A task that ended stays listed, without an interface, as long as the view names it. */
static void write_tasks(struct node *n)
{
	struct lb_task list[TASKS_MAX] = {0};
	struct in6_addr addresses[TASKS_MAX] = {0};
	struct task *listed[TASKS_MAX];
	uint32_t ids[TASKS_MAX], count = 0;

	for (struct task *t = n->cluster->tasks; t < n->cluster->tasks + TASKS_MAX; t++) {
		if (!t->serial || t->node != n)
			continue;
		if (!t->alive && !view_find_backend(&n->view.services[t->service], t->serial)) {
			task_free(t);
			continue;
		}
		list[count] = (struct lb_task){.addr_be = be32(task_address(t)),
					       .ifindex = t->alive ? t->serial : 0,
					       .mtu = INNER_MTU,
					       .netns = t->alive,
					       .drains = t->drains || !t->alive};
		view_task_mac(t->serial, list[count].mac);
		if (t->stack != TASK_HAS_IPV4_ALONE)
			addresses[count] = address6_of_host(task_address(t));
		listed[count++] = t;
	}
	MUST(tables_set_tasks(n->writer, list, count, ids));
	MUST(tables_set_tasks6(n->writer, addresses, ids, count));
	for (uint32_t i = 0; i < count; i++)
		listed[i]->id = ids[i];
}

/* The node knows the state of its own tasks before any view does. True if that changes *b. */
static bool correct_backend(struct node *n, struct view_backend *b, struct tables_backend *out)
{
	const struct task *own = b->vtep == n->self.vtep ? task_find(n->cluster, b->task) : NULL;
	const bool drains_early = own && own->drains && b->weight;

	if (drains_early)
		b->weight = 0;
	*out = (struct tables_backend){
	    .weight = b->weight,
	    .down = b->down || (b->vtep == n->self.vtep && (!own || !own->alive)),
	    .task = own ? own->id : 0,
	    .vtep_be = be32(b->vtep),
	};
	view_task_mac(b->task, out->mac);
	return drains_early;
}

static void write_service(struct node *n, uint32_t index)
{
	const struct view_service *published = &n->view.services[index];
	struct view_service own = *published;
	struct tables_backend backends[BACKENDS_MAX];
	struct tables_port ports[2 * PUBLISHED_PORTS];
	struct tables_given given;
	struct tables_service service = {.name = index + 1,
					 .ports = ports,
					 .backends = backends,
					 .backend_count = own.backend_count,
					 .balancing = own.balancing};
	bool drains_early = false;

	for (const struct published_port *p = published_ports; p < published_ports + PUBLISHED_PORTS; p++) {
		if (p->service != index)
			continue;
		ports[service.port_count++] = (struct tables_port){.index = lb_port_index(lb_swap16(p->port), p->udp),
								   .target_port_be = lb_swap16(p->target)};
		ports[service.port_count++] = (struct tables_port){.index = lb_port_index6(lb_swap16(p->port), p->udp),
								   .target_port_be = lb_swap16(p->target)};
	}
	for (uint32_t i = 0; i < own.backend_count; i++)
		drains_early |= correct_backend(n, &own.backends[i], &backends[i]);
	n->active_backends[index] = 0;
	for (uint32_t i = 0; i < own.backend_count; i++)
		n->active_backends[index] += backends[i].weight && !backends[i].down;
	if (n->cluster->scenario->has_leader) {
		/* An interim ring without the draining tasks, as agent/mesh/plan.c builds it. */
		if (drains_early && view_active_backends(&own)) {
			view_plan_ring(&own, published);
			own.generation = published->generation + LB_GENERATIONS_MAX;
		}
		given = view_given_ring(&own);
		service.given = &given;
	}
	MUST(tables_set_service(n->writer, &service, NULL));
}

void node_write_tables(struct node *n)
{
	n->writing = true;
	write_paths(n);
	write_config(n);
	write_vias(n);
	write_tasks(n);
	for (uint32_t i = 0; i < SERVICES; i++)
		write_service(n, i);
	daemon_write_roster(n);
	n->writing = false;
}

void node_start(struct cluster *c, struct node *n, struct view_node self)
{
	*n = (struct node){.cluster = c,
			   .self = self,
			   .view = *cluster_newest_view(c),
			   .tables = {.ring_count = 64,
				      .slot_count = 1 << 18,
				      .backend_count = 1 << 13,
				      .index_buckets = 256,
				      .flow_buckets = c->scenario->flow_buckets}};
	MUST(lb_tables_alloc(&n->tables));
	MUST(lb_tables_alloc6(&n->tables));
	/* The writer would ask getrandom, and the seed would not replay. */
	n->tables.config->table_key = cluster_random(c) | 1;
	n->env.tables = &n->tables;
	n->env.paths = n->paths;
	n->env.socket = task_lookup_socket;
	n->env.udp_is_closed = task_lacks_udp_socket;
	n->env.socket_context = n;
	open_writer(n);
	write_config(n);
	node_write_tables(n);
	n->alive = true;
}

void node_stop(struct node *n)
{
	tables_close(n->writer);
	lb_tables_free(&n->tables);
	n->writer = NULL;
	n->alive = n->frozen = n->is_entry = false;
}

void node_restart_writer(struct node *n)
{
	tables_close(n->writer);
	open_writer(n);
	node_write_tables(n);
}

void node_resize_flows(struct node *n, enum lb_family family, uint32_t buckets)
{
	const int err = flows_resize(&n->tables, family, buckets, grace, n);

	MUST(err == -ENOSPC ? 0 : err);
}

void node_fill_spill(struct node *n)
{
	for (uint64_t i = 0; !n->spill_filled && i < LB_HOST_SPILLED - SPILL_LEFT; i++) {
		lb_env_spill_put(&n->env, &(struct lb_spill_key){.flow = i}, 1);
		lb_env_spill6_put(&n->env, &(struct lb_spill_key){.flow = i}, &(struct lb_spilled6){.value = 1});
	}
	n->spill_filled = true;
}

void node_free_spill(struct node *n)
{
	for (uint64_t i = 0; n->spill_filled && i < LB_HOST_SPILLED; i++) {
		lb_env_spill_remove(&n->env, &(struct lb_spill_key){.flow = i});
		lb_env_spill6_remove(&n->env, &(struct lb_spill_key){.flow = i});
	}
	n->spill_filled = false;
}

void node_set_clock(struct node *n)
{
	n->env.ticks = n->cluster->now;
	n->env.now_ns = n->cluster->now * 1000000000ULL;
}

static struct lb_host_frame host_frame(struct packet *p)
{
	return (struct lb_host_frame){.bytes = p->bytes, .head = p->head, .length = p->length, .size = sizeof(p->bytes)};
}

/* The fast paths, in the order of bpf/uplink.h. False: they leave the frame to lb_uplink. */
static bool decide_fast(struct node *n, struct lb_host_frame *f, struct lb_verdict *v)
{
	const struct lb_config *config = n->tables.config;
	uint8_t *data = f->bytes + f->head, reason;
	const struct lb_frame frame = {.data = data, .end = data + f->length, .length = f->length};
	struct lb_fast fast = {0};
	uint32_t via;

	if (lb_is_for_uplink6(config, &frame))
		return fast6_decide(&n->env, f, v);
	if (!lb_is_for_node(&n->env, config, &frame, &reason))
		return false;
	if (data[23] == PROTO_UDP && get16(data + 36) == VXLAN_PORT)
		return (lb_task_fast(&n->env, config, &frame, v) || lb_open_fast(&n->env, config, &frame, v)) &&
		       lb_host_apply(&n->env, f, v);
	lb_entry_fast(&n->env, config, &frame, &fast);
	if (fast.template) {
		f->head -= LB_OUTER_LEN;
		f->length += LB_OUTER_LEN;
		lb_write_fast(f->bytes + f->head, &fast, frame.length);
		*v = (struct lb_verdict){.action = LB_ENCAP, .reason = LB_REASON_ENTRY_REMOTE};
		return true;
	}
	via = lb_via_find(&n->env, config, lb_load32(data + 30), config->vtep_be);
	return fast.task &&
	       (lb_task_fast_here(&n->env, config, &frame, &fast, v) || lb_open_fast_here(&n->env, config, &frame, &fast, via, v));
}

bool node_has_flow(struct node *n, uint64_t key)
{
	FLOW_TABLES_FOR_EACH (&n->tables, table)
		for (uint32_t b = 0; b <= *table.mask; b++)
			for (int i = 0; i < LB_WAYS; i++)
				if (flow_table_bucket(&table, b)->way[i].key == key)
					return true;
	return false;
}

struct lb_verdict node_from_uplink(struct node *n, struct frame *f)
{
	struct lb_host_frame host = host_frame(&f->packet);
	struct lb_verdict v = {0};

	node_set_clock(n);
	if (!decide_fast(n, &host, &v))
		lb_host_uplink_any(&n->env, &host, &v);
	f->packet.head = host.head;
	f->packet.length = host.length;
	return v;
}

struct lb_verdict node_from_task(struct node *n, struct frame *f, uint32_t ifindex)
{
	struct lb_host_frame host = host_frame(&f->packet);
	struct lb_verdict v;

	node_set_clock(n);
	lb_host_task_any(&n->env, &host, ifindex, &v);
	f->packet.head = host.head;
	f->packet.length = host.length;
	return v;
}
