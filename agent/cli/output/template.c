// SPDX-License-Identifier: BSD-2-Clause
/*
 * There is no tree: a template is walked from its beginning, and what is not to be seen is walked
 * silently. A loop walks its body once for each item.
 */
#include "agent/cli/output/template.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/json_auto.h"
#include "agent/cli/output/template_functions.h"

enum { DEPTH_MAX = 32, VARIABLES_MAX = 32, ARGUMENTS_MAX = 16 };

struct walk {
	const char *text, *at; /* the template, and where in it */
	const json_t *root;
	struct {
		char name[32];
		json_t *value; /* owned */
	} variables[VARIABLES_MAX];
	int variable_count, depth;
	bool headers;
	FILE *out;
	struct error *error;
};

static json_t *pipeline(struct walk *w, const json_t *dot, bool silent);
static int walk_until(struct walk *w, const json_t *dot, bool silent, const char *ends,
		      char *ended);

static int refuse(struct walk *w, const char *what, const char *about, size_t length)
{
	return error_set(w->error, -EINVAL, "template parsing error: template: :1: %s%.*s", what,
			 (int)length, about);
}

static void skip_blanks(struct walk *w)
{
	while (isspace((unsigned char)*w->at))
		w->at++;
}

static size_t name_length(const char *at)
{
	size_t length = 0;

	while (isalnum((unsigned char)at[length]) || at[length] == '_')
		length++;
	return length;
}

/* Says which of a chain's fields is not there; the column is that of the chain's last one. */
static void refuse_field(struct walk *w, const char *chain, const char *field, size_t length)
{
	const char *end = chain, *last = chain;

	while (*end == '.' && name_length(end + 1)) {
		last = end;
		end += 1 + name_length(end + 1);
	}
	error_set(w->error, -EINVAL,
		  "template parsing error: template: :1:%d: executing \"\" at <%.*s>: map has no "
		  "entry for key \"%.*s\"",
		  (int)(last - w->text), (int)(end - chain), chain, (int)length, field);
}

