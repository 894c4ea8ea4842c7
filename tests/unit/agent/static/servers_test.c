/* SPDX-License-Identifier: BSD-2-Clause */
/* Servers in a mesh file: what the parser refuses, and what the data plane is told. */
#include "dataplane/library/convert.h"
#include "agent/supervisor/overrides.h"

#include "tests/unit/agent/static/documents.h"

static const char servers[] =
    "{'timeouts': {'tcp': '1h30m', 'udp': '45s'}, 'vips': ['192.0.2.10'], 'services': [\n"
    " {'name': 'web', 'ports': [{'published': 8000, 'target': 80}], 'sources': ['10.0.0.2', '10.0.0.3'],\n"
    "  'check': {'type': 'tcp'}, 'backends': [{'address': '10.0.0.11'},\n"
    "   {'address': '10.0.0.11', 'port': 8080, 'weight': 0, 'forward': 'nat', 'max_connections': 50, 'state': 'drain'},\n"
    "   {'address': '127.0.0.1', 'port': 8081, 'backup': true, 'check': {'port': 9}}]},\n"
    " {'name': 'dns', 'addresses': ['192.0.2.53'], 'ports': [{'published': 53, 'protocol': 'udp'}], 'forward': 'gue',\n"
    "  'gue_port': 7000, 'backends': [{'address': '10.0.0.12'}, {'address': '10.0.0.2'},\n"
    "                                 {'address': '10.0.0.13', 'forward': 'dr', 'state': 'down'}]}]}";

static void is_refused(const char *document, const char *from, const char *to, const char *message)
{
	char *json = edited(document, from, to), *expected = quoted(message);
	struct error error = {0};
	struct mesh *mesh = NULL;

	if (parse(json, strlen(json), &mesh, &error) != -EINVAL || !strstr(error.message, expected))
		fail_msg("%s:\n%s\n  lacks\n%s", to, error.message, expected);
	free(expected);
	free(json);
}

static void faults(void **state)
{
	static const char *const cases[][3] = {
	    {"'10.0.0.11'", "'0.0.0.0'", "backends[0].address: 0.0.0.0 is within 0.0.0.0/8"},
	    {"'10.0.0.11'", "'224.0.0.1'", "backends[0].address: 224.0.0.1 is a multicast address"},
	    {"'10.0.0.11'", "'10.0.0.11:80'", "backends[0].address: '10.0.0.11:80' has a port; give that as 'port'"},
	    {"'10.0.0.11'", "'10.0.0.11', 'node': 'a'", "backends[0].node: the file has no 'nodes'"},
	    {"'10.0.0.11'", "'10.0.0.11', 'interface': 'eth0'", "backends[0].interface: applies only to a network namespace"},
	    {"'port': 8080", "'port': 80", "backends[1]: has the address and port of backends[0]"},
	    {"'port': 8080", "'prot': 80", "backends[1].prot: unknown key; did you mean 'port'?"},
	    {"'nat'", "'local'", "backends[1].forward: 'local' is not known here; use one of 'fullnat', 'nat', 'dr'"},
	    {"'nat'", "'dr'", "backends[1]: dr cannot change the port from 8000 to 8080; remove 'port'"},
	    {"'published': 53", "'published': 53, 'target': 54", "gue cannot change the port from 53 to 54; remove the port"},
	    {"50", "0", "backends[1].max_connections: 0 is not a number of connections"},
	    {"true", "'true'", "backends[2].backup: must be true or false"},
	    {"'10.0.0.3'", "'10.0.0.2'", "services[0].sources[1]: is listed twice"},
	    {"['10.0.0.2', '10.0.0.3']", "[]", "services[0].sources: has 0 entries"},
	    {"'gue_port'", "'sources': ['10.0.0.2'], 'gue_port'", "services[1].sources: applies only to 'forward': 'fullnat'"},
	    {"'gue'", "'ipip'", "services[1].gue_port: applies only to 'forward': 'gue'"},
	    {"'sources'", "'return': 'dsr', 'sources'", "services[0].return: does not apply to servers"},
	    {"'sources'", "'syn_cookies': 10, 'sources'", "services[0].syn_cookies: does not apply to servers"},
	    {"'gue_port'", "'eject': 'on', 'gue_port'", "services[1]: eject acts on TCP SYNs"},
	    {"'protocol': 'udp'}], ", "'protocol': 'tcp'}], 'eject': true, ",
	     "services[1].eject: replies from backends[0] bypass the node"},
	    {"'sources'", "'proxy_protocol': 'v2', 'sources'", "services[0].proxy_protocol: must be true or false"},
	    {"'sources'", "'retries': 9, 'sources'", "services[0].retries: "},
	    {"'gue_port'", "'retries': 1, 'gue_port'", "services[1].retries: with dr, ipip and gue"},
	    {"'gue_port'", "'proxy_protocol': true, 'gue_port'",
	     "services[1].proxy_protocol: backends[0] cannot get the header with gue"},
	    {"'gue_port'", "'port_reuse': false, 'gue_port'", "services[1].port_reuse: applies only to 'forward': 'fullnat'"},
	    {"'gue_port'", "'udp_one_reply': true, 'gue_port'", "services[1].udp_one_reply: applies only to 'forward': 'fullnat'"},
	    {"'gue_port'", "'timeouts': {'udp': '0s'}, 'gue_port'", "services[1].timeouts.udp: must be a duration from 1s"},
	    {"'gue_port'", "'timeouts': '5s', 'gue_port'", "services[1].timeouts: "},
	    {"'45s'", "45", "timeouts.udp: must be a duration from 1s to 720h"},
	    {"'45s'", "'10ms'", "timeouts.udp: must be a duration"},
	    {"'1h30m'", "'721h'", "timeouts.tcp: must be a duration"},
	};

	(void)state;
	for (size_t i = 0; i < COUNT(cases); i++)
		is_refused(servers, cases[i][0], cases[i][1], cases[i][2]);
	is_refused(full, "'return'", "'check': {'type': 'tcp'}, 'return'", "services[0].check: applies only to servers");
	is_refused(full, "'return'", "'eject': 5, 'return'",
		   "services[1].backends[1].address: 10.1.2.2 is in two services, and one has 'eject'");
	is_refused(full, "'weight': 3", "'backup': true", "backends[0].backup: applies only to servers");
	is_refused(full, "'vni'", "'timeouts': {}, 'vni'", "timeouts: applies only to servers");
	is_refused(full, "{'node': 'host1', 'address': '10.1.1.3',", "{'address': '10.1.1.3',",
		   "services[1].backends[1].node: given, unlike in backends[0]");
}

