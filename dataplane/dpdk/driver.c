// SPDX-License-Identifier: BSD-2-Clause
/*
 * The dpdk driver: the xdp driver, whole, and beside it fairlead-dpdk, which takes frames for tasks of
 * other nodes out of the uplink before the kernel's program decides on them. Both read the same tables.
 * This file needs no DPDK: it starts the forwarder's program, watches it and starts it again.
 */
#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "dataplane/dpdk/driver.h"
#include "dataplane/clock.h"
#include "dataplane/dpdk/process.h"
#include "dataplane/dpdk/reach.h"
#include "dataplane/dpdk/state.h"
#include "dataplane/dpdk/status.h"
#include "dataplane/kernel/load/programs.h"
#include "dataplane/log.h"

enum {
	START_MS = 20000, /* EAL takes its time on a busy machine */
	STOP_MS = 5000,
	STUCK_MS = 2000, /* an lcore that says nothing for so long takes frames and sends none */
	KILL_MS = 1000,
	STEADY_MS = 2000, /* a forwarder that keeps ending sooner is restarted with a delay */
	BACKOFF_MS_MAX = 30000,
};

struct dpdk {
	struct dataplane *xdp;
	struct dpdk_state state;
	char uplink[IF_NAMESIZE], pin_dir[PATH_MAX / 2], run_dir[PATH_MAX / 2];
	char description[512];
	struct dpdk_process process;
	uint64_t again_ms, backoff_ms, launched_ms, running_ms;
	uint64_t token, seen_ms; /* the last one raised, and when the one before had been seen by all */
	uint64_t reached_ms;     /* the servers' swept_ms when steer_mtu was last written */
	bool lives;
	bool ran;        /* it has been seen running, first at running_ms */
	bool own_device; /* the forwarder has a device, and the uplink is not it */
};

static void pause_ms(long ms)
{
	struct timespec pause = {.tv_nsec = ms * 1000000};

	nanosleep(&pause, NULL);
}

static void state_path(char *path, size_t size, const char *run_dir)
{
	snprintf(path, size, "%s/dpdk.state", run_dir);
}

static bool look(struct dpdk *d)
{
	char path[PATH_MAX];

	if (dpdk_state_alive(&d->state))
		return d->lives = true;
	dpdk_state_close(&d->state);
	state_path(path, sizeof(path), d->run_dir);
	d->lives = !dpdk_state_open(path, &d->state) && dpdk_state_alive(&d->state);
	return d->lives;
}

/* Stopped, or caught in a driver: what comes in for it would be lost. Dead, the kernel takes it. */
static void end_stuck(struct dpdk *d)
{
	dp_log("warning: fairlead-dpdk (pid %d) has stood still for %d ms; it is killed", d->state.shared->pid, STUCK_MS);
	kill(d->state.shared->pid, SIGKILL);
}

/* Reads the tables as long as it lives, and may have come up since the last look. */
static void grace(void *context)
{
	struct dpdk *d = context;

	if (look(d) && !dpdk_state_grace(&d->state, STUCK_MS))
		end_stuck(d);
}

static void moved(void *context, uint32_t from, uint32_t to)
{
	struct dpdk *d = context;

	dpdk_state_move(&d->state, from, to);
}

/* The kernel steers by flow until follow_servers has seen the new server. */
static void server_added(void *context, uint32_t id)
{
	struct dpdk *d = context;

	lb_write_once32(&d->xdp->maps.tables.director.director->steer_mtu, 0);
	look(d);
	dpdk_state_clear_server(&d->state, id);
}

/* Call it when the servers or their routes may have changed. */
static void follow_servers(struct dpdk *d)
{
	const struct lb_director_tables *t = &d->xdp->maps.tables.director;
	const uint32_t mtu = t->director ? reach_mtu(t, d->xdp->uplink.ifindex) : 0;

	if (t->director && t->director->steer_mtu != mtu)
		lb_write_once32(&t->director->steer_mtu, mtu);
	d->reached_ms = d->xdp->servers.swept_ms;
}

