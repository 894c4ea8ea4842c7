/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_PAGE_PAGE_H
#define FL_AGENT_PAGE_PAGE_H
/*
 * The live page: nodes, tasks and traffic in a browser, as they change (README.md). Loop thread.
 */
#include "agent/worker/worker.h"
#include "control/engine/cluster/engine.h"

enum {
	PAGE_READERS_MAX = 32,
	PAGE_LOOK_MS = 200, /* how often readers are told at most */
	PAGE_TRAFFIC_MS =
	    1000,              /* also of a word to each reader, who else thinks that we are gone */
	PAGE_STALL_MS = 30000, /* a reader that takes nothing for so long has gone */
};

struct page_options {
	uv_loop_t *loop;
	const char *address; /* HOST:PORT, of numbers */
	const char *token;   /* NULL: none is asked for. Must outlive the page */
	/* PEM, borrowed for the call. certificate NULL: plain HTTP. ca: whose clients may come;
	 * NULL: all. */
	const char *ca, *certificate, *key;
	const char *pin_dir, *run_dir; /* as dp_view_open has them */
	const struct engine *engine; /* NULL, and no worker: static mode, whose reads block the loop */
	const struct worker *worker;
	struct status_api *status_api;                 /* with an engine */
	void (*said)(void *context, const char *line); /* of readers that were refused */
	void *context;
};

struct page;

int page_open(const struct page_options *options, struct page **out, struct error *error);
/* closed: from the loop, when all is free. */
void page_close(struct page *page, void (*closed)(void *context), void *context);
#endif