static struct in_addr address(const char *text)
{
	return (struct in_addr){inet_addr(text)};
}

static void is_server(const struct director_server *server, const char *text, uint16_t port, uint8_t forward, uint8_t state)
{
	assert_int_equal(server->addr_be, address(text).s_addr);
	assert_int_equal(ntohs(server->port_be), port);
	assert_int_equal(server->forward, forward);
	assert_int_equal(server->state, state);
	assert_int_equal(ntohs(server->tunnel_port_be), forward == LB_FORWARD_GUE ? 7000 : 0);
}

static void conversion(void **state)
{
	static const char *const published_at[] = {"192.0.2.53", "192.0.2.10", "10.0.0.1", "10.0.0.2"};
	struct in_addr own[] = {address("10.0.0.1"), address("10.0.0.2"), address("192.0.2.10")};
	const struct dp_service *web, *dns;
	char *json = quoted(servers);
	struct dp_plan made;
	struct mesh *mesh;

	(void)state;
	assert_int_equal(parse(json, strlen(json), &mesh, NULL), 0);
	assert_int_equal(
	    static_mesh_make(mesh, &(struct host){.addresses = own, .address_count = COUNT(own), .primary = own[0]}, &made), 0);
	assert_int_equal(made.dp.vtep.s_addr, own[0].s_addr);
	assert_true(made.dp.follows_addresses);
	assert_int_equal(made.dp.address_count, COUNT(published_at));
	assert_int_equal(made.dp.via_count, COUNT(published_at));
	for (size_t i = 0; i < COUNT(published_at); i++)
		assert_string_equal(inet_ntoa(made.dp.addresses[i]), published_at[i]);
	assert_int_equal(made.dp.tcp_timeout_s, 5400);
	assert_int_equal(made.dp.udp_timeout_s, 45);

	web = &made.dp.services[0];
	assert_int_equal(web->backend_count, 0);
	assert_int_equal(web->server_count, 3);
	assert_int_equal(web->source_count, 1); /* the node lacks the other */
	assert_int_equal(web->sources_be[0], own[1].s_addr);
	is_server(&web->servers[0], "10.0.0.11", 0, LB_FORWARD_FULLNAT, LB_SERVER_ACTIVE);
	is_server(&web->servers[1], "10.0.0.11", 8080, LB_FORWARD_NAT, LB_SERVER_DRAIN);
	is_server(&web->servers[2], "10.0.0.1", 8081, LB_FORWARD_LOCAL, LB_SERVER_ACTIVE);
	assert_int_equal(web->servers[1].max_connections, 50);
	assert_int_equal(web->servers[1].weight, 0);
	assert_true(web->servers[2].backup);
	assert_int_equal(mesh_server_check(mesh->services, &mesh->services[0].backends[2])->request.port, 9);

	dns = &made.dp.services[1];
	assert_int_equal(dns->ports[0].target, 53);
	is_server(&dns->servers[0], "10.0.0.12", 0, LB_FORWARD_GUE, LB_SERVER_ACTIVE);
	is_server(&dns->servers[1], "10.0.0.2", 0, LB_FORWARD_LOCAL, LB_SERVER_ACTIVE);
	is_server(&dns->servers[2], "10.0.0.13", 0, LB_FORWARD_DR, LB_SERVER_DOWN);
	dp_plan_free(&made);
	mesh_free(mesh);
	free(json);
}

