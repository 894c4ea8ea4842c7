/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_ENGINE_CONTAINER_CREATE_ORDER_H
#define FL_AGENT_ENGINE_CONTAINER_CREATE_ORDER_H
/*
 * The body of POST /containers/create (docker run) as a task that a node gives itself (agent/worker/standalone.h). Pure.
 *
 * Most of it has another place in a service's spec, and is moved there; json/ then reads it as that of `docker service
 * create`. What this node cannot do is refused by the name of its option: nothing is passed over.
 */
#include "control/json/map.h"
#include "lbtables/error.h"

#include "control/proto/objects.pb-c.h"

struct create_input {
	const json_t *body;
	const char *id, *name;
	const json_t *image; /* its "Config" */
};

/* -EINVAL: it contradicts itself, or is not supported. *warnings: a new list of texts. */
int create_order(const struct json_map *map, const struct create_input *input, Fl__Task **out,
		 json_t **warnings, struct error *error);

/* The network that it names; NULL: one that each node has (bridge, host, none). Borrowed from the body. */
const char *create_order_network(const json_t *body);
#endif
