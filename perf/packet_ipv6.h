/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_PACKET_IPV6_H
#define FL_PERF_PACKET_IPV6_H
/*
 * The IPv6 twins of packet_cases.h. Clients of 2001:db8:a::/48 reach the same services at 2001:db8:1::1 (this node) and
 * 2001:db8:1::2 (another). The tunnel is IPv4, and the task listens on IPv6.
 */
#include "perf/packet_cases.h"

/* Loads fl_uplink6 over the bed's maps, and adds the IPv6 tables. Before packet_world_fill. 0 or a negative errno. */
int packet_ipv6_open(struct packet_bed *bed);
void packet_ipv6_close(struct packet_bed *bed);
/* Fills or empties the slot of fl_uplink's tail call. The IPv4 cases run on a node without IPv6. */
int packet_ipv6_enable(struct packet_bed *bed, bool enabled);

/* The parts of packet_world_fill: two vias, and the address of the task with this id. */
int packet_ipv6_fill_vias(struct tables *t, struct lb_via vias[2]);
int packet_ipv6_fill_task(struct tables *t, uint32_t task);
int packet_ipv6_establish(struct packet_bed *bed, uint32_t flows);

/* The task's listener, in both families: a descriptor or a negative errno. */
int packet_ipv6_listen(void);

/* Writes the client's frame; returns its length. */
uint32_t packet_ipv6_segment(uint8_t *eth, bool here, uint16_t port, uint8_t flags);
void packet_ipv6_set_flow(uint8_t *eth, uint32_t mixed);
/* in: the frame out of the tunnel. NULL, or what is wrong. */
const char *packet_ipv6_check_delivered(const uint8_t *eth, const uint8_t *in);
#endif
