// SPDX-License-Identifier: BSD-2-Clause
/*
 * "What makes no sense changes nothing": a good message, and the same with one thing wrong, for
 * core.c, append.c, snapshot.c and members.c. Member 1 of three gets them, in term 1.
 */
#include "tests/unit/raft/core/alone.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static struct raft_entry entries[RAFT_MESSAGE_ENTRIES_MAX + 1];
static struct raft_snapshot snapshot;
static struct raft_bytes *bytes;
static struct raft_message m;

static struct raft *open_member(uint32_t voters)
{
	const struct raft_options options = options_of(1);
	struct raft *r;

	assert_int_equal(
	    raft_open(&options, &(struct raft_restored){.snapshot = bootstrap(voters)}, &r), 0);
	return r;
}

static struct raft_status status_of(const struct raft *r)
{
	struct raft_status status;

	raft_get_status(r, &status);
	return status;
}

/* From member 2, in term 3. */
static void make_good(uint8_t type)
{
	m = (struct raft_message){
	    .type = type, .from = 2, .to = 1, .term = 3, .index = 1, .log_term = 1};
	for (uint32_t i = 0; i <= RAFT_MESSAGE_ENTRIES_MAX; i++)
		entries[i] =
		    (struct raft_entry){.index = 2 + i, .term = 2, .type = RAFT_ENTRY_EMPTY};
	m.entries = entries;
	m.entry_count = 2;
	snapshot = bootstrap(3);
	snapshot.index = 9;
	snapshot.size = bytes->size;
	m.snapshot = &snapshot;
	m.chunk = bytes;
}

/* The least that a message of a newer term does is to begin that term. */
static bool is_heard(void)
{
	struct raft *r = open_member(3);
	bool heard;

	assert_int_equal(raft_step(r, &m), 0);
	heard = status_of(r).term != 1;
	raft_close(r);
	return heard;
}

#define HEARD(type, ...)   assert_true((make_good(type), __VA_ARGS__, is_heard()))
#define IGNORED(type, ...) assert_false((make_good(type), __VA_ARGS__, is_heard()))

static void any_message(void **state)
{
	(void)state;
	HEARD(RAFT_HEARTBEAT, m.from = 3);
	IGNORED(RAFT_HEARTBEAT, m.to = 3);
	IGNORED(RAFT_HEARTBEAT, m.from = 0);
	IGNORED(RAFT_HEARTBEAT, m.from = 1);
	IGNORED(RAFT_HEARTBEAT, m.term = UINT64_MAX);
	IGNORED(RAFT_HEARTBEAT, m.index = UINT64_MAX);
	IGNORED(RAFT_HEARTBEAT, m.type = 0);
	IGNORED(RAFT_HEARTBEAT, m.type = RAFT_MESSAGE_TYPES);
	HEARD(RAFT_VOTE, m.log_term = 2);
	IGNORED(RAFT_VOTE, m.log_term = 3);
}

static void appends(void **state)
{
	(void)state;
	HEARD(RAFT_APPEND, m.entry_count = RAFT_MESSAGE_ENTRIES_MAX);
	IGNORED(RAFT_APPEND, m.entry_count = RAFT_MESSAGE_ENTRIES_MAX + 1);
	IGNORED(RAFT_APPEND, m.entries = NULL);
	IGNORED(RAFT_APPEND, m.log_term = 0);
	HEARD(RAFT_APPEND, m.entry_count = 0, m.log_term = 3);
	IGNORED(RAFT_APPEND, m.entry_count = 0, m.log_term = 4);
	IGNORED(RAFT_APPEND, entries[1].index++);
	HEARD(RAFT_APPEND, entries[1].term = 3);
	IGNORED(RAFT_APPEND, entries[1].term = 4);
	IGNORED(RAFT_APPEND, entries[1].term = 1);
	IGNORED(RAFT_APPEND, entries[1].type = 9);
	IGNORED(RAFT_APPEND, entries[1].data = bytes);
	IGNORED(RAFT_APPEND, entries[1].type = RAFT_ENTRY_MEMBERS);
	IGNORED(RAFT_APPEND, entries[1].type = RAFT_ENTRY_MEMBERS, entries[1].data = bytes);
}

static void snapshots(void **state)
{
	(void)state;
	HEARD(RAFT_SNAPSHOT, m.last = true);
	IGNORED(RAFT_SNAPSHOT, m.last = true, snapshot.size++);
	IGNORED(RAFT_SNAPSHOT, m.snapshot = NULL);
	IGNORED(RAFT_SNAPSHOT, snapshot.index = 0);
	IGNORED(RAFT_SNAPSHOT, snapshot.index = UINT64_MAX);
	IGNORED(RAFT_SNAPSHOT, snapshot.term = 0);
	HEARD(RAFT_SNAPSHOT, snapshot.term = 3);
	IGNORED(RAFT_SNAPSHOT, snapshot.term = 4);
	IGNORED(RAFT_SNAPSHOT, snapshot.members.count = 0);
	IGNORED(RAFT_SNAPSHOT, snapshot.members.member[1].id = 1);
	IGNORED(RAFT_SNAPSHOT, m.offset = 1);
	IGNORED(RAFT_SNAPSHOT, m.offset = snapshot.size + 1);
	IGNORED(RAFT_SNAPSHOT, m.chunk = NULL);
	HEARD(RAFT_SNAPSHOT, m.chunk = NULL, m.offset = snapshot.size, m.last = true);
}

