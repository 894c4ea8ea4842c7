// SPDX-License-Identifier: BSD-2-Clause
#include "perf/connections/node.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <inttypes.h>

#include "control/base/nanoseconds.h"
#include "dataplane/kernel/apply/route_marks.h"
#include "dataplane/kernel/load/entries.h"
#include "dataplane/kernel/load/event_ring.h"
#include "dataplane/kernel/load/sizes.h"
#include "lbtables/director/director.h"
#include "lbtables/events/reader.h"
#include "lbtables/lb_reason_text.h"
#include "perf/harness.h"
#include "perf/network.h"
#include "perf/packet_director.h"
#include "perf/packet_world.h"

enum {
	SWEEP_PARTS = 4, /* as in dataplane/kernel/apply/servers.c */
	CLUSTER_NODES = 3,
	ANNOUNCED = 199, /* a cluster's address lies so far behind the node's */
};

static const struct in6_addr first_server6 = {.s6_addr = {0x20, 0x01, 0x0d, 0xb8, 0, 5, [15] = 1}};

/* The programs that a service's packets meet. Those of the mesh would only keep the verifier busy. */
static uint64_t programs_of(const struct side_plan *side, enum object_id object)
{
	uint64_t programs = 1ULL << FL_PROGRAM_UPLINK | 1ULL << FL_PROGRAM_PASS | 1ULL << FL_PROGRAM_DIRECT;

	if (side->kind == SIDE_XDP)
		programs |= 1ULL << FL_PROGRAM_XDP;
	if (side->is_ipv6)
		programs |= 1ULL << FL_PROGRAM_DIRECT6;
	if (side->is_ipv6 && side->kind == SIDE_XDP)
		programs |= 1ULL << FL_PROGRAM_XDP_DIRECT6;
	for (enum program_id i = 0; i < FL_PROGRAM_COUNT; i++)
		if (program_rows[i].object != object)
			programs &= ~(1ULL << i);
	return programs;
}

static int fill_slots(const struct node *node, const struct object *object, uint64_t programs)
{
	int err = 0;

	for (enum program_id i = 0; i < FL_PROGRAM_COUNT && !err; i++) {
		const struct program_row *row = &program_rows[i];

		if (programs >> i & 1 && row->hook == HOOK_SLOT)
			err =
			    bpf_map_update_elem(node->maps.fd[row->array], &row->slot, &(int){object_program(object, i)}, BPF_ANY);
	}
	return err;
}

static int load_object(struct node *node, const struct side_plan *side, enum object_id id, uint32_t flows)
{
	const struct object_constants constants = {.directs = true, .servers_only = true, .knows_tasks = side->is_cluster};
	const uint32_t features = FOR_NODE | FOR_SERVERS | (id == OBJECT_director_tc6 ? FOR_IPV6 | FOR_SERVERS6 : 0);
	const uint64_t programs = programs_of(side, id);
	struct object *object = &node->objects[id];
	int err;

	if (!programs)
		return 0;
	err = object_open(object, id, &constants, programs);
	if (!err)
		err = xdp_maps_share(&node->maps, object->bpf);
	if (!err)
		err = sizes_prepare(object->bpf, NULL, &(struct dp_options){.flows = flows}, features);
	if (!err)
		err = simulated_clock_load(&node->clock, object->bpf);
	if (!err)
		err = xdp_maps_adopt(&node->maps, object->bpf, features | FOR_THIS_START | FOR_XDP);
	if (!err)
		err = fill_slots(node, object, programs);
	return err;
}

static int write_config(struct node *node, const struct side_plan *side, struct tables *writer)
{
	const struct lb_config config = {.addrs_be = {htonl(OWN), side->is_cluster ? htonl(OWN + ANNOUNCED) : 0},
					 .vtep_be = htonl(OWN),
					 .vxlan_port_be = htons(VXLAN_PORT),
					 .inner_mtu = NETWORK_MTU - LB_OUTER_LEN,
					 .uplink_mtu = NETWORK_MTU,
					 .uplink_ifindex = network_uplink(),
					 .flags = side->kind == SIDE_TC ? LB_CONFIG_TC_ALONE : 0,
					 .key = {0x243f6a8885a308d3, 0x13198a2e03707344}};
	const struct tables_address6 addresses6[] = {{network_own6, LB_ADDRESS6_OWN | LB_ADDRESS6_NODE},
						     {node->service.address, LB_ADDRESS6_OWN | LB_ADDRESS6_ANNOUNCED}};
	struct director_config director = {.local_first = 32768, .local_last = 60999, .has_fullnat = true};
	int err = tables_set_config(writer, &config);

	memcpy(director.mac, own_mac, sizeof(own_mac));
	if (!err && side->is_ipv6)
		err = tables_set_addresses6(writer, addresses6, side->is_cluster ? 2 : 1);
	if (!err)
		err = director_set_config(&node->maps.tables.director, &director);
	return err;
}

/* As dataplane/sync has it while the peers are up to date. No thread reads the events, which costs their writers nothing. */
static int join_peers(struct node *node)
{
	struct lb_director_tables *t = &node->maps.tables.director;
	const int err = event_ring_open_unpinned(node->maps.fd[XDP_MAP_EVENTS], &t->events);

	if (err)
		return err;
	events_set_wanted(t->events, LB_EVENTS_FOR_COPIES, true);
	t->director->awaits = LB_AWAITS_BRIEFLY;
	return 0;
}

