/* SPDX-License-Identifier: BSD-2-Clause */
/* Whose sockets are ended when tasks go. Task N has 127.0.1.N; lo stands for a link that is there. */
#include "dataplane/machine/orphans.h"

#include <arpa/inet.h>
#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/inet_diag.h>
#include <linux/sock_diag.h>
#include <semaphore.h>
#include <sys/resource.h>
#include <unistd.h>

#include "tests/unit/alone.h"
#include "tests/unit/refusal.h"
#include "tests/unit/shell.h"

enum { THERE = 1, GONE = 1000 };

static struct orphans orphans;

static uint32_t address_be(uint32_t task)
{
	return htonl(0x7f000100 + task);
}

static void watch(uint32_t task, uint32_t ifindex)
{
	orphans_watch(&orphans, &(struct lb_task){.addr_be = address_be(task), .ifindex = ifindex});
}

static int dial(uint32_t task)
{
	const struct sockaddr_in to = {
	    .sin_family = AF_INET, .sin_port = htons(53), .sin_addr = {address_be(task)}};
	const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	assert_int_equal(connect(fd, (const struct sockaddr *)&to, sizeof(to)), 0);
	return fd;
}

/* Closes it. */
static bool was_ended(int fd)
{
	int problem = 0;

	getsockopt(fd, SOL_SOCKET, SO_ERROR, &problem, &(socklen_t){sizeof(problem)});
	close(fd);
	return problem == ECONNABORTED;
}

static int work(void)
{
	orphans_work(&orphans);
	aside_end(&orphans.aside);
	return 0;
}

static int forget(void **state)
{
	(void)state;
	orphans_free(&orphans);
	orphans = (struct orphans){0};
	return 0;
}

static void more_than_one_look_finds(void **state)
{
	enum { TASKS = 128, SOCKETS = 600 };
	int fds[SOCKETS];

	(void)state;
	for (uint32_t task = 0; task < TASKS; task++)
		watch(task, task == 7 ? THERE : GONE + task);
	for (uint32_t i = 0; i < SOCKETS; i++)
		fds[i] = dial(i % TASKS);
	work();
	for (uint32_t i = 0; i < SOCKETS; i++)
		assert_int_equal(was_ended(fds[i]), i % TASKS != 7);
	assert_false(orphans.late);
	assert_int_equal(orphans.count, 1);
}

static void an_address_that_another_has_by_now_is_spared(void **state)
{
	const int fd = dial(1);

	(void)state;
	watch(1, GONE);
	watch(1, THERE);
	work();
	assert_false(was_ended(fd));
}

static int racing[] = {-1, -1};

/* Its program closes the first of these that is to be ended, a moment before. */
typeof(mnl_socket_sendto) __real_mnl_socket_sendto, __wrap_mnl_socket_sendto;
ssize_t __wrap_mnl_socket_sendto(const struct mnl_socket *netlink, const void *request, size_t size)
{
	const struct nlmsghdr *head = request;
	const struct inet_diag_req_v2 *about = mnl_nlmsg_get_payload(head);

	if (head->nlmsg_type == SOCK_DESTROY && racing[0] >= 0 && racing[1] >= 0) {
		int *fd = &racing[about->id.idiag_dst[0] == address_be(1)];

		close(*fd);
		*fd = -1;
	}
	return __real_mnl_socket_sendto(netlink, request, size);
}

static void one_that_is_closed_meanwhile_saves_no_other(void **state)
{
	(void)state;
	for (uint32_t task = 0; task < 2; task++) {
		watch(task, GONE + task);
		racing[task] = dial(task);
	}
	work();
	assert_true(was_ended(racing[racing[0] < 0]));
}

static void stand_still(void *until)
{
	sem_wait(until);
}

static void who_goes_during_a_job_is_next(void **state)
{
	const int fd = dial(1);
	sem_t go_on;
	bool was_late;

	(void)state;
	sem_init(&go_on, 0, 0);
	assert_true(aside_begin(&orphans.aside, stand_still, &go_on));
	watch(1, GONE);
	orphans_work(&orphans);
	was_late = orphans.late;
	sem_post(&go_on);
	aside_end(&orphans.aside);
	assert_true(was_late);
	work();
	assert_true(was_ended(fd));
	work();
	assert_false(orphans.late);
}

static int stays = -1, goes = -1;

static void one_of_two_goes(void)
{
	forget(NULL);
	watch(1, THERE);
	watch(2, GONE);
	close(stays);
	close(goes);
	stays = dial(1);
	goes = dial(2);
}

static bool is_connected(int fd)
{
	struct sockaddr_in peer;

	return !getpeername(fd, (struct sockaddr *)&peer, &(socklen_t){sizeof(peer)});
}

static const char *has_spared_the_other(int err)
{
	(void)err;
	if (orphans.late)
		work();
	if (!is_connected(stays))
		return "a connection to a task that is there was ended";
	if (!refusal_errno() && is_connected(goes))
		return "the orphan was not";
	return orphans.count == 1 ? NULL : "the task that went is still watched";
}

static void a_link_that_cannot_be_asked_for_is_not_gone(void **state)
{
	struct rlimit before;

	(void)state;
	one_of_two_goes();
	getrlimit(RLIMIT_NOFILE, &before);
	setrlimit(RLIMIT_NOFILE, &(struct rlimit){0, before.rlim_max});
	work();
	setrlimit(RLIMIT_NOFILE, &before);
	assert_null(has_spared_the_other(0));
	refuse_each_call(&(struct trial){one_of_two_goes, work, has_spared_the_other});
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_teardown(more_than_one_look_finds, forget),
	    cmocka_unit_test_teardown(an_address_that_another_has_by_now_is_spared, forget),
	    cmocka_unit_test_teardown(who_goes_during_a_job_is_next, forget),
	    cmocka_unit_test_teardown(a_link_that_cannot_be_asked_for_is_not_gone, forget),
	    cmocka_unit_test_teardown(one_that_is_closed_meanwhile_saves_no_other, forget),
	};

	alone_enter();
	shell("ip link set lo up");
	return cmocka_run_group_tests(tests, NULL, NULL);
}
