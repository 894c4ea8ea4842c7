/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/checks/attempt.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "control/base/cleanup.h"

int check_io_watch(const struct check_io *io, int operation, int fd, uint32_t events, uint64_t data)
{
	struct epoll_event event = {.events = events, .data.u64 = data};

	return epoll_ctl(io->epoll, operation, fd, &event) ? -errno : 0;
}

void check_io_close(const struct check_io *io, int *fd)
{
	if (*fd < 0)
		return;
	epoll_ctl(io->epoll, EPOLL_CTL_DEL, *fd, NULL);
	close(*fd);
	*fd = -1;
}

void check_attempt_finish(struct check_io *io, struct check_attempt *attempt, enum check_result result, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(attempt->reason, sizeof(attempt->reason), format, arguments);
	va_end(arguments);
	/* A reason can quote a program or a certificate, and ends up on terminals. */
	for (char *at = attempt->reason; *at; at++)
		if (*at < ' ' || *at > '~')
			*at = *at == '\t' ? ' ' : '?';
	attempt->result = result;
	free(attempt->answer);
	attempt->answer = NULL;
	attempt->answer_size = 0;
	attempt->next_finished = io->finished;
	io->finished = attempt;
}

static bool is_shortage(int number)
{
	switch (number) {
	case EMFILE:
	case ENFILE:
	case ENOMEM:
	case ENOBUFS:
	case ENOSPC: /* of epoll's watches */
		return true;
	default:
		return false;
	}
}

/* IPv6 reports a missing source address as TCP reports a lack of ports. For UDP the errors differ, and nothing is sent. */
static bool lacks_source(const struct check_attempt *attempt)
{
	struct sockaddr_storage to;
	const socklen_t length = ip_address_socket(attempt->address, attempt->port, &to);
	AUTO_FD int fd = to.ss_family == AF_INET6 ? socket(AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0) : -1;

	return fd >= 0 && connect(fd, (const struct sockaddr *)&to, length) && errno == EADDRNOTAVAIL;
}

void check_attempt_finish_errno(struct check_io *io, struct check_attempt *attempt, int number)
{
	const char *text = strerror(number);

	attempt->is_refused = number == ECONNREFUSED;
	/* Without a free port, connect(2) says EADDRNOTAVAIL for TCP and EAGAIN for UDP. */
	if (number == EADDRNOTAVAIL && lacks_source(attempt))
		check_attempt_finish(io, attempt, CHECK_FAILED, "the node has no IPv6 source address");
	else if (number == ENXIO) /* check_socket_open */
		check_attempt_finish(io, attempt, CHECK_SKIPPED, "the node lacks the source address %s",
				     ip_address_text(attempt->source).text);
	else if (attempt->is_refused)
		check_attempt_finish(io, attempt, CHECK_FAILED, "connection refused at port %u", attempt->port);
	else if (number == EADDRNOTAVAIL || number == EAGAIN)
		check_attempt_finish(io, attempt, CHECK_SKIPPED, "no free local port");
	else
		check_attempt_finish(io, attempt, is_shortage(number) ? CHECK_SKIPPED : CHECK_FAILED, "%c%s",
				     tolower((unsigned char)text[0]), text + 1);
}

void check_attempt_finish_late(struct check_io *io, struct check_attempt *attempt, const char *missing)
{
	check_attempt_finish(io, attempt, CHECK_FAILED, "timeout: no %s within %gs", missing,
			     attempt->plan->spec.timing.timeout_ms / 1000.0);
}

bool check_attempt_keep(struct check_attempt *attempt, const void *bytes, size_t size)
{
	const size_t room = CHECK_ANSWER_BYTES_MAX - attempt->answer_size;

	if (!attempt->answer)
		attempt->answer = malloc(CHECK_ANSWER_BYTES_MAX);
	if (!attempt->answer)
		return false;
	size = size < room ? size : room;
	memcpy(attempt->answer + attempt->answer_size, bytes, size);
	attempt->answer_size += size;
	return true;
}

bool check_attempt_reads(const struct check_attempt *attempt)
{
	const struct check_request *request = &attempt->plan->spec.request;

	return request->expect.size || request->regex[0];
}

const char *check_attempt_mismatch(const struct check_attempt *attempt)
{
	const struct check_request *request = &attempt->plan->spec.request;
	const char *answer = attempt->answer ? attempt->answer : "";
	int rc;

	if (request->expect.size && !memmem(answer, attempt->answer_size, request->expect.bytes, request->expect.size))
		return "lacks the expected text";
	rc = request->regex[0] ? check_pattern_match(attempt->plan->pattern, answer, attempt->answer_size) : 1;
	if (rc < 0)
		return "is too much work for the regex";
	return rc ? NULL : "does not match the regex";
}
