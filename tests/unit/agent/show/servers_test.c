/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Servers in the commands, the doctor and the metrics. The node of view.h gets a third service, whose flows the
 * director's own decision makes:
 *
 *	shop  7000/tcp -> 80, rr   10.0.0.11 (up), 10.0.0.12:8080 (nat), 10.0.0.13 (down), 127.0.0.1:81 (backup)
 */
#include "tests/unit/agent/show/view.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <time.h>

#include "agent/metrics/data_plane.h"
#include "agent/show/doctor/findings.h"
#include "agent/show/trace.h"
#include "lbtables/director/lb_director_host.h"
#include "lbtables/rules/ring.h"

enum { SHOP = 7000, RING = 4, SERVERS = 4, PAST_S = 7200 + 330 };
#define SERVER(n) BE32(IP4(10, 0, 0, n))
#define TRACE     "trace --src 198.51.100.9:5000 --dst host0:7000"

static struct lb_director_tables *const tables = &view.node.tables.director;
static struct director_server servers[SERVERS];
static struct director_service shop;
static char *page;

static void route(void *context, uint32_t id)
{
	struct lb_server *server = &tables->servers[id];

	(void)context;
	director_set_route(
	    server, &(struct director_route){.ifindex = 1, .gateway_be = server->addr_be, .source_be = SERVER(1), .mtu = 1500});
}

static void apply(void)
{
	const int pool = director_set_service(tables, &shop, route, NULL);

	assert_true(pool > 0);
	view.node.tables.settings[RING].pool = (uint16_t)pool;
}

static void write_names(const char *mode, const char *more)
{
	char path[80];
	FILE *names;

	snprintf(path, sizeof(path), "%s/names", view.run_dir);
	names = fopen(path, mode);
	assert_non_null(names);
	fputs(more, names);
	fclose(names);
}

static void write_files(void)
{
	const int64_t now_ms = time(NULL) * 1000, since_ms = now_ms - PAST_S * 1000LL;
	struct check_verdict list[] = {
	    {{"shop", ip_address_of4((struct in_addr){SERVER(11)}), 0},
	     CHECK_HTTP,
	     1,
	     true,
	     {CHECK_UP, 0, since_ms, now_ms, 1500, 9, 0, 0, 0, "status 200"},
	     false},
	    {{"shop", ip_address_of4((struct in_addr){SERVER(13)}), 0},
	     CHECK_TCP,
	     2,
	     false,
	     {CHECK_DOWN, 0, since_ms, since_ms, 70, 9, 4, 2, 1, "connection refused"},
	     false},
	};
	char lines[512];

	assert_int_equal(check_verdicts_write(view.run_dir, &(struct check_verdicts){list, 2}), 0);
	snprintf(lines, sizeof(lines),
		 "port shop 6 7000\nserver shop %x 0 %x fullnat 1 active primary http\n"
		 "server shop %x 8080 %x nat 3 active primary none\noverride shop %x 8080 1 drain\n"
		 "server shop %x 0 %x fullnat 1 active primary tcp\nserver shop %x 81 %x local 1 active backup none\n",
		 SERVER(11), SERVER(11), SERVER(12), SERVER(12), SERVER(12), SERVER(13), SERVER(13), BE32(IP4(127, 0, 0, 1)),
		 BE32(NODE_ADDR(0)));
	write_names("a", lines);
}

static int set_up(void **state)
{
	const struct director_server file[SERVERS] = {
	    {.addr_be = SERVER(11), .weight = 1, .state = LB_SERVER_ACTIVE},
	    {.addr_be = SERVER(12), .port_be = BE16(8080), .weight = 3, .forward = LB_FORWARD_NAT, .state = LB_SERVER_ACTIVE},
	    {.addr_be = SERVER(13), .weight = 1, .state = LB_SERVER_FAILED},
	    {.addr_be = BE32(NODE_ADDR(0)),
	     .port_be = BE16(81),
	     .weight = 1,
	     .forward = LB_FORWARD_LOCAL,
	     .state = LB_SERVER_ACTIVE,
	     .backup = true},
	};

	if (view_set_up(state))
		return -1;
	*tables = (struct lb_director_tables){.cell_count = 1 << 16, .groups = 64};
	if (lb_director_tables_alloc(tables) ||
	    director_set_config(tables, &(struct director_config){.mac = {2, 1}, .local_first = 32768, .local_last = 60999}))
		return -1;
	memcpy(servers, file, sizeof(file));
	shop = (struct director_service){
	    .name = ring_name("shop", 4), .servers = servers, .server_count = SERVERS, .balancing.scheduler = BALANCING_RR};
	node_port(&view.node, SHOP, false, RING, 80, LB_PORT_SERVERS);
	apply();
	write_files();
	return 0;
}

