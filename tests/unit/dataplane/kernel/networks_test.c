/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Overlay networks: what the kernel has of a list, as a look from outside shows it. networks.c,
 * links.c, spaces.c and overlay_view.c.
 *
 *   network 5000: 10.20.0.1 task1, .2 task2, .3 on node 1, .4 on node 2, .100 virtual
 *   network 5001: 10.20.0.1 on node 1
 */
#include "dataplane/overlay_view.h"
#include "tests/unit/dataplane/kernel/driver_node.h"

enum { VNI = 5000, OTHER = 5001 };
#define AT(n) IP4(10, 20, 0, (n))

static struct in_addr peers[] = {{BE32(NODE_VTEP(1))}, {BE32(NODE_VTEP(2))}};
static const uint8_t gateway[6] = {2, 0, 0, 0xfe, 0, 0xfe}; /* wire.c: the host sides' own */

static struct dp_endpoint endpoints[5];
static struct in_addr members[3];
static struct dp_vip vip;
static struct dp_overlay overlay;
static struct overlay_view *view;

static struct dp_endpoint endpoint(uint32_t vni, uint8_t n, uint32_t vtep, const char *interface)
{
	return (struct dp_endpoint){vni, ADDR(AT(n)), ADDR(vtep), interface, {2, 0, 0, 0, 7, n}, .task = NULL};
}

static void tell(void)
{
	endpoints[0] = endpoint(VNI, 1, 0, "task1");
	endpoints[1] = endpoint(VNI, 2, 0, "task2");
	endpoints[2] = endpoint(VNI, 3, NODE_VTEP(1), NULL);
	endpoints[3] = endpoint(VNI, 4, NODE_VTEP(2), NULL);
	endpoints[4] = endpoint(OTHER, 1, NODE_VTEP(1), NULL);
	for (uint32_t i = 0; i < 3; i++)
		members[i] = ADDR(AT(1 + i));
	vip = (struct dp_vip){VNI, ADDR(AT(100)), members, 3, 0, false};
	overlay = (struct dp_overlay){
	    .endpoints = endpoints, .endpoint_count = 5, .vips = &vip, .vip_count = 1};
	mesh.overlay = &overlay;
	mesh.peers = peers;
	mesh.peer_count = 2;
}

static void look(void)
{
	overlay_view_close(view);
	view = NULL;
	assert_int_equal(overlay_view_open(NULL, &view, &error), 0);
}

static struct lb_endpoint_key key_of(uint32_t vni, uint8_t n)
{
	return (struct lb_endpoint_key){LB_VNI_BE(vni), BE32(AT(n))};
}

/* Of kind 0 where there is none. */
static struct lb_endpoint seen(uint32_t vni, uint8_t n)
{
	const struct lb_endpoint_key key = key_of(vni, n);
	struct lb_endpoint found = {0};

	return overlay_view_endpoint(view, &key, &found) ? found : (struct lb_endpoint){0};
}

/* The member's last byte; 0: none. */
static uint8_t member(uint32_t index)
{
	const struct lb_member_key key = {key_of(VNI, 100), htonl(index)};
	uint32_t addr_be;

	return overlay_view_member(view, &key, &addr_be) ? (uint8_t)(ntohl(addr_be) & 0xff) : 0;
}

static bool has_program(const char *name)
{
	char command[80];

	snprintf(command, sizeof(command), "tc filter show dev %s ingress", name);
	return strstr(said(command), "fl_overlay");
}

static bool has_link(const char *name, uint8_t n)
{
	struct lb_link link;

	if (!overlay_view_link(view, if_nametoindex(name), &link))
		return false;
	assert_int_equal(link.vni_be, LB_VNI_BE(VNI));
	assert_int_equal(link.addr_be, BE32(AT(n)));
	assert_memory_equal(link.gateway_mac, gateway, 6);
	return has_program(name);
}

