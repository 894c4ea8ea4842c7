/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_NETWORK_FIREWALL_H
#define FL_AGENT_NETWORK_FIREWALL_H
/*
 * Who may open connections to whom on this node, beside other filters.
 *
 *   table ip fairlead     ours. Tasks reach tasks of their own networks, published ports, and the
 *                         outside, where they have the node's address; --internal networks keep
 *                         theirs inside. Nobody outside opens connections to a task past its ports.
 *                         What is allowed is in sets (firewall_sets.h), all else is closed
 *     chain tunnels       containers of others do not speak to nodes' tunnels in this node's name
 *     chain entry         packets that tasks forward reach the node's published ports
 *     chain strangers     where forwarding is on for tasks' sake alone: packets of other machines
 *                         do not pass through the node
 *   table ip6 fairlead    the same for tasks with a way out by IPv6 (firewall_rules6.h)
 *   others' base chains   at the forward hook, if their policy is "drop" (dockerd's and ufw's
 *                         FORWARD, an administrator's): two rules at their end let through what
 *                         comes from tasks and what goes to them
 *
 * A packet has to be accepted by every base chain at a hook, so no rule of ours could overrule
 * another chain's drop. Our two rules stand at the end, so that all other rules of the chain are
 * asked first. They are of a form that iptables-nft shows and saves as its own. Tasks' links are
 * told by their names (network.h).
 *
 * Nodes know each other's tunnels by their addresses alone, because VXLAN has no other proof of its
 * sender (RFC 7348 section 7). What a container of another engine sends outside leaves with this
 * node's address, so its VXLAN would be taken for the node's, on any network that it names. Packets
 * that are forwarded to a node's tunnel are therefore dropped. Others' overlays keep what they need:
 *   - those of this machine (dockerd's, flannel's) are devices of the machine itself: what these
 *     send is not forwarded, and never comes to this hook
 *   - containers that are nodes of another cluster reach each other, and every machine that is no
 *     node of ours
 *   - a node of ours that has this one as its router is let through: its packets come in where the
 *     route to its address leads
 *
 * For the thread's network namespace. The functions block for as long as the kernel takes to
 * answer.
 */
#include <stdbool.h>

#include "agent/network/firewall_sets.h"
#include "lbtables/error.h"

#define FIREWALL_TABLE "fairlead"
enum { FIREWALL_SCRIPT_MAX = 8192 };

/* All 0: nothing of ours is to be there. */
struct firewall_want {
	bool tasks; /* rules for them, and what the sets have in the beginning */
	const struct firewall_sets *sets;
	bool known; /* the rules that stand are by this program, not by an older one */
	bool guard; /* against strangers */
	bool in_cluster; /* the sets have its nodes' tunnels */
	bool renews;     /* the sets, whatever rules there are */
	const char *source_ports; /* the rule of source_ports.h; NULL: none */
	bool renews_ports;
	const char *uplink;
};

struct firewall_plan {
	char script[FIREWALL_SCRIPT_MAX]; /* for `nft`; "": all is as it should be */
	bool lacks_rules;                 /* those for tasks are not there */
	bool makes_rules;                 /* by the script */
	bool makes_ports;                 /* the script has source_ports */
	bool makes_sets;                  /* which comes first; then it is asked again */
	bool makes_entry;                 /* the script is firewall_plan_entry's */
	bool makes_ipv6;                  /* it is firewall_plan_ipv6's */
	bool has_ipv6, guards_ipv6;       /* that table is there; with the chain against strangers */
};

/* An error by which a kernel says that it has no nf_tables. */
bool firewall_is_missing(int rc);

/* What is to be done next. It fills the sets itself. 0 or a negative errno. */
int firewall_plan(const struct firewall_want *want, struct firewall_plan *plan);

/* The index of the data plane's device that the chain "entry" sends to; 0: there is none. */
unsigned int firewall_entry_device(void);
/* The script for that chain, once the rules for tasks stand. It is apart, because a kernel may lack its modules. */
void firewall_plan_entry(struct firewall_plan *plan);

/* The script for the IPv6 table, by want's known, guard, source_ports and uplink. tunnel_port: 0 for none. */
int firewall_plan_ipv6(const struct firewall_want *want, uint16_t tunnel_port, struct firewall_plan *plan);
/* Whether a family's forwarding is on for tasks alone, by its table. */
bool firewall_guards_ipv4(void);
bool firewall_guards_ipv6(void);

/* A socket that is readable when somebody has changed rules, or a negative errno. */
int firewall_watch(void);
bool firewall_heard(int fd); /* reads it empty; false: only sets were changed */

/* Takes all of it away, by running nft to its end. */
int firewall_remove(struct error *error);
#endif
