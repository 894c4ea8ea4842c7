/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_MACHINE_UPLINK_H
#define FL_DATAPLANE_MACHINE_UPLINK_H
/* Facts about an interface. */
#include <net/if.h>
#include <stdbool.h>
#include <stdint.h>

struct uplink {
	char name[IF_NAMESIZE];
	uint32_t ifindex;
	uint32_t mtu;
	uint8_t mac[6];
	char driver[32];   /* as ethtool -i says it; may be empty */
	bool raw; /* without Ethernet: WireGuard, PPP, tun */
	bool is_running;   /* it is up, and has a carrier */
	bool virtual_link; /* veth: XDP_TX reaches nobody */
	bool big_frames; /* hands on what others sent in one piece, unless it has an XDP program */
	/* The interface that runs XDP for it: itself, or the card or bond below a VLAN. The driver's name and
	 * its two properties above are that interface's; a bond has its members' properties. */
	uint32_t card;
	char card_name[IF_NAMESIZE];
	uint32_t vlan_be;    /* the tag that frames have there: protocol and id; 0: none */
	uint32_t xsk_queues; /* that net_af_xdp knows of: combined channels, else 1 */
};

/* 0 and its number, which is 0 where there is no such interface; or a negative errno.
 * if_nametoindex() answers 0 also where the daemon is out of descriptors. */
int uplink_index(const char *name, uint32_t *ifindex);
/* 0, or a negative errno (-ENODEV: no such interface). */
int uplink_read(const char *name, struct uplink *out);
int uplink_read_by_index(uint32_t ifindex, struct uplink *out);
/* The same for the interface on which the kernel sees what comes in there: when it was made a port
 * of a bridge or bond, and has no address of its own any more, that one. Only this looks below a
 * VLAN or bond. */
int uplink_follow(const char *name, struct uplink *out);
/* 0, or a negative errno. */
int uplink_set_mtu(const char *name, uint32_t mtu);
#endif
