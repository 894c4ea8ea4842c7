/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_CONSTANTS_H
#define FL_BPF_CONSTANTS_H
/*
 * The driver sets these before it loads a program (dataplane/kernel/load/object.c), and the verifier removes the code that is off.
 */
#include <stdbool.h>
#include <stdint.h>

/* The node has servers, and so the director's maps. */
const volatile bool fl_directs = false;
/* XDP: no published port leads to a task. The mesh's decision is left to tc, which saves two thirds of the verifier's work. */
const volatile bool fl_servers_only = false;
/* tc puts fragments in order (reorder.h). */
const volatile bool fl_reorders = false;
/* The driver knows the tasks, so no interface for clients leads to one. */
const volatile bool fl_knows_tasks = false;
/* fairlead-dpdk has the IPv6 tables. */
const volatile bool fl_steers = false;
/* A benchmark clears this. */
const volatile bool fl_counts_outcomes = true;
/* XDP: the uplink's protocol and VLAN id, as in a frame; 0: it is no VLAN. */
const volatile uint32_t fl_vlan_be = 0;
/* ICMP errors on each CPU, in each second. 0: no limit. */
const volatile uint32_t fl_icmp_per_s = 0;
#endif
