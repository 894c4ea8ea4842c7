/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_LIBRARY_POSITION_H
#define FL_DATAPLANE_LIBRARY_POSITION_H
/* A service's position in a message. A rule passes the service itself, and the mesh's `naming` decides on the words. Pure. */
#include "dataplane/library/mesh.h"

struct mesh_position {
	char text[MESH_NAME_MAX + sizeof("services[\"\"]")];
};
struct mesh_position mesh_position(const struct mesh *mesh, const struct static_service *service);

/* Sets a message that begins with the position, and returns -EINVAL. The format continues it, as ": why" or ".key: why". */
__attribute__((format(printf, 4, 5))) int mesh_refuse(const struct mesh *mesh, const struct static_service *service,
						      struct error *error, const char *format, ...);

/* With MESH_UNNAMED: whether a message is such a continuation. The others concern the whole node. */
static inline bool mesh_continues_position(const char *message)
{
	return *message == '.' || *message == ':';
}
#endif
