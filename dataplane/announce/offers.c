// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/announce/offers.h"

#include <errno.h>
#include <stdlib.h>

#include "lbtables/rules/ring.h"

static struct offer offer_of(const struct announce_list *list, const struct dp_service *s)
{
	struct offer offer = {.keeps_route = s->balancing.announce == BALANCING_ANNOUNCE_ROUTE_ALWAYS};

	if (s->is_handed_over)
		return (struct offer){0};
	if (list->director && s->server_count)
		offer.pool = (uint16_t)director_find(list->director, ring_name(s->name, strlen(s->name)));
	for (uint32_t i = 0; i < s->backend_count; i++)
		offer.has_backend |= s->backends[i].state != DP_DOWN;
	return offer;
}

static bool names_addresses(const struct balancing *options)
{
	return options->address_count || options->address6_count;
}

static bool is_published_at(const struct dp_mesh *mesh, const struct balancing *options, struct ip_address address)
{
	if (!names_addresses(options))
		return balancing_families(options, mesh->families) & (ip_address_is6(address) ? BALANCING_IPV6 : BALANCING_IPV4);
	if (ip_address_is6(address))
		return balancing_has_address6(options, &address.in6);
	return balancing_has_address(options, ip_address_to4(address).s_addr);
}

/* A service counts at its IPv4 sources too, as it does on nodes of 9bc188d2. */
static bool has_source(const struct dp_service *s, struct ip_address address)
{
	for (uint32_t i = 0; i < s->source_count; i++)
		if (s->sources_be[i] == ip_address_to4(address).s_addr)
			return true;
	return false;
}

static bool has_nat(const struct dp_service *s)
{
	for (uint32_t i = 0; i < s->server_count; i++)
		if (s->servers[i].forward == LB_FORWARD_NAT)
			return true;
	return false;
}

static void collect_service(struct offers *to, struct pinned_announce pinned, const struct announce_list *list,
			    const struct dp_service *s, bool is_dedicated[LB_ANNOUNCED_MAX])
{
	const bool named = names_addresses(&s->balancing);

	if (s->is_reply_only)
		return;
	for (struct offer offer = offer_of(list, s); offer.entry < (uint16_t)pinned.table->count; offer.entry++) {
		const struct ip_address address = pinned_announce_address(pinned, offer.entry);

		if (!pinned.table->entries[offer.entry].addr_be)
			continue;
		if (!is_published_at(&list->mesh, &s->balancing, address) && !has_source(s, address))
			continue;
		if (!to->is_tied)
			to->is_tied = has_nat(s);
		if (!named && is_dedicated[offer.entry])
			continue;
		if (named && (s->backend_count || s->server_count))
			is_dedicated[offer.entry] = true;
		if (to->at)
			to->at[to->count] = offer;
		to->count++;
	}
}

/* Without to->at it only counts. A service for all addresses is offered only at those whose own services have no backend listed. */
static void collect(struct offers *to, struct pinned_announce pinned, const struct announce_list *list)
{
	const struct dp_mesh *mesh = &list->mesh;
	bool is_dedicated[LB_ANNOUNCED_MAX] = {0};

	to->count = 0;
	for (uint32_t i = 0; i < mesh->service_count; i++)
		if (names_addresses(&mesh->services[i].balancing))
			collect_service(to, pinned, list, &mesh->services[i], is_dedicated);
	for (uint32_t i = 0; i < mesh->service_count; i++)
		if (!names_addresses(&mesh->services[i].balancing))
			collect_service(to, pinned, list, &mesh->services[i], is_dedicated);
}

int offers_set(struct offers *offers, struct pinned_announce pinned, const struct announce_list *list)
{
	struct offers next = {.usable_pools = list->usable_pools, .is_tied = list->mesh.ties_addresses};

	collect(&next, pinned, list);
	next.at = calloc(next.count + 1, sizeof(*next.at));
	if (!next.at)
		return -ENOMEM;
	collect(&next, pinned, list);
	free(offers->at);
	*offers = next;
	return 0;
}

void offers_count(const struct offers *offers, struct offer_count counts[LB_ANNOUNCED_MAX])
{
	memset(counts, 0, LB_ANNOUNCED_MAX * sizeof(*counts));
	for (uint32_t i = 0; i < offers->count; i++) {
		const struct offer *o = &offers->at[i];
		const bool serves = o->has_backend || (o->pool && offers->usable_pools[o->pool / 64] >> (o->pool % 64) & 1);

		if (serves)
			counts[o->entry].served++;
		else
			counts[o->entry].unserved++;
		counts[o->entry].keeps_route |= serves || o->keeps_route;
	}
}
