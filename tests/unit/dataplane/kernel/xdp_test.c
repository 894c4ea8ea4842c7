/* SPDX-License-Identifier: BSD-2-Clause */
/* The driver's life: how it starts, when it wants an apply, and what it does where something
 * fails. */
#include <poll.h>
#include <sys/eventfd.h>

#include "tests/unit/dataplane/kernel/recorded_mesh.h"

/* Its interface may come later: then the mesh is to be applied again. */
static void test_missing_link(void **state)
{
	(void)state;
	told.backends[0].interface = "late";
	apply();
	assert_int_equal(task_at(TASK(1))->addr_be, 0);
	assert_int_not_equal(verdict_on(TCP_SYN).action, LB_DELIVER);
	assert_false(dataplane_xdp.work(dp));
	recorded.heard = true;
	assert_true(dataplane_xdp.work(dp));
	recorded.links[0] = "late";
	apply();
	assert_int_equal(verdict_on(TCP_SYN).action, LB_DELIVER);
	recorded.heard = true;
	assert_false(dataplane_xdp.work(dp));
	/* It went between the look at it and its program. */
	recorded.attach_err = -ENODEV;
	apply();
	recorded.heard = true;
	assert_true(dataplane_xdp.work(dp));
	recorded.attach_err = -EPERM;
	refused(-EPERM, "no tc here");
}

static void test_uplink_changes(void **state)
{
	(void)state;
	apply();
	assert_false(dataplane_xdp.work(dp));
	recorded.uplink.mtu = 1400;
	assert_true(dataplane_xdp.work(dp));
	apply();
	assert_int_equal(config()->uplink_mtu, 1400);
	assert_int_equal(config()->inner_mtu, 1350);
	assert_int_equal(task_at(TASK(1))->mtu, 1350);
	assert_string_equal(dataplane_xdp.describe(dp), "MTU 1400");
	assert_null(strstr(recorded.log, "has its programs"));
	assert_false(dataplane_xdp.work(dp));
	recorded.uplink.mac[5] = 0x11;
	assert_true(dataplane_xdp.work(dp));
	apply();
	assert_false(dataplane_xdp.work(dp));
	recorded.uplink.ifindex = 12;
	assert_true(dataplane_xdp.work(dp));
	apply();
	assert_non_null(strstr(recorded.log, "uplink 12 has its programs\n"));
	assert_non_null(
	    strstr(recorded.log, "other ways in")); /* the one before may be there still */
	assert_int_equal(config()->uplink_ifindex, 12);
	recorded.uplink.mtu = 70000; /* a loopback's: more than a packet can have */
	apply();
	assert_int_equal(config()->uplink_mtu, 65535);
	assert_int_equal(config()->inner_mtu, 65485);
	recorded.uplink.mtu = 626; /* RFC 791: 576 bytes go everywhere, and here 50 more */
	apply();
	assert_int_equal(config()->inner_mtu, 576);
	recorded.uplink.mtu = 625;
	refused(-EINVAL, "uplink up0 has an MTU of 625; 626 is the least");
	recorded.uplink_err = -ENODEV;
	assert_false(dataplane_xdp.work(dp)); /* nothing to do until it is back */
	refused(-ENODEV, "uplink up0 is gone");
}

/* Another address, or another interface that has one. */
static void test_addresses_change(void **state)
{
	(void)state;
	apply();
	recorded.interfaces = (struct interfaces){{{9, 0}}, 1};
	assert_false(dataplane_xdp.work(dp)); /* nobody said so */
	recorded.heard = recorded.addresses = true;
	assert_true(dataplane_xdp.work(dp));
	apply();
	recorded.heard = recorded.addresses = true;
	assert_false(dataplane_xdp.work(dp));
}

static void test_new_addresses(void **state)
{
	struct timespec now;
	uint64_t ns;

	(void)state;
	apply();
	assert_int_equal(recorded.follows, 0);
	told.mesh.follows_addresses = true;
	apply();
	clock_gettime(CLOCK_MONOTONIC, &now);
	ns = (uint64_t)now.tv_sec * 1000000000;
	assert_in_range(recorded.follows, ns + 25000000000, ns + 31000000000);
	recorded.follows = 0;
	dataplane_xdp.work(dp);
	assert_in_range(recorded.follows, ns + 25000000000, ns + 31000000000);
}

static uint32_t moves, graces;
static void moved(void *context, uint32_t from, uint32_t to_index)
{
	(void)context, (void)from, (void)to_index;
	moves++;
}
static void grace(void *context)
{
	(void)context;
	graces++;
}

/* A new backend begins with counters of 0, whatever its entry counted before; the forwarder
 * beside hears of it. */
static void test_counters_and_readers(void **state)
{
	const struct xdp_hooks hooks = {.moved = moved, .grace = grace};

	teardown(state);
	assert_int_equal(start_with(&hooks), 0);
	for (uint32_t i = 0; i < 1024; i++)
		recorded.counters[i].packets = 5;
	moves = graces = 0;
	apply();
	assert_int_equal(moves, 1);
	assert_int_equal(
	    recorded.counters[dp->maps.tables.rings[port_of(WEB, false).ring].backends].packets, 0);
	for (uint8_t t = 1; t < 40; t++) {
		told.backends[0] = task(1 + t % 2, DP_ACTIVE);
		apply();
	}
	assert_true(graces > 0);
}

