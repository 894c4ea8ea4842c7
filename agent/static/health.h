/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATIC_HEALTH_H
#define FL_AGENT_STATIC_HEALTH_H
/* The `check` object of a service or a backend. */
#include "agent/checks/spec.h"
#include "agent/static/json_place.h"
#include "agent/static/mesh_file.h"

/*
 * *spec is the caller's to free(); it is NULL if the place is absent. For a backend, `service` is
 * the check of its service, or NULL: an object without "type" changes single keys of that check.
 */
int mesh_health_read(const struct json_place *place, const struct check_spec *service, struct check_spec **spec);

/* Call it once, when all of the service's checks are read. The message begins with a position in the service. */
int mesh_health_finish(const struct static_service *service, struct error *error);
#endif
