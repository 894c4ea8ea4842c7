/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * The scheduler, the verdicts and their file, with a simulated clock and simulated servers in place
 * of runner.c. A random history of failures, reloads, restarts and crashes runs against a model.
 * FL_SEED replays one.
 */
#include "tests/unit/agent/checks/bed.h"

#include <arpa/inet.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "agent/checks/checks.h"
#include "agent/checks/runner.h"
#include "control/base/nanoseconds.h"

enum { SERVICES = 3, HOSTS = 4, ROOM = 1, CROWD = 1000 };
/* What a service says of a host. */
enum listing { TCP, HTTP, COMMAND, REQUESTS, UNCHECKED = REQUESTS, ABSENT, LISTINGS };
enum behaviour { ANSWERS, REFUSES, SILENT, NODE_TROUBLE, BEHAVIOURS };

static const char *const service_names[SERVICES] = {"a", "b", "c"};
static const char *const requests[REQUESTS] = {"{'type':'tcp'}", "{'type':'http'}", "{'type':'command','command':['/bin/true']}"};
static const struct check_timing timings[] = {{2000, 1000, 2, 3, 0}, {500, 500, 1, 1, 0}, {330, 100, 3, 2, 0}};

static char run_dir[] = "/dev/shm/fairlead-checks-XXXXXX";
static struct check_spec *specs[REQUESTS];
static struct checks *checks;
static int64_t now_ns, wall_offset_ns, timer_ns;
static uint64_t random_state;
static unsigned int lines, complaints, started;

static struct host {
	enum behaviour behaviour;
	int64_t since_ns;
} hosts[CROWD];

static struct flight {
	struct check_attempt *attempt;
	int64_t end_ns;
} flights[CROWD];
static size_t flight_count;

static struct model {
	struct check_timing timing;
	enum listing listed[SERVICES][HOSTS];
	bool usable[SERVICES][HOSTS];
	struct expected {
		bool exists, old;
		struct check_health health;
		int64_t begun_ns;
	} probes[HOSTS][REQUESTS];
	unsigned int lines;
} model;

static uint32_t draw(uint32_t bound)
{
	random_state = random_state * 6364136223846793005U + 1442695040888963407U;
	return (uint32_t)(random_state >> 33) % bound;
}

static int64_t wall_ms(void)
{
	return (now_ns + wall_offset_ns) / NS_PER_MS;
}

int __wrap_clock_gettime(clockid_t clock, struct timespec *time);
int __wrap_clock_gettime(clockid_t clock, struct timespec *time)
{
	const int64_t ns = now_ns + (clock == CLOCK_REALTIME ? wall_offset_ns : 0);

	*time = (struct timespec){ns / NS_PER_S, ns % NS_PER_S};
	return 0;
}

int __wrap_timerfd_settime(int fd, int flags, const struct itimerspec *when, void *old);
int __wrap_timerfd_settime(int fd, int flags, const struct itimerspec *when, void *old)
{
	const int64_t ns = when->it_value.tv_sec * NS_PER_S + when->it_value.tv_nsec;

	(void)fd, (void)flags, (void)old;
	timer_ns = ns ? ns : INT64_MAX;
	return 0;
}

static struct ip_address address_of(uint32_t host)
{
	return ip_address_of4((struct in_addr){htonl(0x0a000001 + host)});
}

static uint32_t host_of(const struct check_attempt *attempt)
{
	return ntohl(ip_address_to4(attempt->address).s_addr) - 0x0a000001;
}

static enum listing request_of(const struct check_attempt *attempt)
{
	const enum check_type type = attempt->plan->spec.request.type;

	return type == CHECK_TCP ? TCP : type == CHECK_HTTP ? HTTP : COMMAND;
}

