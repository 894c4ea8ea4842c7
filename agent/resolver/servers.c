// SPDX-License-Identifier: BSD-2-Clause
#include "agent/resolver/servers.h"

#include <errno.h>
#include <limits.h>
#include <sys/param.h>

#include "dataplane/library/rules.h"
#include "lbtables/array.h"

bool named_needs_family(const struct static_service *service, const struct static_backend *entry)
{
	if (entry->forward == LB_FORWARD_FULLNAT)
		return service->source_count;
	return entry->forward == LB_FORWARD_NAT || entry->forward == LB_FORWARD_DR;
}

static const struct records *records_of(const struct name_list *names, const struct fit *fit, const struct static_service *s,
					const struct static_backend *entry)
{
	static const struct records none;
	const struct name *name = name_list_find(names, entry->name, mesh_names_are_ipv6(fit->mesh, s));

	return name ? &name->records : &none;
}

/* The best priority that is worse than `after`. -1 stands before the first and after the last. */
static int next_priority(const struct records *records, int after)
{
	int best = INT_MAX;

	for (size_t i = 0; i < records->count; i++)
		if (records->all[i].priority > after)
			best = MIN(best, records->all[i].priority);
	return best == INT_MAX ? -1 : best;
}

static uint16_t count_priorities(const struct records *records)
{
	uint16_t count = 0;

	for (int priority = next_priority(records, -1); priority >= 0; priority = next_priority(records, priority))
		count++;
	return count;
}

/* Tier 0 has the primaries, and each further one has the backups of one rank. */
static uint32_t tier_of(const struct static_backend *server)
{
	return server->backup ? server->rank + 1U : 0;
}

static void set_tier(struct static_backend *server, uint32_t tier)
{
	server->backup = tier > 0;
	server->rank = tier ? (uint16_t)(tier - 1) : 0;
}

/* The service has room for it. A server that two entries give keeps the keys of the first, and serves in the better tier. */
static void add_server(const struct fit *fit, struct static_service *s, const struct static_backend *entry,
		       const struct name_record *record, uint32_t tier)
{
	struct static_backend *b = &s->backends[s->backend_count];
	struct static_backend *twin;
	struct error warning;
	const char *fault;

	*b = *entry;
	b->address = record->address;
	if (record->port)
		b->port = record->port;
	b->record_weight = record->weight;
	b->file_weight = mesh_resolved_weight(b, entry->file_weight);
	b->weight = b->file_weight;
	b->state = b->file_state;
	set_tier(b, tier);

	twin = mesh_earlier_twin(s, s->backend_count);
	if (twin) {
		set_tier(twin, MIN(tier, tier_of(twin)));
		return;
	}
	fault = mesh_resolved_fault(fit->mesh, s, s->backend_count);
	if (!fault) {
		s->backend_count++;
		return;
	}
	error_set(&warning, -EINVAL, "service %s: server %s is left out: %s", s->name, ip_endpoint_text(b->address, b->port).text,
		  fault);
	fit->warn(fit->context, &warning);
}

/* Each priority takes one tier from `tier` on, so that those of two names compare. */
static void add_servers(const struct name_list *names, const struct fit *fit, struct static_service *s,
			const struct static_backend *entry, uint32_t tier)
{
	const struct records *records = records_of(names, fit, s, entry);
	const bool keeps_former = named_needs_family(s, entry);
	struct error warning;

	if (!records->count) {
		error_set(&warning, -ENOENT, "service %s: %s does not resolve, so it stands for no server yet", s->name,
			  entry->name);
		fit->warn(fit->context, &warning);
		return;
	}
	if (!array_resize((void *)&s->backends, s->backend_count + records->count, sizeof(*s->backends)))
		return;
	for (int priority = next_priority(records, -1); priority >= 0; priority = next_priority(records, priority)) {
		for (const struct name_record *record = records->all; record < records->all + records->count; record++)
			if (record->priority == priority && (keeps_former || !record->is_former))
				add_server(fit, s, entry, record, tier);
		tier++;
	}
}

/* The file's backups follow all priorities of the primary names. */
static uint32_t tier_of_backups(const struct name_list *names, const struct fit *fit, const struct static_service *s)
{
	uint32_t tier = 1;

	for (uint32_t i = 0; i < s->named_count; i++) {
		const uint16_t priorities = count_priorities(records_of(names, fit, s, &s->named[i]));

		if (!s->named[i].backup)
			tier = MAX(tier, priorities);
	}
	return tier;
}

void named_expand(const struct name_list *names, const struct fit *fit, struct static_service *service)
{
	const uint32_t backup_tier = tier_of_backups(names, fit, service);
	const uint32_t listed = service->backend_count;

	for (uint32_t i = 0; i < listed; i++)
		if (service->backends[i].backup)
			set_tier(&service->backends[i], backup_tier);
	for (uint32_t i = 0; i < service->named_count; i++)
		if (!service->named[i].backup)
			add_servers(names, fit, service, &service->named[i], 0);
	for (uint32_t i = 0; i < service->named_count; i++)
		if (service->named[i].backup)
			add_servers(names, fit, service, &service->named[i], backup_tier);
	if (service->backend_count > listed)
		fit_remove_servers(fit, service, listed);
}
