// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/output/template_functions.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/cleanup.h"
#include "agent/cli/output/template_printf.h"

void template_print(const json_t *value, FILE *out)
{
	const char *name, *between = "";
	json_t *item;
	size_t i;

	switch (value ? json_typeof(value) : JSON_NULL) {
	case JSON_STRING:
		fwrite(json_string_value(value), 1, json_string_length(value), out);
		break;
	case JSON_INTEGER:
		fprintf(out, "%lld", (long long)json_integer_value(value));
		break;
	case JSON_REAL:
		fprintf(out, "%g", json_real_value(value));
		break;
	case JSON_TRUE:
	case JSON_FALSE:
		fputs(json_is_true(value) ? "true" : "false", out);
		break;
	case JSON_NULL:
		fputs("<no value>", out);
		break;
	case JSON_ARRAY:
		fputc('[', out);
		json_array_foreach (value, i, item) {
			fputs(between, out);
			template_print(item, out);
			between = " ";
		}
		fputc(']', out);
		break;
	case JSON_OBJECT:
		fputs("map[", out);
		json_object_foreach ((json_t *)value, name, item) {
			fprintf(out, "%s%s:", between, name);
			template_print(item, out);
			between = " ";
		}
		fputc(']', out);
	}
}

bool template_truth(const json_t *value)
{
	if (json_is_string(value))
		return json_string_length(value);
	if (json_is_array(value))
		return json_array_size(value);
	if (json_is_object(value))
		return json_object_size(value);
	return json_is_number(value) ? json_number_value(value) != 0 : json_is_true(value);
}

char *template_json(const json_t *value)
{
	return json_dumps(value, JSON_COMPACT | JSON_ENCODE_ANY);
}

static const json_t *nth(const json_t *arguments, size_t index)
{
	return json_array_get(arguments, index);
}

static const char *text_of(const json_t *arguments, size_t index)
{
	return json_string_value(nth(arguments, index)) ?: "";
}

/* What a function writes becomes its value. */
static json_t *written(void (*write)(const json_t *arguments, FILE *out), const json_t *arguments)
{
	AUTO_FREE char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	if (!out)
		return NULL;
	write(arguments, out);
	fclose(out);
	return json_stringn(text, size);
}

static void write_json(const json_t *arguments, FILE *out)
{
	AUTO_FREE char *text = template_json(nth(arguments, 0));

	fputs(text ?: "", out);
}

static void write_join(const json_t *arguments, FILE *out)
{
	json_t *item;
	size_t i;

	json_array_foreach (nth(arguments, 0), i, item) {
		fputs(i ? text_of(arguments, 1) : "", out);
		template_print(item, out);
	}
}

static void write_lower(const json_t *arguments, FILE *out)
{
	for (const char *at = text_of(arguments, 0); *at; at++)
		fputc(tolower((unsigned char)*at), out);
}

static void write_upper(const json_t *arguments, FILE *out)
{
	for (const char *at = text_of(arguments, 0); *at; at++)
		fputc(toupper((unsigned char)*at), out);
}

static void write_title(const json_t *arguments, FILE *out)
{
	bool first = true;

	for (const char *at = text_of(arguments, 0); *at; at++) {
		fputc(first ? toupper((unsigned char)*at) : *at, out);
		first = isascii(*at) && !isalnum((unsigned char)*at) && *at != '_';
	}
}

static void write_truncate(const json_t *arguments, FILE *out)
{
	const json_int_t most = json_integer_value(nth(arguments, 1));

	fprintf(out, "%.*s", most < 0 || most > 1 << 20 ? 1 << 20 : (int)most,
		text_of(arguments, 0));
}

static void write_pad(const json_t *arguments, FILE *out)
{
	const int before = (int)(json_integer_value(nth(arguments, 1)) & 0xfff);
	const int after = (int)(json_integer_value(nth(arguments, 2)) & 0xfff);

	if (*text_of(arguments, 0))
		fprintf(out, "%*s%s%*s", before, "", text_of(arguments, 0), after, "");
}

static void write_print(const json_t *arguments, FILE *out)
{
	const json_t *item;
	size_t i;

	json_array_foreach (arguments, i, item) {
		if (i && !json_is_string(item) && !json_is_string(nth(arguments, i - 1)))
			fputc(' ', out);
		template_print(item, out);
	}
}

static void write_println(const json_t *arguments, FILE *out)
{
	const json_t *item;
	size_t i;

	json_array_foreach (arguments, i, item) {
		fputs(i ? " " : "", out);
		template_print(item, out);
	}
	fputc('\n', out);
}

static json_t *call_split(const json_t *arguments, struct error *error)
{
	const char *at = text_of(arguments, 0), *mark = text_of(arguments, 1), *next;
	json_t *parts = json_array();

	(void)error;
	while (*mark && (next = strstr(at, mark))) {
		json_array_append_new(parts, json_stringn(at, (size_t)(next - at)));
		at = next + strlen(mark);
	}
	json_array_append_new(parts, json_string(at));
	return parts;
}

static json_t *call_len(const json_t *arguments, struct error *error)
{
	const json_t *value = nth(arguments, 0);

	if (json_is_string(value))
		return json_integer((json_int_t)json_string_length(value));
	if (!json_is_array(value) && !json_is_object(value)) {
		error_set(error, -EINVAL, "template: :1: error calling len: len of nil pointer");
		return NULL;
	}
	return json_integer((json_int_t)(json_array_size(value) + json_object_size(value)));
}

