/* SPDX-License-Identifier: BSD-2-Clause */
/* The life of the hooks for sockets: where they hang, who outlives whom. What they do has tests of
 * its own (unit/bpf/socket_test.c). */
#include "tests/unit/bpf/socket_node.h"

#include <sys/resource.h>

static void open_with(const char *cgroup)
{
	struct dp_options o = options(DP_UPLINK_TC);

	o.cgroup = cgroup;
	open_node(o, NULL);
	apply();
}

static void close_node(void)
{
	dataplane_xdp.close(dp);
	dp = NULL;
}

static bool is_led(void)
{
	return !try_dial(SOCK_STREAM, "127.0.0.1", WEB);
}

/* A pinned link's program. */
static uint32_t program_of(const char *hook)
{
	struct bpf_link_info info = {0};
	uint32_t size = sizeof(info);
	char path[80];
	int fd;

	snprintf(path, sizeof(path), PINS "/sockets/%s", hook);
	fd = bpf_obj_get(path);
	assert_true(fd >= 0);
	assert_int_equal(bpf_obj_get_info_by_fd(fd, &info, &size), 0);
	close(fd);
	return info.prog_id;
}

static void the_hooks_outlive_the_daemon_and_the_next_one_replaces_them(void **state)
{
	const int before = new_socket("127.0.0.1", SOCK_DGRAM);
	uint32_t connect4, recvmsg6;

	(void)state;
	assert_false(is_led());
	open_with("");
	assert_string_equal(dp->no_sockets, "");
	assert_true(is_led());
	assert_int_equal(dial(before, "127.0.0.1", DNS), 0);
	connect4 = program_of("fl_connect4");
	recvmsg6 = program_of("fl_recvmsg6");
	close_node();
	assert_true(is_led());
	open_with("");
	assert_true(program_of("fl_connect4") != connect4 && program_of("fl_recvmsg6") != recvmsg6);
	assert_string_equal(peer_of(before), "127.0.0.1:8001"); /* remembered by the one before */
	close(before);
	close_node();
	assert_int_equal(dataplane_xdp.detach(NULL, "/nowhere", &error), 0);
	assert_false(is_led());
	assert_int_not_equal(access(PINS "/sockets", F_OK), 0);
}

static void a_daemon_short_of_descriptors_leaves_them_working(void **state)
{
	struct dp_options o = options(DP_UPLINK_TC);
	struct rlimit before, few;
	int err;

	(void)state;
	o.cgroup = "";
	open_with(o.cgroup);
	getrlimit(RLIMIT_NOFILE, &before);
	few = before;
	few.rlim_cur = 8; /* beyond what a running driver keeps; the hooks need more for a moment */
	for (int fd = 0; fd < 1024; fd++)
		few.rlim_cur += fcntl(fd, F_GETFD) >= 0;
	setrlimit(RLIMIT_NOFILE, &few);
	err = xdp_attach_sockets(dp, &error);
	setrlimit(RLIMIT_NOFILE, &before);
	assert_true(is_led());
	assert_int_equal(err, -EMFILE);
	assert_non_null(strstr(error.message, "hooks for sockets"));
	close_node();
	setrlimit(RLIMIT_NOFILE, &few);
	err = xdp_open_with(&o, NULL, &dp, &error);
	setrlimit(RLIMIT_NOFILE, &before);
	assert_true(is_led());
	assert_int_equal(err, -EMFILE); /* an open may run out before the hooks */
}

/* --socket-cgroup: "names a group, and then only processes in that group are served". */
static void another_group_gets_them_instead(void **state)
{
	(void)state;
	assert_int_equal(mkdir("/sys/fs/cgroup/some", 0755), 0);
	open_with("");
	close_node();
	open_with("/sys/fs/cgroup/some");
	assert_string_equal(dp->no_sockets, "");
	assert_false(is_led());
	wire_shell(
	    "echo $$ >/sys/fs/cgroup/some/cgroup.procs; "
	    "python3 -c 'import socket; socket.create_connection((\"127.0.0.1\", 8000), 9)'");
	close_node();
	open_with(""); /* also where the group is gone */
	assert_true(is_led());
	close_node();
	open_with("/sys/fs/cgroup/some");
	close_node();
	assert_int_equal(rmdir("/sys/fs/cgroup/some"), 0);
	open_with("");
	assert_true(is_led());
}

/* README: "The driver looks for cgroup2 at /sys/fs/cgroup, /sys/fs/cgroup/unified and among the
 * mounts." */
static void the_root_is_found_wherever_it_is_mounted(void **state)
{
	char folder[] = "/tmp/fl-groups-XXXXXX";

	(void)state;
	assert_non_null(mkdtemp(folder));
	assert_int_equal(umount2("/sys/fs/cgroup", MNT_DETACH), 0);
	assert_int_equal(mount("tmpfs", "/sys/fs/cgroup", "tmpfs", 0, NULL), 0);
	open_with("");
	assert_non_null(strstr(dp->no_sockets, "no cgroup2 is mounted; mount it"));
	assert_non_null(strstr(dataplane_xdp.describe(dp), "no cgroup2 is mounted"));
	assert_false(is_led());
	close_node();
	assert_int_equal(mount("cgroup2", folder, "cgroup2", 0, NULL), 0);
	open_with("");
	assert_string_equal(dp->no_sockets, "");
	assert_true(is_led());
	close_node();
	assert_int_equal(umount2(folder, MNT_DETACH), 0);
	assert_int_equal(rmdir(folder), 0);
	assert_int_equal(mkdir("/sys/fs/cgroup/unified", 0755), 0);
	assert_int_equal(mount("cgroup2", "/sys/fs/cgroup/unified", "cgroup2", 0, NULL), 0);
	open_with("");
	assert_string_equal(dp->no_sockets, "");
	umount2("/sys/fs/cgroup/unified", MNT_DETACH);
	umount2("/sys/fs/cgroup", MNT_DETACH);
	assert_true(mount_groups());
}

