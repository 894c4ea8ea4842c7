/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_SYNC_BOARD_H
#define FL_DATAPLANE_SYNC_BOARD_H
/* What the thread that copies flows and the election's threads tell each other. Any thread may call these. */
#include <pthread.h>

#include "lbtables/announce/standing.h"

/* How well a node could serve in a peer's place. */
struct sync_fitness {
	struct standing_revision revision; /* zeros: not at all */
	uint32_t unserved;                 /* services without a usable backend, addresses without a link, and the handicap */
	uint32_t mtu;
	bool is_cut_off;
};

/* All zeros at first. It outlives both threads. */
struct sync_board {
	pthread_mutex_t lock;
	struct standing_peers peers;
	struct sync_fitness own;
	uint64_t handover_ends_ms;
	bool has_move;    /* the node has gained or lost an address, and the thread that copies has not looked yet */
	const int *waker; /* an eventfd of the thread that copies; NULL: there is none */
};

struct standing_peers sync_board_peers(struct sync_board *board);
/* A peer without a time of its copies keeps the one that the board has. */
void sync_board_set_peers(struct sync_board *board, struct standing_peers peers);
struct sync_fitness sync_board_fitness(struct sync_board *board);
void sync_board_set_fitness(struct sync_board *board, struct sync_fitness fitness);
void sync_board_set_waker(struct sync_board *board, const int *waker);
/* Until that time a successor may be waiting for this node's next scan. An earlier time than the board's changes nothing. */
void sync_board_hand_over(struct sync_board *board, uint64_t ends_ms);
bool sync_board_is_handing_over(struct sync_board *board);
void sync_board_note_move(struct sync_board *board);
/* Has one been noted since the last call? */
bool sync_board_take_move(struct sync_board *board);
#endif
