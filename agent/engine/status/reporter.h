/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_ENGINE_STATUS_REPORTER_H
#define FL_AGENT_ENGINE_STATUS_REPORTER_H
/*
 * Makes this node's answer to a survey of the status, on libuv's pool: {"report": ...} or {"error": TEXT}. All who ask while it is
 * at work share the next one, so it never takes more than a thread. Loop thread.
 */
#include <uv.h>

#include "agent/status/report.h"

#include "control/proto/cluster.pb-c.h"

enum { REPORTER_ASKERS_MAX = 32 };

struct reporter_asker {
	char node[64];
	uint64_t number;
};

/* The caller sets the first part. */
struct reporter {
	uv_loop_t *loop;
	const char *pin_dir, *run_dir;
	enum status_detail detail;
	void (*answer)(void *context, const Fl__Survey *answer);
	void *context;

	uv_work_t work;
	char *text;
	struct reporter_asker askers[REPORTER_ASKERS_MAX];
	size_t asker_count;
	size_t served_count; /* the first so many get the answer that is being made; 0: none is */
};

/* A question that is waiting already, or one too many, is dropped. */
void reporter_ask(struct reporter *reporter, const char *node, uint64_t number);
#endif
