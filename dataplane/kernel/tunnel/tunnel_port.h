/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_TUNNEL_TUNNEL_PORT_H
#define FL_DATAPLANE_KERNEL_TUNNEL_TUNNEL_PORT_H
/*
 * An idle vxlan device that opens the tunnel's UDP port to the kernel, which then merges TCP inside
 * the tunnel (GRO) before tc takes it out, and believes routers that the way to another node
 * carries less. Packets that are left for it are dropped, unless IPsec covers their sender (ipsec.h).
 * Networks work without it, more slowly.
 */
#include <stdbool.h>
#include <stdint.h>

#define TUNNEL_PORT_DEVICE "flvxlan"

struct tunnel_port {
	uint16_t number; /* that was tried; 0: none */
	bool external;
};

/* number 0: none is needed. external: for overlay networks and IPsec; else other vxlan devices may share the
 * port. drop: a tc program. Where another has the port it is left to that, until the daemon starts
 * anew. */
void tunnel_port_follow(struct tunnel_port *port, uint16_t number, bool external, int drop);
uint32_t tunnel_port_device(void); /* its index; 0: there is none */
void tunnel_port_remove(void);

/* For a device on which tunnels end. The decision leaves a client's packet to the kernel when it wants a reset. rp_filter
 * lets that packet in only in loose mode, and only on a device with an address. Without them the client times out. */
struct neighbours;
void tunnel_port_admit_clients(struct neighbours *neighbours, const char *name, uint32_t device);
#endif
