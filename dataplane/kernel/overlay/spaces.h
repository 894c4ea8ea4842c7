/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_OVERLAY_SPACES_H
#define FL_DATAPLANE_KERNEL_OVERLAY_SPACES_H
/*
 * Which networks a task's programs mean by an address: the map fl_subnets, by the cookie of the
 * task's network namespace, and fl_near, by which others are told at once that they mean none.
 */
#include <sys/types.h>

#include "dataplane/kernel/apply/mirror.h"
#include "dataplane/overlay.h"

/* A task's namespace. */
struct space {
	char *task;
	uint64_t file; /* a task of the same name may get another */
	uint64_t cookie;
};
struct spaces {
	const char *folder; /* of the namespaces' files; NULL: nobody is on a network */
	struct space *at;   /* sorted by task */
	uint32_t count;
	struct mirror subnets, near;
};

/* When it returns the programs of each task in the list reach virtual IPs. missing counts
 * namespaces that are not there. 0 or a negative errno; it may be tried again. */
int spaces_apply(struct spaces *spaces, int subnets, int near, const struct dp_overlay *overlay,
		 uint32_t *missing);
/* The cookie of a task's namespace as of the last apply; 0: unknown. */
uint64_t spaces_cookie(const struct spaces *spaces, const char *task);
void spaces_free(struct spaces *spaces);
#endif
