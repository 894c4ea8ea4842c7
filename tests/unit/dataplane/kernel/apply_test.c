/* SPDX-License-Identifier: BSD-2-Clause */
/* What a mesh turns into: the tables' entries, and the order in which they change. */
#include "tests/unit/dataplane/kernel/recorded_mesh.h"

static void test_config(void **state)
{
	static const uint8_t key[] = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16};
	const struct lb_config *c = config();

	(void)state;
	apply();
	assert_int_equal(c->vtep_be, BE32(VTEP(0)));
	assert_int_equal(c->tunnel_be, BE32(VTEP(0)));
	assert_memory_equal(&c->vni_be, "\0\x10\0\0", 4); /* RFC 7348 figure 1: VNI, reserved */
	assert_memory_equal(&c->vxlan_port_be, "\x12\xb5", 2); /* 4789 */
	assert_int_equal(c->uplink_mtu, 1500);
	assert_int_equal(c->inner_mtu, 1450); /* RFC 7348 section 5: 50 bytes */
	assert_int_equal(config()->flags, 0);
	assert_int_equal(c->addrs_be[0], BE32(VTEP(0)));
	assert_int_equal(c->addrs_be[1], BE32(NODE(0)));
	for (int i = 2; i < LB_ADDRS_MAX; i++) /* the rest names nobody else */
		assert_int_equal(c->addrs_be[i], BE32(VTEP(0)));
	assert_memory_equal(c->key, key, sizeof(key));
	assert_int_equal(c->uplink_ifindex, 2);
	assert_int_equal(c->is_watched, 0);
}

/* In ticks of 256 jiffies: TIME-WAIT's minute, five SYN retransmissions, and UDP's three
 * minutes. */
static void test_timeouts(void **state)
{
	static const struct {
		unsigned int hz, minute;
	} clocks[] = {{100, 23}, {250, 58}, {300, 70}, {1000, 234}, {0, 58}};

	for (size_t i = 0; i < sizeof(clocks) / sizeof(clocks[0]); i++) {
		teardown(state);
		setup(state);
		dp->hz = clocks[i].hz;
		if (!clocks[i].hz) { /* the kernel did not say */
			teardown(state);
			recorded.hz = 0;
			assert_int_equal(start_with(NULL), 0);
		}
		apply();
		assert_int_equal(config()->ticks_closed, clocks[i].minute);
		assert_int_equal(config()->ticks_new, clocks[i].minute);
		assert_int_equal(config()->ticks_udp, 3 * clocks[i].minute);
	}
}

static void test_flags(void **state)
{
	(void)state;
	recorded.uplink.virtual_link = true;
	apply();
	assert_int_equal(config()->flags, LB_CONFIG_TX_REDIRECT);
	recorded.uplink.virtual_link = false;
	recorded.mode = XDP_ATTACH_NONE;
	recorded.uplink.ifindex = 3; /* made anew: it gets its programs again */
	apply();
	assert_int_equal(config()->flags, LB_CONFIG_TC_ALONE);
	assert_int_equal(config()->uplink_ifindex, 3);
	recorded.interfaces = (struct interfaces){{{9, 0}}, 1};
	apply();
	assert_int_equal(config()->flags,
			 LB_CONFIG_TC_ALONE | LB_CONFIG_ROUTES);
}

/* A task's own link is no way in for clients, whatever address it has. */
static void test_other_ways_in(void **state)
{
	(void)state;
	recorded.interfaces = (struct interfaces){{{9, 0}, {LINK + 1, 0}, {LINK + 2, 0}}, 3};
	apply();
	assert_int_equal(dp->others.count, 2);
	assert_int_equal(dp->others.at[0].ifindex, 9);
	assert_int_equal(dp->others.at[1].ifindex, LINK + 2);
	assert_non_null(strstr(recorded.log, "other ways in: 9 102 and cutter 8\n"));
	apply();
	assert_null(strstr(recorded.log, "other ways in")); /* nothing is new */
	recorded.cutter = (struct cutter){17, 18};
	apply();
	assert_non_null(strstr(recorded.log, "and cutter 18\n"));
	assert_int_equal(recorded.cutters.out, 17);
	assert_int_equal(recorded.cutters.in, 18);
	recorded.interfaces.count = 1;
	apply();
	assert_non_null(strstr(recorded.log, "other ways in: 9 and cutter 18\n"));
}

