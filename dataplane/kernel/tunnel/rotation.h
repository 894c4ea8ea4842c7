/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_TUNNEL_ROTATION_H
#define FL_DATAPLANE_KERNEL_TUNNEL_ROTATION_H
/*
 * How nodes replace their WireGuard keys without losing a packet. Pure. No node leads:
 *
 *   1. A node whose key is due makes one of the next epoch, if the last rotation is over on all live nodes.
 *   2. A node that sees a newer epoch makes a key of it. Both of its devices now accept packets.
 *   3. It sends to a peer by the new device once the two have shaken hands there.
 *   4. When it sends to all live peers that way, it publishes its old key as idle.
 *   5. It removes a peer from the old device when it has done 3 and the peer 4. The empty device is deleted.
 *
 * The caller lets a second pass after 3, because the old device's queues may still hold packets.
 * A node that is down keeps its place on the old device until the next rotation, which does not wait for it.
 */
#include "dataplane/encryption.h"

enum { ROTATION_PERIOD_S = 12 * 3600 }; /* as Docker's */

/* The epoch that this node's newest key should have. */
uint32_t rotation_epoch(const struct dp_keys *own, const struct dp_encryption *cluster, bool due);

/* The epoch by which to send to a peer; 0: the two share none. before: the last answer, or 0. shaken: on the newest
 * device. */
uint32_t rotation_way(const struct dp_keys *own, const struct dp_keys *peer, uint32_t before, bool shaken);

/* Whether the device of that slot needs the peer. way: as rotation_way says. */
bool rotation_keeps_peer(const struct dp_keys *own, unsigned int slot, const struct dp_keys *peer, uint32_t way);
#endif
