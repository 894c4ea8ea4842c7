// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/apply/peers.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "dataplane/kernel/xdp.h"
#include "dataplane/log.h"
#include "lbtables/mesh/lb_backend.h"

/* The longest packet that fits through the tunnel to a peer: what the smaller of both uplinks and
 * the route leave, less ESP and WireGuard. A switch between them would drop longer ones without a word. UINT16_MAX: as much
 * as the uplink carries. */
static uint16_t path_mtu(const struct dataplane *dp, uint32_t peer_mtu, uint32_t route_mtu, bool esp)
{
	const uint32_t headers = lb_outer_length(dp->tunnel6.alias_be);
	uint32_t mtu = dp->uplink.mtu;

	if (peer_mtu && peer_mtu < mtu)
		mtu = peer_mtu;
	if (route_mtu && route_mtu < mtu)
		mtu = route_mtu;
	if (esp && mtu > IPSEC_OVERHEAD)
		mtu -= IPSEC_OVERHEAD;
	if (dp->encryption.flags & LB_CONFIG_ENCRYPTED_INGRESS && mtu > DP_ENCRYPTION_OVERHEAD)
		mtu -= DP_ENCRYPTION_OVERHEAD;
	if (mtu == dp->uplink.mtu)
		return UINT16_MAX;
	return (uint16_t)(mtu < LB_MTU_MIN + headers ? LB_MTU_MIN : mtu - headers);
}

/* Entries have it in their templates, replies find it by VTEP. */
static void set_path(struct dataplane *dp, struct in_addr peer, uint16_t mtu)
{
	const int fd = dp->maps.fd[XDP_MAP_PATHS];
	const uint32_t value = mtu;

	if (!tables_set_mtu(dp->tables, peer.s_addr, mtu))
		return;
	if (mtu == UINT16_MAX)
		bpf_map_delete_elem(fd, &peer.s_addr);
	else
		bpf_map_update_elem(fd, &peer.s_addr, &value, BPF_ANY);
}

static void set_narrow(struct dataplane *dp, bool narrow)
{
	struct lb_config config = *dp->maps.tables.config;

	if (dp->narrow == narrow)
		return;
	dp->narrow = narrow;
	config.flags =
	    (uint16_t)((config.flags & ~LB_CONFIG_PATHS) | (narrow ? LB_CONFIG_PATHS : 0));
	tables_set_config(dp->tables, &config);
}

/* The kernel finds the next hops of a tunnel over IPv6. The tables get a dummy, so that no backend counts as unresolved. */
static void set_paths6(struct dataplane *dp)
{
	const int fd = tunnel6_socket(&dp->tunnel6);
	bool narrow = false;

	for (uint32_t i = 0; i < dp->peer_count; i++) {
		const uint32_t route_mtu = tunnel6_path_mtu(&dp->tunnel6, fd, dp->peers[i].s_addr, dp->maps.tables.config->vxlan_port_be);
		const uint16_t mtu = path_mtu(dp, dp->peer_mtus[i], route_mtu, false);

		tables_set_next_hop(dp->tables, dp->peers[i].s_addr, dp->uplink.mac, dp->uplink.mac);
		set_path(dp, dp->peers[i], mtu);
		narrow |= mtu != UINT16_MAX;
	}
	set_narrow(dp, narrow);
	if (fd >= 0)
		close(fd);
}

void xdp_set_next_hops(struct dataplane *dp)
{
	bool narrow = false, moved = false;

	if (dp->tunnel6.alias_be) {
		set_paths6(dp);
		return;
	}
	for (uint32_t i = 0; i < dp->peer_count; i++) {
		struct in_addr hop = {0};
		uint32_t route_mtu = 0;
		uint8_t mac[6];
		int err = neighbours_resolve(dp->neighbours, dp->peers[i], dp->uplink.ifindex, mac,
					     &route_mtu, &hop);
		const uint16_t mtu = path_mtu(dp, dp->peer_mtus[i], route_mtu, ipsec_covers_peer(dp, dp->peers[i]));

		tables_set_next_hop(dp->tables, dp->peers[i].s_addr, err ? NULL : mac,
				    dp->uplink.mac);
		set_path(dp, dp->peers[i], mtu);
		narrow |= mtu != UINT16_MAX;
		moved |= dp->peer_hops[i].s_addr != hop.s_addr;
		dp->peer_hops[i] = hop;
	}
	set_narrow(dp, narrow);
	if (moved)
		networks_set_hops(dp);
}

/* A node that never answered may run version 0.1.0, which knows no probes. It is dead only if its next hop is unknown too. */
bool peers_find_dead(struct dataplane *dp)
{
	bool changed = false;

	for (uint32_t i = 0; dp->liveness.skips_dead && i < dp->liveness.count; i++) {
		struct liveness_peer *peer = &dp->liveness.peers[i];
		const struct in_addr vtep = {peer->vtep_be};
		uint8_t mac[6];
		const bool is_dead = peer->misses >= LIVENESS_MISSES && !peer->down &&
				     (peer->answered || dp->tunnel6.alias_be ||
				      neighbours_resolve(dp->neighbours, vtep, dp->uplink.ifindex, mac, NULL, NULL) == -ENOENT);

		if (is_dead && !peer->is_dead)
			dp_log("warning: node %s does not answer; its backends get no new connections",
			       ip_address_text(ip_address_of4(vtep)).text);
		if (!is_dead && peer->is_dead && !peer->down)
			dp_log("node %s answers again", ip_address_text(ip_address_of4(vtep)).text);
		changed |= is_dead != peer->is_dead;
		peer->is_dead = is_dead;
	}
	return changed;
}

int peers_set(struct dataplane *dp, const struct dp_mesh *mesh)
{
	const size_t count = mesh->peer_count;
	struct in_addr *peers = calloc(count + 1, sizeof(*peers));
	uint32_t *mtus = calloc(count + 1, sizeof(*mtus));
	struct in_addr *hops = calloc(count + 1, sizeof(*hops));

	if (!peers || !mtus || !hops) {
		free(peers);
		free(mtus);
		free(hops);
		return -ENOMEM;
	}
	if (count)
		memcpy(peers, mesh->peers, count * sizeof(*peers));
	if (mesh->peer_mtus)
		memcpy(mtus, mesh->peer_mtus, count * sizeof(*mtus));
	/* The same ones are asked for each second. */
	if (dp->peers && dp->peer_count == count &&
	    !memcmp(dp->peers, peers, count * sizeof(*peers)) &&
	    !memcmp(dp->peer_mtus, mtus, count * sizeof(*mtus))) {
		free(peers);
		free(mtus);
		free(hops);
		return 0;
	}
	free(dp->peers);
	free(dp->peer_mtus);
	free(dp->peer_hops);
	dp->peer_hops = hops;
	dp->peers = peers;
	dp->peer_mtus = mtus;
	dp->peer_count = mesh->peer_count;
	xdp_set_next_hops(dp);
	networks_set_hops(dp);
	return 0;
}
