/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_CONNECTIONS_REPORT_H
#define FL_PERF_CONNECTIONS_REPORT_H
/* A run's figures as JSON, and the tables that are printed from that. The caller owns the objects; NULL: no memory. */
#include <jansson.h>

#include "perf/connections/side.h"

/* The machine and the plan, with an empty list "cases". */
json_t *report_begin(const struct plan *plan);
void report_print_head(const json_t *report, FILE *to);
/* pace: the share of the case's rate that the rounds have kept. */
json_t *report_case(const struct plan *plan, struct side *const *sides, uint32_t count, double pace);
void report_print_case(const json_t *row, FILE *to);
#endif
