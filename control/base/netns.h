/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_BASE_NETNS_H
#define FL_CONTROL_BASE_NETNS_H
/*
 * Moves the calling thread into another network namespace until the end of a scope:
 *
 *	AUTO_NETNS int home = netns_enter(fd);
 *
 * A socket stays in the namespace in which it was opened.
 */
#define AUTO_NETNS __attribute__((cleanup(netns_leave)))

/* Both return a descriptor of the namespace that the thread has left. On failure they return -1
 * with errno set, and the thread has not moved. */
int netns_enter(int fd);
int netns_enter_new(void);

/* Returns to *home and closes it; does nothing for -1. Preserves errno. Aborts on failure, because
 * the thread would go on to do the node's work in a task's namespace. */
void netns_leave(const int *home);
#endif
