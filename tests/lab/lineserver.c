/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * lineserver PORT LOCK_FILE [ipv6]: the server of long connections (connections.py), on IPv4 or on
 * both families. It never closes an idle connection. Each byte from a TCP client is a command:
 *
 *   ?   answer with the line "HOSTNAME ID"
 *   !   push the line "HOSTNAME ID push" to every open connection
 *   >   push that line to this connection every 20 ms
 *
 * An HTTP GET gets the host name as its body, and the connection is closed. A UDP datagram
 * subscribes its sender to the pushed line, every 20 ms for two minutes.
 *
 * The process holds a POSIX lock on byte ID of LOCK_FILE. The kernel releases such a lock before it
 * closes the sockets of a process that exits, however it exits. So a client that loses its
 * connection can tell without a race whether the server was still alive.
 */
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

enum {
	FDS_MAX = 16384,
	EVENTS_MAX = 256,
	LINE_BYTES_MAX = 256,
	SUBSCRIBERS_MAX = 64,
	TICK_MS = 20,
	SUBSCRIPTION_TICKS = 120 * 1000 / TICK_MS,
};

enum client_state { CLIENT_NONE, CLIENT_OPEN, CLIENT_STREAMING };

struct subscriber {
	struct sockaddr_in6 address; /* or a shorter one of IPv4 */
	uint32_t ticks_left;
};

struct server {
	int family, epoll, listener, udp, timer;
	char answer[LINE_BYTES_MAX], push[LINE_BYTES_MAX], http[LINE_BYTES_MAX];
	enum client_state clients[FDS_MAX]; /* by descriptor */
	struct subscriber subscribers[SUBSCRIBERS_MAX];
	uint32_t subscriptions;
};

static int checked(int result, const char *what)
{
	if (result < 0) {
		perror(what);
		exit(1);
	}
	return result;
}

static int watch(const struct server *server, int fd)
{
	struct epoll_event event = {.events = EPOLLIN, .data.fd = fd};

	checked(epoll_ctl(server->epoll, EPOLL_CTL_ADD, fd, &event), "epoll_ctl");
	return fd;
}

static int socket_bind(int family, int type, uint16_t port)
{
	/* sockaddr_in has its family and port at the same offsets. */
	const struct sockaddr_in6 local = {.sin6_family = (sa_family_t)family, .sin6_port = htons(port)};
	const int fd = checked(socket(family, type | SOCK_NONBLOCK, 0), "socket"), yes = 1;

	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes));
	checked(bind(fd, (const struct sockaddr *)&local, sizeof(local)), "bind");
	return fd;
}

/* Returns the locked byte: the start time in nanoseconds, which no other server has. */
static long long lock_take(const char *path)
{
	struct flock lock = {.l_type = F_RDLCK, .l_whence = SEEK_SET, .l_len = 1};
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	lock.l_start = now.tv_sec * 1000000000LL + now.tv_nsec;
	checked(fcntl(checked(open(path, O_RDONLY), path), F_SETLK, &lock), path);
	return lock.l_start;
}

static void line_send(int fd, const char *line)
{
	send(fd, line, strlen(line), MSG_NOSIGNAL);
}

static void clients_push(const struct server *server, enum client_state at_least)
{
	for (int fd = 0; fd < FDS_MAX; fd++)
		if (server->clients[fd] >= at_least)
			line_send(fd, server->push);
}

/* The timer runs only once a stream is wanted: an idle server costs no CPU time. */
static void timer_start(const struct server *server)
{
	const struct timespec tick = {.tv_nsec = TICK_MS * 1000000L};

	timerfd_settime(server->timer, 0, &(struct itimerspec){tick, tick}, NULL);
}

static void timer_tick(struct server *server)
{
	uint64_t ticks;

	if (read(server->timer, &ticks, sizeof(ticks)) < 0)
		return;
	clients_push(server, CLIENT_STREAMING);
	for (int i = 0; i < SUBSCRIBERS_MAX; i++) {
		struct subscriber *subscriber = &server->subscribers[i];

		if (!subscriber->ticks_left)
			continue;
		subscriber->ticks_left--;
		sendto(server->udp, server->push, strlen(server->push), 0, (struct sockaddr *)&subscriber->address,
		       sizeof(subscriber->address));
	}
}

