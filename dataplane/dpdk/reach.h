/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_DPDK_REACH_H
#define FL_DATAPLANE_DPDK_REACH_H
/* lb_director.steer_mtu: the longest packet that the forwarder can send to every server. It needs no DPDK. */
#include "lbtables/director/lb_director_tables.h"

static inline uint32_t reach_mtu(const struct lb_director_tables *t, uint32_t uplink_ifindex)
{
	uint32_t mtu = UINT16_MAX;

	/* Removed servers count too, because they keep their flows. Packets for one without a route are dropped. */
	for (const struct lb_server *s = t->servers + 1; s < t->servers + LB_SERVERS_MAX; s++) {
		const uint32_t path_mtu = LB_ONCE(s->path_mtu);

		if (s->state == LB_SERVER_FREE)
			continue;
		if (s->forward == LB_FORWARD_LOCAL || lb_server_is_ipv6(s) || lb_server_needs_tc(s) ||
		    (s->ifindex && s->ifindex != uplink_ifindex))
			return 0;
		if (s->ifindex && s->mtu < mtu)
			mtu = s->mtu;
		if (path_mtu && path_mtu < mtu)
			mtu = path_mtu;
	}
	return mtu;
}
#endif
