// SPDX-License-Identifier: BSD-2-Clause
#include "perf/dpdk_servers.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>

#include "lbtables/director/director.h"
#include "lbtables/write/tables.h"

enum { SERVERS = 0x0a640001, SERVER_COUNT = 100, CLIENTS = 0x0a650000, TARGET_PORT = 80, MTU = 1500 };
enum { ENTRIES_PER_FLOW = 8 }; /* three in use: fullnat's two, and one of ipip */

static const struct next_hop to_router = {.dst = {2, 0, 0, 0, 0, 0xfe}, .src = {2, 0, 0, 0, 0, 3}};

struct floors_tuple servers_request(uint32_t own, uint16_t port, uint32_t flow)
{
	return (struct floors_tuple){.addrs = (uint64_t)htonl(own) << 32 | htonl(CLIENTS + flow % SERVERS_CLIENTS),
				     .ports = (uint32_t)htons(port) << 16 | htons((uint16_t)(32768 + flow / SERVERS_CLIENTS))};
}

static void no_grace(void *context)
{
	(void)context;
}

static void route(void *context, uint32_t id)
{
	const struct lb_tables *l = context;
	const struct director_route way = {.ifindex = 1, .source_be = l->config->vtep_be, .mtu = MTU, .mac = to_router.dst};

	director_set_route(&l->director.servers[id], &way);
}

static int add_service(struct lb_tables *l, struct tables *writer, uint16_t number, uint8_t forward)
{
	const struct tables_port port = {.index = number,
					 .target_port_be = htons(forward == LB_FORWARD_IPIP ? number : TARGET_PORT)};
	struct tables_service service = {.name = number, .ports = &port, .port_count = 1, .flags = LB_PORT_SERVERS};
	struct director_server servers[SERVER_COUNT];
	int pool;

	for (uint32_t i = 0; i < SERVER_COUNT; i++)
		servers[i] = (struct director_server){
		    .addr_be = htonl(SERVERS + i), .weight = 1, .forward = forward, .state = LB_SERVER_ACTIVE};
	pool = director_set_service(
	    &l->director, &(struct director_service){.name = number, .servers = servers, .server_count = SERVER_COUNT}, route, l);
	if (pool < 0)
		return pool;
	service.pool = (uint16_t)pool;
	return tables_set_service(writer, &service, NULL);
}

static int route_clients(struct forwarder *f)
{
	for (uint32_t i = 0; i < SERVERS_CLIENTS; i++) {
		const int err = next_hops_set(f->next_hops, htonl(CLIENTS + i), &to_router);

		if (err)
			return err;
	}
	return 0;
}

int servers_open_forwarder(struct forwarder *f, uint32_t own, uint32_t flows)
{
	static struct dpdk_director_counters counters;
	static struct lb_tables l;
	const struct lb_config config = {.addrs_be = {htonl(own)},
					 .vtep_be = htonl(own),
					 .inner_mtu = 1450,
					 .uplink_mtu = MTU,
					 .uplink_ifindex = 1,
					 .key = {1, 2}};
	const struct director_config director = {.mac = {2, 0, 0, 0, 0, 3}, .local_first = 32768, .local_last = 60999};
	static struct tables *writer;
	int err;

	l.director.groups = flows * ENTRIES_PER_FLOW / LB_CONN_WAYS;
	f->env.tables = &l;
	f->env.director_counters = &counters;
	f->next_hops = next_hops_open(2 * SERVERS_CLIENTS);
	if (!f->next_hops)
		return -ENOMEM;
	err = lb_tables_alloc(&l);
	if (!err)
		err = route_clients(f);
	if (!err)
		err = lb_director_tables_alloc(&l.director);
	if (!err)
		err = tables_open(&l, no_grace, NULL, &writer);
	if (!err)
		err = tables_set_config(writer, &config);
	if (!err)
		err = director_set_config(&l.director, &director);
	if (!err)
		err = add_service(&l, writer, SERVERS_FULLNAT_PORT, LB_FORWARD_FULLNAT);
	if (!err)
		err = add_service(&l, writer, SERVERS_IPIP_PORT, LB_FORWARD_IPIP);
	return err;
}

static struct fairlead_address address_of(uint32_t number)
{
	struct fairlead_address address = {.family = FAIRLEAD_IPV4};

	lb_store32(address.bytes, htonl(number));
	return address;
}

static int stage_service(struct fairlead *lb, const char *name, uint16_t number, uint16_t forward)
{
	const struct fairlead_port port = {
	    .size = sizeof(port), .published = number, .target = forward == FAIRLEAD_FORWARD_IPIP ? number : TARGET_PORT};
	struct fairlead_backend backends[SERVER_COUNT];

	for (uint32_t i = 0; i < SERVER_COUNT; i++)
		backends[i] = (struct fairlead_backend){.size = sizeof(*backends), .address = address_of(SERVERS + i)};
	return fairlead_service_set(lb, &(struct fairlead_service){.size = sizeof(struct fairlead_service),
								   .name = name,
								   .ports = &port,
								   .port_count = 1,
								   .backends = backends,
								   .backend_count = SERVER_COUNT,
								   .forward = forward});
}

int servers_open_library(struct fairlead_worker **worker, uint32_t own, uint32_t flows)
{
	const struct fairlead_address address = address_of(own);
	const struct fairlead_range all = {address_of(0), address_of(UINT32_MAX)};
	const struct fairlead_options options = {.size = sizeof(options),
						 .mode = FAIRLEAD_MODE_IN_PROCESS,
						 .max_flows = (uint64_t)flows * ENTRIES_PER_FLOW / 2,
						 .min_flows = (uint64_t)flows * ENTRIES_PER_FLOW / 2,
						 .addresses = &address,
						 .address_count = 1,
						 .mac = {2, 0, 0, 0, 0, 3},
						 .mtu = MTU};
	struct fairlead *lb;
	int err = fairlead_open(&options, &lb);

	if (!err)
		err = fairlead_next_hop_set(lb, &all, to_router.dst);
	if (!err)
		err = stage_service(lb, "fullnat", SERVERS_FULLNAT_PORT, FAIRLEAD_FORWARD_FULLNAT);
	if (!err)
		err = stage_service(lb, "ipip", SERVERS_IPIP_PORT, FAIRLEAD_FORWARD_IPIP);
	if (!err)
		err = fairlead_commit(lb);
	if (!err)
		err = fairlead_worker_open(lb, worker);
	return err;
}
