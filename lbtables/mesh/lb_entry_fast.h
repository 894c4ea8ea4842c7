/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_MESH_LB_ENTRY_FAST_H
#define FL_LBTABLES_MESH_LB_ENTRY_FAST_H
/*
 * lb_uplink for the packet that there is most of: TCP or UDP, whole, without IP options, of a published
 * port, for a remote task whose next hop is known. Says what lb_uplink says, or nothing, with half of the
 * instructions, because what cannot be with such a packet is not carried along. Targets that count cycles
 * ask it first; the differential tests hold it to lb_uplink.
 *
 * It is made of two halves, between which a target may do something else while the slot comes from memory.
 */
#include "lbtables/mesh/lb_uplink.h"

/* What lb_verdict would say of an LB_ENCAP with LB_REASON_ENTRY_REMOTE. */
struct lb_fast {
	const struct lb_ring *ring;       /* NULL: not such a packet; all but foreign and limited is undefined */
	const union lb_backend *template; /* the like, after the second half */
	uint32_t task; /* then, without a template: of this node, for lb_task_fast_here; 0: none */
	bool foreign; /* lb_uplink would leave it to the kernel, as LB_REASON_NOT_OURS */
	bool limited; /* a SYN under a rate limit: for a target that calls lb_rate_charge itself */
	uint32_t ring_index;
	uint32_t slot;
	uint32_t backend;
	uint32_t hash;
	uint16_t total;
	uint8_t tos;
	bool opening;
};

lb_inline bool lb_entry_fast_is_opening(const uint8_t *p)
{
	return p[LB_AT_IP + LB_IP_PROTO] == LB_PROTO_TCP &&
	       (p[LB_AT_L4 + LB_TCP_FLAGS] & (LB_TCP_SYN | LB_TCP_ACK | LB_TCP_RST)) == LB_TCP_SYN;
}

/* Sets total, tos and opening. A target that is short of registers calls it again instead of keeping them. */
lb_inline void lb_entry_fast_describe(const uint8_t *p, struct lb_fast *out)
{
	out->total = lb_swap16(lb_load16(p + LB_AT_IP + LB_IP_TOTAL));
	out->tos = p[LB_AT_IP + LB_IP_TOS];
	out->opening = lb_entry_fast_is_opening(p);
}

/* The index of the packet's port; LB_PORTS_MAX: the fast path is not for this packet. Locals are as wide as registers:
 * narrow ones that are spilled and read back wider wait until the store has left the core, some 15 cycles a packet. */
lb_inline uint32_t lb_entry_fast_port(const struct lb_config *config, const struct lb_frame *frame)
{
	const uint8_t *p = frame->data;
	const uint32_t total = lb_swap16(lb_load16(p + 16)), dport_be = lb_load16(p + 36);
	uint32_t length;

	if ((lb_load32(p + 12) & 0xffffff) != (LB_ETHERTYPE_IPV4_BE | LB_IP_PLAIN << 16) ||
	    (lb_load16(p + 20) & LB_BE16(0x3fff)) || p[22] <= 1 || total + LB_ETH_LEN > frame->length ||
	    frame->length > (uint32_t)config->inner_mtu + LB_ETH_LEN)
		return LB_PORTS_MAX;
	if (p[23] == LB_PROTO_TCP) {
		length = (uint32_t)(p[46] >> 4) * 4;
		return length < LB_TCP_MIN || length + LB_IP_MIN > total ? LB_PORTS_MAX : lb_port_index((uint16_t)dport_be, false);
	}
	length = lb_swap16(lb_load16(p + 38));
	if (p[23] != LB_PROTO_UDP || length < LB_UDP_LEN || length + LB_IP_MIN > total || dport_be == config->vxlan_port_be)
		return LB_PORTS_MAX;
	return lb_port_index((uint16_t)dport_be, true);
}

enum { LB_FAST_REFUSED = -1, LB_FAST_LIMITED = -2 };

/* For a port with access rules or settings: the upper half of the hash that picks the slot, or one of the above. */
lb_cold int64_t lb_entry_fast_options(struct lb_env *env, uint64_t word, uint64_t addrs, uint64_t hash, uint32_t opening)
{
	const struct lb_config *config = env ? lb_env_config(env) : (const struct lb_config *)0;
	const struct lb_port options = {.ring = (uint32_t)word, .flags = word >> 48 & 15};

	if (config && opening && lb_rate_is_limited(env, options.ring))
		return LB_FAST_LIMITED;
	if (!config || (word >> 52 && lb_access_refuses(env, (uint32_t)(word >> 52), (uint32_t)addrs, (uint32_t)(addrs >> 32))))
		return LB_FAST_REFUSED;
	return (int64_t)(lb_slot_hash(env, config, options, (uint32_t)addrs, hash) >> 32);
}

