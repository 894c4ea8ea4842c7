// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/sync/sync.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "dataplane/kernel/load/maps.h"
#include "dataplane/kernel/load/pins.h"
#include "dataplane/kernel/load/sizes.h"
#include "dataplane/log.h"
#include "dataplane/machine/aside.h"
#include "dataplane/sync/peers.h"
#include "dataplane/sync/pinned.h"
#include "lbtables/packet/vtep6.h"
#include "lbtables/rules/ring.h"

enum { HAND_OVER_MS = 2000 };

struct sync {
	struct sync_peers peers; /* first: it is the context of the copies' callbacks */
	struct xdp_maps maps;
	struct fl_sizes sizes;
	int map_error; /* the thread rests meanwhile */
	bool has_news;
	uint64_t ends_ms;
	uint64_t added[LB_SERVERS_MAX / 64];
	/* The first guards the fields above. A thread takes the second before it, so that neither starves the other. */
	pthread_mutex_t lock, turn;
	pthread_t thread;
	int to_thread, to_driver; /* eventfds */
	uint64_t peers_digest, services_digest;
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
		sync_peers_judge(&s->peers, successors);
	pthread_mutex_unlock(&s->lock);
}

static bool has_ended(struct sync *s)
{
	return s->ends_ms && (s->map_error || sync_peers_hand_over(&s->peers) || dp_now_ms() >= s->ends_ms);
}

