/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Where the driver's programs hang, what is pinned, and what follows tasks' ends: programs.c,
 * attach.c, pins.c, orphans.c, namespaces.c.
 */
#include "tests/unit/dataplane/kernel/driver_node.h"

/* Which program is tc's on a link; others' do not count. */
static const char *tc_on(const char *link)
{
	char command[160];
	char *text;

	snprintf(command, sizeof(command),
		 "tc filter show dev %s ingress 2>/dev/null | grep -o 'handle 0xf1 fl_[a-z_]*'",
		 link);
	text = (char *)said(command);
	text[strcspn(text, "\n")] = 0;
	return *text ? text + strlen("handle 0xf1 ") : text;
}

/* The program's number; 0: there is none. */
static uint32_t xdp_on(const char *link)
{
	uint32_t id = 0;

	assert_int_equal(bpf_xdp_query_id((int)if_nametoindex(link), 0, &id), 0);
	return id;
}

static bool has_xdp(void)
{
	return xdp_on("up0");
}

/* A filter of somebody else's. */
static void attach_another(void)
{
	const struct bpf_insn pass[] = {
	    {.code = BPF_ALU64 | BPF_MOV | BPF_K, .dst_reg = BPF_REG_0, .imm = -1},
	    {.code = BPF_JMP | BPF_EXIT},
	};
	LIBBPF_OPTS(bpf_tc_hook, hook, .ifindex = (int)if_nametoindex("lan0"),
		    .attach_point = BPF_TC_INGRESS);
	LIBBPF_OPTS(bpf_tc_opts, opts, .handle = 1, .priority = 7,
		    .prog_fd =
			bpf_prog_load(BPF_PROG_TYPE_SCHED_CLS, "another", "BSD", pass, 2, NULL));

	assert_int_equal(bpf_tc_hook_create(&hook), 0);
	assert_int_equal(bpf_tc_attach(&hook, &opts), 0);
	close(opts.prog_fd);
}

static void test_tc(void **state)
{
	(void)state;
	attach_another();
	open_node(options(DP_UPLINK_AUTO), NULL);
	assert_string_equal(tc_on("up0"), "fl_uplink_skb");
	assert_string_equal(tc_on("lan0"), "");
	assert_false(has_xdp());
	apply();
	assert_string_equal(tc_on("lan0"), "fl_uplink_skb");
	assert_string_equal(tc_on("task1"), "fl_task");
	assert_string_equal(tc_on("task2"), "");
	assert_string_equal(tc_on("flcut1"), "fl_uplink_skb");
	assert_string_equal(
	    dataplane_xdp.describe(dp),
	    "tc on up0 (veth hands on big frames, which XDP would cut), MTU 1500; tc on lan0");
	assert_non_null(strstr(said("ethtool -k up0"), "tx-udp-segmentation: off"));
	assert_string_equal(said("cat /proc/sys/net/ipv4/ip_local_reserved_ports"), "8000\n");
	/* Without an address no client comes there. */
	wire_shell("ip address del 192.168.7.10/24 dev lan0");
	assert_true(dataplane_xdp.work(dp));
	apply();
	assert_string_equal(tc_on("lan0"), "");
	assert_string_equal(tc_on("up0"), "fl_uplink_skb");
	wire_shell("ip address add 192.168.7.10/24 dev lan0");
	apply();
	dataplane_xdp.close(dp);
	dp = NULL;
	assert_string_equal(tc_on("up0"), "fl_uplink_skb"); /* forwards on */
	assert_int_equal(dataplane_xdp.detach(NULL, "/nowhere", &error), 0);
	assert_string_equal(tc_on("up0"), "");
	assert_string_equal(tc_on("lan0"), "");
	assert_string_equal(tc_on("task1"), "");
	assert_string_equal(said("cat /proc/sys/net/ipv4/ip_local_reserved_ports"), "\n");
	assert_int_not_equal(access(PINS, F_OK), 0);
	assert_int_equal(if_nametoindex("flcut0"), 0);
	assert_non_null(strstr(said("tc filter show dev lan0 ingress"), "another"));
	wire_shell("tc qdisc del dev lan0 clsact");
}

static bool apply_replaces_xdp(void)
{
	const uint32_t before = xdp_on("up0");

	apply();
	return xdp_on("up0") != before;
}

static void test_xdp_gets_the_mesh_with_the_first_backend(void **state)
{
	struct dp_options o = options(DP_UPLINK_XDP);

	(void)state;
	o.servers = o.servers_only = true;
	open_node(o, NULL);
	services[0].backend_count = 0;
	assert_false(apply_replaces_xdp());
	services[0].backend_count = 1;
	assert_true(apply_replaces_xdp());
	assert_false(apply_replaces_xdp());
	dataplane_xdp.close(dp);
	open_node(o, NULL); /* the tables overrule the hint */
	assert_false(apply_replaces_xdp());
}

