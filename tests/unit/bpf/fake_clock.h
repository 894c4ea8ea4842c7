/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_BPF_FAKE_CLOCK_H
#define FL_TESTS_UNIT_BPF_FAKE_CLOCK_H
/*
 * Lets a test set the coarse clock and the jiffies of the product's own XDP and tc programs, and the coarse clock of its own
 * process. Link with --wrap=clock_gettime.
 */
#include <stdint.h>

enum { FAKE_CLOCK_JIFFY_NS = 1 << 22 };

/* For the BPF objects that are opened from now on. 0, or a negative errno. */
int fake_clock_install(void);
void fake_clock_set(uint64_t now_ns);
#endif