static json_t *call_index(const json_t *arguments, struct error *error)
{
	const json_t *value = nth(arguments, 0);

	for (size_t i = 1; i < json_array_size(arguments); i++) {
		const json_t *key = nth(arguments, i);

		if (json_is_array(value) &&
		    (size_t)json_integer_value(key) >= json_array_size(value)) {
			error_set(
			    error, -EINVAL,
			    "template: :1: error calling index: reflect: slice index out of range");
			return NULL;
		}
		value = json_is_array(value)
			    ? json_array_get(value, (size_t)json_integer_value(key))
			    : json_object_get(value, json_string_value(key) ?: "");
	}
	return value ? json_incref((json_t *)value) : json_string("");
}

static json_t *call_slice(const json_t *arguments, struct error *error)
{
	const json_t *whole = nth(arguments, 0);
	const size_t length = json_string_length(whole) + json_array_size(whole);
	const size_t from = (size_t)json_integer_value(nth(arguments, 1));
	const size_t to =
	    nth(arguments, 2) ? (size_t)json_integer_value(nth(arguments, 2)) : length;
	json_t *part;

	if (from > to || to > length) {
		error_set(error, -EINVAL, "template: :1: error calling slice: index out of range");
		return NULL;
	}
	if (!json_is_array(whole))
		return json_stringn(text_of(arguments, 0) + from, to - from);
	part = json_array();
	for (size_t i = from; i < to; i++)
		json_array_append(part, json_array_get(whole, i));
	return part;
}

static json_t *call_and(const json_t *arguments, struct error *error)
{
	size_t i = 0;

	(void)error;
	while (i + 1 < json_array_size(arguments) && template_truth(nth(arguments, i)))
		i++;
	return json_incref((json_t *)nth(arguments, i));
}

static json_t *call_or(const json_t *arguments, struct error *error)
{
	size_t i = 0;

	(void)error;
	while (i + 1 < json_array_size(arguments) && !template_truth(nth(arguments, i)))
		i++;
	return json_incref((json_t *)nth(arguments, i));
}

static json_t *call_not(const json_t *arguments, struct error *error)
{
	(void)error;
	return json_boolean(!template_truth(nth(arguments, 0)));
}

/* The first with another. */
static int compare(const json_t *arguments, size_t other)
{
	const json_t *a = nth(arguments, 0), *b = nth(arguments, other);

	if (json_is_number(a) && json_is_number(b))
		return (json_number_value(a) > json_number_value(b)) -
		       (json_number_value(a) < json_number_value(b));
	if (json_is_string(a) && json_is_string(b))
		return strcmp(json_string_value(a), json_string_value(b));
	return !json_equal(a, b);
}

static json_t *call_eq(const json_t *arguments, struct error *error)
{
	(void)error;
	for (size_t i = 1; i < json_array_size(arguments); i++)
		if (compare(arguments, i) == 0)
			return json_true();
	return json_false();
}

static json_t *call_ne(const json_t *arguments, struct error *error)
{
	(void)error;
	return json_boolean(compare(arguments, 1) != 0);
}

static json_t *call_lt(const json_t *arguments, struct error *error)
{
	(void)error;
	return json_boolean(compare(arguments, 1) < 0);
}

static json_t *call_le(const json_t *arguments, struct error *error)
{
	(void)error;
	return json_boolean(compare(arguments, 1) <= 0);
}

static json_t *call_gt(const json_t *arguments, struct error *error)
{
	(void)error;
	return json_boolean(compare(arguments, 1) > 0);
}

static json_t *call_ge(const json_t *arguments, struct error *error)
{
	(void)error;
	return json_boolean(compare(arguments, 1) >= 0);
}

static const struct function {
	const char *name;
	bool text;
	void (*write)(const json_t *arguments, FILE *out);
	json_t *(*call)(const json_t *arguments, struct error *error);
} functions[] = {
    {"json", true, write_json, NULL},
    {"join", true, write_join, NULL},
    {"lower", true, write_lower, NULL},
    {"upper", true, write_upper, NULL},
    {"title", true, write_title, NULL},
    {"truncate", true, write_truncate, NULL},
    {"pad", true, write_pad, NULL},
    {"split", true, NULL, call_split},
    {"print", false, write_print, NULL},
    {"println", false, write_println, NULL},
    {"printf", false, template_printf, NULL},
    {"len", false, NULL, call_len},
    {"index", false, NULL, call_index},
    {"slice", false, NULL, call_slice},
    {"and", false, NULL, call_and},
    {"or", false, NULL, call_or},
    {"not", false, NULL, call_not},
    {"eq", false, NULL, call_eq},
    {"ne", false, NULL, call_ne},
    {"lt", false, NULL, call_lt},
    {"le", false, NULL, call_le},
    {"gt", false, NULL, call_gt},
    {"ge", false, NULL, call_ge},
};

static const struct function *find(const char *name, size_t length)
{
	for (size_t i = 0; i < sizeof(functions) / sizeof(functions[0]); i++)
		if (strlen(functions[i].name) == length && !memcmp(functions[i].name, name, length))
			return &functions[i];
	return NULL;
}

bool template_function_known(const char *name, size_t length)
{
	return find(name, length);
}

bool template_function_is_text(const char *name, size_t length)
{
	const struct function *function = find(name, length);

	return function && function->text;
}

json_t *template_function_call(const char *name, size_t length, const json_t *arguments,
			       struct error *error)
{
	const struct function *function = find(name, length);

	if (!json_array_size(arguments) && function->call) {
		error_set(error, -EINVAL, "template: :1: wrong number of args for %s",
			  function->name);
		return NULL;
	}
	return function->call ? function->call(arguments, error)
			      : written(function->write, arguments);
}
