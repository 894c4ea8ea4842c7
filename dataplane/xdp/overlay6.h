/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_XDP_OVERLAY6_H
#define FL_DATAPLANE_XDP_OVERLAY6_H
#include "dataplane/dataplane.h"

/* Loads the programs for overlay networks with IPv6, after ipv6_start. Sets dp->ipv6.has_overlay. */
int overlay6_start(struct dataplane *dp, struct error *error);
#endif
