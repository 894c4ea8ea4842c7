/* SPDX-License-Identifier: BSD-2-Clause */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "control/allocator/state.h"

/* The words of libnetwork. */
#define OVERLAP   "invalid pool request: Pool overlaps with other one on this address space"
#define VNI_TAKEN "VXLAN id %u is in use by another network"

static const char *driver_of(const Fl__NetworkSpec *spec)
{
	const Fl__Driver *driver = spec ? spec->driver_configuration : NULL;

	return driver && driver->name && *driver->name ? driver->name : "overlay";
}

bool network_is_overlay(const Fl__Network *network)
{
	return !strcmp(driver_of(network->spec), "overlay");
}

bool network_needs(const Fl__Network *network)
{
	return !network->driver_state && !network->pending_delete;
}

const char *network_name(const Fl__Network *network)
{
	return network->spec && network->spec->name ? network->spec->name : network->id;
}

static bool is_ingress(const Fl__Network *network)
{
	return network->spec && network->spec->ingress;
}

/* --- Specs --- */

static int parse_range(const Fl__IPAMConfig *config, struct subnet *subnet, struct error *error)
{
	struct prefix range;

	if (!config->range || !*config->range)
		return 0;
	if (prefix_parse(config->range, &range))
		return error_set(error, -EINVAL, "ipam configuration: invalid range %s",
				   config->range);
	if (range.first < subnet->prefix.first || range.last > subnet->prefix.last)
		return error_set(error, -EINVAL,
				   "ipam configuration: subnet %s does not contain range %s",
				   config->subnet, config->range);
	subnet->low = range.first > subnet->low ? range.first : subnet->low;
	subnet->high = range.last < subnet->high ? range.last : subnet->high;
	return 0;
}

static int parse_gateway(const Fl__IPAMConfig *config, const struct subnet *subnet,
			 ip_address *gateway, struct error *error)
{
	if (!config->gateway || !*config->gateway) {
		*gateway = subnet->low;
		return 0;
	}
	if (address_parse(config->gateway, gateway))
		return error_set(error, -EINVAL, "ipam configuration: invalid gateway %s",
				   config->gateway);
	if (*gateway < subnet->prefix.first || *gateway > subnet->prefix.last)
		return error_set(error, -EINVAL,
				   "ipam configuration: subnet %s does not contain gateway %s",
				   config->subnet, config->gateway);
	return 0;
}

/* An IPv4 subnet's first and last address are its own (RFC 919, section 7), an IPv6 one's first
 * (RFC 4291, section 2.6.1). */
static int parse_config(const Fl__IPAMConfig *config, struct subnet *subnet, struct error *error)
{
	struct subnet made = {0};
	int rc;

	if (!config->subnet || prefix_parse(config->subnet, &made.prefix))
		return error_set(error, -EINVAL, "ipam configuration: invalid subnet %s",
				   config->subnet ? config->subnet : "");
	if (made.prefix.last - made.prefix.first < 3)
		return error_set(error, -EINVAL,
				   "ipam configuration: subnet %s has no room for hosts",
				   config->subnet);
	made.low = made.cursor = made.prefix.first + 1;
	made.high = made.prefix.last - address_is_v4(made.prefix.first);
	rc = parse_range(config, &made, error);
	if (!rc)
		rc = parse_gateway(config, &made, &made.gateway, error);
	if (!rc)
		*subnet = made;
	return rc;
}

static bool overlaps(const struct prefix *a, const struct prefix *b)
{
	return a->first <= b->last && b->first <= a->last;
}

/* Against what another network has, or will have. */
static int check_against(const struct prefix *subnets, size_t count, const Fl__IPAMOptions *other,
			 struct error *error)
{
	struct prefix prefix;

	for (size_t i = 0; other && i < other->n_configs; i++) {
		const char *text = other->configs[i]->subnet;

		if (!text || prefix_parse(text, &prefix))
			continue;
		for (size_t j = 0; j < count; j++) {
			if (overlaps(&subnets[j], &prefix))
				return error_set(error, -EEXIST, OVERLAP);
		}
	}
	return 0;
}

/* The user's, of the driver's options; 0: none. -EINVAL. */
static int wanted_vni(const Fl__NetworkSpec *spec, uint32_t *vni, struct error *error)
{
	const Fl__Driver *driver = spec ? spec->driver_configuration : NULL;

	*vni = 0;
	for (size_t i = 0; driver && i < driver->n_options; i++) {
		const char *value = driver->options[i]->value;
		unsigned long number;
		char *end = text_field("");

		if (!driver->options[i]->key ||
		    strcmp(driver->options[i]->key, ALLOCATOR_VNI_OPTION))
			continue;
		errno = 0;
		number = value && *value >= '0' && *value <= '9' ? strtoul(value, &end, 10) : 0;
		if (errno || !number || number > ALLOCATOR_VNI_LAST || (*end && *end != ','))
			return error_set(error, -EINVAL, "invalid VXLAN id %s",
					   value ? value : "");
		*vni = (uint32_t)number;
	}
	return 0;
}