static void tasks_here_and_elsewhere_and_virtual_ips_are_the_kernels(void **state)
{
	struct lb_endpoint e;

	(void)state;
	wire_shell("ip route add 10.9.0.12/32 via 192.0.2.1");
	apply();
	look();
	e = seen(VNI, 1);
	assert_int_equal(e.kind, LB_ENDPOINT_HERE);
	assert_int_equal(e.ifindex, if_nametoindex("task1"));
	assert_memory_equal(e.mac, endpoints[0].mac, 6);
	e = seen(VNI, 3);
	assert_int_equal(e.kind, LB_ENDPOINT_ELSEWHERE);
	assert_int_equal(e.vtep_be, BE32(NODE_VTEP(1)));
	assert_int_equal(e.hop_be, BE32(NODE_VTEP(1)));
	assert_memory_equal(e.mac, endpoints[2].mac, 6);
	assert_int_equal(seen(VNI, 4).hop_be, BE32(IP4(192, 0, 2, 1))); /* by the router */
	assert_int_equal(seen(OTHER, 1).kind, LB_ENDPOINT_ELSEWHERE);
	assert_int_equal(seen(OTHER, 2).kind, 0);
	e = seen(VNI, 100);
	assert_int_equal(e.kind, LB_ENDPOINT_VIP);
	assert_int_equal(e.members, 3);
	for (uint32_t i = 0; i < 4; i++)
		assert_int_equal(member(i), i < 3 ? 1 + i : 0);
	assert_true(has_link("task1", 1) && has_link("task2", 2) && !has_link("up0", 1));
	assert_int_not_equal(if_nametoindex("flvxlan"), 0); /* the kernel merges what it carries */
	/* Another way to a node is heard of by itself. */
	wire_shell("ip route del 10.9.0.12/32");
	dataplane_xdp.work(dp);
	assert_int_not_equal(seen(VNI, 4).hop_be, BE32(IP4(192, 0, 2, 1)));
	assert_int_equal(seen(VNI, 3).hop_be, BE32(NODE_VTEP(1)));
}

/* networks.h: "stays as such while a task of this node is on its network" */
static void who_is_gone_stays_known_as_gone_while_its_network_is_used(void **state)
{
	(void)state;
	apply();
	endpoints[2] = endpoints[3]; /* .3 has ended, and the other network's is gone too */
	overlay.endpoint_count = 3;
	vip.member_count = 1;
	apply();
	look();
	assert_int_equal(seen(VNI, 3).kind, LB_ENDPOINT_GONE);
	assert_int_equal(seen(VNI, 4).kind, LB_ENDPOINT_ELSEWHERE);
	assert_int_equal(seen(OTHER, 1).kind, 0); /* no task of ours was on it */
	assert_int_equal(seen(VNI, 100).members, 1);
	assert_true(member(0) == 1 && !member(1) && !member(2));
	/* The next daemon finds it so, and one who comes back is there again. */
	dataplane_xdp.close(dp);
	open_node(options(DP_UPLINK_TC), NULL);
	tell();
	endpoints[3] = endpoints[4];
	overlay.endpoint_count = 4;
	apply();
	assert_int_equal(seen(VNI, 3).kind, LB_ENDPOINT_ELSEWHERE);
	assert_int_equal(seen(VNI, 4).kind, LB_ENDPOINT_GONE);
	mesh.overlay = NULL;
	apply();
	for (uint8_t n = 1; n < 5; n++)
		assert_int_equal(seen(VNI, n).kind, 0);
	assert_int_equal(seen(VNI, 100).kind, 0);
	assert_int_equal(member(0), 0);
	assert_int_equal(if_nametoindex("flvxlan"), 0);
}

/* links.h: "works until its interface is gone, or its address is another's" */
static void a_task_that_has_ended_may_go_on_sending(void **state)
{
	uint32_t gone;

	(void)state;
	wire_shell("ip link add last0 type veth peer name last1; ip link set last0 up address "
		   "02:00:00:fe:00:fe; ip link add other0 type veth peer name other1; "
		   "ip link set other0 up address 02:00:00:fe:00:fe");
	endpoints[1].interface = "last0";
	apply();
	look();
	gone = if_nametoindex("last0");
	endpoints[1] = endpoints[2];
	overlay.endpoint_count = 2;
	apply();
	assert_true(has_link("last0", 2));
	endpoints[1] = endpoint(VNI, 2, 0, "other0"); /* its address is another's */
	apply();
	assert_true(has_link("other0", 2) && !has_link("last0", 2));
	gone = if_nametoindex("other0");
	wire_shell("ip link del other0; ip link del last0");
	overlay.endpoint_count = 1;
	apply();
	assert_false(overlay_view_link(view, gone, &(struct lb_link){0}));
	assert_true(has_link("task1", 1));
}

