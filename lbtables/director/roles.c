// SPDX-License-Identifier: BSD-2-Clause
#include "lbtables/director/roles.h"

static uint8_t state_of(const struct director_server *s)
{
	return s->state == LB_SERVER_ACTIVE && !s->weight ? LB_SERVER_DRAIN : s->state;
}

const struct director_server *roles_find_best(const struct director_server *const *servers, uint32_t count)
{
	const struct director_server *best = NULL;

	for (uint32_t i = 0; i < count; i++) {
		const struct director_server *s = servers[i];

		if (state_of(s) != LB_SERVER_ACTIVE || (best && director_tier(s) > director_tier(best)))
			continue;
		if (!best || director_tier(s) < director_tier(best) || s->weight > best->weight)
			best = s;
	}
	return best;
}

/* Does the server have the role of the best one? With fo and on_down reset, no other has. */
static bool shares_role(const struct director_service *service, const struct director_server *s, const struct director_server *best)
{
	if (service->balancing.scheduler == BALANCING_FO && (service->options.flags & LB_POOL_RESETS))
		return s == best;
	return director_tier(s) == director_tier(best);
}

/* With on_down reset, a server that has lost its role by failing keeps no connection, and is no retry's last resort. */
uint8_t roles_state(const struct director_service *service, const struct director_server *s, const struct director_server *best)
{
	const uint8_t state = state_of(s);

	if (!best || shares_role(service, s, best))
		return state;
	if (state == LB_SERVER_ACTIVE)
		return LB_SERVER_STANDBY;
	if ((state == LB_SERVER_EJECTED || state == LB_SERVER_FAILED) && (service->options.flags & LB_POOL_RESETS))
		return LB_SERVER_DOWN;
	return state;
}

bool roles_is_in_ring(const struct director_service *service, const struct director_server *s, const struct director_server *best)
{
	const uint8_t state = state_of(s);

	return (state == LB_SERVER_ACTIVE || state == LB_SERVER_EJECTED) && (!best || shares_role(service, s, best));
}
