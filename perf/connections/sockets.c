// SPDX-License-Identifier: BSD-2-Clause
#include "perf/connections/sockets.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lbtables/packet/lb_hash.h"

enum {
	TIME_WAIT_MS = 60000,
	TIMER_STEP_MS = 4096, /* the timer wheel rounds so long a timer up to this, with 1,000 jiffies a second */
	SEQ_GAP = 65535 + 2,  /* between the server's last sequence number and its next connection's first */
};
#define OPEN UINT32_MAX

struct server_socket {
	uint64_t key;      /* 0: the slot was never used */
	uint32_t until_ms; /* or OPEN */
	uint32_t receive_next, send_next;
	uint32_t recent_stamp; /* 0: the connection had no timestamps */
};

static uint64_t key_of(const struct tuple *tuple)
{
	static const uint64_t secret[2] = {0x243f6a8885a308d3, 0x13198a2e03707344};
	uint64_t words[5] = {0}, key = 0;

	memcpy(words, tuple, sizeof(*tuple));
	for (size_t i = 0; i < sizeof(words) / sizeof(*words); i++)
		key = lb_flow_hash_words(secret, key, words[i]);
	return key | 1;
}

/* The key's slot, or the free one that it would take. */
static struct server_socket *find(const struct sockets *all, uint64_t key)
{
	uint64_t i = (key >> 32) * all->capacity >> 32;

	while (all->slots[i].key && all->slots[i].key != key)
		i = (i + 1) % all->capacity;
	return &all->slots[i];
}

int sockets_reserve(struct sockets *all, uint32_t count, uint32_t now_ms)
{
	struct sockets next = {0};

	if (all->used + count < all->capacity / 4 * 3)
		return 0;
	for (uint32_t i = 0; i < all->capacity; i++)
		next.used += all->slots[i].until_ms > now_ms;
	next.capacity = 3 * (next.used + count + 1);
	next.slots = calloc(next.capacity, sizeof(*next.slots));
	if (!next.slots)
		return -ENOMEM;
	for (uint32_t i = 0; i < all->capacity; i++)
		if (all->slots[i].until_ms > now_ms)
			*find(&next, all->slots[i].key) = all->slots[i];
	free(all->slots);
	*all = next;
	return 0;
}

void sockets_free(struct sockets *all)
{
	free(all->slots);
	*all = (struct sockets){0};
}

/*
 * As tcp_timewait_state_process decides:
 *
 *   the SYN's timestamp               accepted
 *   older                             never (PAWS)
 *   newer                             always
 *   the same, or either side has none if its sequence number lies after the next one expected
 */
static bool time_wait_accepts(const struct server_socket *old, const struct segment *syn)
{
	if (syn->has_stamp && old->recent_stamp && syn->stamp != old->recent_stamp)
		return (int32_t)(syn->stamp - old->recent_stamp) > 0;
	return (int32_t)(syn->seq - old->receive_next) > 0;
}

enum syn_answer sockets_accept(struct sockets *all, const struct segment *syn, uint32_t now_ms, uint32_t *first_seq)
{
	const uint64_t key = key_of(&syn->tuple);
	struct server_socket *slot = find(all, key);
	const struct server_socket old = *slot;

	all->used += !old.key;
	*slot = (struct server_socket){.key = key, .until_ms = OPEN};
	if (old.until_ms == OPEN)
		return SYN_COLLIDES;
	if (old.until_ms <= now_ms)
		return SYN_ACCEPTED;
	if (!time_wait_accepts(&old, syn))
		return SYN_REFUSED;
	*first_seq = old.send_next + SEQ_GAP;
	return SYN_ACCEPTED;
}

void sockets_rest(struct sockets *all, const struct segment *fin, uint32_t now_ms)
{
	struct server_socket *slot = find(all, key_of(&fin->tuple));

	slot->until_ms = ((now_ms + TIME_WAIT_MS) / TIMER_STEP_MS + 1) * TIMER_STEP_MS;
	slot->receive_next = fin->seq + 1;
	slot->send_next = fin->ack;
	slot->recent_stamp = fin->has_stamp ? fin->stamp : 0;
}

void sockets_abort(struct sockets *all, const struct tuple *tuple)
{
	struct server_socket *slot = find(all, key_of(tuple));

	if (slot->until_ms == OPEN)
		slot->until_ms = 0;
}
