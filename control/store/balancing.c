/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/store/balancing.h"

#include <errno.h>
#include <string.h>

#include "control/store/scale.h"
#include "control/store/older_nodes.h"
#include "control/store/servers.h"
#include "lbtables/rules/access.h"

struct balancing service_balancing(const Fl__ServiceSpec *spec)
{
	struct balancing options = {0};

	for (size_t i = 0; spec && i < spec->n_labels; i++) {
		const Fl__KeyValue *label = spec->labels[i];

		if (!servers_is_label(label->key))
			(void)balancing_parse_label(label->key, label->value ? label->value : "", &options, NULL);
	}
	return options;
}

static void take_granted6(const Fl__Endpoint *endpoint, struct balancing *options)
{
	const size_t count = endpoint ? endpoint->addresses6.len / sizeof(struct in6_addr) : 0;

	memset(options->addresses6, 0, sizeof(options->addresses6));
	options->address6_count = count < BALANCING_ADDRESSES_MAX ? (uint8_t)count : BALANCING_ADDRESSES_MAX;
	if (count)
		memcpy(options->addresses6, endpoint->addresses6.data, options->address6_count * sizeof(struct in6_addr));
	options->families = endpoint ? endpoint->families & (BALANCING_IPV4 | BALANCING_IPV6) : 0;
}

struct balancing service_balancing_in_force(const Fl__Service *service)
{
	const size_t granted = service->endpoint ? service->endpoint->n_addresses : 0;
	struct balancing options = service_balancing(service->spec);

	options.address_count = granted < BALANCING_ADDRESSES_MAX ? (uint32_t)granted : BALANCING_ADDRESSES_MAX;
	for (uint32_t i = 0; i < BALANCING_ADDRESSES_MAX; i++)
		options.addresses_be[i] = i < granted ? service->endpoint->addresses[i] : 0;
	take_granted6(service->endpoint, &options);
	return options;
}

static const Fl__KeyValue *families_label(const Fl__ClusterSpec *spec)
{
	for (size_t i = 0; spec && i < spec->n_labels; i++)
		if (strcmp(spec->labels[i]->key, BALANCING_FAMILIES_LABEL) == 0)
			return spec->labels[i];
	return NULL;
}

uint8_t cluster_families(const Fl__Cluster *cluster)
{
	const Fl__KeyValue *label = families_label(cluster ? cluster->spec : NULL);
	uint8_t families = 0;

	if (label && label->value)
		(void)balancing_parse_families(label->value, &families);
	return families == BALANCING_IPV4 ? 0 : families;
}

const Fl__Service *service_named(const struct store_view *view, const char *name)
{
	struct store_iterator services;
	const Fl__Service *service;

	store_iterate_index(view, STORE_SERVICES_BY_NAME, name, &services);
	service = store_next(&services);
	return service && strcmp(service->spec->name, name) == 0 ? service : NULL;
}

static int parse_node_label(const Fl__KeyValue *label, uint16_t *weight, struct error *error)
{
	return balancing_parse_node_label(label->key, label->value ? label->value : "", weight, error);
}

uint16_t node_weight(const Fl__NodeSpec *spec)
{
	uint16_t weight = 1;

	for (size_t i = 0; spec && i < spec->n_labels; i++)
		(void)parse_node_label(spec->labels[i], &weight, NULL);
	return weight;
}

static uint32_t level_of(const Fl__NodeDescription *description)
{
	return description ? description->balancing_level : 0;
}

/* values: those of the label that the node does not know; NULL: it does not know the label. */
static void refuse_label(struct older_nodes *older, const Fl__Node *node, const char *label, const char *values)
{
	char setting[128], lack[128] = "that does not know it";

	snprintf(setting, sizeof(setting), "label %.100s", label);
	if (values)
		snprintf(lack, sizeof(lack), "that knows no %.100s in it", values);
	older_nodes_add(older, node, setting, lack);
}

