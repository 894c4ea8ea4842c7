// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/sync/peers.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "dataplane/kernel/load/demand.h"
#include "dataplane/machine/fork_close.h"
#include "dataplane/sync/exchange.h"
#include "dataplane/sync/fitness.h"

enum {
	/* Between these, the scans take a fortieth of a core. */
	SCAN_MIN_MS = 200,
	SCAN_MAX_MS = 1200,
	SCAN_REST_FACTOR = 40,
	HANDOVER_REST_MS = 2,
	LAST_SCAN_MS = 100, /* the neighbours may still send to the old holder */
	TICK_MS = 250,
	FAREWELL_MS = 10000, /* a node that has left may be the holder, and its successor needs its last flows */
	RENEW_MS = 30000,    /* after a dropped copy, until the node asks for all again */
	FRAMES_AT_ONCE = 16,
	QUEUE_LOW = 256 << 10,
};

/* How long a node that starts waits for a peer in this state. One that refuses may be restarting its daemon. */
static const uint32_t patience_ms[] = {[DP_SYNC_UNREACHABLE] = 5000,
				       [DP_SYNC_REFUSES] = 2000,
				       [DP_SYNC_WRONG_KEY] = 0,
				       [DP_SYNC_COPYING] = 60000,
				       [DP_SYNC_CURRENT] = 0};

static void send_batch(struct sync_peers *all)
{
	FOR_EACH_PEER (all, p)
		send_frame(all, p, (struct frame){.type = FRAME_COPIES, .count = all->batched}, all->batch);
	all->batched = 0;
}

static void add_to_batch(void *context, const struct copy *copy)
{
	struct sync_peers *all = context;

	all->batch[all->batched++] = *copy;
	if (all->batched == FRAME_COPIES_MAX)
		send_batch(all);
}

static void take_events(struct sync_peers *all)
{
	if (sync_intake_work(&all->intake, &all->copies))
		send_batch(all);
}

/* A scan of a large table takes longer than a copy may. */
static void pause_scan(void *context)
{
	struct sync_peers *all = context;

	all->copies.now_ns = dp_clock_ns(CLOCK_MONOTONIC);
	take_events(all);
}

static enum copies_occasion occasion_of(const struct sync_peers *all)
{
	if (all->last_scan)
		return COPIES_LAST;
	return sync_board_is_handing_over(all->board) ? COPIES_HANDOVER : COPIES_ROUTINE;
}

static void scan(struct sync_peers *all)
{
	const uint64_t began_ns = dp_clock_ns(CLOCK_THREAD_CPUTIME_ID);
	uint64_t rest_ms;

	all->scan++;
	if (!all->last_scan && all->last_scan_ms && now_of(all) >= all->last_scan_ms)
		all->last_scan = all->scan;
	copies_scan(&all->copies, occasion_of(all));
	send_batch(all);
	FOR_EACH_PEER (all, p)
		send_frame(all, p, (struct frame){.type = FRAME_SCANNED, .value = all->scan}, NULL);
	rest_ms = (dp_clock_ns(CLOCK_THREAD_CPUTIME_ID) - began_ns) * SCAN_REST_FACTOR / 1000000;
	if (rest_ms < SCAN_MIN_MS)
		rest_ms = SCAN_MIN_MS;
	all->scan_ms = now_of(all) + MIN(rest_ms, SCAN_MAX_MS);
	all->scanned_ms = dp_now_ms();
}

static uint64_t next_scan_ms(const struct sync_peers *all)
{
	if (sync_board_is_handing_over(all->board))
		return all->scanned_ms + HANDOVER_REST_MS;
	return all->last_scan_ms && !all->last_scan ? all->last_scan_ms : all->scan_ms;
}

