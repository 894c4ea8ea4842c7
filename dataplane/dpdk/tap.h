/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_DPDK_TAP_H
#define FL_DATAPLANE_DPDK_TAP_H
/*
 * The kernel's side of a dedicated device: the uplink, a tap that has the node's addresses and routes.
 * The forwarder never sets it down, because the kernel would delete those routes. Both functions
 * return 0 or a negative errno.
 */
#include "dataplane/dpdk/options.h"
#include "dataplane/machine/uplink.h"
#include "lbtables/error.h"

/* Creates the device of --kernel for the NIC at this port. uplink->mac becomes the NIC's address. */
int tap_plug(const struct dpdk_options *o, uint16_t nic, struct uplink *uplink, struct error *error);
/* Gives the interface this MAC address and MTU, and sets it up. */
int tap_configure(const struct uplink *uplink, struct error *error);
#endif
