/* SPDX-License-Identifier: BSD-2-Clause */
/* Addresses from a network's subnets. */
#include <errno.h>

#include "control/allocator/state.h"

int network_is_ready(const struct allocation *network, struct error *error)
{
	const Fl__Network *object = network && !network->gone ? network_of(network) : NULL;

	if (object && object->driver_state)
		return 0;
	if (!object || !object->allocation_error)
		return -EAGAIN;
	return error_set(error, -EINVAL, "network %s: %s", network_name(object), object->allocation_error);
}

/* The nodes' addresses among those of a subnet, without its gateway. */
static uint64_t count_nodes(const struct range_set *nodes, const struct subnet *subnet)
{
	const struct range *range;
	uint64_t count = 0;

	for (ip_address from = subnet->low; from <= subnet->high && (range = range_set_overlap(nodes, from, subnet->high));
	     from = range->last + 1) {
		const ip_address first = range->first > from ? range->first : from;
		const ip_address last = range->last < subnet->high ? range->last : subnet->high;

		count += (uint64_t)(last - first) + 1 - (subnet->gateway >= first && subnet->gateway <= last);
	}
	return count;
}

uint64_t network_capacity(const struct allocator *allocator, const struct allocation *network)
{
	uint64_t count = 0;

	for (size_t i = 0; i < network->subnet_count; i++) {
		const struct subnet *subnet = &network->subnets[i];

		if (!address_is_v4(subnet->prefix.first) || subnet->low > subnet->high)
			continue;
		count += (uint64_t)(subnet->high - subnet->low) + 1;
		count -= subnet->gateway >= subnet->low && subnet->gateway <= subnet->high;
		count -= count_nodes(&allocator->site.used[SITE_ADDRESSES], subnet);
	}
	return count;
}

/* The first free address from `from` on that is no node's. */
static bool find_free(const struct allocator *allocator, const struct subnet *subnet, ip_address from, ip_address *found)
{
	from = from > subnet->low ? from : subnet->low;
	while (from <= subnet->high && !range_set_find(&subnet->used, from, subnet->high, from, 1, found)) {
		if (!range_set_has(&allocator->site.used[SITE_ADDRESSES], *found, *found))
			return true;
		from = *found + 1;
	}
	return false;
}

static void rewind_cursors(struct allocation *network, bool v4)
{
	for (size_t i = 0; i < network->subnet_count; i++)
		if (address_is_v4(network->subnets[i].prefix.first) == v4)
			network->subnets[i].cursor = network->subnets[i].low;
}

/* Goes through all subnets before it returns to the first, so that a freed address rests. */
static struct subnet *find_subnet(const struct allocator *allocator, struct allocation *network, bool v4, ip_address *found)
{
	for (int again = 0; again < 2; again++) {
		for (size_t i = 0; i < network->subnet_count; i++) {
			struct subnet *subnet = &network->subnets[i];

			if (address_is_v4(subnet->prefix.first) != v4 ||
			    !find_free(allocator, subnet, again ? subnet->low : subnet->cursor, found))
				continue;
			if (again)
				rewind_cursors(network, v4);
			return subnet;
		}
	}
	return NULL;
}

static bool has_family(const struct allocation *network, bool v4)
{
	for (size_t i = 0; i < network->subnet_count; i++)
		if (address_is_v4(network->subnets[i].prefix.first) == v4)
			return true;
	return false;
}

int network_take_address(const struct allocator *allocator, struct allocation *network, bool v4, struct claims *claims,
			 char text[ADDRESS_TEXT_SIZE], ip_address *number, struct error *error)
{
	ip_address found;
	struct subnet *subnet = find_subnet(allocator, network, v4, &found);
	int rc;

	if (!subnet && !has_family(network, v4))
		return -ENOENT;
	if (!subnet && pool_can_extend(allocator, network)) {
		network->starved = true;
		return -EAGAIN;
	}
	if (!subnet)
		return error_set(error, -EINVAL, "no available %s addresses on this network's address pools: %s (%s)",
				 v4 ? "IPv4" : "IPv6", network_name(network_of(network)), network->id);
	rc = claims_take(claims, &subnet->used, found, found, network);
	if (rc)
		return rc;
	subnet->cursor = found + 1;
	*number = found;
	address_format(found, subnet->prefix.length, text);
	return 0;
}

int network_take_wish(const struct allocator *allocator, struct allocation *network, const char *wish, struct claims *claims,
		      char text[ADDRESS_TEXT_SIZE], ip_address *number, struct error *error)
{
	int rc;

	if (address_parse(wish, number) || !address_is_v4(*number))
		return error_set(error, -EINVAL, "invalid IPv4 address: %s", wish);
	for (size_t i = 0; i < network->subnet_count; i++) {
		struct subnet *subnet = &network->subnets[i];

		if (*number <= subnet->prefix.first || *number >= subnet->prefix.last)
			continue;
		if (range_set_has(&allocator->site.used[SITE_ADDRESSES], *number, *number))
			return error_set(error, -EINVAL, "Address already in use: %s is a node's address", wish);
		rc = claims_take(claims, &subnet->used, *number, *number, network);
		if (rc == -EEXIST)
			return error_set(error, -EINVAL, "Address already in use");
		address_format(*number, subnet->prefix.length, text);
		return rc;
	}
	return error_set(error, -EINVAL, "no configured subnet contains IP address %s", wish);
}

/* -EEXIST, -ENOMEM. */
static int take_named(struct allocator *allocator, const char *network_id, const char *text, struct claims *claims)
{
	struct allocation *network = network_id ? id_map_get(&allocator->objects[ALLOCATION_NETWORKS], network_id) : NULL;
	ip_address number;
	uint8_t length;

	if (!network || !text || address_parse_with_length(text, &number, &length))
		return 0;
	for (size_t i = 0; i < network->subnet_count; i++) {
		struct subnet *subnet = &network->subnets[i];

		if (number >= subnet->prefix.first && number <= subnet->prefix.last)
			return claims_take(claims, &subnet->used, number, number, network);
	}
	return 0;
}

int network_retake_address(struct allocator *allocator, const char *network_id, const char *text, struct claims *claims)
{
	const int rc = take_named(allocator, network_id, text, claims);

	allocator->conflicts += rc == -EEXIST;
	return rc == -ENOMEM ? rc : 0;
}

int network_take_if_free(struct allocator *allocator, const char *network_id, const char *text, struct claims *claims)
{
	return take_named(allocator, network_id, text, claims) == -ENOMEM ? -ENOMEM : 0;
}
