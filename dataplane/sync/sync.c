// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/sync/sync.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "dataplane/kernel/load/maps.h"
#include "dataplane/kernel/load/pins.h"
#include "dataplane/kernel/load/sizes.h"
#include "dataplane/log.h"
#include "dataplane/machine/aside.h"
#include "dataplane/sync/fitness.h"
#include "dataplane/sync/pinned.h"
#include "dataplane/sync/roster.h"
#include "lbtables/rules/ring.h"

enum { HAND_OVER_MS = 2000, LOOK_MS = 1500 };

struct sync {
	struct sync_peers peers; /* first: it is the context of the copies' callbacks */
	struct xdp_maps maps;
	struct fl_sizes sizes;
	int map_error; /* the thread rests meanwhile */
	bool has_news;
	uint64_t ends_ms;
	uint64_t looked_ns; /* at the sources */
	uint64_t added[LB_SERVERS_MAX / 64];
	/* The first guards the fields above. A thread takes the second before it, so that neither starves the other. */
	pthread_mutex_t lock, turn;
	pthread_t thread;
	int to_thread, to_driver; /* eventfds */
	uint64_t services_digest;
	uint64_t entries_of_peers;
	struct dp_sync logged;
	char pin_dir[PATH_MAX / 2];
};

static void lock(struct sync *s)
{
	pthread_mutex_lock(&s->turn);
	pthread_mutex_lock(&s->lock);
	pthread_mutex_unlock(&s->turn);
}

static void unlock_and_wake(struct sync *s)
{
	pthread_mutex_unlock(&s->lock);
	eventfd_write(s->to_thread, 1);
}

static void note_server(void *context, uint32_t id)
{
	struct sync *s = context;

	s->added[id / 64] |= 1ULL << id % 64;
	s->has_news = true;
}

static bool has_peer(const struct dp_sync *status)
{
	for (uint32_t i = 0; i < status->peer_count; i++)
		if (status->peers[i].is_subscribed && !status->peers[i].is_down)
			return true;
	return false;
}

bool sync_has_peer(const struct sync *s)
{
	return s && has_peer(&s->logged);
}

void sync_judge(struct sync *s, struct dp_successor successors[DP_SYNC_NODES_MAX - 1])
{
	for (uint32_t i = 0; i < DP_SYNC_NODES_MAX - 1; i++)
		successors[i] = (struct dp_successor){.reason = DP_SURVIVAL_NO_COPIES};
	if (!s)
		return;
	lock(s);
	if (!s->map_error)
		sync_fitness_judge(&s->peers, successors);
	pthread_mutex_unlock(&s->lock);
}

static bool has_ended(struct sync *s)
{
	if (!s->ends_ms)
		return false;
	if (s->map_error)
		return true;
	if (sync_peers_hand_over(&s->peers))
		return true;
	return dp_now_ms() >= s->ends_ms;
}

/* With the lock. True: the thread has work. */
static bool take_holdings(struct sync *s, const struct sync_holdings *holdings)
{
	struct sync_succession *succession = &s->peers.succession;

	if (holdings->looked_ns < s->looked_ns) /* the other thread has looked meanwhile */
		return false;
	s->looked_ns = holdings->looked_ns;
	succession->moves |= sync_sources_take(&succession->sources, holdings);
	return sync_lending_set_facts(&s->peers, holdings->facts) || succession->moves;
}

/*
 * The driver may be loading programs for seconds, and a gap in the facts can stop the loans for a whole UDP timeout. At a takeover
 * even its milliseconds count, because the data plane withholds each retransmission that comes before the probes.
 */
static void look_in_drivers_place(struct sync *s)
{
	const bool has_move = sync_board_take_move(s->peers.board);
	struct sync_holdings holdings;

	if (!s->peers.lending.facts_ms)
		return;
	if (!has_move && dp_now_ms() < s->peers.lending.facts_ms + LOOK_MS)
		return;
	if (!sync_sources_look(&s->peers.succession.sources, s->pin_dir, &holdings))
		take_holdings(s, &holdings);
}