static void test_many_addresses(void **state)
{
	const struct lb_config *c = config();

	(void)state;
	told.mesh.tunnel = ADDR(IP4(10, 0, 7, 7));
	for (uint32_t i = 0; i < LB_ADDRS_MAX; i++)
		told.addresses[i] = ADDR(NODE(i));
	told.addresses[3] = told.mesh.tunnel; /* named already */
	told.mesh.address_count = LB_ADDRS_MAX;
	apply();
	assert_int_equal(c->tunnel_be, told.mesh.tunnel.s_addr);
	assert_int_equal(c->vtep_be, BE32(VTEP(0)));
	assert_int_equal(c->addrs_be[0], told.mesh.tunnel.s_addr);
	assert_int_equal(c->addrs_be[3], BE32(NODE(2)));
	assert_int_equal(c->addrs_be[4], BE32(NODE(4)));
	assert_int_equal(c->addrs_be[7], BE32(NODE(7)));
	assert_false(c->flags & LB_CONFIG_MORE_ADDRS);
	told.addresses[3] = ADDR(NODE(3));
	apply();
	assert_int_equal(c->addrs_be[7], BE32(NODE(6)));
	assert_true(c->flags & LB_CONFIG_MORE_ADDRS);
}

static void test_order(void **state)
{
	(void)state;
	told.service.backend_count = 2;
	told.backends[1] = elsewhere(1);
	apply();
	assert_string_equal(recorded.log, "forwarding of up0 written\n"
					  "other ways in: and cutter 8\n"
					  "config, MTU 1500\n"
					  "5 ways in\n"
					  "tasks 10.0.0.1\n"
					  "next hop to 10.9.0.11\n"
					  "next hop to 10.9.0.12\n"
					  "overlay networks' next hops\n"
					  "overlay networks' next hops\n"
					  "task's link 101 has fl_task\n"
					  "169.254.255.42 on 101\n"
					  "tunnel port 4789\n"
					  "service at 8000\n"
					  "other ports closed\n"
					  "tasks 10.0.0.1\n"
					  "reserved ports written\n");
	/* Another task takes over: it is there before the service names it, the old one until
	 * after. */
	told.backends[0] = task(2, DP_ACTIVE);
	apply();
	assert_string_equal(recorded.log, "config, MTU 1500\n"
					  "5 ways in\n"
					  "tasks 10.0.0.2 10.0.0.1\n"
					  "task's link 102 has fl_task\n"
					  "169.254.255.42 on 102\n"
					  "service at 8000\n"
					  "other ports closed\n"
					  "tasks 10.0.0.2\n");
	assert_int_equal(applied.services, 1);
	assert_int_equal(applied.ports, 1);
	assert_int_equal(applied.backends, 2);
	assert_int_equal(applied.generations, 1);
	assert_true(applied.slots_moved > 0);
	/* And what is as it was is not written. */
	apply();
	assert_null(strstr(recorded.log, "service at"));
	assert_int_equal(applied.generations, 0);
	assert_int_equal(applied.slots_moved, 0);
}

static uint32_t looks, to[4];
static void look(void)
{
	const struct lb_verdict v = verdict_on(TCP_SYN);

	looks++;
	if (v.action != LB_DELIVER || v.ifindex < LINK + 1 || v.ifindex > LINK + 2)
		fail_msg("a client met neither the old nor the new task after:\n%s", recorded.log);
	to[v.ifindex - LINK]++;
}

