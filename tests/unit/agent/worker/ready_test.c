/* SPDX-License-Identifier: BSD-2-Clause */
/* When a task counts as running: it listens, or is healthy, and users reach it. Its process is this one. */
#include "tests/unit/agent/worker/bed.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>

static int listener = -1;

static uint16_t bind_one(int family)
{
	struct sockaddr_in6 address = {.sin6_family = AF_INET6, .sin6_addr = IN6ADDR_ANY_INIT};
	socklen_t size = family == AF_INET6 ? sizeof(address) : sizeof(struct sockaddr_in);

	address.sin6_family = (sa_family_t)family;
	listener = socket(family, SOCK_STREAM, 0);
	assert_int_equal(bind(listener, (struct sockaddr *)&address, size), 0);
	assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &size), 0);
	return ntohs(address.sin6_port); /* at the same place in both */
}

static uint16_t bind_udp(void)
{
	struct sockaddr_in address = {.sin_family = AF_INET};
	socklen_t size = sizeof(address);

	listener = socket(AF_INET, SOCK_DGRAM, 0);
	assert_int_equal(bind(listener, (struct sockaddr *)&address, size), 0);
	assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &size), 0);
	return ntohs(address.sin_port);
}

static int tear_down(void **state)
{
	if (listener >= 0)
		close(listener);
	listener = -1;
	json_decref(bed.health.test);
	return bed_close(state);
}

static void start(void)
{
	bed_task("t1");
	bed_run();
	assert_true(bed_has("t1 is STARTING; "));
	bed_forget();
}

static void running_once_it_listens(void **state)
{
	const int families[] = {AF_INET, AF_INET6};

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		bed.order.endpoint.n_ports = 0;
		bed_port(bind_one(families[i]), 8000, BED_INGRESS, BED_TCP);
		start();
		bed_pass(100);
		bed_asked("");
		assert_int_equal(listen(listener, 1), 0);
		bed_pass(10);
		bed_asked("t1 is RUNNING");
		bed_exit(bed.worker.first->container, 0);
		bed.worker.first->removed = true;
		task_push(bed.worker.first);
		bed_run();
		bed_forget();
		close(listener);
	}
	listener = -1;
}

static void one_that_listens_at_loopback(void **state)
{
	struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
	socklen_t size = sizeof(address);

	(void)state;
	listener = socket(AF_INET, SOCK_STREAM, 0);
	assert_int_equal(bind(listener, (struct sockaddr *)&address, size), 0);
	assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &size), 0);
	assert_int_equal(listen(listener, 1), 0);
	bed_port(ntohs(address.sin_port), 8000, BED_INGRESS, BED_TCP);
	start();
	bed_pass(20000);
	bed_asked("");
	assert_non_null(strstr(bed.worker.first->status.error, "listens only at 127.0.0.1:"));
	close(listener);
	address.sin_addr.s_addr = INADDR_ANY;
	listener = socket(AF_INET, SOCK_STREAM, 0);
	assert_int_equal(bind(listener, (struct sockaddr *)&address, size), 0);
	assert_int_equal(listen(listener, 1), 0);
	bed_pass(200);
	bed_asked("t1 is RUNNING");
	assert_string_equal(bed.worker.first->status.error, "");
}

static void one_that_never_listens(void **state)
{
	(void)state;
	bed_port(bind_one(AF_INET), 8000, BED_INGRESS, BED_TCP);
	start();
	bed.now_ms += 9900; /* the loop was busy */
	bed_pass(100);
	bed_asked("");
	bed_pass(20);
	bed_asked("t1 is RUNNING");
}

/* All of its ports in the mesh that speak TCP. */
static void each_port_counts(void **state)
{
	const uint16_t port = bind_one(AF_INET);

	(void)state;
	assert_int_equal(listen(listener, 1), 0);
	bed_port(port, 8000, BED_INGRESS, BED_TCP);
	bed_port(1, 8001, BED_INGRESS, BED_UDP);
	bed_port(2, 8002, BED_HOST, BED_TCP);
	bed_task("t1");
	bed_run();
	assert_true(bed_has("t1 is RUNNING"));
	bed_forget();
	bed_port(3, 8003, BED_INGRESS, BED_TCP);
	bed_task("t2");
	bed_run();
	assert_false(bed_has("t2 is RUNNING"));
}

static void without_tcp_one_udp_port_counts(void **state)
{
	(void)state;
	bed_port(1, 8001, BED_INGRESS, BED_UDP);
	start();
	bed_pass(100);
	bed_asked("");
	bed_port(bind_udp(), 8000, BED_INGRESS, BED_UDP);
	bed_task("t2");
	bed_run();
	assert_true(bed_has("t2 is RUNNING"));
}

static void its_health_check_says_so(void **state)
{
	(void)state;
	bed.health.test = json_array();
	bed_port(bind_one(AF_INET), 8000, BED_INGRESS, BED_TCP);
	start();
	bed_pass(3600000);
	bed_asked("");
	bed_health(bed.worker.first->container, HEALTH_STARTING);
	bed_asked("");
	bed_health(bed.worker.first->container, HEALTH_HEALTHY);
	bed_asked("t1 is RUNNING");
}

/* The leader makes a backend of it when it hears that it is healthy. */
static void users_reach_it_first(void **state)
{
	(void)state;
	bed.way = MESH_WAY_HERE;
	bed_port(bind_udp(), 8000, BED_INGRESS, BED_UDP);
	start();
	bed_forget();
	assert_true(bed.worker.first->status.healthy);
	bed_pass(4990);
	bed_asked("");
	bed.way = MESH_WAY_LED;
	bed_pass(10);
	bed_asked("t1 is RUNNING");
}

