/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_MACHINE_GRACE_H
#define FL_DATAPLANE_MACHINE_GRACE_H
/* Returns when every BPF program that was running at the call has ended: an RCU grace period. */
void grace_wait(void);
#endif
