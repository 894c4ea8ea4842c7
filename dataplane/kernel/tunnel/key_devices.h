/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_TUNNEL_KEY_DEVICES_H
#define FL_DATAPLANE_KERNEL_TUNNEL_KEY_DEVICES_H
/* The node's two WireGuard devices: their keys, their peers, and the way to each peer (rotation.h). They outlive the
 * daemon. */
#include "dataplane/dataplane.h"

/* Brings the devices, fl_key_ways and dp->encryption.status to mesh->encryption. Goes as far as it can. */
int key_devices_follow(struct dataplane *dp, const struct dp_mesh *mesh, struct error *error);
/* Whether somebody has deleted one, or set it down. */
bool key_devices_are_lost(const struct dp_encryption_status *status);
void key_devices_remove(void);
#endif
