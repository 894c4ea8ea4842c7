/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_FRONTEND_LB_HAIRPIN_H
#define FL_LBTABLES_FRONTEND_LB_HAIRPIN_H
/*
 * Hairpin NAT: UDP from the node and its tasks to the node's own published ports. A UDP socket outlives backends and may
 * have many peers, so each datagram takes the entry path, with the node as its client. So does TCP to a service
 * with LB_POOL_NEEDS_FLOWS.
 *
 *   client:port --> 127.0.0.1, an own address or a stand-in (lb_socket.h)    on the loopback interface
 *   node:slot   --> frontend                                                 in the entry path
 *
 * A slot remembers the client for the replies. It does not name a backend, so it never goes stale.
 */
#include "lbtables/director/lb_dial_server.h"
#include "lbtables/director/lb_direct_write.h"

lb_inline struct lb_hairpin *lb_env_hairpin(struct lb_env *env, uint32_t slot);
lb_inline bool lb_env_directs(struct lb_env *env); /* has the node the director's tables? */

/* The address that a destination stands for; 0: none of this node's. */
lb_inline uint32_t lb_hairpin_asked(struct lb_env *env, const struct lb_config *config, uint32_t daddr_be)
{
	const struct lb_via *via;

	if (!lb_is_stand_in(daddr_be))
		return daddr_be;
	if (daddr_be == LB_STAND_IN_BE) /* a task's gateway */
		return config->tunnel_be;
	via = lb_env_via(env, lb_stand_in_via(daddr_be));
	return via && via->vtep_be == config->vtep_be && !lb_is_loopback(via->addr_be) ? via->addr_be : 0;
}

/* The destination in the entry path. Other nodes know no loopback address, so only a frontend that has one keeps it. */
lb_cold uint32_t lb_hairpin_frontend(struct lb_env *env, uint32_t daddr_be, uint32_t port_be, uint32_t udp)
{
	const struct lb_config *config = env ? lb_env_config(env) : (const struct lb_config *)0;
	uint32_t asked_be;
	uint64_t word;

	if (!config)
		return 0;
	asked_be = lb_hairpin_asked(env, config, daddr_be);
	if (!lb_is_loopback(asked_be))
		return asked_be;
	word = lb_port_word(env, lb_port_index((uint16_t)port_be, udp));
	return lb_port_is_list(word) && lb_frontend_search(env, word, asked_be) != lb_frontend_search(env, word, config->vtep_be)
		   ? asked_be
		   : config->vtep_be;
}

enum lb_hairpin_verdict { LB_HAIRPIN_LEAVE, LB_HAIRPIN_TAKE, LB_HAIRPIN_DENY };

/* Does TCP take the hairpin at this port? A connection that is not new keeps its way when the service's keys change. */
lb_cold int lb_hairpin_takes_tcp(struct lb_env *env, uint32_t daddr_be, uint32_t port_be, uint32_t is_new)
{
	const uint32_t index = lb_port_index((uint16_t)port_be, false);
	struct lb_port port;

	if (!env || !lb_port_word(env, index))
		return 0;
	port = lb_port_read(env, index, lb_hairpin_frontend(env, daddr_be, port_be, false));
	if (!is_new)
		return (port.flags & LB_PORT_SERVERS) != 0;
	return (lb_port_options(env, port) & LB_POOL_NEEDS_FLOWS) != 0;
}

/* Has the director sent this packet to a program that listens on the service's address (lb_listener.h)? */
lb_inline bool lb_hairpin_is_placed(const struct lb_ip *p)
{
	return p->ttl == LB_TTL_PLACED && !lb_is_stand_in(p->daddr_be) && !lb_is_loopback(p->daddr_be);
}

enum { LB_HAIRPIN_DIRECTS = 1 << 0, LB_HAIRPIN_TCP = 1 << 1 };

