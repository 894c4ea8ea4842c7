// SPDX-License-Identifier: BSD-2-Clause
/* Which directors copy a service's flows, in a cluster too large for all to do so: from the store and the last choice to
 * teams.h. */
#include <arpa/inet.h>
#include <errno.h>

#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "control/mesh/state.h"
#include "control/mesh/teams.h"
#include "control/scheduler/constraint.h"
#include "control/store/servers.h"

enum { RETIRE_MS = 10000 }; /* a node's addresses and its youngest flows have moved by then */

struct choice {
	struct mesh_table *table;
	const Fl__Node **nodes; /* the oldest first */
	uint32_t node_count;
	struct team *teams; /* one for each set of candidates */
	uint32_t team_count;
	json_t *by_wish, *by_service; /* indexes of teams */
	json_t *by_node;              /* indexes of nodes */
	struct team_nodes *former;    /* each team's members so far */
};

static int compare_ages(const void *a, const void *b)
{
	const Fl__Node *x = *(const Fl__Node *const *)a, *y = *(const Fl__Node *const *)b;

	if (x->created_at != y->created_at)
		return x->created_at < y->created_at ? -1 : 1;
	return strcmp(x->id, y->id);
}

/* A node that is down may still hold an address, for as long as its machine answers. */
static void follow_retirement(struct mesh_table *table, struct mesh_node *node)
{
	const bool is_dead = node->down && node->suspect;
	const bool hands_over = node->drained && !node->down && !node->behind;

	if (!is_dead && !hands_over)
		node->retires_ms = 0;
	else if (!node->retires_ms)
		node->retires_ms = table->now_ms + RETIRE_MS;
	if (node->retires_ms > table->now_ms)
		mesh_wake_at(table, node->retires_ms);
}

static int list_nodes(struct choice *c)
{
	struct store_iterator nodes;
	const Fl__Node *node;

	store_iterate(c->table->view, STORE_NODE, &nodes);
	while ((node = store_next(&nodes))) {
		struct mesh_node *told = id_map_get(&c->table->nodes, node->id);

		if (!told)
			continue;
		follow_retirement(c->table, told);
		c->nodes[c->node_count++] = node;
	}
	qsort((void *)c->nodes, c->node_count, sizeof(Fl__Node *), compare_ages);
	for (uint32_t i = 0; i < c->node_count; i++)
		if (json_object_set_new(c->by_node, c->nodes[i]->id, json_integer(i)))
			return -ENOMEM;
	return 0;
}

static bool is_on_link(const Fl__Node *node, uint32_t address_be)
{
	for (size_t i = 0; node->description && i < node->description->n_addresses; i++) {
		char text[INET_ADDRSTRLEN], digits[3];
		unsigned long prefix;
		struct in_addr own;

		if (sscanf(node->description->addresses[i], "%15[0-9.]/%2[0-9]", text, digits) != 2 ||
		    inet_pton(AF_INET, text, &own) != 1)
			continue;
		prefix = strtoul(digits, NULL, 10);
		if (prefix && prefix <= 32 && !(ntohl(own.s_addr ^ address_be) >> (32 - prefix)))
			return true;
	}
	return false;
}

/* Where there is a choice, it is among the nodes that can hold the address. arp_be 0: all can. */
static void find_candidates(const struct choice *c, const Fl__ServiceSpec *spec, uint32_t arp_be, struct team *team)
{
	uint32_t on_link = 0;

	for (uint32_t i = 0; i < c->node_count; i++) {
		const bool is_admitted = constraints_admit(spec, c->nodes[i]);

		team->claims[i] = is_admitted ? TEAM_FIT : TEAM_NO_CANDIDATE;
		team->candidate_count += is_admitted;
		on_link += is_admitted && arp_be && is_on_link(c->nodes[i], arp_be);
	}
	if (team->candidate_count <= TEAM_SIZE_MAX || !on_link)
		return;
	team->candidate_count = on_link;
	for (uint32_t i = 0; i < c->node_count; i++)
		if (!is_on_link(c->nodes[i], arp_be))
			team->claims[i] = TEAM_NO_CANDIDATE;
}

