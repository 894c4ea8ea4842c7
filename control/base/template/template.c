// SPDX-License-Identifier: BSD-2-Clause
/*
 * There is no tree: a template is walked from its beginning, and what is not to be seen is walked
 * silently. A loop walks its body once for each item.
 */
#include "control/base/template/template.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "control/base/template/walk.h"

/* "$a :=", "$a =" or "$k, $v :=" before a pipeline. */
struct declaration {
	const char *names[2];
	size_t lengths[2];
	int count;
	bool assigns;
};

static int walk_until(struct walk *w, const json_t *dot, bool silent, const char *ends, char *ended);

static int put(struct walk *w, const char *text, size_t size)
{
	w->output_bytes += size;
	if (w->output_bytes > TEMPLATE_OUTPUT_BYTES_MAX)
		return walk_refuse(w, "the output is too long");
	fwrite(text, 1, size, w->out);
	return 0;
}

static int put_value(struct walk *w, const json_t *value)
{
	AUTO_FREE char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	if (!out)
		return -ENOMEM;
	template_print(value, out);
	return fclose(out) ? -ENOMEM : put(w, text, size);
}

/* The pipeline of an action. */
static json_t *evaluate(struct walk *w, const json_t *dot, bool silent)
{
	const int most = is_service(w) ? TEMPLATE_SERVICE_REPEATS_MAX : TEMPLATE_FORMAT_REPEATS_MAX;

	if (w->ranges && !(silent && w->options->lenient) && ++w->repeats > most) {
		walk_refuse(w, "more than %d actions in ranges", most);
		return NULL;
	}
	return walk_pipeline(w, dot, silent);
}

static int declare(struct walk *w, const struct declaration *names, int index, const json_t *value)
{
	struct variable *added = value ? malloc(sizeof(*added)) : NULL;

	if (!added)
		return -ENOMEM;
	*added = (struct variable){w->variables, names->names[index], names->lengths[index], json_incref((json_t *)value)};
	w->variables = added;
	return 0;
}

/* Gives the value to the variable that an action names, if it names one. */
static int bind_value(struct walk *w, const struct declaration *names, json_t *value, bool silent)
{
	struct variable *found;

	if (!names->count)
		return 0;
	if (names->count > 1)
		return walk_refuse(w, "too many declarations in command");
	if (!names->assigns)
		return declare(w, names, 0, value);
	found = walk_find_variable(w, names->names[0], names->lengths[0]);
	if (!found)
		return walk_refuse_variable(w, names->names[0], names->lengths[0]);
	if (!silent) {
		json_decref(found->value);
		found->value = json_incref(value);
	}
	return 0;
}

static void forget_variables(struct walk *w, const struct variable *kept)
{
	while (w->variables != kept) {
		struct variable *last = w->variables;

		w->variables = last->next;
		json_decref(last->value);
		free(last);
	}
}

/* The end of an action, "}}" or " -}}". */
static int close_action(struct walk *w)
{
	bool trim;

	skip_blanks(w);
	trim = *w->at == '-';
	if (strncmp(w->at + trim, "}}", 2))
		return *w->at ? walk_refuse(w, "unexpected %.1s", w->at) : walk_refuse(w, "unclosed action");
	w->at += 2 + trim;
	if (trim)
		skip_blanks(w);
	return 0;
}

static struct declaration read_declaration(struct walk *w)
{
	const char *start = w->at;
	struct declaration found = {0};

	while (*w->at == '$' && found.count < 2) {
		found.names[found.count] = w->at + 1;
		found.lengths[found.count] = name_length(w->at + 1);
		w->at += 1 + found.lengths[found.count++];
		skip_blanks(w);
		if (*w->at != ',')
			break;
		w->at++;
		skip_blanks(w);
	}
	found.assigns = *w->at == '=';
	if (found.count && (found.assigns || !strncmp(w->at, ":=", 2))) {
		w->at += found.assigns ? 1 : 2;
		return found;
	}
	w->at = start;
	return (struct declaration){0};
}

