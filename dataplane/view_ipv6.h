/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_VIEW_IPV6_H
#define FL_DATAPLANE_VIEW_IPV6_H
/* The parts of a view (dataplane.h) that only a node with IPv6 frontends has. */
#include "dataplane/dataplane.h"

/* As dp_view_spilled. */
void dp_view_spilled6(const struct dp_view *view,
		      void (*each)(void *context, const struct lb_spill_key *key, const struct lb_spilled6 *flow), void *context);

/* The whole record of a sample from dp_view_samples. NULL: the packet was IPv4. */
static inline const struct lb_sample6 *dp_view_sample6(const struct lb_sample *sample)
{
	const struct lb_sample6 *whole = (const struct lb_sample6 *)sample;

	return whole->daddr.half[0] || whole->daddr.half[1] ? whole : NULL;
}
#endif
