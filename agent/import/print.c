/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/import/print.h"

#include <stdbool.h>
#include <string.h>

static void print_members(const json_t *object, int indent, FILE *out);

static void print_list(const json_t *list, bool of_services, int indent, FILE *out)
{
	const json_t *item;
	size_t i;

	fputc('[', out);
	json_array_foreach (list, i, item) {
		fprintf(out, "%s\n%*s", i ? "," : "", indent + 2, "");
		if (of_services)
			print_members(item, indent + 2, out);
		else
			json_dumpf(item, out, JSON_ENCODE_ANY);
	}
	fprintf(out, "\n%*s]", indent, "");
}

static void print_members(const json_t *object, int indent, FILE *out)
{
	const char *key, *before = "{";
	json_t *value;

	json_object_foreach ((json_t *)object, key, value) {
		const bool services = !strcmp(key, "services");
		const size_t count = json_array_size(value);

		fprintf(out, "%s\n%*s\"%s\": ", before, indent + 2, "", key);
		if (services || (!strcmp(key, "backends") && count) || count > 8)
			print_list(value, services, indent + 2, out);
		else
			json_dumpf(value, out, JSON_ENCODE_ANY);
		before = ",";
	}
	fprintf(out, "\n%*s}", indent, "");
}

void import_print(const json_t *mesh, FILE *out)
{
	print_members(mesh, 0, out);
	fputc('\n', out);
}
