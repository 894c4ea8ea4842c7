/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DAEMON_ADDRESSES_H
#define FL_AGENT_DAEMON_ADDRESSES_H
/*
 * Which of this machine's addresses is whose: what `swarm init` and `swarm join` are given
 * (--listen-addr, --advertise-addr, --data-path-addr: an IP address or an interface, maybe a port)
 * made into addresses, by dockerd's rules and in its words.
 */
#include <net/if.h>
#include <netinet/in.h>
#include <stdbool.h>

#include "lbtables/error.h"
#include "lbtables/packet/vtep6.h"

enum { ADDRESSES_PORT = 2377, ADDRESSES_TEXT = 80 };

struct node_addresses {
	char listen[ADDRESSES_TEXT];    /* HOST:PORT */
	char advertise[ADDRESSES_TEXT]; /* HOST:PORT */
	char host[INET6_ADDRSTRLEN];    /* advertise without port */
	struct in_addr data_path;       /* where others' tunnels to this node lead */
	struct in_addr tunnel;          /* ... and end: the machine's own; most often the same */
	struct in6_addr data_path6;     /* if it is IPv6; those two are then its alias (lb_tunnel6.h) */
	/* Host is an address of this machine, not one that leads to it from outside, as those of
	 * cloud machines are that their network translates. */
	bool own;
};

/* The data path address, in either family. */
static inline struct ip_address addresses_data_path(const struct node_addresses *a)
{
	return lb_is_vtep_alias(a->data_path.s_addr) ? ip_address_of6(a->data_path6) : ip_address_of4(a->data_path);
}

static inline void addresses_set_data_path(struct node_addresses *a, struct ip_address address)
{
	a->data_path = a->tunnel = vtep_of(address);
	a->data_path6 = ip_address_to6(address);
}

/* Texts may be NULL or "". manager: whom a node joins, who sees its address: it need not be the
 * only one of this machine. NULL: there is none. -EINVAL. */
int addresses_resolve(const char *listen, const char *advertise, const char *data_path,
		      const struct sockaddr *manager, struct node_addresses *out,
		      struct error *error);
/* The machine may have another address since then, by DHCP: the node goes on with the one by which
 * it reaches a manager (NULL: none is known), or with the only one. Whether any of them has
 * changed. */
bool addresses_follow(struct node_addresses *addresses, const struct sockaddr *manager);
/* HOST:PORT by which a manager is reached from its own machine, to which the advertised address may
 * not lead. */
void addresses_here(const struct node_addresses *addresses, char text[ADDRESSES_TEXT]);
#endif