int allocator_check_network(const struct store_view *view, const Fl__NetworkSpec *spec,
			    struct error *error)
{
	const Fl__IPAMOptions *ipam = spec->ipam_options;
	struct prefix subnets[ALLOCATOR_SUBNETS_MAX];
	struct store_iterator networks;
	const Fl__Network *network;
	size_t count = 0;
	uint32_t vni;
	int rc = wanted_vni(spec, &vni, error);

	if (rc)
		return rc;
	if (ipam && ipam->n_configs > ALLOCATOR_SUBNETS_MAX)
		return error_set(error, -EINVAL, "ipam configuration: more than %d subnets",
				   ALLOCATOR_SUBNETS_MAX);
	for (; !rc && ipam && count < ipam->n_configs; count++) {
		struct subnet subnet;

		rc = parse_config(ipam->configs[count], &subnet, error);
		if (rc)
			return rc;
		subnets[count] = subnet.prefix;
		for (size_t i = 0; i < count; i++) {
			if (overlaps(&subnets[i], &subnet.prefix))
				return error_set(error, -EEXIST, OVERLAP);
		}
	}
	store_iterate(view, STORE_NETWORK, &networks);
	while (!rc && (count || vni) && (network = store_next(&networks))) {
		if (vni && network->vni == vni)
			return error_set(error, -EINVAL, VNI_TAKEN, vni);
		rc = check_against(subnets, count, network->ipam_options, error);
		if (!rc && !network->ipam_options && network->spec)
			rc = check_against(subnets, count, network->spec->ipam_options, error);
	}
	return rc;
}

/* --- What a network has --- */

void network_forget_subnets(struct allocation *network)
{
	for (size_t i = 0; i < network->subnet_count; i++)
		range_set_clear(&network->subnets[i].used);
	free(network->subnets);
	network->subnets = NULL;
	network->subnet_count = network->configs_read = 0;
}

/* Subnets are only ever added. The array never moves, because claims point into it. */
static int make_subnets(struct allocation *network)
{
	const Fl__IPAMOptions *ipam = network_of(network)->ipam_options;
	const bool grows = pool_network_grows(network_of(network));
	int rc = 0;

	if ((network->subnets && !grows) || !ipam || !ipam->n_configs)
		return 0;
	if (!network->subnets)
		network->subnets = calloc(grows ? ALLOCATOR_SUBNETS_MAX : ipam->n_configs, sizeof(*network->subnets));
	if (!network->subnets)
		return -ENOMEM;
	while (!rc && network->configs_read < ipam->n_configs && network->configs_read < ALLOCATOR_SUBNETS_MAX) {
		struct subnet *subnet = &network->subnets[network->subnet_count];

		if (parse_config(ipam->configs[network->configs_read++], subnet, NULL))
			continue;
		network->subnet_count++;
		rc = range_set_take(&subnet->used, subnet->gateway, subnet->gateway);
	}
	return rc;
}

int network_take(struct allocator *allocator, struct allocation *network)
{
	const Fl__Network *object = network_of(network);
	int rc = 0;

	if (!object->driver_state)
		return 0;
	if (object->vni) {
		rc =
		    claims_take(&network->claims, &allocator->vnis, object->vni, object->vni, NULL);
		allocator->conflicts += rc == -EEXIST;
	}
	if (rc != -ENOMEM)
		rc = make_subnets(network);
	for (size_t i = 0; rc != -ENOMEM && i < network->subnet_count; i++) {
		const struct prefix *prefix = &network->subnets[i].prefix;

		rc = claims_take(&network->claims, &allocator->taken_subnets, prefix->first,
				 prefix->last, NULL);
		allocator->conflicts += rc == -EEXIST;
	}
	return rc == -ENOMEM ? rc : 0;
}

/* --- Giving it one --- */

static int take_vni(struct allocator *allocator, uint32_t vni, struct claims *claims,
		    struct error *error)
{
	const int rc = claims_take(claims, &allocator->vnis, vni, vni, NULL);

	if (rc == -EEXIST)
		return error_set(error, -EINVAL, VNI_TAKEN, vni);
	return rc;
}

static int choose_vni(struct allocator *allocator, const Fl__Network *network,
		      struct claims *claims, uint32_t *vni, struct error *error)
{
	range_value found;
	int rc = wanted_vni(network->spec, vni, error);

	if (rc)
		return rc;
	if (!*vni && is_ingress(network) &&
	    !range_set_has(&allocator->vnis, ALLOCATOR_VNI_INGRESS, ALLOCATOR_VNI_INGRESS))
		*vni = ALLOCATOR_VNI_INGRESS;
	if (*vni)
		return take_vni(allocator, *vni, claims, error);
	if (range_set_find(&allocator->vnis, ALLOCATOR_VNI_FIRST, ALLOCATOR_VNI_LAST,
			   allocator->vni_cursor, 1, &found))
		return error_set(error, -EINVAL, "no VXLAN ids are left");
	*vni = (uint32_t)found;
	rc = take_vni(allocator, *vni, claims, error);
	if (!rc)
		allocator->vni_cursor = *vni + 1;
	return rc;
}

