/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Both ends of loads by TCP and UDP, in plain blocking calls, so that little but the path is measured.
 *
 *	tcp-load serve|echo ADDRESS PORT
 *	tcp-load stream|ask|connect|udp ADDRESS PORT COUNT		prints its seconds of CPU
 *
 *	stream	 COUNT blocks of 64 KiB on one connection, until the server has read them all
 *	ask	 COUNT requests and replies of 100 bytes
 *	connect	 the same, each on a connection of its own, which the server closes
 *	udp	 the same as ask, on connected UDP sockets; their server is echo
 *
 * Requests go out on 32 connections before the first reply is waited for, as where a service has
 * many clients: else half of what is measured is processes that wake each other.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum { BLOCK = 64 << 10, MESSAGE = 100, AT_ONCE = 32, TIMEOUT_S = 20 };

static char block[BLOCK];

static void die(const char *what)
{
	fprintf(stderr, "tcp-load: %s: %s\n", what, strerror(errno));
	exit(1);
}

static void set_up(int fd, int type)
{
	const struct timeval patience = {.tv_sec = TIMEOUT_S};
	const int on = 1;

	if (setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience)) ||
	    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof(patience)) ||
	    (type == SOCK_STREAM && setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on))))
		die("setsockopt");
}

static void send_all(int fd, size_t size)
{
	for (size_t sent = 0; sent < size;) {
		const ssize_t n = send(fd, block, size - sent, MSG_NOSIGNAL);

		if (n < 0)
			die("send");
		sent += (size_t)n;
	}
}

static bool receive(int fd, size_t size)
{
	const ssize_t n = recv(fd, block, size, MSG_WAITALL);

	if (n < 0)
		die("receive");
	errno = ECONNRESET; /* where more was due */
	return (size_t)n == size;
}

/* -- the server ------------------------------------------------------------------------------- */
static int accept_one(int listening)
{
	const int fd = accept4(listening, NULL, NULL, SOCK_CLOEXEC);

	if (fd < 0)
		die("accept");
	set_up(fd, SOCK_STREAM);
	return fd;
}

static void serve_many(int listening, int first)
{
	int fds[AT_ONCE] = {first};
	bool open = true;

	for (int i = 1; i < AT_ONCE; i++)
		fds[i] = accept_one(listening);
	while (open)
		for (int i = 0; i < AT_ONCE && (open = receive(fds[i], MESSAGE)); i++)
			send_all(fds[i], MESSAGE);
	for (int i = 1; i < AT_ONCE; i++)
		close(fds[i]);
}

static void serve(int listening)
{
	for (;;) {
		const int fd = accept_one(listening);
		char kind = 0;

		if (recv(fd, &kind, 1, MSG_PEEK) < 0)
			die("receive");
		if (kind == 's') {
			while (recv(fd, block, sizeof(block), 0) > 0)
				;
			send_all(fd, 1);
		} else if (kind == 'a') {
			serve_many(listening, fd);
		} else if (receive(fd, MESSAGE)) {
			send_all(fd, MESSAGE);
		}
		close(fd);
	}
}

static void echo(const struct sockaddr_in *at)
{
	const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	if (fd < 0 || bind(fd, (const struct sockaddr *)at, sizeof(*at)))
		die("bind");
	for (;;) {
		struct sockaddr_in from;
		socklen_t size = sizeof(from);
		const ssize_t n = recvfrom(fd, block, MESSAGE, 0, (struct sockaddr *)&from, &size);

		if (n < 0 || sendto(fd, block, (size_t)n, 0, (const struct sockaddr *)&from, size) < 0)
			die("echo");
	}
}

/* -- the clients ------------------------------------------------------------------------------ */
static int connect_to(const struct sockaddr_in *to, int type)
{
	const int fd = socket(AF_INET, type | SOCK_CLOEXEC, 0);

	if (fd < 0)
		die("socket");
	set_up(fd, type);
	if (connect(fd, (const struct sockaddr *)to, sizeof(*to)))
		die("connect");
	return fd;
}

static void stream(const struct sockaddr_in *to, long count)
{
	const int fd = connect_to(to, SOCK_STREAM);

	while (count--)
		send_all(fd, BLOCK);
	if (shutdown(fd, SHUT_WR) || !receive(fd, 1))
		die("stream");
	close(fd);
}

static void ask(const struct sockaddr_in *to, int type, long count, bool anew)
{
	int fds[AT_ONCE];

	for (int i = 0; !anew && i < AT_ONCE; i++)
		fds[i] = connect_to(to, type);
	for (; count > 0; count -= AT_ONCE) {
		for (int i = 0; i < AT_ONCE; i++) {
			fds[i] = anew ? connect_to(to, type) : fds[i];
			send_all(fds[i], MESSAGE);
		}
		for (int i = 0; i < AT_ONCE; i++) {
			if (!receive(fds[i], MESSAGE) || (anew && receive(fds[i], 1)))
				die("reply");
			if (anew)
				close(fds[i]);
		}
	}
	for (int i = 0; !anew && i < AT_ONCE; i++)
		close(fds[i]);
}

static int listen_at(const struct sockaddr_in *at)
{
	const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), on = 1;

	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
	if (bind(fd, (const struct sockaddr *)at, sizeof(*at)) || listen(fd, 2 * AT_ONCE))
		die("listen");
	return fd;
}

int main(int argc, char **argv)
{
	const char *kind = argc > 1 ? argv[1] : "";
	struct sockaddr_in address = {.sin_family = AF_INET};
	const long count = argc == 5 ? atol(argv[4]) : 0;
	struct timespec used;

	if (argc < 4 || inet_pton(AF_INET, argv[2], &address.sin_addr) != 1 ||
	    (count > 0 ? strcmp(kind, "stream") && strcmp(kind, "ask") && strcmp(kind, "connect") && strcmp(kind, "udp")
		       : argc != 4 || (strcmp(kind, "serve") && strcmp(kind, "echo")))) {
		fputs("Usage: tcp-load serve|echo ADDRESS PORT\n"
		      "       tcp-load stream|ask|connect|udp ADDRESS PORT COUNT\n",
		      stderr);
		return 2;
	}
	address.sin_port = htons((uint16_t)atoi(argv[3]));
	if (*kind == 'e')
		echo(&address);
	if (!count)
		serve(listen_at(&address));
	*block = *kind; /* the server looks at the first byte */
	if (*kind == 's')
		stream(&address, count);
	else
		ask(&address, *kind == 'u' ? SOCK_DGRAM : SOCK_STREAM, count, *kind == 'c');
	clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
	printf("%.9f\n", (double)used.tv_sec + (double)used.tv_nsec / 1e9);
	return 0;
}
