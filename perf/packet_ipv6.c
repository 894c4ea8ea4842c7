// SPDX-License-Identifier: BSD-2-Clause
#include "perf/packet_ipv6.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "bpf/handover.h"
#include "bpf/slots.h"
#include "lbtables/mesh/lb_flow_entry.h"
#include "lbtables/packet/lb_verdict.h"
#include "lbtables/write/address6.h"
#include "perf/packet_world.h"

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wsign-conversion"
#include "bpf/xdp.skel.h"
#include "bpf/xdp6.skel.h"
#pragma GCC diagnostic pop

enum { HOPS = 63, SEGMENT_LENGTH = LB_TCP_MIN + 6, AT_TCP = LB_ETH_LEN + LB_IP6_LEN };

static const struct in6_addr own6 = {.s6_addr = {0x20, 0x01, 0x0d, 0xb8, 0, 1, [15] = 1}},
			     other6 = {.s6_addr = {0x20, 0x01, 0x0d, 0xb8, 0, 1, [15] = 2}},
			     task6 = {.s6_addr = {0xfd, 0, 0, 0x30, [15] = 2}};

static int load(struct packet_bed *bed)
{
	const int err = bpf_map__set_max_entries(bed->xdp6->maps.fl_flows6, bed->l.flow_buckets);

	return err ? err : packet_bed_load_beside(bed, bed->xdp6->obj, packet_bed_wants(bed, PACKET_UPLINK6) ? "fl_uplink6" : "");
}

static int map_tables(struct packet_bed *bed)
{
	struct lb_tables6 *l = &bed->l.ipv6;
	const struct fl_xdp6 *x = bed->xdp6;
	const struct packet_array arrays[PACKET_MAPS6] = {
	    {x->maps.fl_config6, (void **)&l->config, NULL},     {x->maps.fl_ports6, (void **)&l->ports, NULL},
	    {x->maps.fl_settings6, (void **)&l->settings, NULL}, {x->maps.fl_addresses6, (void **)&l->addresses, NULL},
	    {x->maps.fl_tasks6, (void **)&l->tasks, NULL},       {x->maps.fl_flows6, (void **)&l->flows, &l->flow_buckets},
	};

	return packet_bed_map(bed, arrays, PACKET_MAPS6);
}

int packet_ipv6_open(struct packet_bed *bed)
{
	int err;

	bed->xdp6 = fl_xdp6__open();
	err = bed->xdp6 ? load(bed) : -errno;
	if (err) {
		fprintf(stderr, "packet: cannot load the program for IPv6\n");
		return err;
	}
	bed->programs[PACKET_UPLINK6] = bed->programs[PACKET_UPLINK];
	return map_tables(bed);
}

void packet_ipv6_close(struct packet_bed *bed)
{
	fl_xdp6__destroy(bed->xdp6);
}

int packet_ipv6_enable(struct packet_bed *bed, bool enabled)
{
	const int calls = bpf_map__fd(bed->xdp->maps.fl_ipv6_xdp), program = bpf_program__fd(bed->xdp6->progs.fl_uplink6);
	const uint32_t slot = FL_IPV6_UPLINK;
	const int err = enabled ? bpf_map_update_elem(calls, &slot, &program, BPF_ANY) : bpf_map_delete_elem(calls, &slot);

	bed->counts_ipv6 = enabled;
	return err == -ENOENT ? 0 : err;
}

int packet_ipv6_fill_vias(struct tables *t, struct lb_via vias[2])
{
	const struct tables_address6 addresses[] = {{own6, LB_ADDRESS6_OWN | LB_ADDRESS6_NODE}, {other6, LB_ADDRESS6_NODE}};
	const int err = tables_set_addresses6(t, addresses, 2);

	vias[0] = (struct lb_via){tables_handle(t, &own6), htonl(OWN)};
	vias[1] = (struct lb_via){tables_handle(t, &other6), htonl(NODES)};
	return err;
}

int packet_ipv6_fill_task(struct tables *t, uint32_t task)
{
	return tables_set_tasks6(t, &task6, &task, 1);
}

static struct lb_addr6 client_of(uint32_t mixed)
{
	return (struct lb_addr6){{FLOORS_NETWORK6, floors_host6(mixed)}};
}

static int put_flow(struct packet_bed *bed, const struct lb_flow *flow, struct lb_addr6 client)
{
	const struct lb_tables6 *l = &bed->l.ipv6;
	struct lb_flow_bucket6 *bucket = &l->flows[lb_table_hash(bed->l.config->table_key, flow->key) & l->config->flow_mask];
	const struct lb_spill_key key = {flow->key, htons(TARGET_PORT)};

	for (int i = 0; i < LB_WAYS; i++)
		if (!bucket->flows.way[i].key) {
			bucket->flows.way[i] = *flow;
			bucket->client[i] = client;
			return 0;
		}
	return packet_bed_spill(bed, bed->xdp6->maps.fl_spill6, &key, &(struct lb_spilled6){flow->value, client});
}

