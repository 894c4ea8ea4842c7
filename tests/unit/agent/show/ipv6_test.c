/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * The commands, the metrics and the page on a node with IPv6. Beside view.h's services:
 *
 *	web  8000/tcp in both families
 *	six  9000/udp in IPv6 alone, so it shares its port with "one"
 *	vip  [2001:db8::80]:443/tcp
 */
#include "tests/unit/agent/show/view.h"
#include "tests/unit/lbtables/packets6.h"

#include <stdlib.h>

#include "agent/metrics/data_plane.h"
#include "agent/page/static_state.h"
#include "agent/show/doctor/findings.h"
#include "lbtables/write/address6.h"

enum { OWN = 1, VIP_ID, OWN_VIA = 100, SIX_RING = 4, VIP_RING };
#define TRACE "trace --src [2001:db8:c::7]:40000 --dst "

static struct lb_tables *const tables = &view.node.tables;

static struct lb_addr6 addr(const char *text)
{
	struct in6_addr address;

	assert_int_equal(inet_pton(AF_INET6, text, &address), 1);
	return address6_pack(&address);
}

static void own(uint32_t id, const char *text)
{
	tables->ipv6.addresses[id] = (struct lb_address6){.addr = addr(text), .flags = LB_ADDRESS6_OWN | LB_ADDRESS6_NODE};
	node_index(&view.node, lb_address6_key(tables->config, addr(text)), LB_INDEX_ADDRESS6, id);
	tables->vias[OWN_VIA + id] = (struct lb_via){lb_handle(id), tables->config->vtep_be};
	node_index(&view.node, (uint64_t)tables->config->vtep_be << 32 | lb_handle(id), LB_INDEX_VIA, OWN_VIA + id);
}

static void publish_at_vip(void)
{
	const union lb_port_word list = {.list = {.unit = 1, .count = 1}};
	struct lb_access *rows = &tables->access[LB_ACCESS_UNIT + 1];

	tables->ipv6.ports[443] = list.port;
	rows[0].key = LB_BE32(lb_handle(VIP_ID));
	memcpy(&rows[1], &(struct lb_port){.ring = VIP_RING, .target_port_be = BE16(443)}, sizeof(struct lb_port));
}

static int set_up(void **state)
{
	char path[80];
	FILE *names;

	if (view_set_up(state) || lb_tables_alloc6(tables))
		return -1;
	tables->ipv6.config->flow_mask = tables->ipv6.flow_buckets - 1;
	own(OWN, "2001:db8::10");
	own(VIP_ID, "2001:db8::80");
	tables->rings[SIX_RING] = tables->rings[VIP_RING] = tables->rings[3];
	tables->ipv6.ports[8000] = tables->ports[8000];
	tables->ipv6.ports[1 << 16 | 9000] = (struct lb_port){.ring = SIX_RING, .target_port_be = BE16(53)};
	publish_at_vip();
	snprintf(path, sizeof(path), "%s/names", view.run_dir);
	names = fopen(path, "a");
	fputs("port six 17 9000\noptions six families=ipv6\nport vip 6 443\noptions vip addresses=2001:db8::80\n"
	      "backend six host1 0101ff0a 020000ff0101 1 active\n",
	      names);
	return fclose(names);
}

static void contains(const char *text, const char *part)
{
	if (!strstr(text, part))
		fail_msg("no \"%s\" in\n%s", part, text);
}

static int occurrences(const char *words, const char *part)
{
	int code, count = 0;

	for (const char *at = view_show(words, &code); (at = strstr(at, part)); at++)
		count++;
	return count;
}

static void each_service_is_listed_once(void **state)
{
	(void)state;
	assert_shown("services",
		     "SERVICE PUBLISHED FAMILIES TARGET RETURN GENERATION LIVE RING SIZE BACKENDS CHECKSUM ACCESS OPTIONS\n"
		     "web 8000/tcp ipv4,ipv6 80 symmetric 2 2 4 3 00000abc open -\n"
		     "one 9000/udp ipv4 53 dsr 1 1 1 1 00000000 open -\n"
		     "vip [2001:db8::80]:443/tcp ipv6 443 symmetric 1 1 1 1 00000000 open -\n"
		     "six 9000/udp ipv6 53 symmetric 1 1 1 1 00000000 open -\n");
	assert_int_equal(occurrences("services --json", "\"name\""), 4);
	assert_shown("services --json --service web", "\"families\": [\n\"ipv4\",\n\"ipv6\"\n]");
	assert_shown("services --json --service vip", "\"address\": \"2001:db8::80\"");
	assert_int_equal(occurrences("backends", "\nweb "), 4);
	assert_int_equal(occurrences("backends", "\nsix "), 1);
	tables->ipv6.ports[8000].access = 1;
	assert_shown("services", "00000abc restricted");
}

