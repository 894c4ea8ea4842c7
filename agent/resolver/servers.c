// SPDX-License-Identifier: BSD-2-Clause
#include "agent/resolver/servers.h"

#include <errno.h>
#include <sys/param.h>

#include "dataplane/library/rules.h"
#include "lbtables/array.h"

bool named_needs_family(const struct static_service *service, const struct static_backend *entry)
{
	if (entry->forward == LB_FORWARD_FULLNAT)
		return service->source_count;
	return entry->forward == LB_FORWARD_NAT || entry->forward == LB_FORWARD_DR;
}

/* The service has room for it. Its rank is the record's priority, until rank_by_priority. */
static void add_server(const struct fit *fit, struct static_service *s, const struct static_backend *entry,
		       const struct name_record *record)
{
	const uint32_t weight = (uint32_t)entry->file_weight * MAX(record->weight, 1U);
	struct static_backend *b = &s->backends[s->backend_count];
	struct error warning;
	const char *fault;

	*b = *entry;
	b->address = record->address;
	if (record->port)
		b->port = record->port;
	b->file_weight = (uint16_t)MIN(weight, LB_WEIGHT_MAX);
	b->weight = b->file_weight;
	b->state = b->file_state;
	b->rank = record->priority;
	fault = mesh_resolved_fault(fit->mesh, s, s->backend_count);
	if (!fault) {
		s->backend_count++;
	} else if (*fault) {
		error_set(&warning, -EINVAL, "service %s: server %s is left out: %s", s->name,
			  ip_endpoint_text(b->address, b->port).text, fault);
		fit->warn(fit->context, &warning);
	}
}

/* Numbers the priorities from 0 without gaps, so that those of two names compare. Returns the last number. */
static uint16_t rank_by_priority(struct static_backend *servers, uint32_t count)
{
	uint16_t last = 0;

	for (uint16_t rank = 0; rank < UINT16_MAX; rank++) {
		uint32_t best = UINT32_MAX;

		for (uint32_t i = 0; i < count; i++)
			if (servers[i].rank >= rank)
				best = MIN(best, servers[i].rank);
		if (best == UINT32_MAX)
			break;
		for (uint32_t i = 0; i < count; i++)
			if (servers[i].rank == best)
				servers[i].rank = rank;
		last = rank;
	}
	return last;
}

/* Returns the last rank. */
static uint16_t add_servers(const struct name_list *names, const struct fit *fit, struct static_service *s,
			    const struct static_backend *entry)
{
	const struct name *name = name_list_find(names, entry->name, mesh_names_are_ipv6(fit->mesh, s));
	const uint32_t first = s->backend_count;
	struct error warning;

	if (!name || !name->records.count) {
		error_set(&warning, -ENOENT, "service %s: %s does not resolve, so it stands for no server yet", s->name,
			  entry->name);
		fit->warn(fit->context, &warning);
		return 0;
	}
	if (!array_resize((void *)&s->backends, first + name->records.count, sizeof(*s->backends)))
		return 0;
	for (size_t i = 0; i < name->records.count; i++)
		if (!name->records.all[i].is_former || named_needs_family(s, entry))
			add_server(fit, s, entry, &name->records.all[i]);
	return rank_by_priority(s->backends + first, s->backend_count - first);
}

/* The further priorities of the primary names become the first backups, and the file's backups follow them. */
static void rank_backups(struct static_service *s, uint16_t further_priorities)
{
	for (uint32_t i = 0; i < s->backend_count; i++) {
		struct static_backend *b = &s->backends[i];

		if (!b->name)
			b->rank = 0;
		if (b->backup) {
			b->rank += further_priorities;
		} else if (b->rank) {
			b->backup = true;
			b->rank--;
		}
	}
}

void named_expand(const struct name_list *names, const struct fit *fit, struct static_service *service)
{
	uint16_t further_priorities = 0;
	uint32_t listed;

	while (service->backend_count && service->backends[service->backend_count - 1].name)
		service->backend_count--;
	listed = service->backend_count;
	for (uint32_t i = 0; i < service->named_count; i++) {
		const uint16_t last_rank = add_servers(names, fit, service, &service->named[i]);

		if (!service->named[i].backup)
			further_priorities = MAX(further_priorities, last_rank);
	}
	rank_backups(service, further_priorities);
	if (service->backend_count > listed)
		fit_remove_servers(fit, service, listed);
}
