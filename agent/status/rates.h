/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATUS_RATES_H
#define FL_AGENT_STATUS_RATES_H
/* Rates as JSON: {"connections": 1.5, "failures": 0, "bytes_in": 1200, "bytes_out": 9800}, each a second. Pure. */
#include <jansson.h>

#include "agent/status/readings.h"

/* For json_dumps, which would else print a tenth with 17 digits. */
#define RATES_PRECISION JSON_REAL_PRECISION(12)

/* To a tenth. A new reference, as the next. */
json_t *rate_json(double rate);
/* rates NULL: zeros. */
json_t *rates_json(const float rates[RATES]);
void rates_add(json_t *sum, const json_t *more);

static inline double rates_get(const json_t *rates, enum rate rate)
{
	return json_number_value(json_object_get(rates, rate_names[rate]));
}
#endif
