// SPDX-License-Identifier: BSD-2-Clause
#include "agent/status/rates.h"

#define RATE_MAX 1e15 /* another node's report may have any number */

json_t *rate_json(double rate)
{
	json_int_t tenths = 0;

	if (rate > 0 && rate < RATE_MAX)
		tenths = (json_int_t)(rate * 10 + 0.5);
	return tenths % 10 ? json_real((double)tenths / 10) : json_integer(tenths / 10);
}

json_t *rates_json(const float rates[RATES])
{
	json_t *object = json_object();

	for (int rate = 0; rate < RATES; rate++)
		json_object_set_new(object, rate_names[rate], rate_json(rates ? rates[rate] : 0));
	return object;
}

void rates_add(json_t *sum, const json_t *more)
{
	for (enum rate rate = 0; rate < RATES; rate++)
		if (rates_get(more, rate) > 0)
			json_object_set_new(sum, rate_names[rate], rate_json(rates_get(sum, rate) + rates_get(more, rate)));
}
