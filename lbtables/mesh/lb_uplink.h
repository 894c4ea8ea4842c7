/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_MESH_LB_UPLINK_H
#define FL_LBTABLES_MESH_LB_UPLINK_H
/*
 * The forwarding decision for frames that arrive on the uplink.
 *
 *   for a published port --> ring --> remote task: ENCAP      (stateless)
 *                                 `-> local task: DELIVER     (flow)
 *   out of our tunnel --> for a task here: DELIVER, or REENCAP on a search
 *                     `-> a reply for a client: RETURN        (stateless)
 *   all else --> PASS
 */
#include "lbtables/frontend/lb_access.h"
#include "lbtables/frontend/lb_rate.h"
#include "lbtables/mesh/lb_claim.h"
#include "lbtables/mesh/lb_task_side.h"

lb_inline bool lb_is_loopback(uint32_t addr_be)
{
	return (uint8_t)addr_be == 127;
}

/* An address that the config has no room for is known by the way in that it is. A loopback address may be a way in too,
 * but for the node's own packets alone. */
lb_cold int lb_is_own_way(struct lb_env *env, uint32_t addr_be)
{
	const struct lb_config *config;

	if (!env)
		return 0;
	config = lb_env_config(env);
	return config && !lb_is_loopback(addr_be) && !lb_is_handle(addr_be) && lb_via_find(env, config, addr_be, config->vtep_be);
}

lb_inline bool lb_is_own(struct lb_env *env, const struct lb_config *config, uint32_t addr_be)
{
#pragma GCC unroll 8
	for (int i = 0; i < LB_ADDRS_MAX; i++)
		if (config->addrs_be[i] == addr_be)
			return addr_be != 0; /* 0 marks an unused entry */
	return LB_ENV_HAIRPIN(env) || ((config->flags & LB_CONFIG_MORE_ADDRS) && lb_is_own_way(env, addr_be));
}

lb_inline void lb_verdict_init(struct lb_verdict *v)
{
	*v = (struct lb_verdict){.action = LB_PASS, .reason = LB_REASON_NOT_OURS};
}

/* RFC 1812 section 5.2.7.1: what may be fragmented is no error of its sender's. DPDK could not be sure that the kernel
 * gets it: a tap may take less than the device. The kernel segments a GSO packet on its way to the cutter. */
lb_inline bool lb_may_cut(const struct lb_ip *p)
{
	return LB_ENV_TASKS && !p->ipv6 && p->ip[0] == LB_IP_PLAIN && !(lb_load16(p->ip + LB_IP_FRAGMENT) & LB_IP_DF_BE);
}

/* Does it not fit through the tunnel to the backend, or into this node's tasks? Frames that GRO has merged are tc's, and
 * so are those that are to be cut. */
lb_inline bool lb_entry_is_too_long(uint32_t segment, bool hairpin, const struct lb_config *config,
				    const struct lb_frame *frame, const struct lb_ip *p,
				    const union lb_backend *backend, uint32_t kind,
				    struct lb_verdict *v)
{
	uint32_t mtu = config->inner_mtu;

	if (frame->length > (uint32_t)config->uplink_mtu + LB_ETH_LEN && !segment && !hairpin) {
		v->reason = LB_REASON_ENTRY_OVERSIZE;
		return true;
	}
	if (lb_is_elsewhere(kind) && lb_backend_mtu(backend) < mtu)
		mtu = lb_backend_mtu(backend);
	if (!lb_is_too_long(segment, frame, p, mtu, v))
		return false;
	if (p->total > mtu && lb_may_cut(p)) {
		v->action = LB_PASS;
		v->reason = LB_REASON_ENTRY_CUT;
		v->icmp_mtu = (uint16_t)mtu;
	}
	return true;
}

/* To the backend that was picked; 0: the ring has none. */
lb_inline void lb_entry_backend(struct lb_env *env, const struct lb_config *config,
				const struct lb_frame *frame, const struct lb_ip *p,
				struct lb_port port, uint32_t index, struct lb_verdict *v)
{
	const union lb_backend *backend = lb_env_backend(env, index);
	uint32_t kind, task = 0;

