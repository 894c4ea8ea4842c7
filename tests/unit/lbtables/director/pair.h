/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_DIRECTOR_PAIR_H
#define FL_TESTS_UNIT_LBTABLES_DIRECTOR_PAIR_H
/* For cmocka: two directors that copy their flows. `bed` is the one in use. */
#include "tests/unit/lbtables/director/cases.h"
#include "tests/unit/lbtables/director/peers.h"

#define PAIR(name) cmocka_unit_test_teardown(name, stop)

enum { A, B, SETTLE_MS = 2000 };
static struct peers all;

static inline int stop(void **state)
{
	(void)state;
	peers_power_off(&all, A);
	peers_power_off(&all, B);
	service = (struct director_service){0};
	return 0;
}

static inline void start(uint8_t scheduler, uint8_t forward, uint32_t groups_a, uint32_t groups_b)
{
	service.name = BED_PORT;
	service.servers = servers;
	service.balancing.scheduler = scheduler;
	for (service.server_count = 0; service.server_count < 2; service.server_count++)
		servers[service.server_count] = bed_server(service.server_count + 1, forward, 1);
	for (uint32_t node = A; node <= B; node++) {
		peers_boot(&all, node, node == A ? groups_a : groups_b);
		families_set(all.at[node].bed, &service);
	}
	peers_link_all(&all, true);
	peers_pass(&all, SETTLE_MS);
	bed = all.at[A].bed;
}

static inline void settle_and_use(uint32_t node)
{
	peers_pass(&all, SETTLE_MS);
	bed = all.at[node].bed;
}
#endif
