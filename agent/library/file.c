// SPDX-License-Identifier: BSD-2-Clause
/* Stages a mesh file. */
#include <errno.h>

#include "agent/library/fairlead-agent.h"
#include "agent/static/mesh_file.h"
#include "agent/static/stage.h"
#include "control/base/json_auto.h"
#include "control/base/json_file.h"
#include "dataplane/library/handle.h"

#define NAME "the mesh file"

static int check_options(const struct dp_options *o, const struct mesh *mesh)
{
	if (*mesh->uplink && strcmp(mesh->uplink, o->uplink ?: "") != 0)
		return library_refuse(-EINVAL, NAME ": uplink: the handle has another; set options.uplink, or remove the key");
	if ((mesh->flows_max ?: o->flows) != o->flows || (mesh->slots_max ?: o->slots) != o->slots ||
	    (mesh->backends_max ?: o->backends) != o->backends)
		return library_refuse(-EINVAL, NAME ": limits: the handle has others; set them in its options, or remove the key");
	return 0;
}

static int keep_check(const json_t *owner, char **text)
{
	*text = json_dumps(json_object_get(owner, "check"), JSON_COMPACT);
	return *text || !json_object_get(owner, "check") ? 0 : library_out_of_memory();
}

static int keep_checks(const json_t *service, struct static_service *s)
{
	int err = keep_check(service, &s->check_text);

	if (s->named_count)
		return library_refuse(-EOPNOTSUPP, NAME ": service %s: the library looks up no names; give the address of %s",
				      s->name, s->named->name);
	for (uint32_t i = 0; !err && i < s->backend_count; i++)
		err = keep_check(json_array_get(json_object_get(service, "backends"), i), &s->backends[i].check_text);
	return err;
}

int fairlead_agent_stage_file(struct fairlead *lb, const char *text, size_t length, const char *node)
{
	LIBRARY_CALL(lb);
	AUTO_JSON json_t *file = NULL;
	struct mesh *mesh;
	struct error error;
	int err;

	if (!text)
		return library_refuse_null("text");
	if (mesh_parse(text, length, NAME, node, NULL, &mesh, &error))
		return library_fail(&error);
	err = json_file_parse(text, length, NAME, &file, &error) ? library_fail(&error) : check_options(&lb->dp_options, mesh);
	for (uint32_t i = 0; !err && i < mesh->service_count; i++)
		err = keep_checks(json_array_get(json_object_get(file, "services"), i), &mesh->services[i]);
	if (!err && (err = stage_mesh(lb, mesh)))
		fairlead_abort(lb);
	mesh_free(mesh);
	return err;
}