static void what_is_no_group_is_refused_and_nothing_is_attached(void **state)
{
	(void)state;
	open_with("/tmp");
	assert_string_equal(dp->no_sockets, "/tmp is not a cgroup v2 directory");
	assert_int_not_equal(access(PINS "/sockets/fl_connect4", F_OK), 0);
	assert_false(is_led());
}

/* An older release's, of another layout: forgotten, and made anew. */
static void tables_of_another_version_give_way(void **state)
{
	struct bpf_map_info info = {0};
	uint32_t size = sizeof(info);
	int map;

	(void)state;
	assert_int_equal(pins_make_folder(PINS, "sockets", &error), 0);
	map = bpf_map_create(BPF_MAP_TYPE_HASH, "fl_namespaces", 4, 4, 16, NULL);
	assert_int_equal(bpf_obj_pin(map, PINS "/sockets/fl_namespaces"), 0);
	close(map);
	open_with("");
	assert_string_equal(dp->no_sockets, "");
	assert_true(is_led());
	map = sockets_namespaces_map(PINS);
	assert_true(map >= 0);
	assert_int_equal(bpf_obj_get_info_by_fd(map, &info, &size), 0);
	assert_int_equal(info.key_size, 8); /* a cookie */
	close(map);
	close_node();
	sockets_detach(PINS);
	assert_int_equal(sockets_namespaces_map(PINS), -ENOENT);
}

/* With a folder of tasks' namespaces others are left alone; without one they count as tasks'. */
static void whose_namespace_is_no_tasks_is_left_alone(void **state)
{
	char folder[] = "/tmp/fl-spaces-XXXXXX";
	struct dp_options o = options(DP_UPLINK_TC);

	(void)state;
	assert_non_null(mkdtemp(folder));
	o.cgroup = "";
	o.namespaces = folder;
	open_node(o, NULL);
	apply();
	enter(IN_TASK);
	assert_int_equal(try_dial(SOCK_STREAM, "192.0.2.10", WEB), ECONNREFUSED); /* by the node's own kernel */
	enter(HERE);
	close_node();
	rmdir(folder);
	open_with("");
	enter(IN_TASK);
	assert_int_equal(try_dial(SOCK_STREAM, "192.0.2.10", WEB), 0);
	enter(HERE);
}

static int start(void **state)
{
	(void)state;
	make_task();
	return 0;
}

static enum { NONE, UPDATE, CREATE, PIN } refused;
static int until_refused;

static bool is_refused(unsigned int call)
{
	errno = EPERM;
	return call == refused && !until_refused--;
}

typeof(bpf_link_create) __real_bpf_link_create, __wrap_bpf_link_create;
int __wrap_bpf_link_create(int program, int target, enum bpf_attach_type type,
			   const struct bpf_link_create_opts *opts)
{
	return is_refused(CREATE) ? -errno : __real_bpf_link_create(program, target, type, opts);
}

typeof(bpf_link_update) __real_bpf_link_update, __wrap_bpf_link_update;
int __wrap_bpf_link_update(int link, int program, const struct bpf_link_update_opts *opts)
{
	return is_refused(UPDATE) ? -errno : __real_bpf_link_update(link, program, opts);
}

typeof(bpf_obj_pin) __real_bpf_obj_pin, __wrap_bpf_obj_pin;
int __wrap_bpf_obj_pin(int fd, const char *path)
{
	return is_refused(PIN) ? -errno : __real_bpf_obj_pin(fd, path);
}

/* Else a program could be led to a task, and not be told whom it had asked for. */
static void all_hooks_are_there_or_none(void **state)
{
	(void)state;
	open_with("");
	for (refused = UPDATE; refused <= PIN; refused++) {
		until_refused = 5; /* after the one for connect() */
		assert_int_equal(sockets_attach(PINS, "", true, &dp->maps, &error), -EPERM);
		assert_false(is_led());
		assert_int_not_equal(access(PINS "/sockets", F_OK), 0);
	}
	refused = NONE;
}

/* They would get tables of their own, which nobody fills. */
static void no_hooks_without_the_nodes_tables(void **state)
{
	struct xdp_maps closed;

	(void)state;
	open_with("");
	closed = dp->maps;
	closed.fd[XDP_MAP_PORTS] = -1;
	assert_true(sockets_attach(PINS, "", true, &closed, &error) < 0);
	assert_int_not_equal(access(PINS "/sockets", F_OK), 0);
}

static int tests(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, teardown)
	const struct CMUnitTest all[] = {
	    TEST(the_hooks_outlive_the_daemon_and_the_next_one_replaces_them),
	    TEST(a_daemon_short_of_descriptors_leaves_them_working),
	    TEST(another_group_gets_them_instead),
	    TEST(the_root_is_found_wherever_it_is_mounted),
	    TEST(what_is_no_group_is_refused_and_nothing_is_attached),
	    TEST(tables_of_another_version_give_way),
	    TEST(whose_namespace_is_no_tasks_is_left_alone),
	    TEST(all_hooks_are_there_or_none),
	    TEST(no_hooks_without_the_nodes_tables),
	};

	if (!wire_make() || !mount_groups())
		return 77;
	return cmocka_run_group_tests(all, start, NULL);
}

int main(void)
{
	const int status = in_a_group(tests);

	if (status == 77)
		printf("1..0 # SKIP bpf(), cgroup2 and network namespaces need root\n");
	return status;
}
