// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/outliers/source.h"

#include "dataplane/machine/source.h"

static bool announces(const struct balancing *options, struct ip_address address)
{
	if (options->announce != BALANCING_ANNOUNCE_ARP)
		return false;
	for (uint32_t i = 0; i < options->address_count; i++)
		if (ip_address_equals(ip_address_of4((struct in_addr){options->addresses_be[i]}), address))
			return true;
	for (uint32_t i = 0; i < options->address6_count; i++)
		if (ip_address_equals(ip_address_of6(options->addresses6[i]), address))
			return true;
	return false;
}

/* No interface has such an address, so no socket gets its replies. A plan's other sources are the machine's own. */
static bool moves(const struct dp_mesh *mesh, struct ip_address source)
{
	for (uint32_t i = 0; i < mesh->floating_count; i++)
		if (ip_address_equals(mesh->floating[i].address, source))
			return true;
	for (uint32_t i = 0; i < mesh->service_count; i++)
		if (announces(&mesh->services[i].balancing, source))
			return true;
	return false;
}

static struct ip_address source_at(const struct dp_service *service, bool ipv6, uint32_t index)
{
	if (ipv6)
		return ip_address_of6(service->sources6[index]);
	return ip_address_of4((struct in_addr){service->sources_be[index]});
}

struct outlier_source outlier_source_choose(const struct dp_mesh *mesh, const struct dp_service *service, struct ip_address server,
					    uint8_t forward)
{
	const bool ipv6 = ip_address_is6(server);
	const uint32_t count = ipv6 ? service->source6_count : service->source_count;
	struct outlier_source of_route = {0};

	for (uint32_t i = 0; forward == LB_FORWARD_FULLNAT && i < count; i++) {
		const struct ip_address source = source_at(service, ipv6, i);

		if (!moves(mesh, source))
			return (struct outlier_source){.address = source, .is_for_fullnat = true};
		if (!i)
			of_route.announced = source;
	}
	if (mesh->substitute_count)
		of_route.address = dp_substitute(mesh->substitutes, mesh->substitute_count, source_towards(server));
	return of_route;
}