/* What a service's candidates depend on, as a text for free(). Most services have the same. */
static char *wish_of(const Fl__ServiceSpec *spec, uint32_t arp_be)
{
	const Fl__Placement *placement = spec->task_template ? spec->task_template->placement : NULL;
	AUTO_JSON json_t *wish = json_pack("[I]", (json_int_t)arp_be);

	for (size_t i = 0; placement && i < placement->n_constraints; i++)
		if (json_array_append_new(wish, json_string(placement->constraints[i])))
			return NULL;
	return json_dumps(wish, JSON_COMPACT);
}

/* Returns the team's index, or -ENOMEM. */
static int find_team(struct choice *c, const Fl__ServiceSpec *spec, uint32_t arp_be)
{
	AUTO_FREE char *wish = wish_of(spec, arp_be);
	struct team team = {0};
	uint32_t index = 0;

	if (wish && json_object_get(c->by_wish, wish))
		return (int)json_number_or(c->by_wish, wish, 0);
	team.claims = malloc(c->node_count + 1);
	if (!team.claims)
		return -ENOMEM;
	find_candidates(c, spec, arp_be, &team);
	while (index < c->team_count && memcmp(c->teams[index].claims, team.claims, c->node_count) != 0)
		index++;
	if (index == c->team_count)
		c->teams[c->team_count++] = team;
	else
		free(team.claims);
	return json_object_set_new(c->by_wish, wish, json_integer(index)) ? -ENOMEM : (int)index;
}

/* The candidates that have a service's flows. Without a list all nodes had them, and those that have just joined come last. */
static struct team_nodes former_members(const struct choice *c, const struct team *team, const Fl__MeshPool *pool)
{
	char *const *ids = pool->n_copiers ? pool->copiers : pool->directors;
	const bool has_list = pool->n_copiers || pool->is_constrained;
	const size_t listed = pool->n_copiers ?: pool->n_directors;
	const size_t count = has_list ? listed : c->node_count;
	struct team_nodes found = {0};

	for (size_t i = 0; i < count && found.count < TEAM_SIZE_MAX; i++) {
		const json_int_t node = has_list ? json_number_or(c->by_node, ids[i], -1) : (json_int_t)i;

		if (node >= 0 && team->claims[node] != TEAM_NO_CANDIDATE)
			found.at[found.count++] = (uint32_t)node;
	}
	return found;
}

/* A service whose constraints have changed does not displace the members of the team that it joins. */
static int add_service(struct choice *c, const Fl__Service *service)
{
	const struct mesh_service *told = id_map_get(&c->table->services, service->id);
	const struct balancing options = service_balancing(service->spec);
	const bool is_by_arp = options.announce == BALANCING_ANNOUNCE_ARP && options.address_count;
	const int index = find_team(c, service->spec, is_by_arp ? options.addresses_be[0] : 0);
	struct team_nodes former = {0};

	if (index < 0)
		return index;
	if (told && told->pool)
		former = former_members(c, &c->teams[index], told->pool);
	if (former.count > c->former[index].count)
		c->former[index] = former;
	c->teams[index].announces |= options.announce != BALANCING_ANNOUNCE_NONE;
	return json_object_set_new(c->by_service, service->id, json_integer(index)) ? -ENOMEM : 0;
}

static enum team_claim claim_of(const struct choice *c, uint32_t team, uint32_t index)
{
	const struct mesh_node *node = id_map_get(&c->table->nodes, c->nodes[index]->id);
	const bool has_retired = node->retires_ms && node->retires_ms <= c->table->now_ms;

