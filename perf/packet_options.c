// SPDX-License-Identifier: BSD-2-Clause
#include "perf/packet_options.h"

#include <arpa/inet.h>

#include "perf/packet_world.h"

static const struct option_service {
	uint16_t port;
	uint32_t first_address; /* of BALANCING_ADDRESSES_MAX; 0: all addresses */
	struct balancing balancing;
} services[] = {
    {RATE_PORT, 0, {.rate = 1000000, .rate_prefix = 32}},
    {OVER_PORT, 0, {.rate = 1, .rate_prefix = 32}},
    {SH_PORT, 0, {.scheduler = BALANCING_SH}},
    {.port = ENTRY_ADDRESS_PORT, .first_address = OWN},
    {.port = HOST_ADDRESS_PORT, .first_address = NODES},
    {RR_PORT, 0, {.scheduler = BALANCING_RR}},
    {LC_PORT, 0, {.scheduler = BALANCING_LC}},
    {SED_PORT, 0, {.scheduler = BALANCING_SED}},
    {NQ_PORT, 0, {.scheduler = BALANCING_NQ}},
    {TWOS_PORT, 0, {.scheduler = BALANCING_TWOS}},
    {MAX_PORT, 0, {.max_connections = UINT32_MAX}},
    {AFFINITY_PORT, 0, {.affinity_s = 600, .affinity_prefix = 32}},
    {OFFER_PORT, 0, {.scheduler = BALANCING_LC}},
};

static int fill_service(struct tables *t, const struct option_service *from, uint32_t task)
{
	const bool is_here = from->port >= HOST_ADDRESS_PORT;
	const struct tables_port port = {.index = from->port, .target_port_be = htons(TARGET_PORT)};
	struct tables_addresses addresses = {.count = from->first_address ? BALANCING_ADDRESSES_MAX : 0};
	struct tables_backend backends[BACKEND_COUNT];
	const struct tables_service service = {.name = from->port,
					       .ports = &port,
					       .addresses = &addresses,
					       .port_count = 1,
					       .backends = backends,
					       .backend_count = is_here && from->port != OFFER_PORT ? 1 : BACKEND_COUNT,
					       .balancing = from->balancing};

	for (uint32_t i = 0; i < addresses.count; i++)
		addresses.addresses_be[i] = htonl(from->first_address + i);
	for (uint32_t b = 0; b < BACKEND_COUNT; b++) {
		backends[b] = (struct tables_backend){.weight = 100, .vtep_be = htonl(is_here ? NODES : NODES + b % NODE_COUNT)};
		backend_mac(backends[b].mac, b);
	}
	if (is_here) {
		backends[0] = (struct tables_backend){.weight = 100, .task = task};
		memcpy(backends[0].mac, task_mac, sizeof(task_mac));
	}
	return tables_set_service(t, &service, NULL);
}

int packet_options_fill(struct tables *t, uint32_t task)
{
	int err = 0;

	for (size_t i = 0; i < sizeof(services) / sizeof(*services) && !err; i++)
		err = fill_service(t, &services[i], task);
	return err;
}
