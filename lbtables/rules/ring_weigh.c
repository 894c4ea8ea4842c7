// SPDX-License-Identifier: BSD-2-Clause
#include "lbtables/rules/balancing.h"
#include "lbtables/rules/ring.h"

bool ring_ignores_weights(uint32_t scheduler)
{
	return scheduler == BALANCING_RR || scheduler == BALANCING_LC;
}

static void keep_heaviest(struct ring_backend *backends, uint32_t count)
{
	const struct ring_backend *heaviest = backends;

	for (const struct ring_backend *b = backends; b < backends + count; b++)
		if (b->weight > heaviest->weight || (b->weight == heaviest->weight && b->name < heaviest->name))
			heaviest = b;
	for (struct ring_backend *b = backends; b < backends + count; b++)
		if (b != heaviest)
			b->weight = 0;
}

void ring_weigh(struct ring_backend *backends, uint32_t count, uint32_t scheduler)
{
	if (scheduler == BALANCING_FO)
		keep_heaviest(backends, count);
	for (uint32_t i = 0; ring_ignores_weights(scheduler) && i < count; i++)
		backends[i].weight = backends[i].weight != 0;
}
