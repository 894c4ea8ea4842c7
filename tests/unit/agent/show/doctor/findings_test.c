/* SPDX-License-Identifier: BSD-2-Clause */
/* The doctor's rules, on NICs and networks that the lab does not have. */
#include "agent/show/doctor/findings.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "control/base/architecture.h"

#define RESTART      " && systemctl restart fairleadd"
#define BY_TC        "systemctl restart fairleadd   # after adding \"uplink-mode\": \"tc\" to /etc/fairlead/daemon.json"
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

static struct facts healthy(void)
{
	struct facts f = {.attached = true,
			  .xdp = true,
			  .status.containers = 1,
			  .vxlan_port = 4789,
			  .self_test.outcome = SELF_TEST_PASSED,
			  .uplink = "eth0",
			  .mtu = 1500};

	facts_add_cpus(&f.online_cpus, "0-7");
	return f;
}

/* expected: "LEVEL CHECK: CURE" for each finding that is not ok, joined by "; ". */
static void assert_findings(const struct facts *f, const char *expected)
{
	json_t *all = findings_of(f);
	char text[2048] = "";

	for (size_t i = 0; i < json_array_size(all); i++) {
		const char *level, *check, *message;
		json_t *cure;

		assert_int_equal(json_unpack(json_array_get(all, i), "{s:s, s:s, s:s, s:o}", "level", &level, "check", &check,
					     "message", &message, "cure", &cure),
				 0);
		if (strcmp(level, FINDING_OK))
			snprintf(text + strlen(text), sizeof(text) - strlen(text), "%s%s %s: %s", *text ? "; " : "", level, check,
				 json_is_null(cure) ? "-" : json_string_value(cure));
	}
	json_decref(all);
	assert_string_equal(text, expected);
}

static void test_nics(void **state)
{
#define NIC(driver_, mtu_, queues_, max_, ...) \
	{.name = "eth0", .driver = {driver_}, .mtu = (mtu_), .queues = (queues_), .queues_max = (max_), __VA_ARGS__}
#define REFUSED "warning mode: -; "
	static const struct {
		enum dp_tc_cause cause;
		struct nic_facts nic;
		const char *expected;
	} cases[] = {
	    {DP_TC_NONE, NIC("ixgbe", 1500, 8, 63), ""},
	    {DP_TC_NONE, NIC("ixgbe", 1500, 8, 63, .rss_without_udp_ports = true),
	     "warning rss: ethtool -N eth0 rx-flow-hash udp4 sdfn"},
	    {DP_TC_NO_NATIVE_XDP, NIC("e1000e", 9000, 1, 1, .rss_without_udp_ports = true), ""},
	    {DP_TC_REFUSED, NIC("ixgbe", 9000, 8, 63, .lro = true),
	     REFUSED "warning xdp-mtu: ip link set dev eth0 mtu 3050" RESTART "; warning xdp-lro: ethtool -K eth0 lro off" RESTART},
	    {DP_TC_CONFIGURED, NIC("ixgbe", 9000, 8, 63, .lro = true), ""},
	    {DP_TC_REFUSED, NIC("igc", 1508, 4, 4), REFUSED "warning xdp-mtu: ip link set dev eth0 mtu 1500" RESTART},
	    {DP_TC_REFUSED, NIC("ena", 9001, 8, 8),
	     REFUSED "warning xdp-mtu: ip link set dev eth0 mtu 3498" RESTART
		     "; warning xdp-queues: ethtool -L eth0 combined 4" RESTART},
	    {DP_TC_REFUSED, NIC("ena", 9001, 4, 8), REFUSED "warning xdp-mtu: ip link set dev eth0 mtu 3498" RESTART},
	    {DP_TC_NONE, NIC("ena", 1500, 1, 2), ""}, /* a second queue would end XDP */
	    {DP_TC_REFUSED, NIC("gve", 1460, 16, 16, .separate_queues = true),
	     REFUSED "warning xdp-queues: ethtool -L eth0 rx 8 tx 8" RESTART},
	    {DP_TC_REFUSED, NIC("unheard_of", 9000, 2, 2), REFUSED "warning xdp-mtu: ip link set dev eth0 mtu 1500" RESTART},
	    {DP_TC_NONE, NIC("bnxt_en", 9000, 8, 16), ""},
	    {DP_TC_NONE, NIC("mlx5_core", 1500, 8, 8, .striding_rq = true), ""},
	    {DP_TC_NONE, NIC("mlx5_core", 9000, 8, 8), ""},
	    {DP_TC_NONE, NIC("mlx5_core", 9000, 8, 8, .striding_rq = true),
	     "warning xdp-mtu: ethtool --set-priv-flags eth0 rx_striding_rq off"},
	    {DP_TC_REFUSED, NIC("mlx5_core", 9000, 8, 8, .striding_rq = true),
	     REFUSED "warning xdp-mtu: ethtool --set-priv-flags eth0 rx_striding_rq off" RESTART},
	    {DP_TC_NONE, NIC("virtio_net", 1500, 8, 8), "warning xdp-queues: -"},
	    {DP_TC_NONE, NIC("virtio_net", 1500, 16, 16), ""},
	    {DP_TC_BIG_FRAMES, NIC("virtio_net", 1500, 8, 8), ""},
	    {DP_TC_BIG_FRAMES, NIC("virtio_net", 1500, 1, 16), "warning queues: ethtool -L eth0 combined 8"},
	    {DP_TC_NONE, NIC("veth", 1500, 1, 8, .gro_off = true), ""},
	    {DP_TC_NONE, NIC("ice", 1500, 8, 8, .gro_off = true), "warning gro: ethtool -K eth0 gro on"},
	    {DP_TC_NONE, NIC("i40e", 1500, 8, 8, .ring = 512, .ring_max = 4096), ""},
	    {DP_TC_NONE, NIC("i40e", 1500, 8, 8, .ring = 512, .ring_max = 4096, .missed = 9),
	     "warning ring: ethtool -G eth0 rx 4096"},
	    {DP_TC_OTHER_PROGRAM, NIC("ice", 9000, 8, 8), "warning mode: ip link set dev eth0 xdp off" RESTART},
	};

	(void)state;
	for (size_t i = 0; i < COUNT(cases); i++) {
		struct facts f = healthy();

		f.xdp = cases[i].cause == DP_TC_NONE;
		f.status.tc_cause = cases[i].cause;
		f.nics[f.nic_count++] = cases[i].nic;
		assert_findings(&f, cases[i].expected);
	}
}