/* The model: rise and fall. */
static void expect_result(uint32_t host, enum listing request, enum check_result result)
{
	struct expected *probe = &model.probes[host][request];
	struct check_health *health = &probe->health;
	const bool good = result == CHECK_PASSED;
	unsigned int needed = good ? model.timing.rise : model.timing.fall;

	if (result == CHECK_SKIPPED) {
		health->skipped++;
		return;
	}
	if (probe->old || health->state == CHECK_PENDING)
		needed = 1;
	probe->old = false;
	health->checked_ms = wall_ms();
	health->runs++;
	health->failures += !good;
	health->streak = health->state == (good ? CHECK_UP : CHECK_DOWN) ? 0 : health->streak + 1;
	if (health->streak < needed)
		return;
	health->transitions += !(good && health->state == CHECK_PENDING);
	health->state = good ? CHECK_UP : CHECK_DOWN;
	health->streak = 0;
	health->since_ms = wall_ms();
	for (int service = 0; service < SERVICES; service++) {
		if (model.listed[service][host] == request) {
			model.usable[service][host] = good;
			model.lines++;
		}
	}
}

/* The model: what a reload or a restart keeps. */
static struct model expect_set(enum listing listed[SERVICES][HOSTS], struct check_timing timing, bool restarted)
{
	const bool anew = restarted || memcmp(&timing, &model.timing, sizeof(timing));
	struct model next = {.timing = timing, .lines = model.lines};

	memcpy(next.listed, listed, sizeof(next.listed));
	for (int service = 0; service < SERVICES; service++) {
		bool served = false, fresh[HOSTS] = {0};

		for (int host = 0; host < HOSTS; host++) {
			const bool known = model.listed[service][host] != ABSENT;
			const enum listing request = listed[service][host];
			bool *usable = &next.usable[service][host];
			struct expected *probe;

			*usable = true;
			served |= known && request == UNCHECKED;
			if (request >= REQUESTS)
				continue;
			probe = &next.probes[host][request];
			*probe = model.probes[host][request];
			if (!probe->exists) {
				*probe = (struct expected){true, false, {CHECK_PENDING, .since_ms = wall_ms()}, now_ns};
			} else if (anew) {
				probe->begun_ns = now_ns;
				probe->old =
				    wall_ms() - probe->health.checked_ms > timing.interval_ms * timing.fall + timing.timeout_ms;
			}
			*usable =
			    probe->health.state == CHECK_PENDING ? model.usable[service][host] : probe->health.state == CHECK_UP;
			fresh[host] = !known && probe->health.state == CHECK_PENDING;
			served |= known && *usable;
		}
		for (int host = 0; host < HOSTS; host++)
			if (fresh[host])
				next.usable[service][host] = !served;
	}
	return next;
}

struct check_runner *check_runner_open(int epoll)
{
	(void)epoll;
	return (struct check_runner *)flights;
}

void check_runner_close(struct check_runner *runner)
{
	(void)runner;
	assert_int_equal(flight_count, 0);
}

bool check_runner_has_room(const struct check_runner *runner)
{
	size_t commands = 0;

	(void)runner;
	for (size_t i = 0; i < flight_count; i++)
		commands += request_of(flights[i].attempt) == COMMAND;
	return commands < ROOM;
}

void check_runner_start(struct check_runner *runner, struct check_attempt *attempt)
{
	static const enum check_result results[BEHAVIOURS] = {CHECK_PASSED, CHECK_FAILED, CHECK_FAILED, CHECK_SKIPPED};
	const enum behaviour behaviour = hosts[host_of(attempt)].behaviour;

	assert_true(request_of(attempt) != COMMAND || check_runner_has_room(runner));
	for (size_t i = 0; i < flight_count; i++)
		assert_false(host_of(flights[i].attempt) == host_of(attempt) &&
			     request_of(flights[i].attempt) == request_of(attempt));
	attempt->result = results[behaviour];
	strcpy(attempt->reason, behaviour == ANSWERS ? "good" : "bad");
	flights[flight_count++] = (struct flight){attempt, behaviour == SILENT ? INT64_MAX : now_ns + draw(30) * NS_PER_MS};
	started++;
}

void check_runner_expire(struct check_runner *runner, struct check_attempt *attempt)
{
	size_t i = 0;

	(void)runner;
	while (flights[i].attempt != attempt)
		assert_true(++i < flight_count);
	memmove(flights + 1, flights, i * sizeof(*flights));
	flights[0] = (struct flight){attempt, 0};
	attempt->result = CHECK_FAILED;
}

bool check_runner_poll(struct check_runner *runner)
{
	(void)runner;
	return false;
}

