/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/static/balancing.h"

#include <errno.h>
#include <string.h>

void mesh_balancing_keys(const char **keys)
{
	while (*keys)
		keys++;
	BALANCING_FOR_EACH (option)
		if (option->key)
			*keys++ = option->key;
	*keys = NULL;
}

/* A list that does not fit is cut off behind the longest valid value, so it stays invalid. */
static int join(const struct json_place *place, char text[BALANCING_LINE_SIZE])
{
	size_t count = 0;
	int rc = json_place_array(place, 1, 2 * (size_t)BALANCING_ADDRESSES_MAX, &count);

	for (size_t i = 0; i < count && rc == 0; i++) {
		const struct json_place item = json_place_item(place, i);
		const size_t used = strlen(text);
		const char *one;

		rc = json_place_string(&item, &one);
		if (rc == 0)
			snprintf(text + used, BALANCING_LINE_SIZE - used, "%s%s", i ? "," : "", one);
	}
	return rc;
}

static int read_option(const struct json_place *place, const struct balancing_option *option, struct balancing *options)
{
	char made[BALANCING_LINE_SIZE] = "";
	const char *text = made;
	struct error error;
	int rc = 0;

	if (option->is_list)
		rc = join(place, made);
	else if (json_is_integer(place->value))
		snprintf(made, sizeof(made), "%" JSON_INTEGER_FORMAT, json_integer_value(place->value));
	else if (json_is_boolean(place->value) && strcmp(option->name, "eject") == 0)
		text = json_is_true(place->value) ? "on" : "off";
	else
		rc = json_place_string(place, &text);
	if (rc == 0 && balancing_parse(option, text, options, &error))
		rc = json_place_error(place, -EINVAL, "%s", error.message);
	return rc;
}

int mesh_balancing_read(const struct json_place *service, struct balancing *options)
{
	BALANCING_FOR_EACH (option) {
		struct json_place place;
		int rc;

		if (!option->key)
			continue;
		place = json_place_member(service, option->key);
		rc = json_place_given(&place) ? read_option(&place, option, options) : 0;
		if (rc < 0)
			return rc;
	}
	return 0;
}
