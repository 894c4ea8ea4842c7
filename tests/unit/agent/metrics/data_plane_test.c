/* SPDX-License-Identifier: BSD-2-Clause */
/* What a scrape says of the data plane: of tests/unit/agent/show/view.h's tables. */
#include "agent/metrics/data_plane.h"

#include "tests/unit/agent/show/view.h"

#include <stdlib.h>

#include "lbtables/mesh/lb_flow.h"

static struct data_plane_metrics metrics;
static char *page;

static int tear_down(void **state)
{
	data_plane_metrics_release(&metrics);
	free(page);
	page = NULL;
	return view_tear_down(state);
}

static const char *print(void)
{
	size_t length;
	FILE *to;

	free(page);
	to = open_memstream(&page, &length);
	assert_non_null(to);
	metrics.run_dir = view.run_dir;
	data_plane_print(&metrics, to);
	fclose(to);
	return page;
}

static void says(const char *line)
{
	if (!strstr(page, line))
		fail_msg("no \"%s\" in\n%s", line, page);
}

static void add_names(const char *lines)
{
	char path[80];
	FILE *names;

	snprintf(path, sizeof(path), "%s/names", view.run_dir);
	names = fopen(path, "a");
	assert_non_null(names);
	fputs(lines, names);
	fclose(names);
}

#define HOST2 "backend web host2 0102ff0a 020000ff0201 1 active\n"

static void services_and_backends(void **state)
{
	(void)state;
	assert_null(strstr(print(), "02:00:00:ff:02:01")); /* it has no name yet */
	add_names(HOST2);
	print();
	says("fairlead_dataplane_attached 1\n");
	says("fairlead_service_backends{service=\"one\"} "
	     "1\nfairlead_service_backends{service=\"web\"} 3\n");
	says("fairlead_ring_generation{service=\"web\"} 2\n");
	says("fairlead_ring_generations{service=\"one\"} "
	     "1\nfairlead_ring_generations{service=\"web\"} 2\n");
	says("fairlead_backend_connections_total{service=\"one\",backend=\"10.255.1.1\",node="
	     "\"host1\"} 1050\n"
	     "fairlead_backend_connections_total{service=\"web\",backend=\"10.255.0.1\",node="
	     "\"host0\"} 1040\n");
	says("fairlead_backend_connections_total{service=\"web\",backend=\"10.255.2.1\",node=\"host2\"} 1042\n");
	says("fairlead_backend_packets_total{service=\"web\",backend=\"10.255.0.1\",node=\"host0\"}"
	     " 40\n");
	says("fairlead_backend_bytes_total{service=\"web\",backend=\"10.255.0.1\",node=\"host0\"} "
	     "4000\n");
	/* The way to host2 is still looked for. */
	says("fairlead_tunnel_ready{node=\"host1\"} 1\nfairlead_tunnel_ready{node=\"host2\"} 0\n");
	assert_null(strstr(page, "fairlead_tunnel_ready{node=\"host0\"}"));
}

static void options_weights_and_shares(void **state)
{
	(void)state;
	add_names("options web return=dsr\nbackend web host2 0902ff0a 020000ff0209 6 active next\n");
	print();
	says("fairlead_service_option_info{service=\"web\",option=\"return\",value=\"dsr\"} 1\n");
	says("fairlead_backend_weight{service=\"web\",backend=\"10.255.0.1\",node=\"host0\"} 2\n");
	says("fairlead_backend_share_ratio{service=\"web\",backend=\"10.255.1.1\",node=\"host1\"} 0\n"
	     "fairlead_backend_share_ratio{service=\"web\",backend=\"10.255.2.9\",node=\"host2\",canary=\"next\"} 0.75\n");
	assert_null(strstr(page, "fairlead_backend_weight{service=\"one\""));
}