static struct lb_flow flow_of(uint16_t client_port, bool udp, uint64_t bits)
{
	return (struct lb_flow){
	    lb_flow_key(BE32(IP4(240, 1, 2, 3)), htons(client_port), 1, udp),
	    lb_flow_value(OWN_VIA + OWN, htons(udp ? 9000 : 8000), 1000, LB_FLOW_ESTABLISHED | LB_FLOW_REPLIED) | bits};
}

/* Two in the table, and one that is spilled. */
static void put_flows(void)
{
	const struct lb_flow spilled = flow_of(3, true, 0);
	struct lb_flow_bucket6 *bucket = &tables->ipv6.flows[tables->ipv6.flow_buckets - 1];

	bucket->flows.way[0] = flow_of(1, false, 0);
	bucket->flows.way[7] = flow_of(2, false, LB_FLOW_TRANSLATED);
	bucket->client[0] = addr("2001:db8:c::1");
	bucket->client[7] = addr("2001:db8:c::2");
	view.spilled6_key.flow = spilled.key;
	view.spilled6 = (struct lb_spilled6){spilled.value, addr("2001:db8:c::3")};
}

/* Task 1's kernel has once said on which family it listens. */
static void answer(bool udp, uint16_t port, bool translated)
{
	const uint64_t word = lb_listener6_word(&(struct lb_env){.ticks = 3}, 1, udp, htons(port));

	*lb_listener6_entry(&view.node.env, word) = word | translated;
}

static void flows_have_whole_addresses(void **state)
{
	(void)state;
	put_flows();
	assert_shown("flows", "web tcp [2001:db8:c::1]:1 [2001:db8::10]:8000 10.9.0.10 10.255.0.1 established 0\n"
			      "web tcp [2001:db8:c::2]:2 [2001:db8::10]:8000 10.9.0.10 10.255.0.1 established 0 as 240.1.2.3\n"
			      "six udp [2001:db8:c::3]:3 [2001:db8::10]:9000 10.9.0.10 10.255.0.1 replied 0 as 240.1.2.3\n");
	assert_shown("flows --json --limit 1", "\"family\": \"ipv6\",\n\"pseudo_address\": null\n}\n]");
	assert_shown("flows --json --service six", "\"pseudo_address\": \"240.1.2.3\"");
	tables->ipv6.tasks[1] = addr("fd00::1");
	answer(true, 53, false);
	assert_shown("flows --service six", "replied 0\n");
	assert_shown("usage", "flows 0 128 2048\nflows6 2 128 4096\nports 262144 2097152\naddresses6 2 8191 ");
}

static void a_trace_names_the_tasks_family(void **state)
{
	const uint64_t *key = tables->config->key;
	const uint32_t pseudo_be = lb_pseudo_address(key, lb_addr6_fold(key[0], addr("2001:db8:c::7")));
	char pseudo[INET_ADDRSTRLEN], line[128];

	(void)state;
	inet_ntop(AF_INET, &pseudo_be, pseudo, sizeof(pseudo));
	node_ring1(&view.node, 2, 1, 0);
	tables->rings[2].backends = WEB_BACKENDS;
	assert_shown(TRACE "host0:8000", "packet: tcp [2001:db8:c::7]:40000 -> [2001:db8::10]:8000, 60 bytes, SYN\n"
					 "published port 8000: service web, target port 80, return symmetric\n");
	snprintf(line, sizeof(line), "00:ff:00:01\nfamily: translated to IPv4; the task sees %s\n", pseudo);
	assert_shown(TRACE "host0:8000", line);
	tables->ipv6.tasks[1] = addr("fd00::1");
	tables->tasks[1].netns = 1;
	assert_shown(TRACE "host0:8000", "family: IPv6 if the task listens on IPv6, else translated to IPv4 from 24");
	answer(false, 80, true);
	assert_shown(TRACE "host0:8000", line);
	answer(false, 80, false);
	assert_shown(TRACE "host0:8000", "task fd00::1 port 80, interface 1, MAC 02:00:00:ff:00:01\n"
					 "family: IPv6; the task sees 2001:db8:c::7\n");
	assert_int_equal(occurrences("flows", "2001:"), 0);
	snprintf(line, sizeof(line), "00:ff:01:01\nfamily: IPv6 if the task listens on IPv6, else translated to IPv4 from %s\n",
		 pseudo);
	assert_shown(TRACE "[2001:db8::80]:443", line);
	assert_shown(TRACE "[2001:db8::80]:443 --size 1400", "ICMPv6 type 2 code 0 (packet too big, MTU 1450)\n");
}

