// SPDX-License-Identifier: BSD-2-Clause
/* A service's list as it travels from the leader to the nodes. */
#include <errno.h>
#include <stdlib.h>

#include "lbtables/rules/access.h"

int access_wire_make(const struct access_range *ranges, size_t count, struct access_wire *out)
{
	struct access_wire wire = {.ipv4 = calloc(2 * count + 2, sizeof(*wire.ipv4)),
				   .ipv6 = calloc(4 * count + 1, sizeof(*wire.ipv6))};

	if (!wire.ipv4 || !wire.ipv6) {
		access_wire_free(&wire);
		return -ENOMEM;
	}
	for (const struct access_range *range = ranges; count && range < ranges + count; range++) {
		if (range->first < ACCESS_IPV6_FIRST) {
			wire.ipv4[wire.ipv4_count++] = (uint32_t)range->first;
			wire.ipv4[wire.ipv4_count++] = (uint32_t)range->last;
			continue;
		}
		wire.ipv6[wire.ipv6_count++] = (uint64_t)(range->first >> 64);
		wire.ipv6[wire.ipv6_count++] = (uint64_t)range->first;
		wire.ipv6[wire.ipv6_count++] = (uint64_t)(range->last >> 64);
		wire.ipv6[wire.ipv6_count++] = (uint64_t)range->last;
	}
	if (count && !wire.ipv4_count)
		wire.ipv4_count = 2;
	*out = wire;
	return 0;
}

void access_wire_free(struct access_wire *wire)
{
	free(wire->ipv4);
	free(wire->ipv6);
	*wire = (struct access_wire){0};
}

size_t access_wire_count(const struct access_wire *wire)
{
	return wire->ipv4_count / 2 + wire->ipv6_count / 4;
}

struct access_range access_wire_range(const struct access_wire *wire, size_t i)
{
	const uint64_t *halves;

	if (i < wire->ipv4_count / 2)
		return (struct access_range){wire->ipv4[2 * i], wire->ipv4[2 * i + 1]};
	halves = &wire->ipv6[4 * (i - wire->ipv4_count / 2)];
	return (struct access_range){(access_address)halves[0] << 64 | halves[1], (access_address)halves[2] << 64 | halves[3]};
}

bool access_wire_is_valid(const struct access_wire *wire)
{
	if (wire->ipv4_count % 2 || wire->ipv6_count % 4 || wire->ipv4_count / 2 > ACCESS_ADMITTED_MAX ||
	    wire->ipv6_count / 4 > ACCESS_ADMITTED_MAX)
		return false;
	for (size_t i = 0; i < access_wire_count(wire); i++) {
		const struct access_range range = access_wire_range(wire, i);

		if (range.first > range.last || (i >= wire->ipv4_count / 2 && range.first < ACCESS_IPV6_FIRST))
			return false;
	}
	return true;
}
