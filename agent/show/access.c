// SPDX-License-Identifier: BSD-2-Clause
#include "agent/show/access.h"

#include "control/base/json_auto.h"
#include "lbtables/mesh/lb_backend.h"
#include "lbtables/rules/access.h"

enum { PRINTED_MAX = 4 };

struct clients {
	json_t *blocked, *admitted;
};

/* The rows of one list (lbtables/frontend/lb_access.h). */
struct rows {
	const struct lb_access *first;
	uint32_t count;
	bool is_ipv6;
};

/* The daemon may be changing the tables, so each position is checked. */
static struct rows find_rows(const struct lb_tables *tables, const struct frontend *f)
{
	const bool is_ipv6 = lb_port_is_ipv6(f->index);
	uint64_t at = (uint64_t)f->port.access * LB_ACCESS_UNIT;

	for (int i = 0; tables->access && i < LB_ACCESS_LISTS_MAX && at < LB_ACCESS_ROWS; i++) {
		const struct lb_access head = tables->access[at++];

		if (at + head.value > LB_ACCESS_ROWS)
			break;
		if (!head.key || head.key == f->address_be)
			return (struct rows){tables->access + at, is_ipv6 ? head.value / LB_ACCESS6_CELLS : head.value, is_ipv6};
		at += head.value;
	}
	return (struct rows){0};
}

static access_address first_of(const struct rows *rows, size_t i)
{
	const struct lb_access *cells;

	if (!rows->is_ipv6)
		return rows->first[i].key;
	cells = rows->first + i * LB_ACCESS6_CELLS;
	return (access_address)cells[0].value << 96 | (access_address)cells[0].key << 64 | (uint64_t)cells[1].value << 32 |
	       cells[1].key;
}

static bool blocks(const struct rows *rows, size_t i)
{
	const uint32_t value = rows->first[rows->is_ipv6 ? (i + 1) * LB_ACCESS6_CELLS - 1 : i].value;

	return value & LB_ACCESS_DROP && value != LB_ACCESS_ELSEWHERE;
}

static void add_range(struct clients *clients, struct access_range range, bool is_blocked)
{
	if (range.last) /* else it is ACCESS_NOBODY */
		json_array_append_new(is_blocked ? clients->blocked : clients->admitted,
				      json_string(access_range_text(range).text));
}

static void add_frontend(struct clients *clients, const struct lb_tables *tables, const struct frontend *f)
{
	const struct access_range all = lb_port_is_ipv6(f->index) ? ACCESS_ALL_IPV6 : ACCESS_ALL_IPV4;
	const struct rows rows = f->port.access ? find_rows(tables, f) : (struct rows){0};
	access_address first = all.first;

	if (!f->port.ring)
		return;
	for (size_t i = 1; i < rows.count; i++) {
		if (blocks(&rows, i) == blocks(&rows, i - 1))
			continue;
		add_range(clients, (struct access_range){first, first_of(&rows, i) - 1}, blocks(&rows, i - 1));
		first = first_of(&rows, i);
	}
	if (first == 1) /* 0.0.0.0 is no client */
		first = 0;
	add_range(clients, (struct access_range){first, all.last}, rows.count && blocks(&rows, rows.count - 1));
}

static struct clients clients_of(const struct lb_tables *tables, const struct frontend *f)
{
	const struct frontend twin = frontends_twin(tables, f);
	struct clients clients = {json_array(), json_array()};

	add_frontend(&clients, tables, f);
	add_frontend(&clients, tables, &twin);
	return clients;
}

json_t *access_blocked_json(const struct lb_tables *tables, const struct frontend *f)
{
	const struct clients clients = clients_of(tables, f);

	json_decref(clients.admitted);
	return clients.blocked;
}

static void print_list(const char *verb, const json_t *list)
{
	const size_t count = json_array_size(list);

	printf("  (%s ", verb);
	for (size_t i = 0; i < count && i < PRINTED_MAX; i++)
		printf("%s%s", i ? ", " : "", json_string_value(json_array_get(list, i)));
	if (count > PRINTED_MAX)
		printf(" and %zu more", count - PRINTED_MAX);
	putchar(')');
}

void access_print(const struct lb_tables *tables, const struct frontend *f)
{
	const struct clients clients = clients_of(tables, f);
	AUTO_JSON json_t *blocked = clients.blocked, *admitted = clients.admitted;

	if (!json_array_size(blocked))
		return;
	if (!json_array_size(admitted))
		printf("  (blocks all clients)");
	else if (json_array_size(admitted) < json_array_size(blocked))
		print_list("admits only", admitted);
	else
		print_list("blocks", blocked);
}
