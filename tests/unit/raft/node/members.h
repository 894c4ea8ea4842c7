/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_RAFT_NODE_MEMBERS_H
#define FL_TESTS_UNIT_RAFT_NODE_MEMBERS_H
/* Whole members on one loop: real sockets, real files, the registers of raft-kv as a store. */
#include "raft/node/node.h"

#include <errno.h>
#include <inttypes.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "tests/fault/raft/kv/kv_store.h"
#include "tests/unit/raft/transport/loopback.h"
#include "tests/unit/raft/transport/pki.h"

enum { PATIENCE_MS = 60000, MEMBERS = 3, ANSWERS_MAX = 4096 };

static uv_loop_t loop;
static struct pki *pki;
static char folder[64];

/* -- a disk that can be full, or broken -------------------------------------------------------- */

struct frail_disk {
	struct disk_io io;
	atomic_bool full, broken;
};

static inline ssize_t frail_pwrite(void *context, int handle, const void *from, size_t size,
				   uint64_t offset)
{
	struct frail_disk *disk = context;

	if (atomic_load(&disk->full))
		return -ENOSPC;
	return disk_io_kernel.pwrite(disk_io_kernel.context, handle, from, size, offset);
}

static inline int frail_sync(void *context, int handle)
{
	struct frail_disk *disk = context;

	return atomic_load(&disk->broken) ? -EIO
					  : disk_io_kernel.sync(disk_io_kernel.context, handle);
}

/* -- a store that can refuse ------------------------------------------------------------------- */

struct frail_store {
	struct raft_store whole;
	/* What the next calls answer; 0: what it does. read is for the pool's thread. */
	int begin_err, chunk_err, end_err;
	atomic_int read_err;
	atomic_int views; /* that may still be refused for want of memory */
};

static inline uint64_t frail_apply(void *context, uint64_t index, const void *command, size_t size)
{
	const struct raft_store *whole = &((struct frail_store *)context)->whole;

	return whole->apply(whole->context, index, command, size);
}

struct frail_view {
	struct frail_store *store;
	void *whole;
};

static inline void *frail_snapshot_begin(void *context)
{
	struct frail_store *store = context;
	struct frail_view *view;

	if (atomic_load(&store->views)) {
		atomic_fetch_sub(&store->views, 1);
		return NULL;
	}
	view = malloc(sizeof(*view));
	*view = (struct frail_view){store, store->whole.snapshot_begin(store->whole.context)};
	return view;
}

static inline ssize_t frail_snapshot_read(void *snapshot, void *to, size_t size)
{
	const struct frail_view *view = snapshot;
	const int err = atomic_load(&view->store->read_err);

	return err ? err : view->store->whole.snapshot_read(view->whole, to, size);
}

static inline void frail_snapshot_end(void *snapshot)
{
	struct frail_view *view = snapshot;

	view->store->whole.snapshot_end(view->whole);
	free(view);
}

static inline int frail_restore_begin(void *context, uint64_t size)
{
	const struct frail_store *store = context;

	return store->begin_err ? store->begin_err
				: store->whole.restore_begin(store->whole.context, size);
}

static inline int frail_restore_chunk(void *context, const void *data, size_t size)
{
	const struct frail_store *store = context;

	return store->chunk_err ? store->chunk_err
				: store->whole.restore_chunk(store->whole.context, data, size);
}

static inline int frail_restore_end(void *context, uint64_t index)
{
	const struct frail_store *store = context;

	return store->end_err ? store->end_err
			      : store->whole.restore_end(store->whole.context, index);
}

static inline struct raft_store frail_seam(struct frail_store *store)
{
	return (struct raft_store){store,
				   frail_apply,
				   frail_snapshot_begin,
				   frail_snapshot_read,
				   frail_snapshot_end,
				   frail_restore_begin,
				   frail_restore_chunk,
				   frail_restore_end};
}

/* -- members ----------------------------------------------------------------------------------- */

struct box {
	struct raft_node *node; /* NULL: not running */
	struct kv_store *store;
	struct pki_pair pair;
	struct frail_disk disk;
	struct frail_store frail;
	uint64_t id;
	char path[128], address[32];
	int failed;     /* code; 0: none */
	char why[1024]; /* it has failed, or could not be opened */
	char said[4096];
	struct raft_status heard; /* with the last "changed" */
	uint32_t turns;
	bool closed;
	uint64_t snapshot_bytes;
};

static struct box boxes[MEMBERS + 1];
static struct raft_members first_members;

static inline void node_failed(void *context, int code, const char *why)
{
	struct box *box = context;

	assert_true(strlen(why) > 0);
	box->failed = code;
	snprintf(box->why, sizeof(box->why), "%s", why);
}

