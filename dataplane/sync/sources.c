// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/sync/sources.h"

#include <errno.h>
#include <ifaddrs.h>
#include <stdlib.h>
#include <sys/param.h>

#include "dataplane/announce/pinned.h"

static bool shares_udp_ports(const struct dp_service *s)
{
	for (uint32_t i = 0; s->shared_source_count && i < s->port_count; i++)
		if (s->ports[i].protocol == IPPROTO_UDP)
			return true;
	return false;
}

static int add(struct sync_sources *sources, struct ip_address address)
{
	struct ip_address *at;

	for (uint32_t i = 0; i < sources->count; i++)
		if (ip_address_equals(sources->at[i], address))
			return 0;
	at = reallocarray(sources->at, sources->count + 1, sizeof(*at));
	if (!at)
		return -ENOMEM;
	at[sources->count++] = address;
	sources->at = at;
	return 0;
}

int sync_sources_follow(struct sync_sources *sources, const struct dp_mesh *mesh)
{
	const uint32_t default_s = mesh->udp_timeout_s ?: DIRECTOR_UDP_TIMEOUT_S;
	struct sync_sources next = {0};
	int err = 0;

	for (uint32_t i = 0; i < mesh->service_count; i++) {
		const struct dp_service *s = &mesh->services[i];
		const uint32_t timeout_s = s->server_options.udp_timeout_s ?: default_s;

		if (!shares_udp_ports(s))
			continue;
		next.timeout_s = MAX(next.timeout_s, timeout_s);
		for (uint32_t k = 0; k < s->shared_source_count && !err; k++)
			err = add(&next, s->shared_sources[k]);
	}
	if (err) {
		sync_sources_free(&next);
		return err;
	}
	if (!next.count) /* a removed service may have left flows */
		next.timeout_s = default_s;
	sync_sources_free(sources);
	*sources = next;
	return 0;
}

/* Each part is read when a source first needs it. */
struct machine {
	const char *pin_dir;
	struct pinned_announce announced[2];
	struct ifaddrs *addresses;
};

/* keepalived assigns its addresses to an interface. These two return 1, 0 or a negative errno. */
static int has_on_interface(struct machine *m, struct ip_address source)
{
	if (!m->addresses && getifaddrs(&m->addresses))
		return -errno;
	for (const struct ifaddrs *a = m->addresses; a; a = a->ifa_next)
		if (ip_address_equals(ip_address_of_socket(a->ifa_addr), source))
			return 1;
	return 0;
}

static int holds(struct machine *m, struct ip_address source)
{
	struct pinned_announce *announced = &m->announced[ip_address_is6(source)];

	if (!announced->table)
		*announced = pinned_announce_map(m->pin_dir, ip_address_is6(source));
	if (!announced->table && errno != ENOENT)
		return -errno;
	for (uint32_t i = 0; announced->table && i < announced->table->count; i++)
		if (ip_address_equals(pinned_announce_address(*announced, i), source))
			return lb_read_once32(&announced->table->entries[i].term) != 0;
	return has_on_interface(m, source);
}

int sync_sources_look(const struct sync_sources *sources, const char *pin_dir, struct loan_facts facts[2])
{
	struct machine m = {.pin_dir = pin_dir};
	uint64_t all[2] = {0}, lacking[2] = {0};
	int result = 0;

	for (uint32_t i = 0; i < sources->count && result >= 0; i++) {
		const struct ip_address source = sources->at[i];

		result = holds(&m, source);
		all[ip_address_is6(source)] |= loans_source_bit(&source.in6);
		if (!result)
			lacking[ip_address_is6(source)] |= loans_source_bit(&source.in6);
	}
	pinned_announce_unmap(m.announced[0]);
	pinned_announce_unmap(m.announced[1]);
	if (m.addresses)
		freeifaddrs(m.addresses);
	if (result < 0)
		return result;
	for (int ipv6 = 0; ipv6 <= 1; ipv6++)
		facts[ipv6] =
		    (struct loan_facts){.sources = all[ipv6], .held = all[ipv6] & ~lacking[ipv6], .timeout_s = sources->timeout_s};
	return 0;
}

void sync_sources_free(struct sync_sources *sources)
{
	free(sources->at);
}
