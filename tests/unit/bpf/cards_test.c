/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Native XDP behind cards that strip tags, vouch for checksums and lose metadata (cards.bpf.c), and
 * beside other tc filters: handover.h, vlan.h, uplink.h.
 *
 * With the argument "stacked" the uplink is a VLAN on a bond. That needs a kernel with both drivers,
 * so tests/kernels runs it.
 */
#include <bpf/bpf.h>
#include <sched.h>

#include "tests/cards.skel.h"
#include "tests/unit/bpf/wire_node.h"

enum { UPLINK_VLAN = 7, OTHER_VLAN = 9, IN_FRONT = 1, BEHIND = 49152 };

static struct cards *cards;
static bool stacked;
static const char *card = "up0";

static void attach(const char *name, enum bpf_tc_attach_point point, uint32_t priority, const struct bpf_program *program)
{
	LIBBPF_OPTS(bpf_tc_hook, hook, .ifindex = (int)if_nametoindex(name), .attach_point = point);
	LIBBPF_OPTS(bpf_tc_opts, options, .handle = 1, .priority = priority, .prog_fd = bpf_program__fd(program));
	libbpf_print_fn_t print = libbpf_set_print(NULL);

	bpf_tc_hook_create(&hook); /* the driver may have made it */
	libbpf_set_print(print);
	assert_int_equal(bpf_tc_attach(&hook, &options), 0);
}

static void attach_card(void)
{
	attach("outside", BPF_TC_EGRESS, 1, cards->progs.card);
}

static void insert_tag(struct packet *p, uint16_t vlan)
{
	p->head -= 4;
	p->length += 4;
	memmove(packet_at(p, 0), packet_at(p, 4), 12);
	put32(packet_at(p, 12), 0x8100a000U | vlan);
}

/* A frame for the uplink. A VLAN's tag is in the frame or, if stripped, beside it. */
static void send_to_uplink(struct packet p, bool stripped)
{
	cards->bss->stripped_tag = stacked && stripped ? UPLINK_VLAN : 0;
	if (stacked && !stripped)
		insert_tag(&p, UPLINK_VLAN);
	wire_send(OUTSIDE, &p, NULL);
}

static void take_from_uplink(struct packet *p)
{
	struct wire_aside aside;

	wire_take(OUTSIDE, p, &aside);
	assert_int_equal(aside.vlan, stacked ? UPLINK_VLAN : 0);
}

static void take_delivered(const struct packet_spec *s)
{
	struct wire_aside aside;
	struct packet p;

	wire_take(TASK1, &p, &aside);
	assert_int_equal(aside.vlan, 0);
	assert_delivered(&p, s, 0, 1, WEB_TARGET);
}

static void test_delivery_without_metadata(void **state)
{
	struct packet_spec s = from_client(false);
	struct packet p;

	(void)state;
	for (int i = 0; i < 4; i++) {
		s.sport = ++client_port;
		s.daddr = NODE_ADDR(i / 2);
		packet_build(&p, &s);
		if (i / 2)
			tunnelled(&p, 1, 0, 1, 0);
		send_to_uplink(p, i % 2);
		take_delivered(&s);
	}
}

/* A client of another VLAN, whose address on this node is LAN_ADDR. XDP sees no tag. */
static void test_stripped_tag_of_another_vlan(void **state)
{
	struct packet_spec s = from_client(false);

	(void)state;
	cards->bss->stripped_tag = OTHER_VLAN;
	s.daddr = LAN_ADDR;
	send_spec(OUTSIDE, &s);
	take_delivered(&s);
	/* An error must not leave with the wrong tag: it is left to that VLAN's interface, and here is none. */
	s.dport = WEB + NOBODY;
	send_spec(OUTSIDE, &s);
}

