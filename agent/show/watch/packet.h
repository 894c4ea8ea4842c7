/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SHOW_WATCH_PACKET_H
#define FL_AGENT_SHOW_WATCH_PACKET_H
/* What a line of `fairlead watch` says of a packet's headers. Pure. */
#include "lbtables/ip_address.h"

struct watched_packet {
	struct ip_address from, to;
	uint16_t from_port, to_port; /* 0: it has none, as a later fragment */
	uint8_t protocol;
	char tcp_flags[sizeof("[FSRP.UEW]")]; /* as tcpdump writes them; "": it is no TCP */
};

/* Any bytes will do. It looks into the nodes' own tunnel, at this port. */
struct watched_packet watched_packet_parse(const uint8_t *ip, size_t size, uint16_t vxlan_port);
#endif