static const char servers6[] =
    "{'families': ['ipv6'], 'services': [\n"
    " {'name': 'both', 'families': ['ipv4', 'ipv6'], 'ports': [{'published': 80}],\n"
    "  'sources': ['2001:db8::2', '10.0.0.2', '2001:db8::3'], 'check': {'type': 'http', 'host': '[2001:db8::9]:80'},\n"
    "  'backends': [{'address': '2001:db8::11'}, {'address': '2001:db8::11', 'port': 81}, {'address': '10.0.0.11'},\n"
    "               {'address': '2001:db8:1111:2222:3333:4444:5555:6666', 'forward': 'ipip'}]},\n"
    " {'name': 'six', 'ports': [{'published': 443}], 'forward': 'nat',\n"
    "  'backends': [{'address': '2001:db8::13'}, {'address': '::1', 'port': 8443}]}]}";

static void ipv6_faults(void **state)
{
	static const char *const cases[][3] = {
	    {"'2001:db8::11'", "'fe80::11'", "backends[0].address: 'fe80::11' is link-local"},
	    {"'2001:db8::11'", "'::'", "backends[0].address: '::' is link-local, multicast or reserved"},
	    {"'2001:db8::11'", "'::ffff:10.0.0.1'", "backends[0].address: '::ffff:10.0.0.1' is link-local, multicast or reserved"},
	    {"'2001:db8::11'", "'[2001:db8::11]:80'", "backends[0].address: '[2001:db8::11]:80' has a port; give that as 'port'"},
	    {"'2001:db8::11'", "'[2001:db8::11]'", "backends[0].address: '[2001:db8::11]' is not an IPv6 address"},
	    {"'2001:db8::11', 'port': 81", "'2001:DB8:0::11'", "backends[1]: has the address and port of backends[0]"},
	    {"'2001:db8::3'", "'2001:db8::0002'", "sources[2]: is listed twice"},
	    {"'10.0.0.11'", "'2001:db8::12'", "sources[1]: no fullnat server has an IPv4 address"},
	    {"'[2001:db8::9]:80'", "'2001:db8::9'", "check.host: '2001:db8::9' is not a host"},
	    {"'[2001:db8::9]:80'", "'[web]'", "check.host: '[web]' is not a host"},
	    {"'ipip'", "'dr'", "services[0].backends[3]: nat and dr take only clients of the server"},
	    {"'2001:db8::13'", "'10.0.0.13'", "services[1].backends[0]: nat and dr take only clients of the server"},
	    {"'families': ['ipv6'], ", "", "services[1].backends[0]: nat and dr take only clients of the server"},
	    {"'::1'", "'127.0.0.1'", "services[1].backends[1]: a program on the node takes only clients"},
	};

	(void)state;
	for (size_t i = 0; i < COUNT(cases); i++)
		is_refused(servers6, cases[i][0], cases[i][1], cases[i][2]);
}

static struct mesh *mesh6(void)
{
	char *json = quoted(servers6);
	struct error error = {0};
	struct mesh *mesh;