static void subscriber_add(struct server *server)
{
	struct subscriber subscriber = {.ticks_left = SUBSCRIPTION_TICKS};
	socklen_t size = sizeof(subscriber.address);
	char byte;

	if (recvfrom(server->udp, &byte, 1, 0, (struct sockaddr *)&subscriber.address, &size) < 0)
		return;
	server->subscribers[server->subscriptions++ % SUBSCRIBERS_MAX] = subscriber;
	timer_start(server);
}

static void client_accept(struct server *server)
{
	const int fd = accept4(server->listener, NULL, NULL, SOCK_NONBLOCK);

	if (fd >= FDS_MAX)
		close(fd);
	else if (fd >= 0)
		server->clients[watch(server, fd)] = CLIENT_OPEN;
}

/* Returns false if the connection is over. */
static bool client_serve(struct server *server, int fd)
{
	char commands[2048];
	const ssize_t count = recv(fd, commands, sizeof(commands), 0);

	if (count >= 4 && memcmp(commands, "GET ", 4) == 0) {
		line_send(fd, server->http);
		return false;
	}
	for (ssize_t i = 0; i < count; i++) {
		if (commands[i] == '?') {
			line_send(fd, server->answer);
		} else if (commands[i] == '!') {
			clients_push(server, CLIENT_OPEN);
		} else if (commands[i] == '>') {
			server->clients[fd] = CLIENT_STREAMING;
			timer_start(server);
		}
	}
	return count > 0;
}

static void server_open(struct server *server, uint16_t port, const char *lock_path)
{
	const long long id = lock_take(lock_path);
	char name[65] = "";

	gethostname(name, sizeof(name) - 1);
	snprintf(server->answer, LINE_BYTES_MAX, "%s %lld\n", name, id);
	snprintf(server->push, LINE_BYTES_MAX, "%s %lld push\n", name, id);
	snprintf(server->http, LINE_BYTES_MAX, "HTTP/1.1 200 OK\r\nContent-Length: %zu\r\nConnection: close\r\n\r\n%s\n",
		 strlen(name) + 1, name);
	server->epoll = checked(epoll_create1(0), "epoll_create1");
	server->timer = watch(server, checked(timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK), "timerfd_create"));
	server->udp = watch(server, socket_bind(server->family, SOCK_DGRAM, port));
	server->listener = socket_bind(server->family, SOCK_STREAM, port);
	checked(listen(server->listener, FDS_MAX), "listen");
	watch(server, server->listener);
}

static void server_handle(struct server *server, int fd)
{
	if (fd == server->listener) {
		client_accept(server);
	} else if (fd == server->udp) {
		subscriber_add(server);
	} else if (fd == server->timer) {
		timer_tick(server);
	} else if (!client_serve(server, fd)) {
		server->clients[fd] = CLIENT_NONE;
		close(fd);
	}
}

/* A container's init ignores signals for which it has no handler. */
static void on_sigterm(int number)
{
	(void)number;
	_exit(0);
}

int main(int argc, char **argv)
{
	static struct server server;
	struct epoll_event events[EVENTS_MAX];
	struct rlimit files;

	if (argc != 3 && argc != 4) {
		fprintf(stderr, "usage: lineserver PORT LOCK_FILE [ipv6]\n");
		return 2;
	}
	signal(SIGTERM, on_sigterm);
	getrlimit(RLIMIT_NOFILE, &files);
	files.rlim_cur = files.rlim_max;
	setrlimit(RLIMIT_NOFILE, &files);
	server.family = argc == 4 ? AF_INET6 : AF_INET;
	server_open(&server, (uint16_t)strtoul(argv[1], NULL, 10), argv[2]);
	for (;;) {
		const int count = epoll_wait(server.epoll, events, EVENTS_MAX, -1);

		for (int i = 0; i < count; i++)
			server_handle(&server, events[i].data.fd);
	}
}
