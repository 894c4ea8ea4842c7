// SPDX-License-Identifier: BSD-2-Clause
#include "perf/packet_world.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>

#include "lbtables/mesh/lb_flow_entry.h"
#include "lbtables/packet/lb_verdict.h"
#include "lbtables/rules/access.h"
#include "perf/packet_ipv6.h"
#include "perf/packet_options.h"

static int fill_node(struct tables *t, bool ipv6)
{
	struct lb_config config = {
	    .addrs_be = {htonl(OWN)},
	    .vtep_be = htonl(OWN),
	    .vni_be = htonl((uint32_t)VNI << 8),
	    .vxlan_port_be = htons(VXLAN_PORT),
	    .inner_mtu = 1450,
	    .uplink_mtu = 1500,
	    .key = {0x243f6a8885a308d3, 0x13198a2e03707344},
	    .ticks_closed = 60,
	    .ticks_new = 60,
	    .ticks_udp = 180,
	    .uplink_ifindex = 1,
	};
	struct lb_via vias[NODE_COUNT + 3] = {{htonl(OWN), htonl(OWN)}};
	struct tables_node nodes[NODE_COUNT] = {0};
	int err = tables_set_config(t, &config);

	for (uint32_t n = 0; n < NODE_COUNT; n++) {
		vias[n + 1] = (struct lb_via){htonl(NODES + n), htonl(NODES + n)};
		nodes[n].vtep_be = htonl(NODES + n);
		if (!err)
			err = tables_set_next_hop(t, htonl(NODES + n), router_mac, own_mac);
	}
	if (!err && ipv6)
		err = packet_ipv6_fill_vias(t, &vias[NODE_COUNT + 1]);
	if (!err)
		err = tables_set_vias(t, vias, NODE_COUNT + (ipv6 ? 3 : 1));
	return err ? err : tables_set_nodes(t, nodes, NODE_COUNT);
}

/* The clients' network is let in, and count - 1 others that are none of theirs. */
static int take_access(struct tables *t, uint32_t count, uint16_t *name)
{
	const struct access_port port = {.protocol = LB_PROTO_TCP, .number = ENTRY_PORT};
	struct access_range *allowed = calloc(count, sizeof(*allowed));
	struct lb_access *rows = NULL;
	uint32_t row_count;
	int err;

	if (!allowed)
		return -ENOMEM;
	allowed[0] = (struct access_range){CLIENTS, CLIENTS | 0xffffff};
	for (uint32_t i = 1; i < count; i++)
		allowed[i].first = allowed[i].last = i * 0x00400000 | 1 << 24;
	err = access_compile(NULL, allowed, count, &port, &rows, &row_count);
	if (!err)
		err = tables_take_access(t, rows, row_count, name);
	free(allowed);
	free(rows);
	return err;
}

static int fill_entry(struct tables *t, bool ipv6)
{
	struct tables_backend backends[BACKEND_COUNT] = {0};
	struct tables_port ports[] = {
	    {.index = ENTRY_PORT, .target_port_be = htons(TARGET_PORT)},
	    {.index = RULE_PORT, .target_port_be = htons(TARGET_PORT)},
	    {.index = RULES_PORT, .target_port_be = htons(TARGET_PORT)},
	    {.index = LB_PORTS_MAX + ENTRY_PORT, .target_port_be = htons(TARGET_PORT)},
	};
	struct tables_service service = {
	    .name = 1, .ports = ports, .port_count = ipv6 ? 4 : 3, .backends = backends, .backend_count = BACKEND_COUNT};

	int err = take_access(t, 1, &ports[1].access);

	if (!err)
		err = take_access(t, 1000, &ports[2].access);
	if (err)
		return err;
	for (uint32_t b = 0; b < BACKEND_COUNT; b++) {
		backend_mac(backends[b].mac, b);
		backends[b].weight = 100;
		backends[b].vtep_be = htonl(NODES + b % NODE_COUNT);
	}
	return tables_set_service(t, &service, NULL);
}

static int fill_host(struct tables *t, bool ipv6)
{
	static const uint16_t ports[TASK_COUNT] = {HOST_PORT, HERE_PORT, MOVED_PORT};
	struct lb_task tasks[TASK_COUNT];
	uint32_t numbers[TASK_COUNT];
	int err;

	for (uint32_t i = 0; i < TASK_COUNT; i++) {
		tasks[i] = (struct lb_task){.addr_be = htonl(TASK + i), .ifindex = TASK_IFINDEX, .mtu = 1450, .netns = 1};
		memcpy(tasks[i].mac, task_mac, 6);
		memcpy(tasks[i].gateway_mac, gateway_mac, 6);
		tasks[i].mac[5] = (uint8_t)(task_mac[5] + i);
	}
	err = tables_set_tasks(t, tasks, TASK_COUNT, numbers);
	if (!err && ipv6)
		err = packet_ipv6_fill_task(t, numbers[0]);
	for (uint32_t i = 0; i < TASK_COUNT && !err; i++) {
		struct tables_backend backend = {.weight = 100, .task = numbers[i]};
		struct tables_port port[] = {{.index = ports[i], .target_port_be = htons(TARGET_PORT)},
					     {.index = LB_PORTS_MAX + (uint32_t)ports[i], .target_port_be = htons(TARGET_PORT)}};
		const struct tables_service service = {
		    .name = 2 + i, .ports = port, .port_count = ipv6 ? 2 : 1, .backends = &backend, .backend_count = 1};

		memcpy(backend.mac, tasks[i].mac, 6);
		err = tables_set_service(t, &service, NULL);
	}
	return err ? err : packet_options_fill(t, numbers[0]);
}

int packet_world_fill(struct packet_bed *bed)
{
	union lb_backend outer;
	int err = fill_node(bed->tables, bed->xdp6);

	if (!err)
		err = fill_entry(bed->tables, bed->xdp6);
	if (!err)
		err = fill_host(bed->tables, bed->xdp6);
	if (err)
		return err;
	lb_make_outer(&outer, bed->l.config, htonl(NODES));
	memcpy(outer.t.dst, router_mac, 6);
	memcpy(outer.t.src, own_mac, 6);
	memcpy(bed->plan->outer, &outer, sizeof(bed->plan->outer));
	return 0;
}

/* Ids are given in the order of fill_node and fill_host. */
static int establish(struct packet_bed *bed, uint32_t flow, uint32_t task, uint32_t via, uint16_t port)
{
	const uint32_t mixed = floors_mix(flow);
	const struct lb_flow entry = {lb_flow_key(floors_client_be(mixed), floors_port_be(mixed), task, false),
				      lb_flow_value(via, htons(port), 0, LB_FLOW_REPLIED | LB_FLOW_ESTABLISHED)};

	return packet_bed_put_flow(bed, &entry, htons(TARGET_PORT));
}

int packet_world_establish(struct packet_bed *bed, uint32_t flows)
{
	int err = establish(bed, 0, 2, 1, HERE_PORT);

	for (uint32_t flow = 0; flow < flows && !err; flow++)
		err = establish(bed, flow, 1, 2, HOST_PORT);
	return err || !bed->xdp6 ? err : packet_ipv6_establish(bed, flows);
}
