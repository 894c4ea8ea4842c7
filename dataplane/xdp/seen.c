// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/xdp/seen.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lbtables/ring.h"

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
	    ring_name(s->backends, s->backend_count * sizeof(*s->backends)),
	    ring_name(&s->balancing, sizeof(s->balancing)),
	    s->port_count, s->backend_count, s->ring_size, s->flags,
	    g != NULL, g ? g->generation : 0, g ? g->size : 0, g ? g->checksum : 0,
	};

	return ring_name(parts, sizeof(parts));
}

/* Another service may have taken a port meanwhile. */
static bool has_ports(const struct lb_tables *tables, const struct tables_service *s)
{
	for (uint32_t i = 0; i < s->port_count; i++) {
		uint32_t ring = tables->ports[s->ports[i].index].ring;

		if (!ring || tables->rings[ring].service != s->name)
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
