/* SPDX-License-Identifier: BSD-2-Clause */
/* What is said of each fault in a mesh file. */
#include "tests/unit/agent/static/documents.h"

static void unquote(char *text)
{
	while ((text = strchr(text, '"')))
		*text = '\'';
}

/* One edit of the full document, and what is said of it: "mesh.json: " and this. */
struct fault {
	const char *from, *to, *message;
};

static void check_faults(const struct fault *faults, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		struct mesh *mesh = NULL;
		struct error error = {0};
		char *json = edited(full, faults[i].from, faults[i].to);
		const int rc = parse(json, strlen(json), &mesh, &error);
		unquote(error.message);
		if (strncmp(error.message, "mesh.json: ", 11) ||
		    strncmp(error.message + 11, faults[i].message, strlen(faults[i].message)))
			fail_msg("case %zu, %s:\n%d %s\n  is not\n%s", i, faults[i].to, rc,
				 error.message, faults[i].message);
		assert_int_equal(rc, -EINVAL);
		assert_int_equal(error.code, rc);
		assert_null(mesh);
		/* No error object is fine too. */
		assert_int_equal(parse(json, strlen(json), &mesh, NULL), -EINVAL);
		free(json);
	}
}

static void syntax_faults(void **state)
{
	static const struct fault faults[] = {
	    {"", "", "is empty; it must hold a JSON object"},
	    {"", " \n\t ", "is empty; it must hold a JSON object"},
	    {"", "[]", "is an array; must be an object"},
	    {"", "null", "is null; must be an object"},
	    {"", "7", "is a whole number; must be an object"},
	    {"", "{'node': }", "line 1, column 10: unexpected token near '}'"},
	    {"", "{\n'node': 'a'\n'vni': 1}", "line 3, column 5: '}' expected near ''vni''"},
	    {"", "{'node': 'a',1}", "line 1, column 14: string or '}' expected near '1'"},
	    {"", "{} {}", "line 1, column 4: end of file expected near '{'; keep one object"},
	    {"", "{'node': 'a", "line 1, column 11: premature end of input near ''a'"},
	    {"", "\xef\xbb\xbf", "is empty; it must hold a JSON object"},
	    {"", "\xef\xbb\xbf{} {}", "line 1, column 4: end of file expected near '{'; keep one object"},
	    {"", "{'node': 'a\xff'}", "line 1, column 11: unable to decode byte 0xff near ''a'; save"},
	    {"", "{'node': '\\u0000'}", "line 1, column 17: \\u0000 is not allowed without"},
	    {"", "{'vni': 99999999999999999999}", "line 1, column 28: too big integer near '99999999999999999999'"},
	    {"", "{'vni': 1e999}", "line 1, column 13: real number overflow near '1e999'"},
	    {"'vni': 77", "'vni': 77, 'vni': 78", "line 1, column 52: duplicate object key near ''vni''; keep one of the two"},
	    {"'weight': 3", "'weight': 3, 'weight': 3",
	     "line 13, column 75: duplicate object key near ''weight''; keep one of the two"},
	};

	(void)state;
	check_faults(faults, COUNT(faults));
}

