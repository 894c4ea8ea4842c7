/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/image/tar/split.h"

#include <errno.h>
#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <zlib.h>

#include "agent/image/image_limits.h"
#include "control/base/cleanup.h"
#include "control/base/durable.h"
#include "control/base/rooted.h"

enum {
	BLOCK = 512,
	RAW_MAX = 64 << 10,
	NOTE_MAX = 1 << 20, /* what headers say of the next one */
	COPY = 128 << 10,
};

/* What the next byte of the tar is. */
enum part {
	HEADER,
	CONTENT, /* of a file, which the layer has */
	KEPT,    /* of something else, or padding */
	NOTE,    /* about the next header; kept, too */
	REST,    /* the tar's end, or something unknown: kept */
};

struct tar_split {
	gzFile out;
	bool failed;
	enum part part;
	uint64_t left;  /* of the part */
	size_t padding; /* after it */
	char header[BLOCK];
	size_t header_size;
	char raw[RAW_MAX]; /* not in the record yet */
	size_t raw_size;

	/* Of notes. */
	char note_type;
	char *note;
	size_t note_size;
	char path[PATH_MAX]; /* "": they have not said it */
	bool has_size;
	uint64_t size;
	bool sparse; /* the content is not the file's */
};

int tar_split_begin(int fd, struct tar_split **out)
{
	struct tar_split *split = calloc(1, sizeof(*split));

	/* Headers are zeros for the most part: the lowest level takes them. */
	if (split && (split->out = gzdopen(fd, "wb1"))) {
		*out = split;
		return 0;
	}
	free(split);
	close(fd);
	return -ENOMEM;
}

/* -- the record ------------------------------------------------------------------------------- */

static void put(struct tar_split *split, const void *bytes, size_t size)
{
	if (size && gzwrite(split->out, bytes, (unsigned int)size) != (int)size)
		split->failed = true;
}

static void put_number(struct tar_split *split, uint64_t number, unsigned int size)
{
	unsigned char bytes[8];

	for (unsigned int i = 0; i < size; i++)
		bytes[i] = (unsigned char)(number >> (8 * i));
	put(split, bytes, size);
}

static void flush(struct tar_split *split)
{
	if (!split->raw_size)
		return;
	put(split, "R", 1);
	put_number(split, split->raw_size, 4);
	put(split, split->raw, split->raw_size);
	split->raw_size = 0;
}

static void keep(struct tar_split *split, const char *bytes, size_t size)
{
	while (size) {
		const size_t room = RAW_MAX - split->raw_size, taken = size < room ? size : room;

		memcpy(split->raw + split->raw_size, bytes, taken);
		split->raw_size += taken;
		bytes += taken;
		size -= taken;
		if (split->raw_size == RAW_MAX)
			flush(split);
	}
}

static void put_file(struct tar_split *split, const char *path, uint64_t size)
{
	const size_t length = strlen(path);

	flush(split);
	put(split, "F", 1);
	put_number(split, size, 8);
	put_number(split, length, 2);
	put(split, path, length);
}

/* -- the tar (POSIX pax, "ustar Interchange Format"; GNU's long names) ------------------------- */

/* Octal, or GNU's base 256. False: it is neither. */
static bool read_number(const char *field, size_t size, uint64_t *out)
{
	uint64_t number = 0;
	size_t i = 0;

	if (field[0] & 0x80) {
		for (i = 1; i < size; i++) {
			if (number >> 55)
				return false;
			number = number << 8 | (unsigned char)field[i];
		}
		*out = number;
		return field[0] == (char)0x80;
	}
	while (i < size && field[i] == ' ')
		i++;
	for (; i < size && field[i] >= '0' && field[i] <= '7'; i++)
		number = number << 3 | (uint64_t)(field[i] - '0');
	*out = number;
	return i == size || field[i] == ' ' || !field[i];
}

static bool is_header(const char *header)
{
	enum { SUM = 148, SUM_SIZE = 8 };
	uint64_t sum = 0, said;

	for (size_t i = 0; i < BLOCK; i++)
		sum += i >= SUM && i < SUM + SUM_SIZE ? ' ' : (unsigned char)header[i];
	return read_number(header + SUM, SUM_SIZE, &said) && sum == said;
}

