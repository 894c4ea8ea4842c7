// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/tunnel/key_devices.h"

#include <arpa/inet.h>
#include <bpf/bpf.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "dataplane/kernel/tunnel/rotation.h"
#include "dataplane/kernel/xdp.h"
#include "dataplane/machine/rtnl.h"
#include "dataplane/machine/wireguard.h"
#include "lbtables/packet/lb_encryption.h"

enum { KEEPALIVE_S = 5 }; /* until the first handshake on a new device */
enum { FLUSH_S = 2 };     /* on a clock of whole seconds, so at least one passes */

/* Not "fl*", which the firewall takes for the links of tasks. */
static const char *const names[DP_KEY_SLOTS] = {"wgfl0", "wgfl1"};

/* One pass over the devices. */
struct pass {
	struct dataplane *dp;
	const struct dp_encryption *wanted;
	struct dp_encryption_status *status;
	struct wireguard wg;
	struct wireguard_device device[DP_KEY_SLOTS]; /* as they were found */
	uint32_t *way;                                /* by peer: the epoch by which to send */
	bool flushes;                                 /* the old device may still have packets to send */
};

int dp_encryption_probe(struct error *error)
{
	struct wireguard wg;
	const int err = wireguard_open(&wg);

	wireguard_close(&wg);
	if (err == -ENOENT)
		return error_set(error, err, "this node's kernel has no WireGuard: install the module (modprobe wireguard)");
	return err ? error_set(error, err, "cannot reach the kernel's WireGuard: %s", strerror(-err)) : 0;
}

/* -- devices ----------------------------------------------------------------------------------- */

static bool is_up(const char *name)
{
	const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	struct ifreq request = {0};
	bool up;

	if (fd < 0)
		return true;
	snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", name);
	up = !ioctl(fd, SIOCGIFFLAGS, &request) && request.ifr_flags & IFF_UP;
	close(fd);
	return up;
}

bool key_devices_are_lost(const struct dp_encryption_status *status)
{
	for (unsigned int slot = 0; slot < DP_KEY_SLOTS; slot++)
		if (status->device[slot] && !is_up(names[slot]))
			return true;
	return false;
}

void key_devices_remove(void)
{
	for (unsigned int slot = 0; slot < DP_KEY_SLOTS; slot++)
		if (if_nametoindex(names[slot]))
			(void)rtnl_delete_link(names[slot]);
}

static void set_device(struct pass *p, uint32_t slot, uint32_t ifindex)
{
	p->status->device[slot] = ifindex;
	(void)bpf_map_update_elem(p->dp->maps.fd[XDP_MAP_KEY_DEVICES], &slot, &ifindex, BPF_ANY); /* an array has room */
}

static void remove_device(struct pass *p, unsigned int slot)
{
	if (if_nametoindex(names[slot]))
		(void)rtnl_delete_link(names[slot]);
	set_device(p, slot, 0);
	p->status->keys.slot[slot] = (struct dp_key){0};
	p->dp->encryption.attached[slot] = false;
	free(p->device[slot].peers);
	p->device[slot] = (struct wireguard_device){0};
}

/* Replies to a task that has dialled a port of its own node are forwarded packets. Without this they alone are lost. */
static void allow_forwarding(const char *name)
{
	char path[80];
	FILE *file;

	snprintf(path, sizeof(path), "/proc/sys/net/ipv4/conf/%s/forwarding", name);
	file = fopen(path, "we");
	if (file) {
		fputs("1\n", file);
		fclose(file);
	}
}

/* The programs first: the kernel must not see what a peer sends. */
static int set_up(struct pass *p, unsigned int slot)
{
	struct dataplane *dp = p->dp;
	const uint32_t ifindex = p->status->device[slot], mtu = dp->uplink.mtu - DP_ENCRYPTION_OVERHEAD;
	int err;

	if (dp->encryption.attached[slot] && dp->encryption.mtu[slot] == mtu && is_up(names[slot]))
		return 0;
	err = attach_tc(ifindex, loader_program(dp, FL_PROGRAM_DECRYPTED), NULL);
	if (!err)
		err = attach_tc_behind(ifindex, loader_program(dp, FL_PROGRAM_UPLINK_RAW), NULL);
	if (!err)
		err = uplink_set_mtu(names[slot], mtu);
	if (!err)
		err = rtnl_bring_up(names[slot]);
	if (!err) {
		tunnel_port_admit_clients(dp->neighbours, names[slot], ifindex);
		allow_forwarding(names[slot]);
	}
	dp->encryption.attached[slot] = !err;
	dp->encryption.mtu[slot] = mtu;
	return err;
}

