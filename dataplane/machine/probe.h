/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_MACHINE_PROBE_H
#define FL_DATAPLANE_MACHINE_PROBE_H
/* What this kernel allows, and how fast its clock ticks: asked with tiny programs that are attached
 * nowhere. */
#include <stdbool.h>
#include <stdint.h>

/* May programs replace functions of others (freplace)? libxdp's dispatcher needs it. */
bool probe_dispatcher(void);
/* The kernel's jiffies now, and how many there are in a second; 0 if that cannot be told. */
uint64_t probe_jiffies(unsigned int *hz);
#endif
