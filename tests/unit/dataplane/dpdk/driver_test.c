/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * The dpdk driver: what it asks of the xdp driver, and what fairlead-dpdk is given. This program
 * stands in for that one: started with --uplink, it writes down its arguments and says that it
 * forwards.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "dataplane/dpdk/driver.h"
#include "dataplane/dpdk/state.h"
#include "dataplane/dpdk/status.h"
#include "dataplane/kernel/load/programs.h"
#include "tests/unit/shell.h"

enum { BACKENDS = 8, LIFE_MS = 30000 };

static char folder[64], self[PATH_MAX], text[1024];
static const char *program = self, *uplink = "up0";
static struct dataplane *dp;
static struct error error;

/* The driver below, as the one above sees it. */
static struct {
	struct xdp_hooks hooks;
	struct dataplane dp;
	const struct dp_mesh *applied;
	char log[1024];
} below;

static void note(const char *what)
{
	strncat(below.log, what, sizeof(below.log) - strlen(below.log) - 1);
}
static int below_apply(struct dataplane *xdp, const struct dp_mesh *mesh,
		       struct dp_applied *applied, struct error *e)
{
	(void)applied, (void)e;
	assert_ptr_equal(xdp, &below.dp);
	below.applied = mesh;
	return 0;
}
static int below_fd(const struct dataplane *xdp)
{
	(void)xdp;
	return 17;
}
static bool below_work(struct dataplane *xdp)
{
	(void)xdp;
	note("work ");
	return true;
}
static const char *below_describe(const struct dataplane *xdp)
{
	(void)xdp;
	return "xdp on up0";
}
static void below_close(struct dataplane *xdp)
{
	assert_ptr_equal(xdp, &below.dp);
	note("close ");
}
static int below_detach(const char *pin_dir, const char *run_dir, struct error *e)
{
	(void)pin_dir, (void)run_dir, (void)e;
	note("detach ");
	return 0;
}
const struct dataplane_ops dataplane_xdp = {.apply = below_apply,
					    .fd = below_fd,
					    .work = below_work,
					    .describe = below_describe,
					    .close = below_close,
					    .detach = below_detach};
int programs_steer_ipv6(struct dataplane *xdp, struct error *e)
{
	(void)e;
	xdp->loader.constants.steers = true;
	note("ipv6 ");
	return 0;
}
int xdp_open_with(const struct dp_options *o, const struct xdp_hooks *hooks, struct dataplane **out,
		  struct error *e)
{
	(void)e;
	snprintf(below.dp.uplink.name, IF_NAMESIZE, "%s", o->uplink);
	below.dp.mode = *below.dp.reason ? XDP_ATTACH_NONE : XDP_ATTACH_STEER;
	below.hooks = *hooks;
	below.dp.uplink.ifindex = 2;
	*out = &below.dp;
	note("open ");
	return 0;
}

/* Not 0: the time, which passes only in pauses, and at once. */
static int64_t own_ns;
static unsigned int pauses;

typeof(clock_gettime) __real_clock_gettime, __wrap_clock_gettime;
int __wrap_clock_gettime(clockid_t clock, struct timespec *now)
{
	*now = (struct timespec){own_ns / 1000000000, own_ns % 1000000000};
	return own_ns ? 0 : __real_clock_gettime(clock, now);
}

typeof(nanosleep) __real_nanosleep, __wrap_nanosleep;
int __wrap_nanosleep(const struct timespec *pause, struct timespec *left)
{
	if (!own_ns)
		return __real_nanosleep(pause, left);
	own_ns += pause->tv_sec * 1000000000 + pause->tv_nsec;
	pauses++;
	return 0;
}

static unsigned int forks;

static void count_fork(void)
{
	forks++;
}

static bool others_are_hidden;

typeof(readlink) __real_readlink, __wrap_readlink;
ssize_t __wrap_readlink(const char *link, char *target, size_t size)
{
	if (!others_are_hidden || !strcmp(link, "/proc/self/exe"))
		return __real_readlink(link, target, size);
	errno = EACCES;
	return -1;
}

static void take_the_clock(void)
{
	own_ns = 1;
	pauses = 0;
}

static void pause_ms(long ms)
{
	const struct timespec pause = {.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000};

	nanosleep(&pause, NULL);
}

static char *path(const char *name)
{
	static char at[128];

	snprintf(at, sizeof(at), "%s/%s", folder, name);
	return at;
}

/* fairlead-dpdk's part. --fail: says why, and ends. --stuck: lives, and sees nothing of what
 * changes. */
