/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/checks/checks.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "agent/checks/heap.h"
#include "agent/checks/notices.h"
#include "agent/checks/quorum.h"
#include "control/base/clock.h"

/* Checks start on this grid, so that they share wake-ups. While one runs, the timer fires at least
 * this often, so that a stall shows. */
#define TICK_NS (20 * NS_PER_MS)
/* Checks with a long interval share fewer wake-ups. A check costs less in a large batch. */
#define WIDE_GRID_NS (5 * TICK_NS)
/* Being later than this is a stall. */
#define STALL_NS         (20 * NS_PER_MS)
#define RETRY_NS         NS_PER_S
#define SAVE_STATE_NS    (100 * NS_PER_MS)
#define SAVE_COUNTERS_NS NS_PER_S
#define COMPLAINT_NS     (60 * NS_PER_S)

enum {
	STEPS_MAX = 32,       /* starts and timeouts in one call */
	FIRSTS_PER_TICK = 20, /* first checks after a start or a reload */
	SLOTS_MIN = 20,       /* of the wide grid in an interval */
};

struct checks {
	struct checks_options options;
	int epoll, timer;
	struct check_runner *runner;
	struct check_pool pool;
	struct check_roster roster, staged;         /* staged.links is NULL if there is none */
	struct check_heap heap;                     /* every probe of the roster */
	struct check_probe *waiting, **waiting_end; /* commands, for room */
	struct check_notices notices;
	size_t running;
	bool changed;

	int64_t now_ns, armed_ns;
	int64_t stalled_ns; /* in all */
	int64_t saved_ns, save_ns;
	bool state_unsaved; /* a change of state is in no file yet */
	int save_error;
	int64_t complain_ns; /* the earliest time for the next line about trouble */
};

__attribute__((format(printf, 2, 3))) static void say(const struct checks *checks, const char *format, ...)
{
	va_list arguments;
	char line[512];

	va_start(arguments, format);
	vsnprintf(line, sizeof(line), format, arguments);
	va_end(arguments);
	if (checks->options.log)
		checks->options.log(checks->options.context, line);
}

static int64_t earlier(int64_t a, int64_t b)
{
	return a < b ? a : b;
}

static int64_t interval_ns(const struct check_probe *probe)
{
	return probe->attempt.plan->spec.timing.interval_ms * NS_PER_MS;
}

static int64_t timeout_ns(const struct check_probe *probe)
{
	return probe->attempt.plan->spec.timing.timeout_ms * NS_PER_MS;
}

/* Trouble tends to hit every check at once, so it gets one line a minute. */
static void complain(struct checks *checks, const struct check_probe *probe, const char *reason)
{
	if (checks->now_ns < checks->complain_ns)
		return;
	checks->complain_ns = checks->now_ns + COMPLAINT_NS;
	say(checks, "warning: %s was not checked, and keeps its state: %s",
	    check_server_text(&probe->servers->verdict->server).text, reason);
}

static void read_clock(struct checks *checks)
{
	const int64_t expected = checks->armed_ns > checks->now_ns ? checks->armed_ns : checks->now_ns;

	checks->now_ns = clock_steady_ns();
	if (checks->now_ns - expected > STALL_NS)
		checks->stalled_ns += checks->now_ns - expected;
}

static void arm(struct checks *checks, int64_t at_ns)
{
	struct itimerspec when = {0};

	if (at_ns == checks->armed_ns)
		return;
	checks->armed_ns = at_ns;
	if (at_ns != INT64_MAX)
		when.it_value = (struct timespec){at_ns / NS_PER_S, at_ns % NS_PER_S};
	/* This also clears an expiry, so the timer is never read. */
	timerfd_settime(checks->timer, TFD_TIMER_ABSTIME, &when, NULL);
}

static void save(struct checks *checks)
{
	const int rc = check_verdicts_write(checks->options.run_dir, &checks->roster.verdicts);

	if (rc < 0 && !checks->save_error)
		say(checks, "warning: cannot write %s/" CHECK_VERDICTS_FILE ": %s; health checks continue", checks->options.run_dir,
		    strerror(-rc));
	checks->save_error = rc;
	checks->state_unsaved &= rc < 0;
	checks->saved_ns = checks->now_ns;
	checks->save_ns = rc < 0 ? checks->now_ns + RETRY_NS : INT64_MAX;
}

