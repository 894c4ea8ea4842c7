// SPDX-License-Identifier: BSD-2-Clause
/* What flags may say. The words of the errors are those of Go's strconv and time, and docker's. */
#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "agent/command/flags.h"
#include "control/base/boolean.h"
#include "control/base/byte_size.h"
#include "control/base/duration.h"

enum { NANO_DIGITS = 9 };

__attribute__((format(printf, 2, 3))) static json_t *refuse(struct error *error, const char *format,
							    ...)
{
	va_list args;

	va_start(args, format);
	vsnprintf(error->message, sizeof(error->message), format, args);
	va_end(args);
	error->code = -EINVAL;
	return NULL;
}

json_t *flag_parse_bool(const char *text, struct error *error)
{
	bool value;

	if (boolean_parse(text, &value))
		return json_boolean(value);
	return refuse(error, "strconv.ParseBool: parsing \"%.200s\": invalid syntax", text);
}

json_t *flag_parse_string(const char *text, struct error *error)
{
	json_t *value = json_string(text);

	return value ?: refuse(error, "it is not valid UTF-8");
}

/* A file's name can have any bytes. */
static json_t *parse_path(const char *text, struct error *error)
{
	(void)error;
	return json_string_nocheck(text);
}

static json_t *parse_integer(const char *text, const char *function, bool minus,
			     struct error *error)
{
	const bool sign = *text == '-' || *text == '+';
	long long value;
	char *end;

	errno = 0;
	value = strtoll(text, &end, 0);
	if (errno == ERANGE && !*end)
		return refuse(error, "strconv.%s: parsing \"%.200s\": value out of range", function,
			      text);
	if (end == text || *end || isspace((unsigned char)*text) || (sign && !minus))
		return refuse(error, "strconv.%s: parsing \"%.200s\": invalid syntax", function,
			      text);
	return json_integer(value);
}

json_t *flag_parse_int(const char *text, struct error *error)
{
	return parse_integer(text, "ParseInt", true, error);
}

static json_t *parse_uint(const char *text, struct error *error)
{
	return parse_integer(text, "ParseUint", false, error);
}

/* A whole number stays one, as Go writes it into JSON. */
static json_t *parse_float(const char *text, struct error *error)
{
	char *end;
	const double value = strtod(text, &end);

	if (end == text || *end || isspace((unsigned char)*text))
		return refuse(error, "strconv.ParseFloat: parsing \"%.200s\": invalid syntax",
			      text);
	return value == (double)(long)value ? json_integer((long)value) : json_real(value);
}

static json_t *parse_duration(const char *text, struct error *error)
{
	struct error problem;
	int64_t ns;

	if (duration_parse(text, &ns, &problem) < 0)
		return refuse(error, "%s", problem.message);
	return json_integer(ns);
}

static json_t *parse_duration_positive(const char *text, struct error *error)
{
	json_t *value = parse_duration(text, error);

	if (!value || json_integer_value(value) >= 0)
		return value;
	json_decref(value);
	return refuse(error, "duration cannot be negative");
}

json_t *flag_parse_bytes(const char *text, struct error *error)
{
	struct error problem;
	int64_t bytes;

	if (byte_size_parse(text, &bytes, &problem) < 0)
		return refuse(error, "%s", problem.message);
	return json_integer(bytes);
}

/* "0.5" processors are 500,000,000 billionths. */
static json_t *parse_cpus(const char *text, struct error *error)
{
	const size_t whole = strspn(text, "0123456789");
	const char *fraction = text + whole + (text[whole] == '.');
	const size_t digits = strspn(fraction, "0123456789");
	json_int_t value = 0;

	if (fraction[digits] || !(whole + digits) || whole > NANO_DIGITS)
		return refuse(error, "failed to parse %.200s as a rational number", text);
	for (size_t i = 0; i < whole; i++)
		value = value * 10 + text[i] - '0';
	for (size_t i = 0; i < NANO_DIGITS; i++)
		value = value * 10 + (i < digits ? fraction[i] - '0' : 0);
	if (digits > NANO_DIGITS && strspn(fraction + NANO_DIGITS, "0") < digits - NANO_DIGITS)
		return refuse(error, "value is too precise");
	return json_integer(value);
}

/* "a,b" are two. */
static json_t *parse_strings(const char *text, struct error *error)
{
	json_t *list = json_array();

	(void)error;
	for (const char *at = text;; at++) {
		const size_t length = strcspn(at, ",");

		json_array_append_new(list, json_stringn(at, length));
		at += length;
		if (!*at)
			return list;
	}
}

