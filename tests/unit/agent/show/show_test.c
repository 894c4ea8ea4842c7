/* SPDX-License-Identifier: BSD-2-Clause */
/* What `fairlead services`, `backends` and their like print of a node's tables. */
#include "tests/unit/agent/show/view.h"

#include <unistd.h>

static void services(void **state)
{
	int code;

	(void)state;
	assert_shown(
	    "services",
	    "SERVICE PUBLISHED TARGET RETURN GENERATION LIVE RING SIZE BACKENDS CHECKSUM ACCESS OPTIONS\n"
	    "web 8000/tcp 80 symmetric 2 2 4 3 00000abc open -\n"
	    "one 9000/udp 53 dsr 1 1 1 1 00000000 open -\n");
	assert_null(strstr(view_show("services --service web", &code), "one"));
	assert_shown(
	    "services --service web --json",
	    "\"name\": \"web\",\n\"protocol\": \"tcp\",\n\"published\": 8000,\n\"target\": 80,\n"
	    "\"return\": \"symmetric\",\n\"generation\": 2,\n\"generations\": 2,\n\"ring_size\": "
	    "4,\n"
	    "\"backends\": 3,\n\"checksum\": \"00000abc\",\n\"restricted\": false");
	assert_refused("services --service none --json", 1, "this node has no service none; `fairlead services` lists");
	assert_null(strstr(view_show("services --limit 1", &code), "one"));
	assert_null(strstr(view_show("services --limit 1 --json", &code), "one"));
	assert_shown("services --limit 2", "\none 9000/udp");
	assert_shown("services --src 10.0.0.1:1", "warning: --src has no effect on `services`");
	view.node.tables.ports[8000].access = 1;
	assert_shown("services", "00000abc restricted");
	/* A ring that is made just now. */
	view.node.tables.ports[8000].ring = NODE_RINGS;
	assert_null(strstr(view_show("services", &code), "web"));
}

static void without_names(void **state)
{
	char path[80];

	(void)state;
	snprintf(path, sizeof(path), "%s/names", view.run_dir);
	unlink(path);
	assert_shown("services", "- 8000/tcp 80");
	assert_shown("backends", "- - - 02:00:00:ff:00:01 local - - 50.00% 40 4000 1040\n");
	assert_shown("names", "NAME NETWORK ADDRESSES\n");
}

static void backends(void **state)
{
	int code;

	(void)state;
	assert_shown(
	    "backends",
	    "web host0 10.255.0.1 02:00:00:ff:00:01 local active 2 50.00% 40 4000 1040\n"
	    "web host1 10.255.1.1 02:00:00:ff:01:01 remote drain 1 25.00% 41 4100 1041\n"
	    "web host2 - 02:00:00:ff:02:01 unresolved - - 25.00% 42 4200 1042\n"
	    "web - - 02:00:00:ff:03:01 down gone - 0.00% 43 4300 1043\n"
	    "one host1 10.255.1.1 02:00:00:ff:01:01 remote active 1 100.00% 50 5000 1050\n");
	assert_null(strstr(view_show("backends --service one", &code), "web"));
	assert_shown("backends --limit 2", "web host1");
	assert_null(strstr(view_show("backends --limit 2", &code), "host2"));
	assert_null(strstr(view_show("backends --limit 2 --json", &code), "host2"));
	assert_shown(
	    "backends --service one --json",
	    "\"service\": \"one\",\n\"node\": \"host1\",\n\"address\": \"10.255.1.1\",\n"
	    "\"mac\": \"02:00:00:ff:01:01\",\n\"kind\": \"remote\",\n\"state\": "
	    "\"active\",\n\"weight\": 1,\n"
	    "\"share\": 100.0,\n\"packets\": 50,\n\"bytes\": 5000,\n\"connections\": 1050");
	view.outcomes[1] = (struct lb_outcomes){.answered = 9, .refused = 3, .unanswered = 2, .completed = 8, .resets = 1};
	assert_shown("backends", "40 4000 1040 (9 answered, 3 refused, 2 unanswered, 1 reset)\n");
	assert_shown("services", "open - (9 answered, 3 refused, 2 unanswered, 1 reset)\none");
	assert_shown("backends --json", "\"answered\": 9,\n\"refused\": 3,\n\"unanswered\": 2,\n\"completed\": 8,\n\"resets\": 1");
	assert_shown("backends --json --service one", "\"handshakes\": {\n\"answered\": null"); /* on another node */
	/* Its address is another task's by now: that one's name is not its own. */
	task_mac(view.node.tables.backends[WEB_GONE].t.inner_dst, 0, 1);
	assert_shown("backends", "web - - 02:00:00:ff:00:01 down gone - 0.00%");
}