/* The tunnel's UDP checksum is 0, which a card may call right without a look inside. */
static void test_checksum_called_good(void **state)
{
	struct packet_spec s = from_client(false);
	struct wire_aside aside;
	struct packet p;

	(void)state;
	s.daddr = NODE_ADDR(1);
	s.payload = 100;
	packet_build(&p, &s);
	*packet_at(&p, p.length - 1) ^= 1;
	tunnelled(&p, 1, 0, 1, 0);
	cards->bss->checksum_good = true;
	send_to_uplink(p, true);
	wire_take(TASK1, &p, &aside);
	assert_false(aside.checked || aside.open);
	/* Without a tunnel the card has looked at the client's segment, and the task is spared the work. */
	s = from_client(false);
	s.sport = ++client_port;
	packet_build(&p, &s);
	send_to_uplink(p, true);
	wire_take(TASK1, &p, &aside);
	assert_true(aside.checked);
}

/* Requests for other nodes' tasks and their replies never reach tc. */
static void test_transit_stays_in_xdp(void **state)
{
	const struct packet_spec reply = {.saddr = NODE_ADDR(0), .daddr = CLIENT, .sport = WEB + FAR, .dport = 40000};
	uint8_t dst[6], src[6];
	const struct tunnel_spec t = {.saddr = NODE_VTEP(1),
				      .daddr = NODE_VTEP(0),
				      .vni = NODE_VNI,
				      .inner_dst = mesh_mac(dst, LB_MAC_RETURN, NODE_VTEP(0)),
				      .inner_src = mesh_mac(src, LB_MAC_ENTRY, NODE_VTEP(1))};
	struct packet_spec s = from_client(false);
	struct packet p, sent;

	(void)state;
	s.dport = WEB + FAR;
	for (int stripped = 0; stripped < 2; stripped++) {
		packet_build(&p, &s);
		send_to_uplink(p, stripped);
		take_from_uplink(&p);
		assert_tunnelled(&p, &s);
		packet_build(&sent, &reply);
		p = sent;
		packet_tunnel(&p, &t);
		send_to_uplink(p, stripped);
		take_from_uplink(&p);
		assert_macs(&p, packet_mac_router, packet_mac_node);
		assert_memory_equal(packet_at(&p, 14), packet_at(&sent, 14), sent.length - 14);
	}
	assert_int_equal(cards->bss->seen_in_front, 0);
}

/* Another machine imitates XDP's mark, to reach a port of the task that is not published. */
static void test_mark_needs_the_secret(void **state)
{
	struct packet_spec s = from_client(false);
	struct packet p;

	(void)state;
	s.daddr = TASK_ADDR(0, 1);
	s.dport = 22;
	packet_build(&p, &s);
	memset(packet_at(&p, 0), 0, 12);
	*packet_at(&p, 8) = 1;
	send_to_uplink(p, true);
	task_mac(packet_at(&p, 0), 0, 1);
	send_to_uplink(p, true);
}

static void test_other_filters_see_the_kernels_frames(void **state)
{
	struct packet_spec s = from_client(false);
	struct packet p;

	(void)state;
	s.dport = 22; /* the kernel would answer with a reset */
	packet_build(&p, &s);
	send_to_uplink(p, false);
	wire_silent();
	for (time_t until = time(NULL) + 10; !cards->bss->seen_behind && time(NULL) < until;)
		sched_yield();
	assert_int_equal(cards->bss->seen_behind, 1);
}

/* As `tc qdisc del dev NAME ingress` does, with which traffic shapers begin. */
static void test_deleted_filter_comes_back(void **state)
{
	LIBBPF_OPTS(bpf_tc_hook, hook, .ifindex = (int)if_nametoindex(uplink_name), .attach_point = BPF_TC_INGRESS | BPF_TC_EGRESS);

	assert_false(dataplane_xdp.work(dp));
	assert_int_equal(bpf_tc_hook_destroy(&hook), 0);
	assert_true(dataplane_xdp.work(dp));
	apply();
	test_delivery_without_metadata(state);
}

static int plain_card(void **state)
{
	memset(cards->bss, 0, sizeof(*cards->bss));
	return next_port(state);
}