static void forget_notes(struct tar_split *split)
{
	split->path[0] = '\0';
	split->has_size = split->sparse = false;
}

static void take_path(struct tar_split *split, const char *path, size_t size)
{
	if (size < sizeof(split->path)) {
		memcpy(split->path, path, size);
		split->path[size] = '\0';
	} else {
		split->sparse = true; /* no file has such a name: the content is kept */
	}
}

static void take_attribute(struct tar_split *split, const char *key, const char *value, size_t size)
{
	if (!strncmp(key, "path=", 5)) {
		take_path(split, value, size);
	} else if (!strncmp(key, "size=", 5)) {
		split->has_size = true;
		split->size = strtoull(value, NULL, 10);
	} else if (!strncmp(key, "GNU.sparse.", 11)) {
		split->sparse = true;
	}
}

/* "27 path=some/long/name...\n", and more of them. */
static void take_attributes(struct tar_split *split)
{
	char *at = split->note, *end = at + split->note_size;

	while (at < end) {
		char *key;
		const unsigned long length = strtoul(at, &key, 10);
		char *value = key < end ? memchr(key, '=', (size_t)(end - key)) : NULL;

		if (*key != ' ' || !value || length > (size_t)(end - at) || at + length <= value ||
		    at[length - 1] != '\n')
			return;
		take_attribute(split, key + 1, value + 1, (size_t)(at + length - value - 2));
		at += length;
	}
}

static void take_note(struct tar_split *split)
{
	if (split->note_type == 'x')
		take_attributes(split);
	else
		take_path(split, split->note, strlen(split->note));
	free(split->note);
	split->note = NULL;
	split->note_size = 0;
}

static void name_of(const char *header, char *path)
{
	const char *prefix = header + 345;

	/* GNU's magic is "ustar  ", and it has times there. */
	if (!memcmp(header + 257, "ustar\0", 6) && *prefix)
		sprintf(path, "%.155s/%.100s", prefix, header);
	else
		sprintf(path, "%.100s", header);
}

static enum part take_file(struct tar_split *split, uint64_t size)
{
	char path[PATH_MAX];
	size_t length;

	if (split->path[0])
		strcpy(path, split->path);
	else
		name_of(split->header, path);
	length = strlen(path);
	if (!size || split->sparse || !length || path[length - 1] == '/')
		return KEPT;
	put_file(split, path, size);
	return CONTENT;
}

/* What follows the header. */
static enum part take_header(struct tar_split *split, uint64_t *size)
{
	const char type = split->header[156];
	enum part part = KEPT;

	if (!is_header(split->header) || !read_number(split->header + 124, 12, size))
		return REST;
	switch (type) {
	case 'x':
	case 'L':
		split->note_type = type;
		split->note = *size <= NOTE_MAX ? calloc(1, *size + 1) : NULL;
		return split->note ? NOTE : REST;
	case 'g':
	case 'K':
		return KEPT; /* the notes are for the next one still */
	case 'S':
		return REST; /* more headers may follow than its size says */
	case '0':
	case '7':
	case '\0':
		*size = split->has_size ? split->size : *size;
		part = take_file(split, *size);
		break;
	case '1':
	case '2':
	case '3':
	case '4':
	case '5':
	case '6':
		*size = 0; /* whatever it says, as Go's reader has it */
		break;
	default:
		*size = split->has_size ? split->size : *size;
	}
	forget_notes(split);
	return part;
}

static void end_header(struct tar_split *split)
{
	keep(split, split->header, BLOCK);
	split->header_size = 0;
	split->part = take_header(split, &split->left);
	split->padding = (size_t)(-split->left % BLOCK);
}

/* A part has no bytes left. */
static void end_part(struct tar_split *split)
{
	if (split->part == NOTE)
		take_note(split);
	split->part = split->padding ? KEPT : HEADER;
	split->left = split->padding;
	split->padding = 0;
}