static void *run(void *context)
{
	struct sync *s = context;
	bool is_dialed = false;

	pthread_setname_np(pthread_self(), "sync");
	sync_board_set_waker(s->peers.board, &s->to_thread);
	lock(s);
	while (!has_ended(s)) {
		struct pollfd fds[1 + SYNC_FDS_MAX] = {{s->to_thread, POLLIN, 0}};
		const bool awaited = s->peers.status.awaits_flows, had_peer = has_peer(&s->peers.status);
		int timeout_ms = -1;
		nfds_t count = 0;

		look_in_drivers_place(s);
		if (!s->map_error && is_dialed)
			sync_peers_accept(&s->peers);
		if (!s->map_error)
			count = sync_peers_work(&s->peers, fds + 1, &timeout_ms);
		if (s->has_news || awaited != s->peers.status.awaits_flows || had_peer != has_peer(&s->peers.status))
			eventfd_write(s->to_driver, 1);
		s->has_news = false;
		if (has_ended(s))
			timeout_ms = 0;
		pthread_mutex_unlock(&s->lock);
		if (poll(fds, 1 + count, timeout_ms) > 0 && fds[0].revents)
			eventfd_read(s->to_thread, &(eventfd_t){0});
		is_dialed = fds[1].revents;
		lock(s);
	}
	pthread_mutex_unlock(&s->lock);
	sync_board_set_waker(s->peers.board, NULL);
	return NULL;
}

void sync_hold_imports(struct sync *s, bool holds)
{
	if (!s)
		return;
	lock(s);
	s->peers.holds_imports = holds;
	unlock_and_wake(s);
}

void sync_note_failed_growth(struct sync *s)
{
	if (!s)
		return;
	lock(s);
	s->peers.table_can_grow = false;
	unlock_and_wake(s);
}

uint64_t sync_entries_of_peers(const struct sync *s)
{
	return s ? s->entries_of_peers : 0;
}

static int map_tables(struct sync *s)
{
	const int err = xdp_maps_open(&s->maps, s->pin_dir, XDP_MAPS_WRITE, NULL);

	if (err)
		return err;
	if (!s->maps.tables.director.director)
		return -ENOENT;
	return sync_notes_map(s->pin_dir, &s->peers.copies);
}

static bool has_current_tables(const struct sync *s, const struct fl_sizes *sizes)
{
	if (s->map_error || sizes->generation != s->sizes.generation)
		return false;
	return pins_entries(s->pin_dir, XDP_MAP_CONNS6) == s->maps.entries[XDP_MAP_CONNS6];
}

void sync_follow_tables(struct sync *s)
{
	struct fl_sizes sizes = {0};

	if (!s)
		return;
	(void)sizes_read(s->pin_dir, &sizes); /* tables without the record have their full size */
	if (has_current_tables(s, &sizes))
		return;
	lock(s);
	s->sizes = sizes;
	s->peers.table_can_grow = sizes.halvings[FL_SIZE_CONNS];
	xdp_maps_close(&s->maps);
	s->map_error = map_tables(s);
	sync_peers_retry(&s->peers, true);
	unlock_and_wake(s);
}

/* After a failure the facts grow old, and the loans end. */
static void look_at_sources(struct sync *s)
{
	struct sync_holdings holdings;

	if (sync_sources_look(&s->peers.succession.sources, s->pin_dir, &holdings))
		return;
	lock(s);
	if (take_holdings(s, &holdings))
		unlock_and_wake(s);
	else
		pthread_mutex_unlock(&s->lock);
}

static void release(struct sync *s)
{
	sync_intake_close(&s->peers.intake, s->pin_dir);
	sync_peers_close(&s->peers);
	sync_notes_unmap(s->peers.copies.notes, s->peers.copies.entries);
	xdp_maps_close(&s->maps);
	close(s->to_thread);
	close(s->to_driver);
	free(s);
}

static void stop(struct sync *s, uint64_t within_ms)
{
	look_at_sources(s);
	lock(s);
	s->ends_ms = dp_now_ms() + within_ms;
	unlock_and_wake(s);
	pthread_join(s->thread, NULL);
	if (!s->map_error && s->maps.tables.director.director->awaits)
		LB_SET(s->maps.tables.director.director->awaits, LB_AWAITS_BRIEFLY); /* the next daemon may be quick */
	s->logged.written_ms = 0;
	sync_status_write(s->pin_dir, &s->logged);
	release(s);
}

void sync_close(struct sync *s)
{
	if (s)
		stop(s, HAND_OVER_MS);
}

static struct ip_address own_address(const struct dp_mesh *mesh)
{
	return sync_roster_address(mesh, mesh->tunnel.s_addr ? mesh->tunnel : mesh->vtep);
}

