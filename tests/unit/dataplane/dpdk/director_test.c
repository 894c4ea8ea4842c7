// SPDX-License-Identifier: BSD-2-Clause
/*
 * The director in DPDK, BPF and the host build, over one flow table: each continues the flows that another has opened,
 * and all send the same bytes. Servers change their state and their routes between bursts.
 *
 *   packet --> BPF with a socket: steered, or decided --> DPDK --> host build --> BPF without a socket
 *
 * Needs root for bpf(); skipped elsewhere. FL_SEED=<seed> replays a run.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <inttypes.h>
#include <linux/if_xdp.h>
#include <sys/socket.h>
#include <time.h>

#include "dataplane/dpdk/reach.h"
#include "dataplane/kernel/load/maps.h"
#include "dataplane/kernel/load/sizes.h"
#include "lbtables/director/director.h"
#include "lbtables/director/lb_director_host.h"
#include "tests/unit/bpf/bpf_node.h"
#include "tests/unit/bpf/fake_clock.h"
#include "tests/unit/bpf/mutate.h"
#include "tests/unit/dataplane/dpdk/dpdk_side.h"

enum {
	BURSTS = 1500, /* so few that no IP ID comes twice */
	BURST = 32,
	BURST_NS = 10 * 1000 * 1000, /* between bursts. Within one the time stands, or a build would take a SYN for a repetition */
	FORWARDS = LB_FORWARD_GUE + 1, /* a service for each, at CORPUS_PORT + its number */
	SERVERS_EACH = 2,
	SERVERS = FORWARDS * SERVERS_EACH,
	KNOWN_CLIENTS = 4,
	ELSEWHERE = KNOWN_CLIENTS + 1, /* the client behind another interface */
	FIRST_SERVER = IP4(10, 7, 0, 1),
};

/* One client's port range. A burst has one packet of each, so that a flow's packets never meet in it. */
struct slot {
	struct packet_spec request; /* the last one */
	struct packet_spec reply;   /* to the last one that was translated */
	struct packet in, out;
	bool steered;
};

static const uint8_t router_macs[12] = {2, 0, 0, 0, 0, 0xfe, 2, 0, 0, 0, 0, 0x10};

static struct {
	struct bpf_node bpf;
	struct xdp_maps maps;
	struct node host;
	struct mutator random;
	struct slot slots[BURST];
	struct dpdk_director_counters counted, expected;
	struct lb_reason_counters counted_reasons, expected_reasons;
	uint64_t seen[LB_DIRECT_CUT + 1][DPDK_SIDE_FATES], steered[2][2]; /* [without steer_mtu][a reply] */
	uint16_t id;
	int socket;
} bed;

static uint32_t below(uint32_t bound)
{
	return mutator_below(&bed.random, bound);
}

static void set_route(struct lb_server *server, uint32_t ifindex, bool resolved, uint32_t mtu)
{
	director_set_route(server, &(struct director_route){.ifindex = ifindex,
							    .gateway_be = server->addr_be,
							    .source_be = BE32(NODE_ADDR(0)),
							    .mtu = mtu,
							    .mac = resolved && ifindex == bed.bpf.uplink ? router_macs : NULL});
}

static void added(void *context, uint32_t id)
{
	(void)context;
	assert_in_range(id, 1, SERVERS);
	set_route(&bed.maps.tables.director.servers[id], bed.bpf.uplink, true, NODE_MTU);
}