static void add_names(const char *lines)
{
	char path[80];
	FILE *names;

	snprintf(path, sizeof(path), "%s/names", view.run_dir);
	names = fopen(path, "a");
	assert_non_null(names);
	fputs(lines, names);
	assert_int_equal(fclose(names), 0);
}

static void a_backend_that_never_had_a_slot(void **state)
{
	int code;

	(void)state;
	add_names("backend web host2 0a0a0a0a 020000000a0a 3 ejected\nbackend web host2 0b0b0b0b 020000000b0b 1 active\n");
	assert_shown("backends", "43 4300 1043\nweb host2 10.10.10.10 02:00:00:00:0a:0a - ejected 3 0.00% 0 0 0\none ");
	assert_shown("backends --json", "\"mac\": \"02:00:00:00:0a:0a\",\n\"kind\": \"-\",\n\"state\": \"ejected\"");
	assert_null(strstr(view_show("backends --service one", &code), "ejected"));
	/* A port in host mode has the service's name, but not its backends. */
	view.node.tables.rings[view.node.tables.ports[8000].ring].service = 0xabcd;
	add_names("here web 6 8000 abcd\n");
	assert_null(strstr(view_show("backends", &code), "ejected"));
}

static void counters(void **state)
{
	(void)state;
	assert_shown("counters", "no packet of the mesh has come by yet");
	view.reasons.packets[LB_REASON_ENTRY_REMOTE] = 7;
	assert_shown("counters", "entry_remote 7 ");
	assert_shown("counters --json", "\"entry_remote\": 7");
	assert_shown("counters --json", "\"entry_local\": 0");
	view.reasons.packets[LB_REASON_VIP_NO_TASK] = 9;
	assert_shown("counters", "vip_no_task 9 ");
	view.unread = -EIO;
	assert_refused("counters", 1, "fairlead: cannot read the counters");
}

/* A connection of node 0's task 1, by the entry of node 1. */
static void put_flow(unsigned int at, bool udp, uint16_t published, uint64_t state,
		     uint32_t idle_ticks)
{
	struct lb_flow *flow = &view.node.tables.flows[at].way[0];

	flow->key =
	    1ULL << 49 | (uint64_t)udp << 48 | (uint64_t)BE16(40000 + at) << 32 | BE32(CLIENT);
	flow->value = 2ULL << 48 | (uint64_t)BE16(published) << 32 |
		      (uint64_t)(1000 - idle_ticks) << LB_FLOW_STATE_BITS | state;
}

static void flows(void **state)
{
	int code;

	(void)state;
	put_flow(0, false, 8000, LB_FLOW_ESTABLISHED, 5);
	put_flow(1, false, 8000, LB_FLOW_CLOSED, 0);
	put_flow(2, true, 9000, LB_FLOW_REPLIED, 1);
	put_flow(3, true, 9000, 0, 1);
	put_flow(4, false, 7000, 0, 1);
	assert_shown(
	    "flows",
	    "SERVICE CLIENT PUBLISHED ENTRY NODE TASK STATE IDLE (s)\n"
	    "web tcp 203.0.113.7:40000 192.0.2.11:8000 10.9.0.11 10.255.0.1 established 10\n"
	    "web tcp 203.0.113.7:40001 192.0.2.11:8000 10.9.0.11 10.255.0.1 closed 0\n"
	    "one udp 203.0.113.7:40002 192.0.2.11:9000 10.9.0.11 10.255.0.1 replied 2\n"
	    "one udp 203.0.113.7:40003 192.0.2.11:9000 10.9.0.11 10.255.0.1 new 2\n"
	    "- tcp 203.0.113.7:40004 192.0.2.11:7000 10.9.0.11 10.255.0.1 new 2\n");
	assert_null(strstr(view_show("flows --limit 2", &code), "40002"));
	assert_null(strstr(view_show("flows --service one", &code), "web"));
	assert_shown(
	    "flows --service one --limit 1 --json",
	    "\"service\": \"one\",\n\"protocol\": \"udp\",\n\"client\": \"203.0.113.7:40002\",\n"
	    "\"published\": \"192.0.2.11:9000\",\n\"entry\": \"10.9.0.11\",\n\"task\": "
	    "\"10.255.0.1\",\n"
	    "\"state\": \"replied\",\n\"idle_seconds\": 2.0,\n\"aliased\": false");
	assert_shown("usage", "flows 5 128 ");
}

