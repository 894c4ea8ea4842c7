// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/apply/liveness.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "dataplane/kernel/apply/mirror.h"
#include "dataplane/kernel/tunnel/tunnel6.h"
#include "lbtables/packet/lb_encryption.h"
#include "lbtables/packet/lb_verdict.h"

enum {
	PERIOD_MS = 900,        /* work() comes once a second, and not to the millisecond */
	PROTO_EXPERIMENT = 253, /* RFC 3692: a probe carries an IP header, and nothing in it */
	PROBE_FRAME = LB_OUTER_LEN + LB_ETH_LEN + LB_IP_MIN,
};

static bool is_silent(const struct liveness_peer *peer)
{
	return peer->misses >= LIVENESS_MISSES;
}

static uint8_t flags_of(const struct liveness_peer *peer)
{
	return (uint8_t)((peer->down ? LB_NODE_DOWN : 0) | (is_silent(peer) ? LB_NODE_SILENT : 0) |
			 (peer->answered ? LB_NODE_ANSWERED : 0));
}

static int compare_vteps(const void *a, const void *b)
{
	const struct liveness_peer *x = a, *y = b;

	return (x->vtep_be > y->vtep_be) - (x->vtep_be < y->vtep_be);
}

static const struct liveness_peer *find_peer(const struct liveness *l, uint32_t vtep_be)
{
	const struct liveness_peer key = {.vtep_be = vtep_be};

	return l->count ? bsearch(&key, l->peers, l->count, sizeof(key), compare_vteps) : NULL;
}

static struct liveness_peer recall(const struct liveness *l, const struct tables *tables, uint32_t vtep_be)
{
	struct liveness_peer peer = {.vtep_be = vtep_be};
	const struct liveness_peer *known = find_peer(l, vtep_be);
	const struct lb_roster_node *node = tables_node(tables, vtep_be);

	if (known)
		return *known;
	if (node) {
		peer.misses = node->flags & LB_NODE_SILENT ? LIVENESS_MISSES : 0;
		peer.answered = node->flags & LB_NODE_ANSWERED;
	}
	return peer;
}

/* A machine that has joined again is listed twice. It is down if both entries are. */
static uint32_t merge_twins(struct liveness_peer *peers, uint32_t count)
{
	uint32_t kept = 0;

	qsort(peers, count, sizeof(*peers), compare_vteps);
	for (uint32_t i = 0; i < count; i++)
		if (kept && peers[kept - 1].vtep_be == peers[i].vtep_be)
			peers[kept - 1].down = peers[kept - 1].down && peers[i].down;
		else
			peers[kept++] = peers[i];
	return kept;
}

int liveness_set(struct liveness *l, struct tables *tables, const struct dp_mesh *mesh)
{
	struct liveness_peer *peers = calloc(mesh->peer_count + 1, sizeof(*peers));

	if (!peers)
		return -ENOMEM;
	for (uint32_t i = 0; i < mesh->peer_count; i++) {
		peers[i] = recall(l, tables, mesh->peers[i].s_addr);
		peers[i].down = mesh->peers_down && mesh->peers_down[i];
	}
	free(l->peers);
	l->peers = peers;
	l->skips_dead = mesh->skips_dead_nodes;
	l->count = merge_twins(peers, mesh->peer_count);
	return liveness_write(l, tables);
}

int liveness_write(const struct liveness *l, struct tables *tables)
{
	struct tables_node *nodes = calloc(l->count + 1, sizeof(*nodes));
	int err;

	if (!nodes)
		return -ENOMEM;
	for (uint32_t i = 0; i < l->count; i++)
		nodes[i] = (struct tables_node){l->peers[i].vtep_be, flags_of(&l->peers[i])};
	err = tables_set_nodes(tables, nodes, l->count);
	free(nodes);
	return err;
}

void liveness_free(struct liveness *l)
{
	free(l->peers);
	*l = (struct liveness){0};
}

/* From the address that the other nodes accept tunnels from. -1: that is not possible now. */
static int open_socket4(const struct lb_config *config, bool encrypted)
{
	const struct sockaddr_in own = {.sin_family = AF_INET, .sin_addr.s_addr = encrypted ? config->vtep_be : config->tunnel_be};
	const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0), on = 1;

	/* The answer is the same frame, so no device may be left to write a checksum into it. */
	if (fd < 0 || (!setsockopt(fd, SOL_SOCKET, SO_NO_CHECK, &on, sizeof(on)) &&
		       (!encrypted || !setsockopt(fd, IPPROTO_IP, IP_TRANSPARENT, &on, sizeof(on))) &&
		       !bind(fd, (const struct sockaddr *)&own, sizeof(own))))
		return fd;
	close(fd);
	return -1;
}

static int open_socket(const struct liveness *l, const struct lb_config *config)
{
	return l->tunnel6 ? tunnel6_socket(l->tunnel6) : open_socket4(config, l->ways != NULL);
}

/* False: there is no key for the peer. */
static bool choose_device(int fd, const struct mirror *ways, uint32_t vtep_be)
{
	const struct lb_key_way *way = mirror_find(ways, &vtep_be);

	return way && !setsockopt(fd, SOL_SOCKET, SO_BINDTOIFINDEX, &way->device, sizeof(way->device));
}

