// SPDX-License-Identifier: BSD-2-Clause
/* A commit that changes only the servers of a few services. It checks and writes those services alone. */
#include <errno.h>

#include "dataplane/library/check.h"
#include "dataplane/library/convert.h"
#include "dataplane/library/fit.h"
#include "dataplane/library/handle.h"
#include "dataplane/mesh_parts.h"

/* The node's programs, filters and sources depend on which kinds of servers a service has. */
static uint32_t kinds_of(const struct host *host, const struct static_service *s)
{
	enum { IPV6 = 1, LOCAL = 2, PER_FORWARD = 4 };
	uint32_t kinds = 0;

	for (const struct static_backend *b = s->backends; b < s->backends + s->backend_count; b++) {
		uint32_t kind = PER_FORWARD * (uint32_t)b->forward;

		if (static_server_forward(host, b) == LB_FORWARD_LOCAL)
			kind += LOCAL;
		if (ip_address_is6(b->address))
			kind += IPV6;
		kinds |= 1U << kind;
	}
	return kinds;
}

/* Their sum decides on the size of all rings. */
static uint32_t cells_of(const struct static_service *s)
{
	return static_service_cells(s, s->backend_count);
}

/* Ejections and ramps are worked out for the whole plan. */
static bool can_be_written_alone(const struct fairlead *lb, const struct static_service *s)
{
	if (!s->has_servers || !s->backend_count)
		return false;
	return !s->balancing.eject_after && !s->balancing.slow_start_s && !outliers_overrule(lb->outliers, s->name);
}

static bool takes_partial_writes(const struct fairlead *lb)
{
	return lb->has_committed && !lb->stale && lb->ops->set_servers;
}

bool library_is_partial(const struct fairlead *lb)
{
	if (!takes_partial_writes(lb) || !lb->staged)
		return false;
	if (lb->changes.all || !lb->changes.count)
		return false;
	for (uint32_t i = 0; i < lb->changes.count; i++) {
		const struct static_service *old = &lb->committed->services[lb->changes.services[i]];
		const struct static_service *s = &lb->staged->services[lb->changes.services[i]];

		if (!can_be_written_alone(lb, s))
			return false;
		if (mesh_has_names(old) || mesh_has_names(s))
			return false;
		if (kinds_of(&lb->host, old) != kinds_of(&lb->host, s) || cells_of(old) != cells_of(s))
			return false;
	}
	return true;
}

bool library_check_partial(const struct fairlead *lb, const struct fit *fit)
{
	struct mesh alone = *lb->staged;
	struct fit of_backends = *fit;
	struct error error;

	of_backends.keeps_addresses = true;
	alone.service_count = 1;
	for (uint32_t i = 0; i < lb->changes.count; i++) {
		alone.services = &lb->staged->services[lb->changes.services[i]];
		if (mesh_check(&alone, &error))
			return false;
		if (fit_check_service(&of_backends, alone.services, &error))
			return false;
	}
	return true;
}

static bool write_services(struct fairlead *lb, const struct mesh *mesh, const struct library_changes *changes)
{
	AUTO_PLAN struct dp_plan plan = {0};

	lb->stale = true;
	if (!dp_plan_begin(&plan, 0, changes->count))
		return false;
	plan.dp.vtep = static_vtep(mesh, &lb->host);
	for (uint32_t i = 0; i < changes->count; i++) {
		const struct static_service *s = &mesh->services[changes->services[i]];

		static_add_service(mesh, &lb->host, s, &plan);
		plan.services[i].is_settled = true;
		if (lb->has_small_rings && !s->ring_size)
			plan.services[i].ring_size = director_ring_size_small(s->backend_count);
	}
	library_drop_view(lb);
	lb->outliers_are_stale = lb->outliers;
	if (plan.failed || !lb->ops->set_servers(lb->dp, plan.services, plan.dp.service_count))
		return false;
	lb->stale = false;
	lb->applied =
	    (struct dp_applied){.services = lb->applied.services, .ports = lb->applied.ports, .backends = lb->applied.backends};
	return true;
}

bool library_write_partial(struct fairlead *lb)
{
	const struct library_changes *changes = &lb->changes;

	for (uint32_t i = 0; lb->agent && i < changes->count; i++)
		(void)library_agent->update(lb, changes->services[i]);
	if (!write_services(lb, library_in_force(lb, lb->staged), changes))
		return false;
	for (uint32_t i = 0; i < changes->count; i++) {
		lb->applied.backends += lb->staged->services[changes->services[i]].backend_count;
		lb->applied.backends -= lb->committed->services[changes->services[i]].backend_count;
	}
	return true;
}

bool library_write_updates(struct fairlead *lb)
{
	const struct mesh *mesh = library_in_force(lb, lb->committed);
	struct library_changes changes = {0};

	if (!takes_partial_writes(lb) || !lb->agent)
		return false;
	for (uint32_t i = 0; i < mesh->service_count; i++) {
		if (!library_agent->update(lb, i))
			continue;
		library_note_change(&changes, i);
		if (changes.all || !can_be_written_alone(lb, &mesh->services[i]))
			return false;
	}
	return !changes.count || write_services(lb, mesh, &changes);
}
