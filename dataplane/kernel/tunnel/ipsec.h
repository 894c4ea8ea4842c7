/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_TUNNEL_IPSEC_H
#define FL_DATAPLANE_KERNEL_TUNNEL_IPSEC_H
/*
 * Follows the host's IPsec policies, and has the tc programs enforce them (bpf/ipsec.h) while one touches the mesh.
 * LB_CONFIG_IPSEC is set at once when the policies change, and before an apply adds a port or peer. Only the end of a
 * successful apply clears it.
 */
#include "dataplane/dataplane.h"
#include "dataplane/machine/xfrm.h"

/* The most that ESP adds: an outer IPv4 header, UDP for NAT, the header, an IV, padding and the ICV of SHA-512. */
enum { IPSEC_OVERHEAD = 20 + 8 + 8 + 16 + 17 + 32 };

struct ipsec {
	struct xfrm xfrm;
	struct policies policies, policies6;
	struct lb_ipsec status; /* as the map has it */
	bool enforced;          /* LB_CONFIG_IPSEC */
	bool needs_device;      /* a peer is covered or the tunnel runs over IPv6, so flvxlan must be an external device */
	bool stale;             /* read the policies again */
	uint32_t attached;      /* the device that has this daemon's programs */
};

/* After the tables are open, and before the programs are attached. */
int ipsec_open(struct dataplane *dp, struct error *error);
void ipsec_close(struct ipsec *ipsec);
/* Readable when ipsec_work has something to do; -1: never. */
int ipsec_fd(const struct ipsec *ipsec);
/* True: the policies have changed; apply again. */
bool ipsec_work(struct dataplane *dp);

/* First in an apply: sets enforced and needs_device for the mesh. The apply writes the flag with the config. */
void ipsec_begin(struct dataplane *dp, const struct dp_mesh *mesh);
/* After tunnel_port_follow: has the device carry covered peers. */
void ipsec_attach(struct dataplane *dp);
/* Last in a successful apply. */
void ipsec_end(struct dataplane *dp, const struct dp_mesh *mesh);
/* Does the tunnel to this peer leave through the kernel? */
bool ipsec_covers_peer(const struct dataplane *dp, struct in_addr peer);
#endif