/* Of a frame that lb_is_for_node. Nothing is counted or written. Fields are loaded where they are needed, because BPF
 * keeps only four registers across a lookup. charges: the caller applies the rate limit. */
lb_inline void lb_entry_fast_find(struct lb_env *env, const struct lb_config *config, const struct lb_frame *frame, bool charges,
				  struct lb_fast *out)
{
	const uint8_t *p = frame->data;
	const struct lb_port *port;
	const struct lb_ring *ring;
	uint64_t addrs, hash, word;
	uint32_t index, ports;

	out->ring = (const struct lb_ring *)0;
	out->foreign = out->limited = false;
	if (p + LB_ETH_LEN + LB_IP_MIN + LB_TCP_MIN > frame->end)
		return;
	index = lb_entry_fast_port(config, frame);
	port = index < LB_PORTS_MAX ? lb_env_port(env, index) : (const struct lb_port *)0;
	if (!port)
		return;
	word = lb_read_once((const uint64_t *)port);
	if (__builtin_expect(!(uint32_t)word, 0)) {
		if (word)
			word = lb_frontend_find(env, word, lb_load32(p + 30),
						lb_swap16(lb_load16(p + LB_ETH_LEN + LB_IP_MIN + LB_L4_DPORT)));
		out->foreign = !(uint32_t)word;
		if (out->foreign)
			return;
	}
	addrs = ((const struct lb_u64 *)(p + 26))->v;
	ports = lb_load32(p + 34);
	hash = lb_flow_hash_words(config->key, addrs << 32 | addrs >> 32, (uint64_t)p[23] << 32 | (ports << 16 | ports >> 16));
	out->hash = (uint32_t)hash;
	if (charges && word >> 51 == 1) { /* LB_PORT_SETTINGS alone: no call is needed */
		hash = lb_slot_hash(env, config, (struct lb_port){.ring = (uint32_t)word, .flags = LB_PORT_SETTINGS},
				    (uint32_t)addrs, hash);
	} else if (__builtin_expect(word >> 51 != 0, 0)) { /* access rules or LB_PORT_SETTINGS */
		hash = (uint64_t)lb_entry_fast_options(env, word, addrs, hash, !charges && lb_entry_fast_is_opening(p));
		out->limited = (int64_t)hash == LB_FAST_LIMITED;
		if ((int64_t)hash < 0)
			return;
		hash <<= 32;
	}
	ring = lb_env_ring(env, (uint32_t)word);
	if (!ring || !ring->size)
		return;
	out->ring = ring;
	out->ring_index = (uint32_t)word;
	out->slot = ring->slots + lb_ring_slot(hash, ring->size);
	lb_entry_fast_describe(p, out);
}

lb_inline void lb_entry_fast_slot(struct lb_env *env, const struct lb_config *config, const struct lb_frame *frame,
				  struct lb_fast *out)
{
	lb_entry_fast_find(env, config, frame, false, out);
}

/* Of what has a ring: whose its slot is. length: the frame's. */
lb_inline void lb_entry_fast_backend(struct lb_env *env, uint32_t length, struct lb_fast *out)
{
	const uint32_t ordinal = lb_env_slot(env, out->slot);
	const union lb_backend *backend;
	uint32_t kind;

	out->template = (const union lb_backend *)0;
	out->task = 0;
	if (ordinal >= out->ring->backend_count)
		return;
	out->backend = out->ring->backends + ordinal;
	backend = lb_env_backend(env, out->backend);
	if (!backend)
		return;
	kind = lb_backend_kind(backend);
	if (kind == LB_BACKEND_REMOTE && length <= lb_backend_mtu(backend) + LB_ETH_LEN)
		out->template = backend;
	else if (LB_ENV_TASKS && kind == LB_BACKEND_LOCAL)
		out->task = backend->local.task;
}

lb_inline void lb_entry_fast(struct lb_env *env, const struct lb_config *config,
			     const struct lb_frame *frame, struct lb_fast *out)
{
	lb_entry_fast_slot(env, config, frame, out);
	if (out->ring) {
		lb_entry_fast_backend(env, frame->length, out);
	} else {
		out->template = (const union lb_backend *)0;
		out->task = 0;
	}
}

/* As lb_write_outer, into the LB_OUTER_LEN bytes that were made before a frame of that length. */
lb_inline void lb_write_fast(uint8_t *p, const struct lb_fast *fast, uint32_t length)
{
	lb_copy_template(p, fast->template);
	lb_store16(p + 12, LB_ETHERTYPE_IPV4_BE);
	lb_patch_outer(p, length, fast->tos, fast->hash);
}
#endif
