/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/orchestrator/balancing.h"

#include <errno.h>

struct balancing service_balancing(const Fl__ServiceSpec *spec)
{
	struct balancing options = {0};

	for (size_t i = 0; spec && i < spec->n_labels; i++) {
		const Fl__KeyValue *label = spec->labels[i];

		(void)balancing_parse_label(label->key, label->value ? label->value : "", &options, NULL);
	}
	return options;
}

struct balancing service_balancing_in_force(const Fl__Service *service)
{
	const size_t granted = service->endpoint ? service->endpoint->n_addresses : 0;
	struct balancing options = service_balancing(service->spec);

	options.address_count = granted < BALANCING_ADDRESSES_MAX ? (uint32_t)granted : BALANCING_ADDRESSES_MAX;
	for (uint32_t i = 0; i < BALANCING_ADDRESSES_MAX; i++)
		options.addresses_be[i] = i < granted ? service->endpoint->addresses[i] : 0;
	return options;
}

static uint32_t level_of(const Fl__NodeDescription *description)
{
	return description ? description->balancing_level : 0;
}

static const char *name_of(const Fl__Node *node)
{
	return node->description && node->description->hostname ? node->description->hostname : node->id;
}

int balancing_check_nodes(const struct store_view *view, const struct balancing *options, struct error *error)
{
	struct store_iterator nodes;
	const Fl__Node *node;

	store_iterate(view, STORE_NODE, &nodes);
	while ((node = store_next(&nodes))) {
		const struct balancing_option *option = balancing_unknown_at(options, level_of(node->description));

		if (option)
			return error_set(error, -EINVAL,
					 "label %s: node %.64s runs an older release that does not know it; "
					 "upgrade all nodes first, or remove that node",
					 option->label, name_of(node));
	}
	return 0;
}

int balancing_admit_node(const struct store_view *view, const Fl__NodeDescription *description,
			 struct error *error)
{
	const uint32_t level = level_of(description);
	struct store_iterator services;
	const Fl__Service *service;

	if (level >= BALANCING_LEVEL)
		return 0;
	store_iterate(view, STORE_SERVICE, &services);
	while ((service = store_next(&services))) {
		const struct balancing options = service_balancing(service->spec);
		const struct balancing_option *option = balancing_unknown_at(&options, level);

		if (option)
			return error_set(error, -EINVAL,
					 "this node's release does not know the label %s, which service %s has; "
					 "upgrade the node, or remove the label",
					 option->label, service->spec->name);
	}
	return 0;
}
