/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_MESH_TEAMS_H
#define FL_CONTROL_MESH_TEAMS_H
/*
 * Chooses a team among each set of candidates. Its members copy their flows to each other, and no node has more than
 * TEAM_SIZE_MAX - 1 peers in all its teams together. Pure.
 *
 * A team that announces an address keeps its members before any other gains one, because one of them is the holder. Then the teams
 * with the fewest candidates fill up first.
 */
#include <stddef.h>

#include "lbtables/director/lb_director_types.h"

enum { TEAM_SIZE_MAX = LB_POOL_SHARES_MAX };

/* A node's claim to a place, the best first. Among equals the lower index wins. */
enum team_claim {
	TEAM_MEMBER,
	TEAM_FIT,
	TEAM_RETIRED, /* a member that holds nothing any more */
	TEAM_UNFIT,
	TEAM_NO_CANDIDATE,
};

struct team_nodes {
	uint32_t at[TEAM_SIZE_MAX];
	uint32_t count;
};

struct team {
	uint8_t *claims; /* enum team_claim, for each node */
	uint32_t candidate_count;
	bool announces;
	struct team_nodes members; /* the result; empty before */
};

bool team_nodes_have(const struct team_nodes *nodes, uint32_t node);
/* 0 or -ENOMEM. */
int teams_choose(struct team *teams, size_t count, uint32_t node_count);
#endif
