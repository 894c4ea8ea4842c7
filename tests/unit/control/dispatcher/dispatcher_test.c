/* SPDX-License-Identifier: BSD-2-Clause */
/* What a manager and its nodes tell each other, and what becomes of tasks when they cannot. */
#include "tests/unit/control/dispatcher/agents.h"

static void a_task_runs_where_it_was_placed(void **state)
{
	struct store_iterator tasks;
	const Fl__Node *node;
	const Fl__Task *task;

	(void)state;
	start(&nodes[0]);
	node = wait_for_node(&nodes[0], FL__NODE_STATUS__STATE__READY);
	assert_string_equal(node->status->addr, "127.0.0.1");
	assert_null(node->status->message);
	assert_string_equal(node->description->hostname, nodes[0].id);
	test_host_scale(first, "web", 2, 0);
	wait_for_tasks(&nodes[0], 2, FL__TASK_STATE__RUNNING);
	store_iterate_index(view(), STORE_TASKS_BY_NODE, nodes[0].id, &tasks);
	while ((task = store_next(&tasks))) {
		assert_string_equal(task->status->applied_by, first->node_id);
		assert_true(task->status->has_running_at);
		assert_true(task->status->running_at <= manager_now(first->manager));
		assert_string_equal(task->status->container_status->container_id, task->id);
	}
	test_host_scale(first, "web", 1, 0);
	wait_for_tasks(&nodes[0], 1, FL__TASK_STATE__RUNNING);
	assert_int_equal(counts(&nodes[0]).complete, 1);
}

static void a_lost_connection_resumes(void **state)
{
	struct sim_agent_counts before, after;

	(void)state;
	start(&nodes[0]);
	test_host_scale(first, "web", 3, 0);
	wait_for_tasks(&nodes[0], 3, FL__TASK_STATE__RUNNING);
	before = counts(&nodes[0]);
	cut(&nodes[0]);
	test_host_scale(first, "web", 4, 0);
	wait_for_tasks(&nodes[0], 4, FL__TASK_STATE__RUNNING);
	after = counts(&nodes[0]);
	assert_int_equal(after.complete, before.complete);
	assert_int_equal(after.connections, before.connections + 1);
	/* Nobody took it for dead. */
	assert_int_equal(store_count(view(), STORE_TASK), 4);
}

static void what_was_said_to_nobody_is_said_again(void **state)
{
	struct store_iterator tasks;
	const Fl__Task *task;

	(void)state;
	start(&nodes[0]);
	test_host_scale(first, "web", 1, 0);
	wait_for_tasks(&nodes[0], 1, FL__TASK_STATE__RUNNING);
	store_iterate_index(view(), STORE_TASKS_BY_NODE, nodes[0].id, &tasks);
	task = store_next(&tasks);
	cut(&nodes[0]);
	assert_int_equal(sim_agent_end_task(nodes[0].agent, task->id, FL__TASK_STATE__FAILED), 0);
	wait_for_tasks(&nodes[0], 1, FL__TASK_STATE__FAILED);
}

static void another_leader_hears_all_and_nothing_is_made_anew(void **state)
{
	struct wish running = {&nodes[0], 3, FL__TASK_STATE__RUNNING};

	(void)state;
	start(&nodes[0]);
	test_host_scale(first, "web", 3, 0);
	wait_for_tasks(&nodes[0], 3, FL__TASK_STATE__RUNNING);
	test_host_close(first);
	assert_true(holds(is_disconnected, &nodes[0]));
	test_host_open(first);
	assert_true(holds(is_connected, &nodes[0]));
	assert_true(tasks_are(&running));
	test_host_scale(first, "web", 4, 0);
	wait_for_tasks(&nodes[0], 4, FL__TASK_STATE__RUNNING);
	assert_int_equal(counts(&nodes[0]).complete, 2);
	assert_int_equal(store_count(view(), STORE_TASK), 4);
}

/* -- containers of no service */

