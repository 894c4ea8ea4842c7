/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/allocator/survey.h"

#include <errno.h>

#include "control/allocator/state.h"

enum { SUBNET_OWN_ADDRESSES = 3 }; /* the first, the gateway, and the last */

uint64_t survey_capacity(struct allocator *survey, const char *network_id, uint64_t wanted)
{
	struct allocation *network = id_map_get(&survey->objects[ALLOCATION_NETWORKS], network_id);
	uint64_t capacity, size;
	struct prefix subnet;

	if (!network || !network->subnet_count)
		return UINT64_MAX;
	capacity = network_capacity(survey, network);
	size = pool_network_size(network);
	for (size_t count = network->subnet_count; capacity < wanted && pool_network_grows(network_of(network)); count++) {
		if (!pool_find_extension(survey, count, size, &subnet) ||
		    claims_take(&network->claims, &survey->taken_subnets, subnet.first, subnet.last, NULL))
			break;
		size += (uint64_t)(subnet.last - subnet.first) + 1;
		capacity += (uint64_t)(subnet.last - subnet.first) + 1 - SUBNET_OWN_ADDRESSES;
	}
	return capacity;
}

static bool warns_of_subnet(const struct allocator *survey, const struct store_view *view, const char *network,
			    const struct prefix *subnet, enum site_level most, struct error *warning)
{
	static const char *const words[] = {[SITE_ADDRESSES] = "contains the address",
					    [SITE_SUBNETS] = "overlaps the subnet",
					    [SITE_ROUTES] = "overlaps the route to"};
	char text[ADDRESS_TEXT_SIZE], used[ADDRESS_TEXT_SIZE];
	enum site_level level = SITE_ADDRESSES;
	struct store_iterator nodes;
	const Fl__Node *node;

	while (level <= most && !range_set_has(&survey->site.used[level], subnet->first, subnet->last))
		level++;
	store_iterate(view, STORE_NODE, &nodes);
	while (level <= most && (node = store_next(&nodes))) {
		const char *name = node->description && node->description->hostname ? node->description->hostname : node->id;

		if (site_node_overlaps(node, subnet, used) == level)
			return error_set(warning, -EADDRINUSE,
					 "subnet %s of network %.64s %s %s of node %.64s: its tasks may not reach the "
					 "site's hosts in that range. Create the network with another --subnet",
					 address_format(subnet->first, subnet->length, text), network, words[level], used, name);
	}
	return false;
}

static bool warns_of_subnets(const struct allocator *survey, const struct store_view *view, const char *network,
			     const Fl__IPAMOptions *ipam, enum site_level most, struct error *warning)
{
	struct prefix subnet;

	for (size_t i = 0; ipam && i < ipam->n_configs; i++)
		if (ipam->configs[i]->subnet && !prefix_parse(ipam->configs[i]->subnet, &subnet) &&
		    warns_of_subnet(survey, view, network, &subnet, most, warning))
			return true;
	return false;
}

bool survey_warns_of_spec(const struct allocator *survey, const struct store_view *view, const Fl__NetworkSpec *spec,
			  struct error *warning)
{
	struct prefix subnet;

	if (spec->ipam_options && spec->ipam_options->n_configs)
		return warns_of_subnets(survey, view, spec->name, spec->ipam_options, SITE_ROUTES, warning);
	if (pool_find_subnet(survey, &subnet, NULL))
		return error_set(warning, -ENOSPC,
				 "the default address pools have no subnet left for network %.64s, so its tasks will "
				 "wait. Remove a network, or create this one with --subnet",
				 spec->name);
	return warns_of_subnet(survey, view, spec->name, &subnet, SITE_SUBNETS, warning);
}

bool survey_warns_of_network(const struct allocator *survey, const struct store_view *view, const Fl__Network *network,
			     struct error *warning)
{
	return warns_of_subnets(survey, view, network_name(network), network->ipam_options, SITE_ADDRESSES, warning);
}
