/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_STORE_ENCRYPTION_H
#define FL_CONTROL_STORE_ENCRYPTION_H
/*
 * Encrypted networks in the store. Pure.
 *
 * A node of an older release would run such a network in the clear. So the API refuses the network while there is such a
 * node, and the leader refuses such a node while there is such a network.
 */
#include "control/store/store.h"
#include "lbtables/error.h"

/* Whether all nodes know encryption. Nodes that are down count, because they may return. -EINVAL. */
int encryption_check_nodes(const struct store_view *view, struct error *error);
/* Whether a node may join or return. description may be NULL. -EINVAL. */
int encryption_admit_node(const struct store_view *view, const Fl__NodeDescription *description, struct error *error);
#endif