static void create_network(void)
{
	struct transaction *transaction = transaction_new(manager_now(first->manager), false);
	Fl__NetworkSpec spec = FL__NETWORK_SPEC__INIT;
	Fl__Network network = FL__NETWORK__INIT;
	Fl__Driver driver = FL__DRIVER__INIT;

	driver.name = (char *)(uintptr_t) "overlay";
	spec.driver_configuration = &driver;
	spec.name = network.id = (char *)(uintptr_t) "app";
	spec.has_attachable = spec.attachable = true;
	network.spec = &spec;
	assert_int_equal(transaction_create(transaction, &network.base), 0);
	assert_int_equal(test_host_propose(first, transaction), 0);
}

/* All that the node has from now on: "a,b". */
static void attach(const struct node *node, const char *names)
{
	Fl__NodeAttachments all = FL__NODE_ATTACHMENTS__INIT;
	Fl__AttachmentWish wishes[4], *list[4];
	char text[32], *rest = text;

	snprintf(text, sizeof(text), "%s", names);
	while (*text && rest) {
		Fl__AttachmentWish *wish = &wishes[all.n_wishes];

		fl__attachment_wish__init(wish);
		wish->id = wish->container_id = wish->name = strsep(&rest, ",");
		wish->network = (char *)(uintptr_t)(strcmp(wish->name, "lost") ? "app" : "nosuch");
		wish->has_number = wish->has_runs = wish->runs = true;
		list[all.n_wishes++] = wish;
	}
	all.wishes = list;
	assert_int_equal(session_set_attachments(sim_agent_session(node->agent), &all), 0);
}

static bool is_answered(void *context)
{
	return counts(context).attached && counts(context).refused;
}

static void containers_have_places_as_long_as_their_node_says_so(void **state)
{
	(void)state;
	create_network();
	start(&nodes[0]);
	start(&nodes[1]);
	attach(&nodes[0], "a,b,lost");
	attach(&nodes[1], "a");
	wait_for_tasks(&nodes[0], 2, FL__TASK_STATE__RUNNING);
	wait_for_tasks(&nodes[1], 1, FL__TASK_STATE__RUNNING);
	assert_true(holds(is_answered, &nodes[0]));
	assert_int_equal(counts(&nodes[0]).tasks, 0); /* the agent is not to run anything */
	attach(&nodes[0], "b");
	wait_for_tasks(NULL, 2, FL__TASK_STATE__RUNNING);

	/* Another leader, and another daemon that has not said anything yet. */
	test_host_close(first);
	test_host_open(first);
	assert_true(holds(is_connected, &nodes[0]));
	stop(&nodes[1], false);
	start(&nodes[1]);
	assert_true(holds(is_connected, &nodes[1]));
	attach(&nodes[0], "b,c");
	wait_for_tasks(&nodes[0], 2, FL__TASK_STATE__RUNNING);
	wait_for_tasks(&nodes[1], 1, FL__TASK_STATE__RUNNING);
	stop(&nodes[0], true); /* it leaves */
	wait_for_tasks(NULL, 1, FL__TASK_STATE__RUNNING);
	wait_for_tasks(&nodes[1], 1, FL__TASK_STATE__RUNNING);
}

static void a_killed_node_is_down_and_its_tasks_run_elsewhere(void **state)
{
	const Fl__Node *node;

	(void)state;
	start(&nodes[0]);
	start(&nodes[1]);
	wait_for_node(&nodes[0], FL__NODE_STATUS__STATE__READY);
	wait_for_node(&nodes[1], FL__NODE_STATUS__STATE__READY);
	test_host_scale(first, "web", 4, 0);
	wait_for_tasks(&nodes[0], 2, FL__TASK_STATE__RUNNING);
	wait_for_tasks(&nodes[1], 2, FL__TASK_STATE__RUNNING);
	stop(&nodes[1], false);
	wait_for_tasks(&nodes[0], 4, FL__TASK_STATE__RUNNING);
	node = store_get(view(), STORE_NODE, nodes[1].id);
	assert_int_equal(node->status->state, FL__NODE_STATUS__STATE__DOWN);
	assert_string_equal(node->status->message, "heartbeat failure");
	start(&nodes[1]);
	node = wait_for_node(&nodes[1], FL__NODE_STATUS__STATE__READY);
	assert_null(node->status->message);
}