static void add_service(uint8_t forward)
{
	const uint32_t ring = 1U + forward;
	struct director_server servers[SERVERS_EACH];
	const struct director_service service = {.name = ring, .servers = servers, .server_count = SERVERS_EACH};
	int pool;

	for (uint32_t i = 0; i < SERVERS_EACH; i++)
		servers[i] = (struct director_server){.addr_be = BE32(FIRST_SERVER + i + (ring - 1) * SERVERS_EACH),
						      .tunnel_port_be = BE16(DIRECTOR_GUE_PORT),
						      .weight = 1,
						      .forward = forward,
						      .state = LB_SERVER_ACTIVE};
	pool = director_set_service(&bed.maps.tables.director, &service, added, NULL);
	assert_true(pool > 0);
	bed.host.tables.settings[ring].pool = (uint16_t)pool;
	for (uint32_t udp = 0; udp < 2; udp++)
		node_port(&bed.host, CORPUS_PORT + forward, udp, ring, 80, LB_PORT_SERVERS);
}

static void change_server(bool reachable)
{
	static const uint8_t states[] = {LB_SERVER_ACTIVE, LB_SERVER_ACTIVE, LB_SERVER_ACTIVE, LB_SERVER_DRAIN, LB_SERVER_DOWN};
	struct lb_server *server = &bed.maps.tables.director.servers[1 + below(SERVERS)];
	const uint32_t ifindex = !below(12) ? 0 : reachable || below(4) ? bed.bpf.uplink : bed.bpf.task[1];

	if (server->state == LB_SERVER_FREE)
		return;
	server->state = states[below(sizeof(states))];
	set_route(server, ifindex, below(5), below(4) ? NODE_MTU : 1000);
}

static void make_request(struct slot *s, uint32_t services)
{
	static const uint8_t flags[] = {TCP_SYN, TCP_SYN, TCP_ACK, TCP_ACK, TCP_ACK, TCP_FIN | TCP_ACK, TCP_RST};
	const uint32_t service = below(services);
	struct packet_spec *r = &s->request;

	if (!r->daddr || !below(5))
		*r = (struct packet_spec){.saddr = CLIENT + below(ELSEWHERE + 1),
					  .daddr = NODE_ADDR(0),
					  .sport = (uint16_t)(40000 + (s - bed.slots) * 4 + below(4)),
					  /* The local service comes last. */
					  .dport = (uint16_t)(CORPUS_PORT + (service + LB_FORWARD_LOCAL + 1) % FORWARDS),
					  .proto = below(3) ? PROTO_TCP : PROTO_UDP};
	r->tcp_flags = flags[below(sizeof(flags))];
	r->payload = (uint16_t)(below(8) ? 24 + below(100) : 900 + below(560));
	r->fragment = below(3) ? FRAG_DF : r->proto == PROTO_UDP && below(2) ? FRAG_MF : 0;
	if (r->fragment == FRAG_MF)
		r->payload &= 0xfff8;
	r->ttl = below(30) ? 64 : 1;
	r->tos = (uint8_t)below(256);
	r->id = ++bed.id;
	r->eth_dst = below(30) ? NULL : packet_mac_router;
	packet_build(&s->in, r);
}

static void make_packet(struct slot *s, uint32_t services)
{
	struct packet_spec reply = s->reply;

	if (s->request.fragment == FRAG_MF) {
		s->request.fragment = (s->request.payload + 8U) / 8 & 0x1fff;
		packet_build(&s->in, &s->request);
	} else if (!reply.saddr || below(3)) {
		make_request(s, services);
	} else {
		if (!below(8))
			reply.dport = 50000; /* a health check's */
		packet_build(&s->in, &reply);
	}
}

static void run_bpf(const struct packet *in, bool with_socket, struct bpf_run *run)
{
	const struct xdp_md md = {.data_end = in->length, .ingress_ifindex = bed.bpf.uplink};
	const int sockets = bpf_map__fd(bed.bpf.xdp->maps.xsks_map);
	const uint32_t queue = 0;

	assert_int_equal(
	    with_socket ? bpf_map_update_elem(sockets, &queue, &bed.socket, BPF_ANY) : bpf_map_delete_elem(sockets, &queue), 0);
	assert_int_equal(bpf_run(bed.bpf.xdp->progs.fl_uplink_steer, &md, sizeof(md), in, run), 0);
}

