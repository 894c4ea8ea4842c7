/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_DIRECTOR_CASES_H
#define FL_TESTS_UNIT_LBTABLES_DIRECTOR_CASES_H
/* For cmocka: each case gets a new bed, and one service that it edits and applies. Servers count from 1. */
#include <arpa/inet.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/unit/lbtables/director/bed.h"

#define CASE(name) cmocka_unit_test_setup_teardown(name, open_bed, close_bed)

static struct bed *bed;
static struct director_server servers[LB_POOL_SERVERS_MAX + 2];
static struct director_service service;

static inline int open_bed(void **state)
{
	(void)state;
	bed = bed_open(8192, 1);
	service = (struct director_service){.name = BED_PORT, .servers = &servers[1]};
	return 0;
}

static inline int close_bed(void **state)
{
	(void)state;
	bed_audit(bed);
	bed_drain(bed);
	bed_close(bed);
	return 0;
}

static inline void apply(void)
{
	assert_in_range(bed_set(bed, &service), 1, LB_POOLS_MAX - 1);
}

/* weights: a digit for each server. Earlier flows and servers are gone. */
static inline void serve(uint8_t scheduler, uint8_t forward, const char *weights)
{
	bed_drain(bed);
	service.balancing.scheduler = scheduler;
	for (service.server_count = 0; *weights; weights++) {
		service.server_count++;
		servers[service.server_count] = bed_server(service.server_count, forward, (uint16_t)(*weights - '0'));
	}
	apply();
}

static inline struct tuple client(uint32_t n)
{
	return (struct tuple){BED_CLIENT(n / 1000), BED_VIP, (uint16_t)(40000 + n % 1000), BED_PORT};
}

/* The server's number, or 0 if the packet is refused. */
static inline uint32_t server_of(struct tuple t, uint8_t flags)
{
	const struct outcome o = bed_request(bed, t, flags);

	return bed_is_forwarded(&o) ? o.server - BED_SERVER(0) : 0;
}

static inline struct outcome establish(struct tuple t)
{
	const struct outcome o = bed_request(bed, t, TCP_SYN);

	assert_true(bed_is_forwarded(&o));
	if (o.forward < LB_FORWARD_DR)
		assert_int_equal(bed_reply(bed, &o, TCP_SYN | TCP_ACK).action, LB_DIRECT_TO_CLIENT);
	assert_int_equal(bed_request(bed, t, TCP_ACK).action, o.action);
	return o;
}

/* With a sweep every four seconds, as the daemon's. */
static inline void pass(uint32_t seconds)
{
	for (uint32_t i = 1; i <= seconds; i++) {
		bed->env.now_ns += BED_SECOND;
		if (i == seconds || (i % 4 == 0 && seconds < 1000))
			bed_sweep(bed);
	}
}
#endif