static void a_leader_that_says_nothing(void **state)
{
	(void)state;
	bed.way = MESH_WAY_HERE;
	bed_port(bind_udp(), 8000, BED_INGRESS, BED_UDP);
	start();
	bed_pass(5000);
	bed_asked("");
	bed_pass(10);
	bed_asked("t1 is RUNNING");
}

/* Nobody would reach it; `docker service ps` says what it waits for. */
static void a_node_without_a_data_plane(void **state)
{
	(void)state;
	bed.way = MESH_WAY_NONE;
	bed_port(bind_udp(), 8000, BED_INGRESS, BED_UDP);
	bed_task("t1");
	bed_run();
	assert_true(bed_has("t1 is STARTING, healthy"));
	bed_forget();
	bed_pass(1990);
	bed_asked("");
	bed_pass(10);
	bed_asked(
	    "t1 is STARTING, healthy: waiting for this node's routing mesh: it is being attached");
	bed_pass(600000);
	bed_asked("");
	bed.problem = "the kernel is too old";
	bed_pass(200);
	bed_asked(
	    "t1 is STARTING, healthy: waiting for this node's routing mesh: the kernel is too old");
	bed.way = MESH_WAY_LED;
	bed_pass(200);
	bed_asked("t1 is RUNNING");
}

static void without_ports_nobody_has_to_reach_it(void **state)
{
	(void)state;
	bed.way = MESH_WAY_NONE;
	bed_port(1, 8000, BED_INGRESS, FL__PORT_CONFIG__PROTOCOL__SCTP);
	bed_task("t1");
	bed_run();
	assert_true(bed_has("t1 is RUNNING"));
	/* Ports of the node alone have to answer there. */
	bed.order.endpoint.n_ports = bed.order.endpoint_spec.n_ports = 0;
	bed_port(1, 0, BED_HOST, BED_UDP);
	bed_task("t2");
	bed_run();
	assert_false(bed_has("t2 is RUNNING"));
	bed.way = MESH_WAY_HERE;
	bed_pass(10);
	assert_true(bed_has("t2 is RUNNING"));
}

/* Another agent had said that it runs. */
static void one_that_was_adopted(void **state)
{
	struct task *task;

	(void)state;
	bed_port(bind_one(AF_INET), 8000, BED_INGRESS, BED_TCP);
	assert_int_equal(listen(listener, 1), 0);
	task = bed_task("t1");
	bed_run();
	bed_forget();
	/* It never listened on this port. Reporting that now would take it out of its rings. */
	task->order->endpoint->spec->ports[0]->target_port = 1;
	task_await_ready(task);
	bed_pass(10);
	bed_asked("");
	assert_true(task->status.healthy);
}

static void not_when_it_is_about_to_end(void **state)
{
	struct task *task;

	(void)state;
	bed.health.test = json_array();
	task = bed_task("t1");
	bed_run();
	task->draining = true;
	task->container->health.state = HEALTH_HEALTHY;
	task_await_ready(task);
	assert_int_equal(task->status.state, FL__TASK_STATE__STARTING);
	task->draining = false;
	task_await_ready(task);
	assert_int_equal(task->status.state, FL__TASK_STATE__RUNNING);
}

static void nobody_waits_to_be_accepted(void **state)
{
	(void)state;
	bed_port(bind_one(AF_INET), 8000, BED_INGRESS, BED_TCP);
	assert_int_equal(listen(listener, 1), 0);
	assert_false(task_has_waiting(bed_task("t1")));
	bed_run();
	assert_false(task_has_waiting(bed.worker.first));
}

static void who_waits_to_be_accepted(void **state)
{
	struct sockaddr_in6 address = {0};
	socklen_t size = sizeof(address);
	const int client = socket(AF_INET6, SOCK_STREAM, 0);
	struct task *task;

	(void)state;
	bed_port(1, 7999, BED_INGRESS, BED_TCP);
	bed_port(bind_one(AF_INET6), 8000, BED_INGRESS, BED_TCP);
	assert_int_equal(listen(listener, 1), 0);
	task = bed_task("t1");
	bed_run();
	assert_false(task_has_waiting(task));
	assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &size), 0);
	address.sin6_addr = in6addr_loopback;
	if (connect(client, (struct sockaddr *)&address, size)) /* without IPv6: mapped */
		skip();
	assert_true(task_has_waiting(task));
	close(client);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, bed_open, tear_down)
	const struct CMUnitTest tests[] = {
	    CASE(running_once_it_listens),
	    CASE(one_that_never_listens),
	    CASE(one_that_listens_at_loopback),
	    CASE(each_port_counts),
	    CASE(without_tcp_one_udp_port_counts),
	    CASE(its_health_check_says_so),
	    CASE(users_reach_it_first),
	    CASE(a_leader_that_says_nothing),
	    CASE(a_node_without_a_data_plane),
	    CASE(without_ports_nobody_has_to_reach_it),
	    CASE(one_that_was_adopted),
	    CASE(not_when_it_is_about_to_end),
	    CASE(nobody_waits_to_be_accepted),
	    CASE(who_waits_to_be_accepted),
	};

	return cmocka_run_group_tests_name("ready", tests, NULL, NULL);
}