int64_t check_runner_due_ns(const struct check_runner *runner)
{
	int64_t due_ns = INT64_MAX;

	(void)runner;
	for (size_t i = 0; i < flight_count; i++)
		due_ns = flights[i].end_ns < due_ns ? flights[i].end_ns : due_ns;
	return due_ns;
}

struct check_attempt *check_runner_finished(struct check_runner *runner)
{
	(void)runner;
	for (size_t i = 0; i < flight_count; i++) {
		struct check_attempt *attempt = flights[i].attempt;
		const uint32_t host = host_of(attempt);

		if (flights[i].end_ns > now_ns)
			continue;
		flights[i] = flights[--flight_count];
		if (host < HOSTS && model.probes[host][request_of(attempt)].exists &&
		    !memcmp(&attempt->plan->spec.timing, &model.timing, sizeof(model.timing)))
			expect_result(host, request_of(attempt), attempt->result);
		return attempt;
	}
	return NULL;
}

static void on_log(void *context, const char *line)
{
	(void)context;
	if (strstr(line, " is up: good") || strstr(line, " is down: bad"))
		lines++;
	else
		complaints++;
}

static void open_checks(void)
{
	timer_ns = INT64_MAX;
	assert_int_equal(checks_open(&(struct checks_options){.run_dir = run_dir, .log = on_log}, &checks, NULL), 0);
}

static void assert_usable_as(const struct model *expected)
{
	for (int service = 0; service < SERVICES; service++)
		for (uint32_t host = 0; host < HOSTS; host++)
			assert_int_equal(checks_usable(checks, service_names[service], address_of(host), 80),
					 expected->usable[service][host]);
}

/* Commands may have to wait for their turn, so they get more time. */
static void assert_in_time(void)
{
	const struct check_timing *timing = &model.timing;

	for (int host = 0; host < HOSTS; host++) {
		const bool alive = hosts[host].behaviour == ANSWERS;
		const int64_t limit_ms = timing->interval_ms * (alive ? timing->rise : timing->fall) + timing->timeout_ms;

		for (int request = TCP; request < REQUESTS; request++) {
			const struct expected *probe = &model.probes[host][request];
			const int64_t limit_ns = limit_ms * NS_PER_MS * (request == COMMAND ? HOSTS + 1 : 1);

			if (probe->exists && hosts[host].behaviour != NODE_TROUBLE && now_ns - hosts[host].since_ns > limit_ns &&
			    now_ns - probe->begun_ns > limit_ns)
				assert_int_equal(probe->health.state, alive ? CHECK_UP : CHECK_DOWN);
		}
	}
}

static void pass_time(int64_t ms, bool modelled)
{
	const int64_t end_ns = now_ns + ms * NS_PER_MS;

	for (int turns = 0; timer_ns <= end_ns; turns++) {
		const struct model before = model;
		bool changed;

		assert_true(turns < 100000);
		now_ns = timer_ns > now_ns ? timer_ns : now_ns;
		changed = checks_work(checks);
		if (changed)
			checks_write_ahead(checks);
		if (!modelled)
			continue;
		assert_true(changed || !memcmp(before.usable, model.usable, sizeof(model.usable)));
		assert_true(!changed || before.lines != model.lines);
		assert_usable_as(&model);
		assert_int_equal(lines, model.lines);
	}
	now_ns = end_ns;
}

static struct model set(enum listing listed[SERVICES][HOSTS], struct check_timing timing, bool restarted)
{
	const struct model next = expect_set(listed, timing, restarted);
	struct check_target targets[SERVICES * HOSTS];
	size_t count = 0;

	for (int request = 0; request < REQUESTS; request++)
		specs[request]->timing = timing;
	for (uint32_t host = HOSTS; host-- > 0;) {
		for (int service = 0; service < SERVICES; service++) {
			const enum listing request = listed[service][host];

			if (request != ABSENT)
				targets[count++] = (struct check_target){service_names[service], address_of(host), 80,
									 .spec = request < REQUESTS ? specs[request] : NULL};
		}
	}
	assert_int_equal(checks_set(checks, targets, count, NULL), 0);
	assert_usable_as(&next);
	return next;
}

static struct model set_something(bool restarted)
{
	enum listing listed[SERVICES][HOSTS];

