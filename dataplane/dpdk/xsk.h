/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_DPDK_XSK_H
#define FL_DATAPLANE_DPDK_XSK_H
/*
 * AF_XDP sockets on the uplink, behind the daemon's XDP program. Many drivers reset the NIC when an XDP
 * program comes or goes, so the forwarder only enters and leaves that program's XSKMAP.
 *
 * net_af_xdp of DPDK 22.11 has no argument for that: it attaches a program, its own or libxdp's. This
 * module therefore defines xsk_socket__create(), which the driver's plug-in then calls in place of
 * libxdp's, and passes the call on with XSK_LIBXDP_FLAGS__INHIBIT_PROG_LOAD. The caller must not close
 * the port, because the driver then detaches the interface's program, whoever attached it.
 *
 * Main thread only. The functions return 0 or a negative errno.
 */
#include <stdbool.h>
#include <stdint.h>

#include "lbtables/error.h"

#define XSK_DEVICE "net_af_xdp0"

/* Creates XSK_DEVICE. Its sockets are bound when its queues are set up; copy: never for zero-copy. */
int xsk_plug(const char *uplink, uint16_t queues, bool copy, struct error *error);
bool xsk_is_zero_copy(void);
/* The sockets get frames from now on. */
int xsk_enter(const char *pin_dir, uint16_t queues, struct error *error);
/* The kernel decides on all frames again. It also removes the sockets of a process that dies. */
void xsk_leave(void);
#endif