static json_t *parse_map(const char *text, struct error *error)
{
	if (!strchr(text, '='))
		return refuse(error, "%.200s must be formatted as key=value", text);
	return flag_parse_string(text, error);
}

static json_t *parse_label(const char *text, struct error *error)
{
	if (!*text || *text == '=')
		return refuse(error, "invalid label '%.200s': empty name", text);
	return flag_parse_string(text, error);
}

/* NAME alone takes the value of our own environment; NULL in a list if there is none. */
static json_t *parse_env(const char *text, struct error *error)
{
	const char *value;

	if (!*text || *text == '=')
		return refuse(error, "invalid environment variable: %.200s", text);
	value = strchr(text, '=') ? NULL : getenv(text);
	return value ? json_sprintf("%s=%s", text, value) : flag_parse_string(text, error);
}

static json_t *parse_filter(const char *text, struct error *error)
{
	if (!strchr(text, '='))
		return refuse(error, "bad format of filter (expected name=value)");
	return flag_parse_string(text, error);
}

static bool is_address(const char *text)
{
	struct in6_addr address;

	return inet_pton(AF_INET, text, &address) == 1 || inet_pton(AF_INET6, text, &address) == 1;
}

static json_t *parse_ip(const char *text, struct error *error)
{
	if (!is_address(text))
		return refuse(error, "IP address is not correctly formatted: %.200s", text);
	return flag_parse_string(text, error);
}

static json_t *parse_domain(const char *text, struct error *error)
{
	if (strcmp(text, ".") && !text[strspn(text, "0123456789.")])
		return refuse(error, "%.200s is not a valid domain", text);
	return flag_parse_string(text, error);
}

/* NAME:ADDRESS, kept as the line of a hosts file that it becomes. */
static json_t *parse_host(const char *text, struct error *error)
{
	const size_t length = strcspn(text, strchr(text, '=') ? "=" : ":");
	const char *address = text + length + 1;

	if (!length || !text[length])
		return refuse(error, "bad format for add-host: \"%.200s\"", text);
	if (strcmp(address, "host-gateway") && !is_address(address))
		return refuse(error, "invalid IP address in add-host: \"%.200s\"", address);
	return json_sprintf("%s %.*s", address, (int)length, text);
}

/* A command line in words, by a shell's quotes. */
static json_t *parse_words(const char *text, struct error *error)
{
	json_t *words = json_array();
	char *word = malloc(strlen(text) + 1), quote = 0;
	size_t length = 0;
	bool inside = false;

	for (const char *at = text; word; at++) {
		if ((!*at || (!quote && isspace((unsigned char)*at))) && inside && !quote) {
			json_array_append_new(words, json_stringn(word, length));
			inside = false;
			length = 0;
		}
		if (!*at)
			break;
		if (!quote && isspace((unsigned char)*at))
			continue;
		inside = true;
		if (quote ? *at == quote : *at == '\'' || *at == '"')
			quote = quote ? 0 : *at;
		else if (*at == '\\' && quote != '\'' && at[1])
			word[length++] = *++at;
		else
			word[length++] = *at;
	}
	free(word);
	if (!quote)
		return words;
	json_decref(words);
	return refuse(error, "EOF found when expecting closing quote");
}

const struct flag_kind flag_bool = {NULL, flag_parse_bool, false};
const struct flag_kind flag_string = {"string", flag_parse_string, false};
const struct flag_kind flag_int = {"int", flag_parse_int, false};
const struct flag_kind flag_uint = {"uint", parse_uint, false};
const struct flag_kind flag_float = {"float", parse_float, false};
const struct flag_kind flag_duration = {"duration", parse_duration, false};
const struct flag_kind flag_duration_positive = {"duration", parse_duration_positive, false};
const struct flag_kind flag_bytes = {"bytes", flag_parse_bytes, false};
const struct flag_kind flag_cpus = {"decimal", parse_cpus, false};
const struct flag_kind flag_list = {"list", flag_parse_string, true};
const struct flag_kind flag_strings = {"strings", parse_strings, true};
const struct flag_kind flag_map = {"map", parse_map, true};
const struct flag_kind flag_label = {"list", parse_label, true};
const struct flag_kind flag_env = {"list", parse_env, true};
const struct flag_kind flag_filter = {"filter", parse_filter, true};
const struct flag_kind flag_ip = {"list", parse_ip, true};
const struct flag_kind flag_domain = {"list", parse_domain, true};
const struct flag_kind flag_host = {"list", parse_host, true};
const struct flag_kind flag_words = {"command", parse_words, false};
const struct flag_kind flag_path = {"path", parse_path, false};
