/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/cli/env_file.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/cleanup.h"
#include "control/base/json_auto.h"

#define MARK   "\xef\xbb\xbf"
#define BLANKS " \t"

static int refuse_bytes(const struct cli *cli, const char *name, size_t number, const char *line,
			size_t length)
{
	AUTO_FREE char *bytes = NULL;
	size_t size;
	FILE *out = open_memstream(&bytes, &size);

	if (!out)
		return cli_fail(cli, "out of memory");
	for (size_t i = 0; i < length; i++)
		fprintf(out, "%s%u", i ? " " : "", (unsigned char)line[i]);
	fclose(out);
	return cli_fail(cli, "env file %s contains invalid utf8 bytes at line %zu: [%s]", name,
			number, bytes);
}

/* text: without blanks before it. */
static int read_line(const struct cli *cli, const char *text, json_t *list)
{
	const size_t length = strcspn(text, "=");
	const char *own;

	if (!*text || *text == '#')
		return 0;
	if (!length)
		return cli_fail(cli, "poorly formatted environment: no variable name on line '%s'",
				text);
	if (strcspn(text, BLANKS) < length)
		return cli_fail(
		    cli, "poorly formatted environment: variable '%.*s' contains whitespaces",
		    (int)length, text);
	own = text[length] ? NULL : getenv(text);
	if (own)
		json_array_append_new(list, json_sprintf("%s=%s", text, own));
	else if (text[length])
		json_array_append_new(list, json_string(text));
	return 0;
}

int env_file_read(const struct cli *cli, const char *name, json_t *list)
{
	AUTO_FILE FILE *file = fopen(name, "re");
	AUTO_FREE char *line = NULL;
	size_t size = 0, number = 0;
	ssize_t got;

	if (!file)
		return cli_fail(cli, "open %s: %s", name,
				errno == ENOENT ? "no such file or directory" : strerror(errno));
	while ((got = getline(&line, &size, file)) >= 0) {
		size_t length = (size_t)got;
		const char *text = line;

		length -= length && line[length - 1] == '\n';
		length -= length && line[length - 1] == '\r';
		line[length] = 0;
		number++;
		AUTO_JSON json_t *valid = json_stringn(line, length);
		if (!valid)
			return refuse_bytes(cli, name, number, line, length);
		/* Docker's client would pass all that follows as part of one value, or of a comment. */
		if (memchr(line, '\0', length) || memchr(line, '\r', length))
			return cli_fail(
			    cli,
			    "env file %s has a NUL or a CR inside line %zu: save it as UTF-8 "
			    "with LF or CR LF line ends",
			    name, number);
		if (number == 1 && !strncmp(text, MARK, strlen(MARK)))
			text += strlen(MARK);
		if (read_line(cli, text + strspn(text, " \t\v\f\r"), list))
			return 1;
	}
	return ferror(file) ? cli_fail(cli, "read %s: %s", name, strerror(errno)) : 0;
}