static int tear_down(void **state)
{
	lb_director_tables_free(tables);
	*tables = (struct lb_director_tables){0};
	free(page);
	page = NULL;
	return view_tear_down(state);
}

/* A client's segment, so many seconds ago. */
static void segment(uint16_t port, uint8_t flags, uint32_t ago_s)
{
	uint8_t bytes[512] = {0};
	struct lb_host_frame frame = {.bytes = bytes, .head = 128, .size = sizeof(bytes)};
	struct lb_directed d = {0};

	frame.length = trace_frame(bytes + frame.head, &(struct trace){.saddr_be = BE32(IP4(198, 51, 100, 9)),
								       .daddr_be = BE32(NODE_ADDR(0)),
								       .sport_be = htons(port),
								       .dport_be = BE16(SHOP),
								       .protocol = LB_PROTO_TCP,
								       .tcp_flags = flags});
	memcpy(bytes + frame.head, &tables->director->mac, 6);
	view.node.env.now_ns = show_now_ns() - ago_s * 1000000000ULL;
	assert_int_equal(lb_host_direct(&view.node.env, &frame, &d), LB_DIRECT_TO_SERVER);
}

static void services_and_backends(void **state)
{
	(void)state;
	segment(4000, LB_TCP_SYN, 0);
	segment(4001, LB_TCP_SYN, 0);
	segment(4001, LB_TCP_RST, 0);
	assert_shown("services", "shop 7000/tcp 80 fullnat,nat,local - - - 0 2/4 - open -\n");
	assert_shown("services", "TARGET FORWARD RETURN GENERATION");
	assert_shown("services shop", "SERVICE PUBLISHED TARGET FORWARD RING SIZE BACKENDS ACCESS OPTIONS\n"
				      "shop 7000/tcp 80 fullnat,nat,local 0 2/4 open -\n");
	assert_shown("server ls shop", "shop 10.0.0.12:8080 active 3 0 1 of 1 nodes\nshop 10.0.0.13 failed 1 0 0 of 1 nodes ");
	assert_shown("usage --json", "\"name\": \"conns\",\n\"used\": 4,\n\"entries\": 512,\n\"bytes\": 16896\n");
	assert_shown("services --json --service shop", "\"usable\": 2,\n\"forward\": \"fullnat,nat,local\"");
	assert_shown("backends",
		     "\n\nSERVICE SERVER FORWARD STATE WEIGHT ACTIVE INACTIVE CONNECTIONS BYTES IN BYTES OUT HEALTH\n"
		     "shop 10.0.0.11 fullnat active 1 0 1 7 10 1000 up for 2h5m: status 200\n"
		     "shop 10.0.0.12:8080 nat active 3 0 1 14 20 2000 - (file: drain, weight 1)\n"
		     "shop 10.0.0.13 fullnat failed 1 0 0 21 30 3000 down for 2h5m: connection refused (last checked 2h5m ago)\n"
		     "shop 127.0.0.1:81 local standby 1 0 0 28 40 4000 - (backup)\n");
	assert_shown("backends --json --service shop",
		     "\"type\": \"tcp\",\n\"state\": \"down\",\n\"reason\": \"connection refused\"");
	assert_shown("backends shop --limit 2", "10.0.0.12");
	assert_null(strstr(view_show("backends shop --limit 2", &(int){0}), "10.0.0.13"));
	assert_null(strstr(view_show("backends shop --limit 2 --json", &(int){0}), "10.0.0.13"));
	assert_null(strstr(view_show("backends --limit 1", &(int){0}), "SERVER"));
	assert_null(strstr(view_show("backends --service web", &(int){0}), "SERVER"));
	assert_null(strstr(view_show("backends --service shop", &(int){0}), "MAC"));
	assert_shown("usage", "conns 4 512 16896\npools 1 2048 655360\nservers 4 16384 1048576\ncells 4 65536 131072\n");
}

