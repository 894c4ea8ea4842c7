/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_STORE_BALANCING_H
#define FL_CONTROL_STORE_BALANCING_H
/*
 * The balancing options (lbtables/rules/balancing.h) in the store's labels, and the nodes that know them. Pure.
 *
 * No node of a cluster lacks an option that is in use: the API refuses the option while there is such a
 * node, and the leader refuses such a node while the option is in use.
 */
#include "control/store/store.h"
#include "lbtables/rules/balancing.h"

/* spec may be NULL. Skips invalid labels, which an early release stored unchecked. */
struct balancing service_balancing(const Fl__ServiceSpec *spec);
/* The same with the addresses and families that the allocator has granted, which follow the label once they are free. */
struct balancing service_balancing_in_force(const Fl__Service *service);
/* The families of ports that name none, as dp_mesh.families; 0: IPv4 alone. cluster may be NULL. */
uint8_t cluster_families(const Fl__Cluster *cluster);
/* The service of exactly this name, as canary-of means it; NULL: there is none. */
const Fl__Service *service_named(const struct store_view *view, const char *name);
/* Of the node's tasks; 1 without a valid label. spec may be NULL. */
uint16_t node_weight(const Fl__NodeSpec *spec);

/* Whether a node may get these labels. -EINVAL. */
int balancing_check_node_labels(const struct store_view *view, const Fl__NodeSpec *spec, struct error *error);
/* Whether the cluster may get these labels. view NULL: it is being founded. -EINVAL. */
int balancing_check_cluster_labels(const struct store_view *view, const Fl__ClusterSpec *spec, struct error *error);
/* Whether all nodes know the options. Nodes that are down count, because they may return. -EINVAL. */
int balancing_check_nodes(const struct store_view *view, const struct balancing *options, struct error *error);
/* The same for the service's servers, for its denied clients, and for IPv6 addresses in its allow list. */
int balancing_check_allowed(const struct store_view *view, const Fl__ServiceSpec *spec, struct error *error);
/* Whether a node that joins or returns knows all options in use. description may be NULL. -EINVAL. */
int balancing_admit_node(const struct store_view *view, const Fl__NodeDescription *description, struct error *error);
/* -EINVAL: some node reports a lower feature level than the label needs. */
int balancing_check_level(const struct store_view *view, uint32_t level, const char *label, struct error *error);
/* -EINVAL: some node is too old for a network with IPv6. While one exists, balancing_admit_node refuses such nodes. */
int balancing_check_ipv6_network(const struct store_view *view, struct error *error);
#endif
