/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_PAGE_STATIC_STATE_H
#define FL_AGENT_PAGE_STATIC_STATE_H
/*
 * The state of a node in static mode, from the pinned tables and the files in the run directory. It blocks.
 *
 *   "cluster"       {"state": "static", "node", "name", ...}
 *   "service/N"     as in a cluster
 *   "node/N", "task/N"   backends in namespaces, and their nodes, as in a cluster
 */
#include "agent/page/board.h"

/* One whole round of the board. */
void page_static_round(struct board *board, const char *pin_dir, const char *run_dir);
#endif