/* Has each lcore come between two bursts since the last time? */
static void watch(struct dpdk *d)
{
	if (dpdk_state_seen(&d->state, d->token)) {
		d->token = dpdk_state_raise(&d->state);
		d->seen_ms = dp_now_ms();
	} else if (dp_now_ms() - d->seen_ms > STUCK_MS) {
		end_stuck(d);
		d->seen_ms = dp_now_ms();
	}
}

static void wait_gone(const struct dpdk_state *state, uint64_t ms)
{
	const uint64_t end = dp_now_ms() + ms;

	while (dpdk_state_alive(state) && dp_now_ms() < end)
		pause_ms(10);
}

static void end_forwarder(const struct dpdk_state *state)
{
	if (dpdk_state_alive(state) && state->shared->ends_gently) {
		kill(state->shared->pid, SIGTERM);
		wait_gone(state, STOP_MS);
	}
	if (dpdk_state_alive(state)) {
		kill(state->shared->pid, SIGKILL);
		wait_gone(state, KILL_MS);
	}
}

/* why completes "fairlead-dpdk is replaced, because". Its successor continues its counters. */
static void retire(struct dpdk *d, const char *why)
{
	dp_log("fairlead-dpdk is replaced, because %s", why);
	end_forwarder(&d->state);
	d->ran = false;
	look(d);
}

/* AF_XDP sockets belong on the interface with the XDP program: the uplink, or its bridge or bond. */
static bool follow_uplink(struct dpdk *d)
{
	if (d->own_device || !strcmp(d->uplink, d->xdp->uplink.name))
		return false;
	snprintf(d->uplink, sizeof(d->uplink), "%s", d->xdp->uplink.name);
	return true;
}

static bool lacks_xdp(const struct dpdk *d)
{
	return !d->own_device && d->xdp->mode == XDP_ATTACH_NONE;
}

/* getopt also takes --device=ARGS and abbreviations; no other option begins with d. */
static bool has_device(const struct dp_options *o)
{
	for (char *const *word = o->dpdk_arguments; word && *word; word++)
		if (!strncmp(*word, "--d", strlen("--d")))
			return true;
	return false;
}

static void dpdk_close(struct dataplane *dp)
{
	struct dpdk *d = (struct dpdk *)dp;

	if (!d)
		return;
	if (d->xdp)
		dataplane_xdp.close(d->xdp);
	dpdk_process_forget(&d->process);
	dpdk_state_close(&d->state);
	free(d);
}

static void back_off(struct dpdk *d)
{
	d->again_ms = dp_now_ms() + d->backoff_ms;
	d->backoff_ms = d->backoff_ms ? d->backoff_ms * 2 : 1000;
	if (d->backoff_ms > BACKOFF_MS_MAX)
		d->backoff_ms = BACKOFF_MS_MAX;
}

/* The status names the reason in advance, because the forwarder may end while no daemon runs. */
static void note_running(struct dpdk *d)
{
	char reason[PATH_MAX + 32];

	snprintf(reason, sizeof(reason), "it has ended; see %s", d->process.log);
	dpdk_status_set(d->run_dir, d->own_device, reason);
	d->ran = true;
	d->token = 0;
	d->seen_ms = d->running_ms = dp_now_ms();
}

static void note_failure(struct dpdk *d, const char *reason)
{
	dp_log("warning: fairlead-dpdk does not run (%s), so %s; see %s", reason, dpdk_status_effect(d->own_device),
	       d->process.log);
	dpdk_status_set(d->run_dir, d->own_device, reason);
	if (!d->backoff_ms)
		d->backoff_ms = 1000;
	back_off(d);
}

static void start(struct dpdk *d)
{
	struct error error = {0};

	d->launched_ms = dp_now_ms();
	if (lacks_xdp(d))
		error_set(&error, -EOPNOTSUPP, "AF_XDP needs XDP on %s: %.400s", d->uplink,
			  d->xdp->reason);
	if (error.code || dpdk_process_start(&d->process, &error))
		note_failure(d, error.message);
}