static void top_faults(void **state)
{
	static const struct fault faults[] = {
	    {"'vni'", "'vmi'", "vmi: unknown key; did you mean 'vni'?"},
	    {"'vni'", "'VNI'", "VNI: unknown key; did you mean 'vni'?"},
	    {"'vni'", "'overlay'",
	     "overlay: unknown key; known are node, uplink, vni, vxlan_port, key, vips, nodes, "
	     "services, limits"},
	    {"'vni'", "''", "['']: unknown key; known are node"},
	    {"'vni'", "'a b\\u001b[31mcccccccccccccccccccccccccccccccccccccccccccccccccccccccccc'",
	     "['a b?[31mcccccccccccccccccccccccccccccccccccc...']: unknown key; known are"},
	    {"'node': 'host1'", "'node': 3", "node: is a whole number; must be a string"},
	    {"'node': 'host1'", "'node': 'ho st'", "node: 'ho st' is not a name; use letters"},
	    {"'node': 'host1'", "'node': 'hsot1'",
	     "node: no node is called 'hsot1'; nodes are host1, host2, host3"},
	    {"'eth0'", "'eth 0'", "uplink: 'eth 0' is not an interface's name; use no '/'"},
	    {"'eth0'", "null", "uplink: is null; must be a string"},
	    {"77", "0", "vni: 0 is not a VNI; use 1 to 16777215"},
	    {"77", "16777216", "vni: 16777216 is not a VNI; use 1 to 16777215"},
	    {"77", "'77'", "vni: is a string; must be a whole number"},
	    {"8472", "0", "vxlan_port: 0 is not a port; use 1 to 65535"},
	    {"8472", "true", "vxlan_port: is true or false; must be a whole number"},
	    {"'key': '000102030405060708090a0B0c0D0e0f', ", "", "key: missing; add 'key': '...'"},
	    {"0e0f", "0e0", "key: has 31 characters; must be exactly 32 hex digits (make one"},
	    {"0e0f", "0e0f0", "key: has 33 characters; must be exactly 32 hex digits"},
	    {"0e0f", "0e0g",
	     "key: has 32 characters, not all of them hex digits; must be exactly 32"},
	    {"'192.0.2.10'", "4", "vips[0]: is a whole number; must be a string"},
	    {"['192.0.2.10']", "'192.0.2.10'", "vips: is a string; must be an array"},
	    {"'192.0.2.10'", "'192.0.2.10','192.0.2.10'",
	     "vips[1]: 192.0.2.10 is already used by vips[0]; use another address"},
	    {"'192.0.2.10'", "'198.51.100.2'",
	     "vips[0]: 198.51.100.2 is already used by nodes[1].addresses[0]; use another"},
	    {"{'flows': 2048", "{'flow': 2048", "limits.flow: unknown key; did you mean 'flows'?"},
	    {"{'flows': 2048, 'slots': 70000, 'backends': 64}", "[]",
	     "limits: is an array; must be an object"},
	    {"2048", "1023", "limits.flows: 1023 is not a limit; use 1024 to 268435456"},
	    {"2048", "268435457", "limits.flows: 268435457 is not a limit"},
	    {"70000", "65536", "limits.slots: 65536 is not a limit; use 65537 to 268435456"},
	    {"70000", "268435457", "limits.slots: 268435457 is not a limit"},
	    {"'backends': 64}", "'backends': 15}",
	     "limits.backends: 15 is not a limit; use 16 to 4194304"},
	    {"'backends': 64}", "'backends': 4194305}", "limits.backends: 4194305 is not a limit"},
	    {"'backends': 64}", "'backends': 16.5}",
	     "limits.backends: 16.5 has a fraction or exponent; use a whole number from 16 to"},
	};

	(void)state;
	check_faults(faults, COUNT(faults));
}

