// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/library/capacity.h"

#include <errno.h>

#include "dataplane/library/convert.h"
#include "dataplane/mesh_parts.h"
#include "dataplane/rehearsal.h"

int capacity_check(const struct mesh *mesh, const struct lb_tables *capacity, struct error *error)
{
	/* A server at a loopback address needs the node's. No real server has these (RFC 6666, RFC 7600). */
	struct host any = {.primary6.s6_addr = {[0] = 1, [15] = 1}, .unknown = true};
	AUTO_PLAN struct dp_plan plan = {0};

	any.primary = static_lone_vtep(&any);
	if (static_mesh_make(mesh, &any, &plan))
		return error_set(error, -ENOMEM, "out of memory");
	mesh_parts_size_rings(plan.services, plan.dp.service_count, mesh->slots_max);
	if (!rehearsal_run(NULL, capacity, &plan.dp, error))
		return 0;
	if (error->code != -ENOMEM)
		error->code = -EINVAL;
	return error->code;
}
