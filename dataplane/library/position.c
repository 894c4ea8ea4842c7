// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/library/position.h"

#include <errno.h>
#include <string.h>

struct mesh_position mesh_position(const struct mesh *mesh, const struct static_service *service)
{
	struct mesh_position made = {""};

	switch (mesh->naming) {
	case MESH_BY_INDEX:
		snprintf(made.text, sizeof(made.text), "services[%td]", service - mesh->services);
		break;
	case MESH_BY_KEY:
		snprintf(made.text, sizeof(made.text), "services[\"%s\"]", service->name);
		break;
	case MESH_IN_WORDS:
		snprintf(made.text, sizeof(made.text), "service %s", service->name);
		break;
	case MESH_UNNAMED:
		break;
	}
	return made;
}

int mesh_refuse(const struct mesh *mesh, const struct static_service *service, struct error *error, const char *format, ...)
{
	const struct mesh_position position = mesh_position(mesh, service);
	char rest[sizeof(error->message)];
	va_list args;

	va_start(args, format);
	vsnprintf(rest, sizeof(rest), format, args);
	va_end(args);
	if (mesh->naming == MESH_IN_WORDS)
		return error_set(error, -EINVAL, "%s%s", position.text, strchrnul(rest, ':'));
	if (mesh->file_name)
		return error_set(error, -EINVAL, "%s: %s%s", mesh->file_name, position.text, rest);
	return error_set(error, -EINVAL, "%s%s", position.text, rest);
}
