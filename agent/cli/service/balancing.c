// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/service/balancing.h"

#include <string.h>

#include "agent/cli/spec.h"
#include "lbtables/rules/balancing.h"

struct flag service_balancing_flags[BALANCING_OPTIONS_MAX + 1];

static int check_value(const char *label, const char *text, struct error *error)
{
	struct balancing options = {0};

	BALANCING_FOR_EACH (option)
		if (*text && strcmp(option->label, label) == 0)
			return balancing_parse(option, text, &options, error);
	return 0;
}

static void put_label(json_t *spec, const char *label, const json_t *value)
{
	if (!json_is_object(spec_get(spec, "Labels")))
		spec_set_new(spec, "Labels", json_object());
	if (json_string_length(value))
		json_object_set_new(spec_get(spec, "Labels"), label, json_deep_copy(value));
	else
		json_object_del(spec_get(spec, "Labels"), label);
}

__attribute__((constructor)) static void fill_flags(void)
{
	struct flag *flag = service_balancing_flags;

	BALANCING_FOR_EACH (option)
		*flag++ = (struct flag){.name = option->flag,
					.kind = &flag_string,
					.about = option->help,
					.put = put_label,
					.place = option->label,
					.check = check_value};
}
