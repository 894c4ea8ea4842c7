// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/apply/seen.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lbtables/rules/ring.h"
#include "lbtables/write/frontends.h"

int seen_begin(struct seen *seen, const struct lb_config *config, uint32_t services)
{
	seen->next_count = 0;
	if (memcmp(&seen->config, config, sizeof(*config))) {
		seen->config = *config;
		seen->now_count = 0;
	}
	if (services > seen->room) {
		struct seen_service *now = realloc(seen->now, services * sizeof(*now)), *next;

		if (!now)
			return -ENOMEM;
		seen->now = now;
		next = realloc(seen->next, services * sizeof(*next));
		if (!next)
			return -ENOMEM;
		seen->next = next;
		seen->room = services;
	}
	return 0;
}

/* Their structs are zeroed before they are filled, gaps too. */
static uint64_t digest_of(const struct tables_service *s)
{
	const struct tables_given *g = s->given;
	const uint64_t parts[] = {
	    ring_name(s->ports, s->port_count * sizeof(*s->ports)),
	    s->addresses ? ring_name(s->addresses, s->port_count * sizeof(*s->addresses)) : 0,
	    ring_name(s->backends, s->backend_count * sizeof(*s->backends)),
	    ring_name(&s->balancing, sizeof(s->balancing)),
	    s->port_count,
	    s->backend_count,
	    s->ring_size,
	    s->flags,
	    s->pool,
	    s->task_share,
	    g != NULL,
	    g ? g->generation : 0,
	    g ? g->size : 0,
	    g ? g->checksum : 0,
	};

	return ring_name(parts, sizeof(parts));
}

static bool has_frontend(const struct lb_tables *tables, uint32_t name, uint32_t index, uint32_t address_be)
{
	const struct frontend found = frontends_find(tables, index, address_be);

	return found.port.ring && found.address_be == address_be && tables->rings[found.port.ring].service == name;
}

/* Another service may have taken a port meanwhile. */
static bool has_ports(const struct lb_tables *tables, const struct tables_service *s)
{
	for (uint32_t i = 0; i < s->port_count; i++) {
		const struct tables_addresses *at = s->addresses ? &s->addresses[i] : NULL;

		for (uint32_t a = 0; a < tables_address_count(at); a++)
			if (!has_frontend(tables, s->name, s->ports[i].index, tables_address(at, a)))
				return false;
	}
	return true;
}

bool seen_service(struct seen *seen, const struct lb_tables *tables,
		  const struct tables_service *service)
{
	const struct seen_service now = {service->name, digest_of(service)};
	uint32_t at = seen->next_count;

	seen->next[seen->next_count++] = now;
	/* Lists keep their order but for what came or went. */
	for (uint32_t i = 0; i < seen->now_count; i++) {
		const struct seen_service *before = &seen->now[(at + i) % seen->now_count];

		if (before->name == now.name)
			return before->digest == now.digest && has_ports(tables, service);
	}
	return false;
}

void seen_end(struct seen *seen)
{
	struct seen_service *now = seen->now;

	seen->now = seen->next;
	seen->now_count = seen->next_count;
	seen->next = now;
}

void seen_fail(struct seen *seen)
{
	seen->now_count = 0;
}

void seen_free(struct seen *seen)
{
	free(seen->now);
	free(seen->next);
	*seen = (struct seen){0};
}
