/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/import/keepalived/lines.h"

#include <ctype.h>
#include <errno.h>
#include <glob.h>
#include <libgen.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>

#include "agent/import/import_limits.h"
#include "control/base/cleanup.h"

#define COMMENT "#!"

struct open_file {
	const struct open_file *includer;
	struct stat identity;
	const char *folder;    /* as messages name it */
	const char *full_path; /* of the folder */
};

struct lines {
	struct job *job;
	const struct import_input *input;
	void (*take)(void *context, struct place place, const char *line);
	void *context;
	json_t *parameters;
	const struct open_file *file;
	struct place place;
	unsigned int depth;
	bool id_noted;
};

struct buffer {
	char text[IMPORT_LINE_SIZE];
	size_t used;
};

static void process(struct lines *lines, const char *line);
static void process_file(struct lines *lines, struct text *text, const char *path);

/* Stops the job at the limit, because a parameter that uses itself twice would take for ever. */
static bool descend(struct lines *lines, size_t bytes)
{
	if (lines->depth == IMPORT_DEPTH_MAX) {
		job_error(lines->job, lines->place,
			  "parameters, loops and includes nest more than %d deep; look for a "
			  "parameter that uses itself",
			  IMPORT_DEPTH_MAX);
		lines->job->stopped = true;
	}
	if (!job_spend(lines->job, lines->place, bytes + IMPORT_STEP_BYTES))
		return false;
	lines->depth++;
	return true;
}

static bool append(struct lines *lines, struct buffer *to, const char *text, size_t length)
{
	if (length >= sizeof(to->text) - to->used)
		return job_error(lines->job, lines->place, "the line grows beyond %d bytes; shorten its parameters",
				 IMPORT_LINE_SIZE - 1);
	memcpy(to->text + to->used, text, length);
	to->used += length;
	to->text[to->used] = 0;
	return true;
}

static size_t name_length(const char *text)
{
	size_t length = 0;

	while (isalpha((unsigned char)text[length]) || text[length] == '_' || (length && isdigit((unsigned char)text[length])))
		length++;
	return length;
}

static void define(struct lines *lines, const char *name, size_t length, const char *value)
{
	json_object_setn_new_nocheck(lines->parameters, name, length, job_need(json_string_nocheck(value)));
}

static bool is_definition(const char *line)
{
	return *line == '$' && name_length(line + 1) && line[1 + name_length(line + 1)] == '=';
}

/* The value of the parameter that *text starts with, which then moves behind it; or NULL. */
static const char *take_parameter(const struct lines *lines, const char **text)
{
	const bool braced = **text == '$' && (*text)[1] == '{';
	const char *name = *text + 1 + braced, *value;
	const size_t length = **text == '$' ? name_length(name) : 0;

	if (!length || (braced ? name[length] != '}' : !strchr(TEXT_BLANKS ",)", name[length])))
		return NULL;
	if (length == 4 && !memcmp(name, "_PWD", 4))
		value = lines->file->full_path;
	else
		value = json_string_value(json_object_getn(lines->parameters, name, length));
	if (value)
		*text = name + length + braced;
	return value;
}

/* A parameter that is not defined stays as it is. */
static bool substitute(struct lines *lines, const char *text, struct buffer *to)
{
	bool ok = true;

	if (!descend(lines, lines->depth > 1 ? strlen(text) : 0))
		return false;
	while (ok && *text) {
		const char *value = take_parameter(lines, &text);

		if (value && strchr(value, '\n'))
			ok = job_error(lines->job, lines->place, "a parameter of several lines must stand alone on its line");
		else
			ok = value ? substitute(lines, value, to) : append(lines, to, text++, 1);
	}
	lines->depth--;
	return ok;
}

/* -- includes --------------------------------------------------------------------------------- */

static void include_file(struct lines *lines, const char *path)
{
	struct stat identity;
	struct text text;

	if (stat(path, &identity) || !S_ISREG(identity.st_mode)) {
		job_error(lines->job, lines->place, "%s is not a regular file; correct the include", path);
		return;
	}
	for (const struct open_file *file = lines->file; file; file = file->includer)
		if (file->identity.st_dev == identity.st_dev && file->identity.st_ino == identity.st_ino) {
			job_error(lines->job, lines->place, "%s would include itself; remove the line, or narrow its pattern",
				  path);
			return;
		}
	if (text_read(lines->job, path, &lines->place, &text))
		process_file(lines, &text, path);
}

static size_t count_of(const char *text, char wanted)
{
	size_t count = 0;

	for (; *text; text++)
		count += *text == wanted;
	return count;
}