static void a_term_has_one_leader(void **state)
{
	struct raft *r = open_member(3);

	(void)state;
	make_good(RAFT_HEARTBEAT);
	raft_step(r, &m);
	make_good(RAFT_APPEND);
	m.from = 3;
	raft_step(r, &m);
	m.from = 2;
	m.term = 2; /* nor is what it sent in an earlier term taken */
	raft_step(r, &m);
	assert_int_equal(status_of(r).leader, 2);
	assert_int_equal(status_of(r).last, 1);
	raft_close(r);
}

static struct raft *open_leader(void)
{
	struct raft *r = open_member(1);
	struct raft_effects effects;

	raft_campaign(r);
	assert_int_equal(raft_take(r, &effects), 0);
	raft_persisted(r, effects.sequence);
	raft_effects_clear(&effects);
	assert_int_equal(status_of(r).state, RAFT_LEADER);
	return r;
}

static void a_leader_takes_no_entries_of_its_own_term(void **state)
{
	struct raft *r = open_leader();
	const struct raft_status before = status_of(r);

	(void)state;
	make_good(RAFT_APPEND);
	m.term = before.term;
	raft_step(r, &m);
	assert_int_equal(status_of(r).state, RAFT_LEADER);
	assert_int_equal(status_of(r).last, before.last);
	raft_close(r);
}

static void a_leader_holds_64_mib_that_are_not_committed(void **state)
{
	struct raft *r = open_leader();
	uint64_t index, term;
	int taken = 0;

	(void)state;
	while (taken < 100 && !raft_propose(r, bytes, &index, &term))
		taken++;
	assert_in_range(taken, 63, 64);
	raft_close(r);
}

/* Does what is to be done. Returns the bytes of entries for member 2; *largest: of one message. */
static size_t sent_to_2(struct raft *r, size_t *largest)
{
	struct raft_effects effects;
	size_t all = 0;

	assert_int_equal(raft_take(r, &effects), 0);
	for (size_t i = 0; i < effects.now_count; i++) {
		const struct raft_message *sent = &effects.now[i];
		size_t size = 0;

		for (uint32_t e = 0; sent->to == 2 && e < sent->entry_count; e++)
			size += sent->entries[e].data ? sent->entries[e].data->size : 0;
		*largest = size > *largest ? size : *largest;
		all += size;
	}
	if (effects.sequence)
		assert_int_equal(raft_persisted(r, effects.sequence), 0);
	raft_effects_clear(&effects);
	return all;
}

/* A link with a long way is kept full, in messages that hold up no heartbeat for long. */
static void a_leader_sends_megabytes_ahead_of_answers(void **state)
{
	static const uint8_t replies[] = {RAFT_PREVOTE_REPLY, RAFT_VOTE_REPLY, RAFT_APPEND_REPLY};
	struct raft_bytes *command = raft_bytes_new(NULL, 100000);
	struct raft *r = open_member(3);
	size_t largest = 0;
	uint64_t index, term;

	(void)state;
	while (status_of(r).state == RAFT_FOLLOWER)
		assert_int_equal(raft_tick(r), 0);
	for (size_t i = 0; i < sizeof(replies); i++) {
		m = (struct raft_message){
		    .type = replies[i], .from = 2, .to = 1, .term = 2, .index = 2};
		assert_int_equal(raft_step(r, &m), 0);
		sent_to_2(r, &largest);
	}
	for (int i = 0; i < 200; i++)
		assert_int_equal(raft_propose(r, command, &index, &term), 0);
	assert_in_range(sent_to_2(r, &largest), 7 << 20, 9 << 20);
	assert_int_equal(largest, 1000000);
	raft_bytes_release(command);
	raft_close(r);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(any_message),
	    cmocka_unit_test(appends),
	    cmocka_unit_test(snapshots),
	    cmocka_unit_test(a_term_has_one_leader),
	    cmocka_unit_test(a_leader_takes_no_entries_of_its_own_term),
	    cmocka_unit_test(a_leader_holds_64_mib_that_are_not_committed),
	    cmocka_unit_test(a_leader_sends_megabytes_ahead_of_answers),
	};
	int failed;

	bytes = raft_bytes_new(NULL, 1 << 20); /* the largest chunk */
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	raft_bytes_release(bytes);
	return failed;
}
