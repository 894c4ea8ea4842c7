/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_NETWORK_FIREWALL_RULES6_H
#define FL_AGENT_NETWORK_FIREWALL_RULES6_H
/*
 * The table "ip6 fairlead", for firewall.c. It needs no sets: the node takes IPv6 only from links that have a way out, and
 * its routes say which sources a link has (links6.h). %1$s: comes from a task's link; %2$s: goes to one.
 */
#include "agent/network/firewall.h"

#define FIREWALL_REFUSE6 "reject with icmpv6 type admin-prohibited"

enum { FIREWALL_CHAINS6 = 5 }; /* that have rules, without "strangers" */

/* In one step, with the two chains that firewall.c fills. */
static const char firewall_rules6[] = "add table ip6 " FIREWALL_TABLE "\n"
				      "delete table ip6 " FIREWALL_TABLE "\n"
				      "table ip6 " FIREWALL_TABLE " {\n"
				      "chain source {\n"
				      "type filter hook prerouting priority -300\n"
				      "%1$s ip6 saddr { ::, fe80::/10 } drop\n"
				      "%1$s ip6 daddr { fe80::/10, ff00::/8 } drop\n"
				      "%1$s fib saddr . iif oif missing drop\n"
				      "}\n"
				      "chain tunnels {\n"
				      "}\n"
				      "chain translate {\n"
				      "}\n"
				      "chain inside {\n"
				      "type filter hook forward priority -1\n"
				      "ct state { established, related } accept\n"
				      "%1$s %2$s " FIREWALL_REFUSE6 "\n"
				      "%2$s drop\n"
				      "%1$s ct state invalid drop\n" /* it would not be masqueraded */
				      "}\n"
				      "chain outside {\n"
				      "type nat hook postrouting priority 100\n"
				      "%1$s goto translate\n"
				      "}\n"
				      "}\n"
				      "add rule ip6 " FIREWALL_TABLE " source %1$s jump tunnels\n";
#endif