static void save_within(struct checks *checks, int64_t pause_ns)
{
	checks->save_ns = earlier(checks->save_ns, checks->saved_ns + pause_ns);
}

static void notify(struct checks *checks, const struct check_link *server, enum check_role role)
{
	if (!check_notices_add(&checks->notices, server, role))
		say(checks, "warning: %s: a command is left out, because too many are waiting", server->verdict->server.service);
}

static void follow_quorum(struct checks *checks, struct check_link *service)
{
	if (!service->quorum)
		return;
	if (check_quorum_judge(service)) {
		say(checks, "%s%s %s its quorum",
		    service->quorum_state == CHECK_UP ? "" : "warning: ", service->verdict->server.service,
		    service->quorum_state == CHECK_UP ? "has" : "lacks");
		notify(checks, service, service->quorum_state == CHECK_UP ? CHECK_QUORUM_UP : CHECK_QUORUM_DOWN);
	}
	check_quorum_store(checks->options.run_dir, service, service->quorum_state);
	checks->changed |= check_quorum_enforce(service);
}

static void publish(struct checks *checks, const struct check_probe *probe, bool changed)
{
	for (const struct check_link *link = probe->servers; link; link = link->next) {
		struct check_verdict *verdict = link->verdict;
		const enum check_state before = verdict->health.state;

		verdict->health = check_roster_health(link->server);
		if (verdict->health.state == before || verdict->health.state == CHECK_PENDING)
			continue;
		checks->changed |= verdict->usable != (verdict->health.state == CHECK_UP);
		checks->changed |= before == CHECK_PENDING && !verdict->usable; /* "on_down" has spared it so far */
		verdict->usable = verdict->health.state == CHECK_UP;
		say(checks, "%s%s is %s: %s", verdict->usable ? "" : "warning: ", check_server_text(&verdict->server).text,
		    check_state_names[verdict->health.state], verdict->health.reason);
		notify(checks, link->server, verdict->usable ? CHECK_NOTIFY_UP : CHECK_NOTIFY_DOWN);
		follow_quorum(checks, link->service);
	}
	checks->state_unsaved |= changed;
	save_within(checks, changed ? SAVE_STATE_NS : SAVE_COUNTERS_NS);
}

/* A node that returns must find its verdicts as it left them. A refusal has crossed the link, and counts. */
static bool is_own_links_fault(const struct checks *checks, const struct check_probe *probe)
{
	if (probe->attempt.result != CHECK_FAILED || probe->attempt.is_refused || probe->health.state == CHECK_DOWN)
		return false;
	return checks->options.is_cut_off && checks->options.is_cut_off(checks->options.context, probe->attempt.address);
}

static void conclude(struct checks *checks, struct check_probe *probe)
{
	const int64_t duration_us = (checks->now_ns - probe->started_ns) / NS_PER_US;
	struct check_attempt *attempt = &probe->attempt;
	int64_t wake_ns = probe->slot_ns;

	/* The server may have tired of waiting for our request. */
	if (attempt->result == CHECK_FAILED && checks->stalled_ns - probe->stalled_ns > timeout_ns(probe) / 2) {
		attempt->result = CHECK_SKIPPED;
		strcpy(attempt->reason, "the daemon was stalled");
	}
	if (is_own_links_fault(checks, probe)) {
		attempt->result = CHECK_SKIPPED;
		strcpy(attempt->reason, "the node's own link loses frames");
	}
	if (attempt->result == CHECK_SKIPPED) {
		complain(checks, probe, attempt->reason);
		wake_ns = earlier(wake_ns, checks->now_ns + RETRY_NS);
	}
	publish(checks, probe, check_probe_record(probe, clock_wall_ns() / NS_PER_MS, (uint32_t)earlier(duration_us, UINT32_MAX)));
	if (attempt->result == CHECK_FAILED && probe->health.state == CHECK_UP && attempt->plan->spec.timing.retry_ms)
		wake_ns = checks->now_ns + attempt->plan->spec.timing.retry_ms * NS_PER_MS;
	probe->phase = PROBE_IDLE;
	checks->running--;
	check_heap_move(&checks->heap, probe, wake_ns);
}

