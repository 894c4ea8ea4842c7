// SPDX-License-Identifier: BSD-2-Clause
#include "agent/static/daemon.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "agent/metrics/data_plane.h"
#include "agent/metrics/server.h"
#include "agent/network/access_file.h"
#include "agent/static/convert.h"
#include "agent/static/journal.h"
#include "agent/static/run_file.h"
#include "control/base/notify.h"
#include "dataplane/addresses.h"

/* Everything that a reload reads. */
struct config {
	struct mesh *mesh;
	struct access_rules rules;
	struct host host;
};

struct daemon {
	const struct static_options *o;
	struct dataplane *dp;
	bool has_director;    /* dp was opened for servers */
	struct config config; /* as applied */
	char *described;      /* what was last said of the data plane */
	int signals, timer, addresses;
};

__attribute__((format(printf, 1, 2))) static void say(const char *format, ...)
{
	va_list args;

	va_start(args, format);
	if (!notify_has_journal()) /* the journal adds the name itself */
		fputs("fairleadd: ", stderr);
	vfprintf(stderr, format, args);
	fputc('\n', stderr);
	va_end(args);
}

static void config_free(struct config *c)
{
	mesh_free(c->mesh);
	access_rules_free(&c->rules);
	host_free(&c->host);
}

/* A running daemon keeps the uplink that it has found. */
static int choose_uplink(const struct daemon *d, struct mesh *mesh, struct error *error)
{
	const struct mesh *running = d->config.mesh;

	if (running && *mesh->uplink && strcmp(mesh->uplink, running->uplink) != 0)
		return error_set(error, -EINVAL, "%s: the uplink cannot change from %s to %s while the daemon runs; restart it",
				 d->o->file, running->uplink, mesh->uplink);
	if (running)
		memcpy(mesh->uplink, running->uplink, sizeof(mesh->uplink));
	if (*mesh->uplink)
		return 0;
	return host_find_uplink(mesh->node_count ? mesh->nodes[mesh->self].vtep : (struct in_addr){0}, mesh->uplink, error);
}

static int config_read(const struct daemon *d, struct config *c, struct error *error)
{
	const struct static_options *o = d->o;
	int err = mesh_load(o->file, o->node, o->uplink, &c->mesh, error);

	if (!err)
		err = access_file_read(o->access_rules, &c->rules, error);
	if (!err)
		err = choose_uplink(d, c->mesh, error);
	if (err)
		return err;
	err = host_read(c->mesh->uplink, &c->host);
	if (err)
		return error_set(error, err, "cannot list the node's addresses: %s", strerror(-err));
	return c->mesh->has_key || o->check ? 0 : run_file_key(o->run_dir, c->mesh->key, error);
}

static void write_journal(const struct daemon *d)
{
	struct error error;

	if (journal_write(d->o->run_dir, d->config.mesh, &d->config.host, &error))
		say("%s", error.message);
}

/* Interfaces may have come or changed, and fairlead-dpdk may have started or ended. */
static void describe(struct daemon *d)
{
	const char *now = d->o->ops->describe(d->dp);

	if (!now || (d->described && !strcmp(d->described, now)))
		return;
	say("%s", now);
	free(d->described);
	d->described = strdup(now);
}

static int open_data_plane(struct daemon *d, const struct mesh *mesh, struct error *error)
{
	const struct dp_options options = {.uplink = mesh->uplink,
					   .uplink_mode = d->o->uplink_mode,
					   .self_test = true,
					   .pin_dir = d->o->pin_dir,
					   .run_dir = d->o->run_dir,
					   .cgroup = d->o->cgroup,
					   .dpdk_arguments = d->o->dpdk_arguments,
					   .servers = mesh_has_servers(mesh),
					   .flows = mesh->flows_max,
					   .slots = mesh->slots_max,
					   .backends = mesh->backends_max};

	if (d->dp && (d->has_director || !options.servers))
		return 0;
	if (d->dp) /* it goes on forwarding meanwhile */
		d->o->ops->close(d->dp);
	d->dp = NULL;
	d->has_director = options.servers;
	return d->o->ops->open(&options, &d->dp, error);
}

static int apply(struct daemon *d, const struct config *c, struct error *error)
{
	struct dp_applied applied = {0};
	struct static_mesh m = {0};
	int err = open_data_plane(d, c->mesh, error);

	if (err)
		return err;
	if (static_mesh_make(c->mesh, &c->host, &m))
		return error_set(error, -ENOMEM, "out of memory");
	m.dp.rules = &c->rules;
	err = d->o->ops->apply(d->dp, &m.dp, &applied, error);
	static_mesh_free(&m);
	if (err)
		return err;
	describe(d);
	say("applied %s: %u services, %u published ports, %u backends; %u services changed, %u slots moved",
	    d->o->file, applied.services, applied.ports, applied.backends, applied.generations, applied.slots_moved);
	return 0;
}

