/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_FRONTEND_LB_SOCKET_H
#define FL_LBTABLES_FRONTEND_LB_SOCKET_H
/*
 * The decision for sockets of this machine: what comes in by the uplink for a published port is the
 * mesh's, but what the node itself and its tasks send to the node's own addresses never gets there.
 * A TCP socket is told another peer when it connects, and no packet is touched afterwards.
 *
 *   published port of this node --> ring --> task of this node: the task itself
 *                                        `-> of another: that node's VTEP, same port; it answers as
 * it does clients
 *
 * The task sees such a connection come from LB_SOCKET_SOURCE_BE, not from one of the node's
 * addresses. The node is also a client of other nodes, whose rings may bring it back to its own
 * tasks: with one address for both, two connections could have the same name in a task's eyes, and
 * replies of the one take the way of the other.
 *
 * UDP gets its backend by packet, on the loopback interface (lb_hairpin.h). A task's packets for the node's
 * addresses never pass that interface, nor do the node's for a virtual IP. So a UDP socket is told a stand-in for
 * such an address, which the node routes there. A stand-in holds the id of the address's via, and no backend.
 */
#include "lbtables/mesh/lb_uplink.h"
#include "lbtables/packet/lb_encryption.h"

/* A target may count the sockets that go straight to a task of this node, whose packets the mesh never sees. */
#ifndef LB_ENV_COUNT_DIALLED
#define LB_ENV_COUNT_DIALLED(env, backend, task) ((void)0)
#endif

/* What a program asked its socket for. */
struct lb_dial {
	uint64_t socket; /* names it: sockets are spread over tasks, each stays with its own */
	uint32_t addr_be;
	uint16_t port_be;
	bool udp;
	bool home; /* of the node's own network namespace: loopback addresses mean the node */
	uint32_t gateway_be; /* not 0: a task has asked for this, its gateway, and addr_be is the node's */
	uint64_t frontend6;  /* not 0: it has asked for an IPv6 address of the node, which has this frontend */
};
struct lb_peer {
	uint32_t addr_be;
	uint16_t port_be;
	uint16_t server6; /* not 0: this IPv6 server, whose address ends with addr_be */
	uint16_t local;   /* not 0: this server on the node, at the port that the node's own socket has asked for */
};

enum lb_dialled {
	LB_DIAL_LEAVE,   /* nothing of ours */
	LB_DIAL_CONNECT, /* to another peer */
	LB_DIAL_REFUSE,  /* published, and no task is there */
};

lb_inline bool lb_is_stand_in(uint32_t addr_be)
{
	return (uint16_t)addr_be == LB_STAND_IN_BE;
}

lb_inline uint32_t lb_stand_in_via(uint32_t addr_be)
{
	return lb_swap16((uint16_t)(addr_be >> 16));
}

/* Of a port that differs by address, only a few backends may be within reach. */
enum { LB_DIAL_TRIES = 8, LB_DIAL_TRIES_BY_ADDRESS = 256 };

/* 0.0.0.0 means the same as 127.0.0.1 to connect(). */
lb_inline bool lb_dial_means_node(struct lb_env *env, const struct lb_config *config,
				  const struct lb_dial *dial)
{
	if (!dial->addr_be || lb_is_loopback(dial->addr_be))
		return dial->home;
	return lb_is_own(env, config, dial->addr_be);
}

lb_inline uint32_t lb_dial_address(const struct lb_dial *dial)
{
	return dial->addr_be ? dial->addr_be : LB_BE32(0x7f000001U);
}

/* The node's own sockets are under no rule, but find a port at the addresses alone at which it is published. */
lb_inline bool lb_dial_is_elsewhere(struct lb_env *env, const struct lb_dial *dial,
				    struct lb_port port)
{
	const uint32_t addr_be = lb_dial_address(dial);

	return port.access &&
	       lb_access_rule(env, port.access, addr_be, addr_be) == LB_ACCESS_ELSEWHERE;
}

/* False: this backend takes no new connections. last: one that drains will do, because it still
 * answers. */
lb_inline bool lb_dial_backend(struct lb_env *env, const union lb_backend *backend,
			       struct lb_port port, bool last, struct lb_peer *peer)
{
	const struct lb_task *task;
	uint32_t kind = lb_backend_kind(backend);

	if (kind != LB_BACKEND_LOCAL)
		return false;
	task = lb_env_task(env, backend->local.task);
	if (!task || (task->drains && !last))
		return false;
	peer->addr_be = lb_task_node_address(task);
	peer->port_be = port.target_port_be;
	return peer->addr_be != 0;
}

/* One try of lb_dial. A remote backend is dialled at its node's VTEP, so the port must be this service's there.
 * 0: the backend cannot take the connection. */
