// SPDX-License-Identifier: BSD-2-Clause
#include "earlier.h"

#include "lbtables/announce/announce.h"

_Static_assert(sizeof(struct announce_state) <= sizeof(((struct earlier_node *)0)->state), "it has room");

static void tick(struct earlier_node *node, uint64_t now_ms, void (*send)(void *, uint32_t, const uint8_t *, uint32_t),
		 void *context)
{
	struct announce_state *state = (struct announce_state *)node->state;
	struct lb_announce *table = node->table;
	uint8_t frame[LB_ND_FRAME] = {0}, kinds[LB_ANNOUNCED_MAX];

	state->is_tied = node->is_tied;
	state->is_waiting = node->is_waiting;
	state->follows = node->leader ? ((const struct announce_state *)node->leader->state)->place : 0;
	table->ready_until_ms = now_ms + ANNOUNCE_READY_MS;
	announce_tick(table, state, now_ms, kinds);
	for (uint32_t i = 0; i < table->count; i++) {
		for (unsigned int kind = ANNOUNCE_SEND_ANNOUNCEMENT; kind; kind >>= 1) {
			if (!(kinds[i] & kind))
				continue;
			if (node->ipv6)
				announce_write_frame6(frame, node->table, i, kind, now_ms);
			else
				announce_write_frame(frame, table, &table->entries[i], kind, now_ms);
			send(context, table->entries[i].ifindex, frame, sizeof(frame));
		}
	}
}

static bool receive(struct earlier_node *node, uint8_t *frame, uint32_t ifindex, uint64_t now_ms)
{
	const struct lb_frame parsed = {frame, frame + LB_ANNOUNCE_FRAME, LB_ANNOUNCE_FRAME};
	uint8_t answer[LB_ND_FRAME] = {0};

	if (!node->ipv6)
		return lb_announce_receive(node->table, &parsed, ifindex, now_ms);
	if (!lb_announce6_receive(node->table, frame, answer, ifindex, now_ms))
		return false;
	memcpy(frame, answer, sizeof(answer));
	return true;
}

const struct earlier_release earlier_release = {tick, receive};
