/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/engine/image/change.h"

#include <ctype.h>
#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "control/base/cleanup.h"
#include "control/base/duration.h"
#include "control/base/json_auto.h"

/* What follows the instruction; not empty. */
typedef int apply(json_t *run, const char *text, struct error *error);

static const char *skip_space(const char *text)
{
	return text + strspn(text, " \t");
}

/* A word without its quotes and backslashes; new. *at: what follows it. NULL: a quote is not
 * closed, or out of memory. */
static char *take_word(const char **at)
{
	const char *text = *at;
	char *word = malloc(strlen(text) + 1), quote = 0;
	size_t used = 0;

	for (; word && *text && (quote || !isspace((unsigned char)*text)); text++) {
		if (quote ? *text == quote : *text == '"' || *text == '\'') {
			quote = quote ? 0 : *text;
			continue;
		}
		if (*text == '\\' && quote != '\'' && text[1])
			text++;
		word[used++] = *text;
	}
	if (!word || quote) {
		free(word);
		return NULL;
	}
	word[used] = '\0';
	*at = skip_space(text);
	return word;
}

/* The member, made if it is missing or null. */
static json_t *member(json_t *run, const char *key, json_t *(*make)(void))
{
	json_t *found = json_object_get(run, key);

	if (found && !json_is_null(found))
		return found;
	json_object_set_new(run, key, make());
	return json_object_get(run, key);
}

/* ["a", "b"]; NULL: it is none. */
static json_t *parse_list(const char *text)
{
	json_t *list = json_loads(text, 0, NULL), *item;
	size_t i;

	json_array_foreach (list, i, item) {
		if (!json_is_string(item))
			break;
	}
	if (json_is_array(list) && i == json_array_size(list))
		return list;
	json_decref(list);
	return NULL;
}

/* As a list, or for a shell. */
static json_t *parse_command(const char *text)
{
	json_t *list = parse_list(text);

	return list ? list : json_pack("[s, s, s]", "/bin/sh", "-c", text);
}

static int set_command(json_t *run, const char *text, struct error *error)
{
	(void)error;
	return json_object_set_new(run, "Cmd", parse_command(text));
}

static int set_entrypoint(json_t *run, const char *text, struct error *error)
{
	(void)error;
	return json_object_set_new(run, "Entrypoint", parse_command(text));
}

/* NAME=VALUE..., or NAME and all that follows it. */
static int each_pair(const char *text,
		     void (*take)(json_t *into, const char *name, const char *value), json_t *into,
		     struct error *error)
{
	const size_t name = strcspn(text, " \t=");

	if (text[name] != '=') {
		AUTO_FREE char *word = strndup(text, name);
		if (!word || !*skip_space(text + name))
			return error_set(error, -EINVAL, "%.200s must have two arguments",
					   text);
		take(into, word, skip_space(text + name));
		return 0;
	}
	while (*text) {
		AUTO_FREE char *word = take_word(&text);
		char *equals = word ? strchr(word, '=') : NULL;
		if (!equals || equals == word)
			return error_set(
			    error, -EINVAL,
			    "Syntax error - can't find = in \"%.200s\". Must be of the "
			    "form: name=value",
			    word ? word : text);
		*equals = '\0';
		take(into, word, equals + 1);
	}
	return 0;
}

static void take_variable(json_t *list, const char *name, const char *value)
{
	const size_t length = strlen(name);
	const json_t *item;
	size_t i;

	json_array_foreach (list, i, item) {
		const char *text = json_string_value(item);
		if (!strncmp(text, name, length) && text[length] == '=')
			break;
	}
	if (i < json_array_size(list))
		json_array_remove(list, i);
	json_array_insert_new(list, i, json_sprintf("%s=%s", name, value));
}

static int add_variables(json_t *run, const char *text, struct error *error)
{
	return each_pair(text, take_variable, member(run, "Env", json_array), error);
}

static void take_label(json_t *labels, const char *name, const char *value)
{
	json_object_set_new(labels, name, json_string(value));
}

static int add_labels(json_t *run, const char *text, struct error *error)
{
	return each_pair(text, take_label, member(run, "Labels", json_object), error);
}

/* "80", "80/udp", "8000-8010/tcp" */
static int add_port(json_t *ports, const char *word, struct error *error)
{
	const char *slash = strchr(word, '/'), *protocol = slash ? slash + 1 : "tcp";
	char *end;
	const unsigned long first = strtoul(word, &end, 10);
	const unsigned long last = *end == '-' ? strtoul(end + 1, &end, 10) : first;

	if (!isdigit((unsigned char)*word) || !first || last < first || last > 65535 ||
	    (*end && end != slash) ||
	    (strcmp(protocol, "tcp") && strcmp(protocol, "udp") && strcmp(protocol, "sctp")))
		return error_set(error, -EINVAL, "Invalid containerPort: %.200s", word);
	for (unsigned long port = first; port <= last; port++) {
		char text[32];
		snprintf(text, sizeof(text), "%lu/%s", port, protocol);
		json_object_set_new(ports, text, json_object());
	}
	return 0;
}

