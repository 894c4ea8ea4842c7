/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_CONNECTIONS_PLAN_H
#define FL_PERF_CONNECTIONS_PLAN_H
/* The command line of `fairlead-bench connections`. */
#include <net/if.h>

#include "lbtables/error.h"
#include "perf/connections/cases.h"
#include "perf/packet_peer.h"

enum { PLAN_SIDES_MAX = 12, PLAN_ROUNDS_MAX = 4000, PLAN_SERVERS_MAX = 250, PLAN_PORT = 8000 };

enum side_kind { SIDE_XDP, SIDE_TC, SIDE_DPDK, SIDE_PEER, SIDE_LINK };

/* One of our interfaces, and the balancer's MAC on that link. */
struct link_end {
	char interface[IF_NAMESIZE];
	uint8_t mac[6];
};

/* A balancer under test. */
struct side_plan {
	char name[48];
	enum side_kind kind;
	bool is_cluster, has_two_cores, is_ipv6;
	struct link_end clients, servers; /* SIDE_LINK */
};

struct plan {
	struct bench_case cases[CASE_COUNT];
	struct side_plan sides[PLAN_SIDES_MAX]; /* ratios are to the first */
	uint32_t case_count, side_count;
	uint32_t rounds, warm_ticks;
	int cpu, second_cpu; /* -1: there is no second one */
	bool is_paced, is_live;
	const char *json;
	struct packet_peer_options peer;
	uint32_t peer_flows;
	struct traffic_service service; /* behind the links */
	/* NULL in a program without DPDK. */
	const struct burst_stage *dpdk;
};

/* 0, or -EINVAL. An empty message asks for the usage. */
int plan_parse(int argc, char **argv, struct plan *plan, struct error *error);
void plan_usage(FILE *to);
bool plan_has(const struct plan *plan, enum side_kind kind);
/* The sides that can play a case. An IPv6 one follows its twin. */
uint32_t plan_sides(const struct plan *plan, const struct bench_case *c, struct side_plan out[2 * PLAN_SIDES_MAX]);
#endif