static void test_xdp(void **state)
{
	(void)state;
	open_node(options(DP_UPLINK_XDP), NULL);
	apply();
	assert_true(has_xdp());
	assert_string_equal(tc_on("up0"), "fl_uplink_skb"); /* behind it */
	assert_non_null(strstr(dataplane_xdp.describe(dp), "xdp on up0, "));
	dataplane_xdp.close(dp);
	assert_true(has_xdp());
	/* Another start may say another way. */
	open_node(options(DP_UPLINK_TC), NULL);
	assert_false(has_xdp());
	assert_non_null(strstr(dataplane_xdp.describe(dp), "tc on up0 (as it was told), MTU 1500"));
	dataplane_xdp.close(dp);
	open_node(options(DP_UPLINK_XDP), NULL);
	assert_true(has_xdp());
	dataplane_xdp.close(dp);
	dp = NULL;
	assert_int_equal(dataplane_xdp.detach(NULL, "/nowhere", &error), 0);
	assert_false(has_xdp());
}

static void test_other_uplinks(void **state)
{
	struct dp_options o = options(DP_UPLINK_XDP);
	uint32_t before;

	(void)state;
	open_node(o, NULL);
	before = xdp_on("up0");
	dataplane_xdp.close(dp);
	open_node(o, NULL);
	assert_true(xdp_on("up0") && xdp_on("up0") != before); /* this build's program */
	dataplane_xdp.close(dp);
	o.uplink = "lan0";
	open_node(o, NULL);
	assert_true(!xdp_on("up0") && xdp_on("lan0"));
	dataplane_xdp.close(dp);
	wire_shell("ip link add br0 type bridge && ip link set br0 up");
	o.uplink = "br0";
	open_node(o, NULL);
	assert_false(xdp_on("lan0"));
	assert_non_null(strstr(dataplane_xdp.describe(dp), "tc on br0 (bridge has no native XDP)"));
	wire_shell("ip link del br0");
}

/* Somebody else's XDP program stays, and tc decides behind it. */
static void test_uplink_in_use(void **state)
{
	const struct bpf_insn pass[] = {
	    {.code = BPF_ALU64 | BPF_MOV | BPF_K, .dst_reg = BPF_REG_0, .imm = XDP_PASS},
	    {.code = BPF_JMP | BPF_EXIT},
	};
	LIBBPF_OPTS(bpf_prog_load_opts, frags, .prog_flags = BPF_F_XDP_HAS_FRAGS);
	const int up0 = (int)if_nametoindex("up0"),
		  fd = bpf_prog_load(BPF_PROG_TYPE_XDP, "another", "BSD", pass, 2, &frags);
	uint32_t theirs;

	(void)state;
	assert_int_equal(bpf_xdp_attach(up0, fd, XDP_FLAGS_DRV_MODE, NULL), 0);
	theirs = xdp_on("up0");
	open_node(options(DP_UPLINK_XDP), NULL);
	assert_non_null(strstr(dataplane_xdp.describe(dp), "another XDP program is there already"));
	assert_string_equal(tc_on("up0"), "fl_uplink_skb");
	dataplane_xdp.close(dp);
	dp = NULL;
	assert_int_equal(dataplane_xdp.detach(NULL, "/nowhere", &error), 0);
	assert_int_equal(xdp_on("up0"), theirs);
	assert_int_equal(bpf_xdp_detach(up0, XDP_FLAGS_DRV_MODE, NULL), 0);
	close(fd);
}

/* What a forwarder that was killed left on links: it would pass frames to nobody. */
static void test_left_behind(void **state)
{
	const struct bpf_insn pass[] = {
	    {.code = BPF_ALU64 | BPF_MOV | BPF_K, .dst_reg = BPF_REG_0, .imm = XDP_PASS},
	    {.code = BPF_JMP | BPF_EXIT},
	};
	LIBBPF_OPTS(bpf_prog_load_opts, frags, .prog_flags = BPF_F_XDP_HAS_FRAGS);
	const int fd = bpf_prog_load(BPF_PROG_TYPE_XDP, "fl_afxdp", "BSD", pass, 2, &frags);
	uint32_t theirs;

	(void)state;
	for (int i = 0; i < 2; i++)
		assert_int_equal(bpf_xdp_attach((int)if_nametoindex(i ? "up0" : "lan0"), fd,
						i ? XDP_FLAGS_DRV_MODE : XDP_FLAGS_SKB_MODE, NULL),
				 0);
	theirs = xdp_on("up0");
	open_node(options(DP_UPLINK_XDP), NULL);
	assert_int_equal(xdp_on("lan0"), 0);
	assert_true(xdp_on("up0") && xdp_on("up0") != theirs);
	/* Replaced in place: a link could have come only after a detach, which resets a NIC. */
	assert_int_not_equal(access(PINS "/xdp", F_OK), 0);
	dataplane_xdp.close(dp);
	theirs = xdp_on("up0");
	open_node(options(DP_UPLINK_XDP), &(struct xdp_hooks){.steer = true});
	assert_true(xdp_on("up0") && xdp_on("up0") != theirs);
	assert_int_not_equal(access(PINS "/xdp", F_OK), 0);
	assert_int_equal(dataplane_xdp.detach(NULL, "/nowhere", &error), 0);
	assert_false(has_xdp());
	close(fd);
}

