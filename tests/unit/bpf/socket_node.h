/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_BPF_SOCKET_NODE_H
#define FL_TESTS_UNIT_BPF_SOCKET_NODE_H
/*
 * Programs on a node and in one of its tasks, and the driver with its hooks for their sockets.
 *
 *   node: lo, up0 192.0.2.10 --- task3 ==== eth0 10.255.0.3: TCP 80, UDP 53 and 123
 *
 * All run in a group of cgroup2 of the test's own, which they see as the only one that there is.
 */
#include <sched.h>
#include <sys/prctl.h>
#include <sys/socket.h>

#include "tests/unit/dataplane/kernel/driver_node.h"

enum { DNS = WEB + 1, TIME = WEB + 2, HERE = 0, IN_TASK = 1, PEER_TEXT = 80 };
#define TASK TASK_ADDR(0, 3)

static int spaces[2];     /* network namespaces: the node's, the task's */
static int web, dns, ntp; /* where the task listens */

static inline void enter(int space)
{
	assert_int_equal(setns(spaces[space], CLONE_NEWNET), 0);
}

/* Runs the tests in a new group, which is gone afterwards. */
static inline int in_a_group(int (*tests)(void))
{
	char folder[] = "/tmp/fl-group-XXXXXX", group[64], members[80];
	int status = 1;
	pid_t child;

	if (geteuid() || unshare(CLONE_NEWNS) ||
	    mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) || !mkdtemp(folder))
		return 77;
	snprintf(group, sizeof(group), "%s/%s", folder, folder + strlen("/tmp/"));
	snprintf(members, sizeof(members), "%s/cgroup.procs", group);
	if (mount("cgroup2", folder, "cgroup2", 0, NULL) || mkdir(group, 0755)) {
		umount2(folder, MNT_DETACH);
		rmdir(folder);
		return 77;
	}
	child = fork();
	if (!child) {
		FILE *file = fopen(members, "we");

		prctl(PR_SET_PDEATHSIG, SIGKILL);
		if (!file || fputs("0\n", file) < 0 || fclose(file) ||
		    unshare(CLONE_NEWCGROUP | CLONE_NEWNS) || umount2(folder, MNT_DETACH))
			_exit(77);
		exit(tests());
	}
	waitpid(child, &status, 0);
	rmdir(group);
	umount2(folder, MNT_DETACH);
	rmdir(folder);
	return WIFEXITED(status) ? WEXITSTATUS(status) : 1;
}

/* After wire_make, which has a /sys of its own. */
static inline bool mount_groups(void)
{
	return !mount("cgroup2", "/sys/fs/cgroup", "cgroup2", 0, NULL);
}

static inline int listen_in_task(int type, uint16_t port)
{
	const struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons(port)};
	const int fd = socket(AF_INET, type | SOCK_CLOEXEC, 0);

	assert_int_equal(bind(fd, (const struct sockaddr *)&at, sizeof(at)), 0);
	if (type == SOCK_STREAM)
		assert_int_equal(listen(fd, 16), 0);
	return fd;
}

static inline void make_task(void)
{
	const struct timeval patience = {.tv_sec = 10};
	char command[200];

	spaces[HERE] = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
	assert_int_equal(unshare(CLONE_NEWNET), 0);
	spaces[IN_TASK] = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
	enter(HERE);
	snprintf(command, sizeof(command),
		 "ip link add task3 type veth peer name eth0 netns /proc/%d/fd/%d && "
		 "ip link set task3 up && ip route add 10.255.0.3 dev task3",
		 getpid(), spaces[IN_TASK]);
	wire_shell(command);
	enter(IN_TASK);
	wire_shell("ip link set lo up && ip address add 10.255.0.3/24 dev eth0 && "
		   "ip link set eth0 address 02:00:00:ff:00:01 up && ip route add 169.254.255.42 dev eth0 && "
		   "ip route add default via 192.0.2.10 dev eth0 onlink");
	web = listen_in_task(SOCK_STREAM, 80);
	dns = listen_in_task(SOCK_DGRAM, 53);
	ntp = listen_in_task(SOCK_DGRAM, 123);
	for (int i = 0; i < 3; i++)
		setsockopt((const int[]){web, dns, ntp}[i], SOL_SOCKET, SO_RCVTIMEO, &patience,
			   sizeof(patience));
	enter(HERE);
	/* One service by TCP, two by UDP; all are the task's. */
	backend.interface = "task3";
	backend.address = ADDR(TASK);
	setup(NULL);
	ports[0].target = 80;
	ports[1] = (struct dp_port){.protocol = IPPROTO_UDP, .published = DNS, .target = 53};
	ports[2] = (struct dp_port){.protocol = IPPROTO_UDP, .published = TIME, .target = 123};
	mesh.service_count = 3;
}

/* "127.0.0.1:8000", "[::1]:8000" */
static inline const char *text_of(const struct sockaddr_storage *at)
{
	static char text[PEER_TEXT];
	const struct sockaddr_in *four = (const void *)at;
	const struct sockaddr_in6 *six = (const void *)at;
	char name[INET6_ADDRSTRLEN] = "";

	if (at->ss_family == AF_INET)
		inet_ntop(AF_INET, &four->sin_addr, name, sizeof(name));
	else
		inet_ntop(AF_INET6, &six->sin6_addr, name, sizeof(name));
	snprintf(text, sizeof(text), at->ss_family == AF_INET ? "%s:%u" : "[%s]:%u", name,
		 ntohs(four->sin_port));
	return text;
}

static inline socklen_t address_of(const char *name, uint16_t port, struct sockaddr_storage *out)
{
	struct sockaddr_in *four = (void *)out;
	struct sockaddr_in6 *six = (void *)out;

	memset(out, 0, sizeof(*out));
	four->sin_port = htons(port); /* at the same place in both */
	if (inet_pton(AF_INET, name, &four->sin_addr) == 1) {
		four->sin_family = AF_INET;
		return sizeof(*four);
	}
	assert_int_equal(inet_pton(AF_INET6, name, &six->sin6_addr), 1);
	six->sin6_family = AF_INET6;
	return sizeof(*six);
}

static inline int new_socket(const char *name, int type)
{
	const struct timeval patience = {.tv_sec = 10};
	const int fd = socket(strchr(name, ':') ? AF_INET6 : AF_INET, type | SOCK_CLOEXEC, 0);

	assert_true(fd >= 0);
	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience));
	return fd;
}

/* 0 or an errno. */
static inline int dial(int fd, const char *name, uint16_t port)
{
	struct sockaddr_storage to;
	const socklen_t size = address_of(name, port, &to);

	return connect(fd, (const struct sockaddr *)&to, size) ? errno : 0;
}

/* What becomes of a new socket that asks for it: 0 or an errno. */
static inline int try_dial(int type, const char *name, uint16_t port)
{
	const int fd = new_socket(name, type), problem = dial(fd, name, port);

	close(fd);
	return problem;
}

static inline const char *peer_of(int fd)
{
	struct sockaddr_storage peer;
	socklen_t size = sizeof(peer);

	assert_int_equal(getpeername(fd, (struct sockaddr *)&peer, &size), 0);
	return text_of(&peer);
}
#endif