/* Reads the files and applies them. On an error the mesh that runs stays as it is. */
static int reload(struct daemon *d)
{
	struct error error = {0};
	struct config next = {0};
	int err = config_read(d, &next, &error);
	const bool applies = !err && !d->o->check;

	if (applies)
		err = apply(d, &next, &error);
	if (err) {
		say("%s", error.message);
		/* Some services may have been changed before one did not fit. */
		if (d->config.mesh && applies && apply(d, &d->config, &error))
			say("the mesh that ran is not whole again: %s", error.message);
		else if (d->config.mesh)
			say("the mesh that runs stays as it is");
		config_free(&next);
		return err;
	}
	config_free(&d->config);
	d->config = next;
	if (applies)
		write_journal(d);
	return 0;
}

/* True: the tables depend on an address that has come or gone. */
static bool follow_addresses(struct daemon *d)
{
	struct config *c = &d->config;
	struct host now = {0};
	bool changed;

	host_watch_drain(d->addresses);
	if (host_read(c->mesh->uplink, &now))
		return false;
	if (!now.address_count)
		now.primary = c->host.primary;
	changed = !host_equals(&now, &c->host);
	host_free(&c->host);
	c->host = now;
	if (!changed || (c->mesh->node_count && !mesh_has_servers(c->mesh)))
		return false;
	write_journal(d);
	return true;
}

static int serve_metrics(const struct static_options *o, struct metrics_server **server)
{
	static struct data_plane_metrics metrics;
	struct error error = {0};

	if (!o->metrics_address)
		return 0;
	metrics = (struct data_plane_metrics){.pin_dir = o->pin_dir, .run_dir = o->run_dir};
	if (metrics_server_start(o->metrics_address, &(struct metrics_source){data_plane_print, &metrics}, 1, server,
				 &error))
		say("%s", error.message);
	return error.code;
}

/* False: the daemon is to end. */
static bool take_signal(struct daemon *d)
{
	struct signalfd_siginfo info;

	if (read(d->signals, &info, sizeof(info)) != sizeof(info))
		return true;
	if (info.ssi_signo == SIGHUP) {
		notify_supervisor("RELOADING=1");
		reload(d);
		notify_supervisor("READY=1");
		return true;
	}
	if (info.ssi_signo == SIGTERM) /* SIGINT: a restart follows */
		dp_addresses_hand_over_and_wait(d->o->pin_dir);
	say("ending; the data plane goes on forwarding");
	return false;
}

/* 0 when a signal ended it. */
static int run(struct daemon *d)
{
	enum { SIGNALS, TIMER, DATA_PLANE, ADDRESSES, COUNT };

	while (d->dp) {
		struct pollfd fds[COUNT] = {
		    [SIGNALS] = {.fd = d->signals, .events = POLLIN},
		    [TIMER] = {.fd = d->timer, .events = POLLIN},
		    [DATA_PLANE] = {.fd = d->o->ops->fd(d->dp), .events = POLLIN},
		    [ADDRESSES] = {.fd = d->addresses, .events = POLLIN},
		};
		struct error error = {0};
		bool stale = false;
		uint64_t ticks;

		if (poll(fds, COUNT, -1) < 0 && errno != EINTR)
			return -errno;
		if (fds[SIGNALS].revents) {
			if (!take_signal(d))
				return 0;
			continue;
		}
		if (fds[TIMER].revents)
			(void)!read(d->timer, &ticks, sizeof(ticks));
		if (fds[ADDRESSES].revents)
			stale = follow_addresses(d);
		if (fds[TIMER].revents || fds[DATA_PLANE].revents)
			stale |= d->o->ops->work(d->dp);
		if (stale && apply(d, &d->config, &error))
			say("%s", error.message);
		describe(d);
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
	say("cannot wait for events: %s", strerror(errno));
	return -EIO;
}

int static_daemon_run(const struct static_options *options)
{
	struct daemon d = {.o = options};
	struct metrics_server *metrics = NULL;
	int err = open_events(&d);

	if (!err)
		err = reload(&d);
	if (!err && !options->check)
		err = serve_metrics(options, &metrics);
	if (!err && !options->check) {
		say("ready");
		notify_supervisor("READY=1");
		err = run(&d);
	}
	metrics_server_stop(metrics);
	if (d.dp)
		options->ops->close(d.dp);
	config_free(&d.config);
	free(d.described);
	close(d.signals);
	close(d.timer);
	close(d.addresses);
	return err ? 1 : 0;
}