static int add_ports(json_t *run, const char *text, struct error *error)
{
	json_t *ports = member(run, "ExposedPorts", json_object);
	int rc = 0;

	while (!rc && *text) {
		AUTO_FREE char *word = take_word(&text);
		rc = add_port(ports, word ? word : "", error);
	}
	return rc;
}

static int add_volumes(json_t *run, const char *text, struct error *error)
{
	json_t *volumes = member(run, "Volumes", json_object), *item;
	AUTO_JSON json_t *list = parse_list(text);
	size_t i;

	json_array_foreach (list, i, item)
		json_object_set_new(volumes, json_string_value(item), json_object());
	while (!list && *text) {
		AUTO_FREE char *word = take_word(&text);
		if (!word || !*word)
			return error_set(error, -EINVAL,
					   "VOLUME specified can not be an empty string");
		json_object_set_new(volumes, word, json_object());
	}
	return 0;
}

/* "--interval=5s" and its like. */
static int add_health_option(json_t *check, const char *option, struct error *error)
{
	static const char *const names[][2] = {{"--interval=", "Interval"},
					       {"--timeout=", "Timeout"},
					       {"--start-period=", "StartPeriod"},
					       {"--start-interval=", "StartInterval"}};
	char *end;
	int64_t ns;

	if (!strncmp(option, "--retries=", 10)) {
		const long retries = strtol(option + 10, &end, 10);
		if (!option[10] || *end || retries < 0 || retries > 1000000)
			return error_set(error, -EINVAL, "--retries: %.100s is not a number",
					   option + 10);
		return json_object_set_new(check, "Retries", json_integer(retries));
	}
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		if (strncmp(option, names[i][0], strlen(names[i][0])) != 0)
			continue;
		if (duration_parse(option + strlen(names[i][0]), &ns, error) < 0)
			return -EINVAL;
		return json_object_set_new(check, names[i][1], json_integer(ns));
	}
	return error_set(error, -EINVAL, "unknown flag: %.100s", option);
}

static int set_health(json_t *run, const char *text, struct error *error)
{
	AUTO_JSON json_t *check = json_object(), *list = NULL;

	while (!strncmp(text, "--", 2)) {
		AUTO_FREE char *option = take_word(&text);
		if (add_health_option(check, option ? option : "", error) < 0)
			return -EINVAL;
	}
	const size_t word = strcspn(text, " \t");
	const char *command = skip_space(text + word);
	if (word == 4 && !strncasecmp(text, "NONE", 4) && !*command) {
		json_object_set_new(check, "Test", json_pack("[s]", "NONE"));
	} else if (word == 3 && !strncasecmp(text, "CMD", 3) && *command) {
		list = parse_list(command);
		if (list)
			json_array_insert_new(list, 0, json_string("CMD"));
		json_object_set_new(check, "Test",
				    list ? json_incref(list)
					 : json_pack("[s, s]", "CMD-SHELL", command));
	} else {
		return error_set(error, -EINVAL,
				   "HEALTHCHECK: %.100s is neither NONE nor CMD and a command",
				   text);
	}
	return json_object_set(run, "Healthcheck", check);
}

static int add_trigger(json_t *run, const char *text, struct error *error)
{
	(void)error;
	return json_array_append_new(member(run, "OnBuild", json_array), json_string(text));
}

static int set_signal(json_t *run, const char *text, struct error *error)
{
	(void)error;
	return json_object_set_new(run, "StopSignal", json_string(text));
}

static int set_user(json_t *run, const char *text, struct error *error)
{
	(void)error;
	return json_object_set_new(run, "User", json_string(text));
}

/* A relative one begins where the last one was. */
static int set_folder(json_t *run, const char *text, struct error *error)
{
	const char *before = json_text(run, "WorkingDir");

	(void)error;
	before = before && strcmp(before, "/") ? before : "";
	return json_object_set_new(run, "WorkingDir",
				   *text == '/' ? json_string(text)
						: json_sprintf("%s/%s", before, text));
}

int image_change_apply(json_t *run, const char *line, struct error *error)
{
	static const struct {
		const char *name;
		apply *apply;
	} instructions[] = {
	    {"CMD", set_command},     {"ENTRYPOINT", set_entrypoint}, {"ENV", add_variables},
	    {"EXPOSE", add_ports},    {"HEALTHCHECK", set_health},    {"LABEL", add_labels},
	    {"ONBUILD", add_trigger}, {"STOPSIGNAL", set_signal},     {"USER", set_user},
	    {"VOLUME", add_volumes},  {"WORKDIR", set_folder},
	};
	const char *name = skip_space(line);
	const size_t length = strcspn(name, " \t");
	const char *text = skip_space(name + length);

	for (size_t i = 0; i < sizeof(instructions) / sizeof(instructions[0]); i++) {
		if (strlen(instructions[i].name) != length ||
		    strncasecmp(instructions[i].name, name, length) != 0)
			continue;
		if (!*text)
			return error_set(error, -EINVAL, "%s requires at least one argument",
					   instructions[i].name);
		if (instructions[i].apply(run, text, error) == 0)
			return 0;
		return error && error->code
			   ? error->code
			   : error_set(error, -EINVAL, "%.200s: is not valid UTF-8", line);
	}
	return error_set(error, -EINVAL, "%.*s is not a valid change command",
			   (int)(length < 100 ? length : 100), name);
}