static void test_interrupts_and_vlans(void **state)
{
	struct facts f = healthy();

	(void)state;
	f.nics[f.nic_count++] = (struct nic_facts)NIC("ice", 1500, 8, 8, .strips_vlan_tags = true);
	facts_add_cpus(&f.nics[0].irq_cpus, "0");
	assert_findings(&f, "warning interrupts: apt-get install irqbalance");
	facts_add_cpus(&f.nohz_full_cpus, "2-3,5-7");
	facts_add_cpus(&f.nics[0].irq_cpus, "1,4");
	assert_findings(&f, "");
	f.is_vlan = true;
	assert_findings(&f, "warning vlan: ethtool -K eth0 rxvlan off");
	f.is_vlan = false;
	facts_add_cpus(&f.nics[0].irq_cpus, "6");
	assert_findings(&f, "warning nohz_full: for irq in $(ls /sys/class/net/eth0/device/msi_irqs); do echo 0-1,4 > "
			    "/proc/irq/$irq/smp_affinity_list; done");
}

static void test_peers(void **state)
{
#define ELSEWHERE "warning route: ip route replace 10.0.0.2/32 dev eth0   # add \"via GATEWAY\" if it is behind a router"
	static const struct {
		struct peer_facts peer;
		const char *expected;
		enum firewall firewall;
		bool strict, is_static;
	} cases[] = {
	    {{.answers_ping = true, .route_interface = "eth0"}, .expected = "", .strict = true},
	    {{.answers_ping = true, .route_interface = "eth1"}, .expected = ELSEWHERE},
	    {{.answers_ping = true, .route_interface = "eth1"},
	     .expected = ELSEWHERE "; fault rp_filter: sysctl -w net/ipv4/conf/eth0/rp_filter=2",
	     .strict = true},
	    {{.no_route = true, .silent = true}, .expected = "fault route: ip route add 10.0.0.2/32 via GATEWAY dev eth0"},
	    {{.answers_ping = false}, .expected = "warning peers: -"},
	    {{.silent = true}, .expected = "fault tunnel: -"},
	    {{.down = true, .silent = true}, .expected = "fault tunnel: -"},
	    {{.down = true, .silent = true}, .expected = "warning peers: -", .is_static = true},
	    {{.down = true, .answers_ping = true}, .expected = "warning peers: -"},
	    {{.answers_ping = true}, .expected = "", .firewall = FIREWALL_FIREWALLD},
	    {{.answers_ping = true, .silent = true},
	     .expected = "fault tunnel: firewall-cmd --permanent --add-port=4789/udp && firewall-cmd --reload"
			 "   # on the router or hypervisor",
	     .firewall = FIREWALL_FIREWALLD},
	    {{.answers_ping = true, .output_blocked = true},
	     .expected = "warning tunnel: ufw allow out 4789/udp",
	     .firewall = FIREWALL_UFW},
	    {{.answers_ping = true, .carried_mtu = 1420, .gateway_be = 0x0a00000a},
	     .expected = "fault path-mtu: ip route replace 10.0.0.2/32 via 10.0.0.10 dev eth0 mtu 1420"},
	    {{.answers_ping = true, .mtu = 1400}, .expected = "warning path-mtu: ip link set dev eth0 mtu 1400"},
	    {{.answers_ping = true, .mtu = 1399, .ipsec = true}, .expected = ""},
	};

	(void)state;
	for (size_t i = 0; i < COUNT(cases); i++) {
		struct peer_facts peer = cases[i].peer;
		struct facts f = healthy();

		peer.vtep_be = inet_addr("10.0.0.2");
		peer.mtu = peer.mtu ? peer.mtu : f.mtu;
		f.peers = &peer;
		f.peer_count = 1;
		f.firewall = cases[i].firewall;
		f.strict_rp_filter = cases[i].strict;
		f.is_static = cases[i].is_static;
		assert_findings(&f, cases[i].expected);
	}
}

