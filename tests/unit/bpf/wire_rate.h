/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_BPF_WIRE_RATE_H
#define FL_TESTS_UNIT_BPF_WIRE_RATE_H
/* The rate limit on the node of wire_node.h, whichever program forwards there. */
#include "tests/unit/bpf/wire_node.h"

static inline void wire_rate_set(const struct dataplane_ops *driver, uint32_t service, uint32_t rate)
{
	struct dp_applied applied;
	struct error error = {0};

	told.services[service].balancing.rate = rate;
	told.services[service].balancing.rate_prefix = rate ? 24 : 0;
	if (driver->apply(dp, &told.mesh, &applied, &error))
		fail_msg("%s", error.message);
}

static inline uint64_t wire_rate_counted(const struct dp_view *view, uint64_t *dropped)
{
	struct lb_reason_counters reasons;

	assert_int_equal(dp_view_reasons(view, &reasons, NULL), 0);
	*dropped = reasons.packets[LB_REASON_DROP_RATE];
	return *dropped + reasons.packets[LB_REASON_ENTRY_REMOTE] + reasons.packets[LB_REASON_ENTRY_LOCAL];
}

static inline uint32_t wire_rate_charged(const struct lb_floods *floods)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < LB_RATE_BUCKETS * LB_RATE_WAYS; i++)
		count += floods->rates[i / LB_RATE_WAYS].way[i % LB_RATE_WAYS] != 0;
	return count;
}

/* Of SYNs from one /24, as many leave as the rate allows; the others are counted. run_dir: the driver's. */
static inline void assert_rate_is_limited(const struct dataplane_ops *driver, const char *run_dir, uint32_t service)
{
	enum { RATE = 3, SYNS = 40, PATIENCE_MS = 20000 };
	uint64_t before, dropped_before, dropped = 0;
	struct packet_spec s = from_client(false);
	struct timespec begin, end;
	struct dp_view *view;
	struct packet p;

	assert_int_equal(dp_view_open(NULL, run_dir, &view, NULL), 0);
	memset(dp_view_floods(view), 0, sizeof(struct lb_floods));
	wire_rate_set(driver, service, RATE);
	before = wire_rate_counted(view, &dropped_before);
	clock_gettime(CLOCK_MONOTONIC_COARSE, &begin);
	s.dport = (uint16_t)(WEB + service);
	for (uint32_t i = 0; i < SYNS; i++) {
		s.saddr = CLIENT + i;
		send_spec(OUTSIDE, &s);
	}
	for (int ms = 0; ms < PATIENCE_MS && wire_rate_counted(view, &dropped) < before + SYNS; ms++)
		usleep(1000);
	clock_gettime(CLOCK_MONOTONIC_COARSE, &end);
	assert_int_equal(wire_rate_counted(view, &dropped), before + SYNS);
	dropped -= dropped_before;
	assert_in_range(SYNS - dropped, RATE, RATE * (uint64_t)(end.tv_sec - begin.tv_sec + 2));
	for (uint64_t i = dropped; i < SYNS; i++)
		wire_take(service == FAR ? OUTSIDE : TASK1, &p, NULL);
	assert_int_equal(wire_rate_charged(dp_view_floods(view)), 1);
	wire_rate_set(driver, service, 0);
	dp_view_close(view);
}
#endif