/* WireGuard, PPP, tun: the program that makes a header. */
static void test_link_without_ethernet(void **state)
{
	struct dp_options o = options(DP_UPLINK_XDP);

	(void)state;
	wire_shell("ip tuntap add dev raw0 mode tun && ip link set raw0 up && ip address add "
		   "10.7.0.1/24 dev raw0");
	o.uplink = "raw0";
	open_node(o, NULL);
	assert_string_equal(tc_on("raw0"), "fl_uplink_raw");
	assert_non_null(strstr(dataplane_xdp.describe(dp), "tc on raw0 (a link without Ethernet)"));
	dataplane_xdp.close(dp);
	o.uplink = "up0";
	open_node(o, NULL);
	apply();
	assert_string_equal(tc_on("raw0"), "fl_uplink_raw"); /* also as another way in */
	wire_shell("ip link del raw0");
}

/* 0: there is no pinned link. */
static uint32_t link_id(void)
{
	struct bpf_link_info info = {0};
	uint32_t length = sizeof(info);
	const int fd = bpf_obj_get(PINS "/xdp");

	if (fd < 0)
		return 0;
	assert_int_equal(bpf_obj_get_info_by_fd(fd, &info, &length), 0);
	close(fd);
	return info.id;
}

static void reopen(const struct xdp_hooks *hooks, const char *program)
{
	dataplane_xdp.close(dp);
	open_node(options(DP_UPLINK_XDP), hooks);
	assert_non_null(strstr(said("ip -d link show up0"), program));
}

/* Beside fairlead-dpdk. A change of driver changes the link's program, and keeps the link. */
static void test_steering(void **state)
{
	const struct xdp_hooks hooks = {.steer = true};
	const struct dp_options o = options(DP_UPLINK_AUTO);
	uint32_t link;
	int fd;

	(void)state;
	open_node(o, &hooks);
	assert_string_equal(said("ls " PINS "/dpdk"), "xsks_map\n");
	assert_non_null(strstr(dataplane_xdp.describe(dp), "xdp on up0, beside fairlead-dpdk"));
	link = link_id();
	assert_int_not_equal(link, 0);
	reopen(NULL, "name fl_uplink ");
	reopen(&hooks, "name fl_uplink_steer ");
	assert_int_equal(link_id(), link);
	dataplane_xdp.close(dp);
	/* Sockets' map of another kind: nothing would reach them. */
	assert_int_equal(unlink(PINS "/dpdk/xsks_map"), 0);
	fd = bpf_map_create(BPF_MAP_TYPE_ARRAY, "xsks_map", 4, 4, 8, NULL);
	assert_int_equal(bpf_obj_pin(fd, PINS "/dpdk/xsks_map"), 0);
	close(fd);
	open_node(o, &hooks);
	assert_false(has_xdp());
	assert_non_null(
	    strstr(dataplane_xdp.describe(dp), "are of another version; remove them with"));
	assert_int_equal(dataplane_xdp.detach(NULL, "/nowhere", &error), 0);
	assert_int_not_equal(access(PINS, F_OK), 0);
}

/* AF_XDP needs a program, also where the driver has no XDP. */
static void test_steering_without_native_xdp(void **state)
{
	const struct xdp_hooks hooks = {.steer = true};
	struct dp_options o = options(DP_UPLINK_AUTO);

	(void)state;
	wire_shell("ip link add plain0 up type bridge && ip address add 10.7.0.1/24 dev plain0");
	o.uplink = "plain0";
	open_node(o, &hooks);
	assert_non_null(strstr(said("ip link show plain0"), "xdpgeneric"));
	dataplane_xdp.close(dp);
	open_node(o, NULL);
	assert_int_equal(xdp_on("plain0"), 0);
	wire_shell("ip link del plain0");
}

