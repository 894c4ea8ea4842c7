// SPDX-License-Identifier: BSD-2-Clause
#include "lbtables/rules/ramp.h"

#include "lbtables/array.h"
#include "lbtables/rules/ring.h"

static int compare_keys(const void *a, const void *b)
{
	const uint64_t x = ((const struct ramp *)a)->key, y = ((const struct ramp *)b)->key;

	return (x > y) - (x < y);
}

static const struct ramp *find(const struct ramp_list *list, uint64_t key)
{
	if (!list->count)
		return NULL;
	return bsearch(&(struct ramp){.key = key}, list->at, list->count, sizeof(*list->at), compare_keys);
}

/* Without memory a ramp begins again. */
static void remember(struct ramp_list *list, struct ramp ramp)
{
	if (ARRAY_ROOM(list->at, list->count))
		list->at[list->count++] = ramp;
}

void ramps_begin(struct ramps *r, uint64_t now_ms)
{
	r->now_ms = now_ms;
	r->due_ms = 0;
}

void ramps_enter(struct ramps *r, uint64_t service, uint32_t slow_start_s)
{
	r->service = service;
	r->duration_ms = slow_start_s * UINT64_C(1000);
	r->knows_service = find(&r->last, service);
	if (slow_start_s)
		remember(&r->next, (struct ramp){.key = service});
}

uint32_t ramps_step(struct ramps *r, uint64_t backend)
{
	struct ramp ramp = {.key = ring_name((uint64_t[]){r->service, backend}, 2 * sizeof(backend))};
	const struct ramp *known = find(&r->last, ramp.key);
	uint64_t step, due_ms;

	if (!r->duration_ms)
		return RAMP_STEPS;
	if (known)
		ramp.since_ms = known->since_ms;
	else if (r->knows_service)
		ramp.since_ms = r->now_ms;
	if (r->now_ms - ramp.since_ms >= r->duration_ms)
		ramp.since_ms = 0;
	remember(&r->next, ramp);
	if (!ramp.since_ms)
		return RAMP_STEPS;
	step = (r->now_ms - ramp.since_ms) * RAMP_STEPS / r->duration_ms;
	if (!step)
		step = 1;
	due_ms = ramp.since_ms + (step + 1) * r->duration_ms / RAMP_STEPS;
	if (!r->due_ms || due_ms < r->due_ms)
		r->due_ms = due_ms;
	return (uint32_t)step;
}

void ramps_end(struct ramps *r)
{
	free(r->last.at);
	r->last = r->next;
	r->next = (struct ramp_list){0};
	if (r->last.count)
		qsort(r->last.at, r->last.count, sizeof(*r->last.at), compare_keys);
}

void ramps_free(struct ramps *r)
{
	free(r->last.at);
	*r = (struct ramps){0};
}

uint8_t ramp_scheduler(uint8_t scheduler)
{
	return scheduler == BALANCING_SH ? BALANCING_SH : BALANCING_MH;
}

uint16_t ramp_weight(uint32_t weight, uint32_t step, uint32_t heaviest, uint8_t scheduler)
{
	uint32_t ramped = weight * step;

	if (!weight)
		return 0;
	if (ring_ignores_weights(scheduler))
		return (uint16_t)step;
	if (heaviest > UINT16_MAX / RAMP_STEPS)
		ramped /= RAMP_STEPS;
	return (uint16_t)(ramped ?: 1);
}