struct listed {
	const struct node *node;
	uint32_t address; /* in network byte order */
};

static bool is_listed(void *context)
{
	const struct listed *wish = context;
	const struct mesh_node *node = id_map_get(&first->dispatcher->mesh->nodes, wish->node->id);

	for (size_t i = 0; node && i < node->address_count; i++)
		if (node->addresses[i] == wish->address)
			return true;
	return false;
}

static bool is_not_listed(void *context)
{
	return !is_listed(context);
}

/* Nothing of it is in the store: each leader hears it from the nodes. */
static void all_are_told_of_a_nodes_own_addresses(void **state)
{
	const struct in_addr own[] = {{htonl(0xac110001)}, {htonl(0xc0000207)}};
	struct listed wish = {&nodes[0], own[1].s_addr};
	const Fl__Node *stored;
	uint64_t version;

	(void)state;
	start(&nodes[0]);
	assert_int_equal(session_set_addresses(sim_agent_session(nodes[0].agent), own, 2), 0);
	assert_true(holds(is_listed, &wish));
	version = wait_for_node(&nodes[0], FL__NODE_STATUS__STATE__READY)->version;
	session_set_addresses(sim_agent_session(nodes[0].agent), own, 1);
	assert_true(holds(is_not_listed, &wish));
	session_set_addresses(sim_agent_session(nodes[0].agent), own, 2);
	assert_true(holds(is_listed, &wish));
	stored = store_get(view(), STORE_NODE, nodes[0].id);
	assert_true(stored->version == version);
	test_host_close(first);
	test_host_open(first);
	assert_true(holds(is_listed, &wish));
	/* An agent of before does not tell them. */
	stop(&nodes[0], false);
	start(&nodes[0]);
	assert_true(holds(is_not_listed, &wish));
}

static void ignore_message(void *context, struct link *link, uint32_t kind, uint64_t call,
			   const uint8_t *bytes, size_t size)
{
	(void)context;
	(void)link;
	(void)kind;
	(void)call;
	(void)bytes;
	(void)size;
}

static void ignore_end(void *context, struct link *link, int code, const char *why)
{
	(void)context;
	(void)link;
	(void)code;
	(void)why;
}

static bool both_serve(void *context)
{
	(void)context;
	return counts(&nodes[0]).activated == 2;
}

static bool one_drains(void *context)
{
	return counts(&nodes[0]).drained == 1 && node_is(context);
}

static void serve_on_both_nodes(void)
{
	start(&nodes[0]);
	start(&nodes[1]);
	wait_for_node(&nodes[0], FL__NODE_STATUS__STATE__READY);
	wait_for_node(&nodes[1], FL__NODE_STATUS__STATE__READY);
	test_host_scale(first, "web", 2, 8000);
	assert_true(holds(both_serve, NULL));
}

static void new_connections_avoid_a_killed_node_before_it_is_down(void **state)
{
	struct wish ready = {&nodes[1], 0, FL__NODE_STATUS__STATE__READY};

	(void)state;
	serve_on_both_nodes();
	stop(&nodes[1], false);
	assert_true(holds(one_drains, &ready));
}

static bool serves_again(void *context)
{
	(void)context;
	return counts(&nodes[0]).activated == 3;
}

static void follow(const struct node *node)
{
	session_mesh_in_force(sim_agent_session(node->agent),
			      mesh_table_version(first->dispatcher->mesh), false);
}

