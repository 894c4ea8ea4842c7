/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_AGENT_CONTAINER_BED_H
#define FL_TESTS_UNIT_AGENT_CONTAINER_BED_H
/*
 * Containers of agent/container/runtime.h with the real crun and monitor, in a machine of their own (alone.h), which has no
 * control groups. For a program of tests:
 *
 *	alone_enter();
 *	return cmocka_run_group_tests_name("...", tests, bed_set_up, bed_tear_down);
 *
 * Their state is then a struct bed. All calls that wait do so for up to BED_WAIT_S, and then the test fails.
 */
#include "agent/container/runtime.h"
#include "agent/log/entry.h"
#include "tests/unit/alone.h"

#define BED_FOLDER "/tmp/bed" /* with images, tasks, volumes and run */
#define BED_IMAGE  "web:1"    /* busybox, a user "web" (1000, 1001), and /data/seed of that user */

enum { BED_WAIT_S = 15 };

struct bed {
	uv_loop_t loop;
	struct loop_queue queue;
	struct image_store *images;
	struct runtime_options options; /* to be changed before bed_open */
	struct runtime *runtime;        /* NULL: closed */
	struct runtime_report report;   /* of its opening */
	char *crun;                     /* the one without a script */
	char heard[1024];               /* its events: "one started, one exited, " */
	char text[64 << 10];            /* bed_says */
	uv_timer_t tick;
	uint64_t wait_ends_ns;
};

int bed_set_up(void **state);
int bed_tear_down(void **state);

/* The agent ends, and another one comes. Containers go on. */
void bed_close(struct bed *bed);
void bed_open(struct bed *bed);
void bed_reopen(struct bed *bed);
/* ... whose crun does first what a script says. NULL: it is again as it was. */
void bed_reopen_with(struct bed *bed, const char *script);

/* Turns the loop until something is so. */
#define bed_until(bed, condition)                                                                  \
	do {                                                                                       \
		bed_wait_begins(bed);                                                              \
		while (!(condition))                                                               \
			bed_turn(bed, #condition);                                                 \
	} while (0)
void bed_wait_begins(struct bed *bed);
void bed_turn(struct bed *bed, const char *wanted);

/* What came of a call: bed_over is its callback, and this the argument. */
struct bed_outcome {
	bool over;
	struct container *container;
	int rc;
	struct error error;
};
container_done bed_over;

/* For bed_reopen_with: a crun whose starts wait until somebody opens the gate. */
#define BED_GATE                                                                                   \
	"case \" $* \" in *' run '*) touch /tmp/waits; while [ ! -e /tmp/open ]; do sleep 0.01; "  \
	"done; rm /tmp/open;; esac"
/* Begins a start, and returns when it waits there. */
void bed_start_to_gate(struct bed *bed, struct container *container, struct bed_outcome *outcome);
void bed_open_gate(void);

/* Options that lack image or hostname get them. */
struct container *bed_create(struct bed *bed, const struct container_options *options);
/* As bed_create, but it may fail: NULL, and why. */
struct container *bed_try_create(struct bed *bed, const struct container_options *options,
				 struct error *error);
int bed_start(struct bed *bed, struct container *container, struct error *error);
/* sh -c SCRIPT, created and started. */
struct container *bed_run(struct bed *bed, const char *id, const char *script);
/* Waits for its end: its exit code. */
int bed_end(struct bed *bed, const struct container *container);
/* Ends it if it runs, and deletes it. */
void bed_remove(struct bed *bed, struct container *container);

/* All that it has said on a stream, as its log has it. */
const char *bed_says(struct bed *bed, const struct container *container, enum log_stream stream);
#endif