static void test_never_between(void **state)
{
	(void)state;
	apply();
	recorded.look = look;
	looks = to[1] = to[2] = 0;
	told.backends[0] = task(2, DP_ACTIVE);
	apply();
	assert_true(looks > 5 && to[1] && to[2]);
	look();
	assert_int_equal(verdict_on(TCP_SYN).ifindex, LINK + 2);
}

/* The node's tables say which tasks take no more connections. */
static void test_draining(void **state)
{
	(void)state;
	told.service.backend_count = 2;
	told.backends[1] = task(2, DP_DRAIN);
	told.tasks[0] = task(3, DP_DOWN);
	told.tasks[1] = task(1, DP_ACTIVE);
	told.mesh.task_count = 2;
	apply();
	assert_false(task_at(TASK(1))->drains);
	assert_true(task_at(TASK(2))->drains);
	assert_int_equal(task_at(TASK(2))->ifindex, LINK + 2);
	assert_true(task_at(TASK(3))->drains); /* ended: what comes for it is others' */
	assert_int_equal(task_at(TASK(3))->ifindex, 0);
	assert_memory_equal(task_at(TASK(3))->mac, told.tasks[0].mac, 6);
	assert_null(strstr(recorded.log, "103")); /* nothing hangs on its link */
	for (uint16_t i = 0; i < 50; i++) /* and the one that drains gets no new connection */
		assert_int_equal(verdict_on(TCP_SYN).ifindex, LINK + 1);
	/* What the node says of its own task counts, not what the service still says. */
	told.tasks[1].state = DP_DRAIN;
	apply();
	assert_true(task_at(TASK(1))->drains);
}

static void test_task(void **state)
{
	const struct lb_task *t;

	(void)state;
	apply();
	t = task_at(TASK(1));
	assert_int_equal(t->ifindex, LINK + 1);
	assert_memory_equal(t->mac, told.backends[0].mac, 6);
	assert_memory_equal(t->gateway_mac, "\2\0\0\xfe\0\0", 6); /* the host's side of the link */
	assert_int_equal(t->gateway_be, BE32(TASK(254)));
	assert_int_equal(t->mtu, 1450);
	assert_int_equal(dp->orphans.count, 1);
}

/* Between nodes goes what the smaller uplink and the route carry, less the tunnel's 50 bytes. */
static void test_paths(void **state)
{
	(void)state;
	told.peer_mtus[0] = 1300;
	told.peer_mtus[1] = 9000;
	apply();
	assert_true(config()->flags & LB_CONFIG_PATHS);
	assert_non_null(strstr(recorded.log, "way to 10.9.0.11 carries 1250\n"));
	assert_null(strstr(recorded.log, "way to 10.9.0.12"));
	recorded.hops[1].route_mtu = 1400;
	recorded_forget();
	dataplane_xdp.work(dp);
	assert_string_equal(recorded.log, "next hop to 10.9.0.11\n"
					  "next hop to 10.9.0.12\n"
					  "way to 10.9.0.12 carries 1350\n");
	recorded.hops[0].route_mtu = 200; /* none is that narrow */
	recorded.hops[1].route_mtu = 0;
	recorded_forget();
	dataplane_xdp.work(dp);
	assert_string_equal(recorded.log, "next hop to 10.9.0.11\n"
					  "way to 10.9.0.11 carries 576\n"
					  "next hop to 10.9.0.12\n"
					  "way to 10.9.0.12 carries all\n");
	recorded.hops[0].route_mtu = 1500;
	told.peer_mtus[0] = 1500;
	apply();
	assert_non_null(strstr(recorded.log, "way to 10.9.0.11 carries all\n"));
	assert_false(config()->flags & LB_CONFIG_PATHS);
	assert_int_equal(config()->uplink_mtu, 1500);
}

