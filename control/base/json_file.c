/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/base/json_file.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "control/base/utf16.h"

struct json_shown json_shown(const char *text)
{
	struct json_shown shown;
	const size_t room = sizeof(shown.text) - sizeof("...");
	size_t i;

	/* Escape sequences must not reach a terminal by way of a message. */
	for (i = 0; i < room && text[i]; i++)
		shown.text[i] = isprint((unsigned char)text[i]) ? text[i] : '?';
	strcpy(shown.text + i, text[i] ? "..." : "");
	return shown;
}

struct json_file_name json_file_name(const char *path)
{
	struct json_file_name name;
	size_t length = strlen(path), room = sizeof(name.text) - 1, at = 0;

	if (length > room) {
		memcpy(name.text, "...", 3);
		at = 3;
		path += length - (room - at);
	}
	for (; *path; path++)
		name.text[at++] = iscntrl((unsigned char)*path) ? '?' : *path;
	name.text[at] = '\0';
	return name;
}

static void bytes_release(char **bytes)
{
	free(*bytes);
}

static void fd_release(int *fd)
{
	if (*fd >= 0)
		close(*fd);
}

static int too_large(const char *name, size_t bytes_max, struct error *error)
{
	return error_set(error, -EFBIG, "%s: is larger than %zu MiB, the most that is read", name,
			 bytes_max >> 20);
}

/* Reads to the end of the file, or until bytes_max + 1 bytes are there. */
static int read_all(int fd, size_t bytes_max, size_t capacity, char **bytes, size_t *length)
{
	__attribute__((cleanup(bytes_release))) char *buffer = NULL;
	size_t used = 0;

	for (;;) {
		char *larger = realloc(buffer, capacity + 1);
		if (!larger)
			return -ENOMEM;
		buffer = larger;
		while (used < capacity) {
			ssize_t got = read(fd, buffer + used, capacity - used);
			if (got < 0 && errno == EINTR)
				continue;
			if (got < 0)
				return -errno;
			used += (size_t)got;
			if (got == 0 || used > bytes_max) {
				buffer[used] = '\0'; /* for who takes it for a text */
				*bytes = buffer;
				*length = used;
				buffer = NULL;
				return 0;
			}
		}
		capacity = capacity < bytes_max / 2 ? 2 * capacity : bytes_max + 1;
	}
}

int json_file_read(const char *path, size_t bytes_max, char **bytes, size_t *length,
		   struct error *error)
{
	const struct json_file_name name = json_file_name(path);
	__attribute__((cleanup(bytes_release))) char *buffer = NULL;
	__attribute__((cleanup(fd_release))) int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
	struct stat stat;
	size_t capacity = 1 << 16, used = 0;
	int rc;

	if (fd < 0 || fstat(fd, &stat) < 0)
		return error_set(error, -errno, "%s: cannot open it: %s", name.text,
				 strerror(errno));
	if (S_ISDIR(stat.st_mode))
		return error_set(error, -EISDIR, "%s: is a folder; name a file in it", name.text);
	if (stat.st_size > 0 && (uint64_t)stat.st_size > bytes_max)
		return too_large(name.text, bytes_max, error);
	/* One byte more than it has, so that one pass finds the end. The size is a hint only. */
	if (S_ISREG(stat.st_mode) && stat.st_size > 0)
		capacity = (size_t)stat.st_size + 1;
	rc = read_all(fd, bytes_max, capacity, &buffer, &used);
	if (rc < 0)
		return error_set(error, rc, "%s: cannot read it: %s", name.text, strerror(-rc));
	if (used > bytes_max)
		return too_large(name.text, bytes_max, error);
	*bytes = buffer;
	*length = used;
	buffer = NULL;
	return 0;
}

static int check_content(const char *bytes, size_t length, const char *name, struct error *error)
{
	for (size_t i = 0; i < length; i++) {
		if (!strchr(" \t\r\n", bytes[i]) || !bytes[i])
			return 0;
	}
	return error_set(error, -EINVAL, "%s: is empty; it must hold a JSON object", name);
}

_Static_assert(JSON_PARSER_MAX_DEPTH == 2048, "the cure names it");

static const char *syntax_cure(enum json_error_code code)
{
	switch (code) {
	case json_error_stack_overflow:
		return "; nest less deeply than 2048 levels";
	case json_error_invalid_utf8:
		return "; save the file as UTF-8";
	case json_error_null_character:
	case json_error_null_byte_in_key:
		return "; remove the NUL";
	case json_error_duplicate_key:
		return "; keep one of the two";
	case json_error_end_of_input_expected:
		return "; keep one object in the file";
	default:
		return "";
	}
}

