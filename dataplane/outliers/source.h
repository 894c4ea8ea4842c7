/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_OUTLIERS_SOURCE_H
#define FL_DATAPLANE_OUTLIERS_SOURCE_H
/* The address from which the node probes a server. It is the traffic's, as far as the node can get the answers. */
#include "dataplane/dataplane.h"

struct outlier_source {
	struct ip_address address;   /* not set: the route's */
	bool is_for_fullnat;         /* as for source_bind */
	struct ip_address announced; /* the traffic's, if no interface has it. The holder uses it in place of the first */
};

/* forward: the server's enum lb_forward. */
struct outlier_source outlier_source_choose(const struct dp_mesh *mesh, const struct dp_service *service, struct ip_address server,
					    uint8_t forward);
#endif
