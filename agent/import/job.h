/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_IMPORT_JOB_H
#define FL_AGENT_IMPORT_JOB_H
/* One conversion: its memory, its budget of input, and its messages. */
#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

struct place {
	const char *file;
	uint32_t line;  /* 0: the whole file */
	uint32_t order; /* rises as lines are read, across files */
};

/* Starts as zeros but for bytes_max. */
struct job {
	struct job_block *blocks;
	json_t *kept, *messages;
	size_t bytes_max, spent, errors;
	uint32_t lines_read;
	bool stopped; /* a limit is reached: readers return, and later messages are dropped */
};

/* These live until job_end, and never fail: see import_convert. */
void *job_alloc(struct job *job, size_t size); /* zeroed */
char *job_copy(struct job *job, const char *text, size_t length);
json_t *job_keep(struct job *job, json_t *value); /* steals the reference */
/* Exits if a result is NULL, for want of memory. */
void *job_need(void *allocated);

/* Counts bytes of input. False: the job is stopped. */
bool job_spend(struct job *job, struct place place, size_t bytes);

/* An error fails the job, which goes on to find the others. Returns false. */
__attribute__((format(printf, 3, 4))) bool job_error(struct job *job, struct place place, const char *format, ...);
__attribute__((format(printf, 3, 4))) void job_note(struct job *job, struct place place, const char *format, ...);

/* Prints each message once, in the order of the input, and frees everything. */
void job_end(struct job *job, FILE *messages);
#endif
