/* SPDX-License-Identifier: BSD-2-Clause */
/* Ports of a node alone (--publish mode=host): which a task gets, and who is in its way. And what the mesh hears. */
#include "tests/unit/agent/worker/bed.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <sys/socket.h>

#include "tests/unit/raft/transport/loopback.h"

enum { TASKS = 3, PORTS = 2, FIRST = 32768 };

static struct worker *const worker = &bed.worker;
static uint32_t free_port, other_port;
static struct asked {
	struct task task;
	Fl__Task order;
	Fl__Endpoint endpoint;
	Fl__PortConfig ports[PORTS], *list[PORTS];
	Fl__OwnContainer own;
	uint32_t addresses[PORTS];
} tasks[TASKS];

static int set_up(void **state)
{
	static const char *const ids[TASKS] = {"one", "two", "three"};

	if (bed_open(state))
		return -1;
	free_port = loopback_free_port();
	other_port = loopback_free_port();
	for (int i = TASKS; i--;) {
		struct asked *asked = &tasks[i];

		*asked = (struct asked){.task = {.worker = worker, .next = worker->first}};
		fl__task__init(&asked->order);
		fl__endpoint__init(&asked->endpoint);
		fl__own_container__init(&asked->own);
		asked->order.id = (char *)(uintptr_t)ids[i];
		asked->order.endpoint = &asked->endpoint;
		asked->endpoint.ports = asked->list;
		asked->task.order = &asked->order;
		worker->first = &asked->task;
	}
	return 0;
}

static int tear_down(void **state)
{
	worker->first = NULL;
	return bed_close(state);
}

static void ask(struct asked *asked, uint32_t published, Fl__PortConfig__Protocol protocol)
{
	Fl__PortConfig *port = &asked->ports[asked->endpoint.n_ports];

	fl__port_config__init(port);
	port->target_port = 80;
	port->published_port = published;
	port->protocol = protocol;
	port->publish_mode = FL__PORT_CONFIG__PUBLISH_MODE__HOST;
	asked->list[asked->endpoint.n_ports++] = port;
}
#define TCP  FL__PORT_CONFIG__PROTOCOL__TCP
#define UDP  FL__PORT_CONFIG__PROTOCOL__UDP
#define SCTP FL__PORT_CONFIG__PROTOCOL__SCTP

static int publish(struct asked *asked)
{
	struct error error = {0};
	const int rc = task_publish(&asked->task, &error);

	assert_int_equal(rc < 0, error.message[0] != 0);
	if (!rc)
		asked->task.status.state = FL__TASK_STATE__RUNNING;
	return rc;
}

static uint32_t port_of(const struct asked *asked)
{
	return asked->task.status.port_count ? asked->task.status.ports[0].published_port : 0;
}

static void another_task_has_it(void **state)
{
	(void)state;
	ask(&tasks[0], free_port, TCP);
	ask(&tasks[1], free_port, TCP);
	ask(&tasks[2], free_port, UDP);
	assert_int_equal(publish(&tasks[0]), 0);
	assert_int_equal(port_of(&tasks[0]), free_port);
	assert_int_equal(publish(&tasks[1]), -EADDRINUSE);
	assert_int_equal(port_of(&tasks[1]), 0);
	assert_int_equal(publish(&tasks[2]), 0); /* no conflict */
	/* Until it has ended. */
	tasks[0].task.status.state = FL__TASK_STATE__COMPLETE;
	assert_int_equal(publish(&tasks[1]), 0);
}