/* The pattern from the folder of the including file, whose name is no pattern itself. */
static bool full_pattern(struct lines *lines, const char *pattern, struct buffer *to)
{
	const char *folder = lines->file->folder;

	if (*pattern != '/' && strcmp(folder, ".")) {
		for (const char *at = folder; *at; at++)
			if ((strchr("*?[]{}\\", *at) && !append(lines, to, "\\", 1)) || !append(lines, to, at, 1))
				return false;
		if (!append(lines, to, "/", 1))
			return false;
	}
	return append(lines, to, pattern, strlen(pattern));
}

static void include(struct lines *lines, const char *keyword, char *pattern)
{
	struct buffer full = {0};
	glob_t found = {0};
	int rc;

	if (*pattern == '"' && strchr(pattern + 1, '"'))
		*strchr(++pattern, '"') = 0;
	if (lines->input->bytes || !*pattern || count_of(pattern, '{') > 4 || count_of(pattern, ',') > 32) {
		job_error(lines->job, lines->place, "cannot include \"%.200s\"; name a file", pattern);
		return;
	}
	if (!job_spend(lines->job, lines->place, IMPORT_FILE_BYTES) || !full_pattern(lines, pattern, &full))
		return;
	rc = glob(full.text, GLOB_BRACE | GLOB_MARK | GLOB_ERR, NULL, &found);
	if (rc == GLOB_ABORTED && errno != ENOENT && errno != ENOTDIR)
		job_error(lines->job, lines->place, "cannot search %.400s: %s", full.text, strerror(errno));
	else if (rc && strpbrk(pattern, "*?[") && !text_among(keyword, "includew includea"))
		job_note(lines->job, lines->place, "no file matches %.400s", full.text);
	else if (rc)
		job_error(lines->job, lines->place, "no file matches %.400s; copy it there, or remove the line", full.text);
	for (size_t i = 0; !rc && i < found.gl_pathc && !lines->job->stopped; i++)
		if (found.gl_pathv[i][strlen(found.gl_pathv[i]) - 1] != '/')
			include_file(lines, found.gl_pathv[i]);
	globfree(&found);
}

/* -- loops ------------------------------------------------------------------------------------ */

/* Splits a list at commas and braces. Returns the number of items, or 0 for too many. */
static size_t split_items(char *list, char *items[IMPORT_LINE_SIZE / 8])
{
	size_t count = 0;
	char *rest;

	for (char *item; (item = strtok_r(list, ",{}", &rest)); list = NULL) {
		char *end = item + strlen(item);

		item += strspn(item, TEXT_BLANKS);
		while (end > item && strchr(TEXT_BLANKS, end[-1]))
			*--end = 0;
		if (count == IMPORT_LINE_SIZE / 8)
			return 0;
		if (*item)
			items[count++] = item;
	}
	return count;
}

/* ~SEQ(NAME, [START, [STEP,]] END) */
static bool run_sequence(struct lines *lines, char **items, size_t count, bool hex, const char *body)
{
	long numbers[3] = {0}, start, step, end;

	if (count < 2 || count > 4)
		return false;
	for (size_t i = 1; i < count; i++) {
		char *rest;

		numbers[i - 1] = strtol(items[i], &rest, 0);
		if (*rest || numbers[i - 1] < INT_MIN || numbers[i - 1] > INT_MAX)
			return false;
	}
	end = numbers[count - 2];
	start = count > 2 ? numbers[0] : end < 0 ? -1 : 1;
	step = count > 3 ? numbers[1] : end < start ? -1 : 1;
	if (!step)
		return false;
	for (long n = start; (step > 0 ? n <= end : n >= end) && !lines->job->stopped; n += step) {
		char value[24];

		snprintf(value, sizeof(value), hex ? "%lx" : "%ld", n);
		define(lines, items[0], strlen(items[0]), value);
		process(lines, body);
	}
	return true;
}

/* ~LST(NAME, VALUE...), or ~LST({NAME, NAME}, {VALUE, VALUE}...) */
static bool run_list(struct lines *lines, char **items, size_t count, size_t width, const char *body)
{
	if (count < 2 * width || count % width)
		return false;
	for (size_t at = width; at < count; at += width) {
		for (size_t i = 0; i < width; i++)
			define(lines, items[i], strlen(items[i]), items[at + i]);
		process(lines, body);
	}
	return true;
}

static bool run_loop(struct lines *lines, const char *line)
{
	const char *open = strchr(line, '('), *close = open ? strchr(open, ')') : NULL;
	AUTO_FREE char *raw = close ? job_need(strndup(open + 1, (size_t)(close - open - 1))) : NULL;
	char *items[IMPORT_LINE_SIZE / 8];
	struct buffer list = {0};
	size_t width = 1;

	if (!raw || !substitute(lines, raw, &list))
		return false;
	if (!strncmp(line, "~SEQ(", 5) || !strncmp(line, "~SEQx(", 6))
		return run_sequence(lines, items, split_items(list.text, items), line[4] == 'x', close + 1);
	if (list.text[strspn(list.text, TEXT_BLANKS)] == '{')
		for (const char *at = list.text; *at && *at != '}'; at++)
			width += *at == ',';
	return !strncmp(line, "~LST(", 5) && run_list(lines, items, split_items(list.text, items), width, close + 1);
}