/* The entry's template has the next hop's Ethernet address as soon as the kernel knows it. */
static void test_next_hops(void **state)
{
	struct lb_verdict v;

	(void)state;
	told.backends[0] = elsewhere(1);
	recorded.hops[0].known = false;
	apply();
	assert_int_equal(verdict_on(TCP_SYN).reason, LB_REASON_ENTRY_UNRESOLVED);
	recorded.hops[0].known = true;
	recorded_forget();
	assert_false(dataplane_xdp.work(dp));
	assert_non_null(strstr(recorded.log, "overlay networks' next hops"));
	v = verdict_on(TCP_SYN);
	assert_int_equal(v.action, LB_ENCAP);
	assert_memory_equal(v.template->t.dst, "\2\0\0\0\1\0", 6);
	assert_memory_equal(v.template->t.src, recorded.uplink.mac, 6);
	recorded_forget();
	dataplane_xdp.work(dp);
	assert_null(strstr(recorded.log, "overlay"));
}

/* Where tunnels may come from, besides the ways in. */
static void test_ways_in(void **state)
{
	const struct lb_tables *t = &dp->maps.tables;
	uint32_t found = 0;

	(void)state;
	told.vias[2] =
	    (struct lb_via){BE32(NODE(0)), BE32(VTEP(2))}; /* a virtual IP, also this node's */
	told.vias[3] = (struct lb_via){BE32(VTEP(2)), BE32(VTEP(2))};
	told.mesh.via_count = 4;
	apply();
	for (uint32_t i = 1; i < LB_VIAS_MAX; i++) {
		const struct lb_via *via = &t->vias[i];

		if (via->addr_be && via->addr_be == via->vtep_be)
			found |= 1U << (via->addr_be == BE32(VTEP(1))   ? 0
					: via->addr_be == BE32(VTEP(2)) ? 1
					: via->addr_be == BE32(NODE(1)) ? 2
									: 3);
	}
	assert_int_equal(found, 7); /* both VTEPs, and the other node's address; never its own */
	told.mesh.via_count = 2;
	recorded.look = NULL;
}

/* Where there is no room for all, nodes' VTEPs matter most. */
static void test_little_room_for_ways(void **state)
{
	enum { MANY = 70 };
	static struct lb_via vias[MANY];

	teardown(state);
	recorded_reset();
	recorded.sizes.index_buckets = 16; /* 128 entries */
	assert_int_equal(start_with(NULL), 0);
	for (uint32_t i = 0; i < MANY; i++)
		vias[i] = (struct lb_via){BE32(IP4(10, 1, 0, i)), BE32(VTEP(1))};
	told.mesh.vias = vias;
	told.mesh.via_count = MANY;
	told.mesh.service_count = 0;
	error = (struct error){0};
	(void)xdp_apply(dp, &told.mesh, &applied, &error);
	if (strstr(recorded.log, "142 ways in: no room\n"))
		assert_non_null(strstr(recorded.log, "142 ways in: no room\n72 ways in"));
	else
		fail_msg("there was room:\n%s", recorded.log);
}

static void test_ports(void **state)
{
	struct lb_port port;

	(void)state;
	apply();
	port = port_of(WEB, false);
	assert_true(port.ring);
	assert_int_equal(port.target_port_be, htons(80));
	assert_int_equal(port.flags, 0);
	assert_int_equal(port_of(WEB, true).ring, 0);
	told.port.protocol = IPPROTO_UDP;
	told.port.target = 53;
	told.service.balancing.dsr = true;
	apply();
	assert_int_equal(port_of(WEB, false).ring, 0);
	assert_true(port_of(WEB, true).ring);
	assert_int_equal(port_of(WEB, true).target_port_be, htons(53));
	assert_int_equal(port_of(WEB, true).flags, LB_PORT_DSR);
	told.mesh.service_count = 0;
	apply();
	assert_int_equal(port_of(WEB, true).ring, 0);
}