int balancing_check_level(const struct store_view *view, uint32_t level, const char *label, struct error *error)
{
	struct older_nodes older = {.error = error};
	struct store_iterator nodes;
	const Fl__Node *node;

	store_iterate(view, STORE_NODE, &nodes);
	while ((node = store_next(&nodes)))
		if (level_of(node->description) < level)
			refuse_label(&older, node, label, NULL);
	return older_nodes_verdict(&older);
}

int balancing_check_node_labels(const struct store_view *view, const Fl__NodeSpec *spec, struct error *error)
{
	uint16_t weight = 1;

	for (size_t i = 0; i < spec->n_labels; i++)
		if (parse_node_label(spec->labels[i], &weight, error))
			return -EINVAL;
	return weight == 1 ? 0 : balancing_check_level(view, BALANCING_WEIGHT_LEVEL, BALANCING_WEIGHT_LABEL, error);
}

int balancing_check_nodes(const struct store_view *view, const struct balancing *options, struct error *error)
{
	struct older_nodes older = {.error = error};
	struct store_iterator nodes;
	const Fl__Node *node;

	store_iterate(view, STORE_NODE, &nodes);
	while ((node = store_next(&nodes))) {
		const uint32_t level = level_of(node->description);
		const struct balancing_option *option = balancing_unknown_at(options, level);

		if (option)
			refuse_label(&older, node, option->label, option->level <= level ? option->later_values : NULL);
	}
	return older_nodes_verdict(&older);
}

static bool allows_ipv6(const Fl__ServiceSpec *spec)
{
	for (size_t i = 0; i < spec->n_labels; i++)
		if (strcmp(spec->labels[i]->key, ACCESS_LABEL) == 0)
			return spec->labels[i]->value && strchr(spec->labels[i]->value, ':');
	return false;
}

static bool denies(const Fl__ServiceSpec *spec)
{
	for (size_t i = 0; i < spec->n_labels; i++)
		if (strcmp(spec->labels[i]->key, ACCESS_DENY_LABEL) == 0)
			return true;
	return false;
}

/* Of a service with servers: the label that needs the highest level. */
static const char *newest_server_label(const Fl__ServiceSpec *spec)
{
	const char *newest = SERVERS_LABEL "*";

	for (size_t i = 0; i < spec->n_labels; i++)
		if (servers_label_level(spec->labels[i]->key) > servers_label_level(newest))
			newest = spec->labels[i]->key;
	return newest;
}

/* An older manager cannot read a list with IPv6, and would block all clients when it leads. */
int balancing_check_allowed(const struct store_view *view, const Fl__ServiceSpec *spec, struct error *error)
{
	if (denies(spec) && balancing_check_level(view, BALANCING_DENY_LEVEL, ACCESS_DENY_LABEL, error))
		return -EINVAL;
	if (scale_is_automatic(spec))
		return balancing_check_level(view, SCALE_LEVEL, SCALE_LABEL, error);
	if (service_has_pool(spec))
		return balancing_check_level(view, servers_label_level(newest_server_label(spec)), newest_server_label(spec),
					     error);
	return allows_ipv6(spec) ? balancing_check_level(view, BALANCING_IPV6_LEVEL, ACCESS_LABEL " with IPv6 addresses", error)
				 : 0;
}

int balancing_check_cluster_labels(const struct store_view *view, const Fl__ClusterSpec *spec, struct error *error)
{
	struct balancing options = {0};

	for (size_t i = 0; spec && i < spec->n_labels; i++) {
		const Fl__KeyValue *label = spec->labels[i];

		if (label == families_label(spec)) {
			if (balancing_parse_label(label->key, label->value ? label->value : "", &options, error))
				return -EINVAL;
		} else if (view && servers_is_cluster_label(label->key)) {
			const uint32_t level =
			    strcmp(label->key, SERVERS_LIMITS_LABEL) ? BALANCING_SERVERS_LEVEL : SERVERS_LIMITS_LEVEL;

			if (balancing_check_level(view, level, label->key, error))
				return -EINVAL;
		} else if (strncmp(label->key, BALANCING_LABEL_PREFIX, strlen(BALANCING_LABEL_PREFIX)) == 0) {
			return error_set(error, -EINVAL, "label %.64s is not known on a swarm; use " BALANCING_FAMILIES_LABEL,
					 label->key);
		}
	}
	return view && options.families & BALANCING_IPV6 ? balancing_check_nodes(view, &options, error) : 0;
}