	if (!backend) {
		lb_refuse(v, LB_REASON_DROP_INTERNAL);
		return;
	}
	kind = lb_backend_kind(backend);
	/* An open connection may be another task's, whatever has become of the slot's owner: this node
	 * searches for it. */
	if (kind == LB_BACKEND_LOCAL)
		task = backend->local.task;
	else if ((!index || kind == LB_BACKEND_DOWN) && p->proto == LB_PROTO_TCP && !lb_is_opening(p))
		kind = LB_BACKEND_LOCAL;
	if (kind == LB_BACKEND_LOCAL && !LB_ENV_TASKS)
		return;
	/* Every way carries LB_MTU_MIN: short packets pay for one comparison. The node's own reach a local task whole. */
	if (frame->length > LB_MTU_MIN + LB_ETH_LEN && !(LB_ENV_HAIRPIN(env) && kind == LB_BACKEND_LOCAL) &&
	    lb_entry_is_too_long(LB_ENV_SEGMENT(env), LB_ENV_HAIRPIN(env), config, frame, p, backend, kind, v))
		return;
	if (kind == LB_BACKEND_UNRESOLVED) {
		v->reason = LB_REASON_ENTRY_UNRESOLVED;
		if (!LB_ENV_RESOLVES)
			return;
		v->unresolved = true;
		kind = LB_BACKEND_REMOTE;
	}
	/* After every way to the kernel, where tc decides again. */
	if ((port.flags & LB_PORT_SETTINGS) && lb_is_opening(p) && !lb_rate_charge(env, port.ring, p->saddr_be, 1)) {
		lb_refuse(v, LB_REASON_DROP_RATE);
		return;
	}
	lb_env_count_backend(env, index, p->total, lb_is_opening(p));
	v->backend = index;
	v->template = backend;
	v->tos = p->tos;
	if (kind == LB_BACKEND_REMOTE) {
		v->action = LB_ENCAP;
		v->reason = LB_REASON_ENTRY_REMOTE;
	} else if (kind == LB_BACKEND_LOCAL) {
		v->reason = LB_REASON_ENTRY_LOCAL;
		v->vtep_be = config->vtep_be;
		lb_to_task(env, config, frame, p, port, task, 0, false, v);
	} else {
		lb_refuse(v, LB_REASON_DROP_NO_BACKEND);
	}
}

/* Notes where the later fragments of a first one go. What is left to the kernel may go elsewhere from
 * there, and its later fragments with it. */
lb_inline void lb_entry_note(struct lb_env *env, const struct lb_ip *p, uint32_t index)
{
	const struct lb_fragment_key key = lb_fragment_key_of(p, LB_SIDE_ENTRY);
	struct lb_fragment fragment = {.backend = index, .port_be = p->dport_be};

	if (!LB_ENV_TASKS) {
		const union lb_backend *backend = lb_env_backend(env, index);

		if (backend && lb_backend_kind(backend) == LB_BACKEND_LOCAL)
			fragment.backend = LB_NO_BACKEND;
	}
	lb_env_fragment_put(env, &key, &fragment);
}

/* A later fragment for one of this node's addresses goes to the backend of its first. False: to the kernel. */
lb_inline bool lb_entry_fragment(struct lb_env *env, const struct lb_ip *p, uint32_t *index,
				 struct lb_verdict *v)
{
	const struct lb_fragment_key key = lb_fragment_key_of(p, LB_SIDE_ENTRY);
	struct lb_fragment fragment = {0};

	if (lb_env_fragment_get(env, &key, &fragment) ||
	    (!LB_ENV_TASKS && fragment.backend == LB_NO_BACKEND))
		return false;
	v->hash = p->id_be;
	*index = fragment.backend;
	return true;
}

/* All of a service's tasks drain, and its newest ring is empty: UDP goes to the slot's last owner that
 * still runs. LB_NO_BACKEND: none does. */