static void conclude_notice(struct checks *checks, const struct check_attempt *attempt)
{
	if (attempt->result != CHECK_PASSED)
		say(checks, "warning: %s: %s has failed: %s", attempt->service, attempt->plan->spec.request.command.bytes,
		    attempt->reason);
	check_notices_pop(&checks->notices, &checks->pool);
}

static void collect(struct checks *checks)
{
	struct check_attempt *attempt;

	read_clock(checks);
	while ((attempt = check_runner_finished(checks->runner)))
		if (attempt->service)
			conclude_notice(checks, attempt);
		else
			conclude(checks, (struct check_probe *)attempt);
}

/* Slots keep their phase, so the time that a check takes does not stretch the interval. */
static void start(struct checks *checks, struct check_probe *probe)
{
	const int64_t interval = interval_ns(probe), now = checks->now_ns;

	if (probe->slot_ns <= now)
		probe->slot_ns += ((now - probe->slot_ns) / interval + 1) * interval;
	probe->phase = PROBE_RUNNING;
	probe->started_ns = now;
	probe->stalled_ns = checks->stalled_ns;
	checks->running++;
	check_heap_move(&checks->heap, probe, now + timeout_ns(probe));
	probe->attempt.is_refused = false;
	probe->attempt.source = probe->attempt.way.source;
	if (!ip_address_is_set(probe->attempt.source) && checks->options.source_towards)
		probe->attempt.source = checks->options.source_towards(checks->options.context, probe->attempt.address);
	check_runner_start(checks->runner, &probe->attempt);
}

static void enqueue(struct checks *checks, struct check_probe *probe)
{
	probe->next_waiting = NULL;
	*checks->waiting_end = probe;
	checks->waiting_end = &probe->next_waiting;
}

static bool may_dequeue(const struct checks *checks)
{
	return checks->waiting && check_runner_has_room(checks->runner);
}

static void start_waiting(struct checks *checks)
{
	struct check_probe *probe = checks->waiting;

	checks->waiting = probe->next_waiting;
	if (!checks->waiting)
		checks->waiting_end = &checks->waiting;
	if (checks->now_ns - probe->started_ns > interval_ns(probe))
		complain(checks, probe, "too many commands are running; raise \"interval\"");
	start(checks, probe);
}

/* A server gets at least half of its timeout while the daemon is running. */
static void time_out(struct checks *checks, struct check_probe *probe)
{
	const int64_t stalled_ns = checks->stalled_ns - probe->stalled_ns;
	const int64_t end_ns = probe->started_ns + stalled_ns + timeout_ns(probe) / 2;

	if (end_ns > checks->now_ns) {
		check_heap_move(&checks->heap, probe, end_ns);
		return;
	}
	probe->stalled_ns = checks->stalled_ns; /* made up for */
	check_runner_expire(checks->runner, &probe->attempt);
	if (probe->attempt.result == CHECK_PASSED && probe->attempt.plan->spec.request.type == CHECK_UDP &&
	    checks->options.refuses_clients &&
	    checks->options.refuses_clients(checks->options.context, probe->attempt.address, probe->attempt.port)) {
		probe->attempt.result = CHECK_FAILED;
		strcpy(probe->attempt.reason, "refuses the clients' datagrams");
	}
}

/* Takes the next start or timeout. False: none is due. */
static bool step(struct checks *checks)
{
	struct check_probe *probe;

	if (check_notices_due_ns(&checks->notices, checks->runner, checks->now_ns) <= checks->now_ns) {
		check_notices_step(&checks->notices, checks->runner, checks->now_ns);
		return true;
	}
	if (may_dequeue(checks)) {
		start_waiting(checks);
		return true;
	}
	if (check_heap_due_ns(&checks->heap) > checks->now_ns)
		return false;
	probe = checks->heap.probes[0];
	if (probe->phase == PROBE_RUNNING) {
		time_out(checks, probe);
	} else if (probe->attempt.plan->spec.request.type == CHECK_COMMAND) {
		probe->phase = PROBE_WAITING;
		probe->started_ns = checks->now_ns;
		check_heap_move(&checks->heap, probe, INT64_MAX);
		enqueue(checks, probe);
	} else {
		start(checks, probe);
	}
	return true;
}