/* Its machine was silent, and may have lost its data plane. */
static void who_was_away_serves_when_it_has_followed(void **state)
{
	struct wish ready = {&nodes[1], 0, FL__NODE_STATUS__STATE__READY};
	const struct dispatcher_node *node;

	(void)state;
	first->dispatcher->patience *= 10; /* it is back before it is down, however busy we are */
	serve_on_both_nodes();
	stop(&nodes[1], false);
	assert_true(holds(one_drains, &ready));
	start_as(&nodes[1], true);
	assert_true(holds(is_connected, &nodes[1]));
	node = id_map_get(&first->dispatcher->nodes, nodes[1].id);
	assert_int_equal(node->presence, PRESENCE_HERE);
	assert_true(node->away);
	assert_true(both_serve(NULL)); /* no change since */
	follow(&nodes[1]);
	assert_true(holds(serves_again, NULL));
}

static bool somebody_waits(void *context)
{
	(void)context;
	return !list_is_empty(&first->dispatcher->waits);
}

static bool has_passed(void *context)
{
	return counts(&nodes[0]).everywhere == *(uint64_t *)context;
}

static void the_mesh_is_everywhere_when_all_have_followed(void **state)
{
	uint64_t ticket;

	(void)state;
	start(&nodes[0]);
	start_as(&nodes[1], true);
	assert_true(holds(is_connected, &nodes[0]));
	assert_true(holds(is_connected, &nodes[1]));
	test_host_scale(first, "web", 2, 8000);
	assert_true(holds(both_serve, NULL));
	session_await_mesh(sim_agent_session(nodes[0].agent));
	ticket = session_await_mesh(sim_agent_session(nodes[0].agent));
	assert_int_equal(ticket, 2);
	assert_true(holds(somebody_waits, NULL));
	assert_int_equal(counts(&nodes[0]).everywhere, 0);
	follow(&nodes[1]);
	assert_true(holds(has_passed, &ticket));
	/* Who is gone is not waited for. */
	stop(&nodes[1], false);
	ticket = session_await_mesh(sim_agent_session(nodes[0].agent));
	assert_true(holds(has_passed, &ticket));
}

static struct dispatcher_node *node_of(const struct node *node)
{
	return id_map_get(&first->dispatcher->nodes, node->id);
}

static uint32_t generation(void)
{
	size_t slot = 0;
	const struct mesh_service *web = id_map_next(&first->dispatcher->mesh->services, &slot);

	return web->generation;
}

static bool has_passed_time(void *context)
{
	return (int64_t)uv_now(&loop) > *(int64_t *)context;
}

static bool is_behind(void *context)
{
	return node_of(context)->behind;
}

static bool is_up_to_date(void *context)
{
	return is_connected(context) && !is_behind(context);
}

static bool is_away(void *context)
{
	return node_of(context)->away;
}

/* Two tasks on two nodes, of which the second loses its daemon. Its machine answers. */
static uint32_t lose_a_daemon(void)
{
	uint32_t before;
	int64_t silent;

	first->dispatcher->patience *= 3;
	first->dispatcher->machine_port = 1; /* loopback refuses it */
	serve_on_both_nodes();
	before = generation();
	stop(&nodes[1], false);
	assert_true(holds(is_behind, &nodes[1]));
	silent = node_of(&nodes[1])->times.silent; /* unless its machine answers */
	assert_true(holds(has_passed_time, &silent));
	return before;
}

static void a_restart_changes_no_ring(void **state)
{
	const uint32_t before = lose_a_daemon();
	uint64_t ticket;

	(void)state;
	ticket = session_await_mesh(sim_agent_session(nodes[0].agent));
	assert_true(holds(has_passed, &ticket));
	start_as(&nodes[1], true);
	assert_true(holds(is_connected, &nodes[1]));
	follow(&nodes[1]);
	assert_true(holds(is_up_to_date, &nodes[1]));
	assert_int_equal(generation(), before);
	assert_int_equal(counts(&nodes[0]).drained, 0);
}