static void describe(struct sync_peers *all, const struct dp_mesh *mesh)
{
	memcpy(all->ends.key, dp_sync_key(mesh), sizeof(all->ends.key));
	all->ends.own_be = mesh->vtep.s_addr;
	all->address = own_address(mesh);
	all->status.port = mesh->sync_port;
	sync_roster_follow(all, mesh);
}

/* Would the connections be made as they are? The thread writes none of these fields. */
static bool has_same_ends(const struct sync_peers *all, const struct dp_mesh *mesh)
{
	if (all->status.port != mesh->sync_port || all->ends.own_be != mesh->vtep.s_addr)
		return false;
	return ip_address_equals(all->address, own_address(mesh)) &&
	       !memcmp(all->ends.key, dp_sync_key(mesh), sizeof(all->ends.key));
}

/* Counters outlive the daemon, as the data plane's do. */
static void recall_counters(struct dp_sync *status, const char *pin_dir)
{
	struct dp_sync old;

	dp_sync_read(pin_dir, &old);
	status->rejected = old.rejected;
	for (struct dp_sync_peer *peer = status->peers; peer < status->peers + status->peer_count; peer++) {
		const struct dp_sync_peer *known = sync_roster_find(&old, peer->vtep_be);

		if (!known)
			continue;
		peer->sent = known->sent;
		peer->received = known->received;
		peer->full = known->full;
		peer->unknown = known->unknown;
		peer->slow = known->slow;
	}
}

bool sync_is_idle(const struct sync *s)
{
	return s && s->logged.written_ms && !s->logged.peer_count;
}

static int start_thread(struct sync *s, int events)
{
	s->to_thread = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	s->to_driver = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (s->to_thread < 0)
		return -EMFILE;
	if (epoll_ctl(events, EPOLL_CTL_ADD, s->to_driver, &(struct epoll_event){.events = EPOLLIN | EPOLLET}))
		return -EMFILE;
	return aside_start_thread(&s->thread, run, s);
}

static int start(struct sync **out, struct sync_setup setup, const struct dp_mesh *mesh, bool awaits_flows)
{
	struct sync *s = calloc(1, sizeof(*s));
	int err;

	if (!s)
		return -ENOMEM;
	snprintf(s->pin_dir, sizeof(s->pin_dir), "%s", setup.pin_dir);
	s->lock = s->turn = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
	s->map_error = -ENOENT;
	s->peers.holds_imports = true;
	s->peers.copies.tables = &s->maps.tables;
	s->peers.copies.server_added = note_server;
	s->peers.status.awaits_flows = awaits_flows;
	s->peers.board = setup.board;
	if (!sync_board_peers(setup.board).count)
		sync_board_set_peers(setup.board, sync_copied_read(setup.pin_dir));
	describe(&s->peers, mesh);
	recall_counters(&s->peers.status, setup.pin_dir);
	sync_intake_open(&s->peers.intake, setup.flow_events, setup.pin_dir, setup.has_forwarder);
	sync_peers_open(&s->peers);
	err = start_thread(s, setup.events);
	if (err)
		release(s);
	else
		*out = s;
	return err;
}

/* False: the exchange must end. A mesh without a port may just have dropped the last peer, which then goes on sending. */
static bool follow_peers(struct sync *s, const struct dp_mesh *mesh)
{
	bool has_peers;

	if (mesh->sync_port && !has_same_ends(&s->peers, mesh))
		return false;
	lock(s);
	sync_roster_follow(&s->peers, mesh);
	has_peers = s->peers.status.peer_count;
	unlock_and_wake(s);
	return has_peers;
}

static int follow_sources(struct sync *s, const struct dp_mesh *mesh)
{
	int err;

	lock(s);
	err = s->map_error ? 0 : sync_sources_follow(&s->peers.succession.sources, mesh, s->maps.tables.director.director);
	pthread_mutex_unlock(&s->lock);
	return err;
}

/* It changes whenever a copy of an unknown service may have become one of a known or a foreign service. */
static uint64_t digest_of_services(const struct dp_mesh *mesh)
{
	uint64_t digest = mesh->via6_count;

	for (uint32_t i = 0; i < mesh->service_count; i++)
		digest += ring_name(mesh->services[i].name, strlen(mesh->services[i].name));
	for (uint32_t i = 0; i < mesh->foreign_count; i++)
		digest += ring_name(&mesh->foreign_services[i], sizeof(mesh->foreign_services[i]));
	return digest;
}

