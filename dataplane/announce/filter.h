/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_ANNOUNCE_FILTER_H
#define FL_DATAPLANE_ANNOUNCE_FILTER_H
/* The tc filter for ARP frames, in front of the data plane's. libbpf makes only filters for all protocols. */
#include <stdint.h>

/* Adds or replaces it, on an interface that has the data plane's clsact. 0 or a negative errno. */
int arp_filter_attach(uint32_t ifindex, int prog_fd);
void arp_filter_remove_all(void);
#endif
