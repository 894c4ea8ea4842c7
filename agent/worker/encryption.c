/* SPDX-License-Identifier: BSD-2-Clause */
/* What a task on an encrypted network needs of its node before it starts. */
#include <errno.h>

#include "agent/worker/internal.h"

#define CANNOT "cannot join the encrypted network %s: %.400s"

/* The name of the first; NULL: the plan has none. */
static const char *encrypted_network(const struct network_plan *plan)
{
	for (unsigned int i = 0; i < plan->link_count; i++)
		if (plan->links[i].encrypted)
			return plan->links[i].vni ? plan->links[i].name : "for published ports";
	return NULL;
}

int task_probe_encryption(const struct network_plan *plan, struct error *error)
{
	const char *network = encrypted_network(plan);
	struct error why;

	if (!network || !dp_encryption_probe(&why))
		return 0;
	return error_set(error, -EOPNOTSUPP, CANNOT, network, why.message);
}

bool task_awaits_key(const struct task *task)
{
	const struct mesh_apply *mesh = task->worker->mesh;
	struct network_plan plan;

	task_plan(task, &plan);
	return encrypted_network(&plan) && !mesh_apply_key_is_published(mesh) && !*mesh_apply_encryption(mesh)->problem;
}

bool task_lacks_key(const struct task *task, struct error *error)
{
	const struct dp_encryption_status *status = mesh_apply_encryption(task->worker->mesh);
	struct network_plan plan;

	if (!*status->problem || dp_keys_newest(&status->keys))
		return false;
	task_plan(task, &plan);
	return encrypted_network(&plan) && error_set(error, -EIO, CANNOT, encrypted_network(&plan), status->problem);
}