int packet_ipv6_establish(struct packet_bed *bed, uint32_t flows)
{
	const uint32_t handle_be = tables_handle(bed->tables, &other6);
	const uint64_t *secret = bed->l.config->key;
	uint32_t via = 1;
	int err = 0;

	while (via < LB_VIAS_MAX - 1 && bed->l.vias[via].addr_be != handle_be)
		via++;
	for (uint32_t flow = 0; flow < flows && !err; flow++) {
		const uint32_t mixed = floors_mix(flow);
		const uint32_t pseudo_be = lb_pseudo_address(secret, lb_addr6_fold(secret[0], client_of(mixed)));
		const struct lb_flow entry = {lb_flow_key(pseudo_be, floors_port6_be(mixed), 1, false),
					      lb_flow_value(via, htons(HOST_PORT), 0, LB_FLOW_REPLIED | LB_FLOW_ESTABLISHED)};

		err = put_flow(bed, &entry, client_of(mixed));
	}
	return err;
}

int packet_ipv6_listen(void)
{
	const struct sockaddr_in6 at = {.sin6_family = AF_INET6, .sin6_port = htons(TARGET_PORT)};
	const int listener = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
	int err;

	if (listener < 0)
		return -errno;
	if (!bind(listener, (const struct sockaddr *)&at, sizeof(at)) && !listen(listener, SOMAXCONN))
		return listener;
	err = -errno;
	close(listener);
	return err;
}

/* With the pseudo header, whose addresses end where the segment begins. */
static uint16_t sum_tcp(const uint8_t *eth)
{
	uint64_t sum = (uint64_t)htons(LB_PROTO_TCP) + htons(SEGMENT_LENGTH);

	for (uint32_t i = LB_AT_IP + LB_IP6_SADDR; i < AT_TCP + SEGMENT_LENGTH; i += 2)
		sum += lb_load16(eth + i);
	return lb_fold(sum);
}

uint32_t packet_ipv6_segment(uint8_t *eth, bool here, uint16_t port, uint8_t flags)
{
	uint8_t *ip = eth + LB_AT_IP, *tcp = eth + AT_TCP;

	memset(eth, 0, AT_TCP + SEGMENT_LENGTH);
	memcpy(eth, own_mac, 6);
	memcpy(eth + LB_ETH_SOURCE, router_mac, 6);
	lb_store16(eth + LB_ETH_TYPE, LB_ETHERTYPE_IPV6_BE);
	ip[0] = 0x60;
	lb_store16(ip + LB_IP6_PAYLOAD, htons(SEGMENT_LENGTH));
	ip[LB_IP6_NEXT] = LB_PROTO_TCP;
	ip[LB_IP6_HOPS] = HOPS;
	lb_addr6_store(ip + LB_IP6_SADDR, client_of(0));
	memcpy(ip + LB_IP6_DADDR, here ? &own6 : &other6, sizeof(own6));
	lb_store16(tcp + LB_L4_DPORT, htons(port));
	lb_store32(tcp + 4, htonl(0x01020304));
	tcp[LB_TCP_OFFSET] = LB_TCP_MIN / 4 << 4;
	tcp[LB_TCP_FLAGS] = flags;
	lb_store16(tcp + 14, htons(512));
	lb_store16(tcp + LB_TCP_CHECK, (uint16_t)~sum_tcp(eth));
	return AT_TCP + SEGMENT_LENGTH;
}

void packet_ipv6_set_flow(uint8_t *eth, uint32_t mixed)
{
	lb_addr6_store(eth + LB_AT_IP + LB_IP6_SADDR, client_of(mixed));
	lb_store16(eth + AT_TCP + LB_L4_SPORT, floors_port6_be(mixed));
}

const char *packet_ipv6_check_delivered(const uint8_t *eth, const uint8_t *in)
{
	const uint8_t *ip = eth + LB_AT_IP, *tcp = eth + AT_TCP;

	if (lb_load32(eth + FL_MARK_TASK) != 1 || lb_load16(eth + LB_ETH_TYPE) != LB_ETHERTYPE_IPV6_BE)
		return "mark for tc";
	if (memcmp(ip + LB_IP6_SADDR, in + LB_AT_IP + LB_IP6_SADDR, sizeof(task6)) ||
	    memcmp(ip + LB_IP6_DADDR, &task6, sizeof(task6)) || ip[LB_IP6_HOPS] != HOPS - 1 ||
	    lb_load16(tcp) != lb_load16(in + AT_TCP) || lb_load16(tcp + LB_L4_DPORT) != htons(TARGET_PORT))
		return "addresses and ports";
	return sum_tcp(eth) != sum_tcp(in) ? "checksum" : NULL;
}
