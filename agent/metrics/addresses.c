/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/metrics/addresses.h"

#include <stdlib.h>

#include "agent/metrics/page.h"
#include "dataplane/addresses.h"

static uint64_t announced(const struct dp_address *address)
{
	return address->state == DP_ADDRESS_HOLDER || address->state == DP_ADDRESS_EXPORTED;
}

static uint64_t conflict(const struct dp_address *address)
{
	return *address->conflict != 0;
}

static uint64_t takeovers(const struct dp_address *address)
{
	return address->takeovers;
}

static const struct family {
	const char *name;
	enum page_type type;
	const char *help;
	uint64_t (*value)(const struct dp_address *address);
} families[] = {
    {"fairlead_address_announced", PAGE_GAUGE, "Whether this node holds the address, or exports its route.", announced},
    {"fairlead_address_conflict", PAGE_GAUGE, "Whether something other than Fairlead answers ARP for the address.", conflict},
    {"fairlead_address_takeovers_total", PAGE_COUNTER, "Times that this node became the holder of the address.", takeovers},
};

void addresses_print(const char *pin_dir, FILE *page)
{
	struct dp_addresses *all = dp_addresses_read(pin_dir);

	for (size_t f = 0; all && all->count && f < sizeof(families) / sizeof(families[0]); f++) {
		page_family(page, families[f].name, families[f].type, families[f].help);
		for (const struct dp_address *a = all->at; a < all->at + all->count; a++)
			page_count(page, families[f].name, families[f].value(a), "address", ip_address_text(a->address).text,
				   "announce", a->method, NULL);
	}
	free(all);
}
