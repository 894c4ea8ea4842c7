/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * No frame leaves half made. Each kind of packet goes through its program again and again, each
 * time with another call of a helper refused (refusing.bpf.h): it is dropped, or comes out whole.
 * uplink.h, uplink_skb.h, skb.h, task.h, overlay.h, cutter.h, dns.bpf.c. Needs root.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <linux/pkt_cls.h>

/* These have the guards of the product's skeletons, and so take their place in bpf_node.h. */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wsign-conversion"
#include "tests/refusing_dns.skel.h"
#include "tests/refusing_tc.skel.h"
#include "tests/refusing_xdp.skel.h"
#pragma GCC diagnostic pop

#include "bpf/dns_tables.h"
#include "tests/unit/bpf/overlay_node.h"

static struct node host;
static struct bpf_node bpf;

/* Where a frame is given to a program. */
struct way {
	const struct bpf_program *program;
	volatile int *calls_left;
	uint32_t ifindex, mark;
	/* What else may come out than without a refusal; NULL: nothing. */
	bool (*is_as_good)(const struct packet *in, const struct bpf_run *out);
};

static struct way by_xdp(void)
{
	return (struct way){.program = bpf.xdp->progs.fl_uplink,
			    .calls_left = &bpf.xdp->bss->calls_left};
}

/* Where a frame cannot be cut short, an ICMP error quotes more of it. */
static bool is_whole_error(const struct packet *in, const struct bpf_run *out)
{
	const uint8_t *ip = out->bytes + 14;

	(void)in;
	return ip[9] == PROTO_ICMP && get16(ip + 2) == out->length - 14 && ip_check_valid(ip) &&
	       icmp_check_valid(ip);
}

static struct way by_tc(const struct bpf_program *program, uint32_t ifindex)
{
	return (struct way){program, &bpf.tc->bss->calls_left, ifindex, 0, is_whole_error};
}

/* refused: which call, from 1; 0: none. False: there were fewer. */
static bool run(const struct way *way, const struct packet *in, int refused, struct bpf_run *out)
{
	bpf.tc->bss->calls_left = 0; /* tc finishes XDP's deliveries */
	*way->calls_left = refused;
	assert_int_equal(way->ifindex ? bpf_run_tc(way->program, way->ifindex, way->mark, in, out)
				      : bpf_node_run(&bpf, HOOK_UPLINK, 0, in, out),
			 0);
	/* A delivery with a foreign packet type gives 99 (refusing.bpf.h), which XDP's hand-over reports as aborted. */
	assert_int_not_equal(out->retval, way->ifindex ? 99 : XDP_ABORTED);
	return *way->calls_left <= 0;
}

/* Returns how many refusals cost the frame. */
static uint32_t refuse_each(struct way way, const struct packet *in)
{
	const uint32_t drop = way.ifindex ? TC_ACT_SHOT : XDP_DROP;
	struct bpf_run whole, out;
	uint32_t dropped = 0;

	run(&way, in, 0, &whole); /* the first of a flow changes the tables */
	run(&way, in, 0, &whole);
	for (int call = 1; run(&way, in, call, &out); call++) {
		if (out.retval == drop)
			dropped += whole.retval != drop;
		else if ((out.retval != whole.retval || out.length != whole.length ||
			  memcmp(out.bytes, whole.bytes, out.length) != 0) &&
			 !(way.is_as_good && way.is_as_good(in, &out)))
			fail_msg("%s, call %d: %u bytes with verdict %u, not %u with %u",
				 bpf_program__name(way.program), call, out.length, out.retval,
				 whole.length, whole.retval);
	}
	return dropped;
}

static int start_mesh(void **state)
{
	(void)state;
	node_stop(&host);
	corpus_node(&host);
	host.tables.config->uplink_ifindex = bpf.uplink;
	for (uint32_t t = 1; t <= NODE_TASKS; t++)
		host.tables.tasks[t].ifindex = bpf.task[t];
	bpf_node_fill(&bpf, &host.tables);
	return 0;
}

