// SPDX-License-Identifier: BSD-2-Clause
#include "lbtables/announce/announce.h"

#include <errno.h>

enum { FOREIGN_MS = ANNOUNCE_FOREIGN_PROBE_MS + 2000 };

bool announce_has_foreign(const struct lb_announced *entry, uint64_t now_ms)
{
	return announce_is_within(lb_read_once(&entry->foreign_ms), FOREIGN_MS, now_ms);
}

bool announce_holder_has_other_key(const struct lb_announced *entry, uint64_t now_ms)
{
	return !lb_read_once32(&entry->term) && announce_is_within(lb_read_once(&entry->holder_ms), ANNOUNCE_HOLDER_MS, now_ms) &&
	       entry->holder_has_other_key;
}

uint32_t announce_holder(const struct lb_announce *table, const struct lb_announced *entry, uint64_t now_ms)
{
	if (lb_read_once32(&entry->term))
		return table->vtep_be;
	return announce_is_within(lb_read_once(&entry->holder_ms), ANNOUNCE_HOLDER_MS, now_ms) ? entry->holder_vtep_be : 0;
}

struct ip_address announce_address(const struct balancing *options, uint32_t index)
{
	if (!options->announce || index >= options->address_count + options->address6_count)
		return (struct ip_address){0};
	if (index < options->address_count)
		return ip_address_of4((struct in_addr){options->addresses_be[index]});
	return ip_address_of6(options->addresses6[index - options->address_count]);
}

uint32_t announce_room(uint32_t nodes)
{
	return nodes > ANNOUNCE_VIAS_MAX / LB_ANNOUNCED_MAX ? ANNOUNCE_VIAS_MAX / nodes : LB_ANNOUNCED_MAX;
}

void announce_tally_add(struct announce_tally *tally, const struct balancing *options)
{
	struct ip_address address;

	for (uint32_t a = 0; ip_address_is_set(address = announce_address(options, a)); a++) {
		uint32_t i = 0;

		while (i < tally->count && !ip_address_equals(tally->addresses[i], address))
			i++;
		if (i == tally->count && i <= LB_ANNOUNCED_MAX)
			tally->addresses[tally->count++] = address;
	}
}

int announce_tally_check(const struct announce_tally *tally, uint32_t nodes, struct error *error)
{
	if (tally->count <= announce_room(nodes))
		return 0;
	return error_set(error, -EINVAL,
			 "the services would announce more than %u addresses, the limit for %u node%s; "
			 "let services share an address",
			 announce_room(nodes), nodes, nodes == 1 ? "" : "s");
}
