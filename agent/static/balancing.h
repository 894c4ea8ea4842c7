/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATIC_BALANCING_H
#define FL_AGENT_STATIC_BALANCING_H
/* A service's balancing options in the mesh file. */
#include "agent/static/json_place.h"
#include "lbtables/rules/balancing.h"

/* Appends their keys to a list that ends with NULL and has room for BALANCING_OPTIONS_MAX more. */
void mesh_balancing_keys(const char **keys);
/* A value is the label's text. A number may also be a JSON number, and a list is an array of strings. */
int mesh_balancing_read(const struct json_place *service, struct balancing *options);
#endif