static int start(void **state)
{
	mode = DP_UPLINK_XDP;
	cards = cards__open_and_load();
	if (!cards || open_node(state))
		return -1;
	print_message("%s\n", dataplane_xdp.describe(dp));
	assert_int_not_equal(dp->mode, XDP_ATTACH_NONE);
	wire_far_call(attach_card);
	attach(card, BPF_TC_INGRESS, IN_FRONT, cards->progs.in_front);
	attach(uplink_name, BPF_TC_INGRESS, BEHIND, cards->progs.behind);
	return 0;
}

static int stop(void **state)
{
	cards__destroy(cards);
	return close_node(state);
}

static void stack(void)
{
	wire_far_shell("ip link set outside mtu 1500"); /* the dispatcher of libxdp takes no jumbo frames */
	wire_shell("set -e; ip address flush dev up0; ip link set up0 down\n"
		   "ip link add bond0 type bond mode active-backup; ip link set up0 master bond0\n"
		   "ip link add link bond0 name bond0.7 type vlan id 7\n"
		   "for i in bond0 bond0.7; do ip link set $i up; done\n"
		   "ip address add 192.0.2.10/24 dev bond0.7; ip address add 10.9.0.10/24 dev bond0.7\n"
		   "until ip link show dev bond0.7 | grep -q 'state UP'; do sleep 0.01; done\n"
		   "ip neighbour add 192.0.2.1 lladdr 02:00:00:00:00:fe dev bond0.7 nud permanent\n"
		   "ip neighbour add 10.9.0.11 lladdr 02:00:00:00:01:01 dev bond0.7 nud permanent\n"
		   "ip route add default via 192.0.2.1\n");
	uplink_name = "bond0.7";
	card = "bond0";
}

/* A bond is as its members are: XDP on a veth would cut big frames. */
static void test_what_is_below(void **state)
{
	struct uplink u;

	(void)state;
	assert_int_equal(uplink_follow(uplink_name, &u), 0);
	assert_string_equal(u.card_name, card);
	assert_int_equal(BE32(u.vlan_be), stacked ? 0x81000000U | UPLINK_VLAN : 0);
	assert_true(u.big_frames);
}

#define CARD_TEST(name) cmocka_unit_test_setup_teardown(name, plain_card, be_silent)

static struct hook_counters hooks(void)
{
	struct fl_counters now;

	assert_int_equal(xdp_maps_counters(&dp->maps, dp->pin_dir, &now), 0);
	return now.hooks;
}

/* With several interfaces, XDP leaves ICMP errors to tc. */
static void test_work_at_tc_is_counted(void **state)
{
	const struct hook_counters before = hooks();
	struct packet_spec s = from_client(false);
	struct packet p;

	(void)state;
	s.sport = ++client_port;
	packet_build(&p, &s);
	send_to_uplink(p, true);
	take_delivered(&s);
	assert_int_equal(hooks().taken_over, before.taken_over + 1);
	assert_int_equal(hooks().decided, before.decided);
	s.dport = WEB + NOBODY;
	packet_build(&p, &s);
	send_to_uplink(p, true);
	take_from_uplink(&p);
	assert_int_equal(hooks().decided, before.decided + 1);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    CARD_TEST(test_what_is_below),
	    CARD_TEST(test_delivery_without_metadata),
	    CARD_TEST(test_stripped_tag_of_another_vlan),
	    CARD_TEST(test_checksum_called_good),
	    CARD_TEST(test_transit_stays_in_xdp),
	    CARD_TEST(test_work_at_tc_is_counted),
	    CARD_TEST(test_mark_needs_the_secret),
	    CARD_TEST(test_other_filters_see_the_kernels_frames),
	    CARD_TEST(test_deleted_filter_comes_back),
	};

	if (!wire_make()) {
		printf("1..0 # SKIP bpf() and network namespaces need root\n");
		return 77;
	}
	stacked = argc > 1 && !strcmp(argv[1], "stacked");
	if (stacked) {
		stack();
		wire_forget(); /* a bond announces itself */
	}
	return cmocka_run_group_tests(tests, start, stop);
}
