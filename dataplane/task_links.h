/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_TASK_LINKS_H
#define FL_DATAPLANE_TASK_LINKS_H
/*
 * Translates between a task's cluster addresses and its node-local ones (lb_node_address) on the host side of its links.
 * The programs (bpf/link.bpf.c) need no driver, outlive the daemon, and go with the links. Any thread; the calls block.
 */
#include <stdbool.h>
#include <stdint.h>

#include "bpf/link_tables.h"

/* On each link with a node_addr_be, the first link last. Replaces an earlier copy. With inside_ifindex, the first link's
 * index in the network namespace task_fd, TCP listeners at the other links' addresses answer at the first link's too.
 * 0 or a negative errno. */
int dp_task_links_attach(const char *pin_dir, const struct fl_task_links *links, int task_fd, uint32_t inside_ifindex);
bool dp_task_link_is_attached(uint32_t ifindex);
#endif