static int forward(int argc, char **argv)
{
	struct dpdk_state state;
	bool stuck = false;
	FILE *f;

	if (!strcmp(argv[argc - 1], "--fail")) {
		fprintf(stderr, "fairlead-dpdk: no hugepages\n");
		return 1;
	}
	snprintf(folder, sizeof(folder), "%s", argv[6]);
	f = fopen(path("arguments"), "we");
	for (int i = 1; i < argc; i++) {
		fprintf(f, "%s ", argv[i]);
		stuck |= !strcmp(argv[i], "--stuck");
	}
	fclose(f);
	if (stuck)
		signal(SIGTERM, SIG_IGN);
	if (dpdk_state_create(path("dpdk.state"), 1, BACKENDS, !access(path("servers"), F_OK), &state, NULL))
		return 1;
	strcpy(state.shared->description, "two queues");
	state.shared->quiet[0].seen = 0;
	__atomic_store_n(&state.shared->running, 1, __ATOMIC_RELEASE);
	for (int i = 0; i < LIFE_MS; i++) {
		if (!stuck)
			dpdk_state_quiet(state.shared, 0);
		pause_ms(1);
	}
	return 0;
}

static int open_with(char *const *arguments)
{
	const struct dp_options o = {.uplink = uplink,
				     .pin_dir = "/pins",
				     .run_dir = folder,
				     .dpdk_program = program,
				     .dpdk_arguments = arguments};

	error = (struct error){0};
	return dataplane_dpdk.open(&o, &dp, &error);
}

static const char *contents(const char *name)
{
	FILE *f = fopen(path(name), "re");
	size_t length = f ? fread(text, 1, sizeof(text) - 1, f) : 0;

	text[length] = 0;
	if (f)
		fclose(f);
	return text;
}

/* 0: none runs. */
static int pid(void)
{
	struct dpdk_state state;
	int found = 0;

	if (!dpdk_state_open(path("dpdk.state"), &state) && dpdk_state_alive(&state))
		found = state.shared->pid;
	dpdk_state_close(&state);
	return found;
}

static const char *why_down(void)
{
	static char why[DP_DPDK_WHY_MAX];
	const bool down = dp_dpdk_down(folder, why);

	assert_int_equal(down, *why != 0);
	return why;
}

/* The tick that starts a forwarder, and the one that finds it running. */
static void work_until_it_runs(void)
{
	dataplane_dpdk.work(dp);
	for (int i = 0; i < 10000 && *why_down(); i++)
		usleep(1000);
	assert_string_equal(why_down(), "");
	dataplane_dpdk.work(dp);
}

static void wait_gone(int which)
{
	own_ns = 0;
	for (int i = 0; i < 5000 && pid() == which; i++)
		pause_ms(1);
	assert_int_not_equal(pid(), which);
}

static int setup(void **state)
{
	(void)state;
	strcpy(folder, "/tmp/fl-dpdk-XXXXXX");
	memset(&below, 0, sizeof(below));
	uplink = "up0";
	return mkdtemp(folder) ? 0 : -1;
}

static int teardown(void **state)
{
	(void)state;
	if (dp)
		dataplane_dpdk.close(dp);
	dp = NULL;
	own_ns = 0;
	dpdk_stop(folder);
	unlink(path("arguments"));
	unlink(path("servers"));
	unlink(path("dpdk.log"));
	return rmdir(folder);
}

static void test_what_it_is_given(void **state)
{
	char *const more[] = {(char *)"--queues", (char *)"2", NULL};
	char expected[256];
	const struct dp_mesh mesh = {0};
	struct dp_applied applied;

	(void)state;
	assert_int_equal(open_with(more), 0);
	snprintf(expected, sizeof(expected),
		 "--uplink up0 --pin-dir /pins --run-dir %s --queues 2 ", folder);
	assert_string_equal(contents("arguments"), expected);
	assert_string_equal(why_down(), "");
	assert_true(below.hooks.steer);
	assert_string_equal(dataplane_dpdk.describe(dp), "dpdk (two queues); xdp on up0");
	assert_int_equal(dataplane_dpdk.fd(dp), 17);
	assert_int_equal(dataplane_dpdk.apply(dp, &mesh, &applied, &error), 0);
	assert_ptr_equal(below.applied, &mesh);
	assert_true(dataplane_dpdk.work(dp));
}