static void a_removed_server_is_shown_while_it_has_flows(void **state)
{
	(void)state;
	segment(4000, LB_TCP_SYN, 0);
	shop.server_count = 1;
	apply();
	director_collect(tables, show_now_ns());
	assert_shown("backends", "status 200\nshop 10.0.0.12:8080 nat removed 3 0 1 14 20 2000 -\n");
	write_names("w", "");
	assert_shown("backends", "7000/tcp 10.0.0.11 fullnat active 1 0 0 7 10 1000 -\n");
}

static void flows_and_bindings(void **state)
{
	(void)state;
	shop.balancing.affinity_s = 60;
	shop.balancing.affinity_prefix = 24;
	apply();
	segment(4000, LB_TCP_SYN, 0);
	assert_shown("flows", "shop tcp 198.51.100.9:4000 192.0.2.10:7000 198.51.100.9:4000 10.0.0.12:8080 nat new ");
	assert_shown("flows", "shop - 198.51.100.0/24 - - 10.0.0.12:8080 nat bound ");
	assert_shown("flows --json", "\"source\": \"198.51.100.9:4000\",\n\"server\": \"10.0.0.12:8080\"");
	assert_true(!strstr(view_show("flows --limit 1", &(int){0}), "bound") !=
		    !strstr(view_show("flows --limit 1", &(int){0}), "new"));
	assert_shown(TRACE, "flow: none yet\naffinity: bound to server 10.0.0.12:8080\n");
}

static void a_trace_takes_no_turn(void **state)
{
	(void)state;
	for (int i = 0; i < 2; i++)
		assert_shown(TRACE,
			     "flow: none yet\nverdict: forward to the server (server_request: client's packet: forwarded to a "
			     "server)\nserver 10.0.0.12:8080 by nat, as 198.51.100.9:5000 -> 10.0.0.12:8080\n"
			     "route: interface lo, next hop 10.0.0.12, MTU 1500\n");
	assert_shown(TRACE " --json",
		     "\"service\": \"shop\",\n\"action\": \"forward to the server\",\n"
		     "\"counter\": \"server_request\",\n\"server\": \"10.0.0.12:8080\",\n\"explanation\": [\n\"packet: ");
	assert_shown("usage", "conns 0 ");
	segment(5000, LB_TCP_SYN, 0);
	assert_shown(TRACE " --mid-flow", "flow: new, at server 10.0.0.12:8080\n");
	assert_shown("trace --src 198.51.100.9:5001 --dst host0:7000", "server 10.0.0.11 by fullnat, as 10.0.0.1:");
	assert_shown("trace --src 198.51.100.9:5001 --dst host0:7000 --mid-flow", "verdict: reset (server_reset");
	assert_shown(TRACE " --size 2000", "fragmentation needed, MTU 1500");
	assert_shown("trace --src 198.51.100.9:5000 --dst host0:8000", "generation 2");
}

static void counters_and_samples(void **state)
{
	(void)state;
	view.reasons.packets[LB_REASON_DROP_SOURCE_PORTS] = 5;
	assert_shown("counters", "drop_source_ports 5 no source port");
	view.sample = (struct lb_sample){.hook = LB_HOOK_DIRECTOR, .reason = LB_REASON_SERVER_REQUEST, .backend = 2};
	packet_build(&view.packet, &(struct packet_spec){0});
	assert_shown("watch --limit 1", " server proto");
	assert_shown("watch --limit 1", "forwarded to a server (10.0.0.12, nat)\n");
}

