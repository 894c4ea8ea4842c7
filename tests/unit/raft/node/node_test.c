/* SPDX-License-Identifier: BSD-2-Clause */
/* What a running member does for its owner, and how it takes the loss of others or of its disk. */
#include "tests/unit/raft/node/members.h"

#include "raft/node/internal.h"
#include "raft/node/waiters.h"

static void what_is_acknowledged_is_everywhere(void **state)
{
	struct answers answers = {0};

	(void)state;
	for (uint64_t i = 1; i <= 100; i++)
		assert_int_equal(put(leader(), 5, i, &answers), 0);
	wait_for(answers.count == 100);
	assert_int_equal(answers.errors, 0);
	assert_int_equal(answers.result, 99); /* what was there before the last */
	for (int i = 0; i < MEMBERS; i++)
		assert_int_equal(read_key(&boxes[i], 5), 100);
}

static bool knows_of(const struct box *box, uint64_t index)
{
	struct raft_status status;

	raft_node_get_status(box->node, &status);
	return status.commit >= index;
}

/* They hear of a commit with the next entries. After the last one nobody asks, and they hear of it all the same. */
static void followers_hear_of_the_last_commit(void **state)
{
	enum { PUTS = 200, TICK_MS = 10 };
	struct raft_status status;
	uint64_t before, sent, begun, ticks;

	(void)state;
	put_and_wait(1, 1);
	begun = uv_now(&loop);
	before = transport_counters(leader()->node->transport)->sent;
	for (uint64_t i = 0; i < PUTS; i++)
		put_and_wait(1, i);
	sent = transport_counters(leader()->node->transport)->sent - before;
	ticks = (uv_now(&loop) - begun) / TICK_MS + 1;
	/* An APPEND with entries for each put and follower, or for several, if it is slow; with a tick a heartbeat, and news that did not wait longer. */
	assert_in_range(sent, PUTS, 2 * (PUTS + 2 * ticks));
	raft_node_get_status(leader()->node, &status);
	for (int i = 0; i < MEMBERS; i++)
		wait_for(knows_of(&boxes[i], status.commit));
}

static void a_follower_knows_who_leads(void **state)
{
	struct box *follows = follower();
	struct answers answers = {0};

	(void)state;
	assert_int_equal(put(follows, 5, 1, &answers), RAFT_NOT_LEADER);
	assert_int_equal(answers.count, 0);
	assert_int_equal(raft_node_transfer(follows->node, follows->id), RAFT_NOT_LEADER);
	wait_for(raft_node_leader(follows->node));
	assert_int_equal(raft_node_leader(follows->node), leader()->id);
}

static void a_member_comes_back_with_its_state(void **state)
{
	struct box *box = follower();

	(void)state;
	put_and_wait(7, 70);
	close_box(box);
	put_and_wait(8, 80);
	open_box(box, false);
	assert_int_equal(read_key(box, 7), 70);
	assert_int_equal(read_key(box, 8), 80);
}

static void all_come_back_with_their_state(void **state)
{
	(void)state;
	put_and_wait(7, 70);
	for (int i = 0; i < MEMBERS; i++)
		close_box(&boxes[i]);
	for (int i = 0; i < MEMBERS; i++)
		open_box(&boxes[i], false);
	assert_int_equal(read_key(leader(), 7), 70);
}

static void another_leads_when_the_leader_is_gone(void **state)
{
	struct box *old = leader();

	(void)state;
	put_and_wait(1, 11);
	close_box(old);
	put_and_wait(2, 22);
	open_box(old, false);
	assert_int_equal(read_key(old, 1), 11);
	assert_int_equal(read_key(old, 2), 22);
}

static void leadership_is_handed_over(void **state)
{
	struct box *heir = follower();

	(void)state;
	assert_int_equal(raft_node_transfer(leader()->node, heir->id), 0);
	wait_for(find_leader() == heir);
	put_and_wait(3, 33);
}

static void who_is_far_behind_gets_a_snapshot(void **state)
{
	struct raft_status status;
	struct box *late;

	(void)state;
	reopen_with_small_snapshots();
	late = follower();
	close_box(late);
	write_much();
	/* Compaction follows the snapshot: then there is nothing else to send. */
	wait_for((raft_node_get_status(leader()->node, &status), status.first > 1000));
	open_box(late, false);
	assert_int_equal(read_key(late, 0), 1);
	assert_int_equal(read_key(late, 1999), 2000);
	/* And what it got is on its disk. */
	close_box(late);
	open_box(late, false);
	assert_int_equal(read_key(late, 1000), 1001);
}

