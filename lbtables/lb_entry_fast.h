/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_LB_ENTRY_FAST_H
#define FL_LBTABLES_LB_ENTRY_FAST_H
/*
 * lb_uplink for the packet that there is most of: TCP or UDP, whole, without IP options, of a published
 * port, for a remote task whose next hop is known. Says what lb_uplink says, or nothing, with half of the
 * instructions, because what cannot be with such a packet is not carried along. Targets that count cycles
 * ask it first; the differential tests hold it to lb_uplink.
 *
 * It is made of two halves, between which a target may do something else while the slot comes from memory.
 */
#include "lbtables/lb_uplink.h"

/* What lb_verdict would say of an LB_ENCAP with LB_REASON_ENTRY_REMOTE. */
struct lb_fast {
	const struct lb_ring *ring; /* NULL: not such a packet; all but foreign is undefined */
	const union lb_backend *template; /* the like, after the second half */
	uint32_t task; /* then, without a template: of this node, for lb_task_fast_here; 0: none */
	bool foreign; /* lb_uplink would leave it to the kernel, as LB_REASON_NOT_OURS */
	uint32_t slot;
	uint32_t backend;
	uint32_t hash;
	uint16_t total;
	uint8_t tos;
	bool opening;
};

/* Of a frame that lb_is_for_node. Nothing is counted or written. Locals are as wide as registers: narrow ones that are
 * spilled and read back wider wait until the store has left the core, some 15 cycles a packet. */
lb_inline void lb_entry_fast_slot(struct lb_env *env, const struct lb_config *config,
				  const struct lb_frame *frame, struct lb_fast *out)
{
	const uint8_t *p = frame->data;
	uint32_t head, total, room, proto, ports, port_index;
	const struct lb_port *port;
	const struct lb_ring *ring;
	uint64_t addrs, hash, word;

	out->ring = (const struct lb_ring *)0;
	out->foreign = false;
	if (p + LB_ETH_LEN + LB_IP_MIN + LB_TCP_MIN > frame->end)
		return;
	head = lb_load32(p + 12); /* type; version and header length; TOS */
	if ((head & 0xffffff) != (LB_ETHERTYPE_IPV4_BE | 0x45 << 16))
		return;
	addrs = ((const struct lb_u64 *)(p + 26))->v;
	if ((lb_load16(p + 20) & LB_BE16(0x3fff)) || p[22] <= 1)
		return;
	total = lb_swap16(lb_load16(p + 16));
	if (total < LB_IP_MIN || total + LB_ETH_LEN > frame->length ||
	    frame->length > (uint32_t)config->inner_mtu + LB_ETH_LEN)
		return;
	room = total - LB_IP_MIN;
	ports = lb_load32(p + 34);
	port_index = LB_BE32(ports) & 0xffff;
	proto = p[23];
	if (proto == LB_PROTO_TCP) {
		uint32_t offset = (uint32_t)(p[46] >> 4) * 4;

		if (offset < LB_TCP_MIN || offset > room)
			return;
		out->opening = (p[47] & (LB_TCP_SYN | LB_TCP_ACK | LB_TCP_RST)) == LB_TCP_SYN;
	} else if (proto == LB_PROTO_UDP) {
		uint32_t length = lb_swap16(lb_load16(p + 38));

		if (length < LB_UDP_LEN || length > room || ports >> 16 == config->vxlan_port_be)
			return;
		port_index |= 1U << 16;
		out->opening = false;
	} else {
		return;
	}
	port = lb_env_port(env, port_index);
	if (!port)
		return;
	word = lb_read_once((const uint64_t *)port);
	if (__builtin_expect(lb_port_is_list(word), 0))
		word = lb_frontend_find(env, word, (uint32_t)(addrs >> 32));
	if (!(uint32_t)word) {
		out->foreign = true;
		return;
	}
	hash = lb_flow_hash_words(config->key, addrs << 32 | addrs >> 32,
				  (uint64_t)proto << 32 | (ports << 16 | ports >> 16));
	out->hash = (uint32_t)hash;
	if (word >> 51) { /* access rules or LB_PORT_SETTINGS */
		const struct lb_port options = {.ring = (uint32_t)word, .flags = word >> 48 & 15};

		if (out->opening && lb_rate_is_limited(env, options.ring))
			return;
		if (word >> 52 &&
		    lb_access_refuses(env, (uint32_t)(word >> 52), (uint32_t)addrs, (uint32_t)(addrs >> 32)))
			return;
		hash = lb_slot_hash(env, config, options, (uint32_t)addrs, hash);
	}
	ring = lb_env_ring(env, (uint32_t)word);
	if (!ring || !ring->size)
		return;
	out->ring = ring;
	out->slot = ring->slots + lb_ring_slot(hash, ring->size);
	out->total = (uint16_t)total;
	out->tos = (uint8_t)(head >> 24);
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
