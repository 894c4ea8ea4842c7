// SPDX-License-Identifier: BSD-2-Clause
/* Stages a mesh file. */
#include <errno.h>

#include "agent/library/fairlead-agent.h"
#include "agent/static/mesh_file.h"
#include "agent/static/stage.h"
#include "dataplane/library/handle.h"

#define NAME "the mesh file"

static bool differs(uint64_t of_file, uint64_t of_handle)
{
	return of_file && of_file != of_handle;
}

/* In process, fairlead_open has made the tables. */
static int check_options(const struct fairlead *lb, const struct mesh *mesh)
{
	const struct dp_options *o = &lb->dp_options;

	if (*mesh->uplink && strcmp(mesh->uplink, o->uplink ?: "") != 0)
		return library_refuse(-EINVAL, NAME ": uplink: the handle has another; set options.uplink, or remove the key");
	if (!lb->host.unknown)
		return 0;
	if (differs(mesh->flows_max, o->flows) || differs(mesh->slots_max, o->slots) || differs(mesh->backends_max, o->backends))
		return library_refuse(-EINVAL, NAME ": limits: the handle has others; set them in its options, or remove the key");
	return 0;
}

static void stage_limits(const struct fairlead *lb, const struct mesh *file, struct mesh *staged)
{
	staged->flows_max = file->flows_max ?: lb->max_flows;
	staged->slots_max = file->slots_max ?: lb->max_slots;
	staged->backends_max = file->backends_max ?: lb->max_backends;
}

int fairlead_agent_stage_file(struct fairlead *lb, const char *text, size_t length, const char *node)
{
	LIBRARY_CALL(lb);
	AUTO_MESH struct mesh *mesh = NULL;
	struct error error;
	int err;

	if (!text)
		return library_refuse_null("text");
	if (mesh_parse(text, length, NAME, node, NULL, &mesh, &error))
		return library_fail(&error);
	err = check_options(lb, mesh);
	if (err)
		return err;
	err = stage_mesh(lb, mesh);
	if (err)
		fairlead_abort(lb);
	else
		stage_limits(lb, mesh, lb->staged);
	return err;
}