static void node_faults(void **state)
{
	static const struct fault faults[] = {
	    {"'nodes'", "'nodess'", "nodess: unknown key; did you mean 'nodes'?"},
	    {"", "{'uplink':'e','key':'000102030405060708090a0b0c0d0e0f','services':[],'nodes':[]}",
	     "nodes: has 0 entries; needs at least 1"},
	    {"", "{'uplink':'e','key':'000102030405060708090a0b0c0d0e0f','services':[],'nodes':{}}",
	     "nodes: is an object; must be an array"},
	    {"{'name': 'host3', 'vtep': '10.99.0.3'}", "'host3'",
	     "nodes[2]: is a string; must be an object"},
	    {"'vtep': '10.99.0.3'", "'vtpe': '10.99.0.3'",
	     "nodes[2].vtpe: unknown key; did you mean 'vtep'?"},
	    {", 'vtep': '10.99.0.3'", "", "nodes[2].vtep: missing; add 'vtep': '...'"},
	    {"'name': 'host3', ", "", "nodes[2].name: missing; add 'name': '...'"},
	    {"'name': 'host3'", "'name': 'host1'",
	     "nodes[2].name: 'host1' is already the name of nodes[0]; rename one"},
	    {"'name': 'host3'", "'name': ''", "nodes[2].name: '' is not a name; use letters"},
	    {"'name': 'host3'", "'name': '-a'", "nodes[2].name: '-a' is not a name"},
	    {"'name': 'host3'",
	     "'name': 'a123456789b123456789c123456789d123456789e123456789f1234567890123'",
	     "nodes[2].name: 'a123456789b123456789c123456789d123456789e123...' has 64 characters; "
	     "a name has at most 63"},
	    {"10.99.0.3", "10.99.0.2",
	     "nodes[2].vtep: 10.99.0.2 is already used by nodes[1].vtep; use another address"},
	    {"10.99.0.3", "198.51.100.1",
	     "nodes[2].vtep: 198.51.100.1 is already used by nodes[0].addresses[1]"},
	    {"['198.51.100.2']", "['198.51.100.2', '198.51.100.2']",
	     "nodes[1].addresses[1]: 198.51.100.2 is already used by nodes[1].addresses[0]"},
	    {"['198.51.100.2']", "['10.99.0.2', '10.99.0.2']",
	     "nodes[1].addresses[1]: 10.99.0.2 is already used by nodes[1].vtep"},
	    {"['198.51.100.2']", "'198.51.100.2'", "nodes[1].addresses: is a string; must be an"},
	    {"'up'", "'gone'", "nodes[1].state: 'gone' is not known here; use one of 'up', 'drain', 'down'"},
	    {"'up'", "false", "nodes[1].state: is true or false; must be a string"},
	    {"1400", "500", "nodes[1].mtu: 500 is not an uplink's MTU; use 626 to 65535"},
	    {"['198.51.100.2']", "[[]]", "nodes[1].addresses[0]: is an array; must be a string"},
	};

	(void)state;
	check_faults(faults, COUNT(faults));
}

static void address_faults(void **state)
{
	static const struct fault faults[] = {
	    {"'10.99.0.3'", "'0.1.2.3'",
	     "nodes[2].vtep: 0.1.2.3 is within 0.0.0.0/8, which no node or task has; use a "
	     "unicast"},
	    {"'10.99.0.3'", "'127.0.0.1'", "nodes[2].vtep: 127.0.0.1 is a loopback address"},
	    {"'10.99.0.3'", "'224.0.0.1'", "nodes[2].vtep: 224.0.0.1 is a multicast address"},
	    {"'10.99.0.3'", "'239.255.255.255'", "nodes[2].vtep: 239.255.255.255 is a multicast"},
	    {"'10.99.0.3'", "'255.255.255.255'", "nodes[2].vtep: 255.255.255.255 is the broadcast"},
	    {"'10.99.0.3'", "'2001:db8::1'",
	     "nodes[2].vtep: is IPv6, unlike that of node"},
	    {"'10.99.0.3'", "'::ffff:10.0.0.1'", "nodes[2].vtep: '::ffff:10.0.0.1' is link-local, multicast or"},
	    {"'10.99.0.3'", "'246.0.0.1'", "nodes[2].vtep: 246.0.0.0/8 is reserved"},
	    {"'10.99.0.3'", "'10.99.0'", "nodes[2].vtep: '10.99.0' is not an IPv4 address; write"},
	    {"'10.99.0.3'", "'10.99.0.03'", "nodes[2].vtep: '10.99.0.03' is not an IPv4 address"},
	    {"'10.99.0.3'", "'10.99.0.256'", "nodes[2].vtep: '10.99.0.256' is not an IPv4 address"},
	    {"'10.99.0.3'", "'10.99.0.3/24'", "nodes[2].vtep: '10.99.0.3/24' is not an IPv4"},
	    {"'10.99.0.3'", "' 10.99.0.3'", "nodes[2].vtep: ' 10.99.0.3' is not an IPv4 address"},
	    {"'10.99.0.3'", "'host3'", "nodes[2].vtep: 'host3' is not an IPv4 address"},
	    {"'10.99.0.3'", "''", "nodes[2].vtep: '' is not an IPv4 address"},
	    {"'10.1.1.2'", "'0x0a010102'",
	     "services[0].backends[0].address: '0x0a010102' is not an IPv4 address"},
	    {"'10.1.1.1'", "'224.0.0.5'",
	     "services[0].backends[0].gateway: 224.0.0.5 is a multicast address"},
	    {"'10.1.1.1'", "'10.1.1.2'",
	     "services[0].backends[0].gateway: is the task's own address; give its next hop"},
	};

	(void)state;
	check_faults(faults, COUNT(faults));
}

