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

struct speaker_family {
	int queue;
	uint64_t held[LB_ANNOUNCED_MAX / 64]; /* a bit for each entry, as last told */
	struct speaker_shares shares;
	struct survey survey;
	struct election election;
};

struct speaker {
	int socket;    /* bound to no protocol, so it receives nothing */
	int to_driver; /* an eventfd */
	pthread_t thread;
	pthread_mutex_t lock;
	pthread_cond_t wake;
	bool stops;
	struct speaker_family *families[2]; /* IPv4, IPv6 */
};

/* NULL: the node lacks the family, or its election rests. */
static struct speaker_family *running_family(const struct speaker *s, bool ipv6)
{
	struct speaker_family *f = s->families[ipv6];

	return f && f->shares.board ? f : NULL;
}

/* A frame that cannot be sent counts as lost, which the election allows for. */
static void send_frame(void *speaker, uint32_t ifindex, const uint8_t *frame, uint32_t length)
{
	const struct sockaddr_ll to = {
	    .sll_family = AF_PACKET, .sll_protocol = lb_load16(frame + LB_ETH_TYPE), .sll_ifindex = (int)ifindex};
	const struct speaker *s = speaker;

	(void)sendto(s->socket, frame, length, 0, (const struct sockaddr *)&to, sizeof(to));
}

/* Each family has its own bits of the byte. */
static void tell_director(const struct speaker_family *f, bool awaits_last_copies)
{
	const int shift = f->election.ipv6 ? LB_DEFERS_IPV6_SHIFT : 0;
	struct lb_director *director = f->shares.director;
	uint8_t wanted = awaits_last_copies ? LB_DEFERS_TO_COPIES : 0;
	uint8_t changed;

	if (!director)
		return;
	if (election_relays(&f->election))
		wanted |= LB_DEFERS_TO_HOLDER;
	changed = (LB_ONCE(director->defers) >> shift ^ wanted) & (LB_DEFERS_TO_HOLDER | LB_DEFERS_TO_COPIES);
	if (changed)
		__atomic_fetch_xor(&director->defers, (uint8_t)(changed << shift), __ATOMIC_RELEASE);
}

/* True: one is going on, so the data plane must learn of its end before the next tick. */
static bool follow_handover(struct speaker_family *f)
{
	bool awaits_last_copies;

	f->election.peers = sync_board_peers(f->shares.board);
	awaits_last_copies = election_awaits_last_copies(&f->election, dp_now_ms());
	tell_director(f, awaits_last_copies);
	return awaits_last_copies || sync_board_is_handing_over(f->shares.board);
}

/* The routes must follow at once, because a server on this node sends its replies by them. So must the probes. */
static void tell_of_moves(const struct speaker *s, struct speaker_family *f)
{
	const struct lb_announce *table = f->election.table;
	uint64_t held[LB_ANNOUNCED_MAX / 64] = {0};

	for (uint32_t i = 0; i < table->count; i++)
		if (lb_read_once32(&table->entries[i].term))
			held[i / 64] |= 1ULL << i % 64;
	if (memcmp(held, f->held, sizeof(held)) == 0)
		return;
	sync_board_note_move(f->shares.board);
	eventfd_write(s->to_driver, 1);
	memcpy(f->held, held, sizeof(held));
}

static void hear(struct speaker_family *f)
{
	struct lb_heard heard;

	f->election.peers = sync_board_peers(f->shares.board);
	for (int i = 0; i < LB_HEARD_QUEUE && !bpf_map_lookup_and_delete_elem(f->queue, NULL, &heard); i++)
		election_hear(&f->election, &heard);
}

static void prepare_for_move(struct speaker_family *f)
{
	struct lb_director *director = f->shares.director;

	if (f->election.took_over && director && LB_ONCE(director->awaits))
		LB_SET(director->took_over, (uint16_t)(dp_clock_ns(CLOCK_MONOTONIC_COARSE) >> LB_TICK_SHIFT) ?: UINT16_MAX);
	sync_board_hand_over(f->shares.board, election_hands_over_until(&f->election));
	follow_handover(f);
}

/*
 * The clients' family goes before the servers'. Else a client's answer to a keep-alive (lbtables/director/lb_proof.h) could pass
 * the former holder, and Linux answers no other keep-alive for 500 ms.
 */
