// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/sync/board.h"

#include <sys/eventfd.h>

#include "dataplane/clock.h"

struct standing_peers sync_board_peers(struct sync_board *board)
{
	struct standing_peers peers;

	pthread_mutex_lock(&board->lock);
	peers = board->peers;
	pthread_mutex_unlock(&board->lock);
	return peers;
}

void sync_board_set_peers(struct sync_board *board, struct standing_peers peers)
{
	pthread_mutex_lock(&board->lock);
	for (uint32_t i = 0; i < peers.count; i++) {
		const struct standing_peer *known = standing_peer(&board->peers, peers.at[i].vtep_be);

		if (known && !peers.at[i].copied_ms)
			peers.at[i].copied_ms = known->copied_ms;
	}
	board->peers = peers;
	pthread_mutex_unlock(&board->lock);
}

struct sync_fitness sync_board_fitness(struct sync_board *board)
{
	struct sync_fitness fitness;

	pthread_mutex_lock(&board->lock);
	fitness = board->own;
	pthread_mutex_unlock(&board->lock);
	return fitness;
}

void sync_board_set_fitness(struct sync_board *board, struct sync_fitness fitness)
{
	pthread_mutex_lock(&board->lock);
	board->own = fitness;
	pthread_mutex_unlock(&board->lock);
}

void sync_board_set_waker(struct sync_board *board, const int *waker)
{
	pthread_mutex_lock(&board->lock);
	board->waker = waker;
	pthread_mutex_unlock(&board->lock);
}

void sync_board_hand_over(struct sync_board *board, uint64_t ends_ms)
{
	pthread_mutex_lock(&board->lock);
	if (ends_ms > board->handover_ends_ms) {
		board->handover_ends_ms = ends_ms;
		if (board->waker)
			eventfd_write(*board->waker, 1);
	}
	pthread_mutex_unlock(&board->lock);
}

bool sync_board_is_handing_over(struct sync_board *board)
{
	bool is_handing_over;

	pthread_mutex_lock(&board->lock);
	is_handing_over = dp_now_ms() < board->handover_ends_ms;
	pthread_mutex_unlock(&board->lock);
	return is_handing_over;
}

void sync_board_note_move(struct sync_board *board)
{
	pthread_mutex_lock(&board->lock);
	board->has_move = true;
	if (board->waker)
		eventfd_write(*board->waker, 1);
	pthread_mutex_unlock(&board->lock);
}

bool sync_board_take_move(struct sync_board *board)
{
	bool has_move;

	pthread_mutex_lock(&board->lock);
	has_move = board->has_move;
	board->has_move = false;
	pthread_mutex_unlock(&board->lock);
	return has_move;
}