static void test_features(void **state)
{
	struct facts f = healthy();

	(void)state;
	for (int i = 0; i < FEATURES; i++) {
		json_t *all;

		f.missing[i] = true;
		all = findings_of(&f);
		assert_true(json_is_string(json_object_get(json_array_get(all, json_array_size(all) - 1), "cure")));
		json_decref(all);
		f.missing[i] = false;
	}
	f.missing[FEATURE_VXLAN] = f.missing[FEATURE_OVERLAYFS] = true;
	assert_findings(&f, "warning features: modprobe vxlan; fault features: modprobe overlay");
	f.status.containers = 0;
	assert_findings(&f, "warning features: modprobe vxlan");
	f.attached = f.xdp = false; /* either mode may follow */
	f.missing[FEATURE_CLS_BPF] = true;
	assert_findings(&f, "fault features: modprobe cls_bpf; warning features: modprobe vxlan; "
			    "warning features: modprobe overlay");
}

static void test_data_plane(void **state)
{
	struct facts f = healthy();

	(void)state;
	f.self_test.outcome = SELF_TEST_XDP_FAILED;
	assert_findings(&f, "fault self-test: " BY_TC);
	f.xdp = false;
	f.xdp_program_missing = true;
	f.status.tc_cause = DP_TC_SELF_TEST;
	assert_findings(&f, "warning self-test: apt-get update && apt-get install linux-image-" ARCHITECTURE " && reboot; "
			    "warning mode: -");
	f = healthy();
	f.xdp_program_missing = true;
	assert_findings(&f, "fault mode: systemctl restart fairleadd");
	f = healthy();
	f.delivered = f.balanced = 10000;
	f.lost_before_tc = 5;
	f.decided_at_tc = 500;
	assert_findings(&f, "");
	f.lost_before_tc = f.decided_at_tc = 5000;
	assert_findings(&f, "fault traffic: " BY_TC "; warning traffic: -");
	f = healthy();
	strcpy(f.dpdk_error, "it does not run");
	strcpy(f.ipsec, "a peer is refused");
	f.ipsec_cuts_off = true;
	assert_findings(&f, "fault dpdk: tail /run/fairlead/dpdk.log; fault ipsec: ip xfrm policy list");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_nics),     cmocka_unit_test(test_interrupts_and_vlans), cmocka_unit_test(test_peers),
	    cmocka_unit_test(test_features), cmocka_unit_test(test_data_plane),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