static void send_frames(struct speaker *s, struct speaker_family *const families[], int count)
{
	const bool is_reversed = families[0]->shares.announces_ipv6_first;

	for (int i = 0; i < count; i++)
		election_send(&families[is_reversed ? count - 1 - i : i]->election, send_frame, s);
}

/* One family, or two that are tied. Those share a survey, so that their bids are alike. */
static void tick_together(struct speaker *s, struct speaker_family *const families[], int count)
{
	struct speaker_family *first = families[0];
	const uint8_t lossy_count = survey_count_lossy(&first->survey);
	bool is_competing = false;

	for (int i = 0; i < count; i++) {
		families[i]->election.partner = count == 2 ? &families[1 - i]->election : NULL;
		families[i]->election.lossy_count = lossy_count;
		hear(families[i]);
	}
	election_tick(&first->election, dp_now_ms());
	for (int i = 0; i < count; i++)
		prepare_for_move(families[i]);
	send_frames(s, families, count);
	for (int i = 0; i < count; i++)
		is_competing |= families[i]->election.is_competing;
	if (is_competing)
		survey_send(&first->survey, &first->shares.targets);
	else
		survey_end(&first->survey);
	for (int i = 0; i < count; i++) {
		election_note_sent(&families[i]->election, dp_now_ms());
		tell_of_moves(s, families[i]);
	}
}

static void tick(struct speaker *s)
{
	struct speaker_family *const families[] = {running_family(s, false), running_family(s, true)};

	if (families[0] && families[1] && families[0]->shares.ties_families) {
		survey_end(&families[1]->survey);
		tick_together(s, families, 2);
		return;
	}
	for (int ipv6 = 0; ipv6 <= 1; ipv6++)
		if (families[ipv6])
			tick_together(s, &families[ipv6], 1);
}

static bool follow_handovers(struct speaker *s)
{
	bool is_any_going_on = false;

	for (int ipv6 = 0; ipv6 <= 1; ipv6++)
		if (running_family(s, ipv6))
			is_any_going_on |= follow_handover(s->families[ipv6]);
	return is_any_going_on;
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

		tick(s);
		next_ms = dp_now_ms() + ELECTION_TICK_MS; /* the answers get a whole tick, however late the frames have left */
		while (!s->stops && dp_now_ms() < next_ms && follow_handovers(s))
			sleep_until(s, dp_now_ms() + 1);
		sleep_until(s, next_ms);
	}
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

int speaker_start(int events, struct speaker **out)
{
	struct speaker *s = calloc(1, sizeof(*s));
	pthread_condattr_t monotonic;
	int err;

	if (!s)
		return -ENOMEM;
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

int speaker_add_family(struct speaker *s, struct pinned_announce pinned, int queue)
{
	struct speaker_family *f = calloc(1, sizeof(*f));

	if (!f)
		return -ENOMEM;
	f->queue = queue;
	f->election.table = pinned.table;
	f->election.ipv6 = pinned.ipv6;
	pthread_mutex_lock(&s->lock);
	s->families[pinned.ipv6 != NULL] = f;
	pthread_mutex_unlock(&s->lock);
	return 0;
}

void speaker_remove_family(struct speaker *s, bool ipv6)
{
	struct speaker_family *f = s->families[ipv6];

	if (!f)
		return;
	pthread_mutex_lock(&s->lock);
	s->families[ipv6] = NULL;
	if (s->families[!ipv6])
		s->families[!ipv6]->election.partner = NULL;
	pthread_mutex_unlock(&s->lock);
	tell_director(f, false);
	survey_end(&f->survey);
	free(f);
}

struct election *speaker_lock(struct speaker *s, bool ipv6)
{
	pthread_mutex_lock(&s->lock);
	return &s->families[ipv6]->election;
}

void speaker_unlock(struct speaker *s)
{
	pthread_mutex_unlock(&s->lock);
}

void speaker_share(struct speaker *s, bool ipv6, struct speaker_shares shares)
{
	s->families[ipv6]->shares = shares;
}

void speaker_follow_director(struct speaker *s, struct lb_director *director)
{
	pthread_mutex_lock(&s->lock);
	for (int ipv6 = 0; ipv6 <= 1; ipv6++) {
		struct speaker_family *f = s->families[ipv6];

		if (!f || !f->shares.director)
			continue;
		LB_SET(director->defers, LB_ONCE(f->shares.director->defers));
		LB_SET(director->took_over, LB_ONCE(f->shares.director->took_over));
		f->shares.director = director;
	}
	pthread_mutex_unlock(&s->lock);
}
