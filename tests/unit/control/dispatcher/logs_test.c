/* SPDX-License-Identifier: BSD-2-Clause */
/* Logs of a service, read at a manager: from all nodes, by whoever may. */
#include "tests/unit/control/dispatcher/agents.h"

struct reader {
	struct dispatcher_logs *logs;
	size_t lines, room; /* that it takes before it is full */
	size_t wanted;
	char end[400];
	bool ended;
};

static bool take_lines(void *context, const Fl__LogsMessage *message)
{
	struct reader *reader = context;

	if (reader->room < message->n_lines)
		return false;
	reader->room -= message->n_lines;
	reader->lines += message->n_lines;
	return true;
}

static void take_end(void *context, const char *error)
{
	struct reader *reader = context;

	snprintf(reader->end, sizeof(reader->end), "%s", error);
	reader->ended = true;
}

static bool has_lines(void *context)
{
	const struct reader *reader = context;

	return reader->lines >= reader->wanted;
}

static bool has_ended(void *context)
{
	return ((struct reader *)context)->ended;
}

static void read_logs(struct test_host *host, struct reader *reader, bool follow)
{
	char service[] = "serviceweb", *services[] = {service};
	Fl__LogsRequest request = FL__LOGS_REQUEST__INIT;

	request.n_service_ids = 1;
	request.service_ids = services;
	request.has_follow = request.follow = follow;
	assert_int_equal(dispatcher_logs_open(host->dispatcher, &request, take_lines, take_end,
					      reader, &reader->logs),
			 0);
}

static void lines_of_all_nodes_come_as_the_reader_takes_them(void **state)
{
	struct reader reader = {.room = 500, .wanted = 400};

	(void)state;
	start(&nodes[0]);
	start(&nodes[1]);
	wait_for_node(&nodes[0], FL__NODE_STATUS__STATE__READY);
	wait_for_node(&nodes[1], FL__NODE_STATUS__STATE__READY);
	test_host_scale(first, "web", 4, 0);
	wait_for_tasks(NULL, 4, FL__TASK_STATE__RUNNING);
	read_logs(first, &reader, false);
	assert_true(holds(has_lines, &reader));
	assert_true(reader.lines <= 500);
	assert_false(reader.ended);
	reader.room = 100000;
	dispatcher_logs_resume(reader.logs);
	assert_true(holds(has_ended, &reader));
	assert_int_equal(reader.lines, 4000);
	assert_string_equal(reader.end, "");
	dispatcher_logs_close(reader.logs);
}

static void who_follows_reads_later_tasks_too(void **state)
{
	struct reader reader = {.room = 100000, .wanted = 1000};

	(void)state;
	start(&nodes[0]);
	test_host_scale(first, "web", 1, 0);
	wait_for_tasks(NULL, 1, FL__TASK_STATE__RUNNING);
	read_logs(first, &reader, true);
	assert_true(holds(has_lines, &reader));
	assert_int_equal(reader.lines, 1000);
	reader.wanted = 3000;
	test_host_scale(first, "web", 3, 0);
	assert_true(holds(has_lines, &reader));
	assert_false(reader.ended);
	/* The manager goes: the reader hears of it, and may close later. */
	test_host_close(first);
	assert_true(holds(has_ended, &reader));
	dispatcher_logs_close(reader.logs);
}

static bool is_asked(void *connection)
{
	return !list_is_empty(&((struct connection *)connection)->parts);
}

/* The error ends its connection. Else lines would be lost without a word, or fill the manager's memory. */
static void a_node_that_heeds_no_receipts_is_refused(void **state)
{
	static const uint8_t message[] = {0x08, 1}; /* of subscription 1 */
	const struct dispatcher_node *node;
	struct reader reader = {0};
	int rc = 0;

	(void)state;
	start(&nodes[0]);
	test_host_scale(first, "web", 1, 0);
	wait_for_tasks(NULL, 1, FL__TASK_STATE__RUNNING);
	node = id_map_get(&first->dispatcher->nodes, nodes[0].id);
	read_logs(first, &reader, true);
	assert_true(holds(is_asked, node->connection));
	for (uint64_t call = 1; !rc && call < 100; call++)
		rc = dispatcher_logs_take(node->connection, call, message, sizeof(message));
	assert_int_equal(rc, -ENOBUFS);
	dispatcher_logs_close(reader.logs);
}

static void a_follower_reads_what_the_leader_gathers(void **state)
{
	struct reader reader = {.room = 500, .wanted = 400};

	(void)state;
	let_others_join();
	start(&nodes[0]);
	test_host_scale(first, "web", 2, 0);
	wait_for_tasks(NULL, 2, FL__TASK_STATE__RUNNING);
	read_logs(&hosts[1], &reader, false);
	assert_true(holds(has_lines, &reader));
	assert_false(reader.ended);
	reader.room = 100000;
	dispatcher_logs_resume(reader.logs);
	assert_true(holds(has_ended, &reader));
	assert_int_equal(reader.lines, 2000);
	assert_string_equal(reader.end, "");
	dispatcher_logs_close(reader.logs);
}

/* Its certificate says manager for a while yet; the store knows better. */
struct thief {
	unsigned int messages;
	bool closed;
};

static void has_stolen(void *context, struct link *link, uint32_t kind, uint64_t call,
		       const uint8_t *bytes, size_t size)
{
	(void)link, (void)kind, (void)call, (void)bytes, (void)size;
	((struct thief *)context)->messages++;
}

static void was_hung_up_on(void *context, struct link *link, int code, const char *why)
{
	(void)link, (void)code, (void)why;
	((struct thief *)context)->closed = true;
}

static bool is_over(void *context)
{
	const struct thief *thief = context;

	return thief->closed || thief->messages;
}

static void who_was_a_manager_reads_no_logs(void **state)
{
	const struct link_events events = {.received = has_stolen, .closed = was_hung_up_on};
	struct link_identity *identity = test_cluster_certify(&cluster, nodes[1].id, 0xdead);
	char service[] = "serviceweb", *services[] = {service};
	Fl__LogsRequest request = FL__LOGS_REQUEST__INIT;
	struct thief thief = {0};
	struct link *link;

	(void)state;
	start(&nodes[0]);
	test_host_scale(first, "web", 1, 0);
	wait_for_tasks(NULL, 1, FL__TASK_STATE__RUNNING);
	request.n_service_ids = 1;
	request.service_ids = services;
	assert_int_equal(link_dial(&loop, first->address, identity, NODE_ROLE_MANAGERS, PATIENCE_MS,
				   &events, &thief, &link),
			 0);
	assert_int_equal(link_send(link, FL__KIND__LOGS_SUBSCRIBE, 1, &request.base), 0);
	assert_true(holds(is_over, &thief));
	assert_int_equal(thief.messages, 0);
	link_identity_release(identity);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
#define TEST(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)
	    TEST(a_follower_reads_what_the_leader_gathers),
	    TEST(lines_of_all_nodes_come_as_the_reader_takes_them),
	    TEST(a_node_that_heeds_no_receipts_is_refused),
	    TEST(who_follows_reads_later_tasks_too),
	    TEST(who_was_a_manager_reads_no_logs),
	};

	signal(SIGPIPE, SIG_IGN);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