/* Learns whether the forwarder has come up, or has ended instead. Waits at most wait_ms. */
static void follow_start(struct dpdk *d, int wait_ms)
{
	const bool ended = dpdk_process_has_ended(&d->process, wait_ms);
	char line[400];

	look(d);
	if (!ended && !dpdk_state_runs(&d->state))
		return;
	dpdk_process_forget(&d->process);
	if (ended) {
		dpdk_process_last_line(&d->process, line, sizeof(line));
		note_failure(d, line);
	}
}

static void supervise(struct dpdk *d)
{
	if (!d->ran && dpdk_state_runs(&d->state))
		note_running(d);
	if (d->ran && dp_now_ms() - d->running_ms >= STEADY_MS)
		d->backoff_ms = 0;
	watch(d);
}

/* Only once a forwarder has the IPv6 tables, as all its successors will. The kernel forwards IPv6 until then. */
static bool must_steer_ipv6(const struct dpdk *d)
{
	return d->lives && d->state.shared->has_ipv6 && !d->xdp->loader.constants.steers;
}

/* Not in work(), because the verifier would hold the daemon's event loop. */
static void steer_ipv6(struct dpdk *d)
{
	struct error error;

	if (!must_steer_ipv6(d))
		return;
	if (programs_steer_ipv6(d->xdp, &error))
		dp_log("warning: IPv6 stays with the kernel: %s", error.message);
}

/* It does not wait for a start, because the caller is the daemon's event loop. */
static void keep_running(struct dpdk *d)
{
	if (d->process.starting >= 0)
		follow_start(d, 0);
	if (look(d) && __atomic_load_n(&d->state.shared->uplink_changed, __ATOMIC_RELAXED))
		retire(d, "the uplink has changed");
	else if (d->lives && lacks_xdp(d))
		retire(d, "the uplink has lost its XDP program");
	else if (d->lives && d->xdp->loader.constants.directs && !d->state.shared->directs)
		retire(d, "the node has got its first servers");
	else if (d->lives && d->xdp->loader.features & FOR_IPV6 && !d->state.shared->has_ipv6)
		retire(d, "the node has got its first IPv6 frontend");
	if (d->lives) {
		supervise(d);
		return;
	}
	if (d->ran) {
		dp_log("warning: fairlead-dpdk has ended; %s until it runs again", dpdk_status_effect(d->own_device));
		d->ran = false;
		back_off(d);
	}
	if (d->process.starting < 0 && dp_now_ms() >= d->again_ms)
		start(d);
}

static void adopt_or_start(struct dpdk *d)
{
	follow_uplink(d);
	dpdk_status_set(d->run_dir, d->own_device, "it is starting");
	if (look(d) &&
	    (!d->state.shared->ends_gently || dpdk_process_is_outdated(d->state.shared->pid)))
		retire(d, "its program has changed");
	else if (d->lives && dpdk_process_differs(&d->process, d->state.shared->pid))
		retire(d, "its arguments have changed");
	keep_running(d);
	while (d->process.starting >= 0 && dp_now_ms() < d->launched_ms + START_MS)
		follow_start(d, 10);
	if (d->lives)
		supervise(d);
}