/* The kernel cannot take over, and nothing may say that it does. */
static void test_own_device(void **state)
{
	char *const more[] = {(char *)"--device=0000:01:00.0", (char *)"--fail", NULL};

	(void)state;
	assert_int_equal(open_with(more), 0);
	assert_string_equal(why_down(),
			    "fairlead-dpdk is wanted and does not run, so the node receives "
			    "nothing on its dedicated device: no hugepages");
	assert_non_null(
	    strstr(dataplane_dpdk.describe(dp), "not running, the node receives nothing"));
	assert_true(dataplane_dpdk.carries_the_node(&(struct dp_options){.dpdk_arguments = more}));
	assert_false(
	    dataplane_dpdk.carries_the_node(&(struct dp_options){.dpdk_arguments = more + 1}));
}

static void assert_replaced(int *before)
{
	assert_true(*before && pid() && pid() != *before);
	*before = pid();
}

static void test_other_arguments_replace_it(void **state)
{
	char *const queues = (char *)"--queues";
	char *const *const lists[] = {(char *[]){queues, (char *)"2", NULL},
				      (char *[]){queues, (char *)"22", NULL}, NULL};
	int before;

	(void)state;
	assert_int_equal(open_with(NULL), 0);
	before = pid();
	for (size_t i = 0; i < sizeof(lists) / sizeof(*lists); i++) {
		dataplane_dpdk.close(dp);
		assert_int_equal(open_with(lists[i]), 0);
		assert_replaced(&before);
	}
	dataplane_dpdk.close(dp);
	uplink = "fl0";
	assert_int_equal(open_with(NULL), 0);
	assert_replaced(&before);
}

static void test_a_changed_uplink_replaces_it(void **state)
{
	struct dpdk_state shared;
	int before;

	(void)state;
	assert_int_equal(open_with(NULL), 0);
	before = pid();
	assert_int_equal(dpdk_state_open(path("dpdk.state"), &shared), 0);
	shared.shared->uplink_changed = 1;
	dpdk_state_close(&shared);
	work_until_it_runs();
	assert_replaced(&before);
	strcpy(below.dp.uplink.name, "br0"); /* up0 has become a port of it */
	assert_int_equal(dataplane_dpdk.apply(dp, NULL, NULL, &error), 0);
	work_until_it_runs();
	assert_replaced(&before);
	assert_non_null(strstr(contents("arguments"), "--uplink br0 "));
}

static void test_servers(void **state)
{
	static struct lb_server servers[LB_SERVERS_MAX];
	static struct lb_director director;
	struct dpdk_state shared;
	int before;

	(void)state;
	assert_int_equal(open_with(NULL), 0);
	before = pid();
	dataplane_dpdk.close(dp);
	fclose(fopen(path("servers"), "we"));
	below.dp.loader.constants.directs = true;
	below.dp.maps.tables.director = (struct lb_director_tables){.director = &director, .servers = servers};
	assert_int_equal(open_with(NULL), 0);
	assert_replaced(&before);
	assert_int_equal(dpdk_state_open(path("dpdk.state"), &shared), 0);
	dpdk_state_director(&shared, 0)->servers[2].flows = 1;
	below.hooks.server_added(below.hooks.context, 2);
	assert_int_equal(dpdk_state_director(&shared, 0)->servers[2].flows, 0);
	dpdk_state_close(&shared);
	assert_int_equal(director.steer_mtu, 0);
	servers[2] = (struct lb_server){.state = LB_SERVER_ACTIVE, .ifindex = 2, .mtu = 1480};
	assert_int_equal(dataplane_dpdk.apply(dp, NULL, NULL, &error), 0);
	assert_int_equal(director.steer_mtu, 1480);
	servers[2].ifindex = 3;
	below.dp.servers.swept_ms++;
	dataplane_dpdk.work(dp);
	assert_int_equal(director.steer_mtu, 0);
	assert_int_equal(pid(), before);
}

/* SIGTERM would make it detach XDP and set its tap down. This one ignores SIGTERM for 5 s. */
static void test_an_earlier_release_is_killed(void **state)
{
	char *const more[] = {(char *)"--stuck", NULL};
	struct dpdk_state shared;
	int before;

	(void)state;
	assert_int_equal(open_with(more), 0);
	before = pid();
	assert_int_equal(dpdk_state_open(path("dpdk.state"), &shared), 0);
	shared.shared->ends_gently = 0;
	dpdk_state_close(&shared);
	dataplane_dpdk.close(dp);
	take_the_clock();
	assert_int_equal(open_with(more), 0);
	assert_in_range(own_ns / 1000000, 0, 1020);
	wait_gone(before);
}

