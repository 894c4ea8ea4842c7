/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_CONNECTIONS_CLOCK_H
#define FL_PERF_CONNECTIONS_CLOCK_H
/*
 * Simulated time for production objects. While they load, each call of a clock helper gets a read of this clock's map behind it.
 * The call stays, so it is still paid for. One thread loads at a time. Functions return 0 or a negative errno.
 */
#include <stdint.h>

struct bpf_object;

/* Zeros are a closed one. */
struct simulated_clock {
	int fd;
	struct simulated_time *time;
};

/* Call it before the objects are opened. */
int simulated_clock_open(struct simulated_clock *clock);
void simulated_clock_close(struct simulated_clock *clock);
/* In place of bpf_object__load. */
int simulated_clock_load(const struct simulated_clock *clock, struct bpf_object *object);
void simulated_clock_set(struct simulated_clock *clock, uint64_t now_ns);
#endif