/* False: this node has failed to send it, so that a missing answer says nothing of the peer. */
static bool send_probe(const struct liveness *l, int fd, const struct lb_config *config, uint32_t vtep_be, struct lb_search query)
{
	union {
		struct sockaddr any;
		struct sockaddr_in in;
		struct sockaddr_in6 in6;
	} to = {.in = {.sin_family = AF_INET, .sin_port = config->vxlan_port_be, .sin_addr.s_addr = vtep_be}};
	uint8_t frame[PROBE_FRAME] = {0}, *ip = frame + LB_OUTER_LEN + LB_ETH_LEN;
	union lb_backend outer;

	if ((l->ways && !choose_device(fd, l->ways, vtep_be)) ||
	    (l->tunnel6 && !tunnel6_peer(l->tunnel6, vtep_be, config->vxlan_port_be, &to.in6)))
		return false;
	query.step = LB_STEP_PROBE;
	lb_make_outer(&outer, config, vtep_be);
	memcpy(frame, &outer, sizeof(outer));
	lb_write_search(frame, &query, config->vtep_be);
	memcpy(ip, outer.t.ip, LB_IP_MIN);
	lb_store16(ip + LB_IP_TOTAL, LB_BE16(LB_IP_MIN));
	ip[LB_IP_PROTO] = PROTO_EXPERIMENT;
	lb_store16(ip + LB_IP_CHECK, (uint16_t)~lb_fold((uint64_t)lb_load16(ip + LB_IP_CHECK) + LB_BE16(LB_IP_MIN) +
							LB_BE16(PROTO_EXPERIMENT - LB_PROTO_UDP)));
	return sendto(fd, frame + LB_AT_VXLAN, sizeof(frame) - LB_AT_VXLAN, 0, &to.any,
		      l->tunnel6 ? sizeof(to.in6) : sizeof(to.in)) >= 0 ||
	       errno == EHOSTUNREACH || errno == ENETUNREACH;
}

/* True: the roster says something else of the peer. */
static bool read_answer(struct liveness_peer *peer, struct lb_roster_node *node)
{
	if (!node)
		return true;
	if (__atomic_exchange_n(&node->heard, 0, __ATOMIC_RELAXED)) {
		peer->misses = 0;
		peer->answered = true;
	} else if (peer->probed && !is_silent(peer)) {
		peer->misses++;
	}
	peer->probed = false;
	return node->flags != flags_of(peer);
}

static void send_probes(struct liveness *l, const struct lb_config *config)
{
	const int fd = open_socket(l, config);

	if (fd < 0)
		return;
	for (uint32_t i = 0; i < l->count; i++) {
		struct liveness_peer *peer = &l->peers[(l->turn + i) % l->count];

		/* The marks disagree with the probes, or the last one is unanswered. */
		if (i < LIVENESS_PROBES || (is_silent(peer) ? !peer->down : peer->down || peer->misses))
			peer->probed = send_probe(l, fd, config, peer->vtep_be, (struct lb_search){0});
	}
	l->turn = (l->turn + LIVENESS_PROBES) % l->count;
	close(fd);
}

/* A query that cannot be sent counts all the same, as one without an answer. */
uint16_t liveness_ask_claims(const struct liveness *l, const struct lb_config *config, uint16_t batch,
			     const struct dp_remote *backends, uint32_t count)
{
	const int fd = open_socket(l, config);
	uint16_t asked = 0;

	for (uint32_t i = 0; i < count; i++) {
		const struct lb_search query = {.origin_be = backends[i].address.s_addr, .word = i << 16 | batch};
		const struct liveness_peer *peer = find_peer(l, backends[i].vtep.s_addr);

		if (peer && is_silent(peer))
			continue;
		asked |= (uint16_t)(1U << i);
		if (fd >= 0)
			send_probe(l, fd, config, backends[i].vtep.s_addr, query);
	}
	if (fd >= 0)
		close(fd);
	return asked;
}

bool liveness_is_dead(const struct liveness *l, uint32_t vtep_be)
{
	const struct liveness_peer *peer = find_peer(l, vtep_be);

	return peer && peer->is_dead;
}

bool liveness_has_down_peer(const struct liveness *l)
{
	for (uint32_t i = 0; i < l->count; i++)
		if (l->peers[i].down)
			return true;
	return false;
}

bool liveness_is_alone(const struct liveness *l)
{
	for (uint32_t i = 0; i < l->count; i++)
		if (!l->peers[i].down && !is_silent(&l->peers[i]))
			return false;
	return true;
}

bool liveness_probe(struct liveness *l, const struct tables *tables, const struct lb_config *config, uint64_t now_ms)
{
	bool stale = false;

	if (!l->count || now_ms - l->probed_at_ms < PERIOD_MS)
		return false;
	l->probed_at_ms = now_ms;
	for (uint32_t i = 0; i < l->count; i++)
		stale |= read_answer(&l->peers[i], tables_node(tables, l->peers[i].vtep_be));
	send_probes(l, config);
	return stale;
}