static inline void node_said(void *context, const char *line)
{
	struct box *box = context;
	const size_t used = strlen(box->said);

	snprintf(box->said + used, sizeof(box->said) - used, "%s\n", line);
}

static inline void node_changed(void *context, const struct raft_status *status)
{
	((struct box *)context)->heard = *status;
}

static inline void node_turned(void *context)
{
	((struct box *)context)->turns++;
}

static inline int open_with_store(struct box *box, bool join)
{
	static const struct disk_keyring keyring = {
	    .active = 1, .count = 2, .keys = {{.id = 1, .bytes = {7}}, {.id = 2, .bytes = {9}}}};
	struct raft_node_options options;
	struct raft_error error = {0};
	int err;

	raft_node_options_default(&options);
	options.loop = &loop;
	options.disk = (struct disk_options){
	    .path = box->path, .keyring = &keyring, .segment_size = 1 << 20, .io = &box->disk.io};
	options.pem = (struct tls_pem){pki_ca(pki), box->pair.certificate, box->pair.key};
	options.listen = box->address;
	box->frail.whole = kv_store_seam(box->store);
	options.store = frail_seam(&box->frail);
	options.events = (struct raft_node_events){.changed = node_changed,
						   .turned = node_turned,
						   .failed = node_failed,
						   .said = node_said,
						   .context = box};
	options.bootstrap = join ? NULL : &first_members;
	if (box->snapshot_bytes)
		options.snapshot_bytes = box->snapshot_bytes;
	options.kept_entries = 10;
	box->failed = 0;
	box->closed = false;
	err = raft_node_open(&options, &box->node, &error);
	if (err)
		snprintf(box->why, sizeof(box->why), "%s", error.text);
	return err;
}

static inline int try_open(struct box *box, bool join)
{
	box->store = kv_store_new();
	return open_with_store(box, join);
}

static inline void open_box(struct box *box, bool join)
{
	assert_int_equal(try_open(box, join), 0);
}

static inline void box_closed(void *context)
{
	((struct box *)context)->closed = true;
}

static inline void wake(uv_timer_t *timer)
{
	(void)timer;
}

#define wait_for(condition)                                                                        \
	do {                                                                                       \
		const uint64_t deadline_ = uv_hrtime() / 1000000 + PATIENCE_MS;                    \
		static uv_timer_t timer_;                                                          \
		bool met_;                                                                         \
		uv_timer_init(&loop, &timer_);                                                     \
		uv_timer_start(&timer_, wake, 5, 5);                                               \
		while (!(met_ = (condition)) && uv_hrtime() / 1000000 < deadline_)                 \
			uv_run(&loop, UV_RUN_ONCE);                                                \
		uv_close((uv_handle_t *)&timer_, NULL);                                            \
		uv_run(&loop, UV_RUN_NOWAIT);                                                      \
		if (!met_)                                                                         \
			assert_true(condition);                                                    \
	} while (0)

static inline void close_box(struct box *box)
{
	if (!box->node)
		return;
	raft_node_close(box->node, box_closed, box);
	box->node = NULL;
	wait_for(box->closed);
	kv_store_free(box->store);
	box->store = NULL;
}

static inline struct box *find_leader(void)
{
	for (int i = 0; i <= MEMBERS; i++) {
		struct raft_status status;

		if (!boxes[i].node)
			continue;
		raft_node_get_status(boxes[i].node, &status);
		if (status.state == RAFT_LEADER && status.commit >= 2)
			return &boxes[i];
	}
	return NULL;
}

static inline struct box *leader(void)
{
	do /* the last turn of wait_for may end the leader's term */
		wait_for(find_leader());
	while (!find_leader());
	return find_leader();
}

static inline struct box *follower(void)
{
	struct box *leads = leader();

	for (int i = 0; i < MEMBERS; i++)
		if (boxes[i].node && &boxes[i] != leads)
			return &boxes[i];
	return NULL;
}

/* -- questions and answers --------------------------------------------------------------------- */

struct answers {
	int count, errors;
	int err; /* the last one */
	uint64_t index, result;
};

static inline void answered(void *context, int err, uint64_t index, uint64_t result)
{
	struct answers *answers = context;

	answers->count++;
	answers->errors += err != 0;
	answers->err = err;
	answers->index = index;
	answers->result = result;
}

static inline int put(struct box *box, uint64_t key, uint64_t value, struct answers *answers)
{
	char text[64];
	struct raft_bytes *command;
	int err;

	snprintf(text, sizeof(text), "put %" PRIu64 " %" PRIu64, key, value);
	command = raft_bytes_new(text, strlen(text));
	err = raft_node_propose(box->node, command, answered, answers);
	raft_bytes_release(command);
	return err;
}