static void mode_and_self_test(void **state)
{
	(void)state;
	view.hooks.decided = 6;
	print();
	says("fairlead_tc_behind_xdp_packets_total{work=\"decided\"} 6\n");
	says("fairlead_dataplane_mode{mode=\"xdp\"} 1\nfairlead_dataplane_mode{mode=\"tc\"} 0\n");
	says("fairlead_dataplane_self_test{result=\"not_run\"} 1\n");
	view.node.tables.config->flags |= LB_CONFIG_TC_ALONE;
	view.status.tc_cause = DP_TC_CONFIGURED;
	print();
	says("fairlead_dataplane_mode{mode=\"xdp\"} 0\nfairlead_dataplane_mode{mode=\"tc\"} 1\n");
	says("fairlead_dataplane_fallback 0\n");
	view.status = (struct dp_status){.tc_cause = DP_TC_SELF_TEST, .self_test.outcome = SELF_TEST_XDP_FAILED};
	print();
	says("fairlead_dataplane_fallback 1\n");
	says("fairlead_dataplane_self_test{result=\"not_run\"} 0\n");
	says("fairlead_dataplane_self_test{result=\"xdp_failed\"} 1\n");
	view.has_dpdk = true;
	print();
	says("fairlead_dataplane_mode{mode=\"tc\"} 0\nfairlead_dataplane_mode{mode=\"dpdk\"} 1\n");
	says("fairlead_ipsec_policies 0\n");
	view.ipsec = (struct lb_ipsec){.policies = 4, .peers = 2};
	print();
	says("fairlead_dataplane_mode{mode=\"tc\"} 1\nfairlead_dataplane_mode{mode=\"dpdk\"} 0\n");
	says("fairlead_ipsec_policies 4\n");
	says("fairlead_ipsec_peers{state=\"protected\"} 0\nfairlead_ipsec_peers{state=\"refused\"} 2\n");
	view.ipsec.device = 9;
	print();
	says("fairlead_ipsec_peers{state=\"protected\"} 2\nfairlead_ipsec_peers{state=\"refused\"} 0\n");
}

static void tasks(void **state)
{
	struct lb_flow *flows = view.node.tables.flows[0].way;

	(void)state;
	for (unsigned int i = 0; i < 3; i++) {
		flows[i].key =
		    (1ULL + (i == 2)) << 49 | (uint64_t)BE16(40000 + i) << 32 | BE32(CLIENT);
		flows[i].value = 2ULL << 48 | (uint64_t)BE16(8000) << 32 |
				 1000ULL << LB_FLOW_STATE_BITS | LB_FLOW_ESTABLISHED;
	}
	flows[1].value |= LB_FLOW_CLOSED;
	flows[1].value -= 500ULL << LB_FLOW_STATE_BITS; /* long ago */
	add_names("task api host0 0200ff0a 020000ff0002 active api.2 xyz\n");
	print();
	says("fairlead_task_info{service=\"api\",task=\"10.255.0.2\",name=\"api.2\",task_id=\"xyz\"} 1\n");
	says("fairlead_task_open_connections{service=\"web\",task=\"10.255.0.1\"} 1\n");
	says("fairlead_task_open_connections{service=\"api\",task=\"10.255.0.2\"} 1\n");
	assert_null(strstr(page, "10.255.0.3"));
	says("fairlead_task_connections_total{service=\"web\",task=\"10.255.0.1\"} 7\n");
	says("fairlead_task_receive_packets_total{service=\"api\",task=\"10.255.0.2\"} 2\n");
	says("fairlead_task_receive_bytes_total{service=\"api\",task=\"10.255.0.2\"} 20\n");
	says("fairlead_task_transmit_packets_total{service=\"api\",task=\"10.255.0.2\"} 200\n");
	says("fairlead_task_transmit_bytes_total{service=\"api\",task=\"10.255.0.2\"} 2000\n");
	flows[0].key = 0; /* they are counted every 5 s alone */
	print();
	says("fairlead_task_open_connections{service=\"web\",task=\"10.255.0.1\"} 1\n");
	metrics.counted_ms -= 5000;
	print();
	says("fairlead_task_open_connections{service=\"web\",task=\"10.255.0.1\"} 0\n");
}