lb_cold uint32_t lb_entry_last_owner(struct lb_env *env, uint32_t ring_index, uint64_t hash)
{
	const struct lb_ring *ring;

	if (!env)
		return LB_NO_BACKEND;
	ring = lb_env_ring(env, ring_index);
	for (int depth = 1; depth < LB_GENERATIONS_MAX; depth++) {
		const union lb_backend *owner;
		uint32_t index, kind;

		index = ring ? LB_PEEK(ring->prev) : 0;
		ring = index ? lb_env_ring(env, index) : (const struct lb_ring *)0;
		if (!ring)
			break;
		index = lb_ring_pick(env, ring, hash);
		owner = lb_env_backend(env, index);
		kind = owner ? lb_backend_kind(owner) : (uint32_t)LB_BACKEND_NONE;
		if (kind == LB_BACKEND_LOCAL || lb_is_elsewhere(kind))
			return index;
	}
	return LB_NO_BACKEND;
}

/* The backend for a packet to a published port. False: there is none, and *v says what happens instead. */
lb_inline bool lb_entry_pick(struct lb_env *env, const struct lb_config *config, const struct lb_ip *p,
			     struct lb_port port, uint32_t *index, struct lb_verdict *v)
{
	const int refusal = lb_access_keeps_out(env, &port, p->saddr_be, p->daddr_be);
	const struct lb_ring *ring;
	uint64_t hash;

	if (refusal) {
		if (refusal != LB_REFUSE_ADDRESS)
			lb_refuse(v, LB_REASON_DROP_ACCESS);
		return false;
	}
	ring = lb_env_ring(env, port.ring);
	if (!ring) {
		lb_refuse(v, LB_REASON_DROP_INTERNAL);
		return false;
	}
	if (p->ttl <= 1) {
		lb_answer(p, LB_ICMP_TIME_EXCEEDED, 0, 0, LB_REASON_ICMP_TIME_EXCEEDED,
			  LB_REASON_DROP_TTL, v);
		return false;
	}
	hash = lb_packet_hash(env, config, p);
	v->hash = (uint32_t)hash;
	hash = lb_slot_hash(env, config, port, p->saddr_be, hash);
	*index = lb_ring_pick(env, ring, hash);
	/* TCP searches, and may end in a reset: an ICMP error would end no connection. */
	if (*index == LB_NO_BACKEND && !lb_is_opening(p))
		*index = p->proto == LB_PROTO_TCP ? 0 : lb_entry_last_owner(env, port.ring, hash);
	if (*index == LB_NO_BACKEND) {
		lb_answer(p, LB_ICMP_UNREACHABLE, LB_ICMP_PORT_UNREACHABLE, 0,
			  LB_REASON_ICMP_UNREACHABLE, LB_REASON_DROP_NO_BACKEND, v);
		return false;
	}
	if (p->fragment_first)
		lb_entry_note(env, p, *index);
	return true;
}

/* A packet for one of this node's addresses. */
lb_inline void lb_entry(struct lb_env *env, const struct lb_config *config, const struct lb_frame *frame,
			const struct lb_ip *p, struct lb_verdict *v)
{
	struct lb_port port = {0};
	uint32_t index = 0;
	bool picked;

	if (p->fragment_later) {
		picked = lb_entry_fragment(env, p, &index, v);
	} else {
		port = lb_port_read(env, lb_port_index(p->dport_be, p->proto == LB_PROTO_UDP), p->daddr_be);
		picked = port.ring && lb_entry_pick(env, config, p, port, &index, v);
	}
	if (picked)
		lb_entry_backend(env, config, frame, p, port, index, v);
}

/* A reply that comes back through the node that the client used. */
lb_inline void lb_tunnel_return(struct lb_env *env, const struct lb_config *config,
				struct lb_ip *p, const uint8_t *end, struct lb_verdict *v)
{
	const struct lb_packet6 *p6 = lb_packet6(env);

	if (p6 ? !p6->own : !lb_is_own(env, config, p->saddr_be)) {
		lb_refuse(v, LB_REASON_DROP_UNKNOWN_ENTRY);
		return;
	}
	/* The node is the client. */
	if (!LB_ENV_TASKS && (p6 ? lb_client6_flags(env) & LB_ADDRESS6_OWN : p->daddr_be == config->tunnel_be))
		return;
	if (p->proto != (p->ipv6 ? LB_PROTO_ICMP6 : LB_PROTO_ICMP) && !p->fragment_later) {
		if (lb_parse_ports(env, p, end) != LB_PARSED_OK) {
			lb_refuse(v, LB_REASON_DROP_MALFORMED);
			return;
		}
		if (!lb_port_read(env, lb_port_index(p->sport_be, p->proto == LB_PROTO_UDP), p->saddr_be).ring) {
			lb_refuse(v, LB_REASON_DROP_NO_SERVICE);
			return;
		}
	}
	v->action = LB_RETURN;
	v->reason = LB_REASON_TUNNEL_RETURN;
	v->daddr_be = p->daddr_be;
	v->strip = LB_OUTER_LEN;
}

