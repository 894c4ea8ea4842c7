/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_IPV6_MESH6_H
#define FL_TESTS_UNIT_LBTABLES_IPV6_MESH6_H
/*
 * The mesh of the IPv6 tests, as node 0 of nodes.h sees it. node6.h builds it on the host, tests/unit/bpf/ipv6_test.c with
 * the driver.
 *
 *   CLIENT6 ---- FRONTEND6(0), VIP6: node 0 ---- task 1, which listens on TASK6
 *                                      |    `--- task 2, which has IPv4 alone
 *                FRONTEND6(1), VIP6: node 1 ---- its task 1
 */
#include "tests/unit/lbtables/nodes.h"
#include "tests/unit/lbtables/twins.h"

#define CLIENT6      IP6(0xc11e, 0x1234, 0xabcd)
#define ROUTER6      IP6(0, 0, 1)
#define FRONTEND6(n) IP6(0xf, 0, 10 + (n))
#define VIP6         IP6(0xf, 1, 80)
#define TASK6        IP6(0xff, 0, 1)

/* Each service has the TCP and the UDP port MESH6_PORT + its number. */
enum service6 { NATIVE, TRANSLATED, REMOTE, EMPTY, SERVICES6 };
enum { MESH6_PORT = 8000, MESH6_TARGET = 80 };

static const uint64_t mesh6_key[2] = {0x0123456789abcdefULL, 0xfedcba9876543210ULL};

/* One packet between a client and a service. spec's addresses and its port on the service's side are left out. */
struct talk {
	struct in6_addr client, frontend;
	enum service6 service;
	struct packet_spec spec; /* sport: the client's port, in both directions */
};

static inline uint32_t talk_task(const struct talk *t)
{
	return t->service == TRANSLATED ? 2 : 1;
}

static inline uint8_t talk_hops_left(const struct talk *t)
{
	return (uint8_t)((t->spec.ttl ? t->spec.ttl : 64) - 1);
}

/* The request as the client sends it. */
static inline struct packet client_request(const struct talk *t)
{
	struct packet_spec s = t->spec;
	struct packet p;

	s.dport = (uint16_t)(MESH6_PORT + t->service);
	packet6_build(&p, t->client, t->frontend, &s);
	return p;
}

/* In the task's family, with the client as the task sees it. */
static inline struct packet task_packet(const struct talk *t, struct packet_spec s, bool reply)
{
	const uint32_t pseudo = pseudo_address_of(mesh6_key, t->client);
	uint8_t task[6], gateway[6];
	struct packet p;

	task_mac(task, 0, talk_task(t));
	gateway_mac(gateway, 0);
	s.eth_dst = reply ? gateway : task;
	s.eth_src = reply ? task : gateway;
	s.dport = reply ? t->spec.sport : MESH6_TARGET;
	s.sport = reply ? MESH6_TARGET : t->spec.sport;
	if (t->service != TRANSLATED) {
		packet6_build(&p, reply ? TASK6 : t->client, reply ? t->client : TASK6, &s);
		return p;
	}
	s.saddr = reply ? TASK_ADDR(0, 2) : pseudo;
	s.daddr = reply ? pseudo : TASK_ADDR(0, 2);
	s.id = 0;
	s.fragment = FRAG_DF;
	packet_build(&p, &s);
	return p;
}

/* The request as the task must get it. */
static inline struct packet task_request(const struct talk *t)
{
	struct packet_spec s = t->spec;

	s.ttl = talk_hops_left(t);
	return task_packet(t, s, false);
}

/* The reply as the task sends it. */
static inline struct packet task_reply(const struct talk *t)
{
	return task_packet(t, t->spec, true);
}

/* The reply as the client must get it. A translated packet has no flow label (RFC 7915 section 4.1). */
static inline struct packet client_reply(const struct talk *t)
{
	struct packet_spec s = t->spec;
	struct packet p;

	s.sport = (uint16_t)(MESH6_PORT + t->service);
	s.dport = t->spec.sport;
	s.ttl = talk_hops_left(t);
	s.id = t->service == TRANSLATED ? 0 : s.id;
	packet6_build(&p, t->frontend, t->client, &s);
	return p;
}

/* As node 1 sends it to a task of node 0, or with task 0 as a reply for the client. */
static inline struct packet from_node1(struct packet p, uint32_t task, uint8_t outer_tos)
{
	uint8_t dst[6], src[6];
	const struct tunnel_spec t = {NODE_VTEP(1),
				      NODE_VTEP(0),
				      NODE_VNI,
				      outer_tos,
				      task ? task_mac(dst, 0, task) : mesh_mac(dst, LB_MAC_RETURN, NODE_VTEP(0)),
				      mesh_mac(src, LB_MAC_ENTRY, NODE_VTEP(1))};

	packet_tunnel(&p, &t);
	return p;
}
#endif
