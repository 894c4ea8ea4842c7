/* SPDX-License-Identifier: BSD-2-Clause */
#include "perf/load_result.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

enum { SLOTS = 2 * LOAD_BACKENDS_MAX };

void load_result_count_backend(struct load_result *result, const char *id, uint64_t requests)
{
	struct load_backend *slot;
	uint32_t hash = 2166136261; /* FNV-1a */

	for (const char *at = id; *at; at++)
		hash = (hash ^ (unsigned char)*at) * 16777619;
	do
		slot = &result->backends[hash++ % SLOTS];
	while (slot->requests && strcmp(slot->id, id) != 0);
	if (!slot->requests) {
		if (result->backend_count == LOAD_BACKENDS_MAX) {
			result->count[LOAD_SURPLUS_ID] += requests;
			return;
		}
		snprintf(slot->id, sizeof(slot->id), "%s", id);
		result->backend_count++;
	}
	slot->requests += requests;
}

static void add_breaks(struct load_result *result, double first_s, double last_s)
{
	const bool had = result->count[LOAD_BREAKS];

	result->first_break_s = had ? fmin(result->first_break_s, first_s) : first_s;
	result->last_break_s = fmax(result->last_break_s, last_s);
}

void load_result_count_break(struct load_result *result, double second)
{
	add_breaks(result, second, second);
	result->count[LOAD_BREAKS]++;
}

void load_result_add(struct load_result *sum, const struct load_result *part)
{
	if (part->count[LOAD_BREAKS])
		add_breaks(sum, part->first_break_s, part->last_break_s);
	for (int i = 0; i < LOAD_COUNTS; i++)
		sum->count[i] += part->count[i];
	histogram_merge(&sum->latency, &part->latency);
	sum->busy = fmax(sum->busy, part->busy);
	sum->waited = fmax(sum->waited, part->waited);
	if (!*sum->first_error)
		memcpy(sum->first_error, part->first_error, sizeof(sum->first_error));
	for (int i = 0; i < SLOTS; i++)
		if (part->backends[i].requests)
			load_result_count_backend(sum, part->backends[i].id, part->backends[i].requests);
}

uint64_t load_result_failed(const struct load_result *result)
{
	uint64_t failed = 0;

	for (int i = LOAD_ANSWERED + 1; i <= LOAD_UNASKED; i++)
		failed += result->count[i];
	return failed;
}
