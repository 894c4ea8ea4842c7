/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_DATAPLANE_KERNEL_RECORDED_MESH_H
#define FL_TESTS_UNIT_DATAPLANE_KERNEL_RECORDED_MESH_H
/*
 * A mesh for the driver on a recorded machine (recorded.h), and looks at what became of it.
 *
 *   client 203.0.113.7 ---- up0 [ 192.0.2.10, VTEP 10.9.0.10 ] a, b, c: tasks 10.0.0.1 to .3
 *                                  `-- nodes 10.9.0.11 and .12
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <arpa/inet.h>
#include <stdlib.h>
#include <time.h>

#include "lbtables/lb_host.h"
#include "lbtables/rules/ring.h"
#include "tests/unit/dataplane/kernel/recorded.h"
#include "tests/unit/lbtables/packets.h"

#define BE32(x) __builtin_bswap32(x)
#define NODE(n) IP4(192, 0, 2, 10 + (n))
#define VTEP(n) IP4(10, 9, 0, 10 + (n))
#define TASK(t) IP4(10, 0, 0, (t))
#define CLIENT  IP4(203, 0, 113, 7)
#define ADDR(a) ((struct in_addr){BE32(a)})

enum { WEB = 8000, LINK = 100 /* + task */ };

static struct dataplane *dp;
static struct error error;
static struct dp_applied applied;

/* The mesh that the next apply is told; tests change it. */
static struct {
	struct dp_mesh mesh;
	struct in_addr addresses[LB_ADDRS_MAX + 2], peers[2];
	uint32_t peer_mtus[2];
	struct lb_via vias[4];
	struct dp_backend backends[4], tasks[4];
	struct dp_port port;
	struct dp_service service;
} told;

static inline struct dp_backend task(uint8_t t, enum dp_state state)
{
	static const char *const links[] = {NULL, "a", "b", "c", "d"};

	return (struct dp_backend){.address = ADDR(TASK(t)),
				   .mac = {2, 0, 0, 0, 9, t},
				   .weight = 1,
				   .state = state,
				   .vtep = ADDR(VTEP(0)),
				   .local = true,
				   .interface = links[t],
				   .gateway = ADDR(TASK(254))};
}

static inline struct dp_backend elsewhere(uint8_t node)
{
	return (struct dp_backend){.address = ADDR(TASK(100 + node)),
				   .mac = {2, 0, 0, 0, 8, node},
				   .weight = 1,
				   .vtep = ADDR(VTEP(node))};
}

static inline void tell(void)
{
	memset(&told, 0, sizeof(told));
	told.addresses[0] = ADDR(NODE(0));
	told.peers[0] = ADDR(VTEP(1));
	told.peers[1] = ADDR(VTEP(2));
	told.vias[0] = (struct lb_via){BE32(NODE(0)), BE32(VTEP(0))};
	told.vias[1] = (struct lb_via){BE32(NODE(1)), BE32(VTEP(1))};
	told.backends[0] = task(1, DP_ACTIVE);
	told.port = (struct dp_port){.protocol = IPPROTO_TCP, .published = WEB, .target = 80};
	told.service = (struct dp_service){.name = "web",
					   .ports = &told.port,
					   .port_count = 1,
					   .backends = told.backends,
					   .backend_count = 1};
	told.mesh = (struct dp_mesh){
	    .vtep = ADDR(VTEP(0)),
	    .addresses = told.addresses,
	    .address_count = 1,
	    .vias = told.vias,
	    .via_count = 2,
	    .peers = told.peers,
	    .peer_mtus = told.peer_mtus,
	    .peer_count = 2,
	    .vni = 4096,
	    .vxlan_port = 4789,
	    .key = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16},
	    .services = &told.service,
	    .service_count = 1,
	    .tasks = told.tasks,
	};
}

static inline int start_with(const struct xdp_hooks *hooks)
{
	const struct dp_options options = {.uplink = "up0"};

	return xdp_open_with(&options, hooks, &dp, &error);
}

static inline int setup(void **state)
{
	(void)state;
	recorded_reset();
	for (uint32_t i = 0; i < 3; i++)
		recorded.links[i] = (const char *const[]){"a", "b", "c"}[i];
	recorded.hops[0] = (struct recorded_hop){BE32(VTEP(1)), BE32(VTEP(1)), 0, true};
	recorded.hops[1] = (struct recorded_hop){BE32(VTEP(2)), BE32(NODE(200)), 0, true};
	tell();
	return start_with(NULL);
}

static inline int teardown(void **state)
{
	(void)state;
	recorded.look = NULL;
	dataplane_xdp.close(dp);
	dp = NULL;
	return 0;
}

static inline void apply(void)
{
	error = (struct error){0};
	recorded_forget();
	if (xdp_apply(dp, &told.mesh, &applied, &error))
		fail_msg("%s", error.message);
	assert_false(recorded.mapped);
}

static inline void refused(int code, const char *words)
{
	error = (struct error){0};
	assert_int_equal(xdp_apply(dp, &told.mesh, &applied, &error), code);
	assert_int_equal(error.code, code);
	if (!strstr(error.message, words))
		fail_msg("\"%s\" says nothing of \"%s\"", error.message, words);
	assert_false(recorded.mapped);
}

static inline const struct lb_config *config(void)
{
	return dp->maps.tables.config;
}

static inline struct lb_port port_of(uint16_t published, bool udp)
{
	return dp->maps.tables.ports[(uint32_t)udp << 16 | published];
}

static inline const struct lb_task *task_at(uint32_t address)
{
	static const struct lb_task none;

	for (uint32_t id = 1; id < LB_TASKS_MAX; id++)
		if (dp->maps.tables.tasks[id].addr_be == BE32(address))
			return &dp->maps.tables.tasks[id];
	return &none;
}

/* What the node does with a client's packet at this moment. */
static inline struct lb_verdict verdict_for(uint32_t client, uint16_t port, uint8_t tcp_flags)
{
	const struct packet_spec syn = {.saddr = client,
					.daddr = NODE(0),
					.sport = 40000,
					.dport = port,
					.tcp_flags = tcp_flags};
	struct lb_env env = {.tables = &dp->maps.tables, .ticks = 1000};
	struct lb_host_frame frame;
	struct lb_verdict v;
	struct packet p;

	packet_build(&p, &syn);
	frame = (struct lb_host_frame){p.bytes, p.head, p.length, sizeof(p.bytes)};
	lb_host_uplink(&env, &frame, &v);
	return v;
}

static inline struct lb_verdict verdict_on(uint8_t tcp_flags)
{
	return verdict_for(CLIENT, WEB, tcp_flags);
}
#endif
