/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/mesh/encryption.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lbtables/packet/lb_encryption.h"

struct dp_keys tunnel_keys_read(Fl__TunnelKey *const *list, size_t count)
{
	struct dp_keys keys = {0};

	for (size_t i = 0; i < count; i++) {
		struct dp_key *key = &keys.slot[dp_key_slot(list[i]->epoch)];

		if (!list[i]->epoch || list[i]->public_key.len != DP_KEY_SIZE)
			continue;
		key->epoch = list[i]->epoch;
		key->idle = list[i]->idle != 0;
		memcpy(key->public_key, list[i]->public_key.data, DP_KEY_SIZE);
	}
	return keys;
}

size_t tunnel_keys_write(const struct dp_keys *keys, struct tunnel_keys_message *out)
{
	size_t count = 0;

	for (const struct dp_key *key = keys->slot; key < keys->slot + DP_KEY_SLOTS; key++) {
		Fl__TunnelKey *item = &out->items[count];

		if (!key->epoch)
			continue;
		fl__tunnel_key__init(item);
		item->has_epoch = item->has_public_key = true;
		item->epoch = key->epoch;
		item->public_key = (ProtobufCBinaryData){DP_KEY_SIZE, (uint8_t *)(uintptr_t)key->public_key};
		item->has_idle = item->idle = key->idle != 0;
		out->list[count++] = item;
	}
	return count;
}

/* Ended tasks count: the node keeps its key for their successors. */
static size_t count_links(const struct mesh_self *self)
{
	size_t count = 0;

	for (const struct mesh_local *task = self->tasks; task < self->tasks + self->task_count; task++)
		for (size_t i = 0; i < task->link_count; i++)
			count += task->links[i].encrypted;
	return count;
}

/* Ended tasks do not count: a plain network may have their VNI by now. */
static void add_networks(const struct mesh_self *self, struct mesh_encryption *out)
{
	for (size_t t = 0; t < self->task_count; t++)
		for (size_t i = 0; !self->tasks[t].ended && i < self->tasks[t].link_count; i++)
			if (self->tasks[t].links[i].encrypted)
				out->networks[out->dp.network_count++] =
				    (struct dp_encrypted_network){self->tasks[t].links[i].vni, self->tasks[t].links[i].gateway};
}

/* By VTEP; of a machine that has joined again, its live entry first. */
static int compare_peers(const void *a, const void *b)
{
	const struct dp_key_peer *x = a, *y = b;

	if (x->vtep.s_addr != y->vtep.s_addr)
		return x->vtep.s_addr < y->vtep.s_addr ? -1 : 1;
	return x->down != y->down ? x->down - y->down : memcmp(&x->keys, &y->keys, sizeof(x->keys));
}

static void add_peers(const struct mesh_state *state, const struct mesh_self *self, struct mesh_encryption *out)
{
	size_t count = 0;

	for (size_t i = 0; i < state->nodes.count; i++) {
		const Fl__MeshNode *node = mesh_state_node_at(state, i);

		if (node->vtep != self->vtep.s_addr && strcmp(node->id, self->node_id) != 0)
			out->peers[count++] =
			    (struct dp_key_peer){{node->vtep}, node->down, tunnel_keys_read(node->keys, node->n_keys)};
	}
	qsort(out->peers, count, sizeof(*out->peers), compare_peers);
	for (size_t i = 0, last = 0; i < count; i++) {
		const struct dp_key_peer peer = out->peers[i];

		if (peer.vtep.s_addr != last && dp_keys_newest(&peer.keys))
			out->peers[out->dp.peer_count++] = peer;
		last = peer.vtep.s_addr;
	}
}

static int add_entry_address(struct dp_plan *plan)
{
	const struct in_addr entry = {LB_ENTRY_ADDRESS_BE};

	dp_plan_add_address(plan, entry);
	for (uint32_t i = 0; i < plan->dp.peer_count; i++)
		dp_plan_add_via(plan, entry, plan->dp.peers[i]);
	return plan->failed ? -ENOMEM : 0;
}

int mesh_encryption_plan(const struct mesh_state *state, const struct mesh_self *self, struct dp_plan *plan,
			 struct mesh_encryption *out)
{
	const bool ingress = state->vni && state->vni == state->encryption.ingress_vni;
	const size_t links = self->task_count ? count_links(self) : 0;

	*out = (struct mesh_encryption){0};
	if (!ingress && !links)
		return 0;
	out->networks = calloc(links + 1, sizeof(*out->networks));
	out->peers = calloc(state->nodes.count + 1, sizeof(*out->peers));
	if (!out->networks || !out->peers) {
		mesh_encryption_free(out);
		return -ENOMEM;
	}
	out->dp = (struct dp_encryption){
	    .ingress = ingress, .networks = out->networks, .peers = out->peers, .rotation = state->encryption.rotation};
	add_networks(self, out);
	add_peers(state, self, out);
	plan->dp.encryption = &out->dp;
	/* A direct reply would leave the backend's node in the clear. */
	for (uint32_t i = 0; ingress && i < plan->dp.service_count; i++)
		plan->services[i].balancing.dsr = 0;
	return ingress ? add_entry_address(plan) : 0;
}

void mesh_encryption_free(struct mesh_encryption *encryption)
{
	free(encryption->networks);
	free(encryption->peers);
	*encryption = (struct mesh_encryption){0};
}

bool mesh_encryption_is_published(const struct mesh_state *state, const char *node_id, const struct dp_keys *keys)
{
	const Fl__MeshNode *node = node_id ? mesh_state_node(state, node_id) : NULL;
	const struct dp_keys told = node ? tunnel_keys_read(node->keys, node->n_keys) : (struct dp_keys){0};
	const unsigned int slot = dp_key_slot(dp_keys_newest(keys));

	return keys->slot[slot].epoch && !memcmp(told.slot[slot].public_key, keys->slot[slot].public_key, DP_KEY_SIZE);
}
