/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATIC_HEALTH_KEYS_H
#define FL_AGENT_STATIC_HEALTH_KEYS_H
/* The keys of one request and its timing, for health.c. */
#include "agent/checks/spec.h"
#include "agent/static/json_place.h"

enum { MESH_HEALTH_OTHER_KEYS_MAX = 8 };

/* spec has its type and defaults. others: further keys that the object may have; ends with NULL. */
int mesh_health_read_keys(const struct json_place *place, const char *const *others, struct check_spec *spec);
int mesh_health_read_command(const struct json_place *place, struct check_spec *spec);
int mesh_health_read_user(const struct json_place *place, struct check_spec *spec);
/* Once, at the end. As in HAProxy, a check at the server's own port follows the service. */
void mesh_health_follow_proxy(bool has_proxy, struct check_spec *spec);
#endif
