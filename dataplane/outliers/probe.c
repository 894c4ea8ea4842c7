// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/outliers/probe.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "dataplane/machine/source.h"

/* A child between fork and exec shares the socket, so closing alone would leave it in the set. */
static void close_socket(struct outlier_probe *probe, size_t i, int events)
{
	epoll_ctl(events, EPOLL_CTL_DEL, probe->sockets[i].fd, NULL);
	close(probe->sockets[i].fd);
	probe->sockets[i] = probe->sockets[--probe->socket_count];
}

void outlier_probe_cancel(struct outlier_probe *probe, int events)
{
	while (probe->socket_count)
		close_socket(probe, 0, events);
}

/* 0: the error is the backend's. Else it says nothing about the backend. */
static int take_error(struct outlier_probe *probe, int number)
{
	if (number == ECONNREFUSED || number == ECONNRESET)
		return 0;
	probe->ignored = true;
	return number == EHOSTUNREACH || number == ENETUNREACH || number == EHOSTDOWN || number == ETIMEDOUT || number == EACCES
		   ? 0
		   : -number;
}

static int dial(struct outlier_probe *probe, uint16_t port, int events)
{
	struct sockaddr_storage to;
	const socklen_t length = ip_address_socket(probe->address, port, &to);
	const int fd = socket(to.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	int err;

	if (fd < 0)
		return -errno;
	/* A reset takes the place of the handshake's ACK, so the backend's program sees no connection. */
	setsockopt(fd, SOL_SOCKET, SO_LINGER, &(struct linger){.l_onoff = 1}, sizeof(struct linger));
	setsockopt(fd, IPPROTO_TCP, TCP_QUICKACK, &(int){0}, sizeof(int));
	if (probe->source_port)
		err = source_bind_port(fd, probe->source.address, probe->source_port);
	else
		err = source_bind(fd, probe->source.address, probe->source.is_for_fullnat);
	if (!err && connect(fd, (const struct sockaddr *)&to, length))
		err = -errno;
	if (err && err != -EINPROGRESS) {
		err = take_error(probe, -err);
	} else if (epoll_ctl(events, EPOLL_CTL_ADD, fd, &(struct epoll_event){.events = EPOLLOUT})) {
		err = -errno;
	} else {
		probe->sockets[probe->socket_count++] = (struct pollfd){.fd = fd, .events = POLLOUT};
		return 0;
	}
	close(fd);
	return err;
}

static int collect(struct outlier_probe *probe, int events, int64_t now_ms)
{
	if (poll(probe->sockets, probe->socket_count, 0) < 0)
		return -errno;
	for (size_t i = probe->socket_count; i-- > 0;) {
		const bool is_open = probe->sockets[i].events == POLLIN;
		int number = probe->sockets[i].revents ? 0 : ETIMEDOUT, err;

		if (number && now_ms < probe->ends_ms)
			continue;
		if (!number && !is_open)
			getsockopt(probe->sockets[i].fd, SOL_SOCKET, SO_ERROR, &number, &(socklen_t){sizeof(number)});
		if (!number && probe->needs_all_ports) {
			probe->accepted = true;
			close_socket(probe, i, events);
			continue;
		}
		if (!number && (is_open || !probe->needs_program))
			return OUTLIER_ACCEPTS;
		if (!number) {
			shutdown(probe->sockets[i].fd, SHUT_WR);
			probe->sockets[i].events = POLLIN;
			epoll_ctl(events, EPOLL_CTL_MOD, probe->sockets[i].fd, &(struct epoll_event){.events = EPOLLIN});
			continue;
		}
		probe->hung |= is_open;
		close_socket(probe, i, events);
		err = take_error(probe, number);
		if (err)
			return err;
	}
	return -EINPROGRESS;
}

static int work_raw(struct outlier_probe *probe, const uint16_t *ports, size_t count, int events, int64_t now_ms)
{
	if (!probe->ends_ms) {
		const int err = raw_probe_send(&probe->raw, ports, count, probe->taps, events);

		probe->ends_ms = now_ms + probe->timeout_ms;
		if (err)
			return take_error(probe, -err) ?: OUTLIER_IGNORES;
	}
	if (probe->raw.acceptances && (!probe->needs_all_ports || probe->raw.acceptances + probe->raw.refusals >= count))
		return OUTLIER_ACCEPTS;
	if (probe->raw.refusals >= count)
		return OUTLIER_REFUSES;
	return now_ms < probe->ends_ms ? -EINPROGRESS : OUTLIER_IGNORES;
}

static int result_of_all_ports(const struct outlier_probe *probe)
{
	if (probe->hung)
		return OUTLIER_HANGS;
	if (probe->ignored)
		return OUTLIER_IGNORES;
	return probe->accepted ? OUTLIER_ACCEPTS : OUTLIER_REFUSES;
}

int outlier_probe_work(struct outlier_probe *probe, const uint16_t *ports, size_t count, int events, int64_t now_ms)
{
	int result;

	if (probe->raw.source_port)
		return work_raw(probe, ports, count, events, now_ms);
	result = collect(probe, events, now_ms);
	if (result == -EINPROGRESS && !probe->socket_count) {
		probe->ends_ms = now_ms + probe->timeout_ms;
		while (result == -EINPROGRESS && probe->next < count && probe->socket_count < OUTLIER_PROBE_SOCKETS)
			result = dial(probe, ports[probe->next++], events) ?: -EINPROGRESS;
	}
	if (result == -EINPROGRESS && !probe->socket_count)
		return result_of_all_ports(probe);
	if (result != -EINPROGRESS)
		outlier_probe_cancel(probe, events);
	return result;
}
