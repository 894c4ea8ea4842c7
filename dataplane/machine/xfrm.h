/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_MACHINE_XFRM_H
#define FL_DATAPLANE_MACHINE_XFRM_H
/*
 * The kernel's IPsec policies, by NETLINK_XFRM: those in the directions "in" and "out", and the default
 * policies. Left out are policies that no packet of the mesh can meet: those of a socket, of an xfrm interface
 * (if_id), or for a mark. A selector's interface or security context widens a policy that covers, and voids a bypass.
 */
#include <stdbool.h>

#include "dataplane/machine/netlink_client.h"
#include "lbtables/write/policies.h"

struct xfrm {
	struct mnl_socket *events; /* NULL: this kernel has no IPsec */
	struct netlink_client requests;
};

/* 0 or a negative errno. */
int xfrm_open(struct xfrm *xfrm);
void xfrm_close(struct xfrm *xfrm); /* a closed one is fine */
/* Readable when xfrm_heard has news; -1: never. */
int xfrm_fd(const struct xfrm *xfrm);
/* Has a policy changed since the last call? Does not block. */
bool xfrm_heard(struct xfrm *xfrm);
/*
 * Adds the policies for AF_INET or AF_INET6 to *out, unsorted.
 * A policy that changes meanwhile may be missing; xfrm_heard is then true at once. 0 or a negative errno.
 */
int xfrm_read(struct xfrm *xfrm, int family, struct policies *out);
#endif