/* .A.B.C behind a value; takes the value over. */
static json_t *follow(struct walk *w, json_t *value, bool silent)
{
	const char *chain = w->at;

	while (*w->at == '.' && name_length(w->at + 1)) {
		const size_t length = name_length(w->at + 1);
		json_t *member = json_object_getn(value, w->at + 1, length);

		if (!member && !silent) {
			refuse_field(w, chain, w->at + 1, length);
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

static json_t *variable(struct walk *w, bool silent)
{
	const size_t length = name_length(w->at + 1);

	if (!length) {
		w->at++;
		return follow(w, json_incref((json_t *)w->root), silent);
	}
	for (int i = w->variable_count - 1; i >= 0; i--)
		if (strlen(w->variables[i].name) == length &&
		    !memcmp(w->variables[i].name, w->at + 1, length)) {
			w->at += 1 + length;
			return follow(w, json_incref(w->variables[i].value), silent);
		}
	refuse(w, "undefined variable ", w->at, length + 1);
	return NULL;
}

static json_t *quoted(struct walk *w)
{
	const char quote = *w->at++;
	char *text = NULL;
	size_t size;
	json_t *value;
	FILE *out = open_memstream(&text, &size);

	for (; *w->at && *w->at != quote; w->at++) {
		if (*w->at == '\\' && quote == '"' && w->at[1]) {
			w->at++;
			fputc(*w->at == 'n' ? '\n' : *w->at == 't' ? '\t' : *w->at, out);
		} else {
			fputc(*w->at, out);
		}
	}
	fclose(out);
	value = *w->at ? json_string(text) : NULL;
	free(text);
	if (!value)
		refuse(w, "unterminated quoted string", "", 0);
	else
		w->at++;
	return value;
}

static json_t *number(struct walk *w)
{
	char *end;
	const double real = strtod(w->at, &end);
	json_t *value = memchr(w->at, '.', (size_t)(end - w->at)) ? json_real(real)
								  : json_integer((json_int_t)real);

	w->at = end;
	return value;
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
		return quoted(w);
	if (isdigit((unsigned char)*w->at) || (*w->at == '-' && isdigit((unsigned char)w->at[1])))
		return number(w);
	if (*w->at == '(') {
		w->at++;
		value = pipeline(w, dot, silent);
		if (value && *w->at != ')') {
			json_decref(value);
			refuse(w, "unclosed left paren", "", 0);
			return NULL;
		}
		w->at++;
		return value ? follow(w, value, silent) : NULL;
	}
	refuse(w, "unexpected ", w->at, *w->at ? 1 : 0);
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
		if (value && *w->at == '"') {
			/* .Label "name" is the one method that takes something. */
			AUTO_JSON json_t *labels = value, *label = quoted(w);

			value = json_object_get(labels, json_string_value(label) ?: "");
			return value ? json_incref(value) : json_string("");
		}
		if (value && (last || (*w->at && !strchr("|})-", *w->at)))) {
			json_decref(value);
			refuse(w, "can't give argument to non-function ", name,
			       (size_t)(w->at - name));
			return NULL;
		}
		return value;
	}
	w->at += length;
	for (skip_blanks(w); *w->at && !strchr("|)}", *w->at) && strncmp(w->at, "-}}", 3);
	     skip_blanks(w)) {
		value = operand(w, dot, silent);
		if (!value || json_array_append_new(arguments, value) ||
		    json_array_size(arguments) > ARGUMENTS_MAX)
			return NULL;
	}
	if (last)
		json_array_append(arguments, last);
	if (!template_function_known(name, length)) {
		error_set(w->error, -EINVAL,
			  "template parsing error: template: :1: function \"%.*s\" not defined",
			  (int)length, name);
		return NULL;
	}
	if (w->headers && template_function_is_text(name, length))
		return json_incref(json_array_get(arguments, json_array_size(arguments) - 1));
	return silent ? json_null() : template_function_call(name, length, arguments, w->error);
}

static json_t *pipeline(struct walk *w, const json_t *dot, bool silent)
{
	json_t *value = NULL;

	if (++w->depth > DEPTH_MAX) {
		refuse(w, "too deep", "", 0);
		return NULL;
	}
	do {
		w->at += *w->at == '|';
		skip_blanks(w);
		value = command(w, dot, value, silent);
		skip_blanks(w);
	} while (value && *w->at == '|');
	w->depth--;
	return value;
}

static int set_variable(struct walk *w, const char *name, size_t length, json_t *value)
{
	if (w->variable_count == VARIABLES_MAX || length >= sizeof(w->variables[0].name)) {
		json_decref(value);
		return refuse(w, "too many variables", "", 0);
	}
	memcpy(w->variables[w->variable_count].name, name, length);
	w->variables[w->variable_count].name[length] = 0;
	w->variables[w->variable_count++].value = value;
	return 0;
}

static void forget_variables(struct walk *w, int count)
{
	while (w->variable_count > count)
		json_decref(w->variables[--w->variable_count].value);
}

/* The end of an action, "}}" or " -}}". */
static int close_action(struct walk *w)
{
	bool trim;

	skip_blanks(w);
	trim = *w->at == '-';
	if (strncmp(w->at + trim, "}}", 2))
		return refuse(w, *w->at ? "unexpected " : "unclosed action", w->at, *w->at ? 1 : 0);
	w->at += 2 + trim;
	if (trim)
		skip_blanks(w);
	return 0;
}

/* $a := or $k, $v := before a pipeline; how many there are. */
static int declared(struct walk *w, const char *names[2], size_t lengths[2])
{
	const char *start = w->at;
	int count = 0;

	while (*w->at == '$' && count < 2) {
		names[count] = w->at + 1;
		lengths[count] = name_length(w->at + 1);
		w->at += 1 + lengths[count++];
		skip_blanks(w);
		if (*w->at != ',')
			break;
		w->at++;
		skip_blanks(w);
	}
	if (count && !strncmp(w->at, ":=", 2)) {
		w->at += 2;
		return count;
	}
	w->at = start;
	return 0;
}

/* if and with: up to the matching end. `silent` branches are walked all the same. */
static int branch(struct walk *w, const json_t *dot, bool silent, bool with)
{
	const int variables = w->variable_count;
	const char *names[2];
	size_t lengths[2];
	bool done = silent;
	char ended = 'i';
	int code = 0;

	while (!code && ended == 'i') {
		const int count = declared(w, names, lengths);
		AUTO_JSON json_t *value = pipeline(w, dot, done);
		const bool take = value && !done && template_truth(value);

		code = value ? 0 : -EINVAL;
		if (!code && count)
			code = set_variable(w, names[0], lengths[0], json_incref(value));
		code = code ?: close_action(w) ?: walk_until(w, with && take ? value : dot, !take, "ie", &ended);
		done |= take;
	}
	if (!code && ended == 'e')
		code = walk_until(w, dot, done, "", &ended);
	forget_variables(w, variables);
	return code;
}

static int one_round(struct walk *w, const char *const names[2], const size_t lengths[2], int count,
		     json_t *key, const json_t *item, const char *body, char *ended)
{
	const int variables = w->variable_count;
	int code = 0;

	w->at = body;
	if (count == 2)
		code = set_variable(w, names[0], lengths[0], key);
	else
		json_decref(key);
	if (!code && count)
		code = set_variable(w, names[count - 1], lengths[count - 1],
				    json_incref((json_t *)item));
	code = code ?: walk_until(w, item, false, "e", ended);
	forget_variables(w, variables);
	return code;
}

static int loop(struct walk *w, const json_t *dot, bool silent)
{
	const char *names[2], *body, *key;
	size_t lengths[2], index;
	const int count = declared(w, names, lengths);
	AUTO_JSON json_t *items = pipeline(w, dot, silent);
	int code = items ? close_action(w) : -EINVAL, rounds = 0;
	const int variables = w->variable_count;
	char ended = 0;
	json_t *item;

	body = w->at;
	for (index = 0; !code && !silent && index < json_array_size(items); index++, rounds++)
		code = one_round(w, names, lengths, count, json_integer((json_int_t)index),
				 json_array_get(items, index), body, &ended);
	if (json_is_object(items) && !silent)
		for (void *at = json_object_iter(items); !code && at;
		     at = json_object_iter_next(items, at), rounds++) {
			key = json_object_iter_key(at);
			item = json_object_iter_value(at);
			code = one_round(w, names, lengths, count, json_string(key), item, body,
					 &ended);
		}
	if (!code && !rounds) {
		for (int i = 0; i < count && !code; i++)
			code = set_variable(w, names[i], lengths[i], json_null());
		code = code ?: walk_until(w, dot, true, "e", &ended);
	}
	if (!code && ended == 'e')
		code = walk_until(w, dot, silent || rounds, "", &ended);
	forget_variables(w, variables);
	return code;
}

static bool keyword(struct walk *w, const char *word)
{
	const size_t length = strlen(word);

	if (strncmp(w->at, word, length) || name_length(w->at) != length)
		return false;
	w->at += length;
	skip_blanks(w);
	return true;
}

static int show(struct walk *w, const json_t *dot, bool silent)
{
	const char *names[2];
	size_t lengths[2];
	const int count = declared(w, names, lengths);
	json_t *value = pipeline(w, dot, silent);

	if (!value)
		return -EINVAL;
	if (count)
		return set_variable(w, names[0], lengths[0], value);
	if (!silent)
		template_print(value, w->out);
	json_decref(value);
	return 0;
}

/* What stands between two braces; *ended is set by what ends a block: 'i' else if, 'e' else, '.'
 * end. */
static int action(struct walk *w, const json_t *dot, bool silent, char *ended)
{
	int code;

	skip_blanks(w);
	if (!strncmp(w->at, "/*", 2)) {
		const char *end = strstr(w->at, "*/");

		if (!end)
			return refuse(w, "unclosed comment", "", 0);
		w->at = end + 2;
		return close_action(w);
	}
	if (keyword(w, "end")) {
		*ended = '.';
		return close_action(w);
	}
	if (keyword(w, "else")) {
		*ended = keyword(w, "if") ? 'i' : 'e';
		return *ended == 'i' ? 0 : close_action(w);
	}
	if (keyword(w, "if"))
		return branch(w, dot, silent, false);
	if (keyword(w, "with"))
		return branch(w, dot, silent, true);
	if (keyword(w, "range"))
		return loop(w, dot, silent);
	code = show(w, dot, silent);
	return code ?: close_action(w);
}

/* Up to an end, or an else of the kinds in `ends`; the template's own end if ended is NULL. */
static int walk_until(struct walk *w, const json_t *dot, bool silent, const char *ends, char *ended)
{
	char found = 0;
	int code = 0;

	if (++w->depth > DEPTH_MAX)
		return refuse(w, "too deep", "", 0);
	while (!code && !found && *w->at) {
		const char *open = strstr(w->at, "{{");
		size_t length = open ? (size_t)(open - w->at) : strlen(w->at);
		const char *text = w->at;

		w->at += length + (open ? 2 : 0);
		if (open && *w->at == '-' && isspace((unsigned char)w->at[1])) {
			w->at++;
			while (length && isspace((unsigned char)text[length - 1]))
				length--;
		}
		if (!silent)
			fwrite(text, 1, length, w->out);
		if (open)
			code = action(w, dot, silent, &found);
	}
	w->depth--;
	if (code)
		return code;
	if (!ended)
		return found
			   ? refuse(w, found == '.' ? "unexpected {{end}}" : "unexpected {{else}}",
				    "", 0)
			   : 0;
	if (!found)
		return refuse(w, "unexpected EOF", "", 0);
	if (found != '.' && !strchr(ends, found))
		return refuse(w, "unexpected {{else}}", "", 0);
	*ended = found;
	return 0;
}

int template_write(const char *text, const json_t *data, bool headers, FILE *out,
		   struct error *error)
{
	struct walk w = {
	    .text = text, .at = text, .root = data, .headers = headers, .out = out, .error = error};
	const int code = walk_until(&w, data, false, "", NULL);

	forget_variables(&w, 0);
	return code;
}
