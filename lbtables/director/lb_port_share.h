/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_PORT_SHARE_H
#define FL_LBTABLES_DIRECTOR_LB_PORT_SHARE_H
/* Nodes that use the same source divide its ports, so that no two give out the same. */
#include "lbtables/director/lb_director_env.h"

/* The part of a source's ports in which this probe of a new flow looks. options: the pool's. A count of 0 skips the probe. */
lb_inline struct lb_port_range lb_share_of(struct lb_env *env, uint32_t options, bool is_udp, uint32_t probe,
					   struct lb_port_range range)
{
	(void)env, (void)is_udp, (void)probe;
	if (!(options >> LB_POOL_LAST_SHARE_SHIFT))
		return range;
	range.count /= (options >> LB_POOL_LAST_SHARE_SHIFT) + 1;
	range.first += (options >> LB_POOL_SHARE_SHIFT) % LB_POOL_SHARES_MAX * range.count;
	return range;
}
#endif
