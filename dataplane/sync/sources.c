// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/sync/sources.h"

#include <errno.h>
#include <ifaddrs.h>
#include <stdlib.h>
#include <sys/param.h>

#include "dataplane/announce/pinned.h"
#include "dataplane/clock.h"

static bool has_udp(const struct dp_service *s)
{
	for (uint32_t i = 0; i < s->port_count; i++)
		if (s->ports[i].protocol == IPPROTO_UDP)
			return true;
	return false;
}

static int add(struct sync_sources *sources, struct sync_source source)
{
	struct sync_source *at;

	for (at = sources->at; at < sources->at + sources->count; at++) {
		if (ip_address_equals(at->address, source.address)) {
			at->udp_ports = MAX(at->udp_ports, source.udp_ports);
			return 0;
		}
	}
	if (sources->count == SYNC_SOURCES_MAX)
		return 0;
	at = reallocarray(sources->at, sources->count + 1, sizeof(*at));
	if (!at)
		return -ENOMEM;
	at[sources->count++] = source;
	sources->at = at;
	return 0;
}

static int compare_names(const void *a, const void *b)
{
	const struct sync_source *first = a, *second = b;

	return (first->name > second->name) - (first->name < second->name);
}

static const struct sync_source *find(const struct sync_sources *sources, uint32_t name)
{
	const struct sync_source key = {.name = name};

	return sources->count ? bsearch(&key, sources->at, sources->count, sizeof(key), compare_names) : NULL;
}

enum source_place sync_sources_place(const struct sync_sources *sources, uint32_t name)
{
	const struct sync_source *found = find(sources, name);

	return found ? found->place : SOURCE_UNKNOWN;
}

bool sync_sources_get_replies(const struct sync_sources *sources, uint32_t name)
{
	const struct sync_source *found = find(sources, name);

	return found && (found->place == SOURCE_HERE || found->is_own);
}

int sync_sources_follow(struct sync_sources *sources, const struct dp_mesh *mesh, const struct lb_director *director)
{
	const uint32_t default_s = mesh->udp_timeout_s ?: DIRECTOR_UDP_TIMEOUT_S;
	struct sync_sources next = {0};
	int err = 0;

	for (const struct dp_service *s = mesh->services; s < mesh->services + mesh->service_count; s++) {
		const bool moves_udp = s->moving_source_count && has_udp(s);

		if (moves_udp)
			next.timeout_s = MAX(next.timeout_s, s->server_options.udp_timeout_s ?: default_s);
		for (uint32_t i = 0; i < s->moving_source_count && !err; i++) {
			const struct dp_moving_source *source = &s->moving_sources[i];
			const uint32_t name = director_name_of(director, &source->address.in6);
			const bool is_own = source->ports == DP_PORTS_OWN;
			const uint8_t udp_ports = moves_udp ? (uint8_t)source->ports : DP_PORTS_OF_PEER;
			const uint8_t place = (uint8_t)sync_sources_place(sources, name);

			err = add(&next, (struct sync_source){source->address, name, is_own, udp_ports, place});
		}
	}
	if (err) {
		sync_sources_free(&next);
		return err;
	}
	if (!next.timeout_s) /* a removed service may have left flows */
		next.timeout_s = default_s;
	if (next.count)
		qsort(next.at, next.count, sizeof(*next.at), compare_names);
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

/* `held` collects the shared sources that the node lacks. */
static void add_fact(struct loan_facts *facts, const struct sync_source *source, bool is_held)
{
	const uint64_t bit = loans_source_bit(&source->address.in6);

	if (source->udp_ports == DP_PORTS_OF_PEER)
		return;
	facts->holds_any |= is_held;
	if (source->udp_ports == DP_PORTS_OWN) {
		facts->has_own = true;
		facts->lacks_own |= !is_held;
		return;
	}
	facts->sources |= bit;
	if (!is_held)
		facts->held |= bit;
}

int sync_sources_look(const struct sync_sources *sources, const char *pin_dir, struct sync_holdings *holdings)
{
	struct machine m = {.pin_dir = pin_dir};
	int result = 0;

	*holdings = (struct sync_holdings){.looked_ns = dp_clock_ns(CLOCK_MONOTONIC)};
	for (uint32_t i = 0; i < sources->count && result >= 0; i++) {
		const struct ip_address source = sources->at[i].address;

		result = holds(&m, source);
		holdings->held[i / 64] |= (uint64_t)(result > 0) << i % 64;
		add_fact(&holdings->facts[ip_address_is6(source)], &sources->at[i], result > 0);
	}
	pinned_announce_unmap(m.announced[0]);
	pinned_announce_unmap(m.announced[1]);
	if (m.addresses)
		freeifaddrs(m.addresses);
	if (result < 0)
		return result;
	for (struct loan_facts *facts = holdings->facts; facts < holdings->facts + 2; facts++) {
		facts->held = facts->sources & ~facts->held;
		facts->timeout_s = sources->timeout_s;
	}
	return 0;
}

uint32_t sync_sources_take(struct sync_sources *sources, const struct sync_holdings *holdings)
{
	uint32_t moves = 0;

	for (uint32_t i = 0; i < sources->count; i++) {
		const uint8_t place = holdings->held[i / 64] >> i % 64 & 1 ? SOURCE_HERE : SOURCE_ELSEWHERE;

		if (sources->at[i].place != place)
			moves |= 1U << place;
		sources->at[i].place = place;
	}
	return moves;
}

void sync_sources_free(struct sync_sources *sources)
{
	free(sources->at);
}