/* fairlead-dpdk takes what is for no task of this node, and nothing else. */
static void test_steering(void **state)
{
	const struct xdp_hooks hooks = {.steer = true};

	teardown(state);
	recorded_reset();
	recorded.links[0] = "a";
	assert_int_equal(start_with(&hooks), 0);
	told.service.backend_count = 2;
	told.backends[1] = elsewhere(1);
	apply();
	assert_int_equal(port_of(WEB, false).flags, 0);
	told.backends[0].state = DP_DRAIN;
	apply();
	assert_int_equal(port_of(WEB, false).flags, 0);
	told.backends[0].state = DP_DOWN;
	apply();
	assert_int_equal(port_of(WEB, false).flags, LB_PORT_STEER);
	teardown(state);
	assert_int_equal(start_with(NULL), 0);
	apply();
	assert_int_equal(port_of(WEB, false).flags, 0); /* nobody would take it */
}

/* The leader's ring keeps its number, however often the service is written. */
static void test_given_ring(void **state)
{
	uint16_t second[] = {1};
	const struct ring_backend names[] = {{ring_name((uint8_t[]){2, 0, 0, 0, 9, 1}, 6), 1},
					     {ring_name((uint8_t[]){2, 0, 0, 0, 9, 2}, 6), 1}};
	const struct tables_given given = {4, 1, second, ring_checksum(names, second, 1)};
	const struct lb_tables *t = &dp->maps.tables;
	uint32_t ring;

	(void)state;
	told.service.backend_count = 2;
	told.backends[1] = task(2, DP_ACTIVE);
	told.service.given = &given;
	apply();
	ring = port_of(WEB, false).ring;
	assert_int_equal(t->rings[ring].generation, 4);
	assert_int_equal(verdict_on(TCP_SYN).ifindex, LINK + 2);
	told.service.balancing.dsr = true; /* something new */
	apply();
	assert_int_equal(t->rings[port_of(WEB, false).ring].generation, 4);
	assert_non_null(
	    strstr(recorded.log, "fl_task\n169.254.255.42 on 102\nservice at 8000\nother"));
}

static void test_what_does_not_fit(void **state)
{
	static struct dp_backend many[2000];

	(void)state;
	apply();
	for (uint32_t i = 0; i < 2000; i++) {
		many[i] = elsewhere(1);
		many[i].mac[3] = (uint8_t)(i >> 8);
		many[i].mac[4] = (uint8_t)i;
	}
	told.service.backends = many;
	told.service.backend_count = 2000;
	refused(-ENOSPC, "service web does not fit into the tables; raise limits.");
	assert_int_equal(verdict_on(TCP_SYN).ifindex, LINK + 1); /* as it was */
	many[1] = many[0];                                       /* twice the same */
	told.service.backend_count = 2;
	refused(-EINVAL, "service web: its backends or its ring contradict themselves");
	tell();
	apply();
	assert_non_null(strstr(recorded.log, "service at 8000")); /* written again, to be sure */
}

/* What the tables say of the services must not change when there is no room for their tasks. */
static void test_too_many_tasks(void **state)
{
	static struct dp_backend many[2000]; /* the recorded machine's index has 1,024 places */

	(void)state;
	apply();
	for (uint32_t i = 0; i < 2000; i++) {
		many[i] = task(2, DP_ACTIVE);
		many[i].address = ADDR(IP4(10, 1, 0, 0) + i);
	}
	told.mesh.tasks = many;
	told.mesh.task_count = 2000;
	recorded_forget();
	refused(-ENOSPC, "out of memory or room in the tables");
	assert_null(strstr(recorded.log, "service at"));
	assert_int_equal(verdict_on(TCP_SYN).ifindex, LINK + 1);
}

/* Published ports are not the node's own connections' any more. */
static void test_reserved_ports(void **state)
{
	(void)state;
	apply();
	assert_string_equal(recorded.reserved, "8000");
	apply();
	assert_null(strstr(recorded.log, "reserved"));
	told.port.published = 63;
	apply();
	assert_string_equal(recorded.reserved, "63");
	assert_string_equal(recorded.forwarding, "1\n");
	told.port.published = 64;
	recorded.read_only = "reserved";
	apply(); /* the port is published all the same */
	assert_int_equal(dp->unreserved.code, -EROFS);
	recorded.read_only = NULL;
	apply();
	assert_int_equal(dp->unreserved.code, 0);
	assert_string_equal(recorded.reserved, "64");
	recorded.read_only = "forwarding";
	apply(); /* it is on already */
	strcpy(recorded.forwarding, "0\n");
	refused(-EROFS, "cannot write 1 to /proc/sys/net/ipv4/conf/up0/forwarding");
}

