/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * What fl_uplink_steer hands to fairlead-dpdk's sockets, and what it decides itself; frames in
 * several buffers, and how many ICMP errors leave (uplink.h, steer.h). Needs root, as differential_test.c does.
 *
 *   8000   task 1 of node 1, steered        8001   the same, not steered
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <linux/if_xdp.h>
#include <sys/socket.h>

#include "bpf/steer_limits.h"
#include "tests/unit/bpf/bpf_node.h"
#include "tests/unit/lbtables/outer.h"

enum { STEERED = CORPUS_PORT, OTHER };

static struct bpf_node bpf;
static struct node host;

static int setup(void **state)
{
	(void)state;
	if (bpf_node_load(&bpf))
		return -1;
	node_start(&host, 0, CORPUS_FLOW_BUCKETS);
	node_ring1(&host, 1, 0, BACKEND(1, 1));
	for (uint32_t udp = 0; udp < 2; udp++) {
		node_port(&host, STEERED, udp, 1, 80, LB_PORT_STEER);
		node_port(&host, OTHER, udp, 1, 80, 0);
	}
	bpf_node_fill(&bpf, &host.tables);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	bpf_node_stop(&bpf);
	node_stop(&host);
	return 0;
}

/* Is there a socket for the uplink's only queue? Closed, it leaves the map. */
static void set_socket(bool there)
{
	static int fd = -1;
	const uint32_t queue = 0;

	if (fd >= 0)
		close(fd);
	fd = there ? socket(AF_XDP, SOCK_RAW | SOCK_CLOEXEC, 0) : -1;
	if (!there)
		return;
	/* Newer kernels take no socket that cannot receive. */
	assert_int_equal(setsockopt(fd, SOL_XDP, XDP_RX_RING, &(int){64}, sizeof(int)), 0);
	assert_int_equal(
	    bpf_map_update_elem(bpf_map__fd(bpf.xdp->maps.xsks_map), &queue, &fd, BPF_ANY), 0);
}

static struct packet out;

static uint32_t run_program(const struct bpf_program *program, const struct packet *in)
{
	struct xdp_md md = {.data_end = in->length, .ingress_ifindex = bpf.uplink};
	struct bpf_test_run_opts opts = {
	    .sz = sizeof(opts),
	    .data_in = in->bytes + in->head,
	    .data_size_in = in->length,
	    .data_out = out.bytes,
	    .data_size_out = sizeof(out.bytes),
	    .ctx_in = &md,
	    .ctx_size_in = sizeof(md),
	    .repeat = 1,
	};

	assert_int_equal(bpf_prog_test_run_opts(bpf_program__fd(program), &opts), 0);
	if (opts.retval == XDP_REDIRECT) {
		assert_int_equal(opts.data_size_out, in->length);
		assert_memory_equal(out.bytes, in->bytes + in->head, in->length);
	}
	out.length = opts.data_size_out;
	return opts.retval;
}

/* XDP_REDIRECT: to the socket. */
static uint32_t run(const struct packet *in)
{
	return run_program(bpf.xdp->progs.fl_uplink_steer, in);
}

static struct packet_spec spec(uint16_t port)
{
	return (struct packet_spec){
	    .saddr = CLIENT, .daddr = NODE_ADDR(0), .sport = 40000, .dport = port, .payload = 100};
}

static uint32_t run_spec(const struct packet_spec *s)
{
	struct packet p;

	packet_build(&p, s);
	return run(&p);
}

static void test_ports(void **state)
{
	struct packet_spec s = spec(STEERED);

	(void)state;
	set_socket(true);
	assert_int_equal(run_spec(&s), XDP_REDIRECT);
	s.proto = PROTO_UDP;
	assert_int_equal(run_spec(&s), XDP_REDIRECT);
	s.dport = OTHER;
	assert_int_equal(run_spec(&s), XDP_TX); /* into the tunnel, here */
	s.dport = 9;
	assert_int_equal(run_spec(&s), XDP_PASS);
	s = spec(STEERED);
	s.daddr = NODE_ADDR(1); /* routed through this node */
	assert_int_equal(run_spec(&s), XDP_PASS);
}

/* A forwarder that died has no socket there any more. */
static void test_without_socket(void **state)
{
	struct packet_spec s = spec(STEERED);

	(void)state;
	set_socket(false);
	assert_int_equal(run_spec(&s), XDP_TX);
	set_socket(true);
	assert_int_equal(run_spec(&s), XDP_REDIRECT);
}

/* RFC 791: of a datagram in parts the later ones say no port, so that one place must see all of
 * them. */
static void test_fragments(void **state)
{
	struct packet_spec s = spec(STEERED);

	(void)state;
	s.proto = PROTO_UDP;
	s.id = 7;
	s.payload = 40;
	s.fragment = FRAG_MF;
	assert_int_equal(run_spec(&s), XDP_TX);
	s.fragment = FRAG_MF | 6;
	assert_int_equal(run_spec(&s), XDP_TX);
	s.fragment = 12;
	assert_int_equal(run_spec(&s), XDP_TX);
	s.fragment = FRAG_DF; /* whole, and to stay so */
	assert_int_equal(run_spec(&s), XDP_REDIRECT);
}

