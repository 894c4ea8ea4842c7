/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_NETWORK_FORWARDING_H
#define FL_AGENT_NETWORK_FORWARDING_H
/*
 * Which interfaces' packets this node passes on (net.ipv4.conf.*.forwarding). Tasks need it for
 * their links, and for where answers to them come in; a router has it everywhere.
 */
#include <stdbool.h>

/* 0 or a negative errno. */
int forwarding_set(const char *interface, bool on);

/* For the uplink (NULL, "": none) and for where the node's own way out is. The error is the
 * uplink's. */
int forwarding_set_outside(const char *uplink, bool on);

/* Whether somebody wants this node to be a router: forwarding is on for all interfaces, or for one
 * that tasks do not need it for. */
bool forwarding_is_wanted(const char *uplink);

/* A socket that is readable when it is switched on for all interfaces or off for any, or when a default
 * route appears, whose interface then needs it. Or a negative errno. */
int forwarding_watch(void);
bool forwarding_heard(int fd); /* reads it empty; false: neither has happened */
#endif
