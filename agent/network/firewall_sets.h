/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_NETWORK_FIREWALL_SETS_H
#define FL_AGENT_NETWORK_FIREWALL_SETS_H
/*
 * What the rules for tasks (firewall.h) allow, task by task: elements of sets in our nft table.
 * Everything else is closed, so a task has nothing open before it is named here.
 *
 *   addresses  interface . address        whose packets a task's link brings; all others are forged
 *   members    subnet . address           tasks of a network reach each other
 *   published  address . protocol . port  the ports at which a task answers all others
 *   outgoing   address                    opens connections to whom it likes
 *   gateways   interface . address        a map from a task's default gateway to an address of the node
 *   tunnels    address . port             of nodes' tunnels; not a task's, and closed to others
 *
 * A task's address here is its link's node_address, if it has one (network.h).
 *
 * Told to the kernel directly, because a run of nft takes longer than a task's whole network. For
 * the thread's network namespace; any thread may call them.
 */
#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct firewall_element;

/* A list in the making. Without memory it says so when it is used. */
struct firewall_sets {
	struct firewall_element *items;
	size_t count;
	bool failed;
};

void firewall_sets_address(struct firewall_sets *sets, const char *interface,
			   struct in_addr address);
void firewall_sets_gateway(struct firewall_sets *sets, const char *interface, struct in_addr gateway,
			   struct in_addr node);
/* subnet: any address in it */
void firewall_sets_member(struct firewall_sets *sets, struct in_addr subnet, unsigned int prefix,
			  struct in_addr address);
void firewall_sets_published(struct firewall_sets *sets, struct in_addr address, uint8_t protocol,
			     uint16_t port);
void firewall_sets_outgoing(struct firewall_sets *sets, struct in_addr address);
void firewall_sets_tunnel(struct firewall_sets *sets, struct in_addr vtep, uint16_t port);
void firewall_sets_append(struct firewall_sets *sets, const struct firewall_sets *more);
void firewall_sets_free(struct firewall_sets *sets);

/* Each in one step: all of it or nothing. What is there already may be added, and what is gone
 * removed. -ENOENT: the table is not there, or has not these sets. */
int firewall_sets_add(const struct firewall_sets *sets);
int firewall_sets_remove(const struct firewall_sets *sets);
int firewall_sets_replace(
    const struct firewall_sets *sets); /* nothing else is in them afterwards */
#endif
