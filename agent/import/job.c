/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/import/job.h"

#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "agent/import/import_limits.h"
#include "control/base/cleanup.h"

struct job_block {
	struct job_block *next;
	max_align_t bytes[];
};

struct message {
	json_int_t rank;
	const char *text;
};

void *job_need(void *allocated)
{
	if (allocated)
		return allocated;
	fputs("not enough memory to import the file\n", stderr);
	exit(1);
}

void *job_alloc(struct job *job, size_t size)
{
	struct job_block *block = job_need(calloc(1, sizeof(*block) + size));

	block->next = job->blocks;
	job->blocks = block;
	return block->bytes;
}

char *job_copy(struct job *job, const char *text, size_t length)
{
	return memcpy(job_alloc(job, length + 1), text, length);
}

json_t *job_keep(struct job *job, json_t *value)
{
	if (!job->kept)
		job->kept = json_array();
	return job_need(json_array_append_new(job->kept, value) ? NULL : value);
}

__attribute__((format(printf, 4, 0))) static void add(struct job *job, struct place place, const char *kind, const char *format,
						      va_list arguments)
{
	char text[600], line[16] = "", whole[1200];
	json_int_t rank;

	if (job->stopped)
		return;
	if (!job->messages)
		job->messages = job_keep(job, json_object());
	vsnprintf(text, sizeof(text), format, arguments);
	if (place.line)
		snprintf(line, sizeof(line), ":%u", place.line);
	snprintf(whole, sizeof(whole), "%.500s%s: %s: %s", place.file, line, kind, text);
	/* Messages quote the input, which must not control the terminal. */
	for (char *at = whole; *at; at++)
		if ((unsigned char)*at < ' ' || (unsigned char)*at > '~')
			*at = '?';
	rank = (json_int_t)place.order << 24 | (json_int_t)json_object_size(job->messages);
	if (!json_object_get(job->messages, whole))
		json_object_set_new(job->messages, whole, json_integer(rank));
}

bool job_error(struct job *job, struct place place, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	add(job, place, "error", format, arguments);
	va_end(arguments);
	if (++job->errors == IMPORT_MESSAGES_MAX) {
		job_note(job, place, "stopped after %d errors", IMPORT_MESSAGES_MAX);
		job->stopped = true;
	}
	return false;
}

void job_note(struct job *job, struct place place, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	add(job, place, "note", format, arguments);
	va_end(arguments);
}

bool job_spend(struct job *job, struct place place, size_t bytes)
{
	job->spent += bytes;
	if (job->spent > job->bytes_max) {
		job_error(job, place, "the input grows beyond %zu MiB here; import it in parts", job->bytes_max >> 20);
		job->stopped = true;
	}
	return !job->stopped;
}

static int by_rank(const void *left, const void *right)
{
	const struct message *a = left, *b = right;

	return (a->rank > b->rank) - (a->rank < b->rank);
}

void job_end(struct job *job, FILE *messages)
{
	AUTO_FREE struct message *list = job_need(calloc(json_object_size(job->messages) + 1, sizeof(*list)));
	const char *text;
	size_t count = 0;
	json_t *rank;

	json_object_foreach (job->messages, text, rank)
		list[count++] = (struct message){json_integer_value(rank), text};
	qsort(list, count, sizeof(*list), by_rank);
	for (size_t i = 0; i < count; i++)
		fprintf(messages, "%s\n", list[i].text);
	json_decref(job->kept);
	while (job->blocks) {
		struct job_block *block = job->blocks;

		job->blocks = block->next;
		free(block);
	}
}