static void what_forwards(void **state)
{
	(void)state;
	view.node.tables.config->uplink_ifindex = 1;
	assert_shown("dataplane show", "driver xdp\nuplink lo, xdp, MTU 1500\n");
	view.hooks = (struct hook_counters){.taken_over = 5, .decided = 6};
	assert_shown("dataplane", "tc took over 5 packets for tasks, and decided 6 itself\n");
	view.node.tables.config->flags |= LB_CONFIG_TC_ALONE;
	assert_shown("dataplane", "uplink lo, tc, MTU 1500\n");
	assert_shown(
	    "dataplane --json",
	    "\"driver\": \"xdp\",\n\"uplink\": \"lo\",\n\"uplink_mode\": \"tc\",\n\"dpdk\": null");
	assert_shown("dataplane", "self-test not run");
	view.status = (struct dp_status){.reason = "XDP failed", .self_test = {SELF_TEST_XDP_FAILED, "no reply"}};
	assert_shown("dataplane", "why tc XDP failed\nself-test XDP failed, tc passed: no reply\n");
	assert_shown("dataplane --json", "\"mode\": \"tc\",\n\"reason\": \"XDP failed\",\n\"dpdk_error\": null,\n"
					 "\"nic_driver\": null,\n\"self_test\": {\n\"result\": \"xdp_failed\",\n\"detail\": \"no reply\"");
	assert_shown("usage", "uplink: lo, tc, MTU 1500\n");
	view.node.tables.config->uplink_ifindex = 99999;
	assert_shown("dataplane", "uplink (gone), ");
	view.node.tables.config->uplink_ifindex = 0;
	assert_shown("dataplane", "uplink passes all traffic to the kernel");
	view.has_dpdk = true;
	view.dpdk = (struct dp_dpdk){.pid = 7,
				     .uptime_s = 8,
				     .received = 9,
				     .sent = 10,
				     .to_kernel = 11,
				     .waited = 12,
				     .lost = 13,
				     .description = "two queues",
				     .lcore_count = 2,
				     .lcores = {{4, 1, 2, 3}, {5, 6, 7, 8}}};
	assert_shown("dataplane", "driver dpdk\n");
	assert_shown(
	    "dataplane",
	    "forwarder fairlead-dpdk, pid 7, up 8 s: two queues\n"
	    "frames 9 received, 10 sent, 11 to the kernel, 12 waited for a next hop, 13 lost\n"
	    "CPU 4 1 received, 2 sent, 3 handed to other CPUs\n"
	    "CPU 5 6 received, 7 sent, 8 handed to other CPUs\n");
	assert_shown("dataplane --json",
		     "\"cpu\": 5,\n\"received\": 6,\n\"sent\": 7,\n\"handed_over\": 8");
}

static void samples(void **state)
{
	(void)state;
	view.sample = (struct lb_sample){.time_ns = 1500000000, .reason = LB_REASON_ENTRY_LOCAL};
	packet_build(&view.packet,
		     &(struct packet_spec){
			 .saddr = CLIENT, .daddr = NODE_ADDR(0), .sport = 40000, .dport = 8000, .tcp_flags = TCP_SYN | TCP_ACK});
	assert_shown("watch --limit 1 --one-in 64",
		     "1.500000 uplink proto 6 203.0.113.7:40000 -> 192.0.2.10:8000 [S.] 54 bytes entry_local ");
	assert_int_equal(view.filter.skip_mask, 63);
	assert_shown("watch --limit 1 --service web --client 203.0.113.0/24 --dropped", "54 bytes entry_local ");
	assert_true(view.filter.only_tasks && view.filter.has_client && view.filter.only_dropped);
	assert_refused("watch --service wbe", 2, "--service wbe: this node publishes no such service");
	assert_refused("watch --server 10.0.0.1", 2, "--server 10.0.0.1: this node has no such server");
	assert_refused("watch --client 203.0.113.7:40000", 2, "--client needs an address without a port");
	assert_refused("watch --client 203.0.113.7/33", 2, "the prefix needs a length from 0 to 32");
	assert_refused("watch -w /nowhere/a.pcapng", 1, "cannot write /nowhere/a.pcapng");
	assert_refused("watch -w /dev/full", 1, "cannot write /dev/full: No space");
	assert_refused("flows --client 203.0.113.7", 2, "unknown flag: --client");
	view.sample.hook = 1;
	assert_shown("watch --limit 2", "54 bytes entry_local ");
	assert_shown("watch --limit 1", "1.500000 task proto");
	view.unread = -EPERM;
	assert_refused("watch", 1, "fairlead: no samples");
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, view_set_up, view_tear_down)
	const struct CMUnitTest tests[] = {
	    CASE(services), CASE(without_names), CASE(backends), CASE(a_backend_that_never_had_a_slot), CASE(counters),
	    CASE(flows),    CASE(what_forwards), CASE(samples),
	};

	return cmocka_run_group_tests_name("show", tests, NULL, NULL);
}