static int device_error(const struct pass *p, unsigned int slot, int err, struct error *error)
{
	if (err == -EADDRINUSE)
		return error_set(error, err, "another program has UDP port %u, which WireGuard needs: stop it",
				 dp_encryption_port((uint16_t)p->status->vxlan_port, slot));
	return error_set(error, err, "cannot set up the WireGuard device %s: %s", names[slot], strerror(-err));
}

/* Keeps a device only if it still has the key that was published. */
static int adopt_device(struct pass *p, unsigned int slot)
{
	const struct dp_key *key = &p->status->keys.slot[slot];
	uint32_t ifindex;
	int err = uplink_index(names[slot], &ifindex);

	if (!err && ifindex && ifindex == p->status->device[slot])
		err = wireguard_read(&p->wg, names[slot], &p->device[slot]);
	if (err)
		return err;
	if (key->epoch && !memcmp(key->public_key, p->device[slot].public_key, DP_KEY_SIZE))
		return set_up(p, slot);
	if (ifindex || key->epoch)
		remove_device(p, slot);
	return 0;
}

static int make_device(struct pass *p, uint32_t epoch)
{
	const unsigned int slot = dp_key_slot(epoch);
	struct dp_encryption_status *status = p->status;
	int err;

	remove_device(p, slot);
	err = wireguard_create(&p->wg, names[slot], dp_encryption_port((uint16_t)status->vxlan_port, slot));
	set_device(p, slot, if_nametoindex(names[slot]));
	if (!err)
		err = wireguard_read(&p->wg, names[slot], &p->device[slot]);
	if (!err)
		err = set_up(p, slot);
	if (err) {
		remove_device(p, slot);
		return err;
	}
	status->keys.slot[slot].epoch = epoch;
	memcpy(status->keys.slot[slot].public_key, p->device[slot].public_key, DP_KEY_SIZE);
	status->made_s = encryption_now_s();
	status->rotation = p->wanted->rotation;
	return 0;
}

static int follow_keys(struct pass *p, struct error *error)
{
	const struct dp_encryption_status *status = p->status;
	const bool due = status->rotation != p->wanted->rotation || encryption_now_s() - status->made_s >= ROTATION_PERIOD_S;
	const uint32_t epoch = rotation_epoch(&status->keys, p->wanted, due);
	const int err = epoch == dp_keys_newest(&status->keys) ? 0 : make_device(p, epoch);

	return err ? device_error(p, dp_key_slot(epoch), err, error) : 0;
}

/* -- peers ------------------------------------------------------------------------------------- */

static void choose_ways(struct pass *p)
{
	const struct dp_keys *own = &p->status->keys;
	const unsigned int newest = dp_key_slot(dp_keys_newest(own));

	for (uint32_t i = 0; i < p->wanted->peer_count; i++) {
		const struct dp_key_peer *peer = &p->wanted->peers[i];
		const struct lb_key_way *before = mirror_find(&p->dp->encryption.ways, &peer->vtep.s_addr);
		const struct wireguard_peer *known = wireguard_find(&p->device[newest], peer->keys.slot[newest].public_key);

		p->way[i] = rotation_way(own, &peer->keys, before ? before->epoch : 0, known && known->has_shaken_hands);
		if (before && before->epoch != p->way[i])
			p->dp->encryption.flushed_s = encryption_now_s() + FLUSH_S;
	}
	p->flushes = encryption_now_s() < p->dp->encryption.flushed_s;
}

/* Marks the peers that stay by clearing `remove`. *count: how many the device needs. */
static int add_peers(struct pass *p, unsigned int slot, uint32_t *count)
{
	const struct dp_keys *own = &p->status->keys;
	struct wireguard_device *device = &p->device[slot];
	const bool newest = own->slot[slot].epoch == dp_keys_newest(own);
	int err = 0;

	for (uint32_t i = 0; i < device->peer_count; i++)
		device->peers[i].remove = true;
	for (uint32_t i = 0; i < p->wanted->peer_count; i++) {
		const struct dp_key_peer *from = &p->wanted->peers[i];
		struct wireguard_peer *known = wireguard_find(device, from->keys.slot[slot].public_key);
		struct wireguard_peer peer = {
		    .addr_be = known && known->addr_be == from->vtep.s_addr ? 0 : from->vtep.s_addr,
		    .port = dp_encryption_port((uint16_t)p->status->vxlan_port, slot),
		    .keepalive_s = newest && p->way[i] != own->slot[slot].epoch ? KEEPALIVE_S : 0,
		};

		if (!rotation_keeps_peer(own, slot, &from->keys, p->way[i]) && !(known && p->flushes))
			continue;
		++*count;
		memcpy(peer.public_key, from->keys.slot[slot].public_key, DP_KEY_SIZE);
		if (known)
			known->remove = false;
		if (peer.addr_be || (known && known->keepalive_s != peer.keepalive_s))
			err = wireguard_set_peer(&p->wg, names[slot], &peer) ?: err;
	}
	return err;
}

