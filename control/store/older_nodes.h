/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_STORE_OLDER_NODES_H
#define FL_CONTROL_STORE_OLDER_NODES_H
/*
 * The refusal of a setting that some nodes are too old for. It names them all: the store learns of an upgrade only
 * after the node's restart, so the first may not be the one to upgrade.
 */
#include "control/store/store.h"
#include "lbtables/error.h"

struct older_nodes {
	struct error *error; /* may be NULL */
	unsigned int count;
};

/* Its hostname, or else its ID. */
const char *node_name_of(const Fl__Node *node);
/* The first node's message reads "SETTING: node NAME runs an older release LACK", and then the cure. */
void older_nodes_add(struct older_nodes *older, const Fl__Node *node, const char *setting, const char *lack);
/* -EINVAL if a node was added, else 0. */
int older_nodes_verdict(const struct older_nodes *older);
#endif