static void service_faults(void **state)
{
	static const struct fault faults[] = {
	    {"'ring_size'", "'ringsize'",
	     "services[0].ringsize: unknown key; did you mean 'ring_size'?"},
	    {"'name': 'web', ", "", "services[0].name: missing; add 'name': '...'"},
	    {"'name': 'db.2_x-y'", "'name': 'web'",
	     "services[1].name: 'web' is already the name of services[0]; rename one"},
	    {"'name': 'db.2_x-y'", "'name': 'd/b'", "services[1].name: 'd/b' is not a name"},
	    {"'dsr'", "'DSR'",
	     "services[0].return: 'DSR' is not valid; use one of symmetric, dsr"},
	    {"'target': 1}],", "'target': 1, 'protocol': 'udp'}], 'rate': 5,",
	     "services[1]: rate acts on TCP SYNs, and the service publishes no TCP port"},
	    {"'dsr'", "false", "services[0].return: is true or false; must be a string"},
	    {"1031", "0",
	     "services[0].ring_size: 0 is not a ring size; use 1 to 655373, 1 or an odd"},
	    {"1031", "2",
	     "services[0].ring_size: 2 is not 1 or an odd prime; use 3, or leave it out"},
	    {"1031", "9", "services[0].ring_size: 9 is not 1 or an odd prime; use 11"},
	    {"1031", "65536", "services[0].ring_size: 65536 is not 1 or an odd prime; use 65537"},
	    {"1031", "655372",
	     "services[0].ring_size: 655372 is not 1 or an odd prime; use 655373"},
	    {"1031", "655374", "services[0].ring_size: 655374 is not a ring size; use 1 to 655373"},
	    {"1031", "-3", "services[0].ring_size: -3 is not a ring size"},
	    {"[{'published': 65535, 'target': 1}]", "[]",
	     "services[1].ports: has 0 entries; needs at least 1"},
	    {"'ports': [{'published': 65535, 'target': 1}],", "",
	     "services[1].ports: missing; add 'ports': [...]"},
	    {"{'published': 65535, 'target': 1}", "65535",
	     "services[1].ports[0]: is a whole number; must be an object"},
	    {"'published': 65535, ", "",
	     "services[1].ports[0].published: missing; add 'published': NUMBER"},
	    {"'published': 65535", "'published': 0",
	     "services[1].ports[0].published: 0 is not a port; use 1 to 65535"},
	    {"'published': 65535", "'published': 65536",
	     "services[1].ports[0].published: 65536 is not a port; use 1 to 65535"},
	    {"'published': 65535", "'published': -1",
	     "services[1].ports[0].published: -1 is not a port; use 1 to 65535"},
	    {"'published': 65535", "'published': 80.5",
	     "services[1].ports[0].published: 80.5 has a fraction or exponent; use a whole number "
	     "from 1 to 65535"},
	    {"'published': 65535", "'published': '80'",
	     "services[1].ports[0].published: is a string; must be a whole number"},
	    {"'target': 1}", "'target': 0}",
	     "services[1].ports[0].target: 0 is not a port; use 1 to 65535"},
	    {"'udp'", "'sctp'",
	     "services[0].ports[1].protocol: 'sctp' is not known here; use one of 'tcp', 'udp'"},
	    {"'udp'", "'tcp'",
	     "services[0].ports[1]: published port 8000/tcp is already used by service 'web' "
	     "(services[0]); publish another"},
	    {"'published': 65535", "'published': 8000",
	     "services[1].ports[0]: published port 8000/tcp is already used by service 'web' "
	     "(services[0]); publish another"},
	    {"{'published': 65535, 'target': 1}",
	     "{'published': 8000, 'target': 1, 'protocol': 'udp'}",
	     "services[1].ports[0]: published port 8000/udp is already used by service 'web'"},
	    {"'target': 1}", "'traget': 1}",
	     "services[1].ports[0].traget: unknown key; did you mean 'target'?"},
	};

	(void)state;
	check_faults(faults, COUNT(faults));
}

