// SPDX-License-Identifier: BSD-2-Clause
#include "agent/show/addresses.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/addresses.h"

#define ROW "%-*s  %-8s  %-9s  %-15s  %-20s  %s\n"

static const char *or_else(const char *text, const char *missing)
{
	return text && *text ? text : missing;
}

static const char *holder_of(const struct show *s, const struct dp_address *address)
{
	if (!address->holder_be)
		return NULL;
	return or_else(names_node_of_vtep(s->names, address->holder_be), show_ip(address->holder_be));
}

static int print_json(const struct show *s, const struct dp_addresses *all)
{
	json_t *rows = json_array();

	for (const struct dp_address *a = all->at; a < all->at + all->count; a++)
		json_array_append_new(rows,
				      json_pack("{s:s,s:s,s:s,s:s?,s:s?,s:s?,s:I}", "address", ip_address_text(a->address).text,
						"announce", a->method, "state", dp_address_state_name(a->state), "interface",
						or_else(a->interface, NULL), "holder", holder_of(s, a), "conflict",
						or_else(a->conflict, NULL), "takeovers", (json_int_t)a->takeovers));
	return show_json(rows);
}

static int print_table(const struct show *s, const struct dp_addresses *all)
{
	size_t width = INET_ADDRSTRLEN - 1;

	for (const struct dp_address *a = all->at; a < all->at + all->count; a++)
		if (strlen(ip_address_text(a->address).text) > width)
			width = strlen(ip_address_text(a->address).text);
	printf(ROW, (int)width, "ADDRESS", "ANNOUNCE", "STATE", "INTERFACE", "HOLDER", "CONFLICT");
	for (const struct dp_address *a = all->at; a < all->at + all->count; a++)
		printf(ROW, (int)width, ip_address_text(a->address).text, a->method, dp_address_state_name(a->state),
		       or_else(a->interface, "-"), or_else(holder_of(s, a), "-"), or_else(a->conflict, "-"));
	return 0;
}

static bool is_wanted(const struct show *s, struct ip_address address)
{
	if (!s->filter)
		return true;
	FRONTENDS_FOR_EACH (s->tables, f)
		if (f.address_be && ip_address_equals(frontends_address(s->tables, &f), address) &&
		    show_is_wanted(s, names_service_of_frontend(s->names, s->tables, &f)))
			return true;
	return false;
}

static void keep_wanted(const struct show *s, struct dp_addresses *all)
{
	uint32_t kept = 0;

	for (uint32_t i = 0; i < all->count; i++)
		if (is_wanted(s, all->at[i].address) && show_takes_row(s))
			all->at[kept++] = all->at[i];
	all->count = kept;
}

int show_addresses(const struct show *s)
{
	struct dp_addresses *all = dp_addresses_read(s->pin_dir);
	int code;

	if (!all) {
		fprintf(stderr, "fairlead: cannot read the announced addresses: %s\n", strerror(errno));
		return 1;
	}
	keep_wanted(s, all);
	code = s->json ? print_json(s, all) : print_table(s, all);
	if (all->skipped)
		fprintf(stderr, "fairlead: %u more addresses are beyond the limit, and are not announced\n", all->skipped);
	free(all);
	return code;
}