static void a_program_has_it(void **state)
{
	struct sockaddr_in address = {.sin_family = AF_INET,
				      .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t size = sizeof(address);
	const int fd = socket(AF_INET, SOCK_STREAM, 0);

	(void)state;
	assert_int_equal(bind(fd, (struct sockaddr *)&address, size), 0);
	assert_int_equal(listen(fd, 1), 0);
	assert_int_equal(getsockname(fd, (struct sockaddr *)&address, &size), 0);
	ask(&tasks[0], ntohs(address.sin_port), TCP);
	assert_int_equal(publish(&tasks[0]), -EADDRINUSE);
	close(fd);
	assert_int_equal(publish(&tasks[0]), 0);
}

/* docker run -p ADDRESS:PORT:80, of the task's next port. */
static void ask_at(struct asked *asked, const char *address, uint32_t published)
{
	asked->order.own = &asked->own;
	asked->own.port_addresses = asked->addresses;
	while (asked->own.n_port_addresses < asked->endpoint.n_ports)
		asked->addresses[asked->own.n_port_addresses++] = INADDR_ANY;
	asked->addresses[asked->own.n_port_addresses++] = inet_addr(address);
	ask(asked, published, TCP);
}

static void a_port_at_one_address(void **state)
{
	struct sockaddr_in address = {.sin_family = AF_INET,
				      .sin_port = htons((uint16_t)free_port),
				      .sin_addr.s_addr = inet_addr("127.0.0.1")};
	const int fd = socket(AF_INET, SOCK_STREAM, 0);
	struct error error = {0};
	char text[256];

	(void)state;
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
	assert_int_equal(bind(fd, (struct sockaddr *)&address, sizeof(address)), 0);
	assert_int_equal(listen(fd, 1), 0);
	ask_at(&tasks[0], "127.0.0.2", free_port);
	ask_at(&tasks[0], "127.0.0.3", free_port);
	ask_at(&tasks[1], "127.0.0.1", free_port);
	ask_at(&tasks[2], "192.0.2.1", other_port);
	/* A program or a task at another address is not in the way. */
	tasks[0].task.status.state = FL__TASK_STATE__STARTING;
	assert_int_equal(publish(&tasks[0]), 0);
	assert_int_equal(tasks[0].task.status.port_count, 2);
	assert_int_equal(task_publish(&tasks[1].task, &error), -EADDRINUSE);
	snprintf(
	    text, sizeof(text),
	    "starting container failed: Bind for 127.0.0.1:%u failed: port is already allocated",
	    free_port);
	assert_string_equal(error.message, text);
	close(fd);
	tasks[1].addresses[0] = inet_addr("127.0.0.3");
	assert_int_equal(publish(&tasks[1]), -EADDRINUSE); /* the task */
	tasks[1].addresses[0] = inet_addr("127.0.0.1");
	assert_int_equal(publish(&tasks[1]), 0);
	assert_int_equal(task_publish(&tasks[2].task, &error), -EADDRNOTAVAIL);
	snprintf(text, sizeof(text),
		 "starting container failed: Bind for 192.0.2.1:%u failed: cannot assign requested "
		 "address",
		 other_port);
	assert_string_equal(error.message, text);
	assert_int_equal(tasks[2].task.status.port_count, 0);
}

static void a_service_has_it(void **state)
{
	(void)state;
	bed.service_port = free_port;
	ask(&tasks[0], free_port, TCP);
	ask(&tasks[1], free_port, UDP);
	assert_int_equal(publish(&tasks[0]), -EADDRINUSE);
	assert_int_equal(publish(&tasks[1]), 0);
	bed.service_port = 0;
	assert_int_equal(publish(&tasks[0]), 0);
	/* It came later, and the daemon has started again. */
	bed.service_port = free_port;
	tasks[0].task.status.port_count = 0;
	assert_int_equal(publish(&tasks[0]), 0);
	bed.service_port = FIRST;
	ask(&tasks[2], 0, TCP);
	assert_int_equal(publish(&tasks[2]), 0);
	assert_int_not_equal(port_of(&tasks[2]), FIRST);
}

/* All or none: what it had taken before the second one failed is free again. */
static void nothing_is_kept_of_a_refusal(void **state)
{
	(void)state;
	ask(&tasks[0], free_port, TCP);
	assert_int_equal(publish(&tasks[0]), 0);
	ask(&tasks[1], other_port, TCP);
	ask(&tasks[1], free_port, TCP);
	assert_int_equal(publish(&tasks[1]), -EADDRINUSE);
	assert_int_equal(tasks[1].task.status.port_count, 0);
	ask(&tasks[2], other_port, SCTP);
	assert_int_equal(publish(&tasks[2]), -EINVAL);
}

/* docker's range, each its own; and the same again for who is published a second time. */
static void ports_that_nobody_named(void **state)
{
	uint32_t first;

	(void)state;
	ask(&tasks[0], 0, TCP);
	ask(&tasks[1], 0, TCP);
	assert_int_equal(publish(&tasks[0]), 0);
	assert_int_equal(publish(&tasks[1]), 0);
	first = port_of(&tasks[0]);
	assert_in_range(first, FIRST, 60999);
	assert_in_range(port_of(&tasks[1]), first + 1, 60999);
	assert_int_equal(publish(&tasks[0]), 0);
	assert_int_equal(port_of(&tasks[0]), first);
	assert_int_equal(tasks[0].task.status.port_count, 1);
}

/* -- the mesh ------------------------------------------------------------------------------------- */
static void what_the_mesh_hears(void **state)
{
	(void)state;
	bed_port(80, free_port, BED_HOST, BED_TCP);
	bed_port(53, other_port, BED_HOST, BED_UDP);
	bed_port(81, 8000, BED_INGRESS, BED_TCP);
	bed_network("back", "overlay", 4097, "10.0.1.0/24", "10.0.1.1");
	bed_network("ing", "ingress", 0, "10.0.0.0/24", "10.0.0.1");
	bed_attach("back", "10.0.1.3/24");
	bed_task("t1");
	bed_run();
	char text[256];
	snprintf(text, sizeof(text),
		 "join t1; lead to t1 by flt10 .3; publish t1 %u:80/tcp %u:53/udp; start t1",
		 free_port, other_port);
	assert_true(bed_has(text));
	/* Those of the mesh come by the ingress network. */
	bed.order.endpoint.n_ports = 0;
	bed_attach("ing", "10.0.0.5/24");
	bed_task("t2");
	bed_run();
	assert_true(bed_has("join t2; lead to t2 by flt21 .5; start t2"));
}

static void on_the_nodes_own_network(void **state)
{
	(void)state;
	bed_port(80, free_port, BED_HOST, BED_TCP);
	bed_network("host", "host", 0, NULL, NULL);
	bed_attach("host", NULL);
	bed_task("t1");
	bed_run();
	assert_true(bed_has("t1 is STARTING; start t1"));
}

static void a_mesh_that_refuses(void **state)
{
	static const char *const notes[] = {"join", "lead to", "publish"};
	static const char *const said[] = {
	    "cannot join its networks: ", "cannot publish it: ", "cannot publish it: "};
	char text[128];

	(void)state;
	bed_port(80, free_port, BED_HOST, BED_TCP);
	bed_network("back", "overlay", 4097, "10.0.1.0/24", "10.0.1.1");
	bed_attach("back", "10.0.1.3/24");
	for (size_t i = 0; i < 3; i++) {
		bed_forget();
		bed_fail(notes[i], -ENOMEM);
		bed_task("t1");
		bed_run();
		bed_fail(notes[i], 0);
		snprintf(text, sizeof(text),
			 "t1 is FAILED: %sCannot allocate memory; lead no more to t1", said[i]);
		assert_true(bed_has(text));
		assert_false(bed_has("start t1"));
		task_drop(worker->first);
	}
}

/* Its first act may be to ask for another on its network: it starts once it is led there, or after 10 s. */
static void led_to_others_first(void **state)
{
	(void)state;
	bed.way = MESH_WAY_NONE;
	bed_network("back", "overlay", 4097, "10.0.1.0/24", "10.0.1.1");
	bed_attach("back", "10.0.1.3/24");
	bed_task("t1");
	bed_pass(9998);
	assert_false(bed_has("start t1"));
	bed_pass(2);
	assert_true(bed_has("start t1"));
	bed_task("t2");
	bed_pass(100);
	assert_false(bed_has("start t2"));
	bed.way = MESH_WAY_HERE;
	bed_pass(2);
	assert_true(bed_has("start t2"));
}

static uint64_t tickets; /* that were given; 0: there is no leader */

static uint64_t await_mesh(void *context)
{
	(void)context;
	return tickets ? ++tickets : 0;
}

static void with_a_leader_on_a_network(void)
{
	tickets = 1;
	worker->options.events.await_mesh = await_mesh;
	bed_network("back", "overlay", 4097, "10.0.1.0/24", "10.0.1.1");
	bed_attach("back", "10.0.1.3/24");
}

/* ... and the answer has to find its way back. */
static void known_to_others_first(void **state)
{
	(void)state;
	with_a_leader_on_a_network();
	bed_task("t1");
	bed_pass(100);
	worker_mesh_everywhere(worker, 1); /* somebody's who asked earlier */
	bed_pass(100);
	assert_false(bed_has("start t1"));
	worker_mesh_everywhere(worker, 2);
	bed_pass(2);
	assert_true(bed_has("start t1"));
	assert_int_equal(tickets, 2);

	bed_task("t2"); /* a node says nothing */
	bed_pass(1998);
	assert_false(bed_has("start t2"));
	bed_pass(2);
	assert_true(bed_has("start t2"));

	tickets = 0;
	bed_task("t3");
	bed_run();
	assert_true(bed_has("start t3"));
}

/* The leader's barrier leaves out a node that is behind, and a lost leader has none. */
static void names_first(void **state)
{
	(void)state;
	with_a_leader_on_a_network();
	bed.lacks_names = true;
	bed_task("t1");
	bed_pass(100);
	worker_mesh_everywhere(worker, tickets);
	tickets = 0;
	bed_task("t2");
	bed_pass(5000);
	assert_false(bed_has("start t"));
	bed.lacks_names = false;
	bed_pass(2);
	assert_true(bed_has("start t1"));
	assert_true(bed_has("start t2"));
	assert_false(bed_has("hurry names"));
}

static void assert_starts_after(const char *id, uint64_t wait_ms)
{
	bed_forget();
	bed_task(id);
	bed_pass(wait_ms - 2);
	assert_false(bed_has("start t"));
	bed_pass(2);
	assert_true(bed_has("hurry names; say warning: task"));
	assert_true(bed_has("start t"));
}

static void names_that_never_come(void **state)
{
	struct task *task;

	(void)state;
	with_a_leader_on_a_network();
	bed.lacks_names = true;
	assert_starts_after("t1", 10000);
	bed.problem = "the kernel refuses it";
	assert_starts_after("t2", 2000);

	bed.problem = "";
	tickets = 0;
	task = bed_own("c1");
	bed_run();
	assert_int_equal(worker_standalone_start(worker, task->container, bed_done, NULL), 0);
	bed_run();
	assert_true(bed_has("hurry names; start c1"));
}

static void off_such_networks_nobody_is_awaited(void **state)
{
	(void)state;
	tickets = 1;
	worker->options.events.await_mesh = await_mesh;
	bed.worker.in_cluster = true;
	bed_port(80, free_port, BED_HOST, BED_TCP);
	struct task *task = bed_own("c1");
	bed_run();
	assert_int_equal(worker_standalone_start(worker, task->container, bed_done, NULL), 0);
	bed_run();
	assert_true(bed_has("start c1"));
	assert_int_equal(tickets, 1);
}

/* docker run --network: the leader hears of its start only now. */
static void known_to_the_leader_first(void **state)
{
	Fl__OverlayTask told = FL__OVERLAY_TASK__INIT, *members = &told;
	Fl__OverlayService service = FL__OVERLAY_SERVICE__INIT, *services = &service;
	Fl__MeshUpdate mesh = FL__MESH_UPDATE__INIT;
	char id[] = "c2";
	struct task *task;

	(void)state;
	told.id = id;
	service.tasks = &members;
	service.n_tasks = mesh.n_overlay_services = 1;
	mesh.overlay_services = &services;
	bed.mesh = &mesh;
	with_a_leader_on_a_network();
	task = bed_own("c1");
	bed_run();
	assert_int_equal(worker_standalone_start(worker, task->container, bed_done, NULL), 0);
	bed_pass(10);
	strcpy(id, "c1"); /* after the question, so others may not have it */
	worker_mesh_everywhere(worker, tickets);
	bed_pass(10);
	assert_false(bed_has("start c1"));
	worker_mesh_everywhere(worker, tickets);
	bed_pass(2);
	assert_true(bed_has("start c1"));
}

/* docker run -p: its user asks at once. */
static void ports_that_nobody_answers(void **state)
{
	struct task *task;

	(void)state;
	bed.way = MESH_WAY_NONE;
	bed.worker.in_cluster = true;
	bed_port(80, free_port, BED_HOST, BED_TCP);
	task = bed_own("c1");
	bed_run();
	assert_int_equal(worker_standalone_start(worker, task->container, bed_done, NULL), 0);
	bed_pass(9998);
	assert_false(bed_has("FAILED") || bed_has("start c1"));
	bed_forget();
	bed_pass(2);
	assert_true(bed_has(
	    "done EIO: cannot publish its ports: this node's routing mesh is still being attached; "
	    "try again"));
	bed.problem = "no such device";
	assert_int_equal(worker_standalone_start(worker, task->container, bed_done, NULL), 0);
	bed_pass(10000);
	assert_true(bed_has("done EIO: cannot publish its ports: no such device"));
	bed.way = MESH_WAY_HERE;
	bed_forget();
	assert_int_equal(worker_standalone_start(worker, task->container, bed_done, NULL), 0);
	bed_run();
	assert_true(bed_has("start c1; done 0"));
}

static void note_port(void *context, const Fl__PortConfig *port, const char *address)
{
	(void)context;
	bed_note("%s %u", address, port->target_port);
}

static void what_others_are_told_of_its_ports(void **state)
{
	(void)state;
	bed_port(80, free_port, BED_HOST, BED_TCP);
	bed_port(81, 8000, BED_INGRESS, BED_TCP);
	bed_task("t1");
	bed_run();
	bed_forget();
	worker_each_port(worker, "t1", note_port, NULL);
	worker_each_port(worker, "t2", note_port, NULL);
	bed_asked("0.0.0.0 80");
}

/* As many as a status has room for. */
static void too_many_ports(void **state)
{
	Fl__PortConfig *many[TASK_PORTS_MAX + 1];
	struct asked *asked = &tasks[0];

	(void)state;
	ask(asked, 0, UDP);
	for (size_t i = 0; i <= TASK_PORTS_MAX; i++)
		many[i] = &asked->ports[0];
	asked->endpoint.ports = many;
	asked->endpoint.n_ports = TASK_PORTS_MAX + 1;
	assert_int_equal(publish(asked), -EINVAL);
	assert_int_equal(asked->task.status.port_count, 0);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests_[] = {
	    CASE(another_task_has_it),
	    CASE(a_program_has_it),
	    CASE(a_port_at_one_address),
	    CASE(a_service_has_it),
	    CASE(nothing_is_kept_of_a_refusal),
	    CASE(ports_that_nobody_named),
	    CASE(too_many_ports),
	    BED_TEST(what_the_mesh_hears),
	    BED_TEST(on_the_nodes_own_network),
	    BED_TEST(a_mesh_that_refuses),
	    BED_TEST(led_to_others_first),
	    BED_TEST(known_to_others_first),
	    BED_TEST(names_first),
	    BED_TEST(names_that_never_come),
	    BED_TEST(off_such_networks_nobody_is_awaited),
	    BED_TEST(known_to_the_leader_first),
	    BED_TEST(ports_that_nobody_answers),
	    BED_TEST(what_others_are_told_of_its_ports),
	};

	return cmocka_run_group_tests_name("publish", tests_, NULL, NULL);
}
