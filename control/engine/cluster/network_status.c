/* SPDX-License-Identifier: BSD-2-Clause */
/* How many addresses of a network are taken, and how many are left to give. */
#include <string.h>

#include "control/allocator/address.h"
#include "control/allocator/holding.h"
#include "control/engine/cluster/network_show.h"

enum { SUBNETS_MAX = 64 };

struct subnet {
	const char *name;              /* "10.0.1.0/24" */
	struct prefix all, given;      /* tasks get theirs of `given` */
	json_int_t taken, unavailable; /* of each */
};

struct subnets {
	struct subnet items[SUBNETS_MAX];
	size_t count;
};

static bool is_in(const struct prefix *prefix, ip_address address)
{
	return address >= prefix->first && address <= prefix->last;
}

static void take(struct subnets *subnets, ip_address address)
{
	for (size_t i = 0; i < subnets->count; i++) {
		struct subnet *subnet = &subnets->items[i];

		if (!is_in(&subnet->all, address))
			continue;
		subnet->taken++;
		subnet->unavailable += is_in(&subnet->given, address);
		return;
	}
}

/* With its prefix length or without. */
static void take_text(struct subnets *subnets, const char *text)
{
	ip_address address;
	uint8_t length;

	if (text && (address_parse(text, &address) == 0 ||
		     address_parse_with_length(text, &address, &length) == 0))
		take(subnets, address);
}

/* A subnet's first and last address are nobody's (RFC 919, section 7). */
static void read_subnets(const Fl__IPAMOptions *given, struct subnets *subnets)
{
	for (size_t i = 0; given && i < given->n_configs && subnets->count < SUBNETS_MAX; i++) {
		const Fl__IPAMConfig *config = given->configs[i];
		struct subnet *subnet = &subnets->items[subnets->count];

		if (!config->subnet || prefix_parse(config->subnet, &subnet->all))
			continue;
		subnet->name = config->subnet;
		if (!config->range || prefix_parse(config->range, &subnet->given))
			subnet->given = subnet->all;
		subnets->count++;
		take(subnets, subnet->all.first);
		take(subnets, subnet->all.last);
		take_text(subnets, config->gateway);
	}
}

static void take_tasks(const struct store_view *view, const char *network_id,
		       struct subnets *subnets)
{
	struct store_iterator tasks;
	const Fl__Task *task;

	store_iterate(view, STORE_TASK, &tasks);
	while ((task = store_next(&tasks))) {
		for (size_t i = 0; task_holds_addresses(task) && i < task->n_networks_attachments; i++) {
			const Fl__NetworkAttachment *at = task->networks_attachments[i];

			if (!at->network_id || strcmp(at->network_id, network_id) != 0)
				continue;
			for (size_t j = 0; j < at->n_addresses; j++)
				take_text(subnets, at->addresses[j]);
		}
	}
}

static void take_services(const struct store_view *view, const char *network_id,
			  struct subnets *subnets)
{
	struct store_iterator services;
	const Fl__Service *service;

	store_iterate(view, STORE_SERVICE, &services);
	while ((service = store_next(&services))) {
		const Fl__Endpoint *endpoint = service->endpoint;

		for (size_t i = 0; endpoint && i < endpoint->n_virtual_ips; i++)
			if (endpoint->virtual_ips[i]->network_id &&
			    strcmp(endpoint->virtual_ips[i]->network_id, network_id) == 0)
				take_text(subnets, endpoint->virtual_ips[i]->addr);
	}
}

json_t *network_status(const struct store_view *view, const Fl__Network *network)
{
	struct subnets subnets = {.count = 0};
	json_t *shown = json_object();

	read_subnets(network->ipam_options, &subnets);
	take_tasks(view, network->id, &subnets);
	take_services(view, network->id, &subnets);
	for (size_t i = 0; i < subnets.count; i++) {
		const struct subnet *subnet = &subnets.items[i];
		const json_int_t all = (json_int_t)(subnet->given.last - subnet->given.first) + 1;

		json_object_set_new(shown, subnet->name,
				    json_pack("{s:I, s:I}", "IPsInUse", subnet->taken,
					      "DynamicIPsAvailable", all - subnet->unavailable));
	}
	return json_pack("{s:{s:o}}", "IPAM", "Subnets", shown);
}