/* The queue stays short, so that the scans' copies do not wait behind the whole table. */
static void send_table(struct sync_peers *all, struct sync_peer *p)
{
	const uint32_t origin = copies_origin(&all->copies, p->to_id);
	const uint32_t end = p->next_entry + FRAMES_AT_ONCE * FRAME_COPIES_MAX;
	struct copy copies[FRAME_COPIES_MAX];
	uint32_t count = 0;

	send_batch(all);
	while (count < FRAME_COPIES_MAX && p->next_entry < end && p->next_entry < copies_export_end(&all->copies)) {
		const uint32_t entry = p->next_entry++;

		if (copies_export(&all->copies, entry, origin, &copies[count]))
			count++;
	}
	send_batch(all);
	send_frame(all, p, (struct frame){.type = FRAME_COPIES, .count = count}, copies);
	if (p->next_entry < copies_export_end(&all->copies))
		return;
	p->next_entry = UINT32_MAX;
	send_frame(all, p, (struct frame){.type = FRAME_COMPLETE}, NULL);
	sync_lending_greet(all, p);
}

static bool is_foreign(const struct sync_peers *all, const struct copy *copy)
{
	for (uint32_t i = 0; i < all->foreign_count; i++)
		if (all->foreign_services[i] == copy->service)
			return true;
	return false;
}

static void import(struct sync_peers *all, struct sync_peer *p, const struct frame *frame, uint32_t origin, uint32_t age_ms)
{
	struct dp_sync_peer *status = status_of(all, p);
	const struct copy *copies = (const void *)(frame + 1);

	status->received += frame->count;
	for (uint32_t i = 0; i < frame->count; i++) {
		const enum copy_result result = copies_import(&all->copies, &copies[i], origin, age_ms);

		if (result == COPY_TAKEN)
			continue;
		if (result == COPY_UNKNOWN && is_foreign(all, &copies[i])) {
			p->has_foreign = true;
			continue;
		}
		if (result == COPY_FULL)
			status->full++;
		else
			status->unknown++;
		if (!p->renew_ms)
			p->renew_ms = now_of(all) + RENEW_MS;
	}
}

/* The next quick frame takes this back, unless the peer's clock is the slower one. */
static void allow_for_drift(struct sync_peer *p)
{
	if (p->scan_ms < p->drifted_ms + SCAN_MIN_MS)
		return;
	p->drifted_ms = p->scan_ms;
	p->offset_ms++;
}

static void take_frame(struct sync_peers *all, struct sync_peer *p, const struct frame *frame)
{
	const uint64_t offset_ms = now_of(all) - frame->sent_ms;
	uint32_t origin;

	if (frame->type == FRAME_PROOF)
		p->from_id = frame->value;
	if (frame->type == FRAME_PROOF || (int64_t)(offset_ms - p->offset_ms) < 0)
		p->offset_ms = offset_ms;
	origin = copies_origin(&all->copies, p->from_id);
	switch (frame->type) {
	case FRAME_PROOF:
		copies_doubt(&all->copies, origin);
		status_of(all, p)->state = DP_SYNC_COPYING;
		p->renew_ms = p->scan = 0;
		p->has_foreign = false;
		break;
	case FRAME_COPIES:
		import(all, p, frame, origin, (uint32_t)(offset_ms - p->offset_ms));
		break;
	case FRAME_COMPLETE:
		copies_purge(&all->copies, origin);
		status_of(all, p)->state = DP_SYNC_CURRENT;
		p->scan_ms = frame->sent_ms + p->offset_ms;
		break;
	case FRAME_SCANNED:
		if (status_of(all, p)->state != DP_SYNC_CURRENT)
			break;
		p->scan = frame->value;
		p->scan_ms = frame->sent_ms + p->offset_ms;
		allow_for_drift(p);
		p->acked_ms = 0;
		break;
	default: /* of a later release */
		break;
	}
}

/*
 * BBR can keep a connection slow long after a lossy spell, and such a channel neither catches up nor times out.
 * Reno recovers within a few round trips, and every kernel has it. Accepted sockets inherit it.
 */