	memcpy(listed, model.listed, sizeof(listed));
	for (uint32_t changes = draw(8) ? draw(3) : 30; changes; changes--)
		listed[draw(SERVICES)][draw(HOSTS)] = (enum listing)draw(LISTINGS);
	return set(listed, draw(10) ? model.timing : timings[draw(3)], restarted);
}

static void assert_saved(void)
{
	struct check_verdicts saved;

	assert_int_equal(check_verdicts_read(run_dir, &saved), 0);
	for (int service = 0; service < SERVICES; service++) {
		for (uint32_t host = 0; host < HOSTS; host++) {
			const enum listing request = model.listed[service][host];
			const struct check_verdict *verdict =
			    check_verdicts_find(&saved, service_names[service], address_of(host), 80);
			const struct check_health *health;

			assert_int_equal(!verdict, request == ABSENT);
			if (request >= REQUESTS)
				continue;
			health = &model.probes[host][request].health;
			assert_int_equal(verdict->usable, model.usable[service][host]);
			assert_int_equal(verdict->health.state, health->state);
			assert_int_equal(verdict->health.since_ms, health->since_ms);
			assert_int_equal(verdict->health.runs, health->runs);
			assert_int_equal(verdict->health.failures, health->failures);
			assert_int_equal(verdict->health.skipped, health->skipped);
			assert_int_equal(verdict->health.transitions, health->transitions);
			if (health->state != CHECK_PENDING)
				assert_string_equal(verdict->health.reason, health->state == CHECK_UP ? "good" : "bad");
		}
	}
	check_verdicts_free(&saved);
}

/* Attempts that the end of the daemon breaks off count for nothing. */
static void close_checks(void)
{
	const struct model kept = model;

	checks_close(checks);
	checks = NULL;
	model = kept;
}

/* The last save goes to a folder that is thrown away. */
static void kill_checks(void)
{
	char kept[sizeof(run_dir) + 8];

	snprintf(kept, sizeof(kept), "%s.kept", run_dir);
	assert_int_equal(rename(run_dir, kept), 0);
	close_checks();
	assert_int_equal(check_verdicts_write(run_dir, &(struct check_verdicts){0}), 0);
	assert_int_equal(rename(kept, run_dir), 0);
}

/* A crash may lose counts and streaks, so the model takes them from the file. It must lose no server's usability. */
static void crash(void)
{
	const struct model before = model;
	struct check_verdicts saved;

	kill_checks();
	open_checks();
	assert_int_equal(check_verdicts_read(run_dir, &saved), 0);
	for (int service = 0; service < SERVICES; service++) {
		for (uint32_t host = 0; host < HOSTS; host++) {
			const enum listing request = model.listed[service][host];
			const struct check_verdict *verdict =
			    check_verdicts_find(&saved, service_names[service], address_of(host), 80);

			assert_int_equal(!verdict, request == ABSENT);
			if (request < REQUESTS)
				model.probes[host][request].health = verdict->health;
		}
	}
	check_verdicts_free(&saved);
	model = set(model.listed, model.timing, true);
	assert_usable_as(&before);
}

static void a_random_history_follows_the_model(void **state)
{
	(void)state;
	for (int event = 0; event < 4000; event++) {
		const uint32_t kind = draw(20);

		if (kind < 7) {
			hosts[draw(HOSTS)] = (struct host){draw(2) ? ANSWERS : draw(BEHAVIOURS), now_ns};
		} else if (kind < 12) {
			model = set_something(false);
		} else if (kind < 14) { /* a reload that the data plane refuses */
			set_something(false);
			if (draw(2))
				checks_revert(checks);
			else
				set(model.listed, model.timing, false);
			assert_usable_as(&model);
		} else if (kind < 15) {
			close_checks();
			assert_saved();
			now_ns += draw(draw(2) ? 100 : 20000) * NS_PER_MS;
			open_checks();
			model = set_something(true);
		} else if (kind < 16) {
			wall_offset_ns += ((int64_t)draw(7200) - 3600) * NS_PER_S;
		} else if (kind < 18) {
			crash();
		}
		pass_time(draw(draw(4) ? 200 : 5000), true);
		assert_in_time();
	}
	assert_true(model.lines > 500);
}

