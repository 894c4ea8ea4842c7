/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * What the driver finds out about a node's links, and the links that it makes itself: uplink.c,
 * interfaces.c, offloads.c, rtnl.c, cutter.c, tunnel_port.c. On the links of wire.h.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <bpf/bpf.h>
#include <errno.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "dataplane/kernel/tunnel/tunnel_port.h"
#include "dataplane/machine/cutter.h"
#include "dataplane/machine/interfaces.h"
#include "dataplane/machine/offloads.h"
#include "dataplane/machine/rtnl.h"
#include "dataplane/machine/uplink.h"
#include "tests/unit/bpf/wire.h"

/* What a command prints. */
static const char *said(const char *command)
{
	static char text[4096];
	FILE *pipe = popen(command, "re");
	size_t length;

	assert_non_null(pipe);
	length = fread(text, 1, sizeof(text) - 1, pipe);
	text[length] = 0;
	pclose(pipe);
	return text;
}

static void assert_says(const char *command, const char *words)
{
	const char *text = said(command);

	if (!strstr(text, words))
		fail_msg("\"%s\" says nothing of \"%s\":\n%s", command, words, text);
}

static void test_uplink(void **state)
{
	struct uplink u = {0};

	(void)state;
	assert_int_equal(uplink_read("up0", &u), 0);
	assert_string_equal(u.name, "up0");
	assert_int_equal(u.ifindex, if_nametoindex("up0"));
	assert_int_equal(u.mtu, 1500);
	assert_memory_equal(u.mac, packet_mac_node, 6);
	assert_string_equal(u.driver, "veth");
	assert_true(u.virtual_link && u.big_frames && !u.raw);
	assert_int_equal(u.xsk_queues, 1);
	assert_int_equal(uplink_set_mtu("up0", 1400), 0);
	assert_int_equal(uplink_read("up0", &u), 0);
	assert_int_equal(u.mtu, 1400);
	assert_int_equal(uplink_set_mtu("up0", 1500), 0);
	assert_int_equal(uplink_set_mtu("up0", 1), -EINVAL);
	assert_int_equal(uplink_read("nothing", &u), -ENODEV);
	assert_int_equal(u.mtu, 1400); /* nothing is written then */
	assert_int_equal(uplink_read("br0", &u), 0);
	assert_true(!u.virtual_link && !u.big_frames && !u.raw);
}

static void test_queues(void **state)
{
	struct uplink u;

	(void)state;
	wire_shell("ip link add many0 numrxqueues 2 numtxqueues 2 type veth peer name many1");
	assert_int_equal(uplink_read("many0", &u), 0);
	assert_int_equal(u.xsk_queues, strstr(said("ethtool -l many0 | tail -1"), "2") ? 2 : 1);
	wire_shell("ip link del many0");
}

/* In a bridge the uplink has no address of its own any more: what comes in there shows at the
 * bridge. */
static void test_bring_up(void **state)
{
	(void)state;
	assert_int_equal(system("ip link add made0 type bridge"), 0);
	errno = EEXIST; /* of something before */
	assert_int_equal(rtnl_bring_up("made0"), 0);
	assert_says("ip link show made0", "NOARP,UP");
	assert_int_equal(rtnl_bring_up("nothing"), -ENODEV);
	assert_int_equal(system("ip link delete made0"), 0);
}

static void test_uplink_in_a_bridge(void **state)
{
	struct uplink u;

	(void)state;
	wire_shell("ip link add port0 type veth peer name port1 && ip link set port0 master br0");
	assert_int_equal(uplink_follow("port0", &u), 0);
	assert_string_equal(u.name, "br0");
	wire_shell("ip address add 192.0.2.77/32 dev port0");
	assert_int_equal(uplink_follow("port0", &u), 0);
	assert_string_equal(u.name, "port0");
	wire_shell("ip link del port0");
	assert_int_equal(uplink_follow("port0", &u), -ENODEV);
	assert_int_equal(uplink_follow("br0", &u), 0);
	assert_string_equal(u.name, "br0");
}

static void test_interfaces(void **state)
{
	const uint32_t up0 = if_nametoindex("up0"), lan0 = if_nametoindex("lan0"),
		       br0 = if_nametoindex("br0");
	struct interfaces all = {.at = {{5, 0}, {7, 0}}, .count = 1};

	(void)state;
	assert_true(interfaces_have(&all, 5) && !interfaces_have(&all, 7));
	assert_int_equal(interfaces_read(up0, &all), 0);
	assert_int_equal(all.count, 1);
	assert_int_equal(all.at[0].ifindex, lan0);
	assert_int_equal(all.at[0].raw, 0);
	/* Two addresses, one of them with a label; a bridge that is not up; what a task's link
	 * has. */
	wire_shell("ip address add 192.168.8.10/24 dev lan0 label lan0:1; "
		   "ip address add 192.168.9.10/24 dev br0; ip link set br0 down; "
		   "ip address add 169.254.255.42/32 dev task1");
	assert_int_equal(interfaces_read(up0, &all), 0);
	assert_int_equal(all.count, 1);
	wire_shell("ip link set br0 up");
	assert_int_equal(interfaces_read(up0, &all), 0);
	assert_int_equal(all.count, 2);
	assert_true(all.at[0].ifindex == (lan0 < br0 ? lan0 : br0) &&
		    all.at[0].ifindex < all.at[1].ifindex);
	assert_true(interfaces_have(&all, br0) && interfaces_have(&all, lan0) &&
		    !interfaces_have(&all, up0));
	assert_int_equal(interfaces_read(lan0, &all), 0);
	assert_true(interfaces_have(&all, up0) && !interfaces_have(&all, lan0));
	wire_shell("ip link add six up type bridge; echo 0 > /proc/sys/net/ipv6/conf/six/disable_ipv6; "
		   "ip address add fe80::6/64 dev six nodad");
	assert_int_equal(interfaces_read(up0, &all), 0);
	assert_false(interfaces_have(&all, if_nametoindex("six")));
	wire_shell("ip address add 2001:db8::6/64 dev six nodad");
	assert_int_equal(interfaces_read(up0, &all), 0);
	assert_true(interfaces_have(&all, if_nametoindex("six")));
	wire_shell("ip link del six");
	wire_shell(
	    "ip address del 169.254.255.42/32 dev task1; ip address del 192.168.9.10/24 dev br0; "
	    "ip address del 192.168.8.10/24 dev lan0");
}