int balancing_check_ipv6_network(const struct store_view *view, struct error *error)
{
	struct older_nodes older = {.error = error};
	struct store_iterator nodes;
	const Fl__Node *node;

	store_iterate(view, STORE_NODE, &nodes);
	while ((node = store_next(&nodes)))
		if (level_of(node->description) < BALANCING_IPV6_LEVEL)
			older_nodes_add(&older, node, "--ipv6", "without IPv6");
	return older_nodes_verdict(&older);
}

static int admit_to_networks(const struct store_view *view, uint32_t level, struct error *error)
{
	struct store_iterator networks;
	const Fl__Network *network;

	store_iterate(view, STORE_NETWORK, &networks);
	while (level < BALANCING_IPV6_LEVEL && (network = store_next(&networks)))
		if (network->ipv6_subnet)
			return error_set(
			    error, -EINVAL,
			    "this node's release has no IPv6, which network %.64s has; upgrade the node, or remove the network",
			    network->spec && network->spec->name ? network->spec->name : network->id);
	return 0;
}

static int refuse_node(const char *label, const char *kind, const char *name, struct error *error)
{
	return error_set(error, -EINVAL,
			 "this node's release does not know the label %s, which %s %.64s has; "
			 "upgrade the node, or remove the label",
			 label, kind, name);
}

static bool has_limits(const Fl__Cluster *cluster)
{
	const struct servers_limits limits = servers_limits(cluster ? cluster->spec : NULL);

	return limits.flows || limits.slots || limits.backends;
}

int balancing_admit_node(const struct store_view *view, const Fl__NodeDescription *description, struct error *error)
{
	const uint32_t level = level_of(description);
	struct store_iterator i;
	const Fl__Service *service;
	const Fl__Node *node;

	if (level >= BALANCING_LEVEL)
		return 0;
	if (level < BALANCING_IPV6_LEVEL && cluster_families(store_cluster(view)))
		return refuse_node(BALANCING_FAMILIES_LABEL, "the", "swarm", error);
	if (level < SERVERS_LIMITS_LEVEL && has_limits(store_cluster(view)))
		return refuse_node(SERVERS_LIMITS_LABEL, "the", "swarm", error);
	store_iterate(view, STORE_SERVICE, &i);
	while ((service = store_next(&i))) {
		const struct balancing options = service_balancing(service->spec);
		const struct balancing_option *option = balancing_unknown_at(&options, level);

		if (option && option->level <= level)
			return error_set(error, -EINVAL,
					 "this node's release knows no %s in the label %s, which service %.64s has; "
					 "upgrade the node, or change the label",
					 option->later_values, option->label, service->spec->name);
		if (option)
			return refuse_node(option->label, "service", service->spec->name, error);
		if (level < BALANCING_DENY_LEVEL && denies(service->spec))
			return refuse_node(ACCESS_DENY_LABEL, "service", service->spec->name, error);
		if (level < SCALE_LEVEL && scale_is_automatic(service->spec))
			return refuse_node(SCALE_LABEL, "service", service->spec->name, error);
		if (service_has_pool(service->spec) && level < servers_label_level(newest_server_label(service->spec)))
			return refuse_node(newest_server_label(service->spec), "service", service->spec->name, error);
		if (level < BALANCING_IPV6_LEVEL && allows_ipv6(service->spec))
			return refuse_node(ACCESS_LABEL " with IPv6 addresses", "service", service->spec->name, error);
	}
	store_iterate(view, STORE_NODE, &i);
	while (level < BALANCING_WEIGHT_LEVEL && (node = store_next(&i)))
		if (node_weight(node->spec) != 1)
			return refuse_node(BALANCING_WEIGHT_LABEL, "node", node_name_of(node), error);
	return admit_to_networks(view, level, error);
}
