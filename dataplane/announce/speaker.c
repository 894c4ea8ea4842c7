// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/announce/speaker.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <netpacket/packet.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "dataplane/machine/aside.h"

struct speaker {
	int socket; /* bound to no protocol, so it receives nothing */
	int queue;
	int to_driver;                        /* an eventfd */
	uint64_t held[LB_ANNOUNCED_MAX / 64]; /* a bit for each entry, as last told */
	pthread_t thread;
	pthread_mutex_t lock;
	pthread_cond_t wake;
	bool stops;
	struct speaker_shares shares;
	struct survey survey;
	struct election election;
};

/* A frame that cannot be sent counts as lost, which the election allows for. */
static void send_frame(void *speaker, uint32_t ifindex, const uint8_t *frame, uint32_t length)
{
	const struct sockaddr_ll to = {
	    .sll_family = AF_PACKET, .sll_protocol = lb_load16(frame + LB_ETH_TYPE), .sll_ifindex = (int)ifindex};
	const struct speaker *s = speaker;

	(void)sendto(s->socket, frame, length, 0, (const struct sockaddr *)&to, sizeof(to));
}

/* Each family's speaker has its own bits of the byte. */
static void tell_director(const struct speaker *s, bool awaits_last_copies)
{
	const int shift = s->election.ipv6 ? LB_DEFERS_IPV6_SHIFT : 0;
	struct lb_director *director = s->shares.director;
	uint8_t wanted = awaits_last_copies ? LB_DEFERS_TO_COPIES : 0;
	uint8_t changed;

	if (!director)
		return;
	if (election_relays(&s->election))
		wanted |= LB_DEFERS_TO_HOLDER;
	changed = (LB_ONCE(director->defers) >> shift ^ wanted) & (LB_DEFERS_TO_HOLDER | LB_DEFERS_TO_COPIES);
	if (changed)
		__atomic_fetch_xor(&director->defers, (uint8_t)(changed << shift), __ATOMIC_RELEASE);
}

/* True: one is going on, so the data plane must learn of its end before the next tick. */
static bool follow_handover(struct speaker *s)
{
	bool awaits_last_copies;

	s->election.peers = sync_board_peers(s->shares.board);
	awaits_last_copies = election_awaits_last_copies(&s->election, dp_now_ms());
	tell_director(s, awaits_last_copies);
	return awaits_last_copies || sync_board_is_handing_over(s->shares.board);
}

/* The routes must follow at once, because a server on this node sends its replies by them. */
static void tell_driver(struct speaker *s)
{
	const struct lb_announce *table = s->election.table;
	uint64_t held[LB_ANNOUNCED_MAX / 64] = {0};

	for (uint32_t i = 0; i < table->count; i++)
		if (lb_read_once32(&table->entries[i].term))
			held[i / 64] |= 1ULL << i % 64;
	if (memcmp(held, s->held, sizeof(held)) != 0)
		eventfd_write(s->to_driver, 1);
	memcpy(s->held, held, sizeof(held));
}

static void tick(struct speaker *s)
{
	struct lb_director *director = s->shares.director;
	struct election *e = &s->election;
	struct lb_heard heard;

	e->peers = sync_board_peers(s->shares.board);
	e->is_follower = e->ipv6 && s->shares.place_be;
	e->follows_be = e->is_follower ? LB_ONCE(*s->shares.place_be) : 0;
	e->lossy_count = survey_count_lossy(&s->survey);
	for (int i = 0; i < LB_HEARD_QUEUE && !bpf_map_lookup_and_delete_elem(s->queue, NULL, &heard); i++)
		election_hear(e, &heard);
	election_tick(e, dp_now_ms());
	if (!e->ipv6 && s->shares.place_be)
		LB_SET(*s->shares.place_be, e->place_be);
	if (e->took_over && director && LB_ONCE(director->awaits))
		LB_SET(director->took_over, (uint16_t)(dp_clock_ns(CLOCK_MONOTONIC_COARSE) >> LB_TICK_SHIFT) ?: UINT16_MAX);
	sync_board_hand_over(s->shares.board, election_hands_over_until(e));
	follow_handover(s);
	election_send(e, send_frame, s);
	if (e->is_competing)
		survey_send(&s->survey, &s->shares.targets);
	else
		survey_end(&s->survey);
	election_note_sent(e, dp_now_ms());
	tell_driver(s);
}

static void sleep_until(struct speaker *s, uint64_t end_ms)
{
	const struct timespec end = {(time_t)(end_ms / 1000), (long)(end_ms % 1000) * 1000000};

	while (!s->stops && !pthread_cond_timedwait(&s->wake, &s->lock, &end))
		continue;
}

static void *run(void *context)
{
	struct speaker *s = context;

	pthread_mutex_lock(&s->lock);
	while (!s->stops) {
		uint64_t next_ms;

		if (s->shares.board)
			tick(s);
		next_ms = dp_now_ms() + ELECTION_TICK_MS; /* the answers get a whole tick, however late the frames have left */
		while (!s->stops && s->shares.board && dp_now_ms() < next_ms && follow_handover(s))
			sleep_until(s, dp_now_ms() + 1);
		sleep_until(s, next_ms);
	}
	tell_director(s, false);
	survey_end(&s->survey);
	pthread_mutex_unlock(&s->lock);
	return NULL;
}

static void release(struct speaker *s)
{
	if (s->socket >= 0)
		close(s->socket);
	if (s->to_driver >= 0)
		close(s->to_driver);
	pthread_cond_destroy(&s->wake);
	pthread_mutex_destroy(&s->lock);
	free(s);
}

static int open_descriptors(struct speaker *s, int events)
{
	s->socket = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	s->to_driver = s->socket < 0 ? -1 : eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (s->to_driver < 0 || epoll_ctl(events, EPOLL_CTL_ADD, s->to_driver, &(struct epoll_event){.events = EPOLLIN}))
		return -errno;
	return 0;
}

int speaker_start(struct pinned_announce pinned, int queue, int events, struct speaker **out)
{
	struct speaker *s = calloc(1, sizeof(*s));
	pthread_condattr_t monotonic;
	int err;

	if (!s)
		return -ENOMEM;
	s->queue = queue;
	s->election.table = pinned.table;
	s->election.ipv6 = pinned.ipv6;
	pthread_mutex_init(&s->lock, NULL);
	pthread_condattr_init(&monotonic);
	pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
	pthread_cond_init(&s->wake, &monotonic);
	pthread_condattr_destroy(&monotonic);
	err = open_descriptors(s, events) ?: aside_start_thread(&s->thread, run, s);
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

void speaker_take_event(struct speaker *s)
{
	eventfd_read(s->to_driver, &(eventfd_t){0});
}

struct election *speaker_lock(struct speaker *s)
{
	pthread_mutex_lock(&s->lock);
	return &s->election;
}

void speaker_unlock(struct speaker *s)
{
	pthread_mutex_unlock(&s->lock);
}

void speaker_share(struct speaker *s, struct speaker_shares shares)
{
	s->shares = shares;
}