/* The findings about servers, as "LEVEL CHECK: MESSAGE [CURE]" lines. */
static void assert_found(uint32_t neighbours_max, const char *expected)
{
	struct names *names = names_load(view.run_dir);
	json_t *all = json_array();
	struct facts facts = {0};
	char text[4096] = "";

	facts_of_servers(&facts, (struct dp_view *)&view, names, view.run_dir);
	facts.neighbours.max = facts.neighbours.soft_max = neighbours_max;
	findings_of_servers(all, &facts);
	for (size_t i = 0; i < json_array_size(all); i++) {
		const char *level, *check, *message;
		json_t *cure;

		assert_int_equal(json_unpack(json_array_get(all, i), "{s:s, s:s, s:s, s:o}", "level", &level, "check", &check,
					     "message", &message, "cure", &cure),
				 0);
		snprintf(text + strlen(text), sizeof(text) - strlen(text), "%s %s: %s [%s]\n", level, check, message,
			 json_is_null(cure) ? "" : json_string_value(cure));
	}
	json_decref(all);
	free(facts.handshakes);
	server_list_free(&facts.servers);
	names_free(names);
	if (strncmp(text, expected, strlen(expected)) != 0)
		fail_msg("no \"%s\" at the start of\n%s", expected, text);
}

static void the_doctor(void **state)
{
	(void)state;
	assert_found(0, "warning health: shop: server 10.0.0.13 fails its check: connection refused []\n");
	servers[2].state = LB_SERVER_DOWN;
	apply();
	assert_found(1024, "ok servers");
	assert_found(3, "fault neighbours: the servers have 4 next hops");
	*lb_director_load(tables, 1) = 30000 * LB_LOAD_INACTIVE;
	assert_found(0, "warning source-ports: shop: 95 % of the source ports towards server 10.0.0.11");
	node_port(&view.node, SHOP + 1, false, RING, 81, LB_PORT_SERVERS);
	assert_found(0, "ok servers");
	*lb_director_load(tables, 1) = 0;
	segment(4000, LB_TCP_SYN, 5);
	assert_found(
	    0, "fault replies: shop: no handshake with server 10.0.0.12:8080 has completed in the last minute, of 1; nat "
	       "requires that it routes its replies through this node [ip route replace default via 10.0.0.1   # on the server]\n");
	servers[0].state = servers[1].state = LB_SERVER_DRAIN;
	apply();
	assert_found(0, "warning servers: shop: only backup servers take new connections");
	servers[0] =
	    (struct director_server){.addr_be = SERVER(11), .weight = 1, .forward = LB_FORWARD_DR, .state = LB_SERVER_ACTIVE};
	apply();
	director_set_route(&tables->servers[SERVERS + 1], &(struct director_route){0});
	assert_found(0, "fault servers: shop: no server takes new connections [fairlead backends --service shop]\n"
			"fault server-route: shop: server 10.0.0.11 is on no link of this node");
}

static void scrape(void)
{
	struct data_plane_metrics metrics = {.run_dir = view.run_dir};
	size_t length;
	FILE *to;

	free(page);
	to = open_memstream(&page, &length);
	data_plane_print(&metrics, to);
	fclose(to);
	data_plane_metrics_release(&metrics);
}

static void says(const char *line)
{
	if (!strstr(page, line))
		fail_msg("no \"%s\" in\n%s", line, page);
}