static int syntax_error(const json_error_t *json, const char *name, struct error *error)
{
	const enum json_error_code code = json_error_code(json);
	char text[JSON_ERROR_TEXT_LENGTH];
	size_t i;

	/* Where memory runs out jansson says nothing at all, most of the time. */
	if (code == json_error_out_of_memory || !json->text[0])
		return error_set(error, -ENOMEM, "%s: not enough memory to read it", name);
	for (i = 0; json->text[i]; i++)
		text[i] = iscntrl((unsigned char)json->text[i]) ? ' ' : json->text[i];
	text[i] = '\0';
	return error_set(error, -EINVAL, "%s: line %d, column %d: %s%s", name, json->line,
			 json->column, text, syntax_cure(code));
}

size_t json_file_comment_length(const char *at, size_t left)
{
	const bool is_block = left > 1 && !memcmp(at, "/*", 2);
	const char *end;

	if (!is_block && *at != '#' && (left < 2 || memcmp(at, "//", 2) != 0))
		return 0;
	if (!is_block) {
		size_t length = 1;

		while (length < left && at[length] && at[length] != '\r' && at[length] != '\n')
			length++;
		return length;
	}
	end = memmem(at + 2, left - 2, "*/", 2);
	return end ? (size_t)(end + 2 - at) : 0;
}

/* Turns comments, and a comma behind a list's last value, into blanks, so that errors keep their lines. A 0 follows the text. */
static void blank_extensions(char *text, size_t length)
{
	char *comma = NULL, previous = ',';

	for (size_t i = 0, comment; i < length; i++) {
		if (strchr(" \t\r\n", text[i]))
			continue;
		comment = json_file_comment_length(text + i, length - i);
		for (size_t k = i; k < i + comment; k++)
			text[k] = text[k] == '\n' ? '\n' : ' ';
		if (comment)
			continue;
		if (text[i] == '/') /* jansson refuses it */
			return;
		if (comma && (text[i] == '}' || text[i] == ']'))
			*comma = ' ';
		comma = text[i] == ',' && !strchr(",:[{", previous) ? &text[i] : NULL;
		previous = text[i];
		while (previous == '"' && ++i < length && text[i] != '"')
			i += text[i] == '\\';
	}
}

static int parse(const char *given, size_t length, const char *name, const struct json_file_guard *guard, json_t **document,
		 struct error *error)
{
	__attribute__((cleanup(bytes_release))) char *bytes = NULL;
	json_error_t json;
	json_t *root;
	int rc = guard ? guard->check(guard->context, given, length, name, error) : 0;

	if (rc < 0)
		return rc;
	bytes = calloc(length + 1, 1);
	if (!bytes)
		return error_set(error, -ENOMEM, "%s: not enough memory to read it", name);
	if (length)
		blank_extensions(memcpy(bytes, given, length), length);
	rc = check_content(bytes, length, name, error);
	if (rc < 0)
		return rc;
	root = json_loadb(bytes, length, JSON_REJECT_DUPLICATES | JSON_DECODE_ANY, &json);
	if (!root)
		return syntax_error(&json, name, error);
	*document = root;
	return 0;
}

static bool begins(const char *bytes, size_t length, const char *mark)
{
	return length >= strlen(mark) && !memcmp(bytes, mark, strlen(mark));
}

/* Editors on Windows begin a file with a byte order mark, and may save it as UTF-16. */
int json_file_parse_guarded(const char *bytes, size_t length, const char *name, const struct json_file_guard *guard,
			    json_t **document, struct error *error)
{
	__attribute__((cleanup(bytes_release))) char *text = NULL;
	const bool big_endian = begins(bytes, length, "\xfe\xff");

	if (begins(bytes, length, "\xef\xbb\xbf"))
		return parse(bytes + 3, length - 3, name, guard, document, error);
	if (!big_endian && !begins(bytes, length, "\xff\xfe"))
		return parse(bytes, length, name, guard, document, error);
	text = utf16_decode(bytes + 2, length - 2, big_endian, &length);
	if (!text)
		return error_set(error, -ENOMEM, "%s: not enough memory to read it", name);
	return parse(text, length, name, guard, document, error);
}

int json_file_parse(const char *bytes, size_t length, const char *name, json_t **document, struct error *error)
{
	return json_file_parse_guarded(bytes, length, name, NULL, document, error);
}
