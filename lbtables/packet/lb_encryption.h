/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_PACKET_LB_ENCRYPTION_H
#define FL_LBTABLES_PACKET_LB_ENCRYPTION_H
/*
 * The tables of encrypted networks (bpf/wireguard.h).
 *
 *   encrypted[VNI, address] --> what lb_encrypted_key says
 *   key_ways[VTEP] --> the WireGuard device that leads to that node
 */
#include <stdint.h>

#include "lbtables/packet/lb_bytes.h"

/* 169.254.255.43, an address of every node under LB_CONFIG_DIALS_ENTRY. A node's socket dials it instead of another node,
 * which it would reach in the clear or not at all. The node routes it into its own entry path, and so into the tunnel. */
#define LB_ENTRY_ADDRESS_BE LB_BE32(0xa9feff2bU)

/* Of a trie. Each encrypted network has the prefix 0, and each of its subnets a longer one. */
struct lb_encrypted_key {
	uint32_t bits; /* LB_ENCRYPTED_BITS and the prefix */
	uint32_t vni_be;
	uint32_t addr_be;
};
enum { LB_ENCRYPTED_BITS = 32 };
enum lb_encrypted { LB_ENCRYPTED_NETWORK = 1, LB_ENCRYPTED_SUBNET };

struct lb_key_way {
	uint32_t device; /* ifindex */
	uint32_t epoch;  /* of its key */
};

enum {
	LB_ENCRYPTED_MAX = 1 << 17,
	LB_KEY_WAYS_MAX = 1 << 16,
	LB_ENCRYPTION_STATUS_SIZE = 376, /* struct dp_encryption_status, which no program reads */
};
#endif
