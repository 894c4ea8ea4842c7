/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_LOAD_REQUEST_H
#define FL_PERF_LOAD_REQUEST_H
/*
 * The bytes of a request. An echo request is one line, so that servers which echo lines work too:
 *
 *	| serial number: 16 hexadecimal digits | x ... x | \n |
 */
#include <stdint.h>

#include "perf/load_plan.h"

/* RFC 9110 section 5.6.2 */
bool load_request_is_token(const char *text);
/* NULL, or why "Name: value" cannot be sent. */
const char *load_request_check_header(const char *header);

/* The caller frees the result. NULL: no memory. */
char *load_request_make(const struct load_plan *plan, const struct load_target *target, enum load_mode mode, size_t *size);
void load_request_set_serial(char *echo, uint64_t serial);
#endif
