/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CONTAINER_RUNTIME_H
#define FL_AGENT_CONTAINER_RUNTIME_H
/*
 * The containers of a node. Each has a folder (bundle.h) and, from its start to its end, a monitor
 * of its own (fairlead-shim), which lives on when the agent dies. The next process that opens the
 * same folders adopts them.
 *
 *	created --start--> starting --> running --> exited --delete--> gone
 *	   ^---------------------renew-----------------'
 *
 * All functions are for the loop's thread and do not block: longer work is
 * done in the thread pool or by another process. Callbacks come from the loop's queue, never from
 * inside a call.
 */
#include "agent/container/bundle.h"
#include "agent/container/health.h"
#include "agent/container/process.h"
#include "agent/container/shim/files.h"
#include "control/base/histogram.h"
#include "control/base/loop_queue.h"

enum container_state {
	CONTAINER_CREATING, /* not to be seen in callbacks but its own */
	CONTAINER_CREATED,
	CONTAINER_STARTING,
	CONTAINER_RUNNING,
	CONTAINER_EXITED,
	CONTAINER_DELETING,
};

struct container; /* see container_view */

/* What may be looked at, valid until the loop turns. */
struct container_view {
	const struct container_record *record;
	const char *folder; /* bundle's */
	const char *log_path;
	enum container_state state;
	int pid; /* of its init, while it runs */
	int64_t started_ns, finished_ns;
	int exit_code;
	bool oom_killed, stopping;
	bool paused;       /* it is running all the same */
	bool restarting;   /* it has ended, and is about to be started again */
	unsigned int restarts;
	const char *error; /* why it did not start, or how it was lost; "" */
	const struct health *health;
};

enum container_event { CONTAINER_EVENT_STARTED, CONTAINER_EVENT_EXITED, CONTAINER_EVENT_HEALTH };

struct runtime_options {
	uv_loop_t *loop;
	struct loop_queue *queue;
	struct image_store *images;
	const char *tasks, *volumes; /* folders, made if missing */
	const char *run_folder;      /* for crun's state; gone after a reboot */
	const char *crun, *shim;     /* programs */
	const char *init_program;    /* may be NULL */
	const char *cgroup_parent;   /* "/fairlead" */
	uint64_t start_ms_max;       /* 0: two minutes, as for a kubelet */
	void (*event)(void *arg, struct container *container, enum container_event event);
	void *arg;
};

struct runtime_report {
	unsigned int adopted;   /* containers that run */
	unsigned int ended;     /* that ended meanwhile, or never started */
	unsigned int leftovers; /* half-made folders, removed */
};

struct runtime;

/*
 * Adopts what is there, so no other process may have the folders open. The texts of *options must
 * outlive the runtime. Blocks on the disk, as opening does.
 */
int runtime_open(const struct runtime_options *options, struct runtime **out,
		 struct runtime_report *report, struct error *error);
/*
 * Lets go of all containers, which go on, also those that start: nobody hears of it. Nothing else
 * may be under way (create, delete). The memory is freed when the loop has closed the handles:
 * `closed` comes then.
 */
void runtime_close(struct runtime *runtime, void (*closed)(void *arg), void *arg);

/* rc 0, or a negative errno with error->message. */
typedef void container_done(void *arg, struct container *container, int rc,
			    const struct error *error);

/* options must live until `done`. container is NULL on failure. -EEXIST at once: the ID is taken.
 */
int container_create(struct runtime *runtime, const struct container_options *options,
		     container_done *done, void *arg);
/* On failure the container is `exited` with 127 (no such program), 126 (may not be run) or 128. */
int container_start(struct container *container, container_done *done, void *arg);

/* One that has ended is `created` again, with the files that it wrote. Its log goes on. On failure it stays `exited`.
 * It also mounts again what a reboot took away, so it serves one that is still `created`, too. */
int container_renew(struct container *container, container_done *done, void *arg);
/* For who looks: it is about to be started again, and how often it was. */
void container_set_restarts(struct container *container, bool restarting, unsigned int restarts);
/* Why its last start failed, also before it reached the runtime: the view's `error` until it runs. */
void container_set_refusal(struct container *container, const char *message);

/*
 * The stop signal, and SIGKILL after the grace period; signal 0 and grace -1: as the container
 * says. Its end comes as an event. One that starts is told as soon as it can hear, and its start
 * ends with the grace period. Not running: 0, nothing to do. Again: the shorter grace counts.
 */
int container_stop(struct container *container, int signal, int64_t grace_ns);
/* -ESRCH: it does not run. SIGKILL ends a start, too. */
int container_kill(struct container *container, int signal);

/*
 * Lets all of its processes stand still, or go on; health checks wait meanwhile. A stop signal lets
 * them go on, too. -ESRCH: it does not run.
 */
int container_pause(struct container *container, bool paused);
/* Another name; a small file is written. -EEXIST: another container has it. */
int container_rename(struct container *container, const char *name, struct error *error);

/* Only of created and exited ones (-EBUSY). The container is gone when `done` comes with rc 0 (and
 * NULL). */
int container_delete(struct container *container, container_done *done, void *arg);

struct container_view container_view(const struct container *container);
/* By ID or a beginning of one that no other has, or by name; NULL. */
struct container *runtime_find(struct runtime *runtime, const char *id);
/* Visits all; the callback must not delete. */
void runtime_each(struct runtime *runtime, void (*visit)(void *arg, struct container *container),
		  void *arg);

/* Since the runtime was opened. */
enum runtime_action { RUNTIME_CREATE, RUNTIME_START, RUNTIME_DELETE, RUNTIME_ACTIONS };
struct runtime_counters {
	struct histogram
	    actions[RUNTIME_ACTIONS]; /* those that succeeded, and how long they took */
	uint64_t health_checks, health_checks_failed;
};
const struct runtime_counters *runtime_counters(const struct runtime *runtime);

/*
 * Whoever waits for containers without being the one that runs them. changed: after the runtime's
 * own `event`, for each change of a state; gone: it is deleted, and good for the last time. A
 * watcher may take itself away from inside the call, no other.
 */
struct runtime_watcher {
	struct runtime_watcher *next;
	void (*changed)(struct runtime_watcher *watcher, struct container *container, bool gone);
};
void runtime_watch(struct runtime *runtime, struct runtime_watcher *watcher);
void runtime_unwatch(struct runtime *runtime, struct runtime_watcher *watcher);

const char *container_state_text(enum container_state state);
#endif