static void backend_faults(void **state)
{
	static const struct fault faults[] = {
	    {"'weight': 65535", "'wieght': 65535",
	     "services[0].backends[1].wieght: unknown key; did you mean 'weight'?"},
	    {"'weight': 65535", "'weight': 0",
	     "services[0].backends[1].weight: 0 is not a weight; use 1 to 65535 (and state 'drain' "
	     "for no new flows)"},
	    {"'weight': 65535", "'weight': 65536",
	     "services[0].backends[1].weight: 65536 is not a weight; use 1 to 65535"},
	    {"'drain'", "'draining'",
	     "services[0].backends[1].state: 'draining' is not known here; use one of 'active', "
	     "'drain', 'down'"},
	    {"{'node': 'host2', 'address': '10.1.2.2', 'w",
	     "{'node': 'hsot2', 'address': '10.1.2.2', 'w",
	     "services[0].backends[1].node: no node is called 'hsot2'; nodes are host1, host2, "
	     "host3"},
	    {"{'node': 'host2', 'address': '10.1.2.2', 'w", "{'address': '10.1.2.2', 'w",
	     "services[0].backends[1].node: missing, unlike in backends[0]; a service has either servers"},
	    {"'address': '10.1.2.2', ", "",
	     "services[0].backends[1].address: missing; add 'address': '...'"},
	    {"'interface': 'veth-web1', ", "",
	     "services[0].backends[0].interface: missing; the task runs on this node ('host1')"},
	    {"'down'", "'drain'",
	     "services[1].backends[0].interface: missing; the task runs on this node ('host1')"},
	    {"'veth-web1'", "'0123456789abcdef'",
	     "services[0].backends[0].interface: '0123456789abcdef' is too long; an interface's"},
	    {"'veth-web1'", "'a/b'",
	     "services[0].backends[0].interface: 'a/b' is not an interface"},
	    {"'veth-web1'", "'a b'",
	     "services[0].backends[0].interface: 'a b' is not an interface"},
	    {"'veth-web1'", "''", "services[0].backends[0].interface: '' is empty"},
	    {"'veth-web1'", "'..'", "services[0].backends[0].interface: '..' is not an interface"},
	    {"02:42:0A:01:01:02", "03:42:0a:01:01:02",
	     "services[0].backends[0].mac: 03:42:0a:01:01:02 is a multicast address; use a "
	     "unicast"},
	    {"02:42:0A:01:01:02", "00:00:00:00:00:00",
	     "services[0].backends[0].mac: 00:00:00:00:00:00 is all zero; use the MAC of the "
	     "task's"},
	    {"02:42:0A:01:01:02", "0a:1f:00:00:00:01",
	     "services[0].backends[0].mac: 0a:1f:00:00:00:01 is reserved: the mesh itself uses"},
	    {"02:42:0A:01:01:02", "0A:20:00:00:00:01",
	     "services[0].backends[0].mac: 0A:20:00:00:00:01 is reserved: the mesh itself uses"},
	    {"02:42:0A:01:01:02", "02:42:0a:01:01",
	     "services[0].backends[0].mac: '02:42:0a:01:01' is"},
	    {"02:42:0A:01:01:02", "02-42-0a-01-01-02",
	     "services[0].backends[0].mac: '02-42-0a-01-01-02' is not a MAC address; write six"},
	    {"02:42:0A:01:01:02", "02:42:0a:01:01:0g",
	     "services[0].backends[0].mac: '02:42:0a:01:01:0g' is not a MAC address"},
	    {"'10.1.2.2', 'weight'", "'10.1.1.2', 'weight'",
	     "services[0].backends[1].address: 10.1.1.2 is already a backend of this service "
	     "(services[0].backends[0]); remove one"},
	    {"{'node': 'host2', 'address': '10.1.2.2'}", "{'node': 'host3', 'address': '10.1.2.2'}",
	     "services[1].backends[1].node: 10.1.2.2 runs on another node "
	     "(services[0].backends[1]); "
	     "a task runs on one node"},
	    {"{'node': 'host2', 'address': '10.1.2.2'}",
	     "{'node': 'host2', 'address': '10.1.2.2', 'mac': '02:00:00:00:00:01'}",
	     "services[1].backends[1].mac: 10.1.2.2 has another MAC (services[0].backends[1]); "
	     "give"},
	    {"{'node': 'host2', 'address': '10.1.2.2'}",
	     "{'node': 'host2', 'address': '10.1.2.3', 'mac': '02:42:0a:01:02:02'}",
	     "services[1].backends[1].mac: 10.1.2.3 has the same MAC as another task "
	     "(services[0].backends[1]); give each task its own"},
	    {"{'node': 'host2', 'address': '10.1.2.2'}",
	     "{'node': 'host1', 'address': '10.1.1.2', 'interface': 'veth-web2'}",
	     "services[1].backends[1].interface: 10.1.1.2 has another interface "
	     "(services[0].backends[0]); give one interface"},
	    {"{'node': 'host2', 'address': '10.1.2.2'}",
	     "{'node': 'host1', 'address': '10.1.1.2', 'interface': 'veth-web1', 'gateway': "
	     "'10.9.9.9'}",
	     "services[1].backends[1].gateway: 10.1.1.2 has another gateway "
	     "(services[0].backends[0]); give one gateway"},
	};

	(void)state;
	check_faults(faults, COUNT(faults));
}

