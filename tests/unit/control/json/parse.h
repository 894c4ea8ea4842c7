/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_CONTROL_JSON_PARSE_H
#define FL_TESTS_UNIT_CONTROL_JSON_PARSE_H
#include "control/api/api_limits.h"
#include "control/api/json_text.h"
#include "control/base/json_auto.h"
#include "control/json/map.h"

/* Turns text into a message in the two steps that the daemon takes with a request's body. */
static inline int parse_message(const struct json_map *map, const ProtobufCMessageDescriptor *type, const char *text, size_t size,
				ProtobufCMessage **message, struct error *error)
{
	AUTO_JSON json_t *json = NULL;
	const int rc = api_json_load(text, size, API_BODY_DEPTH_MAX, &json, error);

	return rc < 0 ? rc : json_map_decode(map, type, json, message, error);
}
#endif
