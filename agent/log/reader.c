/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/log/reader.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "control/base/cleanup.h"
#include "control/base/durable.h"

enum { BLOCK = 64 << 10 };

struct log_reader {
	char *path;
	struct log_query query;
	int fd;            /* the file that is read; -1: none was there yet */
	ino_t inode;       /* of it: its name changes when it is rotated */
	off_t at;          /* where in it buffer[start] comes from */
	size_t start, end; /* what of the buffer is not taken yet */
	/* The log's end when it was opened. */
	ino_t last_inode;
	off_t last_size;
	/* Until the tail's first line is found, it is looked for backwards from `at`. */
	bool seeks, newest; /* newest: no entry was seen yet */
	int64_t wanted;     /* lines */
	uint64_t damaged;
	int trouble; /* a file could not be read: to go on would leave a gap */
	char buffer[2 * LOG_ENTRY_MAX];
};

_Static_assert(sizeof(((struct log_reader *)0)->buffer) >= BLOCK + LOG_ENTRY_MAX,
	       "a block, and the rest of an entry that begins in it");

static int open_file(struct log_reader *reader, unsigned int number)
{
	char path[PATH_MAX];

	if (number)
		snprintf(path, sizeof(path), "%s.%u", reader->path, number);
	else
		snprintf(path, sizeof(path), "%s", reader->path);
	const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
	if (fd < 0 && durable_is_transient(-errno))
		reader->trouble = -errno;
	return fd < 0 ? -errno : fd;
}

/* Number of the oldest file that is there, -1: none. */
static int oldest(struct log_reader *reader)
{
	int found = -1;

	for (unsigned int i = 0; i <= LOG_FILES_MAX; i++) {
		AUTO_FD int fd = open_file(reader, i);
		if (fd < 0 && i > 0)
			break;
		found = fd < 0 ? found : (int)i;
	}
	return found;
}

static void take_file(struct log_reader *reader, int fd)
{
	struct stat stat;

	if (reader->fd >= 0)
		close(reader->fd);
	reader->fd = fd;
	reader->at = 0;
	reader->start = reader->end = 0;
	reader->inode = fd >= 0 && !fstat(fd, &stat) ? stat.st_ino : 0;
}

static void spend(size_t *budget, size_t bytes)
{
	*budget -= bytes < *budget ? bytes : *budget;
}

/* -- the tail --------------------------------------------------------------------------------- */
/* Whether an entry, which ends in "\n" in the program's words, ends a line: as docker counts its
 * tail. */
static bool ends_line(const char *text, size_t length)
{
	const char *end = memmem(text, length, "\",\"stream\":", 11);
	const char *at = end ? end - 1 : text;

	if (!end || at == text || *at != 'n')
		return false;
	while (at > text && at[-1] == '\\')
		at--;
	return (end - 1 - at) % 2; /* else a backslash and an "n" */
}

/* The file that was rotated before the one that is read; -1: none. */
static int find_older(struct log_reader *reader)
{
	bool passed = false;

	for (unsigned int i = 0; i <= LOG_FILES_MAX; i++) {
		struct stat stat;
		AUTO_FD int fd = open_file(reader, i);
		if (fd < 0 && i)
			break;
		if (passed && fd >= 0)
			return steal_fd(&fd);
		passed |= fd >= 0 && !fstat(fd, &stat) && stat.st_ino == reader->inode;
	}
	return -1;
}

/* Goes back over the entries in buffer[0..end), which is from reader->at. True: the tail begins
 * where `at` is now. Else the rest, whose entry begins before it, stays in the buffer. */
static bool count_back(struct log_reader *reader, size_t end)
{
	while (end) {
		const char *before = memrchr(reader->buffer, '\n', end - 1);
		const size_t begin = before ? (size_t)(before + 1 - reader->buffer) : 0;
		if (!before && reader->at)
			break;
		if (reader->newest || ends_line(reader->buffer + begin, end - begin)) {
			if (!reader->wanted) {
				reader->at += (off_t)end;
				return true;
			}
			reader->wanted--;
		}
		reader->newest = false;
		end = begin;
	}
	reader->end = end < LOG_ENTRY_MAX ? end : 0; /* no entry is that long */
	return false;
}

/* Looks at one block more, of this file or an older one. */
static void seek_back(struct log_reader *reader, size_t *budget)
{
	const size_t length = reader->at < BLOCK ? (size_t)reader->at : BLOCK;

	memmove(reader->buffer + length, reader->buffer, reader->end);
	reader->at -= (off_t)length;
	spend(budget, length);
	const ssize_t got = pread(reader->fd, reader->buffer, length, reader->at);
	if (got < 0) {
		reader->trouble = -errno;
	} else if (got != (ssize_t)length) {
		reader->at = 0; /* emptied meanwhile */
		reader->seeks = false;
	} else if (count_back(reader, length + reader->end)) {
		reader->seeks = false;
	} else if (!reader->at) {
		const int older = find_older(reader);
		struct stat stat;
		reader->seeks = older >= 0;
		if (older >= 0)
			take_file(reader, older);
		if (older >= 0 && !fstat(older, &stat))
			reader->at = stat.st_size;
	}
	if (reader->seeks)
		return;
	reader->end = 0;
	lseek(reader->fd, reader->at, SEEK_SET);
}