/* Members that get no CPU for an election timeout lose their leader at any moment. So these helpers ask again, as a
 * client does. */
static inline bool met_election(int err)
{
	return err == RAFT_NOT_LEADER || err == RAFT_UNKNOWN;
}

/* The outcome of a call that returned err. */
static inline int outcome_of(int err, const struct answers *answers)
{
	assert_int_equal(answers->count, 0); /* never out of the call */
	if (err) {
		uv_run(&loop, UV_RUN_ONCE);
		return err;
	}
	wait_for(answers->count == 1);
	return answers->err;
}

static inline void put_and_wait(uint64_t key, uint64_t value)
{
	int err;

	do {
		struct answers answers = {0};

		err = outcome_of(put(leader(), key, value, &answers), &answers);
	} while (met_election(err));
	assert_int_equal(err, 0);
}

static inline uint64_t read_key(struct box *box, uint64_t key)
{
	int err;

	do {
		struct answers answers = {0};

		wait_for(raft_node_leader(box->node));
		err = outcome_of(raft_node_read(box->node, answered, &answers), &answers);
	} while (met_election(err));
	assert_int_equal(err, 0);
	return kv_store_get(box->store, key);
}

static inline void change(enum raft_change_type type, const struct box *box)
{
	struct raft_change wanted = {.type = type, .member = {.id = box->id}};
	bool may_be_done = false;
	int err;

	strcpy(wanted.member.address, box->address);
	do {
		struct answers answers = {0};

		err = outcome_of(raft_node_change(leader()->node, &wanted, answered, &answers), &answers);
		may_be_done |= err == RAFT_UNKNOWN;
	} while (met_election(err) || err == RAFT_NOT_YET || (may_be_done && err == RAFT_BUSY));
	if (!may_be_done || err != RAFT_INVALID) /* else the next leader has committed the first attempt */
		assert_int_equal(err, 0);
}

/* -- set-up ------------------------------------------------------------------------------------ */

static inline int set_up(void **state)
{
	(void)state;
	pki = pki_new();
	first_members = (struct raft_members){0};
	strcpy(folder, "/tmp/raft-node-test-XXXXXX");
	if (!mkdtemp(folder) || uv_loop_init(&loop))
		return -1;
	for (unsigned int i = 0; i <= MEMBERS; i++) {
		struct box *box = &boxes[i];

		memset(box, 0, sizeof(*box));
		box->id = 0xa0 + i;
		box->pair = pki_member(pki, "test", box->id);
		box->disk.io = disk_io_kernel;
		box->disk.io.context = &box->disk;
		box->disk.io.pwrite = frail_pwrite;
		box->disk.io.sync = frail_sync;
		snprintf(box->path, sizeof(box->path), "%s/%u", folder, i);
		snprintf(box->address, sizeof(box->address), "127.0.0.1:%u", loopback_free_port());
		if (i == MEMBERS)
			break;
		first_members.member[i] = (struct raft_member){.id = box->id, .role = RAFT_VOTER};
		strcpy(first_members.member[i].address, box->address);
		first_members.count++;
	}
	for (int i = 0; i < MEMBERS; i++)
		open_box(&boxes[i], false);
	return 0;
}

static inline int tear_down(void **state)
{
	char command[128];

	(void)state;
	for (int i = 0; i <= MEMBERS; i++) {
		close_box(&boxes[i]);
		pki_pair_free(&boxes[i].pair);
	}
	uv_run(&loop, UV_RUN_DEFAULT);
	pki_free(pki);
	snprintf(command, sizeof(command), "rm -r %s", folder);
	return uv_loop_close(&loop) || system(command);
}

/* Writes enough for a few snapshots. */
static inline void write_much(void)
{
	enum { BATCH = 100 };

	for (uint64_t first = 0; first < 2000;) {
		struct box *leads = leader();
		struct answers answers = {0};

		for (uint64_t i = first; i < first + BATCH; i++)
			assert_int_equal(put(leads, i, i + 1, &answers), 0);
		wait_for(answers.count == BATCH);
		if (answers.errors)
			assert_true(met_election(answers.err));
		else
			first += BATCH;
	}
}

static inline void reopen_with_small_snapshots(void)
{
	for (int i = 0; i <= MEMBERS; i++)
		boxes[i].snapshot_bytes = 20 << 10;
	for (int i = 0; i < MEMBERS; i++) {
		close_box(&boxes[i]);
		open_box(&boxes[i], false);
	}
}
#endif