static void a_new_member_joins_and_an_old_one_goes(void **state)
{
	struct box *new = &boxes[MEMBERS], *old;
	struct raft_status status;

	(void)state;
	reopen_with_small_snapshots();
	write_much();
	open_box(new, true);
	change(RAFT_ADD_LEARNER, new);
	change(RAFT_PROMOTE, new);
	assert_int_equal(read_key(new, 1500), 1501);
	old = leader();
	change(RAFT_REMOVE, old);
	close_box(old);
	put_and_wait(9, 99);
	assert_int_equal(read_key(new, 9), 99);
	raft_node_get_status(new->node, &status);
	assert_int_equal(status.members.count, MEMBERS);
	assert_null(raft_members_find(&status.members, old->id));
}

static void a_full_disk_makes_another_lead(void **state)
{
	struct box *full = leader();
	struct answers answers = {0};
	struct raft_status status;

	(void)state;
	put_and_wait(1, 1);
	atomic_store(&full->disk.full, true);
	assert_int_equal(put(full, 1, 2, &answers), 0);
	wait_for(find_leader() && find_leader() != full);
	wait_for(answers.count == 1);
	put_and_wait(1, 3);
	raft_node_get_status(full->node, &status);
	assert_true(status.stalled);
	atomic_store(&full->disk.full, false);
	wait_for((raft_node_get_status(full->node, &status), !status.stalled));
	assert_int_equal(read_key(full, 1), 3);
	assert_int_equal(full->failed, 0);
}

static void a_broken_disk_ends_the_member(void **state)
{
	struct box *broken = leader();
	struct answers answers = {0};

	(void)state;
	put_and_wait(1, 1);
	atomic_store(&broken->disk.broken, true);
	assert_int_equal(put(broken, 1, 2, &answers), 0);
	wait_for(broken->failed);
	assert_int_equal(broken->failed, -EIO);
	assert_int_equal(put(broken, 1, 3, &answers), -ESHUTDOWN);
	assert_int_equal(raft_node_read(broken->node, NULL, NULL), -ESHUTDOWN);
	assert_int_equal(raft_node_transfer(broken->node, 1), -ESHUTDOWN);
	assert_int_equal(raft_node_change(broken->node, &(struct raft_change){0}, NULL, NULL),
			 -ESHUTDOWN);
	close_box(broken);
	assert_int_equal(answers.count, 1);
	assert_int_equal(answers.err, RAFT_UNKNOWN);
	put_and_wait(1, 4);
	atomic_store(&broken->disk.broken, false);
	open_box(broken, false);
	assert_int_equal(read_key(broken, 1), 4);
}

/* Nobody writes: what the disk does for itself says it. */
static void an_idle_member_notices_its_broken_disk(void **state)
{
	const struct disk_key key = {.id = 2, .bytes = {9}};
	struct box *broken = follower();

	(void)state;
	put_and_wait(1, 1);
	assert_int_equal(read_key(broken, 1), 1);
	atomic_store(&broken->disk.broken, true);
	assert_int_equal(raft_node_rotate_key(broken->node, &key), 0);
	wait_for(broken->failed);
	assert_int_equal(broken->failed, -EIO);
	close_box(broken);
	atomic_store(&broken->disk.broken, false);
	open_box(broken, false);
	assert_int_equal(read_key(broken, 1), 1);
}

/* Without a majority a proposal has no outcome: whoever waits is told so when leadership ends. */
static void a_lost_majority_is_said(void **state)
{
	struct box *alone = leader();
	struct answers written = {0}, read = {0};

	(void)state;
	for (int i = 0; i < MEMBERS; i++)
		if (&boxes[i] != alone)
			close_box(&boxes[i]);
	assert_int_equal(put(alone, 1, 2, &written), 0);
	assert_int_equal(raft_node_read(alone->node, answered, &read), 0);
	wait_for(written.count == 1 && read.count == 1);
	assert_int_equal(written.err, RAFT_UNKNOWN);
	assert_int_equal(read.err, RAFT_NOT_LEADER);
	for (int i = 0; i < MEMBERS; i++)
		if (&boxes[i] != alone)
			open_box(&boxes[i], false);
	put_and_wait(1, 3);
}

static void one_folder_has_one_member(void **state)
{
	struct box twin = boxes[0];

	(void)state;
	snprintf(twin.address, sizeof(twin.address), "127.0.0.1:%u", loopback_free_port());
	assert_int_equal(try_open(&twin, false), -EWOULDBLOCK);
	kv_store_free(twin.store);
}

