// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/announce/speaker.h"

#include <errno.h>
#include <netpacket/packet.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "dataplane/machine/aside.h"

struct speaker {
	struct pinned_announce pinned;
	int socket; /* bound to no protocol, so it receives nothing */
	pthread_t thread;
	pthread_mutex_t lock;
	pthread_cond_t wake;
	bool stops;
	struct speaker_rules rules;
	struct announce_state state;
};

/* A frame that cannot be sent counts as lost, which the election allows for. */
static void send_frame(const struct speaker *s, uint32_t i, unsigned int kind, uint64_t now_ms)
{
	const struct lb_announced *entry = &s->pinned.table->entries[i];
	const struct sockaddr_ll to = {.sll_family = AF_PACKET,
				       .sll_protocol = s->pinned.ipv6 ? LB_ETHERTYPE_IPV6_BE : LB_ETHERTYPE_ARP_BE,
				       .sll_ifindex = (int)entry->ifindex};
	uint8_t frame[LB_ND_FRAME];

	if (s->pinned.ipv6)
		announce_write_frame6(frame, s->pinned.ipv6, i, kind, now_ms);
	else
		announce_write_frame(frame, s->pinned.table, entry, kind, now_ms);
	(void)sendto(s->socket, frame, s->pinned.ipv6 ? LB_ND_FRAME : LB_ANNOUNCE_FRAME, 0, (const struct sockaddr *)&to,
		     sizeof(to));
}

static void tick(struct speaker *s, uint64_t now_ms)
{
	struct lb_announce *table = s->pinned.table;
	uint8_t send[LB_ANNOUNCED_MAX];

	s->state.is_tied = s->rules.is_tied;
	s->state.is_waiting = s->rules.is_waiting;
	s->state.follows = s->pinned.ipv6 && s->rules.place ? LB_ONCE(*s->rules.place) : 0;
	announce_tick(table, &s->state, now_ms, send);
	if (!s->pinned.ipv6 && s->rules.place)
		LB_SET(*s->rules.place, s->state.place);
	if (s->state.took_over && s->rules.director && LB_ONCE(s->rules.director->awaits))
		LB_SET(s->rules.director->took_over,
		       (uint16_t)(dp_clock_ns(CLOCK_MONOTONIC_COARSE) >> LB_TICK_SHIFT) ?: UINT16_MAX);
	for (uint32_t i = 0; i < table->count; i++) {
		if (send[i] & ANNOUNCE_SEND_ANNOUNCEMENT)
			send_frame(s, i, ANNOUNCE_SEND_ANNOUNCEMENT, now_ms);
		if (send[i] & ANNOUNCE_SEND_PROBE)
			send_frame(s, i, ANNOUNCE_SEND_PROBE, now_ms);
	}
}

static void *run(void *context)
{
	struct speaker *s = context;

	pthread_mutex_lock(&s->lock);
	while (!s->stops) {
		const uint64_t now_ms = dp_now_ms(), next_ms = now_ms + ANNOUNCE_TICK_MS;
		const struct timespec next = {(time_t)(next_ms / 1000), (long)(next_ms % 1000) * 1000000};

		tick(s, now_ms);
		while (!s->stops && !pthread_cond_timedwait(&s->wake, &s->lock, &next))
			continue;
	}
	pthread_mutex_unlock(&s->lock);
	return NULL;
}

static void release(struct speaker *s)
{
	if (s->socket >= 0)
		close(s->socket);
	pthread_cond_destroy(&s->wake);
	pthread_mutex_destroy(&s->lock);
	free(s);
}

int speaker_start(struct pinned_announce pinned, struct speaker **out)
{
	struct speaker *s = calloc(1, sizeof(*s));
	pthread_condattr_t monotonic;
	int err;

	if (!s)
		return -ENOMEM;
	s->pinned = pinned;
	s->rules.is_waiting = true;
	pthread_mutex_init(&s->lock, NULL);
	pthread_condattr_init(&monotonic);
	pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
	pthread_cond_init(&s->wake, &monotonic);
	pthread_condattr_destroy(&monotonic);
	s->socket = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	err = s->socket < 0 ? -errno : aside_start_thread(&s->thread, run, s);
	if (err)
		release(s);
	else
		*out = s;
	return err;
}

void speaker_stop(struct speaker *s)
{
	if (!s)
		return;
	pthread_mutex_lock(&s->lock);
	s->stops = true;
	pthread_cond_signal(&s->wake);
	pthread_mutex_unlock(&s->lock);
	pthread_join(s->thread, NULL);
	release(s);
}

void speaker_lock(struct speaker *s)
{
	pthread_mutex_lock(&s->lock);
}

void speaker_unlock(struct speaker *s)
{
	pthread_mutex_unlock(&s->lock);
}

void speaker_reset(struct speaker *s, uint32_t entry)
{
	s->state.timers[entry] = (struct announce_timers){0};
}

void speaker_set_rules(struct speaker *s, struct speaker_rules rules)
{
	s->rules = rules;
}
