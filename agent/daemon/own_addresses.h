/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DAEMON_OWN_ADDRESSES_H
#define FL_AGENT_DAEMON_OWN_ADDRESSES_H
/*
 * The addresses that this machine has now, on all its interfaces, and when they change: a
 * published port answers on each of them, as under dockerd, also on those of bridges, from which
 * containers and guests ask. With the MTUs of their interfaces. Of IPv6 addresses the link-local, tentative and
 * temporary ones are left out.
 *
 * This node follows each change at once, because an address that keepalived moves here has clients.
 * Others are told at a bounded rate: the first change at once, those of an interface that goes up and
 * down all the time ever more rarely.
 */
#include <netinet/in.h>
#include <uv.h>

enum { OWN_ADDRESSES_MAX = 64 };

struct own_addresses;

struct own_addresses_list {
	struct in_addr address[OWN_ADDRESSES_MAX]; /* in the order of their interfaces */
	uint32_t mtu[OWN_ADDRESSES_MAX];           /* 0: not known */
	size_t count;
	struct in6_addr address6[OWN_ADDRESSES_MAX];
	uint32_t mtu6[OWN_ADDRESSES_MAX];
	size_t count6;
	size_t left_out; /* more than fit */
};

/* From the loop. */
struct own_addresses_events {
	void (*changed)(void *context); /* for this node */
	void (*tell)(void *context);    /* for others; after the former */
	void *context;
	void (*changed6)(void *context); /* as changed, which is for IPv4; may be NULL */
};

/* Reads them. 0 or a negative errno. */
int own_addresses_open(uv_loop_t *loop, const struct own_addresses_events *events,
		       struct own_addresses **out);
const struct own_addresses_list *own_addresses(const struct own_addresses *own);
/* Of the interface that has the address; 0: none has. */
uint32_t own_addresses_mtu(const struct own_addresses *own, struct in_addr address);
uint32_t own_addresses_mtu6(const struct own_addresses *own, const struct in6_addr *address);
void own_addresses_close(struct own_addresses *own); /* NULL: nothing. The loop must turn. */
#endif