/* From a client to the port that the task publishes, and back; and to the task beside it. */
static void assert_both_ways(void)
{
	struct packet_spec s = {
	    .saddr = CLIENT, .daddr = NODE_ADDR(0), .sport = 40000, .dport = WEB, .payload = 10};
	struct packet p;

	s.tcp_flags = TCP_SYN;
	packet_build(&p, &s);
	wire_send(OUTSIDE, &p, NULL);
	wire_take(TASK1, &p, NULL);
	assert_int_equal(get32(packet_at(&p, 30)), AT(1));
	s = (struct packet_spec){.saddr = AT(1),
				 .daddr = CLIENT,
				 .sport = 80,
				 .dport = 40000,
				 .payload = 10,
				 .eth_dst = gateway};
	packet_build(&p, &s);
	wire_send(TASK1, &p, NULL);
	wire_take(OUTSIDE, &p, NULL);
	assert_int_equal(get32(packet_at(&p, 26)), NODE_ADDR(0));
	assert_int_equal(get16(packet_at(&p, 34)), WEB);
	s.daddr = AT(2);
	packet_build(&p, &s);
	wire_send(TASK1, &p, NULL);
	wire_take(TASK2, &p, NULL);
	assert_int_equal(get32(packet_at(&p, 26)), AT(1));
	assert_int_equal(get32(packet_at(&p, 30)), AT(2));
	wire_silent();
}

/* overlay.h: "An interface may be one of dp_mesh.tasks as well" */
static void a_task_of_a_network_may_publish_ports(void **state)
{
	const struct in_addr before = backend.address;

	(void)state;
	backend.address = ADDR(AT(1));
	memcpy(backend.mac, endpoints[0].mac, 6);
	for (int i = 0; i < 3; i++) {
		apply();
		assert_both_ways();
	}
	dataplane_xdp.close(dp);
	open_node(options(DP_UPLINK_TC), NULL);
	apply();
	assert_both_ways();
	backend.address = before;
}

static void an_interface_that_comes_later_is_asked_for_again(void **state)
{
	(void)state;
	endpoints[1].interface = "late0";
	apply();
	look();
	assert_int_equal(seen(VNI, 2).kind, 0);
	assert_int_equal(seen(VNI, 1).kind, LB_ENDPOINT_HERE);
	while (dataplane_xdp.work(dp)) /* news of before */
		apply();
	wire_shell("ip link add late0 type veth peer name late1 && ip link set late0 up address "
		   "02:00:00:fe:00:fe");
	assert_true(dataplane_xdp.work(dp));
	apply();
	assert_int_equal(seen(VNI, 2).ifindex, if_nametoindex("late0"));
	assert_true(has_link("late0", 2));
	wire_shell("ip link del late0");
}

/* -- which networks a task's programs mean ------------------------------------------------------ */
static uint64_t make_space(const char *path)
{
	const int back = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
	const int file = open(path, O_CREAT | O_WRONLY | O_CLOEXEC, 0600);
	uint64_t cookie;

	close(file);
	assert_int_equal(unshare(CLONE_NEWNET), 0);
	assert_int_equal(mount("/proc/self/ns/net", path, NULL, MS_BIND, NULL), 0);
	assert_int_equal(overlay_view_cookie(&cookie), 0);
	assert_int_equal(setns(back, CLONE_NEWNET), 0);
	close(back);
	return cookie;
}

static void remove_space(const char *path)
{
	assert_int_equal(umount2(path, MNT_DETACH), 0);
	assert_int_equal(unlink(path), 0);
}

/* Which network; 0: none. */
static uint32_t meant(uint64_t cookie, uint32_t addr)
{
	const struct lb_subnet_key key = {
	    LB_SUBNET_BITS + 32, {(uint32_t)cookie, (uint32_t)(cookie >> 32)}, BE32(addr)};
	uint32_t vni_be;

	return overlay_view_subnet(view, &key, &vni_be) ? ntohl(vni_be) >> 8 : 0;
}

static bool is_near(uint32_t addr)
{
	return overlay_view_near(view, lb_near_word(BE32(addr))) & lb_near_bit(BE32(addr));
}