static void choose_congestion_control(int fd)
{
	static const char name[] = "reno";

	setsockopt(fd, IPPROTO_TCP, TCP_CONGESTION, name, sizeof(name) - 1);
}

/* A socket at the node's address, which may come later, or a negative errno. */
static int open_socket(const struct sync_peers *all, uint16_t port)
{
	struct sockaddr_storage own;
	const socklen_t size = ip_address_socket(all->address, port, &own);
	const int fd = socket(own.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), on = 1;
	int err;

	if (fd < 0)
		return -errno;
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
	setsockopt(fd, IPPROTO_IP, port ? IP_FREEBIND : IP_BIND_ADDRESS_NO_PORT, &on, sizeof(on));
	choose_congestion_control(fd);
	err = bind(fd, (struct sockaddr *)&own, size);
	if (!err && port)
		err = listen(fd, SOMAXCONN);
	if (!err)
		return fd;
	err = -errno;
	close(fd);
	return err;
}

static void open_channel(struct sync_peers *all, struct sync_peer *p, int which, int fd)
{
	all->ends.id = all->copies.notes->id;
	all->ends.peer_be = status_of(all, p)->vtep_be;
	all->ends.dials = which == SYNC_FROM;
	channel_close(&p->channels[which]);
	p->channels[which] = channel_open(fd, &all->ends);
}

static void dial(struct sync_peers *all, struct sync_peer *p)
{
	struct sockaddr_storage to;
	const socklen_t size = ip_address_socket(status_of(all, p)->address, all->status.port, &to);
	const int fd = open_socket(all, 0);

	p->dial_ms = now_of(all) + 2ULL * TICK_MS;
	if (fd < 0)
		return;
	(void)!connect(fd, (struct sockaddr *)&to, size); /* the first send() fails too */
	open_channel(all, p, SYNC_FROM, fd);
}

/* A connection replaces the peer's last one only after its proof. */
static bool accept_one(struct sync_peers *all)
{
	struct sockaddr_in6 from = {0};
	const int fd = accept4(all->listener, (struct sockaddr *)&from, &(socklen_t){sizeof(from)}, SOCK_NONBLOCK | SOCK_CLOEXEC);

	if (fd < 0)
		return false;
	FOR_EACH_PEER (all, p) {
		if (!p->left_ms && ip_address_equals(status_of(all, p)->address, ip_address_of_socket((struct sockaddr *)&from))) {
			open_channel(all, p, SYNC_UNPROVEN, fd);
			return true;
		}
	}
	all->status.rejected++;
	close(fd);
	return true;
}

void sync_peers_accept(struct sync_peers *all)
{
	for (int i = 0; i < SYNC_FDS_MAX; i++)
		if (!accept_one(all))
			return;
}

static enum dp_sync_state state_after_failure(const struct channel *c)
{
	if (c->error == -EBADMSG)
		return DP_SYNC_WRONG_KEY;
	if (c->error == -ECONNREFUSED)
		return DP_SYNC_REFUSES;
	if (c->error == -ECONNRESET && !c->sent) /* it has hung up without a greeting */
		return DP_SYNC_REFUSES;
	return DP_SYNC_UNREACHABLE;
}

static void drop_if_failed(struct sync_peers *all, struct sync_peer *p, int which)
{
	struct dp_sync_peer *status = status_of(all, p);
	const struct channel *c = p->channels[which];

	if (!c || !channel_has_failed(c, now_of(all)))
		return;
	if (c->error == -EBADMSG)
		all->status.rejected++;
	if (which == SYNC_TO && (!c->error || c->error == -ENOBUFS))
		status->slow += channel_queued(c) / sizeof(struct copy);
	if (which == SYNC_FROM)
		status->state = (uint8_t)state_after_failure(c);
	channel_close(&p->channels[which]);
}

static bool is_held(const struct sync_peers *all, const struct channel *c)
{
	if (!c->ends.dials || !c->received)
		return false;
	if (all->holds_imports)
		return true;
	return all->table_can_grow && demand_conns_are_crowded(&all->copies.tables->director);
}

