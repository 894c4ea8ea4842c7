// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/sync/board.h"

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
