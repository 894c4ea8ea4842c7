// SPDX-License-Identifier: BSD-2-Clause
#include "control/base/template/functions.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "control/base/template/printf.h"

/* Not valid UTF-8, so no parsed JSON has this key. */
#define STRUCT_MARK "\xff"

json_t *template_struct(json_t *object)
{
	if (json_object_set_new_nocheck(object, STRUCT_MARK, json_null()) == 0)
		return object;
	json_decref(object);
	return NULL;
}

bool template_is_map(const json_t *value)
{
	return json_is_object(value) && !json_object_get(value, STRUCT_MARK);
}

static void print_object(const json_t *object, FILE *out)
{
	const bool is_map = template_is_map(object);
	const char *name, *between = "";
	json_t *item;

	fputs(is_map ? "map[" : "{", out);
	json_object_foreach ((json_t *)object, name, item) {
		if (strcmp(name, STRUCT_MARK) == 0)
			continue;
		fputs(between, out);
		if (is_map)
			fprintf(out, "%s:", name);
		template_print(item, out);
		between = " ";
	}
	fputc(is_map ? ']' : '}', out);
}

void template_print(const json_t *value, FILE *out)
{
	const char *between = "";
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
		print_object(value, out);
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

static const json_t *nth(const json_t *arguments, size_t index)
{
	return json_array_get(arguments, index);
}

static const char *text_of(const json_t *arguments, size_t index)
{
	return json_string_value(nth(arguments, index)) ?: "";
}

/* Accepts digits in a string too, because .Task.Slot is one. */
static json_int_t integer_of(const json_t *arguments, size_t index)
{
	const json_t *value = nth(arguments, index);

	return json_is_string(value) ? strtoll(json_string_value(value), NULL, 10)
				     : json_integer_value(value);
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
	return fclose(out) ? NULL : json_stringn_nocheck(text, size); /* a secret may be binary */
}

static void unmark_structs(json_t *value)
{
	const char *name;
	json_t *item;

	if (json_object_del(value, STRUCT_MARK) == 0)
		json_object_foreach (value, name, item)
			unmark_structs(item);
}

static void write_json(const json_t *arguments, FILE *out)
{
	AUTO_JSON json_t *copy = json_deep_copy(nth(arguments, 0));
	AUTO_FREE char *text = NULL;

	unmark_structs(copy);
	text = json_dumps(copy, JSON_COMPACT | JSON_ENCODE_ANY);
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

static json_t *call_split(const struct template_call *call)
{
	const char *at = text_of(call->arguments, 0), *mark = text_of(call->arguments, 1), *next;
	json_t *parts = json_array();

	while (*mark && (next = strstr(at, mark))) {
		if (json_array_size(parts) == TEMPLATE_SPLIT_PARTS_MAX - 1) {
			json_decref(parts);
			error_set(call->error, -EINVAL,
				  "template: :1: error calling split: too many parts");
			return NULL;
		}
		json_array_append_new(parts, json_stringn_nocheck(at, (size_t)(next - at)));
		at = next + strlen(mark);
	}
	json_array_append_new(parts, json_string_nocheck(at));
	return parts;
}

static json_t *call_len(const struct template_call *call)
{
	const json_t *value = nth(call->arguments, 0);

	if (json_is_string(value))
		return json_integer((json_int_t)json_string_length(value));
	if (!json_is_array(value) && !template_is_map(value)) {
		error_set(call->error, -EINVAL,
			  "template: :1: error calling len: len of nil pointer");
		return NULL;
	}
	return json_integer((json_int_t)(json_array_size(value) + json_object_size(value)));
}

static json_t *call_index(const struct template_call *call)
{
	const json_t *value = nth(call->arguments, 0);

	for (size_t i = 1; i < json_array_size(call->arguments); i++) {
		const json_t *key = nth(call->arguments, i);

		if (json_is_array(value) &&
		    (size_t)json_integer_value(key) >= json_array_size(value)) {
			error_set(
			    call->error, -EINVAL,
			    "template: :1: error calling index: reflect: slice index out of range");
			return NULL;
		}
		value = json_is_array(value)
			    ? json_array_get(value, (size_t)json_integer_value(key))
			    : json_object_get(value, json_string_value(key) ?: "");
	}
	return value ? json_incref((json_t *)value) : json_string("");
}

static json_t *call_slice(const struct template_call *call)
{
	const json_t *whole = nth(call->arguments, 0);
	const size_t length = json_string_length(whole) + json_array_size(whole);
	const size_t from = (size_t)integer_of(call->arguments, 1);
	const size_t to = nth(call->arguments, 2) ? (size_t)integer_of(call->arguments, 2) : length;
	json_t *part;

	if (from > to || to > length) {
		error_set(call->error, -EINVAL,
			  "template: :1: error calling slice: index out of range");
		return NULL;
	}
	if (!json_is_array(whole))
		return json_stringn_nocheck(text_of(call->arguments, 0) + from, to - from);
	part = json_array();
	for (size_t i = from; i < to; i++)
		json_array_append(part, json_array_get(whole, i));
	return part;
}

static json_t *call_and(const struct template_call *call)
{
	size_t i = 0;

	while (i + 1 < json_array_size(call->arguments) && template_truth(nth(call->arguments, i)))
		i++;
	return json_incref((json_t *)nth(call->arguments, i));
}

static json_t *call_or(const struct template_call *call)
{
	size_t i = 0;

	while (i + 1 < json_array_size(call->arguments) && !template_truth(nth(call->arguments, i)))
		i++;
	return json_incref((json_t *)nth(call->arguments, i));
}

static json_t *call_not(const struct template_call *call)
{
	return json_boolean(!template_truth(nth(call->arguments, 0)));
}

static int order_numbers(const json_t *a, const json_t *b)
{
	if (json_is_integer(a) && json_is_integer(b))
		return (json_integer_value(a) > json_integer_value(b)) -
		       (json_integer_value(a) < json_integer_value(b));
	return (json_number_value(a) > json_number_value(b)) -
	       (json_number_value(a) < json_number_value(b));
}

/* Compares the first argument with another. */
static bool is_equal(const json_t *arguments, size_t other)
{
	const json_t *a = nth(arguments, 0), *b = nth(arguments, other);

	return json_is_number(a) && json_is_number(b) ? order_numbers(a, b) == 0 : json_equal(a, b);
}

/* Orders two arguments. Unless both are numbers their texts decide, so that `gt .Task.Slot 1`
 * has a meaning. */
static int order(const json_t *arguments)
{
	AUTO_JSON json_t *texts = NULL;

	if (json_is_number(nth(arguments, 0)) && json_is_number(nth(arguments, 1)))
		return order_numbers(nth(arguments, 0), nth(arguments, 1));
	texts = json_pack("[o o]", written(template_print, nth(arguments, 0)),
			  written(template_print, nth(arguments, 1)));
	return strcmp(text_of(texts, 0), text_of(texts, 1));
}

static json_t *call_eq(const struct template_call *call)
{
	for (size_t i = 1; i < json_array_size(call->arguments); i++)
		if (is_equal(call->arguments, i))
			return json_true();
	return json_false();
}

static json_t *call_ne(const struct template_call *call)
{
	return json_boolean(!is_equal(call->arguments, 1));
}

static json_t *call_lt(const struct template_call *call)
{
	return json_boolean(order(call->arguments) < 0);
}

static json_t *call_le(const struct template_call *call)
{
	return json_boolean(order(call->arguments) <= 0);
}

static json_t *call_gt(const struct template_call *call)
{
	return json_boolean(order(call->arguments) > 0);
}

static json_t *call_ge(const struct template_call *call)
{
	return json_boolean(order(call->arguments) >= 0);
}

static const struct template_function built_in[] = {
    {"json", 1, 1, true, write_json, NULL},
    {"join", 2, 2, true, write_join, NULL},
    {"lower", 1, 1, true, write_lower, NULL},
    {"upper", 1, 1, true, write_upper, NULL},
    {"title", 1, 1, true, write_title, NULL},
    {"truncate", 2, 2, true, write_truncate, NULL},
    {"pad", 3, 3, true, write_pad, NULL},
    {"split", 2, 2, true, NULL, call_split},
    {"print", 0, TEMPLATE_ARGUMENTS_MAX, false, write_print, NULL},
    {"println", 0, TEMPLATE_ARGUMENTS_MAX, false, write_println, NULL},
    {"printf", 1, TEMPLATE_ARGUMENTS_MAX, false, template_printf, NULL},
    {"len", 1, 1, false, NULL, call_len},
    {"index", 1, TEMPLATE_ARGUMENTS_MAX, false, NULL, call_index},
    {"slice", 1, 3, false, NULL, call_slice},
    {"and", 1, TEMPLATE_ARGUMENTS_MAX, false, NULL, call_and},
    {"or", 1, TEMPLATE_ARGUMENTS_MAX, false, NULL, call_or},
    {"not", 1, 1, false, NULL, call_not},
    {"eq", 2, TEMPLATE_ARGUMENTS_MAX, false, NULL, call_eq},
    {"ne", 2, 2, false, NULL, call_ne},
    {"lt", 2, 2, false, NULL, call_lt},
    {"le", 2, 2, false, NULL, call_le},
    {"gt", 2, 2, false, NULL, call_gt},
    {"ge", 2, 2, false, NULL, call_ge},
};

static const struct template_function *find(const struct template_function *functions, size_t count,
					    const char *name, size_t length)
{
	for (size_t i = 0; i < count; i++)
		if (strlen(functions[i].name) == length && !memcmp(functions[i].name, name, length))
			return &functions[i];
	return NULL;
}

const struct template_function *template_function_find(const struct template_function *own,
						       size_t count, const char *name,
						       size_t length)
{
	return find(own, count, name, length)
		   ?: find(built_in, sizeof(built_in) / sizeof(built_in[0]), name, length);
}

json_t *template_function_call(const struct template_function *function,
			       const struct template_call *call)
{
	return function->call ? function->call(call) : written(function->write, call->arguments);
}