static bool has_waiting_copies(const struct sync_peers *all, const struct sync_peer *p)
{
	const struct channel *c = p->channels[SYNC_FROM];

	return c && (is_held(all, c) || channel_backlog(c));
}

static void take_frames(struct sync_peers *all, struct sync_peer *p, struct channel *c)
{
	for (int i = 0; i < FRAMES_AT_ONCE && !is_held(all, c); i++) {
		const struct frame *frame = channel_receive(c);

		if (!frame)
			return;
		take_frame(all, p, frame);
		sync_lending_take(all, p, frame);
	}
}

static void receive_copies(struct sync_peers *all, struct sync_peer *p)
{
	const bool renews = p->renew_ms && now_of(all) >= p->renew_ms && status_of(all, p)->state == DP_SYNC_CURRENT;
	const struct channel *c = p->channels[SYNC_FROM];
	const bool needs_channel = !c || (renews && c->received);

	if (needs_channel && now_of(all) >= p->dial_ms)
		dial(all, p);
	if (p->channels[SYNC_FROM])
		take_frames(all, p, p->channels[SYNC_FROM]);
	if (now_of(all) >= p->acked_ms + SCAN_MAX_MS)
		sync_fitness_acknowledge(all, p);
}

static void send_copies(struct sync_peers *all, struct sync_peer *p)
{
	const struct frame *frame = NULL;

	if (p->channels[SYNC_UNPROVEN])
		frame = channel_receive(p->channels[SYNC_UNPROVEN]);
	if (frame) {
		channel_close(&p->channels[SYNC_TO]);
		p->channels[SYNC_TO] = p->channels[SYNC_UNPROVEN];
		p->channels[SYNC_UNPROVEN] = NULL;
		p->to_id = frame->value;
		p->fitness = p->revision = p->entries = 0;
		p->dial_ms = p->acked_scan = p->next_entry = 0;
		if (p->from_id != p->to_id && p->channels[SYNC_FROM] && p->channels[SYNC_FROM]->received)
			p->channels[SYNC_FROM]->error = -ESTALE; /* it has rebooted */
	}
	if (!p->channels[SYNC_TO])
		return;
	while ((frame = channel_receive(p->channels[SYNC_TO])))
		sync_fitness_take_answer(all, p, frame);
	if (p->next_entry != UINT32_MAX && channel_queued(p->channels[SYNC_TO]) < QUEUE_LOW)
		send_table(all, p);
}

/* An unreachable peer may be back at any moment, together with its clients. */
static void sum_up(struct sync_peers *all)
{
	struct lb_director *director = all->copies.tables->director.director;
	uint8_t awaits = LB_AWAITS_NOTHING;
	bool is_patient = false, is_copying = false;

	FOR_EACH_PEER (all, p) {
		struct dp_sync_peer *status = status_of(all, p);

		status->lag_ms = now_of(all) - p->scan_ms;
		status->is_subscribed = p->channels[SYNC_TO];
		status->is_incomplete = p->renew_ms;
		if (status->is_down && status->state < DP_SYNC_COPYING)
			continue;
		is_patient |= now_of(all) < all->opened_ms + patience_ms[status->state];
		is_copying |= status->state == DP_SYNC_COPYING || has_waiting_copies(all, p);
		if (status->state != DP_SYNC_REFUSES && status->state != DP_SYNC_WRONG_KEY)
			awaits = LB_AWAITS_BRIEFLY;
	}
	all->status.awaits_flows &= is_patient;
	if (is_copying || all->status.awaits_flows)
		awaits = LB_AWAITS_ALL_COPIES;
	if (director->awaits != awaits)
		LB_SET(director->awaits, awaits);
}

static void drop_former_members(struct sync_peers *all)
{
	for (; all->status.peer_count; all->status.peer_count--) {
		struct sync_peer *last = &all->at[all->status.peer_count - 1];

		if (!last->left_ms || now_of(all) < last->left_ms + FAREWELL_MS)
			return;
		channel_close(&last->channels[SYNC_FROM]);
	}
}