static void assert_same(const uint8_t *bytes, uint32_t length, struct packet *expected, uint32_t from)
{
	assert_int_equal(length, expected->length);
	assert_memory_equal(bytes + from, packet_at(expected, from), length - from);
}

/* The builds draw a request's IP ID from one counter, each in its turn. */
static void take_id(uint8_t *frame, const uint8_t *from, const struct lb_directed *d)
{
	if ((d->flow.conn.word & (LB_CONN_ONE_WAY | LB_CONN_REPLY)) || get16(frame + LB_AT_IP + 6) == FRAG_DF)
		return;
	assert_true(ip_check_valid(frame + LB_AT_IP) && ip_check_valid(from + LB_AT_IP));
	memcpy(frame + LB_AT_IP + LB_IP_ID, from + LB_AT_IP + LB_IP_ID, 2);
	memcpy(frame + LB_AT_IP + LB_IP_CHECK, from + LB_AT_IP + LB_IP_CHECK, 2);
}

/* What DPDK must have done with a packet that goes on. */
static enum dpdk_side_fate fate_of(int action, const struct lb_directed *d, bool has_kernel)
{
	const struct lb_server *server = &bed.maps.tables.director.servers[lb_conn_server(d->flow.conn.word)];
	const bool resolved = action == LB_DIRECT_TO_SERVER
				  ? server->hop != 0
				  : BE32((uint32_t)(d->flow.conn.to_addrs >> 32)) - CLIENT < KNOWN_CLIENTS;

	if (resolved)
		return DPDK_SIDE_SENT;
	return has_kernel || (action == LB_DIRECT_TO_SERVER && server->ifindex != bed.bpf.uplink) ? DPDK_SIDE_KERNEL
												  : DPDK_SIDE_WAITS;
}

static void check_forwarded(struct slot *s, int action, const struct lb_directed *d, const struct dpdk_side_result *r,
			    bool has_kernel)
{
	struct lb_task_counters *server = &bed.expected.servers[lb_conn_server(d->flow.conn.word)];
	const uint8_t *ip = packet_at(&s->out, LB_ETH_LEN);
	const bool reply = action == LB_DIRECT_TO_CLIENT;
	struct bpf_run run;

	assert_int_equal(r->fate, fate_of(action, d, has_kernel));
	if (reply && get32(ip + 16) == CLIENT + ELSEWHERE && (bed.host.tables.config->flags & LB_CONFIG_ROUTES))
		assert_false(s->steered);
	if (!(d->flow.conn.word & (LB_CONN_ONE_WAY | LB_CONN_REPLY)) && !(get16(ip + 6) & 0x1fff))
		s->reply = (struct packet_spec){get32(ip + 16), get32(ip + 12), get16(ip + 22),
						get16(ip + 20), .payload = 24,  .proto = ip[9]};
	if (r->fate == DPDK_SIDE_KERNEL)
		return;
	take_id(packet_at(&s->out, 0), r->bytes, d);
	assert_same(r->bytes, r->length, &s->out, 12);
	*(reply ? &server->tx_bytes : &server->rx_bytes) += s->in.length - LB_ETH_LEN;
	bed.expected_reasons.packets[d->reason]++;
	bed.steered[!bed.maps.tables.director.director->steer_mtu][reply] += s->steered;
	if (r->fate != DPDK_SIDE_SENT)
		return;
	run_bpf(&s->in, false, &run);
	assert_int_equal(run.retval, XDP_TX);
	assert_int_equal(run.length, r->length);
	take_id(run.bytes, r->bytes, d);
	assert_memory_equal(run.bytes, r->bytes, r->length);
}

