/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_ENGINE_CONTAINER_NETWORKS_H
#define FL_AGENT_ENGINE_CONTAINER_NETWORKS_H
/* The networks of a task's container, for local_options.networks. */
#include "agent/worker/worker.h"

/* {"ingress": {"NetworkID", "IPAddress", ...}}, a new reference; {} for one that is no task's.
 * bridge_id: of the node's own network, for those on none of the cluster's. */
json_t *container_networks(const struct worker *worker, const struct container_view *container,
			   const char *bridge_id);
/* The ports of the node that are its own, as GET /containers/json has them: for
 * local_options.ports. */
json_t *container_ports(const struct worker *worker, const struct container_view *container);
/* Running containers of tasks on the node's own network "bridge", as `docker network inspect` has
 * them; a new reference. gateway: those on the cluster's networks that have a way out, which dockerd
 * gives them by its network "docker_gwbridge". */
json_t *container_networks_bridge(struct worker *worker, bool gateway);
/* The same of a network of the cluster. */
json_t *container_networks_on(struct worker *worker, const char *network_id);
#endif
