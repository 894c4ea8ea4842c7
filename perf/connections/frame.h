/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_PERF_CONNECTIONS_FRAME_H
#define FL_PERF_CONNECTIONS_FRAME_H
/* Frames on their way through a balancer. driver.bpf.c shares these with user space. */
#include <stdint.h>

enum {
	BATCH_CONNECTIONS = 1024, /* under way at once */
	FLIGHT_SEGMENTS_MAX = 3,  /* of one connection */
	FLIGHT_FRAMES_MAX = BATCH_CONNECTIONS * FLIGHT_SEGMENTS_MAX,
	FRAME_BYTES_MAX = 120,
};

struct frame {
	uint32_t length;  /* 0: it is lost */
	uint32_t verdict; /* the last program's */
	uint8_t bytes[FRAME_BYTES_MAX];
};
_Static_assert(sizeof(struct frame) == 128, "two cache lines");

enum driver_slot { DRIVER_EMPTY, DRIVER_TARGET, DRIVER_SLOTS };

struct driver_io {
	struct frame in[FLIGHT_FRAMES_MAX], out[FLIGHT_FRAMES_MAX];
	uint32_t next;
	uint32_t slot; /* enum driver_slot */
};
#endif