static void check(struct slot *s, const struct dpdk_side_result *r, bool has_kernel)
{
	struct lb_host_frame f = {.bytes = s->out.bytes, .head = s->in.head, .length = s->in.length, .size = sizeof(s->out.bytes)};
	struct lb_directed d = {0};
	int action;

	s->out = s->in;
	action = lb_host_direct(&bed.host.env, &f, &d);
	s->out.head = f.head;
	s->out.length = f.length;
	bed.seen[action][r->fate]++;
	if (r->fate == DPDK_SIDE_KERNEL) {
		assert_same(r->bytes, r->length, &s->in, 0);
		assert_false(s->steered && !has_kernel); /* it would be lost */
	}
	if (action == LB_DIRECT_TO_SERVER || action == LB_DIRECT_TO_CLIENT) {
		check_forwarded(s, action, &d, r, has_kernel);
	} else if (action == LB_DIRECT_ICMP || action == LB_DIRECT_RESET || action == LB_DIRECT_DROP) {
		assert_int_equal(r->fate, action == LB_DIRECT_DROP ? DPDK_SIDE_DROPPED : DPDK_SIDE_SENT);
		if (action != LB_DIRECT_DROP)
			assert_same(r->bytes, r->length, &s->out, 0);
		if (d.reason >= LB_REASON_DIRECTOR_FIRST)
			bed.expected_reasons.packets[d.reason]++;
	} else {
		assert_false(s->steered);
		if (action == LB_DIRECT_SKIP && (get16(packet_at(&s->in, LB_AT_IP + 6)) & 0x1fff))
			assert_int_not_equal(r->fate, DPDK_SIDE_SENT); /* its first fragment was refused */
		else if (action != LB_DIRECT_CUT || has_kernel)
			assert_int_equal(r->fate, DPDK_SIDE_KERNEL);
	}
}

static void run_burst(uint32_t services)
{
	static struct dpdk_side_result results[BURST];
	struct dpdk_side_frame frames[BURST];
	const bool has_kernel = below(2);
	struct bpf_run run;

	bed.host.env.now_ns += BURST_NS;
	fake_clock_set(bed.host.env.now_ns);
	bed.maps.tables.director.director->steer_mtu = reach_mtu(&bed.maps.tables.director, bed.bpf.uplink);
	bed.bpf.maps.config->flags = bed.host.tables.config->flags = below(2) ? LB_CONFIG_ROUTES : 0;
	for (uint32_t i = 0; i < BURST; i++) {
		struct slot *s = &bed.slots[i];

		make_packet(s, services);
		run_bpf(&s->in, true, &run);
		s->steered = run.retval == XDP_REDIRECT;
		frames[i] = (struct dpdk_side_frame){packet_at(&s->in, 0), s->in.length};
	}
	assert_true(dpdk_side_direct(&bed.host.tables, &bed.counted, &bed.counted_reasons, has_kernel, frames, BURST, results));
	for (uint32_t i = 0; i < BURST; i++)
		check(&bed.slots[i], &results[i], has_kernel);
}

static void check_counters(void)
{
	const uint32_t adopted = LB_REASON_SERVER_ADOPTED, retried = LB_REASON_SERVER_RETRIED; /* by the first of the three */

	bed.expected_reasons.packets[adopted] = bed.counted_reasons.packets[adopted];
	bed.expected_reasons.packets[retried] = bed.counted_reasons.packets[retried];
	assert_memory_equal(&bed.counted_reasons, &bed.expected_reasons, sizeof(bed.counted_reasons));
	for (uint32_t id = 1; id <= SERVERS; id++) {
		assert_int_equal(bed.counted.servers[id].rx_bytes, bed.expected.servers[id].rx_bytes);
		assert_int_equal(bed.counted.servers[id].tx_bytes, bed.expected.servers[id].tx_bytes);
	}
}

