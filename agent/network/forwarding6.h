/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_NETWORK_FORWARDING6_H
#define FL_AGENT_NETWORK_FORWARDING6_H
/*
 * Linux forwards IPv6 by net.ipv6.conf.all.forwarding alone. An interface's own setting only says whether it acts as a
 * router, which ignores router advertisements. So tasks get the first, and every interface keeps the second.
 */
#include <stdbool.h>

/* net.ipv6.conf.INTERFACE.NAME, of one digit. 0 or a negative errno. */
int ipv6_setting_set(const char *interface, const char *name, char value);

/* 0 or a negative errno. */
int forwarding6_set(bool on);

/* Whether somebody else has made this node a router. was_ours: forwarding is known to have been on for tasks alone. */
bool forwarding6_is_wanted(bool was_ours);

/* Before the rules that guard it go: switches forwarding off, unless somebody else wants it. */
void forwarding6_release(void);
#endif
