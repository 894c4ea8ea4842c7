/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_ENCRYPTION_H
#define FL_DATAPLANE_ENCRYPTION_H
/*
 * Encrypted networks: their VXLAN packets travel inside the kernel's WireGuard (bpf/wireguard.h).
 *
 * A WireGuard device has one key, so a node rotates between two devices. Keys are numbered by an epoch that the whole
 * cluster shares, and the epoch's parity names the device and its UDP port. dataplane/kernel/tunnel/rotation.h has the rules.
 * A private key exists only in its device. The caller publishes the public keys, and brings those of the other nodes.
 */
#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>

#include "lbtables/error.h"
#include "lbtables/rules/own_ports.h"

enum {
	DP_KEY_SIZE = 32,
	DP_KEY_SLOTS = 2,
	DP_ENCRYPTION_OVERHEAD = 20 + 8 + 16 + 16, /* IPv4, UDP, WireGuard's header and its tag */
	DP_ENCRYPTION_TEXT_MAX = 256,
};

struct dp_key {
	uint32_t epoch; /* 0: no key */
	uint32_t idle;  /* 1: the node sends to all live peers by its newer key */
	uint8_t public_key[DP_KEY_SIZE];
};
/* No padding: they are compared as bytes. */
struct dp_keys {
	struct dp_key slot[DP_KEY_SLOTS];
};

static inline unsigned int dp_key_slot(uint32_t epoch)
{
	return epoch % DP_KEY_SLOTS;
}

static inline uint32_t dp_keys_newest(const struct dp_keys *keys)
{
	return keys->slot[0].epoch > keys->slot[1].epoch ? keys->slot[0].epoch : keys->slot[1].epoch;
}

/* 4792 and 4793 by default. The two ports after 4789 belong to VXLAN-GPE and RoCE, which NICs intercept. */
static inline uint16_t dp_encryption_port(uint16_t vxlan_port, unsigned int slot)
{
	return (uint16_t)(vxlan_port + OWN_PORTS_ENCRYPTED + slot);
}

struct dp_key_peer {
	struct in_addr vtep;
	bool down; /* a rotation does not wait for it */
	struct dp_keys keys;
};

struct dp_encrypted_network {
	uint32_t vni;
	struct in_addr gateway; /* leads to the node itself; 0: there is none */
};

struct dp_encryption {
	bool ingress;                                /* dp_mesh.vni is encrypted */
	const struct dp_encrypted_network *networks; /* the overlay networks of this node's tasks; doubles are fine */
	uint32_t network_count;
	const struct dp_key_peer *peers; /* the other nodes that have keys; each VTEP once */
	uint32_t peer_count;
	uint64_t rotation; /* a key that was made under another value is replaced */
};

/* Pinned, so it keeps its layout. All 0: the node takes part in no encrypted network. */
struct dp_encryption_status {
	struct dp_keys keys;
	uint32_t device[DP_KEY_SLOTS]; /* ifindex */
	uint64_t made_s;               /* of the newest key, by CLOCK_BOOTTIME */
	uint64_t rotation;             /* under which that was made */
	uint32_t peers;                /* that this node can send to */
	uint32_t peers_on_old_key;     /* of those */
	uint32_t vxlan_port;
	uint32_t reserved;
	char problem[DP_ENCRYPTION_TEXT_MAX]; /* with its cure; "": none */
};

/* Of a running data plane, daemon or not. pin_dir NULL: DP_PIN_DIR. 0, or a negative errno and *out as it was. */
int dp_encryption_read(const char *pin_dir, struct dp_encryption_status *out);
struct dp_view;
/* The same. False, with *out all 0: the node takes part in no encrypted network. */
bool dp_view_encryption(const struct dp_view *view, struct dp_encryption_status *out);
/* Whether the kernel has WireGuard. Blocks while the kernel loads the module. */
int dp_encryption_probe(struct error *error);
#endif