static void waiters_keep_their_order(void **state)
{
	struct waiters waiters = {0};
	struct waiter waiter;
	uint64_t next = 1;

	(void)state;
	for (uint64_t i = 1; i <= 1000; i++) {
		waiter = (struct waiter){.index = i};
		assert_int_equal(waiters_reserve(&waiters), 0);
		waiters_add(&waiters, &waiter);
		if (i % 3)
			continue;
		assert_true(waiters_take(&waiters, i, &waiter));
		assert_int_equal(waiter.index, next++);
	}
	assert_false(waiters_take(&waiters, next - 1, &waiter));
	while (waiters_take(&waiters, UINT64_MAX, &waiter))
		assert_int_equal(waiter.index, next++);
	assert_int_equal(next, 1001);
	waiters_free(&waiters);
}

/* -- what it tells its owner ------------------------------------------------------------------- */

static void the_owner_hears_what_changes(void **state)
{
	struct box *leads = leader(), *follows = follower();

	(void)state;
	assert_int_equal(leads->heard.state, RAFT_LEADER);
	wait_for(follows->heard.leader == leads->id);
	assert_int_equal(follows->heard.state, RAFT_FOLLOWER);
	assert_int_equal(follows->heard.members.count, MEMBERS);
	assert_true(leads->turns > 0);
	assert_int_equal(raft_node_id(leads->node), leads->id);
	assert_string_equal(raft_node_address(leads->node), leads->address);
	put_and_wait(1, 2);
	assert_true(raft_node_applied(leads->node) >= 3);
	assert_true(raft_node_counters(leads->node)->sent > 0);
}

/* node.h: "Milliseconds since a message of this member came"; "UINT64_MAX: never" */
static void who_is_silent_is_known(void **state)
{
	struct box *leads = leader(), *gone = follower();
	uint64_t before;

	(void)state;
	wait_for(raft_node_silence_ms(leads->node, gone->id) < 1000);
	assert_true(raft_node_silence_ms(leads->node, 0xdead) == UINT64_MAX);
	assert_true(raft_node_silence_ms(leads->node, 0) == UINT64_MAX);
	close_box(gone);
	uv_update_time(&loop);
	before = raft_node_silence_ms(leads->node, gone->id);
	wait_for(raft_node_silence_ms(leads->node, gone->id) > before + 100);
}

static void what_makes_no_sense_is_refused(void **state)
{
	struct box *box = &boxes[MEMBERS];
	struct raft_change twice = {.type = RAFT_ADD_LEARNER, .member = {.id = boxes[0].id}};
	struct raft_bytes *large = raft_bytes_new(NULL, RAFT_ENTRY_SIZE_MAX + 1);
	struct answers answers = {0};

	(void)state;
	assert_int_equal(raft_node_propose(leader()->node, large, answered, &answers),
			 RAFT_TOO_BIG);
	raft_bytes_release(large);
	strcpy(twice.member.address, boxes[0].address);
	assert_int_equal(raft_node_change(leader()->node, &twice, answered, &answers),
			 RAFT_INVALID);
	assert_int_equal(answers.count, 0);
	assert_int_equal(try_open(box, false), -EINVAL); /* it is none of the first members */
	assert_string_equal(box->why, "the first members are not a membership with this one in it");
	kv_store_free(box->store);
	strcpy(box->address, "nowhere");
	assert_true(try_open(box, true) < 0);
	assert_true(strlen(box->why) > 0);
	kv_store_free(box->store);
}

/* What is written from then on is sealed with the new key; the old one is needed for what was. */
static void the_key_changes_while_it_runs(void **state)
{
	const struct disk_key key = {.id = 2, .bytes = {9}};
	struct box *box = follower();
	uint32_t needed[DISK_KEYS_MAX];

	(void)state;
	put_and_wait(1, 1);
	assert_int_equal(read_key(box, 1), 1);
	assert_int_equal(raft_node_rotate_key(box->node, &key), 0);
	put_and_wait(1, 2);
	assert_int_equal(read_key(box, 1), 2);
	close_box(box);
	open_box(box, false);
	assert_int_equal(raft_node_keys_needed(box->node, needed), 2);
	assert_int_equal(needed[0] + needed[1], 1 + 2);
	assert_int_equal(read_key(box, 1), 2);
}

/* It was removed while it was away, does not know it, and campaigns. */
static void who_was_removed_for_good_is_not_heard(void **state)
{
	struct box *out = follower();
	struct raft_status status;
	uint64_t term;

	(void)state;
	close_box(out);
	change(RAFT_REMOVE, out);
	for (int i = 0; i < MEMBERS; i++)
		if (boxes[i].node)
			raft_node_shut_out(boxes[i].node, out->id);
	raft_node_get_status(leader()->node, &status);
	term = status.term;
	open_box(out, false);
	wait_for((raft_node_get_status(out->node, &status), status.state == RAFT_PRECANDIDATE));
	put_and_wait(1, 5);
	raft_node_get_status(leader()->node, &status);
	assert_int_equal(status.term, term);
	assert_int_equal(raft_node_leader(out->node), 0);
}

