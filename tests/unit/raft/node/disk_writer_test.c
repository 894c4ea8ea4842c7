/* SPDX-License-Identifier: BSD-2-Clause */
/* The log's thread on a disk that answers each write when the test says, and what it says. */
#include "tests/unit/raft/node/parts.h"

static struct disk_writer *writer;
static uv_sem_t asked, answered;
static struct {
	size_t count, done;
	int err;
	uint64_t pause_ns; /* before this call */
} call;
static int thread_err;

static int wait_for_answer(size_t count, struct raft_error *error)
{
	call.count = count;
	uv_sem_post(&asked);
	uv_sem_wait(&answered);
	call.pause_ns = 0;
	return call.err ? raft_error_set(error, call.err, "trouble") : 0;
}

typeof(disk_write) __wrap_disk_write;
int __wrap_disk_write(struct disk *d, const struct disk_batch *batches, size_t count, size_t *done,
		      struct raft_error *error)
{
	const int err = wait_for_answer(count, error);

	(void)d, (void)batches;
	*done = call.done;
	return err;
}

typeof(disk_compact) __wrap_disk_compact;
int __wrap_disk_compact(struct disk *d, uint64_t index, uint64_t term, struct raft_error *error)
{
	(void)d, (void)index, (void)term;
	return wait_for_answer(0, error);
}

typeof(uv_cond_timedwait) __wrap_uv_cond_timedwait;
int __wrap_uv_cond_timedwait(uv_cond_t *cond, uv_mutex_t *mutex, uint64_t timeout)
{
	(void)cond, (void)mutex;
	call.pause_ns = timeout;
	return UV_ETIMEDOUT;
}

typeof(uv_thread_create) __wrap_uv_thread_create, __real_uv_thread_create;
int __wrap_uv_thread_create(uv_thread_t *thread, uv_thread_cb run, void *argument)
{
	return thread_err ?: __real_uv_thread_create(thread, run, argument);
}

static void written(void *context, struct raft_effects *effects)
{
	(void)context;
	note("%" PRIu64, effects->sequence);
}

static void compacted(void *context, uint64_t index, int err)
{
	(void)context;
	note("%s to %" PRIu64, err ? "not cut" : "cut", index);
}

static void stalled(void *context, bool is_stalled, const struct raft_error *error)
{
	(void)context;
	note("%s", is_stalled ? error->text : "goes on");
}

static void failed(void *context, const struct raft_error *error)
{
	(void)context;
	note("ends with %s", error->text);
}

static const struct disk_writer_events events = {
    .written = written, .compacted = compacted, .stalled = stalled, .failed = failed};

static void put(uint64_t first, uint64_t last)
{
	for (; first <= last; first++) {
		assert_int_equal(disk_writer_reserve(writer), 0);
		disk_writer_put(writer, &(struct raft_effects){.sequence = first});
	}
}

/* The last call of a test: returns what the loop hears. */
static const char *answer_last(size_t done, int err)
{
	call.done = done;
	call.err = err;
	uv_sem_post(&answered);
	uv_run(parts.node.loop, UV_RUN_ONCE);
	return settle();
}

/* One that another follows. */
static const char *answer(size_t done, int err)
{
	const char *heard = answer_last(done, err);

	uv_sem_wait(&asked);
	return heard;
}

/* Batch 1 is being written. */
static int set_up(void **state)
{
	thread_err = 0;
	if (parts_set_up(state) || uv_sem_init(&asked, 0) || uv_sem_init(&answered, 0) ||
	    disk_writer_open(parts.node.loop, NULL, &events, &writer))
		return -1;
	put(1, 1);
	uv_sem_wait(&asked);
	return 0;
}

static int tear_down(void **state)
{
	disk_writer_close(writer);
	uv_sem_destroy(&asked);
	uv_sem_destroy(&answered);
	return parts_tear_down(state);
}

static void those_who_wait_share_a_write(void **state)
{
	(void)state;
	put(2, 67);
	assert_int_equal(disk_writer_compact(writer, 50, 1), 0);
	put(68, 68);
	assert_string_equal(answer(1, 0), "1");
	assert_int_equal(call.count, 64);
	answer(64, 0);
	assert_int_equal(call.count, 2);
	assert_string_equal(answer(2, 0), "66, 67");
	assert_string_equal(answer(0, -ENOSPC), "not cut to 50");
	assert_false(disk_writer_is_idle(writer));
	assert_string_equal(answer_last(1, 0), "68");
	assert_true(disk_writer_is_idle(writer));
}

static void a_shortage_is_waited_out_with_growing_pauses(void **state)
{
	static const int shortages[] = {-ENOSPC, -ENOMEM, -EMFILE, -ENFILE};
	static const uint64_t pauses_ms[] = {20, 40, 80, 160, 320, 640, 1280, 1280};

	(void)state;
	put(2, 2);
	for (size_t i = 0; i < sizeof(pauses_ms) / sizeof(*pauses_ms); i++) {
		assert_string_equal(answer(0, shortages[i % 4]), i ? "" : "trouble");
		assert_int_equal(call.pause_ns, pauses_ms[i] * 1000000);
	}
	assert_string_equal(answer(1, -ENOSPC), "goes on, 1, trouble");
	put(3, 3);
	assert_string_equal(answer(1, 0), "goes on, 2");
	assert_int_equal(call.pause_ns, 0);
	assert_string_equal(answer(0, -ENOSPC), "trouble");
	assert_int_equal(call.pause_ns, pauses_ms[0] * 1000000);
	assert_string_equal(answer_last(1, 0), "goes on, 3");
}

static void any_other_failure_is_the_last(void **state)
{
	(void)state;
	put(2, 3);
	assert_string_equal(answer_last(0, -EIO), "ends with trouble");
}

static void without_a_thread_there_is_no_writer(void **state)
{
	struct disk_writer *other = NULL;

	(void)state;
	answer_last(1, 0);
	thread_err = UV_EAGAIN;
	assert_int_equal(disk_writer_open(parts.node.loop, NULL, &events, &other), UV_EAGAIN);
	assert_null(other);
}

#define writer_test(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    writer_test(those_who_wait_share_a_write),
	    writer_test(a_shortage_is_waited_out_with_growing_pauses),
	    writer_test(any_other_failure_is_the_last),
	    writer_test(without_a_thread_there_is_no_writer),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