/* The first contradiction in the file is named, not the first one in sorted order. */
static void names_first_duplicate(void **state)
{
	static const struct fault faults[] = {
	    {"{'published': 65535, 'target': 1}",
	     "{'published': 9, 'target': 1}, {'published': 9, 'target': 1},"
	     "{'published': 5, 'target': 1}, {'published': 5, 'target': 1},"
	     "{'published': 9, 'target': 1}",
	     "services[1].ports[1]: published port 9/tcp is already used by service 'db.2_x-y' "
	     "(services[1])"},
	};

	(void)state;
	check_faults(faults, COUNT(faults));
}

static void allow_faults(void **state)
{
	static const struct fault faults[] = {
	    {"'name': 'web'", "'name': 'web', 'addresses': '198.51.100.1'", "services[0].addresses: is a string"},
	    {"'name': 'web'", "'name': 'web', 'addresses': ['web']", "services[0].addresses: 'web' is not valid"},
	    {"'name': 'web'", "'name': 'web', 'addresses': ['203.0.113.77']",
	     "services[0].addresses: no node answers at 203.0.113.77; add it to vips"},
	    {"'name': 'web'", "'name': 'web', 'allow': []", "services[0].allow: "},
	    {"'name': 'web'", "'name': 'web', 'allow': [7, '10.0.0.0/8']",
	     "services[0].allow[0]: "},
	    {"'name': 'web'", "'name': 'web', 'allow': ['10.0.0.0/8', 'all']",
	     "services[0].allow[1]: 'all' is not an IPv4"},
	};

	(void)state;
	check_faults(faults, sizeof(faults) / sizeof(faults[0]));
}

#define FILE6(node, services) \
	"{'nodes': [{'name': 'a', 'vtep': '10.0.0.1'" node "}], 'services': [" services "]}"
#define HAS6 ", 'addresses': ['2001:db8::1', '10.0.0.1', '2001:db8::2']"
#define SERVICE6(name, keys, backends) "{'name': '" name "', " keys "'ports': [{'published': 80}], 'backends': [" backends "]}"
#define TASK6(host, keys) "{'node': 'a', 'address': '10.1.0." host "', 'interface': 'v" host "'" keys "}"
#define ONLY6 "'families': ['ipv6'], "
#define AT6(host) "'addresses': ['2001:db8::" host "'], "
#define ADDRESS6 ", 'address6': 'fd00::2'"