/* Is a packet on the loopback interface for a published port? enum lb_hairpin_verdict. */
lb_cold int lb_hairpin_admit(struct lb_env *env, uint32_t saddr_be, uint32_t daddr_be, uint32_t port_be, uint32_t flags)
{
	const struct lb_config *config = env ? lb_env_config(env) : (const struct lb_config *)0;
	struct lb_dial dial = {.port_be = (uint16_t)port_be, .udp = !(flags & LB_HAIRPIN_TCP), .home = true};
	struct lb_port port;
	bool by_address;

	if (!config || !(dial.addr_be = lb_hairpin_asked(env, config, daddr_be)))
		return LB_HAIRPIN_LEAVE;
	port = lb_dial_port(env, &dial, &by_address);
	if (!port.ring || (flags == LB_HAIRPIN_DIRECTS && lb_dial_means_local_server(env, &dial, port)))
		return LB_HAIRPIN_LEAVE;
	/* Any host can have the node route a packet to a stand-in. The node and its tasks are under no rule. */
	if (port.access && lb_is_stand_in(daddr_be) && !lb_is_own(env, config, saddr_be) &&
	    !lb_index_find(env, config, saddr_be, LB_INDEX_TASK_ADDR) &&
	    lb_access_refuses(env, port.access, saddr_be, dial.addr_be))
		return LB_HAIRPIN_DENY;
	return LB_HAIRPIN_TAKE;
}

/* Has the slot's client an open TCP connection? */
lb_cold int lb_hairpin_is_connected(struct lb_env *env, uint32_t at)
{
	const struct lb_config *config = env ? lb_env_config(env) : (const struct lb_config *)0;
	const struct lb_hairpin *slot = config ? lb_env_hairpin(env, at) : (const struct lb_hairpin *)0;
	struct lb_lookup flow = {.conn.word = LB_CONN_LIVE};
	uint32_t daddr_be, port_be;

	if (!config || !slot)
		return 0;
	daddr_be = (uint32_t)(slot->addrs >> 32);
	port_be = slot->ports >> 16;
	if (!lb_hairpin_takes_tcp(env, daddr_be, port_be, false))
		return 0;
	flow.conn.addrs = (uint64_t)lb_hairpin_frontend(env, daddr_be, port_be, false) << 32 | config->tunnel_be;
	flow.conn.ports = port_be << 16 | lb_swap16((uint16_t)(LB_HAIRPIN_PORT_FIRST + at));
	return lb_conn_find(env, &flow) && lb_conn_is_open(flow.conn.word);
}

enum { LB_HAIRPIN_NONE = LB_HAIRPIN_SLOTS };

/* A client's slot, or LB_HAIRPIN_NONE. A new client takes the candidate without a connection that has been idle for longest. */
lb_cold uint32_t lb_hairpin_slot(struct lb_env *env, uint64_t addrs, uint32_t ports, uint32_t may_add)
{
	const struct lb_config *config = env ? lb_env_config(env) : (const struct lb_config *)0;
	uint32_t first, now, oldest = LB_HAIRPIN_NONE, longest = 0;
	struct lb_hairpin *slot;

	if (!config)
		return 0;
	first = (uint32_t)lb_flow_hash_words(config->key, addrs, ports);
	now = lb_env_ticks(env);
	LB_NO_UNROLL
	for (uint32_t i = 0; i < LB_HAIRPIN_PROBES; i++) {
		const uint32_t at = (first + i) % LB_HAIRPIN_SLOTS;

		slot = lb_env_hairpin(env, at);
		if (!slot)
			return 0;
		if (slot->addrs == addrs && slot->ports == ports) {
			slot->ticks = now;
			return at;
		}
	}
	if (!may_add)
		return LB_HAIRPIN_NONE;
	LB_NO_UNROLL
	for (uint32_t i = 0; i < LB_HAIRPIN_PROBES; i++) {
		const uint32_t at = (first + i) % LB_HAIRPIN_SLOTS;
		uint32_t idle;

		slot = lb_env_hairpin(env, at);
		if (!slot)
			return 0;
		idle = slot->ports ? now - slot->ticks : ~0U;
		if (idle >= longest && !(lb_env_directs(env) && lb_hairpin_is_connected(env, at))) {
			longest = idle;
			oldest = at;
		}
	}
	slot = lb_env_hairpin(env, oldest);
	if (slot)
		*slot = (struct lb_hairpin){addrs, ports, now};
	return oldest;
}

