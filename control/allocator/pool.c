/* SPDX-License-Identifier: BSD-2-Clause */
/* Subnets from the cluster's default pools: for new networks, and for an ingress network that fills. */
#include <errno.h>
#include <string.h>

#include "control/allocator/state.h"

/* The words of libnetwork. */
#define NO_POOL                                                                                 \
	"could not find an available, non-overlapping IPv4 address pool among the defaults to " \
	"assign to the network"

enum {
	POOL_LENGTH_DEFAULT = 24,
	LENGTH_MAX = 30,
	POOL_SHARE = 16, /* an extension takes at most this fraction of a pool, or one default subnet */
	FREE_SHARE = 16, /* a network grows when less than this fraction is free, so that addresses can rest */
};

void pool_set(struct allocator *allocator, const Fl__Cluster *cluster)
{
	allocator->pool_count = 0;
	allocator->subnet_size = cluster && cluster->subnet_size ? cluster->subnet_size : POOL_LENGTH_DEFAULT;
	for (size_t i = 0; cluster && i < cluster->n_default_addr_pool; i++) {
		struct prefix pool;

		if (allocator->pool_count < ALLOCATOR_POOLS_MAX && !prefix_parse(cluster->default_addr_pool[i], &pool) &&
		    address_is_v4(pool.first))
			allocator->pools[allocator->pool_count++] = pool;
	}
	if (!allocator->pool_count)
		prefix_parse("10.0.0.0/8", &allocator->pools[allocator->pool_count++]);
}

/* The lowest or highest aligned block of a pool that neither a network nor the site uses. */
static bool find_block(const struct allocator *allocator, const struct prefix *pool, enum site_level level, unsigned length,
		       bool highest, struct prefix *subnet)
{
	const ip_address size = (ip_address)1 << (32 - length);
	ip_address first = highest ? pool->last + 1 - size : pool->first;

	while (first >= pool->first && first + size - 1 <= pool->last) {
		const ip_address last = first + size - 1;
		const struct range *used = range_set_overlap(&allocator->taken_subnets, first, last)
					       ?: range_set_overlap(&allocator->site.used[level], first, last);

		if (!used) {
			*subnet = (struct prefix){first, last, (uint8_t)length};
			return true;
		}
		if (highest ? used->first <= pool->first : used->last >= pool->last)
			break;
		first = (highest ? used->first - size : used->last + size) & ~(size - 1);
	}
	return false;
}

/* A route to all of 10.0.0.0/8 must not leave a cluster without networks, so each round avoids less. */
int pool_find_subnet(const struct allocator *allocator, struct prefix *subnet, struct error *error)
{
	for (enum site_level level = SITE_LEVELS; allocator->subnet_size <= LENGTH_MAX && level-- > 0;)
		for (size_t i = 0; i < allocator->pool_count; i++)
			if (find_block(allocator, &allocator->pools[i], level, allocator->subnet_size, false, subnet))
				return 0;
	return error_set(error, -EINVAL, NO_POOL);
}

bool pool_network_grows(const Fl__Network *network)
{
	const Fl__IPAMOptions *ipam = network->spec ? network->spec->ipam_options : NULL;

	for (size_t i = 0; ipam && i < ipam->n_configs; i++)
		if (ipam->configs[i]->subnet && *ipam->configs[i]->subnet)
			return false;
	return network->spec && network->spec->ingress;
}

/* The prefix length that doubles a network of this size. */
static unsigned extension_length(const struct allocator *allocator, const struct prefix *pool, uint64_t size)
{
	const uint64_t share = (uint64_t)(pool->last - pool->first + 1) / POOL_SHARE;
	unsigned length = allocator->subnet_size;

	while (length > 1 && UINT64_C(2) << (32 - length) <= (size < share ? size : share))
		length--;
	return length;
}

/* From the top of the pools: sites number their subnets from the bottom, and so do new networks. */
bool pool_find_extension(const struct allocator *allocator, size_t count, uint64_t size, struct prefix *subnet)
{
	if (count >= ALLOCATOR_SUBNETS_MAX || allocator->subnet_size > LENGTH_MAX)
		return false;
	for (enum site_level level = SITE_LEVELS; level-- > 0;) {
		for (size_t i = allocator->pool_count; i-- > 0;) {
			const struct prefix *pool = &allocator->pools[i];

			for (unsigned length = extension_length(allocator, pool, size); length <= allocator->subnet_size; length++)
				if (find_block(allocator, pool, level, length, true, subnet))
					return true;
		}
	}
	return false;
}

uint64_t pool_network_size(const struct allocation *network)
{
	uint64_t size = 0;

	for (size_t i = 0; i < network->subnet_count; i++)
		size += (uint64_t)(network->subnets[i].prefix.last - network->subnets[i].prefix.first) + 1;
	return size;
}

static bool find_extension(const struct allocator *allocator, const struct allocation *network, struct prefix *subnet)
{
	const Fl__Network *object = network_of(network);

	return network == allocator->ingress && network->subnet_count && pool_network_grows(object) && !object->pending_delete &&
	       pool_find_extension(allocator, object->ipam_options->n_configs, pool_network_size(network), subnet);
}

bool pool_can_extend(const struct allocator *allocator, const struct allocation *network)
{
	struct prefix subnet;

	return find_extension(allocator, network, &subnet);
}

static int write_extension(const Fl__Network *network, const struct prefix *subnet, struct transaction *transaction)
{
	Fl__IPAMConfig config = FL__IPAMCONFIG__INIT, *configs[ALLOCATOR_SUBNETS_MAX];
	char text[ADDRESS_TEXT_SIZE], gateway[ADDRESS_TEXT_SIZE];
	Fl__IPAMOptions ipam = *network->ipam_options;
	Fl__Network update = *network;

	config.subnet = text_field(address_format(subnet->first, subnet->length, text));
	config.gateway = text_field(address_format(subnet->first + 1, -1, gateway));
	memcpy(configs, ipam.configs, ipam.n_configs * sizeof(Fl__IPAMConfig *));
	configs[ipam.n_configs++] = &config;
	ipam.configs = configs;
	update.ipam_options = &ipam;
	return transaction_update(transaction, &update.base);
}

int pool_extend(struct allocator *allocator, struct allocation *network, struct transaction *transaction)
{
	const uint64_t capacity = network_capacity(allocator, network);
	struct claims claims = {0};
	struct prefix subnet;
	int rc;

	if ((!network->starved && network->uses <= capacity - capacity / FREE_SHARE) ||
	    !find_extension(allocator, network, &subnet))
		return 0;
	rc = claims_take(&claims, &allocator->taken_subnets, subnet.first, subnet.last, NULL);
	if (!rc)
		rc = write_extension(network_of(network), &subnet, transaction);
	if (!rc)
		rc = claims_move(&network->claims, &claims);
	claims_give(&claims);
	if (rc)
		return rc;
	network->starved = false;
	return 1;
}
