/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_VTEP6_H
#define FL_DATAPLANE_VTEP6_H
/* For views of a running data plane, daemon or not. pin_dir NULL: DP_PIN_DIR. */
#include "lbtables/packet/vtep6.h"

/* The data path address that a VTEP of the tables stands for: the IPv6 address of a known alias, else the VTEP itself. */
struct ip_address dp_vtep_address(const char *pin_dir, uint32_t vtep_be);
#endif
