/* SPDX-License-Identifier: BSD-2-Clause */
/* Expressions of templates: fields, variables, literals, calls and pipes. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "control/base/template/walk.h"

/* Each dialect begins its messages as Docker does. */
int walk_refuse(struct walk *w, const char *format, ...)
{
	char reason[sizeof(w->error->message)];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(reason, sizeof(reason), format, arguments);
	va_end(arguments);
	return error_set(w->error, -EINVAL, "%s %s", is_service(w) ? "template:" : "template parsing error: template: :1:", reason);
}

/* Says which of a chain's fields is not there; the column is that of the chain's last one. */
static void refuse_field(struct walk *w, const json_t *of, const char *chain, const char *field, size_t length)
{
	const char *end = chain, *last = chain;

	while (*end == '.' && name_length(end + 1)) {
		last = end;
		end += 1 + name_length(end + 1);
	}
	if (!is_service(w))
		error_set(w->error, -EINVAL,
			  "template parsing error: template: :1:%d: executing \"\" at <%.*s>: map has no "
			  "entry for key \"%.*s\"",
			  (int)(last - w->text), (int)(end - chain), chain, (int)length, field);
	else if (template_is_map(of))
		walk_refuse(w, "map has no entry for key \"%.*s\"", (int)length, field);
	else
		walk_refuse(w, "can't evaluate field %.*s", (int)(end - chain), chain);
}

static size_t key_length(const struct walk *w, const json_t *of, const char *at)
{
	size_t length = name_length(at);

	while (is_service(w) && template_is_map(of) && at[length] == '.')
		length += 1 + name_length(at + length + 1);
	return length;
}

/* .A.B.C behind a value; takes the value over. */
static json_t *follow(struct walk *w, json_t *value, bool silent)
{
	const char *chain = w->at;

	while (*w->at == '.' && name_length(w->at + 1)) {
		const size_t length = key_length(w, value, w->at + 1);
		json_t *member = json_object_getn(value, w->at + 1, length);

		if (!member && !silent) {
			refuse_field(w, value, chain, w->at + 1, length);
			json_decref(value);
			return NULL;
		}
		json_incref(member);
		json_decref(value);
		value = member ?: json_null();
		w->at += 1 + length;
	}
	return value;
}

struct variable *walk_find_variable(const struct walk *w, const char *name, size_t length)
{
	struct variable *at = w->variables;

	while (at && (at->length != length || memcmp(at->name, name, length) != 0))
		at = at->next;
	return at;
}

int walk_refuse_variable(struct walk *w, const char *name, size_t length)
{
	return walk_refuse(w, "undefined variable \"$%.*s\"", (int)length, name);
}

static json_t *variable(struct walk *w, bool silent)
{
	const char *name = w->at + 1;
	const size_t length = name_length(name);
	const struct variable *found = walk_find_variable(w, name, length);

	w->at += 1 + length;
	if (!length)
		return follow(w, json_incref((json_t *)w->root), silent);
	if (found || (silent && w->options->lenient))
		return follow(w, found ? json_incref(found->value) : json_null(), silent);
	walk_refuse_variable(w, name, length);
	return NULL;
}

/* "..." with escapes, or `...` without. */
static json_t *quoted(struct walk *w, bool silent)
{
	static const char letters[] = "ntr\\\"", bytes[] = "\n\t\r\\\"";
	const bool is_picky = is_service(w) && !(silent && w->options->lenient);
	const char quote = *w->at++;
	AUTO_FREE char *text = NULL;
	bool has_unknown_escape = false;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	if (!out)
		return NULL;
	for (; *w->at && *w->at != quote; w->at++) {
		const bool is_escape = *w->at == '\\' && quote == '"' && w->at[1];
		const char *known = is_escape ? strchr(letters, *++w->at) : NULL;

		has_unknown_escape |= is_escape && !known;
		fputc(known ? bytes[known - letters] : *w->at, out);
	}
	if (fclose(out))
		return NULL;
	if (!*w->at || (has_unknown_escape && is_picky)) {
		walk_refuse(w, *w->at ? "unknown escape sequence" : "unterminated quoted string");
		return NULL;
	}
	w->at++;
	return json_stringn_nocheck(text, size);
}

static json_t *number(struct walk *w)
{
	const char *start = w->at;
	char *integer_end, *end;
	const long long integer = strtoll(start, &integer_end, 10);
	const double real = strtod(start, &end);

	w->at = end;
	if (end == integer_end)
		return json_integer(integer);
	if (!(real > -0x1p63 && real < 0x1p63)) {
		walk_refuse(w, "number out of range: %.*s", (int)(end - start), start);
		return NULL;
	}
	return memchr(start, '.', (size_t)(end - start)) ? json_real(real) : json_integer((json_int_t)real);
}

