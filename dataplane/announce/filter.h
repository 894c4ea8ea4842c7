/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_ANNOUNCE_FILTER_H
#define FL_DATAPLANE_ANNOUNCE_FILTER_H
/*
 * The tc filters for ARP, IPv6 and the nodes' messages, in front of the data plane's. libbpf makes only filters for all protocols.
 */
#include <stdbool.h>
#include <stdint.h>

enum { ANNOUNCE_FILTER_PRIORITY_MIN = 0xed };

struct bpf_object;

/* Adds or replaces those of a family's object, on an interface that has the data plane's clsact. 0 or a negative errno. */
int announce_filter_attach(const struct bpf_object *object, uint32_t ifindex);
void announce_filter_remove_all(bool ipv6);
/* info: a filter's priority and protocol, as in tcm_info. */
bool announce_filter_is_at(uint32_t info);
bool announce_filter_is_named(const char *name);
#endif
