// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/fields.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>

static void add(json_t *fields, const char *name, json_t *value)
{
	json_t *old = json_object_get(fields, name);

	if (!old)
		json_object_set_new(fields, name, value);
	else if (json_is_array(old))
		json_array_append_new(old, value);
	else
		json_object_set_new(fields, name, json_pack("[Oo]", old, value));
}

static bool is_among(const char *const *list, const char *name)
{
	for (; list && *list; list++)
		if (!strcmp(*list, name))
			return true;
	return false;
}

json_t *fields_parse_alone(const char *text, const char *const *alone, struct error *error)
{
	json_t *fields = json_object();

	for (const char *at = text; fields; at++) {
		const size_t length = strcspn(at, ","), equals = strcspn(at, "=,");
		char name[128];

		snprintf(name, sizeof(name), "%.*s", (int)equals, at);
		for (char *c = name; *c; c++)
			*c = (char)tolower((unsigned char)*c);
		if (equals < length) {
			add(fields, name, json_stringn(at + equals + 1, length - equals - 1));
		} else if (is_among(alone, name)) {
			add(fields, name, json_null());
		} else {
			error_set(error, -EINVAL, "invalid field '%.*s' must be a key=value pair",
				  (int)length, at);
			json_decref(fields);
			return NULL;
		}
		at += length;
		if (!*at)
			break;
	}
	return fields;
}

json_t *fields_parse(const char *text, struct error *error)
{
	return fields_parse_alone(text, NULL, error);
}

void fields_set(json_t *object, const char *part, const char *name, json_t *value)
{
	json_t *inner = json_object_get(object, part);

	if (!json_is_object(inner)) {
		inner = json_object();
		json_object_set_new(object, part, inner);
	}
	json_object_set(inner, name, value);
}

void fields_set_new(json_t *object, const char *part, const char *name, json_t *value)
{
	fields_set(object, part, name, value);
	json_decref(value);
}

void fields_add_pairs(json_t *object, const json_t *pairs)
{
	const json_t *pair;
	size_t i;

	json_array_foreach (pairs, i, pair) {
		const char *text = json_string_value(pair);
		const size_t length = strcspn(text, "=");

		json_object_setn_new(object, text, length,
				     json_string(text[length] ? text + length + 1 : ""));
	}
}