/* It may have rebooted, and its kernel then answers without a data plane. */
static void a_machine_that_fell_silent_waits_for_its_daemon(void **state)
{
	const uint32_t before = lose_a_daemon();
	int64_t answered;

	(void)state;
	first->dispatcher->machine_port = 0;
	assert_true(holds(is_away, &nodes[1]));
	first->dispatcher->machine_port = 1;
	dispatcher_node_lost(first->dispatcher, node_of(&nodes[1]));
	answered = (int64_t)uv_now(&loop) + 2 * PRESENCE_PROBE_MS;
	assert_true(holds(has_passed_time, &answered));
	assert_true(is_away(&nodes[1]));
	assert_int_equal(generation(), before + 1);
}

static bool has_empty_ring(void *context)
{
	size_t slot = 0;
	const struct mesh_service *web = id_map_next(&first->dispatcher->mesh->services, &slot);

	(void)context;
	return !web->ring_size;
}

static void a_down_node_is_the_last_resort_while_its_machine_answers(void **state)
{
	struct presence_times *times;
	int64_t later;

	(void)state;
	lose_a_daemon();
	stop(&nodes[0], true);
	wait_for_node(&nodes[0], FL__NODE_STATUS__STATE__DOWN);
	times = &node_of(&nodes[1])->times;
	times->down = times->latest = (int64_t)uv_now(&loop);
	wait_for_node(&nodes[1], FL__NODE_STATUS__STATE__DOWN);
	later = times->silent; /* unless the probes go on */
	assert_true(holds(has_passed_time, &later));
	assert_false(has_empty_ring(NULL));
	first->dispatcher->machine_port = 0;
	assert_true(holds(has_empty_ring, NULL));
}

static void a_data_plane_that_fails_gets_no_new_connections(void **state)
{
	(void)state;
	lose_a_daemon();
	start_as(&nodes[1], true);
	assert_true(holds(is_connected, &nodes[1]));
	session_mesh_in_force(sim_agent_session(nodes[1].agent),
			      mesh_table_version(first->dispatcher->mesh), true);
	assert_true(holds(is_away, &nodes[1]));
	follow(&nodes[1]);
	assert_true(holds(is_up_to_date, &nodes[1]));
	assert_false(is_away(&nodes[1]));
}

/* Has the service looked at, as any change of a task does, until it waits for its other tasks; then for an hour. */
static bool gathers_for_long(void *context)
{
	struct dispatcher *d = first->dispatcher;
	const bool gathers = d->gathers_at != 0;
	bool *suspect = context;

	if (gathers) {
		d->gathers_at += 3600 * 1000;
		return true;
	}
	assert_int_equal(mesh_table_suspect(d->mesh, nodes[1].id, *suspect ^= true), 0);
	d->mesh_changed = true;
	return false;
}

/* A task that asks before it starts may be the one that the ring waits for. */
static void a_ring_that_waits_for_tasks_holds_up_nobody(void **state)
{
	bool suspect = false;
	uint64_t ticket;

	(void)state;
	start(&nodes[0]);
	test_host_scale(first, "web", 2, 8000);
	assert_true(holds(both_serve, NULL));
	nodes[1].start_ms = UINT32_MAX;
	start(&nodes[1]);
	nodes[1].start_ms = 0;
	wait_for_node(&nodes[1], FL__NODE_STATUS__STATE__READY);
	test_host_scale(first, "web", 3, 8000);
	wait_for_tasks(&nodes[1], 1, FL__TASK_STATE__STARTING);
	assert_true(holds(gathers_for_long, &suspect));
	ticket = session_await_mesh(sim_agent_session(nodes[0].agent));
	assert_true(holds(has_passed, &ticket));
}

