/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_CLUSTER_FLOOD_H
#define FL_TESTS_UNIT_LBTABLES_CLUSTER_FLOOD_H
/* Packets of no connection: a few from anywhere in every scenario, and floods in some. */
#include <stdbool.h>

struct cluster;

/* Once a tick, also while the checks wait. */
void flood_tick(struct cluster *c);
/* Sends more strays from one address than its budget allows; the last ones must get no answer. */
void flood_check_bound(struct cluster *c, bool ipv6);
#endif
