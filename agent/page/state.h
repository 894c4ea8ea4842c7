/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_PAGE_STATE_H
#define FL_AGENT_PAGE_STATE_H
/*
 * Keeps a board (board.h) at what this node knows of the cluster: on a manager the store, elsewhere
 * the node's own tasks. Loop thread.
 *
 * A store may have tens of thousands of objects: a round over them goes in turns, from a view that
 * is held.
 */
#include "agent/worker/worker.h"
#include "control/engine/cluster/engine.h"
#include "agent/page/board.h"

enum { PAGE_TASKS_MAX = 4096 }; /* a browser that draws more is slow */

struct page_state {
	struct board *board;
	const struct engine *engine;
	const struct worker *worker;
	const char *pin_dir, *run_dir; /* without an engine, the state is static_state.h's */
	uv_loop_t *loop;

	const struct store_view *view; /* of the round; NULL: there is none */
	struct store_iterator objects;
	size_t table;         /* in the round's order */
	uint64_t index;       /* of the store, when the last round began; 0: anew */
	size_t tasks;         /* of the round; beyond PAGE_TASKS_MAX they are only counted */
	uint64_t cluster_due; /* by the loop's clock */
};

/* Whenever something may have changed. True: a round has begun, and wants its turns. */
bool page_state_look(struct page_state *state);
/* True: and another. */
bool page_state_turn(struct page_state *state);
void page_state_release(struct page_state *state);
#endif