static int timeout_of(const struct sync_peers *all, uint64_t probe_ms)
{
	const int64_t left_ms = (int64_t)(MIN(next_scan_ms(all), probe_ms) - dp_now_ms());
	const int intake_ms = sync_intake_timeout_ms(&all->intake);

	if (left_ms < 0)
		return 0;
	return (int)MIN(left_ms, intake_ms < 0 ? TICK_MS : intake_ms);
}

nfds_t sync_peers_work(struct sync_peers *all, struct pollfd fds[SYNC_FDS_MAX], int *timeout_ms)
{
	bool has_backlog = false;
	uint64_t probe_ms;
	nfds_t count = 0;

	all->copies.now_ns = dp_clock_ns(CLOCK_MONOTONIC);
	take_events(all);
	drop_former_members(all);
	if (all->listener < 0)
		all->listener = fork_close_add(open_socket(all, all->status.port));
	if (now_of(all) >= next_scan_ms(all))
		scan(all);
	fds[count++] = (struct pollfd){all->listener, POLLIN, 0};
	if (all->intake.doorbell.reader)
		fds[count++] = (struct pollfd){all->intake.doorbell.fd, POLLIN, 0};
	FOR_EACH_PEER (all, p) {
		send_copies(all, p);
		receive_copies(all, p);
	}
	send_batch(all);
	sync_lending_work(all);
	FOR_EACH_PEER (all, p) {
		for (int which = 0; which < SYNC_CHANNELS; which++) {
			struct channel *c = p->channels[which];
			bool writes;

			if (c) {
				channel_probe_path(c, now_of(all));
				channel_flush(c);
			}
			drop_if_failed(all, p, which);
			c = p->channels[which];
			if (!c)
				continue;
			if (!is_held(all, c))
				has_backlog |= channel_backlog(c) != 0;
			else if (!channel_read_ahead(c))
				continue;
			writes = channel_queued(c) || (which == SYNC_TO && p->next_entry != UINT32_MAX);
			fds[count++] = (struct pollfd){c->fd, writes ? POLLIN | POLLOUT : POLLIN, 0};
		}
	}
	sum_up(all);
	sync_fitness_tell_election(all);
	probe_ms = sync_succession_work(all);
	send_batch(all);
	*timeout_ms = has_backlog ? 0 : timeout_of(all, probe_ms);
	return count;
}

void sync_peers_retry(struct sync_peers *all, bool has_grown)
{
	FOR_EACH_PEER (all, p) {
		if (p->renew_ms || (p->has_foreign && !has_grown))
			p->renew_ms = now_of(all);
		if (has_grown && p->next_entry != UINT32_MAX)
			p->next_entry = 0;
	}
}

bool sync_peers_hand_over(struct sync_peers *all)
{
	if (!all->last_scan_ms)
		all->last_scan_ms = dp_now_ms() + LAST_SCAN_MS;
	FOR_EACH_PEER (all, p)
		if (p->channels[SYNC_TO] && (!all->last_scan || p->acked_scan < all->last_scan))
			return false;
	return true;
}

void sync_peers_open(struct sync_peers *all)
{
	all->copies.send = add_to_batch;
	all->copies.pause = pause_scan;
	all->copies.context = all;
	all->copies.exchanges_proofs = true;
	all->listener = fork_close_add(open_socket(all, all->status.port));
	sync_fitness_tell_election(all);
}

void sync_peers_close(struct sync_peers *all)
{
	FOR_EACH_PEER (all, p)
		for (int which = 0; which < SYNC_CHANNELS; which++)
			channel_close(&p->channels[which]);
	fork_close_now(all->listener);
	sync_lending_close(all);
	sync_succession_close(&all->succession);
	copies_free(&all->copies);
	free(all->foreign_services);
}
