// SPDX-License-Identifier: BSD-2-Clause
#include "agent/static/difference.h"

#include <string.h>

#include "agent/static/field.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"

static bool is_list(const char *key)
{
	return !strcmp(key, "services") || !strcmp(key, "backends");
}

/* Adds a line for each entry of the one list that the other lacks. */
static void list_denied(json_t *lines, char sign, const char *place, const json_t *one, const json_t *other)
{
	AUTO_JSON json_t *known = json_object();
	const json_t *client;
	size_t i;

	json_array_foreach (other, i, client)
		json_object_set_new(known, json_string_value(client), json_true());
	json_array_foreach (one, i, client)
		if (!json_object_get(known, json_string_value(client)))
			json_array_append_new(lines, json_sprintf("%c %sdeny %s", sign, place, json_string_value(client) ?: ""));
}

static void compare_keys(json_t *lines, const char *place, json_t *before, json_t *after)
{
	AUTO_JSON json_t *keys = json_copy(before),
			 *defaults = json_pack("{si ss ss}", "weight", 1, "state", "active", "scheduler", "mh");
	const char *key;
	json_t *value;

	json_object_update(keys, after);
	json_object_foreach (keys, key, value) {
		json_t *was = json_object_get(before, key) ?: json_object_get(defaults, key);
		json_t *is = json_object_get(after, key) ?: json_object_get(defaults, key);
		AUTO_FREE char *from = NULL, *to = NULL;

		if (is_list(key) || json_equal(was, is))
			continue;
		if (!strcmp(key, "deny")) { /* it may have thousands of entries */
			list_denied(lines, '-', place, was, is);
			list_denied(lines, '+', place, is, was);
			continue;
		}
		from = json_dumps(was, JSON_ENCODE_ANY);
		to = json_dumps(is, JSON_ENCODE_ANY);
		if (!strcmp(key, "key") || !strcmp(key, "sync_key")) /* secrets */
			json_array_append_new(lines, json_sprintf("~ %s", key));
		else
			json_array_append_new(lines, json_sprintf("~ %s%s: %s -> %s", place, key, from ?: "none", to ?: "none"));
	}
}

/* The services of a file, or the backends of a service, by the words that name them. */
static json_t *index_of(const json_t *parent)
{
	json_t *index = json_object(), *item;
	char name[sizeof(struct host_port_text) + sizeof("backend ")];
	size_t i;

	json_array_foreach (json_object_get(parent, "services") ?: json_object_get(parent, "backends"), i, item) {
		if (json_text(item, "name"))
			snprintf(name, sizeof(name), "%s", json_text(item, "name"));
		else
			snprintf(name, sizeof(name), "backend %s", mesh_field_backend(item).text);
		json_object_set(index, name, item);
	}
	return index;
}

/* The first name from `at` on that the other index has too, or NULL. */
static void *next_shared(json_t *index, void *at, const json_t *other)
{
	while (at && !json_object_get(other, json_object_iter_key(at)))
		at = json_object_iter_next(index, at);
	return at;
}

/* Of those that stay. */
static bool has_same_order(json_t *were, json_t *are)
{
	void *was = next_shared(were, json_object_iter(were), are);
	void *is = next_shared(are, json_object_iter(are), were);

	while (was && is) {
		if (strcmp(json_object_iter_key(was), json_object_iter_key(is)) != 0)
			return false;
		was = next_shared(were, json_object_iter_next(were, was), are);
		is = next_shared(are, json_object_iter_next(are, is), were);
	}
	return true;
}

static void compare(json_t *lines, const char *place, json_t *before, json_t *after) /* NOLINT(misc-no-recursion): three levels */
{
	AUTO_JSON json_t *were = index_of(before), *are = index_of(after);
	const char *name;
	json_t *item;

	if (before)
		compare_keys(lines, place, before, after);
	if (json_object_get(after, "backends") && !has_same_order(were, are))
		json_array_append_new(lines, json_sprintf("~ %sthe order of the backends", place));
	json_object_foreach (were, name, item)
		if (!json_object_get(are, name))
			json_array_append_new(lines, json_sprintf("- %s%s", place, name));
	json_object_foreach (are, name, item) {
		char inner[512];

		if (!json_object_get(were, name))
			json_array_append_new(lines, json_sprintf("+ %s%s", place, name));
		snprintf(inner, sizeof(inner), "%s%s: ", place, name);
		if (!json_equal(json_object_get(were, name), item))
			compare(lines, inner, json_object_get(were, name), item);
	}
}

json_t *mesh_difference(json_t *before, json_t *after)
{
	json_t *lines = json_array();

	compare(lines, "", before, after);
	return lines;
}

static void print_object(json_t *object, int indent, FILE *out) /* NOLINT(misc-no-recursion): two levels */
{
	const char *key, *before = "{";
	json_t *value, *item;
	size_t i;

	json_object_foreach (object, key, value) {
		fprintf(out, "%s\n%*s\"%s\": ", before, indent + 2, "", key);
		before = ",";
		if (!is_list(key) || !json_array_size(value)) {
			json_dumpf(value, out, JSON_ENCODE_ANY);
			continue;
		}
		json_array_foreach (value, i, item) {
			fprintf(out, "%s\n%*s", i ? "," : "[", indent + 4, "");
			if (indent)
				json_dumpf(item, out, 0);
			else
				print_object(item, indent + 4, out);
		}
		fprintf(out, "\n%*s]", indent + 2, "");
	}
	fprintf(out, "\n%*s}", indent, "");
}

void mesh_print(json_t *file, FILE *out)
{
	print_object(file, 0, out);
	fputc('\n', out);
}