/* RFC 6040 section 4.2, figure 4: false if the packet must be dropped. Only ECT(0) inside ECT(1)
 * and ECT inside CE change. */
lb_inline bool lb_decapsulate_ecn(struct lb_env *env, struct lb_ip *p, uint8_t outer_tos)
{
	uint8_t inner = p->tos & 3, outer = outer_tos & 3, tos;

	if (!inner)
		return outer != 3;
	if (inner == 3 || !(outer & 1) || inner == outer)
		return true;
	tos = (uint8_t)((p->tos & ~3) | outer);
	if (p->ipv6) {
		lb_rewrite_class6(lb_packet6(env), p, tos);
	} else {
		p->ip[LB_IP_TOS] = tos;
		lb_store16(p->ip + LB_IP_CHECK,
			   lb_csum_apply(lb_load16(p->ip + LB_IP_CHECK),
					 lb_diff16((uint16_t)(p->tos << 8), (uint16_t)(tos << 8))));
	}
	p->tos = tos;
	return true;
}

/* Answers another node's probe, or notes the answer to one of this node's. v->vtep_be: the sender. */
lb_inline void lb_tunnel_probe(struct lb_env *env, const struct lb_config *config, struct lb_verdict *v)
{
	const uint32_t at = lb_roster_find(env, v->vtep_be);
	const union lb_backend *node = at ? lb_env_backend(env, at) : (const union lb_backend *)0;

	if (!node) {
		lb_refuse(v, LB_REASON_DROP_UNKNOWN_NODE);
	} else if (v->search.step == LB_STEP_ANSWER) {
		lb_write_once8(&lb_roster_node(node)->heard, 1);
		if (v->search.word)
			lb_claim_note(env, v->search.word, v->search.asked);
		lb_refuse(v, LB_REASON_TUNNEL_PROBE);
	} else {
		if (v->search.word)
			v->search.asked = (uint8_t)lb_claim_of(env, v->search.origin_be);
		v->search.step = LB_STEP_ANSWER;
		v->vtep_be = config->vtep_be;
		lb_forward(env, at, true, LB_REASON_TUNNEL_PROBE, v);
	}
}

/* A client's packet out of the tunnel. via: its way in if the sender is the entry node and has taken it in at
 * the same address. */
lb_inline void lb_tunnel_request(struct lb_env *env, const struct lb_config *config,
				 const struct lb_frame *frame, struct lb_ip *p, uint32_t via,
				 struct lb_verdict *v)
{
	const enum lb_parsed parsed = lb_parse_ports(env, p, frame->end);
	struct lb_port port = {0};
	uint32_t task = 0;

	if (parsed != LB_PARSED_OK) {
		lb_refuse(v, parsed == LB_PARSED_OTHER ? LB_REASON_DROP_NO_SERVICE
						       : LB_REASON_DROP_MALFORMED);
		return;
	}
	/* A task that is not known any more is no reason to drop: the connection may be another's. */
	if (v->search.step < LB_STEP_REDIRECT)
		task = lb_index_search(env, lb_load_mac(p->ip - LB_ETH_LEN), LB_INDEX_TASK_MAC);
	else if (v->search.step == LB_STEP_REDIRECT && lb_task_runs(env, v->search.word))
		task = v->search.word;
	v->strip = LB_OUTER_LEN;
	v->tos = p->tos;
	v->reason = LB_REASON_TUNNEL_DELIVER;
	if (!p->fragment_later) {
		port = lb_port_read(env, lb_port_index(p->dport_be, p->proto == LB_PROTO_UDP), p->daddr_be);
		/* Only a search passes a node that does not know the port. */
		if (!port.ring && v->search.step == LB_STEP_FIRST) {
			lb_refuse(v, LB_REASON_DROP_NO_SERVICE);
			return;
		}
	}
	lb_to_task(env, config, frame, p, port, task, via, true, v);
}