static void metrics(void **state)
{
	static const char total[] = "fairlead_backend_connections_total{service=\"shop\",backend=\"10.0.0.12:8080\"}";

	(void)state;
	segment(4000, LB_TCP_SYN, 0);
	scrape();
	says("fairlead_server_flow_entries{state=\"active\"} 0\n");
	for (uint32_t i = 0; i < tables->groups * LB_CONN_WAYS; i++) /* the handshake completes */
		tables->conns[i].word |= tables->conns[i].word ? LB_CONN_ESTABLISHED : 0;
	scrape();
	says("fairlead_server_up{service=\"shop\",backend=\"10.0.0.13\"} 0\n"
	     "fairlead_server_up{service=\"shop\",backend=\"127.0.0.1:81\"} 1\n");
	says("fairlead_server_info{service=\"shop\",backend=\"10.0.0.13\",state=\"failed\",role=\"primary\","
	     "forward=\"fullnat\",check=\"tcp\"} 1\n");
	says("fairlead_server_check_failures_total{service=\"shop\",backend=\"10.0.0.13\"} 4\n");
	says("fairlead_service_usable_servers{service=\"shop\",role=\"primary\"} 2\n");
	says("fairlead_service_backends{service=\"shop\"} 2\n");
	says("fairlead_backend_weight{service=\"shop\",backend=\"10.0.0.12:8080\"} 3\n");
	says("fairlead_backend_share_ratio{service=\"shop\",backend=\"10.0.0.12:8080\"} 0.5\n");
	says("fairlead_task_open_connections{service=\"shop\",task=\"10.0.0.12:8080\",forward=\"nat\"} 1\n");
	says("fairlead_server_flow_entries{state=\"active\"} 2\n");
	says("fairlead_dropped_packets_total{reason=\"source_ports\"} 0\n");
	/* The removed entry keeps its flow. Prometheus would refuse a second series with its labels. */
	servers[1].forward = LB_FORWARD_FULLNAT;
	apply();
	scrape();
	assert_string_equal(strtok(strstr(page, total) + strlen(total), "\n"), " 49"); /* with the 14 of its predecessor */
	/* Backends in namespaces have replaced the servers, which is no reason for an alert. */
	shop.server_count = 0;
	apply();
	node_port(&view.node, SHOP, false, RING, 80, 0);
	scrape();
	says("fairlead_task_open_connections{service=\"shop\",task=\"10.0.0.12:8080\",forward=\"nat\"} 1\n");
	assert_null(strstr(page, "fairlead_service_usable_servers{"));
}

static void an_ipv6_server(void **state)
{
#define LONGEST "2001:db8:1111:2222:3333:4444:5555:6666"
	struct check_verdict verdict = {
	    .server = {"shop", .port = 8080}, .type = CHECK_TCP, .health = {CHECK_UP, .reason = "connected"}};
	struct in6_addr router, own;

	(void)state;
	assert_int_equal(lb_director_tables_alloc6(tables), 0);
	ip_address_parse(LONGEST, &verdict.server.address);
	servers[2] = (struct director_server){
	    .address6 = verdict.server.address.in6, .port_be = BE16(8080), .weight = 5, .state = LB_SERVER_ACTIVE};
	apply();
	inet_pton(AF_INET6, "fe80::1", &router);
	inet_pton(AF_INET6, "2001:db8::1", &own);
	director_set_route6(&tables->ipv6.servers[SERVERS + 1], &router, &own);
	assert_int_equal(check_verdicts_write(view.run_dir, &(struct check_verdicts){&verdict, 1}), 0);
	write_names("a", "server shop " LONGEST " 8080 " LONGEST " fullnat 5 active primary tcp\noverride shop " LONGEST
			 " 8080 1 active\n");
	assert_shown("backends", "shop [" LONGEST "]:8080 fullnat active 5 0 0 35 50 5000 up for ");
	assert_shown("backends", "connected (file: active, weight 1)\n");
	assert_shown("backends --json", "\"address\": \"" LONGEST "\"");
	scrape();
	says("fairlead_backend_weight{service=\"shop\",backend=\"[" LONGEST "]:8080\"} 5\n");
	*lb_director_load(tables, SERVERS + 1) = 30000 * LB_LOAD_INACTIVE;
	assert_found(0, "warning source-ports: shop: 95 % of the source ports towards server [" LONGEST "]:8080");
	tables->ipv6.pools[tables->servers[SERVERS + 1].pool].source_count = 1; /* which has all ports to itself */
	assert_found(0, "ok servers");
	director_set_route(&tables->servers[SERVERS + 1], &(struct director_route){0});
	assert_found(0, "fault server-route: shop: there is no route to server [" LONGEST "]:8080 [ip route get " LONGEST "]\n");
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest all[] = {
	    CASE(services_and_backends),
	    CASE(a_removed_server_is_shown_while_it_has_flows),
	    CASE(flows_and_bindings),
	    CASE(a_trace_takes_no_turn),
	    CASE(counters_and_samples),
	    CASE(the_doctor),
	    CASE(metrics),
	    CASE(an_ipv6_server),
	};

	return cmocka_run_group_tests(all, NULL, NULL);
}