/* -- lines ------------------------------------------------------------------------------------ */

/* What follows `@ID` or `@^ID` if the line applies, else NULL. */
static const char *after_condition(struct lines *lines, const char *line)
{
	const bool negated = line[1] == '^';
	const char *id = line + 1 + negated, *own = lines->input->config_id;
	const size_t length = strcspn(id, TEXT_BLANKS "\n");

	if (!lines->id_noted)
		job_note(lines->job, lines->place, "conditional lines are read for \"%.100s\"; --config-id selects another", own);
	lines->id_noted = true;
	return (length == strlen(own) && !memcmp(id, own, length)) != negated ? id + length : NULL;
}

static void process_each(struct lines *lines, const char *value)
{
	/* A copy, because one of the lines may define the parameter anew. */
	AUTO_FREE char *copy = job_need(strdup(value));

	if (!job_spend(lines->job, lines->place, strlen(copy)))
		return;
	for (char *rest = copy; rest && !lines->job->stopped;)
		process(lines, strsep(&rest, "\n"));
}

static void process_plain(struct lines *lines, const char *line)
{
	struct buffer whole;
	char *start, *rest;
	size_t length;

	whole.used = 0;
	whole.text[0] = 0;
	if (!substitute(lines, line, &whole))
		return;
	start = whole.text + strspn(whole.text, TEXT_BLANKS);
	length = strcspn(start, TEXT_BLANKS);
	if (*start == '@' || *start == '~') {
		process(lines, start);
	} else if (!strncmp(start, "include", 7) && (length == 7 || (length == 8 && strchr("rmwba", start[7])))) {
		rest = start + length + strspn(start + length, TEXT_BLANKS);
		start[length] = 0;
		include(lines, start, rest);
	} else {
		lines->take(lines->context, lines->place, start);
	}
}

static void process(struct lines *lines, const char *line)
{
	const char *rest, *value;

	if (!descend(lines, lines->depth ? strlen(line) : 0))
		return;
	rest = line += strspn(line, TEXT_BLANKS);
	if (*line == '@') {
		if ((rest = after_condition(lines, line)))
			process(lines, rest);
	} else if (is_definition(line)) {
		value = strchr(line, '=') + 1;
		define(lines, line + 1, name_length(line + 1), value + strspn(value, TEXT_BLANKS));
	} else if (*line == '~') {
		if (!run_loop(lines, line))
			job_error(lines->job, lines->place,
				  "the loop is not valid; write ~SEQ(NAME, START, STEP, END) or "
				  "~LST(NAME, VALUE, ...)");
	} else if (*line && (value = take_parameter(lines, &rest)) && !rest[strspn(rest, TEXT_BLANKS)]) {
		process_each(lines, value);
	} else if (*line) {
		process_plain(lines, line);
	}
	lines->depth--;
}

/* A definition, also a conditional one, continues behind a backslash. */
static void process_continued(struct lines *lines, struct text *text, char *line)
{
	const char *start = line;
	AUTO_FREE char *joined = NULL;
	size_t size;
	FILE *out;

	if (*start == '@')
		start += strcspn(start, TEXT_BLANKS);
	if (!is_definition(start + strspn(start, TEXT_BLANKS)) || !text_cut_backslash(line)) {
		process(lines, line);
		return;
	}
	out = job_need(open_memstream(&joined, &size));
	fputs(line, out);
	for (bool more = true; more && (line = text_line(text, COMMENT));) {
		more = text_cut_backslash(line);
		fprintf(out, "\n%s", line);
	}
	fclose(out);
	process(lines, job_need(joined));
}

static void process_file(struct lines *lines, struct text *text, const char *path)
{
	AUTO_FREE char *copy = job_need(strdup(path));
	struct open_file file = {.includer = lines->file, .folder = dirname(copy)};
	AUTO_FREE char *full_path = realpath(file.folder, NULL);
	const struct place from = lines->place;

	file.full_path = full_path ?: file.folder;
	if (stat(path, &file.identity))
		file.identity = (struct stat){0};
	lines->file = &file;
	for (char *line; (line = text_line(text, COMMENT));) {
		lines->place = text->place;
		process_continued(lines, text, line);
	}
	lines->file = file.includer;
	lines->place = from;
}

void keepalived_lines(struct text *text, const struct import_input *input,
		      void (*take)(void *context, struct place place, const char *line), void *context)
{
	struct lines lines = {.job = text->job, .input = input, .take = take, .context = context};

	lines.parameters = job_keep(lines.job, json_pack("{ssss}", "_HASH", "#", "_BANG", "!"));
	define(&lines, "_INSTANCE", strlen("_INSTANCE"), input->config_id);
	process_file(&lines, text, input->path);
}
