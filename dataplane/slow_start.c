// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/slow_start.h"

#include <string.h>
#include <sys/param.h>

#include "dataplane/clock.h"
#include "dataplane/outliers/filter.h"
#include "lbtables/rules/ring.h"

/* Of the service's servers, and then of its namespaces. NULL: that one takes no connections. */
static uint16_t *weight_at(const struct dp_service *s, uint32_t i, uint64_t *key)
{
	struct dp_backend *backend;

	if (i < s->server_count) {
		struct director_server *server = (struct director_server *)&s->servers[i];

		*key = ring_name(server, offsetof(struct director_server, tunnel_port_be));
		return server->state == LB_SERVER_ACTIVE && server->weight ? &server->weight : NULL;
	}
	backend = (struct dp_backend *)&s->backends[i - s->server_count];
	*key = backend->address.s_addr;
	return dp_backend_serves(backend) ? &backend->weight : NULL;
}

static void ramp_service(struct ramps *ramps, const struct outliers *outliers, struct dp_service *s, struct dp_plan *plan)
{
	const uint32_t count = s->server_count + s->backend_count;
	uint32_t *steps = dp_plan_take(plan, count, sizeof(*steps)), heaviest = 0;
	bool has_cold = false;
	uint16_t *weight;
	uint64_t key;

	ramps_enter(ramps, ring_name(s->name, strlen(s->name)), s->balancing.slow_start_s);
	if (!steps)
		return;
	for (uint32_t i = 0; i < count; i++) {
		weight = weight_at(s, i, &key);
		if (!weight)
			continue;
		steps[i] = ramps_step(ramps, key);
		if (i < s->server_count && outliers_has_throttled(outliers))
			steps[i] = MIN(steps[i], outliers_server_step(outliers, s, &s->servers[i]));
		has_cold |= steps[i] < RAMP_STEPS;
		if (*weight > heaviest)
			heaviest = *weight;
	}
	if (!has_cold)
		return;
	for (uint32_t i = 0; i < count; i++) {
		weight = weight_at(s, i, &key);
		if (weight)
			*weight = ramp_weight(*weight, steps[i], heaviest, s->balancing.scheduler);
	}
	if (s->balancing.slow_start_s)
		s->balancing.scheduler = ramp_scheduler(s->balancing.scheduler);
	else if (s->balancing.scheduler == BALANCING_RR) /* the tables have reserved no ring for the hash */
		s->balancing.scheduler = BALANCING_WRR;
}

void slow_start_apply(struct ramps *ramps, const struct outliers *outliers, struct dp_plan *plan)
{
	ramps_begin(ramps, dp_now_ms());
	for (uint32_t i = 0; i < plan->dp.service_count; i++)
		if (plan->services[i].balancing.slow_start_s || outliers_has_throttled(outliers))
			ramp_service(ramps, outliers, &plan->services[i], plan);
	ramps_end(ramps);
}

bool slow_start_is_due(const struct ramps *ramps)
{
	return ramps->due_ms && dp_now_ms() >= ramps->due_ms;
}
