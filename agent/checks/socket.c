/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/checks/socket.h"

#include <arpa/nameser.h>
#include <errno.h>
#include <netinet/ip_icmp.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include "control/base/clock.h"
#include "dataplane/machine/echo.h"
#include "dataplane/machine/source.h"

enum { DNS_QUERY_SIZE = NS_HFIXEDSZ + CHECK_TEXT_SIZE + 1 + NS_QFIXEDSZ };

static int tcp_socket(int family)
{
	const struct linger reset = {.l_onoff = 1, .l_linger = 0};
	const int fd = socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return -errno;
	setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
	return fd;
}

static int udp_socket(int family)
{
	const int fd = socket(family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return -errno;
	/* Without it the kernel reports "port unreachable", but not "host unreachable". */
	if (family == AF_INET6)
		setsockopt(fd, IPPROTO_IPV6, IPV6_RECVERR, &(int){1}, sizeof(int));
	else
		setsockopt(fd, IPPROTO_IP, IP_RECVERR, &(int){1}, sizeof(int));
	return fd;
}

/* Connected, it gets only the server's ICMP. */
static int ping_socket(int family)
{
	const int fd =
	    socket(family, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, family == AF_INET6 ? (int)IPPROTO_ICMPV6 : IPPROTO_ICMP);

	return fd < 0 ? -errno : fd;
}

int check_socket_open(const struct check_attempt *attempt, bool tcp)
{
	const bool pings = attempt->plan->spec.request.type == CHECK_PING;
	const int fd = (tcp ? tcp_socket : pings ? ping_socket : udp_socket)(ip_address_is6(attempt->address) ? AF_INET6 : AF_INET);
	const int rc = fd < 0 ? 0 : source_bind(fd, attempt->source, attempt->way.is_for_fullnat);

	if (rc == 0)
		return fd;
	close(fd);
	return rc == -EADDRNOTAVAIL ? -ENXIO : rc == -EADDRINUSE ? -EAGAIN : rc;
}

static void finish(struct check_io *io, struct check_attempt *attempt, enum check_result result, const char *subject,
		   const char *predicate)
{
	check_io_close(io, &attempt->socket.fd);
	check_attempt_finish(io, attempt, result, "%s%s", subject, predicate);
}

static void fail(struct check_io *io, struct check_attempt *attempt, int number)
{
	check_io_close(io, &attempt->socket.fd);
	check_attempt_finish_errno(io, attempt, number);
}

static void watch(struct check_io *io, struct check_attempt *attempt, int operation, uint32_t events)
{
	const int rc = check_io_watch(io, operation, attempt->socket.fd, events, (uintptr_t)attempt | CHECK_OWNER_SOCKET);

	if (rc < 0)
		fail(io, attempt, -rc);
}

/* RFC 1035, section 4.1: one question, recursion desired. */
static size_t dns_query(const struct check_request *request, uint16_t id, uint8_t query[DNS_QUERY_SIZE])
{
	uint8_t *at = query + NS_HFIXEDSZ;

	memcpy(query, (uint8_t[NS_HFIXEDSZ]){(uint8_t)(id >> 8), (uint8_t)id, 1, 0, 0, 1}, NS_HFIXEDSZ);
	for (const char *label = request->name; *label && *label != '.';) {
		const size_t length = strcspn(label, ".");

		*at++ = (uint8_t)length;
		at = mempcpy(at, label, length);
		label += length + (label[length] == '.');
	}
	at = mempcpy(at, (uint8_t[]){0, (uint8_t)(request->record >> 8), (uint8_t)request->record, 0, ns_c_in}, 1 + NS_QFIXEDSZ);
	return (size_t)(at - query);
}

/* Only the header counts. Other datagrams than the response are ignored. */
static void dns_response(struct check_io *io, struct check_attempt *attempt, const uint8_t *bytes, size_t size)
{
	static const char *const codes[16] = {"NOERROR",  "FORMERR", "SERVFAIL", "NXDOMAIN", "NOTIMP",  "REFUSED",
					      "YXDOMAIN", "YXRRSET", "NXRRSET",  "NOTAUTH",  "NOTZONE", "11",
					      "12",       "13",      "14",       "15"};

	if (size >= NS_HFIXEDSZ && (bytes[0] << 8 | bytes[1]) == attempt->socket.dns_id && bytes[2] & 0x80)
		finish(io, attempt, bytes[3] & 15 ? CHECK_FAILED : CHECK_PASSED, "response code ", codes[bytes[3] & 15]);
}

size_t check_socket_payload(const struct check_request *request, uint16_t dns_id, uint8_t bytes[CHECK_LONG_SIZE])
{
	if (request->type == CHECK_DNS)
		return dns_query(request, dns_id, bytes);
	memcpy(bytes, request->send.bytes, request->send.size);
	return request->send.size;
}

static struct icmphdr ping_of(const struct check_attempt *attempt)
{
	return echo_request(ip_address_is6(attempt->address), attempt->socket.dns_id, (uint16_t)~attempt->socket.dns_id);
}

static void echo_reply(struct check_io *io, struct check_attempt *attempt, const uint8_t *bytes, size_t size)
{
	const struct icmphdr ping = ping_of(attempt);

	if (echo_read_reply(ip_address_is6(attempt->address), ping.un.echo.id, bytes, size) == ping.un.echo.sequence)
		finish(io, attempt, CHECK_PASSED, "replied", "");
}

/* A new socket's buffer takes the whole request. */
static int send_request(struct check_attempt *attempt)
{
	const struct check_request *request = &attempt->plan->spec.request;
	uint8_t bytes[CHECK_LONG_SIZE];
	size_t size;

	attempt->socket.sent = true;
	/* It tells a late response from this one. The kernel randomises the port. */
	attempt->socket.dns_id = (uint16_t)(clock_steady_ns() / NS_PER_US);
	size = check_socket_payload(request, attempt->socket.dns_id, bytes);
	if (request->type == CHECK_PING)
		memcpy(bytes, (struct icmphdr[]){ping_of(attempt)}, size = sizeof(struct icmphdr));
	if (request->type == CHECK_TCP && !size)
		return 0;
	return send(attempt->socket.fd, bytes, size, MSG_NOSIGNAL) < 0 ? -errno : 0;
}

void check_socket_start(struct check_io *io, struct check_attempt *attempt)
{
	struct sockaddr_storage to;
	const socklen_t length = ip_address_socket(attempt->address, attempt->port, &to);
	const struct check_request *request = &attempt->plan->spec.request;
	const bool tcp = request->type == CHECK_TCP || attempt->connects;
	const int fd = check_socket_open(attempt, tcp);
	int rc = fd < 0 ? fd : 0;

	attempt->socket.fd = fd;
	attempt->socket.sent = false;
	/* As HAProxy does: the reset then overtakes the handshake's ACK, and the server's program
	 * never sees the connection. */
	if (rc == 0 && tcp && !check_attempt_reads(attempt))
		setsockopt(fd, IPPROTO_TCP, TCP_QUICKACK, &(int){0}, sizeof(int));
	if (rc == 0 && connect(fd, (const struct sockaddr *)&to, length) && errno != EINPROGRESS)
		rc = -errno;
	if (rc == 0 && !tcp)
		rc = send_request(attempt);
	if (rc < 0)
		fail(io, attempt, -rc);
	else
		watch(io, attempt, EPOLL_CTL_ADD, tcp ? EPOLLOUT : EPOLLIN);
}

static int connected(struct check_io *io, struct check_attempt *attempt)
{
	/* Version 2 with the command LOCAL, which the protocol has for health checks. */
	static const uint8_t header[16] = "\r\n\r\n\0\r\nQUIT\n\x20";
	socklen_t size = sizeof(int);
	int number = 0;

	getsockopt(attempt->socket.fd, SOL_SOCKET, SO_ERROR, &number, &size);
	if (!number && attempt->plan->spec.request.proxy_protocol &&
	    send(attempt->socket.fd, header, sizeof(header), MSG_NOSIGNAL) < 0)
		number = errno;
	if (!number && attempt->connects) {
		epoll_ctl(io->epoll, EPOLL_CTL_DEL, attempt->socket.fd, NULL);
		attempt->connects = false;
		return attempt->socket.fd;
	}
	if (!number)
		number = -send_request(attempt);
	if (number)
		fail(io, attempt, number);
	else if (check_attempt_reads(attempt))
		watch(io, attempt, EPOLL_CTL_MOD, EPOLLIN);
	else
		finish(io, attempt, CHECK_PASSED, "connected", "");
	return -1;
}

int check_socket_ready(struct check_io *io, struct check_attempt *attempt)
{
	const enum check_type type = attempt->plan->spec.request.type;
	uint8_t bytes[CHECK_ANSWER_BYTES_MAX];
	const char *mismatch;
	ssize_t size;

	if (!attempt->socket.sent)
		return connected(io, attempt);
	size = recv(attempt->socket.fd, bytes, sizeof(bytes), 0);
	if (size < 0) {
		if (errno != EAGAIN)
			fail(io, attempt, errno);
	} else if (type == CHECK_PING) {
		echo_reply(io, attempt, bytes, (size_t)size);
	} else if (type == CHECK_DNS) {
		dns_response(io, attempt, bytes, (size_t)size);
	} else if (!check_attempt_keep(attempt, bytes, (size_t)size)) {
		fail(io, attempt, ENOMEM);
	} else if (!(mismatch = check_attempt_mismatch(attempt))) {
		finish(io, attempt, CHECK_PASSED, "replied", "");
	} else if (type == CHECK_TCP && !attempt->answer_size) {
		finish(io, attempt, CHECK_FAILED, "closed the connection without a reply", "");
	} else if (type == CHECK_UDP || !size || attempt->answer_size == CHECK_ANSWER_BYTES_MAX) {
		finish(io, attempt, CHECK_FAILED, "the reply ", mismatch);
	}
	return -1;
}

void check_socket_expire(struct check_io *io, struct check_attempt *attempt)
{
	const struct check_request *request = &attempt->plan->spec.request;

	if (request->type == CHECK_UDP && !request->require_reply) {
		finish(io, attempt, CHECK_PASSED, "not refused", "");
	} else if (attempt->answer_size) {
		finish(io, attempt, CHECK_FAILED, "the reply ", check_attempt_mismatch(attempt));
	} else {
		check_io_close(io, &attempt->socket.fd);
		check_attempt_finish_late(io, attempt, attempt->socket.sent ? "reply" : "connection");
	}
}