#define member_test(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static uint64_t own_ns, ticks_counted; /* own_ns not 0: what the clock says */

typeof(uv_hrtime) __real_uv_hrtime, __wrap_uv_hrtime;
uint64_t __wrap_uv_hrtime(void)
{
	return own_ns ?: __real_uv_hrtime();
}

typeof(raft_tick) __real_raft_tick, __wrap_raft_tick;
int __wrap_raft_tick(struct raft *r)
{
	ticks_counted++;
	return __real_raft_tick(r);
}

/* How many ticks a member counts when its timer comes so much after the last one. */
static uint64_t ticks_after(struct raft_node *node, uint64_t ms)
{
	own_ns = node->ticked_at + ms * 1000000;
	ticks_counted = 0;
	node->tick.timer_cb(&node->tick);
	own_ns = 0;
	return ticks_counted;
}

static void late_ticks_are_made_up_for_but_a_sleep_is_one(void **state)
{
	struct raft_node *node = boxes[0].node;

	(void)state;
	assert_int_equal(ticks_after(node, 9), 0);
	assert_int_equal(ticks_after(node, 10), 1);
	assert_int_equal(ticks_after(node, 249), 24);
	assert_int_equal(ticks_after(node, 250), 1);
}

static void a_small_log_brings_no_snapshot(void **state)
{
	struct snapshot_reader *reader;
	struct disk *disk = leader()->node->disk;

	(void)state;
	write_much();
	assert_int_equal(disk_reader_open(disk, 0, &reader, NULL), 0);
	assert_int_equal(disk_reader_snapshot(reader)->index, 1);
	disk_reader_close(disk, reader);
}

static const struct raft *hearer;
static uint64_t speaker, steps;

typeof(raft_step) __real_raft_step, __wrap_raft_step;
int __wrap_raft_step(struct raft *r, const struct raft_message *message)
{
	steps += r == hearer && message->from == speaker;
	return __real_raft_step(r, message);
}

/* Whether a member's next message gets as far as another's core. */
static bool reaches(const struct box *from, const struct raft_node *to)
{
	const uint64_t since = uv_now(&loop);

	hearer = to->raft;
	speaker = from->id;
	steps = 0;
	wait_for(raft_node_silence_ms(to, from->id) < uv_now(&loop) - since);
	return steps;
}

static void the_last_who_were_shut_out_reach_no_core(void **state)
{
	struct box *out = follower();
	struct raft_node *node = leader()->node;

	(void)state;
	raft_node_shut_out(node, out->id);
	assert_true(reaches(out, node)); /* as long as it is a member */
	close_box(out);
	change(RAFT_REMOVE, out);
	open_box(out, false);
	for (uint64_t i = 0; i < UINT64_C(2) * (NODE_LOST_MAX - 1); i++)
		raft_node_shut_out(node, 1000 + i / 2);
	raft_node_shut_out(node, 0);
	assert_false(reaches(out, node));
	raft_node_shut_out(node, 999);
	assert_true(reaches(out, node));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    member_test(what_is_acknowledged_is_everywhere),
	    member_test(followers_hear_of_the_last_commit),
	    member_test(a_follower_knows_who_leads),
	    member_test(a_member_comes_back_with_its_state),
	    member_test(all_come_back_with_their_state),
	    member_test(another_leads_when_the_leader_is_gone),
	    member_test(leadership_is_handed_over),
	    member_test(who_is_far_behind_gets_a_snapshot),
	    member_test(a_new_member_joins_and_an_old_one_goes),
	    member_test(a_full_disk_makes_another_lead),
	    member_test(a_broken_disk_ends_the_member),
	    member_test(an_idle_member_notices_its_broken_disk),
	    member_test(a_lost_majority_is_said),
	    member_test(one_folder_has_one_member),
	    member_test(the_owner_hears_what_changes),
	    member_test(who_is_silent_is_known),
	    member_test(what_makes_no_sense_is_refused),
	    member_test(the_key_changes_while_it_runs),
	    member_test(who_was_removed_for_good_is_not_heard),
	    cmocka_unit_test(waiters_keep_their_order),
	    member_test(late_ticks_are_made_up_for_but_a_sleep_is_one),
	    member_test(a_small_log_brings_no_snapshot),
	    member_test(the_last_who_were_shut_out_reach_no_core),
	};

	signal(SIGPIPE, SIG_IGN);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