/* The first check comes at once. The digest scatters the later ones over the interval. */
static void schedule_new(struct checks *checks, struct check_probe *probe, size_t rank)
{
	const uint64_t scatter = probe->digest * UINT64_C(0x9e3779b97f4a7c15) >> 32;
	const int64_t interval = interval_ns(probe);
	const int64_t grid = interval >= SLOTS_MIN * WIDE_GRID_NS ? WIDE_GRID_NS : TICK_NS;

	probe->phase = PROBE_IDLE;
	probe->wake_ns = checks->now_ns + (int64_t)(rank / FIRSTS_PER_TICK) * TICK_NS % interval;
	probe->slot_ns = (probe->wake_ns / grid + 1 + (int64_t)scatter % (interval / grid)) * grid;
}

/* Stops the probes that no server is linked to. */
static void stop_unlinked(struct checks *checks)
{
	struct check_probe *waiting = checks->waiting;

	for (size_t i = 0; i < checks->heap.count; i++) {
		struct check_probe *probe = checks->heap.probes[i];

		if (!probe->servers && probe->phase == PROBE_RUNNING) {
			check_runner_expire(checks->runner, &probe->attempt);
			check_runner_finished(checks->runner);
			checks->running--;
		}
	}
	checks->waiting = NULL;
	checks->waiting_end = &checks->waiting;
	for (struct check_probe *next; waiting; waiting = next) {
		next = waiting->next_waiting;
		if (waiting->servers)
			enqueue(checks, waiting);
	}
}

/* Makes the staged roster the running one. Probes in both keep their schedule and their attempt. */
static void commit(struct checks *checks)
{
	struct check_link *links = checks->staged.links;
	const size_t count = checks->staged.link_count;
	size_t rank = 0;

	for (size_t i = 0; i < checks->heap.count; i++)
		checks->heap.probes[i]->servers = NULL;
	for (size_t i = count; i-- > 0;) {
		if (!links[i].probe)
			continue;
		links[i].next = links[i].probe->servers;
		links[i].probe->servers = &links[i];
	}
	stop_unlinked(checks);
	for (size_t i = 0; i < checks->roster.link_count; i++)
		if (checks->roster.links[i].quorum)
			check_quorum_store(checks->options.run_dir, &checks->roster.links[i], CHECK_PENDING);
	check_roster_free(&checks->pool, &checks->roster);
	checks->roster = checks->staged;
	checks->staged = (struct check_roster){0};
	checks->heap = (struct check_heap){.probes = checks->roster.heap};
	for (size_t i = 0; i < count; i++) {
		struct check_probe *probe = links[i].probe;

		follow_quorum(checks, &links[i]);
		if (!probe || probe->servers != &links[i])
			continue;
		if (probe->phase == PROBE_NEW)
			schedule_new(checks, probe, rank++);
		check_heap_add(&checks->heap, probe);
	}
	checks->save_ns = checks->now_ns;
}

static int64_t next_wake_ns(const struct checks *checks)
{
	int64_t at_ns = earlier(check_heap_due_ns(&checks->heap), checks->save_ns);

	if (may_dequeue(checks))
		return checks->now_ns;
	if (checks->running)
		at_ns = earlier(at_ns, (checks->now_ns / TICK_NS + 1) * TICK_NS);
	at_ns = earlier(at_ns, check_notices_due_ns(&checks->notices, checks->runner, checks->now_ns));
	return earlier(at_ns, check_runner_due_ns(checks->runner));
}

bool checks_work(struct checks *checks)
{
	bool busy;

	checks->changed = false;
	read_clock(checks);
	if (checks->staged.links)
		commit(checks);
	/* Before new results, so that the caller can write its tables before the file shows them. */
	if (checks->save_ns <= checks->now_ns)
		save(checks);
	/* An attempt whose answer is waiting to be read must not time out. */
	busy = check_runner_poll(checks->runner);
	collect(checks);
	for (int steps = 0; !busy && steps < STEPS_MAX && step(checks); steps++)
		collect(checks);
	arm(checks, next_wake_ns(checks));
	return checks->changed;
}

/* A failure is logged by the save that follows. */
void checks_write_ahead(struct checks *checks)
{
	if (checks->state_unsaved)
		checks->state_unsaved = check_verdicts_write_ahead(checks->options.run_dir, &checks->roster.verdicts) < 0;
}

