/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_TUNNEL_ENCRYPTION_H
#define FL_DATAPLANE_KERNEL_TUNNEL_ENCRYPTION_H
/*
 * Tells the tc programs which networks are encrypted (bpf/wireguard.h). A network is marked before an apply gives it an
 * endpoint or a port, and only the end of a successful apply takes the mark away.
 *
 * Trouble with WireGuard fails no apply: the marked networks then carry nothing between nodes, the others go on, and
 * status.problem says why.
 */
#include "dataplane/dataplane.h"
#include "dataplane/kernel/apply/mirror.h"

struct encryption {
	struct dp_encryption_status status; /* as the map has it */
	uint16_t flags;                     /* LB_CONFIG_ENCRYPTS, LB_CONFIG_ENCRYPTED_INGRESS */
	struct mirror marks, ways;          /* fl_encrypted, fl_key_ways */
	bool attached[DP_KEY_SLOTS];        /* the device has this daemon's programs */
	uint32_t mtu[DP_KEY_SLOTS];
	struct in_addr awaited; /* a live peer that the rotation waits for; 0: none */
	uint64_t applied_s;
	uint64_t flushed_s; /* by then the old device has sent the packets in its queues */
};

/* After the tables are open. */
void encryption_open(struct dataplane *dp);
void encryption_close(struct encryption *encryption);
/* Before an apply writes the config, which takes `flags`. */
int encryption_begin(struct dataplane *dp, const struct dp_mesh *mesh, struct error *error);
/* Last in a successful apply. */
void encryption_end(struct dataplane *dp, const struct dp_mesh *mesh);
/* True: apply again, for a handshake, a key that is due, or a device that is lost. */
bool encryption_work(const struct encryption *encryption);
/* "": the node takes part in no encrypted network. */
void encryption_describe(const struct encryption *encryption, char text[DP_ENCRYPTION_TEXT_MAX]);
uint64_t encryption_now_s(void);
#endif
