// SPDX-License-Identifier: BSD-2-Clause
/*
 * The dpdk driver: the xdp driver, whole, and beside it fairlead-dpdk, which takes frames for tasks of
 * other nodes out of the uplink before the kernel's program decides on them. Both read the same tables.
 * This file needs no DPDK: it starts the forwarder's program, watches it and starts it again.
 */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "dataplane/dpdk/driver.h"
#include "dataplane/dpdk/state.h"
#include "dataplane/dpdk/status.h"
#include "dataplane/xdp/xdp.h"

enum {
	START_MS = 20000, /* EAL takes its time on a busy machine */
	STOP_MS = 5000,
	STUCK_MS = 2000, /* an lcore that says nothing for so long takes frames and sends none */
	KILL_MS = 1000,
	STEADY_MS =
	    2000, /* a forwarder that ends sooner, twice in a row, is restarted with a delay */
	BACKOFF_MS_MAX = 30000,
	LOG_BYTES_MAX = 1 << 20,
	ARGUMENTS_MAX = 64,
};

struct dpdk {
	struct dataplane *xdp;
	struct dpdk_state state;
	char uplink[IF_NAMESIZE], pin_dir[PATH_MAX / 2], run_dir[PATH_MAX / 2];
	char program[PATH_MAX], log[PATH_MAX], description[512];
	char *arguments[ARGUMENTS_MAX];
	uint64_t again_ms, backoff_ms;
	uint64_t launched_ms, running_ms;
	int starting;            /* a pipe that closes if it ends while it starts; else -1 */
	off_t log_start;         /* of the last start */
	uint64_t token, seen_ms; /* the last one raised, and when the one before had been seen by all */
	bool lives;
	bool ran;        /* it has been seen running, first at running_ms */
	bool own_device; /* the forwarder has a device, and the uplink is not it */
};

static uint64_t now_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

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
	fprintf(stderr, "fairlead-dpdk (pid %d) has stood still for %d ms; it is killed\n",
		d->state.shared->pid, STUCK_MS);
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

/* Has each lcore come between two bursts since the last time? */
static void watch(struct dpdk *d)
{
	if (dpdk_state_seen(&d->state, d->token)) {
		d->token = dpdk_state_raise(&d->state);
		d->seen_ms = now_ms();
	} else if (now_ms() - d->seen_ms > STUCK_MS) {
		end_stuck(d);
		d->seen_ms = now_ms();
	}
}

/* Has its program been replaced since it started? It then decides as the release before did, and knows nothing of
 * what the tables say since: rules on who may reach a port, say. */
static bool is_outdated(const struct dpdk *d)
{
	static const char deleted[] = " (deleted)";
	char path[64], program[PATH_MAX];
	ssize_t length;

	snprintf(path, sizeof(path), "/proc/%d/exe", d->state.shared->pid);
	length = readlink(path, program, sizeof(program) - 1);
	if (length < (ssize_t)strlen(deleted))
		return false;
	program[length] = 0;
	return !strcmp(program + length - strlen(deleted), deleted);
}

/* The kernel keeps the command line, also of a forwarder of an earlier release. */
static bool has_other_arguments(const struct dpdk *d)
{
	char path[64], *word = NULL;
	size_t size = 0, count = 0;
	bool other = false;
	FILE *f;

	snprintf(path, sizeof(path), "/proc/%d/cmdline", d->state.shared->pid);
	f = fopen(path, "re");
	if (!f)
		return false;
	for (; !other && getdelim(&word, &size, 0, f) > 0; count++)
		other = !d->arguments[count] || strcmp(word, d->arguments[count]);
	free(word);
	fclose(f);
	return other || (count && d->arguments[count]);
}

static void wait_gone(const struct dpdk_state *state, uint64_t ms)
{
	const uint64_t end = now_ms() + ms;

	while (dpdk_state_alive(state) && now_ms() < end)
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
	fprintf(stderr, "fairlead-dpdk is replaced, because %s\n", why);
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

/* Beside this program, or in the build folder's place for it; else PATH has it. */
static void find_program(struct dpdk *d, const char *wanted)
{
	static const char *const places[] = {"%s/fairlead-dpdk",
					     "%s/../../dataplane/dpdk/fairlead-dpdk"};
	char self[PATH_MAX / 2] = "";
	const char *folder;

	if (wanted) {
		snprintf(d->program, sizeof(d->program), "%s", wanted);
		return;
	}
	if (readlink("/proc/self/exe", self, sizeof(self) - 1) > 0) {
		folder = dirname(self);
		for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
			snprintf(d->program, sizeof(d->program), places[i], folder);
#pragma GCC diagnostic pop
			if (!access(d->program, X_OK))
				return;
		}
	}
	snprintf(d->program, sizeof(d->program), "fairlead-dpdk");
}

