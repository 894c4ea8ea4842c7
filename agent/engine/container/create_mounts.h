/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_ENGINE_CONTAINER_CREATE_MOUNTS_H
#define FL_AGENT_ENGINE_CONTAINER_CREATE_MOUNTS_H
#include <jansson.h>

#include "lbtables/error.h"

/* What -v, --mount, --tmpfs and VOLUME ask for in the body of POST /containers/create, as a service's Mounts. Pure. */
int create_mounts(const json_t *body, json_t *mounts, struct error *error);
#endif
