/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/base/template/printf.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/cleanup.h"
#include "control/base/template/functions.h"

enum { WIDTH_MAX = 4096 };

struct verb {
	bool left, plus, zeros;
	int width, precision; /* precision -1: none is given */
	char letter;
};

static const char *read_number(const char *at, int *number)
{
	for (*number = 0; *at >= '0' && *at <= '9'; at++) {
		*number = *number * 10 + (*at - '0');
		if (*number > WIDTH_MAX)
			*number = WIDTH_MAX;
	}
	return at;
}

/* at: behind the percent sign. Returns where the text goes on. */
static const char *read_verb(const char *at, struct verb *verb)
{
	const size_t flags = strspn(at, "-+0# ");

	*verb = (struct verb){.left = memchr(at, '-', flags),
			      .plus = memchr(at, '+', flags),
			      .zeros = memchr(at, '0', flags),
			      .precision = -1};
	at = read_number(at + flags, &verb->width);
	if (*at == '.')
		at = read_number(at + 1, &verb->precision);
	verb->letter = *at;
	return *at ? at + 1 : at;
}

static bool begins_character(char byte)
{
	return (byte & 0xc0) != 0x80;
}

static void write_quoted(char byte, FILE *out)
{
	static const char bytes[] = "\a\b\f\n\r\t\v\\\"", letters[] = "abfnrtv\\\"";
	const char *known = strchr(bytes, byte);

	if (known)
		fprintf(out, "\\%c", letters[known - bytes]);
	else if ((unsigned char)byte < ' ' || byte == 0x7f)
		fprintf(out, "\\x%02x", byte);
	else
		fputc(byte, out);
}

static void write_string(const struct verb *verb, const char *text, FILE *out)
{
	const char *quote = verb->letter == 'q' ? "\"" : "";

	fputs(quote, out);
	for (int count = 0; *text; text++) {
		if (begins_character(*text) && count++ == verb->precision)
			break;
		if (verb->letter == 'x' || verb->letter == 'X')
			fprintf(out, verb->letter == 'x' ? "%02x" : "%02X", (unsigned char)*text);
		else if (*quote)
			write_quoted(*text, out);
		else
			fputc(*text, out);
	}
	fputs(quote, out);
}

static void write_integer(const struct verb *verb, json_int_t number, FILE *out)
{
	const unsigned long long bits = (unsigned long long)number;
	const unsigned long long size = number < 0 ? -bits : bits;

	if (number < 0)
		fputc('-', out);
	if (verb->letter == 'x' || verb->letter == 'X')
		fprintf(out, verb->letter == 'x' ? "%.*llx" : "%.*llX", verb->precision, size);
	else
		fprintf(out, verb->letter == 'o' ? "%.*llo" : "%.*llu", verb->precision, size);
}

static void write_bare(const struct verb *verb, const json_t *value, FILE *out)
{
	if (verb->plus && verb->letter != 'v' && json_is_number(value) &&
	    json_number_value(value) >= 0)
		fputc('+', out);
	if (json_is_string(value))
		write_string(verb, json_string_value(value), out);
	else if (json_is_number(value) && verb->letter == 'f')
		fprintf(out, "%.*f", verb->precision, json_number_value(value));
	else if (json_is_integer(value))
		write_integer(verb, json_integer_value(value), out);
	else
		template_print(value, out);
}

static void write_padded(const struct verb *verb, const json_t *value, FILE *out)
{
	AUTO_FREE char *text = NULL;
	int lacking = verb->width, sign;
	size_t size;
	FILE *bare = open_memstream(&text, &size);

	if (!bare)
		return;
	write_bare(verb, value, bare);
	if (fclose(bare))
		return;
	for (const char *at = text; *at && lacking; at++)
		lacking -= begins_character(*at);
	sign = json_is_number(value) && (*text == '-' || *text == '+');
	if (verb->left)
		fprintf(out, "%s%*s", text, lacking, "");
	else if (verb->zeros)
		fprintf(out, "%.*s%.*d%s", sign, text, lacking, 0, text + sign);
	else
		fprintf(out, "%*s%s", lacking, "", text);
}

/* A verb is for each member of a list. */
static void write_list(const struct verb *verb, const json_t *list, FILE *out)
{
	const json_t *item;
	size_t i;

	fputc('[', out);
	json_array_foreach (list, i, item) {
		if (ftell(out) > TEMPLATE_RESULT_BYTES_MAX)
			break; /* the caller refuses such a result */
		fputs(i ? " " : "", out);
		write_padded(verb, item, out);
	}
	fputc(']', out);
}

static void write_value(const struct verb *verb, const json_t *value, FILE *out)
{
	if (!verb->letter)
		fputs("%!(NOVERB)", out);
	else if (!value)
		fprintf(out, "%%!%c(MISSING)", verb->letter);
	else if (json_is_array(value))
		write_list(verb, value, out);
	else
		write_padded(verb, value, out);
}

void template_printf(const json_t *arguments, FILE *out)
{
	const char *at = json_string_value(json_array_get(arguments, 0)) ?: "";
	size_t next = 1;

	while (*at) {
		struct verb verb;

		if (*at != '%') {
			fputc(*at++, out);
			continue;
		}
		at = read_verb(at + 1, &verb);
		if (verb.letter == '%')
			fputc('%', out);
		else
			write_value(&verb, json_array_get(arguments, next++), out);
	}
}