static void a_trace_names_the_slot_that_the_decision_takes(void **state)
{
	int code, remote = 0;
	char words[128];

	(void)state;
	for (int port = 1; port <= 32; port++) {
		const char *text;

		snprintf(words, sizeof(words), "trace --src [2001:db8:c::7]:%d --dst host0:8000", port);
		text = view_show(words, &code);
		assert_int_equal(!strstr(text, "on this node\nolder"), !strstr(text, "verdict: deliver"));
		remote += !strstr(text, "verdict: deliver");
	}
	assert_in_range(remote, 1, 31);
}

static void a_trace_explains_a_closed_port(void **state)
{
	(void)state;
	assert_shown(TRACE "host0:443", "port 443 is published at other addresses only\nverdict: pass to the kernel (ipv6: ");
	assert_shown(TRACE "[2001:db8::99]:8000", "2001:db8::99 is not an address of this node");
	assert_shown("trace --src 203.0.113.7:1 --dst host0:443", "port 443 is published in IPv6 only");
	assert_refused(TRACE "192.0.2.10:8000", 2, "of one family");
	assert_refused(TRACE "host1:8000", 2, "no address in the packet's family for the node host1");
	assert_refused(TRACE "2001:db8::10:8000", 2, "as [ADDRESS]:PORT, not 2001:db8::10:8000");
}

static void a_trace_on_a_node_without_ipv6(void **state)
{
	(void)state;
	assert_shown(TRACE "[2001:db8::10]:8000", "port 8000 is published in IPv4 only; see the option families\nverdict: pass");
}

static void counters_and_samples(void **state)
{
	(void)state;
	view.reasons.packets[LB_REASON_ENTRY_REMOTE] = 7;
	view.reasons6.packets[LB_REASON_ENTRY_REMOTE] = 5;
	assert_shown("counters", "COUNTER PACKETS OF THESE IPV6\nentry_remote 7 5 ");
	packet6_build(&view.packet, IP6(0xc, 0, 7), IP6(0, 0, 0x10), &(struct packet_spec){.sport = 1, .dport = 80});
	assert_shown("watch --limit 1", " [2001:db8:c::7]:1 -> [2001:db8::10]:80 ");
}

static char *scrape(void)
{
	struct data_plane_metrics metrics = {.run_dir = view.run_dir};
	char *page = NULL;
	size_t length;
	FILE *to = open_memstream(&page, &length);

	data_plane_print(&metrics, to);
	data_plane_metrics_release(&metrics);
	fclose(to);
	return page;
}

static void metrics_have_the_sums_and_the_share(void **state)
{
	char *page;

	(void)state;
	put_flows();
	tables->flows[0].way[0] = flow_of(4, false, 0);
	view.reasons.packets[LB_REASON_DROP_RATE] = 7;
	view.reasons6.packets[LB_REASON_DROP_RATE] = view.reasons6.packets[LB_REASON_ENTRY_LOCAL] = 5;
	page = scrape();
	contains(page, "\nfairlead_dropped_packets_total{reason=\"rate\"} 7\n");
	contains(page, "\nfairlead_ipv6_dropped_packets_total{reason=\"rate\"} 5\n");
	contains(page, "\nfairlead_ipv6_packets_total{verdict=\"entry_local\"} 5\n");
	contains(page, "\nfairlead_task_open_connections{service=\"web\",task=\"10.255.0.1\"} 4\n");
	contains(page, "\nfairlead_ipv6_open_connections 3\n");
	contains(page, "\nfairlead_ipv6_connections_max 128\n");
	contains(page, "\nfairlead_service_backends{service=\"six\"} 1\n");
	contains(page, "\nfairlead_service_backends{service=\"web\"} 2\n");
	free(page);
}

