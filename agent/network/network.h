/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_NETWORK_NETWORK_H
#define FL_AGENT_NETWORK_NETWORK_H
/*
 * A task's network:
 *
 *	node                              task's namespace, FOLDER/TASK
 *	fl<task>0, MTU of the link ----------- eth0  ADDRESS/PREFIX
 *	  route NODE_ADDRESS/32                  default via the first link's gateway
 *	fl<task>1 ---------------------------- eth1  its subnets (task_routes.h)
 *
 * The namespace is a file (a mount of it), so it outlives the agent; its interfaces go with it.
 * Everything that a task sends goes to its node, which knows where it has to go: the gateway is a
 * fixed neighbour that is never asked for by ARP, and the subnet lies behind it, because no wire
 * joins its tasks.
 *
 * A cluster network's subnet may be the site's too, or another network's. So the node's routes,
 * conntrack and firewall know such a link by a node-local address, and the link translates
 * (dataplane/task_links.h). All functions block; any thread may call them.
 */
#include <net/if.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "dataplane/overlay.h"
#include "lbtables/error.h"

enum { NETWORK_LINKS_MAX = 10, NETWORK_SUBNETS_MAX = 64, NETWORK_NAME_SIZE = 64 };

struct network_subnet {
	struct in_addr address; /* any in it */
	unsigned int prefix;
};

struct network_link {
	struct in_addr address, gateway;
	struct in_addr node_address; /* 0: the node's routes have the address itself */
	unsigned int prefix;
	uint32_t vni; /* of an overlay network; 0: it leads to published ports, or is this node's own */
	char name[NETWORK_NAME_SIZE]; /* of that network */
	uint32_t mtu;
	uint8_t mac[6];
	bool internal; /* it has no way out */
	bool encrypted;
	struct dp_prefix6 prefix6;
	/* Where the network's tasks are; a link has an address of one of them. */
	struct network_subnet subnets[NETWORK_SUBNETS_MAX];
	unsigned int subnet_count;
};

struct network_plan {
	const char *task_id;
	struct network_link links[NETWORK_LINKS_MAX];
	unsigned int link_count;
	bool publishes;               /* clients reach it by its first link */
	uint16_t udp_first, udp_last; /* the range of its published UDP target ports; 0: none */
	const char *pin_dir;          /* the data plane's; NULL: the default */
};

static inline uint32_t network_mask(unsigned int prefix)
{
	return prefix ? htonl(~0U << (32 - prefix)) : 0;
}

/* A node_address for a link that is yet to be made. */
struct in_addr network_choose_node_address(void);
/* That of a link which exists; 0: it does not. *translated: false for a link of an older release. */
struct in_addr network_node_address(const char *task_id, unsigned int link, bool *translated);

/* The node's side of a task's link: "fl", the beginning of its ID, the link's number. */
void network_interface(const char *task_id, unsigned int link, char name[IF_NAMESIZE]);
/* Has an interface such a name? It is no way to the node. */
static inline bool network_is_interface(const char *name)
{
	return !strncmp(name, "fl", 2) && strlen(name) == IF_NAMESIZE - 1;
}

/* On an error nothing stays. With no links there is a loopback interface alone. */
int network_make(const char *folder, const struct network_plan *plan, struct error *error);
/* Makes the links of an older release translate, and takes their addresses out of the node's routes. This breaks the
 * task's connections that pass the node's own stack. May be repeated. 0 or a negative errno. */
int network_translate(const char *folder, const struct network_plan *plan);
/* Whether the kernel still sends what processes said over TCP that have closed it, or ended, to
 * peers that take it. */
bool network_is_sending(const char *folder, const char *task_id);
/* Lets go of the namespace: it ends with the last process in it. Not there: 0. */
int network_remove(const char *folder, const char *task_id);

/* The MTU that tasks have at most behind an uplink: what the tunnel's headers leave. No such
 * uplink: as behind one of 1500. */
uint32_t network_mtu(const char *uplink);
/* The interface that has an address, or the IPv6 address of which it is the alias. -ENODEV. */
int network_uplink(struct in_addr address, char name[IF_NAMESIZE]);
#endif
