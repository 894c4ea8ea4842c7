// SPDX-License-Identifier: BSD-2-Clause
#include "agent/static/daemon.h"

#include <errno.h>
#include <malloc.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "agent/metrics/data_plane.h"
#include "agent/metrics/process.h"
#include "agent/metrics/server.h"
#include "agent/static/control.h"
#include "agent/static/running.h"
#include "agent/static/saving.h"
#include "agent/status/meter.h"
#include "control/base/notify.h"
#include "control/base/watchdog.h"
#include "dataplane/addresses.h"
#include "dataplane/kernel/load/ownership.h"
#include "dataplane/library/run_file.h"

struct daemon {
	struct running running;
	int signals, control; /* -1: not open */
	bool is_ready;
	struct saving saving;
	struct metrics_server *metrics;
	struct meter *meter;
	struct binder *binder;
};

static int serve_metrics(void *context, struct error *error)
{
	static struct data_plane_metrics metrics;
	const struct metrics_source sources[] = {{.print = process_print}, {data_plane_print, &metrics, data_plane_print_brief}};
	struct daemon *d = context;
	const struct static_options *o = d->running.options;

	metrics = (struct data_plane_metrics){.pin_dir = o->pin_dir, .run_dir = o->run_dir};
	return metrics_server_start(o->metrics_address, sources, 2, &d->metrics, error);
}

static int open_metrics(struct daemon *d)
{
	struct error error;
	const int err = binder_open(d->binder, (struct binder_listener){"--metrics-addr", serve_metrics, d}, &error);

	if (err)
		static_log_error("%s", error.message);
	return err;
}

static int reload(struct daemon *d, struct error *error)
{
	const int err = running_reload(&d->running, error);

	if (!err)
		saving_save_reload(&d->saving, d->running.options);
	malloc_trim(0); /* libbpf and the parser have freed megabytes */
	return err;
}

static int override(struct daemon *d, const char *const *words, size_t count, struct error *reply)
{
	const int err = running_override(&d->running, words, count, reply);

	if (err)
		return err;
	saving_save(&d->saving, d->running.options);
	control_warn(reply, &d->saving.error);
	malloc_trim(0);
	return 0;
}

static int take_command(void *context, const char *const *words, size_t count, struct error *reply)
{
	struct daemon *d = context;
	int err;

	if (!strcmp(words[0], "node"))
		return error_set(reply, 0, "%s", d->running.options->node ?: "");
	if (!strcmp(words[0], "connections"))
		return running_count(&d->running, words, count, reply);
	if (count != 1 || strcmp(words[0], "reload") != 0)
		return override(d, words, count, reply);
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
		if (d->is_ready)
			notify_supervisor("RELOADING=1");
		reload(d, &error);
		if (d->is_ready)
			notify_supervisor("READY=1");
		return true;
	}
	if (info.ssi_signo == SIGTERM) /* SIGINT: a restart follows */
		dp_addresses_hand_over_and_wait(d->running.options->pin_dir);
	static_log("ending; the data plane goes on forwarding");
	return false;
}

/* keepalived or a routing daemon that starts after this unit then attracts no traffic too early. */
static void tell_if_ready(struct daemon *d)
{
	struct fairlead_status status = {.size = sizeof(status)};

	if (d->is_ready || fairlead_status_get(d->running.lb, &status) || status.awaits_flows)
		return;
	d->is_ready = true;
	static_log("ready");
	notify_supervisor("READY=1");
}

/* -1 is never. */
static int earlier_ms(int one_ms, int other_ms)
{
	if (one_ms < 0 || (other_ms >= 0 && other_ms < one_ms))
		return other_ms;
	return one_ms;
}

/* 0 when a signal ended it. */
static int run(struct daemon *d)
{
	enum { SIGNALS, CONTROL, LIBRARY, COUNT };
	struct running *r = &d->running;
	const int err = watchdog_start();

	if (err) {
		static_log_error("cannot start the watchdog's thread: %s", strerror(-err));
		return err;
	}
	while (!r->lost) {
		struct pollfd fds[COUNT] = {
		    [SIGNALS] = {.fd = d->signals, .events = POLLIN},
		    [CONTROL] = {.fd = d->control, .events = POLLIN},
		    [LIBRARY] = {.fd = fairlead_fd(r->lb), .events = POLLIN},
		};

		watchdog_expect(WATCHDOG_LOOP, WATCHDOG_TURN);
		tell_if_ready(d);
		if (poll(fds, COUNT, earlier_ms(watchdog_sleep_ms(), binder_sleep_ms(d->binder))) < 0 && errno != EINTR)
			return -errno;
		/* Each event may lead to a commit, on this thread. */
		watchdog_expect(WATCHDOG_LOOP, WATCHDOG_LONG_WORK);
		if (fds[LIBRARY].revents && (running_work(r) & FAIRLEAD_NAMES_CHANGED))
			saving_save(&d->saving, r->options);
		binder_retry(d->binder);
		saving_retry(&d->saving, r->options);
		if (fds[SIGNALS].revents && !take_signal(d))
			return 0;
		if (fds[CONTROL].revents && !r->lost)
			control_serve(d->control, take_command, d);
	}
	return -ENODEV;
}

static int open_events(struct daemon *d)
{
	sigset_t set;

	sigemptyset(&set);
	sigaddset(&set, SIGHUP);
	sigaddset(&set, SIGTERM);
	sigaddset(&set, SIGINT);
	sigprocmask(SIG_BLOCK, &set, NULL);
	d->signals = signalfd(-1, &set, SFD_CLOEXEC);
	if (d->signals >= 0)
		return 0;
	static_log_error("cannot wait for events: %s", strerror(errno));
	return -EIO;
}

/* Before the checks and the run directory fail for the same reason, with a less helpful message. */
static int claim_node(const struct static_options *options, struct error *error)
{
	const int err = ownership_check_start(options->pin_dir ? options->pin_dir : DP_PIN_DIR, error);

	return err ? err : run_file_lock(options->run_dir, true, error);
}

int static_daemon_run(const struct static_options *options, struct binder *binder)
{
	struct daemon d = {.running.options = options, .binder = binder, .control = -1};
	struct error error = {0};
	int err = open_events(&d);

	if (!err && !options->check && (err = claim_node(options, &error)))
		static_log_error("%s", error.message);
	if (!err) {
		saving_restore(options);
		err = running_reload(&d.running, &error);
	}
	if (!err && !options->check && options->metrics_address)
		err = open_metrics(&d);
	if (!err && !options->check) {
		d.control = control_listen(options->run_dir, &error);
		if (d.control < 0)
			static_log("warning: %s; `fairlead drain` and `reload` will not work", error.message);
		if (meter_start(options->pin_dir, options->run_dir, &d.meter))
			static_log("warning: cannot start the thread that measures traffic; `fairlead status` will show no rates");
		saving_save_reload(&d.saving, options);
		malloc_trim(0);
		err = run(&d);
	}
	meter_stop(d.meter);
	metrics_server_stop(d.metrics);
	running_close(&d.running);
	close(d.signals);
	if (d.control >= 0)
		close(d.control);
	return err ? 1 : 0;
}
