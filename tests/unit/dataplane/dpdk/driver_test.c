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
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "dataplane/dpdk/driver.h"
#include "dataplane/dpdk/state.h"
#include "dataplane/xdp/xdp.h"
#include "tests/unit/shell.h"

enum { BACKENDS = 8, LIFE_MS = 30000 };

static char folder[64], self[PATH_MAX], text[1024];
static const char *program = self;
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
int xdp_open_with(const struct dp_options *o, const struct xdp_hooks *hooks, struct dataplane **out,
		  struct error *e)
{
	(void)e;
	assert_string_equal(o->uplink, "up0");
	below.hooks = *hooks;
	below.dp.uplink.ifindex = 2;
	*out = &below.dp;
	note("open ");
	return 0;
}
int xdp_attach_plain(struct dataplane *xdp, struct error *e)
{
	(void)xdp, (void)e;
	note("plain ");
	return 0;
}
void attach_remove_link(const char *pin_dir)
{
	assert_string_equal(pin_dir, "/pins");
	note("no-link ");
}
void attach_remove_afxdp(unsigned int ifindex)
{
	assert_int_equal(ifindex, 2);
	note("no-afxdp ");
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
		fprintf(stderr, "no hugepages\n");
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
	if (dpdk_state_create(path("dpdk.state"), 1, BACKENDS, &state, NULL))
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
	const struct dp_options o = {.uplink = "up0",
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
	/* The uplink is free for its program when it starts. */
	assert_string_equal(below.log, "open no-link no-afxdp ");
	assert_true(below.hooks.steer);
	assert_string_equal(dataplane_dpdk.describe(dp), "dpdk (two queues); xdp on up0");
	assert_int_equal(dataplane_dpdk.fd(dp), 17);
	assert_int_equal(dataplane_dpdk.apply(dp, &mesh, &applied, &error), 0);
	assert_ptr_equal(below.applied, &mesh);
	assert_true(dataplane_dpdk.work(dp));
}

/* With a device of its own the kernel's program stays on the uplink. */
static void test_own_device(void **state)
{
	char *const more[] = {(char *)"--device", (char *)"0000:01:00.0", NULL};

	(void)state;
	assert_int_equal(open_with(more), 0);
	assert_string_equal(below.log, "open plain ");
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
	dataplane_dpdk.work(dp);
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
	dataplane_dpdk.work(dp);
	first = pid();
	assert_int_not_equal(first, 0);
	take_the_clock();
	dataplane_dpdk.work(dp); /* raises a token */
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
	assert_string_equal(below.log, "open no-link no-afxdp plain ");
	assert_string_equal(dataplane_dpdk.describe(dp),
			    "dpdk (not running, the kernel forwards); xdp on up0");
	assert_string_equal(contents("dpdk.log"), "no hugepages\n");
}

static void test_tries_get_rarer(void **state)
{
	static const long pauses_s[] = {1, 2, 4, 8, 16, 30, 30};
	char *const more[] = {(char *)"--fail", NULL};

	(void)state;
	take_the_clock();
	assert_int_equal(open_with(more), 0);
	assert_in_range(own_ns / 1000000, 2000, 2020); /* for a first sign of life */
	assert_in_range(pauses, 20, 2000);
	for (size_t i = 0; i < sizeof(pauses_s) / sizeof(*pauses_s); i++) {
		*below.log = 0;
		pause_ms(pauses_s[i] * 1000 - 1);
		dataplane_dpdk.work(dp);
		pause_ms(1);
		dataplane_dpdk.work(dp);
		assert_string_equal(below.log, "work no-link no-afxdp plain work ");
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
	program = self;
	first = pid();
	dataplane_dpdk.close(dp);
	assert_int_equal(unlink(copy), 0);
	others_are_hidden = true; /* in doubt it goes on forwarding */
	assert_int_equal(open_with(NULL), 0);
	others_are_hidden = false;
	assert_int_equal(pid(), first);
	dataplane_dpdk.close(dp);
	assert_int_equal(open_with(NULL), 0);
	assert_true(first && pid() && pid() != first);
}

static void test_one_that_does_not_end_is_killed(void **state)
{
	struct dpdk_state shared;

	(void)state;
	assert_int_equal(open_with((char *[]){(char *)"--stuck", NULL}), 0);
	assert_int_equal(dpdk_state_open(path("dpdk.state"), &shared), 0);
	take_the_clock();
	dpdk_stop(folder);
	assert_in_range(own_ns / 1000000, 5000, 5020);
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
	return cmocka_run_group_tests(tests, NULL, NULL);
}