/* The slot of a later fragment; LB_HAIRPIN_NONE: its first fragment had none, or has not come. */
lb_inline uint32_t lb_hairpin_find_fragment(struct lb_env *env, const struct lb_ip *p, enum lb_fragment_side side)
{
	const struct lb_fragment_key key = lb_fragment_key_of(p, side);
	struct lb_fragment fragment = {0};

	return lb_env_fragment_get(env, &key, &fragment) ? (uint32_t)LB_HAIRPIN_NONE : fragment.backend;
}

lb_inline void lb_hairpin_note_fragment(struct lb_env *env, const struct lb_ip *p, enum lb_fragment_side side, uint32_t at)
{
	const struct lb_fragment_key key = lb_fragment_key_of(p, side);

	if (p->fragment_first)
		lb_env_fragment_put(env, &key, &(struct lb_fragment){.backend = at});
}

lb_inline uint32_t lb_ports_of(const struct lb_ip *p)
{
	return (uint32_t)p->dport_be << 16 | p->sport_be;
}

/* Fills *d for lb_direct_write with the translation of a client's packet that has this slot. */
lb_inline bool lb_hairpin_request(struct lb_env *env, const struct lb_config *config, const struct lb_ip *p, uint32_t at,
				  struct lb_directed *d)
{
	const struct lb_hairpin *slot = lb_env_hairpin(env, at);
	uint32_t port_be;

	if (!slot || slot->addrs != p->addrs)
		return false;
	lb_hairpin_note_fragment(env, p, LB_SIDE_HAIRPIN, at);
	port_be = slot->ports >> 16;
	d->id_be = (uint16_t)(p->id_be ^ at); /* tells the clients' fragments apart */
	d->flow.conn = (struct lb_conn){
	    .ports = lb_ports_of(p),
	    .to_addrs =
		(uint64_t)lb_hairpin_frontend(env, p->daddr_be, port_be, p->proto == LB_PROTO_UDP) << 32 | config->tunnel_be,
	    .to_ports = port_be << 16 | lb_swap16((uint16_t)(LB_HAIRPIN_PORT_FIRST + at)),
	};
	return true;
}

/* The same for a reply, or an ICMP error about a request. False: the packet is neither. */
lb_inline bool lb_hairpin_reply(struct lb_env *env, const struct lb_config *config, const struct lb_ip *p, struct lb_directed *d)
{
	struct lb_hairpin *slot;
	uint32_t at;

	if (p->daddr_be != config->tunnel_be)
		return false;
	at = p->fragment_later ? lb_hairpin_find_fragment(env, p, LB_SIDE_HAIRPIN_REPLY)
			       : (uint32_t)lb_swap16(p->dport_be) - LB_HAIRPIN_PORT_FIRST;
	slot = lb_env_hairpin(env, at);
	if (!slot || !slot->ports || (!p->fragment_later && p->sport_be != slot->ports >> 16) ||
	    p->saddr_be != lb_hairpin_frontend(env, (uint32_t)(slot->addrs >> 32), slot->ports >> 16, p->proto == LB_PROTO_UDP))
		return false;
	lb_hairpin_note_fragment(env, p, LB_SIDE_HAIRPIN_REPLY, at);
	slot->ticks = lb_env_ticks(env);
	d->flow.conn = (struct lb_conn){
	    .word = LB_CONN_REPLY,
	    .ports = lb_ports_of(p),
	    .to_addrs = lb_swap_addrs(slot->addrs),
	    .to_ports = lb_swap_ports(slot->ports),
	};
	return true;
}

/* Lets the entry path fragment a request: its sender has seen the loopback interface's MTU. id_be: for a whole datagram. */
lb_inline void lb_hairpin_clear_df(uint8_t *ip, uint16_t id_be)
{
	const uint32_t was = lb_load32(ip + LB_IP_ID);

	if (lb_load16(ip + LB_IP_FRAGMENT) & (LB_IP_MF_BE | LB_IP_OFFSET_BE))
		id_be = lb_load16(ip + LB_IP_ID);
	lb_store16(ip + LB_IP_ID, id_be);
	lb_store16(ip + LB_IP_FRAGMENT, lb_load16(ip + LB_IP_FRAGMENT) & (uint16_t)~LB_IP_DF_BE);
	lb_store16(ip + LB_IP_CHECK, lb_csum_apply(lb_load16(ip + LB_IP_CHECK), lb_diff32(was, lb_load32(ip + LB_IP_ID))));
}
#endif
