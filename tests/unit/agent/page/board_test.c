/* SPDX-License-Identifier: BSD-2-Clause */
/* What readers of the page are told, however slow they are. */
#include "agent/page/board.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

enum { ROOM = 4096 };

static struct board *board;

static int open_board(void **state)
{
	(void)state;
	board = board_new();
	return board ? 0 : -1;
}

static int close_board(void **state)
{
	(void)state;
	board_free(board);
	return 0;
}

/* "a=1 b=2": a round that says this and nothing else. */
static void say(const char *all)
{
	char *copy = strdup(all), *rest = copy, *word;

	board_begin(board);
	while ((word = strsep(&rest, " "))) {
		char *value = strchr(word, '=');

		if (!value)
			continue;
		*value++ = '\0';
		assert_int_equal(board_write(board, word, 0, 0, value), 0);
	}
	board_end(board);
	free(copy);
}

static void expect(struct board_place *place, const char *wanted)
{
	char text[ROOM] = "";

	assert_int_equal(board_read(board, place, text, sizeof(text)), strlen(wanted));
	assert_string_equal(text, wanted);
}

static void the_whole_first_then_changes(void **state)
{
	struct board_place place = {0};

	(void)state;
	say("a=1 b=2");
	expect(&place, "{\"new\":true,\"whole\":true ,\"changes\":[[\"a\",1],[\"b\",2]]}");
	expect(&place, "");
	say("a=1 b=3 c=4");
	expect(&place, "{\"new\":false,\"whole\":true ,\"changes\":[[\"b\",3],[\"c\",4]]}");
	say("a=1 c=4");
	expect(&place, "{\"new\":false,\"whole\":true ,\"changes\":[[\"b\",null]]}");
	say("a=1 c=4 b=5");
	expect(&place, "{\"new\":false,\"whole\":true ,\"changes\":[[\"b\",5]]}");
}

static void an_empty_board_is_said_once(void **state)
{
	struct board_place place = {0};

	(void)state;
	expect(&place, "{\"new\":true,\"whole\":true ,\"changes\":[]}");
	expect(&place, "");
}

/* A reader that comes later never saw what was gone by then. */
static void the_newest_state_alone(void **state)
{
	struct board_place slow = {0}, late = {0};

	(void)state;
	say("a=1 b=1");
	expect(&slow, "{\"new\":true,\"whole\":true ,\"changes\":[[\"a\",1],[\"b\",1]]}");
	say("a=2 b=1");
	say("a=3 b=1");
	say("a=4");
	expect(&slow, "{\"new\":false,\"whole\":true ,\"changes\":[[\"a\",4],[\"b\",null]]}");
	expect(&late, "{\"new\":true,\"whole\":true ,\"changes\":[[\"a\",4]]}");
}

static void versions_spare_the_writing(void **state)
{
	(void)state;
	board_begin(board);
	assert_false(board_keep(board, "a", 7, 1));
	assert_int_equal(board_write(board, "a", 7, 1, "1"), 0);
	board_end(board);
	board_begin(board);
	assert_false(board_keep(board, "a", 7, 2));
	assert_true(board_keep(board, "a", 7, 1));
	board_end(board);
	board_begin(board);
	board_end(board);
	board_begin(board);
	assert_false(board_keep(board, "a", 7, 1)); /* it was gone */
	board_end(board);
}

/* Pieces, changes between them, more that is gone than is kept: in the end each reader knows what
 * there is. */
static void every_reader_ends_with_the_truth(void **state)
{
	enum { KEYS = 3000, READERS = 3, ROUNDS = 60, PIECE = 700 };
	static int truth[KEYS], seen[READERS][KEYS];
	struct board_place places[READERS] = {0};
	const char *given = getenv("FL_SEED");
	const unsigned int seed = given ? (unsigned int)atoi(given) : (unsigned int)time(NULL);

	(void)state;
	print_message("FL_SEED=%u\n", seed);
	srandom(seed);
	for (int round = 0; round < ROUNDS; round++) {
		board_begin(board);
		for (int i = 0; i < KEYS; i++) {
			char key[16], value[16];

			if (random() % 4 == 0)
				truth[i] = random() % 2 ? (int)(random() % 1000) + 1 : 0;
			snprintf(key, sizeof(key), "k%d", i);
			snprintf(value, sizeof(value), "%d", truth[i]);
			if (truth[i])
				assert_int_equal(board_write(board, key, 0, 0, value), 0);
		}
		board_end(board);
		for (int reader = 0; reader < READERS; reader++) {
			char text[PIECE];
			long pieces = round == ROUNDS - 1 ? -1 : random() % 40;

			while (pieces-- && board_read(board, &places[reader], text, sizeof(text))) {
				if (strstr(text, "\"new\":true"))
					memset(seen[reader], 0, sizeof(seen[reader]));
				for (char *at = text; (at = strstr(at, "[\"k")); at++)
					seen[reader][atoi(at + 3)] = atoi(strchr(at, ',') + 1);
			}
			if (round == ROUNDS - 1)
				assert_memory_equal(seen[reader], truth, sizeof(truth));
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(the_whole_first_then_changes, open_board, close_board),
	    cmocka_unit_test_setup_teardown(an_empty_board_is_said_once, open_board, close_board),
	    cmocka_unit_test_setup_teardown(the_newest_state_alone, open_board, close_board),
	    cmocka_unit_test_setup_teardown(versions_spare_the_writing, open_board, close_board),
	    cmocka_unit_test_setup_teardown(every_reader_ends_with_the_truth, open_board,
					    close_board),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
