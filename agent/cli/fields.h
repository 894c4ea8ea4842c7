/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_FIELDS_H
#define FL_AGENT_CLI_FIELDS_H
/* Small things with JSON objects that the flags are made into. Pure. */
#include <jansson.h>
#include <stdbool.h>

#include "lbtables/error.h"

/* "a=1,b=2,c" as {"a": "1", "b": "2"}; a field without '=' is refused, or null if it is among
 * `alone`, a list that ends with NULL. A name that comes again makes its value a list. New; NULL:
 * an error. */
json_t *fields_parse_alone(const char *text, const char *const *alone, struct error *error);
json_t *fields_parse(const char *text, struct error *error);

/* object[part][name] = value, and the part if there is none. */
void fields_set(json_t *object, const char *part, const char *name, json_t *value);
void fields_set_new(json_t *object, const char *part, const char *name, json_t *value);

/* ["a=1", "b"] into {"a": "1", "b": ""}. */
void fields_add_pairs(json_t *object, const json_t *pairs);
#endif
