/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_MESH_NODE_NAMES_H
#define FL_AGENT_MESH_NODE_NAMES_H
/* Gives the log the names of a cluster's nodes. */
#include "agent/mesh/state.h"

/* After the state has taken the update. */
void mesh_node_names_follow(const struct mesh_state *state, const Fl__MeshUpdate *update);
#endif
