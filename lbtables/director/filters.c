// SPDX-License-Identifier: BSD-2-Clause
/* Writes the filters of addresses (lb_filter.h). */
#include "lbtables/director/director.h"
#include "lbtables/director/ends.h"
#include "lbtables/director/lb_filter.h"

/* A bit that both have is never missing. */
static void replace(uint64_t *filter, const uint64_t *wanted)
{
	for (uint32_t i = 0; i < LB_SERVER_FILTER_WORDS; i++)
		if (lb_read_once(&filter[i]) != wanted[i])
			lb_write_once(&filter[i], wanted[i]);
}

void director_filter_servers(struct lb_director_tables *t)
{
	uint64_t wanted[LB_SERVER_FILTER_WORDS] = {0};

	for (uint32_t id = 1; id < (t->server_count ?: LB_SERVERS_MAX); id++)
		if (t->servers[id].addr_be)
			lb_filter_add(wanted, lb_filter_bit_of_address(t->servers[id].addr_be));
	replace(t->state->server_addresses, wanted);
}

void director_filter_machine(struct lb_director_tables *t, const struct in6_addr *addresses, uint32_t count)
{
	uint64_t wanted[LB_SERVER_FILTER_WORDS] = {0};

	for (uint32_t i = 0; i < count; i++)
		lb_filter_add(wanted, lb_filter_bit_of_address(director_name_of(t->director, &addresses[i])));
	replace(t->state->machine_addresses, wanted);
}