static void *run(void *context)
{
	struct sync *s = context;

	pthread_setname_np(pthread_self(), "sync");
	sync_board_set_waker(s->peers.board, &s->to_thread);
	for (lock(s); !has_ended(s); lock(s)) {
		struct pollfd fds[1 + SYNC_FDS_MAX] = {{s->to_thread, POLLIN, 0}};
		const bool awaited = s->peers.status.awaits_flows, had_peer = has_peer(&s->peers.status);
		int timeout_ms = -1;
		nfds_t count = 0;

		if (!s->map_error)
			count = sync_peers_work(&s->peers, fds + 1, &timeout_ms);
		if (s->has_news || awaited != s->peers.status.awaits_flows || had_peer != has_peer(&s->peers.status))
			eventfd_write(s->to_driver, 1);
		s->has_news = false;
		timeout_ms = has_ended(s) ? 0 : timeout_ms;
		pthread_mutex_unlock(&s->lock);
		if (poll(fds, 1 + count, timeout_ms) > 0 && fds[0].revents)
			eventfd_read(s->to_thread, &(eventfd_t){0});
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

void sync_follow_tables(struct sync *s)
{
	struct fl_sizes sizes = {0};

	if (!s)
		return;
	(void)sizes_read(s->pin_dir, &sizes); /* tables without the record have their full size */
	if (!s->map_error && sizes.generation == s->sizes.generation &&
	    pins_entries(s->pin_dir, XDP_MAP_CONNS6) == s->maps.entries[XDP_MAP_CONNS6])
		return;
	lock(s);
	s->sizes = sizes;
	xdp_maps_close(&s->maps);
	s->map_error = xdp_maps_open(&s->maps, s->pin_dir, XDP_MAPS_WRITE, NULL)
			   ?: s->maps.tables.director.director ? sync_notes_map(s->pin_dir, &s->peers.copies)
							       : -ENOENT;
	sync_peers_retry(&s->peers, true);
	unlock_and_wake(s);
}

static void release(struct sync *s)
{
	sync_peers_close(&s->peers);
	sync_notes_unmap(s->peers.copies.notes, s->peers.copies.entries);
	xdp_maps_close(&s->maps);
	close(s->to_thread);
	close(s->to_driver);
	free(s);
}

static void stop(struct sync *s, uint64_t within_ms)
{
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

static struct ip_address address_of(const struct dp_mesh *mesh, struct in_addr vtep)
{
	for (uint32_t i = 0; i < mesh->vtep6_count; i++)
		if (vtep_of(ip_address_of6(mesh->vteps6[i])).s_addr == vtep.s_addr)
			return ip_address_of6(mesh->vteps6[i]);
	return ip_address_of4(vtep);
}

/* Counters outlive the daemon, as the data plane's do. */
static void describe(struct sync_peers *all, const struct dp_mesh *mesh, const char *pin_dir)
{
	struct dp_sync old;

	dp_sync_read(pin_dir, &old);
	all->status.rejected = old.rejected;
	memcpy(all->ends.key, dp_sync_key(mesh), sizeof(all->ends.key));
	all->ends.own_be = mesh->vtep.s_addr;
	all->address = address_of(mesh, mesh->tunnel.s_addr ? mesh->tunnel : mesh->vtep);
	all->status.port = mesh->sync_port;
	for (uint32_t i = 0; i < mesh->peer_count && i < DP_SYNC_NODES_MAX - 1; i++) {
		struct dp_sync_peer *peer = &all->status.peers[all->status.peer_count++];

		for (uint32_t j = 0; j < old.peer_count; j++)
			if (old.peers[j].vtep_be == mesh->peers[i].s_addr)
				*peer = old.peers[j];
		peer->address = address_of(mesh, mesh->peers[i]);
		peer->vtep_be = mesh->peers[i].s_addr;
		peer->state = DP_SYNC_UNREACHABLE;
		peer->is_down = mesh->peers_down && mesh->peers_down[i];
	}
}

/* Peers that a new configuration has dropped. The node takes their copies for a while, and sends them none. */
struct former_peers {
	uint32_t count;
	uint16_t port;
	struct dp_sync_peer at[DP_SYNC_NODES_MAX - 1];
	uint64_t left_ms[DP_SYNC_NODES_MAX - 1];
};

static bool has_peer_at(const struct dp_mesh *mesh, uint32_t vtep_be)
{
	for (uint32_t i = 0; i < mesh->peer_count; i++)
		if (mesh->peers[i].s_addr == vtep_be)
			return true;
	return false;
}

static void find_former_peers(struct sync *s, const struct dp_mesh *mesh, struct former_peers *former)
{
	const struct dp_sync *status = &s->peers.status;

	lock(s);
	former->port = status->port;
	for (uint32_t i = 0; i < status->peer_count; i++) {
		if (has_peer_at(mesh, status->peers[i].vtep_be))
			continue;
		former->at[former->count] = status->peers[i];
		former->left_ms[former->count++] = s->peers.at[i].left_ms ?: dp_now_ms();
	}
	pthread_mutex_unlock(&s->lock);
}

static void add_former_peers(struct sync_peers *all, const struct former_peers *former)
{
	if (!all->status.port) {
		all->status.port = former->port;
		all->status.peer_count = 0;
	}
	for (uint32_t i = 0; i < former->count && all->status.peer_count < DP_SYNC_NODES_MAX - 1; i++) {
		struct dp_sync_peer *peer = &all->status.peers[all->status.peer_count];

		*peer = former->at[i];
		peer->state = DP_SYNC_UNREACHABLE;
		peer->is_down = true;
		all->at[all->status.peer_count++].left_ms = former->left_ms[i];
	}
}

bool sync_is_idle(const struct sync *s)
{
	return s && s->logged.written_ms && !s->logged.peer_count;
}

static int start(struct sync **out, struct sync_setup setup, const struct dp_mesh *mesh, const struct former_peers *former,
		 bool awaits_flows)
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
	describe(&s->peers, mesh, setup.pin_dir);
	add_former_peers(&s->peers, former);
	sync_peers_open(&s->peers);
	s->to_thread = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	s->to_driver = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	err = s->to_thread < 0 ||
		      epoll_ctl(setup.events, EPOLL_CTL_ADD, s->to_driver, &(struct epoll_event){.events = EPOLLIN | EPOLLET})
		  ? -EMFILE
		  : aside_start_thread(&s->thread, run, s);
	if (err)
		release(s);
	else
		*out = s;
	return err;
}

static uint64_t digest_peers(const struct dp_mesh *mesh)
{
	const uint64_t parts[] = {
	    ring_name(dp_sync_key(mesh), sizeof(mesh->key)), ring_name(mesh->peers, mesh->peer_count * sizeof(*mesh->peers)),
	    mesh->peers_down ? ring_name(mesh->peers_down, mesh->peer_count) : 0, mesh->vtep.s_addr, mesh->sync_port};

	return ring_name(parts, sizeof(parts));
}

static int follow_mesh(struct sync **sync, struct sync_setup setup, const struct dp_mesh *mesh, struct error *error)
{
	const bool awaits_flows = !*sync || (*sync)->logged.awaits_flows;
	struct former_peers former = {0};
	uint64_t services_digest = mesh->via6_count;
	int err;

	if (*sync && ((*sync)->peers_digest != digest_peers(mesh) || sync_is_idle(*sync))) {
		find_former_peers(*sync, mesh, &former);
		stop(*sync, 0);
		*sync = NULL;
	}
	if (!mesh->sync_port && !former.count && !*sync) {
		sync_board_set_peers(setup.board, (struct standing_peers){0});
		sync_unpin(setup.pin_dir);
		return 0;
	}
	err = *sync ? 0 : start(sync, setup, mesh, &former, awaits_flows);
	if (err)
		return error_set(error, err, "cannot start copying flows: %s", strerror(-err));
	sync_follow_tables(*sync);
	for (uint32_t i = 0; i < mesh->service_count; i++)
		services_digest += ring_name(mesh->services[i].name, strlen(mesh->services[i].name));
	lock(*sync);
	if ((*sync)->services_digest != services_digest)
		sync_peers_retry(&(*sync)->peers, false);
	(*sync)->services_digest = services_digest;
	(*sync)->peers_digest = digest_peers(mesh);
	(*sync)->peers.revision = mesh->revision;
	unlock_and_wake(*sync);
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
		dp_log("cannot copy flows at TCP port %u: %s; see `fairlead doctor`", now->port, strerror(-now->error));
	for (uint32_t i = 0; i < now->peer_count && !now->awaits_flows; i++)
		if (!now->peers[i].is_down && now->peers[i].state != DP_SYNC_COPYING &&
		    (was->awaits_flows || now->peers[i].state != was->peers[i].state))
			dp_log("peer %s %s", ip_endpoint_text(now->peers[i].address, now->port).text,
			       dp_sync_state_text(now->peers[i].state));
}

bool sync_work(struct sync *s, director_added *added, void *context)
{
	uint64_t ids[LB_SERVERS_MAX / 64];
	struct dp_sync status;

	if (!s)
		return false;
	if (s->map_error)
		sync_follow_tables(s);
	eventfd_read(s->to_driver, &(eventfd_t){0});
	lock(s);
	status = s->peers.status;
	status.error = s->map_error ?: s->peers.listener < 0 ? s->peers.listener : 0;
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
