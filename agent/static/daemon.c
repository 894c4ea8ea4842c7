// SPDX-License-Identifier: BSD-2-Clause
#include "agent/static/daemon.h"

#include <errno.h>
#include <malloc.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "agent/metrics/data_plane.h"
#include "agent/metrics/server.h"
#include "agent/static/control.h"
#include "agent/static/run_file.h"
#include "agent/static/running.h"
#include "control/base/clock.h"
#include "control/base/notify.h"
#include "dataplane/addresses.h"

/* After a refresh the next one waits PAUSE_FACTOR times its CPU time, so flaps cost a twentieth of a core. */
enum { PAUSE_FACTOR = 19, PAUSE_MIN_MS = 20, PAUSE_MAX_MS = 1000 };

struct daemon {
	struct running running;
	int signals, timer, addresses, control; /* -1: not open */
	bool stale;                             /* a verdict or an address has changed since the last apply */
	bool refresh_failed, addresses_unread;
	int64_t pause_ends_ms;
};

static int serve_metrics(const struct static_options *o, struct metrics_server **server)
{
	static struct data_plane_metrics metrics;
	struct error error = {0};

	if (!o->metrics_address)
		return 0;
	metrics = (struct data_plane_metrics){.pin_dir = o->pin_dir, .run_dir = o->run_dir};
	if (metrics_server_start(o->metrics_address, &(struct metrics_source){data_plane_print, &metrics}, 1, server,
				 &error))
		static_log("%s", error.message);
	return error.code;
}

/* A failed reload takes the checks back to their last checks_work, so a good one is followed by that call. */
static void work_on_checks(struct daemon *d)
{
	if (d->running.checks && checks_work(d->running.checks))
		d->stale = true;
}

static int reload(struct daemon *d, struct error *error)
{
	const int err = running_reload(&d->running, error);

	work_on_checks(d);
	malloc_trim(0); /* libbpf and the parser have freed megabytes */
	return err;
}

static int take_command(void *context, const char *const *words, size_t count, struct error *reply)
{
	struct daemon *d = context;
	int err;

	if (count != 1 || strcmp(words[0], "reload") != 0)
		return running_override(&d->running, words, count, reply);
	err = reload(d, reply);
	return err ? err : error_set(reply, 0, "applied %s", d->running.options->file);
}

/* False: the daemon is to end. */
static bool take_signal(struct daemon *d)
{
	struct signalfd_siginfo info;
	struct error error = {0};

	if (read(d->signals, &info, sizeof(info)) != sizeof(info))
		return true;
	if (info.ssi_signo == SIGHUP) {
		notify_supervisor("RELOADING=1");
		reload(d, &error);
		notify_supervisor("READY=1");
		return true;
	}
	if (info.ssi_signo == SIGTERM) /* SIGINT: a restart follows */
		dp_addresses_hand_over_and_wait(d->running.options->pin_dir);
	static_log("ending; the data plane goes on forwarding");
	return false;
}

/* The first change is applied at once, and those within the pause together. A failure is logged once and retried. */
static void refresh_if_due(struct daemon *d)
{
	const int64_t began_ns = d->stale ? clock_read_ns(CLOCK_THREAD_CPUTIME_ID) : 0;
	struct error error = {0};
	int64_t pause_ms;

	if (!d->stale || clock_steady_ms() < d->pause_ends_ms)
		return;
	d->stale = running_refresh(&d->running, false, &error) != 0;
	if (d->stale && !d->refresh_failed)
		static_log("%s", error.message);
	d->refresh_failed = d->stale;
	pause_ms = (clock_read_ns(CLOCK_THREAD_CPUTIME_ID) - began_ns) * PAUSE_FACTOR / NS_PER_MS;
	pause_ms = d->stale || pause_ms > PAUSE_MAX_MS ? PAUSE_MAX_MS : pause_ms < PAUSE_MIN_MS ? PAUSE_MIN_MS : pause_ms;
	d->pause_ends_ms = clock_steady_ms() + pause_ms;
}

