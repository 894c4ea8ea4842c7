// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/cli.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "control/base/json_auto.h"
#include "agent/cli/api.h"

void cli_filter_add(json_t *filters, const char *name, const char *value)
{
	json_t *values = json_object_get(filters, name);

	if (!values) {
		values = json_object();
		json_object_set_new(filters, name, values);
	}
	json_object_set_new(values, value, json_true());
}

json_t *cli_filters(const struct cli *cli)
{
	const json_t *given = json_object_get(cli->flags, "filter"), *one;
	json_t *filters = given ? json_object() : NULL;
	size_t i;

	json_array_foreach (given, i, one) {
		const char *text = json_string_value(one);
		const size_t length = strcspn(text, "=");
		char name[128];

		snprintf(name, sizeof(name), "%.*s", (int)length, text);
		for (char *at = name; *at; at++)
			*at = (char)tolower((unsigned char)*at);
		cli_filter_add(filters, name, text + length + 1);
	}
	return filters;
}

int cli_fail_api(const struct cli *cli)
{
	return cli_fail(cli, "%s", api_error(cli->api));
}

int cli_each(struct cli *cli, int (*one)(struct cli *cli, const char *argument))
{
	int code = 0;

	for (size_t i = 0; i < cli->arg_count; i++)
		code |= one(cli, cli->args[i]);
	return code;
}