static int follow_services(struct sync *s, const struct dp_mesh *mesh)
{
	const uint64_t digest = digest_of_services(mesh);
	uint64_t *foreign = calloc(mesh->foreign_count + 1, sizeof(*foreign));

	if (!foreign)
		return -ENOMEM;
	for (uint32_t i = 0; i < mesh->foreign_count; i++)
		foreign[i] = mesh->foreign_services[i];
	lock(s);
	free(s->peers.foreign_services);
	s->peers.foreign_services = foreign;
	s->peers.foreign_count = mesh->foreign_count;
	if (s->services_digest != digest)
		sync_peers_retry(&s->peers, false);
	s->services_digest = digest;
	s->peers.revision = mesh->revision;
	unlock_and_wake(s);
	return 0;
}

static int follow_mesh(struct sync **sync, struct sync_setup setup, const struct dp_mesh *mesh, struct error *error)
{
	const bool awaits_flows = !*sync || (*sync)->logged.awaits_flows;

	if (*sync && !follow_peers(*sync, mesh)) {
		stop(*sync, 0);
		*sync = NULL;
	}
	if (!mesh->sync_port && !*sync) {
		sync_board_set_peers(setup.board, (struct standing_peers){0});
		sync_status_unpin(setup.pin_dir);
		return 0;
	}
	if (!*sync) {
		const int err = start(sync, setup, mesh, awaits_flows);

		if (err)
			return error_set(error, err, "cannot start copying flows: %s", strerror(-err));
	}
	sync_follow_tables(*sync);
	if (follow_sources(*sync, mesh))
		return error_set(error, -ENOMEM, "no memory for the list of shared sources");
	if (follow_services(*sync, mesh))
		return error_set(error, -ENOMEM, "no memory for the list of other nodes' services");
	return 0;
}

/* A director that the leader has given up may be back before this node hears of it, so none counts as down. */
int sync_apply(struct sync **sync, struct sync_setup setup, const struct dp_mesh *mesh, struct error *error)
{
	struct dp_mesh among_directors = *mesh;

	among_directors.peers = mesh->directors;
	among_directors.peer_count = mesh->director_count;
	among_directors.peers_down = NULL;
	return follow_mesh(sync, setup, mesh->directors ? &among_directors : mesh, error);
}

/* Nothing is news while the node starts, or while a peer's connection is renewed. */
static void log_changes(const struct dp_sync *was, const struct dp_sync *now)
{
	if (now->error && now->error != was->error)
		dp_log("warning: cannot copy flows at TCP port %u: %s; see `fairlead doctor`", now->port, strerror(-now->error));
	if (now->awaits_flows)
		return;
	for (uint32_t i = 0; i < now->peer_count; i++) {
		const struct dp_sync_peer *peer = &now->peers[i];
		const struct dp_sync_peer *before = sync_roster_find(was, peer->vtep_be);

		if (peer->is_down || peer->state == DP_SYNC_COPYING)
			continue;
		if (was->awaits_flows || peer->state != (before ? before->state : DP_SYNC_UNREACHABLE))
			dp_log("%speer %s %s",
			       peer->state == DP_SYNC_CURRENT ? "" : "warning: ", ip_endpoint_text(peer->address, now->port).text,
			       dp_sync_state_text(peer->state));
	}
}

bool sync_work(struct sync *s, director_added *added, void *context)
{
	uint64_t ids[LB_SERVERS_MAX / 64];
	struct dp_sync status;

	if (!s)
		return false;
	if (s->map_error)
		sync_follow_tables(s);
	look_at_sources(s);
	eventfd_read(s->to_driver, &(eventfd_t){0});
	lock(s);
	status = s->peers.status;
	status.error = s->map_error;
	if (!status.error && s->peers.listener < 0)
		status.error = s->peers.listener;
	s->entries_of_peers = 0;
	for (uint32_t i = 0; i < status.peer_count; i++)
		s->entries_of_peers = MAX(s->entries_of_peers, s->peers.at[i].entries);
	memcpy(ids, s->added, sizeof(ids));
	memset(s->added, 0, sizeof(ids));
	pthread_mutex_unlock(&s->lock);
	for (uint32_t id = 0; id < LB_SERVERS_MAX; id++)
		if (ids[id / 64] >> id % 64 & 1)
			added(context, id);
	status.awaits_flows &= !s->map_error;
	status.written_ms = dp_now_ms();
	log_changes(&s->logged, &status);
	sync_status_write(s->pin_dir, &status);
	sync_copied_write(s->pin_dir, sync_board_peers(s->peers.board));
	s->logged = status;
	return status.awaits_flows;
}