static void a_tasks_networks_are_known_by_its_namespace(void **state)
{
	static const struct dp_subnet subnets[] = {
	    {VNI, {BE32(IP4(10, 20, 0, 77))}, 24}, /* "first" need not be the subnet's own */
	    {OTHER, {BE32(IP4(172, 16, 0, 0))}, 12},
	};
	const struct dp_space both[] = {{"one", subnets, 2}, {"two", subnets + 1, 1}};
	struct dp_options o = options(DP_UPLINK_TC);
	char folder[] = "/tmp/fl-spaces-XXXXXX", one_path[64], two_path[64];
	uint64_t one, two;

	(void)state;
	dataplane_xdp.close(dp);
	assert_non_null(mkdtemp(folder));
	snprintf(one_path, sizeof(one_path), "%s/one", folder);
	snprintf(two_path, sizeof(two_path), "%s/two", folder);
	one = make_space(one_path);
	o.namespaces = folder;
	open_node(o, NULL);
	overlay.spaces = both;
	overlay.space_count = 2;
	apply(); /* the second is not there yet */
	look();
	assert_int_equal(meant(one, IP4(10, 20, 0, 255)), VNI);
	assert_int_equal(meant(one, IP4(10, 20, 1, 0)), 0);
	assert_int_equal(meant(one, IP4(172, 31, 255, 255)), OTHER);
	assert_int_equal(meant(one, IP4(172, 32, 0, 0)), 0);
	assert_true(is_near(AT(1)) && is_near(IP4(172, 16, 0, 1)) && is_near(IP4(172, 31, 0, 1)));
	assert_true(!is_near(IP4(10, 21, 0, 1)) && !is_near(IP4(172, 32, 0, 1)) &&
		    !is_near(IP4(172, 15, 0, 1)));
	two = make_space(two_path);
	apply();
	assert_int_equal(meant(two, IP4(172, 16, 0, 1)), OTHER);
	assert_int_equal(meant(two, AT(1)), 0);
	/* Another task of that name. */
	remove_space(one_path);
	assert_int_not_equal(make_space(one_path), one);
	apply();
	assert_int_equal(meant(one, AT(1)), 0);
	overlay.spaces = both + 1;
	overlay.space_count = 1;
	apply();
	assert_true(!is_near(AT(1)) && is_near(IP4(172, 16, 0, 1)));
	assert_int_equal(meant(two, IP4(172, 16, 0, 1)), OTHER);
	remove_space(one_path);
	remove_space(two_path);
	rmdir(folder);
}

static void tables_that_are_not_there_have_no_entries(void **state)
{
	const struct lb_endpoint_key key = key_of(VNI, 1);
	uint32_t vnis[OVERLAY_VIEW_NETWORKS];
	struct overlay_view *nothing;

	(void)state;
	assert_int_equal(overlay_view_open("/sys/fs/bpf/nothing", &nothing, &error), 0);
	assert_false(overlay_view_endpoint(nothing, &key, &(struct lb_endpoint){0}));
	assert_int_equal(overlay_view_near(nothing, 0), 0);
	assert_int_equal(overlay_view_asker(nothing, 1, vnis), 0);
	assert_int_equal(overlay_view_names(nothing, NULL, NULL), 0);
	overlay_view_close(nothing);
}

static int start(void **state)
{
	setup(state);
	tell();
	open_node(options(DP_UPLINK_TC), NULL);
	return 0;
}

static int end(void **state)
{
	overlay_view_close(view);
	view = NULL;
	return teardown(state);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, start, end)
	const struct CMUnitTest tests[] = {
	    TEST(tasks_here_and_elsewhere_and_virtual_ips_are_the_kernels),
	    TEST(who_is_gone_stays_known_as_gone_while_its_network_is_used),
	    TEST(a_task_that_has_ended_may_go_on_sending),
	    TEST(a_task_of_a_network_may_publish_ports),
	    TEST(an_interface_that_comes_later_is_asked_for_again),
	    TEST(a_tasks_networks_are_known_by_its_namespace),
	    TEST(tables_that_are_not_there_have_no_entries),
	};

	if (!wire_make()) {
		printf("1..0 # SKIP bpf() and network namespaces need root\n");
		return 77;
	}
	wire_shell("ip neighbour add 10.9.0.12 lladdr 02:00:00:00:01:02 dev up0 nud permanent");
	return cmocka_run_group_tests(tests, NULL, NULL);
}
