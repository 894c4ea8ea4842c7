/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_MESH_ENCRYPTION_H
#define FL_AGENT_MESH_ENCRYPTION_H
/* The nodes' public keys in messages, and the part of a plan that concerns encrypted networks. Pure. */
#include "agent/mesh/plan.h"

/* Skips keys that are malformed. */
struct dp_keys tunnel_keys_read(Fl__TunnelKey *const *list, size_t count);

struct tunnel_keys_message {
	Fl__TunnelKey items[DP_KEY_SLOTS], *list[DP_KEY_SLOTS];
};
/* Returns the length of out->list, which borrows from keys. */
size_t tunnel_keys_write(const struct dp_keys *keys, struct tunnel_keys_message *out);

struct mesh_encryption {
	struct dp_encryption dp;
	struct dp_encrypted_network *networks;
	struct dp_key_peer *peers;
};

/* Sets plan->dp.encryption, if this node takes part in an encrypted network. *out must outlive the plan. -ENOMEM. */
int mesh_encryption_plan(const struct mesh_state *state, const struct mesh_self *self, struct dp_plan *plan,
			 struct mesh_encryption *out);
void mesh_encryption_free(struct mesh_encryption *encryption);
/* Whether the leader's mesh has the newest of the node's keys. */
bool mesh_encryption_is_published(const struct mesh_state *state, const char *node_id, const struct dp_keys *keys);
#endif
