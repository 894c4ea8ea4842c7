/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_RULES_SHARES_H
#define FL_LBTABLES_RULES_SHARES_H
/*
 * How a service and its canaries divide new connections, at published ports and at virtual IPs alike.
 *
 * Each canary gets its share, and the main service gets the rest. Within a service, tasks divide by
 * weight. The share of a canary without tasks falls to the main service. Without tasks of the main
 * service, the canaries divide everything in proportion. A share of 0 % always gets nothing.
 */
#include <stddef.h>
#include <stdint.h>

#include "lbtables/rules/balancing.h"

enum { SHARES_MAIN = 0, SHARES_GROUPS_MAX = 1 + BALANCING_CANARIES_MAX };

struct share_member {
	uint16_t group;  /* SHARES_MAIN, or a canary's number from 1 */
	uint16_t weight; /* up to BALANCING_WEIGHT_MAX; 0: takes no connections */
};

/* Turns weights within each group into weights among all members, up to LB_WEIGHT_MAX. They stay as
 * they are where no canary takes part. shares: by group; that of SHARES_MAIN is ignored. */
void shares_weigh(struct share_member *members, size_t count, const uint16_t shares[SHARES_GROUPS_MAX]);

/* How many turns make a round in which each member has its weight's part: exactly if that takes no more than
 * turns_max, and otherwise turns_max, which is raised to the number of members. 0: no member has a weight. */
uint32_t shares_count_turns(const struct share_member *members, size_t count, uint32_t turns_max);
/* Fills turns[] with indices of members. Each member's turns are spread over the round. */
void shares_deal_turns(const struct share_member *members, size_t count, uint32_t *turns, uint32_t turn_count);
#endif
