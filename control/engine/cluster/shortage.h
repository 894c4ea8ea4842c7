/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_ENGINE_CLUSTER_SHORTAGE_H
#define FL_CONTROL_ENGINE_CLUSTER_SHORTAGE_H
/*
 * Warnings about addresses, subnets, ports and ring slots that run short. They are predictions, and
 * refuse nothing: the allocator decides. Without memory, a warning is left out.
 */
#include <jansson.h>

#include "control/store/store.h"

/* Appends strings to the array. The spec names its networks by ID. service_id: NULL for a new service. */
void shortage_of_service(const struct store_view *view, const char *service_id, const Fl__ServiceSpec *spec, json_t *warnings);
/* `Warning` of a new network, a new reference; "" if there is none. */
json_t *shortage_of_network(const struct store_view *view, const Fl__NetworkSpec *spec);
/* For `docker info`: appends the services and networks that wait now, and subnets that hold a node's address. */
void shortage_of_cluster(const struct store_view *view, json_t *warnings);
#endif
