/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_TUNNEL_TUNNEL6_H
#define FL_DATAPLANE_KERNEL_TUNNEL_TUNNEL6_H
/*
 * The driver's part of the tunnel over IPv6 (bpf/tunnel6.h), on a node whose VTEP is an alias. ipsec.h looks after the
 * vxlan device.
 *
 * The node's own sockets cannot reach a peer's alias. They dial LB_ENTRY_ADDRESS_BE, which the node routes into its own
 * entry path, from its own alias, which is an address of flcut0.
 */
#include "dataplane/dataplane.h"
#include "dataplane/kernel/apply/mirror.h"
#include "lbtables/packet/lb_tunnel6.h"

struct tunnel6 {
	struct mirror vteps; /* fl_vteps6 */
	uint32_t alias_be;   /* this node's, from the start of an apply; 0: the tunnel runs over IPv4 */
};

/* In an apply: after the cutter exists, and before the config changes. */
int tunnel6_follow(struct dataplane *dp, const struct dp_mesh *mesh, struct error *error);
/* Lets the kernel take the packets that the decision leaves to it on the vxlan device. */
void tunnel6_admit_replies(void);

/* A UDP socket at this node's data path address; -1: that is not possible now. */
int tunnel6_socket(const struct tunnel6 *tunnel);
/* False: no node has that alias. */
bool tunnel6_peer(const struct tunnel6 *tunnel, uint32_t alias_be, uint16_t port_be, struct sockaddr_in6 *out);
/* What the route to a peer carries, less ESP. 0: not known. fd: of tunnel6_socket; this connects it. */
uint32_t tunnel6_path_mtu(const struct tunnel6 *tunnel, int fd, uint32_t alias_be, uint16_t port_be);
#endif
