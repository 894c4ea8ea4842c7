/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_PAGE_BOARD_H
#define FL_AGENT_PAGE_BOARD_H
/*
 * What pages show: values of JSON by key, each once, in the order in which they changed last. A
 * reader has a place in that order, and is given what stands behind it:
 *
 *   task/b1 (7)   node/a2 (8)   task/c3 (12)   task/a1, gone (13)
 *                       ^ a reader at 8 is due the last two
 *
 * So a slow reader skips what is no longer so, and nothing is kept for it. Pure.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
	BOARD_KEY_SIZE = 64,  /* letters, digits and punctuation that JSON leaves as it is */
	BOARD_GONE_MAX = 1024 /* who is further behind begins anew */
};

struct board;

struct board *board_new(void);         /* NULL: no memory */
void board_free(struct board *board);  /* NULL is fine */
void board_clear(struct board *board); /* as new; no reader may go on */

/* A round says all that there is: what is neither kept nor written until its end is gone. */
void board_begin(struct board *board);
/* True: the key is there, made of these versions of whatever it shows; nothing is to be written. */
bool board_keep(struct board *board, const char *key, uint64_t version, uint64_t version_too);
/* value: copied. Where it is as it was, readers hear nothing. -ENOMEM: the key is as it was. */
int board_write(struct board *board, const char *key, uint64_t version, uint64_t version_too,
		const char *value);
void board_end(struct board *board);

/* Zeroed: a new reader's. */
struct board_place {
	uint64_t at;    /* of the last change that was read */
	uint64_t since; /* what was gone by then, the reader never saw */
	bool begun;
};
/*
 * Writes {"new": BOOL, "whole": BOOL, "changes": [[KEY, VALUE or null], ...]}: as many changes as
 * fit. new: the reader is to forget what it knows. whole: it has everything now. Moves the place.
 * 0: there is nothing to say. room must hold a value and 64 bytes: longer ones are passed over.
 */
size_t board_read(const struct board *board, struct board_place *place, char *text, size_t room);
#endif
