/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_BPF_WIRE_NODE_H
#define FL_TESTS_UNIT_BPF_WIRE_NODE_H
/*
 * The node of wire.h with a mesh, by XDP and by tc: the same has to come out.
 *
 *   8000/tcp, 5353/udp   task 1 of this node        8001/tcp, 5354/udp   task 1 of node 1
 *   8002/tcp, 5355/udp   no task
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

#include "dataplane/kernel/xdp.h"
#include "tests/unit/bpf/wire.h"
#include "tests/unit/lbtables/golden.h"

enum { FAR = 1, NOBODY = 2, SERVICES = 3 }; /* added to WEB and DNS */
#define LAN_ADDR   IP4(192, 168, 7, 10)
#define LAN_CLIENT IP4(192, 168, 7, 1)
#define ADDR(a)    ((struct in_addr){BE32(a)})

static const uint8_t mac_node1[6] = {2, 0, 0, 0, 1, 1}, mac_lan[6] = {2, 0, 0, 0, 7, 0x10},
		     mac_lan_client[6] = {2, 0, 0, 0, 7, 1};
static enum dp_uplink_mode mode;
static const char *uplink_name = "up0";
static struct dataplane *dp;
static uint16_t client_port = 20000; /* each test's own */

static struct {
	struct in_addr addresses[2], peers[1];
	struct lb_via vias[3];
	struct dp_port ports[SERVICES][2];
	struct dp_backend here, far;
	struct dp_service services[SERVICES];
	struct dp_mesh mesh;
} told;

static inline void tell(void)
{
	static const char *const names[] = {"web", "far", "nobody"};

	memset(&told, 0, sizeof(told));
	told.addresses[0] = ADDR(NODE_ADDR(0));
	told.addresses[1] = ADDR(LAN_ADDR);
	told.peers[0] = ADDR(NODE_VTEP(1));
	told.vias[0] = (struct lb_via){BE32(NODE_ADDR(0)), BE32(NODE_VTEP(0))};
	told.vias[1] = (struct lb_via){BE32(LAN_ADDR), BE32(NODE_VTEP(0))};
	told.vias[2] = (struct lb_via){BE32(NODE_ADDR(1)), BE32(NODE_VTEP(1))};
	told.here = (struct dp_backend){.address = ADDR(TASK_ADDR(0, 1)),
					.weight = 1,
					.vtep = ADDR(NODE_VTEP(0)),
					.local = true,
					.interface = "task1",
					.gateway = ADDR(TASK_GATEWAY(0))};
	task_mac(told.here.mac, 0, 1);
	told.far = (struct dp_backend){
	    .address = ADDR(TASK_ADDR(1, 1)), .weight = 1, .vtep = ADDR(NODE_VTEP(1))};
	task_mac(told.far.mac, 1, 1);
	for (uint16_t i = 0; i < SERVICES; i++) {
		told.ports[i][0] = (struct dp_port){.protocol = IPPROTO_TCP,
						    .published = (uint16_t)(WEB + i),
						    .target = WEB_TARGET};
		told.ports[i][1] = (struct dp_port){.protocol = IPPROTO_UDP,
						    .published = (uint16_t)(DNS + i),
						    .target = DNS_TARGET};
		told.services[i] =
		    (struct dp_service){.name = names[i],
					.ports = told.ports[i],
					.port_count = 2,
					.backends = i == FAR ? &told.far : &told.here,
					.backend_count = i != NOBODY};
	}
	told.mesh = (struct dp_mesh){.vtep = ADDR(NODE_VTEP(0)),
				     .addresses = told.addresses,
				     .address_count = 2,
				     .vias = told.vias,
				     .via_count = 3,
				     .peers = told.peers,
				     .peer_count = 1,
				     .vni = NODE_VNI,
				     .vxlan_port = 4789,
				     .key = {1},
				     .services = told.services,
				     .service_count = SERVICES};
}

static inline void apply(void)
{
	struct dp_applied applied;
	struct error error = {0};

	if (dataplane_xdp.apply(dp, &told.mesh, &applied, &error))
		fail_msg("%s", error.message);
}