static bool is_boolean(const char *at)
{
	const size_t length = name_length(at);

	return (length == 4 && !memcmp(at, "true", 4)) || (length == 5 && !memcmp(at, "false", 5));
}

/* One operand; NULL with an error if there is none. */
static json_t *operand(struct walk *w, const json_t *dot, bool silent)
{
	json_t *value;

	if (*w->at == '.') {
		if (name_length(w->at + 1))
			return follow(w, json_incref((json_t *)dot), silent);
		w->at++;
		return json_incref((json_t *)dot);
	}
	if (is_boolean(w->at)) {
		value = json_boolean(*w->at == 't');
		w->at += name_length(w->at);
		return value;
	}
	if (*w->at == '$')
		return variable(w, silent);
	if (*w->at == '"' || *w->at == '`')
		return quoted(w, silent);
	if (isdigit((unsigned char)*w->at) || (*w->at == '-' && isdigit((unsigned char)w->at[1])))
		return number(w);
	if (*w->at == '(') {
		w->at++;
		value = walk_pipeline(w, dot, silent);
		if (value && *w->at != ')') {
			json_decref(value);
			walk_refuse(w, "unclosed left paren");
			return NULL;
		}
		if (!value)
			return NULL;
		w->at++;
		return follow(w, value, silent);
	}
	walk_refuse(w, "unexpected %.1s", w->at);
	return NULL;
}

/* Approximates the memory of a function's result. */
static size_t size_of(const json_t *value)
{
	size_t size = json_string_length(value);

	for (size_t i = 0; i < json_array_size(value); i++)
		size += 64 + json_string_length(json_array_get(value, i));
	return size;
}

static json_t *call(struct walk *w, const char *name, size_t length, const json_t *arguments, bool silent)
{
	const struct template_options *options = w->options;
	const struct template_function *function =
	    template_function_find(options->functions, options->function_count, name, length);
	const size_t count = json_array_size(arguments);
	json_t *value;

	if (silent && options->lenient)
		return json_null();
	if (!function) {
		walk_refuse(w, "function \"%.*s\" not defined", (int)length, name);
		return NULL;
	}
	if (count < function->least || count > function->most) {
		walk_refuse(w, "wrong number of args for %s: got %zu", function->name, count);
		return NULL;
	}
	if (silent)
		return json_null();
	if (options->headers && function->text)
		return json_incref(json_array_get(arguments, count - 1));
	value = template_function_call(function, &(struct template_call){arguments, options->context, w->error});
	/* index, and, or and the like return a value that exists already. */
	if (value && value->refcount == 1)
		w->result_bytes += size_of(value);
	if (w->result_bytes <= TEMPLATE_RESULT_BYTES_MAX)
		return value;
	json_decref(value);
	walk_refuse(w, "the results of functions are too long");
	return NULL;
}

/* FUNCTION ARGUMENT..., or one operand; piped (may be NULL; taken over) is the last argument. */
static json_t *command(struct walk *w, const json_t *dot, json_t *piped, bool silent)
{
	AUTO_JSON json_t *arguments = json_array(), *last = piped;
	const size_t length = name_length(w->at);
	const char *name = w->at;
	json_t *value;

	if (isdigit((unsigned char)*name) || !length || is_boolean(name)) {
		value = operand(w, dot, silent);
		skip_blanks(w);
		if (value && *w->at == '"' && !is_service(w)) {
			/* .Label "name" is the one method that takes something. */
			AUTO_JSON json_t *labels = value, *label = quoted(w, silent);

			if (!label)
				return NULL;
			value = json_object_get(labels, json_string_value(label));
			return value ? json_incref(value) : json_string("");
		}
		if (value && (last || (*w->at && !strchr("|})-", *w->at)))) {
			json_decref(value);
			walk_refuse(w, "can't give argument to non-function %.*s", (int)(w->at - name), name);
			return NULL;
		}
		return value;
	}
	w->at += length;
	for (skip_blanks(w); *w->at && !strchr("|)}", *w->at) && strncmp(w->at, "-}}", 3); skip_blanks(w)) {
		value = operand(w, dot, silent);
		if (!value || json_array_append_new(arguments, value))
			return NULL;
	}
	if (last && json_array_append(arguments, last))
		return NULL;
	return call(w, name, length, arguments, silent);
}

json_t *walk_pipeline(struct walk *w, const json_t *dot, bool silent)
{
	json_t *value = NULL;

	if (++w->pipelines > TEMPLATE_PIPELINES_MAX) {
		walk_refuse(w, "too many nested parentheses");
		return NULL;
	}
	do {
		w->at += value != NULL; /* the | */
		skip_blanks(w);
		value = command(w, dot, value, silent);
		skip_blanks(w);
	} while (value && *w->at == '|');
	w->pipelines--;
	return value;
}