/* -- opening ---------------------------------------------------------------------------------- */
static void begin(struct log_reader *reader)
{
	int last = open_file(reader, 0), first;
	struct stat stat;

	if (last < 0)
		last = open_file(reader, 1); /* it is being rotated */
	take_file(reader, last);
	if (last >= 0 && !fstat(last, &stat))
		reader->last_size = stat.st_size;
	reader->last_inode = reader->inode;
	reader->seeks = reader->newest = last >= 0 && reader->query.tail >= 0;
	reader->wanted = reader->query.tail;
	if (reader->seeks)
		reader->at = reader->last_size;
	else if ((first = oldest(reader)) > 0)
		take_file(reader, open_file(reader, (unsigned int)first));
}

int log_reader_open(const char *path, const struct log_query *query, struct log_reader **out)
{
	struct log_reader *reader = calloc(1, sizeof(*reader));

	if (!reader || !(reader->path = strdup(path))) {
		free(reader);
		return -ENOMEM;
	}
	reader->query = *query;
	reader->fd = -1;
	begin(reader);
	*out = reader;
	return 0;
}

void log_reader_close(struct log_reader *reader)
{
	if (reader->fd >= 0)
		close(reader->fd);
	free(reader->path);
	free(reader);
}

uint64_t log_reader_damaged(const struct log_reader *reader)
{
	return reader->damaged;
}

/* -- reading ---------------------------------------------------------------------------------- */
/* Whether all is read that was there at the opening. */
static bool is_over(const struct log_reader *reader)
{
	return reader->query.ends && (reader->fd < 0 || (reader->inode == reader->last_inode &&
							 reader->at >= reader->last_size));
}

/* The file that came after the one that is read, which is at its end; -1: none. */
static int find_next(struct log_reader *reader)
{
	bool has_last = false; /* what the log ended with is still to come */
	int newer = -1;

	for (unsigned int i = 0; i <= LOG_FILES_MAX; i++) {
		struct stat stat;
		AUTO_FD int fd = open_file(reader, i);
		if (fd < 0 && i)
			break; /* ours was thrown away: go on with the oldest that is left */
		if (fd < 0 || fstat(fd, &stat) < 0)
			continue;
		if (stat.st_ino == reader->inode) {
			/* Emptied in place, where there is to be one file only: from its beginning
			 * again. */
			if (!i && !reader->query.ends &&
			    lseek(reader->fd, 0, SEEK_CUR) > stat.st_size)
				return steal_fd(&fd);
			break;
		}
		has_last |= stat.st_ino == reader->last_inode;
		if (newer >= 0)
			close(newer);
		newer = steal_fd(&fd);
	}
	if (newer < 0 || has_last || !reader->query.ends)
		return newer;
	close(newer);
	return -1;
}

/* More bytes of the file that is open; 0: its end, for now. */
static ssize_t read_more(struct log_reader *reader, size_t *budget)
{
	ssize_t got;

	memmove(reader->buffer, reader->buffer + reader->start, reader->end - reader->start);
	reader->end -= reader->start;
	reader->start = 0;
	if (reader->end == sizeof(reader->buffer)) {
		/* No entry is that long. */
		reader->damaged++;
		reader->at += (off_t)reader->end;
		spend(budget, reader->end);
		reader->end = 0;
	}
	do {
		got = read(reader->fd, reader->buffer + reader->end,
			   sizeof(reader->buffer) - reader->end);
	} while (got < 0 && errno == EINTR);
	if (got > 0)
		reader->end += (size_t)got;
	return got < 0 ? -errno : got;
}

/* More bytes, of this file or the next; 0: the end, for now. */
static ssize_t fill(struct log_reader *reader, size_t *budget)
{
	ssize_t got = reader->fd < 0 ? 0 : read_more(reader, budget);
	int newer;

	if (got)
		return got;
	newer = find_next(reader);
	if (newer < 0)
		return 0;
	/* It was rotated. What came between our last read and that is still in the old file. */
	got = reader->fd < 0 ? 0 : read_more(reader, budget);
	if (got) {
		close(newer);
		return got;
	}
	take_file(reader, newer);
	return read_more(reader, budget);
}

static bool is_timely(const struct log_query *query, int64_t time_ns)
{
	return (!query->since_ns || time_ns >= query->since_ns) &&
	       (!query->until_ns || time_ns < query->until_ns);
}

/* Decodes only what may be wanted: most of a long log is older than --since. */
static bool take_entry(struct log_reader *reader, const char *line, size_t length,
		       struct log_entry *entry)
{
	const struct log_query *query = &reader->query;
	int64_t time_ns;

	if ((query->since_ns || query->until_ns) && log_entry_time(line, length, &time_ns) &&
	    !is_timely(query, time_ns))
		return false;
	if (!log_entry_decode(line, length, entry)) {
		reader->damaged++;
		return false;
	}
	return (entry->stream == LOG_STDOUT ? query->stdout_ : query->stderr_) &&
	       is_timely(query, entry->time_ns);
}

int log_reader_next(struct log_reader *reader, size_t *budget, struct log_entry *entry)
{
	while (*budget) {
		if (reader->trouble)
			return reader->trouble;
		if (reader->seeks) {
			seek_back(reader, budget);
			continue;
		}
		if (is_over(reader))
			return 0;
		char *at = reader->buffer + reader->start;
		const char *end = memchr(at, '\n', reader->end - reader->start);
		if (!end) {
			const ssize_t got = fill(reader, budget);
			if (got <= 0 && !reader->trouble)
				return (int)got;
			continue;
		}
		const size_t length = (size_t)(end - at);
		reader->start += length + 1;
		reader->at += (off_t)length + 1;
		spend(budget, length + 1);
		if (take_entry(reader, at, length, entry))
			return 1;
	}
	return -EAGAIN;
}
