/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_PAGE_STATUS_H
#define FL_AGENT_PAGE_STATUS_H
/*
 * Keeps a board (board.h) at the status that `fairlead status` prints (agent/status/README.md), in parts that change by themselves.
 * Loop thread.
 *
 *   "status"      the status without its lists, but with the first problems and "more_problems"
 *   "history"     its "history", with "time" and "complete"
 *   "node/N"      a row of "nodes"
 *   "service/N"   a row of "services", without "servers"
 *   "server/N"    a row of those, with "service"
 */
#include "agent/engine/status/status.h"
#include "agent/page/board.h"

/* The caller sets the first part. */
struct page_status {
	uv_loop_t *loop;
	struct board *board;
	struct status_api *api; /* NULL: static mode */
	const char *pin_dir, *run_dir;

	bool busy;
	void (*rested)(struct page_status *status); /* called when busy ends; may be NULL */
	uint64_t began_ms, due_ms;
	uv_work_t work;
	char *text;    /* of the cluster's status */
	json_t *parts; /* as text, by key */
};

/* Begins a look if one is due: each second, and less often where it takes long. */
void page_status_look(struct page_status *status);
#endif