	if (parse(json, strlen(json), &mesh, &error))
		fail_msg("%s", error.message);
	free(json);
	return mesh;
}

static void is_address6(struct in6_addr found, const char *text)
{
	assert_string_equal(ip_address_text(ip_address_of6(found)).text, text);
}

static void ipv6_conversion(void **state)
{
	struct in6_addr own[2];
	struct mesh *mesh = mesh6();
	const struct dp_service *both;
	struct dp_plan made;

	(void)state;
	inet_pton(AF_INET6, "2001:db8::2", &own[0]);
	inet_pton(AF_INET6, "2001:db8::1", &own[1]);
	assert_int_equal(static_mesh_make(mesh, &(struct host){.addresses6 = {own, 2}, .primary6 = own[1]}, &made), 0);
	assert_string_equal(inet_ntoa(made.dp.vtep), "192.0.0.8");
	both = &made.dp.services[0];
	assert_int_equal(both->source_count, 0);
	assert_int_equal(both->source6_count, 1); /* the node lacks the others */
	is_address6(both->sources6[0], "2001:db8::2");
	is_server(&both->servers[0], "0.0.0.0", 0, LB_FORWARD_FULLNAT, LB_SERVER_ACTIVE);
	is_address6(both->servers[0].address6, "2001:db8::11");
	is_server(&both->servers[2], "10.0.0.11", 0, LB_FORWARD_FULLNAT, LB_SERVER_ACTIVE);
	assert_true(IN6_IS_ADDR_UNSPECIFIED(&both->servers[2].address6));
	is_server(&made.dp.services[1].servers[1], "0.0.0.0", 8443, LB_FORWARD_LOCAL, LB_SERVER_ACTIVE);
	is_address6(made.dp.services[1].servers[1].address6, "2001:db8::1");
	dp_plan_free(&made);
	mesh_free(mesh);
}

static void ipv6_overrides(void **state)
{
	static const struct {
		const char *text, *error;
		int index;
	} cases[] = {
	    {"[2001:db8::11]:80", NULL, 0},
	    {"[2001:DB8:0::11]:81", NULL, 1},
	    {"10.0.0.11:80", NULL, 2},
	    {"[2001:db8:1111:2222:3333:4444:5555:6666]", NULL, 3},
	    {"2001:db8:1111:2222:3333:4444:5555:6666", NULL, 3},
	    {"2001:db8::11", "has 2 backends at 2001:db8::11; add the port, as in [2001:db8::11]:81", 0},
	    {"2001:db8::11:81", "has no backend 2001:db8::11:81", 0},
	    {"[2001:db8::11", "is not a backend", 0},
	    {"[2001:db8::11]81", "is not a backend", 0},
	    {"[2001:db8::11]:0", "is not a backend", 0},
	};
	char run_dir[] = "/tmp/overrides-XXXXXX", path[64];
	struct mesh *mesh = mesh6(), *restarted = mesh6();
	struct overrides overrides = {0}, restored = {0};
	struct override_result last;

	(void)state;
	assert_non_null(mkdtemp(run_dir));
	for (size_t i = 0; i < COUNT(cases); i++) {
		const char *words[] = {cases[i].index == 3 ? "drain" : "enable", "both", cases[i].text};
		struct error error = {0};
		const int err = overrides_command(&overrides, mesh, run_dir, words, 3, &last, &error);

		if (cases[i].error ? !strstr(error.message, cases[i].error)
				   : err || last.backend - mesh->services->backends != cases[i].index)
			fail_msg("%s: %s", cases[i].text, error.message);
	}
	assert_int_equal(overrides_restore(run_dir, &restored, NULL), 0);
	overrides_apply(&restored, restarted);
	overrides_free(&overrides);
	overrides_free(&restored);
	for (int i = 0; i < 4; i++)
		assert_int_equal(restarted->services->backends[i].state, i == 3 ? DP_DRAIN : DP_ACTIVE);
	snprintf(path, sizeof(path), "%s/overrides", run_dir);
	assert_int_equal(remove(path) || remove(run_dir), 0);
	mesh_free(restarted);
	mesh_free(mesh);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(faults), cmocka_unit_test(conversion), cmocka_unit_test(ipv6_faults),
					   cmocka_unit_test(ipv6_conversion), cmocka_unit_test(ipv6_overrides)};

	return cmocka_run_group_tests_name("servers", tests, NULL, NULL);
}
