/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_APPLY_NAMESPACES_H
#define FL_DATAPLANE_KERNEL_APPLY_NAMESPACES_H
/*
 * Whose sockets the hooks for sockets lead, besides the node's own: those in its tasks' network
 * namespaces, known by their cookies. Others' containers send to the node through an interface that
 * has the mesh's program, and must be left to that, because nobody but the node and its tasks
 * reaches a task directly. The hooks also learn each task's default gateway, which means the node.
 */
#include <time.h>

#include "dataplane/machine/aside.h"

struct namespaces {
	const char *folder; /* a file for each; NULL: all that there are */
	const char *pin_dir;
	struct timespec seen; /* the folder's last change that was looked at */
	bool unfinished;      /* then a file was no namespace yet, or could not be read */
	struct aside aside;
};

/* Looks whether tasks came or went, and if so writes them into the hooks' map, aside. After
 * sockets_attach, and whenever interfaces change. */
void namespaces_follow(struct namespaces *namespaces);
void namespaces_close(struct namespaces *namespaces);
#endif