static int dpdk_open(const struct dp_options *o, struct dataplane **out, struct error *error)
{
	struct dpdk *d = calloc(1, sizeof(*d));
	struct xdp_hooks hooks = {.steer = true, .grace = grace, .moved = moved, .server_added = server_added, .context = d};
	int err;

	if (!d)
		return error_set(error, -ENOMEM, "out of memory");
	d->state.fd = d->process.starting = -1;
	d->own_device = has_device(o);
	snprintf(d->uplink, sizeof(d->uplink), "%s", o->uplink ? o->uplink : "");
	snprintf(d->pin_dir, sizeof(d->pin_dir), "%s", o->pin_dir ? o->pin_dir : DP_PIN_DIR);
	snprintf(d->run_dir, sizeof(d->run_dir), "%s", o->run_dir ? o->run_dir : DP_RUN_DIR);
	if (mkdir(d->run_dir, 0755) && errno != EEXIST)
		err = error_set(error, -errno, "cannot make %s: %s", d->run_dir, strerror(errno));
	else
		err = dpdk_process_prepare(&d->process, o, d->uplink, d->pin_dir, d->run_dir);
	look(d); /* a survivor reads the tables while they are opened */
	if (!err)
		err = xdp_open_with(o, &hooks, &d->xdp, error);
	if (err == -ENODEV && d->own_device)
		error_set(
		    error, err,
		    "uplink %s does not exist; a dedicated device needs a tap: ip tuntap add dev "
		    "%s mode tap multi_queue",
		    d->uplink, d->uplink);
	if (err) {
		dpdk_close((struct dataplane *)d);
		return err;
	}
	follow_servers(d); /* the xdp driver may have changed them */
	adopt_or_start(d);
	steer_ipv6(d);
	*out = (struct dataplane *)d;
	return 0;
}

static int dpdk_apply(struct dataplane *dp, const struct dp_mesh *mesh, struct dp_applied *applied,
		      struct error *error)
{
	struct dpdk *d = (struct dpdk *)dp;
	const int err = dataplane_xdp.apply(d->xdp, mesh, applied, error);

	follow_servers(d);
	if (follow_uplink(d) && look(d)) /* the next work() starts its successor */
		retire(d, "the uplink has changed");
	steer_ipv6(d);
	return err;
}

static int dpdk_fd(const struct dataplane *dp)
{
	return dataplane_xdp.fd(((const struct dpdk *)dp)->xdp);
}

static bool dpdk_work(struct dataplane *dp)
{
	struct dpdk *d = (struct dpdk *)dp;
	bool again;

	keep_running(d);
	again = dataplane_xdp.work(d->xdp);
	if (d->reached_ms != d->xdp->servers.swept_ms)
		follow_servers(d);
	return again || must_steer_ipv6(d);
}

static uint16_t dpdk_ask_claims(struct dataplane *dp, uint16_t batch, const struct dp_remote *backends, uint32_t count)
{
	return dataplane_xdp.ask_claims(((struct dpdk *)dp)->xdp, batch, backends, count);
}

static union lb_answers dpdk_answers(const struct dataplane *dp, uint16_t batch)
{
	return dataplane_xdp.answers(((const struct dpdk *)dp)->xdp, batch);
}

static const char *dpdk_describe(const struct dataplane *dp)
{
	struct dpdk *d = (struct dpdk *)dp;
	const bool runs = dpdk_state_runs(&d->state);

	snprintf(d->description, sizeof(d->description), "dpdk (%s%s); %s",
		 runs ? "" : "not running, ",
		 runs ? d->state.shared->description : dpdk_status_effect(d->own_device),
		 dataplane_xdp.describe(d->xdp));
	return d->description;
}

void dpdk_stop(const char *run_dir)
{
	struct dpdk_state state;
	char path[PATH_MAX];

	dpdk_status_remove(run_dir);
	state_path(path, sizeof(path), run_dir);
	if (!dpdk_state_open(path, &state))
		end_forwarder(&state);
	dpdk_state_close(&state);
	unlink(path);
	snprintf(path, sizeof(path), "%s/afxdp.bpf.o", run_dir); /* of an earlier release */
	unlink(path);
}

static int dpdk_detach(const char *pin_dir, const char *run_dir, struct error *error)
{
	/* The kernel's program first: what it delivers must find its way back until it stops. */
	dpdk_stop(run_dir ? run_dir : DP_RUN_DIR);
	return dataplane_xdp.detach(pin_dir, run_dir, error);
}

const struct dataplane_ops dataplane_dpdk = {
    .name = "dpdk",
    .open = dpdk_open,
    .apply = dpdk_apply,
    .fd = dpdk_fd,
    .work = dpdk_work,
    .describe = dpdk_describe,
    .close = dpdk_close,
    .detach = dpdk_detach,
    .carries_the_node = has_device,
    .ask_claims = dpdk_ask_claims,
    .answers = dpdk_answers,
};