lb_cold int lb_dial_try(struct lb_env *env, const struct lb_dial *dial, uint64_t word, uint32_t try,
			struct lb_peer *peer)
{
	const union lb_port_word u = {.word = word};
	const union lb_backend *backend;
	const struct lb_config *config;
	const struct lb_ring *ring;
	uint64_t hash;
	uint32_t index;

	if (!env || !dial || !peer)
		return 0;
	config = lb_env_config(env);
	ring = lb_env_ring(env, u.port.ring);
	if (!config || !ring)
		return 0;
	hash = lb_flow_hash_words(config->key, dial->socket,
				  (uint64_t)try << 32 | dial->port_be);
	if (!try) /* another node sees the connection come from the VTEP */
		hash = lb_slot_hash(env, config, u.port, config->vtep_be, hash);
	index = lb_ring_pick(env, ring, hash);
	backend = lb_env_backend(env, index);
	if (!backend)
		return 0;
	if (lb_is_elsewhere(lb_backend_kind(backend))) {
		const uint32_t addr_be =
		    config->flags & LB_CONFIG_DIALS_ENTRY ? LB_ENTRY_ADDRESS_BE : lb_backend_vtep(backend);
		const struct lb_port there =
		    lb_port_read(env, lb_port_index(dial->port_be, false), addr_be);
		const struct lb_ring *its = there.ring ? lb_env_ring(env, there.ring) : (const struct lb_ring *)0;

		if (!its || its->service != ring->service)
			return 0;
		peer->addr_be = addr_be;
		peer->port_be = dial->port_be;
		return 1;
	}
	if (!lb_dial_backend(env, backend, u.port, try + 1 >= LB_DIAL_TRIES, peer))
		return 0;
	LB_ENV_COUNT_DIALLED(env, index, backend->local.task);
	return 1;
}

/* The frontend that the socket asks for. ring 0: none of this node's. */
lb_inline struct lb_port lb_dial_port(struct lb_env *env, const struct lb_dial *dial, bool *by_address)
{
	union lb_port_word u = {.word = lb_port_word(env, lb_port_index(dial->port_be, dial->udp))};
	const struct lb_config *config;

	if (dial->frontend6) { /* another node's task is within reach only if the port is published in IPv4 too */
		*by_address = true;
		u.word = dial->frontend6;
		return u.port;
	}
	*by_address = lb_port_is_list(u.word);
	if (*by_address)
		u.word = lb_frontend_find(env, u.word, lb_dial_address(dial), lb_swap16(dial->port_be));
	if (!u.port.ring)
		return u.port;
	config = lb_env_config(env);
	if (!config || !lb_dial_means_node(env, config, dial) || lb_dial_is_elsewhere(env, dial, u.port))
		u.word = 0;
	return u.port;
}

/* For a published UDP port. A loopback address stays as it is. */
lb_inline enum lb_dialled lb_dial_udp(struct lb_env *env, const struct lb_dial *dial, struct lb_peer *peer)
{
	const struct lb_config *config = lb_env_config(env);
	const uint32_t addr_be = lb_dial_address(dial);
	const uint32_t via = config && !lb_is_loopback(addr_be) ? lb_via_find(env, config, addr_be, config->vtep_be) : 0;

	peer->addr_be = via ? LB_STAND_IN_BE | (uint32_t)lb_swap16((uint16_t)via) << 16 : addr_be;
	if (dial->gateway_be) /* via 0, so that its answers differ from those of the node's address */
		peer->addr_be = LB_STAND_IN_BE;
	peer->port_be = dial->port_be;
	return LB_DIAL_CONNECT;
}

/* For a TCP frontend whose backends are tasks. lbtables/director/lb_dial_server.h has the other kind. */
lb_inline enum lb_dialled lb_dial_task(struct lb_env *env, const struct lb_dial *dial, struct lb_port port,
				       bool by_address, struct lb_peer *peer)
{
	const union lb_port_word u = {.port = port};

	/* More than once: this node is the first to know that a task of its own drains. */
	for (uint32_t i = 0; i < (by_address ? LB_DIAL_TRIES_BY_ADDRESS : LB_DIAL_TRIES); i++)
		if (lb_dial_try(env, dial, u.word, i, peer))
			return LB_DIAL_CONNECT;
	/* The kernel's routes may lead to another node that has the address. */
	return by_address ? LB_DIAL_LEAVE : LB_DIAL_REFUSE;
}

/* The decision on a node without servers. peer is written with LB_DIAL_CONNECT only. */
lb_inline enum lb_dialled lb_dial(struct lb_env *env, const struct lb_dial *dial,
				  struct lb_peer *peer)
{
	bool by_address;
	const struct lb_port port = lb_dial_port(env, dial, &by_address);

	if (!port.ring)
		return LB_DIAL_LEAVE;
	return dial->udp ? lb_dial_udp(env, dial, peer) : lb_dial_task(env, dial, port, by_address, peer);
}
#endif