/* Every kind of packet to every kind of service; tasks answer what the tunnel has brought them. */
static uint32_t refuse_kinds(struct way uplink)
{
	struct corpus_choice c = {.client_port = 40000, .task = 1, .entry = 1};
	uint32_t dropped = 0;
	struct packet in;

	for (c.shape = 0; c.shape < SHAPES; c.shape++)
		for (c.port = 0; c.port < CORPUS_PORTS; c.port++)
			for (c.wrap = 0; c.wrap < WRAPS; c.wrap++) {
				c.addr = c.wrap == WRAP_TUNNEL ? 2 : 0;
				c.asked = 256;
				c.id++;
				c.client_port += c.wrap == WRAP_NONE;
				corpus_build(&in, &c);
				dropped += refuse_each(
				    c.wrap == WRAP_TASK ? by_tc(bpf.tc->progs.fl_task, bpf.task[1])
							: uplink,
				    &in);
			}
	c = (struct corpus_choice){.wrap = WRAP_TUNNEL, .shape = SHAPE_DATA, .client_port = 50000};
	for (uint32_t step = 0; step < CORPUS_STEPS; step++)
		for (c.port = 0; c.port < CORPUS_PORTS; c.port++) {
			corpus_choose_step(&c, step);
			corpus_build(&in, &c);
			dropped += refuse_each(uplink, &in);
		}
	return dropped;
}

static void published_ports_by_xdp(void **state)
{
	(void)state;
	assert_in_range(refuse_kinds(by_xdp()), 500, UINT32_MAX);
}

static void published_ports_by_tc(void **state)
{
	(void)state;
	assert_in_range(refuse_kinds(by_tc(bpf.tc->progs.fl_uplink_skb, bpf.uplink)), 500,
			UINT32_MAX);
	bpf.maps.config->flags |= LB_CONFIG_ROUTES;
	assert_in_range(refuse_kinds(by_tc(bpf.tc->progs.fl_uplink_skb, bpf.uplink)), 500,
			UINT32_MAX);
}

static void datagrams_that_are_cut(void **state)
{
	enum { FIRST = 0x666c0000 | 600, REST = FIRST | 0x10000 }; /* marks, as cutter.h has them */
	const uint32_t zero = 0, links[2] = {bpf.task[2], bpf.uplink}, none[2] = {0};
	const int cutters = bpf_map__fd(bpf.tc->maps.fl_cutters);
	struct way way = by_tc(bpf.tc->progs.fl_uplink_skb, links[1]);
	struct packet in;

	(void)state;
	assert_int_equal(bpf_map_update_elem(cutters, &zero, links, BPF_ANY), 0);
	packet_build(&in, &(struct packet_spec){.saddr = CLIENT,
						.daddr = NODE_ADDR(0),
						.sport = 40000,
						.dport = CORPUS_PORT + 6,
						.proto = PROTO_UDP,
						.payload = 1460});
	assert_int_equal(refuse_each(way, &in), 1); /* the copy */
	way.mark = FIRST;
	assert_int_equal(refuse_each(way, &in), 3); /* the cut, room for the tunnel, its header */
	way.mark = REST;
	assert_int_equal(refuse_each(way, &in), 3);
	assert_int_equal(bpf_map_update_elem(cutters, &zero, none, BPF_ANY), 0);
}

static void overlay_networks(void **state)
{
	const struct tunnel_spec tunnel = {.saddr = NODE_VTEP(1),
					   .daddr = NODE_VTEP(0),
					   .vni = RED,
					   .inner_dst = bed_gateway,
					   .inner_src = packet_mac_router};
	struct packet_spec s = {
	    .sport = 40000, .dport = 80, .fragment = FRAG_DF, .eth_dst = bed_gateway};
	uint32_t sent = 0, arrived = 0;
	static struct bed bed;
	struct packet in;

	(void)state;
	bed_start(&bed, &host, bpf.task + 1);
	for (uint32_t i = 0; i < 10 * 2 * 2 * 2; i++) {
		bed.endpoints[2].endpoint.hop_be =
		    i / 40 ? BE32(NODE_VTEP(1)) : 0; /* known, or not */
		overlay_node_fill(&bpf, &host, &bed);
		s.saddr = ON(1);
		s.daddr = ON(1 + i % 10);
		s.proto = i / 10 % 2 ? PROTO_UDP : PROTO_TCP;
		s.payload = i / 20 % 2 ? 1460 : 100;
		packet_build(&in, &s);
		sent += refuse_each(by_tc(bpf.tc->progs.fl_overlay, bed.links[0].ifindex), &in);
		packet_tunnel(&in, &tunnel);
		arrived += refuse_each(by_tc(bpf.tc->progs.fl_uplink_skb, bpf.uplink), &in);
	}
	assert_in_range(sent, 10, UINT32_MAX);
	assert_in_range(arrived, 2, UINT32_MAX);
}