	if (c->teams[team].claims[index] == TEAM_NO_CANDIDATE)
		return TEAM_NO_CANDIDATE;
	if (team_nodes_have(&c->former[team], index))
		return has_retired ? TEAM_RETIRED : TEAM_MEMBER;
	if (node->down || node->drained || node->suspect)
		return TEAM_UNFIT;
	return TEAM_FIT;
}

/* In the nodes' order, so that the same members are no news. */
static json_t *ids_of(const struct choice *c, const struct team *team)
{
	AUTO_JSON json_t *ids = json_array();

	for (uint32_t i = 0; i < c->node_count; i++)
		if (team_nodes_have(&team->members, i) && json_array_append_new(ids, json_string(c->nodes[i]->id)))
			return NULL;
	return steal_ptr(&ids);
}

static int write_choice(const struct choice *c, json_t *copiers)
{
	AUTO_JSON json_t *teams = json_array();
	const char *service;
	json_t *index;

	for (uint32_t i = 0; i < c->team_count; i++)
		if (json_array_append_new(teams, ids_of(c, &c->teams[i])))
			return -ENOMEM;
	json_object_foreach (c->by_service, service, index)
		if (json_object_set(copiers, service, json_array_get(teams, (size_t)json_integer_value(index))))
			return -ENOMEM;
	return 0;
}

static int choose_in(struct choice *c, json_t *copiers)
{
	struct store_iterator services;
	const Fl__Service *service;
	int err = list_nodes(c);

	store_iterate(c->table->view, STORE_SERVICE, &services);
	while (!err && (service = store_next(&services)))
		if (service_has_pool(service->spec))
			err = add_service(c, service);
	if (err)
		return err;
	for (uint32_t team = 0; team < c->team_count; team++)
		for (uint32_t node = 0; node < c->node_count; node++)
			c->teams[team].claims[node] = (uint8_t)claim_of(c, team, node);
	err = teams_choose(c->teams, c->team_count, c->node_count);
	return err ?: write_choice(c, copiers);
}

static int choose(struct mesh_table *table, json_t *copiers)
{
	const size_t services = store_count(table->view, STORE_SERVICE) + 1;
	AUTO_FREE const Fl__Node **nodes = (const Fl__Node **)calloc(table->nodes.count, sizeof(Fl__Node *));
	AUTO_FREE struct team *teams = calloc(services, sizeof(*teams));
	AUTO_FREE struct team_nodes *former = calloc(services, sizeof(*former));
	AUTO_JSON json_t *by_wish = json_object(), *by_service = json_object(), *by_node = json_object();
	struct choice c = {.table = table,
			   .nodes = nodes,
			   .teams = teams,
			   .by_wish = by_wish,
			   .by_service = by_service,
			   .by_node = by_node,
			   .former = former};
	int err;

	if (!nodes || !teams || !former)
		return -ENOMEM;
	err = choose_in(&c, copiers);
	for (uint32_t i = 0; i < c.team_count; i++)
		free(teams[i].claims);
	return err;
}

static bool needs_choice(const struct mesh_table *table)
{
	const Fl__Cluster *cluster = store_cluster(table->view);

	if (table->nodes.count <= TEAM_SIZE_MAX)
		return false;
	return servers_copy_flows(cluster ? cluster->spec : NULL);
}

int mesh_copiers_follow(struct mesh_table *table)
{
	AUTO_JSON json_t *copiers = NULL;
	struct mesh_service *service;

	if (needs_choice(table)) {
		copiers = json_object();
		if (choose(table, copiers))
			return -ENOMEM;
	}
	for (size_t slot = 0; (service = id_map_next(&table->services, &slot));) {
		const json_t *was = json_object_get(table->copiers, service->item.id);
		const json_t *is = json_object_get(copiers, service->item.id);

		if ((was || is) && !json_equal(was, is))
			mesh_item_mark(table, &service->item);
	}
	json_decref(table->copiers);
	table->copiers = steal_ptr(&copiers);
	return 0;
}