static void set_crowd(uint32_t count)
{
	static struct check_target targets[CROWD];

	specs[TCP]->timing = timings[0];
	for (uint32_t host = 0; host < count; host++)
		targets[host] = (struct check_target){"a", address_of(host), 80, .spec = specs[TCP]};
	assert_int_equal(checks_set(checks, targets, count, NULL), 0);
}

static void checks_are_scattered_and_reloads_add_none(void **state)
{
	(void)state;
	set_crowd(CROWD);
	pass_time(4000, false);
	started = 0;
	for (int slice = 0; slice < 20; slice++) {
		const unsigned int before = started;

		set_crowd(CROWD);
		pass_time(100, false);
		assert_in_range(started - before, 25, 75);
	}
	assert_int_equal(started, CROWD);
}

static void stall(int64_t ms)
{
	now_ns += ms * NS_PER_MS;
	checks_work(checks);
}

static void a_stalled_daemon_condemns_no_server(void **state)
{
	(void)state;
	/* An answer that takes some more turns of the loop, as a TLS handshake does. */
	set_crowd(1);
	checks_work(checks);
	flights[0].end_ns = now_ns + 60300 * NS_PER_MS;
	stall(60000);
	pass_time(400, false);
	assert_int_equal(lines, 1);
	assert_true(checks_usable(checks, "a", address_of(0), 80));
	/* A server that has hung up meanwhile. */
	set_crowd(0);
	checks_work(checks);
	set_crowd(1);
	checks_work(checks);
	flights[0].attempt->result = CHECK_FAILED;
	flights[0].end_ns = now_ns + NS_PER_S;
	stall(60000);
	assert_true(checks_usable(checks, "a", address_of(0), 80));
}

static void a_daemon_that_is_always_late_still_finds_the_dead(void **state)
{
	(void)state;
	hosts[0].behaviour = SILENT;
	set_crowd(1);
	for (int i = 0; i < 50; i++)
		stall(100);
	assert_false(checks_usable(checks, "a", address_of(0), 80));
}

static void only_a_full_queue_of_commands_is_reported(void **state)
{
	struct check_target targets[8];

	(void)state;
	specs[COMMAND]->timing = timings[0];
	for (uint32_t host = 0; host < 8; host++)
		targets[host] = (struct check_target){"a", address_of(host), 80, .spec = specs[COMMAND]};
	assert_int_equal(checks_set(checks, targets, 8, NULL), 0);
	pass_time(1000, false);
	stall(60000);
	pass_time(5000, false);
	assert_int_equal(complaints, 0);
	for (uint32_t host = 0; host < 8; host++)
		hosts[host].behaviour = SILENT;
	pass_time(30000, false);
	assert_int_equal(complaints, 1);
}

static int begin(void **state)
{
	(void)state;
	now_ns = 1000 * NS_PER_S;
	wall_offset_ns = 1800000000 * NS_PER_S;
	lines = complaints = 0;
	memset(hosts, 0, sizeof(hosts));
	model = (struct model){.timing = timings[0]};
	for (int i = 0; i < SERVICES * HOSTS; i++) {
		model.listed[i / HOSTS][i % HOSTS] = ABSENT;
		model.usable[i / HOSTS][i % HOSTS] = true;
	}
	open_checks();
	return 0;
}

static int end(void **state)
{
	(void)state;
	close_checks();
	return check_verdicts_write(run_dir, &(struct check_verdicts){0});
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(a_random_history_follows_the_model, begin, end),
	    cmocka_unit_test_setup_teardown(checks_are_scattered_and_reloads_add_none, begin, end),
	    cmocka_unit_test_setup_teardown(a_stalled_daemon_condemns_no_server, begin, end),
	    cmocka_unit_test_setup_teardown(a_daemon_that_is_always_late_still_finds_the_dead, begin, end),
	    cmocka_unit_test_setup_teardown(only_a_full_queue_of_commands_is_reported, begin, end),
	};
	const char *seed = getenv("FL_SEED");
	int failed;

	random_state = seed ? strtoull(seed, NULL, 0) : (uint64_t)time(NULL);
	print_message("FL_SEED=%llu\n", (unsigned long long)random_state);
	if (!mkdtemp(run_dir))
		return 1;
	for (int request = 0; request < REQUESTS; request++)
		specs[request] = spec_of(requests[request], NULL);
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	rmdir(run_dir);
	return failed;
}
