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
	uint32_t kinds = 0;

	for (const struct static_backend *b = s->backends; b < s->backends + s->backend_count; b++)
		kinds |=
		    1U << (4 * b->forward + 2 * (static_server_forward(host, b) == LB_FORWARD_LOCAL) + ip_address_is6(b->address));
	return kinds;
}

/* Their sum decides on the size of all rings. */
static uint32_t cells_of(const struct static_service *s)
{
	return director_cells(
	    &(struct director_service){.server_count = s->backend_count, .ring_size = s->ring_size, .balancing = s->balancing});
}

/* Ejections and ramps are worked out for the whole plan. */
bool library_is_partial(const struct fairlead *lb)
{
	if (!lb->staged || lb->changes.all || !lb->changes.count || !lb->has_committed || lb->stale || !lb->ops->set_servers)
		return false;
	for (uint32_t i = 0; i < lb->changes.count; i++) {
		const struct static_service *old = &lb->committed->services[lb->changes.services[i]];
		const struct static_service *s = &lb->staged->services[lb->changes.services[i]];

		if (!s->has_servers || !s->backend_count || s->balancing.eject_after || s->balancing.slow_start_s ||
		    kinds_of(&lb->host, old) != kinds_of(&lb->host, s) || cells_of(old) != cells_of(s))
			return false;
	}
	return true;
}

bool library_check_partial(const struct fairlead *lb, const struct fit *fit)
{
	struct mesh alone = *lb->staged;
	struct error error;

	alone.service_count = 1;
	for (uint32_t i = 0; i < lb->changes.count; i++) {
		alone.services = &lb->staged->services[lb->changes.services[i]];
		if (mesh_check(&alone, &error) || fit_check_service(fit, alone.services, &error))
			return false;
	}
	return true;
}

bool library_write_partial(struct fairlead *lb)
{
	AUTO_PLAN struct dp_plan plan = {0};
	struct dp_applied applied = {
	    .services = lb->applied.services, .ports = lb->applied.ports, .backends = lb->applied.backends};

	if (!dp_plan_begin(&plan, 0, lb->changes.count))
		return false;
	plan.dp.vtep = static_vtep(lb->staged, &lb->host);
	for (uint32_t i = 0; i < lb->changes.count; i++) {
		const struct static_service *s = &lb->staged->services[lb->changes.services[i]];

		static_add_service(lb->staged, &lb->host, s, &plan);
		plan.services[i].is_settled = true;
		if (lb->has_small_rings && !s->ring_size)
			plan.services[i].ring_size = director_ring_size_small(s->backend_count);
		if (lb->agent)
			library_agent->mark_failed(lb, s, &plan.services[i]);
		applied.backends += s->backend_count - lb->committed->services[lb->changes.services[i]].backend_count;
	}
	library_drop_view(lb);
	lb->stale = plan.failed || !lb->ops->set_servers(lb->dp, plan.services, plan.dp.service_count);
	if (!lb->stale)
		lb->applied = applied;
	lb->outliers_are_stale = lb->outliers;
	return !lb->stale;
}