static void ipv6_faults(void **state)
{
	static const struct fault faults[] = {
	    {"", FILE6(", 'addresses': ['2001:db8::1', '2001:DB8:0::1']", ""),
	     "nodes[0].addresses: 2001:db8::1 is already used by nodes[0].addresses; use another"},
	    {"", "{'vips': ['192.0.2.1', '2001:db8::2'], 'nodes': [{'name': 'a', 'vtep': '10.0.0.1'" HAS6 "}], 'services': []}",
	     "vips: 2001:db8::2 is already used by nodes[0].addresses;"},
	    {"", FILE6("", SERVICE6("s", ONLY6, "")), "services[0]: is published in IPv6, but no node has an IPv6 address; add"},
	    {"", FILE6(HAS6, SERVICE6("s", AT6("3"), "")), "services[0].addresses: no node answers at 2001:db8::3; add"},
	    {"", FILE6(HAS6 ", 'mtu': 1329", SERVICE6("s", ONLY6, TASK6("2", ""))),
	     "nodes[0].mtu: 1329 is too small for IPv6, in which services[0] is published; raise it to 1330"},
	    {"", FILE6(HAS6, SERVICE6("s", ONLY6, "") "," SERVICE6("t", "'families': ['ipv4', 'ipv6'], ", "")),
	     "services[1].ports[0]: published port 80/tcp is already used by service 's'"},
	    {"", FILE6(HAS6, SERVICE6("s", AT6("1"), "") "," SERVICE6("t", AT6("1"), "")),
	     "services[1].ports[0]: published port 80/tcp is already used by service 's'"},
	    {"", FILE6(HAS6, SERVICE6("s", ONLY6, TASK6("2", ADDRESS6) "," TASK6("3", ADDRESS6))),
	     "services[0].backends[1].address6: 10.1.0.3 has the same address6 as another task"},
	    {"", FILE6(HAS6, SERVICE6("s", ONLY6, TASK6("2", ADDRESS6)) "," SERVICE6("t", "", TASK6("2", ""))),
	     "services[1].backends[0].address6: 10.1.0.2 has another address6, or none"},
	};

	(void)state;
	check_faults(faults, COUNT(faults));
}

static void families_and_addresses_share_a_port(void **state)
{
	char *json = quoted(FILE6(HAS6 ", 'mtu': 1330",
				  SERVICE6("s", "", TASK6("2", ADDRESS6)) "," SERVICE6("t", ONLY6, TASK6("2", ADDRESS6)) ","
				  SERVICE6("u", AT6("1"), "") "," SERVICE6("v", AT6("2"), "") ","
				  SERVICE6("w", AT6("3") "'announce': 'arp', ", "")));
	struct error error = {0};
	struct mesh *mesh = NULL;

	(void)state;
	if (parse(json, strlen(json), &mesh, &error))
		fail_msg("%s", error.message);
	mesh_free(mesh);
	free(json);
}

static void too_many_announced_addresses(void **state)
{
	char services[16384] = "{'node': 'a', 'uplink': 'eth0', 'key': '000102030405060708090a0b0c0d0e0f', "
			       "'nodes': [{'name': 'a', 'vtep': '10.0.0.1'}], 'services': [";
	const struct fault fault = {"", services,
				    "services[32].addresses: the services would announce more than 256"};

	(void)state;
	for (int i = 0; i <= 32; i++) {
		sprintf(strchr(services, 0), "{'name': 's%d', 'announce': 'route', 'addresses': [", i);
		for (int a = 1; a <= 8; a++)
			sprintf(strchr(services, 0), "'198.18.%d.%d'%s", i, a, a < 8 ? "," : "");
		sprintf(strchr(services, 0), "], 'ports': [{'published': 80, 'target': 80}], 'backends': []},");
	}
	strcpy(strrchr(services, ','), "]}");
	check_faults(&fault, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(syntax_faults),         cmocka_unit_test(top_faults),
	    cmocka_unit_test(node_faults),           cmocka_unit_test(address_faults),
	    cmocka_unit_test(service_faults),        cmocka_unit_test(backend_faults),
	    cmocka_unit_test(too_many_announced_addresses),
	    cmocka_unit_test(ipv6_faults),           cmocka_unit_test(families_and_addresses_share_a_port),
	    cmocka_unit_test(names_first_duplicate), cmocka_unit_test(allow_faults),
	};

	signal(SIGPIPE, SIG_IGN);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
