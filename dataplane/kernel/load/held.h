/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_LOAD_HELD_H
#define FL_DATAPLANE_KERNEL_LOAD_HELD_H
/*
 * Holds the packets that would open a flow to a server during a growth's pause. tc marks them and sends them through the
 * cutter (bpf/cutter.h), at whose far end a packet socket queues them.
 */

/* Call it before the pause. Returns the socket, or -1: the packets are then lost, and their senders retransmit. */
int held_open(void);
/* Call it after the pause. Sends the packets through the cutter again, without their mark, and closes the socket. */
void held_release(int fd);
#endif
