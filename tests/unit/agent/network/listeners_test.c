/* SPDX-License-Identifier: BSD-2-Clause */
/* The listeners of a namespace: all of them, no other socket, and none of another namespace. */
#include "agent/network/listeners.h"

#include "tests/unit/shell.h"

#include <arpa/inet.h>
#include <errno.h>
#include <sched.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/unit/alone.h"

enum { PORT = 1000, LISTENERS = 1500, CONNECTIONS = 1000 };

static struct listeners found;

static struct sockaddr_in loopback(uint16_t port)
{
	return (struct sockaddr_in){AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {0}};
}

static int listen_at(uint16_t port)
{
	const struct sockaddr_in address = loopback(port);
	const int fd = socket(AF_INET, SOCK_STREAM, 0);

	assert_int_equal(bind(fd, (const struct sockaddr *)&address, sizeof(address)), 0);
	assert_int_equal(listen(fd, 8), 0);
	return fd;
}

static void connect_to(uint16_t port)
{
	const struct sockaddr_in address = loopback(port);
	const int fd = socket(AF_INET, SOCK_STREAM, 0);

	assert_int_equal(connect(fd, (const struct sockaddr *)&address, sizeof(address)), 0);
}

static uint32_t count(const uint8_t *ports)
{
	uint32_t all = 0;

	for (uint32_t port = 0; port <= UINT16_MAX + 1; port++)
		all += listeners_has(ports, port);
	return all;
}

/* Each test has a network of its own, so its sockets may stay open. */
static int set_up(void **state)
{
	(void)state;
	assert_int_equal(unshare(CLONE_NEWNET), 0);
	shell("ip link set lo up");
	return 0;
}

/* The answer takes several messages. */
static void many_listeners_among_many_connections(void **state)
{
	const int busy = listen_at(PORT);

	(void)state;
	for (int i = 1; i < LISTENERS; i++)
		listen_at((uint16_t)(PORT + 7 * i));
	for (int i = 0; i < CONNECTIONS; i++) {
		connect_to(PORT);
		assert_true(accept(busy, NULL, NULL) >= 0);
	}
	connect_to(PORT + 7);
	assert_int_equal(listeners_read(getpid(), IPPROTO_TCP, &found), 0);
	assert_int_equal(count(found.listening), LISTENERS);
	for (uint32_t i = 0; i < LISTENERS; i++)
		assert_true(listeners_has(found.listening, PORT + 7 * i));
	assert_int_equal(count(found.waiting), 1);
	assert_true(listeners_has(found.waiting, PORT + 7));
}

static void of_another_namespace(void **state)
{
	pid_t task;

	(void)state;
	listen_at(PORT);
	task = fork();
	if (!task)
		_exit(pause());
	set_up(NULL);
	assert_int_equal(listeners_read(task, IPPROTO_TCP, &found), 0);
	assert_true(listeners_has(found.listening, PORT));
	listen_at(PORT); /* free here: the thread is back in its own namespace */
	assert_int_equal(kill(task, SIGKILL), 0);
	assert_int_equal(waitpid(task, NULL, 0), task);
	assert_int_equal(listeners_read(task, IPPROTO_TCP, &found), -ENOENT);
	assert_int_equal(count(found.listening), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup(many_listeners_among_many_connections, set_up),
	    cmocka_unit_test_setup(of_another_namespace, set_up),
	};
	const rlim_t files = LISTENERS + 2 * CONNECTIONS + 100;

	alone_enter();
	if (setrlimit(RLIMIT_NOFILE, &(struct rlimit){files, files}))
		return 1;
	return cmocka_run_group_tests_name("listeners", tests, NULL, NULL);
}