/* Its machine has stopped: the connection stays, nothing comes. */
static void a_silent_node_is_down(void **state)
{
	Fl__SessionOpen open = FL__SESSION_OPEN__INIT;
	const struct link_events none = {.received = ignore_message, .closed = ignore_end};
	struct link *link;

	(void)state;
	open.has_version = true;
	open.version = 1;
	assert_int_equal(link_dial(&loop, first->address, nodes[0].identity, NODE_ROLE_MANAGERS,
				   5000, &none, NULL, &link),
			 0);
	assert_int_equal(link_send(link, FL__KIND__SESSION_OPEN, 0, &open.base), 0);
	wait_for_node(&nodes[0], FL__NODE_STATUS__STATE__READY);
	wait_for_node(&nodes[0], FL__NODE_STATUS__STATE__DOWN);
}

static bool never(void *context)
{
	(void)context;
	return false;
}

/* A virtual machine that was paused: it has heard of nobody, and that is not their fault. */
static void a_leader_that_stood_still_takes_nobody_for_dead(void **state)
{
	uint64_t versions[AGENTS];

	(void)state;
	for (int i = 0; i < AGENTS; i++) {
		start(&nodes[i]);
		wait_for_node(&nodes[i], FL__NODE_STATUS__STATE__READY);
	}
	test_host_scale(first, "web", 4, 0);
	for (int i = 0; i < AGENTS; i++) {
		wait_for_tasks(&nodes[i], 2, FL__TASK_STATE__RUNNING);
		versions[i] = wait_for_node(&nodes[i], FL__NODE_STATUS__STATE__READY)->version;
	}
	usleep((DISPATCHER_DOWN_MS + 500) * 1000);
	test_holds(&loop, never, NULL, 500);
	for (int i = 0; i < AGENTS; i++)
		assert_int_equal(
		    ((const Fl__Node *)store_get(view(), STORE_NODE, nodes[i].id))->version,
		    versions[i]);
	assert_int_equal(store_count(view(), STORE_TASK), 4);
}

/* Loopback stalls, as while a firewall reloads. The other node shows that the time was up. */
static void a_leader_does_not_take_its_own_machine_for_dead(void **state)
{
	const struct dispatcher_node *own;

	(void)state;
	strcpy(first->dispatcher->node_id, nodes[0].id);
	for (int i = 0; i < AGENTS; i++) {
		start(&nodes[i]);
		wait_for_node(&nodes[i], FL__NODE_STATUS__STATE__READY);
	}
	own = id_map_get(&first->dispatcher->nodes, nodes[0].id);
	stop(&nodes[0], false);
	test_holds(&loop, never, NULL, 100);
	stop(&nodes[1], false);
	wait_for_node(&nodes[1], FL__NODE_STATUS__STATE__DOWN);
	assert_int_equal(own->presence, PRESENCE_SUSPECT);
	assert_false(own->away);
	/* A shutdown still moves its tasks. */
	start(&nodes[0]);
	assert_true(holds(is_connected, &nodes[0]));
	stop(&nodes[0], true);
	wait_for_node(&nodes[0], FL__NODE_STATUS__STATE__DOWN);
}

static void who_leaves_is_down_at_once(void **state)
{
	struct dispatcher_node *node;

	(void)state;
	start(&nodes[0]);
	wait_for_node(&nodes[0], FL__NODE_STATUS__STATE__READY);
	node = id_map_get(&first->dispatcher->nodes, nodes[0].id);
	stop(&nodes[0], true);
	wait_for_node(&nodes[0], FL__NODE_STATUS__STATE__DOWN);
	/* Not after a silence. */
	assert_int_equal(node->times.suspect, node->times.down);
}

static bool is_removed(void *context)
{
	return counts(context).removed;
}

static void who_was_removed_is_told(void **state)
{
	struct transaction *transaction = transaction_new(1, false);

	(void)state;
	start(&nodes[0]);
	assert_true(holds(is_connected, &nodes[0]));
	assert_int_equal(transaction_delete(transaction, STORE_NODE, nodes[0].id, 0), 0);
	assert_int_equal(test_host_propose(first, transaction), 0);
	assert_true(holds(is_removed, &nodes[0]));
}

/* -- several managers -------------------------------------------------------------------------- */

