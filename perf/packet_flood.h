/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_PACKET_FLOOD_H
#define FL_PERF_PACKET_FLOOD_H
/* A task under a SYN flood, for the case that measures SYN cookies. Needs packet_bed_isolate. */
#include "perf/packet_bed.h"

/* Opens a listener that wants cookies, and tells the program its options. Returns it, or a negative errno. */
int packet_flood_begin(struct packet_bed *bed, uint32_t task, uint16_t port);
/* Leaves no trace that other cases would pay for. 0 or a negative errno. */
int packet_flood_end(struct packet_bed *bed, int listener);
#endif