static void test_without_xdp_it_is_not_started(void **state)
{
	(void)state;
	strcpy(below.dp.reason, "MTU too large");
	assert_int_equal(open_with(NULL), 0);
	assert_int_equal(pid(), 0);
	assert_non_null(strstr(why_down(), "AF_XDP needs XDP on up0: MTU too large"));
}

/* Each start binds sockets, which restarts the queues of some NICs. */
static void test_a_crash_loop_is_slowed(void **state)
{
	static const long pauses_ms[] = {0, 1000, 2000, 0};

	(void)state;
	take_the_clock();
	assert_int_equal(open_with(NULL), 0);
	for (size_t i = 0; i < sizeof(pauses_ms) / sizeof(*pauses_ms); i++) {
		if (i == 3) { /* this one has run for a while */
			pause_ms(2000);
			dataplane_dpdk.work(dp);
		}
		assert_int_not_equal(pid(), 0);
		kill(pid(), SIGKILL);
		while (pid())
			usleep(1000);
		assert_non_null(strstr(why_down(), "so the kernel forwards: it has ended; see "));
		if (pauses_ms[i]) {
			dataplane_dpdk.work(dp);
			pause_ms(pauses_ms[i] - 1);
			forks = 0;
			dataplane_dpdk.work(dp);
			assert_int_equal(forks, 0);
			pause_ms(1);
		}
		work_until_it_runs();
	}
	assert_int_not_equal(pid(), 0);
}

/* It outlives the daemon, and the next one finds it. */
static void test_adopted(void **state)
{
	int first;

	(void)state;
	assert_int_equal(open_with(NULL), 0);
	first = pid();
	assert_int_not_equal(first, 0);
	dataplane_dpdk.close(dp);
	assert_int_equal(pid(), first);
	*below.log = 0;
	assert_int_equal(open_with(NULL), 0);
	assert_int_equal(pid(), first);
	assert_string_equal(below.log, "open ");
	assert_int_equal(dataplane_dpdk.detach("/pins", folder, &error), 0);
	assert_int_equal(pid(), 0);
	assert_int_not_equal(access(path("dpdk.state"), F_OK), 0);
}

/* It reads the tables, too: what it may still look at is not reused. */
static void test_readers(void **state)
{
	struct dpdk_state shared;
	struct lb_backend_counters *counters;
	uint64_t token;

	(void)state;
	assert_int_equal(open_with(NULL), 0);
	assert_int_equal(dpdk_state_open(path("dpdk.state"), &shared), 0);
	token = shared.shared->token;
	below.hooks.grace(below.hooks.context);
	assert_true(shared.shared->token > token);
	assert_true(shared.shared->quiet[0].seen >= token + 1);
	counters = dpdk_state_counters(&shared, 0)->backends;
	counters[3].packets = 7;
	below.hooks.moved(below.hooks.context, 3, 5);
	assert_int_equal(counters[5].packets, 7);
	below.hooks.moved(below.hooks.context, UINT32_MAX, 5);
	assert_int_equal(counters[5].packets, 0);
	dpdk_state_close(&shared);
}

/* Killed, it is started again at once; what it counted goes on. */
static void test_killed(void **state)
{
	struct dpdk_state shared;
	int first;

	(void)state;
	assert_int_equal(open_with(NULL), 0);
	first = pid();
	assert_int_equal(dpdk_state_open(path("dpdk.state"), &shared), 0);
	dpdk_state_counters(&shared, 0)->received = 9;
	dpdk_state_close(&shared);
	kill(first, SIGKILL);
	wait_gone(first);
	work_until_it_runs();
	assert_int_not_equal(pid(), 0);
	assert_int_not_equal(pid(), first);
	assert_int_equal(dpdk_state_open(path("dpdk.state"), &shared), 0);
	assert_int_equal(dpdk_state_counters(&shared, 0)->received, 9);
	dpdk_state_close(&shared);
}

/* One that takes frames and sends none is worse than none. */
static void test_stuck(void **state)
{
	char *const more[] = {(char *)"--stuck", NULL};
	int first;

	(void)state;
	assert_int_equal(open_with(more), 0);
	first = pid();
	take_the_clock();
	below.hooks.grace(below.hooks.context);
	assert_in_range(own_ns / 1000000, 2000, 2010);
	assert_in_range(pauses, 10000,
			200000); /* a change waits for microseconds, and does not spin */
	wait_gone(first);
	/* The same where nothing changes in the tables. */
	take_the_clock();
	work_until_it_runs(); /* raises a token */
	first = pid();
	pause_ms(1999);
	dataplane_dpdk.work(dp);
	usleep(20000);
	assert_int_equal(pid(), first);
	pause_ms(2);
	dataplane_dpdk.work(dp);
	wait_gone(first);
}

