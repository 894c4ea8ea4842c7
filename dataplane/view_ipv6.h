/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_VIEW_IPV6_H
#define FL_DATAPLANE_VIEW_IPV6_H
/* The parts of a view (dataplane.h) that only a node with IPv6 frontends has. */
#include "dataplane/dataplane.h"

/* As dp_view_spilled. */
void dp_view_spilled6(const struct dp_view *view,
		      void (*each)(void *context, const struct lb_spill_key *key, const struct lb_spilled6 *flow), void *context);
#endif