void tar_split_add(struct tar_split *split, const void *bytes, size_t size)
{
	const char *at = bytes;

	while (size) {
		const uint64_t wanted = split->part == HEADER ? BLOCK - split->header_size
					: split->part == REST ? size
							      : split->left;
		const size_t taken = size < wanted ? size : (size_t)wanted;

		if (split->part == HEADER)
			memcpy(split->header + split->header_size, at, taken);
		else if (split->part != CONTENT)
			keep(split, at, taken);
		if (split->part == NOTE)
			memcpy(split->note + split->note_size, at, taken);
		at += taken;
		size -= taken;
		if (split->part == HEADER) {
			split->header_size += taken;
			if (split->header_size == BLOCK)
				end_header(split);
		} else if (split->part != REST) {
			split->note_size += split->part == NOTE ? taken : 0;
			split->left -= taken;
		}
		while (split->part != HEADER && split->part != REST && !split->left)
			end_part(split);
	}
}

int tar_split_end(struct tar_split *split)
{
	bool failed;

	keep(split, split->header, split->header_size);
	flush(split);
	failed = split->failed;
	errno = 0;
	failed = gzclose(split->out) != Z_OK || failed;
	free(split->note);
	free(split);
	return failed ? errno ? -errno : -ENOSPC : 0;
}

/* -- and back --------------------------------------------------------------------------------- */

struct joining {
	gzFile record;
	int root;
	const struct tar_sink *sink;
	const atomic_bool *cancel;
	char *block; /* of COPY bytes */
};

static bool get(const struct joining *joining, void *bytes, size_t size)
{
	return gzread(joining->record, bytes, (unsigned int)size) == (int)size;
}

static bool get_number(const struct joining *joining, unsigned int size, uint64_t *out)
{
	unsigned char bytes[8];

	*out = 0;
	if (!get(joining, bytes, size))
		return false;
	for (unsigned int i = 0; i < size; i++)
		*out |= (uint64_t)bytes[i] << (8 * i);
	return true;
}

static int join_raw(const struct joining *joining)
{
	uint64_t size;

	if (!get_number(joining, 4, &size) || size > RAW_MAX || !get(joining, joining->block, size))
		return -EBADMSG;
	return joining->sink->put(joining->sink->arg, joining->block, size);
}

static int join_file(const struct joining *joining)
{
	uint64_t left, length;
	char path[PATH_MAX];
	int rc = 0;

	if (!get_number(joining, 8, &left) || !get_number(joining, 2, &length) ||
	    length >= sizeof(path) || !get(joining, path, length))
		return -EBADMSG;
	path[length] = '\0';
	AUTO_FD int file = tree_open_file(joining->root, path);
	if (file < 0)
		return durable_is_transient(file) ? file : -EBADMSG;
	while (!rc && left) {
		const ssize_t got = read(file, joining->block, left < COPY ? left : COPY);
		if (joining->cancel && *joining->cancel)
			return -ECANCELED;
		if (got < 0 && errno == EINTR)
			continue;
		if (got <= 0)
			return got < 0 ? -errno : -EBADMSG;
		left -= (uint64_t)got;
		rc = joining->sink->put(joining->sink->arg, joining->block, (size_t)got);
	}
	return rc;
}

static int join_all(const struct joining *joining)
{
	char kind;
	int got, trouble, rc = 0;

	while (!rc && (got = gzread(joining->record, &kind, 1)) == 1) {
		rc = kind == 'R' ? join_raw(joining) : kind == 'F' ? join_file(joining) : -EBADMSG;
		if (!rc && joining->cancel && *joining->cancel)
			rc = -ECANCELED;
	}
	gzerror(joining->record, &trouble);
	if (trouble == Z_ERRNO)
		return -EIO;
	return rc ? rc : got < 0 ? -EBADMSG : 0;
}

int tar_split_join(int record, int root, const struct tar_sink *sink, const atomic_bool *cancel)
{
	AUTO_FREE char *block = malloc(COPY);
	struct joining joining = {.root = root, .sink = sink, .cancel = cancel, .block = block};
	const int fd = dup(record);
	int rc;

	joining.record = fd < 0 ? NULL : gzdopen(fd, "rb");
	if (!block || !joining.record) {
		if (joining.record)
			gzclose(joining.record);
		else if (fd >= 0)
			close(fd);
		return -ENOMEM;
	}
	rc = join_all(&joining);
	gzclose(joining.record);
	return rc;
}
