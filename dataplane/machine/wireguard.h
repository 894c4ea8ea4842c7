/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_MACHINE_WIREGUARD_H
#define FL_DATAPLANE_MACHINE_WIREGUARD_H
/* The kernel's WireGuard devices, by netlink (linux/wireguard.h). Calls block, and return 0 or a negative errno. */
#include <stdbool.h>
#include <stdint.h>

#include "dataplane/machine/netlink_client.h"

enum { WIREGUARD_KEY_SIZE = 32 };

struct wireguard {
	struct netlink_client client;
	uint16_t family;
};

struct wireguard_peer {
	uint8_t public_key[WIREGUARD_KEY_SIZE];
	uint32_t addr_be;      /* its endpoint, and the only address that it may send from */
	uint16_t port;         /* of the endpoint; not read */
	uint16_t keepalive_s;  /* not 0: the device shakes hands without waiting for a packet */
	bool has_shaken_hands; /* only read */
	bool remove;           /* only written */
};

struct wireguard_device {
	uint8_t public_key[WIREGUARD_KEY_SIZE];
	struct wireguard_peer *peers; /* sorted by key; the caller frees them */
	uint32_t peer_count;
};

/* Has the kernel load the module. -ENOENT: it has none. */
int wireguard_open(struct wireguard *wg);
void wireguard_close(struct wireguard *wg);

/* A device that is down, with a new private key that only the kernel keeps. */
int wireguard_create(struct wireguard *wg, const char *name, uint16_t port);
int wireguard_read(struct wireguard *wg, const char *name, struct wireguard_device *out);
/* NULL: the device has no such peer. */
struct wireguard_peer *wireguard_find(const struct wireguard_device *device, const uint8_t *public_key);
/* Adds, changes or removes one. addr_be 0 keeps its address: replacing that drops packets for a moment. */
int wireguard_set_peer(struct wireguard *wg, const char *name, const struct wireguard_peer *peer);
#endif
