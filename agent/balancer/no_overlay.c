// SPDX-License-Identifier: BSD-2-Clause
/* A mesh file has no overlay networks. This definition keeps their BPF object out of the program. */
#include <errno.h>

#include "dataplane/xdp/overlay6.h"

int overlay6_start(struct dataplane *dp, struct error *error)
{
	(void)dp;
	return error_set(error, -EOPNOTSUPP, "overlay networks need a cluster; use fairleadd");
}