/* Away from this process: its end, and its terminal's, must not be the forwarder's. It keeps the
 * descriptor alive open until it ends. */
static void launch(const struct dpdk *d, int alive)
{
	int log = open(d->log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
	int none = open("/dev/null", O_RDONLY | O_CLOEXEC);
	sigset_t all;

	sigemptyset(&all);
	sigprocmask(SIG_SETMASK, &all, NULL);
	setsid();
	if (fork())
		_exit(0);
	dup2(none, STDIN_FILENO);
	dup2(log, STDOUT_FILENO);
	dup2(log, STDERR_FILENO);
	fcntl(alive, F_SETFD, 0);
	execvp(d->program, d->arguments);
	dprintf(STDERR_FILENO, "fairlead-dpdk: cannot run %s: %s\n", d->program, strerror(errno));
	_exit(127);
}

/* Its last words, for an error message. */
static void last_line(const char *path, off_t since, char *line, size_t size)
{
	FILE *f = fopen(path, "re");
	static const char name[] = "fairlead-dpdk: ";
	char text[400];

	snprintf(line, size, "it said nothing");
	if (!f)
		return;
	if (!fseeko(f, since, SEEK_SET))
		while (fgets(text, sizeof(text), f)) {
			text[strcspn(text, "\n")] = 0;
			if (*text)
				snprintf(line, size, "%s",
					 text + (strstr(text, name) == text ? strlen(name) : 0));
		}
	fclose(f);
}

/* Where the next line will begin. The log lies in memory, and failing starts add to it for ever. */
static off_t trim_log(const struct dpdk *d)
{
	struct stat info;

	if (stat(d->log, &info))
		return 0;
	return info.st_size > LOG_BYTES_MAX && !truncate(d->log, 0) ? 0 : info.st_size;
}

static bool lacks_xdp(const struct dpdk *d)
{
	return !d->own_device && d->xdp->mode == XDP_ATTACH_NONE;
}

static int start(struct dpdk *d, struct error *error)
{
	int alive[2], err;
	pid_t child;

	if (lacks_xdp(d))
		return error_set(error, -EOPNOTSUPP, "AF_XDP needs XDP on %s: %.400s", d->uplink,
				 d->xdp->reason);
	if (pipe2(alive, O_CLOEXEC))
		return error_set(error, -errno, "cannot make a pipe: %s", strerror(errno));
	d->log_start = trim_log(d);
	child = fork();
	if (!child)
		launch(d, alive[1]);
	err = child < 0 ? error_set(error, -errno, "cannot fork: %s", strerror(errno)) : 0;
	close(alive[1]);
	if (err) {
		close(alive[0]);
		return err;
	}
	waitpid(child, NULL, 0);
	d->starting = alive[0];
	d->launched_ms = now_ms();
	return 0;
}

/* getopt also takes --device=ARGS and abbreviations; no other option begins with d. */
static bool has_device(const struct dp_options *o)
{
	for (char *const *word = o->dpdk_arguments; word && *word; word++)
		if (!strncmp(*word, "--d", strlen("--d")))
			return true;
	return false;
}

static int fill_arguments(struct dpdk *d, char *const *more)
{
	char *const own[] = {d->program, (char *)"--uplink",  d->uplink,           (char *)"--pin-dir",
			     d->pin_dir, (char *)"--run-dir", d->run_dir};
	uint32_t n = 0;

	for (size_t i = 0; i < sizeof(own) / sizeof(own[0]); i++)
		d->arguments[n++] = own[i];
	for (; more && *more; more++) {
		if (n == ARGUMENTS_MAX - 1)
			return -E2BIG;
		d->arguments[n++] = *more;
	}
	return 0;
}

static void dpdk_close(struct dataplane *dp)
{
	struct dpdk *d = (struct dpdk *)dp;

	if (!d)
		return;
	if (d->xdp)
		dataplane_xdp.close(d->xdp);
	if (d->starting >= 0)
		close(d->starting);
	dpdk_state_close(&d->state);
	free(d);
}

static void back_off(struct dpdk *d)
{
	d->again_ms = now_ms() + d->backoff_ms;
	d->backoff_ms = d->backoff_ms ? d->backoff_ms * 2 : 1000;
	if (d->backoff_ms > BACKOFF_MS_MAX)
		d->backoff_ms = BACKOFF_MS_MAX;
}

/* The status names the reason in advance, because the forwarder may end while no daemon runs. */
static void note_running(struct dpdk *d)
{
	char reason[PATH_MAX + 32];

	snprintf(reason, sizeof(reason), "it has ended; see %s", d->log);
	dpdk_status_set(d->run_dir, d->own_device, reason);
	d->ran = true;
	d->token = 0;
	d->seen_ms = d->running_ms = now_ms();
}

static void note_failure(struct dpdk *d, const char *reason)
{
	fprintf(stderr, "fairlead-dpdk does not run (%s), so %s; see %s\n", reason,
		dpdk_status_effect(d->own_device), d->log);
	dpdk_status_set(d->run_dir, d->own_device, reason);
	if (!d->backoff_ms)
		d->backoff_ms = 1000;
	back_off(d);
}

/* Learns whether the forwarder has come up, or has ended instead. Waits at most wait_ms. */
static void follow_start(struct dpdk *d, int wait_ms)
{
	const bool ended = poll(&(struct pollfd){.fd = d->starting}, 1, wait_ms) > 0;
	char line[400];

	look(d);
	if (!ended && !dpdk_state_runs(&d->state))
		return;
	close(d->starting);
	d->starting = -1;
	if (ended) {
		last_line(d->log, d->log_start, line, sizeof(line));
		note_failure(d, line);
	}
}

static void supervise(struct dpdk *d)
{
	if (!d->ran && dpdk_state_runs(&d->state))
		note_running(d);
	if (d->ran && now_ms() - d->running_ms >= STEADY_MS)
		d->backoff_ms = 0;
	watch(d);
}

/* It does not wait for a start, because the caller is the daemon's event loop. */
static void keep_running(struct dpdk *d)
{
	struct error error;

	if (d->starting >= 0)
		follow_start(d, 0);
	if (look(d) && __atomic_load_n(&d->state.shared->uplink_changed, __ATOMIC_RELAXED))
		retire(d, "the uplink has changed");
	else if (d->lives && lacks_xdp(d))
		retire(d, "the uplink has lost its XDP program");
	if (d->lives) {
		supervise(d);
		return;
	}
	if (d->ran) {
		fprintf(stderr, "fairlead-dpdk has ended; %s until it runs again\n",
			dpdk_status_effect(d->own_device));
		d->ran = false;
		back_off(d);
	}
	if (d->starting < 0 && now_ms() >= d->again_ms && start(d, &error))
		note_failure(d, error.message);
}

static void adopt_or_start(struct dpdk *d)
{
	follow_uplink(d);
	dpdk_status_set(d->run_dir, d->own_device, "it is starting");
	if (look(d) && (!d->state.shared->ends_gently || is_outdated(d)))
		retire(d, "its program has changed");
	else if (d->lives && has_other_arguments(d))
		retire(d, "its arguments have changed");
	keep_running(d);
	while (d->starting >= 0 && now_ms() < d->launched_ms + START_MS)
		follow_start(d, 10);
	if (d->lives)
		supervise(d);
}

static int dpdk_open(const struct dp_options *o, struct dataplane **out, struct error *error)
{
	struct dpdk *d = calloc(1, sizeof(*d));
	struct xdp_hooks hooks = {.steer = true, .grace = grace, .moved = moved, .context = d};
	int err;

	if (!d)
		return error_set(error, -ENOMEM, "out of memory");
	d->state.fd = d->starting = -1;
	d->own_device = has_device(o);
	snprintf(d->uplink, sizeof(d->uplink), "%s", o->uplink ? o->uplink : "");
	snprintf(d->pin_dir, sizeof(d->pin_dir), "%s", o->pin_dir ? o->pin_dir : DP_PIN_DIR);
	snprintf(d->run_dir, sizeof(d->run_dir), "%s", o->run_dir ? o->run_dir : DP_RUN_DIR);
	snprintf(d->log, sizeof(d->log), "%s/dpdk.log", d->run_dir);
	if (mkdir(d->run_dir, 0755) && errno != EEXIST)
		err = error_set(error, -errno, "cannot make %s: %s", d->run_dir, strerror(errno));
	else
		err = fill_arguments(d, o->dpdk_arguments);
	find_program(d, o->dpdk_program);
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
	adopt_or_start(d);
	*out = (struct dataplane *)d;
	return 0;
}

static int dpdk_apply(struct dataplane *dp, const struct dp_mesh *mesh, struct dp_applied *applied,
		      struct error *error)
{
	struct dpdk *d = (struct dpdk *)dp;
	const int err = dataplane_xdp.apply(d->xdp, mesh, applied, error);

	if (follow_uplink(d) && look(d)) /* the next work() starts its successor */
		retire(d, "the uplink has changed");
	return err;
}

static int dpdk_fd(const struct dataplane *dp)
{
	return dataplane_xdp.fd(((const struct dpdk *)dp)->xdp);
}

static bool dpdk_work(struct dataplane *dp)
{
	struct dpdk *d = (struct dpdk *)dp;

	keep_running(d);
	return dataplane_xdp.work(d->xdp);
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
};