static void test_sizes(void **state)
{
	const struct lb_tables *t;
	struct dp_options o = options(DP_UPLINK_TC);

	(void)state;
	open_node(o, NULL);
	t = &dp->maps.tables;
	assert_int_equal(t->flow_buckets, 128); /* 8 in each, and a power of two */
	assert_int_equal(t->slot_count, 1 << 20);
	assert_int_equal(t->backend_count, 1000 + LB_ROSTER_ROOM);
	assert_int_equal(t->ring_count, LB_RINGS_DEFAULT);
	dataplane_xdp.close(dp);
	o.flows = o.slots = o.backends = 1 << 18; /* what is there stays */
	open_node(o, NULL);
	assert_int_equal(dp->maps.tables.flow_buckets, 128);
	assert_int_equal(dp->maps.tables.slot_count, 1 << 20);
	assert_int_equal(dp->maps.tables.backend_count, 1000 + LB_ROSTER_ROOM);
}

static void test_many_flows(void **state)
{
	struct dp_options o = options(DP_UPLINK_TC);

	(void)state;
	o.flows = 10000000;
	open_node(o, NULL);
	assert_int_equal(dp->maps.tables.flow_buckets, 1 << 21);
}

static void test_refusals(void **state)
{
	struct dp_options o = options(DP_UPLINK_TC);
	struct dp_view *view;
	int fd;

	(void)state;
	assert_int_equal(dp_view_open(NULL, "/nowhere", &view, &error), -ENOENT);
	assert_non_null(strstr(error.message, "no data plane is pinned under " PINS));
	o.pin_dir = "/tmp/pins";
	assert_int_equal(dataplane_xdp.open(&o, &dp, &error), -ENODEV);
	assert_non_null(strstr(error.message, "/tmp is not a BPF file system; pin below /sys/fs/bpf"));
	assert_int_equal(pins_make_folder("fairlead", "maps", &error), -EINVAL);
	/* A map of the same name, of another version. */
	for (int i = 0; i < 2; i++)
		assert_int_equal(pins_make_folder(PINS, "maps", &error), 0);
	assert_string_equal(said("stat -c %a " PINS " " PINS "/maps"),
			    "700\n700\n"); /* root's alone */
	fd = bpf_map_create(BPF_MAP_TYPE_ARRAY, "fl_ports", 4, 16, 8, NULL);
	assert_int_equal(bpf_obj_pin(fd, PINS "/maps/fl_ports"), 0);
	close(fd);
	o.pin_dir = NULL;
	assert_true(dataplane_xdp.open(&o, &dp, &error) < 0);
	assert_non_null(
	    strstr(error.message, "are of another version; remove them with: fairlead detach"));
	dp = NULL;
}

/* The node's own connections to a task that is gone are ended; those to others go on. */
static void test_orphans(void **state)
{
	const struct sockaddr_in to_task = {.sin_family = AF_INET,
					    .sin_port = htons(53),
					    .sin_addr = ADDR(TASK_ADDR(0, 9))},
				 to_other = {.sin_family = AF_INET,
					     .sin_port = htons(53),
					     .sin_addr = ADDR(TASK_ADDR(0, 8))};
	const struct sockaddr_in6 mapped = {
	    .sin6_family = AF_INET6,
	    .sin6_port = htons(53),
	    .sin6_addr = {{{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 10, 255, 0, 9}}}};
	int six = socket(AF_INET6, SOCK_DGRAM, 0);
	int gone = socket(AF_INET, SOCK_DGRAM, 0), stays = socket(AF_INET, SOCK_DGRAM, 0),
	    problem = 0;
	socklen_t size = sizeof(problem);

	(void)state;
	wire_shell("ip link add task9 type veth peer name peer9 && ip link set task9 up && "
		   "ip route add 10.255.0.8/31 dev task9");
	backend.interface = "task9";
	backend.address = to_task.sin_addr;
	open_node(options(DP_UPLINK_TC), NULL);
	apply();
	apply();
	assert_int_equal(dp->orphans.count, 1); /* watched once */
	assert_int_equal(connect(gone, (const struct sockaddr *)&to_task, sizeof(to_task)), 0);
	assert_int_equal(connect(six, (const struct sockaddr *)&mapped, sizeof(mapped)), 0);
	assert_int_equal(connect(stays, (const struct sockaddr *)&to_other, sizeof(to_other)), 0);
	dataplane_xdp.work(dp);
	wire_shell("ip link del task9");
	for (int i = 0; i < 2000 && !problem; i++) {
		dataplane_xdp.work(dp);
		usleep(10000);
		getsockopt(gone, SOL_SOCKET, SO_ERROR, &problem, &size);
	}
	assert_int_equal(problem, ECONNABORTED);
	for (int i = 0;
	     i < 2000 && !getsockopt(six, SOL_SOCKET, SO_ERROR, &problem, &size) && !problem; i++)
		usleep(10000);
	assert_int_equal(problem, ECONNABORTED);
	assert_int_equal(getsockopt(stays, SOL_SOCKET, SO_ERROR, &problem, &size), 0);
	assert_int_equal(problem, 0);
	close(gone);
	close(six);
	close(stays);
	backend.interface = "task1";
	backend.address = ADDR(TASK_ADDR(0, 1));
}

