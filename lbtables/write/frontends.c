// SPDX-License-Identifier: BSD-2-Clause
#include "lbtables/write/frontends.h"

#include <string.h>

#include "lbtables/mesh/lb_backend.h"
#include "lbtables/write/address6.h"

static union lb_port_word word_at(const struct lb_tables *tables, uint32_t index)
{
	return (union lb_port_word){.word = lb_read_once((const uint64_t *)lb_tables_port(tables, index))};
}

/* The list's addresses, which its words follow. NULL: they are out of reach. */
static const struct lb_access *rows_of(const struct lb_tables *tables, struct lb_port_list list)
{
	const uint32_t first = list.unit * (uint32_t)LB_ACCESS_UNIT + 1, end = first + 2U * list.count;

	if (!tables->access || end > LB_ACCESS_ROWS ||
	    (tables->reach && tables->reach((struct lb_tables *)(uintptr_t)tables, LB_PART_ACCESS, end)))
		return NULL;
	return &tables->access[first];
}

bool frontends_next_of_port(const struct lb_tables *tables, struct frontend *at)
{
	const union lb_port_word u = word_at(tables, at->index);
	const struct lb_access *rows;

	at->by_address = lb_port_is_list(u.word);
	if (!at->by_address) {
		at->address_be = 0;
		at->keeps_port = false;
		at->port = u.port;
		return u.word && at->next++ == 0;
	}
	rows = at->next < u.list.count ? rows_of(tables, u.list) : NULL;
	if (!rows)
		return false;
	at->address_be = LB_BE32(rows[at->next].key);
	memcpy(&at->port, &rows[u.list.count + at->next++], sizeof(at->port));
	at->keeps_port = !at->port.target_port_be;
	if (at->keeps_port)
		at->port.target_port_be = htons((uint16_t)at->index);
	return true;
}

bool frontends_next(const struct lb_tables *tables, struct frontend *at)
{
	for (uint32_t index = at->index; index < lb_tables_port_count(tables); index++) {
		if (!word_at(tables, index).word)
			continue;
		if (index != at->index)
			*at = (struct frontend){.index = index};
		if (frontends_next_of_port(tables, at))
			return true;
	}
	return false;
}

struct frontend frontends_find(const struct lb_tables *tables, uint32_t index, uint32_t address_be)
{
	struct frontend found = {.index = index};

	for (struct frontend at = found; frontends_next_of_port(tables, &at);)
		if (!at.address_be || at.address_be == address_be)
			found = at;
	return found;
}

struct ip_address frontends_address(const struct lb_tables *tables, const struct frontend *f)
{
	return lb_port_is_ipv6(f->index) ? ip_address_of6(address6_of_handle(tables, f->address_be))
					 : ip_address_of4((struct in_addr){f->address_be});
}

/* How many ports from f's on, in one direction, lead to its service with their own number. */
static uint32_t run_length(const struct lb_tables *tables, const struct frontend *f, uint32_t step, uint32_t most)
{
	uint32_t length = 0;

	for (uint32_t index = f->index; length < most && (uint16_t)index; index += step, length++) {
		const struct frontend other = length ? frontends_find(tables, index, f->address_be) : *f;

		if (!other.port.ring || other.port.ring != f->port.ring || other.address_be != f->address_be ||
		    ntohs(other.port.target_port_be) != (uint16_t)index)
			break;
	}
	return length;
}

uint32_t frontends_range(const struct lb_tables *tables, const struct frontend *f)
{
	enum { SHORTEST = 16 };
	const uint32_t down = run_length(tables, f, -1U, SHORTEST), up = run_length(tables, f, 1, down > 1 ? SHORTEST : UINT16_MAX);

	return down + up <= SHORTEST ? 1 : down > 1 ? 0 : up;
}

struct frontend_text frontends_text(const struct lb_tables *tables, const struct frontend *f)
{
	const uint32_t count = frontends_range(tables, f);
	struct frontend_text made;
	int length = f->address_be
			 ? sprintf(made.text, "%s", ip_endpoint_text(frontends_address(tables, f), (uint16_t)f->index).text)
			 : sprintf(made.text, "%u", (uint16_t)f->index);

	if (count > 1)
		length += sprintf(made.text + length, "-%u", (uint16_t)(f->index + count - 1));
	strcpy(made.text + length, lb_port_is_udp(f->index) ? "/udp" : "/tcp");
	return made;
}

struct frontend frontends_twin(const struct lb_tables *tables, const struct frontend *f)
{
	struct frontend twin;

	if (f->address_be || !tables->ipv6.config)
		return (struct frontend){0};
	twin = frontends_find(tables, f->index ^ LB_PORTS_MAX, 0);
	return twin.port.ring == f->port.ring && twin.port.target_port_be == f->port.target_port_be ? twin : (struct frontend){0};
}
