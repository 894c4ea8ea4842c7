/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_MESH_LB_RING_H
#define FL_LBTABLES_MESH_LB_RING_H
/* From a published port and a flow's hash to a backend. */
#include "lbtables/frontend/lb_client6.h"
#include "lbtables/mesh/lb_backend.h"
#include "lbtables/lb_env.h"
#include "lbtables/frontend/lb_frontend.h"
#include "lbtables/packet/lb_hash.h"

enum { LB_NO_BACKEND = 0xffffffffU };

/* On another node. A backend whose next hop is not known counts too: the kernel finds the way. */
lb_inline bool lb_is_elsewhere(uint32_t kind)
{
	return kind == LB_BACKEND_REMOTE || kind == LB_BACKEND_UNRESOLVED;
}

/* The hash that picks a client's slot: of its masked address, or with prefix 0 the flow's. */
lb_inline uint64_t lb_source_hash(const struct lb_config *config, uint32_t prefix, uint32_t saddr_be,
				  uint64_t flow_hash)
{
	return prefix ? lb_flow_hash_words(config->key, saddr_be & lb_prefix_mask_be(prefix), 0) : flow_hash;
}

/* The same in either family, with the IPv6 prefix of that ring. */
lb_inline uint64_t lb_ring_source_hash(struct lb_env *env, const struct lb_config *config, uint32_t ring, uint32_t prefix,
				       uint32_t saddr_be, uint64_t flow_hash)
{
	return prefix ? lb_source_hash(config, 32, lb_source_key(env, ring, prefix, saddr_be), 0) : flow_hash;
}

/* The same by a port's settings. */
lb_inline uint64_t lb_slot_hash(struct lb_env *env, const struct lb_config *config, struct lb_port port,
				uint32_t saddr_be, uint64_t flow_hash)
{
	const struct lb_settings *settings;

	if (!(port.flags & LB_PORT_SETTINGS))
		return flow_hash;
	settings = lb_env_settings(env, port.ring);
	return lb_ring_source_hash(env, config, port.ring, settings ? LB_PEEK(settings->source_prefix) : 0, saddr_be, flow_hash);
}

/* Index of the backend that owns a hash in a ring. */
lb_inline uint32_t lb_ring_pick(struct lb_env *env, const struct lb_ring *ring, uint64_t hash)
{
	uint32_t ordinal;

	if (!ring->size)
		return LB_NO_BACKEND;
	ordinal = lb_env_slot(env, ring->slots + lb_ring_slot(hash, ring->size));
	return ordinal < ring->backend_count ? ring->backends + ordinal : LB_NO_BACKEND;
}

#endif
