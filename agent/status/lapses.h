/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATUS_LAPSES_H
#define FL_AGENT_STATUS_LAPSES_H
/* When each enum lapse holds. The meter times them, and the report names their subjects. */
#include "dataplane/addresses.h"
#include "dataplane/survival.h"
#include "dataplane/sync_status.h"

static inline bool lapse_of_holder(const struct dp_address *address)
{
	return address->state != DP_ADDRESS_HOLDER && address->state != DP_ADDRESS_EXPORTED && !address->holder_be;
}

static inline bool lapse_of_copies(const struct dp_sync_peer *peer)
{
	if (peer->is_down || peer->state == DP_SYNC_COPYING)
		return false;
	return peer->state != DP_SYNC_CURRENT || !peer->is_subscribed;
}

/* A single balancer has promised no failover. */
static inline bool lapse_of_survival(const struct dp_survival *survival)
{
	return survival->reason > DP_SURVIVAL_ALONE && survival->reason < DP_SURVIVAL_ASSURED;
}
#endif
