/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_ENGINE_CONTAINER_CREATE_SUPPORT_H
#define FL_AGENT_ENGINE_CONTAINER_CREATE_SUPPORT_H
/* What of POST /containers/create this node can do. Pure. */
#include <jansson.h>
#include <stdbool.h>

#include "lbtables/error.h"

/* null, false, 0, "", and lists and objects of these: clients send all that there is. */
bool create_is_empty(const json_t *value);

/* -EINVAL: something is asked for that is not done, by the name of docker's option. */
int create_check_support(const json_t *body, struct error *error);

/* Whether a member of EndpointsConfig belongs to the network that NetworkMode names. */
bool create_is_endpoint_of(const char *network, const char *name, const json_t *endpoint);

/* --security-opt, as a service's Privileges. */
int create_privileges(const json_t *host, json_t *privileges, struct error *error);
#endif