/* Where it does not run the kernel forwards. */
static void test_fails(void **state)
{
	char *const more[] = {(char *)"--fail", NULL};

	(void)state;
	assert_int_equal(open_with(more), 0);
	assert_string_equal(
	    why_down(),
	    "fairlead-dpdk is wanted and does not run, so the kernel forwards: no hugepages");
	assert_string_equal(dataplane_dpdk.describe(dp),
			    "dpdk (not running, the kernel forwards); xdp on up0");
	assert_string_equal(contents("dpdk.log"), "fairlead-dpdk: no hugepages\n");
	dpdk_stop(folder); /* as the xdp driver does */
	assert_string_equal(why_down(), "");
}

static void test_tries_get_rarer(void **state)
{
	static const long pauses_s[] = {1, 2, 4, 8, 16, 30, 30};
	char *const more[] = {(char *)"--fail", NULL};

	(void)state;
	take_the_clock();
	assert_int_equal(open_with(more), 0);
	for (size_t i = 0; i < sizeof(pauses_s) / sizeof(*pauses_s); i++) {
		forks = 0;
		pause_ms(pauses_s[i] * 1000 - 1);
		dataplane_dpdk.work(dp);
		assert_int_equal(forks, 0);
		pause_ms(1);
		dpdk_status_remove(folder); /* the failure writes it again */
		for (int tick = 0; tick < 10000 && !*why_down(); tick++) {
			dataplane_dpdk.work(dp);
			usleep(1000);
		}
		assert_int_equal(forks, 1);
	}
}

/* After an upgrade it would decide as the release before did. */
static void test_outdated(void **state)
{
	char copy[128];
	int first;

	(void)state;
	snprintf(copy, sizeof(copy), "%s", path("older"));
	shell("cp %s %s", self, copy);
	program = copy;
	assert_int_equal(open_with(NULL), 0);
	first = pid();
	dataplane_dpdk.close(dp);
	shell("rm %s && cp %s %s", copy, self, copy);
	others_are_hidden = true; /* in doubt it goes on forwarding */
	assert_int_equal(open_with(NULL), 0);
	others_are_hidden = false;
	assert_int_equal(pid(), first);
	dataplane_dpdk.close(dp);
	assert_int_equal(open_with(NULL), 0);
	assert_true(first && pid() && pid() != first);
	assert_int_equal(unlink(copy), 0);
	program = self;
}

static void test_one_that_does_not_end_is_killed(void **state)
{
	struct dpdk_state shared;

	(void)state;
	assert_int_equal(open_with((char *[]){(char *)"--stuck", NULL}), 0);
	assert_int_equal(dpdk_state_open(path("dpdk.state"), &shared), 0);
	take_the_clock();
	dpdk_stop(folder);
	assert_in_range(own_ns / 1000000, 5000, 6020);
	for (int i = 0; i < 10000 && dpdk_state_alive(&shared); i++)
		usleep(1000);
	assert_false(dpdk_state_alive(&shared));
	dpdk_state_close(&shared);
}

static void test_many_arguments(void **state)
{
	char *more[65] = {0};

	(void)state;
	for (int i = 0; i < 64; i++)
		more[i] = (char *)"--x";
	assert_int_equal(open_with(more), -E2BIG);
	assert_int_equal(pid(), 0);
	dp = NULL;
}

int main(int argc, char **argv)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
	    TEST(test_what_it_is_given),
	    TEST(test_own_device),
	    TEST(test_other_arguments_replace_it),
	    TEST(test_a_changed_uplink_replaces_it),
	    TEST(test_servers),
	    TEST(test_an_earlier_release_is_killed),
	    TEST(test_without_xdp_it_is_not_started),
	    TEST(test_a_crash_loop_is_slowed),
	    TEST(test_adopted),
	    TEST(test_readers),
	    TEST(test_killed),
	    TEST(test_stuck),
	    TEST(test_fails),
	    TEST(test_tries_get_rarer),
	    TEST(test_outdated),
	    TEST(test_one_that_does_not_end_is_killed),
	    TEST(test_many_arguments),
	};

	if (argc > 6 && !strcmp(argv[1], "--uplink"))
		return forward(argc, argv);
	if (readlink("/proc/self/exe", self, sizeof(self) - 1) < 0)
		return 1;
	pthread_atfork(count_fork, NULL, NULL);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