enum { AGENT = 5311, QUESTION = 14 + 20 + 8 };

static bool is_led_to_the_agent(const struct packet *in, const struct bpf_run *out)
{
	return out->retval == (uint32_t)TC_ACT_UNSPEC && out->length == in->length &&
	       get16(out->bytes + 36) == AGENT &&
	       !memcmp(out->bytes + QUESTION, in->bytes + in->head + QUESTION,
		       in->length - QUESTION);
}

static void questions_for_names(void **state)
{
	/* RFC 1035 section 4.1: the addresses of "web"; with RFC 6891's OPT. */
	static const uint8_t question[] = {0, 1, 0, 0, 0, 1, 0, 0,  0, 0,   0, 1, 3, 'w', 'e', 'b',
					   0, 0, 1, 0, 1, 0, 0, 41, 4, 208, 0, 0, 0, 0,   0,   0};
	const struct fl_dns_task task = {.port_be = BE16(AGENT), .vni_count = 1, .vnis = {RED}};
	const struct fl_dns_key key = {RED, "\3web"};
	const struct fl_dns_name name = {.count = 1, .addresses_be = {BE32(ON(1))}};
	const uint32_t number = 0; /* a test run has no class ID */
	struct fl_dns *dns = fl_dns__open();
	struct bpf_map *map;
	struct packet in;

	(void)state;
	assert_non_null(dns);
	bpf_object__for_each_map(map, dns->obj) bpf_map__set_pin_path(map, NULL);
	assert_int_equal(fl_dns__load(dns), 0);
	assert_int_equal(
	    bpf_map_update_elem(bpf_map__fd(dns->maps.fl_dns_tasks), &number, &task, BPF_ANY), 0);
	assert_int_equal(
	    bpf_map_update_elem(bpf_map__fd(dns->maps.fl_dns_names), &key, &name, BPF_ANY), 0);
	packet_build(&in, &(struct packet_spec){.saddr = IP4(127, 0, 0, 1),
						.daddr = FL_DNS_RESOLVER,
						.sport = 40000,
						.dport = 53,
						.proto = PROTO_UDP,
						.no_check = true,
						.payload = sizeof(question)});
	memcpy(packet_at(&in, QUESTION), question, sizeof(question));
	const struct way way = {dns->progs.fl_dns, &dns->bss->calls_left, 1, 0,
				is_led_to_the_agent};

	assert_int_equal(refuse_each(way, &in), 4); /* length, header, address, OPT */
	*packet_at(&in, QUESTION + 13) = 'x';
	assert_int_equal(refuse_each(way, &in), 1); /* the agent's port */
	fl_dns__destroy(dns);
}

static int load(void **state)
{
	(void)state;
	corpus_node(&host);
	return bpf_node_load(&bpf);
}

static int unload(void **state)
{
	(void)state;
	bpf_node_stop(&bpf);
	node_stop(&host);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup(published_ports_by_xdp, start_mesh),
	    cmocka_unit_test_setup(published_ports_by_tc, start_mesh),
	    cmocka_unit_test_setup(datagrams_that_are_cut, start_mesh),
	    cmocka_unit_test_setup(overlay_networks, start_mesh),
	    cmocka_unit_test(questions_for_names),
	};

	if (!bpf_node_namespace()) {
		printf("1..0 # SKIP bpf() and network namespaces need root\n");
		return 77;
	}
	return cmocka_run_group_tests(tests, load, unload);
}
