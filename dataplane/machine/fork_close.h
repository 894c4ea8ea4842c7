/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_MACHINE_FORK_CLOSE_H
#define FL_DATAPLANE_MACHINE_FORK_CLOSE_H
/*
 * Descriptors that a child of fork() must not keep, because they would shut out the next writer: locks and listeners. Linux has
 * no FD_CLOFORK. Any thread.
 */

/* Returns fd, which may be negative. */
int fork_close_add(int fd);
/* Closes one that was added, or does nothing for a negative one. */
void fork_close_now(int fd);
#endif