/* In the first half the forwarder reaches every server; then some are local, or behind another interface. */
static void test_three_builds(void **state)
{
	const char *seed = getenv("FL_SEED");

	(void)state;
	bed.random.state = seed ? strtoull(seed, NULL, 0) : (uint64_t)time(NULL);
	print_message("FL_SEED=%" PRIu64 "\n", bed.random.state);
	for (uint32_t forward = 0; forward < FORWARDS; forward++)
		if (forward != LB_FORWARD_LOCAL)
			add_service((uint8_t)forward);
	for (uint32_t i = 0; i < BURSTS; i++) {
		const bool reachable = i < BURSTS / 2;

		if (i == BURSTS * 3 / 4)
			add_service(LB_FORWARD_LOCAL);
		bpf_node_fill(&bed.bpf, &bed.host.tables);
		change_server(reachable);
		run_burst(reachable ? FORWARDS - 1 : FORWARDS);
	}
	check_counters();
	for (uint32_t i = 0; i < 2; i++)
		assert_true(bed.steered[i][false] && bed.steered[i][true]);
	for (uint32_t fate = DPDK_SIDE_SENT; fate < DPDK_SIDE_FATES; fate++)
		assert_true(bed.seen[LB_DIRECT_TO_SERVER][fate] && bed.seen[LB_DIRECT_TO_CLIENT][fate]);
	assert_true(bed.seen[LB_DIRECT_ICMP][DPDK_SIDE_SENT] && bed.seen[LB_DIRECT_RESET][DPDK_SIDE_SENT]);
	assert_true(bed.seen[LB_DIRECT_CUT][DPDK_SIDE_KERNEL] && bed.seen[LB_DIRECT_TO_NODE][DPDK_SIDE_KERNEL]);
}

static bool load(struct bpf_node *b)
{
	b->xdp = fl_xdp__open();
	if (!b->xdp)
		return false;
	bpf_node_size(b->xdp);
	b->xdp->rodata->fl_directs = true;
	b->uplink = if_nametoindex("up0");
	b->task[1] = if_nametoindex("task1");
	bpf_program__set_autoload(b->xdp->progs.fl_uplink, false);
	return !sizes_prepare(b->xdp->obj, NULL, &(struct dp_options){.flows = 1 << 16, .slots = 1 << 20}, FOR_SERVERS) &&
	       !fl_xdp__load(b->xdp) && bpf_node_maps(b) && !xdp_maps_adopt(&bed.maps, b->xdp->obj, FOR_SERVERS) &&
	       !bpf_node_attach(b);
}

static int setup(void **state)
{
	struct director_config config = {.local_first = 32768, .local_last = 60999, .has_fullnat = true};

	(void)state;
	memcpy(config.mac, packet_mac_node, sizeof(config.mac));
	bed.socket = socket(AF_XDP, SOCK_RAW | SOCK_CLOEXEC, 0);
	if (setsockopt(bed.socket, SOL_XDP, XDP_RX_RING, &(int){64}, sizeof(int)) || fake_clock_install() || !load(&bed.bpf) ||
	    director_set_config(&bed.maps.tables.director, &config) || !dpdk_side_open(NULL) ||
	    !shell("ip link set task1 up && ip link set peer1 up && ip route add 203.0.113.12 dev task1 && "
		   "ip neighbour add 203.0.113.12 lladdr 02:00:00:00:00:12 dev task1 nud permanent"))
		return -1;
	node_start(&bed.host, 0, CORPUS_FLOW_BUCKETS);
	bed.host.env.now_ns = 1000ULL << LB_TICK_SHIFT;
	bed.host.tables.director = bed.maps.tables.director;
	bed.host.tables.config->uplink_ifindex = bed.bpf.uplink;
	for (uint32_t i = 0; i < KNOWN_CLIENTS; i++)
		if (!dpdk_side_next_hop(BE32(CLIENT + i), router_macs))
			return -1;
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	close(bed.socket);
	node_stop(&bed.host);
	xdp_maps_close(&bed.maps);
	bpf_node_stop(&bed.bpf);
	dpdk_side_close();
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_three_builds)};

	if (!bpf_node_namespace()) {
		printf("1..0 # SKIP bpf() and network namespaces need root\n");
		return 77;
	}
	return cmocka_run_group_tests_name("the director's three builds", tests, setup, teardown);
}