static int remove_peers(struct pass *p, unsigned int slot)
{
	int err = 0;

	for (uint32_t i = 0; i < p->device[slot].peer_count; i++)
		if (p->device[slot].peers[i].remove)
			err = wireguard_set_peer(&p->wg, names[slot], &p->device[slot].peers[i]) ?: err;
	return err;
}

/* Also sets the old key's `idle`, which must not be published before the ways are in force. */
static int write_ways(struct pass *p)
{
	struct dp_encryption_status *status = p->status;
	struct encryption *encryption = &p->dp->encryption;
	const uint32_t newest = dp_keys_newest(&status->keys);
	struct dp_key *older = &status->keys.slot[dp_key_slot(newest + 1)];
	struct mirror ways = mirror_like(&encryption->ways);
	int err = 0;

	status->peers = status->peers_on_old_key = 0;
	encryption->awaited.s_addr = 0;
	for (uint32_t i = 0; !err && i < p->wanted->peer_count; i++) {
		const struct dp_key_peer *peer = &p->wanted->peers[i];
		const struct lb_key_way way = {status->device[dp_key_slot(p->way[i])], p->way[i]};

		if (!way.epoch)
			continue;
		err = mirror_add(&ways, &peer->vtep.s_addr, &way);
		status->peers++;
		status->peers_on_old_key += way.epoch != newest;
		if (way.epoch != newest && !peer->down)
			encryption->awaited = peer->vtep;
	}
	if (!err)
		err = mirror_apply(&encryption->ways, p->dp->maps.fd[XDP_MAP_KEY_WAYS], LB_KEY_WAYS_MAX, &ways);
	mirror_free(&ways);
	older->idle = older->epoch && !err && !encryption->awaited.s_addr && !p->flushes;
	return err;
}

/* A peer is on its device before a way leads there, and until none does. */
static int follow_peers(struct pass *p, struct error *error)
{
	const unsigned int older = dp_key_slot(dp_keys_newest(&p->status->keys) + 1);
	uint32_t count[DP_KEY_SLOTS] = {0};
	int err = 0;

	choose_ways(p);
	for (unsigned int slot = 0; slot < DP_KEY_SLOTS; slot++)
		err = add_peers(p, slot, &count[slot]) ?: err;
	err = write_ways(p) ?: err;
	for (unsigned int slot = 0; slot < DP_KEY_SLOTS; slot++)
		err = remove_peers(p, slot) ?: err;
	if (!err && p->status->device[older] && !count[older])
		remove_device(p, older);
	return err ? error_set(error, err, "cannot set WireGuard's peers: %s", strerror(-err)) : 0;
}

static int follow(struct pass *p, struct error *error)
{
	int err = wireguard_open(&p->wg);

	if (err)
		return dp_encryption_probe(error) ?: device_error(p, 0, err, error);
	for (unsigned int slot = 0; slot < DP_KEY_SLOTS; slot++) {
		err = adopt_device(p, slot);
		if (err)
			return device_error(p, slot, err, error);
	}
	err = follow_keys(p, error); /* without a new key the old one still needs its peers */
	return follow_peers(p, error) ?: err;
}

int key_devices_follow(struct dataplane *dp, const struct dp_mesh *mesh, struct error *error)
{
	static const struct dp_encryption none;
	struct pass p = {.dp = dp, .wanted = mesh->encryption ?: &none, .status = &dp->encryption.status};
	int err = mirror_read(&dp->encryption.ways, dp->maps.fd[XDP_MAP_KEY_WAYS]);

	p.way = calloc(p.wanted->peer_count + 1, sizeof(*p.way));
	if (!err && !p.way)
		err = -ENOMEM;
	if (!mesh->encryption || p.status->vxlan_port != mesh->vxlan_port)
		for (unsigned int slot = 0; slot < DP_KEY_SLOTS; slot++)
			remove_device(&p, slot);
	p.status->vxlan_port = mesh->vxlan_port;
	if (err)
		error_set(error, err, "cannot read the ways to WireGuard's peers: %s", strerror(-err));
	else
		err = mesh->encryption ? follow(&p, error) : follow_peers(&p, error);
	wireguard_close(&p.wg);
	for (unsigned int slot = 0; slot < DP_KEY_SLOTS; slot++)
		free(p.device[slot].peers);
	free(p.way);
	return err;
}
