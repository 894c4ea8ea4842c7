/* SPDX-License-Identifier: BSD-2-Clause */
#include "tests/unit/agent/dns/name_server.h"

#include <arpa/inet.h>
#include <assert.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { HEADER = 12, ROOM = 65535, NOERROR = 0, FORMERR = 1, SERVFAIL = 2, NXDOMAIN = 3 };

/* "\3one\7example" */
static void read_name(const uint8_t *at, char *name)
{
	for (; *at; at += *at + 1)
		name += sprintf(name, "%.*s.", *at, at + 1);
	*name = 0;
}

static uint8_t *put(uint8_t *at, const void *bytes, size_t size)
{
	memcpy(at, bytes, size);
	return at + size;
}

static size_t answer(struct name_server *server, const uint8_t *question, uint8_t *out, size_t room)
{
	static const uint8_t record[] =
	    "\xc0\x0c\0\1\0\1\0\0\1\x2c\0\4\xc0\0\2", /* A, 300 s, 192.0.2. */
	    soa[] = "\0\0\6\0\1\0\0\0\x1e\0\x16\0\0\0\0\0\1\0\0\0\1\0\0\0\1\0\0\0\1\0\0\0\x1e";
	const uint8_t *end = question + HEADER;
	int error = NOERROR, count = 1, written = 0;
	const bool edns = question[11];
	char name[256];
	uint8_t *at;

	read_name(end, name);
	end += strlen((const char *)end) + 5;
	if (edns && room == 512)
		room = (size_t)end[3] << 8 | end[4];
	if (!strcmp(name, "many.example."))
		count = 200;
	else if (!strcmp(name, "absent.example."))
		error = NXDOMAIN;
	else if (!strcmp(name, "broken.example."))
		error = SERVFAIL;
	if (edns && server->knows_no_edns)
		error = FORMERR;
	at = put(out, question, (size_t)(end - question));
	for (; written < count && !error && (size_t)(at - out) + 16 <= room; written++) {
		at = put(at, record, 15);
		*at++ = (uint8_t)(written + 1);
	}
	if (error == NXDOMAIN)
		at = put(at, soa, sizeof(soa) - 1);
	out[2] = (uint8_t)(0x81 | (written < count && !error ? 2 : 0));
	out[3] = (uint8_t)(0x80 | error);
	out[6] = out[8] = out[10] = out[11] = 0;
	out[7] = (uint8_t)written;
	out[9] = error == NXDOMAIN;
	return (size_t)(at - out);
}

static bool is_silent(const struct name_server *server, const uint8_t *question)
{
	return server->silent || !memcmp(question + HEADER, "\6silent", 7);
}

/* With another ID, another name, as a query, and from another port. */
static void send_forged(struct name_server *server, const uint8_t *question,
			const struct sockaddr_in6 *to, socklen_t to_size)
{
	const int other_port = socket(to->sin6_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	uint8_t out[512];

	for (int i = 0; i < 4; i++) {
		const size_t size = answer(server, question, out, sizeof(out));

		out[size - 1] = 66;
		out[0] ^= i == 0;
		out[HEADER + 1] ^= i == 1;
		out[2] ^= i == 2 ? 0x80 : 0;
		sendto(i == 3 ? other_port : server->udp, out, size, 0, (const struct sockaddr *)to,
		       to_size);
	}
	close(other_port);
}

static void serve_udp(struct name_server *server)
{
	uint8_t question[ROOM] = {0}, out[ROOM];
	struct sockaddr_in6 from = {0}; /* IPv4 has its port at the same offset */
	socklen_t size = sizeof(from);

	if (recvfrom(server->udp, question, sizeof(question), 0, (struct sockaddr *)&from, &size) <
	    HEADER)
		return;
	if (server->asked < NAME_SERVER_NOTED) {
		server->ports[server->asked] = from.sin6_port;
		server->ids[server->asked] = (uint16_t)(question[0] << 8 | question[1]);
	}
	server->asked++;
	if (!memcmp(question + HEADER, "\6forged", 7))
		send_forged(server, question, &from, size);
	if (!is_silent(server, question))
		sendto(server->udp, out, answer(server, question, out, 512), 0,
		       (struct sockaddr *)&from, size);
}

static void serve_tcp(struct name_server *server)
{
	uint8_t question[ROOM] = {0}, out[ROOM];
	const int fd = accept(server->tcp, NULL, NULL);
	size_t size;

	server->asked++;
	if (recv(fd, question, 2, MSG_WAITALL) == 2 &&
	    recv(fd, question, (size_t)question[0] << 8 | question[1], MSG_WAITALL) > HEADER &&
	    !is_silent(server, question)) {
		size = answer(server, question, out + 2, ROOM - 2);
		out[0] = (uint8_t)(size >> 8);
		out[1] = (uint8_t)size;
		send(fd, out, size + 2, MSG_NOSIGNAL);
	}
	close(fd);
}

static void *run(void *context)
{
	struct name_server *server = context;
	struct pollfd fds[] = {
	    {server->udp, POLLIN, 0}, {server->tcp, POLLIN, 0}, {server->stop[0], POLLIN, 0}};

	while (poll(fds, 3, -1) > 0 && !fds[2].revents) {
		if (fds[0].revents)
			serve_udp(server);
		if (fds[1].revents)
			serve_tcp(server);
	}
	return NULL;
}

static int open_socket(const char *address, int type)
{
	const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST, .ai_socktype = type};
	const int on = 1;
	struct addrinfo *at;
	int fd;

	assert(!getaddrinfo(address, "53", &hints, &at));
	fd = socket(at->ai_family, type | SOCK_CLOEXEC, 0);
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
	assert(!bind(fd, at->ai_addr, at->ai_addrlen));
	freeaddrinfo(at);
	return fd;
}

void name_server_open(struct name_server *server, const char *address)
{
	*server = (struct name_server){.udp = open_socket(address, SOCK_DGRAM),
				       .tcp = open_socket(address, SOCK_STREAM)};
	assert(!listen(server->tcp, 16) && !pipe(server->stop));
	assert(!pthread_create(&server->thread, NULL, run, server));
}

void name_server_close(struct name_server *server)
{
	close(server->stop[1]);
	pthread_join(server->thread, NULL);
	close(server->stop[0]);
	close(server->udp);
	close(server->tcp);
}
