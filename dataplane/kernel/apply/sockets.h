/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_APPLY_SOCKETS_H
#define FL_DATAPLANE_KERNEL_APPLY_SOCKETS_H
/*
 * Published ports for who is on the node itself (lb_socket.h): hooks at a group of cgroup2, for
 * every socket that is made in it or below. Their links are pinned under <pin_dir>/sockets and
 * outlive the daemon; the next one replaces each program in one step.
 */
#include <errno.h>

#include "dataplane/kernel/load/maps.h"
#include "lbtables/error.h"

/* The cookie of the network namespace that the calling thread is in. */
int sockets_namespace(uint64_t *cookie);
/* The map of tasks' namespaces by cookie (namespaces.h): a file descriptor, or a negative errno. */
int sockets_namespaces_map(const char *pin_dir);

/* The daemon was short of descriptors: hooks that are there stay, and the next try may succeed. */
static inline bool sockets_try_again(int err)
{
	return err == -EMFILE || err == -ENFILE;
}

/* cgroup: its folder; "": the root of cgroup2, wherever that is mounted. all: lead the sockets of
 * every network namespace, not only the node's own and those in the map. The tables are open.
 * Functions return 0 or a negative errno; on an error the hooks are as they were, or not there. */
int sockets_attach(const char *pin_dir, const char *cgroup, bool all, const struct xdp_maps *maps,
		   struct error *error);
/* Also where there are none. */
void sockets_detach(const char *pin_dir);
#endif
