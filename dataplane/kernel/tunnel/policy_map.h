/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_TUNNEL_POLICY_MAP_H
#define FL_DATAPLANE_KERNEL_TUNNEL_POLICY_MAP_H
/* The tries fl_policies and fl_policies6 (lb_policy.h). */
#include "lbtables/write/policies.h"

/* Makes the trie say what the sorted policies say, whatever it held. Each lookup meanwhile gets the old answer or the
 * new one. 0 or a negative errno. */
int policy_map_write(int fd, const struct policies *policies);
/* The answer that the tc programs get for IPv4. */
bool policy_map_covers(int fd, const struct lb_policy_flow *flow);
#endif
