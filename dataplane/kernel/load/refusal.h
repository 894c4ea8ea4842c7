/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_LOAD_REFUSAL_H
#define FL_DATAPLANE_KERNEL_LOAD_REFUSAL_H
/* Why a NIC's driver refuses XDP. A BPF link gets only an errno; netlink also gets the driver's message (extack). */
#include <stddef.h>

/* Repeats by netlink an attach that has just failed, and stores the kernel's message; "" if it has none. The
 * interface is left without a program. */
void refusal_explain(unsigned int ifindex, char *text, size_t size);
#endif