/* What is to be written of one subnet. */
struct written {
	Fl__IPAMConfig config;
	char subnet[ADDRESS_TEXT_SIZE], gateway[ADDRESS_TEXT_SIZE];
};

static int choose_subnet(struct allocator *allocator, const Fl__IPAMConfig *wanted,
			 struct written *written, struct claims *claims, struct error *error)
{
	Fl__IPAMConfig config = FL__IPAMCONFIG__INIT;
	struct subnet subnet;
	int rc = 0;

	if (wanted)
		config = *wanted;
	if (!config.subnet || !*config.subnet) {
		rc = pool_find_subnet(allocator, &subnet.prefix, error);
		if (rc)
			return rc;
		address_format(subnet.prefix.first, subnet.prefix.length, written->subnet);
		config.subnet = written->subnet;
	}
	rc = parse_config(&config, &subnet, error);
	if (rc)
		return rc;
	rc = claims_take(claims, &allocator->taken_subnets, subnet.prefix.first, subnet.prefix.last,
			 NULL);
	if (rc)
		return rc == -EEXIST ? error_set(error, -EINVAL, OVERLAP) : rc;
	address_format(subnet.prefix.first, subnet.prefix.length, written->subnet);
	address_format(subnet.gateway, -1, written->gateway);
	written->config = config;
	written->config.subnet = written->subnet;
	written->config.gateway = written->gateway;
	return 0;
}

static int choose_subnets(struct allocator *allocator, const Fl__Network *network,
			  struct written *written, Fl__IPAMConfig **configs, size_t *count,
			  struct claims *claims, struct error *error)
{
	const Fl__IPAMOptions *ipam = network->spec ? network->spec->ipam_options : NULL;
	const size_t wanted = ipam && ipam->n_configs ? ipam->n_configs : 1;
	int rc = 0;

	if (wanted > ALLOCATOR_SUBNETS_MAX)
		return error_set(error, -EINVAL, "ipam configuration: more than %d subnets",
				   ALLOCATOR_SUBNETS_MAX);
	for (size_t i = 0; !rc && i < wanted; i++) {
		rc = choose_subnet(allocator, ipam && ipam->n_configs ? ipam->configs[i] : NULL,
				   &written[i], claims, error);
		configs[i] = &written[i].config;
	}
	*count = wanted;
	return rc;
}

static int write_overlay(struct allocator *allocator, struct allocation *network,
			 struct transaction *transaction, struct claims *claims,
			 struct error *error)
{
	struct written written[ALLOCATOR_SUBNETS_MAX];
	Fl__IPAMConfig *configs[ALLOCATOR_SUBNETS_MAX];
	Fl__Driver driver = FL__DRIVER__INIT, ipam_driver = FL__DRIVER__INIT;
	Fl__KeyValue option = FL__KEY_VALUE__INIT, *options[] = {&option};
	Fl__IPAMOptions ipam = FL__IPAMOPTIONS__INIT;
	Fl__Network update = *network_of(network);
	char vni[16];
	int rc =
	    choose_subnets(allocator, &update, written, configs, &ipam.n_configs, claims, error);

	if (!rc)
		rc = choose_vni(allocator, &update, claims, &update.vni, error);
	if (rc)
		return rc;
	update.has_vni = true;
	update.allocation_error = NULL;
	snprintf(vni, sizeof(vni), "%u", update.vni);
	option.key = text_field(ALLOCATOR_VNI_OPTION);
	option.value = vni;
	driver.name = text_field("overlay");
	driver.options = options;
	driver.n_options = 1;
	update.driver_state = &driver;
	ipam_driver.name = text_field("default");
	ipam.driver = &ipam_driver;
	ipam.configs = configs;
	update.ipam_options = &ipam;
	return transaction_update(transaction, &update.base);
}

/* Of a driver that is each node's own. */
static int write_local(const struct allocation *network, struct transaction *transaction)
{
	Fl__Network update = *network_of(network);
	Fl__Driver driver = FL__DRIVER__INIT;

	driver.name = text_field(driver_of(update.spec));
	update.driver_state = &driver;
	update.allocation_error = NULL;
	return transaction_update(transaction, &update.base);
}

int network_allocate(struct allocator *allocator, struct allocation *network,
		     struct transaction *transaction, struct error *error)
{
	const uint32_t cursor = allocator->vni_cursor;
	struct claims claims = {0};
	int rc;

	if (!network_is_overlay(network_of(network)))
		return write_local(network, transaction);
	rc = write_overlay(allocator, network, transaction, &claims, error);
	if (!rc)
		rc = claims_move(&network->claims, &claims);
	if (rc)
		allocator->vni_cursor = cursor;
	claims_give(&claims);
	return rc;
}