static void test_open(void **state)
{
	struct dp_options options = {.uplink = "up0", .cgroup = "/none", .run_dir = "/run/x"};
	struct pollfd ready = {.events = POLLIN};
	char long_path[PATH_MAX];

	teardown(state);
	recorded_forget();
	recorded.netlink = eventfd(1, EFD_CLOEXEC);
	assert_int_equal(dataplane_xdp.open(&options, &dp, &error), 0);
	assert_string_equal(recorded.log, "uplink 2 has its programs\n"
					  "aliases are looked for\n"
					  "sockets of /none in all namespaces\n"
					  "fairlead-dpdk under /run/x stopped\n");
	assert_string_equal(dp->no_sockets, "no cgroup2 at /none");
	ready.fd = dataplane_xdp.fd(dp);
	assert_int_equal(poll(&ready, 1, 0), 1);
	close(recorded.netlink);
	recorded.netlink = -1;
	teardown(state);
	options = (struct dp_options){.uplink = "up0", .cgroup = "", .namespaces = "/run/netns"};
	recorded_forget();
	assert_int_equal(dataplane_xdp.open(&options, &dp, &error), 0);
	assert_non_null(strstr(recorded.log, "sockets of all groups\n"));
	assert_string_equal(dp->no_sockets, "");
	teardown(state);
	options.uplink = "";
	assert_int_equal(dataplane_xdp.open(&options, &dp, &error), -EINVAL);
	assert_non_null(strstr(error.message, "name it with --uplink"));
	memset(long_path, 'x', sizeof(long_path));
	long_path[sizeof(long_path) / 2] = 0;
	options = (struct dp_options){.uplink = "up0", .pin_dir = long_path};
	assert_int_equal(dataplane_xdp.open(&options, &dp, &error), -ENAMETOOLONG);
	recorded.uplink_err = -ENODEV;
	options.pin_dir = NULL;
	assert_int_equal(dataplane_xdp.open(&options, &dp, &error), -ENODEV);
	assert_non_null(strstr(error.message, "uplink up0: No such device"));
	assert_null(dp);
}

/* Whatever fails is said, and done the next time. */
static void test_failures(void **state)
{
	static const struct {
		const char *function, *words;
	} steps[] = {
	    {"xdp_maps_wake", "cannot map the tables: Input/output error"},
	    {"programs_attach_uplink", "programs_attach_uplink failed"},
	    {"interfaces_read", "cannot list interfaces: Input/output error"},
	    {"programs_attach_others", "programs_attach_others failed"},
	    {"networks_apply", "networks_apply failed"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
		recorded.uplink.ifindex += 10; /* made anew: all is to be done again */
		recorded.cutter.in++;
		told.port.target++;
		recorded.fails = steps[i].function;
		for (int again = 0; again < 2; again++)
			refused(-EIO, steps[i].words);
		assert_int_not_equal(port_of(WEB, false).target_port_be, htons(told.port.target));
		recorded.fails = NULL;
		apply();
		assert_int_equal(dp->attached, recorded.uplink.ifindex);
		assert_int_equal(port_of(WEB, false).target_port_be, htons(told.port.target));
		if (i < 4)
			assert_non_null(strstr(recorded.log, "other ways in"));
		apply();
		assert_null(strstr(recorded.log, "other ways in"));
	}
}

static void test_open_fails(void **state)
{
	static const char *const steps[] = {"pins_make_folder", "programs_load", "xdp_maps_open",
					    "neighbours_open", "programs_attach_uplink"};
	const struct dp_options options = {.uplink = "up0"};

	teardown(state);
	for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
		error = (struct error){0};
		recorded.fails = steps[i];
		recorded_forget();
		assert_int_equal(dataplane_xdp.open(&options, &dp, &error), -EIO);
		assert_non_null(
		    strstr(error.message,
			   i == 3 ? "cannot open a netlink socket: Input/output error" : steps[i]));
		assert_string_equal(recorded.log, "");
		assert_null(dp);
	}
	recorded.fails = "attach_remove_all";
	assert_int_equal(dataplane_xdp.detach("/nowhere", "/nowhere", &error), -EIO);
	assert_string_equal(recorded.log, "sockets let go\n"); /* what forwards keeps its tables */
}

static void test_uplink_mode(void **state)
{
	enum dp_uplink_mode mode;

	(void)state;
	assert_true(dp_uplink_mode_parse("auto", &mode) && mode == DP_UPLINK_AUTO);
	assert_true(dp_uplink_mode_parse("xdp", &mode) && mode == DP_UPLINK_XDP);
	assert_true(dp_uplink_mode_parse("tc", &mode) && mode == DP_UPLINK_TC);
	assert_false(dp_uplink_mode_parse("native", &mode));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
	    TEST(test_missing_link),  TEST(test_uplink_changes),       TEST(test_addresses_change),
	    TEST(test_new_addresses), TEST(test_counters_and_readers), TEST(test_open),
	    TEST(test_failures),      TEST(test_open_fails),           TEST(test_uplink_mode),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
