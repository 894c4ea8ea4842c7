/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/import/text.h"

#include <errno.h>
#include <string.h>

#include "agent/import/import_limits.h"
#include "control/base/cleanup.h"
#include "control/base/json_file.h"
#include "control/base/utf16.h"

/* Byte order marks, and the blanks that come with text copied from web pages. */
static void blank_wide_spaces(char *text)
{
	static const char *const spaces[] = {"\xef\xbb\xbf", "\xc2\xa0", "\xe3\x80\x80", "\xe2\x80\x8b", "\xe2\x80\xaf"};

	for (char *at = text; *at; at++)
		for (size_t i = 0; *at & 0x80 && i < sizeof(spaces) / sizeof(spaces[0]); i++)
			if (!strncmp(at, spaces[i], strlen(spaces[i])))
				memset(at, ' ', strlen(spaces[i]));
}

bool text_open(struct job *job, const char *name, const char *bytes, size_t length, struct text *text)
{
	const struct place place = {job_copy(job, name, strlen(name)), 0, ++job->lines_read};
	AUTO_FREE char *decoded = NULL;

	if (!job_spend(job, place, length + IMPORT_FILE_BYTES))
		return false;
	if (length >= 2 && (!memcmp(bytes, "\xff\xfe", 2) || !memcmp(bytes, "\xfe\xff", 2)))
		bytes = decoded = job_need(utf16_decode(bytes + 2, length - 2, bytes[0] == '\xfe', &length));
	if (memchr(bytes, 0, length))
		return job_error(job, place, "is not a text file; save it as UTF-8");
	*text = (struct text){job, place, job_copy(job, bytes, length)};
	blank_wide_spaces(text->rest);
	return true;
}

/* Not by /dev/stdin, which cannot be opened if it is a socket or another user's pipe. */
static bool read_stdin(struct job *job, struct text *text)
{
	AUTO_FREE char *bytes = job_need(malloc(IMPORT_BYTES_MAX));
	const size_t length = fread(bytes, 1, IMPORT_BYTES_MAX, stdin);

	if (ferror(stdin))
		return job_error(job, (struct place){.file = "stdin"}, "cannot read it: %s", strerror(errno));
	/* A full buffer exceeds the job's budget. */
	return text_open(job, "stdin", bytes, length, text);
}

bool text_read(struct job *job, const char *path, const struct place *from, struct text *text)
{
	AUTO_FREE char *bytes = NULL;
	struct error error;
	size_t length;

	if (!from && !strcmp(path, "-"))
		return read_stdin(job, text);
	if (json_file_read(path, IMPORT_BYTES_MAX, &bytes, &length, &error))
		return job_error(job, from ? *from : (struct place){.file = "import"}, "%s", error.message);
	return text_open(job, path, bytes, length, text);
}

static char *trim(char *line, const char *comment)
{
	bool quoted = false;
	char *end;

	line += strspn(line, TEXT_BLANKS);
	for (end = line; *end && (quoted || !strchr(comment, *end)); end++)
		quoted ^= *end == '"';
	while (end > line && strchr(TEXT_BLANKS, end[-1]))
		end--;
	*end = 0;
	return line;
}

char *text_line(struct text *text, const char *comment)
{
	while (*text->rest && job_spend(text->job, text->place, IMPORT_STEP_BYTES)) {
		char *line = text->rest, *end = line + strcspn(line, "\r\n");
		const size_t returns = strspn(end, "\r");

		/* A file that was converted twice has CR CR LF. */
		text->rest = end[returns] == '\n' ? end + returns + 1 : end + (returns > 0);
		text->place.line++;
		text->place.order = ++text->job->lines_read;
		*end = 0;
		line = trim(line, comment);
		if (strlen(line) < IMPORT_LINE_SIZE)
			return line;
		job_error(text->job, text->place, "the line has more than %d bytes; shorten it", IMPORT_LINE_SIZE - 1);
	}
	return NULL;
}

bool text_cut_backslash(char *line)
{
	const size_t length = strlen(line);

	if (!length || line[length - 1] != '\\')
		return false;
	line[length - 1] = 0;
	return true;
}

bool text_among(const char *word, const char *list)
{
	const size_t length = strlen(word);

	while (*list) {
		const size_t size = strcspn(list, " ");

		if (size == length && !memcmp(list, word, size))
			return true;
		list += size + (list[size] == ' ');
	}
	return false;
}