static bool is_kept_out(uint32_t client, uint16_t port)
{
	return verdict_for(client, port, TCP_SYN).reason == LB_REASON_DROP_ACCESS;
}

/* A service's own list, and the node's rules: rows are made once for who has the same. */
static void test_access(void **state)
{
	const struct access_range inside = {IP4(10, 0, 0, 0), IP4(10, 255, 255, 255)};
	struct access_rule rule = {.from = {CLIENT, CLIENT},
				   .number = 1,
				   .port = WEB + 2,
				   .port_last = WEB + 2,
				   .protocol = IPPROTO_TCP,
				   .drop = true};
	struct access_rules rules = {&rule, 1};
	struct dp_service services[3] = {told.service, told.service, told.service};
	struct dp_port ports[3] = {told.port, told.port, told.port};
	uint16_t name;

	(void)state;
	for (uint16_t i = 0; i < 3; i++) {
		services[i].name = (const char *const[]){"a", "b", "c"}[i];
		services[i].ports = &ports[i];
		ports[i].published = (uint16_t)(WEB + i);
	}
	told.mesh.services = services;
	told.mesh.service_count = 3;
	services[0].allowed = services[1].allowed = &inside;
	services[0].allowed_count = services[1].allowed_count = 1;
	apply();
	name = port_of(WEB, false).access;
	assert_int_not_equal(name, 0);
	assert_int_equal(port_of(WEB + 1, false).access, name);
	assert_int_equal(port_of(WEB + 2, false).access, 0);
	assert_true(is_kept_out(CLIENT, WEB) && is_kept_out(CLIENT, WEB + 1));
	assert_false(is_kept_out(CLIENT, WEB + 2) || is_kept_out(IP4(10, 1, 2, 3), WEB));
	assert_false(is_kept_out(NODE(1), WEB)); /* another node passes its own clients on */
	apply();
	assert_int_equal(port_of(WEB, false).access, name);
	told.mesh.rules = &rules;
	apply();
	assert_true(is_kept_out(CLIENT, WEB + 2) && is_kept_out(CLIENT, WEB));
	assert_false(is_kept_out(CLIENT + 1, WEB + 2) || is_kept_out(IP4(10, 1, 2, 3), WEB));
	rule.port = rule.port_last = 0; /* for all ports */
	rule.from = (struct access_range){CLIENT + 1, CLIENT + 1};
	apply();
	assert_false(is_kept_out(CLIENT, WEB + 2));
	assert_true(is_kept_out(CLIENT + 1, WEB + 2));
	rules.count = 0;
	services[0].allowed_count = services[1].allowed_count = 0;
	apply();
	assert_false(is_kept_out(CLIENT, WEB) || is_kept_out(CLIENT + 1, WEB + 2));
	assert_int_equal(port_of(WEB, false).access, 0);
	assert_int_equal(dp->maps.tables.access[0].value, 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
	    TEST(test_config),
	    TEST(test_timeouts),
	    TEST(test_flags),
	    TEST(test_other_ways_in),
	    TEST(test_many_addresses),
	    TEST(test_order),
	    TEST(test_never_between),
	    TEST(test_draining),
	    TEST(test_task),
	    TEST(test_paths),
	    TEST(test_next_hops),
	    TEST(test_ways_in),
	    TEST(test_little_room_for_ways),
	    TEST(test_ports),
	    TEST(test_steering),
	    TEST(test_given_ring),
	    TEST(test_what_does_not_fit),
	    TEST(test_too_many_tasks),
	    TEST(test_reserved_ports),
	    TEST(test_access),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