static inline int open_node(void **state)
{
	const struct dp_options options = {.uplink = uplink_name,
					   .uplink_mode = mode,
					   .flows = 1024,
					   .slots = 1 << 16,
					   .backends = 1024};
	struct error error = {0};

	(void)state;
	if (dataplane_xdp.open(&options, &dp, &error)) {
		print_error("%s\n", error.message);
		return -1;
	}
	tell();
	apply();
	return 0;
}

static inline int close_node(void **state)
{
	struct error error = {0};

	(void)state;
	dataplane_xdp.close(dp);
	return dataplane_xdp.detach(NULL, "/nowhere", &error);
}

static inline int next_port(void **state)
{
	(void)state;
	client_port++;
	return 0;
}

static inline int be_silent(void **state)
{
	(void)state;
	wire_silent();
	return 0;
}

static inline struct packet_spec from_client(bool udp)
{
	struct packet_spec s = udp ? query(NODE_ADDR(0)) : request(NODE_ADDR(0), TCP_SYN);

	s.sport = client_port;
	return s;
}

static inline struct packet_spec from_task(bool udp)
{
	struct packet_spec s = answer(0, 1, udp);
	static uint8_t macs[2][6];

	s.dport = client_port;
	s.eth_src = task_mac(macs[0], 0, 1);
	s.eth_dst = gateway_mac(macs[1], 0);
	return s;
}

static inline void send_spec(enum wire_end end, const struct packet_spec *s)
{
	struct packet p;

	packet_build(&p, s);
	wire_send(end, &p, NULL);
}

static inline void assert_macs(struct packet *p, const uint8_t *dst, const uint8_t *src)
{
	assert_memory_equal(packet_at(p, 0), dst, 6);
	assert_memory_equal(packet_at(p, 6), src, 6);
}

/* What an entry puts in front of a frame for node 1. */
static inline void assert_tunnelled(struct packet *p, const struct packet_spec *s)
{
	struct packet sent;
	uint8_t dst[6], src[6];
	struct outer_expected e = {.saddr = NODE_VTEP(0),
				   .daddr = NODE_VTEP(1),
				   .inner_tos = s->tos,
				   .inner_dst = task_mac(dst, 1, 1),
				   .inner_src = mesh_mac(src, LB_MAC_ENTRY, NODE_VTEP(0))};

	packet_build(&sent, s);
	e.inner_length = sent.length;
	assert_outer(p, &e);
	assert_macs(p, mac_node1, packet_mac_node);
	assert_memory_equal(packet_at(p, 64), packet_at(&sent, 14), sent.length - 14);
}

/* RFC 792, and RFC 1812 section 4.3.2: with the first 28 bytes of the packet, from the address
 * that was asked, and with the precedence of network control. */
static inline void assert_icmp(enum wire_end end, const struct packet_spec *about, uint8_t type,
			       uint8_t code, uint16_t mtu)
{
	struct packet p, cause, want;

	packet_build(&cause, about);
	wire_send(end, &cause, NULL);
	wire_take(end, &p, NULL);
	packet_icmp(&want, about->daddr, about->saddr, type, code, mtu, &cause, 28);
	packet_at(&want, 14)[1] = 0xc0;
	put16(packet_at(&want, 20), FRAG_DF);
	ip_check_set(packet_at(&want, 14));
	assert_macs(&p, packet_at(&cause, 6), packet_at(&cause, 0));
	assert_int_equal(p.length, want.length);
	assert_memory_equal(packet_at(&p, 14), packet_at(&want, 14), want.length - 14);
}

/* Each test with a client port of its own, and nothing left on the wires. */
#define WIRE_TEST(name) cmocka_unit_test_setup_teardown(name, next_port, be_silent)
#define WIRE_RUN(tests)                                                                            \
	({                                                                                         \
		int failed_;                                                                       \
                                                                                                   \
		mode = DP_UPLINK_TC;                                                               \
		failed_ = cmocka_run_group_tests_name("tc", tests, open_node, close_node);         \
		mode = DP_UPLINK_XDP;                                                              \
		failed_ + cmocka_run_group_tests_name("xdp", tests, open_node, close_node);        \
	})
#endif
