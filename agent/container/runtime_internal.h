/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CONTAINER_RUNTIME_INTERNAL_H
#define FL_AGENT_CONTAINER_RUNTIME_INTERNAL_H
/* What the files of the runtime share. */
#include "agent/container/command.h"
#include "agent/container/runtime.h"

/* What a container is being put through; one thing at a time. */
struct operation {
	uv_work_t work;
	enum runtime_action action;
	uint64_t begun_ns;
	container_done *done; /* NULL: none is under way */
	void *arg;
	const struct container_options *options;
	int rc;
	struct error error;
};

struct container {
	struct loop_item found; /* the monitor is gone, or the start is over */
	struct container *next;
	struct runtime *runtime;
	char *folder, *log_path;
	struct container_record record;
	enum container_state state;
	struct operation operation;

	/* Starting. */
	uv_pipe_t status;
	uv_timer_t start_timer;
	int starter;          /* its monitor's PID; 0: not known */
	const char *given_up; /* why its start was ended by us; NULL: it was not */
	char words[COMMAND_OUTPUT_MAX + 1];
	size_t words_length;

	/* Running. */
	struct shim_running running;
	int init_fd, monitor_fd;
	uv_poll_t monitor;
	uv_timer_t stop_timer, health_timer;
	int late_signal;      /* to stop it, which it could not hear yet; 0: none */
	unsigned int handles; /* that are open; the memory goes with the last */
	bool stopping, dying, paused;

	struct command *probe; /* a health check that runs */
	int64_t probe_start_ns;
	struct health health;

	struct command deletion; /* crun delete */

	/* Exited. */
	struct shim_exit exit;
	bool oom_killed;
	char error[sizeof(((struct error *)0)->message)];
	char refusal[sizeof(((struct error *)0)->message)]; /* container_set_refusal */
	bool restarting;
	unsigned int restarts;
	struct attach_line *line; /* attach.c; NULL: nobody is attached */
};

struct runtime {
	struct runtime_options options;
	struct bundle_place place;
	char *crun_root;
	int crun_fd;        /* its sealed copy (sealed.h), -1: it is run as it is */
	char crun_path[64]; /* of the copy, which options.crun then names */
	struct container *first;
	struct runtime_watcher *watchers;
	struct runtime_counters counters;
	unsigned int exec_count; /* commands that were begun: their files' names */
	uv_timer_t adopt_timer;  /* looks at those whose start another agent began */
	unsigned int
	    closing; /* containers that are out of the list, with handles that are not closed */
	bool timer_closed;
	void (*closed)(void *arg);
	void *closed_arg;
};

/* runtime.c */
void container_handle_closed(uv_handle_t *handle);
struct container *runtime_add(struct runtime *runtime, const char *id);
void runtime_drop(
    struct container *container); /* out of the list; freed when its handles are closed */

void runtime_tell_watchers(struct container *container, bool gone);

int container_do_work(struct container *container, uv_work_cb work,
		      void (*then)(struct loop_item *item)); /* in the pool, then from the queue */
/* Its state at crun goes, whether it runs or not; on_end is container->deletion's. */
int container_forget(struct container *container, void (*on_end)(struct command *command));

/* attach.c */
int attach_line_give(struct attach_line *line); /* the monitor's end of it, for its start */
void attach_line_end(struct attach_line *line); /* nothing more comes: who is attached is told */

/* runtime_start.c */
/* It is `exited`, and why is told in *error, from what crun or the monitor said. */
void container_not_started(struct container *container, const char *words, struct error *error);
/* From now on its start may take so long, whoever began it. */
void container_limit_start(struct container *container);
/* Ends a start, whatever hangs there; that it is over is heard as ever. why: a constant. */
void container_give_up(struct container *container, const char *why);
/* To the container's first process, if it is there already. -ESRCH: it is not. */
int container_signal_early(const struct container *container, int signal);

/* runtime_run.c */
void container_begin_running(struct container *container);
int container_watch(struct container *container);
void container_ended(struct container *container);
/* The same where `exit` has been read. */
void container_exited(struct container *container);
void container_tell(struct container *container, enum container_event event);
/* Ends the operation that is under way: its callback comes now (the caller is the queue's). */
void container_finish(struct container *container, int rc, const struct error *error);

/* runtime_adopt.c */
/* The lock is made when a start begins, and held as long as the monitor lives, be it ever so young.
 */
enum monitor { MONITOR_NEVER, MONITOR_GONE, MONITOR_ALIVE };
/* One of these, or a negative errno. */
int container_monitor(const struct container *container);
int runtime_adopt(struct runtime *runtime, struct runtime_report *report, struct error *error);

/* runtime_probe.c */
void container_schedule_probe(struct container *container);
void container_end_probes(struct container *container);
#endif
