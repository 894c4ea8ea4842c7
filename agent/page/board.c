/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/page/board.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/id_map.h"

struct entry {
	const char *key; /* the first, for id_map */
	struct entry *next, *previous;
	uint64_t changed; /* the board's count then */
	uint64_t versions[2];
	uint64_t round; /* in which it was seen last */
	char *value;    /* NULL: it is gone */
	char text[BOARD_KEY_SIZE];
};

struct board {
	struct id_map map;
	struct entry *first, *last; /* the last changed last */
	uint64_t changes, round;
	uint64_t forgotten; /* the newest change of those that were gone and are no longer here */
	size_t gone;
};

struct board *board_new(void)
{
	return calloc(1, sizeof(struct board));
}

void board_clear(struct board *board)
{
	for (struct entry *entry = board->first, *next; entry; entry = next) {
		next = entry->next;
		free(entry->value);
		free(entry);
	}
	id_map_clear(&board->map);
	*board = (struct board){0};
}

void board_free(struct board *board)
{
	if (board)
		board_clear(board);
	free(board);
}

static void take_out(struct board *board, struct entry *entry)
{
	*(entry->previous ? &entry->previous->next : &board->first) = entry->next;
	*(entry->next ? &entry->next->previous : &board->last) = entry->previous;
}

static void put_last(struct board *board, struct entry *entry)
{
	entry->next = NULL;
	entry->previous = board->last;
	*(board->last ? &board->last->next : &board->first) = entry;
	board->last = entry;
	entry->changed = ++board->changes;
}

void board_begin(struct board *board)
{
	board->round++;
}

bool board_keep(struct board *board, const char *key, uint64_t version, uint64_t version_too)
{
	struct entry *entry = id_map_get(&board->map, key);

	if (!entry || !entry->value || entry->versions[0] != version ||
	    entry->versions[1] != version_too)
		return false;
	entry->round = board->round;
	return true;
}

static struct entry *add(struct board *board, const char *key)
{
	struct entry *entry = calloc(1, sizeof(*entry));

	assert(strlen(key) < BOARD_KEY_SIZE);
	if (!entry)
		return NULL;
	entry->key = strcpy(entry->text, key);
	if (id_map_add(&board->map, entry)) {
		free(entry);
		return NULL;
	}
	put_last(board, entry);
	return entry;
}

int board_write(struct board *board, const char *key, uint64_t version, uint64_t version_too,
		const char *value)
{
	struct entry *entry = id_map_get(&board->map, key);
	const bool same = entry && entry->value && strcmp(entry->value, value) == 0;
	const bool was_gone = entry && !entry->value;
	char *copy = same ? NULL : strdup(value);

	if (!same && !copy)
		return -ENOMEM;
	if (!entry && !(entry = add(board, key))) {
		free(copy);
		return -ENOMEM;
	}
	entry->versions[0] = version;
	entry->versions[1] = version_too;
	entry->round = board->round;
	if (same)
		return 0;
	board->gone -= was_gone;
	free(entry->value);
	entry->value = copy;
	take_out(board, entry);
	put_last(board, entry);
	return 0;
}

static void forget_gone(struct board *board)
{
	for (struct entry *entry = board->first, *next; board->gone > BOARD_GONE_MAX;
	     entry = next) {
		next = entry->next;
		if (entry->value)
			continue;
		board->forgotten = entry->changed;
		board->gone--;
		id_map_remove(&board->map, entry->key);
		take_out(board, entry);
		free(entry);
	}
}

void board_end(struct board *board)
{
	const uint64_t before = board->changes;

	for (struct entry *entry = board->first, *next; entry && entry->changed <= before;
	     entry = next) {
		next = entry->next;
		if (!entry->value || entry->round == board->round)
			continue;
		free(entry->value);
		entry->value = NULL;
		board->gone++;
		take_out(board, entry);
		put_last(board, entry);
	}
	forget_gone(board);
}

/* The first change that the reader has not read. */
static const struct entry *find(const struct board *board, uint64_t at)
{
	const struct entry *entry = board->last;

	if (!entry || entry->changed <= at)
		return NULL;
	while (entry->previous && entry->previous->changed > at)
		entry = entry->previous;
	return entry;
}

size_t board_read(const struct board *board, struct board_place *place, char *text, size_t room)
{
	static const char end[] = "]}";
	const bool is_new =
	    !place->begun || (board->forgotten > place->at && board->forgotten > place->since);
	const struct entry *entry;
	size_t size, start;
	char *whole;

	if (is_new)
		*place = (struct board_place){.since = board->changes, .begun = true};
	entry = find(board, place->at);
	if (!entry && !is_new)
		return 0;
	size = (size_t)snprintf(text, room, "{\"new\":%s,\"whole\":", is_new ? "true" : "false");
	whole = text + size;
	size += (size_t)snprintf(whole, room - size, "false,\"changes\":[");
	start = size;
	for (; entry; entry = entry->next) {
		const char *value = entry->value ? entry->value : "null";
		const size_t more = strlen(entry->key) + strlen(value) + sizeof(",[\"\",]") - 1;

		if (size + more + sizeof(end) > room && size > start)
			break;
		place->at = entry->changed;
		if (size + more + sizeof(end) > room ||
		    (!entry->value && entry->changed <= place->since))
			continue;
		size += (size_t)snprintf(text + size, room - size, "%s[\"%s\",%s]",
					 size > start ? "," : "", entry->key, value);
	}
	if (!entry)
		memcpy(whole, "true ", 5);
	memcpy(text + size, end, sizeof(end));
	return size + sizeof(end) - 1;
}
