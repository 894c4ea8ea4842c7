// SPDX-License-Identifier: BSD-2-Clause
#include "control/mesh/teams.h"

#include <errno.h>

#include "control/base/cleanup.h"

bool team_nodes_have(const struct team_nodes *nodes, uint32_t node)
{
	for (uint32_t i = 0; i < nodes->count; i++)
		if (nodes->at[i] == node)
			return true;
	return false;
}

static void add(struct team_nodes *nodes, uint32_t node)
{
	if (!team_nodes_have(nodes, node))
		nodes->at[nodes->count++] = node;
}

static bool has_room(const struct team_nodes *members, const struct team_nodes *peers, uint32_t node)
{
	uint32_t count = peers[node].count;

	for (uint32_t i = 0; i < members->count; i++) {
		if (team_nodes_have(&peers[node], members->at[i]))
			continue;
		if (peers[members->at[i]].count == TEAM_SIZE_MAX - 1)
			return false;
		count++;
	}
	return count < TEAM_SIZE_MAX;
}

static void admit(struct team *team, enum team_claim claim, struct team_nodes *peers, uint32_t node_count)
{
	struct team_nodes *members = &team->members;

	for (uint32_t node = 0; node < node_count && members->count < TEAM_SIZE_MAX; node++) {
		if (team->claims[node] != claim || team_nodes_have(members, node) || !has_room(members, peers, node))
			continue;
		for (uint32_t i = 0; i < members->count; i++) {
			add(&peers[members->at[i]], node);
			add(&peers[node], members->at[i]);
		}
		add(members, node);
	}
}

/* The first member may have no room for a peer. The team then begins with another. */
static void fill(struct team *team, struct team_nodes *peers, uint32_t node_count)
{
	for (uint32_t next = 0;; next++) {
		for (enum team_claim claim = TEAM_MEMBER; claim < TEAM_NO_CANDIDATE; claim++)
			admit(team, claim, peers, node_count);
		while (next < node_count && team->claims[next] > TEAM_FIT)
			next++;
		if (team->members.count != 1 || next == node_count)
			return;
		team->members.at[0] = next;
	}
}

int teams_choose(struct team *teams, size_t count, uint32_t node_count)
{
	AUTO_FREE struct team_nodes *peers = calloc(node_count + 1, sizeof(*peers));

	if (!peers)
		return -ENOMEM;
	for (size_t i = 0; i < count; i++)
		if (teams[i].announces)
			admit(&teams[i], TEAM_MEMBER, peers, node_count);
	for (uint32_t candidates = 1; candidates <= node_count; candidates++)
		for (size_t i = 0; i < count; i++)
			if (teams[i].candidate_count == candidates)
				fill(&teams[i], peers, node_count);
	return 0;
}
