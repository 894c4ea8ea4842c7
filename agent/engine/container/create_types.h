/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_ENGINE_CONTAINER_CREATE_TYPES_H
#define FL_AGENT_ENGINE_CONTAINER_CREATE_TYPES_H
#include <jansson.h>

#include "lbtables/error.h"

/*
 * Checks the JSON types of the fields of POST /containers/create that control/json/ does not read.
 * Their readers take a value of another type for a missing one, so "Memory": "512m" would mean no
 * limit. Pure. -EINVAL.
 */
int create_check_types(const json_t *body, struct error *error);
#endif