/* if and with: up to the matching end. `silent` branches are walked all the same. */
static int branch(struct walk *w, const json_t *dot, bool silent, bool with)
{
	const struct variable *variables = w->variables;
	bool done = silent;
	char ended = 'i';
	int code = 0;

	while (!code && ended == 'i') {
		const struct declaration names = read_declaration(w);
		AUTO_JSON json_t *value = evaluate(w, dot, done);
		const bool take = value && !done && template_truth(value);

		code = value ? bind_value(w, &names, value, done) : -EINVAL;
		code = code ?: close_action(w);
		code = code ?: walk_until(w, with && take ? value : dot, !take, with ? "e" : "ie", &ended);
		done |= take;
	}
	if (!code && ended == 'e')
		code = walk_until(w, dot, done, "", &ended);
	forget_variables(w, variables);
	return code;
}

/* Takes the key over. */
static int one_round(struct walk *w, const struct declaration *names, json_t *key, const json_t *item, const char *body,
		     char *ended)
{
	const struct variable *variables = w->variables;
	int code = names->count == 2 ? declare(w, names, 0, key) : 0;

	json_decref(key);
	if (!code && names->count)
		code = declare(w, names, names->count - 1, item);
	w->at = body;
	w->ranges++;
	code = code ?: walk_until(w, item, false, "e", ended);
	w->ranges--;
	forget_variables(w, variables);
	return code;
}

static int loop(struct walk *w, const json_t *dot, bool silent)
{
	const struct variable *variables = w->variables;
	const struct declaration names = read_declaration(w);
	AUTO_JSON json_t *items = evaluate(w, dot, silent);
	int code = items ? close_action(w) : -EINVAL, rounds = 0;
	const char *body = w->at;
	char ended = 0;

	if (!code && !silent && is_service(w) && !json_is_array(items) && !template_is_map(items))
		return walk_refuse(w, "range can't iterate over a value that is not a map or a list");
	for (size_t i = 0; !code && !silent && i < json_array_size(items); i++, rounds++)
		code = one_round(w, &names, json_integer((json_int_t)i), json_array_get(items, i), body, &ended);
	for (void *at = json_object_iter(items); !code && !silent && at; at = json_object_iter_next(items, at), rounds++)
		code =
		    one_round(w, &names, json_string_nocheck(json_object_iter_key(at)), json_object_iter_value(at), body, &ended);
	if (!code && !rounds) {
		for (int i = 0; i < names.count && !code; i++)
			code = declare(w, &names, i, json_null());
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
	const struct declaration names = read_declaration(w);
	AUTO_JSON json_t *value = evaluate(w, dot, silent);

	if (!value)
		return -EINVAL;
	if (names.count)
		return bind_value(w, &names, value, silent);
	return silent ? 0 : put_value(w, value);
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
			return walk_refuse(w, "unclosed comment");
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
	const struct variable *variables = w->variables;
	char found = 0;
	int code = 0;

	if (w->blocks++ > TEMPLATE_BLOCKS_MAX)
		return walk_refuse(w, "too many nested blocks");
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
			code = put(w, text, length);
		if (!code && open)
			code = action(w, dot, silent, &found);
	}
	w->blocks--;
	forget_variables(w, variables);
	if (code)
		return code;
	if (!ended)
		return found ? walk_refuse(w, "unexpected {{%s}}", found == '.' ? "end" : "else") : 0;
	if (!found)
		return walk_refuse(w, "unexpected EOF");
	if (found != '.' && !strchr(ends, found))
		return walk_refuse(w, "unexpected {{else}}");
	*ended = found;
	return 0;
}

int template_run(const char *text, const json_t *data, const struct template_options *options, FILE *out, struct error *error)
{
	struct error cause = {0};
	struct walk w = {.text = text, .at = text, .root = data, .options = options, .out = out, .error = &cause};

	if (walk_until(&w, data, !out, "", NULL) == 0)
		return 0;
	/* Only a failed allocation leaves no message. */
	return cause.code ? error_set(error, cause.code, "%s", cause.message) : error_set(error, -ENOMEM, "out of memory");
}

int template_write(const char *text, const json_t *data, bool headers, FILE *out, struct error *error)
{
	const struct template_options options = {.dialect = TEMPLATE_FORMAT, .headers = headers};

	return template_run(text, data, &options, out, error);
}