static void a_node_without_ipv6_has_no_such_series(void **state)
{
	char *page = scrape();

	(void)state;
	assert_null(strstr(page, "fairlead_ipv6"));
	free(page);
}

static void the_page_has_each_port_once(void **state)
{
	struct board *board = board_new();
	char text[8192] = "";

	(void)state;
	page_static_round(board, NULL, view.run_dir);
	board_read(board, &(struct board_place){0}, text, sizeof(text) - 1);
	contains(text, "\"ports\":[{\"published\":8000,\"target\":80,\"protocol\":\"tcp\"}],\"families\":\"ipv4,ipv6\"");
	contains(text, "\"ports\":[{\"published\":9000,\"target\":53,\"protocol\":\"udp\"}],"
		       "\"options\":\"families=ipv6\",\"families\":\"ipv6\"");
	board_free(board);
}

/* expected: "LEVEL CHECK: CURE" of the only finding. */
static void assert_finding(struct ipv6_facts ipv6, uint32_t mtu, uint32_t path_mtu, const char *expected)
{
	struct peer_facts peer = {.mtu = path_mtu};
	struct facts facts = {.uplink = "eth0", .mtu = mtu, .ipv6 = ipv6, .peers = &peer, .peer_count = 1};
	json_t *all = json_array(), *cure;
	const char *level, *check;
	char text[256];

	strcpy(facts.ipv6.service, "web");
	findings_of_ipv6(all, &facts);
	assert_int_equal(json_unpack(all, "[{s:s, s:s, s:o}!]", "level", &level, "check", &check, "cure", &cure), 0);
	snprintf(text, sizeof(text), "%s %s: %s", level, check, json_is_null(cure) ? "-" : json_string_value(cure));
	json_decref(all);
	assert_string_equal(text, expected);
}

static void the_doctors_rules(void **state)
{
#define FACTS(...)          \
	(struct ipv6_facts) \
	{                   \
		__VA_ARGS__ \
	}
	(void)state;
	assert_finding(FACTS(.tunnel_mtu = 1280), 1330, 1330, "ok ipv6: -");
	assert_finding(FACTS(.tunnel_mtu = 0), 1280, 1280, "ok ipv6: -");
	assert_finding(FACTS(.tunnel_mtu = 1279), 1329, 1329, "fault ipv6-mtu: ip link set dev eth0 mtu 1330");
	assert_finding(FACTS(.tunnel_mtu = 1450), 1500, 1329, "fault ipv6-mtu: -");
	assert_finding(FACTS(.no_address = true), 1500, 0, "warning ipv6: ip -6 address show dev eth0");
	assert_finding(FACTS(.disabled = true, .no_address = true, .no_route = true), 1500, 0,
		       "warning ipv6: sysctl -w net/ipv6/conf/eth0/disable_ipv6=0");
	assert_finding(FACTS(.no_route = true), 1500, 0, "warning ipv6-route: ip -6 route add default via ROUTER dev eth0");
	assert_finding(FACTS(.no_route = true, .ignores_advertisements = true), 1500, 0,
		       "warning ipv6-route: sysctl -w net/ipv6/conf/eth0/accept_ra=2");
	assert_finding(FACTS(.lookups_off = true), 1500, 0, "warning ipv6-route: " FINDING_RESTART);
}

int main(void)
{
#define CASE(name)  cmocka_unit_test_setup_teardown(name, set_up, view_tear_down)
#define CASE4(name) cmocka_unit_test_setup_teardown(name, view_set_up, view_tear_down)
	const struct CMUnitTest tests[] = {
	    CASE(each_service_is_listed_once),
	    CASE(flows_have_whole_addresses),
	    CASE(a_trace_names_the_tasks_family),
	    CASE(a_trace_names_the_slot_that_the_decision_takes),
	    CASE(a_trace_explains_a_closed_port),
	    CASE4(a_trace_on_a_node_without_ipv6),
	    CASE(counters_and_samples),
	    CASE(metrics_have_the_sums_and_the_share),
	    CASE4(a_node_without_ipv6_has_no_such_series),
	    CASE(the_page_has_each_port_once),
	    cmocka_unit_test(the_doctors_rules),
	};

	return cmocka_run_group_tests_name("show_ipv6", tests, NULL, NULL);
}