/* The IP header of a client's packet or of a reply, in the client's family. */
lb_inline enum lb_parsed lb_parse_client_ip(struct lb_env *env, struct lb_ip *p, uint8_t *ip, const uint8_t *end,
					    uint32_t room, bool reply)
{
	return LB_ENV_IPV6(env) ? lb_parse_ip6(lb_packet6(env), p, ip, end, room, reply) : lb_parse_ip(p, ip, end, room);
}

/* A VXLAN packet for this node's VTEP. p: the outer header, without options and no fragment; then
 * the inner one (one struct for both: the stack is 512 bytes in all). */
lb_inline void lb_tunnel(struct lb_env *env, const struct lb_config *config,
			 const struct lb_frame *frame, struct lb_ip *p, struct lb_verdict *v)
{
	enum { AROUND_INNER_IP = LB_UDP_LEN + LB_VXLAN_LEN + LB_ETH_LEN };
	uint8_t *data = p->ip - LB_ETH_LEN, *eth = data + LB_OUTER_LEN;
	const uint32_t sender_be = p->saddr_be;
	const uint8_t outer_tos = p->tos;
	uint32_t udp_length, via;

	if (eth + LB_ETH_LEN + LB_IP_MIN > frame->end)
		return;
	if (!(lb_load32(data + LB_AT_VXLAN) & LB_VXLAN_FLAGS_BE) ||
	    (lb_load32(data + LB_AT_VXLAN + LB_VXLAN_VNI) & LB_VXLAN_VNI_MASK_BE) != config->vni_be ||
	    lb_load16(eth + LB_ETH_TYPE) != (LB_ENV_IPV6(env) ? LB_ETHERTYPE_IPV6_BE : LB_ETHERTYPE_IPV4_BE)) {
		v->reason = LB_REASON_TUNNEL_NOT_OURS;
		return;
	}
	if (!LB_ENV_TASKS && !lb_is_mesh_mac(eth, LB_MAC_RETURN))
		return;
	udp_length = lb_swap16(lb_load16(data + LB_AT_L4 + LB_UDP_LENGTH));
	if (udp_length != (uint32_t)p->total - LB_IP_MIN || udp_length < AROUND_INNER_IP + LB_IP_MIN ||
	    lb_parse_client_ip(env, p, eth + LB_ETH_LEN, frame->end, udp_length - AROUND_INNER_IP,
			       lb_is_mesh_mac(eth, LB_MAC_RETURN)) != LB_PARSED_OK) {
		lb_refuse(v, LB_REASON_DROP_MALFORMED);
		return;
	}
	/* VXLAN has no other proof of who sent it (RFC 7348 section 7). */
	via = lb_via_find(env, config, sender_be, sender_be);
	if (!via) {
		lb_refuse(v, LB_REASON_DROP_UNKNOWN_NODE);
		return;
	}
	if (!lb_decapsulate_ecn(env, p, outer_tos)) {
		lb_refuse(v, LB_REASON_DROP_ECN);
		return;
	}
	if (lb_is_mesh_mac(eth, LB_MAC_RETURN)) {
		lb_tunnel_return(env, config, p, frame->end, v);
		return;
	}
	v->vtep_be = lb_read_search(data, sender_be, &v->search);
	if (v->search.step == LB_STEP_PROBE || v->search.step == LB_STEP_ANSWER)
		lb_tunnel_probe(env, config, v);
	else
		lb_tunnel_request(env, config, frame, p,
				  v->vtep_be == sender_be && p->daddr_be == sender_be ? via : 0, v);
}

