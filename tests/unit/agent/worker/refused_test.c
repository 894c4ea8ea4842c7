// SPDX-License-Identifier: BSD-2-Clause
/*
 * What a worker keeps and makes for its tasks, where the kernel refuses a call
 * (tests/unit/refusal.h): message_files.c, journal.c, network.c, netlink.c, reader.c.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <unistd.h>

#include "agent/log/reader.h"
#include "agent/log/writer.h"
#include "agent/mesh/journal.h"
#include "agent/network/network.h"
#include "agent/worker/message_files.h"
#include "tests/unit/alone.h"
#include "tests/unit/refusal.h"
#include "tests/unit/shell.h"

static size_t found;

static void keep_a_task(void)
{
	Fl__Task task = FL__TASK__INIT;
	struct message_files files;

	task.id = (char *)"one";
	assert_int_equal(message_files_open(&files, &fl__task__descriptor, "/tmp", "tasks"), 0);
	assert_int_equal(message_files_put(&files, &task.base), 0);
	message_files_close(&files);
}

static int read_tasks(void)
{
	struct message_files files;
	const int rc = message_files_open(&files, &fl__task__descriptor, "/tmp", "tasks");

	found = files.count;
	message_files_close(&files);
	return rc;
}

static const char *knows_the_task(int err)
{
	return (!err || !read_tasks()) && found == 1 ? NULL : "the task is forgotten";
}

/* The container of a task that the worker does not know is removed. */
static void a_start_in_trouble_forgets_no_task(void **state)
{
	(void)state;
	refuse_each_call(&(struct trial){keep_a_task, read_tasks, knows_the_task});
}

static void count_update(void *context, const Fl__MeshUpdate *update)
{
	(void)context, (void)update;
	found++;
}

static int add_to_journal(void)
{
	const Fl__MeshUpdate update = FL__MESH_UPDATE__INIT;
	struct mesh_journal journal;
	int rc;

	found = 0;
	rc = mesh_journal_open(&journal, "/tmp", "/tmp", count_update, NULL);
	rc = rc ? rc : mesh_journal_add(&journal, &update);
	mesh_journal_close(&journal);
	return rc;
}

static void keep_a_mesh(void)
{
	unlink("/tmp/mesh.new");
	unlink("/tmp/mesh.unsaved");
	assert_int_equal(add_to_journal(), 0);
}

static const char *knows_the_mesh(int err)
{
	return err || found == 1 ? NULL : "the mesh is forgotten";
}

static void a_start_in_trouble_does_not_begin_with_an_empty_mesh(void **state)
{
	(void)state;
	refuse_each_call(&(struct trial){keep_a_mesh, add_to_journal, knows_the_mesh});
}

static int make_network(void)
{
	const struct network_plan plan = {.task_id = "t1",
					  .links = {{.address = {inet_addr("10.0.0.5")},
						     .gateway = {inet_addr("10.0.0.1")},
						     .prefix = 24,
						     .mtu = 1400,
						     .mac = {2, 0x42, 10, 0, 0, 5}}},
					  .link_count = 1};

	return network_make("/run", &plan, NULL);
}

static void remove_network(void)
{
	assert_int_equal(network_remove("/run", "t1"), 0);
}

static const char *is_connected_or_can_be(int err)
{
	static const char look[] =
	    "cd /proc/sys/net; cat ipv4/conf/fl*/forwarding ipv6/conf/fl*/disable_ipv6; "
	    "ip neighbour; nsenter --net=/run/t1 ip route | cut -d' ' -f-3";

	if (err && (!access("/run/t1", F_OK) || make_network()))
		return "the first try stands in the way";
	return refusal_same_text(shell(look)) ? NULL : "the network is another";
}

static void a_network_is_made_whole_or_not_at_all(void **state)
{
	(void)state;
	refuse_each_call(&(struct trial){remove_network, make_network, is_connected_or_can_be});
}

static struct log_query query = {.stdout_ = true};

static int read_log(void)
{
	static struct log_entry entry;
	struct log_reader *reader;
	size_t budget = LOG_TURN_BYTES;
	int rc = log_reader_open("/tmp/log", &query, &reader);

	if (rc)
		return rc;
	for (found = 0; (rc = log_reader_next(reader, &budget, &entry)) == 1;)
		found++;
	log_reader_close(reader);
	return rc;
}

static const char *has_all_lines(int err)
{
	return err || found == (query.tail < 0 ? 6 : 5) ? NULL
							: "the lines are not those asked for";
}

static void a_log_is_read_without_a_gap_or_with_an_error(void **state)
{
	static struct log_writer writer;

	(void)state;
	log_writer_open(&writer, "/tmp/log", &(struct log_limits){200, 5});
	log_writer_add(&writer, LOG_STDOUT, "1\n2\n3\n4\n5\n6\n", 12, 1);
	log_writer_close(&writer);
	assert_int_equal(access("/tmp/log.1", F_OK), 0);
	query.tail = -1;
	refuse_each_call(&(struct trial){NULL, read_log, has_all_lines});
	query.tail = 5;
	refuse_each_call(&(struct trial){NULL, read_log, has_all_lines});
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_start_in_trouble_forgets_no_task),
	    cmocka_unit_test(a_start_in_trouble_does_not_begin_with_an_empty_mesh),
	    cmocka_unit_test(a_network_is_made_whole_or_not_at_all),
	    cmocka_unit_test(a_log_is_read_without_a_gap_or_with_an_error),
	};

	alone_enter();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