static void agents_follow_the_leader(void **state)
{
	struct wish running = {&nodes[0], 3, FL__TASK_STATE__RUNNING};

	(void)state;
	let_others_join();
	start(&nodes[0]);
	test_host_scale(first, "web", 3, 0);
	wait_for_tasks(&nodes[0], 3, FL__TASK_STATE__RUNNING);
	test_host_close(&hosts[0]);
	assert_true(holds(another_leads, NULL));
	assert_true(holds(is_connected, &nodes[0]));
	assert_true(tasks_are(&running));
	test_host_scale(first, "web", 4, 0);
	wait_for_tasks(&nodes[0], 4, FL__TASK_STATE__RUNNING);
	assert_int_equal(store_count(view(), STORE_TASK), 4);
	assert_int_equal(counts(&nodes[0]).connections, 2);
}

static void weigh(const struct node *node, char *weight)
{
	struct transaction *transaction = transaction_new(manager_now(first->manager), false);
	Fl__Node changed = *(const Fl__Node *)store_get(view(), STORE_NODE, node->id);
	Fl__KeyValue label = FL__KEY_VALUE__INIT, *labels = &label;
	Fl__NodeSpec spec = *changed.spec;

	label.key = (char *)(uintptr_t) "fairlead.lb.weight";
	label.value = weight;
	spec.labels = &labels;
	spec.n_labels = 1;
	changed.spec = &spec;
	assert_int_equal(transaction_update(transaction, &changed.base), 0);
	assert_int_equal(test_host_propose(first, transaction), 0);
}

static bool is_refused(void *context)
{
	const struct dispatcher_node *there = id_map_get(&first->dispatcher->nodes, ((struct node *)context)->id);

	return there->refusal;
}

/* The simulated agent reports no feature level, as one of version 0.1.0. */
static void an_old_node_gets_a_session_once_no_option_is_in_use(void **state)
{
	(void)state;
	start(&nodes[1]);
	wait_for_node(&nodes[1], FL__NODE_STATUS__STATE__READY);
	weigh(&nodes[1], (char[]){"2"});
	start(&nodes[0]);
	assert_true(holds(is_refused, &nodes[0]));
	assert_false(is_connected(&nodes[0]));
	weigh(&nodes[1], (char[]){"1"});
	assert_null(wait_for_node(&nodes[0], FL__NODE_STATUS__STATE__READY)->status->message);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
#define TEST(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)
	    TEST(a_task_runs_where_it_was_placed),
	    TEST(a_lost_connection_resumes),
	    TEST(what_was_said_to_nobody_is_said_again),
	    TEST(another_leader_hears_all_and_nothing_is_made_anew),
	    TEST(containers_have_places_as_long_as_their_node_says_so),
	    TEST(a_killed_node_is_down_and_its_tasks_run_elsewhere),
	    TEST(new_connections_avoid_a_killed_node_before_it_is_down),
	    TEST(who_was_away_serves_when_it_has_followed),
	    TEST(the_mesh_is_everywhere_when_all_have_followed),
	    TEST(a_restart_changes_no_ring),
	    TEST(a_machine_that_fell_silent_waits_for_its_daemon),
	    TEST(a_down_node_is_the_last_resort_while_its_machine_answers),
	    TEST(a_data_plane_that_fails_gets_no_new_connections),
	    TEST(a_ring_that_waits_for_tasks_holds_up_nobody),
	    TEST(all_are_told_of_a_nodes_own_addresses),
	    TEST(a_silent_node_is_down),
	    TEST(a_leader_that_stood_still_takes_nobody_for_dead),
	    TEST(a_leader_does_not_take_its_own_machine_for_dead),
	    TEST(who_leaves_is_down_at_once),
	    TEST(who_was_removed_is_told),
	    TEST(agents_follow_the_leader),
	    TEST(an_old_node_gets_a_session_once_no_option_is_in_use),
	};

	signal(SIGPIPE, SIG_IGN);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