/* Each running check holds a descriptor, and with dead servers all run at once. */
static void raise_file_limit(void)
{
	struct rlimit files;

	if (getrlimit(RLIMIT_NOFILE, &files))
		return;
	files.rlim_cur = files.rlim_max;
	setrlimit(RLIMIT_NOFILE, &files);
}

int checks_open(const struct checks_options *options, struct checks **checks, struct error *error)
{
	struct epoll_event event = {.events = EPOLLIN, .data.u64 = CHECK_OWNER_CALLER};
	struct checks *made = malloc(sizeof(*made));
	int rc;

	if (!made)
		return error_set(error, -ENOMEM, "out of memory");
	if (!options->is_embedded) {
		raise_file_limit();
		/* If our parent left it ignored, the kernel would discard the commands' exit statuses. */
		signal(SIGCHLD, SIG_DFL);
	}
	*made = (struct checks){.options = *options,
				.epoll = epoll_create1(EPOLL_CLOEXEC),
				.timer = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC),
				.waiting_end = &made->waiting,
				.armed_ns = INT64_MAX,
				.save_ns = INT64_MAX};
	if (made->epoll < 0 || made->timer < 0 || epoll_ctl(made->epoll, EPOLL_CTL_ADD, made->timer, &event) ||
	    !(made->runner = check_runner_open(made->epoll))) {
		rc = -errno;
		checks_close(made);
		return error_set(error, rc, "cannot start health checks: %s", strerror(-rc));
	}
	rc = check_verdicts_recover(options->run_dir, &made->roster.verdicts);
	if (rc < 0)
		say(made, "warning: cannot read %s/" CHECK_VERDICTS_FILE ": %s; health checks start afresh", options->run_dir,
		    strerror(-rc));
	*checks = made;
	return 0;
}

void checks_close(struct checks *checks)
{
	if (!checks)
		return;
	if (checks->save_ns != INT64_MAX)
		save(checks);
	for (size_t i = 0; i < checks->heap.count; i++)
		checks->heap.probes[i]->servers = NULL;
	stop_unlinked(checks);
	if (checks->notices.deadline_ns)
		check_notices_step(&checks->notices, checks->runner, 0);
	while (checks->notices.count)
		check_notices_pop(&checks->notices, &checks->pool);
	check_runner_close(checks->runner);
	check_roster_free(&checks->pool, &checks->staged);
	check_roster_free(&checks->pool, &checks->roster);
	if (checks->timer >= 0)
		close(checks->timer);
	if (checks->epoll >= 0)
		close(checks->epoll);
	free(checks);
}

int checks_set(struct checks *checks, const struct check_target *targets, size_t count, struct error *error)
{
	struct check_roster made;
	int rc = check_roster_make(&checks->pool, &checks->roster, targets, count, clock_wall_ns() / NS_PER_MS, &made, error);

	if (rc < 0)
		return rc;
	checks_revert(checks);
	checks->staged = made;
	for (struct check_link *link = made.links; link->server; link++) {
		if (!link->quorum)
			continue;
		link->quorum_state = check_quorum_load(checks->options.run_dir, link);
		check_quorum_enforce(link);
	}
	arm(checks, earlier(checks->armed_ns, clock_steady_ns()));
	return 0;
}

void checks_revert(struct checks *checks)
{
	check_roster_free(&checks->pool, &checks->staged);
}

int checks_validate(const struct check_spec *spec, struct error *error)
{
	int rc = 0;

	for (uint32_t i = 0; spec && i <= spec->more && rc == 0; i++)
		rc = check_request_validate(&spec[i].request, error);
	return rc;
}

bool checks_usable(const struct checks *checks, const char *service, struct ip_address address, uint16_t port)
{
	const struct check_roster *roster = checks->staged.links ? &checks->staged : &checks->roster;
	const struct check_verdict *verdict = check_verdicts_find(&roster->verdicts, service, address, port);

	return !verdict || check_verdict_admits(verdict);
}

struct check_verdicts checks_verdicts_of(const struct checks *checks, const char *service)
{
	return check_verdicts_of(checks->staged.links ? &checks->staged.verdicts : &checks->roster.verdicts, service);
}

int checks_fd(const struct checks *checks)
{
	return checks->epoll;
}
