/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/dns/exchange.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "control/base/cleanup.h"
#include "control/base/netns.h"

enum {
	LENGTH = 2, /* bytes before a message on TCP */
	QUERY_MAX = DNS_ASKED_MAX + 32,
	DATAGRAM_MAX = 4096,
	DATAGRAMS_AT_ONCE = 16, /* then the loop's other sockets have their turn */
};

struct exchange {
	struct poller *poller;
	struct poller_watch watch;
	int fd;
	uint16_t id;
	const struct dns_question *question;
	struct exchange_options options;
	uint8_t *stream; /* TCP: the answer so far, behind its length */
	size_t received;
};

static void close_socket(struct exchange *exchange)
{
	if (exchange->fd < 0)
		return;
	/* Closing alone would leave it in the set while a child process has a copy. */
	(void)poller_watch(exchange->poller, EPOLL_CTL_DEL, exchange->fd, 0, NULL);
	close(steal_fd(&exchange->fd));
}

static void finish(struct exchange *exchange, const uint8_t *answer, size_t size)
{
	uint8_t *stream = steal_ptr(&exchange->stream); /* the answer outlives the exchange */

	close_socket(exchange);
	exchange->options.done(exchange->options.context, answer, size);
	free(stream);
}

static int send_query(const struct exchange *exchange)
{
	const size_t skipped = exchange->options.tcp ? 0 : LENGTH;
	uint8_t bytes[LENGTH + QUERY_MAX];
	const size_t size = dns_question_write(exchange->question, exchange->id, exchange->options.edns, bytes + LENGTH);

	bytes[0] = (uint8_t)(size >> 8);
	bytes[1] = (uint8_t)size;
	/* The buffer of a new socket takes all of it. */
	return send(exchange->fd, bytes + skipped, LENGTH + size - skipped, MSG_NOSIGNAL) < 0 ? -errno : 0;
}

static void datagram_ready(void *context)
{
	struct exchange *exchange = context;
	uint8_t bytes[DATAGRAM_MAX];

	for (int i = 0; i < DATAGRAMS_AT_ONCE; i++) {
		const ssize_t whole = recv(exchange->fd, bytes, sizeof(bytes), MSG_TRUNC);
		const size_t size = whole > DATAGRAM_MAX ? DATAGRAM_MAX : (size_t)whole;

		if (whole < 0) {
			if (errno != EAGAIN) /* ICMP: unreachable */
				finish(exchange, NULL, 0);
			return;
		}
		if (whole > DATAGRAM_MAX)
			bytes[2] |= DNS_TRUNCATED;
		if (dns_answer_matches(bytes, size, exchange->question, exchange->id)) {
			finish(exchange, bytes, size);
			return;
		}
	}
}

static void stream_ready(void *context)
{
	struct exchange *exchange = context;
	uint8_t *bytes = exchange->stream;
	ssize_t got;
	size_t size;

	got = recv(exchange->fd, bytes + exchange->received, LENGTH + UINT16_MAX - exchange->received, 0);
	if (got <= 0) {
		if (!got || errno != EAGAIN)
			finish(exchange, NULL, 0);
		return;
	}
	exchange->received += (size_t)got;
	if (exchange->received < LENGTH)
		return;
	size = (size_t)bytes[0] << 8 | bytes[1];
	if (exchange->received < LENGTH + size)
		return;
	if (dns_answer_matches(bytes + LENGTH, size, exchange->question, exchange->id))
		finish(exchange, bytes + LENGTH, size);
	else
		finish(exchange, NULL, 0);
}

static void stream_connected(void *context)
{
	struct exchange *exchange = context;
	int err = send_query(exchange);

	exchange->watch.ready = stream_ready;
	if (!err)
		err = poller_watch(exchange->poller, EPOLL_CTL_MOD, exchange->fd, EPOLLIN, &exchange->watch);
	if (err)
		finish(exchange, NULL, 0);
}

static int open_socket(const struct exchange_options *options)
{
	const int type = (options->tcp ? SOCK_STREAM : SOCK_DGRAM) | SOCK_NONBLOCK | SOCK_CLOEXEC;
	AUTO_NETNS int home = options->namespace_ < 0 ? -1 : netns_enter(options->namespace_);
	int fd;

	if (options->namespace_ >= 0 && home < 0)
		return -errno;
	fd = socket(options->server->any.sa_family, type, 0);
	return fd < 0 ? -errno : fd;
}

/* The zone is looked up each time, because the interface may come later or be made anew. */
static int connect_socket(int fd, struct server_address server)
{
	const socklen_t size = server.any.sa_family == AF_INET ? sizeof(server.v4) : sizeof(server.v6);

	if (*server.zone) {
		server.v6.sin6_scope_id = if_nametoindex(server.zone);
		if (!server.v6.sin6_scope_id && !server.zone[strspn(server.zone, "0123456789")])
			server.v6.sin6_scope_id = (uint32_t)strtoul(server.zone, NULL, 10);
		if (!server.v6.sin6_scope_id)
			return -ENODEV;
	}
	return connect(fd, &server.any, size) < 0 && errno != EINPROGRESS ? -errno : 0;
}

static int begin(struct exchange *exchange)
{
	int err;

	if (getrandom(&exchange->id, sizeof(exchange->id), 0) < 0)
		return -errno;
	err = connect_socket(exchange->fd, *exchange->options.server);
	if (err || !exchange->options.tcp)
		return err ? err : send_query(exchange);
	exchange->stream = malloc(LENGTH + UINT16_MAX);
	return exchange->stream ? 0 : -ENOMEM;
}

static void release(struct exchange *exchange)
{
	free(exchange->stream);
	free(exchange);
}

int exchange_open(struct poller *poller, const struct dns_question *question, const struct exchange_options *options,
		  struct exchange **out)
{
	AUTO_FD int fd = open_socket(options);
	struct exchange *exchange = fd < 0 ? NULL : malloc(sizeof(*exchange));
	int err;

	if (!exchange)
		return fd < 0 ? fd : -ENOMEM;
	*exchange = (struct exchange){.poller = poller, .fd = fd, .question = question, .options = *options};
	exchange->watch = (struct poller_watch){options->tcp ? stream_connected : datagram_ready, exchange};
	err = begin(exchange);
	if (!err)
		err = poller_watch(poller, EPOLL_CTL_ADD, fd, options->tcp ? EPOLLOUT : EPOLLIN, &exchange->watch);
	if (err) {
		release(exchange);
		return err;
	}
	exchange->fd = steal_fd(&fd);
	*out = exchange;
	return 0;
}

void exchange_close(struct exchange *exchange)
{
	if (!exchange)
		return;
	close_socket(exchange);
	release(exchange);
}
