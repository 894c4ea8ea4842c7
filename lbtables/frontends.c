// SPDX-License-Identifier: BSD-2-Clause
#include "lbtables/frontends.h"

#include <string.h>

#include "lbtables/lb_backend.h"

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
		at->port = u.port;
		return u.word && at->next++ == 0;
	}
	rows = at->next < u.list.count ? rows_of(tables, u.list) : NULL;
	if (!rows)
		return false;
	at->address_be = LB_BE32(rows[at->next].key);
	memcpy(&at->port, &rows[u.list.count + at->next++], sizeof(at->port));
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
