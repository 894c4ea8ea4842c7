// SPDX-License-Identifier: BSD-2-Clause
/* site-server ADDRESS NUMBER: answers each record, by TCP and UDP, and pushes more to the kinds that only listen. */
#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "record.h"

struct connection {
	struct record input, request; /* the one that is arriving, and the latest whole one */
	size_t input_bytes;
	struct record output[BURST_RECORDS];
	size_t output_bytes, sent_bytes;
	uint32_t next_number;
	bool owes_answer;
	double push_at;
};

struct server {
	int epoll, tcp, udp;
	uint8_t number;
	int fd_end; /* above all that are open */
	struct connection *by_fd[OPEN_MAX];
};

static void watch(const struct server *server, int fd)
{
	struct epoll_event event = {.events = EPOLLIN, .data.fd = fd};

	must(epoll_ctl(server->epoll, EPOLL_CTL_ADD, fd, &event), "epoll_ctl");
}

static int open_port(const struct server *server, const struct addrinfo *at, int type)
{
	const int fd = must(socket(at->ai_family, type | SOCK_NONBLOCK, 0), "socket");
	const int on = 1;

	must(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)), "setsockopt"); /* for a restart */
	must(bind(fd, at->ai_addr, at->ai_addrlen), "bind");
	watch(server, fd);
	return fd;
}

static void answer_datagram(const struct server *server)
{
	struct sockaddr_storage from;
	socklen_t length = sizeof(from);
	struct record record;
	const ssize_t got = recvfrom(server->udp, &record, sizeof(record), 0, (struct sockaddr *)&from, &length);

	if (got != sizeof(record))
		return;
	record.server = server->number;
	record.source = 0;
	for (socklen_t i = 0; i < length; i++)
		record.source = record.source * 257 + ((const uint8_t *)&from)[i];
	sendto(server->udp, &record, sizeof(record), 0, (struct sockaddr *)&from, length);
}

static void accept_connection(struct server *server)
{
	const int fd = accept4(server->tcp, NULL, NULL, SOCK_NONBLOCK);

	if (fd < 0)
		return;
	if (fd >= OPEN_MAX)
		errx(2, "too many connections");
	server->by_fd[fd] = calloc(1, sizeof(struct connection));
	if (!server->by_fd[fd])
		err(2, "calloc");
	if (fd >= server->fd_end)
		server->fd_end = fd + 1;
	watch(server, fd);
}

/* Fills the empty output with the records that are due, if any. */
static void compose(struct connection *connection, double now)
{
	unsigned count;

	if (connection->owes_answer)
		count = 1;
	else if (now >= connection->push_at && !connection->request.is_last)
		count = kind_pushed_records(connection->request.kind);
	else
		return;
	for (unsigned i = 0; i < count; i++) {
		connection->output[i] = connection->request;
		connection->output[i].number = connection->next_number++;
	}
	connection->output_bytes = count * sizeof(struct record);
	connection->sent_bytes = 0;
	connection->owes_answer = false;
	connection->push_at = now + PERIOD_S;
}

/* A failed connection becomes readable, so receive() closes it. */
static void transmit(struct connection *connection, int fd, double now)
{
	if (connection->sent_bytes == connection->output_bytes)
		compose(connection, now);

	const size_t left = connection->output_bytes - connection->sent_bytes;

	if (!left)
		return;

	const ssize_t sent = send(fd, (char *)connection->output + connection->sent_bytes, left, MSG_NOSIGNAL);

	if (sent > 0)
		connection->sent_bytes += (size_t)sent;
}

static void receive(struct server *server, int fd)
{
	struct connection *connection = server->by_fd[fd];
	const size_t missing = sizeof(struct record) - connection->input_bytes;
	const ssize_t got = read(fd, (char *)&connection->input + connection->input_bytes, missing);

	if (got < 0 && errno == EAGAIN)
		return;
	if (got <= 0) {
		server->by_fd[fd] = NULL;
		free(connection);
		close(fd);
		return;
	}
	connection->input_bytes += (size_t)got;
	if (connection->input_bytes < sizeof(struct record))
		return;
	connection->input_bytes = 0;
	connection->request = connection->input;
	connection->request.server = server->number;
	connection->owes_answer = true;
}

static void turn(struct server *server)
{
	struct epoll_event ready[READY_MAX];
	const int count = epoll_wait(server->epoll, ready, READY_MAX, TICK_MS);
	const double now = now_s();

	for (int i = 0; i < count; i++) {
		const int fd = ready[i].data.fd;

		if (fd == server->udp)
			answer_datagram(server);
		else if (fd == server->tcp)
			accept_connection(server);
		else
			receive(server, fd);
	}
	while (server->fd_end && !server->by_fd[server->fd_end - 1])
		server->fd_end--;
	for (int fd = 0; fd < server->fd_end; fd++)
		if (server->by_fd[fd])
			transmit(server->by_fd[fd], fd, now);
}

int main(int argc, char **argv)
{
	if (argc != 3)
		errx(2, "usage: site-server ADDRESS NUMBER");

	const struct addrinfo *at = endpoint_parse(argv[1]);
	struct server server = {.number = (uint8_t)atoi(argv[2])};

	alarm(LIFE_S);
	allow_open_files();
	server.epoll = must(epoll_create1(0), "epoll_create1");
	server.udp = open_port(&server, at, SOCK_DGRAM);
	server.tcp = open_port(&server, at, SOCK_STREAM);
	must(listen(server.tcp, OPEN_MAX), "listen");
	for (;;)
		turn(&server);
}