/* The first look: is it IPv4 for one of this node's addresses? Else it is the kernel's, for *reason. */
lb_inline bool lb_is_for_node(struct lb_env *env, const struct lb_config *config,
			      const struct lb_frame *frame, uint8_t *reason)
{
	const uint8_t *ip = frame->data + LB_ETH_LEN;

	*reason = LB_REASON_NOT_OURS;
	if (ip + LB_IP_MIN > frame->end)
		return false;
	if (frame->data[0] & 1) /* RFC 1122 section 3.2.2: no unicast for us by broadcast */
		return false;
	if (lb_load16(frame->data + LB_ETH_TYPE) != LB_ETHERTYPE_IPV4_BE) {
		if (lb_load16(frame->data + LB_ETH_TYPE) == LB_ETHERTYPE_IPV6_BE && ip[0] >> 4 == 6)
			*reason = LB_REASON_IPV6;
		return false;
	}
	return lb_is_own(env, config, lb_load32(ip + LB_IP_DADDR));
}

/* Is it a whole UDP datagram without IP options, for the tunnel's address and port? */
lb_inline bool lb_is_tunnelled(const struct lb_config *config, const struct lb_frame *frame)
{
	const uint8_t *ip = frame->data + LB_AT_IP;

	return frame->data + LB_AT_VXLAN <= frame->end && ip[LB_IP_PROTO] == LB_PROTO_UDP &&
	       lb_load16(frame->data + LB_AT_L4 + LB_L4_DPORT) == config->vxlan_port_be &&
	       ip[0] == LB_IP_PLAIN && lb_load32(ip + LB_IP_DADDR) == config->tunnel_be &&
	       !(lb_load16(ip + LB_IP_FRAGMENT) & (LB_IP_MF_BE | LB_IP_OFFSET_BE));
}

/* The decision up to the first flow lookup. frame->data is the outermost Ethernet header. tunnelled:
 * lb_is_tunnelled, which BPF passes as a constant, so that each of its two copies needs less stack. */
lb_inline void lb_uplink_begin(struct lb_env *env, const struct lb_config *config,
			       const struct lb_frame *frame, bool tunnelled, struct lb_verdict *v)
{
	struct lb_ip p;

	lb_verdict_init(v);
	if (!lb_is_for_node(env, config, frame, &v->reason))
		return;
	/* What is malformed here is the kernel's to drop and count. */
	if (lb_parse_ip(&p, frame->data + LB_AT_IP, frame->end, frame->length - LB_ETH_LEN) !=
		LB_PARSED_OK ||
	    lb_parse_l4(&p, frame->end) != LB_PARSED_OK)
		return;
	if (tunnelled)
		lb_tunnel(env, config, frame, &p, v);
	else if (p.dport_be != config->vxlan_port_be || p.proto != LB_PROTO_UDP || p.icmp ||
		 p.daddr_be != config->tunnel_be || p.fragment_later)
		lb_entry(env, config, frame, &p, v);
}

/* The rest of the decision, on the same frame, after LB_MISS and lb_arrive. */
lb_inline void lb_uplink_end(struct lb_env *env, const struct lb_frame *frame, struct lb_verdict *v)
{
	const struct lb_arrival *a = lb_env_arrival(env);
	const uint32_t at = a && a->tunnel ? LB_OUTER_LEN + LB_ETH_LEN : LB_ETH_LEN;
	struct lb_ip p;

	lb_verdict_init(v);
	if (!a || lb_parse_client_ip(env, &p, frame->data + at, frame->end, frame->length - at, false) != LB_PARSED_OK ||
	    lb_parse_ports(env, &p, frame->end) != LB_PARSED_OK)
		lb_refuse(v, LB_REASON_DROP_INTERNAL);
	else
		lb_task_side_end(env, a, &p, frame->end, v);
	if (!LB_ENV_RESOLVES && a && v->action == LB_PASS)
		lb_rate_refund(env, a);
}

/* The whole decision. BPF calls its three parts side by side, so that their stacks do not add up. */
lb_inline void lb_uplink(struct lb_env *env, const struct lb_frame *frame, struct lb_verdict *v)
{
	const struct lb_config *config = lb_env_config(env);

	lb_verdict_init(v);
	if (config)
		lb_uplink_begin(env, config, frame, lb_is_tunnelled(config, frame), v);
	if (!LB_ENV_TASKS || v->action != LB_MISS)
		return;
	lb_arrive(env, (LB_ENV_HOOK *)(uintptr_t)frame);
	lb_uplink_end(env, frame, v);
}
#endif
