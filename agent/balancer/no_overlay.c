// SPDX-License-Identifier: BSD-2-Clause
/* A mesh file has no overlay networks. This definition keeps their BPF object out of the program. */
#include <errno.h>

#include "dataplane/kernel/load/object.h"

struct object object_open_overlay6(const struct object_constants *c)
{
	(void)c;
	errno = EOPNOTSUPP;
	return (struct object){0};
}