static int poll_timeout_ms(const struct daemon *d)
{
	const int64_t left_ms = d->pause_ends_ms - clock_steady_ms();

	return !d->stale ? -1 : left_ms > 0 ? (int)left_ms : 0;
}

static void follow_addresses(struct daemon *d)
{
	int changed;

	host_watch_drain(d->addresses);
	changed = running_follow_addresses(&d->running);
	d->addresses_unread = changed < 0;
	d->stale |= changed > 0;
	work_on_checks(d);
}

static void work_on_data_plane(struct running *r)
{
	struct error error = {0};

	if (r->options->ops->work(r->dp) && running_refresh(r, true, &error))
		static_log("%s", error.message);
	running_describe(r);
}

/* 0 when a signal ended it. */
static int run(struct daemon *d)
{
	enum { SIGNALS, CONTROL, TIMER, DATA_PLANE, ADDRESSES, CHECKS, COUNT };
	struct running *r = &d->running;

	while (r->dp) {
		struct pollfd fds[COUNT] = {
		    [SIGNALS] = {.fd = d->signals, .events = POLLIN},
		    [CONTROL] = {.fd = d->control, .events = POLLIN},
		    [TIMER] = {.fd = d->timer, .events = POLLIN},
		    [DATA_PLANE] = {.fd = r->options->ops->fd(r->dp), .events = POLLIN},
		    [ADDRESSES] = {.fd = d->addresses, .events = POLLIN},
		    [CHECKS] = {.fd = r->checks ? checks_fd(r->checks) : -1, .events = POLLIN},
		};
		uint64_t ticks;

		if (poll(fds, COUNT, poll_timeout_ms(d)) < 0 && errno != EINTR)
			return -errno;
		if (fds[TIMER].revents)
			(void)!read(d->timer, &ticks, sizeof(ticks));
		if (fds[ADDRESSES].revents || (fds[TIMER].revents && d->addresses_unread))
			follow_addresses(d);
		if (fds[CHECKS].revents)
			work_on_checks(d);
		refresh_if_due(d);
		if (fds[TIMER].revents || fds[DATA_PLANE].revents)
			work_on_data_plane(r);
		if (fds[SIGNALS].revents && !take_signal(d))
			return 0;
		if (fds[CONTROL].revents && r->dp)
			control_serve(d->control, take_command, d);
	}
	return -ENODEV;
}

static int open_events(struct daemon *d)
{
	const struct itimerspec second = {.it_value.tv_sec = 1, .it_interval.tv_sec = 1};
	sigset_t set;

	sigemptyset(&set);
	sigaddset(&set, SIGHUP);
	sigaddset(&set, SIGTERM);
	sigaddset(&set, SIGINT);
	sigprocmask(SIG_BLOCK, &set, NULL);
	d->signals = signalfd(-1, &set, SFD_CLOEXEC);
	d->timer = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
	d->addresses = host_watch();
	if (d->signals >= 0 && d->timer >= 0 && d->addresses >= 0 && !timerfd_settime(d->timer, 0, &second, NULL))
		return 0;
	static_log("cannot wait for events: %s", strerror(errno));
	return -EIO;
}

int static_daemon_run(const struct static_options *options)
{
	struct daemon d = {.running.options = options, .control = -1};
	struct metrics_server *metrics = NULL;
	struct error error = {0};
	int err = open_events(&d);

	if (!err && !options->check && (err = run_file_lock(options->run_dir, true, &error)))
		static_log("%s", error.message);
	if (!err)
		err = running_reload(&d.running, &error);
	if (!err && !options->check)
		err = serve_metrics(options, &metrics);
	if (!err && !options->check) {
		d.control = control_listen(options->run_dir, &error);
		if (d.control < 0)
			static_log("%s; `fairlead drain` and `reload` will not work", error.message);
		malloc_trim(0);
		static_log("ready");
		notify_supervisor("READY=1");
		work_on_checks(&d);
		err = run(&d);
	}
	metrics_server_stop(metrics);
	running_close(&d.running);
	close(d.signals);
	close(d.timer);
	close(d.addresses);
	if (d.control >= 0)
		close(d.control);
	return err ? 1 : 0;
}