static void test_offloads(void **state)
{
	(void)state;
	assert_says("ethtool -k task1", "tx-udp-segmentation: on");
	assert_says("ethtool -k task1", "tx-checksum-sctp: on");
	assert_int_equal(offloads_switch_off("task1", "tx-udp-segmentation"), 0);
	assert_says("ethtool -k task1", "tx-udp-segmentation: off");
	assert_says("ethtool -k task1", "tx-checksum-sctp: on");
	assert_int_equal(offloads_switch_off("task1", "no-such-thing"), 0);
	assert_int_equal(offloads_switch_off("nothing", "tx-udp-segmentation"), -ENODEV);
	wire_shell("ethtool -K task1 tx-udp-segmentation on");
}

static void test_cutter(void **state)
{
	struct cutter first, again;

	(void)state;
	assert_int_equal(cutter_follow(&first), 0);
	assert_int_equal(first.out, if_nametoindex("flcut0"));
	assert_int_equal(first.in, if_nametoindex("flcut1"));
	assert_true(first.out && first.in);
	assert_says("ip link show flcut0", "NOARP,UP,LOWER_UP> mtu 65535");
	assert_says("ip link show flcut1", "NOARP,UP,LOWER_UP> mtu 65535");
	assert_says("ethtool -k flcut0",
		    "tx-checksumming: off"); /* checksums are complete behind it */
	assert_says("cat /proc/sys/net/ipv6/conf/flcut1/disable_ipv6", "1");
	assert_int_equal(cutter_follow(&again), 0);
	assert_memory_equal(&first, &again, sizeof(first));
	wire_shell("ip link set flcut1 name other"); /* half of one: made anew */
	assert_int_equal(cutter_follow(&again), 0);
	assert_int_not_equal(again.out, first.out);
	assert_int_equal(again.in, if_nametoindex("flcut1"));
	assert_int_equal(if_nametoindex("other"), 0);
	cutter_remove();
	assert_int_equal(if_nametoindex("flcut0") + if_nametoindex("flcut1"), 0);
}

static void test_tunnel_port(void **state)
{
	const struct bpf_insn shot[] = {
	    {.code = BPF_ALU64 | BPF_MOV | BPF_K, .dst_reg = BPF_REG_0, .imm = 2},
	    {.code = BPF_JMP | BPF_EXIT},
	};
	const int drop = bpf_prog_load(BPF_PROG_TYPE_SCHED_CLS, "drop_all", "BSD", shot, 2, NULL);
	struct tunnel_port port = {0};
	uint32_t made;

	(void)state;
	tunnel_port_follow(&port, 0, true, -1);
	assert_int_equal(if_nametoindex("flvxlan"), 0);
	tunnel_port_follow(&port, 4789, true,
			   -1); /* without the program that drops it is not left there */
	assert_int_equal(if_nametoindex("flvxlan"), 0);
	assert_int_equal(port.number, 4789); /* nor tried each time */
	port.number = 0;
	tunnel_port_follow(&port, 4789, true, drop);
	made = if_nametoindex("flvxlan");
	assert_int_not_equal(made, 0);
	assert_says("ip -d link show flvxlan", "external");
	assert_says("ip -d link show flvxlan", "dstport 4789");
	assert_says("ip -d link show flvxlan", "nolearning");
	assert_says("ip link show flvxlan", "UP,LOWER_UP");
	assert_says("tc filter show dev flvxlan ingress", "drop_all");
	tunnel_port_follow(&port, 4789, true, drop);
	assert_int_equal(if_nametoindex("flvxlan"), made);
	tunnel_port_follow(&port, 4790, true, drop);
	assert_says("ip -d link show flvxlan", "dstport 4790");
	/* Without overlay networks, Docker's own devices may come later and share the port. */
	tunnel_port_follow(&port, 4790, false, drop);
	assert_says("ip link show flvxlan", "UP,LOWER_UP");
	assert_int_equal(system("ip link add dockers up type vxlan id 4096 dstport 4790 && ip link del dockers"), 0);
	tunnel_port_follow(&port, 0, true, drop);
	assert_int_equal(if_nametoindex("flvxlan"), 0);
	close(drop);
}

static int setup(void **state)
{
	(void)state;
	return system("ip link add br0 type bridge && ip link set br0 up");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_uplink),     cmocka_unit_test(test_queues),
	    cmocka_unit_test(test_bring_up),   cmocka_unit_test(test_uplink_in_a_bridge),
	    cmocka_unit_test(test_interfaces), cmocka_unit_test(test_offloads),
	    cmocka_unit_test(test_cutter),     cmocka_unit_test(test_tunnel_port),
	};

	if (!wire_make()) {
		printf("1..0 # SKIP network namespaces need root\n");
		return 77;
	}
	return cmocka_run_group_tests(tests, setup, NULL);
}