static uint32_t without_alias(void)
{
	const uint32_t zero = 0;
	uint32_t none = 2;
	int map = bpf_obj_get(PINS "/maps/fl_no_alias");

	assert_int_equal(bpf_map_lookup_elem(map, &zero, &none), 0);
	close(map);
	return none;
}

/* Also those that a release made which does not know of the mark. */
static void test_aliases(void **state)
{
	const struct lb_alias_key key = {.flow = 1};
	const struct lb_alias alias = {.port_be = 1};
	struct dp_options o = options(DP_UPLINK_TC);
	int map;

	(void)state;
	open_node(o, NULL);
	assert_int_equal(without_alias(), 1);
	map = bpf_obj_get(PINS "/maps/fl_aliases");
	assert_int_equal(bpf_map_update_elem(map, &key, &alias, BPF_ANY), 0);
	close(map);
	dataplane_xdp.close(dp);
	open_node(o, NULL);
	assert_int_equal(without_alias(), 0);
}

/* Tasks' namespaces by their cookies, as they come and go. */
static void test_namespaces(void **state)
{
	struct dp_options o = options(DP_UPLINK_TC);
	const uint8_t here = 1;
	uint64_t own, key, stale = 12345;
	char folder[] = "/tmp/fl-spaces-XXXXXX", path[64];
	int map, fd;

	(void)state;
	assert_non_null(mkdtemp(folder));
	snprintf(path, sizeof(path), "%s/one", folder);
	assert_int_equal(pins_make_folder(PINS, "sockets", &error), 0);
	map = bpf_map_create(BPF_MAP_TYPE_HASH, "fl_namespaces", 8, 1, 16, NULL);
	assert_int_equal(bpf_obj_pin(map, PINS "/sockets/fl_namespaces"), 0);
	assert_int_equal(bpf_map_update_elem(map, &stale, &here, BPF_ANY), 0);
	fd = open(path, O_CREAT | O_WRONLY | O_CLOEXEC, 0600); /* no namespace yet */
	close(fd);
	o.namespaces = folder;
	open_node(o, NULL);
	for (int i = 0; i < 2000 && !bpf_map_lookup_elem(map, &stale, &(uint8_t){0}); i++)
		usleep(10000);
	assert_int_not_equal(bpf_map_get_next_key(map, NULL, &key), 0);
	assert_int_equal(mount("/proc/self/ns/net", path, NULL, MS_BIND, NULL), 0);
	for (int i = 0; i < 2000 && bpf_map_get_next_key(map, NULL, &key); i++) {
		dataplane_xdp.work(dp);
		usleep(10000);
	}
	assert_int_equal(sockets_namespace(&own), 0);
	assert_int_equal(bpf_map_get_next_key(map, NULL, &key), 0);
	assert_int_equal(key, own);
	umount2(path, MNT_DETACH);
	unlink(path);
	for (int i = 0; i < 2000 && !bpf_map_get_next_key(map, NULL, &key); i++) {
		dataplane_xdp.work(dp);
		usleep(10000);
	}
	assert_int_not_equal(bpf_map_get_next_key(map, NULL, &key), 0);
	close(map);
	rmdir(folder);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
	    TEST(test_tc),
	    TEST(test_xdp),
	    TEST(test_xdp_gets_the_mesh_with_the_first_backend),
	    TEST(test_other_uplinks),
	    TEST(test_uplink_in_use),
	    TEST(test_left_behind),
	    TEST(test_link_without_ethernet),
	    TEST(test_steering),
	    TEST(test_steering_without_native_xdp),
	    TEST(test_sizes),
	    TEST(test_many_flows),
	    TEST(test_refusals),
	    TEST(test_orphans),
	    TEST(test_aliases),
	    TEST(test_namespaces),
	};

	if (!wire_make()) {
		printf("1..0 # SKIP bpf() and network namespaces need root\n");
		return 77;
	}
	return cmocka_run_group_tests(tests, NULL, NULL);
}