static void test_what_sockets_do_not_take(void **state)
{
	struct packet_spec s = spec(STEERED);
	struct packet p, quoted;

	(void)state;
	host.tables.config->uplink_mtu = host.tables.config->inner_mtu = 3000;
	bpf_node_fill(&bpf, &host.tables);
	s.payload = FL_STEER_LENGTH - 54;
	assert_int_equal(run_spec(&s), XDP_REDIRECT);
	s.payload++;
	assert_int_equal(run_spec(&s), XDP_TX);
	s.payload =
	    58 - 54; /* no card sends less than 60 bytes; of less than 58 not all is looked at */
	assert_int_equal(run_spec(&s), XDP_REDIRECT);
	s.payload--;
	assert_int_equal(run_spec(&s), XDP_TX);
	s = spec(STEERED);
	s.options = 1;
	assert_int_equal(run_spec(&s), XDP_TX);
	s = (struct packet_spec){
	    .saddr = NODE_ADDR(0), .daddr = CLIENT, .sport = STEERED, .dport = 40000};
	packet_build(&quoted, &s);
	packet_icmp(&p, CLIENT, NODE_ADDR(0), 3, 3, 0, &quoted, 28);
	assert_int_equal(run(&p), XDP_TX);
	packet_arp(&p, packet_mac_router, CLIENT, NODE_ADDR(0));
	p.length = 60;
	assert_int_equal(run(&p), XDP_PASS);
}

/* Of the tunnel replies on their way back alone: what is for tasks of this node stays. */
static void test_tunnel(void **state)
{
	struct packet_spec s = {
	    .saddr = NODE_ADDR(0), .daddr = CLIENT, .sport = STEERED, .dport = 40000, .payload = 9};
	uint8_t dst[6], src[6];
	struct tunnel_spec t = {.saddr = NODE_VTEP(1),
				.daddr = NODE_VTEP(0),
				.vni = NODE_VNI,
				.inner_dst = mesh_mac(dst, LB_MAC_RETURN, NODE_VTEP(0)),
				.inner_src = mesh_mac(src, LB_MAC_ENTRY, NODE_VTEP(1))};
	struct packet p;

	(void)state;
	packet_build(&p, &s);
	packet_tunnel(&p, &t);
	assert_int_equal(run(&p), XDP_REDIRECT);
	s = spec(STEERED);
	s.daddr = NODE_ADDR(1);
	t.inner_dst = task_mac(dst, 0, 1);
	packet_build(&p, &s);
	packet_tunnel(&p, &t);
	assert_int_equal(run(&p), XDP_TX); /* to the flow's owner, as this node knows the service */
}

/* A page takes 3,520 bytes of a frame; the rest is in another buffer, and counts. */
static void test_several_buffers(void **state)
{
	struct outer_expected e = {
	    .saddr = NODE_VTEP(0), .daddr = NODE_VTEP(1), .inner_length = 3854};
	struct packet_spec s = spec(OTHER);
	const char *problem;
	struct packet p;

	(void)state;
	host.tables.config->uplink_mtu = host.tables.config->inner_mtu = 4000;
	bpf_node_fill(&bpf, &host.tables);
	s.payload = 3800;
	packet_build(&p, &s);
	assert_int_equal(run_program(bpf.xdp->progs.fl_uplink, &p), XDP_TX);
	problem = outer_problem(out.bytes, out.length, &e);
	if (problem)
		fail_msg("outer header: %s", problem);
	assert_memory_equal(out.bytes + 64, packet_at(&p, 14), p.length - 14);
}

/* RFC 1812 section 4.3.2.8: as many ICMP errors a second as was said, and not one more. */
static void test_icmp_limit(void **state)
{
	struct fl_xdp *x = fl_xdp__open();
	struct packet_spec s = spec(OTHER);
	struct bpf_map *map;
	struct packet p;
	uint32_t sent = 0;

	(void)state;
	bpf_node_size(x);
	x->rodata->fl_icmp_per_s = 3;
	bpf_object__for_each_map(map, x->obj)
	{
		const struct bpf_map *shared =
		    bpf_object__find_map_by_name(bpf.xdp->obj, bpf_map__name(map));

		if (!bpf_map__is_internal(map) && strcmp(bpf_map__name(map), "fl_cpu"))
			assert_int_equal(bpf_map__reuse_fd(map, bpf_map__fd(shared)), 0);
	}
	assert_int_equal(fl_xdp__load(x), 0);
	s.ttl = 1;
	packet_build(&p, &s);
	/* A second may end in the middle. */
	for (int i = 0; i < 5 && sent != 3; i++) {
		if (i)
			sleep(2);
		sent = 0;
		for (int j = 0; j < 10; j++)
			sent += run_program(x->progs.fl_uplink, &p) == XDP_TX;
	}
	assert_int_equal(sent, 3);
	fl_xdp__destroy(x);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_ports),      cmocka_unit_test(test_without_socket),
	    cmocka_unit_test(test_fragments),  cmocka_unit_test(test_what_sockets_do_not_take),
	    cmocka_unit_test(test_tunnel),     cmocka_unit_test(test_several_buffers),
	    cmocka_unit_test(test_icmp_limit),
	};

	if (!bpf_node_namespace()) {
		printf("1..0 # SKIP bpf() and network namespaces need root\n");
		return 77;
	}
	return cmocka_run_group_tests(tests, setup, teardown);
}