/* README.md's file for three nodes, on the first of them. */
static void share_with_cluster(struct director_service *pool, const struct in6_addr *source)
{
	pool->balancing.announce = BALANCING_ANNOUNCE_ARP;
	pool->options.flags = (CLUSTER_NODES - 1) << LB_POOL_LAST_SHARE_SHIFT;
	if (IN6_IS_ADDR_V4MAPPED(source)) {
		pool->sources_be = &source->s6_addr32[3];
		pool->source_count = 1;
		pool->balancing.addresses_be[pool->balancing.address_count++] = source->s6_addr32[3];
	} else {
		pool->sources6 = source;
		pool->source6_count = 1;
		pool->balancing.addresses6[pool->balancing.address6_count++] = *source;
	}
}

/* Returns its id, or a negative errno. */
static int write_pool(struct node *node, const struct side_plan *side, const struct bench_case *c)
{
	struct director_server servers[PLAN_SERVERS_MAX];
	struct director_service pool = {.name = 1, .servers = servers, .server_count = c->servers};

	for (uint32_t i = 0; i < c->servers; i++) {
		const struct in6_addr address = address_plus(node->service.first_server, i);

		servers[i] = (struct director_server){
		    .weight = 1, .forward = c->is_ipip ? LB_FORWARD_IPIP : LB_FORWARD_FULLNAT, .state = LB_SERVER_ACTIVE};
		if (side->is_ipv6)
			servers[i].address6 = address;
		else
			servers[i].addr_be = address.s6_addr32[3];
	}
	if (side->is_cluster)
		share_with_cluster(&pool, &node->service.source);
	return director_set_service(&node->maps.tables.director, &pool, network_route_server, &node->maps.tables.director);
}

static int write_service(struct node *node, const struct side_plan *side, const struct bench_case *c, struct tables *writer)
{
	struct tables_port port = {.index = PLAN_PORT, .target_port_be = htons(PLAN_PORT)};
	struct tables_addresses at = {.count = side->is_cluster, .addresses_be = {node->service.address.s6_addr32[3]}};
	struct tables_service service = {.name = 1, .ports = &port, .addresses = &at, .port_count = 1, .flags = LB_PORT_SERVERS};
	const int pool = write_pool(node, side, c);

	if (pool < 0)
		return pool;
	service.pool = (uint16_t)pool;
	if (side->is_ipv6) {
		port.index += LB_PORTS_MAX;
		at.addresses_be[0] = tables_handle(writer, &node->service.address);
	}
	return tables_set_service(writer, &service, NULL);
}

static struct traffic_service service_of(const struct side_plan *side, const struct bench_case *c)
{
	const struct in6_addr own = side->is_ipv6 ? network_own6 : address_mapped(OWN);
	const struct in6_addr address = address_plus(own, side->is_cluster ? ANNOUNCED : 0);

	return (struct traffic_service){.address = address,
					.port = PLAN_PORT,
					.server_count = c->servers,
					.first_server = side->is_ipv6 ? first_server6 : address_mapped(PACKET_SERVERS),
					.source = address};
}

/* No program runs while the tables are written. */
static void no_grace(void *context)
{
	(void)context;
}

int node_open(struct node *node, const struct side_plan *side, const struct bench_case *c)
{
	struct tables *writer = NULL;
	int err = simulated_clock_open(&node->clock);

	node->service = service_of(side, c);
	for (enum object_id id = 0; id < OBJECT_COUNT && !err; id++)
		err = load_object(node, side, id, c->flows);
	if (!err)
		err = tables_open(&node->maps.tables, no_grace, NULL, &writer);
	if (!err)
		err = write_config(node, side, writer);
	if (!err && side->is_cluster)
		err = join_peers(node);
	if (!err)
		err = write_service(node, side, c, writer);
	if (!err)
		err = route_marks_write(node->maps.fd[XDP_MAP_ROUTE_MARKS]);
	tables_close(writer);
	node->xdp = object_program(&node->objects[OBJECT_xdp], FL_PROGRAM_XDP);
	node->tc = object_program(&node->objects[OBJECT_tc], FL_PROGRAM_UPLINK);
	return err;
}

void node_close(struct node *node)
{
	event_ring_unmap(node->maps.tables.director.events);
	xdp_maps_close(&node->maps);
	for (enum object_id id = 0; id < OBJECT_COUNT; id++)
		object_close(&node->objects[id]);
	simulated_clock_close(&node->clock);
}

static void sweep(struct node *node, uint64_t now_ns)
{
	struct lb_director_tables *t = &node->maps.tables.director;
	const uint32_t part = (t->groups + SWEEP_PARTS - 1) / SWEEP_PARTS;

	director_sweep(t, node->next_group, part, now_ns);
	node->next_group = (node->next_group + part) % t->groups;
	director_collect(t, now_ns);
}

double node_advance(struct node *node, uint64_t now_ns)
{
	const uint64_t now_s = now_ns / NS_PER_S;
	double start_ns;

	simulated_clock_set(&node->clock, now_ns);
	if (!node->swept_s)
		node->swept_s = now_s;
	if (node->swept_s == now_s)
		return 0;
	start_ns = harness_thread_ns();
	while (node->swept_s < now_s)
		sweep(node, ++node->swept_s * NS_PER_S);
	return harness_thread_ns() - start_ns;
}

void node_describe_drops(const struct node *node, char *text, size_t size)
{
	struct fl_counters counters;
	size_t length = 0;

	if (xdp_maps_sum(&node->maps, XDP_MAP_COUNTERS, 0, &counters, sizeof(counters)))
		return;
	for (uint32_t i = 0; i < LB_REASONS_MAX && length < size; i++) {
		const uint64_t count = counters.ipv4.packets[i] + counters.ipv6.packets[i];

		if (count && strstr(lb_reason_name(i), "drop"))
			length += (size_t)snprintf(text + length, size - length, "%s%s %" PRIu64, length ? ", " : "",
						   lb_reason_name(i), count);
	}
}