/* Another port of the service has a ring of its own. */
static void what_has_the_same_labels(void **state)
{
	(void)state;
	add_names(HOST2 "port web 6 8001\n");
	node_ring1(&view.node, 4, 0, 0);
	view.node.tables.rings[4].backends = WEB_BACKENDS + 1;
	view.node.tables.rings[4].backend_count = 1;
	node_port(&view.node, 8001, false, 4, 80, 0);
	node_port(&view.node, 8002, false, 4, 80, 0);
	node_port(&view.node, 8003, false, 3, 80, 0);
	print();
	says("fairlead_service_backends{service=\"web\"} 4\n");
	says("fairlead_backend_packets_total{service=\"web\",backend=\"10.255.1.1\",node=\"host1\"}"
	     " 82\n");
	/* Nobody left a name for this one. */
	assert_null(strstr(page, "/tcp"));
}

static void outcomes(void **state)
{
	(void)state;
	view.outcomes[1] = (struct lb_outcomes){
	    .answered = 9, .refused = 3, .unanswered = 2, .completed = 8, .resets = 1, .answer_us = 1500, .answer_times = {4, [11] = 5}};
	print();
#define WEB1 "{service=\"web\",task=\"10.255.0.1\""
	says("fairlead_task_handshakes_total" WEB1 ",outcome=\"answered\"} 9\n");
	says("fairlead_task_handshakes_total" WEB1 ",outcome=\"refused\"} 3\n");
	says("fairlead_task_handshakes_total" WEB1 ",outcome=\"unanswered\"} 2\n");
	says("fairlead_task_handshakes_completed_total" WEB1 "} 8\n");
	says("fairlead_task_resets_total" WEB1 "} 1\n");
	says("_bucket" WEB1 ",le=\"0.5\"} 4\nfairlead_task_handshake_seconds_bucket" WEB1 ",le=\"+Inf\"} 9\n");
	says("_sum" WEB1 "} 0.0015\nfairlead_task_handshake_seconds_count" WEB1 "} 9\n");
}

static void host_ports_and_virtual_ips(void **state)
{
	(void)state;
	node_ring1(&view.node, 4, 0, BACKEND(0, 2));
	view.node.tables.rings[4].service = 0xabcd;
	node_port(&view.node, 8080, false, 4, 80, 0);
	view.called = (struct lb_member_key){{LB_VNI_BE(4097), BE32(IP4(10, 0, 1, 2))}, BE32(IP4(10, 0, 1, 7))};
	add_names("task proxy host0 0200ff0a 020000ff0002 active proxy.1 xyz\nhere other 6 8080 1234\nhere proxy 6 8080 abcd\n"
		  "vip db 4097 0201000a 3\nvip db 4098 0202000a 3\nvip web 4097 0301000a 7\n");
	print();
	says("fairlead_backend_connections_total{service=\"proxy\",backend=\"10.255.0.2\",node=\"host0\"}");
	says("fairlead_task_connections_total{service=\"proxy\",task=\"10.255.0.2\"} 14\n");
	says("fairlead_vip_connections_total{service=\"db\",network=\"back\",backend=\"10.0.1.7\"} 5\n");
	says("fairlead_service_backends{service=\"db\"} 3\n");
	says("fairlead_service_backends{service=\"web\"} 2\n");
	assert_null(strstr(page, "fairlead_ring_generation{service=\"db\""));
}

static uint64_t value_of(const char *series)
{
	const char *at = strstr(page, series);

	return at ? strtoull(at + strlen(series), NULL, 10) : UINT64_MAX;
}

/* The task at 10.255.0.1 is replaced, with its id or another, and is away for a while; the daemon restarts. */
static void no_counter_falls_in_a_random_history(void **state)
{
	static const char refused[] = "fairlead_task_handshakes_total" WEB1 ",outcome=\"refused\"} ";
	unsigned int seed = getenv("FL_SEED") ? (unsigned int)strtoul(getenv("FL_SEED"), NULL, 0) : 1;
	struct lb_task *all = view.node.tables.tasks;
	const struct lb_task task = all[1];
	uint64_t total = 0, led = 0;
	uint32_t id = 1;

	(void)state;
	print_message("FL_SEED=%u\n", seed);
	for (int step = 0; step < 300; step++) {
		const int event = rand_r(&seed) % 8;
		const uint64_t more = (uint64_t)(rand_r(&seed) % 20);

		if (event == 0) {
			all[id].addr_be = 0;
			id = 4 + (uint32_t)rand_r(&seed) % 2;
			all[id] = task;
			view.outcomes[id] = (struct lb_outcomes){0};
		} else if (event == 1) {
			data_plane_metrics_release(&metrics);
		} else if (event == 2) {
			all[id].addr_be = 0;
			node_backend_kind(&view.node, WEB_BACKENDS, LB_BACKEND_DOWN);
			assert_null(strstr(print(), WEB1));
			all[id] = task;
			view.node.tables.backends[WEB_BACKENDS] = view.node.tables.backends[BACKEND(0, 1)];
		}
		view.times = (uint64_t)(1 + rand_r(&seed) % 5); /* the backends' counters rise and fall */
		view.outcomes[id].refused += more;
		total += more;
		for (int scrape = 0; scrape < 2; scrape++) {
			const uint64_t led_before = led;

			print();
			assert_int_equal(value_of(refused), total);
			led = value_of("fairlead_backend_connections_total{service=\"web\",backend=\"10.255.0.1\",node=\"host0\"} ");
			assert_in_range(led, led_before, UINT32_MAX);
			view.outcomes[id].attempts += 1000000; /* a successor with this id begins far below */
		}
	}
}

static void verdicts(void **state)
{
	(void)state;
	view.reasons.packets[LB_REASON_ENTRY_LOCAL] = 7;
	print();
	says("fairlead_packets_total{verdict=\"entry_local\"} 7\n");
	says("fairlead_dropped_packets_total{reason=\"");
	assert_null(strstr(page, "verdict=\"drop_"));
	assert_null(strstr(page, "reason=\"entry"));
}

static void what_forwards(void **state)
{
	(void)state;
	view.node.tables.config->uplink_ifindex = 1;
	print();
	says("fairlead_dataplane_info{driver=\"xdp\",uplink=\"lo\",uplink_mode=\"xdp\"} 1\n");
	says("fairlead_connections_max 128\n");
	assert_null(strstr(page, "fairlead_dpdk"));
	strcpy(view.dpdk.down, "no hugepages");
	print();
	says("fairlead_dpdk_up 0\n");
	view.has_dpdk = true;
	view.dpdk.received = 5;
	view.dpdk.lost = 6;
	view.node.tables.config->flags |= LB_CONFIG_TC_ALONE;
	print();
	says("driver=\"dpdk\",uplink=\"lo\",uplink_mode=\"tc\"");
	says("fairlead_dpdk_up 1\n");
	says("fairlead_dpdk_received_frames_total 5\n");
	says("fairlead_dpdk_lost_frames_total 6\n");
	view.refused = -ENOENT;
	print();
	says("fairlead_dataplane_attached 0\n");
	assert_null(strstr(page, "fairlead_dataplane_info"));
}

static void flows_that_cannot_be_mapped_are_not_counted(void **state)
{
	(void)state;
	view.flows_unmapped = -ENOMEM;
	assert_null(strstr(print(), "fairlead_task_open_connections{"));
	says("fairlead_packets_total{");
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, view_set_up, tear_down)
	const struct CMUnitTest tests[] = {
	    CASE(services_and_backends),
	    CASE(options_weights_and_shares),
	    CASE(mode_and_self_test),
	    CASE(tasks),
	    CASE(what_has_the_same_labels),
	    CASE(outcomes),
	    CASE(host_ports_and_virtual_ips),
	    CASE(no_counter_falls_in_a_random_history),
	    CASE(verdicts),
	    CASE(what_forwards),
	    CASE(flows_that_cannot_be_mapped_are_not_counted),
	};

	return cmocka_run_group_tests_name("data_plane", tests, NULL, NULL);
}
